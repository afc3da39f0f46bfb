/* What losses mean; see losses.h. Owns nothing. Names come from the bucket, and may be anything. */
#include "control/recovery/archive/losses.h"

#include "consensus/base/assert.h"
#include "control/recovery/archive/catalog.h"

#include <inttypes.h>
#include <stdio.h>

struct archive_object archive_loss_of(qr_group group, const struct archive_gap *gap)
{
	QR_ASSERT(gap->is_snapshot || gap->from.index < gap->to.index);
	return (struct archive_object){
		ARCHIVE_LOSSES, .rank = group, .detail = gap->from.index, .first = gap->from.offset,
		.end = gap->is_snapshot ? ARCHIVE_LOST_SNAPSHOT : gap->to.offset};
}

bool archive_loss_is_same(const struct archive_object *loss, const struct archive_object *other)
{
	return loss->rank == other->rank && loss->detail == other->detail &&
	       (loss->end == ARCHIVE_LOST_SNAPSHOT) == (other->end == ARCHIVE_LOST_SNAPSHOT);
}

/* A round lists the partitions a little after its time. */
static uint64_t time_without(const struct archive_row *row)
{
	return row->deleted_ns != 0 ? row->deleted_ns + TOOL_LAG_NS : ARCHIVE_NO_TIME;
}

uint64_t archive_loss_judge(qr_group group, const struct archive_gap *gap,
			    const struct archive_point *newest, const struct archive_point *older,
			    const struct archive_object *known)
{
	const struct archive_row *row = archive_point_find(newest, group);
	const struct archive_row *old = archive_point_find(older, group);
	uint64_t known_ns = known != NULL ? known->digest : 0;
	qr_ns margin_ns;

	QR_ASSERT(row != NULL);
	if (archive_gap_breaks_restore(gap, row))
		return time_without(row);
	/* With offloaded records, a restore insists on the base of an earlier point. */
	margin_ns = row->kept < row->base.start.offset ? TOOL_RECENT_NS : 0;
	if (known_ns == ARCHIVE_NO_TIME ||
	    (archive_gap_breaks_restore(gap, old) && older->listed_ns + margin_ns >= known_ns))
		return qr_later(newest->listed_ns, row->base.time_ns) + margin_ns;
	if (!archive_gap_hides_records(gap, row) &&
	    ((known != NULL && known_ns == 0) ||
	     (archive_gap_hides_records(gap, old) && older->listed_ns >= known_ns)))
		return newest->listed_ns;
	return known_ns;
}

bool archive_row_needs_bundle(const struct archive_row *row, uint64_t bundle_ns)
{
	return row->bundled_ns != 0 && row->bundled_ns <= bundle_ns;
}

static const struct archive_row *row_of(const struct archive_object *loss,
					const struct archive_point *point)
{
	return loss->rank < ARCHIVE_LOST_BUNDLE ? archive_point_find(point, (qr_group)loss->rank)
						: NULL;
}

static bool hides_records(const struct archive_object *loss, const struct archive_point *point)
{
	const struct archive_row *row = row_of(loss, point);

	return row != NULL && loss->end != ARCHIVE_LOST_SNAPSHOT &&
	       (row->deleted_ns == 0 || row->deleted_ns > point->oldest_ns) &&
	       qr_later(loss->first, row->kept) < loss->end &&
	       (loss->first < row->base.start.offset || row->end.index == 0);
}

/** Earlier times may not restore. Later volumes make up for a bundle, also for those times. */
static uint64_t sound_since_ns(const struct archive_object *loss, const struct archive_point *point)
{
	const struct archive_row *own = row_of(loss, point);
	uint64_t time_ns = 0;

	if (loss->rank >= ARCHIVE_SKIP)
		return loss->digest;
	/* The lost records have just been trimmed, but earlier times still have them. */
	if (own != NULL && loss->digest == 0 && !hides_records(loss, point))
		return qr_earlier(point->listed_ns, time_without(own));
	if (loss->rank != ARCHIVE_LOST_BUNDLE)
		return own != NULL ? loss->digest : 0;
	TOOL_EACH (const struct archive_row, row, point->rows) {
		if (archive_row_needs_bundle(row, loss->detail))
			time_ns = qr_later(time_ns, time_without(row));
	}
	return time_ns;
}

/* Points stay a little longer than the window, and would make an audit find the gap anew. */
bool archive_loss_has_ended(const struct archive_object *loss, const struct archive_point *newest)
{
	uint64_t time_ns = sound_since_ns(loss, newest);

	return !hides_records(loss, newest) &&
	       time_ns <= newest->oldest_ns - qr_earlier(newest->oldest_ns, TOOL_RECENT_NS);
}

const struct archive_object *archive_find_skip(const struct archive_buffer *losses, qr_group group,
					       qr_index index)
{
	const struct archive_object *found = NULL;

	TOOL_EACH (const struct archive_object, loss, *losses) {
		if (loss->rank == ARCHIVE_SKIP + group && loss->end > index &&
		    (found == NULL || loss->detail < found->detail))
			found = loss;
	}
	return found;
}

/** Describe all skips of the window as one gap, and move the oldest time behind it. */
static void add_skips(const struct archive_buffer *losses, const struct archive_point *point,
		      struct archive_harm *harm)
{
	const struct archive_row *row = NULL;
	uint64_t from_ns = UINT64_MAX;
	uint64_t until_ns = 0;

	TOOL_EACH (const struct archive_object, skip, *losses) {
		if (skip->rank < ARCHIVE_SKIP || !archive_skip_costs_times(skip) ||
		    skip->digest <= point->oldest_ns)
			continue;
		from_ns = qr_earlier(from_ns, skip->first);
		until_ns = qr_later(until_ns, skip->digest);
		if (row == NULL)
			row = archive_point_find(point, (qr_group)skip->rank);
	}
	if (until_ns == 0)
		return;
	harm->oldest_ns = qr_later(harm->oldest_ns, until_ns);
	(void)snprintf(harm->gap, sizeof(harm->gap),
		       "times after %s and before %s may not restore, because full nodes freed "
		       "expired records that were not archived%s%s; earlier times of the window "
		       "still restore with --at",
		       tool_time_text(from_ns).text, tool_time_text(until_ns).text,
		       row != NULL ? ", such as those of " : "", row != NULL ? row->name : "");
}

static void describe(const struct archive_object *loss, const struct archive_point *point,
		     struct archive_harm *harm)
{
	const struct archive_row *row = row_of(loss, point);
	uint64_t time_ns = sound_since_ns(loss, point);
	char name[QR_NAME_MAX + 16] = "the archive";

	if (row != NULL)
		(void)snprintf(name, sizeof(name), "%s/%u", row->name, row->partition);
	if (row != NULL && hides_records(loss, point)) {
		(void)snprintf(harm->text, sizeof(harm->text),
			       "%s has lost offsets %" PRIu64 " to %" PRIu64
			       "; put back the object that 'quorate archive verify' names, or read "
			       "past the gap with 'quorate read %s -p %u --from %" PRIu64 "'",
			       name, qr_later(loss->first, row->kept), loss->end - 1, row->name,
			       row->partition, loss->end);
	} else if (time_ns == ARCHIVE_NO_TIME) {
		(void)snprintf(harm->text, sizeof(harm->text),
			       "%s has lost an object that the newest restores need; if the nodes "
			       "do not upload it again, run 'quorate archive verify'",
			       name);
	} else {
		(void)snprintf(
			harm->text, sizeof(harm->text),
			"%s has lost an object that restores before %s may need; put back "
			"the object that 'quorate archive verify' names, or give those times "
			"up with 'quorate archive enable URL --new-timeline'",
			name, tool_time_text(time_ns).text);
	}
}

/** A volume without records may separate two gaps, which are one to a reader. */
static struct archive_object join_adjacent(const struct archive_object *first,
					   const struct archive_buffer *losses)
{
	struct archive_object joined = *first;

	TOOL_EACH (const struct archive_object, loss, *losses) {
		if (loss->rank == joined.rank && loss->end != ARCHIVE_LOST_SNAPSHOT &&
		    loss->first <= joined.end)
			joined.end = qr_later(joined.end, loss->end);
	}
	return joined;
}

struct archive_harm archive_losses_sum(const struct archive_buffer *losses,
				       const struct archive_point *newest)
{
	struct archive_harm harm = {.oldest_ns = newest->oldest_ns};
	const struct archive_object *hiding = NULL;
	const struct archive_object *latest = NULL;

	TOOL_EACH (const struct archive_object, loss, *losses) {
		if (hiding == NULL && hides_records(loss, newest))
			hiding = loss;
		if (loss->rank < ARCHIVE_SKIP && sound_since_ns(loss, newest) > harm.oldest_ns) {
			harm.oldest_ns = sound_since_ns(loss, newest);
			latest = loss;
		}
	}
	if (hiding != NULL) {
		const struct archive_object joined = join_adjacent(hiding, losses);

		describe(&joined, newest, &harm);
	} else if (latest != NULL) {
		describe(latest, newest, &harm);
	}
	QR_ASSERT(harm.oldest_ns == newest->oldest_ns || harm.text[0] != '\0');
	add_skips(losses, newest, &harm);
	return harm;
}

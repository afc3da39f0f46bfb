/*
 * Reads the bucket as docs/formats/archive.md tells a restore and a recall to, and compares what it
 * finds with the histories. It shares no decision with the product.
 */
#include "tests/unit/recovery/archive/world.h"

#include "storage/format/recall.h"

#include <inttypes.h>

#define POINTS_MAX 256

/** One timeline, as the bucket has it now. */
struct view {
	const struct timeline *truth;
	struct archive_bucket bucket;
	struct archive_timeline timeline;
	struct archive_buffer losses;
	uint32_t point_count;
	struct archive_point points[POINTS_MAX]; /* the readable ones, the newest first */

	/* By group and index: */
	bool is_listed[LOGS][ENTRIES_MAX];
	bool is_in_volume[LOGS][ENTRIES_MAX];
	bool has_snapshot[LOGS][ENTRIES_MAX];
	uint64_t bundled_ns[LOGS][ENTRIES_MAX]; /* the oldest bundle with the entry; 0: none */
};

static struct view view;
static struct store_problem problem;

static void list(struct archive_object from, struct archive_buffer *objects)
{
	objects->size_bytes = 0;
	(void)!archive_list(&view.timeline, from, SIZE_MAX, objects, &problem);
}

static void load_points(const struct timeline *timeline, uint32_t limit)
{
	struct archive_buffer objects = {0};

	for (uint32_t p = 0; p < POINTS_MAX; p++)
		archive_buffer_fini(&view.points[p].rows);
	archive_buffer_fini(&view.losses);
	view = (struct view){timeline, .timeline = {&view.bucket, timeline->path, &world_ring}};
	list((struct archive_object){.folder = ARCHIVE_POINTS}, &objects);
	TOOL_EACH (const struct archive_object, object, objects) {
		view.point_count +=
			view.point_count < limit &&
			archive_get_point(&view.timeline, object, &view.points[view.point_count],
					  &problem) == QR_OK;
	}
	list((struct archive_object){.folder = ARCHIVE_LOSSES}, &view.losses);
	archive_buffer_fini(&objects);
}

static void load_object(const struct archive_object *object)
{
	struct archive_buffer plain = {0};
	bool is_read = archive_get(&view.timeline, object, &plain, &problem) == QR_OK;
	struct qr_span entries = archive_buffer_span(&plain);
	struct store_entry entry;

	if (archive_is_snapshot(object))
		view.has_snapshot[object->group][object->rank] |= is_read;
	for (qr_index i = object->detail + 1; archive_is_volume(object) && i <= object->valid_last;)
		view.is_listed[object->group][i++] = true;
	for (const uint8_t *bytes; (bytes = store_next_unpadded(&entries, &entry)) != NULL;) {
		const struct history *history = view.truth->histories[entry.group];

		if (entry.index > object->valid_last)
			break;
		if (memcmp(bytes, history->entries[entry.index].bytes, STORE_ENTRY_HEADER_BYTES) !=
		    0)
			world_fail("%s has an entry of another history", view.truth->path);
		if (object->folder == ARCHIVE_LOGS) {
			view.is_in_volume[entry.group][entry.index] = true;
		} else if (view.bundled_ns[entry.group][entry.index] == 0) {
			view.bundled_ns[entry.group][entry.index] = object->rank;
		}
	}
	archive_buffer_fini(&plain);
}

static void load_folder(struct archive_object from)
{
	struct archive_buffer objects = {0};

	list(from, &objects);
	TOOL_EACH (struct archive_object, object, objects) {
		if (object->folder == ARCHIVE_BUNDLES)
			object->valid_last = UINT64_MAX;
		load_object(object);
	}
	archive_buffer_fini(&objects);
}

static void load(const struct timeline *timeline)
{
	load_points(timeline, POINTS_MAX);
	load_folder((struct archive_object){.folder = ARCHIVE_BUNDLES});
	for (qr_group group = 0; group < LOGS; group++)
		load_folder((struct archive_object){ARCHIVE_LOGS, .group = group});
}

static const char *explain(const char *what, qr_group group, uint64_t number)
{
	static char text[256];

	(void)snprintf(text, sizeof(text), "%s, group %u: %s %" PRIu64, view.truth->path, group,
		       what, number);
	return text;
}

/* ---- offloaded records ---- */

static bool is_declared_lost(qr_group group, qr_offset offset)
{
	TOOL_EACH (const struct archive_object, loss, view.losses) {
		if (loss->rank == group && loss->end != ARCHIVE_LOST_SNAPSHOT &&
		    loss->first <= offset && offset < loss->end)
			return view.truth->may_lack;
	}
	return false;
}

/** The first entry up to `last` with a record from `kept` on that no reader gets; 0: none. */
static qr_index find_unreadable(qr_group group, qr_offset kept, qr_index last)
{
	const struct entry *entries = view.truth->histories[group]->entries;

	for (qr_index i = 1; i <= last; i++) {
		qr_offset first = qr_later(kept, entries[i - 1].prefix.offset);

		if (first < entries[i].prefix.offset && !view.is_in_volume[group][i] &&
		    !is_declared_lost(group, first))
			return i;
	}
	return 0;
}

/* ---- restores ---- */

static bool has_chain(const struct archive_point *point, const struct archive_row *row)
{
	if (row->base.index != 0 && !view.has_snapshot[row->group][row->base.index])
		return false;
	for (qr_index i = row->base.index + 1; i <= row->end.index; i++) {
		if (!view.is_in_volume[row->group][i] &&
		    view.bundled_ns[row->group][i] - 1 >= point->bundle_ns)
			return false;
	}
	return true;
}

/** Take the base of an earlier point, or else a later base that skips no offloaded record. */
static bool choose_base(uint32_t at, uint64_t time_ns, struct archive_row *row)
{
	const qr_offset kept = row->kept;
	uint32_t p = at;

	for (; p < view.point_count; p++) {
		const struct archive_row *old = archive_point_find(&view.points[p], row->group);

		if (old != NULL && old->end.index != 0) {
			row->base = old->base;
			row->kept = old->kept;
		}
		if (view.points[p].listed_ns <= time_ns - TOOL_RECENT_NS)
			break;
	}
	for (p = (uint32_t)qr_earlier(p, view.point_count - 1); !has_chain(&view.points[at], row);
	     p--) {
		const struct archive_row *later;

		if (p < at || p == UINT32_MAX)
			return false;
		later = archive_point_find(&view.points[p], row->group);
		if (later != NULL && later->base.index > row->base.index &&
		    later->base.time_ns <= time_ns && later->base.start.offset <= kept) {
			row->base = later->base;
			row->kept = kept;
		}
	}
	return true;
}

static const char *restore_log(uint32_t at, uint64_t time_ns, struct archive_row *row)
{
	const struct history *history = view.truth->histories[row->group];
	const struct archive_row *newest = archive_point_find(&view.points[at], row->group);
	qr_index unreadable;

	if (row->end.index > history->count ||
	    row->end.chain != history->entries[row->end.index].prefix.chain)
		return explain("another history ends at", row->group, row->end.index);
	if (row->end.index < history->count && row->confirmed_ns >= time_ns &&
	    history->entries[row->end.index + 1].time_ns < time_ns) {
		return explain("a restore lacks the committed entry", row->group,
			       row->end.index + 1);
	}
	if (row->end.index == 0)
		return NULL;
	if (!choose_base(at, time_ns, row))
		return explain("a restore has a gap before", row->group, row->end.index);
	/* The restored log replays the trims up to its end. */
	row->kept = newest->kept;
	unreadable = find_unreadable(row->group, row->kept, row->base.index);
	return unreadable != 0 ? explain("a restored cluster cannot read", row->group, unreadable)
			       : NULL;
}

static const char *restore(uint64_t time_ns, struct restored *restored)
{
	uint32_t at = view.point_count - 1;
	const char *why = NULL;

	*restored = (struct restored){0};
	while (archive_point_time(&view.points[at]) < time_ns)
		at--;
	if (view.truth->usurped_ns != 0 && time_ns > view.truth->usurped_ns)
		return explain("another history is advertised at", 0, time_ns);
	for (qr_group group = 0; group < LOGS && why == NULL; group++) {
		const struct archive_row *row = archive_point_find(&view.points[at], group);
		const struct log *log = &view.truth->cluster->logs[group];

		if (row != NULL && (row->deleted_ns == 0 || row->deleted_ns > time_ns)) {
			restored->rows[group] = *row;
			why = restore_log(at, time_ns, &restored->rows[group]);
		} else if (log->history != NULL && !log->is_deleted && log->created_ns < time_ns) {
			why = explain("the log is missing at", group, time_ns);
		}
	}
	return why;
}

static bool find_times(uint64_t *ret_oldest_ns, uint64_t *ret_newest_ns)
{
	if (view.point_count == 0 || view.truth->is_retired)
		return false;
	*ret_oldest_ns = archive_losses_sum(&view.losses, view.points).oldest_ns;
	*ret_newest_ns = archive_point_time(view.points);
	return *ret_newest_ns != 0 && *ret_oldest_ns <= *ret_newest_ns;
}

const char *oracle_restore(const struct timeline *timeline, uint64_t time_ns,
			   struct restored *ret_restored)
{
	load(timeline);
	return restore(time_ns, ret_restored);
}

bool oracle_times(const struct timeline *timeline, uint64_t *ret_oldest_ns, uint64_t *ret_newest_ns)
{
	load_points(timeline, 1);
	return find_times(ret_oldest_ns, ret_newest_ns);
}

/** True for a time of the window that only a skip's later times keep from being advertised. */
static bool is_beside_gaps(uint64_t time_ns)
{
	TOOL_EACH (const struct archive_object, loss, view.losses) {
		if (loss->rank < ARCHIVE_SKIP || (loss->first < time_ns && time_ns < loss->digest))
			return false;
	}
	return time_ns >= view.points->oldest_ns;
}

const char *oracle_check(const struct timeline *timeline)
{
	const struct cluster *cluster = timeline->cluster;
	uint64_t oldest_ns, newest_ns;
	struct restored restored;
	const char *why = NULL;

	load(timeline);
	TOOL_EACH (const struct archive_object, loss, view.losses) {
		if (!(loss->rank >= ARCHIVE_SKIP ? timeline->was_skipped : timeline->may_lack))
			return explain("a loss is recorded without cause:", 0, loss->rank);
	}
	for (qr_group group = 0; group < LOGS && view.point_count != 0; group++) {
		const struct archive_row *row = archive_point_find(view.points, group);
		const struct log *log = &cluster->logs[group];
		qr_index unreadable;

		if (cluster->timeline != timeline || log->history != timeline->histories[group] ||
		    log->is_deleted || row == NULL || row->end.index == 0)
			continue;
		unreadable = find_unreadable(group, log->kept, log->start);
		if (unreadable != 0)
			return explain("no reader gets the offloaded entry", group, unreadable);
	}
	if (!find_times(&oldest_ns, &newest_ns))
		return NULL;
	why = restore(oldest_ns, &restored);
	for (uint32_t p = 0; p < view.point_count && why == NULL; p++) {
		uint64_t time_ns = archive_point_time(&view.points[p]);

		if ((time_ns >= oldest_ns || is_beside_gaps(time_ns)) && time_ns <= newest_ns)
			why = restore(time_ns, &restored);
	}
	return why;
}

void oracle_check_trim(const struct cluster *cluster, qr_group group, qr_index last,
		       qr_index read_back)
{
	const struct log *log = &cluster->logs[group];

	if (log->history != cluster->timeline->histories[group])
		world_fail("group %u is trimmed on the word of another history", group);
	view.truth = cluster->timeline;
	view.timeline = (struct archive_timeline){&view.bucket, view.truth->path, &world_ring};
	memset(view.is_listed, 0, sizeof(view.is_listed));
	memset(view.is_in_volume, 0, sizeof(view.is_in_volume));
	load_folder((struct archive_object){ARCHIVE_LOGS, group, .rank = log->start + 1});
	for (qr_index i = log->start + 1; i <= last; i++) {
		bool needs_reading = log->offloads && !log->is_closed && i > read_back;

		if (!(needs_reading ? view.is_in_volume : view.is_listed)[group][i])
			world_fail("%s", explain("a trim deletes the last copy of", group, i));
	}
}

struct archive_row oracle_row(const struct timeline *timeline, qr_group group)
{
	const struct archive_row *row;

	load_points(timeline, 1);
	row = archive_point_find(view.points, group);
	return row != NULL ? *row : (struct archive_row){0};
}

/*
 * Each round checks a small sample of the archive against its points: the listings of a few
 * partitions, a page of bundles, and about a mebibyte of each kind. It uploads again what this node
 * still has, and records the rest as losses. It also checks a few known losses again, and deletes
 * those that have ended. A crash leaves at most a gap that a later round finds again.
 */
#include "control/recovery/upload/source.h"

#include "control/recovery/archive/catalog.h"

#define PARTITIONS_AUDITED 4u
#define LOSSES_AUDITED 2u
#define GAPS_HANDLED 4u	   /* of one partition in a round */
#define BUNDLES_SOUGHT 16u /* outside the listed page, each with a request */
#define SAMPLE_BYTES ARCHIVE_SECTION_BYTES

/* Independent choices of a round, for tool_round_pick. */
enum { PICK_AGE = 1, PICK_TIME, PICK_PAGE, PICK_OBJECT, PICK_ENTRY, PICK_SIZE, PICK_BUNDLE };

struct audit {
	struct tool_round *round;
	struct archive_point older; /* one point of the window */
	struct store_problem problem;

	/* These fields describe the current partition. */
	const struct archive_row *row;	     /* in the newest point */
	const struct tool_partition *served; /* NULL: it is deleted */
	struct archive_buffer listed;
};

/* ---- losses ---- */

static const struct archive_object *find_loss(const struct tool_round *round,
					      const struct archive_object *loss)
{
	TOOL_EACH (const struct archive_object, known, round->losses) {
		if (archive_loss_is_same(known, loss))
			return known;
	}
	return NULL;
}

static bool has_same_name(const struct archive_object *loss, const struct archive_object *other)
{
	return archive_loss_is_same(loss, other) && loss->digest == other->digest &&
	       loss->first == other->first && loss->end == other->end;
}

static void delete_loss(struct tool_round *round, struct archive_object *known)
{
	tool_writer_delete(&round->writer, *known);
	round->losses.size_bytes -= sizeof(*known);
	memmove(known, round->losses.data + round->losses.size_bytes, sizeof(*known));
}

/** Delete the losses for this one's gap; a crash may have left several. */
static void delete_losses(struct tool_round *round, const struct archive_object *loss,
			  bool keeps_it)
{
	struct archive_object *known = (void *)round->losses.data;

	for (size_t l = round->losses.size_bytes / sizeof(*known); l-- != 0;) {
		if (archive_loss_is_same(&known[l], loss) &&
		    !(keeps_it && has_same_name(&known[l], loss)))
			delete_loss(round, &known[l]);
	}
}

void tool_round_put_loss(struct tool_round *round, struct archive_object loss)
{
	bool is_recorded = false;

	TOOL_EACH (const struct archive_object, known, round->losses)
		is_recorded |= has_same_name(known, &loss);
	if (!is_recorded) {
		archive_buffer_add(&round->spare, "loss", strlen("loss"));
		tool_writer_put(&round->writer, loss, &round->spare);
		if (!tool_round_flush(round))
			return;
		archive_buffer_add(&round->losses, &loss, sizeof(loss));
	}
	delete_losses(round, &loss, true);
}

/** A sweep deletes only after its point is published, so without a new point a gap is real. */
static bool is_point_current(struct audit *audit)
{
	struct archive_walk walk = {
		&audit->round->timeline, {.folder = ARCHIVE_POINTS}, .page_objects = 1};
	struct archive_object object;

	return archive_walk_next(&walk, &object, &audit->problem) == QR_OK &&
	       ~object.rank == audit->round->point.listed_ns;
}

/* ---- one partition ---- */

/** Returns true if nothing is left of the gap. */
static bool repair(struct audit *audit, struct archive_gap *gap)
{
	struct tool_round *round = audit->round;
	struct tool_source source = {round, .partition = audit->served};
	bool is_repaired = false;
	enum qr_error error;

	if (audit->served == NULL)
		return false;
	if (!gap->is_snapshot && gap->from.offset < audit->row->linked)
		tool_round_relink(round, audit->row);
	error = tool_source_open(&source);
	if (error == QR_OK)
		error = tool_source_check_history(&source, &audit->row->end);
	if (tool_round_note(round, error, &source.problem)) {
		tool_source_load_snapshots(&source);
		is_repaired = tool_source_repair(&source, gap);
	}
	tool_replica_close(&source.replica);
	return is_repaired;
}

/** Returns false if the gap does no harm. */
static bool judge(const struct audit *audit, const struct archive_gap *gap,
		  struct archive_object *ret_loss)
{
	const struct archive_point *newest = &audit->round->point;

	*ret_loss = archive_loss_of(audit->row->group, gap);
	ret_loss->digest = archive_loss_judge(audit->row->group, gap, newest, &audit->older,
					      find_loss(audit->round, ret_loss));
	return ret_loss->digest != 0 ? !archive_loss_has_ended(ret_loss, newest)
				     : archive_gap_hides_records(gap, audit->row);
}

/** Shorten the gap by the skips at its end. Returns false if nothing is left. */
static bool leave_out_skips(const struct audit *audit, struct archive_gap *gap)
{
	while (!gap->is_snapshot && gap->from.index < gap->to.index) {
		const struct archive_object *skip = archive_find_skip(
			&audit->round->losses, audit->row->group, gap->to.index - 1);

		if (skip == NULL || skip->detail >= gap->to.index)
			return true;
		gap->to.index = skip->detail;
	}
	return gap->is_snapshot;
}

/** Returns false if the gap does no harm. */
static bool handle_gap(struct audit *audit, struct archive_gap gap)
{
	struct archive_object loss;
	bool is_harmful;

	if (!leave_out_skips(audit, &gap))
		return false;
	is_harmful = judge(audit, &gap, &loss);
	if (!is_harmful || repair(audit, &gap) || !judge(audit, &gap, &loss)) {
		delete_losses(audit->round, &loss, false);
	} else if (is_point_current(audit)) {
		tool_round_put_loss(audit->round, loss);
	}
	return is_harmful;
}

/** Download a snapshot, or a volume's part with the entry. Returns true if that is intact. */
static bool sample(struct audit *audit, const struct archive_object *object, qr_index index)
{
	const struct archive_timeline *timeline = &audit->round->timeline;
	struct archive_gap gap = archive_gap_of(object);
	struct archive_buffer plain = {0};
	struct archive_table table;
	enum qr_error error =
		gap.is_snapshot ? archive_get(timeline, object, &plain, &audit->problem)
				: archive_get_table(timeline, object, &table, &audit->problem);

	if (!gap.is_snapshot)
		gap.to = archive_last_taken(&audit->listed, object, index);
	if (error == QR_OK && !gap.is_snapshot) {
		const struct archive_part *part = archive_table_find(&table, index);

		error = archive_get_part(timeline, object, part, &plain, &audit->problem);
		if (part != table.parts)
			gap.from = (struct archive_position){part[-1].last, part[-1].end};
		if (part->last < gap.to.index)
			gap.to = (struct archive_position){part->last, part->end};
	}
	archive_buffer_fini(&plain);
	if (!tool_is_damage(error))
		return tool_round_note(audit->round, error, &audit->problem);
	(void)handle_gap(audit, gap);
	return false;
}

/** List a page from this index on. Returns false if that fails. */
static bool list(struct audit *audit, qr_index index)
{
	const struct archive_object from = {ARCHIVE_LOGS, audit->row->group, .rank = index};
	enum qr_error error;

	audit->listed.size_bytes = 0;
	error = archive_list(&audit->round->timeline, from, ARCHIVE_PAGE_OBJECTS, &audit->listed,
			     &audit->problem);
	if (tool_is_damage(error) && audit->served != NULL) /* a listing reads only links */
		tool_round_relink(audit->round, audit->row);
	return tool_round_note(audit->round, error, &audit->problem);
}

/** How far the listing is complete. A volume after the page's end may begin within the page. */
static struct archive_position listed_end(const struct audit *audit)
{
	const struct archive_object *objects = (void *)audit->listed.data;
	size_t late = ARCHIVE_PAGE_OBJECTS * 3 / 4;

	if (audit->listed.size_bytes / sizeof(*objects) >= ARCHIVE_PAGE_OBJECTS &&
	    objects[late].valid_last < audit->row->volumes.index)
		return archive_gap_of(&objects[late]).to;
	return (struct archive_position){audit->row->volumes.index, audit->row->volumes.offset};
}

static void check_volumes(struct audit *audit, struct archive_position from)
{
	const struct archive_position end = listed_end(audit);
	struct archive_gap gap;

	for (uint32_t handled = 0;
	     handled < GAPS_HANDLED && archive_next_gap(&audit->listed, from, end, &gap);
	     from = gap.to)
		handled += handle_gap(audit, gap);
}

static void check_base(struct audit *audit, const struct archive_row *row, qr_index from)
{
	const struct archive_position at = {.index = row != NULL ? row->base.index : 0};

	if (at.index > from && at.index <= listed_end(audit).index &&
	    archive_find_snapshot(&audit->listed, at.index) == NULL)
		(void)handle_gap(audit, (struct archive_gap){at, at, .is_snapshot = true});
}

static void sample_any(struct audit *audit)
{
	const struct archive_object *object = (void *)audit->listed.data;
	const struct tool_round *round = audit->round;
	qr_index index = 0;

	object += tool_round_pick(round, PICK_OBJECT, audit->listed.size_bytes / sizeof(*object));
	if (object->valid_last > audit->row->volumes.index || object->valid_last < object->detail)
		return;
	if (!archive_is_snapshot(object)) {
		index = object->valid_last -
			tool_round_pick(round, PICK_ENTRY, object->valid_last - object->detail);
		object = archive_find_volume(&audit->listed, index);
	}
	(void)sample(audit, object, index);
}

static void audit_partition(struct audit *audit, bool downloads)
{
	const struct archive_row *row = audit->row;
	struct archive_position from = {0};

	if (!list(audit, 0))
		return;
	if (listed_end(audit).index < row->volumes.index &&
	    tool_round_pick(audit->round, PICK_PAGE, 8) != 0) {
		qr_index first = qr_earlier(archive_gap_of((void *)audit->listed.data).to.index,
					    row->volumes.index - 1);

		if (!list(audit, first + tool_round_pick(audit->round, PICK_ENTRY,
							 row->volumes.index - first)) ||
		    audit->listed.size_bytes == 0)
			return;
		from = archive_gap_of((void *)audit->listed.data).to;
	}
	check_volumes(audit, from);
	check_base(audit, row, from.index);
	check_base(audit, archive_point_find(&audit->older, row->group), from.index);
	if (downloads && audit->listed.size_bytes != 0)
		sample_any(audit);
}

static void audit_loss(struct audit *audit, struct archive_object loss)
{
	const struct archive_position at = {loss.detail, loss.first};
	bool is_snapshot = loss.end == ARCHIVE_LOST_SNAPSHOT;
	const struct archive_object *object;

	if (!list(audit, at.index))
		return;
	object = is_snapshot ? archive_find_snapshot(&audit->listed, at.index)
			     : archive_find_volume(&audit->listed, at.index + 1);
	if (object == NULL && is_snapshot) {
		(void)handle_gap(audit, (struct archive_gap){at, at, .is_snapshot = true});
	} else if (object == NULL) {
		check_volumes(audit, at);
	} else if (sample(audit, object, at.index + 1)) {
		check_volumes(audit, at); /* only the gap's beginning may have returned */
		delete_losses(audit->round, &loss, false);
	}
}

/* ---- choosing ---- */

/** Returns false unless this node audits the group: the controller takes the deleted ones. */
static bool select_group(struct audit *audit, uint64_t group)
{
	const struct tool_round *round = audit->round;

	audit->row = group < ARCHIVE_LOST_BUNDLE
			     ? archive_point_find(&round->point, (qr_group)group)
			     : NULL;
	audit->served = tool_round_find_served(round, (qr_group)group);
	if (audit->row == NULL || audit->row->volumes.index == 0)
		return false;
	if (audit->row->deleted_ns == 0)
		return audit->served != NULL;
	audit->served = NULL;
	return round->is_controller && audit->row->deleted_ns > round->point.oldest_ns;
}

/** The anchor needs the oldest objects, so every second round takes that. */
static bool load_older(struct audit *audit)
{
	const struct tool_round *round = audit->round;
	const struct archive_point *newest = &round->point;
	uint64_t time_ns = tool_with_margin(newest->oldest_ns, round->window_ns);
	enum qr_error error = QR_NOT_FOUND;

	if (newest->oldest_ns == 0 || newest->listed_ns <= time_ns)
		return true;
	if (tool_round_pick(round, PICK_AGE, 2) != 0)
		time_ns += tool_round_pick(round, PICK_TIME, newest->listed_ns - time_ns);
	/* A young timeline has no anchor yet. */
	for (unsigned tries = 0; tries < 3 && error == QR_NOT_FOUND; tries++) {
		struct archive_walk walk = {
			&round->timeline, {ARCHIVE_POINTS, .rank = ~time_ns}, .page_objects = 1};
		struct archive_object object;

		error = archive_walk_next(&walk, &object, &audit->problem);
		if (error == QR_OK) {
			error = archive_get_point(&round->timeline, &object, &audit->older,
						  &audit->problem);
		}
		time_ns = newest->oldest_ns + tries * round->interval_ns;
	}
	if (error != QR_OK)
		audit->older.rows.size_bytes = 0;
	/* Restores take the next point instead of a damaged one. */
	return tool_is_damage(error) || tool_round_note(audit->round, error, &audit->problem);
}

/** Items take turns by the time, so that each comes up without a cursor. */
static size_t position_in_turn(const struct tool_round *round, size_t count, size_t per_round,
			       size_t number)
{
	return (round->time_ns / qr_later(round->interval_ns, 1) * per_round + number) % count;
}

static void audit_losses(struct audit *audit)
{
	struct tool_round *round = audit->round;
	struct archive_buffer own = {0};
	size_t count;

	TOOL_EACH (const struct archive_object, loss, round->losses) {
		if (select_group(audit, loss->rank))
			archive_buffer_add(&own, loss, sizeof(*loss));
	}
	count = own.size_bytes / sizeof(struct archive_object);
	for (size_t l = 0; l < qr_earlier(count, LOSSES_AUDITED) && tool_round_has_time(round);
	     l++) {
		const struct archive_object *loss = (void *)own.data;

		loss += position_in_turn(round, count, LOSSES_AUDITED, l);
		if (select_group(audit, loss->rank))
			audit_loss(audit, *loss);
	}
	archive_buffer_fini(&own);
}

static void audit_logs(struct audit *audit)
{
	struct tool_round *round = audit->round;
	struct archive_buffer own = {0};
	size_t count, chosen;

	TOOL_EACH (const struct archive_row, row, round->point.rows) {
		if (select_group(audit, row->group))
			archive_buffer_add(&own, &row->group, sizeof(row->group));
	}
	count = own.size_bytes / sizeof(qr_group);
	chosen = count != 0 && load_older(audit) ? qr_earlier(count, PARTITIONS_AUDITED) : 0;
	if (chosen != 0)
		audit_losses(audit);
	for (size_t g = 0; g < chosen && (g == 0 || tool_round_has_time(round)); g++) {
		const qr_group *groups = (void *)own.data;
		size_t number = (g + tool_round_pick(round, PICK_SIZE, chosen)) % chosen;

		if (select_group(audit, groups[position_in_turn(round, count, chosen, number)]))
			audit_partition(audit, g == 0);
	}
	archive_buffer_fini(&own);
}

/* ---- bundles ---- */

static void put_lost_bundle(struct audit *audit, uint64_t time_ns)
{
	const struct archive_object loss = {ARCHIVE_LOSSES, .rank = ARCHIVE_LOST_BUNDLE,
					    .detail = time_ns};

	if (!archive_loss_has_ended(&loss, &audit->round->point))
		tool_round_put_loss(audit->round, loss);
}

/** A bundle or a report names the node's previous bundle. Release 0.4.0 has other numbers there. */
static void check_predecessor(struct audit *audit, uint64_t node, uint64_t time_ns,
			      uint64_t first_ns)
{
	struct archive_walk walk = {&audit->round->timeline,
				    {ARCHIVE_BUNDLES, .rank = time_ns},
				    .page_objects = QR_NODE_MAX};
	struct archive_object object;
	enum qr_error error;

	if (time_ns < first_ns || time_ns > audit->round->point.bundle_ns)
		return;
	TOOL_EACH (const struct archive_object, bundle, audit->listed) {
		if (bundle->rank == time_ns && bundle->detail == node)
			return;
	}
	do {
		error = archive_walk_next(&walk, &object, &audit->problem);
	} while (error == QR_OK && object.rank == time_ns && object.detail != node);
	if (error == QR_NOT_FOUND || (error == QR_OK && object.rank != time_ns)) {
		put_lost_bundle(audit, time_ns);
	} else {
		(void)tool_round_note(audit->round, error, &audit->problem);
	}
}

/** The larger a bundle is, the fewer rounds download it. */
static void sample_bundle(struct audit *audit)
{
	const struct archive_object *bundle = (void *)audit->listed.data;
	struct tool_round *round = audit->round;
	struct archive_buffer plain = {0};
	enum qr_error error = QR_OK;

	bundle += tool_round_pick(round, PICK_BUNDLE, audit->listed.size_bytes / sizeof(*bundle));
	if (tool_round_pick(round, PICK_SIZE, bundle->size_bytes + 1) <= SAMPLE_BYTES)
		error = archive_get(&round->timeline, bundle, &plain, &audit->problem);
	archive_buffer_fini(&plain);
	if (tool_is_damage(error)) {
		put_lost_bundle(audit, bundle->rank);
	} else {
		(void)tool_round_note(round, error, &audit->problem);
	}
}

static void audit_bundles(struct audit *audit)
{
	struct tool_round *round = audit->round;
	const struct archive_point *point = &round->point;
	struct archive_object from = {.folder = ARCHIVE_BUNDLES};
	uint64_t first_ns = UINT64_MAX;
	uint64_t requests;

	TOOL_EACH (const struct archive_row, row, point->rows) {
		if (row->bundled_ns != 0 &&
		    (row->deleted_ns == 0 || row->deleted_ns > point->oldest_ns))
			first_ns = qr_earlier(first_ns, row->bundled_ns);
	}
	if (first_ns > point->bundle_ns)
		return;
	from.rank = first_ns;
	if (tool_round_pick(round, PICK_PAGE, 4) != 0)
		from.rank += tool_round_pick(round, PICK_TIME, point->bundle_ns - first_ns + 1);
	audit->listed.size_bytes = 0;
	if (!tool_round_note(round,
			     archive_list(&round->timeline, from, ARCHIVE_PAGE_OBJECTS,
					  &audit->listed, &audit->problem),
			     &audit->problem))
		return;
	requests = archive_bucket_requests(round->timeline.bucket) + BUNDLES_SOUGHT;
	TOOL_EACH (const struct archive_object, report, round->reports)
		check_predecessor(audit, report->rank, report->digest, first_ns);
	TOOL_EACH (const struct archive_object, bundle, audit->listed) {
		if (archive_bucket_requests(round->timeline.bucket) < requests)
			check_predecessor(audit, bundle->detail, bundle->digest, first_ns);
	}
	if (audit->listed.size_bytes != 0)
		sample_bundle(audit);
}

void tool_round_audit(struct tool_round *round)
{
	struct audit audit = {.round = round};
	struct archive_object *losses = (void *)round->losses.data;

	/* A node may record a loss before any point has the partition. */
	for (size_t l = round->losses.size_bytes / sizeof(*losses); l-- != 0;) {
		if (round->is_controller && losses[l].rank < ARCHIVE_SKIP &&
		    archive_loss_has_ended(&losses[l], &round->point) &&
		    archive_loss_has_ended(&losses[l], &round->table))
			delete_loss(round, &losses[l]);
	}
	tool_round_begin_step(round, round->interval_ns / 4);
	audit_logs(&audit);
	if (round->is_controller)
		audit_bundles(&audit);
	archive_buffer_fini(&audit.older.rows);
	archive_buffer_fini(&audit.listed);
}

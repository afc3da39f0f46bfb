/*
 * Deletes the objects that no time in the restore window needs. The window's start is published
 * first. Bases and volumes only advance, so what the anchor does not need, no later point needs.
 *
 * The points before the anchor go last. Some stay after an unfinished sweep, so that the next round
 * continues it.
 */
#include "control/recovery/upload/round.h"

#include "control/recovery/archive/catalog.h"
#include "control/recovery/policy/pins.h"

#define OLD_POINTS_MIN 8u /* before a sweep is worth its requests */

/** Delete a folder's objects from `from` on, up to the volume or snapshot of rank `end`. */
static bool delete_range(struct tool_round *round, struct archive_object from, uint64_t end)
{
	struct archive_walk walk = {&round->timeline, .from = from};
	struct archive_object object;
	struct store_problem problem;

	while (tool_round_may_continue(round)) {
		enum qr_error error = archive_walk_next(&walk, &object, &problem);

		if (error != QR_OK)
			return error == QR_NOT_FOUND || tool_round_note(round, error, &problem);
		if (object.rank > end || (object.rank == end && archive_is_snapshot(&object)))
			return true;
		tool_writer_delete(&round->writer, object);
	}
	return false;
}

/** A restore cuts back for whole transactions, so it needs a little more than the window. */
static uint64_t with_margin(const struct tool_round *round, uint64_t time_ns)
{
	return time_ns - qr_earlier(time_ns, qr_earlier(round->window_ns, TOOL_RECENT_NS));
}

/** Returns false if no sweep is due. Only a sweep ends the warning of a silent timeline. */
static bool load_anchor(struct tool_round *round, struct archive_point *anchor)
{
	struct archive_walk walk = {
		&round->timeline,
		{ARCHIVE_POINTS, .rank = ~with_margin(round, round->table.oldest_ns)},
		.page_objects = OLD_POINTS_MIN};
	uint32_t count = round->table.silent != 0 ? 1 : OLD_POINTS_MIN;
	struct archive_object objects[OLD_POINTS_MIN];
	struct store_problem problem;
	enum qr_error error = QR_OK;

	for (uint32_t o = 0; o < count && error == QR_OK; o++)
		error = archive_walk_next(&walk, &objects[o], &problem);
	if (error == QR_OK)
		error = archive_get_point(&round->timeline, &objects[0], anchor, &problem);
	return error != QR_NOT_FOUND && tool_round_note(round, error, &problem);
}

/** Delete up to the latest snapshot before the offloaded records. Returns true if that is done. */
static bool sweep_offloaded(struct tool_round *round, struct archive_object from, qr_offset kept,
			    qr_index base)
{
	struct archive_walk walk = {&round->timeline, .from = from};
	struct archive_object object;
	struct store_problem problem;
	enum qr_error error;
	bool has_expired = false; /* The last object lies wholly before `kept`. */
	qr_index end = 0;

	while ((error = archive_walk_next(&walk, &object, &problem)) == QR_OK &&
	       object.end <= kept && object.rank <= base) {
		end = archive_is_snapshot(&object) ? object.rank : end;
		has_expired = object.end < kept;
	}
	/* Without a base, the log continues in another timeline, which has a later snapshot. */
	if (error == QR_NOT_FOUND && base == UINT64_MAX && has_expired)
		end = UINT64_MAX;
	return (error == QR_NOT_FOUND || tool_round_note(round, error, &problem)) &&
	       (end == 0 || delete_range(round, from, end));
}

bool tool_round_prune(struct tool_round *round, struct archive_object from,
		      const struct archive_row *pin)
{
	return pin != NULL ? sweep_offloaded(round, from, pin->oldest_kept, UINT64_MAX)
			   : delete_range(round, from, UINT64_MAX);
}

/** A retired timeline has no cluster, so the linking clusters apply their retention there. */
static bool prune_retired(struct tool_round *round, const struct tool_pins *pins, qr_group group)
{
	TOOL_EACH (const uint64_t, id, pins->retired) {
		if (!tool_round_prune(round,
				      (struct archive_object){ARCHIVE_LOGS, group, .owner = *id},
				      archive_point_find(&pins->all, group)))
			return false;
	}
	return true;
}

/** True if the partition was deleted before the window. */
static bool is_gone(const struct archive_row *row, const struct archive_point *anchor)
{
	return row->deleted_ns != 0 && row->deleted_ns <= anchor->listed_ns;
}

/** Returns true if the row has changed. */
static bool sweep_log(struct tool_round *round, const struct archive_point *anchor,
		      const struct tool_pins *pins, struct archive_row *row)
{
	const struct archive_row *old = archive_point_find(anchor, row->group);
	const struct archive_row *pin = archive_point_find(&pins->all, row->group);
	const struct archive_object from = {ARCHIVE_LOGS, .group = row->group};
	qr_index end = old != NULL ? qr_earlier(old->base.index, row->base.index) : 0;
	qr_offset kept = old != NULL ? old->kept : 0;
	bool keeps_more; /* Records before the snapshot `end` are still needed. */

	if (is_gone(row, anchor))
		end = kept = UINT64_MAX;
	keeps_more = old != NULL && kept < old->base.start.offset;
	if (pin != NULL && pin->oldest_kept < kept) {
		kept = pin->oldest_kept;
		keeps_more = true;
	}
	if ((keeps_more ? kept <= row->swept_kept : end <= row->swept) ||
	    !tool_round_may_continue(round))
		return false;
	if (!(keeps_more ? sweep_offloaded(round, from, kept, end)
			 : delete_range(round, from, end)))
		return false;
	if (row->swept_kept < row->linked && !prune_retired(round, pins, row->group))
		return false;
	row->swept = keeps_more ? row->swept : end;
	row->swept_kept = kept;
	return true;
}

/** Narrow this timeline's own pins to what the window needs. Returns true if one has changed. */
static bool release_pins(struct archive_point *table, const struct archive_point *anchor)
{
	bool has_changed = false;

	TOOL_EACH (struct archive_row, row, table->rows) {
		const struct archive_row *old = archive_point_find(anchor, row->group);
		qr_offset kept = old != NULL ? old->kept : 0;

		if (archive_row_needs_link(row) &&
		    (kept > row->oldest_kept || is_gone(row, anchor))) {
			row->oldest_kept = is_gone(row, anchor) ? row->linked : kept;
			has_changed = true;
		}
	}
	return has_changed;
}

/** Also drops the rows of deleted partitions. Returns true if the table has changed. */
static bool sweep_logs(struct tool_round *round, const struct archive_point *anchor)
{
	struct archive_row *rows = archive_point_rows(&round->table);
	bool has_changed = release_pins(&round->table, anchor);
	uint32_t count = archive_point_count(&round->table);
	struct tool_pins pins = {.anchor = anchor};
	uint64_t last_silent = round->table.silent;
	struct store_problem problem;
	enum qr_error error;
	uint32_t kept = 0;

	tool_pins_add(&pins.all, &round->table);
	error = tool_pins_load(&pins, &round->timeline, &problem);
	if (error == QR_OK) {
		round->table.silent = pins.silent;
		/* Time may run out, so each sweep begins elsewhere. */
		tool_round_begin_step(round, round->interval_ns / 2);
		for (uint32_t r = 0; r < count; r++) {
			has_changed |= sweep_log(round, anchor, &pins,
						 &rows[(round->time_ns + r) % count]);
		}
	} else {
		round->deadline_ns = 0; /* The sweep is unfinished, so the next round repeats it. */
		if (pins.damaged != 0) {
			round->table.silent = pins.damaged;
		} else {
			(void)tool_round_note(round, error, &problem);
		}
	}
	tool_pins_fini(&pins);
	for (uint32_t r = 0; r < count; r++) {
		if (rows[r].swept != UINT64_MAX)
			rows[kept++] = rows[r];
	}
	round->table.rows.size_bytes = kept * sizeof(*rows);
	return has_changed || round->table.silent != last_silent;
}

/** No bundle before this time holds an entry that the point needs, or that follows its ends. */
static uint64_t first_bundle_ns(const struct archive_point *point)
{
	uint64_t first_ns = archive_point_time(point);

	for (uint32_t r = 0; r < archive_point_count(point); r++) {
		const struct archive_row *row = &archive_point_rows(point)[r];

		if (row->deleted_ns == 0 && row->bundled_ns != 0)
			first_ns = qr_earlier(first_ns, row->bundled_ns);
	}
	return first_ns;
}

bool tool_round_sweep(struct tool_round *round)
{
	struct archive_point anchor = {0};
	bool has_changed = false;

	if (load_anchor(round, &anchor)) {
		struct archive_object old_points = {ARCHIVE_POINTS, .rank = ~anchor.listed_ns + 1};
		uint64_t needed_ns =
			qr_earlier(first_bundle_ns(&anchor), first_bundle_ns(&round->table));

		has_changed = sweep_logs(round, &anchor);
		if (!tool_round_may_continue(round))
			old_points.rank += round->interval_ns * 2 * OLD_POINTS_MIN;
		tool_round_begin_step(round, round->interval_ns / 4);
		if (delete_range(round, (struct archive_object){.folder = ARCHIVE_BUNDLES},
				 with_margin(round, needed_ns)))
			(void)delete_range(round, old_points, UINT64_MAX);
	}
	archive_buffer_fini(&anchor.rows);
	return has_changed;
}

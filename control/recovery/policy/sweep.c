/*
 * Deletes the objects that no time in the restore window needs. The window's start is published
 * first, and rules.c decides what may go.
 *
 * The points before the anchor go last. Some stay after an unfinished sweep, so that the next round
 * continues it.
 */
#include "control/recovery/upload/round.h"

#include "consensus/base/assert.h"
#include "control/recovery/archive/losses.h"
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

/** Returns false if no sweep is due. Only a sweep ends the warning of a silent timeline. */
static bool load_anchor(struct tool_round *round, struct archive_point *anchor)
{
	struct archive_walk walk = {
		&round->timeline,
		{ARCHIVE_POINTS,
		 .rank = ~tool_with_margin(round->table.oldest_ns, round->window_ns)},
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

/** Returns true if the row has changed. */
static bool sweep_log(struct tool_round *round, const struct archive_point *anchor,
		      const struct tool_pins *pins, struct archive_row *row)
{
	const struct archive_object from = {ARCHIVE_LOGS, .group = row->group};
	struct tool_sweep sweep;

	if (!tool_sweep_plan(row, anchor, archive_point_find(&pins->all, row->group), &sweep) ||
	    !tool_round_may_continue(round))
		return false;
	if (!(sweep.keeps_more ? sweep_offloaded(round, from, sweep.kept, sweep.base)
			       : delete_range(round, from, sweep.base)))
		return false;
	if (row->swept_kept < row->linked && !prune_retired(round, pins, row->group))
		return false;
	row->swept = sweep.keeps_more ? row->swept : sweep.base;
	row->swept_kept = sweep.kept;
	return true;
}

/** Also drops the rows of deleted partitions. Returns true if the table has changed. */
static bool sweep_logs(struct tool_round *round, const struct archive_point *anchor)
{
	struct archive_row *rows = archive_point_rows(&round->table);
	bool has_changed = tool_pins_release(&round->table, anchor);
	uint32_t count = archive_point_count(&round->table);
	struct tool_pins pins = {.anchor = anchor};
	uint64_t last_silent = round->table.silent;
	struct store_problem problem;
	enum qr_error error;
	uint32_t kept = 0;

	tool_pins_add(&pins.all, &round->table);
	error = tool_pins_load(&pins, &round->timeline, &problem);
	if (tool_round_note(round, error, &problem)) {
		round->table.silent = pins.silent;
		/* Time may run out, so each sweep begins elsewhere. */
		tool_round_begin_step(round, round->interval_ns / 2);
		for (uint32_t r = 0; r < count; r++) {
			has_changed |= sweep_log(round, anchor, &pins,
						 &rows[(round->time_ns + r) % count]);
		}
	} else {
		round->deadline_ns = 0; /* The sweep is unfinished, so the next round repeats it. */
	}
	tool_pins_fini(&pins);
	for (uint32_t r = 0; r < count; r++) {
		if (rows[r].swept != UINT64_MAX)
			rows[kept++] = rows[r];
	}
	round->table.rows.size_bytes = kept * sizeof(*rows);
	return has_changed || round->table.silent != last_silent;
}

/** A skip stays while a point lies before it, because audits would take its gap for damage. */
static void sweep_skips(struct tool_round *round, const struct archive_point *anchor)
{
	TOOL_EACH (const struct archive_object, skip, round->losses) {
		const struct archive_row *old = archive_point_find(anchor, (qr_group)skip->rank);

		if (skip->rank >= ARCHIVE_SKIP && archive_loss_has_ended(skip, &round->point) &&
		    (old != NULL ? old->volumes.index >= skip->end
				 : archive_point_find(&round->point, (qr_group)skip->rank) == NULL))
			tool_writer_delete(&round->writer, *skip);
	}
}

bool tool_round_sweep(struct tool_round *round)
{
	struct archive_point anchor = {0};
	bool has_changed = false;

	if (load_anchor(round, &anchor)) {
		struct archive_object old_points = {ARCHIVE_POINTS, .rank = ~anchor.listed_ns + 1};
		uint64_t needed_ns = qr_earlier(tool_first_bundle_ns(&anchor),
						tool_first_bundle_ns(&round->table));

		/* Restores must have learned of the window's start before anything goes. */
		QR_ASSERT(anchor.listed_ns <= round->point.oldest_ns);
		has_changed = sweep_logs(round, &anchor);
		sweep_skips(round, &anchor);
		if (!tool_round_may_continue(round))
			old_points.rank += round->interval_ns * 2 * OLD_POINTS_MIN;
		tool_round_begin_step(round, round->interval_ns / 4);
		if (delete_range(round, (struct archive_object){.folder = ARCHIVE_BUNDLES},
				 tool_with_margin(needed_ns, round->window_ns)))
			(void)delete_range(round, old_points, UINT64_MAX);
	}
	archive_buffer_fini(&anchor.rows);
	return has_changed;
}

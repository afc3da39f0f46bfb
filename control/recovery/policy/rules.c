/*
 * The rules of deletion; see rules.h. Owns nothing. The *anchor* is the oldest point that a restore
 * may read. Bases and volumes only advance, so what it does not need, no later point needs.
 */
#include "control/recovery/policy/rules.h"

#include "consensus/base/assert.h"
#include "control/recovery/archive/catalog.h"

#define WINDOW_SPEED 10u /* the window's start moves at most so many intervals in a round */
#define PAUSES_SAMPLED 32u
#define PAUSE_MAX_NS (3600 * QR_SECOND) /* the longest interval */
#define PAUSES_AWAITED 4u

/* ---- the window ---- */

uint64_t tool_window_start(const struct archive_point *table, qr_ns window_ns, qr_ns interval_ns)
{
	uint64_t newest_ns = archive_point_time(table);

	QR_ASSERT(window_ns != 0);
	if (table->oldest_ns == 0)
		return newest_ns;
	if (table->oldest_ns + window_ns >= newest_ns)
		return table->oldest_ns;
	return qr_earlier(newest_ns - window_ns, table->oldest_ns + WINDOW_SPEED * interval_ns);
}

uint64_t tool_with_margin(uint64_t time_ns, qr_ns window_ns)
{
	return time_ns - qr_earlier(time_ns, qr_earlier(window_ns, TOOL_RECENT_NS));
}

uint64_t tool_first_bundle_ns(const struct archive_point *point)
{
	uint64_t first_ns = archive_point_time(point);

	TOOL_EACH (const struct archive_row, row, point->rows) {
		if (row->deleted_ns == 0 && row->bundled_ns != 0)
			first_ns = qr_earlier(first_ns, row->bundled_ns);
	}
	return first_ns;
}

/** True if the partition was deleted before the window. */
static bool is_gone(const struct archive_row *row, const struct archive_point *anchor)
{
	return row->deleted_ns != 0 && row->deleted_ns <= anchor->listed_ns;
}

/* ---- pins ---- */

void tool_pin(struct archive_point *pins, qr_group group, qr_offset first, qr_offset end)
{
	struct archive_row *pin;

	if (first >= end)
		return;
	pin = archive_point_add(pins, group);
	pin->oldest_kept = pin->linked != 0 ? qr_earlier(pin->oldest_kept, first) : first;
	pin->linked = qr_later(pin->linked, end);
	QR_ASSERT(archive_row_needs_link(pin));
}

/* A partition that is not uploaded yet may still get a link, of unknown length. */
void tool_pins_add(struct archive_point *pins, const struct archive_point *point)
{
	TOOL_EACH (const struct archive_row, row, point->rows) {
		if (row->end.index == 0 && row->deleted_ns == 0) {
			tool_pin(pins, row->group, row->kept, UINT64_MAX);
		} else {
			tool_pin(pins, row->group, row->oldest_kept, row->linked);
		}
	}
}

bool tool_pins_keep_expired(const struct archive_point *pins, const struct archive_point *anchor)
{
	TOOL_EACH (const struct archive_row, pin, pins->rows) {
		const struct archive_row *row = archive_point_find(anchor, pin->group);

		if (row != NULL && (row->deleted_ns != 0 || pin->oldest_kept < row->kept))
			return true;
	}
	return false;
}

bool tool_pins_release(struct archive_point *table, const struct archive_point *anchor)
{
	bool has_changed = false;

	QR_ASSERT(anchor->listed_ns <= table->oldest_ns);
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

/* ---- sweeps ---- */

bool tool_sweep_plan(const struct archive_row *row, const struct archive_point *anchor,
		     const struct archive_row *pin, struct tool_sweep *ret_sweep)
{
	const struct archive_row *old = archive_point_find(anchor, row->group);
	struct tool_sweep sweep = {0};

	if (is_gone(row, anchor)) {
		sweep.base = sweep.kept = UINT64_MAX;
	} else if (old != NULL) {
		sweep.base = qr_earlier(old->base.index, row->base.index);
		sweep.kept = qr_earlier(old->kept, row->kept);
		sweep.keeps_more = sweep.kept < old->base.start.offset;
	}
	if (pin != NULL && pin->oldest_kept < sweep.kept) {
		sweep.kept = pin->oldest_kept;
		sweep.keeps_more = true;
	}
	QR_ASSERT(row->deleted_ns != 0 || sweep.base <= row->base.index);
	QR_ASSERT(row->deleted_ns != 0 || sweep.kept <= row->kept);
	*ret_sweep = sweep;
	return sweep.keeps_more ? sweep.kept > row->swept_kept : sweep.base > row->swept;
}

/* ---- retirement ---- */

static bool has_offloaded(const struct archive_row *row)
{
	return row->deleted_ns == 0 && row->kept < row->base.start.offset;
}

/* A stall looks like an end, so offloaded records need a silence as long as the window. */
uint64_t tool_overdue_ns(const struct archive_point *newest, const struct archive_buffer *points)
{
	const struct archive_object *objects = (void *)points->data;
	size_t count = qr_earlier(points->size_bytes / sizeof(*objects), PAUSES_SAMPLED);
	qr_ns pause_ns = count > 1 ? 0 : TOOL_RECENT_NS;

	for (size_t p = 1; p < count; p++)
		pause_ns = qr_later(pause_ns, objects[p].rank - objects[p - 1].rank);
	pause_ns = PAUSES_AWAITED * qr_earlier(pause_ns, PAUSE_MAX_NS);
	TOOL_EACH (const struct archive_row, row, newest->rows) {
		if (has_offloaded(row) && newest->oldest_ns != 0)
			pause_ns = qr_later(pause_ns, newest->listed_ns - newest->oldest_ns);
	}
	return newest->listed_ns + pause_ns;
}

void tool_succession_add(struct archive_point *succession, const struct archive_point *point)
{
	TOOL_EACH (const struct archive_row, row, point->rows)
		tool_pin(succession, row->group, 0, row->linked);
}

const struct archive_row *tool_find_last_copy(const struct archive_point *newest,
					      const struct archive_point *succession)
{
	TOOL_EACH (const struct archive_row, row, newest->rows) {
		const struct archive_row *taken = archive_point_find(succession, row->group);

		if (has_offloaded(row) && (taken == NULL || taken->linked < row->base.start.offset))
			return row;
	}
	return NULL;
}

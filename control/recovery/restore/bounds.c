/* Chooses a partition's end (bounds.h). In doubt it keeps an entry. Owns nothing. */
#include "control/recovery/restore/bounds.h"

#include "consensus/base/assert.h"

void tool_bounds_add_point(struct tool_bounds *bounds, uint64_t listed_ns,
			   const struct archive_row *row)
{
	/* The row may come from another node's later round, but not from after the next point. */
	uint64_t archived_ns = qr_later(listed_ns, qr_later(row->tried_ns, row->confirmed_ns));
	bool is_first = bounds->listed_ns == 0;

	QR_ASSERT(listed_ns != 0);
	if (!is_first)
		archived_ns = qr_earlier(archived_ns, bounds->listed_ns);
	archived_ns += TOOL_ROUND_SLACK_NS;
	if (is_first || row->end.index == bounds->most ||
	    qr_earlier(listed_ns, row->confirmed_ns) >= bounds->time_ns) {
		bounds->most = row->end.index;
		bounds->most_ns = archived_ns;
	}
	if (archived_ns <= bounds->time_ns)
		bounds->least = qr_later(bounds->least, row->end.index);
	bounds->listed_ns = listed_ns;
}

void tool_bounds_begin(struct tool_bounds *bounds, const struct store_prefix *before)
{
	bounds->by_stamps = bounds->by_points = *before;
	bounds->has_false_stamp = false;
}

void tool_bounds_add_entry(struct tool_bounds *bounds, const struct store_prefix *prefix,
			   uint64_t stamp_ns)
{
	if (prefix->index > qr_later(bounds->most, bounds->least))
		return;
	QR_ASSERT(prefix->index == bounds->by_points.index + 1);
	if (stamp_ns <= bounds->time_ns && bounds->by_stamps.index == bounds->by_points.index)
		bounds->by_stamps = *prefix;
	bounds->by_points = *prefix;
	bounds->has_false_stamp |=
		stamp_ns > (prefix->index <= bounds->least ? bounds->time_ns : bounds->most_ns);
}

struct store_prefix tool_bounds_end(const struct tool_bounds *bounds)
{
	struct store_prefix end = bounds->has_false_stamp ? bounds->by_points : bounds->by_stamps;

	QR_ASSERT(end.index >= qr_earlier(bounds->least, bounds->by_points.index));
	return end;
}

/* Gaps in a partition's folder; see gaps.h. Owns nothing. */
#include "control/recovery/archive/gaps.h"

#include "consensus/base/assert.h"
#include "control/recovery/archive/catalog.h"

static bool has_entry(const struct archive_object *object, qr_index index)
{
	return archive_is_volume(object) && object->detail < index && index <= object->valid_last;
}

const struct archive_object *archive_find_volume(const struct archive_buffer *listed,
						 qr_index index)
{
	const struct archive_object *found = NULL;

	TOOL_EACH (const struct archive_object, object, *listed) {
		if (has_entry(object, index) &&
		    (found == NULL || archive_is_preferred(object, found)))
			found = object;
	}
	return found;
}

struct archive_position archive_last_taken(const struct archive_buffer *listed,
					   const struct archive_object *volume, qr_index first)
{
	struct archive_position last = archive_gap_of(volume).to;

	QR_ASSERT(has_entry(volume, first));
	TOOL_EACH (const struct archive_object, object, *listed) {
		if (has_entry(object, object->detail + 1) && object->detail >= first &&
		    object->detail < last.index)
			last = archive_gap_of(object).from;
	}
	return last;
}

const struct archive_object *archive_find_snapshot(const struct archive_buffer *listed,
						   qr_index index)
{
	TOOL_EACH (const struct archive_object, object, *listed) {
		if (archive_is_snapshot(object) && object->rank == index)
			return object;
	}
	return NULL;
}

bool archive_next_gap(const struct archive_buffer *listed, struct archive_position from,
		      struct archive_position end, struct archive_gap *ret_gap)
{
	for (bool has_moved = true; has_moved && from.index < end.index;) {
		has_moved = false;
		TOOL_EACH (const struct archive_object, object, *listed) {
			if (has_entry(object, from.index + 1)) {
				from = archive_gap_of(object).to;
				has_moved = true;
			}
		}
	}
	if (from.index >= end.index)
		return false;
	TOOL_EACH (const struct archive_object, object, *listed) {
		if (has_entry(object, object->detail + 1) && object->detail > from.index &&
		    object->detail < end.index)
			end = archive_gap_of(object).from;
	}
	QR_ASSERT(from.index < end.index);
	QR_ASSERT(archive_find_volume(listed, end.index) == NULL);
	*ret_gap = (struct archive_gap){from, .to = end};
	return true;
}

struct archive_gap archive_gap_of(const struct archive_object *object)
{
	QR_ASSERT(object->folder == ARCHIVE_LOGS);
	return (struct archive_gap){{object->detail, object->first},
				    {object->valid_last, object->valid_end},
				    archive_is_snapshot(object)};
}

bool archive_gap_breaks_restore(const struct archive_gap *gap, const struct archive_row *row)
{
	if (row == NULL)
		return false;
	if (gap->is_snapshot)
		return gap->from.index == row->base.index;
	return gap->to.index > row->base.index && gap->from.index < row->end.index;
}

bool archive_gap_hides_records(const struct archive_gap *gap, const struct archive_row *row)
{
	return row != NULL && !gap->is_snapshot && gap->from.index < row->base.index &&
	       qr_later(gap->from.offset, row->kept) <
		       qr_earlier(gap->to.offset, row->base.start.offset);
}

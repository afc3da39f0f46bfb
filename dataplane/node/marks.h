/*
 * Flags that select the groups which a turn visits. A core may host thousands of mostly idle
 * groups, each of many cache lines, so it scans dense arrays of one flag byte and one deadline
 * each. A summary of each line of 64 groups lets a scan skip that line.
 */
#ifndef DP_NODE_MARKS_H
#define DP_NODE_MARKS_H

#include "dataplane/node/state.h"

#define DP_MARK_TOUCHED 1u   /* the group had an event, or has work left */
#define DP_MARK_DISK 2u	     /* the group may have disk operations to start, or in flight */
#define DP_MARK_RESTS 4u     /* the group rests: rest.c */
#define DP_MARK_NEWS 8u	     /* some waiting clients have not heard of new records: wait.c */
#define DP_MARK_PARTS 16u    /* the group leads, and has parts of transactions: undecided.c */
#define DP_MARK_NEW 32u	     /* the group may be waiting to begin its recovery */
#define DP_MARK_QUEUED 64u   /* the group waits for a permit: pace.c */
#define DP_MARK_SHRINKS 128u /* the group has memory to return: shrink.c */
#define DP_MARKS_LINE 64u    /* the array's length is a multiple of this */

static inline void dp_mark(struct dp_core *core, uint32_t position, uint8_t mark)
{
	core->marks[position] |= mark;
	core->line_marks[position / DP_MARKS_LINE] |= mark;
}

static inline void dp_group_mark(struct dp_group *group, uint8_t mark)
{
	*group->marks |= mark;
	*group->line_marks |= mark;
}

static inline void dp_group_touch(struct dp_group *group)
{
	dp_group_mark(group, DP_MARK_TOUCHED);
}

static inline void dp_group_set_deadline(struct dp_core *core, const struct dp_group *group,
					 qr_ns at_ns)
{
	size_t position = (size_t)(group->marks - core->marks);
	qr_ns *line_ns = &core->line_deadlines_ns[position / DP_MARKS_LINE];

	core->deadlines_ns[position] = at_ns;
	*line_ns = qr_earlier(*line_ns, at_ns);
	core->deadline_ns = qr_earlier(core->deadline_ns, at_ns);
}

/** The mark's bit in each of eight flag bytes, the first of them in the lowest byte. */
static inline uint64_t dp_eight_marks(const uint8_t *marks, uint8_t mark)
{
	uint64_t eight;

	memcpy(&eight, marks, sizeof(eight));
	return le64toh(eight) & 0x0101010101010101u * mark;
}

/** The first position at or after `from` whose group has the mark; group_count if there is none. */
static inline uint32_t dp_next_marked(const struct dp_core *core, uint32_t from, uint8_t mark)
{
	while (from < core->group_count) {
		uint8_t *line = &core->line_marks[from / DP_MARKS_LINE];
		bool is_whole_line = from % DP_MARKS_LINE == 0;

		if ((*line & mark) == 0) {
			from = (from / DP_MARKS_LINE + (dp_eight_marks(line, mark) != 0 ? 1 : 8)) *
			       DP_MARKS_LINE;
			continue;
		}
		do {
			uint64_t found =
				dp_eight_marks(&core->marks[from & ~7u], mark) >> from % 8 * 8;

			if (found != 0)
				return from + (uint32_t)__builtin_ctzll(found) / 8;
			from = (from | 7u) + 1;
		} while (from % DP_MARKS_LINE != 0 && from < core->group_count);
		if (is_whole_line)
			*line &= (uint8_t)~mark; /* only a scan clears the summary */
	}
	return core->group_count;
}

/** Most cores have few groups, so the last one saves the scan. */
static inline uint32_t dp_marked_after(const struct dp_core *core, uint32_t position, uint8_t mark)
{
	return position + 1 < core->group_count ? dp_next_marked(core, position + 1, mark)
						: core->group_count;
}

/** Visit each position whose group has the mark, in order. The body may clear marks. */
#define DP_FOR_MARKED(core, position, mark)                                                        \
	for (uint32_t position = dp_next_marked((core), 0, (mark));                                \
	     (position) < (core)->group_count;                                                     \
	     (position) = dp_marked_after((core), (position), (mark)))

#endif

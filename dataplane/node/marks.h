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

static inline bool dp_has_mark(const uint8_t *marks, uint32_t count, uint8_t mark)
{
	uint64_t all = 0;

	for (uint32_t at = 0; at < count; at += sizeof(all)) {
		uint64_t eight;

		memcpy(&eight, &marks[at], sizeof(eight));
		all |= eight;
	}
	return (all & 0x0101010101010101u * mark) != 0;
}

/** The first position at or after `from` whose group has the mark; group_count if there is none. */
static inline uint32_t dp_next_marked(const struct dp_core *core, uint32_t from, uint8_t mark)
{
	while (from < core->group_count) {
		uint8_t *line = &core->line_marks[from / DP_MARKS_LINE];

		if ((*line & mark) == 0) {
			from = (from / DP_MARKS_LINE + (dp_has_mark(line, 8, mark) ? 1 : 8)) *
			       DP_MARKS_LINE;
		} else if (from % DP_MARKS_LINE == 0 &&
			   !dp_has_mark(&core->marks[from], DP_MARKS_LINE, mark)) {
			*line &= (uint8_t)~mark; /* only a scan clears the summary */
			from += DP_MARKS_LINE;
		} else if (!dp_has_mark(&core->marks[from & ~7u], 8, mark)) {
			from = (from | 7u) + 1;
		} else if ((core->marks[from] & mark) == 0) {
			from++;
		} else {
			return from;
		}
	}
	return core->group_count;
}

/** Visit each position whose group has the mark, in order. The body may clear marks. */
#define DP_FOR_MARKED(core, position, mark)                                                        \
	for (uint32_t position = dp_next_marked((core), 0, (mark));                                \
	     (position) < (core)->group_count;                                                     \
	     (position) = dp_next_marked((core), (position) + 1, (mark)))

#endif

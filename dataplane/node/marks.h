/*
 * What a turn has to look at. A core may host thousands of groups of which few do something, and
 * each is many cache lines: so what concerns all of them is a byte and a deadline for each, side by
 * side.
 */
#ifndef DP_NODE_MARKS_H
#define DP_NODE_MARKS_H

#include "dataplane/node/state.h"

#define DP_MARK_TOUCHED 1u /* something has happened to it, or is left to do */
#define DP_MARK_DISK 2u	   /* it may want something of the disk, or has something in flight */
#define DP_MARK_RESTS 4u   /* rest.c */
#define DP_MARK_NEWS 8u	   /* its waiters have not all been told of new records: wait.c */
#define DP_MARKS_LINE 64u  /* their number is a multiple of it */

static inline void dp_group_touch(struct dp_group *group)
{
	*group->marks |= DP_MARK_TOUCHED;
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

/** The first position from `from` on whose group has the mark; group_count: none has. */
static inline uint32_t dp_next_marked(const struct dp_core *core, uint32_t from, uint8_t mark)
{
	while (from < core->group_count) {
		if (from % DP_MARKS_LINE == 0 &&
		    !dp_has_mark(&core->marks[from], DP_MARKS_LINE, mark)) {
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

/** For each position whose group has the mark, in order; it may be taken away meanwhile. */
#define DP_FOR_MARKED(core, position, mark)                                                        \
	for (uint32_t position = dp_next_marked((core), 0, (mark));                                \
	     (position) < (core)->group_count;                                                     \
	     (position) = dp_next_marked((core), (position) + 1, (mark)))

#endif

/* What other threads see of one replication core's groups. Only the core's thread writes. */
#ifndef DP_LCORE_VIEWS_H
#define DP_LCORE_VIEWS_H

#include "dataplane/lcore/seqlock.h"

struct dp_views {
	struct dp_core *core;
	uint32_t next;		   /* the place to renew */
	uint64_t round_conditions; /* those of the views that this round has renewed so far */

	/* Read by other threads. */
	uint32_t count;		   /* places that ever had a group */
	struct dp_seqlock *groups; /* by place */
	uint64_t scrub_ended;	   /* dp_core_scrub_ended, when all views say the same */
	uint64_t conditions;	   /* as in struct dp_core_view */
};

void dp_views_renew(struct dp_views *views, uint64_t ticks);
/** Any thread. Returns false if the place is vacant, or has no view yet. */
QR_MUST_USE bool dp_views_read(const struct dp_views *views, uint32_t place,
			       struct dp_group_view *ret_view);

/** Any thread. */
static inline uint32_t dp_views_count(const struct dp_views *views)
{
	return __atomic_load_n(&views->count, __ATOMIC_RELAXED);
}

#endif

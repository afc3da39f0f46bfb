/* Groups come to a core and leave it. */
#ifndef DP_NODE_HOSTED_H
#define DP_NODE_HOSTED_H

#include "dataplane/node/lookup.h"

/* ---- create.c ---- */

/** The place at this position gets what a group needs: nobody was there before. */
void dp_place_build(struct dp_core *core, uint32_t position);
/** What a group's log is, but for its configuration. */
struct store_log_parameters dp_core_log_parameters(const struct dp_core_config *own,
						   const struct dp_group_config *config);

/* ---- hosted.c ---- */

void dp_hosted_create(struct dp_core *core, struct qr_arena *arena,
		      const struct dp_core_config *config);
void dp_hosted_follow(struct dp_core *core);
/** Whether there is something to follow. */
static inline bool dp_hosted_is_due(const struct dp_core *core)
{
	return core->hosted.closing != 0 ||
	       (core->published != NULL && core->published->roster != NULL &&
		core->published->roster->version != core->hosted.version);
}

#endif

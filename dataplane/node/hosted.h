/* Opening and closing the groups that a core hosts. */
#ifndef DP_NODE_HOSTED_H
#define DP_NODE_HOSTED_H

#include "dataplane/node/lookup.h"

/* ---- create.c ---- */

/** Allocate a group's structures at a position that has never been used. */
void dp_place_build(struct dp_core *core, uint32_t position);
/** The store's parameters for a group's log. */
struct store_log_parameters dp_core_log_parameters(const struct dp_core_config *core_config,
						   const struct dp_group_config *config);

/* ---- hosted.c ---- */

void dp_hosted_create(struct dp_core *core, struct qr_arena *arena,
		      const struct dp_core_config *config);
void dp_hosted_follow(struct dp_core *core);
/** True if dp_hosted_follow has work: a new roster, or groups that are closing. */
static inline bool dp_hosted_is_due(const struct dp_core *core)
{
	return core->hosted.closing != 0 ||
	       (core->published != NULL && core->published->roster != NULL &&
		core->published->roster->version != core->hosted.version);
}

#endif

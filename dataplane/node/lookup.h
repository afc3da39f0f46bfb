/* Finding a core's groups and peers: lookup.c. */
#ifndef DP_NODE_LOOKUP_H
#define DP_NODE_LOOKUP_H

#include "consensus/base/assert.h"
#include "dataplane/node/marks.h"

/** NULL: it is not here, or closing. */
struct dp_group *dp_core_find_group(struct dp_core *core, qr_group group);
struct dp_peer *dp_core_find_peer(struct dp_core *core, qr_node node);
static inline uint32_t dp_core_peer_position(const struct dp_core *core, const struct dp_peer *peer)
{
	return (uint32_t)(peer - core->peers);
}
void dp_core_drop(struct dp_core *core, enum wire_drop drop);
/** ns since 1970; 0: not known. */
uint64_t dp_core_wall_clock(const struct dp_core *core);
bool dp_core_link_is_down(const struct dp_core *core, qr_node node);

/** It serves, or will, or says why not. */
static inline bool dp_group_is_here(const struct dp_group *group)
{
	return group->phase < DP_PHASE_CLOSING;
}
/** Also one that is closing; NULL: it is not here. */
struct dp_group *dp_hosted_find(const struct dp_core *core, qr_group group);
/** Positions of the groups that are here, ascending by group, from the `first` of them on. */
uint32_t dp_hosted_page(const struct dp_core *core, uint32_t first, uint32_t *ret_positions,
			uint32_t max);

static inline qr_ns dp_earlier(qr_ns a, qr_ns b)
{
	return a < b ? a : b;
}

#endif

/* Finding a core's groups and peers: lookup.c. */
#ifndef DP_NODE_LOOKUP_H
#define DP_NODE_LOOKUP_H

#include "consensus/base/assert.h"
#include "dataplane/node/marks.h"

/** NULL if the core does not host the group, or is closing it. */
struct dp_group *dp_core_find_group(struct dp_core *core, qr_group group);
/** The group's row in the published roster, hosted or not. NULL if there is none. */
const struct dp_partition *dp_core_find_row(const struct dp_core *core, qr_group group);
struct dp_peer *dp_core_find_peer(struct dp_core *core, qr_node node);
static inline uint32_t dp_core_peer_position(const struct dp_core *core, const struct dp_peer *peer)
{
	return (uint32_t)(peer - core->peers);
}
void dp_core_drop(struct dp_core *core, enum wire_drop drop);
/** The wall clock in ns since 1970; 0 if it is unknown. */
uint64_t dp_core_wall_clock(const struct dp_core *core);
bool dp_core_link_is_down(const struct dp_core *core, qr_node node);
/** True if the node knows that the group's log was deleted. */
bool dp_core_is_deleted(const struct dp_core *core, qr_group group);
/** The same for a transaction's home, or one of its `participants` (struct wire_part). */
bool dp_core_is_any_deleted(const struct dp_core *core, qr_group home, struct qr_span participants);
/** True if the core remembers that the deleted group was closed, and so ended without parts. */
bool dp_core_saw_close(const struct dp_core *core, qr_group group);

/** True if the group is hosted, even if it is recovering or damaged; false once it closes. */
static inline bool dp_group_is_here(const struct dp_group *group)
{
	return group->phase < DP_PHASE_CLOSING;
}
/** Like dp_core_find_group, but also finds a closing group. */
struct dp_group *dp_hosted_find(const struct dp_core *core, qr_group group);
/** List the positions of hosted groups by ascending group number, skipping the first `first`. */
uint32_t dp_hosted_page(const struct dp_core *core, uint32_t first, uint32_t *ret_positions,
			uint32_t max);
struct dp_partition_limits dp_core_limits(const struct dp_core_config *config);

#endif

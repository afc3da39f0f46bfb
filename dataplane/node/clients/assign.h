/* Divides a log's partitions among the members of a consumer group, and moves as few as it can. */
#ifndef DP_NODE_CLIENTS_ASSIGN_H
#define DP_NODE_CLIENTS_ASSIGN_H

#include "consensus/wire/groups.h"

/**
 * Change the shares until they cover the partitions and differ by at most one.
 * @param shares  one for each member, and no two overlap.
 */
void dp_assign(struct wire_share *const *shares, uint32_t members, uint32_t partitions);
uint32_t dp_share_count(const struct wire_share *share);

#endif

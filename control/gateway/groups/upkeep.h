/*
 * What the coordinator asks of partitions without a client's request. It has its positions reviewed
 * (positions.h), and tells each topic how many members a group has, for Quorate's own tools.
 */
#ifndef CTL_KAFKA_GROUPS_UPKEEP_H
#define CTL_KAFKA_GROUPS_UPKEEP_H

#include "control/gateway/server/gateway.h"

/** The first loop calls this in each turn, after kafka_topics_follow. */
void kafka_upkeep_turn(struct kafka_gateway *gateway);
/** The gateway's client must be closed already. */
void kafka_upkeep_fini(struct kafka_gateway *gateway);

#endif

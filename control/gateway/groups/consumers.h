/*
 * Connects the coordinator's consumer protocol to the gateway's topics.
 */
#ifndef CTL_KAFKA_GROUPS_CONSUMERS_H
#define CTL_KAFKA_GROUPS_CONSUMERS_H

#include "control/shared/kafka/coordinator/consumer.h"

/** The `find_topic` of a coordinator that is part of a gateway. */
struct kafka_topic_size kafka_consumers_find_topic(const struct kafka_coordinator *coordinator,
						   struct qr_span name);

#endif

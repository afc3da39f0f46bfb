/*
 * The gateway's use of KAFKA_GROUPS_LOG. Only kafka_store_locate may run outside the first loop.
 */
#ifndef CTL_KAFKA_GROUPS_STORE_H
#define CTL_KAFKA_GROUPS_STORE_H

#include "control/gateway/server/request.h"

struct kafka_store *kafka_store_create(struct kafka_gateway *gateway);
/** The gateway's `is_stopped` must be set. Accepts NULL. */
void kafka_store_destroy(struct kafka_store *store);
/** Bring the homes' states up to date, before the turn's requests. */
void kafka_store_turn(struct kafka_store *store);
/** Write what the turn's requests have changed. */
void kafka_store_write(struct kafka_store *store);
/** True while a home that has a leader is about to get a coordinator. */
bool kafka_store_has_vacancy(const struct kafka_store *store);
/**
 * Find a group's coordinator, or write 0 if there is none. The first call has the log created.
 * Returns false while the request should wait, because the coordinator is about to change.
 */
bool kafka_store_locate(struct kafka_request *request, struct qr_span group, qr_node *ret_node);

#endif

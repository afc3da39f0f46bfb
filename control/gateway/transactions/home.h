/*
 * The log whose partitions are the homes of Kafka's transactions. It holds no records.
 */
#ifndef CTL_KAFKA_TRANSACTIONS_HOME_H
#define CTL_KAFKA_TRANSACTIONS_HOME_H

#include "consensus/wire/known.h"
#include "control/gateway/server/request.h"

/** One request's search for that log. Zeroed memory begins it. */
struct kafka_home_search {
	struct dp_lookup_state lookup;
	qr_ns due_ns; /* of the next lookup */
	bool has_created;
};

/** The log, if the gateway knows it with enough partitions; or NULL. */
const struct kafka_topic *kafka_homes(const struct kafka_topics *topics);
/**
 * Returns NULL while the log is not known. The handler is called again, and gives up in time.
 * @param creates  ask a daemon to create the log if it does not exist.
 */
const struct kafka_topic *kafka_homes_find(struct kafka_request *request,
					   struct kafka_home_search *search, bool creates);
/** The home and the transactor of a transactional id. Each subject has its own ids. */
struct wire_transaction_id kafka_home_of(const struct kafka_request *request,
					 const struct kafka_topic *homes, struct qr_span name);

#endif

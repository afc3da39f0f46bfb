/*
 * A fetch session (KIP-227) remembers a consumer's partitions, so that requests and responses name
 * only those that have changed. A connection has at most one session, which ends with it.
 */
#ifndef CTL_KAFKA_PROTOCOL_FETCH_SESSION_H
#define CTL_KAFKA_PROTOCOL_FETCH_SESSION_H

#include "control/shared/kafka/protocol/messages.h"

#define KAFKA_SESSION_PARTITIONS_MAX 32768u
#define KAFKA_FETCH_ID_VERSION 13 /* from this version on, Fetch names topics by their ids */

/** Zeroed memory is a closed session. To free a session, free its rows. */
struct kafka_fetch_session {
	int32_t id;    /* 0: closed */
	int32_t epoch; /* of the next request */
	bool has_topic_ids;
	struct kafka_buffer rows;
};

/**
 * Apply a request to the session. An incremental request then names all of the session's
 * partitions. Its lists are in `pool`, and its names last until the next call.
 *
 * @param new_id  for a session that the request opens; 0 declines.
 * @return the error of the whole response, or KAFKA_OK.
 */
int16_t kafka_fetch_session_expand(struct kafka_fetch_session *session,
				   struct kafka_fetch_request *in, struct kafka_dialect dialect,
				   int32_t new_id, struct kafka_pool *pool);
/** Note the response to that request, and remove the partitions that have no news. */
void kafka_fetch_session_reduce(struct kafka_fetch_session *session,
				const struct kafka_fetch_request *in,
				struct kafka_fetch_response *out);

#endif

/*
 * One request, from its frame to its encoded response.
 *
 * A handler never blocks. The gateway calls it again after every turn until it returns true, and
 * then encodes the response at once, so the response may point into the gateway's tables. A
 * handler that sets `is_asleep` is called only at its timeouts, or after kafka_connection_wake.
 *
 * A client that closes its connection may repeat the request elsewhere, and move on. So the request
 * is then abandoned: its handler is not called again, and nothing more is sent for it.
 */
#ifndef CTL_KAFKA_SERVER_REQUEST_H
#define CTL_KAFKA_SERVER_REQUEST_H

#include "control/gateway/server/gateway.h"
#include "control/shared/kafka/protocol/messages.h"

struct kafka_cleanup {
	struct kafka_cleanup *next;
	void (*cancel)(void *context);
	void *context;
};

struct kafka_request {
	STAILQ_ENTRY(kafka_request) link;
	TAILQ_ENTRY(kafka_request) line_link;
	bool is_in_line;
	struct kafka_gateway *gateway;
	struct kafka_connection *connection;
	const struct kafka_api *api;
	int16_t key;
	struct kafka_dialect dialect;
	int32_t correlation;
	struct qr_span client;
	qr_ns received_ns; /* the frame may have waited behind other requests since */
	qr_ns started_ns;
	qr_ns timeout_ns;	/* that the client has named; UINT64_MAX: none */
	struct kafka_pool pool; /* holds the frame, both messages and `state` */
	void *in;
	void *out;
	struct kafka_aliases aliases; /* of the names in `in` */
	struct kafka_storing storing;

	/* of the handler */
	void *state; /* NULL in its first call */
	struct kafka_buffer scratch;
	struct dp_lookup_state lookup; /* of kafka_request_awaits */
	struct kafka_cleanup *cleanups;
	uint32_t pending_batches; /* senders point to the request until this is 0 */
	bool is_pipelined; /* a Produce whose batches are queued: the next Produce may start */
	bool is_asleep;
	qr_ns wake_ns;	/* the earliest timeout of the latest call */
	bool is_silent; /* the client wants no response */
	bool is_fatal;	/* the connection closes instead */

	struct kafka_worker *worker; /* NULL unless a thread works for the request */
	bool is_done;
	struct kafka_buffer response; /* the frame, without the splices */
	struct kafka_buffer splices;  /* of a Fetch; they point into `scratch` */
	size_t frame_bytes;
	size_t unsent_bytes; /* a Fetch's part of the pool's count */
};

#define KAFKA_HANDLER(name, key, first, last, flexible)                                            \
	bool kafka_##name(struct kafka_request *request, struct kafka_##name##_request *in,        \
			  struct kafka_##name##_response *out);
KAFKA_APIS(KAFKA_HANDLER)
#undef KAFKA_HANDLER

/** True if a request with this key uses the members of groups, which only the first loop has. */
bool kafka_needs_groups(int64_t key);
/**
 * Decode a copy of a frame, without its size.
 * @param ret_problem  why the gateway cannot serve the frame, if the result is NULL.
 */
struct kafka_request *kafka_request_create(struct kafka_gateway *gateway, struct qr_span frame,
					   const char **ret_problem);
void kafka_request_destroy(struct kafka_request *request);
/** Join or leave the loop's line of Produce requests. */
void kafka_request_set_in_line(struct kafka_request *request, bool is_in_line);
/** Count the memory of a Fetch's response against the budget for reading ahead. */
void kafka_request_set_unsent(struct kafka_request *request, size_t size_bytes);
/** Call the handler, unless the request is done. */
void kafka_request_advance(struct kafka_request *request);
/** True if the client has left, and would have waited for the response if it wanted the work. */
bool kafka_request_is_abandoned(const struct kafka_request *request);
/** Register a function that cancels what the handler has started, if the request is abandoned. */
void kafka_request_on_abandon(struct kafka_request *request, void (*cancel)(void *context),
			      void *context);
/** The contiguous bytes of the response's frame that begin at position `at`. */
struct qr_span kafka_request_output(const struct kafka_request *request, size_t at);
size_t kafka_request_bytes(const struct kafka_request *request);
/** The handler's state, which is zeroed at first. */
void *kafka_request_state(struct kafka_request *request, size_t size_bytes);
/** Take the timeout from the request's message, unless it is 0 or negative. */
void kafka_request_set_timeout(struct kafka_request *request, int32_t timeout_ms);
/** True if the request is younger than `age_ns` and its timeout. The handler runs again by then. */
bool kafka_request_may_wait(struct kafka_request *request, qr_ns age_ns);
/**
 * True while a partition is unknown, but may have been created elsewhere a moment ago. A request
 * waits for one lookup, which it shares with the loop's other requests, and for a second at most.
 */
bool kafka_request_awaits(struct kafka_request *request, struct qr_span topic, int32_t index);
/** The same for all partitions of a list. */
bool kafka_request_awaits_any(struct kafka_request *request,
			      const struct kafka_wanted_topic_list *topics);
/** Give each wanted partition a result with this error. */
void kafka_results_init(struct kafka_request *request, const struct kafka_wanted_topic *wanted,
			int16_t error, struct kafka_committed_topic *result);
/** Replace one error by another in all partitions. Returns true if a partition had it. */
bool kafka_results_replace(const struct kafka_committed_topic_list *topics, int16_t from,
			   int16_t to);

#endif

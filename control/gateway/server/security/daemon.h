/*
 * Calls of the control daemons' HTTP API. They block, so only a worker makes them (worker.h).
 */
#ifndef CTL_KAFKA_SERVER_SECURITY_DAEMON_H
#define CTL_KAFKA_SERVER_SECURITY_DAEMON_H

#include "control/gateway/server/request.h"

#include "dataplane/host/reason.h"

#include <jansson.h>

#define KAFKA_POST_NS (8 * QR_SECOND)

struct kafka_daemon_answer {
	int status;		  /* 0: no daemon has answered, and a change may have happened */
	bool is_cancelled;	  /* it is 0 because the client has left, or the gateway stops */
	json_t *json;		  /* the body, also of a refusal; or NULL. The caller releases it */
	char problem[32];	  /* a refusal's code, such as "log-exists"; else "" */
	struct dp_reason refusal; /* the cause and the next step, unless the status is 2xx */
};

/**
 * Send a request as the connection's subject, so that the daemon checks its rights and audits it.
 * Each daemon is tried once, and a change is carried out at most once. The call ends within 30
 * seconds or the request's timeout, and within a second after the connection is closed.
 * @param path  with its query, and percent-encoded.
 * @param body  borrowed; or NULL.
 */
struct kafka_daemon_answer kafka_daemon_ask(const struct kafka_request *request, const char *method,
					    const char *path, const json_t *body);

/** A POST in the gateway's own name, and so with every right. It ends within KAFKA_POST_NS. */
struct kafka_daemon_answer kafka_daemon_post(const struct kafka_request *request, const char *path,
					     const json_t *body);
/** The same without a request, and with its own timeout. Any thread. */
struct kafka_daemon_answer kafka_daemon_call(const struct kafka_gateway *gateway, const char *path,
					     const json_t *body, qr_ns timeout_ns);
/**
 * Create one of the gateways' own logs, unless it exists. Any thread.
 * @param retention_bytes  0: no retention.
 * @param need  begins the message about a failure, as in "transactions need"; NULL: print none.
 */
bool kafka_daemon_create_log(const struct kafka_gateway *gateway, const char *log,
			     uint32_t partitions, uint64_t retention_bytes, const char *need);
/** Remember where the nodes' daemons are, for later calls. The first loop. */
void kafka_daemon_note_nodes(const struct kafka_gateway *gateway);
/** Fill the table of control/shared/base/names.h. Any thread. */
void kafka_daemon_load_names(const struct kafka_gateway *gateway);

#endif

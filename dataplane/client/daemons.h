/*
 * The control daemons of a struct quorate_services: which there are, what they are shown, and a
 * request that goes to the next when one fails. It blocks; any thread. Not for users.
 *
 *   daemons.c        the list, and the order in which a request tries it
 *   daemons_proof.c  the Authorization header
 *   daemons_send.c   one exchange with one daemon, and the idle connections
 */
#ifndef DP_CLIENT_DAEMONS_H
#define DP_CLIENT_DAEMONS_H

#include "dataplane/client/access.h"
#include "dataplane/client/post.h"
#include "dataplane/client/response.h"

#include <pthread.h>
#include <stdatomic.h>

#define DP_DAEMONS_MAX 64
#define DP_DAEMONS_IDLE_MAX 16
#define DP_DAEMONS_MS 1000000ull
#define DP_DAEMONS_PATIENCE (2000 * DP_DAEMONS_MS) /* with a silent daemon, in a first round */

struct dp_daemons {
	struct dp_identity identity; /* its texts are copies */
	const char *cluster;	     /* NULL: whichever is there */
	char *list;		     /* holds the addresses */
	const char *addresses[DP_DAEMONS_MAX];
	uint32_t count;
	bool are_beside_nodes; /* the addresses follow from endpoints */
	atomic_uint current;   /* it is asked first; only a failure moves it */

	pthread_mutex_t lock; /* over the rest; never held during an exchange */
	struct dp_daemon_name {
		struct dp_hostname host; /* zeroed if the address needs no lookup */
		uint32_t failures;	 /* modulo host.count: the address to ask */
	} names[DP_DAEMONS_MAX];
	CURL *idle[DP_DAEMONS_IDLE_MAX];
	uint32_t idle_count;
	char *token; /* that the client's secret got; or NULL */
	qr_ns token_refresh_ns;
	qr_ns token_expires_ns;
};

struct dp_request {
	const char *method;
	const struct dp_bytes *path;
	const char *const *headers; /* ends with NULL; or NULL */
	const void *body;	    /* NULL: none */
	size_t body_bytes;
	size_t response_max_bytes; /* 0: 64 MiB */
	qr_ns until_ns;
	qr_ns patience_ns; /* with one daemon; it doubles with each round. 0: all the time */
	bool is_call;	   /* an instance answers it, and the daemon only refuses */
	bool is_unsafe;	   /* it must not be sent twice */
	const atomic_bool *is_stopped; /* if it is there: one round at most, and none once set */
};

/** Errors: QR_CONFIG, QR_UNSUPPORTED, QR_NO_MEMORY; dp_daemons_fini is due after them too. */
QR_MUST_USE enum qr_error dp_daemons_init(struct dp_daemons *daemons,
					  const struct quorate_config *config,
					  struct dp_reason *ret_reason);
void dp_daemons_fini(struct dp_daemons *daemons);
/**
 * Ask until a daemon decides, or the time is over.
 * @param response  empty, or an earlier one. It is the last one that came, also after an error.
 * @return QR_OK: the status is 2xx, or an instance answered a call.
 */
QR_MUST_USE enum qr_error dp_daemons_ask(struct dp_daemons *daemons,
					 const struct dp_request *request,
					 struct quorate_response *response,
					 struct dp_reason *ret_reason);

/* ---- between the parts ---- */

/** One request at one daemon. */
struct dp_attempt {
	const struct dp_request *request;
	const char *address;
	qr_ns until_ns;
	struct dp_credentials credentials;
	struct dp_post_place place;
	struct qr_ip ip;	       /* of the place's host name; none: it has no name */
	bool is_local_node_down;       /* so it has no proof to show, and a 401 means an outage */
	struct dp_bytes authorization; /* the header's line; or empty */
	bool has_own_token;	       /* it shows the token of `struct dp_daemons` */
	bool was_sent;		       /* the daemon may have acted on it */
	struct quorate_response *response;
	struct dp_reason *reason;
};

/** Find `credentials` and `place`. Errors: QR_CONFIG, QR_NO_MEMORY. */
QR_MUST_USE enum qr_error dp_daemons_place(const struct dp_daemons *daemons,
					   struct dp_attempt *attempt);
/** Then `authorization`. It may ask that daemon for a token, and fail as a request does. */
QR_MUST_USE enum qr_error dp_daemons_prove(struct dp_daemons *daemons, struct dp_attempt *attempt);
/** Forget a token that a daemon has refused. */
void dp_daemons_drop_token(struct dp_daemons *daemons);
/**
 * @return QR_OK: there is a response, with whatever status.
 * Errors: QR_TIMED_OUT, QR_IO; QR_CONFIG  its certificate; QR_TOO_LARGE; QR_NO_MEMORY.
 */
QR_MUST_USE enum qr_error dp_daemons_send(struct dp_daemons *daemons, struct dp_attempt *attempt);

#endif

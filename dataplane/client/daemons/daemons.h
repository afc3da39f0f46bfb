/*
 * The parts of the HTTP client for control daemons (internal/daemons.h).
 *
 *   failover.c       the list, and the order in which a request tries it
 *   authorization.c  the Authorization header
 *   send.c           one exchange with one daemon, and the idle connections
 */
#ifndef DP_CLIENT_DAEMONS_DAEMONS_H
#define DP_CLIENT_DAEMONS_DAEMONS_H

#include "dataplane/client/auth/access.h"
#include "dataplane/client/http/address.h"
#include "dataplane/client/http/response.h"
#include "dataplane/client/internal/daemons.h"
#include "dataplane/host/clock.h"

#include <pthread.h>

#define DP_DAEMONS_MAX 64
#define DP_DAEMONS_IDLE_MAX 16
#define DP_DAEMONS_PATIENCE (2000 * QR_MS) /* with a silent daemon, in a first round */

struct dp_daemons {
	struct dp_identity identity; /* its texts are copies */
	const char *cluster;	     /* NULL: whichever is there */
	struct dp_daemons_cli *cli;  /* NULL in the library */
	bool are_beside_nodes;	     /* the addresses follow from endpoints */
	atomic_uint current;	     /* it is asked first; only a failure moves it */
	uint32_t count;
	struct dp_daemons_entry {
		char *address;
		bool gets_key;		 /* identity.key_file is meant for this daemon */
		struct dp_hostname host; /* zeroed if the address needs no lookup */
		uint32_t failures;	 /* modulo host.count: the address to ask */
	} all[DP_DAEMONS_MAX];

	pthread_mutex_t lock; /* over `host`, `failures` and the rest; not held in an exchange */
	CURL *idle[DP_DAEMONS_IDLE_MAX];
	uint32_t idle_count;
	char *token; /* that the client's secret got; or NULL */
	qr_ns token_refresh_ns;
	qr_ns token_expires_ns;
};

/** True if the credentials or $QUORATE_API name a daemon. */
bool dp_daemons_are_named(const struct dp_identity *identity);
/** Add those of the credentials, else those beside `endpoints` (or NULL), else $QUORATE_API. */
QR_MUST_USE enum qr_error dp_daemons_find(struct dp_daemons *daemons, const char *endpoints,
					  struct dp_reason *ret_reason);

/** dp_daemons_run in short. @param response  empty, or an earlier one, which is replaced. */
QR_MUST_USE enum qr_error dp_daemons_ask(struct dp_daemons *daemons,
					 const struct dp_request *request,
					 struct quorate_response *response,
					 struct dp_reason *ret_reason);

/* ---- between the parts ---- */

/** One request at one daemon. */
struct dp_attempt {
	const struct dp_request *request;
	struct dp_daemons_entry *daemon;
	qr_ns until_ns;
	struct dp_credentials credentials;
	struct dp_daemon_address place;
	struct qr_ip ip;	 /* of the place's host name; none: it has no name */
	struct dp_bytes bearer;	 /* the token to show; or empty */
	bool is_authenticated;	 /* the request had a token */
	bool is_local_node_down; /* so it has no proof to show, and a 401 means an outage */
	bool has_own_token;	 /* it shows the token of `struct dp_daemons` */
	bool is_key_withheld;	 /* because no trusted process listened at the port */
	struct dp_daemons_result result;
};

/** Find `credentials` and `place`. Errors: QR_CONFIG, QR_NO_MEMORY. */
QR_MUST_USE enum qr_error dp_daemons_place(const struct dp_daemons *daemons,
					   struct dp_attempt *attempt);
/** Then `bearer`. It may ask that daemon for a token, and fail as a request does. */
QR_MUST_USE enum qr_error dp_daemons_prove(struct dp_daemons *daemons, struct dp_attempt *attempt);
/** Forget a token that a daemon has refused. */
void dp_daemons_drop_token(struct dp_daemons *daemons);
/** Errors: those of dp_exchange_end. */
QR_MUST_USE enum qr_error dp_daemons_send(struct dp_daemons *daemons, struct dp_attempt *attempt);

#endif

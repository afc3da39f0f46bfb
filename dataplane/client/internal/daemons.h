/*
 * The HTTP client for control daemons: their list, the credentials that each may see, and requests
 * that fail over to the next daemon. It blocks; any thread.
 */
#ifndef DP_CLIENT_INTERNAL_DAEMONS_H
#define DP_CLIENT_INTERNAL_DAEMONS_H

#include "dataplane/client/internal/http.h"
#include "dataplane/host/clock.h"
#include "dataplane/host/hostname.h"

#include <pthread.h>

#define DP_DAEMONS_MAX 64
#define DP_DAEMONS_IDLE_MAX 16

/**
 * The command line's hooks, for one thread. They also select the behaviour that suits a person:
 *
 * - A request ends as soon as no daemon listens, and obeys Retry-After.
 * - Each daemon but the last gets half of the remaining time.
 * - If a daemon may not see a secret, the request goes without it, since the cluster may be open.
 */
struct dp_daemons_cli {
	/* Runs before the credentials file is read. It may set a token that replaces the file's. */
	enum qr_error (*renew)(const char *file, struct dp_credentials *newer,
			       struct dp_reason *ret_reason);
	/* Replaces curl_easy_perform, and may set further options first. */
	CURLcode (*perform)(CURL *handle, const struct dp_request *request,
			    struct quorate_response *response);
	/* Sleeps until then. Returns true at once if a signal has asked the command to end. */
	bool (*wait_until)(qr_ns until_ns);
	struct dp_reason withheld; /* why a secret was not sent; or "" */
};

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

/** Errors: QR_CONFIG, QR_UNSUPPORTED, QR_NO_MEMORY; dp_daemons_fini is due after them too. */
QR_MUST_USE enum qr_error dp_daemons_init(struct dp_daemons *daemons,
					  const struct dp_identity *identity, const char *cluster,
					  struct dp_reason *ret_reason);
void dp_daemons_fini(struct dp_daemons *daemons);
/** Before the first request. Errors: QR_CONFIG, QR_NO_MEMORY. */
QR_MUST_USE enum qr_error dp_daemons_add(struct dp_daemons *daemons, const char *address,
					 bool gets_key, struct dp_reason *ret_reason);

/** Ask until a daemon decides, or the time is over. Returns the most informative attempt. */
struct dp_daemons_result dp_daemons_run(struct dp_daemons *daemons,
					const struct dp_request *request);
/** The same at one daemon, and once. That daemon gets all the time. */
struct dp_daemons_result dp_daemons_run_at(struct dp_daemons *daemons,
					   const struct dp_request *request, uint32_t number);
/** Keep the more informative of the two in `best`, and release the other. */
void dp_daemons_keep(struct dp_daemons_result *best, struct dp_daemons_result *result);

#endif

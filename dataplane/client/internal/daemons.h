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
#include <stdatomic.h>

#define DP_DAEMONS_MAX 64
#define DP_DAEMONS_IDLE_MAX 16

struct dp_request;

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

struct dp_request {
	const char *method;
	const struct dp_bytes *path;
	const char *const *headers; /* ends with NULL; or NULL */
	const void *body;	    /* NULL: none */
	size_t body_bytes;
	size_t response_max_bytes; /* 0: 64 MiB */
	qr_ns until_ns;		   /* UINT64_MAX: no deadline */
	qr_ns patience_ns; /* with one daemon; it doubles with each round. 0: all the time */
	bool is_call;	   /* an instance answers it, and the daemon only refuses */
	bool is_unsafe;	   /* it must not be sent twice */
	bool is_anonymous; /* it reads no credentials, and sends none */
	const atomic_bool *is_stopped; /* if it is there: one round at most, and none once set */
	void *context;		       /* for `perform` */
};

/** How an attempt ended, from the most to the least informative. */
enum dp_daemons_verdict {
	DP_DAEMONS_DECIDED,   /* asking another daemon would not help, or is unsafe */
	DP_DAEMONS_LATER,     /* 503 or 429 */
	DP_DAEMONS_SILENT,    /* no answer, or a 401 while the local node is down */
	DP_DAEMONS_ELSEWHERE, /* this daemon will never serve the request; another may */
	DP_DAEMONS_ABSENT,    /* only with `cli`: nothing listens there */
};

struct dp_daemons_result {
	enum dp_daemons_verdict verdict;
	enum qr_error error; /* QR_OK: the status is 2xx, or an instance answered a call */
	struct dp_reason reason;
	struct quorate_response response; /* the owner calls dp_response_fini */
	CURLcode code;			  /* CURLE_OK also if no transfer began */
	long verify_result;
	qr_ns retry_after_ns;
	bool was_sent;	  /* the daemon may have acted on the request */
	bool is_of_token; /* the request for a token failed, and the above describe that */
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

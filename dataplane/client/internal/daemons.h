/*
 * The HTTP client for control daemons: their list, the credentials that each may see, and requests
 * that fail over to the next daemon. It blocks; any thread.
 */
#ifndef DP_CLIENT_INTERNAL_DAEMONS_H
#define DP_CLIENT_INTERNAL_DAEMONS_H

#include "dataplane/client/internal/http.h"

struct dp_daemons;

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
	const char *authority;	   /* the cluster's own, in PEM, trusted besides `ca`; or NULL */
	bool has_used_authority;   /* it has vouched for a daemon */
	bool are_beside_nodes;	   /* the addresses follow from the nodes' endpoints */
	struct dp_reason withheld; /* why a secret was not sent; or "" */
};

/**
 * @param cli  must outlive the client; NULL in the library.
 * Errors: QR_CONFIG, QR_UNSUPPORTED, QR_NO_MEMORY.
 */
QR_MUST_USE enum qr_error dp_daemons_create(const struct dp_identity *identity, const char *cluster,
					    struct dp_daemons_cli *cli,
					    struct dp_daemons **ret_daemons,
					    struct dp_reason *ret_reason);
/** Accepts NULL. */
void dp_daemons_destroy(struct dp_daemons *daemons);
const struct dp_identity *dp_daemons_identity(const struct dp_daemons *daemons);
/** Let later requests begin at the next daemon. */
void dp_daemons_prefer_next(struct dp_daemons *daemons);
/**
 * Add a daemon before the first request. They are numbered from 0.
 * Errors: QR_CONFIG, QR_NO_MEMORY.
 */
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

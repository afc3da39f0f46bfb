/*
 * What a client proves itself with at a control daemon: settings by name, and the file that holds
 * them as lines of `name = value`. A line that begins with '#' is a comment.
 *
 * Any thread. No problem's text repeats a value or an unknown name: either may be a secret.
 */
#ifndef DP_CLIENT_INTERNAL_CREDENTIALS_H
#define DP_CLIENT_INTERNAL_CREDENTIALS_H

#include "consensus/base/codec.h"
#include "consensus/base/types.h"
#include "consensus/seal/policy.h"
#include "dataplane/host/reason.h"

#include <limits.h>

#define DP_CREDENTIALS_FILE_MAX 65536u

#define DP_CREDENTIALS(X)                                                                          \
	X(api)	    /* control daemons, with commas between: URLs, HOST:PORT or socket paths */    \
	X(ca)	    /* a file of certificates that theirs must be signed by */                     \
	X(insecure) /* "yes": credentials may cross a network without TLS */                       \
	X(logs)	    /* with commas between: the ticket names these alone */                        \
	X(token)    /* of the three, the first that is there counts */                             \
	X(token_file)                                                                              \
	X(client_secret)                                                                           \
	X(client_id)                                                                               \
	X(refresh_token) /* this and the rest are for `quorate login` */                           \
	X(token_endpoint)                                                                          \
	X(revocation_endpoint)

/** Texts on the heap; NULL: not set. Zeroed memory has none. */
struct dp_credentials {
#define DP_CREDENTIALS_FIELD(name) char *name;
	DP_CREDENTIALS(DP_CREDENTIALS_FIELD)
#undef DP_CREDENTIALS_FIELD
};

/**
 * @param value  copied; NULL or empty: not set.
 * Errors: QR_NOT_FOUND  no such name; QR_CONFIG  a control character in it; QR_NO_MEMORY.
 */
QR_MUST_USE enum qr_error dp_credentials_set(struct dp_credentials *credentials, const char *name,
					     const char *value);
/** Set all that `from` has. Errors: QR_NO_MEMORY. */
QR_MUST_USE enum qr_error dp_credentials_merge(struct dp_credentials *credentials,
					       const struct dp_credentials *from);
/** Wipe and free all of them. */
void dp_credentials_fini(struct dp_credentials *credentials);

/**
 * Set what a file says. It must not be open to all users.
 * Errors: QR_NOT_FOUND; QR_CONFIG; QR_IO; QR_NO_MEMORY.
 */
QR_MUST_USE enum qr_error dp_credentials_load(struct dp_credentials *credentials, const char *path,
					      struct dp_reason *ret_reason);
/** Set `token` to what the file `token_file` holds now. Errors: as dp_credentials_load. */
QR_MUST_USE enum qr_error dp_credentials_load_token(struct dp_credentials *credentials,
						    struct dp_reason *ret_reason);

/**
 * Where this user's file for a cluster is: $QUORATE_CREDENTIALS, else
 * ${XDG_CONFIG_HOME:-~/.config}/quorate/credentials/CLUSTER.
 * @param ret_is_named  by $QUORATE_CREDENTIALS, so it has to be there; NULL is fine.
 * @return false: there is no home, or the cluster's name is none for a file.
 */
bool dp_credentials_path(const char *cluster, char ret_path[PATH_MAX], bool *ret_is_named);
/** The control daemons beside these endpoints, at port + 80; to free(). NULL: out of memory. */
char *dp_credentials_default_api(const char *endpoints);

/** A client's identity. Zeroed memory is a program without settings. */
struct dp_identity {
	struct dp_credentials credentials;
	const char *credentials_file; /* NULL: dp_credentials_path, unless a secret is given */
	bool prefers_login;	      /* a person's command: the login counts as if it was named */
	const char *default_api;      /* where credentials that name no `api` go */

	const char *key_file; /* NULL: none. It need not be there yet */
	qr_node daemon_of;    /* it is `node:N` and uses the key alone; 0: it is `uid:N` */
	uint32_t life_ms;     /* of the passes that it makes; 0: an hour */
	/*
	 * While it is `off`, and no node of this machine says otherwise, a holder of the key talks
	 * in the open to nodes that lack it. Read atomically, as long as the access lives; NULL:
	 * required.
	 */
	const enum seal_mode *mode;
	const uint64_t *history_tag; /* as in struct dp_channels_config */
	bool is_anonymous;	     /* it takes no pass, so a secured cluster refuses it */
	bool never_waits;	     /* for a node of this machine: later turns collect its pass */
};

#endif

/*
 * A host name and its addresses, resolved without blocking. getaddrinfo has no deadline, so each
 * lookup runs in a short-lived thread, which the owner may abandon. Numeric addresses and
 * "localhost" need no lookup, and start no thread.
 *
 * One thread at a time. Not for users.
 */
#ifndef DP_HOST_HOSTNAME_H
#define DP_HOST_HOSTNAME_H

#include "consensus/base/error.h"
#include "consensus/base/ip.h"

#include <stddef.h>

#define DP_HOSTNAME_BYTES 256
#define DP_HOSTNAME_ADDRESSES_MAX 16

struct dp_hostname {
	char text[DP_HOSTNAME_BYTES];
	bool is_constant; /* a numeric address, or localhost */
	/*
	 * The result of the last lookup that ended: QR_OK; QR_NOT_FOUND, the name does not exist;
	 * QR_TIMED_OUT, the name service failed. QR_AGAIN until the first lookup ends.
	 */
	enum qr_error error;
	int cause;	/* what getaddrinfo returned in that lookup */
	uint32_t count; /* a failed lookup keeps the earlier addresses */
	struct qr_ip addresses[DP_HOSTNAME_ADDRESSES_MAX]; /* IPv4 and IPv6 in turn, IPv4 first */
	struct dp_hostname_lookup *lookup;		   /* NULL: no lookup is running */
};

/** Starts no lookup. @return false: the text is empty or too long. */
bool dp_hostname_init(struct dp_hostname *host, const char *text, size_t length);
/** Abandons a running lookup. Accepts zeroed memory. */
void dp_hostname_fini(struct dp_hostname *host);
/** Start a lookup, unless one is running or the addresses are constant. */
void dp_hostname_resolve(struct dp_hostname *host);
/**
 * Start a lookup for a server, which must not block even if there is no thread to spare. The
 * resolver is asked for every name, and its order of addresses is kept.
 * @param host     zeroed or used before, with no lookup running.
 * @param done_fd  -1, or a descriptor that the lookup closes once dp_hostname_poll has its result.
 * @return 0; or errno, and the caller still owns `done_fd`.
 */
int dp_hostname_start(struct dp_hostname *host, const char *name, int done_fd);
/** Take the result of a lookup that has ended. @return true while a lookup is running. */
bool dp_hostname_poll(struct dp_hostname *host);

#endif

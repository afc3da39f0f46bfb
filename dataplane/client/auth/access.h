/*
 * A client's access to a cluster: its channels, and the passes that keep them going. It takes the
 * first of these that there is:
 *
 *   1. credentials, as settings or in a file that was named, for which a daemon gives a pass
 *   2. the cluster's key file
 *   3. the local credential of a node on this machine
 *
 * With none it talks in the open. When a node refuses that it looks again, and then also takes
 *
 *   4. the file of `quorate login`, which is found by the cluster's name alone
 *   5. a daemon's Unix socket that `api` names, which knows this user
 *
 * A pass is renewed at half its life and when a node refuses it; files are read anew each time.
 * Until a new one arrives, the old one serves until it expires.
 *
 * One thread at a time. Not for users.
 */
#ifndef DP_CLIENT_AUTH_ACCESS_H
#define DP_CLIENT_AUTH_ACCESS_H

#include "dataplane/client/internal/credentials.h"
#include "dataplane/client/protocol/channels.h"
#include "dataplane/client/protocol/machine.h"

#define DP_ACCESS_DAEMONS_MAX WIRE_DESCRIPTION_NODES

struct dp_access;

/** Whether there is something to show to a daemon. */
bool dp_credentials_have_secret(const struct dp_credentials *credentials);

/**
 * Set what the decoded text of a file says, and overwrite that text. After an error some are set.
 * Errors: QR_CONFIG, with the line from 1; QR_NO_MEMORY.
 */
QR_MUST_USE enum qr_error dp_credentials_parse(struct dp_credentials *credentials, char *text,
					       uint32_t *ret_line);

/** Make a deep copy. Returns false without memory; call dp_identity_fini in either case. */
bool dp_identity_copy(struct dp_identity *identity, const struct dp_identity *from);
void dp_identity_fini(struct dp_identity *identity);

struct dp_access_config {
	const struct dp_identity *identity;
	const char *cluster;
	uint32_t incarnation;		   /* of the client's datagrams */
	const struct wire_endpoint *nodes; /* those that may be on this machine */
	uint32_t node_count;
	qr_ns timeout_ns; /* a daemon gets half of it while others are left; 0: no bound */
};

/**
 * Fill `found` with the settings of the identity's file, and over them those that were given; a
 * `token_file` is read into `token`. Any thread.
 * @param takes_login  the file of `quorate login` counts, if no other is named.
 * Errors: those of dp_credentials_load.
 */
QR_MUST_USE enum qr_error dp_access_find_credentials(const struct dp_identity *identity,
						     const char *cluster, bool takes_login,
						     struct dp_credentials *found,
						     struct dp_reason *ret_reason);

/**
 * @param config  read until return.
 * Errors: QR_NO_MEMORY.
 */
QR_MUST_USE enum qr_error dp_access_create(const struct dp_access_config *config,
					   struct dp_access **ret_access);
/** NULL is fine. */
void dp_access_destroy(struct dp_access *access);
struct dp_channels *dp_access_channels(struct dp_access *access);
/** Another node that may be on this machine. */
void dp_access_add_node(struct dp_access *access, const struct wire_endpoint *node);
/** Likewise for a seed that was resolved late. A client without a pass asks that node at once. */
void dp_access_add_seed(struct dp_access *access, const struct wire_endpoint *seed);
/** The kernel has reported that nothing listens at this address. */
void dp_access_note_closed(struct dp_access *access, const struct dp_place *place, qr_ns now_ns);
/**
 * The control daemons that the nodes have announced. The access asks them after those of `api`, so
 * a client outlives the daemons that it started with. @param count  DP_ACCESS_DAEMONS_MAX at most.
 */
void dp_access_set_daemons(struct dp_access *access, const struct dp_place *daemons,
			   uint32_t count);

/**
 * Do what is due: before the first datagram, after any came, and at the deadline. It waits for no
 * daemon, and for a local node a fifth of a second at most, unless it `never_waits`.
 * Errors: QR_DENIED  abort what is under way. Whatever is sent later is another attempt.
 */
QR_MUST_USE enum qr_error dp_access_turn(struct dp_access *access, qr_ns now_ns);
/** The same, and tell the state machine. @return whether that has ended what it had under way. */
bool dp_access_tend(struct dp_access *access, struct dp_client *client, qr_ns now_ns);
/** UINT64_MAX: none. */
qr_ns dp_access_deadline(const struct dp_access *access);
/** Whether another pass has come since the last refusal, or may still come. */
bool dp_access_is_renewing(const struct dp_access *access);
/** True if its tickets come from a daemon, and so may have limited rights. */
bool dp_access_has_roles(const struct dp_access *access);
/** Whether it has no pass that is still good, and may not continue unencrypted. */
bool dp_access_is_stranded(const struct dp_access *access, qr_ns now_ns);
/** Whether nodes are closed to it until a daemon answers the request that is under way. */
bool dp_access_is_waiting(const struct dp_access *access, qr_ns now_ns);
/** Why nodes are closed to it now; NULL: they are not, as far as it knows. */
const char *dp_access_obstacle(const struct dp_access *access, qr_ns now_ns);
/** True if there is an obstacle, and it is a refusal. False if the obstacle is an outage. */
bool dp_access_is_barred(const struct dp_access *access, qr_ns now_ns);

#endif

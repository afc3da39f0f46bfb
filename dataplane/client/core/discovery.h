/*
 * The cluster of a program that names no endpoints: the one that `quorate` would use in its place
 * (dataplane/config/choice.h). Any thread. Not for users.
 */
#ifndef DP_CLIENT_CORE_DISCOVERY_H
#define DP_CLIENT_CORE_DISCOVERY_H

#include "dataplane/client/auth/access.h"

struct dp_discovery {
	const char *demanded; /* the program's name of the cluster; borrowed, unlike the rest */
	char *endpoints;
	char *cluster;
	char *chosen_by;	     /* for messages: a file, a context or a daemon */
	struct dp_identity identity; /* the program's, completed with what was found */
};

/**
 * It reads files. If they lead only to a control daemon, it asks that daemon, and blocks for at
 * most `timeout_ns`. Call dp_discovery_fini after an error too.
 *
 * @param cluster  the name that the program demands; NULL: any.
 * Errors: QR_CONFIG, QR_NO_MEMORY; of a daemon also QR_DENIED, QR_TIMED_OUT and QR_UNSUPPORTED.
 */
QR_MUST_USE enum qr_error dp_discovery_init(struct dp_discovery *found, const char *cluster,
					    const struct dp_identity *identity, qr_ns timeout_ns,
					    struct dp_reason *ret_reason);
void dp_discovery_fini(struct dp_discovery *found);

#endif

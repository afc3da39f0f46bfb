/*
 * The addresses behind the nodes' host names. Each process resolves them itself, so they need no
 * quorum. Sections without a name cost nothing, and start no thread.
 *
 * Threads: any but a replication core. quorated calls these only before it loads its filter.
 */
#ifndef DP_CONFIG_HOSTS_H
#define DP_CONFIG_HOSTS_H

#include "dataplane/config/config.h"

/**
 * Fill in the addresses of the names that resolve. Blocks until the lookups of the nodes in
 * `awaited` have ended; the others get only a moment more once one name has resolved.
 */
void dp_hosts_resolve(struct dp_config *config, qr_nodes awaited);
/** Check the resolved names of a server's own nodes. Errors: QR_NOT_FOUND. */
QR_MUST_USE enum qr_error dp_hosts_check_own(const struct dp_config *config, qr_nodes own,
					     struct dp_config_problem *ret_problem);
/**
 * The latest address of the node's name, which is looked up again in the background. Returns
 * `fallback` if the node is NULL or has no name, or the name has never resolved.
 */
struct qr_ip dp_hosts_address(const struct dp_node_config *node, struct qr_ip fallback);
/** True if the name now has another address of this machine, so that servers must bind again. */
bool dp_hosts_has_moved(const struct dp_node_config *own);
/** The address for --behind-nat: 0.0.0.0, or :: if `own` or the preferred family is IPv6. */
struct qr_ip dp_hosts_wildcard(const struct dp_config *config, struct qr_ip own);

#define DP_HOSTS_MOVED "the node's host name has a new address"

#endif

/*
 * The resolver of quorated, which decides the transactions that their clients have left
 * (docs/formats/transactions.md). It is a client of the cluster in the main thread, and reaches all
 * nodes at their `host` addresses. It does nothing while no part of a hosted core is overdue.
 * The comparison of a new node's sections (comparing.h) shares its client.
 */
#ifndef DP_QUORATED_RESOLVING_H
#define DP_QUORATED_RESOLVING_H

#include "dataplane/lcore/host.h"
#include "dataplane/quorated/comparing.h"

struct dp_resolving;

/**
 * Call it before the sandbox forbids new sockets. Errors: QR_IO, QR_NO_MEMORY.
 * @param comparison  gets its turns from dp_resolving_tend.
 */
QR_MUST_USE enum qr_error dp_resolving_create(struct dp_process *process,
					      const struct dp_config *config, qr_nodes hosted,
					      struct dp_comparison *comparison,
					      struct dp_resolving **ret_resolving);
/** NULL is fine. */
void dp_resolving_destroy(struct dp_resolving *resolving);
/**
 * Do what is due, without blocking. Call it whenever dp_process_wake_fd or `ret_fd` is readable.
 * @param ret_fd  -1 while the resolver is idle.
 * @return in how many ms to call it again, at the latest.
 */
int dp_resolving_tend(struct dp_resolving *resolving, int *ret_fd);

#endif

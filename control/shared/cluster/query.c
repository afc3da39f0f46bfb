/*
 * Owns the askers, one for each call that is under way. Idle ones wait for the next call.
 *
 * The same nodes are asked every second, so a refusal is printed once, until the node answers.
 */
#include "control/shared/cluster/query.h"
#include "control/shared/base/complain.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/units.h"
#include "control/shared/cluster/access.h"

#include <errno.h>
#include <pthread.h>
#include <stdatomic.h>
#include <string.h>

struct query {
	struct query *next; /* of the idle ones */
	uint64_t cluster;
	struct dp_asker *asker;
};

static pthread_mutex_t idle_lock = PTHREAD_MUTEX_INITIALIZER;
static struct query *idle;

/* Nodes that a person was told of. Node 0 stands for this process, when it has no pass. */
enum told { TOLD_FOREIGN, TOLD_VERSION, TOLD_UNREACHABLE, TOLD_KEY, TOLD_DENIED, TOLD_KINDS };
static _Atomic qr_nodes told[TOLD_KINDS];

static bool is_news(enum told kind, qr_node node)
{
	return !qr_nodes_has(atomic_fetch_or(&told[kind], qr_nodes_of(node)), node);
}

static void forget_complaints(qr_node node)
{
	for (unsigned kind = 0; kind < TOLD_KINDS; kind++)
		atomic_fetch_and(&told[kind], ~qr_nodes_of(node));
	atomic_fetch_and(&told[TOLD_DENIED], ~qr_nodes_of(0));
}

static void complain_of_stranger(const char *cluster, const struct dp_ask *ask)
{
	struct ctl_address_text address = ctl_units_address(ask->ip, ask->port);

	if (ask->strange == QR_DENIED || ask->strange == QR_TIMED_OUT) {
		/* The cause is the same for all nodes, so it is told once. */
		if (atomic_fetch_or(&told[TOLD_DENIED], qr_nodes_of(ask->from)) == 0) {
			ctl_complain("%s", ask->obstacle != NULL ? ask->obstacle
								 : qr_error_text(ask->strange));
		}
	} else if (ask->strange == QR_VERSION && is_news(TOLD_VERSION, ask->from)) {
		ctl_complain("node %u at %s speaks another version of the protocol: use the same "
			     "release of Quorate there and here",
			     ask->from, address.text);
	} else if (ask->strange == QR_FOREIGN && is_news(TOLD_FOREIGN, ask->from)) {
		ctl_complain("node %u at %s belongs to another cluster than '%s': check the "
			     "address, and the cluster's name",
			     ask->from, address.text, cluster);
	} else if ((ask->strange == QR_STALE || ask->strange == QR_NOT_FOUND) &&
		   is_news(TOLD_KEY, ask->from)) {
		ctl_complain("node %u at %s has %s key: the cluster's key file must be the same on "
			     "all machines",
			     ask->from, address.text, ask->strange == QR_STALE ? "another" : "no");
	}
}

/** Take an idle query, or create one. Returns NULL and sets errno on an error. */
static struct query *take_query(const char *cluster)
{
	uint64_t id = wire_cluster_id(cluster);
	struct query **at = &idle;
	struct dp_asker *asker;
	struct query *query;

	(void)pthread_mutex_lock(&idle_lock);
	while (*at != NULL && (*at)->cluster != id)
		at = &(*at)->next;
	query = *at;
	if (query != NULL)
		*at = query->next;
	(void)pthread_mutex_unlock(&idle_lock);
	if (query == NULL && (asker = ctl_access_create_asker(cluster)) != NULL) {
		query = ctl_heap_take(1, sizeof(*query));
		*query = (struct query){.cluster = id, .asker = asker};
	}
	return query;
}

enum qr_error ctl_query(const char *cluster, struct dp_ask *asks, size_t ask_count, qr_ns timeout,
			dp_take_fn take)
{
	struct query *query = take_query(cluster);

	if (query == NULL) {
		ctl_complain("no UDP socket: %s", strerrordesc_np(errno));
		return QR_IO;
	}
	dp_asker_run(query->asker, asks, ask_count, timeout, take);
	for (const struct dp_ask *ask = asks; ask < asks + ask_count; ask++) {
		if (ask->strange != QR_OK) {
			complain_of_stranger(cluster, ask);
		} else if (ask->send_errno != 0 && is_news(TOLD_UNREACHABLE, ask->node)) {
			ctl_target_complain_of_way(ask->ip, ask->port, ask->send_errno);
		} else if (ask->from != 0) {
			forget_complaints(ask->from);
		}
	}
	(void)pthread_mutex_lock(&idle_lock);
	query->next = idle;
	idle = query;
	(void)pthread_mutex_unlock(&idle_lock);
	return QR_OK;
}

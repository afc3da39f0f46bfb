/*
 * The resolver in the main loop; see resolving.h. Owns a client, which gets addresses, replicas
 * and keys from the process. Nothing here is durable: after a crash the parts become overdue again.
 */
#include "dataplane/quorated/resolving.h"

#include "dataplane/client/internal/node_client.h"
#include "dataplane/client/internal/resolver.h"
#include "dataplane/host/clock.h"
#include "dataplane/keys/keys.h"
#include "dataplane/lcore/layout.h"
#include "dataplane/lcore/observe.h"
#include "dataplane/lcore/security.h"

#include <limits.h>
#include <stdlib.h>

#define RENEW_NS ((qr_ns)200 * QR_MS) /* between two passes, at least */

struct dp_resolving {
	struct dp_process *process;
	const struct dp_config *config;
	struct dp_node_client *client;
	struct dp_client *machine; /* of `client` */
	struct dp_resolver resolver;
	struct dp_comparison *comparison;
	qr_nodes nodes; /* of the cluster, now */
	qr_node self;	/* the first hosted node */
	uint32_t key;	/* of the pass */
	qr_ns pass_ns;	/* when the pass was made; 0: there is none */
};

/** A group that this node does not know may be anywhere, except on the nodes that have left. */
static qr_nodes locate(void *context, qr_group group)
{
	const struct dp_resolving *resolving = context;
	qr_nodes hosts =
		dp_host_replicas_of(dp_process_host(resolving->process, resolving->self), group);

	return (hosts & resolving->nodes) != 0 ? hosts & resolving->nodes : resolving->nodes;
}

enum qr_error dp_resolving_create(struct dp_process *process, const struct dp_config *config,
				  qr_nodes hosted, struct dp_comparison *comparison,
				  struct dp_resolving **ret_resolving)
{
	struct dp_resolving *resolving = calloc(1, sizeof(*resolving));
	qr_nodes rest = hosted;
	enum qr_error error;

	if (resolving == NULL)
		return QR_NO_MEMORY;
	resolving->process = process;
	resolving->config = config;
	resolving->comparison = comparison;
	resolving->self = qr_nodes_take(&rest);
	error = dp_node_client_create(config->cluster, &resolving->client);
	if (error != QR_OK) {
		free(resolving);
		return error;
	}
	resolving->machine = dp_node_client_machine(resolving->client);
	dp_client_set_locator(resolving->machine, locate, resolving);
	dp_resolver_init(&resolving->resolver, resolving->machine, hosted);
	*ret_resolving = resolving;
	return QR_OK;
}

void dp_resolving_destroy(struct dp_resolving *resolving)
{
	if (resolving == NULL)
		return;
	dp_node_client_destroy(resolving->client);
	free(resolving);
}

static void follow_nodes(struct dp_resolving *resolving)
{
	const struct wire_endpoint *endpoint;

	resolving->nodes = 0;
	for (uint32_t n = 0; (endpoint = dp_process_endpoint(resolving->process, n)) != NULL; n++) {
		dp_client_set_node(resolving->machine, endpoint);
		resolving->nodes |= qr_nodes_of(endpoint->node);
	}
}

/** Make a new pass at half the old one's life, under a new key, and when a node refuses it. */
static void follow_keys(struct dp_resolving *resolving, qr_ns now_ns)
{
	const struct seal_keyring *ring = dp_process_keys(resolving->process);
	uint32_t life_ms = resolving->config->ticket_life_ms;
	qr_ns age_ns = resolving->pass_ns != 0 ? now_ns - resolving->pass_ns : UINT64_MAX;
	char subject[SEAL_SUBJECT_MAX + 1];
	struct seal_ticket ticket;
	struct seal_pass pass;

	dp_node_client_allow_open(resolving->client,
				  dp_process_mode(resolving->process) == SEAL_MODE_OFF);
	if (ring->count == 0 || age_ns < RENEW_NS)
		return;
	if (!dp_node_client_needs_pass(resolving->client) && resolving->key == ring->keys[0].id &&
	    age_ns < (qr_ns)life_ms * QR_MS / 2)
		return;
	(void)snprintf(subject, sizeof(subject), "node:%u", resolving->self);
	ticket = seal_ticket_of_key(subject);
	pass = dp_keys_pass(ring, &ticket, life_ms);
	dp_node_client_set_pass(resolving->client, &pass, now_ns);
	seal_wipe(&pass, sizeof(pass));
	resolving->key = ring->keys[0].id;
	resolving->pass_ns = now_ns;
}

static bool must_resolve(const struct dp_resolving *resolving)
{
	return !dp_resolver_is_idle(&resolving->resolver) ||
	       dp_process_has_overdue(resolving->process);
}

int dp_resolving_tend(struct dp_resolving *resolving, int *ret_fd)
{
	qr_ns now_ns = dp_time_now();
	qr_ns due_ns;

	*ret_fd = -1;
	if (!must_resolve(resolving) && resolving->comparison->unchecked == 0)
		return INT_MAX;
	follow_nodes(resolving);
	follow_keys(resolving, now_ns);
	dp_node_client_receive(resolving->client);
	dp_comparison_turn(resolving->comparison, resolving->machine, resolving->nodes, now_ns);
	due_ns = now_ns + RENEW_NS;
	if (must_resolve(resolving)) {
		dp_resolver_turn(&resolving->resolver, now_ns);
		due_ns = qr_earlier(due_ns, dp_resolver_deadline(&resolving->resolver));
	}
	due_ns = qr_earlier(due_ns, dp_node_client_flush(resolving->client, ret_fd));
	return due_ns > now_ns ? (int)((due_ns - now_ns) / QR_MS) + 1 : 0;
}

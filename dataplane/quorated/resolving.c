/*
 * The resolver in the main loop; see resolving.h. Owns a client's socket, machine and channels.
 * Addresses, replicas and keys come from the process, so the client needs no description, no key
 * file and no daemon. Nothing here is durable: after a crash the parts become overdue again.
 */
#include "dataplane/quorated/resolving.h"

#include "dataplane/client/net/udp.h"
#include "dataplane/client/protocol/resolver.h"
#include "dataplane/keys/keys.h"
#include "dataplane/lcore/layout.h"
#include "dataplane/lcore/observe.h"
#include "dataplane/lcore/security.h"

#include <limits.h>
#include <stdlib.h>

#define LINE_BYTES 64u		      /* the alignment of an arena */
#define RENEW_NS ((qr_ns)200 * QR_MS) /* between two passes, at least */

struct dp_resolving {
	struct dp_process *process;
	const struct dp_config *config;
	uint8_t *memory; /* of the machine and the channels */
	struct dp_udp udp;
	struct dp_channels *channels;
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
	qr_nodes hosts = dp_process_hosts_of(resolving->process, resolving->self, group);

	return (hosts & resolving->nodes) != 0 ? hosts & resolving->nodes : resolving->nodes;
}

static void carve(struct dp_resolving *resolving, struct qr_arena *arena)
{
	struct dp_client_config machine = dp_client_config_default();
	struct dp_channels_config channels = {.places = DP_CHANNELS_PLACES_ALL};

	dp_keys_random(&machine.random_seed, sizeof(machine.random_seed));
	dp_keys_random(&machine.incarnation, sizeof(machine.incarnation));
	dp_keys_random(&channels.entropy, sizeof(channels.entropy));
	channels.cluster = machine.cluster = wire_cluster_id(resolving->config->cluster);
	channels.incarnation = machine.incarnation;
	resolving->udp.client = dp_client_create(arena, &machine, dp_time_now());
	resolving->channels = dp_channels_create(arena, &channels);
	seal_wipe(&channels, sizeof(channels));
}

enum qr_error dp_resolving_create(struct dp_process *process, const struct dp_config *config,
				  qr_nodes hosted, struct dp_comparison *comparison,
				  struct dp_resolving **ret_resolving)
{
	struct dp_resolving *resolving = calloc(1, sizeof(*resolving));
	qr_nodes rest = hosted;
	struct qr_arena arena;
	enum qr_error error;

	if (resolving == NULL)
		return QR_NO_MEMORY;
	resolving->process = process;
	resolving->config = config;
	resolving->comparison = comparison;
	resolving->self = qr_nodes_take(&rest);
	resolving->udp.fd = -1;
	resolving->udp.side = DP_SIDE_INSIDE;
	qr_arena_init(&arena, NULL, 0);
	carve(resolving, &arena);
	resolving->memory =
		calloc(1, arena.used_bytes + LINE_BYTES); /* most of it stays untouched */
	error = resolving->memory != NULL
			? dp_udp_open(&resolving->udp, dp_client_config_default().datagram_max)
			: QR_NO_MEMORY;
	if (error != QR_OK) {
		resolving->channels = NULL;
		dp_resolving_destroy(resolving);
		return error;
	}
	qr_arena_init(&arena, resolving->memory + (-(uintptr_t)resolving->memory % LINE_BYTES),
		      arena.used_bytes);
	arena.fresh = true;
	carve(resolving, &arena);
	dp_client_set_channels(resolving->udp.client, resolving->channels);
	dp_client_set_locator(resolving->udp.client, locate, resolving);
	dp_resolver_init(&resolving->resolver, resolving->udp.client, hosted);
	*ret_resolving = resolving;
	return QR_OK;
}

void dp_resolving_destroy(struct dp_resolving *resolving)
{
	if (resolving == NULL)
		return;
	if (resolving->channels != NULL)
		dp_channels_set_pass(resolving->channels, NULL, 0);
	dp_udp_close(&resolving->udp);
	free(resolving->memory);
	free(resolving);
}

static void follow_nodes(struct dp_resolving *resolving)
{
	const struct wire_endpoint *endpoint;

	resolving->nodes = 0;
	for (uint32_t n = 0; (endpoint = dp_process_endpoint(resolving->process, n)) != NULL; n++) {
		dp_client_set_node(resolving->udp.client, endpoint);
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

	dp_channels_allow_open(resolving->channels,
			       dp_process_mode(resolving->process) == SEAL_MODE_OFF);
	if (ring->count == 0 || age_ns < RENEW_NS)
		return;
	if (dp_channels_take_hint(resolving->channels) == DP_HINT_NONE &&
	    resolving->key == ring->keys[0].id && age_ns < (qr_ns)life_ms * QR_MS / 2)
		return;
	(void)snprintf(subject, sizeof(subject), "node:%u", resolving->self);
	ticket = seal_ticket_of_key(subject);
	pass = dp_keys_pass(ring, &ticket, life_ms);
	dp_channels_set_pass(resolving->channels, &pass, now_ns);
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
	(void)!dp_udp_turn(&resolving->udp, 0); /* it fails only if the socket was closed */
	dp_comparison_turn(resolving->comparison, resolving->udp.client, resolving->nodes, now_ns);
	due_ns = now_ns + RENEW_NS;
	if (must_resolve(resolving)) {
		dp_resolver_turn(&resolving->resolver, now_ns);
		due_ns = qr_earlier(due_ns, dp_resolver_deadline(&resolving->resolver));
	}
	dp_udp_flush(&resolving->udp);
	*ret_fd = resolving->udp.fd;
	due_ns = qr_earlier(due_ns, dp_udp_deadline(&resolving->udp));
	return due_ns > now_ns ? (int)((due_ns - now_ns) / QR_MS) + 1 : 0;
}

/*
 * Owns one connection to each other gateway, and sends ApiVersions there as a probe.
 *
 * Two gateways may disagree for a moment, or while the network is split. That costs no record,
 * because every gateway can serve every partition. A group may then have two coordinators.
 */
#include "control/base/complain.h"
#include "control/cluster/gateways.h"
#include "control/kafka/server/gateway.h"

#include "consensus/base/crc.h"
#include "consensus/base/prng.h"
#include "dataplane/client/net/endpoints.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <unistd.h>

#define PROBE_NS (500 * KAFKA_MS)
#define SILENT_NS (3 * KAFKA_SECOND)

static void set_alive(struct kafka_gateway *gateway, const struct kafka_peer *peer, bool is_alive)
{
	struct kafka_peers *peers = &gateway->peers;

	if (qr_nodes_has(peers->alive, peer->node->node) == is_alive)
		return;
	peers->alive ^= qr_nodes_of(peer->node->node);
	peers->changed_ns = gateway->now_ns;
	gateway->group_changes++;
}

static void close_socket(struct kafka_peer *peer)
{
	if (peer->watch.fd >= 0)
		(void)close(peer->watch.fd);
	peer->watch.fd = -1;
	peer->watch.is_added = false;
	peer->has_answered = false;
}

static void disconnect(struct kafka_gateway *gateway, struct kafka_peer *peer)
{
	close_socket(peer);
	set_alive(gateway, peer, false);
}

static void start_connecting(struct kafka_gateway *gateway, struct kafka_peer *peer)
{
	peer->heard_ns = gateway->now_ns;
	peer->watch.fd = ctl_gateway_connect(peer->node);
	if (peer->watch.fd >= 0) /* a lack of descriptors here says nothing about the peer */
		kafka_gateway_watch(gateway, &peer->watch, EPOLLOUT);
}

/* A secured gateway closes a connection that does not authenticate, so that alone says nothing. */
static void lose_connection(struct kafka_gateway *gateway, struct kafka_peer *peer)
{
	if (peer->has_answered) {
		close_socket(peer);
		start_connecting(gateway, peer);
	} else {
		disconnect(gateway, peer);
	}
}

static void probe(struct kafka_gateway *gateway, struct kafka_peer *peer)
{
	if (!ctl_gateway_send_probe(peer->watch.fd))
		lose_connection(gateway, peer);
}

static void on_event(struct kafka_gateway *gateway, struct kafka_watch *watch, uint32_t events)
{
	struct kafka_peer *peer = (struct kafka_peer *)watch;
	uint8_t answer[512];
	ssize_t result;

	if (events == EPOLLOUT) { /* the connection is established */
		kafka_gateway_watch(gateway, watch, EPOLLIN);
		probe(gateway, peer);
		return;
	}
	result = recv(watch->fd, answer, sizeof(answer), 0);
	if (result > 0) {
		peer->heard_ns = gateway->now_ns;
		peer->has_answered = true;
		set_alive(gateway, peer, true);
	} else if (result == 0 || errno != EAGAIN) {
		lose_connection(gateway, peer);
	}
}

void kafka_peers_tick(struct kafka_gateway *gateway)
{
	for (uint32_t p = 0; p < gateway->peers.count; p++) {
		struct kafka_peer *peer = &gateway->peers.all[p];
		/* Only a probe that has had its time counts, in case this process has paused. */
		bool is_silent = peer->probed_ns >= peer->heard_ns + SILENT_NS;

		if (peer->node->node == gateway->peers.self ||
		    gateway->now_ns < peer->probed_ns + PROBE_NS)
			continue;
		peer->probed_ns = gateway->now_ns;
		if (peer->watch.fd < 0) {
			start_connecting(gateway, peer);
		} else if (is_silent) {
			disconnect(gateway, peer);
		} else if (peer->watch.events == EPOLLIN) {
			probe(gateway, peer);
		}
	}
}

/* Rendezvous hashing: a gateway that comes or goes moves only its own keys. */
const struct kafka_peer *kafka_peers_choose(const struct kafka_peers *peers, qr_nodes preferred,
					    struct qr_span key)
{
	qr_nodes nodes = (peers->alive & preferred) != 0 ? peers->alive & preferred : peers->alive;
	uint64_t hash = qr_crc32c(0, key.data, key.size_bytes);
	const struct kafka_peer *chosen = NULL;
	uint64_t highest = 0;

	for (uint32_t p = 0; p < peers->count; p++) {
		struct qr_prng prng;
		uint64_t weight;

		if (!qr_nodes_has(nodes, peers->all[p].node->node))
			continue;
		qr_prng_init(&prng, hash << 8 | peers->all[p].node->node);
		weight = qr_prng_next(&prng);
		if (weight >= highest) {
			highest = weight;
			chosen = &peers->all[p];
		}
	}
	return chosen;
}

/** Find the address for clients. Returns false if `advertise_kafka` is not HOST:PORT. */
static bool advertise(struct kafka_peer *peer)
{
	const struct dp_node_config *node = peer->node;
	const char *text = node->advertise_kafka;
	const char *colon = strrchr(text, ':');
	int brackets = text[0] == '[';

	if (text[0] == '\0') {
		(void)qr_ip_print(qr_ip_is_none(node->kafka.ip) ? node->host_ip : node->kafka.ip,
				  peer->host);
		peer->port = node->kafka.port;
		return true;
	}
	if (colon == NULL || !dp_endpoints_is_valid(text))
		return false;
	(void)snprintf(peer->host, sizeof(peer->host), "%.*s", (int)(colon - text) - 2 * brackets,
		       text + brackets);
	peer->port = (uint16_t)strtoul(colon + 1, NULL, 10);
	return true;
}

enum qr_error kafka_peers_init(struct kafka_gateway *gateway, qr_node self)
{
	struct kafka_peers *peers = &gateway->peers;

	peers->self = self;
	peers->changed_ns = gateway->now_ns;
	for (uint32_t n = 0; n < gateway->config->node_count; n++) {
		const struct dp_node_config *node = &gateway->config->nodes[n];
		struct kafka_peer *peer = &peers->all[peers->count];

		if (node->kafka.port == 0)
			continue;
		*peer = (struct kafka_peer){.watch = {.fd = -1, .on_event = on_event},
					    .node = node};
		peers->count++;
		peers->alive |= qr_nodes_of(node->node); /* until a probe fails */
		if (!advertise(peer)) {
			ctl_complain("[node %u] advertise_kafka: expected HOST:PORT", node->node);
			return QR_CONFIG;
		}
	}
	return QR_OK;
}

void kafka_peers_fini(struct kafka_peers *peers)
{
	for (uint32_t p = 0; p < peers->count; p++) {
		if (peers->all[p].watch.fd >= 0)
			(void)close(peers->all[p].watch.fd);
	}
}

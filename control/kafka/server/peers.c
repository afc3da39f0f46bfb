/*
 * Owns one connection to each other gateway, and sends ApiVersions there as a probe.
 * coordinator/brokers.c decides when to do so, and what the answers mean.
 */
#include "control/base/complain.h"
#include "control/cluster/gateways.h"
#include "control/kafka/server/gateway.h"

#include "dataplane/client/net/endpoints.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <unistd.h>

static void close_socket(struct kafka_peer *peer)
{
	if (peer->watch.fd >= 0)
		(void)close(peer->watch.fd);
	peer->watch.fd = -1;
	peer->watch.is_added = false;
}

/** Report an event, and carry out its effect. An effect that fails is the next event. */
static void step(struct kafka_gateway *gateway, struct kafka_peer *peer,
		 enum kafka_probe_event event)
{
	struct kafka_brokers *brokers = &gateway->brokers;
	qr_node node = peer->node->node;
	enum kafka_probe_effect effect = kafka_brokers_step(brokers, node, event, gateway->now_ns);

	if (effect == KAFKA_DO_SEND && !ctl_gateway_send_probe(peer->watch.fd))
		effect = kafka_brokers_step(brokers, node, KAFKA_PROBE_LOST, gateway->now_ns);
	gateway->peers.alive = brokers->alive;
	if (effect == KAFKA_DO_CLOSE || effect == KAFKA_DO_CONNECT)
		close_socket(peer);
	if (effect != KAFKA_DO_CONNECT)
		return;
	peer->watch.fd = ctl_gateway_connect(peer->node);
	if (peer->watch.fd >= 0) {
		kafka_gateway_watch(gateway, &peer->watch, EPOLLOUT);
	} else {
		(void)kafka_brokers_step(brokers, node, KAFKA_PROBE_NO_SOCKET, gateway->now_ns);
	}
}

static void on_event(struct kafka_gateway *gateway, struct kafka_watch *watch, uint32_t events)
{
	struct kafka_peer *peer = (struct kafka_peer *)watch;
	uint8_t answer[512];
	ssize_t result;

	if (events == EPOLLOUT) {
		kafka_gateway_watch(gateway, watch, EPOLLIN);
		step(gateway, peer, KAFKA_PROBE_CONNECTED);
		return;
	}
	result = recv(watch->fd, answer, sizeof(answer), 0);
	if (result >= 0 || errno != EAGAIN)
		step(gateway, peer, result > 0 ? KAFKA_PROBE_ANSWERED : KAFKA_PROBE_LOST);
}

void kafka_peers_tick(struct kafka_gateway *gateway)
{
	for (uint32_t p = 0; p < gateway->peers.count; p++) {
		if (gateway->peers.all[p].node->node != gateway->brokers.self)
			step(gateway, &gateway->peers.all[p], KAFKA_PROBE_TICK);
	}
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

	for (uint32_t n = 0; n < gateway->config->node_count; n++) {
		const struct dp_node_config *node = &gateway->config->nodes[n];
		struct kafka_peer *peer = &peers->all[peers->count];

		if (node->kafka.port == 0)
			continue;
		*peer = (struct kafka_peer){.watch = {.fd = -1, .on_event = on_event},
					    .node = node};
		peers->count++;
		peers->alive |= qr_nodes_of(node->node);
		if (!advertise(peer)) {
			ctl_complain("[node %u] advertise_kafka: expected HOST:PORT", node->node);
			return QR_CONFIG;
		}
	}
	gateway->brokers = (struct kafka_brokers){
		.self = self, .alive = peers->alive, .changed_ns = gateway->now_ns};
	return QR_OK;
}

void kafka_peers_fini(struct kafka_peers *peers)
{
	for (uint32_t p = 0; p < peers->count; p++)
		close_socket(&peers->all[p]);
}

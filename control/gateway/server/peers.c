/*
 * Owns one connection to each other gateway, and sends ApiVersions there as a probe.
 * coordinator/brokers.c decides when to do so, and what the answers mean.
 *
 * A gateway that the configuration lacks is found by its own probes, or at its node's address with
 * this gateway's port. Clients hear of it only after it has answered with an authentic greeting.
 */
#include "control/gateway/server/gateway.h"
#include "control/shared/base/complain.h"
#include "control/shared/cluster/gateways.h"

#include "control/shared/cluster/history.h"
#include "dataplane/client/internal/endpoints.h"
#include "dataplane/config/hosts.h"
#include "dataplane/keys/keys.h"

#include <errno.h>
#include <pthread.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <unistd.h>

#define ANSWER_MAX_BYTES 4096u
#define RING_NS (5 * QR_SECOND)

/* Guards the first loop's `peers` and `brokers`. That loop may read `brokers` without it. */
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;

static void close_socket(struct kafka_peer *peer)
{
	if (peer->watch.on_event != NULL && peer->watch.fd >= 0)
		(void)close(peer->watch.fd);
	peer->watch = (struct kafka_watch){.fd = -1};
	kafka_buffer_fini(&peer->input);
}

/** A restored copy has the name of its source, but its gateways are no peers of the source's. */
static uint64_t cluster_of(const struct kafka_gateway *gateway)
{
	return gateway->topics.cluster ^ ctl_history_origin();
}

static void write_greeting(const struct kafka_gateway *first, uint8_t *ret_bytes)
{
	const struct kafka_greeting greeting = {
		.cluster = cluster_of(first),
		.node = first->brokers.self,
		.address = first->peers.all[first->brokers.self].address,
		.state = kafka_brokers_state(&first->brokers),
	};

	kafka_greeting_write(&greeting, &first->peers.ring, ret_bytes);
}

/** The hint and the known address take turns, so a replayed probe does no harm. */
static struct wire_address next_address(struct kafka_gateway *gateway, qr_node node)
{
	const struct dp_node_config *section = dp_config_node(gateway->config, node);
	struct kafka_peer *peer = &gateway->peers.all[node];

	peer->tries_hint = !peer->tries_hint && peer->hint.port != 0 &&
			   !qr_nodes_has(gateway->brokers.answering, node);
	if (peer->tries_hint)
		return peer->hint;
	if (section != NULL && (section->named & DP_NAMED_KAFKA) != 0 &&
	    !qr_nodes_has(gateway->brokers.answering, node))
		peer->address.listener.ip = dp_hosts_address(section, peer->address.listener.ip);
	if (peer->address.port != 0)
		return peer->address.listener;
	return (struct wire_address){
		dp_client_node(gateway->machine, node)->ip,
		gateway->peers.all[gateway->brokers.self].address.listener.port};
}

static void on_event(struct kafka_gateway *gateway, struct kafka_watch *watch, uint32_t events);

/** Report an event, and carry out its effect. An effect that fails is the next event. */
static void step(struct kafka_gateway *gateway, qr_node node, enum kafka_probe_event event)
{
	struct kafka_brokers *brokers = &gateway->brokers;
	struct kafka_peer *peer = &gateway->peers.all[node];
	bool was_withdrawn = brokers->is_withdrawn;
	enum kafka_probe_effect effect = kafka_brokers_step(brokers, node, event, gateway->now_ns);
	uint8_t greeting[KAFKA_GREETING_BYTES];

	if (effect == KAFKA_DO_SEND) {
		write_greeting(gateway, greeting);
		if (!ctl_gateway_send_probe(peer->watch.fd,
					    (struct qr_span){greeting, sizeof(greeting)})) {
			effect = kafka_brokers_step(brokers, node, KAFKA_PROBE_LOST,
						    gateway->now_ns);
		}
	}
	gateway->peers.step_count++;
	if (brokers->is_withdrawn != was_withdrawn && !brokers->is_stopping) {
		ctl_complain("the gateway reaches %u of %u nodes, and %s",
			     qr_nodes_count(brokers->heard), qr_nodes_count(brokers->nodes),
			     was_withdrawn ? "serves clients again"
					   : "sends clients elsewhere: run 'quorate status' here");
	}
	if (effect == KAFKA_DO_CLOSE || effect == KAFKA_DO_CONNECT)
		close_socket(peer);
	if (effect != KAFKA_DO_CONNECT)
		return;
	peer->watch.on_event = on_event;
	peer->dialed = next_address(gateway, node);
	if (qr_ip_is_none(peer->dialed.ip)) { /* its name has not resolved */
		(void)kafka_brokers_step(brokers, node, KAFKA_PROBE_REFUSED, gateway->now_ns);
		return;
	}
	peer->watch.fd = ctl_gateway_connect(peer->dialed);
	if (peer->watch.fd >= 0) {
		kafka_gateway_watch(gateway, &peer->watch, EPOLLOUT);
	} else {
		(void)kafka_brokers_step(brokers, node, KAFKA_PROBE_NO_SOCKET, gateway->now_ns);
	}
}

/** Returns false if the answer does not come from the node's gateway. */
static bool take_answer(struct kafka_gateway *gateway, qr_node node, struct qr_span bytes)
{
	struct kafka_greeting greeting;
	struct kafka_peer *peer = &gateway->peers.all[node];

	if (!kafka_greeting_read(bytes, &gateway->peers.ring, &greeting)) {
		if (peer->address.port != 0 && !peer->is_reported) {
			ctl_complain(
				"node %u's Kafka address answers, but not as a gateway of this "
				"release or the previous one: upgrade that gateway",
				node);
			peer->is_reported = true;
		}
		return false;
	}
	if (greeting.cluster != cluster_of(gateway) || greeting.node != node)
		return false;
	greeting.address.listener = peer->dialed; /* the way there may lead through a NAT */
	if (greeting.is_authentic)
		peer->address = greeting.address;
	gateway->brokers.probes[node].said = greeting.state;
	return peer->address.port != 0;
}

static void receive(struct kafka_gateway *gateway, qr_node node)
{
	struct kafka_peer *peer = &gateway->peers.all[node];
	size_t room_bytes = ANSWER_MAX_BYTES - peer->input.size_bytes;
	ssize_t result =
		recv(peer->watch.fd, kafka_buffer_reserve(&peer->input, room_bytes), room_bytes, 0);
	struct qr_span greeting;

	if (result == 0 || (result < 0 && errno != EAGAIN)) {
		step(gateway, node,
		     result < 0 && errno == ECONNREFUSED ? KAFKA_PROBE_REFUSED : KAFKA_PROBE_LOST);
	}
	if (result <= 0)
		return;
	peer->input.size_bytes += (size_t)result;
	if (!kafka_greeting_find((struct qr_span){peer->input.data, peer->input.size_bytes},
				 &greeting))
		return;
	peer->input.size_bytes = 0;
	step(gateway, node,
	     take_answer(gateway, node, greeting) ? KAFKA_PROBE_ANSWERED : KAFKA_PROBE_LOST);
}

static void on_event(struct kafka_gateway *gateway, struct kafka_watch *watch, uint32_t events)
{
	qr_node node = (qr_node)((struct kafka_peer *)watch - gateway->peers.all);

	(void)pthread_mutex_lock(&lock);
	if (events == EPOLLOUT) {
		kafka_gateway_watch(gateway, watch, EPOLLIN);
		step(gateway, node, KAFKA_PROBE_CONNECTED);
	} else {
		receive(gateway, node);
	}
	(void)pthread_mutex_unlock(&lock);
}

/** The keys may be rotated while the gateway runs. After a failure, the old ones stay. */
static bool load_keys(struct kafka_gateway *gateway, struct dp_keys_problem *ret_problem)
{
	struct seal_keyring ring;

	if (!gateway->policy.is_secured || gateway->now_ns < gateway->peers.ring_ns)
		return true;
	gateway->peers.ring_ns = gateway->now_ns + RING_NS;
	if (dp_keys_load(gateway->config->security_key, &ring, ret_problem) != QR_OK)
		return false;
	gateway->peers.ring = ring;
	seal_wipe(&ring, sizeof(ring));
	return true;
}

void kafka_peers_tick(struct kafka_gateway *gateway)
{
	struct kafka_brokers *brokers = &gateway->brokers;
	struct dp_keys_problem unused;
	qr_nodes probed;

	(void)pthread_mutex_lock(&lock);
	(void)load_keys(gateway, &unused);
	brokers->nodes = gateway->poller.nodes;
	brokers->heard = gateway->poller.heard;
	brokers->silent = gateway->poller.health.silent & brokers->nodes;
	gateway->peers.step_count++;
	for (qr_nodes removed = kafka_brokers_prune(brokers); removed != 0;)
		close_socket(&gateway->peers.all[qr_nodes_take(&removed)]);
	probed = (brokers->known | brokers->heard) & ~qr_nodes_of(brokers->self);
	while (probed != 0)
		step(gateway, qr_nodes_take(&probed), KAFKA_PROBE_TICK);
	(void)pthread_mutex_unlock(&lock);
}

void kafka_peers_stop(struct kafka_gateway *gateway)
{
	(void)pthread_mutex_lock(&lock);
	kafka_brokers_stop(&gateway->brokers, gateway->now_ns);
	(void)pthread_mutex_unlock(&lock);
}

void kafka_peers_carry(struct kafka_gateway *gateway, bool is_carrying)
{
	if (gateway->brokers.is_carrying == is_carrying)
		return;
	(void)pthread_mutex_lock(&lock);
	gateway->brokers.is_carrying = is_carrying;
	(void)pthread_mutex_unlock(&lock);
}

void kafka_peers_follow(struct kafka_gateway *gateway)
{
	if (gateway->peers.step_count == gateway->loops->peers.step_count)
		return;
	(void)pthread_mutex_lock(&lock);
	gateway->peers.step_count = gateway->loops->peers.step_count;
	/* Workers read `self` meanwhile. */
	memcpy((char *)&gateway->brokers + offsetof(struct kafka_brokers, alive),
	       (const char *)&gateway->loops->brokers + offsetof(struct kafka_brokers, alive),
	       sizeof(gateway->brokers) - offsetof(struct kafka_brokers, alive));
	(void)pthread_mutex_unlock(&lock);
}

struct kafka_metadata_broker kafka_peers_find(const struct kafka_gateway *gateway, qr_node node,
					      struct kafka_pool *pool)
{
	const struct kafka_address *address = &gateway->loops->peers.all[node].address;
	struct kafka_metadata_broker broker = {.node = node};

	(void)pthread_mutex_lock(&lock);
	broker.host = kafka_pool_copy(pool, kafka_text(address->host));
	broker.port = address->port;
	if (address->rack[0] != '\0')
		broker.rack = kafka_pool_copy(pool, kafka_text(address->rack));
	(void)pthread_mutex_unlock(&lock);
	return broker;
}

qr_nodes kafka_peers_in_rack(const struct kafka_gateway *gateway, struct qr_span rack)
{
	qr_nodes found = 0;

	if (rack.size_bytes == 0)
		return 0;
	(void)pthread_mutex_lock(&lock);
	for (qr_node node = 1; node <= QR_NODE_MAX; node++) {
		if (kafka_is_same(rack, kafka_text(gateway->loops->peers.all[node].address.rack)))
			found |= qr_nodes_of(node);
	}
	(void)pthread_mutex_unlock(&lock);
	return found;
}

static void take_hint(struct kafka_gateway *first, const struct kafka_greeting *greeting)
{
	struct kafka_peer *peer = &first->peers.all[greeting->node];

	if (peer->hint.port == 0)
		first->brokers.probes[greeting->node].probed_ns = 0; /* the next probe is due */
	peer->hint = greeting->address.listener;
}

static void write_census(const struct kafka_peers *peers, struct qr_writer writer)
{
	for (qr_node node = 1; node <= QR_NODE_MAX; node++) {
		const struct wire_address *at = &peers->all[node].address.listener;

		qr_write_bytes(&writer, at->ip.bytes, sizeof(at->ip.bytes));
		qr_write_u16(&writer, at->port);
	}
	qr_write_u8(&writer, WIRE_LEVEL_NEWEST);
}

struct qr_span kafka_peers_greet(struct kafka_gateway *gateway, struct qr_span client,
				 struct kafka_pool *pool)
{
	struct kafka_greeting greeting;
	uint8_t *answer = NULL;
	size_t size_bytes = 0;

	(void)pthread_mutex_lock(&lock);
	if (kafka_greeting_read(client, &gateway->loops->peers.ring, &greeting)) {
		if (greeting.is_authentic && greeting.cluster == cluster_of(gateway))
			take_hint(gateway->loops, &greeting);
		answer = kafka_pool_take(pool, KAFKA_GREETING_BYTES, 1);
		size_bytes = KAFKA_GREETING_BYTES;
		write_greeting(gateway->loops, answer);
	} else if (kafka_is_same(client, CTL_GATEWAY_CENSUS)) {
		size_bytes = CTL_GATEWAY_CENSUS_BYTES;
		answer = kafka_pool_take(pool, size_bytes, 1);
		write_census(&gateway->loops->peers, qr_writer_over(answer, size_bytes));
	}
	(void)pthread_mutex_unlock(&lock);
	return (struct qr_span){answer, size_bytes};
}

/** Returns false if `advertise_kafka` is not HOST:PORT. */
static bool configure(struct kafka_address *address, const struct dp_node_config *node)
{
	const char *text = node->advertise_kafka;
	const char *colon = strrchr(text, ':');
	int brackets = text[0] == '[';

	address->listener = ctl_gateway_address(node);
	memcpy(address->rack, node->rack, sizeof(address->rack));
	if (text[0] == '\0') {
		(void)qr_ip_print(address->listener.ip, address->host);
		if ((node->named & DP_NAMED_KAFKA) != 0)
			memcpy(address->host, node->host_name, sizeof(node->host_name));
		address->port = node->kafka.port;
		return true;
	}
	if (colon == NULL || !dp_endpoints_is_valid(text))
		return false;
	(void)snprintf(address->host, sizeof(address->host), "%.*s",
		       (int)(colon - text) - 2 * brackets, text + brackets);
	address->port = (uint16_t)strtoul(colon + 1, NULL, 10);
	return true;
}

enum qr_error kafka_peers_init(struct kafka_gateway *gateway, qr_node self)
{
	struct dp_keys_problem problem;
	qr_nodes configured = 0;

	for (uint32_t n = 0; n < gateway->config->node_count; n++) {
		const struct dp_node_config *node = &gateway->config->nodes[n];

		if (node->kafka.port == 0)
			continue;
		configured |= qr_nodes_of(node->node);
		if (!configure(&gateway->peers.all[node->node].address, node)) {
			ctl_complain("[node %u] advertise_kafka: expected HOST:PORT", node->node);
			return QR_CONFIG;
		}
	}
	kafka_brokers_init(&gateway->brokers, self, configured, gateway->now_ns);
	if (load_keys(gateway, &problem))
		return QR_OK;
	ctl_complain("%s", problem.text);
	return QR_IO;
}

void kafka_peers_fini(struct kafka_peers *peers)
{
	for (qr_node node = 1; node <= QR_NODE_MAX; node++)
		close_socket(&peers->all[node]);
	seal_wipe(&peers->ring, sizeof(peers->ring));
}

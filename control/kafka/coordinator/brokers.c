/*
 * Decides from probes which brokers are alive. Gateways that agree on that make the same choices.
 *
 * Two gateways may disagree for a moment, or while the network is split. That costs no record,
 * because every gateway can serve every partition. A group may then have two coordinators.
 */
#include "control/kafka/coordinator/brokers.h"

#include "consensus/base/assert.h"
#include "consensus/base/crc.h"
#include "consensus/base/prng.h"

#define PROBE_NS (500 * KAFKA_MS)
#define SILENT_NS (3 * KAFKA_SECOND)

static void set_alive(struct kafka_brokers *brokers, qr_node node, bool is_alive, qr_ns now_ns)
{
	if (qr_nodes_has(brokers->alive, node) == is_alive)
		return;
	brokers->alive ^= qr_nodes_of(node);
	brokers->changed_ns = now_ns;
	brokers->version++;
}

static enum kafka_probe_effect start_connecting(struct kafka_probe *probe, qr_ns now_ns)
{
	probe->state = KAFKA_CONNECTING;
	probe->heard_ns = now_ns;
	return KAFKA_DO_CONNECT;
}

enum kafka_probe_effect kafka_brokers_step(struct kafka_brokers *brokers, qr_node node,
					   enum kafka_probe_event event, qr_ns now_ns)
{
	struct kafka_probe *probe = &brokers->probes[node];
	/* Only a probe that has had its time counts, in case this process has paused. */
	bool is_silent = probe->probed_ns >= probe->heard_ns + SILENT_NS;

	QR_ASSERT(node != brokers->self);
	switch (event) {
	case KAFKA_PROBE_TICK:
		if (now_ns < probe->probed_ns + PROBE_NS)
			return KAFKA_DO_NOTHING;
		probe->probed_ns = now_ns;
		if (probe->state == KAFKA_CLOSED)
			return start_connecting(probe, now_ns);
		if (!is_silent)
			return probe->state == KAFKA_CONNECTING ? KAFKA_DO_NOTHING : KAFKA_DO_SEND;
		break;
	case KAFKA_PROBE_NO_SOCKET: /* A lack of descriptors here says nothing about the broker. */
		QR_ASSERT(probe->state == KAFKA_CONNECTING);
		probe->state = KAFKA_CLOSED;
		return KAFKA_DO_NOTHING;
	case KAFKA_PROBE_CONNECTED:
		probe->state = KAFKA_CONNECTED;
		return KAFKA_DO_SEND;
	case KAFKA_PROBE_ANSWERED:
		probe->state = KAFKA_ANSWERING;
		probe->heard_ns = now_ns;
		set_alive(brokers, node, true, now_ns);
		return KAFKA_DO_NOTHING;
	case KAFKA_PROBE_LOST: /* A secured broker closes connections that do not authenticate. */
		if (probe->state == KAFKA_ANSWERING)
			return start_connecting(probe, now_ns);
		break;
	}
	probe->state = KAFKA_CLOSED;
	set_alive(brokers, node, false, now_ns);
	return KAFKA_DO_CLOSE;
}

/* Rendezvous hashing: a broker that starts or stops moves only its own keys. */
static qr_node choose(qr_nodes candidates, struct qr_span key)
{
	uint64_t hash = qr_crc32c(0, key.data, key.size_bytes);
	uint64_t highest = 0;
	qr_node chosen = 0;

	QR_ASSERT(candidates != 0);
	while (candidates != 0) {
		qr_node node = qr_nodes_take(&candidates);
		struct qr_prng prng;
		uint64_t weight;

		qr_prng_init(&prng, hash << 8 | node);
		weight = qr_prng_next(&prng);
		if (weight >= highest) {
			highest = weight;
			chosen = node;
		}
	}
	return chosen;
}

qr_node kafka_brokers_coordinator(const struct kafka_brokers *brokers, struct qr_span key)
{
	QR_ASSERT(qr_nodes_has(brokers->alive, brokers->self));
	return choose(brokers->alive, key);
}

qr_node kafka_brokers_leader(const struct kafka_brokers *brokers, qr_group partition,
			     qr_node leader, qr_nodes replicas)
{
	const struct qr_span key = {(const uint8_t *)&partition, sizeof(partition)};

	QR_ASSERT(!qr_nodes_has(brokers->alive, 0));
	if (qr_nodes_has(brokers->alive, leader))
		return leader;
	replicas &= brokers->alive;
	return choose(replicas != 0 ? replicas : brokers->alive, key);
}

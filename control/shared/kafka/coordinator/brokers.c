/*
 * Decides from probes which brokers are alive. Gateways that agree on that make the same choices.
 *
 * Two gateways may disagree for a moment, or while the network is split. That costs no record,
 * because every gateway can serve every partition whose leader it reaches.
 *
 * A gateway withdraws only if its clients may be better off elsewhere: another gateway reaches all
 * its nodes and more, or most nodes are silent, and so is the gateway beside one of them.
 */
#include "control/shared/kafka/coordinator/brokers.h"

#include "consensus/base/assert.h"
#include "consensus/base/crc.h"
#include "consensus/base/prng.h"

#define PROBE_NS (200 * QR_MS)
#define START_NS (600 * QR_MS)
#define SEARCH_NS (2 * QR_SECOND) /* between probes of a node without a known gateway */
/* Told that there is no leader, franz-go would not ask another gateway for five seconds. */
#define FALLBACK_NS (8 * QR_SECOND)
#define BACKOFF_NS (10 * QR_SECOND) /* librdkafka's reconnect.backoff.max.ms */
/* These count probes and not time, in case this process has paused. */
#define MISSES_MAX 15u
#define MACHINE_MISSES_MAX 7u /* if the broker's node is silent too */
#define BETTER_MIN 6u	      /* gateways notice a node's death or return at different times */
/* The phases of a clean stop, from its beginning. */
#define NOTICE_NS (400 * QR_MS)
#define DRAINED_NS (800 * QR_MS)
#define END_NS (3 * QR_SECOND)

void kafka_brokers_init(struct kafka_brokers *brokers, qr_node self, qr_nodes configured,
			qr_ns now_ns)
{
	QR_ASSERT(qr_nodes_has(configured, self));
	*brokers = (struct kafka_brokers){.self = self, .alive = configured, .changed_ns = now_ns};
	brokers->started_ns = now_ns;
	brokers->known = brokers->answering = brokers->unheard = configured & ~qr_nodes_of(self);
}

struct kafka_broker_state kafka_brokers_state(const struct kafka_brokers *brokers)
{
	return (struct kafka_broker_state){.heard = brokers->heard,
					   .is_carrying = brokers->is_carrying,
					   .is_leaving =
						   brokers->is_withdrawn || brokers->is_stopping};
}

qr_nodes kafka_brokers_prune(struct kafka_brokers *brokers)
{
	qr_nodes removed = brokers->known & ~brokers->nodes & ~brokers->answering;

	if (brokers->heard == 0)
		return 0;
	brokers->known &= ~removed;
	brokers->refusing &= ~removed;
	brokers->unheard &= ~removed;
	for (qr_nodes left = removed; left != 0;)
		brokers->probes[qr_nodes_take(&left)] = (struct kafka_probe){0};
	return removed;
}

bool kafka_brokers_is_starting(const struct kafka_brokers *brokers, qr_ns now_ns)
{
	qr_nodes unknown = brokers->nodes & ~brokers->known & ~qr_nodes_of(brokers->self);

	return now_ns < brokers->started_ns + START_NS && (brokers->heard == 0 || unknown != 0);
}

/** Until any node has described the cluster, the gateway misses them all. */
static qr_nodes missing_nodes(const struct kafka_brokers *brokers)
{
	return brokers->nodes != 0 ? brokers->silent : UINT64_MAX;
}

static void decide(struct kafka_brokers *brokers, qr_ns now_ns)
{
	unsigned silent_count = qr_nodes_count(brokers->silent);
	unsigned node_count = qr_nodes_count(brokers->nodes);
	qr_nodes alive = 0;

	brokers->is_in_doubt = 2 * silent_count >= node_count &&
			       (brokers->known & missing_nodes(brokers) & ~brokers->answering) != 0;
	brokers->is_withdrawn = brokers->is_in_doubt && 2 * silent_count > node_count;
	brokers->is_withdrawn |= brokers->is_stopping && now_ns >= brokers->stopping_ns + NOTICE_NS;
	for (qr_nodes left = brokers->answering; left != 0;) {
		qr_node node = qr_nodes_take(&left);
		const struct kafka_probe *probe = &brokers->probes[node];

		if (probe->said.is_leaving)
			continue;
		alive |= qr_nodes_of(node);
		brokers->is_withdrawn |= probe->better_count >= BETTER_MIN;
	}
	brokers->refuses_records = brokers->is_withdrawn && (alive != 0 || brokers->is_stopping);
	brokers->fallback = 0;
	if (!brokers->is_withdrawn) {
		brokers->served_ns = now_ns;
	} else if (alive == 0 && now_ns < brokers->served_ns + FALLBACK_NS) {
		brokers->fallback =
			brokers->known & brokers->silent & ~brokers->answering & ~brokers->refusing;
	}
	if (alive == 0 || !kafka_brokers_state(brokers).is_leaving)
		alive |= qr_nodes_of(brokers->self);
	if (alive == brokers->alive)
		return;
	brokers->alive = alive;
	brokers->changed_ns = now_ns;
	brokers->version++;
}

void kafka_brokers_stop(struct kafka_brokers *brokers, qr_ns now_ns)
{
	if (!brokers->is_stopping)
		brokers->stopping_ns = now_ns;
	brokers->is_stopping = true;
	decide(brokers, now_ns);
}

bool kafka_brokers_may_end(const struct kafka_brokers *brokers, bool is_busy, qr_ns now_ns)
{
	return brokers->is_stopping &&
	       now_ns >= brokers->stopping_ns + (is_busy ? END_NS : DRAINED_NS);
}

static enum kafka_probe_effect start_connecting(struct kafka_probe *probe)
{
	probe->state = KAFKA_CONNECTING;
	probe->miss_count = 0;
	return KAFKA_DO_CONNECT;
}

static void take_answer(struct kafka_brokers *brokers, qr_node node, qr_ns now_ns)
{
	struct kafka_probe *probe = &brokers->probes[node];
	bool is_better = (brokers->heard & ~probe->said.heard) == 0 &&
			 (probe->said.heard & missing_nodes(brokers)) != 0;

	probe->state = KAFKA_ANSWERING;
	probe->miss_count = 0;
	probe->better_count = is_better ? probe->better_count + 1 : 0;
	probe->backoff_end_ns = qr_earlier(probe->backoff_end_ns, now_ns + BACKOFF_NS);
	probe->has_answered = true;
	brokers->known |= qr_nodes_of(node);
	brokers->answering |= qr_nodes_of(node);
	brokers->unheard &= ~qr_nodes_of(node);
	brokers->refusing &= ~qr_nodes_of(node);
}

static enum kafka_probe_effect step_probe(struct kafka_brokers *brokers, qr_node node,
					  enum kafka_probe_event event, qr_ns now_ns)
{
	struct kafka_probe *probe = &brokers->probes[node];
	qr_ns period_ns = qr_nodes_has(brokers->known, node) ? PROBE_NS : SEARCH_NS;
	uint32_t misses_max = qr_nodes_has(brokers->silent, node) ? MACHINE_MISSES_MAX : MISSES_MAX;

	switch (event) {
	case KAFKA_PROBE_TICK:
		if (now_ns < probe->probed_ns + period_ns)
			return KAFKA_DO_NOTHING;
		probe->miss_count++;
		probe->probed_ns = now_ns;
		if (probe->state == KAFKA_CLOSED)
			return start_connecting(probe);
		if (probe->miss_count > misses_max)
			break;
		/* Only one probe is under way, so answers never arrive in a burst. */
		return probe->state == KAFKA_ANSWERING && probe->miss_count == 1 ? KAFKA_DO_SEND
										 : KAFKA_DO_NOTHING;
	case KAFKA_PROBE_NO_SOCKET: /* A lack of descriptors here says nothing about the broker. */
		QR_ASSERT(probe->state == KAFKA_CONNECTING);
		probe->state = KAFKA_CLOSED;
		return KAFKA_DO_NOTHING;
	case KAFKA_PROBE_CONNECTED:
		probe->state = KAFKA_CONNECTED;
		return KAFKA_DO_SEND;
	case KAFKA_PROBE_ANSWERED:
		take_answer(brokers, node, now_ns);
		return KAFKA_DO_NOTHING;
	case KAFKA_PROBE_LOST: /* A secured broker closes connections that do not authenticate. */
		if (probe->state == KAFKA_ANSWERING)
			return start_connecting(probe);
		break;
	case KAFKA_PROBE_REFUSED:
		break;
	}
	*probe = (struct kafka_probe){.has_answered = probe->has_answered,
				      .probed_ns = probe->probed_ns};
	/* Clients' connections have failed too. The broker's next answer dates their back-off. */
	if (probe->has_answered && event != KAFKA_PROBE_TICK)
		probe->backoff_end_ns = UINT64_MAX;
	brokers->answering &= ~qr_nodes_of(node);
	brokers->unheard &= ~qr_nodes_of(node);
	brokers->refusing &= ~qr_nodes_of(node);
	if (event == KAFKA_PROBE_REFUSED)
		brokers->refusing |= brokers->known & qr_nodes_of(node);
	return KAFKA_DO_CLOSE;
}

enum kafka_probe_effect kafka_brokers_step(struct kafka_brokers *brokers, qr_node node,
					   enum kafka_probe_event event, qr_ns now_ns)
{
	enum kafka_probe_effect effect = step_probe(brokers, node, event, now_ns);

	QR_ASSERT(node != brokers->self);
	decide(brokers, now_ns);
	return effect;
}

qr_nodes kafka_brokers_reaching(const struct kafka_brokers *brokers, qr_nodes nodes)
{
	qr_nodes reaching = 0;

	for (qr_nodes left = brokers->alive; left != 0;) {
		qr_node node = qr_nodes_take(&left);

		if ((brokers->probes[node].said.heard & nodes) != 0)
			reaching |= qr_nodes_of(node);
	}
	return reaching;
}

qr_nodes kafka_brokers_settled(const struct kafka_brokers *brokers, qr_ns now_ns)
{
	qr_nodes settled = 0;

	for (qr_nodes left = brokers->alive; left != 0;) {
		qr_node node = qr_nodes_take(&left);

		if (now_ns >= brokers->probes[node].backoff_end_ns)
			settled |= qr_nodes_of(node);
	}
	return settled;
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
	return choose(brokers->alive, key);
}

qr_node kafka_brokers_leader(const struct kafka_brokers *brokers, qr_group partition,
			     qr_node leader, qr_nodes replicas)
{
	const struct qr_span key = {(const uint8_t *)&partition, sizeof(partition)};

	QR_ASSERT(!qr_nodes_has(brokers->alive, 0));
	if (qr_nodes_has(brokers->alive, leader))
		return leader;
	if (brokers->fallback != 0)
		return choose(brokers->fallback, key);
	replicas &= brokers->alive;
	return choose(replicas != 0 ? replicas : brokers->alive, key);
}

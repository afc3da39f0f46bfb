/*
 * Owns three series of heartbeats to a home's leader:
 *
 *   claim         joins the native group "coordinator". Whoever is granted TOKEN holds the lease.
 *   announcement  keeps the holder in the native group "gateway-N", where N is its node.
 *   search        counts the members of those groups, and so finds the holder.
 *
 * Probes only decide who claims: the preferred gateway does, and all do if the home stays vacant.
 * A holder counts its lease from before the request, so the lease ends here before it does there.
 *
 * A new leader has forgotten all leases. If a member reports a share, that leader grants nothing
 * until all shares are reported or a lease has passed. So every claim reports the share DECOY.
 */
#include "control/gateway/groups/lease.h"

#include "control/shared/base/complain.h"

#define LEASE_MS 1000u
#define RENEW_NS (200 * QR_MS)
#define SEARCH_NS (500 * QR_MS)
#define HURRY_NS (25 * QR_MS) /* between heartbeats while a home changes hands */
#define VACANT_NS (2 * QR_SECOND)

enum { DECOY, TOKEN, SHARES }; /* when a rival joins, the leader moves the lowest share */

qr_node kafka_lease_preferred(const struct kafka_brokers *brokers, uint32_t home)
{
	const uint8_t key = (uint8_t)home;

	for (qr_nodes left = brokers->alive; left != 0;) {
		qr_node node = qr_nodes_take(&left);

		if ((node - 1u) % KAFKA_GROUP_HOMES == home)
			return node;
	}
	return kafka_brokers_coordinator(brokers, (struct qr_span){&key, 1});
}

/** Returns the number of members that an answer reports. */
static uint16_t hear(struct kafka_lease *lease, struct kafka_beat *beat,
		     const struct dp_answer *answer)
{
	QR_ASSERT(beat->is_asked);
	beat->is_asked = false;
	if (answer->error != QR_OK)
		return 0;
	lease->location.node = answer->from;
	return answer->assignment.members;
}

static void on_claim(void *context, const struct dp_answer *answer)
{
	struct kafka_lease *lease = context;

	lease->has_rival = hear(lease, &lease->claim, answer) > 1;
	if (answer->error == QR_TOO_LARGE) {
		ctl_complain(
			"node %u has no lease left for Kafka's groups: stop some native consumers",
			answer->from);
	}
	if (answer->error != QR_OK)
		return;
	lease->is_granted = wire_share_has(&answer->assignment.granted, TOKEN);
	lease->until_ns = lease->claim.asked_ns + LEASE_MS * QR_MS;
}

static void on_announcement(void *context, const struct dp_answer *answer)
{
	struct kafka_lease *lease = context;

	(void)hear(lease, &lease->announcement, answer);
}

static void on_search(void *context, const struct dp_answer *answer)
{
	struct kafka_lease *lease = context;

	lease->holder = hear(lease, &lease->search, answer) != 0 ? lease->candidate : 0;
	if (lease->holder != 0)
		lease->seen_ns = lease->gateway->now_ns;
}

/** True if a heartbeat must be sent now: to join or stay if `stays`, and else to leave. */
static bool is_due(struct kafka_gateway *gateway, const struct kafka_beat *beat, bool stays,
		   qr_ns interval_ns)
{
	if (beat->is_asked || (!stays && !beat->is_member))
		return false;
	if (stays != beat->is_member || gateway->now_ns >= beat->asked_ns + interval_ns)
		return true;
	kafka_gateway_wake_at(gateway, beat->asked_ns + interval_ns);
	return false;
}

static void send_beat(struct kafka_lease *lease, struct kafka_beat *beat, bool stays,
		      struct wire_heartbeat *heartbeat, dp_answer_fn on_answer)
{
	struct kafka_gateway *gateway = lease->gateway;
	struct dp_question question =
		dp_question_for(gateway->client, lease->location, on_answer, lease);

	question.timeout_ns = LEASE_MS * QR_MS;
	heartbeat->lease_ms = stays ? LEASE_MS : 0;
	heartbeat->partitions = SHARES;
	if (dp_client_ask_heartbeat(gateway->machine, &question, heartbeat) == QR_OK)
		*beat = (struct kafka_beat){true, stays, gateway->now_ns};
}

static void claim(struct kafka_lease *lease, qr_node preferred)
{
	struct kafka_gateway *gateway = lease->gateway;
	struct wire_heartbeat heartbeat = {.member = lease->member, .name = "coordinator"};
	bool is_needed = lease->is_granted ? !lease->has_rival
					   : gateway->now_ns >= lease->seen_ns + VACANT_NS;
	bool wants =
		!gateway->brokers.is_withdrawn && (preferred == gateway->brokers.self || is_needed);

	if (lease->is_granted) {
		lease->seen_ns = gateway->now_ns;
		lease->holder = 0;
	}
	lease->is_granted &= wants;
	if (gateway->now_ns >= lease->fresh_ns)
		wire_share_add(&heartbeat.held, DECOY);
	if (lease->is_granted && gateway->now_ns < lease->until_ns)
		wire_share_add(&heartbeat.held, TOKEN);
	if (is_due(gateway, &lease->claim, wants, lease->is_granted ? RENEW_NS : HURRY_NS))
		send_beat(lease, &lease->claim, wants, &heartbeat, on_claim);
}

static struct wire_heartbeat heartbeat_of(qr_node node, uint64_t member)
{
	struct wire_heartbeat heartbeat = {.member = member};

	(void)snprintf(heartbeat.name, sizeof(heartbeat.name), "gateway-%u", node);
	return heartbeat;
}

/** Ask about the known holder, or else about the other gateways in turn. */
static void search(struct kafka_lease *lease, qr_node preferred)
{
	const struct kafka_brokers *brokers = &lease->gateway->brokers;
	qr_nodes others = brokers->known & ~qr_nodes_of(brokers->self);
	struct wire_heartbeat heartbeat;

	if (!qr_nodes_has(others, lease->holder))
		lease->holder = 0;
	if (lease->is_granted || others == 0 ||
	    !is_due(lease->gateway, &lease->search, true,
		    lease->holder == preferred ? SEARCH_NS : HURRY_NS))
		return;
	while (lease->holder == 0) {
		lease->candidate = (qr_node)(lease->candidate % QR_NODE_MAX + 1);
		if (qr_nodes_has(others, lease->candidate))
			break;
	}
	heartbeat = heartbeat_of(lease->candidate, 0);
	send_beat(lease, &lease->search, true, &heartbeat, on_search);
}

void kafka_lease_turn(struct kafka_lease *lease)
{
	struct kafka_gateway *gateway = lease->gateway;
	qr_node preferred = lease->carrier != 0
				    ? lease->carrier
				    : kafka_lease_preferred(&gateway->brokers, lease->home);

	claim(lease, preferred);
	if (is_due(gateway, &lease->announcement, lease->is_granted, RENEW_NS)) {
		struct wire_heartbeat heartbeat =
			heartbeat_of(gateway->brokers.self, lease->member);

		send_beat(lease, &lease->announcement, lease->is_granted, &heartbeat,
			  on_announcement);
	}
	search(lease, preferred);
}

void kafka_lease_cancel(struct kafka_lease *lease)
{
	dp_client_cancel(lease->gateway->machine, lease);
}

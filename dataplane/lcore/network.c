/*
 * Tells each core the state of its node's card, and passes the core's suspicion on to the port.
 * A crash loses memory only.
 */
#include "dataplane/lcore/internal.h"
#include "dataplane/node/cluster/contact.h"

#define CHECK_NS 50000000u

static void check_card(struct dp_runner *runner, struct dp_port *port)
{
	static const uint8_t states[] = {
		[DP_PORT_UP] = WIRE_NETWORK_UP,
		[DP_PORT_DEGRADED] = WIRE_NETWORK_DEGRADED,
		[DP_PORT_NO_LINK] = WIRE_NETWORK_NO_LINK,
		[DP_PORT_RESETTING] = WIRE_NETWORK_RESETTING,
		[DP_PORT_REMOVED] = WIRE_NETWORK_REMOVED,
	};
	const struct dp_host *host = runner->host;
	struct wire_card card = {
		.state = states[dp_port_state(port)],
		.queues = dp_port_queues(port),
		.prefix_bits = host->config->prefix_bits,
		.vlan = host->config->vlan,
		.peer_port = host->links.card_peer_port,
		.ip = host->config->ip,
		.gateway = host->config->gateway,
		.handed_over = runner->counters.handed_over,
	};
	struct dp_port_stats stats;

	if (runner->number == 0) {
		dp_port_read_stats(port, &stats);
		__atomic_store_n(&runner->counters.card_restarts, stats.restarts, __ATOMIC_RELAXED);
	}
	for (qr_nodes peers = dp_core_peers(runner->core); peers != 0;) {
		qr_node peer = qr_nodes_take(&peers);

		if (dp_ether_is_resolved(port, host->links.routes[peer].ip))
			card.resolved |= qr_nodes_of(peer);
	}
	if (dp_core_check_card(runner->core, &card))
		dp_port_suspect(port);
}

void dp_runner_check_network(struct dp_runner *runner, qr_ns now_ns)
{
	if (now_ns < runner->network.look_at_ns)
		return;
	runner->network.look_at_ns = now_ns + CHECK_NS;
	if (runner->host->links.card_peer_port != 0)
		check_card(runner, runner->host->links.ports[DP_DEVICE_PORT_NUMBER]);
	__atomic_store_n(&runner->network.state, dp_core_network(runner->core), __ATOMIC_RELAXED);
}

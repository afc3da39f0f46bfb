/* Clients on a DPDK device. Client n sends from the nth UDP port after FIRST_PORT. */
#include "dataplane/port/ether.h"
#include "tests/bench/packets/packets.h"

#include <rte_udp.h>

#include <err.h>

#define CLIENTS_NODE 9 /* names the clients' end of a memif link, and their address */
#define FIRST_PORT 20000u
#define UDP_AT (sizeof(struct rte_ether_hdr) + sizeof(struct rte_ipv4_hdr))
#define DATAGRAM_AT (UDP_AT + sizeof(struct rte_udp_hdr))

static struct {
	struct ether_port *device;
	struct dp_frame_route route;
	bool is_up;
	uint16_t count;
	struct rte_mbuf *queued[DP_BURST];
} self;

static void flush(void)
{
	uint16_t sent =
		self.is_up ? rte_eth_tx_burst(self.device->port_id, 0, self.queued, self.count) : 0;

	rte_pktmbuf_free_bulk(self.queued + sent, (unsigned)(self.count - sent));
	self.count = 0;
}

static uint8_t *begin(void)
{
	self.queued[self.count] = rte_pktmbuf_alloc(self.device->port.common.pool);
	QR_ASSERT(self.queued[self.count] != NULL);
	return rte_pktmbuf_mtod(self.queued[self.count], uint8_t *);
}

static void queue(uint32_t client, size_t size_bytes)
{
	struct rte_mbuf *mbuf = self.queued[self.count];

	mbuf->pkt_len = mbuf->data_len = (uint16_t)size_bytes;
	self.route.from_udp = (uint16_t)(FIRST_PORT + client);
	QR_ASSERT(dp_frame_build(&self.device->local, &self.route, mbuf));
	if (++self.count == DP_BURST)
		flush();
}

static void poll_device(qr_ns now_ns)
{
	struct rte_mbuf *mbufs[DP_BURST];
	uint16_t count;

	if (!self.is_up) {
		dp_port_tick(&self.device->port, now_ns);
		self.is_up = dp_port_is_up(&self.device->port);
		return;
	}
	count = rte_eth_rx_burst(self.device->port_id, 0, mbufs, DP_BURST);
	for (unsigned i = 0; i < count; i++) {
		const struct rte_ether_hdr *ether = rte_pktmbuf_mtod(mbufs[i], void *);
		const struct rte_udp_hdr *udp = rte_pktmbuf_mtod_offset(mbufs[i], void *, UDP_AT);

		if (rte_is_same_ether_addr(&ether->dst_addr, &self.device->local.mac) &&
		    ether->ether_type == RTE_BE16(RTE_ETHER_TYPE_IPV4)) {
			clients_receive(rte_be_to_cpu_16(udp->dst_port) - FIRST_PORT,
					(struct qr_span){(const uint8_t *)(udp + 1),
							 mbufs[i]->pkt_len - DATAGRAM_AT});
		}
	}
	rte_pktmbuf_free_bulk(mbufs, count);
	if (self.count != 0)
		flush();
}

struct dp_port *access_device_port(void)
{
	return &self.device->port;
}

/** Open one end of the link between the leader and the clients. */
static struct dp_port *open_end(struct dp_process *process, qr_node node, qr_node peer)
{
	const struct dp_host *leader = dp_process_host(process, LEADER);
	const struct dp_vdev_config vdev = {
		.kind = process->plan.link == DP_LINK_MEMIF ? DP_VDEV_MEMIF : DP_VDEV_AF_XDP,
		.cores = 1,
		.datagram_max = CLIENT_DATAGRAM_MAX,
		.run_dir = process->config.run_dir,
		.node = node,
		.peer = peer,
		.device = "clients",
	};
	struct dp_ether_config ether = {
		.common = {(uint8_t)leader->links.port_count, 1, leader->config->host_port,
			   process->pool, CLIENT_DATAGRAM_MAX},
		.ip = qr_ip_of_v4(RTE_IPV4(10, 99, 0, 0) + node),
		.prefix_bits = 24,
	};
	struct dp_problem problem;
	struct dp_port *port;

	if (dp_vdev_open(&vdev, &ether.vdev, problem.text, sizeof(problem.text)) != QR_OK ||
	    dp_ether_open(&ether, &port, problem.text, sizeof(problem.text)) != QR_OK)
		errx(1, "%s", problem.text);
	return port;
}

struct access access_by_device(struct dp_process *process)
{
	struct dp_host *leader = dp_process_host(process, LEADER);
	struct dp_port *far = leader->links.ports[DP_DEVICE_PORT_NUMBER];
	const struct dp_frame_local *address;
	struct dp_port *near;

	if (process->plan.link == DP_LINK_MEMIF) {
		far = open_end(process, LEADER, CLIENTS_NODE);
		leader->links.ports[leader->links.port_count++] = far;
	}
	near = open_end(process, CLIENTS_NODE, LEADER);
	self.device = container_of(near, struct ether_port, port);
	address = &container_of(far, struct ether_port, port)->local;
	self.route = (struct dp_frame_route){
		.mac = address->mac, .ip = address->ip, .udp = leader->config->host_port};
	return (struct access){begin, queue, poll_device};
}

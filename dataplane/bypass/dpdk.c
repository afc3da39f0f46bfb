/*
 * libquorate-dpdk: a client's transport on an Ethernet port with one queue. Owns the device, and
 * the buffers of the last burst that it received.
 *
 * The port drops a datagram whose neighbour is still unknown, and asks for that neighbour at its
 * next tick. The client sends the datagram again, as after any other loss.
 */
#include "dataplane/client/quorate_dpdk.h"

#include "consensus/base/address.h"
#include "consensus/base/assert.h"
#include "dataplane/host/clock.h"
#include "dataplane/packet/fragments.h"
#include "dataplane/port/internal.h"
#include "dataplane/port/plugin.h"
#include "dataplane/port/pool.h"
#include "dataplane/port/vdev.h"

#include <rte_ethdev.h>
#include <rte_random.h>

#include <stdlib.h>

#define BUFFERS (4096u + DP_FRAGMENTS_BUFFERS) /* the device's rings and the lcores' caches */
#define DYNAMIC_PORT_FIRST 49152u	       /* RFC 6335 */
#define DYNAMIC_PORTS 16384u

struct quorate_dpdk {
	struct quorate_transport transport;
	struct rte_mempool *pool;
	struct dp_vdev *vdev; /* NULL with the link "ethdev" */
	struct dp_port *port;
	uint64_t owner; /* of the device, for DPDK; RTE_ETH_DEV_NO_OWNER until it is claimed */
	bool is_xdp;
	bool is_v4;
	qr_ns next_tick_ns;
	unsigned received_count;
	struct dp_rx received[DP_BURST];
};

/*
 * A stopped card may hold buffers until rte_eal_cleanup closes it, as virtio does. So each port
 * keeps its pool for the next transport. Only AF_XDP's special pool ends with its device.
 */
static struct rte_mempool *port_pools[RTE_MAX_ETHPORTS];

/* ---- the transport ---- */

static void send_burst(void *user, const struct quorate_datagram *datagrams, size_t count)
{
	struct quorate_dpdk *self = user;
	struct rte_mbuf *mbufs[DP_BURST];
	struct dp_address to[DP_BURST];
	unsigned ready = 0;

	for (const struct quorate_datagram *next = datagrams; next < datagrams + count; next++) {
		QR_ASSERT(next->size_bytes <= self->transport.datagram_bytes);
		to[ready] = (struct dp_address){.udp = next->port};
		memcpy(to[ready].ip.bytes, next->ip, sizeof(next->ip));
		if (qr_ip_is_v4(to[ready].ip) != self->is_v4)
			continue;
		mbufs[ready] = rte_pktmbuf_alloc(self->pool);
		if (mbufs[ready] == NULL)
			break;
		memcpy(rte_pktmbuf_mtod(mbufs[ready], void *), next->data, next->size_bytes);
		mbufs[ready]->pkt_len = mbufs[ready]->data_len = (uint16_t)next->size_bytes;
		if (++ready == DP_BURST) {
			dp_port_tx(self->port, 0, mbufs, to, ready);
			ready = 0;
		}
	}
	dp_port_tx(self->port, 0, mbufs, to, ready);
}

static void free_received(struct quorate_dpdk *self)
{
	while (self->received_count != 0)
		rte_pktmbuf_free(self->received[--self->received_count].mbuf);
}

static int receive_burst(void *user, struct quorate_datagram *ret_datagrams, size_t max)
{
	struct quorate_dpdk *self = user;
	qr_ns now_ns = dp_time_now();

	free_received(self);
	if (now_ns >= self->next_tick_ns) {
		dp_port_tick(self->port, now_ns);
		if (dp_port_state(self->port) == DP_PORT_REMOVED ||
		    dp_port_needs_new_process(self->port))
			return -1;
		self->next_tick_ns = now_ns + DP_PORT_TICK_NS;
	}
	self->received_count = dp_port_rx(self->port, 0, self->received, (unsigned)max);
	for (unsigned i = 0; i < self->received_count; i++) {
		const struct dp_rx *rx = &self->received[i];

		ret_datagrams[i] = (struct quorate_datagram){
			.data = rx->bytes.data,
			.size_bytes = (uint32_t)rx->bytes.size_bytes,
			.port = rx->from.udp,
		};
		memcpy(ret_datagrams[i].ip, rx->from.ip.bytes, sizeof(ret_datagrams[i].ip));
	}
	return (int)self->received_count;
}

const struct quorate_transport *quorate_dpdk_transport(const struct quorate_dpdk *dpdk)
{
	return &dpdk->transport;
}

/* ---- opening and closing ---- */

static enum qr_error read_network(const struct quorate_dpdk_options *options,
				  struct dp_ether_config *ether,
				  const struct dp_port_problem *problem)
{
	if (!qr_ip_read(options->address, &ether->ip) || qr_ip_is_none(ether->ip))
		return dp_port_fail(problem, QR_CONFIG, "address: expected an IP address alone");
	if (options->prefix_bits > (qr_ip_is_v4(ether->ip) ? 32 : 128)) {
		return dp_port_fail(problem, QR_CONFIG,
				    "prefix_bits: expected at most 32 for IPv4, or 128 for IPv6");
	}
	if (options->vlan >= RTE_ETHER_MAX_VLAN_ID)
		return dp_port_fail(problem, QR_CONFIG, "vlan: expected a number below 4095");
	ether->prefix_bits = (uint8_t)options->prefix_bits;
	ether->vlan = (uint16_t)options->vlan;
	if (options->gateway == NULL)
		return QR_OK;
	if (options->prefix_bits == 0 || !qr_ip_read(options->gateway, &ether->gateway) ||
	    (!qr_ip_shares_prefix(ether->gateway, ether->ip, ether->prefix_bits) &&
	     (qr_ip_is_v4(ether->ip) || !qr_ip_is_link_local(ether->gateway)))) {
		return dp_port_fail(problem, QR_CONFIG,
				    "gateway: give the address a prefix, and name a router inside "
				    "that network");
	}
	return QR_OK;
}

/** Plug the device in, and find the size of its datagrams. */
static enum qr_error open_device(struct quorate_dpdk *self, const char *link, const char *device,
				 const struct dp_port_problem *problem)
{
	struct dp_vdev_config vdev = {
		.kind = DP_VDEV_PCI, .cores = 1, .is_ipv6 = !self->is_v4, .device = device};
	bool is_plugged = strcmp(link, "ethdev") == 0;

	if (strcmp(link, "af_xdp") == 0) {
		vdev.kind = DP_VDEV_AF_XDP;
	} else if (strcmp(link, "af_packet") == 0) {
		vdev.kind = DP_VDEV_AF_PACKET;
	} else if (strcmp(link, "pci") != 0 && !is_plugged) {
		return dp_port_fail(problem, QR_CONFIG,
				    "link: expected pci, af_xdp, af_packet or ethdev");
	}
	/* Nodes take no jumbo frames from clients. */
	vdev.datagram_max =
		(uint32_t)qr_earlier(dp_vdev_datagram_max(vdev.kind, device, vdev.is_ipv6),
				     dp_vdev_datagram_max(DP_VDEV_PCI, NULL, vdev.is_ipv6));
	if (vdev.datagram_max < WIRE_DATAGRAM_MIN) {
		return dp_port_fail(problem, QR_UNSUPPORTED, "raise the MTU of %s by at least %u",
				    device, WIRE_DATAGRAM_MIN - vdev.datagram_max);
	}
	self->transport.datagram_bytes = vdev.datagram_max;
	self->is_xdp = vdev.kind == DP_VDEV_AF_XDP;
	return is_plugged ? QR_OK
			  : dp_vdev_open(&vdev, &self->vdev, problem->text, problem->size_bytes);
}

static enum qr_error take_pool(struct quorate_dpdk *self, uint16_t port_id,
			       const struct dp_port_problem *problem)
{
	if (!self->is_xdp && port_pools[port_id] == NULL) {
		port_pools[port_id] = dp_pool_create(
			BUFFERS, dp_vdev_datagram_max(DP_VDEV_PCI, NULL, false), SOCKET_ID_ANY);
	}
	self->pool = self->is_xdp ? dp_pool_create_paged(BUFFERS) : port_pools[port_id];
	if (self->pool != NULL)
		return QR_OK;
	if (dp_plugin_is_missing(DP_PLUGIN_MEMPOOL_RING, problem->text, problem->size_bytes))
		return QR_UNSUPPORTED;
	return dp_port_fail(problem, QR_NO_MEMORY, "no packet buffers: give DPDK more memory");
}

/** A second attempt to start a running device would fail, and stop it for its first user too. */
static enum qr_error claim_device(struct quorate_dpdk *self, const char *device,
				  const struct dp_port_problem *problem)
{
	struct rte_eth_dev_owner owner = {.name = "libquorate-dpdk"};
	uint16_t port_id;

	if (!dp_vdev_find(self->vdev != NULL ? dp_vdev_device(self->vdev) : device, &port_id)) {
		return dp_port_fail(problem, QR_NOT_FOUND,
				    "DPDK has no port %s: add it with --vdev", device);
	}
	if (rte_eth_dev_owner_new(&owner.id) != 0 || rte_eth_dev_owner_set(port_id, &owner) != 0) {
		return dp_port_fail(problem, QR_LOCKED, "device %s is in use: choose another",
				    device);
	}
	self->owner = owner.id;
	return take_pool(self, port_id, problem);
}

static enum qr_error open_port(struct quorate_dpdk *self,
			       const struct quorate_dpdk_options *options,
			       const struct dp_port_problem *problem)
{
	struct dp_ether_config ether = {.device = options->device};
	enum qr_error error = read_network(options, &ether, problem);

	if (error != QR_OK)
		return error;
	self->is_v4 = qr_ip_is_v4(ether.ip);
	error = open_device(self, options->link != NULL ? options->link : "pci", options->device,
			    problem);
	if (error == QR_OK)
		error = claim_device(self, options->device, problem);
	if (error != QR_OK)
		return error;
	ether.vdev = self->vdev;
	ether.common = (struct dp_port_common){
		.cores = 1,
		.udp_base = (uint16_t)(DYNAMIC_PORT_FIRST + rte_rand_max(DYNAMIC_PORTS)),
		.pool = self->pool,
		.datagram_max = self->transport.datagram_bytes,
	};
	ether.udp_clients = ether.common.udp_base; /* so that the port reassembles fragments */
	return dp_ether_open(&ether, &self->port, problem->text, problem->size_bytes);
}

int quorate_dpdk_open(const struct quorate_dpdk_options *options, struct quorate_dpdk **ret_dpdk,
		      char *ret_reason, size_t reason_bytes)
{
	const struct dp_port_problem problem = {ret_reason, reason_bytes};
	struct quorate_dpdk *self;
	enum qr_error error;

	if (options->size < sizeof(*options) || options->device == NULL || options->address == NULL)
		return (int)dp_port_fail(&problem, QR_CONFIG, "set size, device and address");
	if (rte_lcore_count() == 0)
		return (int)dp_port_fail(&problem, QR_CONFIG, "call rte_eal_init first");
	self = calloc(1, sizeof(*self));
	if (self == NULL)
		return (int)dp_port_fail(&problem, QR_NO_MEMORY, "out of memory");
	self->transport = (struct quorate_transport){.size = sizeof(self->transport),
						     .user = self,
						     .send = send_burst,
						     .receive = receive_burst};
	error = open_port(self, options, &problem);
	if (error != QR_OK) {
		quorate_dpdk_close(self);
		return (int)error;
	}
	*ret_dpdk = self;
	return QUORATE_OK;
}

void quorate_dpdk_close(struct quorate_dpdk *dpdk)
{
	if (dpdk == NULL)
		return;
	free_received(dpdk);
	dp_port_close(dpdk->port);
	if (dpdk->owner != RTE_ETH_DEV_NO_OWNER)
		(void)rte_eth_dev_owner_delete(dpdk->owner);
	dp_vdev_close(dpdk->vdev);
	if (dpdk->is_xdp)
		rte_mempool_free(dpdk->pool);
	free(dpdk);
}

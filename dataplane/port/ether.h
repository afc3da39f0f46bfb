/* The Ethernet port as ether.c (bursts, answers) and ether_open.c (opening, closing) see it. */
#ifndef DP_PORT_ETHER_H
#define DP_PORT_ETHER_H

#include "dataplane/packet/fragments.h"
#include "dataplane/packet/frame.h"
#include "dataplane/packet/narrow.h"
#include "dataplane/packet/neighbour.h"
#include "dataplane/port/internal.h"
#include "dataplane/port/memif.h"

#include <rte_ethdev.h>
#include <rte_flow.h>
#include <rte_ring.h>
#include <rte_spinlock.h>

struct ether_core {
	uint32_t gate_seen;	/* the last closed gate that this core knows of */
	bool is_gone;		/* it has met the closed gate since it last took that hint */
	uint32_t packet_id;	/* of the last packet that may travel in parts */
	rte_spinlock_t tx_lock; /* of the TX queue of this number; taken only when cores share it */
} __rte_cache_aligned;

struct ether_port {
	struct dp_port port;
	uint16_t port_id;
	uint16_t tx_queues;
	bool is_started;
	bool is_checksum_offloaded;
	struct dp_memif *memif; /* or NULL */
	/* Odd: closed, no bursts. Grows with every change; the owner of queue 0 writes it. */
	uint32_t gate;
	struct dp_frame_local local;
	struct dp_neighbours neighbours;
	struct dp_narrow narrow;
	/* ARP, NDP and ICMP that arrived elsewhere than on queue 0. */
	struct rte_ring *strays;
	/* One a queue, or none. */
	struct dp_fragments *fragments[DP_PORT_CORES_MAX];
	int group_fd; /* keeps the device in our multicast group, or -1 */
	qr_ns now_ns; /* at the last tick; the owner of queue 0 writes it, all read it */
	/* Of the owner of queue 0. */
	uint32_t neighbour_tokens;
	uint32_t icmp_tokens;
	qr_ns tokens_at;
	qr_ns report_at; /* when to say again that we are in our multicast group */
	qr_ns report_pause_ns;
	uint16_t udp_clients; /* where clients will be served: dp_ether_config */
	/* Steering rules: one a queue for the peers' ports, one for the clients'. */
	struct rte_flow *flows[2 * DP_PORT_CORES_MAX];
	struct ether_core cores[DP_PORT_CORES_MAX];
	struct ether_clients *clients; /* or NULL */
};

/** The clients' port on the device of another: see dp_ether_serve. */
struct ether_clients {
	struct dp_port port;
	struct ether_port *device;
};

extern const struct dp_port_ops dp_ether_ops;
extern const struct dp_port_ops dp_ether_clients_ops;

void dp_ether_close(struct dp_port *port);

#endif

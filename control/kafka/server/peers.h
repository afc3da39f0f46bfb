/*
 * The gateways' addresses, and the sockets with which the first loop probes the other gateways.
 */
#ifndef CTL_KAFKA_SERVER_PEERS_H
#define CTL_KAFKA_SERVER_PEERS_H

#include "consensus/base/address.h"
#include "dataplane/config/config.h"

struct kafka_gateway;

/** A descriptor in the event loop. It is the first member of its owner. */
struct kafka_watch {
	int fd; /* -1: closed */
	uint32_t events;
	bool is_added;
	void (*on_event)(struct kafka_gateway *gateway, struct kafka_watch *watch, uint32_t events);
};

struct kafka_peer {
	struct kafka_watch watch;
	const struct dp_node_config *node;
	char host[DP_CONFIG_DIRECTORY_MAX]; /* for clients */
	uint16_t port;
};

struct kafka_peers {
	struct kafka_peer all[DP_CONFIG_NODES_MAX];
	uint32_t count;
	_Atomic qr_nodes alive; /* the first loop publishes its view here for the other loops */
};

/** Errors, already printed: QR_CONFIG. */
QR_MUST_USE enum qr_error kafka_peers_init(struct kafka_gateway *gateway, qr_node self);
void kafka_peers_fini(struct kafka_peers *peers);
void kafka_peers_tick(struct kafka_gateway *gateway);

#endif

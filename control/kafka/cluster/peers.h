/*
 * The gateways of the cluster, which Kafka's clients know as brokers. Each gateway probes the
 * others, so that it sends clients only to those that answer.
 */
#ifndef CTL_KAFKA_CLUSTER_PEERS_H
#define CTL_KAFKA_CLUSTER_PEERS_H

#include "consensus/base/address.h"
#include "consensus/base/codec.h"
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
	bool has_answered; /* on this connection */
	qr_ns probed_ns;
	qr_ns heard_ns;
};

struct kafka_peers {
	struct kafka_peer all[DP_CONFIG_NODES_MAX];
	uint32_t count;
	qr_node self;
	_Atomic qr_nodes alive; /* the other loops copy it from the first */
	qr_ns changed_ns;	/* when `alive` last changed */
};

/** Errors, already printed: QR_CONFIG. */
QR_MUST_USE enum qr_error kafka_peers_init(struct kafka_gateway *gateway, qr_node self);
void kafka_peers_fini(struct kafka_peers *peers);
void kafka_peers_tick(struct kafka_gateway *gateway);
/** Choose one of the living gateways among `preferred`, or else among all, by a key. */
const struct kafka_peer *kafka_peers_choose(const struct kafka_peers *peers, qr_nodes preferred,
					    struct qr_span key);

#endif

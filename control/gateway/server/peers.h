/*
 * The gateways' addresses, and the sockets with which the first loop probes the other gateways.
 */
#ifndef CTL_KAFKA_SERVER_PEERS_H
#define CTL_KAFKA_SERVER_PEERS_H

#include "control/gateway/server/greeting.h"

#include "consensus/base/address.h"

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
	struct kafka_address address;
	struct wire_address hint; /* where the gateway's own probes say that it listens */
	struct wire_address dialed;
	bool tries_hint;
	bool is_reported; /* the operator has been told that the peer sends no greeting */
	struct kafka_buffer input;
};

/** The other loops use the first loop's, through the functions below. */
struct kafka_peers {
	struct kafka_peer all[QR_NODE_MAX + 1]; /* by node */
	struct seal_keyring ring;		/* empty unless the gateway is secured */
	qr_ns ring_ns;				/* when the key file is read again */
	_Atomic uint64_t
		step_count; /* of the first loop's brokers, as far as this loop has copied */
};

/** Errors, already printed: QR_CONFIG, QR_IO. */
QR_MUST_USE enum qr_error kafka_peers_init(struct kafka_gateway *gateway, qr_node self);
void kafka_peers_fini(struct kafka_peers *peers);
void kafka_peers_tick(struct kafka_gateway *gateway);
/** The first loop calls this in each turn of a clean stop. */
void kafka_peers_stop(struct kafka_gateway *gateway);
/** Bring this loop's copy of the first loop's `brokers` up to date. */
void kafka_peers_follow(struct kafka_gateway *gateway);
/** The address of a broker that is alive or known, with its texts in the pool. */
struct kafka_metadata_broker kafka_peers_find(const struct kafka_gateway *gateway, qr_node node,
					      struct kafka_pool *pool);
/** Tell the other gateways whether this one has groups that their homes lack. */
void kafka_peers_carry(struct kafka_gateway *gateway, bool is_carrying);
/** Answer a client's id that is a greeting or CTL_GATEWAY_CENSUS. Returns null for other ids. */
struct qr_span kafka_peers_greet(struct kafka_gateway *gateway, struct qr_span client,
				 struct kafka_pool *pool);
/** The brokers in a rack, alive or not. */
qr_nodes kafka_peers_in_rack(const struct kafka_gateway *gateway, struct qr_span rack);

#endif

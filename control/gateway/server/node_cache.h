/*
 * Maps the read caches of the gateway's own node, so that prefetches can borrow records there
 * (consensus/wire/loan.h). Without a mapping, records come in datagrams.
 */
#ifndef CTL_KAFKA_SERVER_NODE_CACHE_H
#define CTL_KAFKA_SERVER_NODE_CACHE_H

#include "control/gateway/server/peers.h"

/** One for each loop; all zeros at first. */
struct kafka_node_cache {
	struct kafka_watch question; /* to the node; only the first loop asks */
	bool is_asking;
	qr_ns ask_ns;		       /* when the next question is due */
	struct kafka_mapping *mapping; /* NULL: none */
};

/** Follow the node's restarts. Never blocks. */
void kafka_node_cache_tick(struct kafka_gateway *gateway);
void kafka_node_cache_fini(struct kafka_gateway *gateway);

#endif

/*
 * What a gateway says of itself in a probe, and in the answer to one.
 * Byte table: docs/formats/gateways.md.
 */
#ifndef CTL_KAFKA_SERVER_GREETING_H
#define CTL_KAFKA_SERVER_GREETING_H

#include "control/shared/kafka/coordinator/brokers.h"

#include "consensus/seal/keyring.h"
#include "dataplane/config/config.h"

#define KAFKA_GREETING_BYTES 327u

struct kafka_address {
	struct wire_address listener;	    /* for probes */
	char host[DP_CONFIG_DIRECTORY_MAX]; /* for clients, with `port` */
	uint16_t port;			    /* 0: the node has no known gateway */
	char rack[WIRE_NAME_MAX + 1];
};

struct kafka_greeting {
	uint64_t cluster;
	qr_node node;
	struct kafka_address address;
	struct kafka_broker_state state;
	bool is_authentic; /* the reader has no keys, or one of its keys has signed the address */
};

void kafka_greeting_write(const struct kafka_greeting *greeting, const struct seal_keyring *ring,
			  uint8_t ret_bytes[KAFKA_GREETING_BYTES]);
/** Returns false if the bytes do not begin with a greeting. */
bool kafka_greeting_read(struct qr_span bytes, const struct seal_keyring *ring,
			 struct kafka_greeting *ret_greeting);
/** Find the greeting in a response to a probe. Returns false until the response is complete. */
bool kafka_greeting_find(struct qr_span response, struct qr_span *ret_bytes);

#endif

/*
 * Channels and the nodes at their other end, without a network: each node makes channels as a real
 * one does, and sends back the number that it gets. What travels lies in a list, from which a test
 * delivers, drops, doubles or damages it.
 */
#ifndef QR_TESTS_UNIT_CLIENT_ECHO_H
#define QR_TESTS_UNIT_CLIENT_ECHO_H

#include "consensus/base/prng.h"
#include "dataplane/client/protocol/channels.h"
#include "dataplane/transport/replay.h"

#define ECHO_NODES 3
#define ECHO_CLUSTER 0xc1u
#define ECHO_INCARNATION 77u
#define ECHO_CHANNELS 4 /* of a node; the oldest makes room */
#define ECHO_PACKETS 256
#define ECHO_MS 1000000ull

struct echo_packet {
	qr_node node;
	bool to_client;
	size_t size_bytes;
	uint8_t data[WIRE_DATAGRAM_MIN];
};

struct echo_channel {
	struct seal_guest guest;
	struct seal_flow in;
	struct seal_flow out;
	struct dp_replay replay;
	uint64_t counter;
};

struct echo_node {
	bool lacks_key;
	bool takes_open;
	enum seal_refusal refuses; /* all that is sealed */
	uint32_t made;
	struct echo_channel channels[ECHO_CHANNELS];
};

struct echo {
	struct dp_channels *channels; /* they allow nothing in the open, and have a pass */
	qr_ns now_ns;
	struct qr_prng prng;
	struct seal_keyring ring;
	struct echo_node nodes[ECHO_NODES + 1];
	uint32_t count;
	struct echo_packet packets[ECHO_PACKETS]; /* the oldest first; more are lost */

	unsigned hellos;
	unsigned sent_open;
	unsigned echoes;
	uint64_t echoed; /* last */
};

struct echo *echo_create(uint64_t seed, uint32_t places);
void echo_destroy(struct echo *echo);
void echo_renew(struct echo *echo, uint32_t life_ms);

/** The client sends a number, and all that is due. */
void echo_send(struct echo *echo, qr_node node, uint64_t number);
/** The client sends what is due. */
void echo_flush(struct echo *echo);
struct echo_packet echo_take(struct echo *echo, uint32_t at);
/** To whom it goes. @return of one to the client, what dp_channels_open said. */
enum qr_error echo_deliver(struct echo *echo, const struct echo_packet *packet);
/** Deliver and flush until nothing travels; no time passes. */
void echo_settle(struct echo *echo);
/** What a node, or anybody who has seen `packet`, answers to refuse it. */
struct echo_packet echo_refusal(const struct echo_packet *packet, enum seal_refusal why);

#endif

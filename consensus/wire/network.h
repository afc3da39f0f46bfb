/*
 * The state of the network between nodes, and the messages that test it. A client sends PATH to a
 * core, which then sends one PROBE to the same core of a peer. Byte tables: docs/formats/wire.md.
 */
#ifndef QR_WIRE_NETWORK_H
#define QR_WIRE_NETWORK_H

#include "consensus/base/ip.h"
#include "consensus/wire/wire.h"

/** A core's connection to its peers. A node has the highest state of its cores. */
enum wire_network {
	WIRE_NETWORK_UP,
	WIRE_NETWORK_DEGRADED,
	WIRE_NETWORK_CUT_OFF, /* in this state and all later ones, the core reaches no peer */
	WIRE_NETWORK_DEAF,
	WIRE_NETWORK_MUTE,
	WIRE_NETWORK_NO_LINK,
	WIRE_NETWORK_RESETTING,
	WIRE_NETWORK_REMOVED,
	WIRE_NETWORK_STATES
};

extern const char *const wire_network_names[WIRE_NETWORK_STATES + 1]; /* ends with NULL */
/** What each state means, as the words that follow "node N". */
extern const char *const wire_network_texts[WIRE_NETWORK_STATES];

/** A node's card. All fields are zero if the node has none. */
struct wire_card {
	uint8_t state; /* enum wire_network, as far as the device knows it */
	uint8_t queues;
	uint8_t prefix_bits;
	uint16_t vlan;
	uint16_t peer_port;
	struct qr_ip ip;
	struct qr_ip gateway;
	qr_nodes resolved;    /* the peers whose next hop has a known Ethernet address */
	uint64_t handed_over; /* datagrams for other cores that came on this core's queue */
};

#define WIRE_PROBE_MIN 128u   /* bytes of the smallest datagram with a PROBE, */
#define WIRE_PATH_BYTES 1024u /* and of the padded body of a PATH */

struct wire_probe {
	uint64_t series;
	qr_ns sent_ns; /* an echo repeats it */
	uint16_t datagram_bytes;
	bool is_echo;
};

struct wire_path {
	uint64_t request;
	uint64_t series; /* a random name, under which both nodes count the probes */
	qr_node peer;
	uint16_t number;	 /* of the probe to send, from 0 */
	uint16_t datagram_bytes; /* of that probe; 0: only report */
};

/** What one core knows of a series of probes between itself and one peer. */
struct wire_series {
	uint16_t sent;
	uint16_t echoed;
	uint16_t received;
	uint16_t largest_bytes; /* of those received */
	qr_ns round_trips_ns;	/* the sum for those echoed */
	qr_ns slowest_ns;
};

struct wire_path_reply {
	uint64_t request;
	struct wire_series series;
	uint16_t datagram_max; /* towards the peer; 0: the node has no such peer */
	bool is_closed;	       /* an operator has closed the link */
	qr_ns election_timeout_ns;
	struct qr_ip peer_ip; /* of the peer's card, as this node knows it */
	struct wire_card card;
};

/** The probe must be the only message of its datagram. */
void wire_put_probe(struct qr_writer *writer, const struct wire_probe *probe);
void wire_put_path(struct qr_writer *writer, const struct wire_path *path);
void wire_put_path_reply(struct qr_writer *writer, const struct wire_path_reply *reply);
/* Errors of these three: QR_MALFORMED, which leaves the output undefined. */
QR_MUST_USE enum qr_error wire_get_probe(const struct wire_message *message,
					 struct wire_probe *probe);
QR_MUST_USE enum qr_error wire_get_path(const struct wire_message *message, struct wire_path *path);
QR_MUST_USE enum qr_error wire_get_path_reply(const struct wire_message *message,
					      struct wire_path_reply *reply);

#endif

/*
 * One gateway's view of all gateways, which Kafka's clients know as brokers: which are alive, and
 * which to name as a leader or coordinator. It is pure; server/peers.c has the sockets.
 */
#ifndef CTL_KAFKA_COORDINATOR_BROKERS_H
#define CTL_KAFKA_COORDINATOR_BROKERS_H

#include "control/kafka/protocol/messages.h"

enum kafka_probe_event {
	KAFKA_PROBE_TICK,      /* time has passed */
	KAFKA_PROBE_NO_SOCKET, /* connecting failed for a local reason */
	KAFKA_PROBE_CONNECTED,
	KAFKA_PROBE_ANSWERED,
	KAFKA_PROBE_LOST, /* the connection was refused, or has ended */
};

/** What the caller must do. CONNECT replaces the old connection, if there is one. */
enum kafka_probe_effect { KAFKA_DO_NOTHING, KAFKA_DO_CONNECT, KAFKA_DO_SEND, KAFKA_DO_CLOSE };

struct kafka_probe {
	enum { KAFKA_CLOSED, KAFKA_CONNECTING, KAFKA_CONNECTED, KAFKA_ANSWERING } state;
	qr_ns probed_ns;
	qr_ns heard_ns;
};

/** Set the first three members, and zero the others. A broker is alive until a probe fails. */
struct kafka_brokers {
	qr_node self;
	qr_nodes alive;	   /* includes `self` */
	qr_ns changed_ns;  /* when `alive` last changed */
	uint64_t version;  /* counts those changes */
	qr_nodes legacy;   /* the live brokers that have answered as gateways of 0.3.0 */
	qr_nodes unheard;  /* the brokers that count as alive, but have not answered a probe yet */
	bool is_withdrawn; /* this gateway is cut off or stopping, and sends clients elsewhere */
	bool is_stopping;  /* the process ends as soon as its clients have moved */
	struct kafka_probe probes[QR_NODE_MAX + 1];
};

/** Take an event of the connection to another broker. */
enum kafka_probe_effect kafka_brokers_step(struct kafka_brokers *brokers, qr_node node,
					   enum kafka_probe_event event, qr_ns now_ns);
/** The coordinator of a group or transactional id. */
qr_node kafka_brokers_coordinator(const struct kafka_brokers *brokers, struct qr_span key);
/** The live broker beside a partition's leader (0: unknown), else beside a replica, else any. */
qr_node kafka_brokers_leader(const struct kafka_brokers *brokers, qr_group partition,
			     qr_node leader, qr_nodes replicas);

#endif

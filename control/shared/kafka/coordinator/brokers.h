/*
 * One gateway's view of all gateways, which Kafka's clients know as brokers: which are alive, and
 * which to name as a leader or coordinator. It is pure; server/peers.c has the sockets.
 */
#ifndef CTL_KAFKA_COORDINATOR_BROKERS_H
#define CTL_KAFKA_COORDINATOR_BROKERS_H

#include "control/shared/kafka/protocol/messages.h"

enum kafka_probe_event {
	KAFKA_PROBE_TICK,      /* time has passed */
	KAFKA_PROBE_NO_SOCKET, /* connecting failed for a local reason */
	KAFKA_PROBE_CONNECTED,
	KAFKA_PROBE_ANSWERED,
	KAFKA_PROBE_LOST,    /* the connection has failed or ended */
	KAFKA_PROBE_REFUSED, /* the machine says that nothing listens there */
};

/** What the caller must do. CONNECT replaces the old connection, if there is one. */
enum kafka_probe_effect { KAFKA_DO_NOTHING, KAFKA_DO_CONNECT, KAFKA_DO_SEND, KAFKA_DO_CLOSE };

/** What a broker says of itself in its answer to a probe. */
struct kafka_broker_state {
	qr_nodes heard;	  /* the nodes that answer the broker */
	bool is_leaving;  /* clients should not be sent to the broker */
	bool is_carrying; /* the broker has groups that it served without their homes */
};

struct kafka_probe {
	enum { KAFKA_CLOSED, KAFKA_CONNECTING, KAFKA_CONNECTED, KAFKA_ANSWERING } state;
	uint32_t miss_count;   /* periods without an answer */
	uint32_t better_count; /* answers in a row in which the broker reached more nodes */
	bool has_answered;     /* ever: a broker that merely starts later has not returned */
	qr_ns probed_ns;
	qr_ns backoff_end_ns; /* by then, clients that the broker refused have tried again */
	struct kafka_broker_state said; /* the caller sets it before KAFKA_PROBE_ANSWERED */
};

/** A broker of the configuration is alive until a probe fails. */
struct kafka_brokers {
	qr_node self;
	qr_nodes alive;	  /* the brokers to send clients to; `self` if there is no other */
	qr_ns changed_ns; /* when `alive` last changed */
	uint64_t version; /* counts those changes */
	qr_nodes known;	  /* all other brokers; the next three sets are parts of this one */
	qr_nodes answering;
	qr_nodes refusing;
	qr_nodes unheard;  /* the brokers that count as alive, but have not answered a probe yet */
	qr_nodes nodes;	   /* of the cluster; the caller keeps this set and the next two current */
	qr_nodes heard;	   /* the nodes that answer this gateway */
	qr_nodes silent;   /* the nodes that have had their time, and do not answer */
	bool is_in_doubt;  /* brokers that this gateway cannot reach may know the cluster better */
	bool is_withdrawn; /* this gateway is cut off or stopping, and sends clients elsewhere */
	bool is_stopping;  /* the process ends as soon as its clients have moved */
	bool refuses_records; /* withdrawn even from the partitions whose leaders it reaches */
	bool is_carrying;     /* the caller keeps this current */
	qr_nodes fallback; /* just after a cut: the silent brokers, which clients may still reach */
	qr_ns served_ns;   /* when the gateway was last not withdrawn */
	qr_ns started_ns;
	qr_ns stopping_ns;
	struct kafka_probe probes[QR_NODE_MAX + 1];
};

/** @param configured  the nodes that have a gateway, with `self`. */
void kafka_brokers_init(struct kafka_brokers *brokers, qr_node self, qr_nodes configured,
			qr_ns now_ns);
/** True for a moment after the start, while the first answers of nodes and brokers are due. */
bool kafka_brokers_is_starting(const struct kafka_brokers *brokers, qr_ns now_ns);
/** Begin a clean stop. The gateway withdraws when the others have had time to hear of that. */
void kafka_brokers_stop(struct kafka_brokers *brokers, qr_ns now_ns);
/** True if a stopping gateway may end. `is_busy` says that requests are under way. */
bool kafka_brokers_may_end(const struct kafka_brokers *brokers, bool is_busy, qr_ns now_ns);
struct kafka_broker_state kafka_brokers_state(const struct kafka_brokers *brokers);
/** The other live brokers that reach any of these nodes. */
qr_nodes kafka_brokers_reaching(const struct kafka_brokers *brokers, qr_nodes nodes);
/** The live brokers, without those that have just returned. The result may be empty. */
qr_nodes kafka_brokers_settled(const struct kafka_brokers *brokers, qr_ns now_ns);
/** Take an event of the connection to another broker. */
enum kafka_probe_effect kafka_brokers_step(struct kafka_brokers *brokers, qr_node node,
					   enum kafka_probe_event event, qr_ns now_ns);
/** Forget the dead gateways of removed nodes. Returns the nodes whose sockets to close. */
qr_nodes kafka_brokers_prune(struct kafka_brokers *brokers);

/** The coordinator of a group or transactional id. */
qr_node kafka_brokers_coordinator(const struct kafka_brokers *brokers, struct qr_span key);
/** The live broker beside the leader (0: unknown), else a fallback, one by a replica, or any. */
qr_node kafka_brokers_leader(const struct kafka_brokers *brokers, qr_group partition,
			     qr_node leader, qr_nodes replicas);

#endif

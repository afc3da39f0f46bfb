/*
 * The contract between a node and its consensus engine: events in, effects out, and a status that
 * the node can only read. Code outside consensus/ knows nothing else about the engine.
 *
 * A step reads no clock (the event carries the time), draws no randomness (a tick carries some),
 * allocates nothing and performs no I/O. It sees an entry as (index, term, kind), never its
 * payload, so its cost is per batch. Each message names what must be durable before it may leave.
 *
 * Threads: a replica belongs to one replication core.
 */
#ifndef QR_CONTRACT_REPLICA_H
#define QR_CONTRACT_REPLICA_H

#include "consensus/base/arena.h"
#include "consensus/base/terms.h"
#include "consensus/contract/step.h"

struct qr_replica;

enum qr_role { QR_ROLE_FOLLOWER, QR_ROLE_PRE_CANDIDATE, QR_ROLE_CANDIDATE, QR_ROLE_LEADER };

/** The order in which a group's voters stand for election. All zeros: a random order. */
struct qr_election_order {
	qr_nodes higher;   /* nodes with a higher priority, which stand before this one */
	qr_nodes equal;	   /* nodes with the same priority, this one included */
	uint32_t rotation; /* the same on all nodes; selects the first among equal voters */
	qr_ns lag_ns;	   /* how much later than usual the first voter may create the group */
};

struct qr_replica_parameters {
	qr_node self;
	qr_nodes absent;	   /* These nodes are down, and get no head start in a new group. */
	qr_ns election_timeout_ns; /* a follower waits 1 to 2 times this long */
	qr_ns heartbeat_interval_ns; /* at most a third of the election timeout */
	uint8_t priority;	     /* 0..100: lower waits longer, by up to one election timeout */
	struct qr_election_order order;
	/* The nodes that an empty replica asks whether it has lost data, before it takes part.
	 * None: the replica is known to be new. */
	qr_nodes witnesses;
	qr_nodes bystanders; /* It also asks these nodes, which may know that the log has moved, */
	qr_ns bystander_ns;  /* and waits this long for them. */
	struct qr_past past; /* what its own node knows */
	bool vouched;	     /* an operator says that the cluster is new */
	bool lazy;	     /* entries are acknowledged before they are durable; votes never are */
};

/** What recovery found in the log and the slots. */
struct qr_recovered {
	struct qr_membership membership; /* the latest that the log holds */
	struct qr_membership previous;	 /* the one before; the same if there is none */
	struct qr_hard_state state;
	qr_index last;	 /* every entry up to here is durable and verified */
	qr_index commit; /* a lower bound; 0 is always right */
};

/** A replica's state after its latest step. All zeros until the replica starts. */
struct qr_replica_status {
	enum qr_role role;
	qr_node leader;	     /* 0: unknown */
	qr_node source;	     /* whose log it copies: the leader's, or one that it adopts */
	bool supplies;	     /* it does not lead, but sends its log to a candidate that adopts it */
	qr_node transfer_to; /* the leader is handing over to this node; 0: it is not */
	bool failed;	     /* the store is poisoned: the replica is silent until it restarts */
	bool amnesia;	     /* the replica has lost its hard state, and counts in no quorum yet */
	bool in_doubt; /* recovery has cut off entries that the replica may have acknowledged */
	qr_term term;
	qr_index last;
	qr_index matched; /* entries up to here are known to be the source's too */
	qr_index durable;
	qr_index commit;
	qr_index term_start;	/* the index of this leader's no-op */
	qr_index floor;		/* the log begins after this entry */
	uint64_t generation;	/* of the log: see struct qr_position */
	uint32_t pending_reads; /* linearizable reads that wait for their round */
	qr_index configuration_index;
	struct qr_configuration configuration; /* in force, whether committed or not */
};

/** A leader's view of one follower. All zeros if the node does not follow this replica. */
struct qr_follower {
	bool is_member;
	bool is_replicating; /* the leader has found where the logs match */
	bool amnesia;
	qr_index match;	  /* durable at the follower */
	qr_index offered; /* the base of the snapshot that the leader has offered; 0: none */
	qr_ns heard_ns;
};

/** What a replica that started with nothing has learned about its past. */
struct qr_origin {
	bool is_founding; /* the replica is still asking whether it is new */
	bool is_new;	  /* all founders started with nothing at all */
	bool has_lost;	  /* the replica has lost its hard state, now or earlier */
	qr_nodes awaits;  /* while founding: the nodes whose answers are missing */
	qr_nodes unheard; /* with amnesia: the voters that have not told their term */
	/* In doubt: the voters that have not shown their logs. A sole voter names itself. */
	qr_nodes doubt_awaits;
};

/** Returns NULL while the arena measures. */
struct qr_replica *qr_replica_create(struct qr_arena *arena);
/** Return to the state after qr_replica_create. */
void qr_replica_clear(struct qr_replica *replica);
/** The status stays at this address, and is always current. */
const struct qr_replica_status *qr_replica_status(const struct qr_replica *replica);

/**
 * Start as a follower, in generation 1; recovered->state counts as durable. The replica grants no
 * vote for one election timeout, since it may have heard a leader just before it stopped.
 * @param terms  of entries 1..recovered->last.
 */
void qr_replica_start(struct qr_replica *replica, const struct qr_replica_parameters *parameters,
		      const struct qr_recovered *recovered, const struct qr_terms *terms,
		      qr_ns now_ns);

/**
 * Take one event, in bounded time. The caller carries out all effects before the next step.
 *
 * PROPOSE needs qr_replica_can_propose, except for a leader's first entry, which is its no-op. A
 * configuration needs qr_replica_can_change, and comes from qr_configuration_towards,
 * _with_rules or _left. Other events are safe at any time. Time never moves back.
 */
void qr_replica_step(struct qr_replica *replica, const struct qr_event *event,
		     struct qr_effects *effects);

/**
 * The committed entries up to `index` have left the log, so a follower that lacks them is offered
 * the snapshot at `index`. A term of 0 says that there is no snapshot. A lower index is ignored.
 */
void qr_replica_set_floor(struct qr_replica *replica, qr_index index, qr_term term);

/**
 * Replace the election timeout, for the timers that start from now on.
 * @param disk_ns  is added to that timeout wherever the replica waits for a durable write.
 */
void qr_replica_set_timeouts(struct qr_replica *replica, qr_ns election_timeout_ns, qr_ns disk_ns);

/** True if the replica leads, and is not handing over. */
bool qr_replica_can_propose(const struct qr_replica *replica);
/** True if, in addition, its configuration and an entry of its own term are committed. */
bool qr_replica_can_change(const struct qr_replica *replica);
/** True if the replica leads, or has heard a leader within the election timeout (thesis §4.2.3). */
bool qr_replica_hears_a_leader(const struct qr_replica *replica, qr_ns now_ns);
/** When the next TICK has something to do. */
qr_ns qr_replica_next_deadline(const struct qr_replica *replica);
struct qr_follower qr_replica_follower(const struct qr_replica *replica, qr_node node);
struct qr_origin qr_replica_origin(const struct qr_replica *replica);

/**
 * Build the heartbeat, or the reply to one, that `peer` would send if nothing had changed. Stepping
 * with it is as safe as receiving a late duplicate.
 * @return false if `peer` is neither this replica's leader nor its follower.
 */
bool qr_replica_repeat(const struct qr_replica *replica, qr_node peer,
		       struct qr_message *ret_message);

#endif

/*
 * Raft: the engine behind consensus/contract/replica.h. Only consensus/ and the tests include this
 * header.
 *
 * References are to "In Search of an Understandable Consensus Algorithm (Extended Version)"
 * (Raft §n) and to Ongaro's thesis (thesis §n). Deviations: docs/internals/raft-deviations.md.
 */
#ifndef QR_RAFT_RAFT_H
#define QR_RAFT_RAFT_H

#include "consensus/contract/replica.h"
#include "consensus/paxos/paxos.h"

/*
 * PROBE: the leader looks for the place where the logs meet, one empty APPEND at a time.
 * REPLICATE: it was found; ranges are pipelined. A follower whose log cannot be compared, because
 * what it does not know to be committed is older than QR_TERM_RUNS_MAX elections or because it
 * lost what it had acknowledged and does not say so, stays in PROBE: that is where an operator sees
 * it.
 */
enum raft_progress_state { RAFT_PROBE, RAFT_REPLICATE };

/** The leader's view of one follower (figure 2: nextIndex, matchIndex). */
struct raft_progress {
	qr_node node;
	enum raft_progress_state state;
	qr_index next;	       /* PROBE: one above the probed; else the first not yet handed over */
	qr_index match;	       /* durable at the follower */
	uint64_t round;	       /* the newest confirmation round that it answered */
	qr_ns heard_ns;	       /* CheckQuorum (thesis §6.2) */
	qr_ns probed_ns;       /* a lost probe is repeated after a heartbeat interval */
	qr_ns moved_ns;	       /* match moved, or the empty pipe was filled */
	qr_index offered;      /* a snapshot; 0: none */
	bool amnesia;	       /* it has lost what it promised, and is not counted */
	bool has_readers;      /* which wait for commits, by its newest acknowledgement */
	qr_index notified;     /* the commit index that it was last told for their sake */
	uint64_t recall_round; /* of its newest RECALL: each loss has another */
};

/** A hint that the leader's process has ended (gone.c). */
struct raft_gone {
	qr_node leader; /* 0: there was none */
	qr_ns until_ns; /* it counts so long */
	qr_ns pause_ns; /* before the next attempt */
	uint64_t rank;	/* among equal logs the highest stands */
};

/** The recent answers to a replica in doubt (doubt.c). */
struct raft_survey {
	qr_ns ends_ns;
	qr_nodes answered;
	qr_nodes fenced;  /* can no longer help to commit a lost entry */
	qr_nodes damaged; /* may have lost acknowledged entries too */
	bool leader_cannot_tell;
	struct qr_log_end bound;	       /* the highest log of a voter */
	struct qr_log_end highest;	       /* the highest log of all */
	struct qr_configuration configuration; /* of `highest` */
};

struct raft_doubt {
	struct raft_survey survey;
	qr_nodes candidate; /* the last node that asked for a vote */
	qr_nodes awaits;    /* the voters that had not answered at the last tick */
	qr_nodes given_up;  /* the voters whose logs an operator has given up */
};

struct raft_read {
	uint64_t context;
	uint64_t round; /* the first round sent after it came */
	qr_index index;
};

/* One replica of a group. Only the functions below change it. */
struct raft_group {
	struct qr_replica_parameters parameters;
	qr_ns disk_ns; /* qr_replica_set_timeouts */

	/* Who counts, from the latest entry on that says so, committed or not (membership.c) */
	struct qr_configuration configuration;
	qr_index configuration_index;
	struct qr_membership previous;

	/* hard state, and how much of it is on stable media (role.c) */
	struct qr_hard_state state;
	uint64_t state_durable_generation;

	enum qr_role role;
	qr_node leader; /* 0: unknown */
	bool failed;	/* the store is poisoned: silent until restarted */
	qr_ns now_ns;
	uint64_t ignored; /* messages of strangers and such as no correct peer sends */

	/* the own log (log.c) */
	qr_index last;
	qr_index matched; /* of the leader of this term, or committed; a leader: last */
	qr_index shared;  /* a follower: what its leader has shown to have too, in this term */
	struct qr_position durable;
	uint64_t generation;
	/* The log begins behind `floor`: a leader has nothing to send up to there (Raft §7). A term
	 * of 0: nothing else either, for want of a snapshot. */
	qr_index floor;
	qr_term floor_term;
	qr_ns abstains_until_ns;
	qr_ns write_since_ns; /* while durable.index < last: when the store last made progress */
	qr_index commit;

	/* elections (vote.c, tick.c) */
	qr_ns lease_until_ns; /* vote requests are ignored until then (thesis §4.2.3, §6.2) */
	qr_ns election_at_ns;
	qr_ns armed_ns;	      /* the timeouts on which election_at_ns is based (timer.c) */
	qr_ns eager_since_ns; /* a new group's first voter stands often from this time, */
	qr_ns eager_until_ns; /* until this one */
	qr_ns ticked_ns;
	uint32_t random; /* of the newest tick */
	qr_nodes votes_granted;
	qr_nodes votes_rejected;
	struct raft_gone gone;
	struct paxos_acceptor acceptor;

	/* before it takes part (found.c) */
	bool founding;
	bool vouched;
	qr_ns founding_since_ns;
	qr_nodes holders; /* that any node has named; all of them must answer */
	qr_nodes readied; /* who is ready */
	qr_nodes settled; /* has nothing of this group and does not ask: only the group is new */
	bool is_new;	  /* so were all founders, and all that they have */

	/* amnesia (recall.c), and founding */
	uint64_t recall_round; /* what the answers must repeat; 0: nobody was asked yet */
	qr_ns recall_at_ns;    /* the others are asked again */
	qr_nodes recalled;     /* who has answered */
	qr_term recall_term;   /* of the latest entry that one of them had then */
	qr_index recall_index;
	qr_nodes also_lost; /* who has answered that it has no hard state either */
	struct raft_doubt doubt;
	qr_term led_term; /* the last term that this replica has led since its start */

	/* leader */
	qr_index term_start; /* its no-op; reads wait until that is committed */
	qr_ns heartbeat_at_ns;
	qr_ns quorum_check_at_ns; /* CheckQuorum judges from then on */
	uint64_t round;		  /* newest sent; a follower: newest heard in this term */
	qr_node transfer_to;
	qr_ns transfer_until_ns;
	uint32_t progress_count; /* 1 in an acceptor that supplies its log */
	uint32_t read_count;
	struct raft_progress progress[QR_MEMBERS_MAX];
	struct raft_read reads[QR_READS_MAX];

	struct paxos_proposer proposer;

	struct qr_terms terms; /* always knows that of `last`: log.c refuses to truncate further */
};

struct qr_replica {
	struct qr_replica_status status; /* a copy of some of `raft`, made after each change */
	struct raft_group raft;
};

/* The contract describes these functions, under the prefix qr_replica_. */
void raft_init(struct raft_group *group, const struct qr_replica_parameters *parameters,
	       const struct qr_recovered *recovered, const struct qr_term_run *runs,
	       uint32_t run_count, qr_ns now_ns);
void raft_step(struct raft_group *group, const struct qr_event *event, struct qr_effects *effects);
void raft_set_floor(struct raft_group *group, qr_index index, qr_term term);
bool raft_can_propose(const struct raft_group *group);
bool raft_can_change(const struct raft_group *group);
bool raft_hears_a_leader(const struct raft_group *group, qr_ns now_ns);
qr_ns raft_next_deadline(const struct raft_group *group);

/** The term of the entry at `index`; 0 for index 0, beyond last, or too old to be known. */
qr_term raft_term_at(const struct raft_group *group, qr_index index);

/**
 * Whom a replica waits for, because it has nothing and cannot tell whether it ever had anything: it
 * neither votes nor acknowledges. 0: it takes part, or waits for a leader only.
 */
qr_nodes raft_found_awaits(const struct raft_group *group);

/** The follower's progress on a leader, else NULL. */
const struct raft_progress *raft_progress_of(const struct raft_group *group, qr_node node);

const char *raft_role_name(enum qr_role role);

/** State invariants of one group; asserts. Called after every step by tests and the simulator. */
void raft_invariants_check(const struct raft_group *group);
/** Step-to-step invariants: terms, commit and durable never move back, a leader only appends. */
void raft_invariants_check_step(const struct raft_group *before, const struct raft_group *after);

#endif

/*
 * A cluster to operate on, without sockets, threads and time: nodes with one core each, groups
 * whose leaders take changes of members as quorated does, and the real state machine of the control
 * log. Stands in for control/daemon/ledger/ledger.h and control/shared/membership/request.c, so
 * operations are carried out on it one look at a time, and whatever can be lost on the way is lost
 * when a test says so.
 *
 * There is one, `stage`. It asserts what must hold whatever happens: nobody gives up the replica of
 * a member.
 */
#ifndef TESTS_UNIT_OPERATIONS_STAGE_H
#define TESTS_UNIT_OPERATIONS_STAGE_H

#include "control/daemon/ledger/ends.h"
#include "control/daemon/operations/operations.h"

#ifndef STAGE_GROUPS
#define STAGE_GROUPS 320
#endif
#define STAGE_LOOK 500000000ull /* from one to the next */

struct stage_group {
	struct wire_partition partition; /* `replicas`: hosts; of a made log those of the state */
	bool made;
	bool deleted;	  /* the next picture does not have it any more */
	qr_nodes hosting; /* those that have done as the state says */
	qr_nodes left;	  /* had a replica, and gave it up */
	qr_nodes damaged; /* their replicas are not well, and count for nothing */
	qr_nodes amnesia; /* have no vote until all voters have answered */
	struct qr_configuration now;
	qr_index index; /* of the entry that brought it */
	bool committed;
	qr_node leader; /* 0: none */
	qr_term term;
	qr_index last;
	qr_index match[QR_NODE_MAX + 1];
	uint64_t older_bytes; /* of its log, besides a block for each entry */
	qr_nodes full;	      /* their replicas lack disk space */
	qr_nodes stalled;     /* their replicas answer, but get no entries */
};

struct stage {
	struct ctl_daemon daemon;
	struct dp_config config;
	struct ctl_state *state;
	struct ctl_operations operations; /* of the daemon that drives */
	struct ctl_hosts hosts;		  /* likewise */
	struct ctl_pilot pilot;		  /* likewise */
	struct stage_node {
		uint32_t ipv4;	      /* 0: unknown */
		uint64_t disk_bytes;  /* 0: not reported */
		uint64_t other_bytes; /* of it, for other files */
		qr_ns started;
	} machines[QR_NODE_MAX + 1];
	qr_nodes nodes;
	qr_nodes up;
	qr_nodes idle; /* their control daemons do nothing */
	uint32_t group_count;
	struct stage_group groups[STAGE_GROUPS];
	bool quiet;	   /* no client appends */
	bool trusts_state; /* records are not followed by the slow ctl_state_broken */
	qr_ns now;
	uint64_t ahead_ms;    /* the clock of the daemon that drives, before those of the others */
	struct ctl_ends ends; /* of the control log, as the daemon that drives has heard */
	unsigned number;      /* of records */
	/* faults: of so many that come next */
	unsigned lost_requests; /* to leaders */
	unsigned stale_hosts;	/* requests to a leader that does not know the new host yet */
	unsigned lost_answers;	/* of leaders that have done it */
	unsigned lost_records;	/* to the control log */
	unsigned lost_outcomes; /* of records that were applied */
	unsigned old_pictures;	/* without the newest group */
	unsigned dies_in;	/* the daemon that drives: before so many things it does; 0: not */
	bool dead;		/* it does nothing more; another one looks next */
	unsigned changes;	/* of members, taken */
	unsigned transfers;	/* asked for */
};
extern struct stage stage;

/** Nodes 1 to `nodes`, all up. Log "events" of the configuration is hosted by all, of 1, 2, 3. */
void stage_begin(qr_node nodes);
void stage_end(void);

/** Append a record; its offset. Arguments in JSON with ' for ". Asserts that it was accepted. */
uint64_t stage_ask(const char *type, const char *args, ...) __attribute__((format(printf, 2, 3)));
/** A log of one partition with these founders. */
struct stage_group *stage_make(const char *log, qr_nodes founders);
/** One that nodes have, and the control log does not know. */
struct stage_group *stage_make_unknown(const char *log, qr_nodes founders);
/** A control log of nodes 1, 2 and 3. */
struct stage_group *stage_make_control(void);
/** Groups, nodes and daemons do what they do meanwhile. */
void stage_pass(void);
/** The same, and a look of the daemon that drives. */
void stage_look(void);
/** Looks until the operation has ended, `looks` at most. */
const struct ctl_operation *stage_finish(uint64_t id, unsigned looks);
/** The daemon that drives is gone; one that has run beside it goes on. */
void stage_take_over(void);
/** Likewise, and the one that goes on has started only now. */
void stage_start_anew(void);
/** What the node's replicas and other files take of its disk. */
uint64_t stage_used_bytes(qr_node node);
/** The next picture; to stage_drop. */
struct ctl_picture *stage_picture(void);
void stage_drop(struct ctl_picture *picture);

#endif

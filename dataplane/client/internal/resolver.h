/*
 * Deciding and finishing transactions without their transactor (docs/formats/transactions.md).
 * Pure, and built on the machine's questions (machine.h). Any number of resolutions may work on one
 * transaction at the same time, and each may stop at any point.
 *
 * The owner calls the turn function after the client has received, and when the deadline has
 * passed, but not from a completion. It may read all fields.
 */
#ifndef DP_CLIENT_INTERNAL_RESOLVER_H
#define DP_CLIENT_INTERNAL_RESOLVER_H

#include "dataplane/client/internal/protocol.h"

enum dp_resolution_phase {
	DP_RESOLUTION_DONE,
	DP_RESOLUTION_LOOK,   /* at the home: an open transaction may still have time */
	DP_RESOLUTION_HOME,   /* probe the home */
	DP_RESOLUTION_VOTES,  /* probe the other participants */
	DP_RESOLUTION_DECIDE, /* give the home its verdict */
	DP_RESOLUTION_MARK,   /* finish or abort the other parts */
	DP_RESOLUTION_PAGE,   /* get the next participants of a wide transaction, to mark those */
	DP_RESOLUTION_FORGET, /* finish the home's part */
};

/** The work on one transaction. All zeros: done. */
struct dp_resolution {
	struct dp_client *client;
	struct wire_undecided_part part; /* that caused it; for a verdict alone, only `id` */
	bool stops_at_verdict;
	bool is_awaited;  /* a producer waits for the marks */
	qr_ns timeout_ns; /* of each question */

	enum dp_resolution_phase phase;
	enum qr_error error;		   /* of a question; the work is incomplete */
	enum wire_transaction_state state; /* once done without an error: the home's */
	uint32_t next;			   /* question of this phase */
	uint32_t asked;			   /* questions under way */
	bool lacks_home;		   /* the home has no part, and never will */
	bool has_stray;			   /* the pages so far do not list `part` */
	uint32_t page;
	uint32_t last_page;
	uint32_t count;
	qr_group groups[WIRE_PAGE_GROUPS]; /* of that page */
};

/** Find the final outcome, and leave the marks to the nodes. */
void dp_resolution_ask(struct dp_resolution *resolution, struct dp_client *client,
		       const struct wire_transaction_id *id, qr_ns timeout_ns);
/**
 * Mark the parts of a relayed transaction that has its verdict, and let its home forget it.
 * @param home  its latest reply that lists the participants, with the verdict as the state.
 */
void dp_resolution_finish(struct dp_resolution *resolution, struct dp_client *client,
			  const struct wire_transaction_id *id, const struct wire_step_reply *home,
			  qr_ns timeout_ns);
void dp_resolution_turn(struct dp_resolution *resolution);
/** When dp_resolution_turn has work, if nothing arrives. */
qr_ns dp_resolution_deadline(const struct dp_resolution *resolution);
void dp_resolution_cancel(struct dp_resolution *resolution);

#define DP_RESOLUTIONS_MAX 32u

/** Resolves the overdue parts in the groups that some nodes lead. */
struct dp_resolver {
	struct dp_client *client;
	qr_nodes nodes;
	qr_nodes unasked; /* nodes whose turn in this round is still to come */
	qr_node node;	  /* that is asked now; 0: none */
	uint8_t core;
	bool is_asking;
	qr_ns round_ns;	   /* when the next round begins */
	uint64_t resolved; /* counts up, for statistics */
	struct dp_resolution resolutions[DP_RESOLUTIONS_MAX];
};

/**
 * The client needs the rights of the cluster's key, and learns of the nodes from a description.
 * While the resolver gets turns, it asks each core of `nodes` twenty times a second. So give it
 * turns only while dp_stats.overdue_transactions of such a core is not 0, or it is not idle.
 */
void dp_resolver_init(struct dp_resolver *resolver, struct dp_client *client, qr_nodes nodes);
void dp_resolver_turn(struct dp_resolver *resolver, qr_ns now_ns);
qr_ns dp_resolver_deadline(const struct dp_resolver *resolver);
/** True if no question is under way. */
bool dp_resolver_is_idle(const struct dp_resolver *resolver);

#endif

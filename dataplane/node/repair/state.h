/* The repairs, transfers and comparisons of a core's logs. */
#ifndef DP_NODE_REPAIR_STATE_H
#define DP_NODE_REPAIR_STATE_H

#include "dataplane/node/core.h"
#include "dataplane/node/repair/digest.h"
#include "dataplane/node/repair/transfers.h"

/** A node's uninterrupted claim to lead a group. */
struct dp_claim {
	qr_node leader; /* 0: nobody */
	qr_term term;
	qr_ns since_ns;
	qr_ns heard_ns;
	qr_ns timeout_ns; /* the longest election timeout that the leader has had meanwhile */
};

/** What a group's disk has lost, and how far the repair has got. */
struct dp_loss {
	bool waits_for_repair; /* another group's entry is being repaired first */
	qr_index lost_index;   /* the entry that no member had */
	qr_ns lost_until_ns;   /* when to ask for that entry again */
	qr_ns lost_for_ns;     /* the pause before that, which doubles each time */
	bool lost_unheard;     /* a member did not say whether it has the entry */
	bool asked;	       /* recovery requested the entry, and has not reread it yet */
	bool unfit;	       /* the entry from a peer does not continue this log */
	bool is_given_up;      /* by an operator, before the replica ran (give_up.c) */
	struct dp_claim claim; /* while the hard state is lost */
};

struct dp_repairs {
	enum dp_doubt doubt;	  /* as published in the previous turn (founding.c) */
	uint32_t awaiting_repair; /* recovering groups that wait for an entry from a peer */
	struct dp_fetch fetches[DP_PEERS_MAX]; /* by peer position */
	bool fetching;			       /* at least one fetch is pending */
	struct dp_piece piece;
	struct dp_repair repair;
	struct dp_install install;
	struct dp_scrub scrub;
	struct dp_digests digests;
};

#endif

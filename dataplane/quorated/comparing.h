/*
 * A new data directory has no earlier list of [log] sections (sections.h), and a stale file would
 * let its node fill one log with another's records. So the node compares its file with the
 * descriptions of all its peers, and asks each until that peer has answered.
 */
#ifndef DP_QUORATED_COMPARING_H
#define DP_QUORATED_COMPARING_H

#include "dataplane/client/internal/resolver.h"
#include "dataplane/config/config.h"

/** All zeros: there is nothing to compare. */
struct dp_comparison {
	const struct dp_config *config;
	qr_nodes unchecked; /* the hosted nodes whose directories are new */
	qr_nodes agreeing;  /* all hosted nodes, and the peers that have answered */
	qr_node peer;	    /* the one that was asked last */
	uint32_t first;	    /* of that peer's next page; 0: the next peer has its turn */
	qr_ns due_ns;	    /* of the next question */
	bool is_asking;
	bool has_failed; /* the reason was printed, and the process must end */
};

/**
 * Ask the peers among `nodes` that have yet to answer. The sections are recorded once a peer
 * agrees, or if there is no peer. A peer that disagrees takes that back.
 */
void dp_comparison_turn(struct dp_comparison *comparison, struct dp_client *client, qr_nodes nodes,
			qr_ns now_ns);

#endif

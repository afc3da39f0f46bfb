/*
 * Finds what a node knows and the control state lacks, because the control log was lost or restored
 * to an earlier point. It uses no socket, clock or lock, and takes its memory from the heap.
 */
#ifndef CTL_RECONCILER_MISSING_H
#define CTL_RECONCILER_MISSING_H

#include "control/daemon/reconciler/diff.h"

/** The node's side of the comparison. */
struct ctl_node_layout {
	const struct ctl_listing *listing;
	const struct ctl_cluster *cluster; /* shows the replicas of the other nodes */
	struct store_roster_ranges deleted;
	uint64_t timeline; /* for which it keeps records; 0: none */
	int version;	   /* of the records that may be written */
	bool is_newest;	   /* no peer has a layout of a higher version */
	uint64_t layout;   /* the version of the node's layout */
	uint64_t compared; /* as in struct ctl_read_back */
	const struct dp_config *config;
};

struct ctl_missing {
	/* [type, arguments] each, in order; more may follow once they are applied */
	json_t *records;
	/* Logs lack revisions, and the node agrees with the state: cluster.upgrade is safe. */
	bool may_upgrade;
	bool lacks_timeline; /* the state does not know the node's, which may be older or newer */
	char obstacle[256];  /* why a log cannot be recorded, with the next step; or "" */
};

/** The caller releases `records`. */
struct ctl_missing ctl_missing_find(const struct ctl_state *state,
				    const struct ctl_node_layout *node);

#endif

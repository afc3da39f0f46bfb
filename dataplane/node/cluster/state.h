/* What a core knows of the other nodes and of the time. */
#ifndef DP_NODE_CLUSTER_STATE_H
#define DP_NODE_CLUSTER_STATE_H

#include "dataplane/node/cluster/clock.h"
#include "dataplane/node/cluster/contact.h"
#include "dataplane/node/cluster/delays.h"
#include "dataplane/node/cluster/history.h"
#include "dataplane/node/cluster/layout.h"
#include "dataplane/node/cluster/level.h"
#include "dataplane/node/cluster/paths.h"
#include "dataplane/node/cluster/revision.h"
#include "dataplane/node/cluster/revocations.h"

struct dp_cluster {
	uint64_t wall_ns; /* wall clock at wall_at_ns */
	qr_ns wall_at_ns;
	struct dp_clock clock;
	struct dp_history history;
	struct dp_levels levels;
	struct dp_revocations revocations;
	struct dp_layout_exchange layout;
	qr_nodes newer_peers; /* revision.c; another thread takes them */
	struct dp_contact contact;
	struct dp_delays delays;
	qr_nodes suspects; /* leaders to probe in this turn: gone.c */
	struct dp_paths paths;
};

#endif

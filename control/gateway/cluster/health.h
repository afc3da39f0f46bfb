/*
 * Each partition's leader and in-sync replicas, as the nodes report them to this gateway. The first
 * loop writes the table, and any loop may call kafka_health_of.
 */
#ifndef CTL_KAFKA_CLUSTER_HEALTH_H
#define CTL_KAFKA_CLUSTER_HEALTH_H

#include "control/shared/cluster/sync.h"

#include "dataplane/client/internal/client.h"

struct kafka_partition_health {
	qr_group group;
	qr_node leader; /* 0: no node that answers this gateway leads the partition */
	bool is_offline;
	qr_term term;	   /* of the latest leader; 0: none has been seen */
	qr_nodes replicas; /* once a leader has been seen, without the nodes on standby */
	qr_nodes in_sync;  /* in the latest leader's view */
	qr_nodes lagging;  /* the followers that lack the commit of the leader's previous report */
	qr_nodes failed;   /* the replicas that are recovering or damaged */
	qr_ns leaderless_ns;
	qr_index commit;	 /* of the latest report */
	qr_offset offloaded_end; /* the leader has offloaded the records before it; 0: none */
	struct ctl_sync sync;
};

/** Zeroed memory is an empty table. */
struct kafka_health {
	struct kafka_partition_health *partitions; /* by group; the owner frees them */
	uint32_t count;
	_Atomic uint32_t offline_count;
	qr_nodes silent;		    /* the nodes that have stopped answering */
	_Atomic qr_nodes bad_disks;	    /* the nodes whose disks stall or fail */
	bool are_all_led;		    /* so only a change of `silent` needs judging */
	bool hears_most;		    /* of the nodes, so the gateway is not cut off */
	qr_ns reported_ns[QR_NODE_MAX + 1]; /* a node has reported all its partitions since then */
};

/** Add and remove partitions, so that the table matches the cluster's description. */
void kafka_health_list(struct kafka_health *health, const struct dp_cluster_view *view,
		       qr_ns now_ns);
/** Take a replica's report. Returns true if the leader or the in-sync replicas have changed. */
bool kafka_health_take(struct kafka_health *health, qr_node node,
		       const struct wire_status_group *report,
		       const struct wire_health_group *report_health, qr_ns now_ns);
/**
 * Mark the partitions that have had no leader for `patience_ns` as offline. A partition needs no
 * such time if most of its replicas are silent, and most nodes are not.
 * Returns true if a partition may be about to get a leader.
 */
bool kafka_health_judge(struct kafka_health *health, qr_ns patience_ns, qr_ns now_ns);
/** Returns zeros for a partition that the table lacks. */
struct kafka_partition_health kafka_health_of(const struct kafka_health *health, qr_group group);

#endif

/*
 * How full the nodes' disks are, and how full a plan would leave them: pure.
 *
 * A disk's use includes the nodes' reserves, the headroom for compaction, and what replicas that
 * are being filled still lack. A node that does not report its disk counts as empty.
 */
#ifndef CTL_PLACEMENT_DISKS_H
#define CTL_PLACEMENT_DISKS_H

#include "control/daemon/state/state.h"
#include "control/shared/cluster/cluster.h"

/* The gaps between these percentages keep a replica from moving back. */
#define CTL_DISK_ROOMY 70    /* a move that only evens out the load fills a disk up to this */
#define CTL_DISK_RELIEVED 75 /* replicas leave a tight disk until it is down to this */
#define CTL_DISK_TIGHT 80    /* a disk above this is tight */
#define CTL_DISK_FULL 90     /* no plan fills a disk beyond this */

/** What one replica of a partition takes. */
struct ctl_footprint {
	uint64_t size_bytes;  /* its entries, and the space that is ready for new ones */
	uint64_t round_bytes; /* of headroom, if the partition is compacted */
	uint64_t peak_bytes;  /* `round_bytes` for each of its voters */
	qr_nodes counted;     /* the nodes whose disks include it */
	bool keeps_files;     /* a node that stops being a member gets no space back */
};

struct ctl_disk {
	uint64_t capacity_bytes;
	uint64_t used_bytes;   /* without the headroom, which is the smaller of the next two */
	uint64_t rounds_bytes; /* the sum of its replicas' `round_bytes` */
	uint64_t peak_bytes;   /* the largest of their `peak_bytes` */
};

struct ctl_disks {
	qr_node first[QR_NODE_MAX + 1]; /* the first node on each node's disk; 0: not reported */
	struct ctl_disk of[QR_NODE_MAX + 1]; /* by that first node */
};

void ctl_disks_find(const struct dp_config *config, const struct ctl_cluster *cluster,
		    const struct ctl_state *state, struct ctl_disks *ret_disks);
struct ctl_footprint ctl_disks_weigh(const struct dp_config *config,
				     const struct ctl_cluster *cluster,
				     const struct ctl_state *state, qr_group group);

/** With the headroom. */
uint64_t ctl_disks_used_bytes(const struct ctl_disks *disks, qr_node node);
/** How full the node's disk would be, rounded up, with one more replica; `more` may be NULL. */
unsigned ctl_disks_percent(const struct ctl_disks *disks, qr_node node,
			   const struct ctl_footprint *more);
/** Those of the nodes whose disks would be at most `percent` full, likewise. */
qr_nodes ctl_disks_within(const struct ctl_disks *disks, qr_nodes nodes,
			  const struct ctl_footprint *more, unsigned percent);
/** Count a replica on a node, or no longer. Doing either twice changes nothing. */
void ctl_disks_add(struct ctl_disks *disks, qr_node node, struct ctl_footprint *footprint);
void ctl_disks_remove(struct ctl_disks *disks, qr_node node, struct ctl_footprint *footprint);

/** The nodes whose disks a change of a log's members would fill beyond CTL_DISK_FULL. */
qr_nodes ctl_disks_overfilled(const struct dp_config *config, const struct ctl_cluster *cluster,
			      const struct ctl_state *state, const char *log,
			      const struct ctl_change *change);

#endif

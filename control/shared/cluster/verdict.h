/*
 * The one verdict on replicas and nodes. The status, the page, /readyz, the metrics,
 * `node can-stop` and the autopilot all use it, and health.h explains each bad verdict in words.
 */
#ifndef CTL_CLUSTER_VERDICT_H
#define CTL_CLUSTER_VERDICT_H

#include "control/shared/cluster/cluster.h"

/*
 * X(name, word), from good to bad. A node gets the worst verdict of itself and its voters. The
 * positions are the values of the metric quorate_node_health.
 */
#define CTL_VERDICTS(X)                                                                            \
	X(HEALTHY, "healthy")                                                                      \
	X(UNUSED, "not started")                                                                   \
	X(BEHIND, "behind")                                                                        \
	X(STARTING, "starting")                                                                    \
	X(REFILLING, "refilling")                                                                  \
	X(STUCK, "stuck")                                                                          \
	X(DISK_FULL, "disk full")                                                                  \
	X(CUT_OFF, "cut off")                                                                      \
	X(DISK_STALLS, "disk stalls")                                                              \
	X(DAMAGED, "damaged")                                                                      \
	X(DISK_FAILED, "disk failed")                                                              \
	X(PARTIAL, "partial")                                                                      \
	X(AWAY, "away")

enum ctl_verdict {
#define CTL_VERDICT_NAME(name, word) CTL_VERDICT_##name,
	CTL_VERDICTS(CTL_VERDICT_NAME)
#undef CTL_VERDICT_NAME
};

/** By verdict; ends with NULL. */
extern const char *const ctl_verdict_words[];

enum ctl_verdict ctl_verdict_disk(const struct ctl_member *member);
enum ctl_verdict ctl_verdict_node(const struct ctl_cluster *cluster,
				  const struct ctl_member *member);
/** The verdict on a member's copy of a group. @param leader  NULL if the group has none. */
enum ctl_verdict ctl_verdict_replica(const struct ctl_cluster *cluster, qr_group group,
				     const struct ctl_replica *leader, qr_node node);
/** True if the member has reported all its replicas on the group's core, and none of this group. */
bool ctl_verdict_lacks(const struct ctl_cluster *cluster, const struct ctl_member *member,
		       qr_group group);
/** The members whose copies are healthy. The set is empty while the group has no leader. */
qr_nodes ctl_verdict_in_sync(const struct ctl_cluster *cluster, qr_group group);

struct ctl_node_share {
	uint32_t leads;
	uint32_t hosts; /* includes the replicas that an unreachable node should have */
};

struct ctl_node_share ctl_verdict_share(const struct ctl_cluster *cluster, qr_node node);

/**
 * One look cannot tell a follower that is behind from one that is merely busy. So look again until
 * all voters have what was committed at the latest look and no deletion is under way, or for
 * CTL_SYNC_NS.
 */
enum ctl_exit ctl_verdict_settle(struct ctl_cluster *cluster, qr_ns timeout);

#endif

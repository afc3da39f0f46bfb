/*
 * Whether a cluster is well, and in words why not. The judgement behind exit code 3.
 */
#ifndef CTL_CLUSTER_HEALTH_H
#define CTL_CLUSTER_HEALTH_H

#include "control/shared/cluster/cluster.h"

#include <jansson.h>

struct ctl_findings {
	uint32_t count;
	char **texts;
};

/** Why the cluster is unhealthy: nodes away, groups without a leader, damaged stores. Empty: well.
 */
void ctl_health_problems(const struct ctl_cluster *cluster, struct ctl_findings *ret_findings);
/** What weakens its promises though it works: durability and direct I/O switched off. */
void ctl_health_warnings(const struct ctl_cluster *cluster, struct ctl_findings *ret_findings);
void ctl_findings_add(struct ctl_findings *findings, const char *format, ...)
	__attribute__((format(printf, 2, 3)));
json_t *ctl_findings_json(const struct ctl_findings *findings);
void ctl_findings_fini(struct ctl_findings *findings);

struct ctl_group_name {
	char text[WIRE_NAME_MAX + sizeof("/4294967295 (and 4294967295 more)")];
};

/** "demo/0" for a person; "group 7" where the log is not known. */
struct ctl_group_name ctl_health_group_name(const struct ctl_cluster *cluster, qr_group group);

/** The partitions that one finding is about. */
struct ctl_affected {
	uint32_t count;
	qr_group first;
};

void ctl_affected_add(struct ctl_affected *affected, qr_group group);
/** Returns a text such as "demo/0 (and 3 more)". */
struct ctl_group_name ctl_affected_name(const struct ctl_cluster *cluster,
					const struct ctl_affected *affected);

/** The uptime of the core that has the replica. */
qr_ns ctl_health_uptime(const struct ctl_cluster *cluster, const struct ctl_replica *replica);
/** The part of ctl_health_problems about members that do not follow, or are behind. */
void ctl_health_find_followers(const struct ctl_cluster *cluster, struct ctl_findings *findings);
/** Likewise, about logs that are closed, stale, diverged or not compacted, and state machines. */
void ctl_health_find_reported(const struct ctl_cluster *cluster, struct ctl_findings *findings);
/** "node" or "the nodes", to stand before their numbers. */
const char *ctl_health_noun(qr_nodes nodes);
/** Why a compaction fails, and what to do, from the fields of wire_health_group; to free(). */
char *ctl_health_compaction_cause(enum qr_error error, qr_offset obstacle);

#endif

/*
 * The archive's marks, on their way to the leaders (dataplane/node/leader/archive.c). Any thread.
 */
#ifndef CTL_MEMBERSHIP_MARKS_H
#define CTL_MEMBERSHIP_MARKS_H

#include "control/shared/cluster/cluster.h"

#include <jansson.h>

/** The mark that the group's leader waits for; 0: none, or the group has no leader. */
static inline qr_index ctl_marks_wanted(const struct ctl_cluster *cluster, qr_group group)
{
	const struct ctl_replica *leader = ctl_cluster_leader(cluster, group);

	return leader != NULL ? leader->health.archive_wanted : 0;
}

/**
 * Send marks to the leaders that wait for one. Blocks for up to two seconds.
 * @param marks  an array of [group, index, digest], as a round prints it.
 */
void ctl_marks_deliver(const struct ctl_cluster *cluster, uint64_t timeline, const json_t *marks);

#endif

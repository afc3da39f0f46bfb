/* What a round learns from a picture of the cluster: its time and its partitions. */
#ifndef CTL_ARCHIVE_SURVEY_H
#define CTL_ARCHIVE_SURVEY_H

#include "control/daemon/state/state.h"
#include "control/shared/cluster/cluster.h"

/** The nodes' agreed time at some moment of the picture, since 1970; 0 if none knows it. */
uint64_t ctl_survey_time(const struct ctl_cluster *cluster);
/**
 * The partitions of a round, as a cluster without nodes; to ctl_cluster_destroy.
 * @param previous  those that existed at the last call, or NULL; replaced.
 */
struct ctl_cluster *ctl_survey_list(const struct ctl_cluster *cluster,
				    const struct ctl_state *state, struct ctl_cluster **previous);
/** True if one of the node's replicas has not yet reached its leader's commit index. */
bool ctl_survey_lags(const struct ctl_cluster *cluster, qr_node node);
/** The round's `partitions`. The node's own progress comes from `later`, which may be `cluster`. */
json_t *ctl_survey_rows(const struct ctl_cluster *list, const struct ctl_cluster *cluster,
			const struct ctl_cluster *later, qr_node node);
/** True if the deletion of a log waits for the upload of its last entries. */
bool ctl_survey_has_closed(const struct ctl_cluster *cluster);
/** How many records only the archive has, of one log or, with NULL, of all. */
uint64_t ctl_survey_offloaded(const struct ctl_cluster *cluster, const char *log);

#endif

/*
 * The loss of a change: what it would delete, skip, reorder or leave with fewer copies. A change
 * with a loss needs a confirmation. Dry runs, questions, the page and the API's refusal all show
 * the text that is made here.
 *
 * Each ctl_loss_of_ function returns a text to free(), or NULL if the change loses nothing.
 */
#ifndef CTL_CLUSTER_LOSS_H
#define CTL_CLUSTER_LOSS_H

#include "control/shared/cluster/cluster.h"

#include "consensus/base/log_settings.h"
#include "dataplane/client/quorate.h"

#include <jansson.h>

/** The member of a dry run's answer, for a table of rows. */
#define CTL_LOSS_ROW                                                                               \
	CTL_ROW(TEXT, loss, "In a dry run: what the change would destroy; null: nothing", ,        \
		.none = true, .optional = true)
/** Set that member of an object, or of each object in a list. */
void ctl_loss_set(json_t *answer, const char *loss);

struct ctl_log_change {
	const char *log;
	struct qr_log_settings before;
	struct qr_log_settings after;
	uint32_t partitions_before;
	uint32_t partitions_after;
};

/** True if the change would lose something in a log with enough records. */
bool ctl_loss_is_possible(const struct ctl_log_change *change);
/** False while a partition of the log has no leader that can count its records. */
bool ctl_loss_can_count(const struct ctl_log_change *change, const struct ctl_cluster *cluster);
/** Blocks while it queries the log's nodes. Without a `client`, those queries count as failed. */
char *ctl_loss_of_change(const struct ctl_log_change *change, const struct ctl_cluster *cluster,
			 struct quorate_client *client);
char *ctl_loss_of_trim(const char *log, uint64_t records);
/** Never NULL: an empty log still has settings and consumer groups. */
char *ctl_loss_of_deletion(const char *log, const struct ctl_cluster *cluster);

/** @param plan  a ctl_groups_reset. */
char *ctl_loss_of_reset(const json_t *plan);
/** @param group  a ctl_groups_group. Never NULL. */
char *ctl_loss_of_offsets(const json_t *group);

/** The partitions that a change leaves with fewer voters. It starts as zeros. */
struct ctl_shrinkage {
	uint32_t partitions;
	qr_group group; /* the partition that keeps the fewest */
	unsigned voters_before;
	unsigned voters_after;
};

void ctl_shrinkage_add(struct ctl_shrinkage *shrinkage, qr_group group, qr_nodes before,
		       qr_nodes after);
char *ctl_loss_of_voters(const struct ctl_shrinkage *shrinkage, const struct ctl_cluster *cluster);

#endif

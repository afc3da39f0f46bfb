/*
 * Finishes a deletion whose request has closed all partitions, and then failed: its daemon died, or
 * the archive did not get the log's end in time (control/daemon/api/log_delete.c).
 *
 * Only a confirmed deletion closes a partition, and nothing opens it again. So the close entries
 * are the durable intent, and a crash here loses only the wait. A log with an open partition still
 * serves records, and is left to the operator, whom the status tells.
 */
#include "control/daemon/operations/operations.h"

#include "consensus/base/assert.h"
#include "control/shared/base/json.h"

#define REQUEST_NS (10 * QR_SECOND) /* A request that still runs finishes first. */

/** True if every partition is closed, and the archive has its end or is off. */
static bool is_ready(const struct ctl_cluster *cluster, const struct ctl_state_log *log)
{
	for (uint32_t p = 0; p < log->partition_count; p++) {
		const struct ctl_replica *leader =
			ctl_cluster_leader(cluster, log->partitions[p].group);

		if (leader == NULL || !leader->health.is_closed ||
		    leader->health.archive_wanted == WIRE_ARCHIVE_ALL)
			return false;
	}
	return true;
}

/** Returns NULL if no log is ready. */
static const struct ctl_state_log *find_ready(const struct ctl_state *state,
					      const struct ctl_cluster *cluster)
{
	for (uint32_t l = 0; l < ctl_state_log_count(state); l++) {
		const struct ctl_state_log *log = ctl_state_log(state, l);

		if (log->partitions[0].group >= CTL_STATE_GROUP_FIRST && is_ready(cluster, log))
			return log;
	}
	return NULL;
}

void ctl_deletions_advance(const struct ctl_round *round, struct ctl_deletions *seen)
{
	struct ctl_ledger *ledger = round->daemon->ledger;
	const struct ctl_state_log *log =
		find_ready(ctl_ledger_lock(ledger), round->picture->cluster);
	qr_group group = log != NULL ? log->partitions[0].group : 0;
	json_t *args = NULL;

	if (group != seen->group) {
		*seen = (struct ctl_deletions){group, round->now};
	} else if (log != NULL && round->now - seen->since >= REQUEST_NS) {
		/* No client can read or append, so the record takes nothing from anybody. */
		QR_ASSERT(is_ready(round->picture->cluster, log));
		args = json_pack("{s:s, s:I}", "name", log->name, "group", (json_int_t)group);
		seen->since = round->now;
	}
	ctl_ledger_unlock(ledger);
	if (args != NULL)
		(void)ctl_round_submit(round, "log.delete", NULL, args);
}

/*
 * Finishes the deletions that log.close has begun, if their requests do not: a daemon has died, a
 * partition did not close in time, or the archive lacked the log's end (api/log_delete.c).
 *
 * It never forces a deletion, and owns nothing: each step follows from the state and the picture.
 */
#include "control/daemon/operations/operations.h"

#include "consensus/base/assert.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"
#include "control/shared/membership/close.h"

#include <stdlib.h>

#define REQUEST_MS 10000u /* The request gets this time to finish by itself. */

/* A time in the future is due as well, because it stems from a wrong clock. */
static bool is_due(const struct ctl_state_log *log, uint64_t now_ms)
{
	return log->closing_ms != 0 &&
	       (now_ms >= log->closing_ms + REQUEST_MS || now_ms + REQUEST_MS < log->closing_ms);
}

/*
 * Add the log's open partitions that have a leader to `open`. Returns true if all partitions are
 * closed, and the archive has their ends or is off.
 */
static bool survey(const struct ctl_cluster *cluster, const struct ctl_state_log *log,
		   struct ctl_closing **open, uint32_t *open_count)
{
	bool is_ready = true;

	QR_ASSERT(log->closing_ms != 0);
	*open = ctl_heap_resize(*open, *open_count + log->partition_count, sizeof(**open));
	for (uint32_t p = 0; p < log->partition_count; p++) {
		const struct ctl_state_group *partition = &log->partitions[p];
		const struct ctl_replica *leader = ctl_cluster_leader(cluster, partition->group);

		is_ready = is_ready && leader != NULL && leader->health.is_closed &&
			   leader->health.archive_wanted != WIRE_ARCHIVE_ALL;
		if (leader != NULL && !leader->health.is_closed) {
			(*open)[(*open_count)++] = (struct ctl_closing){.group = partition->group,
									.hosts = partition->hosts,
									.state = CTL_CLOSE_READY,
									.next = leader->node};
		}
	}
	return is_ready;
}

void ctl_deletions_advance(const struct ctl_round *round)
{
	const struct ctl_state *state = ctl_ledger_lock(round->daemon->ledger);
	const struct ctl_cluster *cluster = round->picture->cluster;
	struct ctl_closing *open = NULL;
	uint32_t open_count = 0;
	json_t *args = NULL;

	for (uint32_t l = 0; l < ctl_state_log_count(state) && args == NULL; l++) {
		const struct ctl_state_log *log = ctl_state_log(state, l);

		if (is_due(log, round->picture->taken_ms) &&
		    survey(cluster, log, &open, &open_count)) {
			args = json_pack("{s:s, s:I}", "name", log->name, "group",
					 (json_int_t)log->partitions[0].group);
		}
	}
	ctl_ledger_unlock(round->daemon->ledger);
	if (args != NULL)
		(void)ctl_round_submit(round, "log.delete", NULL, args);
	if (open_count != 0)
		ctl_close_advance(cluster, open, open_count, CTL_CLOSE_READY, 0);
	free(open);
}

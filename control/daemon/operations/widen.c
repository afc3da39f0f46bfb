/*
 * Gives the Kafka gateways' logs three replicas if they were created in a smaller cluster. Owns
 * nothing: each step is an ordinary change of members, and follows from the state and the picture.
 */
#include "control/daemon/operations/operations.h"
#include "control/daemon/placement/placement.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/json.h"

#include "consensus/wire/known.h"

#define REPLICAS 3u
#define RETRY_MS 600000u

/* After an operation has failed or was cancelled, the operator gets time to act. */
static bool must_wait(const struct ctl_state *state)
{
	for (uint32_t i = 0; i < ctl_state_operation_count(state); i++) {
		const struct ctl_operation *operation = ctl_state_operation(state, i);

		if (operation->state != CTL_OPERATION_DONE &&
		    ctl_clock_wall_ms() < operation->ended_ms + RETRY_MS)
			return true;
	}
	return false;
}

/* Returns the arguments of the log's next change, or NULL. */
static json_t *plan(const struct ctl_round *round, const struct ctl_state *state, const char *name)
{
	const struct ctl_state_log *log = ctl_state_find_log(state, name);
	const struct ctl_picture *picture = round->picture;

	for (uint32_t p = 0; log != NULL && p < log->partition_count; p++) {
		qr_group group = log->partitions[p].group;
		const struct ctl_member_view *view =
			ctl_member_views_find(&picture->members, group);
		struct ctl_voters voters = {group, log->partitions[p].founders, .least = REPLICAS,
					    .is_pinned = true};
		struct ctl_placement placement;

		/* An operator has chosen the members of a configured or changed partition. */
		if (group < CTL_STATE_GROUP_FIRST || qr_nodes_count(voters.now) >= REPLICAS ||
		    view == NULL || !ctl_member_view_is_certain(picture->cluster, view) ||
		    view->members.configuration.voters != voters.now || must_wait(state))
			continue;
		placement = ctl_placement_now(round->daemon->config, picture->cluster, state, NULL);
		voters.footprint =
			ctl_disks_weigh(round->daemon->config, picture->cluster, state, group);
		ctl_placement_rebalance(&placement, &voters, 1, CTL_PLACEMENT_VOTERS);
		if (qr_nodes_count(voters.target) == REPLICAS) {
			return json_pack("{s:s, s:s, s:i, s:o}", "log", name, "verb", "add",
					 "partition", (int)p, "nodes",
					 ctl_json_nodes(voters.target & ~voters.now));
		}
	}
	return NULL;
}

void ctl_widen_advance(const struct ctl_round *round)
{
	static const char *const logs[] = {KAFKA_GROUPS_LOG, KAFKA_HOMES_LOG, KAFKA_NAMES_LOG};

	for (size_t i = 0; i < sizeof(logs) / sizeof(logs[0]); i++) {
		json_t *args = plan(round, ctl_ledger_lock(round->daemon->ledger), logs[i]);

		ctl_ledger_unlock(round->daemon->ledger);
		if (args != NULL)
			(void)ctl_round_submit(round, "member.change", NULL, args);
	}
}

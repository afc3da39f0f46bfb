/*
 * Gives logs three replicas if they were created in a smaller cluster. The rebalance that follows
 * the third node's join does so for all logs. The Kafka gateways' logs get theirs however the nodes
 * came. Owns nothing: each step is an ordinary change of members, and follows from the state and
 * the picture.
 *
 * A second node brings no second voter: either failure would then stop a log, and the control log.
 */
#include "control/daemon/operations/operations.h"
#include "control/daemon/placement/placement.h"
#include "control/shared/base/assignment.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/json.h"

#include "consensus/wire/known.h"

#define RETRY_MS 600000u

/* ---- after a join ---- */

/* Numbers ascend, so the answer does not depend on how many nodes have joined since. */
bool ctl_widen_follows_join(const struct ctl_round *round, qr_node newcomer)
{
	const struct ctl_cluster *cluster = round->picture->cluster;
	unsigned earlier_count = 0;

	for (uint32_t i = 0; i < cluster->member_count; i++)
		earlier_count += cluster->members[i].endpoint.node < newcomer;
	return newcomer != 0 && earlier_count < CTL_PLACEMENT_REPLICAS &&
	       cluster->member_count >= CTL_PLACEMENT_REPLICAS &&
	       ctl_placement_began_small(round->daemon->config);
}

bool ctl_widen_is_declined(const struct ctl_round *round, const struct ctl_state *state,
			   const struct wire_partition *partition)
{
	const struct dp_config *config = round->daemon->config;
	const struct dp_log_config *section = dp_config_log(config, partition->name);
	const struct ctl_state_log *log = ctl_state_find_log(state, partition->name);

	return (section != NULL &&
		qr_nodes_count(section->replicas) < qr_nodes_count(config->control_nodes)) ||
	       (log != NULL && json_object_get(log->properties, CTL_PLACEMENT_CHOSEN) != NULL) ||
	       ctl_assignment_of(ctl_state_assignments(state), partition->group) != NULL;
}

/* ---- the gateways' logs ---- */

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
		struct ctl_voters voters = {group, log->partitions[p].founders,
					    .least = CTL_PLACEMENT_REPLICAS, .is_pinned = true};
		struct ctl_placement placement;

		/* An operator has chosen the members of a configured or changed partition. */
		if (group < CTL_STATE_GROUP_FIRST ||
		    qr_nodes_count(voters.now) >= CTL_PLACEMENT_REPLICAS || view == NULL ||
		    !ctl_member_view_is_certain(picture->cluster, view) ||
		    view->members.configuration.voters != voters.now || must_wait(state))
			continue;
		placement = ctl_placement_now(round->daemon->config, picture->cluster, state, NULL);
		voters.footprint =
			ctl_disks_weigh(round->daemon->config, picture->cluster, state, group);
		ctl_placement_rebalance(&placement, &voters, 1, CTL_PLACEMENT_VOTERS);
		if (qr_nodes_count(voters.target) == CTL_PLACEMENT_REPLICAS) {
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

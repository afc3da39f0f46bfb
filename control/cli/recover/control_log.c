/* `quorate recover --control-log` replaces a stopped node's control log, and no other log. */
#include "control/cli/recover/recovery.h"
#include "control/cli/terminal/confirm.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/units.h"
#include "control/shared/cluster/history.h"

#include "dataplane/host/clock.h"

#include <string.h>
#include <unistd.h>

#define ELECTION_NS (10 * QR_SECOND)
#define PAUSE_NS (200 * QR_MS)

/** Sets the ask's context if its node follows a leader of the control log, or is that leader. */
static void take_control_row(struct dp_ask *ask, const struct dp_answer *answer)
{
	struct wire_rows rows = wire_rows_over(answer->status.rows);
	struct wire_replica_row row;

	ask->done = true;
	if (wire_next_replica_row(&rows, &row) && row.status.group == 0 && row.status.leader != 0)
		ask->context = ask;
}

/**
 * Find a node on which the control log works, or 0. A new log would displace a sound one that is
 * only between two leaders, so running nodes get time for an election.
 * Returns false after printing why no node can be asked.
 */
static bool find_working_node(struct ctl_recovery *recovery, qr_node *ret_node)
{
	struct dp_ask peers[CTL_RECOVERY_ASKS_MAX];
	struct dp_ask asks[CTL_RECOVERY_ASKS_MAX];
	uint32_t count = ctl_recovery_list_peers(recovery, 0, peers);
	qr_ns deadline_ns = ctl_clock_now() + ELECTION_NS;

	*ret_node = 0;
	ctl_history_follow(recovery->target->config, recovery->node->node);
	for (bool is_first = true;; is_first = false) {
		bool has_answer = false;

		memcpy(asks, peers, count * sizeof(*asks));
		if (!ctl_recovery_ask(recovery, asks, count, take_control_row))
			return false;
		for (uint32_t i = 0; i < count; i++) {
			has_answer |= asks[i].done;
			*ret_node = asks[i].context != NULL ? asks[i].node : *ret_node;
		}
		if (*ret_node != 0 || !has_answer || ctl_clock_now() >= deadline_ns)
			return true;
		if (is_first)
			ctl_complain("other nodes run: waiting for a leader of the control log");
		dp_time_sleep(PAUSE_NS);
	}
}

/**
 * With `voters`, the control log begins again with those. Without, this node's replica is emptied
 * for its leader to fill.
 */
static bool run_control_tool(struct ctl_recovery *recovery, qr_nodes voters, bool only_checks)
{
	const struct dp_config *config = recovery->target->config;

	ctl_recovery_begin_command(recovery, "restore-control");
	ctl_recovery_add(recovery, "--node=%u", recovery->node->node);
	ctl_recovery_add(recovery, "--segment=%llu", (unsigned long long)config->segment_bytes);
	ctl_recovery_add(recovery, "--stride=%llu", (unsigned long long)config->stride_bytes);
	ctl_recovery_add_option(recovery, "cluster", config->cluster);
	ctl_recovery_add_option(recovery, "members",
				voters != 0 ? ctl_units_nodes(voters).text : NULL);
	ctl_recovery_add_option(recovery, "archive-key", recovery->choices->key);
	ctl_recovery_add_option(recovery, "output", only_checks ? NULL : recovery->place.aside);
	ctl_recovery_add_flag(recovery, "incomplete", recovery->choices->is_incomplete);
	ctl_recovery_add_flag(recovery, "has-key", access(config->security_key, F_OK) == 0);
	ctl_recovery_add_flag(recovery, "check", only_checks);
	ctl_recovery_add(recovery, "--");
	ctl_recovery_add(recovery, "%s", recovery->place.data);
	for (size_t i = 0; i < recovery->choices->directory_count; i++)
		ctl_recovery_add(recovery, "%s", recovery->choices->directories[i]);
	return ctl_recovery_run_command(recovery);
}

/** Print what the recovery would do. Returns false after printing why it is refused. */
static bool plan_control_log(struct ctl_recovery *recovery, qr_nodes *ret_voters)
{
	const struct ctl_target *target = recovery->target;
	qr_node working_node;

	if (target->config->control_nodes == 0) {
		ctl_complain("%s has no [control] nodes, so there is no control log",
			     target->config->source);
		return false;
	}
	if (!ctl_place_has_identity(&recovery->place)) {
		ctl_complain("%s is empty: mount its disk, or recover the other nodes and then "
			     "start this one, which they fill",
			     recovery->place.data);
		return false;
	}
	if (!find_working_node(recovery, &working_node))
		return false;
	*ret_voters = working_node == 0 ? target->config->control_nodes : 0;
	if (working_node == 0) {
		(void)printf("The control log's voters will be those of [control] nodes: %s.\n",
			     ctl_units_nodes(*ret_voters).text);
		return run_control_tool(recovery, *ret_voters, true);
	}
	if (recovery->choices->directory_count != 0) {
		ctl_complain("the control log works on node %u: stop all nodes to replace it, or "
			     "name no backup to let this node copy it",
			     working_node);
		return false;
	}
	(void)printf("The control log works on node %u, so it stays. This node abandons its own "
		     "replica, and copies that one.\n",
		     working_node);
	return true;
}

bool ctl_recover_control_log(struct ctl_recovery *recovery)
{
	qr_nodes voters;

	if (!plan_control_log(recovery, &voters))
		return false;
	if (recovery->arguments->dry_run) {
		(void)printf("Dry run: node %u is unchanged.\n", recovery->node->node);
		return true;
	}
	if (ctl_confirm_loss(recovery->arguments->yes, NULL, "this replaces the control log") !=
		    CTL_EXIT_OK ||
	    !ctl_place_hand_over(&recovery->place) || !run_control_tool(recovery, voters, false))
		return false;
	ctl_recovery_print_next_steps(
		recovery, voters != 0 ? "once the command has run on all machines" : "now");
	return true;
}

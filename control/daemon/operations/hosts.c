/*
 * Who is a member of a partition that was made while running hosts it, and nobody else: an
 * operation only adds hosts (task.c), and the state is mended here.
 *
 * Who is no member gives its replica up: one that was removed or replaced, also by somebody else,
 * and one that was to come in when an operation failed, was cancelled, or lost its daemon. Members
 * that the state does not name are written down again: a control log that was restored as it was
 * earlier may have those who hosted a partition then (diff.c keeps them meanwhile).
 *
 * A log of the configuration keeps its nodes on standby, and former members keep their files, as
 * without the control log: only a node that is being drained gives such a replica up.
 *
 * A member's replica is never given up. So nothing is done but by the word of a leader whom a
 * quorum follows, with no change under way and no operation that may want other hosts; and all of
 * that at two looks, the second of which was begun after the state had been read for the first. The
 * record names what it follows: if an operation has begun since, or the hosts are others, it is
 * refused. Owns nothing.
 */
#include "control/daemon/operations/operations.h"
#include "control/shared/base/json.h"
#include "control/shared/base/units.h"
#include "control/shared/membership/report.h"

#include <string.h>

/* Whether an operation that runs may have somebody host the partition. */
static bool is_wanted(const struct ctl_state *state, const char *log,
		      const struct ctl_member_view *view)
{
	const struct qr_configuration *now = &view->members.configuration;
	qr_nodes members = qr_configuration_members(now);

	for (uint32_t i = 0; i < ctl_state_operation_count(state); i++) {
		const struct ctl_operation *operation = ctl_state_operation(state, i);
		qr_node newcomer;

		if (operation->state != CTL_OPERATION_RUNNING)
			continue;
		if (operation->kind == CTL_OPERATION_MEMBERS) {
			if (strcmp(operation->log, log) == 0)
				return true;
			continue;
		}
		/* The node may have had to go first: then who comes in its place is awaited. */
		newcomer = ctl_state_operation_note(operation, view->group);
		if (qr_nodes_has(members, operation->node) ||
		    (newcomer != 0 && !qr_nodes_has(now->voters, newcomer)))
			return true;
	}
	return false;
}

/* What is wrong with the hosts of a group; false: nothing, or it is not known. */
static bool judge(const struct ctl_state *state, const struct ctl_cluster *cluster,
		  const struct ctl_member_view *view, struct ctl_wrong_hosts *ret_wrong)
{
	qr_nodes members = qr_configuration_members(&view->members.configuration);
	const struct ctl_state_log *log;
	uint32_t partition = 0;
	qr_nodes hosts;

	log = ctl_state_find_group(state, view->group, &partition);
	if (log == NULL || !ctl_member_view_is_certain(cluster, view))
		return false;
	hosts = log->partitions[partition].hosts;
	*ret_wrong = (struct ctl_wrong_hosts){
		.group = view->group,
		.missing = members & ~hosts,
		.idle = view->group != 0 ? hosts & ~members : 0, /* anybody may have it */
	};
	if (view->group < CTL_STATE_GROUP_FIRST)
		ret_wrong->idle &= ctl_state_draining(state);
	return (ret_wrong->missing | ret_wrong->idle) != 0 && !is_wanted(state, log->name, view);
}

static void find_wrong_hosts(const struct ctl_state *state, const struct ctl_picture *picture,
			     struct ctl_hosts *ret_found)
{
	*ret_found = (struct ctl_hosts){.since = ctl_state_next(state)};
	for (uint32_t i = 0; i < picture->members.count && ret_found->count < CTL_WRONG_HOSTS_MAX;
	     i++) {
		ret_found->count += judge(state, picture->cluster, &picture->members.views[i],
					  &ret_found->wrong[ret_found->count]);
	}
}

/* What was wrong at both looks. */
static struct ctl_wrong_hosts confirm(const struct ctl_hosts *seen,
				      const struct ctl_wrong_hosts *wrong)
{
	for (uint32_t i = 0; i < seen->count; i++) {
		if (seen->wrong[i].group == wrong->group) {
			return (struct ctl_wrong_hosts){
				.group = wrong->group,
				.missing = wrong->missing & seen->wrong[i].missing,
				.idle = wrong->idle & seen->wrong[i].idle,
			};
		}
	}
	return (struct ctl_wrong_hosts){.group = wrong->group};
}

/* False: the control log does not answer now. */
static bool mend(const struct ctl_round *round, const struct ctl_wrong_hosts *wrong, uint64_t since)
{
	const struct ctl_state *state = ctl_ledger_lock(round->daemon->ledger);
	uint32_t partition = 0;
	const struct ctl_state_log *log = ctl_state_find_group(state, wrong->group, &partition);
	qr_nodes hosts = log != NULL ? log->partitions[partition].hosts : 0;

	ctl_ledger_unlock(round->daemon->ledger);
	if (hosts == 0)
		return true; /* deleted */
	if (wrong->missing != 0) {
		ctl_complain("group %u has members that the control log does not have as its hosts "
			     "(was it restored from an older backup?): node %s is added",
			     wrong->group, ctl_units_nodes(wrong->missing).text);
	}
	return ctl_round_submit(
		round, "group.host", NULL,
		json_pack("{s:I, s:o, s:o, s:I}", "group", (json_int_t)wrong->group, "nodes",
			  ctl_json_nodes((hosts | wrong->missing) & ~wrong->idle), "known",
			  ctl_json_nodes(hosts), "since", (json_int_t)since));
}

void ctl_hosts_advance(const struct ctl_round *round, struct ctl_hosts *seen)
{
	const struct ctl_state *state = ctl_ledger_lock(round->daemon->ledger);
	struct ctl_hosts found;

	find_wrong_hosts(state, round->picture, &found);
	ctl_ledger_unlock(round->daemon->ledger);
	for (uint32_t i = 0; i < found.count; i++) {
		struct ctl_wrong_hosts wrong = confirm(seen, &found.wrong[i]);

		if ((wrong.missing | wrong.idle) != 0 && !mend(round, &wrong, seen->since))
			break; /* at a later look again */
	}
	*seen = found;
}

/*
 * /v1/reassignments: the replicas that an operator chooses for partitions. Owns nothing.
 */
#include "control/daemon/api/api.h"
#include "control/daemon/api/handlers.h"
#include "control/daemon/placement/disks.h"
#include "control/shared/base/assignment.h"
#include "control/shared/base/units.h"
#include "control/shared/cluster/loss.h"

/* The group's reassignment, if that is still in progress; else NULL. */
static json_t *find_pending(const struct ctl_state *state, const struct ctl_member_view *view)
{
	json_t *row = ctl_assignment_of(ctl_state_assignments(state), view->group);
	const struct ctl_operation *operation =
		row != NULL ? ctl_state_find_operation(state, ctl_json_number(row, "operation"))
			    : NULL;
	const struct qr_configuration *now = &view->members.configuration;
	bool has_arrived = now->voters == ctl_assignment_nodes(row, "replicas") &&
			   now->voters == qr_configuration_members(now);

	return operation != NULL && operation->state == CTL_OPERATION_RUNNING && !has_arrived
		       ? row
		       : NULL;
}

#define PENDING(X)                                                                                 \
	X(WHOLE, group, "", view->group)                                                           \
	X(WHOLE, operation, "", ctl_json_number(row, "operation"))                                 \
	X(NODES, replicas, "When it has ended", ctl_assignment_nodes(row, "replicas"))             \
	X(NODES, before, "When it began", ctl_assignment_nodes(row, "before"))
static const struct ctl_resource pending = CTL_RESOURCE("MovingGroup", PENDING);
#define ALL(X) X(LIST, groups, "", groups, .of = &pending)
#define ALL_OR_PLANNED(X) ALL(X) CTL_LOSS_ROW
const struct ctl_resource ctl_api_reassignments = CTL_RESOURCE("Reassignments", ALL_OR_PLANNED);

void ctl_api_get_reassignments(const struct ctl_http_call *call)
{
	const struct ctl_picture *picture;
	const struct ctl_state *state;
	json_t *groups;

	if (!ctl_api_catch_up(call))
		return;
	groups = json_array();
	picture = ctl_watch_take(call->daemon->watch);
	state = ctl_ledger_lock(call->daemon->ledger);
	for (uint32_t i = 0; i < picture->members.count; i++) {
		const struct ctl_member_view *view = &picture->members.views[i];
		const json_t *row = find_pending(state, view);

		if (row != NULL)
			ctl_json_append(groups, CTL_OBJECT(PENDING));
	}
	ctl_ledger_unlock(call->daemon->ledger);
	ctl_watch_release(call->daemon->watch, picture);
	call->answer->json = CTL_OBJECT(ALL);
}

#define TARGET(X)                                                                                  \
	X(WHOLE, group, "", NULL)                                                                  \
	X(NODES, replicas, "The preferred leader first; without it, a move is undone", NULL,       \
	  .optional = true)
static const struct ctl_resource target = CTL_RESOURCE("GroupTarget", TARGET);
#define TARGETS(X) X(LIST, groups, "", NULL, .of = &target, .needed = true, .unread = true)
const struct ctl_resource ctl_api_reassignment =
	CTL_RESOURCE("Reassignment", TARGETS, .is_body = true);

/* Add the group's row of the record to `table`. False: the refusal is in the answer. */
static bool add_row(const struct ctl_http_call *call, const struct ctl_state *state,
		    const struct ctl_picture *picture, const json_t *wanted, json_t *table)
{
	uint64_t group = ctl_json_number(wanted, "group");
	const struct ctl_member_view *view =
		ctl_member_views_find(&picture->members, (qr_group)group);
	json_t *replicas = json_object_get(wanted, "replicas");
	qr_nodes absent = ctl_assignment_nodes(wanted, "replicas");
	json_t *before;
	char key[24];

	(void)snprintf(key, sizeof(key), "%llu", (unsigned long long)group);
	if (view == NULL || view->source == 0) {
		return ctl_http_problem(call->answer, 400, "bad-argument", "see 'quorate status'",
					"no replica of a group %s answers", key);
	}
	for (uint32_t i = 0; i < picture->cluster->member_count; i++) {
		absent &= ~qr_nodes_of(picture->cluster->members[i].endpoint.node) |
			  ctl_state_draining(state);
	}
	absent &= ~view->members.configuration.voters;
	if (absent != 0) {
		return ctl_http_problem(call->answer, 400, "bad-argument",
					"see 'quorate node list'", "node %s is unknown or drained",
					ctl_units_nodes(absent).text);
	}
	before = json_object_get(find_pending(state, view), "before");
	if (before == NULL) {
		before = ctl_assignment_order(ctl_state_assignments(state), view->group,
					      view->members.configuration.voters);
	}
	before = before != NULL ? json_deep_copy(before)
				: ctl_json_nodes(view->members.configuration.voters);
	ctl_json_set(table, key,
		     json_pack("{s:O, s:o}", "replicas", replicas != NULL ? replicas : before,
			       "before", before));
	return true;
}

/* Whether the disks hold the new replicas once all moves have ended. An undo is never refused. */
static bool has_room(const struct ctl_http_call *call, const struct ctl_state *state,
		     const struct ctl_cluster *cluster, const json_t *groups)
{
	struct ctl_disks disks;
	qr_nodes full = 0;

	ctl_disks_find(call->daemon->config, cluster, state, &disks);
	for (size_t i = 0; i < json_array_size(groups); i++) {
		const json_t *wanted = json_array_get(groups, i);
		qr_nodes replicas = ctl_assignment_nodes(wanted, "replicas");
		struct ctl_footprint footprint =
			ctl_disks_weigh(call->daemon->config, cluster, state,
					(qr_group)ctl_json_number(wanted, "group"));

		full |= replicas & ~footprint.counted;
		for (qr_nodes left = replicas; left != 0;)
			ctl_disks_add(&disks, qr_nodes_take(&left), &footprint);
		for (qr_nodes left = footprint.counted & ~replicas; replicas != 0 && left != 0;)
			ctl_disks_remove(&disks, qr_nodes_take(&left), &footprint);
	}
	full &= ~ctl_disks_within(&disks, full, NULL, CTL_DISK_FULL);
	if (full == 0)
		return true;
	ctl_http_problem(call->answer, 409, "no-room", "free space, or choose another node",
			 "the disk of node %u would be over %u%% full", qr_nodes_take(&full),
			 CTL_DISK_FULL);
	ctl_json_set(call->answer->json, "lacks", json_string("capacity"));
	return false;
}

/* `groups` have passed add_row. An undo restores the earlier replicas, and so loses none. */
static char *find_loss(const struct ctl_picture *picture, const json_t *groups)
{
	struct ctl_shrinkage shrinkage = {0};

	for (size_t i = 0; i < json_array_size(groups); i++) {
		const json_t *wanted = json_array_get(groups, i);
		const struct ctl_member_view *view = ctl_member_views_find(
			&picture->members, (qr_group)ctl_json_number(wanted, "group"));
		qr_nodes replicas = ctl_assignment_nodes(wanted, "replicas");

		if (replicas != 0) {
			ctl_shrinkage_add(&shrinkage, view->group,
					  view->members.configuration.voters, replicas);
		}
	}
	return ctl_loss_of_voters(&shrinkage, picture->cluster);
}

void ctl_api_reassign(const struct ctl_http_call *call)
{
	const json_t *groups = json_object_get(call->request->body, "groups");
	const struct ctl_picture *picture;
	const struct ctl_state *state;
	const char *cluster = call->daemon->config->cluster;
	bool is_valid = true;
	char *loss = NULL;
	json_t *table;

	if (!ctl_api_body(call, &ctl_api_reassignment, NULL) ||
	    (!ctl_http_flag(call->request, "dry_run") && !ctl_api_may_submit(call)))
		return;
	table = json_object();
	picture = ctl_watch_settled(call->daemon->watch, CTL_API_PATIENCE);
	state = ctl_ledger_lock(call->daemon->ledger);
	for (size_t i = 0; is_valid && i < json_array_size(groups); i++)
		is_valid = add_row(call, state, picture, json_array_get(groups, i), table);
	is_valid = is_valid && has_room(call, state, picture->cluster, groups);
	if (is_valid && !ctl_api_is_confirmed(call, cluster))
		loss = find_loss(picture, groups);
	ctl_ledger_unlock(call->daemon->ledger);
	ctl_watch_release(call->daemon->watch, picture);
	if (is_valid && ctl_api_may_lose(call, cluster, loss) &&
	    ctl_api_begin(call, "cluster.reassign", json_pack("{s:O}", "groups", table)))
		ctl_api_get_reassignments(call);
	ctl_api_show_loss(call, loss);
	json_decref(table);
}

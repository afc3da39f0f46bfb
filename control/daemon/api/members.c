/*
 * /v1/logs/L/members: who belongs to a log, and changes of that. The change itself is an operation
 * that the controller carries out; here is only asked for it, or what it would be. Owns nothing.
 */
#include "control/daemon/api/api.h"
#include "control/daemon/api/handlers.h"
#include "control/daemon/placement/disks.h"
#include "control/shared/base/json.h"

#include "control/shared/membership/change.h"
#include "control/shared/membership/report.h"

#include <stdlib.h>
#include <string.h>

/* ---- looking ---- */

#define GROUP(X)                                                                                   \
	X(TEXT, quorum, "How many are needed, and what may fail", text)                            \
	X(NODES, standby, "", view->hosts & ~qr_configuration_members(configuration))
static const struct ctl_resource group_resource =
	CTL_RESOURCE("PartitionMembers", GROUP, .base = &ctl_member_group);

static json_t *view_json(const struct ctl_cluster *cluster, const struct ctl_member_view *view)
{
	const struct qr_configuration *configuration = &view->members.configuration;
	json_t *object = ctl_member_report_view_json(cluster, view);
	char *text;

	if (view->source == 0) {
		text = ctl_member_report_unknown(cluster, view);
	} else {
		text = ctl_member_report_quorum(configuration, view->up);
		(void)json_object_update_new(object,
					     ctl_member_report_state_json(configuration, view->up));
	}
	GROUP(CTL_SET);
	free(text);
	return object;
}

/* Whether a group belongs to a log. */
static bool is_of(const struct ctl_cluster *cluster, qr_group group, const char *log)
{
	const struct wire_partition *partition = ctl_cluster_partition(cluster, group);

	return partition != NULL && strcmp(partition->name, log) == 0;
}

#define MEMBERS(X) X(TEXT, log, "", log) X(LIST, partitions, "", partitions, .of = &group_resource)
const struct ctl_resource ctl_api_members = CTL_RESOURCE("Members", MEMBERS);

void ctl_api_get_members(const struct ctl_http_call *call)
{
	const struct ctl_picture *picture = ctl_api_picture(call);
	const char *log = call->request->parts[0];
	json_t *partitions;

	if (picture == NULL)
		return;
	partitions = json_array();
	for (uint32_t i = 0; i < picture->members.count; i++) {
		const struct ctl_member_view *view = &picture->members.views[i];

		if (is_of(picture->cluster, view->group, log))
			ctl_json_append(partitions, view_json(picture->cluster, view));
	}
	ctl_watch_release(call->daemon->watch, picture);
	if (json_array_size(partitions) == 0) {
		json_decref(partitions);
		ctl_api_no_log(call->answer, log);
		return;
	}
	call->answer->json = CTL_OBJECT(MEMBERS);
}

/* ---- changing ---- */

static const struct ctl_field nodes_field = {
	.name = "nodes", .kind = CTL_FIELD_NODES, .size_bytes = sizeof(qr_nodes)};

/* The arguments of the record: the body with the log's name, and with milliseconds. A transfer
 * names whom it is to in `nodes`, as the other verbs do. */
static json_t *read_change(const struct ctl_http_call *call)
{
	const json_t *kept_up = json_object_get(call->request->body, "kept_up_s");
	const char *verb = "";
	qr_nodes nodes = 0;
	json_t *args;

	if (!ctl_api_body(call, &ctl_api_change, &verb))
		return NULL;
	if (kept_up != NULL && (!json_is_number(kept_up) || json_number_value(kept_up) < 0 ||
				json_number_value(kept_up) > 86400)) {
		ctl_http_problem(call->answer, 400, "bad-argument", "correct it",
				 "'kept_up_s' has to be a number of seconds up to 86400");
		return NULL;
	}
	if (strcmp(verb, "transfer") == 0 && !ctl_api_member(call, &nodes_field, &nodes))
		return NULL;
	args = json_copy(call->request->body);
	(void)json_object_set_new(args, "log", json_string(call->request->parts[0]));
	if (kept_up != NULL) {
		(void)json_object_set_new(
			args, "kept_up_ms",
			json_integer((json_int_t)(json_number_value(kept_up) * 1000)));
	}
	(void)json_object_del(args, "kept_up_s");
	if (qr_nodes_count(nodes) == 1) {
		(void)json_object_del(args, "nodes");
		(void)json_object_set_new(args, "leader", json_integer(qr_nodes_take(&nodes)));
	}
	return args;
}

static void answer_plan(const struct ctl_http_call *call, const struct ctl_member_order *order)
{
	const struct ctl_picture *picture = ctl_api_picture(call);
	char *problem = NULL;

	if (picture == NULL)
		return;
	call->answer->json =
		ctl_member_change_dry_run(order, picture->cluster, &picture->members, &problem);
	ctl_watch_release(call->daemon->watch, picture);
	if (call->answer->json == NULL) {
		ctl_api_refuse(call->answer, 409, "change-refused",
			       problem != NULL ? problem
					       : "the plan cannot be computed now: try again");
	}
	free(problem);
}

/* Returns NULL if the new replicas fit their disks. To free(). */
static char *lack_of_room(const struct ctl_daemon *daemon, const struct ctl_member_order *order,
			  const struct ctl_cluster *cluster)
{
	qr_nodes full =
		ctl_disks_overfilled(daemon->config, cluster, ctl_ledger_lock(daemon->ledger),
				     order->log, &order->change);

	ctl_ledger_unlock(daemon->ledger);
	full &= ~order->change.force;
	if (full == 0)
		return NULL;
	return ctl_member_report_say(
		full,
		"the [disk of node|disks of nodes] %s would be over %u%% full: free space, choose "
		"another node, or name [it|them] with --force",
		ctl_units_nodes(full).text, CTL_DISK_FULL);
}

/* In one picture; it is released. */
static char *mistake_in(const struct ctl_http_call *call, const struct ctl_member_order *order,
			const struct ctl_picture *picture)
{
	char *mistake;

	if (picture == NULL)
		return NULL;
	mistake = ctl_member_change_mistake(order, picture->cluster, &picture->members);
	if (mistake == NULL)
		mistake = lack_of_room(call->daemon, order, picture->cluster);
	ctl_watch_release(call->daemon->watch, picture);
	return mistake;
}

/* Whether the members of the log are being changed: what is so now is no ground to judge by. */
static bool is_under_way(const struct ctl_http_call *call, const char *log)
{
	struct ctl_ledger *ledger = call->daemon->ledger;
	bool runs = ctl_state_find_change(ctl_ledger_lock(ledger), log) != NULL;

	ctl_ledger_unlock(ledger);
	return runs;
}

/*
 * Whether it could only fail, by what is known now: then no operation is begun. A picture may be
 * older than the last change, so one that was begun after the request has to say the same.
 */
static bool is_mistaken(const struct ctl_http_call *call, const struct ctl_member_order *order)
{
	struct ctl_watch *watch = call->daemon->watch;
	char *mistake;

	if (order->change.verb == CTL_CHANGE_TRANSFER || is_under_way(call, order->log))
		return false;
	mistake = mistake_in(call, order, ctl_watch_take(watch));
	if (mistake != NULL) {
		free(mistake);
		mistake = mistake_in(call, order, ctl_watch_next(watch, QR_SECOND));
	}
	if (mistake == NULL)
		return false;
	ctl_api_refuse(call->answer, 409, "change-refused", mistake);
	free(mistake);
	return true;
}

/* Returns NULL if the request has confirmed its loss. */
static char *find_loss(const struct ctl_http_call *call, const struct ctl_member_order *order)
{
	const struct ctl_picture *picture;
	char *loss;

	if (order->change.verb != CTL_CHANGE_REMOVE || ctl_api_is_confirmed(call, order->log))
		return NULL;
	picture = ctl_api_newest_picture(call);
	loss = ctl_member_change_loss(order, picture->cluster, &picture->members);
	ctl_watch_release(call->daemon->watch, picture);
	return loss;
}

void ctl_api_change_members(const struct ctl_http_call *call)
{
	struct ctl_member_order order = {.log = call->request->parts[0], .opens = true};
	bool dry_run = ctl_http_flag(call->request, "dry_run");
	char *loss = NULL;
	bool repeated;
	json_t *args;

	if (!ctl_api_find_repeated(call, &repeated))
		return;
	/* the state takes those of the configuration file on trust */
	if (!repeated && dp_config_log(call->daemon->config, order.log) == NULL &&
	    strcmp(order.log, DP_CONFIG_CONTROL_LOG) != 0 &&
	    !ctl_api_made_log(call, order.log, NULL)) {
		ctl_api_no_log(call->answer, order.log);
		return;
	}
	args = read_change(call);
	if (args == NULL)
		return;
	/* what makes no sense the state refuses */
	if (ctl_state_change_of(args, &order.change) && !repeated) {
		if (!dry_run && is_mistaken(call, &order)) {
			json_decref(args);
			return;
		}
		loss = find_loss(call, &order);
	}
	/* Ask for a confirmation only if the state would accept the change. */
	if ((loss == NULL || ctl_api_would_accept(call, "member.change", args)) &&
	    ctl_api_may_lose(call, order.log, loss) &&
	    ctl_api_begin(call, "member.change", json_incref(args)))
		answer_plan(call, &order);
	ctl_api_show_loss(call, loss);
	json_decref(args);
}

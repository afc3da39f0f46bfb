/*
 * /v1/nodes and /v1/balance: what each node bears, and taking one out of service. Owns nothing.
 */
#include "control/daemon/api/api.h"
#include "control/daemon/api/handlers.h"

#include "control/daemon/operations/operations.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/json.h"
#include "control/shared/base/units.h"
#include "control/shared/cluster/status_json.h"
#include "control/shared/cluster/stopping.h"
#include "control/shared/cluster/verdict.h"

#include <poll.h>
#include <stdlib.h>

#define WAIT_MAX_S 60
#define PAUSE_MS 500 /* between two looks while a caller waits */

/* ---- looking ---- */

#define NODE(X)                                                                                    \
	X(TEXT, control, "The HTTP address of its control daemon",                                 \
	  node != NULL && node->control_port != 0                                                  \
		  ? ctl_units_address(node->control_ip, node->control_port).text                   \
		  : NULL,                                                                          \
	  .none = true)                                                                            \
	X(FLAG, draining, "It is being emptied, or has been", qr_nodes_has(draining, number))      \
	X(WHOLE, leads, "Groups", share.leads)                                                     \
	X(WHOLE, hosts, "Groups", share.hosts)                                                     \
	X(TEXT, rack, "Its rack or availability zone",                                             \
	  node != NULL && node->rack[0] != '\0' ? node->rack : NULL, .none = true)
const struct ctl_resource ctl_api_node = CTL_RESOURCE("Node", NODE, .base = &ctl_status_node);

/* Add to a node of the status what only the control plane knows. */
static void complete(const struct dp_config *config, const struct ctl_picture *picture,
		     qr_nodes draining, json_t *object)
{
	qr_node number = (qr_node)json_integer_value(json_object_get(object, "node"));
	const struct dp_node_config *node = dp_config_node(config, number);
	const struct ctl_node_share share = ctl_verdict_share(picture->cluster, number);

	NODE(CTL_SET);
}

/* All nodes, or one: a new reference; NULL: in the answer. */
static json_t *nodes_json(const struct ctl_http_call *call)
{
	const struct ctl_picture *picture = ctl_api_picture(call);
	struct dp_config *config;
	qr_nodes draining;
	json_t *nodes;
	json_t *node;
	size_t position;

	if (picture == NULL)
		return NULL;
	draining = ctl_ledger_draining(call->daemon->ledger);
	config = ctl_api_config_now(call);
	nodes = ctl_status_nodes_json(picture->cluster);
	json_array_foreach(nodes, position, node)
	{
		complete(config, picture, draining, node);
	}
	free(config);
	ctl_watch_release(call->daemon->watch, picture);
	return nodes;
}

#define NODES(X) X(LIST, nodes, "", nodes, .of = &ctl_api_node)
const struct ctl_resource ctl_api_nodes = CTL_RESOURCE("NodeList", NODES);

void ctl_api_get_nodes(const struct ctl_http_call *call)
{
	json_t *nodes = nodes_json(call);

	if (nodes != NULL)
		call->answer->json = CTL_OBJECT(NODES);
}

qr_node ctl_api_path_node(const struct ctl_http_call *call)
{
	uint64_t number;

	if (!ctl_api_number(call, "node", UINT32_MAX, &number))
		return 0;
	if (number <= QR_NODE_MAX && ctl_api_has_node(call, (qr_node)number))
		return (qr_node)number;
	ctl_http_problem(call->answer, 404, "no-such-node", "'quorate node list' shows the nodes",
			 "there is no node %llu", (unsigned long long)number);
	return 0;
}

void ctl_api_get_node(const struct ctl_http_call *call)
{
	qr_node wanted = ctl_api_path_node(call);
	json_t *nodes = wanted != 0 ? nodes_json(call) : NULL;

	if (nodes == NULL)
		return;
	call->answer->json = json_incref(ctl_json_find(nodes, "node", wanted));
	json_decref(nodes);
}

/* ---- out of service and back ---- */

/** Returns NULL if the look has failed. */
static json_t *judge_stop(const struct ctl_http_call *call, struct ctl_stopping question)
{
	struct ctl_cluster *cluster = ctl_watch_survey(call->daemon->watch, CTL_API_PATIENCE);
	json_t *answer = NULL;

	if (cluster != NULL && ctl_cluster_member(cluster, question.node) != NULL)
		answer = ctl_stopping_judge(cluster, question);
	ctl_cluster_destroy(cluster);
	return answer;
}

void ctl_api_can_stop_node(const struct ctl_http_call *call)
{
	const struct ctl_stopping question = {ctl_api_path_node(call),
					      ctl_http_flag(call->request, "force")};
	uint64_t wait_s = 0;
	qr_ns until;

	if (question.node == 0 || !ctl_api_query_number(call, "wait", WAIT_MAX_S, &wait_s))
		return;
	until = ctl_clock_now() + wait_s * QR_SECOND;
	while ((call->answer->json = judge_stop(call, question)) != NULL) {
		if (json_is_true(json_object_get(call->answer->json, "final")) ||
		    ctl_clock_now() >= until || ctl_http_is_ending(call->request))
			return;
		json_decref(call->answer->json);
		(void)poll(NULL, 0, PAUSE_MS);
	}
	ctl_http_problem(call->answer, 503, "not-fresh", "try again, or ask another daemon",
			 "the daemon could not refresh the cluster's status in time");
	call->answer->retry_after_s = 1;
}

#define MOVE(X)                                                                                    \
	X(WHOLE, group, "", view->group)                                                           \
	X(TEXT, partition, "Such as orders/0",                                                     \
	  ctl_health_group_name(picture->cluster, view->group).text)                               \
	X(FLAG, leads, "Leadership is handed over", leads)                                         \
	X(FLAG, learns, "The replica has no vote: it is removed, and no other node takes it",      \
	  place.learns)                                                                            \
	X(FLAG, moves,                                                                             \
	  "Another node takes the replica; otherwise it stays, unless it is a learner",            \
	  place.to != 0)                                                                           \
	X(FLAG, lacks_room, "It stays only because no other disk has room", place.lacks_room)      \
	X(NODE, to, "The node that would take it now", place.to, .none = true)
static const struct ctl_resource move_resource = CTL_RESOURCE("Move", MOVE);

#define DRAIN(X) X(NODE, node, "", node) X(LIST, groups, "", groups, .of = &move_resource)
const struct ctl_resource ctl_api_drain = CTL_RESOURCE("DrainPlan", DRAIN);

/* What a drain would do with what the node is a member of. */
static json_t *drain_plan(struct ctl_daemon *daemon, const struct ctl_picture *picture,
			  qr_node node)
{
	struct ctl_round round = {.daemon = daemon, .picture = picture};
	json_t *groups = json_array();

	for (uint32_t i = 0; i < picture->members.count; i++) {
		const struct ctl_member_view *view = &picture->members.views[i];
		bool leads = view->leader != NULL && view->leader->node == node;
		struct ctl_drain_place place = {0};

		if (!ctl_drain_concerns(&round, view, node))
			continue;
		if (ctl_round_has_group(&round, view->group) &&
		    ctl_member_view_is_certain(picture->cluster, view))
			place = ctl_drain_place(&round, view, node, 0);
		ctl_drain_reserve(&round, view, place.to);
		ctl_json_append(groups, CTL_OBJECT(MOVE));
	}
	return CTL_OBJECT(DRAIN);
}

void ctl_api_drain_node(const struct ctl_http_call *call)
{
	const struct ctl_picture *picture;
	qr_node node = ctl_api_path_node(call);

	if (node == 0 || !ctl_api_begin(call, "node.drain", json_pack("{s:i}", "node", node)))
		return;
	picture = ctl_watch_take(call->daemon->watch);
	call->answer->json = drain_plan(call->daemon, picture, node);
	ctl_watch_release(call->daemon->watch, picture);
}

#define RESUMED(X) X(NODE, node, "", node) X(FLAG, draining, "", false)
const struct ctl_resource ctl_api_resumed = CTL_RESOURCE("ResumedNode", RESUMED);

void ctl_api_resume_node(const struct ctl_http_call *call)
{
	qr_node node = ctl_api_path_node(call);

	if (node != 0 &&
	    ctl_api_command(call, "node.resume", json_pack("{s:i}", "node", node), NULL))
		call->answer->json = CTL_OBJECT(RESUMED);
}

void ctl_api_put_balance(const struct ctl_http_call *call)
{
	json_t *on = json_object_get(call->request->body, "on");

	if (ctl_api_body(call, &ctl_api_balance, NULL) &&
	    ctl_api_command(call, "balance", json_pack("{s:O}", "on", on), NULL))
		call->answer->json = json_pack("{s:O}", "on", on);
}

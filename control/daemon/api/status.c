/*
 * /v1/status and /v1/groups: the object that `quorate status -o json` prints, with what only a
 * control daemon knows. Owns nothing.
 */
#include "control/daemon/api/api.h"
#include "control/daemon/api/handlers.h"

#include "control/daemon/archiver/archiver.h"
#include "control/daemon/gate/gate.h"
#include "control/shared/base/json.h"
#include "control/shared/base/units.h"
#include "control/shared/cluster/archive_findings.h"
#include "control/shared/cluster/status_json.h"
#include "control/shared/cluster/warnings.h"

#include <stdlib.h>

#define DAEMON(X)                                                                                  \
	X(NODE, node, "", node->node)                                                              \
	X(TEXT, address, "Of its control daemon, HTTP",                                            \
	  ctl_units_address(node->control_ip, node->control_port).text)                            \
	X(WORD, state, "Of the node", known != NULL ? ctl_json_word(known, "state") : "away",      \
	  .words = ctl_status_node_states)                                                         \
	X(FLAG, silent, "The node answers, but its daemon has stopped reporting to it",            \
	  node->node != call->daemon->node && member != NULL &&                                    \
		  ctl_warnings_misses_daemon(member))
static const struct ctl_resource daemon_resource = CTL_RESOURCE("Daemon", DAEMON);

/* Where the other daemons are, and whether the nodes they stand beside answer. */
static json_t *daemons_json(const struct ctl_http_call *call, const struct ctl_cluster *cluster,
			    const json_t *nodes)
{
	struct dp_config *config = ctl_api_config_now(call);
	json_t *daemons = json_array();

	for (uint32_t i = 0; i < config->node_count; i++) {
		const struct dp_node_config *node = &config->nodes[i];
		const json_t *known = ctl_json_find(nodes, "node", node->node);
		const struct ctl_member *member = ctl_cluster_member(cluster, node->node);

		ctl_json_append(daemons, CTL_OBJECT(DAEMON));
	}
	free(config);
	return daemons;
}

#define CONTROL(X)                                                                                 \
	X(NODE, node, "The node whose daemon answers", daemon->node)                               \
	X(NODE, controller, "The node whose daemon carries out operations",                        \
	  leader != NULL ? leader->node : 0, .none = true)                                         \
	X(FLAG, exists, "The cluster has a control log", health.exists)                            \
	X(FLAG, following, "The daemon receives its records", health.following)                    \
	X(WHOLE, applied, "Next offset of the control log", health.applied)                        \
	X(WHOLE, tail_known, "Its end, as last heard", health.end)                                 \
	X(FLAG, balance, "Leaders are kept balanced", balances)                                    \
	X(WORD, mode, "How strict this daemon is", seal_mode_name(ctl_gate_mode(daemon->gate)),    \
	  .words = ctl_status_modes)                                                               \
	X(LIST, nodes, "", daemons_json(call, picture->cluster, nodes), .of = &daemon_resource)
static const struct ctl_resource control_resource = CTL_RESOURCE("Control", CONTROL);

static json_t *control_json(const struct ctl_http_call *call, const struct ctl_picture *picture,
			    const json_t *nodes)
{
	const struct ctl_daemon *daemon = call->daemon;
	const struct ctl_replica *leader = ctl_cluster_leader(picture->cluster, 0);
	const struct ctl_state *state = ctl_ledger_lock(daemon->ledger);
	bool balances = ctl_state_balances(state);
	struct ctl_ledger_health health;

	ctl_ledger_unlock(daemon->ledger);
	ctl_ledger_get_health(daemon->ledger, &health);
	return CTL_OBJECT(CONTROL);
}

#define STATUS(X)                                                                                  \
	X(OBJECT, control, "", control_json(call, picture, json_object_get(object, "nodes")),      \
	  .of = &control_resource)                                                                 \
	X(OBJECT, archive, "", ctl_archive_status_json(call->daemon), .of = &ctl_archive_resource) \
	X(WHOLE, taken_ms, "Since 1970", picture->taken_ms)
const struct ctl_resource ctl_api_status =
	CTL_RESOURCE("Status", STATUS, .about = "What 'quorate status -o json' prints, and more",
		     .base = &ctl_status_cluster);

static void add_archive_findings(json_t *status)
{
	const json_t *texts = json_object_get(json_object_get(status, "archive"), "problems");

	for (size_t t = 0; json_is_string(json_array_get(texts, t)); t++) {
		bool is_failure =
			ctl_archive_is_failure(json_string_value(json_array_get(texts, t)));

		(void)json_array_append(
			json_object_get(status, is_failure ? "problems" : "warnings"),
			json_array_get(texts, t));
		if (is_failure)
			ctl_json_set(status, "healthy", json_false());
	}
}

void ctl_api_get_status(const struct ctl_http_call *call)
{
	const struct ctl_picture *picture = ctl_api_picture(call);
	json_t *object;

	if (picture == NULL)
		return;
	object = ctl_status_json(picture->cluster, &picture->problems, &picture->warnings,
				 ctl_http_flag(call->request, "brief"));
	STATUS(CTL_SET);
	add_archive_findings(object);
	ctl_watch_release(call->daemon->watch, picture);
	call->answer->json = object;
}

#define GROUPS(X)                                                                                  \
	X(LIST, groups, "", ctl_status_groups_json(picture->cluster, false),                       \
	  .of = &ctl_status_group)
const struct ctl_resource ctl_api_groups = CTL_RESOURCE("GroupList", GROUPS);

void ctl_api_get_groups(const struct ctl_http_call *call)
{
	const struct ctl_picture *picture = ctl_api_picture(call);

	if (picture == NULL)
		return;
	call->answer->json = CTL_OBJECT(GROUPS);
	ctl_watch_release(call->daemon->watch, picture);
}

void ctl_api_get_group(const struct ctl_http_call *call)
{
	const struct ctl_picture *picture;
	uint64_t number;

	if (!ctl_api_number(call, "group", UINT32_MAX, &number))
		return;
	picture = ctl_api_picture(call);
	if (picture == NULL)
		return;
	if (ctl_cluster_partition(picture->cluster, (qr_group)number) != NULL ||
	    ctl_cluster_next(picture->cluster, (qr_group)number, NULL) != NULL) {
		call->answer->json =
			ctl_status_group_json(picture->cluster, (qr_group)number, false);
	}
	ctl_watch_release(call->daemon->watch, picture);
	if (call->answer->json == NULL) {
		ctl_http_problem(call->answer, 404, "no-such-group",
				 "'quorate group list' shows the groups", "there is no group %llu",
				 (unsigned long long)number);
	}
}

/*
 * /v1/logs, looked at: those of the configuration file, and those that were made while the cluster
 * ran ("managed"). What a log is comes from the file or from the state, how its partitions are from
 * the picture. Owns nothing.
 */
#include "control/daemon/api/api.h"
#include "control/daemon/api/handlers.h"
#include "control/shared/base/json.h"

#include "control/shared/base/heap.h"
#include "control/shared/base/names.h"
#include "control/shared/base/units.h"
#include "control/shared/cluster/loss.h"
#include "control/shared/cluster/rules.h"
#include "control/shared/membership/report.h"

#include <stdlib.h>
#include <string.h>

/* ---- a partition ---- */

/* The replica whose word on the log's size counts: the leader's, else that of who has most. */
static const struct ctl_replica *best_replica(const struct ctl_cluster *cluster, qr_group group,
					      const struct ctl_replica *leader)
{
	const struct ctl_replica *best = leader;

	CTL_FOR_REPLICAS (one, cluster, group) {
		if (leader == NULL && (best == NULL || one->group.end > best->group.end))
			best = one;
	}
	return best;
}

/* "down": it has no leader, or is closed; "degraded": a voter is away or unhealthy. */
static const char *health_of(const struct ctl_member_view *view, const struct ctl_replica *leader)
{
	const struct qr_configuration *members = &view->members.configuration;

	if (leader == NULL || leader->health.is_closed)
		return "down";
	return ((members->voters | members->voters_outgoing) & ~view->up) != 0 ? "degraded" : "ok";
}

/* ---- why it takes no appends ---- */

/* Members that do not have the partition, or do not answer. */
static qr_nodes missing_of(const struct ctl_cluster *cluster, qr_group group, qr_nodes members)
{
	CTL_FOR_REPLICAS (replica, cluster, group)
		members &= ~qr_nodes_of(replica->node);
	return members;
}

static void add_cause(char **text, const char *cause, qr_nodes nodes, const char *next)
{
	if (nodes != 0) {
		ctl_heap_add(text, "; %s %s %s: %s", cause,
			     qr_nodes_count(nodes) == 1 ? "node" : "nodes",
			     ctl_units_nodes(nodes).text, next);
	}
}

/* Of a partition that nobody leads: which nodes it waits for, and what each of them needs. */
static json_t *obstacle_json(const struct ctl_cluster *cluster, const char *log, uint32_t partition,
			     qr_nodes missing)
{
	char *text = ctl_heap_print("%s/%u has no leader", ctl_names_show(log).text, partition);
	qr_nodes silent = missing & ~ctl_cluster_answering(cluster);
	json_t *value;

	add_cause(&text, "no answer from", silent, "start quorated there");
	add_cause(&text, "not opened on", missing & ~silent,
		  "start quorate-controld there, or ask its /readyz why the node refuses");
	value = json_string(text);
	free(text);
	return value;
}

/* ---- a partition, as JSON ---- */

#define PARTITION(X)                                                                               \
	X(WHOLE, partition, "", partition)                                                         \
	X(WHOLE, group, "", group)                                                                 \
	X(NODE, leader, "Null: none", leader != NULL ? leader->node : 0, .none = true)             \
	X(OBJECT, members, "Null: not known",                                                      \
	  known ? ctl_member_report_configuration_json(&view->members.configuration)               \
		: json_null(),                                                                     \
	  .of = &ctl_member_configuration, .none = true)                                           \
	X(NODES, missing, "Members that do not answer, or have not opened the partition", missing) \
	X(TEXT, obstacle,                                                                          \
	  "Why it accepts no appends: which nodes it waits for, and what they need. Null: a node " \
	  "leads it",                                                                              \
	  led ? json_null() : obstacle_json(picture->cluster, log, partition, missing),            \
	  .none = true)                                                                            \
	X(WHOLE, start, "Offset of the first record", ctl_json_known(best != NULL, size.start),    \
	  .none = true)                                                                            \
	X(WHOLE, end, "One past the last committed record",                                        \
	  ctl_json_known(best != NULL, size.end), .none = true)                                    \
	X(WHOLE, log_bytes, "", ctl_json_known(best != NULL, size.log_bytes), .none = true)        \
	X(WORD, health, "degraded: a voter is unreachable or unhealthy; down: there is no leader", \
	  known ? health_of(view, leader) : "down", .words = CTL_WORDS("ok", "degraded", "down"))
static const struct ctl_resource partition_resource = CTL_RESOURCE("Partition", PARTITION);

/* @param hosts  who has it, as far as no node says. */
static json_t *partition_json(const struct ctl_picture *picture, const char *log,
			      uint32_t partition, qr_group group, qr_nodes hosts)
{
	const struct ctl_replica *leader = ctl_cluster_leader(picture->cluster, group);
	const struct ctl_replica *best = best_replica(picture->cluster, group, leader);
	const struct wire_status_group size =
		best != NULL ? best->group : (struct wire_status_group){0};
	const struct ctl_member_view *view = ctl_member_views_find(&picture->members, group);
	bool known = view != NULL && view->source != 0;
	bool led = known && leader != NULL;
	qr_nodes members = known ? qr_configuration_members(&view->members.configuration) : hosts;
	qr_nodes missing = missing_of(picture->cluster, group, members);

	return CTL_OBJECT(PARTITION);
}

/* ---- a log ---- */

static json_t *rules_json(const struct ctl_picture *picture, const struct dp_log_config *section,
			  const struct ctl_state_log *made, const struct qr_log_settings *settings)
{
	uint32_t count = section != NULL ? section->partitions : made->partition_count;
	struct qr_configuration fewest = {
		.rules = {(uint8_t)settings->engine, (uint8_t)settings->commit_quorum, 0}};
	bool in_force = true;

	for (uint32_t i = 0; i < count; i++) {
		const struct qr_configuration *now = ctl_cluster_members(
			picture->cluster,
			section != NULL ? section->first_group + i : made->partitions[i].group);
		qr_nodes founders =
			section != NULL ? section->replicas : made->partitions[i].founders;
		qr_nodes voters = now != NULL ? now->voters : founders;

		if (i == 0 || qr_nodes_count(voters) < qr_nodes_count(fewest.voters))
			fewest.voters = voters;
		in_force &= ctl_rules_match(now != NULL ? now : &(struct qr_configuration){0},
					    &fewest.rules);
	}
	return ctl_rules_json(&fewest, in_force);
}

json_t *ctl_api_rules_json(const struct ctl_http_call *call, const char *name,
			   const struct qr_log_settings *settings)
{
	const struct ctl_picture *picture = ctl_watch_take(call->daemon->watch);
	const struct dp_log_config *section = dp_config_log(call->daemon->config, name);
	const struct ctl_state_log *made =
		ctl_state_find_log(ctl_ledger_lock(call->daemon->ledger), name);
	json_t *rules = section != NULL || made != NULL
				? rules_json(picture, section, made, settings)
				: json_null();

	ctl_ledger_unlock(call->daemon->ledger);
	ctl_watch_release(call->daemon->watch, picture);
	return rules;
}

#define LOG(X)                                                                                     \
	X(TEXT, log, "", name)                                                                     \
	X(FLAG, managed, "It was created while the cluster ran, and can be changed here",          \
	  section == NULL)
#define PARTITIONS(X)                                                                              \
	X(OBJECT, rules, "What the settings mean for the partition with the fewest voters",        \
	  rules_json(picture, section, made, &settings), .of = &ctl_rules, .none = true,           \
	  .optional = true)                                                                        \
	X(OBJECT, properties, "Texts that only read back, such as the settings of a Kafka topic",  \
	  made != NULL && made->properties != NULL ? json_deep_copy(made->properties)              \
						   : json_object(),                                \
	  .optional = true)                                                                        \
	X(LIST, partitions, "", partitions, .of = &partition_resource)
#define SETTING(name, kind, choices, limit, version, key, option, label, help)                     \
	CTL_ROW(kind, name, help, , .words = (choices), .optional = (version) > 1)
const struct ctl_resource ctl_api_log = {
	.name = "Log",
	.fields = (const struct ctl_field[]){LOG(CTL_ROW) CTL_NAME_ROW(log) QR_LOG_SETTINGS(
		SETTING, SETTING, SETTING) PARTITIONS(CTL_ROW) CTL_LOSS_ROW{0}}};

/*
 * @param section  of the configuration file; NULL: it was made while the cluster ran.
 * @param made     what the state has of it; NULL: nothing.
 */
static json_t *log_json(const struct ctl_picture *picture, const struct dp_log_config *section,
			const struct ctl_state_log *made)
{
	const char *name = section != NULL ? section->name : made->name;
	uint32_t count = section != NULL ? section->partitions : made->partition_count;
	const struct qr_log_settings settings = ctl_seed_settings(section, made);
	json_t *partitions = json_array();
	json_t *object = json_object();

	for (uint32_t i = 0; i < count; i++) {
		ctl_json_append(partitions,
				section != NULL
					? partition_json(picture, name, i, section->first_group + i,
							 section->replicas)
					: partition_json(picture, name, i,
							 made->partitions[i].group,
							 made->partitions[i].hosts));
	}
	LOG(CTL_SET);
	(void)ctl_names_annotate(object);
	for (unsigned row = 0; row < QR_SETTING_COUNT; row++)
		ctl_json_set(object, qr_settings[row].name, ctl_json_setting(&settings, row));
	PARTITIONS(CTL_SET);
	return object;
}

bool ctl_api_made_log(const struct ctl_http_call *call, const char *name,
		      struct qr_log_settings *ret_settings)
{
	struct ctl_ledger *ledger = call->daemon->ledger;
	const struct ctl_state_log *log = NULL;

	for (unsigned tries = 0; log == NULL && tries < 2; tries++) {
		if (tries > 0)
			(void)!ctl_ledger_catch_up(ledger, QR_SECOND);
		log = ctl_state_find_log(ctl_ledger_lock(ledger), name);
		if (log != NULL && ret_settings != NULL) {
			*ret_settings =
				ctl_seed_settings(dp_config_log(call->daemon->config, name), log);
		}
		ctl_ledger_unlock(ledger);
	}
	return log != NULL;
}

json_t *ctl_api_log_json(const struct ctl_http_call *call, const struct ctl_picture *picture,
			 const char *name)
{
	const struct dp_log_config *section = dp_config_log(call->daemon->config, name);
	const struct ctl_state_log *made =
		ctl_state_find_log(ctl_ledger_lock(call->daemon->ledger), name);
	json_t *object = NULL;

	if (section != NULL || made != NULL)
		object = log_json(picture, section, made);
	ctl_ledger_unlock(call->daemon->ledger);
	return object;
}

static json_t *logs_json(const struct ctl_daemon *daemon, const struct ctl_picture *picture)
{
	const struct ctl_state *state = ctl_ledger_lock(daemon->ledger);
	json_t *logs = json_array();

	for (uint32_t i = 0; i < daemon->config->log_count; i++) {
		const struct dp_log_config *log = &daemon->config->logs[i];

		ctl_json_append(logs, log_json(picture, log, ctl_state_find_log(state, log->name)));
	}
	for (uint32_t i = 0; i < ctl_state_log_count(state); i++) {
		const struct ctl_state_log *log = ctl_state_log(state, i);

		if (log->partitions[0].group >= CTL_STATE_GROUP_FIRST && log->name[0] != '_')
			ctl_json_append(logs, log_json(picture, NULL, log));
	}
	ctl_ledger_unlock(daemon->ledger);
	return logs;
}

#define LOGS(X)                                                                                    \
	X(LIST, logs, "",                                                                          \
	  ctl_api_visible(call, CTL_RULE_LOG_SEE, logs_json(call->daemon, picture)),               \
	  .of = &ctl_api_log)
const struct ctl_resource ctl_api_logs = CTL_RESOURCE("LogList", LOGS);

void ctl_api_get_logs(const struct ctl_http_call *call)
{
	const struct ctl_picture *picture = ctl_api_picture(call);

	if (picture == NULL)
		return;
	call->answer->json = CTL_OBJECT(LOGS);
	ctl_watch_release(call->daemon->watch, picture);
}

void ctl_api_get_log(const struct ctl_http_call *call)
{
	const struct ctl_picture *picture = ctl_api_picture(call);

	if (picture == NULL)
		return;
	call->answer->json = ctl_api_log_json(call, picture, call->request->parts[0]);
	ctl_watch_release(call->daemon->watch, picture);
	if (call->answer->json == NULL)
		ctl_api_no_log(call->answer, call->request->parts[0]);
}

/*
 * Whether a log can be made while the node runs: against the configuration, and against what the
 * node knows already. Nothing is changed here; what is refused is told with the next step.
 */
#include "dataplane/lcore/roster.h"

/** Clients would find the log of the configuration, and not the records of the other. */
enum qr_error dp_roster_check_names(const struct dp_config *config, qr_node node,
				    const struct store_roster *saved, struct dp_problem *problem)
{
	for (uint32_t l = 0; l < saved->log_count; l++) {
		if (saved->logs[l].group < DP_MADE_FIRST ||
		    dp_config_log(config, saved->logs[l].name) == NULL)
			continue;
		return dp_refuse(
			problem, QR_CONFIG,
			"node %u: [log %s] is in the configuration, and a log of this name was "
			"created while the cluster ran: give the section another name, with "
			"`renamed_from = %s` if it has had records. If that log was deleted since, "
			"start this node once without the section",
			node, saved->logs[l].name, saved->logs[l].name);
	}
	return QR_OK;
}

/** A section that has the groups of another log would serve its records, by its settings. */
enum qr_error dp_roster_check_places(const struct dp_host_roster *roster, qr_node node,
				     struct dp_problem *problem)
{
	for (uint32_t s = 0; s < roster->seed_count; s++) {
		const struct store_roster_log *seed = &roster->seeds[s];
		const struct store_roster_log *saved =
			store_roster_log_of(&roster->saved, seed->group);

		if (saved == NULL ||
		    (strcmp(saved->name, seed->name) == 0 && saved->partition == seed->partition))
			continue;
		if (strcmp(dp_config_log(roster->config, seed->name)->renamed_from, saved->name) ==
		    0) {
			return dp_refuse(problem, QR_CONFIG,
					 "node %u: log %s cannot be renamed, because commands have "
					 "changed it: on all nodes, call its section [log %s] "
					 "again, with renamed_from = %s",
					 node, saved->name, saved->name, seed->name);
		}
		return dp_refuse(problem, QR_CONFIG,
				 "node %u: [log %s] is in the position that log %s had, and would "
				 "get its records: put the sections back as they were, and create "
				 "new logs with 'quorate log create'",
				 node, seed->name, saved->name);
	}
	return QR_OK;
}

/** A number, and a name that no log of the configuration has. */
static enum qr_error check_new(const struct dp_config *config, const struct store_roster_log *log,
			       struct dp_problem *problem)
{
	if (log->group < DP_MADE_FIRST || log->group == UINT32_MAX) {
		return dp_refuse(problem, QR_CONFIG,
				 "group %u: numbers of logs that are created while a node runs are "
				 "from %u on",
				 log->group, DP_MADE_FIRST);
	}
	if (log->name[0] == '_' && !wire_is_daemons_log(log->name)) {
		return dp_refuse(problem, QR_CONFIG,
				 "log %s: names of users' logs do not begin with '_'", log->name);
	}
	if (dp_config_log(config, log->name) != NULL) {
		return dp_refuse(problem, QR_CONFIG,
				 "log %s is in the configuration: choose another name", log->name);
	}
	return QR_OK;
}

enum qr_error dp_roster_check_log(const struct dp_config *config,
				  const struct dp_host_roster *roster,
				  const struct store_roster_log *log, struct dp_problem *problem)
{
	struct dp_config_problem why = {""};
	qr_nodes hosts = log->hosts;
	qr_nodes holders = (hosts & log->founders) != 0 ? hosts & log->founders
							: qr_nodes_of(qr_nodes_take(&hosts));
	struct dp_log_config section = {
		.partitions = 1,
		.replicas = holders,
		.standby = log->hosts & ~holders,
		.settings = log->settings,
	};

	if (dp_roster_known(roster, log->group) == NULL && check_new(config, log, problem) != QR_OK)
		return QR_CONFIG;
	if (qr_nodes_count(log->founders) > QR_VOTERS_MAX) {
		return dp_refuse(problem, QR_CONFIG, "log %s has %u founders: name at most %u",
				 log->name, qr_nodes_count(log->founders), QR_VOTERS_MAX);
	}
	memcpy(section.name, log->name, sizeof(section.name));
	if (dp_config_check_log(config, &section, &why) != QR_OK)
		return dp_refuse(problem, QR_CONFIG, "[log %s] %s", log->name, why.text);
	return QR_OK;
}

enum qr_error dp_roster_check_known(const struct dp_host_roster *roster,
				    const struct store_roster_log *log, struct dp_problem *problem)
{
	const struct store_roster_log *same = dp_roster_known(roster, log->group);

	if (store_roster_is_closed(&roster->saved, log->group)) {
		return dp_refuse(
			problem, QR_CONFIG,
			"group %u was deleted, and numbers are not used again: use a new one",
			log->group);
	}
	for (uint32_t k = same != NULL ? (uint32_t)(same - roster->known) : 0;
	     k < roster->known_count; k++) {
		const struct store_roster_log *known = &roster->known[k];
		bool same_name =
			known->partition == log->partition && strcmp(known->name, log->name) == 0;
		struct qr_log_settings settings;

		if (known->group != log->group && !same_name)
			continue;
		settings = qr_settings_resolve(log->settings, &known->settings);
		if (known->group == log->group && same_name && known->founders == log->founders &&
		    (qr_settings_diff(&known->settings, &settings) & ~(unsigned)QR_SET_ANY_TIME) ==
			    0)
			break;
		if (known->group != log->group) {
			return dp_refuse(problem, QR_CONFIG,
					 "%s/%u is group %u: close that one first", known->name,
					 known->partition, known->group);
		}
		return dp_refuse(problem, QR_CONFIG,
				 "group %u is %s/%u already: its name, partition, founders and "
				 "durability do not change",
				 known->group, known->name, known->partition);
	}
	if (roster->next.log_count == STORE_ROSTER_LOGS_MAX &&
	    store_roster_log_of(&roster->next, log->group) == NULL) {
		return dp_refuse(problem, QR_NO_MEMORY, "%u partitions exist: delete some",
				 STORE_ROSTER_LOGS_MAX);
	}
	return QR_OK;
}

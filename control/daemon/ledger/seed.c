/*
 * Seeding the state with the logs of the configuration. A record for each; one that another daemon
 * has written meanwhile is refused, and changes nothing. And comparing the two later. Owns nothing.
 */
#include "control/daemon/ledger/seed.h"

#include "control/shared/base/clock.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"

#include "dataplane/config/keys.h"

#include <stdlib.h>
#include <string.h>

#define TIMEOUT (2 * QR_SECOND)

/* @param gone  do not host it any more. */
static json_t *arguments_of(const struct dp_log_config *log, qr_nodes gone)
{
	json_t *founders = json_array();
	json_t *hosts = json_array();

	for (uint32_t p = 0; p < log->partitions; p++) {
		(void)json_array_append_new(founders, ctl_json_nodes(log->replicas));
		(void)json_array_append_new(hosts,
					    ctl_json_nodes((log->replicas | log->standby) & ~gone));
	}
	return json_pack("{s:s, s:I, s:o, s:o}", "name", log->name, "group",
			 (json_int_t)log->first_group, "placement", founders, "hosts", hosts);
}

/* One whose records are kept in memory only is as its section says for good. */
static bool can_be(const struct dp_log_config *log)
{
	return log->partitions != 0 && log->settings.durability == WIRE_DURABLE_QUORUM;
}

static bool seed(struct ctl_ledger *ledger, const struct dp_log_config *log)
{
	struct ctl_ledger_record record = {.type = "log.seed", .by = "the configuration"};

	if (!can_be(log) || ctl_ledger_has_log(ledger, log->name))
		return true;
	record.args = arguments_of(log, 0);
	return ctl_ledger_write(ledger, record, TIMEOUT, NULL) == QR_OK &&
	       ctl_ledger_has_log(ledger, log->name);
}

bool ctl_seed_logs(struct ctl_ledger *ledger, const struct dp_config *config)
{
	bool whole = seed(ledger, &config->control);

	for (uint32_t i = 0; i < config->log_count && whole; i++)
		whole = seed(ledger, &config->logs[i]);
	return whole;
}

static void seed_copy(struct ctl_state *copy, const struct dp_log_config *log)
{
	struct ctl_outcome outcome;
	json_t *args;
	char *text;

	if (!can_be(log) || ctl_state_find_log(copy, log->name) != NULL)
		return;
	args = arguments_of(log, ctl_state_draining(copy)); /* as they will be: hosts.c */
	text = ctl_ledger_text(&(struct ctl_ledger_record){.type = "log.seed", .args = args});
	ctl_state_apply(copy, ctl_state_next(copy), text, strlen(text), &outcome);
	free(text);
	json_decref(args);
}

void ctl_seed_copy(struct ctl_state *copy, const struct dp_config *config)
{
	seed_copy(copy, &config->control);
	for (uint32_t i = 0; i < config->log_count; i++)
		seed_copy(copy, &config->logs[i]);
}

struct qr_log_settings ctl_seed_settings(const struct dp_log_config *section,
					 const struct ctl_state_log *log)
{
	struct qr_log_settings settings = log != NULL ? log->settings : section->settings;

	if (section == NULL)
		return settings;
	settings.durability = section->settings.durability;
	return qr_settings_resolve(settings, &section->settings);
}

/* ---- where the file disagrees ---- */

/* As it would stand in the file. */
static struct ctl_text value_of(const char *key, const struct dp_log_config *log)
{
	struct ctl_text value;

	dp_config_value_format(dp_config_key_find("log", key), log, value.text, sizeof(value.text));
	return value;
}

static void compare_key(char **lines, const char *key, const char *option,
			const struct dp_log_config *section, const struct dp_log_config *known)
{
	const struct ctl_text ours = value_of(key, section);
	const struct ctl_text theirs = value_of(key, known);

	if (strcmp(ours.text, theirs.text) == 0)
		return;
	ctl_heap_add(lines, "[log %s] has %s = %s, but the cluster uses %s: ", section->name, key,
		     ours.text, theirs.text);
	if (option != NULL) {
		ctl_heap_add(lines,
			     "write that into the file, or run 'quorate log alter %s --%s %s'\n",
			     section->name, option, ours.text);
	} else {
		ctl_heap_add(lines, "write that into the file, since it cannot change%s\n",
			     strcmp(key, "replicas") == 0 ? "; 'quorate member' changes members"
							  : "");
	}
}

static bool is_renamed(const struct dp_config *config, const char *name)
{
	for (uint32_t i = 0; i < config->log_count; i++) {
		if (strcmp(config->logs[i].renamed_from, name) == 0)
			return true;
	}
	return false;
}

static void compare_log(char **lines, const struct dp_config *config,
			const struct ctl_state_log *log)
{
	const struct dp_log_config *section = dp_config_log(config, log->name);
	const struct dp_log_config known = {.partitions = log->partition_count,
					    .replicas = log->partitions[0].founders,
					    .settings = ctl_seed_settings(section, log)};

	if (section == NULL) {
		ctl_heap_add(lines,
			     "[log %s] is missing, but the cluster still has the log: put the "
			     "section back, or remove it on all nodes and run 'quorate log delete "
			     "%s'\n",
			     log->name, log->name);
		return;
	}
	compare_key(lines, "partitions", NULL, section, &known);
	compare_key(lines, "replicas", NULL, section, &known);
	for (unsigned row = 0; row < QR_SETTING_COUNT; row++)
		compare_key(lines, qr_settings[row].key, qr_settings[row].option, section, &known);
}

static void compare_node(char **lines, const struct dp_config *config,
			 const struct ctl_state_node *known)
{
	const struct dp_node_config *section = dp_config_node(config, known->node);
	struct ctl_address_text host;

	if (section == NULL)
		return;
	host = ctl_units_address(section->host_ip, section->host_port);
	if (!known->is_gone && known->generation > section->generation) {
		ctl_heap_add(lines,
			     "[node %u] describes a machine that was removed: replace the section "
			     "with that of the present node %u\n",
			     known->node, known->node);
	} else if (known->is_gone) {
		ctl_heap_add(
			lines,
			"node %u was removed from the cluster: delete [node %u], and add %u to "
			"'removed' in [cluster]\n",
			known->node, known->node, known->node);
	} else if (known->host.port != 0 &&
		   (section->host_port != known->host.port ||
		    (section->named == 0 && !qr_ip_is_same(section->host_ip, known->host.ip)))) {
		ctl_heap_add(lines,
			     "[node %u] has host = %s, but the cluster uses %s: write that into "
			     "the file, or run 'quorate node move %u %s'\n",
			     known->node, host.text,
			     ctl_units_address(known->host.ip, known->host.port).text, known->node,
			     host.text);
	}
}

char *ctl_seed_compare(const struct ctl_state *state, const struct dp_config *config, qr_node own)
{
	char *lines = NULL;

	for (uint32_t i = 0; i < ctl_state_node_count(state); i++) {
		if (ctl_state_node(state, i)->node != own)
			compare_node(&lines, config, ctl_state_node(state, i));
	}
	for (uint32_t i = 0; i < ctl_state_log_count(state); i++) {
		const struct ctl_state_log *log = ctl_state_log(state, i);
		qr_group first = log->partitions[0].group;

		if (first != 0 && first < CTL_STATE_GROUP_FIRST &&
		    (dp_config_log(config, log->name) != NULL || !is_renamed(config, log->name)))
			compare_log(&lines, config, log);
	}
	return lines;
}

/*
 * The logs of the configuration get their groups in the order of the file, and a group's files do
 * not name their log. So DATA/sections records the groups that each section had at the last start.
 * A removed section stays listed as long as its files exist.
 *
 * A new name in a section's position is a rename only if `renamed_from` says so. Otherwise it would
 * serve the old log's records under its own rights and retention.
 *
 * The file also records each section's settings, so that a backup can carry them. The first start
 * after a restore refuses settings that keep less than those, and a file that lacks a restored log.
 */
#include "dataplane/quorated/sections.h"

#include "dataplane/lcore/problem.h"
#include "dataplane/quorated/witness.h"
#include "storage/io/io.h"
#include "storage/io/roster.h"
#include "storage/io/section.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define PATH_BYTES (DP_CONFIG_DIRECTORY_MAX + STORE_NAME_BYTES)
#define ROWS_MAX ((size_t)2 * DP_CONFIG_LOGS_MAX)
#define TEXT_BYTES                                                                                 \
	((DP_CONFIG_LOGS_MAX + ROWS_MAX) * STORE_SECTION_LINE_BYTES +                              \
	 DP_CONFIG_LOGS_MAX * STORE_SECTION_SETTINGS_BYTES + sizeof(STORE_SECTIONS_RESTORED))

struct sections {
	char path[PATH_BYTES];
	char text[TEXT_BYTES];
	uint32_t count;
	struct store_section rows[ROWS_MAX];
};

static struct sections recorded; /* too large for the stack; only the main thread uses it */

/** Returns false if there is no file. */
static bool load(const struct dp_node_config *node)
{
	const char *line = recorded.text;
	FILE *file;

	recorded.count = 0;
	(void)snprintf(recorded.path, sizeof(recorded.path), "%s/" STORE_SECTIONS_NAME, node->data);
	file = fopen(recorded.path, "re");
	if (file == NULL)
		return false;
	recorded.text[fread(recorded.text, 1, sizeof(recorded.text) - 1, file)] = '\0';
	(void)fclose(file);
	while (recorded.count < ROWS_MAX &&
	       store_section_next(&line, &recorded.rows[recorded.count]))
		recorded.count++;
	return true;
}

static bool exists(const struct dp_node_config *node, const char *name)
{
	char path[PATH_BYTES];

	(void)snprintf(path, sizeof(path), "%s/%s", node->data, name);
	return access(path, F_OK) == 0;
}

static bool has_files(const void *context, qr_group group)
{
	char name[STORE_NAME_BYTES];

	store_group_name(name, group);
	return exists(context, name);
}

static void refuse(const void *context, const char *reason)
{
	const struct dp_node_config *node = context;

	dp_warn("node %u: %s", node->node, reason);
}

static bool serves_restored_logs(const struct dp_node_config *node,
				 const struct store_section_check *check)
{
	if (store_section_check_served(check, false))
		return true;
	refuse(node, "the configuration lacks restored logs: add their sections at its end, in "
		     "this order. "
		     "You can remove them once the node has started");
	return false;
}

static bool keeps_restored_records(const struct dp_node_config *node,
				   const struct store_section_check *check)
{
	struct store_roster roster = {
		.logs = calloc(STORE_ROSTER_LOGS_MAX, sizeof(*roster.logs)),
		.closed = calloc(STORE_ROSTER_CLOSED_MAX, sizeof(*roster.closed))};
	int folder = open(node->data, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	struct store_problem ignored; /* The start reports it. */
	bool is_kept;

	if (roster.logs == NULL || roster.closed == NULL ||
	    store_roster_read(folder, &roster, &ignored) != QR_OK)
		roster.log_count = 0;
	is_kept = store_section_check_settings(check, &roster);
	if (!is_kept) {
		refuse(node,
		       "the configuration keeps less than the cluster did before this restore: put "
		       "those values into it. You can lower them once the node has started");
	}
	(void)close(folder);
	free(roster.logs);
	free(roster.closed);
	return is_kept;
}

bool dp_sections_check(const struct dp_config *config, qr_nodes nodes)
{
	struct store_section_log logs[DP_CONFIG_LOGS_MAX];

	for (uint32_t l = 0; l < config->log_count; l++) {
		const struct dp_log_config *log = &config->logs[l];

		logs[l] = (struct store_section_log){log->name, log->renamed_from, log->first_group,
						     log->partitions, &log->settings};
	}
	while (nodes != 0) {
		const struct dp_node_config *node = dp_config_node(config, qr_nodes_take(&nodes));
		const struct store_section_check check = {
			recorded.text, logs, config->log_count, node, has_files, refuse};

		if (!load(node))
			continue;
		if (!store_section_check_places(&check))
			return false;
		/* The restore may not have seen this file, or an earlier state of it. */
		if (strstr(recorded.text, STORE_SECTIONS_RESTORED) != NULL &&
		    (!serves_restored_logs(node, &check) || !keeps_restored_records(node, &check)))
			return false;
	}
	return true;
}

static void print_rows(const struct dp_config *config, const struct dp_node_config *node,
		       char *text)
{
	const struct store_section_check check = {.context = node, .has_files = has_files};
	struct store_section section = {0};

	for (uint32_t l = 0; l < config->log_count; l++) {
		const struct dp_log_config *log = &config->logs[l];

		section.first_group = log->first_group;
		section.end_group = log->first_group + log->partitions;
		(void)snprintf(section.name, sizeof(section.name), "%s", log->name);
		text += store_section_print(&section, text);
	}
	for (uint32_t r = 0; r < recorded.count; r++) {
		struct store_section removed = recorded.rows[r];

		removed.is_removed = true;
		if (store_section_has_files(&check, &removed, section.end_group, QR_CREATED_FIRST))
			text += store_section_print(&removed, text);
	}
	for (uint32_t l = 0; l < config->log_count; l++) {
		text += store_section_print_settings(config->logs[l].first_group,
						     &config->logs[l].settings, text);
	}
}

/** A first start may have died after it wrote the identity and one of these marks. */
static bool began_empty(const struct dp_node_config *node)
{
	return !exists(node, "node") || exists(node, "unproven") || exists(node, "lost-data");
}

qr_nodes dp_sections_unchecked(const struct dp_config *config, qr_nodes nodes)
{
	qr_nodes unchecked = 0;

	while (nodes != 0 && config->log_count != 0) {
		const struct dp_node_config *node = dp_config_node(config, qr_nodes_take(&nodes));

		if (load(node) ? recorded.count == 0 : began_empty(node))
			unchecked |= qr_nodes_of(node->node);
	}
	return unchecked;
}

void dp_sections_record(const struct dp_config *config, qr_nodes nodes, qr_nodes unchecked)
{
	static char text[TEXT_BYTES];

	while (nodes != 0) {
		const struct dp_node_config *node = dp_config_node(config, qr_nodes_take(&nodes));
		bool has_file = load(node);

		text[0] = '\0';
		if (!qr_nodes_has(unchecked, node->node))
			print_rows(config, node, text);
		if ((has_file && strcmp(text, recorded.text) == 0) ||
		    dp_witness_save(recorded.path, text, false))
			continue;
		/* A node must start on a full disk. The earlier list then stays. */
		dp_warn("%s cannot be written (%s), so a later start may not "
			"notice that a [log] section has moved",
			recorded.path, strerrordesc_np(errno));
	}
}

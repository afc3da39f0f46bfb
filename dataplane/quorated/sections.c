/*
 * The logs of the configuration get their groups in the order of the file, and a group's files do
 * not name their log. So DATA/sections records the groups that each section had at the last start.
 * A removed section stays listed as long as its files exist.
 *
 * A new name in a section's position is a rename only if `renamed_from` says so. Otherwise it would
 * serve the old log's records under its own rights and retention.
 *
 * The file also records each section's settings, so that a backup can carry them.
 */
#include "dataplane/quorated/sections.h"

#include "dataplane/lcore/problem.h"
#include "dataplane/quorated/witness.h"
#include "storage/io/io.h"
#include "storage/io/section.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#define PATH_BYTES (DP_CONFIG_DIRECTORY_MAX + STORE_NAME_BYTES)
#define ROWS_MAX ((size_t)2 * DP_CONFIG_LOGS_MAX)
#define TEXT_BYTES                                                                                 \
	((DP_CONFIG_LOGS_MAX + ROWS_MAX) * STORE_SECTION_LINE_BYTES +                              \
	 DP_CONFIG_LOGS_MAX * STORE_SECTION_SETTINGS_BYTES)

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
	while (recorded.count < ROWS_MAX && *line != '\0') {
		recorded.count += store_section_parse(line, &recorded.rows[recorded.count]);
		line += strcspn(line, "\n");
		line += *line == '\n';
	}
	return true;
}

static bool exists(const struct dp_node_config *node, const char *name)
{
	char path[PATH_BYTES];

	(void)snprintf(path, sizeof(path), "%s/%s", node->data, name);
	return access(path, F_OK) == 0;
}

/** True if the node has files of one of the row's groups from `first` to before `end`. */
static bool has_files(const struct dp_node_config *node, const struct store_section *row,
		      qr_group first, qr_group end)
{
	for (qr_group group = MAX(first, row->first_group); group < end && group < row->end_group;
	     group++) {
		char name[STORE_NAME_BYTES];

		store_group_name(name, group);
		if (exists(node, name))
			return true;
	}
	return false;
}

/** A node without the log's files refuses a move too, because it tells clients the log's groups. */
static bool is_in_place(const struct dp_node_config *node, const struct store_section *row,
			const struct dp_log_config *log)
{
	bool is_namesake = strcmp(row->name, log->name) == 0;

	if (row->first_group == log->first_group &&
	    (is_namesake || !row->is_removed || strcmp(row->name, log->renamed_from) == 0))
		return true;
	if (is_namesake && (!row->is_removed || has_files(node, row, 0, QR_CREATED_FIRST))) {
		dp_warn("node %u: [log %s] has moved in the configuration, and would "
			"lose its records: put the sections and their `partitions` back as "
			"they were",
			node->node, log->name);
		return false;
	}
	if (has_files(node, row, log->first_group, log->first_group + log->partitions)) {
		dp_warn("node %u: [log %s] is in the position that log %s had, and "
			"would get its records (%s/group-%08x): put the sections back as they "
			"were, and create new logs with 'quorate log create'",
			node->node, log->name, row->name, node->data,
			MAX(row->first_group, log->first_group));
		return false;
	}
	return true;
}

static bool keeps_name(const struct dp_node_config *node, const struct store_section *row,
		       const struct dp_log_config *log)
{
	if (row->first_group != log->first_group || row->is_removed ||
	    strcmp(row->name, log->name) == 0 || strcmp(row->name, log->renamed_from) == 0)
		return true;
	dp_warn("node %u: [log %s] is in the position that log %s had, and would get its "
		"records: put the sections back as they were, and create new logs with "
		"'quorate log create'. To rename log %s instead, add this line to the "
		"section: renamed_from = %s",
		node->node, log->name, row->name, row->name, row->name);
	return false;
}

static bool holds_for_all(const struct dp_config *config, const struct dp_node_config *node,
			  typeof(keeps_name) check)
{
	for (uint32_t r = 0; r < recorded.count; r++) {
		for (uint32_t l = 0; l < config->log_count; l++) {
			if (!check(node, &recorded.rows[r], &config->logs[l]))
				return false;
		}
	}
	return true;
}

bool dp_sections_check(const struct dp_config *config, qr_nodes nodes)
{
	while (nodes != 0) {
		const struct dp_node_config *node = dp_config_node(config, qr_nodes_take(&nodes));

		(void)load(node);
		/* Moves come first, because `renamed_from` would be wrong advice for them. */
		if (!holds_for_all(config, node, is_in_place) ||
		    !holds_for_all(config, node, keeps_name))
			return false;
	}
	return true;
}

static void print_rows(const struct dp_config *config, const struct dp_node_config *node,
		       char *text)
{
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
		if (has_files(node, &removed, section.end_group, QR_CREATED_FIRST))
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

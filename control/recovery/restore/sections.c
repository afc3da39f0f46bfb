/*
 * The [log] sections of a restore's source. They go into the new directory, whose node then refuses
 * a configuration that contradicts them, lacks some, or keeps less (dataplane/quorated/sections.c).
 * If the restore has that configuration, it applies the same rules first, while nothing is replaced
 * yet. It also refuses one under which a restored log would not open.
 */
#include "control/recovery/restore/internal.h"

#include "storage/io/section.h"

#include <sys/stat.h>

/**
 * Returns the configuration with which the restored node will start, or NULL if that is unknown.
 */
static const struct dp_config *find_config(const struct restore *restore)
{
	const struct tool_options *options = restore->options;
	const struct dp_config *config = tool_names_config(restore->cluster);
	const struct dp_node_config *node;
	struct stat data;
	struct stat target;

	if (config == NULL || options->group_given || options->log != NULL)
		return NULL;
	if (options->known != 0 || options->survivor != NULL) /* `quorate recover` */
		return config;
	/* A plain restore into another directory may serve another machine. */
	node = dp_config_node(config, options->node);
	return node != NULL && restore->directory != NULL && stat(node->data, &data) == 0 &&
			       fstat(restore->directory->fd, &target) == 0 &&
			       data.st_dev == target.st_dev && data.st_ino == target.st_ino
		       ? config
		       : NULL;
}

bool tool_sections_has_node_file(const struct restore *restore)
{
	return find_config(restore) != NULL;
}

/**
 * The text of the file, without a zero byte. An old archive only has names. An old backup has
 * nothing, and an empty list makes the node ask its peers instead.
 */
static struct archive_buffer print_sections(const struct restore *restore)
{
	struct archive_buffer text = {0};

	if (restore->layout.sections.size_bytes != 0) {
		archive_buffer_add(&text, restore->layout.sections.data,
				   restore->layout.sections.size_bytes - 1);
		return text;
	}
	TOOL_EACH (const struct tool_planned, log, restore->plan.logs) {
		const struct archive_row *row = &log->row;
		const struct tool_planned *next = tool_plan_find(&restore->plan, row->group + 1);
		struct store_section section = {row->group - row->partition, row->group + 1,
						.is_removed = true};
		char line[STORE_SECTION_LINE_BYTES];

		if (row->group == 0 || row->group >= QR_CREATED_FIRST || log->is_deleted ||
		    (next != NULL && next->row.partition > row->partition))
			continue;
		(void)snprintf(section.name, sizeof(section.name), "%s", row->name);
		archive_buffer_add(&text, line, store_section_print(&section, line));
	}
	return text;
}

static bool has_files(const void *context, qr_group group)
{
	return tool_restore_find_copy(context, group) != NULL;
}

static void refuse(const void *context, const char *reason)
{
	(void)context;
	(void)printf("%s\n", reason);
}

/** A row that commands have changed names the founders itself, so the file does not matter. */
static bool keeps_founders(const struct restore *restore, const struct dp_log_config *log)
{
	for (qr_group group = log->first_group; group - log->first_group < log->partitions;
	     group++) {
		const struct copy *copy = tool_restore_find_copy(restore, group);
		const struct store_roster_log *row =
			store_roster_log_of(&restore->layout.roster, group);
		qr_nodes founders = copy != NULL ? copy->begin.configuration.voters : 0;

		if (founders == 0 || founders == log->replicas || copy->end.last.index == 0 ||
		    (restore->layout.has_roster && row != NULL && !row->follows_file))
			continue;
		(void)(group == 0 ? printf("[control] has changed. It had nodes = ")
				  : printf("[log %s] has changed. It had replicas = ", log->name));
		for (const char *comma = ""; founders != 0; comma = ",")
			(void)printf("%s%u", comma, qr_nodes_take(&founders));
		(void)putchar('\n');
		return false;
	}
	return true;
}

/** Print the settings under which a log would not open (storage/engine/recover_slots.c). */
static bool opens_all_logs(const struct restore *restore, const struct dp_config *config)
{
	bool opens = keeps_founders(restore, &config->control);

	for (uint32_t c = 0; opens && c < restore->count; c++) {
		const struct store_geometry *had = &restore->copies[c].begin.geometry;

		if (restore->copies[c].end.last.index == 0 ||
		    (had->segment_blocks == qr_blocks_for(config->segment_bytes) &&
		     had->stride_blocks == qr_blocks_for(config->stride_bytes)))
			continue;
		(void)printf("[storage] has changed. It had segment = %uK and stride = %uK\n",
			     had->segment_blocks * (QR_BLOCK_BYTES >> 10),
			     had->stride_blocks * (QR_BLOCK_BYTES >> 10));
		opens = false;
	}
	for (uint32_t l = 0; l < config->log_count; l++)
		opens &= keeps_founders(restore, &config->logs[l]);
	return opens;
}

/** Print the restored logs that lie beyond the file's last section. A node ignores those. */
static bool serves_all_logs(const struct restore *restore, const struct store_section_check *check)
{
	qr_group end = store_section_end_group(check);
	const struct store_section rest = {.first_group = end, .end_group = QR_CREATED_FIRST};

	/* Survivors keep the file that they ran with. */
	if (check->text[0] == '\0' && restore->options->survivor == NULL &&
	    store_section_has_files(check, &rest, end, QR_CREATED_FIRST)) {
		(void)printf("Groups from %u on have no section, and WOULD NOT BE SERVED\n", end);
		return false;
	}
	/* Without a layout, print_sections calls every section removed. */
	return store_section_check_served(check, restore->layout.sections.size_bytes == 0);
}

/** A source without a layout cannot show that the cluster had these settings too. */
static void print_unchecked_settings(const struct dp_config *config)
{
	for (const struct dp_log_config *log = config->logs;
	     log != config->logs + config->log_count; log++) {
		if (log->settings.retention_age_ms == 0 && log->settings.compaction == 0)
			continue;
		(void)printf("[log %s] MAY DELETE RESTORED RECORDS by its %s: the source does not "
			     "record the cluster's value, so check it.\n",
			     log->name,
			     log->settings.retention_age_ms != 0 ? "retention_age" : "compaction");
	}
}

enum qr_error tool_sections_check_file(struct restore *restore)
{
	const struct dp_config *config = find_config(restore);
	struct store_section_log logs[DP_CONFIG_LOGS_MAX];
	struct store_section_check check = {.logs = logs, .context = restore, has_files, refuse};
	const char *refusal = NULL;
	struct archive_buffer text;

	if (config == NULL)
		return QR_OK;
	for (; check.log_count < config->log_count; check.log_count++) {
		const struct dp_log_config *log = &config->logs[check.log_count];

		logs[check.log_count] =
			(struct store_section_log){log->name, log->renamed_from, log->first_group,
						   log->partitions, &log->settings};
	}
	text = print_sections(restore);
	if (text.size_bytes == 0 && config->log_count != 0 && restore->options->archive == NULL) {
		(void)printf("THE BACKUP DOES NOT NAME ITS LOGS, so the [log] sections get its "
			     "groups in their order: check the names and sizes above.\n");
	}
	if (restore->layout.sections.size_bytes == 0 && restore->options->survivor == NULL)
		print_unchecked_settings(config);
	archive_buffer_add(&text, "", 1);
	check.text = (const char *)text.data;
	if (!store_section_check_places(&check)) {
		refusal = "the node would refuse these [log] sections: correct the configuration";
	} else if (!opens_all_logs(restore, config)) {
		refusal =
			"the restored logs would not open: put those values into the configuration";
	} else if (!serves_all_logs(restore, &check) && !restore->options->incomplete) {
		refusal = "the configuration lacks restored logs: add their sections at its end, "
			  "in this order, or give those logs up with --incomplete";
	} else if (!store_section_check_settings(&check, &restore->layout.roster) &&
		   !restore->options->incomplete) {
		refusal = "the configuration keeps less than the cluster did: put those values "
			  "into it, or give the records up with --incomplete";
	}
	archive_buffer_fini(&text);
	return refusal != NULL ? store_problem_set(&restore->problem, QR_CONFIG, "%s", refusal)
			       : QR_OK;
}

/**
 * The operator has seen and accepted this file. So the groups that it lacks count as removed, and
 * its settings replace those of the source.
 */
static void accept_file(struct archive_buffer *text, const struct dp_config *config)
{
	const struct dp_log_config *last =
		config->log_count != 0 ? &config->logs[config->log_count - 1] : &config->control;
	qr_group end = last->first_group + last->partitions;
	char line[STORE_SECTION_LINE_BYTES + STORE_SECTION_SETTINGS_BYTES];
	struct archive_buffer source = *text;
	struct store_section row;

	*text = (struct archive_buffer){0};
	archive_buffer_add(&source, "", 1);
	for (const char *next = (const char *)source.data; store_section_next(&next, &row);) {
		if (!row.is_removed && row.first_group < end && end < row.end_group) {
			struct store_section served = row;

			served.end_group = end;
			archive_buffer_add(text, line, store_section_print(&served, line));
		}
		row.is_removed |= row.end_group > end;
		archive_buffer_add(text, line, store_section_print(&row, line));
	}
	if (strstr((const char *)source.data, "\nsettings ") != NULL) {
		for (const struct dp_log_config *log = config->logs;
		     log != config->logs + config->log_count; log++) {
			archive_buffer_add(text, line,
					   store_section_print_settings(log->first_group,
									&log->settings, line));
		}
	}
	archive_buffer_fini(&source);
}

enum qr_error tool_sections_write(struct restore *restore, int folder)
{
	const struct dp_config *config = find_config(restore);
	struct archive_buffer text;
	enum qr_error error;

	if (restore->options->log != NULL)
		return QR_OK;
	text = print_sections(restore);
	if (text.size_bytes != 0) {
		if (config != NULL && restore->options->incomplete)
			accept_file(&text, config);
		/* The text already ends with the marker's first line feed. */
		archive_buffer_add(&text, &STORE_SECTIONS_RESTORED[1],
				   strlen(STORE_SECTIONS_RESTORED) - 1);
	}
	error = tool_restore_write_text(restore, folder, STORE_SECTIONS_NAME, text.data,
					text.size_bytes);
	archive_buffer_fini(&text);
	return error;
}

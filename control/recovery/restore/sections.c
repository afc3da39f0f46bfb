/*
 * The [log] sections of a restore's source. They go into the new directory, whose node then refuses
 * a configuration that contradicts them, or that keeps less (dataplane/quorated/sections.c). If the
 * restore has that configuration, it applies the same rules first, while nothing is replaced yet.
 */
#include "control/recovery/restore/internal.h"

#include "storage/io/section.h"

#include <sys/stat.h>

/** Returns the configuration with which the restored node will start, or NULL if that is unknown. */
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

enum qr_error tool_sections_check_file(struct restore *restore)
{
	const struct dp_config *config = find_config(restore);
	struct store_section_log logs[DP_CONFIG_LOGS_MAX];
	struct store_section_check check = {.logs = logs, .context = restore, has_files, refuse};
	enum qr_error error = QR_OK;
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
	archive_buffer_add(&text, "", 1);
	check.text = (const char *)text.data;
	if (!store_section_check_places(&check)) {
		error = store_problem_set(
			&restore->problem, QR_CONFIG,
			"the node would refuse these [log] sections: correct the configuration");
	} else if (!store_section_check_settings(&check, &restore->layout.roster) &&
		   !restore->options->incomplete) {
		error = store_problem_set(
			&restore->problem, QR_CONFLICT,
			"the configuration keeps less than the cluster did: put those "
			"values into it, or give the records up with --incomplete");
	}
	archive_buffer_fini(&text);
	return error;
}

/** The operator has seen and accepted these settings, so they replace those of the source. */
static void accept_settings(struct archive_buffer *text, const struct dp_config *config)
{
	static const char prefix[] = "\nsettings ";
	const uint8_t *first = memmem(text->data, text->size_bytes, prefix, strlen(prefix));

	if (first == NULL)
		return;
	text->size_bytes = (size_t)(first - text->data) + 1;
	for (const struct dp_log_config *log = config->logs;
	     log != config->logs + config->log_count; log++) {
		char line[STORE_SECTION_SETTINGS_BYTES];

		archive_buffer_add(
			text, line,
			store_section_print_settings(log->first_group, &log->settings, line));
	}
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
			accept_settings(&text, config);
		/* The text already ends with the marker's first line feed. */
		archive_buffer_add(&text, &STORE_SECTIONS_RESTORED[1],
				   strlen(STORE_SECTIONS_RESTORED) - 1);
	}
	error = tool_restore_write_text(restore, folder, STORE_SECTIONS_NAME, text.data,
					text.size_bytes);
	archive_buffer_fini(&text);
	return error;
}

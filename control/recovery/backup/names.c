/* Reads the names in names.h. A missing or damaged roster only leaves names out. */
#include "control/recovery/backup/names.h"

#include "consensus/wire/wire.h"
#include "control/recovery/archive/catalog.h"
#include "storage/io/roster.h"

#include <stdio.h>
#include <stdlib.h>

struct store_roster *tool_names_scratch_roster(void)
{
	static struct store_roster_log logs[STORE_ROSTER_LOGS_MAX];
	static struct store_roster_range closed[STORE_ROSTER_CLOSED_MAX];
	static struct store_roster roster;

	roster = (struct store_roster){.logs = logs, .closed = closed};
	return &roster;
}

static const struct tool_name *find(const struct tool_names *names, qr_group group)
{
	TOOL_EACH (const struct tool_name, name, names->partitions) {
		if (name->group == group)
			return name;
	}
	return NULL;
}

static void add(struct tool_names *names, qr_group group, const char *log, uint32_t partition)
{
	struct tool_name name = {.group = group};

	(void)snprintf(name.text, sizeof(name.text), "%.*s/%u", STORE_ROSTER_NAME_MAX, log,
		       partition);
	archive_buffer_add(&names->partitions, &name, sizeof(name));
}

/** Returns the number after a separator, or 0 if that separator does not follow. */
static uint64_t take_number(char **at, char separator)
{
	return **at == separator ? strtoull(*at + 1, at, 10) : 0;
}

static void read_configured(struct tool_names *names, char *list)
{
	while (strchr(list, '=') != NULL) {
		int length = (int)strcspn(list, "=");
		struct tool_configured log = {0};

		(void)snprintf(log.name, sizeof(log.name), "%.*s", length, list);
		list += length;
		log.first_group = (qr_group)take_number(&list, '=');
		log.partitions = (uint32_t)qr_earlier(take_number(&list, '+'), QR_PARTITIONS_MAX);
		log.replicas = take_number(&list, ':');
		log.standby = take_number(&list, ':');
		for (unsigned row = 0; row < QR_SETTING_COUNT; row++)
			log.settings.values[row] = take_number(&list, ':');
		archive_buffer_add(&names->configured, &log, sizeof(log));
		list += *list == ',';
	}
}

void tool_names_init_from(struct tool_names *ret_names, const struct store_roster *roster,
			  uint64_t cluster)
{
	char *configured = secure_getenv("QUORATE_NAMES");
	char *colon = configured != NULL ? strchr(configured, ':') : NULL;
	char name[STORE_ROSTER_NAME_MAX + 1] = "";

	*ret_names = (struct tool_names){0};
	if (colon != NULL)
		(void)snprintf(name, sizeof(name), "%.*s", (int)(colon - configured), configured);
	if (colon != NULL &&
	    wire_cluster_id(name) == cluster) /* The file may be another cluster's. */
		read_configured(ret_names, colon + 1);
	for (uint32_t l = 0; l < roster->log_count; l++) {
		add(ret_names, roster->logs[l].group, roster->logs[l].name,
		    roster->logs[l].partition);
	}
	archive_buffer_add(&ret_names->deleted, roster->closed,
			   roster->closed_count * sizeof(roster->closed[0]));
	TOOL_EACH (const struct tool_configured, log, ret_names->configured) {
		for (uint32_t p = 0; log->first_group != 0 && p < log->partitions; p++) {
			if (store_roster_log_of(roster, log->first_group + p) == NULL)
				add(ret_names, log->first_group + p, log->name, p);
		}
	}
}

void tool_names_init(struct tool_names *ret_names, int folder, uint64_t cluster)
{
	struct store_roster *roster = tool_names_scratch_roster();
	struct store_problem ignored;

	if (folder >= 0)
		(void)!store_roster_read(folder, roster, &ignored);
	tool_names_init_from(ret_names, roster, cluster);
}

void tool_names_fini(struct tool_names *names)
{
	archive_buffer_fini(&names->partitions);
	archive_buffer_fini(&names->deleted);
	archive_buffer_fini(&names->configured);
}

bool tool_names_has(const struct tool_names *names, qr_group group)
{
	return find(names, group) != NULL;
}

bool tool_names_is_deleted(const struct tool_names *names, qr_group group)
{
	const struct store_roster_ranges deleted = {
		(const void *)names->deleted.data,
		(uint32_t)(names->deleted.size_bytes / sizeof(struct store_roster_range))};

	return store_roster_ranges_have(&deleted, group);
}

void tool_names_find(const struct tool_names *names, qr_group group, char ret_text[TOOL_NAME_BYTES])
{
	const struct tool_name *name = find(names, group);

	ret_text[0] = '\0';
	if (group == 0 || name != NULL) {
		(void)snprintf(ret_text, TOOL_NAME_BYTES, "%.*s, ", TOOL_NAME_BYTES - 3,
			       group == 0 ? "_control" : name->text);
	}
}

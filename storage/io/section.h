/*
 * The lines of the text file DATA/sections. It records the groups of each [log] section, and then
 * the settings that the file gives each. A restore adds a last line, which the node's first
 * start removes. Release 0.5.0 skips all lines but those of the groups.
 *
 * The rules for a configuration are here too, so that a restore refuses what its node would refuse.
 */
#ifndef QR_STORE_IO_SECTION_H
#define QR_STORE_IO_SECTION_H

#include "storage/format/roster.h"

#define STORE_SECTIONS_NAME "sections"
#define STORE_SECTIONS_RESTORED "\nrestored\n"
#define STORE_SECTION_LINE_BYTES (STORE_ROSTER_NAME_MAX + sizeof("65535 65536 1 \n"))
#define STORE_SECTION_SETTINGS_BYTES (sizeof("settings 65535\n") + (size_t)21 * QR_SETTING_COUNT)

struct store_section {
	qr_group first_group;
	qr_group end_group;
	bool is_removed; /* the section, or its last partitions */
	char name[STORE_ROSTER_NAME_MAX + 1];
};

/** Returns the line's length, which includes its line feed. */
size_t store_section_print(const struct store_section *section,
			   char ret_line[static STORE_SECTION_LINE_BYTES]);
/** Reads the first line of `text`. Returns false if that line describes no section. */
bool store_section_parse(const char *text, struct store_section *ret_section);

/** Returns the line's length, which includes its line feed. */
size_t store_section_print_settings(qr_group first_group, const struct qr_log_settings *settings,
				    char ret_line[static STORE_SECTION_SETTINGS_BYTES]);
/** Searches a whole file. Returns false if it has no valid settings of that section. */
bool store_section_find_settings(const char *text, qr_group first_group,
				 struct qr_log_settings *ret_settings);
/** Read the next section from `*text`, and move that on. Returns false at the end of the file. */
bool store_section_next(const char **text, struct store_section *ret_section);

/** A [log] section of the configuration. */
struct store_section_log {
	const char *name;
	const char *renamed_from;
	qr_group first_group;
	uint32_t partitions;
	const struct qr_log_settings *settings;
};

struct store_section_check {
	const char *text; /* of the file `sections` */
	const struct store_section_log *logs;
	uint32_t log_count;
	const void *context;
	bool (*has_files)(const void *context, qr_group group);
	void (*refuse)(const void *context, const char *reason);
};

/** True if there are files of one of the row's groups from `first` to before `end`. */
bool store_section_has_files(const struct store_section_check *check,
			     const struct store_section *row, qr_group first, qr_group end);
/** Returns false, after one call of `refuse`, if a log would lose its records or get another's. */
bool store_section_check_places(const struct store_section_check *check);
/** The first group after those of the configuration. */
qr_group store_section_end_group(const struct store_section_check *check);
/**
 * Returns false, after calling `refuse` for each such section, if a section has files beyond the
 * configuration's last group. A removed section counts only with `counts_removed`.
 */
bool store_section_check_served(const struct store_section_check *check, bool counts_removed);
/**
 * Returns false, after calling `refuse` for each such setting, if the logs would delete records
 * that the recorded settings keep. The roster's settings override both.
 */
bool store_section_check_settings(const struct store_section_check *check,
				  const struct store_roster *roster);

#endif

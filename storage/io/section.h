/*
 * The lines of the text file DATA/sections. It records the groups of each [log] section, and then
 * the settings that the file gives each. Release 0.5.0 skips the lines of settings.
 */
#ifndef QR_STORE_IO_SECTION_H
#define QR_STORE_IO_SECTION_H

#include "storage/format/roster.h"

#define STORE_SECTIONS_NAME "sections"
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

#endif

/* The lines of DATA/sections; see section.h. */
#include "storage/io/section.h"

#include "consensus/base/assert.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

size_t store_section_print(const struct store_section *section,
			   char ret_line[static STORE_SECTION_LINE_BYTES])
{
	(void)snprintf(ret_line, STORE_SECTION_LINE_BYTES, "%u %u %d %s\n", section->first_group,
		       section->end_group, section->is_removed, section->name);
	return strlen(ret_line);
}

bool store_section_parse(const char *text, struct store_section *ret_section)
{
	const char *end = text + strcspn(text, "\n");
	unsigned long first_group;
	unsigned long end_group;
	char *at;

	first_group = strtoul(text, &at, 10);
	end_group = strtoul(at, &at, 10);
	*ret_section = (struct store_section){(qr_group)first_group, (qr_group)end_group,
					      .is_removed = strtoul(at, &at, 10) != 0};
	at += strspn(at, " ");
	if (first_group >= end_group || end_group > QR_CREATED_FIRST || at >= end ||
	    end - at > STORE_ROSTER_NAME_MAX)
		return false;
	memcpy(ret_section->name, at, (size_t)(end - at));
	return true;
}

size_t store_section_print_settings(qr_group first_group, const struct qr_log_settings *settings,
				    char ret_line[static STORE_SECTION_SETTINGS_BYTES])
{
	const size_t room_bytes = STORE_SECTION_SETTINGS_BYTES;
	size_t length = (size_t)snprintf(ret_line, room_bytes, "settings %u", first_group);

	QR_ASSERT(first_group < QR_CREATED_FIRST);
	for (unsigned row = 0; row < QR_SETTING_COUNT; row++) {
		length += (size_t)snprintf(ret_line + length, room_bytes - length, " %llu%s",
					   (unsigned long long)settings->values[row],
					   row + 1 == QR_SETTING_COUNT ? "\n" : "");
	}
	return length;
}

bool store_section_find_settings(const char *text, qr_group first_group,
				 struct qr_log_settings *ret_settings)
{
	struct qr_log_settings settings = {0}; /* An older release knows fewer rows. */
	char prefix[sizeof("\nsettings 4294967295 ")];
	char *at;

	(void)snprintf(prefix, sizeof(prefix), "\nsettings %u ", first_group);
	at = strstr(text, prefix);
	if (at == NULL || strchr(at + 1, '\n') == NULL)
		return false;
	at += strlen(prefix) - 1;
	for (unsigned row = 0; row < QR_SETTING_COUNT && *at != '\n'; row++) {
		if (at[0] != ' ' || at[1] < '0' || at[1] > '9')
			return false;
		settings.values[row] = strtoull(at, &at, 10);
	}
	*ret_settings = settings;
	return true;
}

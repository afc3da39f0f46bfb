/* The lines of DATA/sections, and the configurations that they allow; see section.h. */
#include "storage/io/section.h"

#include "consensus/base/assert.h"

#include <inttypes.h>
#include <stdarg.h>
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

bool store_section_next(const char **text, struct store_section *ret_section)
{
	bool is_found = false;

	while (!is_found && **text != '\0') {
		is_found = store_section_parse(*text, ret_section);
		*text += strcspn(*text, "\n");
		*text += **text == '\n';
	}
	return is_found;
}

/* ---- places ---- */

/** Always returns false. */
__attribute__((format(printf, 2, 3))) static bool refuse(const struct store_section_check *check,
							 const char *format, ...)
{
	char reason[512];
	va_list values;

	va_start(values, format);
	(void)vsnprintf(reason, sizeof(reason), format, values);
	va_end(values);
	check->refuse(check->context, reason);
	return false;
}

bool store_section_has_files(const struct store_section_check *check,
			     const struct store_section *row, qr_group first, qr_group end)
{
	for (qr_group group = (qr_group)qr_later(first, row->first_group);
	     group < end && group < row->end_group; group++) {
		if (check->has_files(check->context, group))
			return true;
	}
	return false;
}

/** A node without the log's files refuses a move too, because it tells clients the log's groups. */
static bool is_in_place(const struct store_section_check *check, const struct store_section *row,
			const struct store_section_log *log)
{
	bool is_namesake = strcmp(row->name, log->name) == 0;

	if (row->first_group == log->first_group &&
	    (is_namesake || !row->is_removed || strcmp(row->name, log->renamed_from) == 0))
		return true;
	if (is_namesake &&
	    (!row->is_removed || store_section_has_files(check, row, 0, QR_CREATED_FIRST))) {
		return refuse(check,
			      "[log %s] has moved in the configuration, and would lose its "
			      "records: put the sections and their `partitions` back as they were",
			      log->name);
	}
	if (store_section_has_files(check, row, log->first_group,
				    log->first_group + log->partitions)) {
		return refuse(check,
			      "[log %s] is in the position that log %s had, and would get its "
			      "records (group-%08x): put the sections back as they were, and "
			      "create new logs with 'quorate log create'",
			      log->name, row->name,
			      (qr_group)qr_later(row->first_group, log->first_group));
	}
	return true;
}

static bool keeps_name(const struct store_section_check *check, const struct store_section *row,
		       const struct store_section_log *log)
{
	if (row->first_group != log->first_group || row->is_removed ||
	    strcmp(row->name, log->name) == 0 || strcmp(row->name, log->renamed_from) == 0)
		return true;
	return refuse(
		check,
		"[log %s] is in the position that log %s had, and would get its records: put the "
		"sections back as they were, and create new logs with 'quorate log create'. To "
		"rename log %s instead, add this line to the section: renamed_from = %s",
		log->name, row->name, row->name, row->name);
}

static bool holds_for_all(const struct store_section_check *check, typeof(keeps_name) rule)
{
	struct store_section row;

	for (const char *text = check->text; store_section_next(&text, &row);) {
		for (uint32_t l = 0; l < check->log_count; l++) {
			if (!rule(check, &row, &check->logs[l]))
				return false;
		}
	}
	return true;
}

bool store_section_check_places(const struct store_section_check *check)
{
	/* Moves come first, because `renamed_from` would be wrong advice for them. */
	return holds_for_all(check, is_in_place) && holds_for_all(check, keeps_name);
}

qr_group store_section_end_group(const struct store_section_check *check)
{
	const struct store_section_log *last = check->logs + qr_later(check->log_count, 1) - 1;

	return check->log_count != 0 ? last->first_group + last->partitions : 1;
}

bool store_section_check_served(const struct store_section_check *check, bool counts_removed)
{
	qr_group end = store_section_end_group(check);
	struct store_section row;
	bool is_served = true;

	for (const char *text = check->text; store_section_next(&text, &row);) {
		if ((counts_removed || !row.is_removed) &&
		    store_section_has_files(check, &row, end, QR_CREATED_FIRST)) {
			is_served = refuse(
				check,
				"[log %s] WOULD NOT BE SERVED in full. It had partitions = %u",
				row.name, row.end_group - row.first_group);
		}
	}
	return is_served;
}

/* ---- settings ---- */

/** How much a setting keeps. Higher is more, and a setting without effect keeps everything. */
static uint64_t keeps(const struct qr_log_settings *settings, unsigned row)
{
	uint64_t value = settings->values[row];
	bool compacts = settings->compaction != QR_COMPACTION_OFF;

	if (row == QR_ROW_retention_bytes || row == QR_ROW_retention_age_ms)
		return value == 0 || settings->compaction == QR_COMPACTION_ON ? UINT64_MAX : value;
	if (row == QR_ROW_compaction)
		return !compacts;
	if (row == QR_ROW_compact_after_ms)
		return compacts ? value : UINT64_MAX;
	if (row == QR_ROW_tombstone_age_ms && compacts)
		return value != 0 ? value : (uint64_t)24 * 3600 * 1000;
	return UINT64_MAX;
}

static bool keeps_all(const struct store_section_check *check, const struct store_section_log *log,
		      const struct store_roster_log *row)
{
	struct qr_log_settings wanted = *log->settings;
	struct qr_log_settings in_force;
	uint64_t printed = 0; /* bit n: row n */

	if (!store_section_find_settings(check->text, log->first_group, &in_force))
		return true;
	if (row != NULL) {
		wanted = qr_settings_resolve(row->settings, &wanted);
		in_force = qr_settings_resolve(row->settings, &in_force);
	}
	for (unsigned s = 0; s < QR_SETTING_COUNT; s++) {
		/* A change of `compaction` can give an unchanged setting its effect. */
		unsigned named = wanted.values[s] != in_force.values[s] ? s : QR_ROW_compaction;
		const struct qr_setting *setting = &qr_settings[named];
		uint64_t value = in_force.values[named];
		char number[sizeof("18446744073709551615ms")];

		if (keeps(&wanted, s) >= keeps(&in_force, s) || (printed >> named & 1) != 0)
			continue;
		printed |= (uint64_t)1 << named;
		(void)snprintf(number, sizeof(number), "%" PRIu64 "%s", value,
			       value == 0 || named == QR_ROW_retention_bytes ? "" : "ms");
		(void)refuse(check,
			     "[log %s] WOULD DELETE RECORDS that the cluster kept. It had %s = %s",
			     log->name, setting->key,
			     setting->words != NULL
				     ? setting->words[qr_earlier(value, setting->max)]
				     : number);
	}
	return printed == 0;
}

bool store_section_check_settings(const struct store_section_check *check,
				  const struct store_roster *roster)
{
	bool is_kept = true;

	for (const struct store_section_log *log = check->logs;
	     log != check->logs + check->log_count; log++)
		is_kept &= keeps_all(check, log, store_roster_log_of(roster, log->first_group));
	return is_kept;
}

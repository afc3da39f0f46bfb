/* The table of log_settings.h at run time. Constant: no state. */
#include "consensus/base/log_settings.h"

#include "consensus/base/crc.h"

#define DAY_MS 86400000ull /* what a tombstone_age of 0 means */

#define ROW(when, name, kind, words, max, version, key, option, ...)                               \
	{#name, words, (max) != 0 ? (max) : QR_AS_CONFIGURED - 1, version, key, option, when},
#define IN_FILE(...) ROW(QR_SET_IN_FILE, __VA_ARGS__)
#define AT_CREATION(...) ROW(QR_SET_AT_CREATION, __VA_ARGS__)
#define ANY_TIME(...) ROW(QR_SET_ANY_TIME, __VA_ARGS__)
const struct qr_setting qr_settings[] = {QR_LOG_SETTINGS(IN_FILE, AT_CREATION, ANY_TIME)};

unsigned qr_settings_diff(const struct qr_log_settings *a, const struct qr_log_settings *b)
{
	unsigned diff = 0;

	for (unsigned row = 0; row < QR_SETTING_COUNT; row++)
		diff |= a->values[row] != b->values[row] ? qr_settings[row].when : 0;
	return diff;
}

struct qr_log_settings qr_settings_resolve(struct qr_log_settings settings,
					   const struct qr_log_settings *section)
{
	for (unsigned row = 0; row < QR_SETTING_COUNT; row++) {
		if (settings.values[row] == QR_AS_CONFIGURED)
			settings.values[row] = section->values[row];
	}
	return settings;
}

struct qr_log_settings qr_settings_unset(struct qr_log_settings settings, qr_group group)
{
	for (unsigned row = 0; row < QR_SETTING_COUNT; row++) {
		if (qr_settings[row].when != QR_SET_IN_FILE)
			settings.values[row] = group < QR_CREATED_FIRST ? QR_AS_CONFIGURED : 0;
	}
	return settings;
}

bool qr_settings_omit(const struct qr_log_settings *settings, unsigned row, qr_group group)
{
	return qr_settings[row].version > 1 &&
	       settings->values[row] == qr_settings_unset(*settings, group).values[row];
}

uint32_t qr_settings_sum(const struct qr_log_settings *settings)
{
	uint32_t sum = 0;

	for (unsigned row = 0; row < QR_SETTING_COUNT; row++) {
		if (qr_settings[row].when == QR_SET_ANY_TIME)
			sum = qr_crc32c(sum, &settings->values[row], sizeof(settings->values[row]));
	}
	return sum;
}

/* A bound of 0 keeps everything. */
static uint64_t wider_bound(uint64_t a, uint64_t b)
{
	return a == 0 || b == 0 ? 0 : qr_later(a, b);
}

struct qr_log_settings qr_settings_keep_more(struct qr_log_settings other,
					     struct qr_log_settings preferred)
{
	/* A command never returns a setting to the file, so a set value is the newer one. */
	const struct qr_log_settings a = qr_settings_resolve(other, &preferred);
	const struct qr_log_settings b = qr_settings_resolve(preferred, &other);
	struct qr_log_settings merged = b;

	merged.retention_bytes = wider_bound(a.retention_bytes, b.retention_bytes);
	merged.retention_age_ms = wider_bound(a.retention_age_ms, b.retention_age_ms);
	merged.local_bytes = wider_bound(a.local_bytes, b.local_bytes);
	merged.local_age_ms = wider_bound(a.local_age_ms, b.local_age_ms);
	merged.compact_after_ms = qr_later(a.compact_after_ms, b.compact_after_ms);
	merged.archive_hold = qr_later(a.archive_hold, b.archive_hold);
	if ((a.tombstone_age_ms != 0 ? a.tombstone_age_ms : DAY_MS) >
	    (b.tombstone_age_ms != 0 ? b.tombstone_age_ms : DAY_MS))
		merged.tombstone_age_ms = a.tombstone_age_ms;
	if (a.compaction == b.compaction)
		return merged;
	merged.compaction = qr_earlier(a.compaction, b.compaction);
	if (merged.compaction == QR_COMPACTION_OFF && /* that would end a suspended retention */
	    qr_later(a.compaction, b.compaction) == QR_COMPACTION_ON)
		merged.retention_bytes = merged.retention_age_ms = 0;
	return merged;
}

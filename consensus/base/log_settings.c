/* The table of log_settings.h at run time. Constant: no state. */
#include "consensus/base/log_settings.h"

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

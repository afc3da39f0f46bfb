/*
 * Each line changes a topic: NAME=VALUE, NAME+LIST, NAME/LIST and NAME as a Kafka client does, and
 * NAME:NUMBER as `quorate log alter` does. What a client has set must read back, and what reads
 * back must describe the log.
 */
#include "control/gateway/admin/settings.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"
#include "tests/fuzz/fuzz.h"

#include <stdlib.h>

#define QUORUM 2

/** Returns true if more than the log's properties has changed. */
static bool store(json_t *log, const json_t *own)
{
	json_t *body = json_object();
	bool has_changed;
	const char *name;
	json_t *value;

	kafka_settings_translate(own, log, body);
	json_object_foreach(json_object_get(body, "properties"), name, value)
	{
		ctl_json_set(json_object_get(log, "properties"), name, json_incref(value));
	}
	(void)json_object_del(body, "properties");
	has_changed = json_object_size(body) != 0;
	(void)json_object_update_new(log, body);
	return has_changed;
}

static void edit(json_t *log, const struct kafka_setting *setting, const char *rest)
{
	json_t *own = kafka_settings_own(log);
	char *text = rest[0] == '+' || rest[0] == '/'
			     ? kafka_setting_edit_list(ctl_json_word(own, setting->name), rest + 1,
						       rest[0] == '+')
			     : ctl_heap_print("%s", rest + (rest[0] != '\0'));
	char *wanted = kafka_setting_check(setting, text);
	json_t *again;

	(void)json_object_del(own, setting->name);
	if (wanted == NULL && rest[0] != '\0')
		ctl_json_set(own, setting->name, json_string(text));
	(void)store(log, own);
	again = kafka_settings_own(log);
	if (strtoll(ctl_json_word(own, KAFKA_MIN_IN_SYNC), NULL, 10) > QUORUM)
		(void)json_object_del(own, KAFKA_MIN_IN_SYNC);
	QR_ASSERT(json_equal(own, again));
	json_decref(again);
	json_decref(own);
	free(wanted);
	free(text);
}

static void alter(json_t *log, unsigned row, uint8_t digit)
{
	struct qr_log_settings settings = {0};
	bool has_changed;
	json_t *own;

	settings.values[row] = digit % (qr_settings[row].words != NULL ? 2u : 4u);
	ctl_json_set(log, qr_settings[row].name, ctl_json_setting(&settings, row));
	own = kafka_settings_own(log);
	has_changed = store(log, own);
	QR_ASSERT(!has_changed);
	json_decref(own);
}

/* NOLINTNEXTLINE(readability-identifier-naming) */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size_bytes)
{
	json_t *log = json_pack("{s:{s:i}, s:{s:s}}", "rules", "commit_quorum", QUORUM,
				"properties", "default.retention_age_ms", "3");
	char *input = ctl_heap_take(size_bytes + 1, 1);
	char *rest = input;

	if (size_bytes != 0)
		memcpy(input, data, size_bytes);
	for (char *line; (line = strsep(&rest, "\n")) != NULL;) {
		size_t length = strcspn(line, "=+/:");
		const struct kafka_setting *setting =
			kafka_setting_find((struct qr_span){(const uint8_t *)line, length});

		if (setting != NULL && setting->row != 0 && line[length] == ':') {
			alter(log, setting->row, (uint8_t)line[length + 1]);
		} else if (setting != NULL) {
			edit(log, setting, line + length);
		}
	}
	json_decref(log);
	free(input);
	return 0;
}

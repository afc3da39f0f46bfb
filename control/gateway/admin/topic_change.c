/*
 * Edits a topic's own settings, and sends the daemon only what differs, so concurrent changes of
 * other settings survive. Owns no state. One record of the control log holds the whole change.
 */
#include "control/gateway/admin/topic_change.h"

#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"

#include <stdlib.h>

#define VALUE_MAX_BYTES 4000

struct kafka_change kafka_change_begin(struct kafka_task *task, json_t *creation)
{
	json_t *log = creation == NULL
			      ? kafka_task_ask(task, "GET", NULL, "/v1/logs/%s?fresh=1", task->log)
			      : NULL;

	return (struct kafka_change){task, creation != NULL ? creation : json_object(), log,
				     kafka_settings_own(log), json_object()};
}

/** A value without the spaces around it, to free. One that cannot be valid becomes "?". */
static char *trim(struct qr_span value)
{
	size_t start = 0;
	size_t end = value.size_bytes;

	if (value.data == NULL || end > VALUE_MAX_BYTES || memchr(value.data, '\0', end) != NULL)
		return ctl_heap_print("?");
	while (start < end && value.data[start] <= ' ')
		start++;
	while (start < end && value.data[end - 1] <= ' ')
		end--;
	return ctl_heap_print("%.*s", (int)(end - start), (const char *)value.data + start);
}

static void set(struct kafka_change *change, const struct kafka_setting *setting,
		const struct kafka_config_edit *edit)
{
	const char *old = json_string_value(json_object_get(change->own, setting->name));
	char *text = trim(edit->value);
	char *wanted;

	if (edit->operation != KAFKA_EDIT_SET) {
		char *list = kafka_setting_edit_list(old != NULL ? old : setting->fallback, text,
						     edit->operation == KAFKA_EDIT_APPEND);

		free(text);
		text = list;
	}
	wanted = kafka_setting_check(setting, text);
	if (wanted == NULL) {
		ctl_json_set(change->own, setting->name, json_string(text));
	} else {
		(void)kafka_task_fail(change->task, KAFKA_INVALID_CONFIG,
				      "Quorate does not support %s=%.*s: the value must be %s",
				      setting->name, KAFKA_QUOTE(edit->value),
				      edit->value.size_bytes > VALUE_MAX_BYTES ? "shorter"
									       : wanted);
	}
	free(wanted);
	free(text);
}

void kafka_change_edit(struct kafka_change *change, const struct kafka_config_edit *edit)
{
	const struct kafka_setting *setting = kafka_setting_find(edit->name);
	struct kafka_task *task = change->task;

	/* MirrorMaker deletes every unset setting of its source, which may be an older Kafka. */
	if (*task->error != KAFKA_OK || (setting == NULL && edit->operation == KAFKA_EDIT_DELETE))
		return;
	if (setting == NULL) {
		(void)kafka_task_fail(task, KAFKA_INVALID_CONFIG,
				      "'%.*s' is not a setting of a topic",
				      KAFKA_QUOTE(edit->name));
		return;
	}
	if (json_object_get(change->named, setting->name) != NULL) {
		(void)kafka_task_fail(task, KAFKA_INVALID_REQUEST, "the request names %s twice",
				      setting->name);
	} else if (edit->operation == KAFKA_EDIT_DELETE) {
		(void)json_object_del(change->own, setting->name);
	} else if (edit->operation == KAFKA_EDIT_SET ||
		   (setting->type == KAFKA_AS_LIST &&
		    (uint8_t)edit->operation <= KAFKA_EDIT_SUBTRACT)) {
		set(change, setting, edit);
	} else {
		(void)kafka_task_fail(task, KAFKA_INVALID_CONFIG,
				      "%s has no such operation: set its value", setting->name);
	}
	ctl_json_set(change->named, setting->name, json_true());
}

void kafka_change_replace(struct kafka_change *change, const struct kafka_config_value_list *values)
{
	const char *name;
	json_t *value;
	void *next;

	json_object_foreach_safe(change->own, next, name, value)
	{
		if (strncmp(name, "quorate.", strlen("quorate.")) != 0)
			(void)json_object_del(change->own, name);
	}
	for (uint32_t v = 0; v < values->count; v++) {
		kafka_change_edit(change,
				  &(struct kafka_config_edit){.name = values->at[v].name,
							      .value = values->at[v].value});
	}
}

static json_t *ask(const struct kafka_change *change, const char *query)
{
	struct kafka_task *task = change->task;

	if (change->log == NULL)
		return kafka_task_ask(task, "POST", change->body, "/v1/logs%s", query);
	if (json_object_size(change->body) == 0)
		return json_incref(change->log);
	return kafka_task_ask(task, "PATCH", change->body, "/v1/logs/%s%s", task->log, query);
}

static long long number_of(const struct kafka_change *change, const char *name)
{
	return strtoll(ctl_json_word(change->own, name), NULL, 10);
}

/* `quorate log alter` allows any two lags, so they are checked only if the client names one. */
static void check_lags(const struct kafka_change *change)
{
	static const char min[] = "min.compaction.lag.ms";
	static const char max[] = "max.compaction.lag.ms";

	if ((json_object_get(change->named, min) != NULL ||
	     json_object_get(change->named, max) != NULL) &&
	    number_of(change, max) != 0 && number_of(change, min) > number_of(change, max)) {
		(void)kafka_task_fail(change->task, KAFKA_INVALID_CONFIG, "%s exceeds %s", min,
				      max);
	}
}

json_t *kafka_change_finish(struct kafka_change *change)
{
	long long min_in_sync = number_of(change, KAFKA_MIN_IN_SYNC);
	struct kafka_task *task = change->task;
	json_t *answer = NULL;

	check_lags(change);
	kafka_settings_translate(change->own, change->log, change->body);
	/* Only a dry run tells the commit quorum that the log would have. */
	if (*task->error == KAFKA_OK && (task->is_dry_run || min_in_sync > 1))
		answer = ask(change, "?dry_run=1");
	if (answer != NULL && kafka_settings_quorum(answer) < min_in_sync) {
		(void)kafka_task_fail(task, KAFKA_INVALID_CONFIG,
				      "min.insync.replicas=%lld exceeds the log's commit quorum of "
				      "%d: lower it, or use more replicas",
				      min_in_sync, (int)kafka_settings_quorum(answer));
	}
	if (*task->error != KAFKA_OK || !task->is_dry_run) {
		json_decref(answer);
		answer = *task->error == KAFKA_OK ? ask(change, "") : NULL;
	}
	(void)json_object_update_missing(answer, change->body);
	json_decref(change->body);
	json_decref(change->log);
	json_decref(change->own);
	json_decref(change->named);
	return answer;
}

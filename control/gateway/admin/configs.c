/*
 * Answers DescribeConfigs, AlterConfigs and IncrementalAlterConfigs. Owns no state.
 */
#include "control/gateway/admin/topic_change.h"
#include "control/shared/base/json.h"

#define DESCRIBED_MAX 4096u /* resources in one request, unless the cluster has more topics */

/* The protocol's own numbers. */
enum resource { TOPIC = 2, BROKER = 4 };

/* ---- describing ---- */

static void keep_wanted(struct kafka_request *request, const struct kafka_text_list *keys,
			struct kafka_config_entry_list *entries)
{
	const struct kafka_describe_configs_request *in = request->in;
	uint32_t count = 0;

	for (uint32_t e = 0; e < entries->count; e++) {
		struct kafka_config_entry entry = entries->at[e];
		bool is_wanted = keys->count == 0;

		for (uint32_t k = 0; k < keys->count; k++)
			is_wanted |= kafka_is_same(keys->at[k].value, entry.name);
		if (is_wanted && in->wants_synonyms != 0) {
			KAFKA_LIST_TAKE(&request->pool, &entry.synonyms, 1);
			entry.synonyms.at[0] = (struct kafka_config_synonym){
				.name = entry.name, .value = entry.value, .source = entry.source};
		}
		if (is_wanted)
			entries->at[count++] = entry;
	}
	entries->count = count;
}

/* Returns the logs by name. The list of all logs is costly in a large cluster. */
static json_t *fetch_logs(struct kafka_task *task, const struct kafka_config_described_list *wanted)
{
	json_t *log;

	if (wanted->count != 1)
		return kafka_task_list_logs(task);
	log = kafka_task_ask(task, "GET", NULL, "/v1/logs/%.*s?fresh=1",
			     (int)wanted->at->name.size_bytes, (const char *)wanted->at->name.data);
	return log != NULL ? json_pack("{s:o}", ctl_json_word(log, "log"), log) : NULL;
}

/* One task describes all topics, so its failure becomes that of each. */
static void describe_topics(struct kafka_task *task)
{
	const struct kafka_describe_configs_request *in = task->request->in;
	struct kafka_describe_configs_response *out = task->request->out;
	json_t *logs = fetch_logs(task, &out->resources);

	for (uint32_t r = 0; logs != NULL && r < out->resources.count; r++) {
		struct kafka_config_described *result = &out->resources.at[r];
		const json_t *log = json_object_getn(logs, (const char *)result->name.data,
						     result->name.size_bytes);

		if (result->type != TOPIC || result->error != KAFKA_OK)
			continue;
		if (log == NULL) {
			result->error = KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
			continue;
		}
		result->entries = kafka_settings_of_log(task->request, log);
		keep_wanted(task->request, &in->resources.at[r].keys, &result->entries);
	}
	json_decref(logs);
}

/** Returns true if the resource is a topic that the daemon must describe. */
static bool begin_description(struct kafka_task *task, const struct kafka_config_wanted *wanted,
			      struct kafka_config_described *result)
{
	qr_node self = task->request->gateway->brokers.self;
	char number[4];

	(void)snprintf(number, sizeof(number), "%u", self);
	if (wanted->type == TOPIC)
		return kafka_task_find(task, KAFKA_DESCRIBE, wanted->name) != NULL;
	if (wanted->type != BROKER) {
		return kafka_task_fail(task, KAFKA_INVALID_REQUEST,
				       "only topics and brokers have settings");
	}
	if (wanted->name.size_bytes == 0) /* the dynamic defaults of all brokers, which are none */
		return false;
	if (!kafka_is_same(wanted->name, kafka_text(number)))
		return kafka_task_fail(task, KAFKA_INVALID_REQUEST, "this is broker %u", self);
	result->entries = kafka_settings_of_broker(task->request);
	keep_wanted(task->request, &wanted->keys, &result->entries);
	return false;
}

static void begin_descriptions(struct kafka_request *request,
			       const struct kafka_describe_configs_request *in,
			       struct kafka_describe_configs_response *out)
{
	struct kafka_outcome *outcome = &kafka_tasks_of(request)->outcome;
	bool has_topic = false;

	KAFKA_LIST_TAKE(&request->pool, &out->resources, in->resources.count);
	for (uint32_t r = 0; r < in->resources.count; r++) {
		struct kafka_config_described *result = &out->resources.at[r];
		struct kafka_task task = KAFKA_TASK(request, NULL, result);

		result->type = in->resources.at[r].type;
		result->name = in->resources.at[r].name;
		if (r < DESCRIBED_MAX || r < request->gateway->topics.count) {
			has_topic |= begin_description(&task, &in->resources.at[r], result);
		} else {
			result->error = KAFKA_POLICY_VIOLATION;
			result->message = kafka_text(
				"a request describes at most 4096 resources, or all topics");
		}
	}
	if (has_topic)
		kafka_task_queue(&KAFKA_TASK(request, describe_topics, outcome));
}

bool kafka_describe_configs(struct kafka_request *request,
			    struct kafka_describe_configs_request *in,
			    struct kafka_describe_configs_response *out)
{
	if (kafka_tasks_begin(request))
		begin_descriptions(request, in, out);
	if (!kafka_tasks_run(request))
		return false;
	for (uint32_t r = 0; r < out->resources.count; r++) {
		if (out->resources.at[r].type == TOPIC)
			KAFKA_INHERIT(&out->resources.at[r], &kafka_tasks_of(request)->outcome);
	}
	return true;
}

/* ---- altering ---- */

static void queue_change(struct kafka_task task, const void *wanted, int8_t type,
			 struct qr_span name, bool is_dry_run)
{
	struct kafka_config_altered *result = task.out;

	result->type = type;
	result->name = name;
	task.in = wanted;
	task.is_dry_run = is_dry_run;
	if (type != TOPIC) {
		(void)kafka_task_fail(&task, KAFKA_INVALID_REQUEST,
				      "only the settings of topics can be changed here; the others "
				      "are in Quorate's configuration file");
	} else if (kafka_task_find(&task, SEAL_ADMIN, name) != NULL) {
		kafka_task_queue(&task);
	}
}

static void replace_settings(struct kafka_task *task)
{
	const struct kafka_config_values *wanted = task->in;
	struct kafka_change change = kafka_change_begin(task, NULL);

	kafka_change_replace(&change, &wanted->values);
	json_decref(kafka_change_finish(&change));
}

bool kafka_alter_configs(struct kafka_request *request, struct kafka_alter_configs_request *in,
			 struct kafka_alter_configs_response *out)
{
	if (kafka_tasks_begin(request)) {
		KAFKA_LIST_TAKE(&request->pool, &out->resources, in->resources.count);
		for (uint32_t r = 0; r < in->resources.count; r++) {
			const struct kafka_config_values *wanted = &in->resources.at[r];

			queue_change(KAFKA_TASK(request, replace_settings, &out->resources.at[r]),
				     wanted, wanted->type, wanted->name, in->validate_only != 0);
		}
	}
	return kafka_tasks_run(request);
}

static void edit_settings(struct kafka_task *task)
{
	const struct kafka_config_edits *wanted = task->in;
	struct kafka_change change = kafka_change_begin(task, NULL);

	for (uint32_t e = 0; e < wanted->edits.count; e++)
		kafka_change_edit(&change, &wanted->edits.at[e]);
	json_decref(kafka_change_finish(&change));
}

/* Brokers have no dynamic settings, but the tool for reassignments always deletes its throttles. */
static bool only_resets_broker(const struct kafka_config_edits *wanted)
{
	uint32_t e = 0;

	while (e < wanted->edits.count && wanted->edits.at[e].operation == KAFKA_EDIT_DELETE)
		e++;
	return wanted->type == BROKER && e == wanted->edits.count;
}

bool kafka_incremental_alter_configs(struct kafka_request *request,
				     struct kafka_incremental_alter_configs_request *in,
				     struct kafka_incremental_alter_configs_response *out)
{
	if (kafka_tasks_begin(request)) {
		KAFKA_LIST_TAKE(&request->pool, &out->resources, in->resources.count);
		for (uint32_t r = 0; r < in->resources.count; r++) {
			const struct kafka_config_edits *wanted = &in->resources.at[r];

			if (only_resets_broker(wanted)) {
				out->resources.at[r].type = wanted->type;
				out->resources.at[r].name = wanted->name;
				continue;
			}
			queue_change(KAFKA_TASK(request, edit_settings, &out->resources.at[r]),
				     wanted, wanted->type, wanted->name, in->validate_only != 0);
		}
	}
	return kafka_tasks_run(request);
}

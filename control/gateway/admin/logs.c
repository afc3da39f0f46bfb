/*
 * Answers CreateTopics, CreatePartitions, DeleteTopics and DeleteRecords. Owns no state.
 */
#include "control/gateway/admin/topic_change.h"
#include "control/shared/base/json.h"

#define DEFAULT (-1) /* partitions or replicas */
#define END (-1)     /* an offset */
#define PARTITIONS_MAX 1024
#define MESSAGE_VERSION 5 /* of DeleteTopics */

static const json_t *first_partition(const json_t *log)
{
	return json_array_get(json_object_get(log, "partitions"), 0);
}

/** Take one partition's assignment. The API places all new partitions on the same set of nodes. */
static bool take_nodes(struct kafka_task *task, const struct kafka_number_list *list)
{
	const struct dp_cluster_view view = dp_admin_view(task->request->gateway->client);
	qr_nodes nodes = 0;

	for (uint32_t i = 0; i < list->count; i++) {
		for (size_t n = 0; n < view.node_count; n++) {
			if (list->at[i].value == view.nodes[n].node)
				nodes |= qr_nodes_of(view.nodes[n].node);
		}
	}
	if (list->count == 0 || list->count > QR_VOTERS_MAX ||
	    qr_nodes_count(nodes) != list->count) {
		return kafka_task_fail(task, KAFKA_INVALID_REPLICA_ASSIGNMENT,
				       "a partition needs 1 to 7 different nodes of the cluster");
	}
	if (task->nodes != 0 && task->nodes != nodes) {
		return kafka_task_fail(task, KAFKA_INVALID_REPLICA_ASSIGNMENT,
				       "all new partitions need the same nodes: leave the "
				       "assignment out, or move replicas with 'quorate member'");
	}
	task->nodes = nodes;
	return true;
}

/* ---- creating ---- */

/** `log` has the settings that were sent, and the members of the daemon's answer. */
static void describe_created(struct kafka_task *task, const json_t *log)
{
	const struct kafka_config_entry_list entries = kafka_settings_of_log(task->request, log);
	struct kafka_created_topic *result = task->out;

	result->partitions = (int32_t)json_array_size(
		json_object_get(log, task->is_dry_run ? "placement" : "partitions"));
	result->replicas = (int16_t)ctl_json_number(json_object_get(log, "rules"), "voters");
	KAFKA_LIST_TAKE(&task->request->pool, &result->entries, entries.count);
	for (uint32_t e = 0; e < entries.count; e++) {
		result->entries.at[e] =
			(struct kafka_created_config){.name = entries.at[e].name,
						      .value = entries.at[e].value,
						      .is_read_only = entries.at[e].is_read_only,
						      .source = entries.at[e].source};
	}
}

static void create_log(struct kafka_task *task)
{
	const struct kafka_new_topic *wanted = task->in;
	struct kafka_change change = kafka_change_begin(task, json_pack("{s:s}", "log", task->log));
	json_t *answer;

	if (wanted->partitions != DEFAULT)
		ctl_json_set(change.body, "partitions", json_integer(wanted->partitions));
	if (wanted->replicas != DEFAULT)
		ctl_json_set(change.body, "replicas", json_integer(wanted->replicas));
	if (task->nodes != 0)
		ctl_json_set(change.body, "nodes", ctl_json_nodes(task->nodes));
	kafka_change_replace(&change, &wanted->values);
	answer = kafka_change_finish(&change);
	if (answer != NULL && !task->is_dry_run) {
		task->group = (qr_group)ctl_json_number(first_partition(answer), "group");
		task->awaited_partitions =
			(uint32_t)json_array_size(json_object_get(answer, "partitions"));
	}
	if (answer != NULL)
		describe_created(task, answer);
	json_decref(answer);
}

static bool take_assignments(struct kafka_task *task, struct kafka_new_topic *wanted)
{
	uint32_t count = wanted->assignments.count;
	bool *is_assigned = kafka_pool_take(&task->request->pool, count, sizeof(bool));

	if (wanted->partitions != DEFAULT || wanted->replicas != DEFAULT) {
		return kafka_task_fail(task, KAFKA_INVALID_REQUEST,
				       "with an assignment, partitions and replicas must be -1");
	}
	for (uint32_t p = 0; p < count; p++) {
		uint32_t index = (uint32_t)wanted->assignments.at[p].index;

		if (index >= count || is_assigned[index]) {
			return kafka_task_fail(task, KAFKA_INVALID_REPLICA_ASSIGNMENT,
					       "the partitions must count from 0, without gaps");
		}
		is_assigned[index] = true;
		if (!take_nodes(task, &wanted->assignments.at[p].nodes))
			return false;
	}
	wanted->partitions = (int32_t)count;
	return true;
}

static bool check_creation(struct kafka_task *task, struct kafka_new_topic *wanted)
{
	const struct kafka_topic *topic =
		kafka_topics_find(&task->request->gateway->topics, wanted->name);

	if (!qr_name_is_valid(wanted->name)) {
		return kafka_task_fail(
			task, KAFKA_INVALID_TOPIC_EXCEPTION,
			"'%.*s' cannot be the name of a topic: use 1 to 249 letters, "
			"digits, '.', '_' and '-'",
			KAFKA_QUOTE(wanted->name));
	}
	memcpy(task->log, wanted->name.data, wanted->name.size_bytes);
	if (!kafka_may(task->request, KAFKA_CREATE, wanted->name)) {
		return kafka_task_fail(task, KAFKA_TOPIC_AUTHORIZATION_FAILED,
				       "no role of %s allows creating log '%s'",
				       kafka_subject(task->request), task->log);
	}
	/* Any other log in the index may have been deleted since, so the daemon decides. */
	if (topic != NULL && topic->partitions[0].group < QR_CREATED_FIRST) {
		return kafka_task_fail(task, KAFKA_TOPIC_ALREADY_EXISTS,
				       "the configuration file has a log '%s'", task->log);
	}
	if (!kafka_names_have(&task->request->gateway->names, wanted->name)) {
		return kafka_task_fail(
			task, KAFKA_REQUEST_TIMED_OUT,
			"the topic's name could not be stored in the log '" KAFKA_NAMES_LOG
			"': see the gateway's output, and 'quorate status'");
	}
	if (wanted->assignments.count != 0 && !take_assignments(task, wanted))
		return false;
	if (wanted->partitions < DEFAULT || wanted->partitions == 0 ||
	    wanted->partitions > PARTITIONS_MAX) {
		return kafka_task_fail(task, KAFKA_INVALID_PARTITIONS,
				       "a log has 1 to %d partitions", PARTITIONS_MAX);
	}
	if (wanted->replicas < DEFAULT || wanted->replicas == 0 ||
	    wanted->replicas > QR_VOTERS_MAX) {
		return kafka_task_fail(task, KAFKA_INVALID_REPLICATION_FACTOR,
				       "a partition has 1 to %d replicas", QR_VOTERS_MAX);
	}
	task->replicas = wanted->replicas;
	return true;
}

bool kafka_create_topics(struct kafka_request *request, struct kafka_create_topics_request *in,
			 struct kafka_create_topics_response *out)
{
	const struct kafka_topics *topics = &request->gateway->topics;

	kafka_request_set_timeout(request, in->timeout_ms);
	if (kafka_tasks_begin(request)) {
		KAFKA_LIST_TAKE(&request->pool, &out->topics, in->topics.count);
		for (uint32_t t = 0; t < in->topics.count; t++) {
			struct kafka_created_topic *result = &out->topics.at[t];
			struct kafka_task task = KAFKA_TASK(request, create_log, result);

			*result = (struct kafka_created_topic){
				.name = in->topics.at[t].name, .partitions = -1, .replicas = -1};
			task.in = &in->topics.at[t];
			task.is_dry_run = in->validate_only != 0;
			if (check_creation(&task, &in->topics.at[t]))
				kafka_task_queue(&task);
		}
	}
	if (!kafka_tasks_run(request))
		return false;
	for (uint32_t t = 0; t < out->topics.count; t++) {
		struct kafka_created_topic *result = &out->topics.at[t];
		const struct kafka_topic *topic = kafka_topics_find(topics, result->name);

		if (topic != NULL && result->error == KAFKA_OK)
			result->id = kafka_topic_id(topics, topic);
		/* Programs create their topics at every start, and tolerate only this error. */
		if (topic != NULL && (result->error == KAFKA_POLICY_VIOLATION ||
				      (result->error >= KAFKA_INVALID_PARTITIONS &&
				       result->error <= KAFKA_INVALID_CONFIG))) {
			result->error = KAFKA_TOPIC_ALREADY_EXISTS;
			result->message = kafka_text("a log of this name exists");
		}
	}
	return true;
}

static void create_missing_log(struct kafka_task *task)
{
	create_log(task);
	if (*task->error == KAFKA_TOPIC_ALREADY_EXISTS) /* another client was faster */
		task->awaited_partitions = 1;
}

void kafka_tasks_create_topic(struct kafka_request *request, struct qr_span name)
{
	static const struct kafka_new_topic defaults = {.partitions = DEFAULT, .replicas = DEFAULT};
	struct kafka_created_topic *result;
	struct kafka_task task;

	if (!qr_name_is_valid(name) || !kafka_names_have(&request->gateway->names, name) ||
	    !kafka_may_quietly(request, KAFKA_CREATE, name))
		return;
	result = kafka_pool_take(&request->pool, 1, sizeof(*result));
	task = KAFKA_TASK(request, create_missing_log, result);
	task.in = &defaults;
	task.message = NULL;
	memcpy(task.log, name.data, name.size_bytes);
	kafka_task_queue(&task);
}

/* ---- growing ---- */

static void grow_log(struct kafka_task *task)
{
	const struct kafka_growing_topic *wanted = task->in;
	json_t *body = json_pack("{s:i}", "partitions", wanted->partitions);

	task->invalid = KAFKA_INVALID_PARTITIONS;
	if (task->nodes != 0)
		ctl_json_set(body, "nodes", ctl_json_nodes(task->nodes));
	/* Kafka adds partitions to compacted topics too. */
	json_decref(kafka_task_ask(task, "PATCH", body, "/v1/logs/%s?force=1%s", task->log,
				   task->is_dry_run ? "&dry_run=1" : ""));
	json_decref(body);
	if (*task->error == KAFKA_OK && !task->is_dry_run)
		task->awaited_partitions = (uint32_t)wanted->partitions;
}

static bool check_growth(struct kafka_task *task, const struct kafka_growing_topic *wanted)
{
	const struct kafka_topic *topic = kafka_task_find(task, SEAL_ADMIN, wanted->name);
	uint32_t replicas;

	if (topic == NULL)
		return false;
	if (wanted->partitions <= (int32_t)topic->count) {
		return kafka_task_fail(task, KAFKA_INVALID_PARTITIONS,
				       "give more partitions than the %u that log '%s' has",
				       topic->count, task->log);
	}
	if (wanted->assignments.is_null)
		return true;
	for (uint32_t p = 0; p < wanted->assignments.count; p++) {
		if (!take_nodes(task, &wanted->assignments.at[p].nodes))
			return false;
	}
	replicas = qr_nodes_count(topic->partitions[0].replicas & ~(qr_nodes)1);
	return (wanted->assignments.count == (uint32_t)wanted->partitions - topic->count &&
		qr_nodes_count(task->nodes) == replicas) ||
	       kafka_task_fail(task, KAFKA_INVALID_REPLICA_ASSIGNMENT,
			       "assign each added partition as many nodes as partition 0 has: %u",
			       replicas);
}

bool kafka_create_partitions(struct kafka_request *request,
			     struct kafka_create_partitions_request *in,
			     struct kafka_create_partitions_response *out)
{
	kafka_request_set_timeout(request, in->timeout_ms);
	if (kafka_tasks_begin(request)) {
		KAFKA_LIST_TAKE(&request->pool, &out->topics, in->topics.count);
		for (uint32_t t = 0; t < in->topics.count; t++) {
			struct kafka_task task = KAFKA_TASK(request, grow_log, &out->topics.at[t]);

			out->topics.at[t].name = in->topics.at[t].name;
			task.in = &in->topics.at[t];
			task.is_dry_run = in->validate_only != 0;
			if (check_growth(&task, &in->topics.at[t]))
				kafka_task_queue(&task);
		}
	}
	return kafka_tasks_run(request);
}

/* ---- deleting topics ---- */

/* The API deletes by name, and the name may belong to a new log by now. */
static void delete_log(struct kafka_task *task)
{
	json_t *log = kafka_task_ask(task, "GET", NULL, "/v1/logs/%s?fresh=1", task->log);

	if (log != NULL && ctl_json_number(first_partition(log), "group") != task->group) {
		(void)kafka_task_fail(task, KAFKA_UNKNOWN_TOPIC_OR_PARTITION,
				      "log '%s' was deleted, and a new log has its name",
				      task->log);
	} else if (log != NULL) {
		json_decref(kafka_task_ask(task, "DELETE", NULL, "/v1/logs/%s?confirm=%s",
					   task->log, task->log));
	}
	task->awaits_deletion = *task->error == KAFKA_OK;
	json_decref(log);
}

static bool check_deletion(struct kafka_task *task, struct kafka_deleted_topic *result)
{
	static const struct kafka_uuid no_id;
	const struct kafka_topics *topics = &task->request->gateway->topics;
	bool has_id = memcmp(&result->id, &no_id, sizeof(no_id)) != 0;
	const struct kafka_topic *topic;

	if (has_id == (result->name.data != NULL))
		return kafka_task_fail(task, KAFKA_INVALID_REQUEST, "give either a name or an id");
	if (has_id) {
		topic = kafka_topics_find_id(topics, &result->id);
		if (topic == NULL || !kafka_may(task->request, KAFKA_DESCRIBE, topic->name))
			return kafka_task_fail(task, KAFKA_UNKNOWN_TOPIC_ID, "no log has this id");
		result->name = kafka_pool_copy(&task->request->pool, topic->name);
	}
	topic = kafka_task_find(task, KAFKA_DELETE, result->name);
	if (topic != NULL)
		result->id = kafka_topic_id(topics, topic);
	return topic != NULL;
}

bool kafka_delete_topics(struct kafka_request *request, struct kafka_delete_topics_request *in,
			 struct kafka_delete_topics_response *out)
{
	kafka_request_set_timeout(request, in->timeout_ms);
	if (kafka_tasks_begin(request)) {
		/* Each version has only one of the two lists. */
		KAFKA_LIST_TAKE(&request->pool, &out->topics, in->topics.count + in->names.count);
		for (uint32_t t = 0; t < out->topics.count; t++) {
			struct kafka_deleted_topic *result = &out->topics.at[t];
			struct kafka_task task = KAFKA_TASK(request, delete_log, result);

			if (in->names.count != 0) {
				result->name = in->names.at[t].value;
			} else {
				result->name = in->topics.at[t].name;
				result->id = in->topics.at[t].id;
			}
			if (request->dialect.version < MESSAGE_VERSION)
				task.message = NULL;
			if (check_deletion(&task, result))
				kafka_task_queue(&task);
		}
	}
	return kafka_tasks_run(request);
}

/* ---- deleting records ---- */

/** Returns a member of the partition's result, or -1 after it has failed the task. */
static int64_t ask_trim(struct kafka_task *task, int64_t offset, const char *query,
			const char *member)
{
	json_t *body = json_pack("{s:i, s:I}", "partition", task->partition, "before_offset",
				 (json_int_t)offset);
	json_t *answer = kafka_task_ask(task, "POST", body, "/v1/logs/%s/trim?confirm=%s%s",
					task->log, task->log, query);
	int64_t value =
		answer != NULL ? (int64_t)ctl_json_number(first_partition(answer), member) : -1;

	json_decref(answer);
	json_decref(body);
	return value;
}

static void trim_partition(struct kafka_task *task)
{
	const struct kafka_trim_partition *wanted = task->in;
	struct kafka_trimmed_partition *result = task->out;
	int64_t offset = wanted->offset;

	task->invalid = KAFKA_OFFSET_OUT_OF_RANGE;
	if (offset == END)
		offset = ask_trim(task, 0, "&dry_run=1", "end");
	if (result->error == KAFKA_OK)
		result->start = ask_trim(task, offset, "", "start");
}

static void queue_trims(struct kafka_request *request, const struct kafka_trim_topic *wanted,
			struct kafka_trimmed_topic *result)
{
	int16_t error = KAFKA_OK;
	struct kafka_task task = {.request = request, .perform = trim_partition, .error = &error};
	const struct kafka_topic *topic = kafka_task_find(&task, KAFKA_TRIM, wanted->name);

	result->name = wanted->name;
	KAFKA_LIST_TAKE(&request->pool, &result->partitions, wanted->partitions.count);
	for (uint32_t p = 0; p < wanted->partitions.count; p++) {
		struct kafka_trimmed_partition *trimmed = &result->partitions.at[p];
		const struct quorate_partition *partition =
			kafka_topic_partition(topic, wanted->partitions.at[p].index);

		task.partition = wanted->partitions.at[p].index;
		task.in = &wanted->partitions.at[p];
		task.out = trimmed;
		task.error = &trimmed->error;
		*trimmed = (struct kafka_trimmed_partition){
			.index = task.partition, .start = -1, .error = error};
		if (topic != NULL && partition == NULL)
			trimmed->error = KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
		if (partition != NULL &&
		    kafka_gateway_cannot_reach(request->gateway, partition->group))
			trimmed->error = KAFKA_NOT_LEADER_OR_FOLLOWER;
		kafka_task_queue(&task);
	}
}

bool kafka_delete_records(struct kafka_request *request, struct kafka_delete_records_request *in,
			  struct kafka_delete_records_response *out)
{
	kafka_request_set_timeout(request, in->timeout_ms);
	if (kafka_tasks_begin(request)) {
		KAFKA_LIST_TAKE(&request->pool, &out->topics, in->topics.count);
		for (uint32_t t = 0; t < in->topics.count; t++)
			queue_trims(request, &in->topics.at[t], &out->topics.at[t]);
	}
	return kafka_tasks_run(request);
}

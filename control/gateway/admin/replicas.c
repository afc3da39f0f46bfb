/*
 * Answers DescribeLogDirs and AlterReplicaLogDirs. Owns no state.
 */
#include "control/gateway/admin/tasks.h"
#include "control/shared/base/json.h"

#define DIRECTORY "data"

void kafka_list_nodes(struct kafka_request *request, qr_nodes nodes, struct kafka_number_list *out)
{
	KAFKA_LIST_TAKE(&request->pool, out, qr_nodes_count(nodes));
	for (uint32_t n = 0; n < out->count; n++)
		out->at[n].value = qr_nodes_take(&nodes);
}

static bool is_member(const json_t *partition, qr_node node)
{
	json_t *members = json_object_get(partition, "members");
	qr_nodes nodes;

	for (void *at = json_object_iter(members); at != NULL;
	     at = json_object_iter_next(members, at)) {
		if (ctl_json_read_nodes(json_object_iter_value(at), &nodes) &&
		    qr_nodes_has(nodes, node))
			return true;
	}
	return false;
}

/** Add the partitions that this node hosts, of `wanted` or else of all. `log` may be NULL. */
static void add_log(struct kafka_task *task, const json_t *log,
		    const struct kafka_number_list *wanted)
{
	const json_t *partitions = json_object_get(log, "partitions");
	uint32_t count = wanted != NULL ? wanted->count : (uint32_t)json_array_size(partitions);
	struct kafka_log_dir *directory = task->out;
	struct kafka_sized_topic *topic = &directory->topics.at[directory->topics.count];
	struct kafka_pool *pool = &task->request->pool;

	topic->name = kafka_pool_copy(pool, kafka_text(ctl_json_word(log, "log")));
	KAFKA_LIST_RESERVE(pool, &topic->partitions, count);
	for (uint32_t p = 0; p < count; p++) {
		int32_t index = wanted != NULL ? wanted->at[p].value : (int32_t)p;
		const json_t *partition = json_array_get(partitions, (size_t)index);

		if (is_member(partition, task->request->gateway->brokers.self)) {
			topic->partitions.at[topic->partitions.count++] =
				(struct kafka_sized_partition){
					.index = index,
					.size_bytes =
						(int64_t)ctl_json_number(partition, "log_bytes")};
		}
	}
	directory->topics.count += topic->partitions.count != 0;
}

/* The daemon lists only the logs that the subject may see. */
static void describe_directory(struct kafka_task *task)
{
	const struct kafka_describe_log_dirs_request *in = task->request->in;
	struct kafka_log_dir *directory = task->out;
	json_t *logs = kafka_task_list_logs(task);

	KAFKA_LIST_RESERVE(&task->request->pool, &directory->topics,
			   json_object_size(logs) + in->topics.count);
	for (void *at = json_object_iter(logs); in->topics.is_null && at != NULL;
	     at = json_object_iter_next(logs, at))
		add_log(task, json_object_iter_value(at), NULL);
	for (uint32_t t = 0; t < in->topics.count; t++) {
		const struct kafka_wanted_topic *wanted = &in->topics.at[t];

		add_log(task,
			json_object_getn(logs, (const char *)wanted->name.data,
					 wanted->name.size_bytes),
			&wanted->partitions);
	}
	json_decref(logs);
}

/* The directory's path is not for every subject, so it gets a name instead. */
bool kafka_describe_log_dirs(struct kafka_request *request,
			     struct kafka_describe_log_dirs_request *in,
			     struct kafka_describe_log_dirs_response *out)
{
	(void)in;
	if (request->state == NULL) {
		KAFKA_LIST_TAKE(&request->pool, &out->directories, 1);
		out->directories.at->name = kafka_text(DIRECTORY);
		kafka_task_queue(&(struct kafka_task){.request = request,
						      .perform = describe_directory,
						      .out = out->directories.at,
						      .error = &out->directories.at->error});
	}
	return kafka_tasks_run(request);
}

/* The plan for a rollback names each replica's directory. A node has only one, so nothing moves. */
bool kafka_alter_replica_log_dirs(struct kafka_request *request,
				  struct kafka_alter_replica_log_dirs_request *in,
				  struct kafka_alter_replica_log_dirs_response *out)
{
	uint32_t count = 0;

	for (uint32_t d = 0; d < in->directories.count; d++)
		count += in->directories.at[d].topics.count;
	KAFKA_LIST_RESERVE(&request->pool, &out->topics, count);
	for (uint32_t d = 0; d < in->directories.count; d++) {
		const struct kafka_target_dir *directory = &in->directories.at[d];
		bool exists = kafka_is_same(directory->name, kafka_text(DIRECTORY));

		for (uint32_t t = 0; t < directory->topics.count; t++) {
			kafka_results_init(request, &directory->topics.at[t],
					   exists ? KAFKA_OK : KAFKA_LOG_DIR_NOT_FOUND,
					   &out->topics.at[out->topics.count++]);
		}
	}
	return true;
}

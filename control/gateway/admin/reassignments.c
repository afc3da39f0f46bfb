/*
 * Answers AlterPartitionReassignments, ListPartitionReassignments and ElectLeaders. Owns no state.
 * The daemon knows partitions by their groups, and checks the caller's rights on the nodes.
 */
#include "control/gateway/admin/tasks.h"
#include "control/shared/base/assignment.h"

#define BATCH_MAX 512u		  /* partitions in one call; so many fit a record */
#define SPREAD_NS (3 * QR_SECOND) /* until each gateway has learned the replicas' new order */

/** A partition of the request. Only the loop may use the index of topics, so it prepares these. */
struct item {
	qr_group group;
	bool is_led;
	qr_nodes members;
	const struct kafka_number_list *replicas;
	struct kafka_partition_outcome *result;
};

struct items {
	struct kafka_topic_outcome_list topics;
	bool has_changes;
	uint32_t count;
	struct item at[];
};

static struct items *items_of(struct kafka_request *request)
{
	return kafka_tasks_of(request)->context;
}

static void begin_items(struct kafka_request *request, uint32_t topic_count, size_t count)
{
	struct items *items =
		kafka_pool_take(&request->pool, 1, sizeof(*items) + count * sizeof(struct item));

	KAFKA_LIST_RESERVE(&request->pool, &items->topics, topic_count);
	kafka_tasks_of(request)->context = items;
}

static void add_topic(struct kafka_request *request, struct qr_span name, uint32_t count)
{
	struct kafka_topic_outcome_list *topics = &items_of(request)->topics;

	topics->at[topics->count++] = (struct kafka_topic_outcome){
		.name = kafka_pool_copy(&request->pool, name),
		.partitions.at = kafka_pool_take(&request->pool, count,
						 sizeof(struct kafka_partition_outcome))};
}

/** Add a partition of the latest topic. */
static struct item *add_item(struct kafka_request *request, int32_t index)
{
	struct items *items = items_of(request);
	struct kafka_topic_outcome *topic = &items->topics.at[items->topics.count - 1];
	const struct quorate_partition *partition = kafka_topic_partition(
		kafka_topics_find(&request->gateway->topics, topic->name), index);
	struct item *item = &items->at[items->count++];

	item->result = &topic->partitions.at[topic->partitions.count++];
	item->result->index = index;
	if (!kafka_may(request, KAFKA_DESCRIBE, topic->name)) {
		item->result->error = KAFKA_TOPIC_AUTHORIZATION_FAILED;
	} else if (partition == NULL) {
		item->result->error = KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
	} else {
		struct kafka_partition_health health =
			kafka_health_of(request->gateway->topics.health, partition->group);

		item->group = partition->group;
		item->is_led = health.leader != 0;
		item->members = health.replicas;
	}
	return item;
}

/** A null list means all partitions. */
static void add_named(struct kafka_request *request, const struct kafka_wanted_topic_list *named)
{
	const struct kafka_topics *topics = &request->gateway->topics;
	size_t count = 0;

	for (uint32_t t = 0; t < (named->is_null ? topics->count : named->count); t++)
		count += named->is_null ? topics->all[t].count : named->at[t].partitions.count;
	begin_items(request, topics->count + named->count, count);
	for (uint32_t t = 0; t < named->count; t++) {
		add_topic(request, named->at[t].name, named->at[t].partitions.count);
		for (uint32_t p = 0; p < named->at[t].partitions.count; p++)
			(void)add_item(request, named->at[t].partitions.at[p].value);
	}
	for (uint32_t t = 0; named->is_null && t < topics->count; t++) {
		if (!kafka_may_list(request, KAFKA_DESCRIBE, topics->all[t].name))
			continue;
		add_topic(request, topics->all[t].name, topics->all[t].count);
		for (uint32_t p = 0; p < topics->all[t].count; p++)
			(void)add_item(request, (int32_t)p);
	}
}

static const json_t *find_row(const json_t *answer, const struct item *item)
{
	return ctl_json_find(json_object_get(answer, "groups"), "group", item->group);
}

/* ---- listing ---- */

static void list_moves(struct kafka_task *task)
{
	struct kafka_request *request = task->request;
	struct kafka_list_partition_reassignments_response *out = request->out;
	json_t *answer = kafka_task_ask(task, "GET", NULL, "/v1/reassignments");
	const struct items *items = items_of(request);
	const struct item *item = items->at;

	KAFKA_LIST_RESERVE(&request->pool, &out->topics, items->topics.count);
	for (uint32_t t = 0; t < items->topics.count; t++) {
		struct kafka_moving_topic *topic = &out->topics.at[out->topics.count];
		uint32_t count = items->topics.at[t].partitions.count;

		topic->name = items->topics.at[t].name;
		KAFKA_LIST_RESERVE(&request->pool, &topic->partitions, count);
		for (; count != 0; count--, item++) {
			const json_t *row = find_row(answer, item);
			qr_nodes before = ctl_assignment_nodes(row, "before");
			qr_nodes after = ctl_assignment_nodes(row, "replicas");
			struct kafka_moving_partition *moving;

			if (row == NULL)
				continue;
			moving = &topic->partitions.at[topic->partitions.count++];
			moving->index = item->result->index;
			kafka_list_nodes(request, before | after, &moving->replicas);
			kafka_list_nodes(request, after & ~before, &moving->adding);
			kafka_list_nodes(request, before & ~after, &moving->removing);
		}
		out->topics.count += topic->partitions.count != 0;
	}
	json_decref(answer);
}

/* Tools ask this whenever they describe topics, which must work without a daemon too. */
bool kafka_list_partition_reassignments(struct kafka_request *request,
					struct kafka_list_partition_reassignments_request *in,
					struct kafka_list_partition_reassignments_response *out)
{
	struct kafka_outcome *outcome = &kafka_tasks_of(request)->outcome;

	if (items_of(request) == NULL) {
		json_t *table = kafka_sessions_assignments(request->gateway);

		if (table == NULL)
			return true;
		json_decref(table);
		add_named(request, &in->topics);
	}
	if (!kafka_tasks_run_one(KAFKA_TASK(request, list_moves, outcome)))
		return false;
	if (in->topics.is_null || outcome->error != KAFKA_REQUEST_TIMED_OUT)
		KAFKA_INHERIT(out, outcome);
	return true;
}

/* ---- reassigning ---- */

/** The item's part of the daemon's request; NULL after failing the item. */
static json_t *target_of(struct kafka_task *task, const struct item *item, const json_t *pending)
{
	const struct kafka_alter_partition_reassignments_request *in = task->request->in;
	json_t *replicas = item->replicas->is_null ? NULL : json_array();
	json_t *target =
		json_pack("{s:I, s:o*}", "group", (json_int_t)item->group, "replicas", replicas);
	qr_nodes before =
		pending != NULL ? ctl_assignment_nodes(pending, "replicas") : item->members;

	for (uint32_t r = 0; r < item->replicas->count; r++)
		ctl_json_append(replicas, json_integer(item->replicas->at[r].value));
	if (replicas == NULL) {
		*task->error = pending != NULL ? KAFKA_OK : KAFKA_NO_REASSIGNMENT_IN_PROGRESS;
	} else if (ctl_assignment_nodes(target, "replicas") == 0 ||
		   item->replicas->count > QR_VOTERS_MAX) {
		(void)kafka_task_fail(task, task->invalid,
				      "a partition needs 1 to %d different nodes", QR_VOTERS_MAX);
	} else if (in->may_resize == 0 && item->replicas->count != qr_nodes_count(before)) {
		*task->error = KAFKA_INVALID_REPLICATION_FACTOR;
	}
	if (*task->error == KAFKA_OK)
		return target;
	json_decref(target);
	return NULL;
}

static void reassign(struct kafka_task *task)
{
	json_t *pending = kafka_task_ask(task, "GET", NULL, "/v1/reassignments?fresh=1");
	const struct items *items = items_of(task->request);

	task->invalid = KAFKA_INVALID_REPLICA_ASSIGNMENT;
	for (uint32_t first = 0; pending != NULL && first < items->count; first += BATCH_MAX) {
		const struct item *end = items->at + qr_earlier(first + BATCH_MAX, items->count);
		json_t *groups = json_array();
		json_t *body = json_pack("{s:o}", "groups", groups);
		struct kafka_outcome outcome = {0};

		for (const struct item *item = items->at + first; item < end; item++) {
			if (item->result->error == KAFKA_OK) {
				(void)json_array_append_new(
					groups, target_of(&KAFKA_SUBTASK(task, item->result), item,
							  find_row(pending, item)));
			}
		}
		if (json_array_size(groups) != 0) {
			json_decref(kafka_task_ask(&KAFKA_SUBTASK(task, &outcome), "POST", body,
						   "/v1/reassignments"));
			items_of(task->request)->has_changes |= outcome.error == KAFKA_OK;
		}
		for (const struct item *item = items->at + first; item < end; item++)
			KAFKA_INHERIT(item->result, &outcome);
		json_decref(body);
	}
	json_decref(pending);
}

bool kafka_alter_partition_reassignments(struct kafka_request *request,
					 struct kafka_alter_partition_reassignments_request *in,
					 struct kafka_alter_partition_reassignments_response *out)
{
	const struct kafka_tasks *tasks = kafka_tasks_of(request);
	size_t count = 0;

	kafka_request_set_timeout(request, in->timeout_ms);
	if (kafka_tasks_begin(request)) {
		for (uint32_t t = 0; t < in->topics.count; t++)
			count += in->topics.at[t].partitions.count;
		begin_items(request, in->topics.count, count);
		for (uint32_t t = 0; t < in->topics.count; t++) {
			const struct kafka_target_partition_list *wanted =
				&in->topics.at[t].partitions;

			add_topic(request, in->topics.at[t].name, wanted->count);
			for (uint32_t p = 0; p < wanted->count; p++) {
				add_item(request, wanted->at[p].index)->replicas =
					&wanted->at[p].replicas;
			}
		}
	}
	if (!kafka_tasks_run_one(KAFKA_TASK(request, reassign, out)))
		return false;
	out->may_resize = in->may_resize;
	out->topics = items_of(request)->topics;
	return !items_of(request)->has_changes ||
	       !kafka_request_may_wait(
		       request, qr_earlier(tasks->performed_ns - request->started_ns + SPREAD_NS,
					   request->timeout_ns / 2));
}

/* ---- electing ---- */

/* No replica without all acknowledged records can lead, so an unclean election changes nothing. */
static void elect(struct kafka_task *task)
{
	const struct kafka_elect_leaders_request *in = task->request->in;
	const struct items *items = items_of(task->request);
	json_t *groups = in->topics.is_null ? NULL : json_array();
	json_t *body = json_pack("{s:o*}", "groups", groups);
	json_t *answer;

	for (uint32_t i = 0; groups != NULL && i < items->count; i++) {
		ctl_json_append(groups,
				json_pack("{s:I}", "group", (json_int_t)items->at[i].group));
	}
	answer =
		kafka_task_ask(task, "POST", body, "/v1/elections?dry_run=%d", in->is_unclean != 0);
	for (const struct item *item = items->at; answer != NULL && item < items->at + items->count;
	     item++) {
		const json_t *row = find_row(answer, item);

		if (item->result->error != KAFKA_OK || json_is_true(json_object_get(row, "done")))
			continue;
		if (row == NULL || (in->is_unclean != 0 && item->is_led)) {
			item->result->error = KAFKA_ELECTION_NOT_NEEDED;
		} else {
			item->result->error = in->is_unclean != 0
						      ? KAFKA_ELIGIBLE_LEADERS_NOT_AVAILABLE
						      : KAFKA_PREFERRED_LEADER_NOT_AVAILABLE;
		}
	}
	json_decref(answer);
	json_decref(body);
}

bool kafka_elect_leaders(struct kafka_request *request, struct kafka_elect_leaders_request *in,
			 struct kafka_elect_leaders_response *out)
{
	struct kafka_outcome *outcome = &kafka_tasks_of(request)->outcome;

	kafka_request_set_timeout(request, in->timeout_ms);
	if (kafka_tasks_begin(request))
		add_named(request, &in->topics);
	if (!kafka_tasks_run_one(KAFKA_TASK(request, elect, outcome)))
		return false;
	out->error = outcome->error;
	out->topics = items_of(request)->topics;
	for (uint32_t t = 0; t < out->topics.count; t++) {
		struct kafka_partition_outcome_list *results = &out->topics.at[t].partitions;
		uint32_t count = 0;

		for (uint32_t p = 0; p < results->count; p++) {
			KAFKA_INHERIT(&results->at[p], outcome);
			if (!in->topics.is_null ||
			    results->at[p].error != KAFKA_ELECTION_NOT_NEEDED)
				results->at[count++] = results->at[p];
		}
		results->count = count;
	}
	return true;
}

/*
 * Runs the tasks of a request. All its memory is the request's. A crash leaves the earlier tasks
 * done and the later ones undone; the daemon finishes those that it has been sent.
 */
#include "control/gateway/admin/tasks.h"

#include "control/gateway/server/security/daemon.h"
#include "control/gateway/server/worker.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/complain.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"
#include "control/shared/base/plain.h"

#include <stdlib.h>

#define TASKS_MAX 1024u
#define HELPERS_MAX 127u /* threads of all requests together; each has a connection to a daemon */
#define START_NS (20 * QR_SECOND) /* no task starts later, because clients wait 30 seconds */
#define SPREAD_NS (5 * QR_SECOND) /* for a change to reach the nodes' descriptions */
#define LOOKUP_NS (20 * QR_MS)
#define COMPLAINT_NS (10 * QR_SECOND)

bool kafka_task_fail(struct kafka_task *task, int16_t error, const char *format, ...)
{
	va_list arguments;
	char *plain;
	char *text;

	*task->error = error;
	if (task->message == NULL)
		return false;
	va_start(arguments, format);
	text = ctl_heap_vprint(format, arguments);
	va_end(arguments);
	plain = ctl_plain_line(text);
	*task->message = kafka_pool_copy(&task->request->pool, kafka_text(plain));
	free(plain);
	free(text);
	return false;
}

/* ---- asking the daemon ---- */

static int16_t explain(const struct kafka_task *task, const struct kafka_daemon_answer *answer)
{
	static const struct {
		const char *problem;
		int16_t error;
	} errors[] = {
		{"bad-name", KAFKA_INVALID_TOPIC_EXCEPTION},
		{"log-exists", KAFKA_TOPIC_ALREADY_EXISTS},
		{"no-such-log", KAFKA_UNKNOWN_TOPIC_OR_PARTITION},
		{"no-such-partition", KAFKA_UNKNOWN_TOPIC_OR_PARTITION},
		{"user-exists", KAFKA_DUPLICATE_RESOURCE},
		{"body-too-large", KAFKA_POLICY_VIOLATION},
		{"no-room", KAFKA_INVALID_REPLICATION_FACTOR},
		{"too-many-partitions", KAFKA_INVALID_PARTITIONS},
		{"being-deleted", KAFKA_REQUEST_TIMED_OUT},
		{"not-closed", KAFKA_REQUEST_TIMED_OUT},
		{"not-in-force", KAFKA_REQUEST_TIMED_OUT},
		{"settings-unknown", KAFKA_REQUEST_TIMED_OUT},
		{"not-trimmed", KAFKA_REQUEST_TIMED_OUT},
		{"operation-runs", KAFKA_REQUEST_TIMED_OUT},
	};
	const char *lacks = ctl_json_word(answer->json, "lacks");

	if (strcmp(lacks, "capacity") == 0 || strcmp(lacks, "snapshot") == 0)
		return KAFKA_POLICY_VIOLATION;
	if (strcmp(lacks, "live-nodes") == 0 ||
	    (task->lacks_nodes && strcmp(answer->problem, "no-room") == 0))
		return KAFKA_REQUEST_TIMED_OUT;
	for (size_t e = 0; e < sizeof(errors) / sizeof(errors[0]); e++) {
		if (strcmp(answer->problem, errors[e].problem) == 0)
			return errors[e].error;
	}
	switch (answer->status) {
	case 400:
		return (int16_t)(task->invalid != 0 ? task->invalid : KAFKA_INVALID_CONFIG);
	case 403:
		return task->is_of_cluster ? KAFKA_CLUSTER_AUTHORIZATION_FAILED
					   : KAFKA_TOPIC_AUTHORIZATION_FAILED;
	case 409:
		return KAFKA_POLICY_VIOLATION;
	default: /* clients may repeat the request, after 401 with a new login */
		return KAFKA_REQUEST_TIMED_OUT;
	}
}

static void complain_seldom(const char *path, const char *refusal)
{
	static _Atomic qr_ns due_ns;
	qr_ns now_ns = ctl_clock_now();

	if (now_ns < atomic_load(&due_ns))
		return;
	atomic_store(&due_ns, now_ns + COMPLAINT_NS);
	ctl_complain("a client's request for %s has failed: %s", path, refusal);
}

json_t *kafka_task_ask(struct kafka_task *task, const char *method, const json_t *body,
		       const char *format, ...)
{
	struct kafka_tasks *tasks = task->request->state;
	struct kafka_daemon_answer answer;
	va_list arguments;
	char *path;

	va_start(arguments, format);
	path = ctl_heap_vprint(format, arguments);
	va_end(arguments);
	(void)pthread_mutex_unlock(&tasks->lock);
	answer = kafka_daemon_ask(task->request, method, path, body);
	(void)pthread_mutex_lock(&tasks->lock);
	if (answer.status / 100 != 2 || answer.json == NULL) {
		/* The next step after "undecided" is one that only HTTP's clients can take. */
		const char *text = strcmp(answer.problem, "undecided") == 0
					   ? ctl_json_word(answer.json, "detail")
					   : answer.refusal.text;

		(void)kafka_task_fail(task, explain(task, &answer), "%s", text);
		if (task->message == NULL && answer.status != 400 && !answer.is_cancelled &&
		    *task->error != KAFKA_TOPIC_ALREADY_EXISTS)
			complain_seldom(path, text);
		json_decref(answer.json);
		answer.json = NULL;
	}
	free(path);
	return answer.json;
}

json_t *kafka_task_list_logs(struct kafka_task *task)
{
	json_t *answer = kafka_task_ask(task, "GET", NULL, "/v1/logs?fresh=1");
	const json_t *list = json_object_get(answer, "logs");
	json_t *logs = answer != NULL ? json_object() : NULL;

	for (size_t l = 0; l < json_array_size(list); l++) {
		json_t *log = json_array_get(list, l);

		if (ctl_json_word(log, "log")[0] != '_')
			ctl_json_set(logs, ctl_json_word(log, "log"), json_incref(log));
	}
	json_decref(answer);
	return logs;
}

/* ---- queueing ---- */

bool kafka_tasks_begin(struct kafka_request *request)
{
	struct kafka_tasks *tasks = kafka_tasks_of(request);
	int error;

	if (tasks->has_looked)
		return false;
	error = dp_lookup_all(request->gateway->client, &tasks->lookup, DP_DEPTH_ALL);
	tasks->is_looking = error == QUORATE_AGAIN && kafka_request_may_wait(request, QR_SECOND);
	if (tasks->is_looking)
		return false;
	tasks->has_looked = true;
	tasks->is_current = error == QUORATE_OK && request->gateway->topics.is_known;
	return true;
}

const struct kafka_topic *kafka_task_find(struct kafka_task *task, enum seal_right right,
					  struct qr_span name)
{
	const struct kafka_topic *topic = kafka_topics_find(&task->request->gateway->topics, name);
	const struct kafka_tasks *tasks = task->request->state;

	if (!kafka_may(task->request, right, name)) {
		(void)kafka_task_fail(task, KAFKA_TOPIC_AUTHORIZATION_FAILED,
				      "no role of %s allows that on log '%.*s'",
				      kafka_subject(task->request), KAFKA_QUOTE(name));
	} else if (topic != NULL && right != KAFKA_DESCRIBE && kafka_topic_is_internal(topic)) {
		(void)kafka_task_fail(
			task, KAFKA_POLICY_VIOLATION,
			"the gateways need log '%.*s', so Kafka's clients cannot change it",
			KAFKA_QUOTE(name));
	} else if (topic != NULL) {
		memcpy(task->log, topic->name.data, topic->name.size_bytes);
		task->group = topic->partitions[0].group;
		for (uint32_t p = 0; p < topic->count; p++) {
			task->may_stall |= kafka_gateway_cannot_reach(task->request->gateway,
								      topic->partitions[p].group);
		}
		return topic;
	} else if (tasks->is_current) {
		(void)kafka_task_fail(task, KAFKA_UNKNOWN_TOPIC_OR_PARTITION,
				      "log '%.*s' does not exist", KAFKA_QUOTE(name));
	} else {
		(void)kafka_task_fail(task, KAFKA_REQUEST_TIMED_OUT,
				      "too few nodes have answered: see 'quorate status'");
	}
	return NULL;
}

void kafka_task_queue(struct kafka_task *task)
{
	static const char twice[] = "the request names this topic twice";
	struct kafka_tasks *tasks = kafka_tasks_of(task->request);
	const struct dp_cluster_view view = dp_admin_view(task->request->gateway->client);
	struct kafka_task **place = &tasks->first;

	if (*task->error != KAFKA_OK)
		return;
	if (tasks->count++ >= TASKS_MAX) {
		(void)kafka_task_fail(task, KAFKA_POLICY_VIOLATION,
				      "a request makes at most %u changes: split it", TASKS_MAX);
		return;
	}
	for (; *place != NULL; place = &(*place)->next) {
		if ((*place)->partition == task->partition &&
		    strcmp((*place)->log, task->log) == 0) {
			if (task->message != NULL) /* to say why neither is performed */
				(void)kafka_task_fail(*place, KAFKA_INVALID_REQUEST, twice);
			(void)kafka_task_fail(task, KAFKA_INVALID_REQUEST, twice);
			return;
		}
	}
	for (place = &tasks->first; *place != NULL && !(*place)->may_stall;)
		place = &(*place)->next;
	task->next = *place;
	task->lacks_nodes = qr_nodes_count(view.witnesses) < view.node_count &&
			    task->replicas <= (int32_t)view.node_count;
	*place = kafka_pool_take(&task->request->pool, 1, sizeof(*task));
	**place = *task;
}

/* ---- running ---- */

/**
 * Tasks that succeed may outlast the timeout, but then none starts after one has timed out.
 */
static void *perform_unstarted(void *context)
{
	struct kafka_request *request = context;
	struct kafka_tasks *tasks = request->state;

	(void)pthread_mutex_lock(&tasks->lock);
	while (tasks->unstarted != NULL) {
		struct kafka_task *task = tasks->unstarted;

		tasks->unstarted = task->next;
		if (*task->error != KAFKA_OK)
			continue;
		if (ctl_clock_now() < request->started_ns + tasks->start_ns &&
		    !kafka_request_is_abandoned(request)) {
			task->perform(task);
			if (*task->error == KAFKA_REQUEST_TIMED_OUT)
				tasks->start_ns = qr_earlier(START_NS, request->timeout_ns);
		} else {
			(void)kafka_task_fail(task, KAFKA_REQUEST_TIMED_OUT,
					      "the gateway had no time for this change: repeat it");
		}
	}
	(void)pthread_mutex_unlock(&tasks->lock);
	return NULL;
}

/** This also runs in the loop if no worker became free in time, and then only fails the tasks. */
static void perform_all(struct kafka_request *request)
{
	static atomic_uint helpers_in_use;
	struct kafka_tasks *tasks = request->state;
	uint32_t wanted = tasks->start_ns != 0 ? tasks->count - 1 : 0;
	pthread_t helpers[HELPERS_MAX];
	uint32_t count = 0;

	tasks->unstarted = tasks->first;
	(void)pthread_mutex_init(&tasks->lock, NULL);
	for (; count < wanted; count++) {
		if (helpers_in_use++ >= HELPERS_MAX ||
		    pthread_create(&helpers[count], NULL, perform_unstarted, request) != 0) {
			helpers_in_use--;
			break;
		}
	}
	(void)perform_unstarted(request);
	for (; count > 0; helpers_in_use--)
		(void)pthread_join(helpers[--count], NULL);
	(void)pthread_mutex_destroy(&tasks->lock);
	tasks->performed_ns = ctl_clock_now();
}

/* A log that is created again gets higher groups. */
static bool is_visible(const struct kafka_task *task)
{
	const struct kafka_topic *topic =
		kafka_topics_find(&task->request->gateway->topics, kafka_text(task->log));

	if (task->awaits_deletion)
		return topic == NULL || topic->partitions[0].group > task->group;
	return task->awaited_partitions == 0 ||
	       (topic != NULL && topic->partitions[0].group >= task->group &&
		topic->count >= task->awaited_partitions);
}

bool kafka_tasks_run(struct kafka_request *request)
{
	struct kafka_gateway *gateway = request->gateway;
	struct kafka_tasks *tasks = request->state;

	if (tasks->is_looking)
		return false;
	if (tasks->first != NULL && tasks->performed_ns == 0) {
		tasks->lookup = (struct dp_lookup_state){0};
		tasks->start_ns = START_NS;
		if (kafka_worker_start(request, perform_all) ||
		    kafka_request_may_wait(request, START_NS))
			return false;
		tasks->start_ns = 0;
		perform_all(request);
	}
	while (tasks->first != NULL && is_visible(tasks->first))
		tasks->first = tasks->first->next;
	if (tasks->first == NULL || gateway->now_ns >= tasks->performed_ns + SPREAD_NS)
		return true;
	if (gateway->now_ns >= tasks->lookup_ns &&
	    dp_lookup_all(gateway->client, &tasks->lookup, DP_DEPTH_ALL) != QUORATE_AGAIN) {
		tasks->lookup = (struct dp_lookup_state){0};
		tasks->lookup_ns = gateway->now_ns + LOOKUP_NS;
	}
	kafka_gateway_wake_at(gateway, gateway->now_ns + LOOKUP_NS);
	return false;
}

bool kafka_tasks_run_one(struct kafka_task task)
{
	const struct kafka_tasks *tasks = kafka_tasks_of(task.request);

	task.is_of_cluster = true;
	task.invalid = KAFKA_INVALID_REQUEST;
	if (tasks->count == 0 && !tasks->is_looking)
		kafka_task_queue(&task);
	return kafka_tasks_run(task.request);
}

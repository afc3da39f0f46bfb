/*
 * The public interface: describe, tail and trim. Owns the memory of queries.
 *
 * A blocking call keeps its query on the stack, and cancels it before it returns. After a signal, a
 * repeated call therefore asks again: an answer to the earlier question could be stale.
 */
#include "dataplane/client/core/client.h"

#include <stdio.h>
#include <stdlib.h>

#define QUERIES_MAX 4096u

enum kind { DESCRIBE, TAIL, TRIM };

struct quorate_query {
	struct quorate_client *client;
	struct dp_task task;
	struct dp_lookup_state lookup;
	struct dp_outcome outcome;
	enum kind kind;
	struct quorate_layout *layout; /* the result of a describe */

	/* of a tail or a trim */
	char log[DP_LOG_BYTES];
	uint32_t partition;
	qr_offset before; /* the first offset that a trim keeps */
	qr_ns until_ns;
	struct dp_question question; /* on_answer is NULL until the partition is found */
	bool was_found;
	bool is_asked;
	qr_ns retry_ns; /* the machine had no room for the question; else UINT64_MAX */
	uint64_t start;
	uint64_t end;
	qr_ns lease_until_ns; /* of the start lease that is wanted, and then granted; 0: none */
};

/* ---- any query ---- */

static void cancel(struct quorate_query *query)
{
	if (query->is_asked && query->outcome.error == QUORATE_AGAIN)
		dp_client_cancel(query->client->machine, query);
	dp_task_detach(query->client, &query->task);
}

void quorate_query_close(struct quorate_query *query)
{
	if (query == NULL)
		return;
	cancel(query);
	query->client->query_count--;
	free(query->layout);
	free(query);
}

static void close_query(void *context)
{
	quorate_query_close(context);
}

static qr_ns deadline(const void *context)
{
	const struct quorate_query *query = context;

	return query->retry_ns;
}

/** `query` has its client, its kind, its task's `serve`, and the arguments of that kind. */
static void start(struct quorate_query *query)
{
	query->outcome.error = QUORATE_AGAIN;
	query->retry_ns = UINT64_MAX;
	query->task.deadline = deadline;
	query->task.close = close_query;
	query->task.context = query;
	dp_task_attach(query->client, &query->task);
	query->task.serve(query);
}

/** Start a copy of `wanted` that the program must close. */
static int start_copy(const struct quorate_query *wanted, struct quorate_query **ret_query)
{
	struct quorate_query *query;

	if (wanted->client->query_count == QUERIES_MAX) {
		return DP_REFUSE(
			QR_CONFIG,
			"the client has %u open queries: close some with quorate_query_close",
			QUERIES_MAX);
	}
	query = malloc(sizeof(*query));
	if (query == NULL)
		return dp_explain(QUORATE_NO_MEMORY);
	*query = *wanted;
	query->client->query_count++;
	start(query);
	*ret_query = query;
	return QUORATE_OK;
}

/** Start a query on the caller's stack, and block until it ends. */
static int run(struct quorate_query *query)
{
	int error;

	start(query);
	error = dp_block(query->client, dp_outcome_check, &query->outcome);
	cancel(query);
	return error;
}

static int wait_for(struct quorate_query *query, enum kind kind, int timeout_ms)
{
	static const char *const names[] = {
		[DESCRIBE] = "describe", [TAIL] = "tail", [TRIM] = "trim"};

	if (query->kind != kind) {
		return DP_REFUSE(QR_CONFIG, "this query is of another kind: call quorate_%s_wait",
				 names[query->kind]);
	}
	return dp_wait(query->client, timeout_ms, dp_outcome_check, &query->outcome);
}

/* ---- describe ---- */

static void serve_describe(void *context)
{
	struct quorate_query *query = context;
	int error;

	if (query->outcome.error != QUORATE_AGAIN)
		return;
	error = dp_lookup_all(query->client, &query->lookup, DP_DEPTH_LEADERS);
	if (error == QUORATE_OK) {
		query->layout = dp_layout_create(query->client);
		error = dp_explain(query->layout != NULL ? QUORATE_OK : QUORATE_NO_MEMORY);
	}
	dp_outcome_set(&query->outcome, error);
}

int quorate_describe_async(struct quorate_client *client, struct quorate_query **ret_query)
{
	const struct quorate_query query = {
		.client = client, .kind = DESCRIBE, .task.serve = serve_describe};

	return start_copy(&query, ret_query);
}

int quorate_describe_wait(struct quorate_query *query, int timeout_ms,
			  const struct quorate_layout **ret_layout)
{
	int error = wait_for(query, DESCRIBE, timeout_ms);

	if (error == QUORATE_OK)
		*ret_layout = query->layout;
	return error;
}

static int check_description(void *context)
{
	struct quorate_query *query = context;

	return dp_lookup_all(query->client, &query->lookup, DP_DEPTH_LEADERS);
}

int quorate_describe(struct quorate_client *client, struct quorate_description *ret_description)
{
	struct quorate_query query = {.client = client};
	int error = dp_block(client, check_description, &query);

	if (error != QUORATE_OK)
		return error;
	*ret_description = (struct quorate_description){
		.partitions = client->partitions,
		.partition_count = client->partition_count,
		.nodes = client->nodes,
		.node_count = client->node_count,
	};
	return QUORATE_OK;
}

/* ---- tail and trim ---- */

static int explain(const struct quorate_query *query, enum qr_error error)
{
	const char *cause = NULL;

	if (query->kind == TAIL)
		return quorate_explain(query->client, (int)error, "use", query->log);
	if (error == QR_OUT_OF_RANGE) {
		cause = "the partition ends before that offset: quorate_tail returns its end";
	} else if (error == QR_LOCKED) {
		cause = "an undecided transaction has records before that offset: repeat the trim "
			"when it has ended";
	} else if (error == QR_CONFIG) {
		cause = "a state machine needs those records: its snapshots trim the log";
	} else {
		return quorate_explain(query->client, (int)error, "trim", query->log);
	}
	return DP_REFUSE(error, "cannot trim '%s': %s", query->log, cause);
}

static void on_answer(void *context, const struct dp_answer *answer)
{
	struct quorate_query *query = context;
	struct quorate_client *client = query->client;
	const struct quorate_partition *found;

	if (dp_lookup_renew(&query->lookup, (int)answer->error)) {
		query->lookup.until_ns = query->until_ns;
		query->question.on_answer = NULL;
		query->is_asked = false;
		return;
	}
	dp_outcome_set(&query->outcome, explain(query, answer->error));
	if (answer->error != QR_OK || query->kind == TRIM)
		return;
	query->start = answer->tail.start;
	query->end = answer->tail.end;
	if ((answer->tail.request & WIRE_REQUEST_START_LEASE) != 0)
		query->lease_until_ns = 0;
	/* The next question goes straight to the node that leads now. */
	found = dp_lookup_known(client, query->log, query->partition);
	if (found != NULL && found->group == query->question.group)
		client->partitions[found - client->partitions].leader = answer->from;
}

static bool find_partition(struct quorate_query *query)
{
	const struct quorate_partition *found;
	int error = dp_lookup_partition(query->client, &query->lookup, query->log, query->partition,
					&found);

	/* The offset belongs to the log that the client knew, not to a new one of the same name. */
	if (error == QUORATE_OK && query->kind == TRIM && query->was_found &&
	    found->group != query->question.group) {
		error = DP_REFUSE(QR_NOT_FOUND,
				  "cannot trim '%s': it was deleted and created again; check the "
				  "offset against the new log",
				  query->log);
	}
	if (error != QUORATE_OK) {
		dp_outcome_set(&query->outcome, error);
		return false;
	}
	query->was_found = true;
	query->question = dp_question_for(query->client, dp_location_of(found), on_answer, query);
	query->question.leases_start = query->lease_until_ns != 0;
	return true;
}

static void serve_partition(void *context)
{
	struct quorate_query *query = context;
	struct dp_client *machine = query->client->machine;
	enum qr_error error;

	if (query->outcome.error != QUORATE_AGAIN || query->is_asked)
		return;
	if (query->question.on_answer == NULL && !find_partition(query))
		return;
	query->question.timeout_ns = dp_time_left(query->until_ns);
	error = query->kind == TRIM ? dp_client_ask_trim(machine, &query->question, query->before)
				    : dp_client_ask_tail(machine, &query->question);
	query->is_asked = error == QR_OK;
	query->retry_ns = query->is_asked ? UINT64_MAX : dp_time_now() + DP_RETRY_NS;
}

static struct quorate_query on_partition(struct quorate_client *client, enum kind kind,
					 const char *log, uint32_t partition)
{
	struct quorate_query query = {.client = client,
				      .kind = kind,
				      .task.serve = serve_partition,
				      .partition = partition,
				      .until_ns = dp_time_now() + client->timeout_ns};

	(void)snprintf(query.log, sizeof(query.log), "%s", log);
	return query;
}

int quorate_tail_async(struct quorate_client *client, const char *log, uint32_t partition,
		       struct quorate_query **ret_query)
{
	const struct quorate_query query = on_partition(client, TAIL, log, partition);

	return start_copy(&query, ret_query);
}

int dp_admin_lease_start(struct quorate_client *client, const char *log, uint32_t partition,
			 struct quorate_query **ret_query)
{
	struct quorate_query query = on_partition(client, TAIL, log, partition);

	/* The lease ends an eighth early here, in case the leader's clock runs faster. */
	query.lease_until_ns = dp_time_now() + WIRE_START_LEASE_MS * QR_MS / 8 * 7;
	return start_copy(&query, ret_query);
}

qr_ns dp_admin_start_leased_until(const struct quorate_query *query)
{
	return query->outcome.error == QUORATE_OK ? query->lease_until_ns : 0;
}

int quorate_tail_wait(struct quorate_query *query, int timeout_ms, uint64_t *ret_start,
		      uint64_t *ret_end)
{
	int error = wait_for(query, TAIL, timeout_ms);

	if (error != QUORATE_OK)
		return error;
	*ret_start = query->start;
	*ret_end = query->end;
	return QUORATE_OK;
}

int quorate_tail(struct quorate_client *client, const char *log, uint32_t partition,
		 uint64_t *ret_start, uint64_t *ret_end)
{
	struct quorate_query query = on_partition(client, TAIL, log, partition);
	int error = run(&query);

	return error == QUORATE_OK ? quorate_tail_wait(&query, 0, ret_start, ret_end) : error;
}

int quorate_trim_async(struct quorate_client *client, const char *log, uint32_t partition,
		       uint64_t before, struct quorate_query **ret_query)
{
	struct quorate_query query = on_partition(client, TRIM, log, partition);

	query.before = before;
	return start_copy(&query, ret_query);
}

int quorate_trim_wait(struct quorate_query *query, int timeout_ms)
{
	return wait_for(query, TRIM, timeout_ms);
}

int quorate_trim(struct quorate_client *client, const char *log, uint32_t partition,
		 uint64_t before)
{
	struct quorate_query query = on_partition(client, TRIM, log, partition);

	query.before = before;
	return run(&query);
}

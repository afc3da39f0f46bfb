/*
 * The public interface: describe and tail. Owns the memory of queries.
 *
 * A blocking call keeps its query on the stack, and cancels it before it returns. After a signal, a
 * repeated call therefore asks again: an answer to the earlier question could be stale.
 */
#include "dataplane/client/core/client.h"

#include <stdio.h>
#include <stdlib.h>

#define QUERIES_MAX 4096u

struct quorate_query {
	struct quorate_client *client;
	struct dp_task task;
	struct dp_lookup_state lookup;
	struct dp_outcome outcome;
	bool is_tail;
	struct quorate_layout *layout; /* the result of a describe */

	/* of a tail */
	char log[DP_LOG_BYTES];
	uint32_t partition;
	qr_ns until_ns;
	struct dp_question question; /* on_answer is NULL until the partition is found */
	bool is_asked;
	qr_ns retry_ns; /* the machine had no room for the question; else UINT64_MAX */
	uint64_t start;
	uint64_t end;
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

static int check(void *context)
{
	const struct quorate_query *query = context;

	return dp_outcome_report(&query->outcome);
}

static qr_ns deadline(const void *context)
{
	const struct quorate_query *query = context;

	return query->retry_ns;
}

static void start(struct quorate_query *query, struct quorate_client *client,
		  void (*serve)(void *context))
{
	query->client = client;
	query->outcome.error = QUORATE_AGAIN;
	query->retry_ns = UINT64_MAX;
	query->task = (struct dp_task){
		.serve = serve, .deadline = deadline, .close = close_query, .context = query};
	dp_task_attach(client, &query->task);
	serve(query);
}

/** @return NULL: `ret_error` says why. */
static struct quorate_query *allocate(struct quorate_client *client, int *ret_error)
{
	struct quorate_query *query;

	if (client->query_count == QUERIES_MAX) {
		*ret_error = (int)dp_reason_give(
			quorate_own_reason(), QR_CONFIG,
			"the client has %u open queries: close some with quorate_query_close",
			QUERIES_MAX);
		return NULL;
	}
	query = calloc(1, sizeof(*query));
	*ret_error = dp_explain(query != NULL ? QUORATE_OK : QUORATE_NO_MEMORY);
	client->query_count += query != NULL;
	return query;
}

static int wait_for(struct quorate_query *query, bool is_tail, int timeout_ms)
{
	if (query->is_tail != is_tail) {
		return DP_REFUSE(QR_CONFIG, "this query is of the other kind: call quorate_%s_wait",
				 query->is_tail ? "tail" : "describe");
	}
	return dp_wait(query->client, timeout_ms, check, query);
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
	int error;
	struct quorate_query *query = allocate(client, &error);

	if (query == NULL)
		return error;
	start(query, client, serve_describe);
	*ret_query = query;
	return QUORATE_OK;
}

int quorate_describe_wait(struct quorate_query *query, int timeout_ms,
			  const struct quorate_layout **ret_layout)
{
	int error = wait_for(query, false, timeout_ms);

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

/* ---- tail ---- */

static void on_tail(void *context, const struct dp_answer *answer)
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
	dp_outcome_set(&query->outcome,
		       quorate_explain(client, (int)answer->error, "use", query->log));
	if (answer->error != QR_OK)
		return;
	query->start = answer->tail.start;
	query->end = answer->tail.end;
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

	if (error != QUORATE_OK) {
		dp_outcome_set(&query->outcome, error);
		return false;
	}
	query->question = (struct dp_question){.group = found->group,
					       .replicas = found->replicas,
					       .node = found->leader,
					       .on_answer = on_tail,
					       .context = query};
	return true;
}

static void serve_tail(void *context)
{
	struct quorate_query *query = context;

	if (query->outcome.error != QUORATE_AGAIN || query->is_asked)
		return;
	if (query->question.on_answer == NULL && !find_partition(query))
		return;
	query->question.timeout_ns = dp_time_left(query->until_ns);
	query->is_asked = dp_client_ask_tail(query->client->machine, &query->question) == QR_OK;
	query->retry_ns = query->is_asked ? UINT64_MAX : dp_time_now() + DP_RETRY_NS;
}

static void start_tail(struct quorate_query *query, struct quorate_client *client, const char *log,
		       uint32_t partition)
{
	query->is_tail = true;
	(void)snprintf(query->log, sizeof(query->log), "%s", log);
	query->partition = partition;
	query->until_ns = dp_time_now() + client->timeout_ns;
	start(query, client, serve_tail);
}

int quorate_tail_async(struct quorate_client *client, const char *log, uint32_t partition,
		       struct quorate_query **ret_query)
{
	int error;
	struct quorate_query *query = allocate(client, &error);

	if (query == NULL)
		return error;
	start_tail(query, client, log, partition);
	*ret_query = query;
	return QUORATE_OK;
}

int quorate_tail_wait(struct quorate_query *query, int timeout_ms, uint64_t *ret_start,
		      uint64_t *ret_end)
{
	int error = wait_for(query, true, timeout_ms);

	if (error != QUORATE_OK)
		return error;
	*ret_start = query->start;
	*ret_end = query->end;
	return QUORATE_OK;
}

int quorate_tail(struct quorate_client *client, const char *log, uint32_t partition,
		 uint64_t *ret_start, uint64_t *ret_end)
{
	struct quorate_query query = {0};
	int error;

	start_tail(&query, client, log, partition);
	error = dp_block(client, check, &query);
	cancel(&query);
	return error == QUORATE_OK ? quorate_tail_wait(&query, 0, ret_start, ret_end) : error;
}

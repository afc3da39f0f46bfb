/*
 * Owns a connection's prefetchers (batches.h), and starts and stops their partitions. Every change
 * of a source wakes the connection.
 */
#include "control/gateway/server/prefetch.h"

#include "control/shared/base/heap.h"

#include "consensus/base/search.h"

#include <stdlib.h>

#define BUFFER_BYTES (8u << 20) /* two responses */
#define BASE_BYTES (12u << 10)	/* the estimated memory of an idle prefetch */
#define QUESTIONS_MAX (DP_CLIENT_REQUESTS_MAX * 3 / 4) /* commits need the rest */
/* Java's consumer leaves a partition out of its fetches while it still has records of it. */
#define UNWANTED_NS (5 * QR_SECOND)
#define BEHIND_NS (500 * QR_MS) /* between questions for an end that reads do not reach */
#define AIM_NS QR_SECOND
#define UNUSED_NS (30 * QR_SECOND)

struct kafka_prefetch {
	struct kafka_connection *connection;
	struct kafka_gateway *gateway;
	struct dp_prefetcher *prefetcher;
	qr_ns used_ns;
	qr_ns aimed_ns; /* when the sources last moved to their preferred replicas */
	qr_nodes rack;
	bool undecided;
	bool is_awaited;
	uint32_t count;
	struct kafka_source sources[]; /* with room for all that the topic may get */
};

/** A connection's table of prefetches is sorted by key. */
struct row {
	uint64_t key; /* twice the group of the topic's first partition, plus 1 for `undecided` */
	struct kafka_prefetch *prefetch;
};

static uint32_t count_rows(const struct kafka_connection *connection)
{
	return (uint32_t)(connection->prefetches.size_bytes / sizeof(struct row));
}

static void on_change(void *context)
{
	kafka_connection_wake(context);
}

static struct kafka_prefetch *create(struct kafka_connection *connection, bool undecided)
{
	const struct dp_prefetch_config config = {.buffer_bytes = BUFFER_BYTES,
						  .record_max_bytes = QR_RECORD_MAX_BYTES,
						  .pool = &connection->gateway->prefetches.pool,
						  .undecided = undecided,
						  .on_change = on_change};
	struct kafka_gateway *gateway = connection->gateway;
	struct dp_prefetcher *prefetcher = dp_prefetcher_create(gateway->client, &config);
	struct kafka_prefetch *prefetch;

	if (prefetcher == NULL)
		return NULL;
	prefetch = ctl_heap_resize(
		NULL, 1, sizeof(*prefetch) + DP_LOG_PARTITIONS_MAX * sizeof(struct kafka_source));
	*prefetch = (struct kafka_prefetch){.connection = connection,
					    .gateway = gateway,
					    .prefetcher = prefetcher,
					    .undecided = undecided};
	connection->prefetch_bytes += BASE_BYTES;
	return prefetch;
}

qr_node kafka_prefetch_replica(const struct kafka_gateway *gateway, qr_group group, qr_nodes nodes)
{
	struct kafka_partition_health health;

	if (nodes == 0)
		return 0;
	health = kafka_health_of(gateway->topics.health, group);
	nodes &= health.in_sync & ~health.lagging & ~health.failed & ~gateway->brokers.silent;
	if (nodes == 0 || health.leader == 0)
		return 0;
	if (qr_nodes_has(nodes, gateway->brokers.self))
		return gateway->brokers.self;
	return qr_nodes_has(nodes, health.leader) ? health.leader : qr_nodes_take(&nodes);
}

/**
 * A follower learns of a lone commit only with the next heartbeat. So reads follow the leader,
 * unless the client's rack has a replica, which then gets the time for a heartbeat.
 */
static qr_node choose_replica(struct kafka_source *source, qr_node leader)
{
	const struct kafka_gateway *gateway = source->prefetch->gateway;
	qr_node near =
		kafka_prefetch_replica(gateway, source->at.location.group, source->prefetch->rack);

	source->at.lag_ms = near != 0 ? gateway->config->election_timeout_ms / 2 : 0;
	return near != 0 ? near : leader;
}

static void aim(struct kafka_prefetch *prefetch, const struct kafka_topic *topic)
{
	prefetch->aimed_ns = prefetch->used_ns;
	for (uint32_t p = 0; p < topic->count; p++) {
		struct dp_location location = dp_location_of(&topic->partitions[p]);

		if (prefetch->sources[p].at.until == 0)
			continue;
		location.node = choose_replica(
			&prefetch->sources[p],
			kafka_health_of(prefetch->gateway->topics.health, location.group).leader);
		dp_queue_prefer(prefetch->sources[p].queue, location);
	}
}

struct kafka_prefetch *kafka_prefetch_of(struct kafka_connection *connection,
					 const struct kafka_topic *topic, qr_nodes rack,
					 bool undecided)
{
	const struct row *rows = (const void *)connection->prefetches.data;
	uint64_t key = 2 * (uint64_t)topic->partitions[0].group + undecided;
	uint32_t r = QR_BISECT(i, count_rows(connection), rows[i].key < key);
	bool is_new = r == count_rows(connection) || rows[r].key != key;
	struct kafka_prefetch *prefetch;

	if (topic->count > DP_LOG_PARTITIONS_MAX)
		return NULL;
	prefetch = is_new ? create(connection, undecided) : rows[r].prefetch;
	if (prefetch == NULL)
		return NULL;
	if (is_new) {
		kafka_buffer_insert(&connection->prefetches, r * sizeof(*rows),
				    &(struct row){key, prefetch}, sizeof(*rows));
	}
	QR_ASSERT(prefetch->gateway == connection->gateway); /* a move closes all prefetches */
	for (; prefetch->count < topic->count; prefetch->count++) {
		struct kafka_source *source = &prefetch->sources[prefetch->count];

		*source = (struct kafka_source){.prefetch = prefetch};
		source->at.location = dp_location_of(&topic->partitions[prefetch->count]);
		source->queue = dp_prefetcher_add(prefetch->prefetcher, &source->at, connection);
	}
	prefetch->rack = rack;
	prefetch->used_ns = connection->gateway->now_ns;
	if (prefetch->used_ns >= prefetch->aimed_ns + AIM_NS)
		aim(prefetch, topic);
	return prefetch;
}

void kafka_source_advance(struct kafka_source *source)
{
	const struct dp_read_batch *batch = dp_queue_peek(source->queue);

	source->next = batch->offset + batch->count;
	dp_queue_pop(source->queue);
	dp_prefetcher_release(source->prefetch->prefetcher);
}

void kafka_source_stop(struct kafka_source *source)
{
	struct kafka_gateway *gateway = source->prefetch->gateway;

	if (source->question == KAFKA_QUESTION_QUEUED)
		TAILQ_REMOVE(&gateway->prefetches.unasked, source, link);
	if (source->question == KAFKA_QUESTION_SENT) {
		dp_client_cancel(gateway->machine, source);
		gateway->prefetches.question_count--;
	}
	source->question = KAFKA_QUESTION_NONE;
	dp_queue_stop(source->queue);
	dp_prefetcher_release(source->prefetch->prefetcher);
	source->has_visible_end = source->at.is_blocked = false;
	source->at.error = QUORATE_OK;
}

qr_offset kafka_source_stable_end(const struct kafka_source *source)
{
	return source->prefetch->undecided ? qr_earlier(source->at.decided_end, source->at.end)
					   : source->at.visible_end;
}

bool kafka_source_is_full(const struct kafka_source *source)
{
	return dp_queue_peek(source->queue) != NULL &&
	       (dp_queue_is_full(source->queue) ||
		dp_prefetcher_is_full(source->prefetch->prefetcher));
}

static void destroy(struct kafka_prefetch *prefetch)
{
	for (uint32_t p = 0; p < prefetch->count; p++)
		kafka_source_stop(&prefetch->sources[p]);
	dp_prefetcher_destroy(prefetch->prefetcher);
	prefetch->connection->prefetch_bytes -= BASE_BYTES;
	free(prefetch);
}

static bool has_started(const struct kafka_source *source)
{
	return source->at.until != 0 || source->at.error != QUORATE_OK;
}

static void on_range(void *context, const struct dp_answer *answer)
{
	struct kafka_source *source = context;
	struct kafka_prefetches *shared = &source->prefetch->gateway->prefetches;

	QR_ASSERT(source->question == KAFKA_QUESTION_SENT);
	source->question = KAFKA_QUESTION_NONE;
	shared->question_count--;
	kafka_connection_wake(source->prefetch->connection);
	if (has_started(source)) {
		if (answer->error == QR_OK && answer->type == WIRE_STEP_REPLY) {
			source->at.decided_end =
				qr_later(source->at.decided_end, answer->step.visible_end);
		} else if (answer->error == QR_OK) {
			source->at.end = qr_later(source->at.end, answer->tail.end);
		}
		return;
	}
	source->at.error = (int)answer->error;
	if (answer->error != QR_OK)
		return;
	source->at.location.node = answer->from;
	if (!source->has_visible_end) {
		source->at.visible_end = source->at.decided_end = answer->step.visible_end;
		source->has_visible_end = true;
		source->question = KAFKA_QUESTION_QUEUED;
		TAILQ_INSERT_HEAD(&shared->unasked, source, link);
		return;
	}
	source->at.location.node = choose_replica(source, answer->from);
	source->at.start = answer->tail.start;
	source->at.end = answer->tail.end;
	if (source->prefetch->undecided)
		source->at.visible_end = source->at.end;
	if (source->next < source->at.start || source->next > source->at.end)
		source->at.error = QUORATE_OUT_OF_RANGE;
	source->at.until = UINT64_MAX;
}

/*
 * Ask for the visible end first, which any step tells, so that it cannot exceed the end. A source
 * that has started asks only for the end that its reads do not tell.
 */
void kafka_prefetches_ask(struct kafka_gateway *gateway)
{
	const struct wire_step look = {.id.number = WIRE_ANY_NUMBER,
				       .subject = WIRE_RELAYED_SUBJECT};
	struct kafka_prefetches *shared = &gateway->prefetches;

	while (!TAILQ_EMPTY(&shared->unasked) && shared->question_count < QUESTIONS_MAX) {
		struct kafka_source *source = TAILQ_FIRST(&shared->unasked);
		const struct dp_question question =
			dp_question_for(gateway->client, source->at.location, on_range, source);
		bool asks_end = source->has_visible_end &&
				!(source->prefetch->undecided && has_started(source));

		if ((asks_end ? dp_client_ask_tail(gateway->machine, &question)
			      : dp_client_ask_step(gateway->machine, &question, &look)) != QR_OK)
			return;
		TAILQ_REMOVE(&shared->unasked, source, link);
		shared->question_count++;
		source->question = KAFKA_QUESTION_SENT;
		source->asked_ns = gateway->now_ns;
	}
}

static void ask_range(struct kafka_source *source)
{
	if (source->question != KAFKA_QUESTION_NONE)
		return;
	source->question = KAFKA_QUESTION_QUEUED;
	TAILQ_INSERT_TAIL(&source->prefetch->gateway->prefetches.unasked, source, link);
	kafka_prefetches_ask(source->prefetch->gateway);
}

struct kafka_source *kafka_prefetch_seek(struct kafka_prefetch *prefetch, uint32_t partition,
					 qr_offset offset)
{
	struct kafka_source *source = &prefetch->sources[partition];
	bool is_behind = source->at.is_blocked ||
			 (prefetch->undecided ? source->at.decided_end : source->at.fetched) <
				 source->at.end;

	QR_ASSERT(partition < prefetch->count);
	source->wanted_ns = prefetch->used_ns;
	if (source->next != offset)
		kafka_source_stop(source);
	if (is_behind && prefetch->used_ns >= source->asked_ns + BEHIND_NS &&
	    prefetch->gateway->prefetches.question_count < QUESTIONS_MAX / 2)
		ask_range(source); /* reads tell only the end at which they stop */
	if (has_started(source))
		return source;
	source->next = source->at.fetched = offset;
	QR_ASSERT(dp_queue_peek(source->queue) == NULL);
	ask_range(source);
	return NULL;
}

bool kafka_prefetch_is_starting(const struct kafka_prefetch *prefetch, uint32_t partition)
{
	const struct kafka_source *source = &prefetch->sources[partition];

	return source->question != KAFKA_QUESTION_SENT ||
	       prefetch->used_ns < source->asked_ns + KAFKA_STARTING_NS;
}

/* Records that the client leaves out must not keep the wanted ones out of a full buffer. */
static void stop_unwanted(struct kafka_prefetch *prefetch)
{
	bool is_starved = dp_prefetcher_is_full(prefetch->prefetcher);

	for (uint32_t p = 0; p < prefetch->count && is_starved; p++) {
		is_starved = prefetch->sources[p].wanted_ns != prefetch->used_ns ||
			     dp_queue_peek(prefetch->sources[p].queue) == NULL;
	}
	for (uint32_t p = 0; p < prefetch->count; p++) {
		struct kafka_source *source = &prefetch->sources[p];
		qr_ns unwanted_ns = prefetch->used_ns - source->wanted_ns;
		bool is_in_way = is_starved && dp_queue_peek(source->queue) != NULL &&
				 dp_prefetcher_is_full(prefetch->prefetcher);

		if (unwanted_ns == 0 ||
		    !(has_started(source) || source->question != KAFKA_QUESTION_NONE))
			continue;
		if (unwanted_ns >= UNWANTED_NS || is_in_way ||
		    kafka_gateway_cannot_reach(prefetch->gateway, source->at.location.group))
			kafka_source_stop(source);
	}
}

void kafka_prefetches_await(struct kafka_connection *connection, bool is_waiting)
{
	const struct row *rows = (const void *)connection->prefetches.data;

	for (uint32_t r = 0; r < count_rows(connection); r++) {
		struct kafka_prefetch *prefetch = rows[r].prefetch;

		prefetch->is_awaited =
			is_waiting && prefetch->used_ns == connection->gateway->now_ns;
		dp_prefetcher_await(prefetch->prefetcher, prefetch->is_awaited);
		if (prefetch->is_awaited)
			stop_unwanted(prefetch);
	}
}

/** Drop the batches that exceed a prefetch's allowance. The next fetch reads them again. */
static void shrink(struct kafka_prefetch *prefetch)
{
	for (uint32_t p = 0; p < prefetch->count; p++) {
		if (kafka_source_is_full(&prefetch->sources[p]))
			kafka_source_stop(&prefetch->sources[p]);
	}
}

void kafka_prefetches_prune(struct kafka_connection *connection, qr_ns now_ns)
{
	struct row *rows = (void *)connection->prefetches.data;
	uint32_t kept = 0;

	for (uint32_t r = 0; r < count_rows(connection); r++) {
		struct kafka_prefetch *prefetch = rows[r].prefetch;

		/* An unfinished response points to the sources, however long a turn takes. */
		if (now_ns - prefetch->used_ns >= UNUSED_NS &&
		    (!prefetch->is_awaited || STAILQ_EMPTY(&connection->requests))) {
			destroy(prefetch);
			continue;
		}
		if (!prefetch->is_awaited && dp_pool_is_full(&prefetch->gateway->prefetches.pool))
			shrink(prefetch);
		rows[kept++] = rows[r];
	}
	connection->prefetches.size_bytes = kept * sizeof(*rows);
}

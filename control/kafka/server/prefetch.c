/*
 * Owns a connection's prefetchers (batches.h), and starts and stops their partitions.
 */
#include "control/kafka/server/prefetch.h"

#include "control/base/heap.h"

#include <stdlib.h>

#define BUFFER_MIN_BYTES (8u << 20)
#define BUFFER_MAX_BYTES (32u << 20)
#define PARTITION_BYTES (512u << 10)
#define BASE_BYTES (20u << 10)	 /* the estimated memory of an idle prefetch */
#define BURST_BYTES (512u << 10) /* the gateway is near its nodes */
/* Java's consumer leaves a partition out of its fetches while it still has records of it. */
#define UNWANTED_NS (5 * KAFKA_SECOND)
#define BEHIND_NS (500 * KAFKA_MS) /* between questions for an end that reads do not reach */
#define UNUSED_NS (30 * KAFKA_SECOND)

struct kafka_prefetch {
	LIST_ENTRY(kafka_prefetch) link;
	struct kafka_gateway *gateway;
	struct dp_prefetcher *prefetcher;
	qr_ns used_ns;
	uint32_t count;
	struct kafka_source sources[]; /* with room for all that the topic may get */
};

/*
 * Each partition gets a share of the buffer, and many partitions take turns of one share. A node
 * seeks and reads ahead for each turn, so after a short one it has read most bytes in vain.
 */
static uint64_t buffer_bytes_for(const struct kafka_topic *topic)
{
	uint64_t size_bytes =
		qr_earlier((uint64_t)topic->count * PARTITION_BYTES, BUFFER_MAX_BYTES);

	return size_bytes > BUFFER_MIN_BYTES ? size_bytes : BUFFER_MIN_BYTES;
}

static struct kafka_prefetch *create(struct kafka_connection *connection,
				     const struct kafka_topic *topic)
{
	const struct dp_prefetch_config config = {.buffer_bytes = buffer_bytes_for(topic),
						  .record_max_bytes = KAFKA_STORED_MAX_BYTES,
						  .burst_bytes = BURST_BYTES};
	struct kafka_gateway *gateway = connection->gateway;
	struct dp_prefetcher *prefetcher = dp_prefetcher_create(gateway->client, &config);
	struct kafka_prefetch *prefetch;

	if (prefetcher == NULL)
		return NULL;
	dp_prefetcher_attach(prefetcher);
	prefetch = ctl_heap_resize(
		NULL, 1, sizeof(*prefetch) + DP_LOG_PARTITIONS_MAX * sizeof(struct kafka_source));
	*prefetch = (struct kafka_prefetch){.gateway = gateway, .prefetcher = prefetcher};
	LIST_INSERT_HEAD(&connection->prefetches, prefetch, link);
	return prefetch;
}

struct kafka_prefetch *kafka_prefetch_of(struct kafka_connection *connection,
					 const struct kafka_topic *topic)
{
	struct kafka_prefetch *prefetch;

	QR_ASSERT(topic->count != 0);
	LIST_FOREACH (prefetch, &connection->prefetches, link) {
		if (prefetch->sources[0].at.location.group == topic->partitions[0].group)
			break;
	}
	if (topic->count > DP_LOG_PARTITIONS_MAX ||
	    (prefetch == NULL && (prefetch = create(connection, topic)) == NULL))
		return NULL;
	QR_ASSERT(prefetch->gateway == connection->gateway); /* a move closes all prefetches */
	for (; prefetch->count < topic->count; prefetch->count++) {
		struct kafka_source *source = &prefetch->sources[prefetch->count];

		*source = (struct kafka_source){.prefetch = prefetch};
		source->at.location = dp_location_of(&topic->partitions[prefetch->count]);
		source->queue = dp_prefetcher_add(prefetch->prefetcher, &source->at, NULL);
	}
	prefetch->used_ns = connection->gateway->now_ns;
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
	if (source->is_asked)
		dp_client_cancel(source->prefetch->gateway->machine, source);
	dp_queue_stop(source->queue);
	dp_prefetcher_release(source->prefetch->prefetcher);
	source->is_asked = source->has_visible_end = source->at.is_blocked = false;
	source->at.error = QUORATE_OK;
}

static void destroy(struct kafka_prefetch *prefetch)
{
	for (uint32_t p = 0; p < prefetch->count; p++)
		kafka_source_stop(&prefetch->sources[p]);
	dp_prefetcher_destroy(prefetch->prefetcher);
	LIST_REMOVE(prefetch, link);
	free(prefetch);
}

static bool has_started(const struct kafka_source *source)
{
	return source->at.until != 0 || source->at.error != QUORATE_OK;
}

static void on_range(void *context, const struct dp_answer *answer)
{
	struct kafka_source *source = context;

	QR_ASSERT(source->is_asked);
	source->is_asked = false;
	if (has_started(source)) {
		if (answer->error == QR_OK && answer->tail.end > source->at.end)
			source->at.end = answer->tail.end;
		return;
	}
	source->at.error = (int)answer->error;
	if (answer->error != QR_OK)
		return;
	source->at.location.node = answer->from;
	if (!source->has_visible_end) {
		source->at.visible_end = answer->step.visible_end;
		source->has_visible_end = true;
		return;
	}
	source->at.start = answer->tail.start;
	source->at.end = answer->tail.end;
	if (source->next < source->at.start || source->next > source->at.end)
		source->at.error = QUORATE_OUT_OF_RANGE;
	source->at.until = UINT64_MAX;
}

/** Ask for the visible end first, which any step tells, so that it cannot exceed the end. */
static void ask_range(struct kafka_source *source)
{
	const struct wire_step look = {.id.number = WIRE_ANY_NUMBER,
				       .subject = WIRE_RELAYED_SUBJECT};
	struct kafka_gateway *gateway = source->prefetch->gateway;
	const struct dp_question question =
		dp_question_for(gateway->client, source->at.location, on_range, source);
	enum qr_error error;

	if (source->is_asked)
		return;
	error = source->has_visible_end ? dp_client_ask_tail(gateway->machine, &question)
					: dp_client_ask_step(gateway->machine, &question, &look);
	source->is_asked = error == QR_OK;
	if (source->is_asked)
		source->asked_ns = gateway->now_ns;
}

struct kafka_source *kafka_prefetch_seek(struct kafka_prefetch *prefetch, uint32_t partition,
					 qr_offset offset)
{
	struct kafka_source *source = &prefetch->sources[partition];
	bool is_behind = source->at.is_blocked || source->at.fetched < source->at.end;

	QR_ASSERT(partition < prefetch->count);
	source->wanted_ns = prefetch->used_ns;
	if (source->next != offset)
		kafka_source_stop(source);
	if (is_behind && prefetch->used_ns >= source->asked_ns + BEHIND_NS)
		ask_range(source); /* reads tell only the visible end */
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

	return !source->is_asked || prefetch->used_ns < source->asked_ns + KAFKA_STARTING_NS;
}

/* Records that the client leaves out must not keep the wanted ones out of a full buffer. */
void kafka_prefetch_prune(struct kafka_prefetch *prefetch)
{
	for (uint32_t p = 0; p < prefetch->count; p++) {
		struct kafka_source *source = &prefetch->sources[p];
		qr_ns unwanted_ns = prefetch->used_ns - source->wanted_ns;
		bool is_in_way = dp_queue_peek(source->queue) != NULL &&
				 dp_prefetcher_is_full(prefetch->prefetcher);

		if (unwanted_ns == 0 ||
		    !(has_started(source) || source->is_asked || source->has_visible_end))
			continue;
		if (unwanted_ns >= UNWANTED_NS || is_in_way ||
		    kafka_gateway_cannot_reach(prefetch->gateway, source->at.location.group))
			kafka_source_stop(source);
	}
}

size_t kafka_prefetches_prune(struct kafka_connection *connection, qr_ns now_ns)
{
	struct kafka_prefetch *next;
	size_t size_bytes = 0;

	for (struct kafka_prefetch *prefetch = LIST_FIRST(&connection->prefetches);
	     prefetch != NULL; prefetch = next) {
		next = LIST_NEXT(prefetch, link);
		if (now_ns - prefetch->used_ns >= UNUSED_NS) {
			destroy(prefetch);
		} else {
			size_bytes += BASE_BYTES + dp_prefetcher_bytes(prefetch->prefetcher);
		}
	}
	return size_bytes;
}

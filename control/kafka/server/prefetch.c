/*
 * Owns the readers' consumers. An inlet is stopped, asks its leader for the partition's range, or
 * reads. `next` is the offset that the client's next fetch should name.
 */
#include "control/kafka/server/prefetch.h"

#include "control/base/heap.h"

#include <stdlib.h>

#define BUFFER_MIN_BYTES (8u << 20)
#define BUFFER_MAX_BYTES (32u << 20)
#define PARTITION_BYTES (512u << 10)
#define FETCH_BYTES (256u << 10) /* the estimated memory of one fetch */
/* Java's consumer leaves a partition out of its fetches while it still has records of it. */
#define UNWANTED_NS (5 * KAFKA_SECOND)
#define UNUSED_NS (30 * KAFKA_SECOND)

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

struct kafka_reader *kafka_reader_of(struct kafka_connection *connection,
				     const struct kafka_topic *topic)
{
	const struct kafka_gateway *gateway = connection->gateway;
	struct quorate_consumer *consumer;
	struct kafka_reader *reader;

	LIST_FOREACH (reader, &connection->readers, link) {
		if (reader->id == topic->partitions[0].group)
			break;
	}
	if (reader == NULL) {
		if (quorate_consumer_open(gateway->client, topic->partitions[0].log,
					  QUORATE_LIST("follow", "yes"), &consumer) != QUORATE_OK)
			return NULL;
		/* The consumer needs a round of the survey, so it has used no setting yet. */
		consumer->is_relayed = true;
		consumer->settings.until = 0;
		consumer->settings.log_id = topic->partitions[0].group;
		consumer->settings.buffer_bytes = buffer_bytes_for(topic);
		consumer->settings.record_max_bytes = KAFKA_STORED_MAX_BYTES;
		reader = ctl_heap_take(1, sizeof(*reader));
		reader->consumer = consumer;
		reader->id = topic->partitions[0].group;
		LIST_INSERT_HEAD(&connection->readers, reader, link);
	}
	reader->used_ns = gateway->now_ns;
	return reader;
}

void kafka_reader_stop(struct dp_inlet *inlet)
{
	struct quorate_consumer *consumer = inlet->consumer;

	if (inlet->is_asked)
		dp_client_cancel(consumer->handle.client->machine, inlet);
	if (inlet->fetch != NULL || inlet->is_waiting)
		dp_fetches_end(consumer); /* the other inlets continue where they are */
	while (inlet->first != NULL)
		dp_inlet_drop_block(inlet);
	inlet->is_asked = false;
	inlet->until = 0;
	inlet->error = QUORATE_OK;
	consumer->due_ns = 0;
}

void kafka_reader_close(struct kafka_reader *reader)
{
	for (uint32_t p = 0; p < reader->consumer->inlet_count; p++)
		kafka_reader_stop(&reader->consumer->inlets[p]);
	quorate_consumer_close(reader->consumer);
	LIST_REMOVE(reader, link);
	free(reader);
}

static void on_range(void *context, const struct dp_answer *answer)
{
	struct dp_inlet *inlet = context;

	inlet->is_asked = false;
	inlet->error = (int)answer->error;
	if (answer->error != QR_OK)
		return;
	inlet->whereabouts.node = answer->from;
	inlet->start = answer->tail.start;
	inlet->end = answer->tail.end;
	if (inlet->next < inlet->start || inlet->next > inlet->end)
		inlet->error = QUORATE_OUT_OF_RANGE;
	inlet->until = UINT64_MAX;
}

static bool has_started(const struct dp_inlet *inlet)
{
	return inlet->until != 0 || inlet->error != QUORATE_OK;
}

static void ask_range(struct dp_inlet *inlet)
{
	struct quorate_client *client = inlet->consumer->handle.client;
	const struct dp_question question = {
		.group = inlet->whereabouts.group,
		.replicas = inlet->whereabouts.replicas,
		.node = inlet->whereabouts.node,
		.timeout_ns = client->timeout_ns,
		.on_answer = on_range,
		.context = inlet,
	};

	inlet->is_asked = dp_client_ask_tail(client->machine, &question) == QR_OK;
}

struct dp_inlet *kafka_reader_seek(struct kafka_reader *reader, uint32_t partition,
				   qr_offset offset)
{
	struct quorate_consumer *consumer = reader->consumer;
	struct dp_inlet *inlet;

	if (consumer->phase != DP_PHASE_READING || partition >= consumer->inlet_count)
		return NULL; /* the consumer has yet to find the log, or this added partition */
	inlet = &consumer->inlets[partition];
	reader->wanted_ns[partition] = reader->used_ns;
	if (inlet->next != offset)
		kafka_reader_stop(inlet);
	if (has_started(inlet))
		return inlet;
	inlet->next = inlet->fetched = offset;
	inlet->is_loose = false;
	if (!inlet->is_asked)
		ask_range(inlet);
	return NULL;
}

/* Records that the client leaves out must not keep the wanted ones out of a full buffer. */
void kafka_reader_prune(struct kafka_reader *reader)
{
	struct quorate_consumer *consumer = reader->consumer;

	for (uint32_t p = 0; p < consumer->inlet_count; p++) {
		struct dp_inlet *inlet = &consumer->inlets[p];
		qr_ns unwanted_ns = reader->used_ns - reader->wanted_ns[p];
		bool is_in_way = inlet->first != NULL &&
				 consumer->held_bytes >= consumer->settings.buffer_bytes;

		if (has_started(inlet) &&
		    (unwanted_ns >= UNWANTED_NS || (unwanted_ns != 0 && is_in_way)))
			kafka_reader_stop(inlet);
	}
}

size_t kafka_readers_prune(struct kafka_connection *connection, qr_ns now_ns)
{
	struct kafka_reader *next;
	size_t size_bytes = 0;

	for (struct kafka_reader *reader = LIST_FIRST(&connection->readers); reader != NULL;
	     reader = next) {
		const struct quorate_consumer *consumer = reader->consumer;

		next = LIST_NEXT(reader, link);
		if (now_ns - reader->used_ns >= UNUSED_NS) {
			kafka_reader_close(reader);
		} else {
			size_bytes += sizeof(*reader) + sizeof(*consumer) + consumer->held_bytes +
				      (size_t)consumer->fetch_count * FETCH_BYTES;
		}
	}
	return size_bytes;
}

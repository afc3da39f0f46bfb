/*
 * A connection's table has a row for each producer and partition, sorted by key. A full table
 * starts over, which costs a producer at most one more retry.
 */
#include "control/gateway/handlers/sequences.h"

#include "consensus/base/crc.h"
#include "consensus/base/search.h"
#include "dataplane/client/internal/kafka_batch.h"

#define ROWS_MAX 32768u
#define PRODUCER_AT 43 /* in a batch; the epoch, the sequence and the count follow */

struct row {
	struct {
		int64_t producer;
		uint32_t topic; /* the hash of its name, which a recreated topic keeps */
		int32_t partition;
	} key;
	int16_t epoch;
	int32_t latest;	      /* the first sequence of the latest batch; -1: none */
	int32_t acknowledged; /* the sequence after the latest acknowledged batch; -1: none */
};

/** Find or add the row of an unchecked batch. Returns NULL if the batch has no sequence. */
static struct row *find(struct kafka_buffer *table, struct qr_span topic,
			const struct kafka_produce_partition *batch, struct dp_kafka_batch *header)
{
	struct row fresh = {.key.partition = batch->index, .latest = -1, .acknowledged = -1};
	size_t count = table->size_bytes / sizeof(struct row);
	struct row *rows = (void *)table->data;
	struct qr_reader reader;
	size_t at;

	if (batch->records.size_bytes < PRODUCER_AT || topic.size_bytes == 0)
		return NULL;
	reader = qr_reader_over(batch->records.data + PRODUCER_AT,
				batch->records.size_bytes - PRODUCER_AT);
	fresh.key.producer = dp_kafka_read(&reader, 8);
	fresh.epoch = (int16_t)dp_kafka_read(&reader, 2);
	header->sequence = (int32_t)dp_kafka_read(&reader, 4);
	header->count = (int32_t)dp_kafka_read(&reader, 4);
	if (reader.failed || fresh.key.producer < 0 || header->sequence < 0)
		return NULL;
	fresh.key.topic = qr_crc32c(0, topic.data, topic.size_bytes);
	at = QR_BISECT(r, count, memcmp(&rows[r].key, &fresh.key, sizeof(fresh.key)) < 0);
	if (at == count || memcmp(&rows[at].key, &fresh.key, sizeof(fresh.key)) != 0) {
		if (count == ROWS_MAX)
			table->size_bytes = at = 0;
		kafka_buffer_insert(table, at * sizeof(fresh), &fresh, sizeof(fresh));
		rows = (void *)table->data;
	}
	if (rows[at].epoch != fresh.epoch)
		rows[at] = fresh;
	return &rows[at];
}

bool kafka_sequences_arrive(struct kafka_buffer *table, struct qr_span topic,
			    const struct kafka_produce_partition *batch)
{
	struct dp_kafka_batch header;
	struct row *row = find(table, topic, batch, &header);
	bool goes_back;

	if (row == NULL)
		return false;
	goes_back =
		row->latest >= 0 &&
		(uint32_t)(row->latest - header.sequence) % KAFKA_SEQUENCES < KAFKA_SEQUENCES / 2;
	row->latest = header.sequence;
	return goes_back || header.sequence == row->acknowledged;
}

void kafka_sequences_acknowledge(struct kafka_buffer *table, struct qr_span topic,
				 const struct kafka_produce_partition *batch)
{
	struct dp_kafka_batch header;
	struct row *row = find(table, topic, batch, &header);

	if (row == NULL)
		return;
	row->acknowledged =
		(int32_t)(((uint32_t)header.sequence + (uint32_t)header.count) % KAFKA_SEQUENCES);
}

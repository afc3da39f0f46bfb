/*
 * Any bytes as a Kafka batch, with a length and a checksum that hold. The records of one that is
 * accepted read the same after they have become native records, and those a Kafka batch again.
 */
#include "consensus/base/assert.h"
#include "control/gateway/handlers/convert.h"
#include "control/gateway/handlers/sequences.h"
#include "tests/fuzz/fuzz.h"

#include <stdlib.h>

#define OFFSET 1000
#define APPEND_TIME_NS 1769857200000000000ull

static uint8_t *scratch;

static void mend(struct kafka_buffer *batch)
{
	struct qr_writer length = qr_writer_over(batch->data + 8, 4);
	struct qr_writer crc = qr_writer_over(batch->data + 17, 4);

	dp_kafka_write(&length, (int64_t)batch->size_bytes - 12, 4);
	dp_kafka_write(&crc, qr_crc32c(0, batch->data + 21, batch->size_bytes - 21), 4);
}

static void expect_same(const struct wire_record *a, const struct wire_record *b)
{
	struct qr_reader of_a = qr_reader_over(a->header_bytes.data, a->header_bytes.size_bytes);
	struct qr_reader of_b = qr_reader_over(b->header_bytes.data, b->header_bytes.size_bytes);
	struct qr_reader own = of_a;

	/* Only the header that stands for a null value keeps its place. */
	for (uint32_t h = a->value.data == NULL; h < a->header_count; h++) {
		struct wire_record_header header = a->read_header(&own);

		if (wire_header_is_tombstone(&header))
			return;
	}
	QR_ASSERT((a->value.data == NULL) == (b->value.data == NULL));
	QR_ASSERT(a->has_key == b->has_key && kafka_is_same(a->key, b->key));
	QR_ASSERT(kafka_is_same(a->value, b->value) && a->header_count == b->header_count);
	QR_ASSERT(kafka_record_time_ms(a, APPEND_TIME_NS) == kafka_record_time_ms(b, 0));
	for (uint32_t h = 0; h < a->header_count; h++) {
		struct wire_record_header one = a->read_header(&of_a);
		struct wire_record_header other = b->read_header(&of_b);

		QR_ASSERT(kafka_is_same(one.name, other.name));
		QR_ASSERT(kafka_is_same(one.value, other.value));
	}
}

static void compare(const struct dp_kafka_batch *original, const struct dp_read_batch *native)
{
	static struct dp_kafka_records before;
	static struct dp_kafka_records after;
	struct kafka_buffer bytes = {0};
	struct dp_kafka_batch again;
	struct wire_record records[2];

	kafka_convert(&bytes, native);
	QR_ASSERT(dp_kafka_batch_open((struct qr_span){bytes.data, bytes.size_bytes}, &again) ==
		  QR_OK);
	QR_ASSERT(again.base_offset + again.count == OFFSET + (int64_t)original->count);
	QR_ASSERT(dp_kafka_records_open(&before, original, &scratch) == QR_OK);
	QR_ASSERT(dp_kafka_records_open(&after, &again, &scratch) == QR_OK);
	while (dp_kafka_records_next(&before, &records[0]) == QR_OK) {
		if (OFFSET + before.taken <= again.base_offset)
			continue;
		QR_ASSERT(dp_kafka_records_next(&after, &records[1]) == QR_OK);
		expect_same(&records[0], &records[1]);
	}
	QR_ASSERT(dp_kafka_records_next(&after, &records[1]) == QR_AGAIN);
	kafka_buffer_fini(&bytes);
}

/** The batches of a topic with LogAppendTime have the same offsets and times. */
static void compare_stamped(const struct dp_read_batch *native)
{
	struct qr_reader wanted = qr_reader_over(native->body.data, native->body.size_bytes);
	static struct dp_kafka_records stamped;
	qr_offset offset = native->offset;
	struct kafka_buffer bytes = {0};
	struct wire_record records[2];
	struct dp_kafka_batch batch;

	kafka_convert_stamped(&bytes, native);
	for (size_t at = 0; at < bytes.size_bytes;) {
		struct qr_reader length = qr_reader_over(bytes.data + at + 8, 4);
		const struct qr_span one = {bytes.data + at,
					    (size_t)dp_kafka_read(&length, 4) + 12};

		QR_ASSERT(dp_kafka_batch_open(one, &batch) == QR_OK);
		QR_ASSERT(batch.base_offset == (int64_t)offset);
		QR_ASSERT(dp_kafka_records_open(&stamped, &batch, &scratch) == QR_OK);
		for (; dp_kafka_records_next(&stamped, &records[1]) == QR_OK; offset++) {
			QR_ASSERT(wire_record_next(&wanted, true, &records[0]) == QR_OK);
			QR_ASSERT(kafka_record_time_ms(&records[0], APPEND_TIME_NS) ==
				  kafka_record_time_ms(&records[1], 0));
		}
		at += one.size_bytes;
	}
	QR_ASSERT(offset == native->offset + native->count);
	kafka_buffer_fini(&bytes);
}

/** A connection notes a batch before anything has checked it. */
static void note_sequence(struct qr_span bytes)
{
	const struct kafka_produce_partition batch = {.records = bytes};
	const struct qr_span topic = kafka_text("topic");
	struct kafka_buffer table = {0};

	QR_ASSERT(!kafka_sequences_arrive(&table, topic, &batch));
	kafka_sequences_acknowledge(&table, topic, &batch);
	QR_ASSERT(kafka_sequences_arrive(&table, topic, &batch) == (table.size_bytes != 0));
	kafka_buffer_fini(&table);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size_bytes)
{
	struct dp_read_batch chunk = {
		.offset = OFFSET, .kind = WIRE_CHUNK_OPAQUE, .time_ns = APPEND_TIME_NS};
	struct kafka_buffer bytes = {0};
	struct dp_kafka_batch batch;
	struct dp_read_batch native;

	note_sequence((struct qr_span){data, size_bytes});
	kafka_buffer_add(&bytes, data, size_bytes);
	if (size_bytes > 21 && data[0] == 0)
		mend(&bytes);
	chunk.body = (struct qr_span){bytes.data, size_bytes};
	if (size_bytes != 0 && dp_kafka_batch_open(chunk.body, &batch) == QR_OK) {
		chunk.count = (uint32_t)batch.count;
		if (dp_kafka_expand(&chunk, OFFSET + data[1] % chunk.count, &scratch, &native) ==
		    QR_OK) {
			compare(&batch, &native);
			compare_stamped(&native);
			free((void *)native.body.data);
		}
	}
	kafka_buffer_fini(&bytes);
	return 0;
}

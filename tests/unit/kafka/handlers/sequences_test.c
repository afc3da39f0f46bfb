/*
 * Seeded producers lose batches and connections. No batch counts as the oldest while an earlier one
 * is unacknowledged, and a retry on the same connection always does.
 */
#include "control/gateway/handlers/sequences.h"

#include "consensus/base/prng.h"
#include "dataplane/client/internal/kafka_batch.h"
#include "tests/unit/unit.h"

#define STREAMS 8 /* two each of producers, topics and partitions */
#define RECORDS 3 /* in a batch */

struct stream {
	uint64_t oldest;
	int16_t epoch;
	bool is_known; /* the connection has had a batch of this epoch */
};

static bool deliver(struct kafka_buffer *table, uint32_t number, int16_t epoch, uint64_t sequence,
		    bool succeeds)
{
	uint8_t bytes[61] = {0};
	struct qr_writer writer = qr_writer_over(bytes + 43, sizeof(bytes) - 43);
	const struct kafka_produce_partition batch = {.index = (int32_t)(number % 2),
						      .records = {bytes, sizeof(bytes)}};
	const struct qr_span topic = kafka_text(number / 2 % 2 != 0 ? "odd" : "even");
	bool is_oldest;

	dp_kafka_write(&writer, number / 4, 8);
	dp_kafka_write(&writer, epoch, 2);
	dp_kafka_write(&writer, (int64_t)(sequence % KAFKA_SEQUENCES), 4);
	dp_kafka_write(&writer, RECORDS, 4);
	is_oldest = kafka_sequences_arrive(table, topic, &batch);
	if (succeeds)
		kafka_sequences_acknowledge(table, topic, &batch);
	return is_oldest;
}

/** One stream sends up to five batches, from its oldest one on. */
static void send_window(struct kafka_buffer *table, struct stream *streams, struct qr_prng *prng)
{
	uint32_t number = (uint32_t)(qr_prng_next(prng) % STREAMS);
	struct stream *stream = &streams[number];
	uint64_t first;

	if (qr_prng_next(prng) % 64 == 0)
		*stream = (struct stream){.epoch = (int16_t)(stream->epoch + 1)};
	first = stream->oldest;
	for (uint64_t b = 0, count = 1 + qr_prng_next(prng) % 5; b < count; b++) {
		uint64_t sequence = first + b * RECORDS;
		bool is_oldest = sequence == stream->oldest;
		bool succeeds = is_oldest && qr_prng_next(prng) % 2 == 0;

		if (qr_prng_next(prng) % 32 == 0) { /* the batch is lost with its connection */
			kafka_buffer_fini(table);
			for (uint32_t s = 0; s < STREAMS; s++)
				streams[s].is_known = false;
			continue;
		}
		assert_int_equal(deliver(table, number, stream->epoch, sequence, succeeds),
				 is_oldest && stream->is_known);
		stream->is_known = true;
		stream->oldest += succeeds ? RECORDS : 0;
	}
}

static void only_the_oldest_batch_counts(void **state)
{
	(void)state;
	for (uint64_t seed = 1; seed <= 100; seed++) {
		struct qr_prng prng;
		struct kafka_buffer table = {0};
		struct stream streams[STREAMS];

		qr_prng_init(&prng, seed);
		for (uint32_t s = 0; s < STREAMS; s++)
			streams[s] = (struct stream){.oldest = KAFKA_SEQUENCES - seed};
		for (uint32_t step = 0; step < 1000; step++)
			send_window(&table, streams, &prng);
		kafka_buffer_fini(&table);
	}
}

static void the_table_is_bounded(void **state)
{
	struct kafka_buffer table = {0};

	(void)state;
	for (uint32_t number = 0; number < 40000; number++) {
		assert_false(deliver(&table, number, 0, 7, false));
		assert_true(deliver(&table, number, 0, 7, false));
		assert_true(table.size_bytes <= 1u << 20);
	}
	kafka_buffer_fini(&table);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_the_oldest_batch_counts),
		cmocka_unit_test(the_table_is_bounded),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

/* Slices of one entry: each record comes once, and no slice walks over what is long served. */
#include "consensus/base/prng.h"
#include "dataplane/node/clients/slice.h"
#include "tests/unit/unit.h"

#define RECORDS 3000u
#define RECORD_BYTES 8u /* a length, and the record's offset */

static uint8_t entry[RECORDS * (STORE_CHUNK_HEADER_BYTES + 4 * RECORD_BYTES)];
static uint8_t *chunks[RECORDS]; /* by offset */
static uint8_t *records[RECORDS];

static struct qr_span draw_entry(struct qr_prng *prng)
{
	uint8_t *at = (uint8_t *)memset(entry, 0, sizeof(entry)) + STORE_ENTRY_HEADER_BYTES;
	uint32_t count_max = 1u << qr_prng_below(prng, 11);

	for (uint32_t next = 0; next < RECORDS;) {
		uint32_t count =
			1 + (uint32_t)qr_prng_below(prng, qr_earlier(count_max, RECORDS - next));
		const struct store_chunk chunk = {.count = count,
						  .body_bytes = count * RECORD_BYTES};
		struct qr_writer body =
			qr_writer_over(at + STORE_CHUNK_HEADER_BYTES, chunk.body_bytes);

		store_chunk_encode(at, &chunk);
		while (qr_writer_left(&body) != 0) {
			chunks[next] = at;
			records[next] = body.at;
			qr_write_u32(&body, 4);
			qr_write_u32(&body, next++);
		}
		at += store_chunk_bytes(chunk.body_bytes);
	}
	return (struct qr_span){entry, (size_t)(at - entry)};
}

/** Make the chunks and records before this one unreadable. */
static void spoil_before(qr_offset offset)
{
	uint8_t *body = chunks[offset] + STORE_CHUNK_HEADER_BYTES;

	memset(chunks[0], 0xff, (size_t)(chunks[offset] - chunks[0]));
	memset(body, 0xff, (size_t)(records[offset] - body));
}

static void a_slice_walks_at_most_over_the_one_before(void **state)
{
	struct qr_prng prng;

	(void)state;
	qr_prng_init(&prng, 1);
	for (uint32_t round = 0; round < 200; round++) {
		const struct qr_span bytes = draw_entry(&prng);
		struct dp_read read = {.next = qr_prng_below(&prng, RECORDS)};

		for (qr_offset next = read.next; next < RECORDS;) {
			uint8_t bulk[1000];
			struct dp_slice slice = {
				.bulk = bulk,
				.room = sizeof(bulk),
				.limit = (uint32_t)qr_prng_below(&prng, sizeof(bulk))};
			struct qr_reader reader;

			dp_slice_fill(&slice, &read, 0, bytes);
			assert_true(slice.records.count != 0);
			spoil_before(next);
			for (reader = qr_reader_over(bulk, slice.bytes);
			     qr_reader_left(&reader) != 0;)
				assert_int_equal(qr_read_u64(&reader), next++ << 32 | 4);
			assert_int_equal(read.next, next);
		}
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_slice_walks_at_most_over_the_one_before),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

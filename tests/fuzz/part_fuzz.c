/*
 * Any bytes as the header of a transaction's chunk, and as a snapshot's table of transactions. What
 * is accepted must encode to the bytes it came from, or for a table, to bytes that stay the same.
 */
#include "consensus/base/assert.h"
#include "dataplane/partition/table.h"
#include "tests/fuzz/fuzz.h"

#define MEMORY_BYTES (2u << 20)

static void check_header(const uint8_t *data, size_t size_bytes)
{
	uint8_t again[WIRE_PART_HEADER_MAX];
	struct qr_reader reader = qr_reader_over(data, size_bytes);
	struct qr_writer writer = qr_writer_over(again, sizeof(again));
	struct wire_part part;

	if (wire_next_part(&reader, &part) != QR_OK)
		return;
	wire_put_part(&writer, &part);
	QR_ASSERT(!writer.failed && data + qr_writer_size(&writer) == reader.at);
	QR_ASSERT(memcmp(again, data, qr_writer_size(&writer)) == 0);
}

/** Restore a table and save it again. Returns the size; 0 if the image is refused. */
static size_t copy_table(const uint8_t *image, size_t size_bytes, uint8_t ret_image[MEMORY_BYTES])
{
	static _Alignas(64) uint8_t memory[MEMORY_BYTES];
	const struct store_prefix base = {.index = 9, .offset = 1000, .block = 1000};
	struct dp_partition_state state = {.applied = base.index};
	struct qr_reader reader = qr_reader_over(image, size_bytes);
	struct qr_writer writer = qr_writer_over(ret_image, MEMORY_BYTES);
	struct qr_arena arena;
	bool has_index;

	qr_arena_init(&arena, memory, sizeof(memory));
	state.transactions = dp_transactions_create(
		&arena, &arena, &(struct dp_partition_limits){4, QR_CURSORS_SMALL});
	state.evicted = dp_outcomes_create(&arena, &arena, DP_OUTCOMES_SMALL);
	if (!dp_transactions_table.restore(&state, &base, &reader) || reader.failed)
		return 0;
	has_index = qr_reader_left(&reader) != 0;
	if (has_index && (!dp_aborts_table.restore(&state, &base, &reader) || reader.failed))
		return 0;
	dp_transactions_table.commit(&state,
				     &(struct dp_commit){.index = base.index, .end = base.offset});
	QR_ASSERT(state.transactions.visible_end <= base.offset);
	dp_transactions_table.save(&state, &writer);
	QR_ASSERT(!writer.failed && qr_writer_size(&writer) <= dp_transactions_table.image_bytes);
	dp_aborts_table.save(&state, &writer);
	return qr_writer_size(&writer);
}

/* NOLINTNEXTLINE(readability-identifier-naming) */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size_bytes)
{
	static uint8_t images[2][MEMORY_BYTES];
	size_t first_bytes = copy_table(data, size_bytes, images[0]);

	check_header(data, size_bytes);
	if (first_bytes != 0) {
		size_t second_bytes = copy_table(images[0], first_bytes, images[1]);

		QR_ASSERT(second_bytes == first_bytes);
		QR_ASSERT(memcmp(images[0], images[1], first_bytes) == 0);
	}
	return 0;
}

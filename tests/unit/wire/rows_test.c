/* Dense pages: what is written is read, however the rows differ and wherever the page ends. */
#include "consensus/base/prng.h"
#include "consensus/contract/message.h"
#include "consensus/wire/rows.h"
#include "tests/unit/unit.h"

static void any_rows_come_back(void **state)
{
	static uint8_t put[WIRE_DATAGRAM_MIN + 1][WIRE_ROW_BYTES_MAX];
	struct qr_prng prng;

	(void)state;
	qr_prng_init(&prng, 1);
	for (size_t room_bytes = 0; room_bytes < WIRE_DATAGRAM_MIN; room_bytes++) {
		uint8_t page[WIRE_DATAGRAM_MIN];
		struct wire_rows rows = {.writer = qr_writer_over(page, room_bytes)};
		size_t count = 0;

		for (;; count++) {
			struct qr_writer row = qr_writer_over(put[count], sizeof(put[0]));
			size_t size_bytes = 1 + qr_prng_below(&prng, WIRE_ROW_BYTES_MAX);

			memcpy(put[count], rows.last, sizeof(put[0]));
			for (uint64_t n = qr_prng_below(&prng, 60); n > 0; n--)
				put[count][qr_prng_below(&prng, size_bytes)]++;
			row.at += size_bytes;
			if (!wire_rows_put(&rows, &row))
				break;
		}
		rows = wire_rows_over(wire_rows_written(&rows));
		for (size_t i = 0; i < count; i++) {
			assert_false(wire_rows_next(&rows).failed);
			assert_memory_equal(rows.last, put[i], sizeof(put[0]));
		}
		assert_true(wire_rows_next(&rows).failed);
	}
}

static void the_largest_replica_fits_a_row(void **state)
{
	struct wire_replica_row row = {.status.peer_count = WIRE_STATUS_PEERS,
				       .health.peer_count = WIRE_HEALTH_PEERS,
				       .members_index = 7};
	uint8_t page[WIRE_DATAGRAM_MIN];
	struct wire_rows rows = {.writer = qr_writer_over(page, sizeof(page))};

	(void)state;
	row.health.peers[WIRE_HEALTH_PEERS - 1].lag_bytes = WIRE_LAG_UNKNOWN;
	assert_true(wire_put_replica_row(&rows, &row));
	rows = wire_rows_over(wire_rows_written(&rows));
	assert_true(wire_next_replica_row(&rows, &row));
	assert_int_equal(row.members_index, 7);
	assert_int_equal(row.health.peers[WIRE_HEALTH_PEERS - 1].lag_bytes, WIRE_LAG_UNKNOWN);
}

static void a_row_that_is_too_long_or_cut_off_is_refused(void **state)
{
	uint8_t page[WIRE_ROW_BYTES_MAX / 31 + 2] = {0}; /* each step keeps 31 bytes */
	struct wire_rows rows = wire_rows_over((struct qr_span){page, sizeof(page)});

	(void)state;
	memset(page, 0xf8, sizeof(page) - 1);
	assert_true(wire_rows_next(&rows).failed);
	rows = wire_rows_over((struct qr_span){page, 1});
	assert_true(wire_rows_next(&rows).failed);
}

static void heartbeats_shrink_to_a_sixth(void **state)
{
	uint8_t bytes[WIRE_DATAGRAM_MIN];
	struct qr_writer writer = qr_writer_over(bytes, sizeof(bytes));
	struct qr_message raft = {.kind = QR_MESSAGE_HEARTBEAT, .term = 3, .index = 150000000};
	struct wire_message message;
	struct qr_reader messages;
	struct wire_rows rows;
	qr_group count = 0;

	(void)state;
	wire_begin_raft_rows(&writer, &rows);
	do {
		count++;
		raft.commit = raft.hint_index = raft.round = (uint64_t)1000 * count;
	} while (wire_put_raft_row(&rows, count, &raft));
	wire_end_raft_rows(&writer, &rows);
	assert_true(count > 6 * sizeof(bytes) / 88);
	messages = qr_reader_over(bytes, qr_writer_size(&writer));
	for (qr_group group = 1; group < count; group++) {
		assert_int_equal(wire_next_unpacked(&messages, &rows, &message), QR_OK);
		assert_int_equal(wire_get_raft(&message, &raft), QR_OK);
		assert_int_equal(message.group, group);
		assert_int_equal(raft.round, 1000 * group);
	}
	assert_int_equal(wire_next_unpacked(&messages, &rows, &message), QR_AGAIN);
}

static void damaged_rows_yield_only_raft_messages(void **state)
{
	struct qr_prng prng;

	(void)state;
	qr_prng_init(&prng, 2);
	for (unsigned round = 0; round < 20000; round++) {
		uint8_t bytes[200];
		struct qr_writer writer = qr_writer_over(bytes, sizeof(bytes));
		struct qr_message raft = {.kind = QR_MESSAGE_HEARTBEAT};
		struct wire_message message;
		struct qr_reader messages;
		struct wire_rows rows;

		wire_begin_raft_rows(&writer, &rows);
		do {
			raft.commit = qr_prng_below(&prng, UINT32_MAX);
		} while (wire_put_raft_row(&rows, 1, &raft));
		wire_end_raft_rows(&writer, &rows);
		bytes[8 + qr_prng_below(&prng, sizeof(bytes) - 8)] = (uint8_t)round;
		messages = qr_reader_over(bytes, qr_writer_size(&writer));
		while (wire_next_unpacked(&messages, &rows, &message) == QR_OK) {
			assert_int_equal(message.type, WIRE_RAFT);
			assert_true(message.body.size_bytes < sizeof(rows.last));
		}
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(any_rows_come_back),
		cmocka_unit_test(the_largest_replica_fits_a_row),
		cmocka_unit_test(a_row_that_is_too_long_or_cut_off_is_refused),
		cmocka_unit_test(heartbeats_shrink_to_a_sixth),
		cmocka_unit_test(damaged_rows_yield_only_raft_messages),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

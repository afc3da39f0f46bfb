#include "consensus/wire/receipt.h"
#include "tests/unit/wire/one.h"
#include "tests/unit/wire/sample.h"

static struct one one;
static struct qr_prng prng;

static void session_opens_come_back(void **state)
{
	uint8_t ticket[WIRE_TICKET_MAX];

	(void)state;
	memset(ticket, 0x5a, sizeof(ticket));
	for (size_t length = 0; length <= WIRE_TICKET_MAX; length++) {
		const struct wire_session_open put = {.nonce = {1, 2}, .ticket = {ticket, length}};
		struct wire_session_open got;

		wire_put_session_open(one_begin(&one), 5, &put);
		assert_int_equal(wire_get_session_open(one_end(&one), &got), QR_OK);
		SAME(put, got, nonce[0]);
		SAME(put, got, nonce[1]);
		SAME(put, got, ticket.size_bytes);
		assert_memory_equal(ticket, got.ticket.data, length);
	}
}

static void a_ticket_over_the_limit_is_malformed(void **state)
{
	const struct wire_session_open put = {.nonce = {1, 2}};
	struct wire_session_open got;

	(void)state;
	wire_put_session_open(one_begin(&one), 5, &put);
	qr_write_zeros(&one.writer, WIRE_TICKET_MAX + 1);
	one.bytes[2] = (uint8_t)(18 + WIRE_TICKET_MAX + 1);
	one.bytes[3] = (uint8_t)((18 + WIRE_TICKET_MAX + 1) >> 8);
	(void)one_end(&one);
	*one_body(&one, 16) = (uint8_t)(WIRE_TICKET_MAX + 1);
	*one_body(&one, 17) = (WIRE_TICKET_MAX + 1) >> 8;
	assert_int_equal(wire_get_session_open(&one.message, &got), QR_MALFORMED);
}

static void session_replies_come_back(void **state)
{
	(void)state;
	for (unsigned i = 0; i < ONE_ROUNDS; i++) {
		struct wire_session_reply put;
		struct wire_session_reply got;

		sample_session_reply(&prng, &put);
		wire_put_session_reply(one_begin(&one), 5, &put);
		assert_int_equal(wire_get_session_reply(one_end(&one), &got), QR_OK);
		SAME(put, got, nonce[0]);
		SAME(put, got, nonce[1]);
		SAME(put, got, status);
		SAME(put, got, leader);
		SAME(put, got, retry_us);
		SAME(put, got, session);
		SAME(put, got, window_chunks);
		SAME(put, got, record_max_bytes);
		SAME(put, got, chunk_max_bytes);
	}
}

static void impossible_session_replies_are_malformed(void **state)
{
	static const struct {
		size_t at;
		uint8_t value;
	} cases[] = {
		{24, WIRE_STATUS_MAX + 1},    {24, QR_AGAIN}, {25, 64}, {26, 1}, {27, 1}, {32, 0},
		{32, WIRE_WINDOW_CHUNKS + 1}, {35, 1}};
	const struct wire_session_reply put = {.status = QR_OK, .window_chunks = 64};
	struct wire_session_reply got;

	(void)state;
	for (unsigned i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		wire_put_session_reply(one_begin(&one), 5, &put);
		assert_int_equal(wire_get_session_reply(one_end(&one), &got), QR_OK);
		*one_body(&one, cases[i].at) = cases[i].value;
		assert_int_equal(wire_get_session_reply(&one.message, &got), QR_MALFORMED);
	}
}

static void chunks_come_back(void **state)
{
	(void)state;
	for (unsigned i = 0; i < ONE_ROUNDS; i++) {
		struct wire_chunk put;
		struct wire_chunk got;

		sample_chunk(&prng, &put);
		wire_put_chunk(one_begin(&one), 5, &put);
		qr_write_bytes(&one.writer, put.bulk.data, put.bulk.size_bytes);
		assert_int_equal(wire_get_chunk(one_end(&one), &got), QR_OK);
		SAME(put, got, session);
		SAME(put, got, owner);
		SAME(put, got, sequence);
		SAME(put, got, count);
		SAME(put, got, crc);
		SAME(put, got, time_ns);
		SAME(put, got, is_conditional);
		SAME(put, got, expected_offset);
		SAME(put, got, total_bytes);
		SAME(put, got, offset);
		SAME(put, got, kind);
		SAME(put, got, bulk.size_bytes);
		assert_memory_equal(put.bulk.data, got.bulk.data, got.bulk.size_bytes);
		assert_int_equal(one.message.body.size_bytes,
				 WIRE_CHUNK_BYTES + put.bulk.size_bytes);
	}
}

static void impossible_chunks_are_malformed(void **state)
{
	static const uint8_t bytes[64];
	static const struct {
		struct wire_chunk chunk;
		enum qr_error error;
	} cases[] = {
		{{.count = 16, .total_bytes = 64, .bulk = {bytes, 64}}, QR_OK},
		{{.count = 17, .total_bytes = 64, .bulk = {bytes, 64}}, QR_MALFORMED},
		{{.count = 0, .total_bytes = 64, .bulk = {bytes, 64}}, QR_MALFORMED},
		{{.count = 1, .total_bytes = 63, .bulk = {bytes, 64}}, QR_MALFORMED},
		{{.count = 1, .total_bytes = 64, .bulk = {bytes, 0}}, QR_MALFORMED},
		{{.count = 1, .total_bytes = 64, .offset = 1, .bulk = {bytes, 64}}, QR_MALFORMED},
		{{.count = 1, .total_bytes = 64, .offset = 64, .bulk = {bytes, 1}}, QR_MALFORMED},
		{{.count = 1, .total_bytes = 64, .offset = UINT32_MAX, .bulk = {bytes, 2}},
		 QR_MALFORMED},
		{{.count = 2, .total_bytes = 64, .sequence = UINT64_MAX - 1, .bulk = {bytes, 64}},
		 QR_MALFORMED},
		{{.count = 99, .total_bytes = 64, .kind = WIRE_CHUNK_OPAQUE, .bulk = {bytes, 64}},
		 QR_OK},
		{{.count = 1, .total_bytes = 64, .kind = 6, .bulk = {bytes, 64}}, QR_MALFORMED},
		{{.count = 99, .total_bytes = 64, .kind = 4, .bulk = {bytes, 64}}, QR_OK},
		{{.count = 16, .total_bytes = 64, .kind = 3, .bulk = {bytes, 64}}, QR_OK},
		{{.count = 16, .total_bytes = 64, .kind = 2, .bulk = {bytes, 64}}, QR_OK},
		{{.count = 17, .total_bytes = 64, .kind = 2, .bulk = {bytes, 64}}, QR_MALFORMED},
	};

	(void)state;
	for (unsigned i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		struct wire_chunk got;

		wire_put_chunk(one_begin(&one), 5, &cases[i].chunk);
		qr_write_bytes(&one.writer, bytes, cases[i].chunk.bulk.size_bytes);
		assert_int_equal(wire_get_chunk(one_end(&one), &got), cases[i].error);
	}
}

static void a_chunk_without_a_number_has_no_flags_and_no_serial(void **state)
{
	static const uint8_t bytes[64];
	const struct wire_chunk put = {.count = 1, .total_bytes = 64, .bulk = {bytes, 64}};
	struct wire_chunk got;

	(void)state;
	for (size_t at = 41; at < 44; at++) {
		wire_put_chunk(one_begin(&one), 5, &put);
		qr_write_bytes(&one.writer, bytes, sizeof(bytes));
		assert_int_equal(wire_get_chunk(one_end(&one), &got), QR_OK);
		*one_body(&one, at) = 2;
		assert_int_equal(wire_get_chunk(&one.message, &got), QR_MALFORMED);
	}
}

/** Serials arrive out of order, with holes, and wrap three times. */
static void a_receipt_names_exactly_what_has_arrived(void **state)
{
	static bool arrived[200000];
	struct wire_receipt receipt = {0};
	uint32_t highest = 1000;

	(void)state;
	for (uint32_t next = highest; next < sizeof(arrived); next += 1 + next % 3) {
		uint32_t serial = next - (uint32_t)qr_prng_below(&prng, 100);
		uint32_t asked = next - (uint32_t)qr_prng_below(&prng, 400);

		wire_receipt_add(&receipt, (uint16_t)serial);
		arrived[serial] = true;
		highest = serial > highest || next == 1000 ? serial : highest;
		assert_int_equal(receipt.highest, (uint16_t)highest);
		assert_int_equal(wire_receipt_has(&receipt, (uint16_t)asked),
				 arrived[asked] && highest - asked < WIRE_RECEIPT_SERIALS);
	}
}

static void chunk_replies_come_back(void **state)
{
	(void)state;
	for (unsigned i = 0; i < ONE_ROUNDS; i++) {
		struct wire_chunk_reply put;
		struct wire_chunk_reply got;

		sample_chunk_reply(&prng, &put);
		wire_put_chunk_reply(one_begin(&one), 5, &put);
		assert_int_equal(wire_get_chunk_reply(one_end(&one), &got), QR_OK);
		SAME(put, got, session);
		SAME(put, got, owner);
		SAME(put, got, status);
		SAME(put, got, refusal.leader);
		SAME(put, got, refusal.retry_us);
		SAME(put, got, refusal.is_held);
		SAME(put, got, refusal.quiet_us);
		SAME(put, got, refusal.record_max_bytes);
		SAME(put, got, refusal.end);
		SAME(put, got, refusal.obstacle.node);
		SAME(put, got, refusal.obstacle.is_unreachable);
		SAME(put, got, sequence);
		SAME(put, got, expected);
		SAME(put, got, answer_count);
		for (uint32_t j = 0; j < put.answer_count; j++) {
			SAME(put, got, answers[j].sequence);
			SAME(put, got, answers[j].count);
			SAME(put, got, answers[j].crc);
			SAME(put, got, answers[j].offset);
		}
	}
}

static void refusals_keep_their_released_bytes(void **state)
{
	static const struct {
		enum qr_error status;
		struct wire_refusal refusal;
		uint8_t number[4];
		qr_node node;
	} rows[] = {
		{QR_NOT_LEADER, {.leader = 3}, {0}, 3},
		{QR_BUSY, {.retry_us = 200}, {200}, 0},
		{QR_BUSY, {.is_held = true}, {255, 255, 255, 255}, 0},
		{QR_EXPIRED, {.quiet_us = 513}, {1, 2}, 0},
		{QR_TOO_LARGE, {.record_max_bytes = 1 << 20}, {0, 0, 16}, 0},
		{QR_UNSUPPORTED, {.obstacle = {2, true}}, {1}, 2},
	};

	(void)state;
	for (size_t r = 0; r < sizeof(rows) / sizeof(rows[0]); r++) {
		const struct wire_chunk_reply put = {.status = rows[r].status,
						     .refusal = rows[r].refusal};

		wire_put_chunk_reply(one_begin(&one), 5, &put);
		(void)one_end(&one);
		assert_memory_equal(one_body(&one, 24), rows[r].number, 4);
		assert_int_equal(*one_body(&one, 29), rows[r].node);
	}
}

static void a_fence_refuses_with_a_status_that_released_clients_know(void **state)
{
	struct wire_session_reply session = {.status = QR_FENCED};
	struct wire_chunk_reply chunk = {.status = QR_FENCED};

	(void)state;
	wire_put_session_reply(one_begin(&one), 5, &session);
	assert_int_equal(wire_get_session_reply(one_end(&one), &session), QR_OK);
	assert_int_equal(session.status, QR_FENCED);
	assert_int_equal(*one_body(&one, 24), QR_DENIED);
	wire_put_chunk_reply(one_begin(&one), 5, &chunk);
	assert_int_equal(wire_get_chunk_reply(one_end(&one), &chunk), QR_OK);
	assert_int_equal(chunk.status, QR_FENCED);
	assert_int_equal(*one_body(&one, 28), QR_DENIED);
}

static enum qr_error read_fence(size_t size_bytes, struct wire_fence *ret_fence)
{
	struct qr_reader rest = qr_reader_over(one.bytes, size_bytes);

	assert_int_equal(wire_next(&rest, &one.message), QR_OK);
	return wire_next_fence(&rest, ret_fence);
}

static void a_fence_follows_its_open_with_the_documented_bytes(void **state)
{
	static const uint8_t bytes[] = {38, 0, 19, 0, 5, 0, 0, 0, 7, 1, 0, 0, 0, 0,
					0,  0, 9,  0, 0, 0, 0, 0, 0, 0, 2, 3, 1};
	const struct wire_session_open open = {
		.fence = {true, WIRE_FENCING_TAKE, 263, 9, {3, true}}};
	const size_t open_bytes = WIRE_MESSAGE_HEADER_BYTES + 18;
	struct wire_fence got;

	(void)state;
	wire_put_session_open(one_begin(&one), 5, &open);
	assert_int_equal(qr_writer_size(&one.writer), open_bytes + sizeof(bytes));
	assert_memory_equal(one.bytes + open_bytes, bytes, sizeof(bytes));
	assert_int_equal(read_fence(open_bytes + sizeof(bytes), &got), QR_OK);
	assert_true(got.is_present && got.fencing == WIRE_FENCING_TAKE && got.epoch == 263 &&
		    got.end == 9);
	assert_true(got.obstacle.node == 3 && got.obstacle.is_unreachable);
	assert_int_equal(read_fence(open_bytes, &got), QR_OK);
	assert_false(got.is_present);
	for (size_t cut = 1; cut <= sizeof(bytes) + 1; cut++) {
		assert_int_equal(read_fence(open_bytes + cut, &got),
				 cut == sizeof(bytes) ? QR_OK : QR_MALFORMED);
	}
	one.bytes[open_bytes + 24] = WIRE_FENCING_LIFT + 1;
	assert_int_equal(read_fence(open_bytes + sizeof(bytes), &got), QR_MALFORMED);
}

static void impossible_chunk_replies_are_malformed(void **state)
{
	static const struct {
		size_t at;
		uint8_t value;
	} cases[] = {{28, WIRE_STATUS_MAX + 1},	 {28, QR_AGAIN}, {29, 64}, {30, 0}, {30, 2},
		     {30, WIRE_ANSWERS_MAX + 1}, {31, 1},	 {52, 0}};
	const struct wire_chunk_reply put = {.answer_count = 1, .answers = {{.count = 1}}};
	struct wire_chunk_reply got;

	(void)state;
	for (unsigned i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		wire_put_chunk_reply(one_begin(&one), 5, &put);
		assert_int_equal(wire_get_chunk_reply(one_end(&one), &got), QR_OK);
		*one_body(&one, cases[i].at) = cases[i].value;
		assert_int_equal(wire_get_chunk_reply(&one.message, &got), QR_MALFORMED);
	}
}

static void what_fits_the_smallest_datagram_does(void **state)
{
	struct wire_chunk_reply put = {.answer_count = WIRE_ANSWERS_FIT_MIN};

	(void)state;
	for (uint32_t i = 0; i < WIRE_ANSWERS_MAX; i++)
		put.answers[i].count = 1;
	wire_put_chunk_reply(one_begin(&one), 5, &put);
	assert_true(qr_writer_size(&one.writer) + WIRE_HEADER_BYTES <= WIRE_DATAGRAM_MIN);
	put.answer_count++;
	wire_put_chunk_reply(one_begin(&one), 5, &put);
	assert_true(qr_writer_size(&one.writer) + WIRE_HEADER_BYTES > WIRE_DATAGRAM_MIN);
}

static int seed(void **state)
{
	(void)state;
	qr_prng_init(&prng, 3);
	return 0;
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(session_opens_come_back),
		cmocka_unit_test(a_ticket_over_the_limit_is_malformed),
		cmocka_unit_test(session_replies_come_back),
		cmocka_unit_test(impossible_session_replies_are_malformed),
		cmocka_unit_test(chunks_come_back),
		cmocka_unit_test(impossible_chunks_are_malformed),
		cmocka_unit_test(a_chunk_without_a_number_has_no_flags_and_no_serial),
		cmocka_unit_test(a_receipt_names_exactly_what_has_arrived),
		cmocka_unit_test(chunk_replies_come_back),
		cmocka_unit_test(refusals_keep_their_released_bytes),
		cmocka_unit_test(a_fence_refuses_with_a_status_that_released_clients_know),
		cmocka_unit_test(a_fence_follows_its_open_with_the_documented_bytes),
		cmocka_unit_test(impossible_chunk_replies_are_malformed),
		cmocka_unit_test(what_fits_the_smallest_datagram_does),
	};

	return cmocka_run_group_tests_name("wire/append", tests, seed, NULL);
}

/* The search for the first undecided record, against answers that the test writes. */
#include "dataplane/client/protocol/machine.h"
#include "tests/unit/unit.h"

#define CLUSTER 7
#define GROUP 1
#define SECOND 1000000000u
#define END 100

static struct dp_client *client;
static qr_offset found;

static void on_answer(void *context, const struct dp_answer *answer)
{
	(void)context;
	assert_int_equal(answer->error, QR_OK);
	assert_int_equal(answer->found.end, END);
	found = answer->found.offset;
}

static int ask(void **state)
{
	static _Alignas(64) uint8_t memory[4 << 20];
	const struct dp_question question = {GROUP, qr_nodes_of(1), .time_ns = DP_TIME_END,
					     .timeout_ns = SECOND, .on_answer = on_answer};
	struct dp_client_config config = dp_client_config_default();
	struct qr_arena arena;

	(void)state;
	config.cluster = CLUSTER;
	qr_arena_init(&arena, memory, sizeof(memory));
	client = dp_client_create(&arena, &config, SECOND);
	dp_client_set_node(client, &(struct wire_endpoint){.node = 1, .cores = 1});
	found = 0;
	return dp_client_ask_time(client, &question) != QR_OK;
}

/** Answer the TAIL that the client must send now. Returns its SEARCH. */
static struct wire_search answer(enum qr_error status, struct wire_interval interval)
{
	uint8_t bytes[DP_CLIENT_DATAGRAM_MAX];
	struct dp_client_tx tx = {.data = bytes, .capacity_bytes = sizeof(bytes)};
	struct qr_writer writer = qr_writer_over(bytes, sizeof(bytes));
	struct wire_message message;
	struct wire_search search;
	struct wire_header header;
	struct qr_reader messages;
	struct wire_tail tail;
	size_t size_bytes;

	assert_int_equal(dp_client_poll(client, SECOND, &tx, 1), 1);
	assert_int_equal(wire_open((struct qr_span){bytes, tx.size_bytes}, &header, &messages),
			 QR_OK);
	assert_int_equal(wire_next(&messages, &message), QR_OK);
	assert_int_equal(wire_get_tail(&message, &tail), QR_OK);
	assert_int_equal(wire_next_search(&messages, &search), QR_OK);
	wire_begin(&writer);
	wire_put_tail_reply(
		&writer, GROUP,
		&(struct wire_tail_reply){tail.request, status, .end = END, .interval = interval});
	size_bytes = wire_finish(&writer, &(struct wire_header){.from = 1, .cluster = CLUSTER});
	dp_client_receive(client, (struct qr_span){bytes, size_bytes}, SECOND);
	return search;
}

static void the_search_continues_after_a_hole_in_the_index(void **state)
{
	(void)state;
	assert_int_equal(answer(QR_OK, (struct wire_interval){true, 10, 20, 0}).from, 0);
	assert_int_equal(answer(QR_OK, (struct wire_interval){true, 60, 70, 0}).from, 20);
	assert_int_equal(answer(QR_OK, (struct wire_interval){true, 70, 70, 0}).from, 70);
	assert_int_equal(found, 70);
}

static void a_client_that_may_not_read_gets_the_end(void **state)
{
	(void)state;
	assert_true(answer(QR_DENIED, (struct wire_interval){0}).is_present);
	assert_false(answer(QR_OK, (struct wire_interval){0}).is_present);
	assert_int_equal(found, END);
}

static void a_leader_that_ignores_the_search_gives_the_end(void **state)
{
	(void)state;
	assert_true(answer(QR_OK, (struct wire_interval){0}).is_present);
	assert_int_equal(found, END);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(the_search_continues_after_a_hole_in_the_index, ask),
		cmocka_unit_test_setup(a_client_that_may_not_read_gets_the_end, ask),
		cmocka_unit_test_setup(a_leader_that_ignores_the_search_gives_the_end, ask),
	};

	return cmocka_run_group_tests_name("client/time_search", tests, NULL, NULL);
}

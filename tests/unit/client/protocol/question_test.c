#include "consensus/wire/layout.h"
#include "dataplane/client/internal/resolver.h"
#include "dataplane/client/protocol/internal.h"
#include "tests/unit/client/protocol/fake.h"
#include "tests/unit/unit.h"

#define SECOND ((qr_ns)1000000000)

static struct fake *fake;
static unsigned answers;
static struct dp_answer answered;

static void on_answer(void *context, const struct dp_answer *answer)
{
	assert_ptr_equal(context, &answers);
	answers++;
	answered = *answer;
}

static struct dp_question question(void)
{
	return (struct dp_question){
		.group = FAKE_GROUP,
		.replicas = 0xe,
		.timeout_ns = SECOND,
		.on_answer = on_answer,
		.context = &answers,
	};
}

static int start(void **state)
{
	(void)state;
	fake = fake_create(1, 1452);
	answers = 0;
	return 0;
}

static int finish(void **state)
{
	(void)state;
	fake_destroy(fake);
	return 0;
}

static void a_description_teaches_the_nodes(void **state)
{
	struct dp_question ask = question();

	(void)state;
	assert_int_equal(dp_client_ask_describe(fake->client, &ask), QR_OK);
	fake_run(fake, SECOND / 100);
	assert_int_equal(answers, 1);
	assert_int_equal(answered.error, QR_OK);
	assert_int_equal(answered.type, WIRE_DESCRIPTION);
	assert_string_equal(answered.description.partitions[0].name, "log");
	assert_int_equal(dp_client_node(fake->client, 2)->port, 7010);
}

static void a_description_is_asked_of_the_next_when_one_is_silent(void **state)
{
	struct dp_question ask = question();

	(void)state;
	fake->node_down[1] = true;
	assert_int_equal(dp_client_ask_describe(fake->client, &ask), QR_OK);
	fake_run(fake, SECOND / 2);
	assert_int_equal(answers, 1);
	assert_int_equal(answered.error, QR_OK);
}

/** A bare header, as a node of another cluster or version answers the client's latest datagram. */
static void refuse(uint64_t cluster, uint8_t version, uint64_t counter)
{
	const struct wire_header header = {
		.from = 1, .cluster = cluster, .incarnation = 7, .counter = counter};
	uint8_t bytes[WIRE_HEADER_BYTES];
	struct qr_writer writer = qr_writer_over(bytes, sizeof(bytes));

	wire_begin(&writer);
	assert_int_equal(wire_finish(&writer, &header), sizeof(bytes));
	bytes[4] = version;
	fake_deliver(fake, bytes, sizeof(bytes));
}

/** Nobody listens; what the fake client was refused is told when all seeds have refused. */
static void all_seeds_refuse(uint64_t cluster, uint8_t version, enum qr_error expected)
{
	struct dp_question ask = question();

	ask.timeout_ns = 30 * SECOND;
	fake->loss_percent = 100;
	assert_int_equal(dp_client_ask_describe(fake->client, &ask), QR_OK);
	fake_step(fake, fake->now_ns + 1000);
	refuse(cluster, version, 99); /* of another question */
	refuse(cluster, version, 1);
	assert_int_equal(answers, 0); /* the other seed may know better */
	fake_step(fake, fake->now_ns + 1000);
	assert_int_equal(dp_client_stats(fake->client)->tx_datagrams, 2);
	refuse(cluster, version, 1); /* once more */
	assert_int_equal(answers, 0);
	refuse(cluster, version, 2);
	assert_int_equal(answers, 1);
	assert_int_equal(answered.error, expected);
}

static void a_client_of_another_cluster_is_told_at_once(void **state)
{
	(void)state;
	all_seeds_refuse(FAKE_CLUSTER + 1, WIRE_VERSION, QR_FOREIGN);
}

static void a_client_of_another_version_is_told_at_once(void **state)
{
	(void)state;
	all_seeds_refuse(FAKE_CLUSTER, WIRE_VERSION + 1, QR_VERSION);
}

static void one_seed_that_refuses_gives_the_others_a_second(void **state)
{
	struct dp_question ask = question();
	qr_ns begin_ns = fake->now_ns;

	(void)state;
	ask.timeout_ns = 30 * SECOND;
	fake->loss_percent = 100;
	assert_int_equal(dp_client_ask_describe(fake->client, &ask), QR_OK);
	fake_step(fake, fake->now_ns + 1000);
	refuse(FAKE_CLUSTER + 1, WIRE_VERSION, 1);
	while (answers == 0)
		fake_step(fake, fake->now_ns + SECOND / 100);
	assert_int_equal(answered.error, QR_FOREIGN);
	assert_in_range(fake->now_ns - begin_ns, SECOND, SECOND + SECOND / 10);
}

static void the_tail_is_asked_of_the_leader(void **state)
{
	struct dp_question ask = question();

	(void)state;
	fake_put(fake, "x", 1);
	fake->leader = 3;
	fake->hint = 3;
	assert_int_equal(dp_client_ask_tail(fake->client, &ask), QR_OK);
	fake_run(fake, SECOND / 100);
	assert_int_equal(answers, 1);
	assert_int_equal(answered.error, QR_OK);
	assert_int_equal(answered.from, 3);
	assert_true(answered.tail.end == 1);
}

static void without_a_leader_the_tail_has_no_quorum(void **state)
{
	struct dp_question ask = question();

	(void)state;
	fake->leader = 0;
	fake->hint = 0;
	assert_int_equal(dp_client_ask_tail(fake->client, &ask), QR_OK);
	fake_run(fake, 2 * SECOND);
	assert_int_equal(answers, 1);
	assert_int_equal(answered.error, QR_NO_QUORUM);
}

static void the_status_is_asked_of_one_core(void **state)
{
	struct dp_question ask = question();

	(void)state;
	ask.node = 2;
	ask.core = 1;
	assert_int_equal(dp_client_ask_status(fake->client, &ask), QR_OK);
	fake_run(fake, SECOND / 100);
	assert_int_equal(answers, 1);
	assert_int_equal(answered.error, QR_OK);
	assert_int_equal(answered.status.node, 2);
	assert_int_equal(fake->received[2], 1);
}

static void silence_has_an_end(void **state)
{
	struct dp_question ask = question();

	(void)state;
	fake->loss_percent = 100;
	ask.node = 2;
	assert_int_equal(dp_client_ask_status(fake->client, &ask), QR_OK);
	assert_int_equal(dp_client_ask_tail(fake->client, &ask), QR_OK);
	ask.node = 0;
	assert_int_equal(dp_client_ask_describe(fake->client, &ask), QR_OK);
	fake_run(fake, 2 * SECOND);
	assert_int_equal(answers, 3);
	assert_int_equal(answered.error, QR_TIMED_OUT);
}

static void so_many_questions_and_no_more(void **state)
{
	struct dp_question ask = question();

	(void)state;
	for (unsigned i = 0; i < DP_CLIENT_REQUESTS_MAX; i++)
		assert_int_equal(dp_client_ask_tail(fake->client, &ask), QR_OK);
	assert_int_equal(dp_client_ask_tail(fake->client, &ask), QR_AGAIN);
	ask.node = 1;
	assert_int_equal(dp_client_ask_status(fake->client, &ask), QR_OK);
	fake_run(fake, SECOND / 10);
	assert_int_equal(answers, DP_CLIENT_REQUESTS_MAX + 1);
	assert_int_equal(dp_client_ask_tail(fake->client, &ask), QR_OK);
}

/** The client never asks for members, so their reply is a stray like any other. */
static void a_message_of_any_type_that_answers_nothing_is_dropped(void **state)
{
	const struct wire_header header = {.from = 1, .cluster = FAKE_CLUSTER};
	unsigned drops = 0;

	(void)state;
	for (unsigned type = 0; type <= UINT8_MAX; type++) {
		uint8_t datagram[WIRE_HEADER_BYTES + WIRE_MESSAGE_HEADER_BYTES] = {0};
		struct qr_writer writer = qr_writer_over(datagram, sizeof(datagram));

		wire_begin(&writer);
		qr_write_u8(&writer, (uint8_t)type);
		qr_write_zeros(&writer, WIRE_MESSAGE_HEADER_BYTES - 1);
		fake_deliver(fake, datagram, wire_finish(&writer, &header));
		drops += type != WIRE_DELETED && type != WIRE_CLOSED;
		assert_int_equal(dp_client_stats(fake->client)->drops, drops);
	}
}

static void an_idle_client_sleeps(void **state)
{
	(void)state;
	assert_true(dp_client_next_deadline(fake->client) == UINT64_MAX);
}

static void answer_step(qr_node from, enum wire_transaction_state state)
{
	const struct wire_header header = {.from = from, .cluster = FAKE_CLUSTER};
	const struct dp_pending *pending = &fake->client->pending[0];
	uint8_t bytes[512];
	struct qr_writer writer = qr_writer_over(bytes, sizeof(bytes));

	assert_true(pending->used);
	wire_begin(&writer);
	wire_put_step_reply(&writer, FAKE_GROUP,
			    &(struct wire_step_reply){.request = pending->request, .state = state});
	fake_deliver(fake, bytes, wire_finish(&writer, &header));
}

static void a_step_goes_to_the_node_that_answered_the_last_one(void **state)
{
	const struct dp_pending *pending = &fake->client->pending[0];
	const struct dp_question ask = question();
	const struct wire_step step = {0};

	(void)state;
	assert_int_equal(dp_client_ask_step(fake->client, &ask, &step), QR_OK);
	assert_int_equal(pending->route.target, 1);
	answer_step(3, WIRE_TRANSACTION_PREPARED);
	assert_int_equal(answers, 1);
	assert_int_equal(dp_client_ask_step(fake->client, &ask, &step), QR_OK);
	assert_int_equal(pending->route.target, 3);
}

static void the_verdict_of_the_home_overrules_the_votes(void **state)
{
	const struct wire_transaction_id id = {.home = FAKE_GROUP, .number = 1};
	struct dp_resolution resolution;

	(void)state;
	dp_resolution_ask(&resolution, fake->client, &id, SECOND);
	answer_step(1, WIRE_TRANSACTION_PREPARED);
	dp_resolution_turn(&resolution);
	assert_int_equal(resolution.phase, DP_RESOLUTION_DECIDE);
	assert_int_equal(resolution.state, WIRE_TRANSACTION_COMMITTED);
	answer_step(1, WIRE_TRANSACTION_ABORTED);
	assert_int_equal(resolution.phase, DP_RESOLUTION_DONE);
	assert_int_equal(resolution.state, WIRE_TRANSACTION_ABORTED);
}

static void steps_that_time_out_try_one_node_after_another(void **state)
{
	const struct dp_pending *pending = &fake->client->pending[0];
	struct dp_question ask = question();
	const struct wire_step step = {0};

	(void)state;
	fake->loss_percent = 100;
	ask.timeout_ns = fake->client->config.retransmit_min_ns;
	for (qr_node node = 1; node <= 3; node++) {
		assert_int_equal(dp_client_ask_step(fake->client, &ask, &step), QR_OK);
		assert_int_equal(pending->route.target, node);
		fake_run(fake, SECOND);
		assert_int_equal(answers, node);
		assert_int_equal(answered.error, QR_TIMED_OUT);
	}
}

static void only_awaited_resolutions_share_further_questions(void **state)
{
	static const uint8_t participants[100 * sizeof(qr_group)];
	const struct wire_transaction_id id = {.home = FAKE_GROUP, .number = 1};
	const struct wire_step_reply home = {.state = WIRE_TRANSACTION_COMMITTED,
					     .participants = {participants, sizeof(participants)}};
	struct dp_resolution first;
	struct dp_resolution second;

	(void)state;
	dp_resolution_finish(&first, fake->client, &id, &home, SECOND);
	dp_resolution_finish(&second, fake->client, &id, &home, SECOND);
	dp_resolution_turn(&first);
	dp_resolution_turn(&second);
	assert_int_equal(first.asked, 48);
	assert_int_equal(second.asked, 8);
	dp_resolution_cancel(&first);
	second.is_awaited = false;
	dp_resolution_turn(&second);
	assert_int_equal(second.asked, 8);
	second.is_awaited = true;
	dp_resolution_turn(&second);
	assert_int_equal(second.asked, 48);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(a_description_teaches_the_nodes, start, finish),
		cmocka_unit_test_setup_teardown(
			a_description_is_asked_of_the_next_when_one_is_silent, start, finish),
		cmocka_unit_test_setup_teardown(a_client_of_another_cluster_is_told_at_once, start,
						finish),
		cmocka_unit_test_setup_teardown(a_client_of_another_version_is_told_at_once, start,
						finish),
		cmocka_unit_test_setup_teardown(one_seed_that_refuses_gives_the_others_a_second,
						start, finish),
		cmocka_unit_test_setup_teardown(the_tail_is_asked_of_the_leader, start, finish),
		cmocka_unit_test_setup_teardown(without_a_leader_the_tail_has_no_quorum, start,
						finish),
		cmocka_unit_test_setup_teardown(the_status_is_asked_of_one_core, start, finish),
		cmocka_unit_test_setup_teardown(a_step_goes_to_the_node_that_answered_the_last_one,
						start, finish),
		cmocka_unit_test_setup_teardown(the_verdict_of_the_home_overrules_the_votes, start,
						finish),
		cmocka_unit_test_setup_teardown(steps_that_time_out_try_one_node_after_another,
						start, finish),
		cmocka_unit_test_setup_teardown(only_awaited_resolutions_share_further_questions,
						start, finish),
		cmocka_unit_test_setup_teardown(silence_has_an_end, start, finish),
		cmocka_unit_test_setup_teardown(so_many_questions_and_no_more, start, finish),
		cmocka_unit_test_setup_teardown(
			a_message_of_any_type_that_answers_nothing_is_dropped, start, finish),
		cmocka_unit_test_setup_teardown(an_idle_client_sleeps, start, finish),
	};

	return cmocka_run_group_tests_name("client/question", tests, NULL, NULL);
}

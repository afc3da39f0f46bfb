/*
 * A client's channels, against nodes that echo.
 */
#include "dataplane/client/protocol/machine.h"
#include "tests/unit/client/protocol/echo.h"
#include "tests/unit/unit.h"

#include <stdlib.h>

#define HOUR_MS 3600000u

static int create(void **state)
{
	*state = echo_create(1, ECHO_NODES);
	return 0;
}

static int destroy(void **state)
{
	echo_destroy(*state);
	return 0;
}

static enum qr_error pass_on(struct echo *echo)
{
	struct echo_packet packet = echo_take(echo, 0);

	return echo_deliver(echo, &packet);
}

/** Whether a number comes back while no time passes. */
static bool is_echoed(struct echo *echo, qr_node node)
{
	uint64_t number = qr_prng_next(&echo->prng);

	echo_send(echo, node, number);
	echo_settle(echo);
	return echo->echoed == number;
}

static void the_first_datagrams_wait_for_one_round_trip(void **state)
{
	struct echo *echo = *state;

	for (uint64_t number = 1; number <= 3; number++)
		echo_send(echo, 1, number);
	assert_int_equal(echo->count, 1);
	assert_int_equal(pass_on(echo), QR_OK);
	assert_int_equal(pass_on(echo), QR_AGAIN);
	assert_int_equal(echo->count, 3);
	for (unsigned i = 0; i < 3; i++)
		assert_int_equal(pass_on(echo), QR_OK);
	for (uint64_t number = 1; number <= 3; number++) {
		assert_int_equal(pass_on(echo), QR_OK);
		assert_int_equal(echo->echoed, number);
	}
	assert_int_equal(echo->hellos, 1);
	assert_int_equal(echo->sent_open, 0);
	assert_true(dp_channels_deadline(echo->channels) == UINT64_MAX);
}

static void hello_is_repeated_ever_later_and_not_for_ever(void **state)
{
	struct echo *echo = *state;
	qr_ns pause_ns = 0;

	echo_send(echo, 1, 1);
	while (dp_channels_deadline(echo->channels) != UINT64_MAX) {
		assert_true(dp_channels_deadline(echo->channels) - echo->now_ns > pause_ns);
		pause_ns = dp_channels_deadline(echo->channels) - echo->now_ns;
		echo->now_ns += pause_ns;
		echo_flush(echo);
		if (echo->hellos == 7)
			pause_ns = 0; /* it has its bound */
	}
	assert_int_equal(echo->hellos, 8);
	assert_memory_equal(echo->packets[0].data, echo->packets[7].data, SEAL_HELLO_MAX);
	echo->now_ns += 1000 * ECHO_MS;
	echo_settle(echo);
	assert_int_equal(echo->echoes, 0); /* what was held is too old by now */
}

static void a_second_welcome_does_not_begin_the_counters_anew(void **state)
{
	struct echo *echo = *state;
	struct echo_packet welcome;

	echo_send(echo, 1, 1);
	(void)pass_on(echo);
	welcome = echo->packets[0];
	echo_settle(echo);
	assert_int_equal(echo_deliver(echo, &welcome), QR_STALE);
	assert_true(is_echoed(echo, 1));
}

static void a_new_pass_interrupts_nothing(void **state)
{
	struct echo *echo = *state;
	struct echo_packet late;

	assert_true(is_echoed(echo, 1));
	echo->now_ns += 5000 * ECHO_MS;
	echo_renew(echo, HOUR_MS);
	echo_send(echo, 1, 42);
	assert_int_equal(echo->count, 2); /* it leaves at once, beside the HELLO */
	(void)pass_on(echo);
	late = echo_take(echo, 1);
	echo_settle(echo);
	assert_int_equal(echo->nodes[1].made, 2);
	assert_int_equal(echo_deliver(echo, &late), QR_OK);
	assert_int_equal(echo->echoed, 42);
	assert_int_not_equal(echo_deliver(echo, &late), QR_OK);
	assert_true(is_echoed(echo, 1));
	assert_int_equal(echo->nodes[1].channels[1].counter, 1);
}

static void a_node_that_forgot_the_channel_is_greeted_again(void **state)
{
	struct echo *echo = *state;

	assert_true(is_echoed(echo, 1));
	echo->now_ns += 10 * ECHO_MS;
	memset(echo->nodes[1].channels, 0, sizeof(echo->nodes[1].channels));
	assert_false(is_echoed(echo, 1));
	assert_true(is_echoed(echo, 1));
	assert_int_equal(dp_channels_take_hint(echo->channels), DP_HINT_NONE);
}

static void so_is_one_that_is_silent_for_long(void **state)
{
	struct echo *echo = *state;

	assert_true(is_echoed(echo, 1));
	memset(echo->nodes[1].channels, 0, sizeof(echo->nodes[1].channels));
	for (unsigned i = 0; i <= 4; i++) {
		assert_int_equal(echo->hellos, 1);
		echo->count = 0;
		echo->now_ns += 500 * ECHO_MS;
		echo_send(echo, 1, i);
	}
	assert_int_equal(echo->hellos, 2);
	echo_settle(echo);
	assert_int_equal(echo->echoed, 4);
}

static void a_forged_refusal_is_a_hint_and_ends_nothing(void **state)
{
	struct echo *echo = *state;
	struct echo_packet forged;

	assert_true(is_echoed(echo, 1));
	echo->now_ns += 10 * ECHO_MS;
	echo_send(echo, 1, 1);
	forged = echo_refusal(&echo->packets[0], SEAL_REFUSED_REVOKED);
	echo_settle(echo);
	forged.data[17] ^= 1; /* who has not seen the datagram does not know its mark */
	assert_int_equal(echo_deliver(echo, &forged), QR_STALE);
	assert_int_equal(dp_channels_take_hint(echo->channels), DP_HINT_NONE);
	forged.data[17] ^= 1;
	assert_int_equal(echo_deliver(echo, &forged), QR_DENIED);
	assert_int_equal(dp_channels_take_hint(echo->channels), DP_HINT_REVOKED);
	echo->count = 0; /* even if the HELLO never arrives */
	assert_true(is_echoed(echo, 1));
	assert_int_equal(echo->nodes[1].made, 1);
}

static void what_waits_for_a_pass_leaves_when_it_comes(void **state)
{
	struct echo *echo = *state;

	echo_renew(echo, 50);
	assert_true(is_echoed(echo, 1));
	echo->now_ns += 50 * ECHO_MS;
	echo_send(echo, 1, 7);
	assert_int_equal(echo->count, 0);
	assert_int_equal(dp_channels_take_hint(echo->channels), DP_HINT_NO_PASS);
	echo_renew(echo, HOUR_MS);
	echo_flush(echo);
	echo_settle(echo);
	assert_int_equal(echo->echoed, 7);
}

static void the_open_is_only_for_who_allows_it_and_never_after_a_channel(void **state)
{
	struct echo *echo = *state;

	echo->nodes[2].lacks_key = true;
	assert_false(is_echoed(echo, 2));
	assert_int_equal(dp_channels_take_hint(echo->channels), DP_HINT_KEYLESS);
	assert_true(is_echoed(echo, 1));
	assert_int_equal(echo->sent_open, 0);

	dp_channels_allow_open(echo->channels, true);
	assert_true(is_echoed(echo, 2));
	echo->nodes[1].lacks_key = true;
	echo->sent_open = 0;
	for (unsigned i = 0; i < 10; i++) {
		echo->now_ns += 1000 * ECHO_MS;
		assert_false(is_echoed(echo, 1));
	}
	assert_int_equal(echo->sent_open, 0);
}

static void a_holder_of_the_key_follows_a_node_that_is_secured(void **state)
{
	struct echo *echo = *state;
	struct echo_packet open;

	dp_channels_allow_open(echo->channels, true);
	echo->nodes[1].lacks_key = true;
	assert_true(is_echoed(echo, 1));
	echo_send(echo, 1, 1);
	(void)pass_on(echo);
	open = echo_take(echo, 0);
	echo->nodes[1].lacks_key = false;
	assert_false(is_echoed(echo, 1));
	assert_true(is_echoed(echo, 1));
	assert_int_equal(echo->nodes[1].made, 1);
	assert_int_equal(echo_deliver(echo, &open), QR_STALE);
}

static void without_a_pass_the_refusal_of_the_open_is_handed_on(void **state)
{
	struct echo *echo = *state;

	dp_channels_set_pass(echo->channels, NULL, echo->now_ns);
	dp_channels_allow_open(echo->channels, true);
	echo->nodes[1].takes_open = true;
	assert_true(is_echoed(echo, 1));
	assert_false(is_echoed(echo, 2));
	assert_int_equal(dp_channels_take_hint(echo->channels), DP_HINT_OPEN);
	assert_int_equal(echo->hellos, 0);
}

static void places_and_what_is_held_are_bounded(void **state)
{
	struct echo *echo = echo_create(2, 2);

	(void)state;
	for (unsigned i = 0; i < 9; i++) {
		echo->now_ns += ECHO_MS;
		assert_true(is_echoed(echo, (qr_node)(i % 2 == 0 ? 1 : 2 + i / 2 % 2)));
	}
	assert_int_equal(echo->nodes[1].made, 1); /* the one in use keeps its place */
	assert_int_equal(echo->nodes[2].made, 2);
	for (unsigned i = 0; i < 5000; i++)
		echo_send(echo, 2, 10000 + i);
	echo_settle(echo);
	assert_true(echo->echoed > 10000 + ECHO_PACKETS); /* the oldest have made room */
	echo_destroy(echo);
}

/* ---- the state machine ---- */

static void note(void *context, const struct dp_answer *answer)
{
	*(enum qr_error *)context = answer->error;
}

static void the_machine_sends_through_them(void **state)
{
	struct dp_client_config config = dp_client_config_default();
	enum qr_error told = QR_AGAIN;
	const struct dp_question question = {
		.timeout_ns = 100 * ECHO_MS, .on_answer = note, .context = &told};
	static _Alignas(64) uint8_t memory[1 << 21];
	struct echo_packet packet = {.node = 1};
	struct dp_client_tx tx = {.data = packet.data, .capacity_bytes = sizeof(packet.data)};
	struct echo *echo = *state;
	struct dp_client *client;
	struct qr_arena arena;

	config.cluster = ECHO_CLUSTER;
	config.incarnation = ECHO_INCARNATION;
	config.datagram_max = WIRE_DATAGRAM_MIN;
	config.seed_count = 1;
	qr_arena_init(&arena, memory, sizeof(memory));
	client = dp_client_create(&arena, &config, echo->now_ns);
	dp_client_set_channels(client, echo->channels);
	assert_int_equal(dp_client_ask_describe(client, &question), QR_OK);
	for (unsigned i = 0; i < 2; i++) { /* HELLO, then DESCRIBE */
		assert_true(dp_client_next_deadline(client) <= echo->now_ns);
		assert_int_equal(dp_client_poll(client, echo->now_ns, &tx, 1), 1);
		assert_int_equal(tx.node + tx.seed, 0);
		packet.size_bytes = tx.size_bytes;
		(void)echo_deliver(echo, &packet);
		assert_int_equal(echo->count, 1);
		packet = echo_take(echo, 0);
		dp_client_receive(client, (struct qr_span){packet.data, packet.size_bytes},
				  echo->now_ns);
		packet.to_client = false;
	}
	assert_int_equal(echo->nodes[1].channels[0].counter, 1);

	dp_client_set_barred(client, true);
	(void)dp_client_poll(client, echo->now_ns + 100 * ECHO_MS, &tx, 1);
	assert_int_equal(told, QR_DENIED);
	told = QR_AGAIN;
	assert_int_equal(dp_client_ask_describe(client, &question), QR_OK);
	dp_client_deny(client);
	assert_int_equal(told, QR_DENIED);
}

/* ---- all at once ---- */

#define SEEDS 40
#define STEPS 3000
#define KEPT 64

struct storm {
	struct echo *echo;
	uint64_t sent;
	struct echo_packet taken[KEPT]; /* by the client */
	unsigned taken_count;
};

static void carry(struct storm *storm, struct echo_packet packet)
{
	struct echo *echo = storm->echo;
	uint64_t dice = qr_prng_below(&echo->prng, 100);
	struct echo_packet other = packet;

	if (dice < 10) {
		other.data[qr_prng_below(&echo->prng, other.size_bytes)] ^=
			(uint8_t)(1u << qr_prng_below(&echo->prng, 8));
		assert_true(echo_deliver(echo, &other) != QR_OK || !other.to_client);
	} else if (dice < 15 && !packet.to_client) {
		other = echo_refusal(&packet, (enum seal_refusal)(1 + dice % SEAL_REFUSED_REVOKED));
		assert_int_not_equal(echo_deliver(echo, &other), QR_OK);
	} else if (dice < 25 && echo->count < ECHO_PACKETS) {
		echo->packets[echo->count++] = packet;
	} else if (dice < 35) {
		return;
	}
	if (echo_deliver(echo, &packet) != QR_OK || !packet.to_client)
		return;
	assert_in_range(echo->echoed, 1, storm->sent);
	storm->taken[storm->taken_count++ % KEPT] = packet;
}

static void step(struct storm *storm)
{
	struct echo *echo = storm->echo;
	uint64_t dice = qr_prng_below(&echo->prng, 1000);
	qr_node node = (qr_node)(1 + qr_prng_below(&echo->prng, ECHO_NODES));

	echo->now_ns += qr_prng_below(&echo->prng, 2 * ECHO_MS);
	if (dice < 3) {
		echo_renew(echo, HOUR_MS);
	} else if (dice < 6) {
		memset(echo->nodes[node].channels, 0, sizeof(echo->nodes[node].channels));
	} else if (dice < 50 && storm->taken_count >= KEPT) {
		assert_int_not_equal(echo_deliver(echo, &storm->taken[dice % KEPT]), QR_OK);
	} else if (dice < 250 || echo->count == 0) {
		echo_send(echo, node, ++storm->sent);
	} else {
		carry(storm, echo_take(echo, (uint32_t)qr_prng_below(&echo->prng, echo->count)));
	}
}

static void under_loss_copies_and_forgery_only_the_genuine_is_taken_once(void **state)
{
	static struct storm storm;

	(void)state;
	for (uint64_t seed = 1; seed <= SEEDS; seed++) {
		storm = (struct storm){.echo = echo_create(seed, ECHO_NODES)};
		for (unsigned i = 0; i < STEPS; i++)
			step(&storm);
		assert_true(storm.taken_count > storm.sent / 2);
		echo_settle(storm.echo);
		for (qr_node node = 1; node <= ECHO_NODES; node++) {
			storm.echo->now_ns += 500 * ECHO_MS;
			(void)is_echoed(storm.echo, node); /* it may find the channel forgotten */
			storm.echo->now_ns += 500 * ECHO_MS;
			assert_true(is_echoed(storm.echo, node));
		}
		assert_int_equal(storm.echo->sent_open, 0);
		echo_destroy(storm.echo);
	}
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, create, destroy)
	const struct CMUnitTest tests[] = {
		TEST(the_first_datagrams_wait_for_one_round_trip),
		TEST(hello_is_repeated_ever_later_and_not_for_ever),
		TEST(a_second_welcome_does_not_begin_the_counters_anew),
		TEST(a_new_pass_interrupts_nothing),
		TEST(a_node_that_forgot_the_channel_is_greeted_again),
		TEST(so_is_one_that_is_silent_for_long),
		TEST(a_forged_refusal_is_a_hint_and_ends_nothing),
		TEST(what_waits_for_a_pass_leaves_when_it_comes),
		TEST(the_open_is_only_for_who_allows_it_and_never_after_a_channel),
		TEST(a_holder_of_the_key_follows_a_node_that_is_secured),
		TEST(without_a_pass_the_refusal_of_the_open_is_handed_on),
		TEST(places_and_what_is_held_are_bounded),
		TEST(the_machine_sends_through_them),
		TEST(under_loss_copies_and_forgery_only_the_genuine_is_taken_once),
	};

	return cmocka_run_group_tests_name("client/channels", tests, NULL, NULL);
}

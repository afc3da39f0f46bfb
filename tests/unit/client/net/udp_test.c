/* The edge: what ends a wait that has no bound. */
#include "dataplane/client/net/udp.h"

#include "consensus/base/arena.h"
#include "tests/unit/unit.h"

#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#define MS ((qr_ns)1000000)
#define HANGS_AFTER_S 20

static bool answered;

static void on_answer(void *context, const struct dp_answer *answer)
{
	(void)context;
	assert_int_not_equal(answer->error, QR_OK);
	answered = true;
}

static struct dp_client *create(size_t *ret_bytes, void **ret_memory)
{
	struct dp_client_config config = dp_client_config_default();
	struct qr_arena arena;

	config.cluster = 1;
	config.random_seed = 1;
	qr_arena_init(&arena, NULL, 0);
	(void)dp_client_create(&arena, &config, 1);
	*ret_bytes = (arena.used_bytes + 63) & ~(size_t)63;
	*ret_memory = aligned_alloc(64, *ret_bytes);
	assert_non_null(*ret_memory);
	qr_arena_init(&arena, *ret_memory, *ret_bytes);
	return dp_client_create(&arena, &config, dp_time_now());
}

/**
 * The question's time is over between two turns of its caller: the next turn ends it before it
 * begins to wait, and nothing else will ever come.
 */
static void a_timer_that_ends_everything_ends_the_wait(void **state)
{
	const struct dp_question question = {
		.group = 1,
		.replicas = 2,
		.timeout_ns = 5 * MS,
		.on_answer = on_answer,
	};
	const struct timespec longer = {.tv_nsec = 20000000};
	struct dp_udp udp = {.seed_count = 0};
	void *memory;
	size_t bytes;

	(void)state;
	(void)alarm(HANGS_AFTER_S); /* ends this program if it waits for ever */
	assert_int_equal(dp_udp_open(&udp, dp_client_config_default().datagram_max), QR_OK);
	udp.client = create(&bytes, &memory);
	assert_int_equal(dp_client_ask_tail(udp.client, &question), QR_OK);
	assert_int_equal(dp_udp_turn(&udp, 0), QR_OK);
	assert_false(answered);
	(void)nanosleep(&longer, NULL);
	assert_int_equal(dp_udp_turn(&udp, UINT64_MAX), QR_OK);
	assert_true(answered);
	(void)alarm(0);
	dp_udp_close(&udp);
	free(memory);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_timer_that_ends_everything_ends_the_wait),
	};

	return cmocka_run_group_tests_name("client/udp", tests, NULL, NULL);
}

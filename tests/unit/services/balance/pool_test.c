/* Calls through a pool, on a clock of the test's own. Instance i has the port i. */
#include "control/daemon/services/balance/pool.h"

#include "tests/unit/unit.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define INSTANCES 64
#define MS ((qr_ns)1000000u)

static const struct ctl_balance_outcome good = {.status = 200};
static const struct ctl_balance_outcome sick = {.status = 503};
static const struct ctl_balance_outcome dead = {.cause = CTL_CAUSE_CONNECT, .detail = "refused"};

static struct world {
	struct ctl_pool_shared shared;
	struct ctl_pool *pool;
	struct ctl_moment now;
	char ids[INSTANCES][4];
	const struct ctl_balance_outcome *outcomes[INSTANCES]; /* NULL: good */
	unsigned tries[INSTANCES];
} world;

static int set_up(void **state)
{
	(void)state;
	world = (struct world){.shared.zone = "", .now = {1000000 * MS, 1000000}};
	qr_prng_init(&world.shared.prng, 1);
	world.pool = ctl_pool_create("orders", &world.shared);
	for (unsigned i = 0; i < INSTANCES; i++)
		(void)snprintf(world.ids[i], sizeof(world.ids[i]), "%u", i);
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	ctl_pool_mark(world.pool);
	ctl_pool_sweep(world.pool, world.now);
	assert_int_equal(world.pool->references, 1);
	assert_int_equal(world.pool->usage.in_flight + world.pool->ejected + world.pool->queued, 0);
	ctl_pool_drop(world.pool);
	ctl_trips_fini(&world.shared.trips);
	return 0;
}

static void pass(uint64_t ms)
{
	world.now.ns += ms * MS;
	world.now.wall_ms += ms;
}

static void put(unsigned i, struct ctl_instance given)
{
	struct ctl_instance *instance = malloc(sizeof(*instance));

	assert_non_null(instance);
	*instance = given;
	instance->id = world.ids[i];
	instance->port = (uint16_t)i;
	instance->weight = given.weight > 0 ? given.weight : 1;
	instance->address = given.address != NULL ? given.address : "here";
	instance->zone = given.zone != NULL ? given.zone : "";
	atomic_init(&instance->references, 1);
	ctl_pool_put(world.pool, instance, world.now);
	ctl_instance_drop(instance);
}

#define PUT(i, ...) put(i, (struct ctl_instance){.service = "orders", __VA_ARGS__})

static void put_many(unsigned count)
{
	for (unsigned i = 0; i < count; i++)
		PUT(i, .weight = 1);
}

static enum ctl_pick pick(struct ctl_balance_call *call)
{
	enum ctl_pick result = ctl_pool_pick(world.pool, call, world.now.ns);

	if (result == CTL_PICK_OK)
		world.tries[call->instance->port]++;
	return result;
}

/* As the proxy does it. @return CTL_PICK_OK if it succeeded, else why there was no further try. */
static enum ctl_pick call_once(void)
{
	struct ctl_balance_call call = {0};
	enum ctl_pick result;

	while ((result = pick(&call)) == CTL_PICK_OK) {
		const struct ctl_balance_outcome *outcome = world.outcomes[call.instance->port];

		ctl_pool_report(&call, outcome != NULL ? outcome : &good, world.now);
		if (outcome == NULL)
			break;
	}
	ctl_pool_end(&call, world.now);
	return result;
}

/* @return how many failed. */
static unsigned call_many(unsigned count, uint64_t pause_ms)
{
	unsigned failed = 0;

	for (unsigned i = 0; i < count; i++) {
		failed += call_once() != CTL_PICK_OK;
		pass(pause_ms);
	}
	return failed;
}

static enum ctl_breaker_state breaker_of(unsigned i)
{
	const struct ctl_pool_track *track = ctl_pool_track(world.pool, world.ids[i]);

	return track != NULL ? ctl_breaker_state(&track->breaker) : CTL_BREAKER_CLOSED;
}

/* `total` calls, of which `width` are in flight; those at the instance `stuck` end last. */
static void overlap(unsigned total, unsigned width, unsigned stuck)
{
	struct ctl_balance_call *calls = calloc(total, sizeof(*calls));

	assert_non_null(calls);
	memset(world.tries, 0, sizeof(world.tries));
	for (unsigned i = 0; i < total; i++) {
		if (i >= width && calls[i - width].instance->port != stuck)
			ctl_pool_end(&calls[i - width], world.now);
		assert_int_equal(pick(&calls[i]), CTL_PICK_OK);
	}
	for (unsigned i = 0; i < total; i++) {
		if (calls[i].own.pool != NULL)
			ctl_pool_end(&calls[i], world.now);
	}
	free(calls);
}

/* ---- choosing ---- */

static void a_refusal_says_why(void **state)
{
	(void)state;
	assert_int_equal(call_once(), CTL_PICK_NO_INSTANCE);
	PUT(0, .health = CTL_INSTANCE_CRITICAL);
	assert_int_equal(call_once(), CTL_PICK_NONE_PASSING);
	assert_int_equal(world.pool->usage.errors, 2);
	assert_string_equal(world.pool->usage.last_error, "no instance passes its health check");
	assert_null(ctl_pool_track(world.pool, "0"));
}

static void shares_follow_weights_idle_and_under_load(void **state)
{
	static const unsigned widths[] = {1, 200};

	(void)state;
	for (unsigned i = 0; i < 4; i++)
		PUT(i, .weight = 10 * (i + 1));
	for (unsigned w = 0; w < 2; w++) {
		overlap(20000, widths[w], INSTANCES);
		for (unsigned i = 0; i < 4; i++)
			assert_in_range(world.tries[i], 1850 * (i + 1), 2150 * (i + 1));
	}
}

static void a_canary_stays_small_beside_a_busy_instance(void **state)
{
	(void)state;
	PUT(0, .weight = 99);
	PUT(1, .weight = 1);
	overlap(20000, 4, INSTANCES);
	assert_in_range(world.tries[1], 150, 450);
}

static void an_instance_that_hangs_gets_no_more_than_it_holds(void **state)
{
	(void)state;
	put_many(2);
	overlap(5000, 8, 0);
	assert_in_range(world.tries[0], 1, 8);
}

static void the_own_zone_comes_first(void **state)
{
	(void)state;
	world.shared.zone = "east";
	PUT(0, .zone = "east");
	PUT(1, .zone = "west", .weight = 100);
	assert_int_equal(call_many(100, 1), 0);
	assert_int_equal(world.tries[1], 0);
	world.outcomes[0] = &dead;
	assert_int_equal(call_many(100, 1), 0);
	assert_int_equal(world.tries[1], 100);
	world.outcomes[0] = NULL;
	pass(1000);
	assert_int_equal(call_many(100, 1), 0);
	assert_int_equal(world.tries[1], 100);
	PUT(0, .zone = "east", .health = CTL_INSTANCE_CRITICAL);
	assert_int_equal(call_many(100, 1), 0);
	assert_int_equal(world.tries[1], 200);
}

/* ---- retries ---- */

static void a_call_tries_three_different_instances(void **state)
{
	unsigned tried = 0;

	(void)state;
	put_many(4);
	for (unsigned i = 0; i < 4; i++)
		world.outcomes[i] = &dead;
	assert_int_equal(call_once(), CTL_PICK_ALL_TRIED);
	for (unsigned i = 0; i < 4; i++)
		tried += world.tries[i] == 1;
	assert_int_equal(tried, CTL_BALANCE_TRIES_MAX);
	assert_int_equal(world.pool->usage.requests, 1);
	assert_int_equal(world.pool->usage.errors, 1);
}

static void the_budget_holds_and_refills(void **state)
{
	static const struct ctl_balance_outcome late = {.cause = CTL_CAUSE_TIMEOUT,
							.is_impatient = true};
	const unsigned calls = 60000; /* in 60 s: 12 periods */

	(void)state;
	put_many(3);
	for (unsigned i = 0; i < 3; i++)
		world.outcomes[i] = &late;
	assert_int_equal(call_many(calls, 1), calls);
	assert_int_equal(world.pool->ejections, 0); /* an impatient caller opens no breaker */
	assert_in_range(world.pool->retries, calls / 5, calls / 5 + 7 * CTL_POOL_RETRY_FLOOR);
	assert_true(world.pool->retries_denied > calls / 2);
	pass(10000);
	assert_int_equal(call_once(), CTL_PICK_ALL_TRIED);
}

/* ---- breakers ---- */

static void one_of_two_dies_and_returns(void **state)
{
	const struct ctl_trips *trips = &world.shared.trips;

	(void)state;
	put_many(2);
	world.outcomes[0] = &dead;
	assert_int_equal(call_many(100, 0), 0);
	assert_int_equal(world.tries[0], CTL_BREAKER_SILENT_FAILURES);
	assert_int_equal(breaker_of(0), CTL_BREAKER_OPEN);
	/* Probes at 1, 3, 7, 15, 31, 61 and 91 s. */
	assert_int_equal(call_many(10000, 10), 0);
	assert_int_equal(world.tries[0], CTL_BREAKER_SILENT_FAILURES + 7);
	world.outcomes[0] = NULL;
	assert_int_equal(call_many(3000, 10), 0);
	assert_int_equal(breaker_of(0), CTL_BREAKER_CLOSED);
	assert_int_equal(trips->end, 2);
	assert_true(ctl_trips_at(trips, 0)->is_open);
	assert_string_equal(ctl_trips_at(trips, 0)->cause, "refused");
	assert_false(ctl_trips_at(trips, 1)->is_open);
	assert_int_equal(world.pool->usage.errors, 0);
}

static void a_flapping_instance_keeps_its_back_off(void **state)
{
	(void)state;
	put_many(2);
	for (unsigned round = 0; round < 5; round++) {
		uint64_t opened_ms;

		if (round == 4)
			pass(61000);
		world.outcomes[0] = &sick;
		assert_int_equal(call_many(100, 0), 0);
		opened_ms = world.now.wall_ms;
		world.outcomes[0] = NULL;
		for (unsigned i = 0; i < 400 && breaker_of(0) != CTL_BREAKER_CLOSED; i++) {
			pass(100);
			assert_int_equal(call_once(), CTL_PICK_OK);
		}
		assert_int_equal(world.now.wall_ms - opened_ms, 1000u << (round % 4));
	}
}

static void a_service_that_only_answers_errors_still_gets_its_calls(void **state)
{
	(void)state;
	put_many(1);
	world.outcomes[0] = &sick;
	assert_int_equal(call_many(100, 1), 100);
	assert_int_equal(world.tries[0], 100);
	assert_int_equal(breaker_of(0), CTL_BREAKER_OPEN);
	world.outcomes[0] = NULL;
	assert_int_equal(call_once(), CTL_PICK_OK);
	assert_int_equal(breaker_of(0), CTL_BREAKER_CLOSED);
}

static void a_silent_service_is_probed_every_second(void **state)
{
	struct ctl_balance_call refused = {0};
	struct ctl_balance_call hanging = {0};

	(void)state;
	put_many(1);
	world.outcomes[0] = &dead;
	assert_int_equal(call_many(3, 0) + call_many(6000, 10), 6003);
	assert_int_equal(world.tries[0], 3 + 59);
	assert_int_equal(pick(&hanging), CTL_PICK_OK);
	assert_int_equal(breaker_of(0), CTL_BREAKER_HALF_OPEN);
	pass(400);
	assert_int_equal(pick(&refused), CTL_PICK_ALL_EJECTED);
	assert_int_equal(refused.retry_after_ms, 600);
	ctl_pool_end(&refused, world.now);
	world.outcomes[0] = NULL;
	pass(600);
	assert_int_equal(call_once(), CTL_PICK_OK); /* the probe that hangs blocks no other */
	ctl_pool_report(&hanging, &dead, world.now);
	ctl_pool_end(&hanging, world.now);
	assert_int_equal(ctl_pool_track(world.pool, "0")->breaker.streak, 0);
}

static void probes_of_many_dead_instances_leave_room_for_calls(void **state)
{
	(void)state;
	put_many(INSTANCES);
	for (unsigned i = 1; i < INSTANCES; i++)
		world.outcomes[i] = &dead;
	(void)call_many(2000, 0);
	assert_int_equal(world.pool->ejected, INSTANCES - 1);
	pass(60000);
	assert_int_equal(call_many(1000, 0), 0);
}

static void rare_calls_are_not_all_probes(void **state)
{
	(void)state;
	put_many(2);
	world.outcomes[0] = &sick;
	(void)call_many(100, 0);
	assert_int_equal(call_many(100, 60000), 0);
	assert_int_equal(world.tries[0], CTL_BREAKER_FAILURES + 100 / CTL_POOL_CALLS_PER_PROBE);
}

static void bodies_that_break_off_open_the_breaker(void **state)
{
	static const struct ctl_balance_outcome reset = {.cause = CTL_CAUSE_RESET};
	static const struct ctl_balance_outcome left = {.cause = CTL_CAUSE_ABANDONED};

	(void)state;
	put_many(1);
	for (unsigned i = 0; i < 10 + CTL_BREAKER_SILENT_FAILURES; i++) {
		struct ctl_balance_call call = {0};

		assert_int_equal(pick(&call), CTL_PICK_OK);
		ctl_pool_report(&call, &good, world.now);
		ctl_pool_report(&call, i < 10 ? &left : &reset, world.now);
		ctl_pool_end(&call, world.now);
	}
	assert_int_equal(breaker_of(0), CTL_BREAKER_OPEN);
	assert_int_equal(ctl_pool_track(world.pool, "0")->usage.requests, 13);
	assert_int_equal(world.pool->usage.errors, 3);
}

static void a_new_address_or_a_passed_check_closes_the_breaker(void **state)
{
	(void)state;
	put_many(1);
	world.outcomes[0] = &dead;
	(void)call_many(3, 0);
	PUT(0, .weight = 2, .registered = 7);
	assert_int_equal(breaker_of(0), CTL_BREAKER_OPEN);
	PUT(0, .address = "there");
	assert_int_equal(breaker_of(0), CTL_BREAKER_CLOSED);
	(void)call_many(3, 0);
	PUT(0, .address = "there", .health = CTL_INSTANCE_CRITICAL);
	pass(5000);
	assert_int_equal(call_once(), CTL_PICK_NONE_PASSING);
	assert_int_equal(breaker_of(0), CTL_BREAKER_OPEN);
	PUT(0, .address = "there");
	assert_int_equal(breaker_of(0), CTL_BREAKER_CLOSED);
}

/* ---- anything, in any order ---- */

#define CALLS 16
#define FEW 6

static void check_counts(const struct ctl_balance_call *calls)
{
	const struct ctl_pool_member *member;
	uint32_t ejected = 0;
	uint32_t queued = 0;

	LIST_FOREACH (member, &world.pool->members, in_pool) {
		bool is_open = breaker_of(member->instance->port) != CTL_BREAKER_CLOSED;
		uint32_t in_flight = 0;

		for (unsigned c = 0; c < CALLS; c++) {
			in_flight += calls[c].tries > 0 &&
				     calls[c].own.members[calls[c].tries - 1] == member;
		}
		assert_int_equal(member->track != NULL ? member->track->usage.in_flight : 0,
				 in_flight);
		ejected += is_open;
		queued += is_open && member->instance->health == CTL_INSTANCE_PASSING;
	}
	assert_int_equal(world.pool->ejected, ejected);
	assert_int_equal(world.pool->queued, queued);
}

static void step_call(struct qr_prng *prng, struct ctl_balance_call *call)
{
	struct ctl_balance_outcome outcome = {
		.cause = (enum ctl_cause)qr_prng_below(prng, CTL_CAUSES),
		.status = qr_prng_below(prng, 2) == 0 ? 200 : 500,
	};
	uint64_t what = qr_prng_below(prng, 4);

	if (what < 2 && call->tries > 0) {
		ctl_pool_report(call, &outcome, world.now);
	} else if (what == 2 && call->own.pool != NULL) {
		ctl_pool_end(call, world.now);
		*call = (struct ctl_balance_call){0};
	} else if (pick(call) == CTL_PICK_OK) {
		assert_int_equal(call->instance->health, CTL_INSTANCE_PASSING);
		for (unsigned i = 0; i + 1 < call->tries; i++) {
			assert_ptr_not_equal(call->own.members[i],
					     call->own.members[call->tries - 1]);
		}
	}
}

static void step(struct qr_prng *prng, struct ctl_balance_call *calls)
{
	unsigned i = (unsigned)qr_prng_below(prng, FEW);
	uint64_t what = qr_prng_below(prng, 100);

	pass(qr_prng_below(prng, 20));
	if (what == 0) {
		ctl_pool_remove(world.pool, world.ids[i], world.now);
	} else if (what < 4) {
		PUT(i, .weight = (uint32_t)qr_prng_below(prng, 9), .zone = i % 2 ? "east" : "west",
		    .address = qr_prng_below(prng, 8) == 0 ? "there" : "here",
		    .health = (enum ctl_instance_health)(qr_prng_below(prng, 5) == 0));
	} else {
		step_call(prng, &calls[qr_prng_below(prng, CALLS)]);
	}
}

static void counts_hold_and_breakers_recover_after_anything(void **state)
{
	(void)state;
	world.shared.zone = "east";
	for (uint64_t seed = 0; seed < 50; seed++) {
		struct ctl_balance_call calls[CALLS] = {0};
		struct qr_prng prng;

		qr_prng_init(&prng, seed);
		for (unsigned i = 0; i < 5000; i++) {
			step(&prng, calls);
			check_counts(calls);
		}
		for (unsigned c = 0; c < CALLS; c++) {
			if (calls[c].own.pool != NULL)
				ctl_pool_end(&calls[c], world.now);
		}
		(void)call_many(330, 100);
		assert_int_equal(world.pool->queued, 0);
	}
	assert_true(world.shared.trips.first > 0); /* the ring has wrapped */
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(a_refusal_says_why),
		TEST(shares_follow_weights_idle_and_under_load),
		TEST(a_canary_stays_small_beside_a_busy_instance),
		TEST(an_instance_that_hangs_gets_no_more_than_it_holds),
		TEST(the_own_zone_comes_first),
		TEST(a_call_tries_three_different_instances),
		TEST(the_budget_holds_and_refills),
		TEST(one_of_two_dies_and_returns),
		TEST(a_flapping_instance_keeps_its_back_off),
		TEST(a_service_that_only_answers_errors_still_gets_its_calls),
		TEST(a_silent_service_is_probed_every_second),
		TEST(probes_of_many_dead_instances_leave_room_for_calls),
		TEST(rare_calls_are_not_all_probes),
		TEST(bodies_that_break_off_open_the_breaker),
		TEST(a_new_address_or_a_passed_check_closes_the_breaker),
		TEST(counts_hold_and_breakers_recover_after_anything),
	};

	return cmocka_run_group_tests_name("services/balance/pool", tests, NULL, NULL);
}

/*
 * Which brokers count as alive and which are named: single rules, and seeded clusters with faults.
 */
#include "control/shared/kafka/coordinator/brokers.h"

#include "consensus/base/prng.h"
#include "tests/unit/unit.h"

#define NODES 5
#define ALL ((qr_nodes)0x3e)

enum link { WORKING, REFUSING, SILENT };

static struct kafka_brokers views[NODES + 1];
static enum link links[NODES + 1][NODES + 1];
static enum kafka_probe_effect in_flight[NODES + 1][NODES + 1];
static struct qr_prng prng;
static qr_ns now_ns;

static void start(uint64_t seed)
{
	qr_prng_init(&prng, seed);
	now_ns = 60 * QR_SECOND;
	memset(in_flight, 0, sizeof(in_flight));
	memset(links, 0, sizeof(links));
	for (qr_node n = 1; n <= NODES; n++) {
		kafka_brokers_init(&views[n], n, ALL, now_ns);
		views[n].nodes = views[n].heard = ALL;
	}
}

/** After so many milliseconds, broker 1 has an event of its connection to broker 2. */
static enum kafka_probe_effect after(uint64_t ms, enum kafka_probe_event event)
{
	now_ns += ms * QR_MS;
	return kafka_brokers_step(&views[1], 2, event, now_ns);
}

static void start_connected(void)
{
	start(1);
	assert_int_equal(after(0, KAFKA_PROBE_TICK), KAFKA_DO_CONNECT);
	assert_int_equal(after(0, KAFKA_PROBE_CONNECTED), KAFKA_DO_SEND);
	assert_int_equal(after(0, KAFKA_PROBE_ANSWERED), KAFKA_DO_NOTHING);
}

static qr_node coordinator(const struct kafka_brokers *view, uint32_t key)
{
	return kafka_brokers_coordinator(view, (struct qr_span){(uint8_t *)&key, sizeof(key)});
}

static void a_removed_broker_is_forgotten_once_it_is_dead(void **state)
{
	(void)state;
	start_connected();
	views[1].nodes = views[1].heard = ALL & ~qr_nodes_of(2);
	assert_int_equal(kafka_brokers_prune(&views[1]), 0);
	(void)after(0, KAFKA_PROBE_REFUSED);
	assert_int_equal(kafka_brokers_prune(&views[1]), qr_nodes_of(2));
	assert_false(qr_nodes_has(views[1].known | views[1].alive | views[1].refusing, 2));
	assert_int_equal(after(0, KAFKA_PROBE_TICK), KAFKA_DO_CONNECT);
}

static void a_silent_broker_is_dead_after_three_seconds(void **state)
{
	(void)state;
	start_connected();
	for (int period = 0; period < 15; period++) {
		assert_int_equal(after(199, KAFKA_PROBE_TICK), KAFKA_DO_NOTHING);
		assert_int_equal(after(1, KAFKA_PROBE_TICK),
				 period == 0 ? KAFKA_DO_SEND : KAFKA_DO_NOTHING);
	}
	assert_int_equal(after(200, KAFKA_PROBE_TICK), KAFKA_DO_CLOSE);
	assert_false(qr_nodes_has(views[1].alive, 2));
	assert_int_equal(views[1].changed_ns, now_ns);
}

static void local_trouble_is_not_blamed_on_a_broker(void **state)
{
	(void)state;
	start_connected();
	assert_int_equal(after(60000, KAFKA_PROBE_TICK), KAFKA_DO_SEND);
	assert_int_equal(after(0, KAFKA_PROBE_LOST), KAFKA_DO_CONNECT);
	assert_int_equal(after(0, KAFKA_PROBE_NO_SOCKET), KAFKA_DO_NOTHING);
	assert_int_equal(after(500, KAFKA_PROBE_TICK), KAFKA_DO_CONNECT);
	assert_int_equal(views[1].alive, ALL);
}

static void a_closed_connection_gets_one_more_try(void **state)
{
	(void)state;
	start_connected();
	assert_int_equal(after(0, KAFKA_PROBE_LOST), KAFKA_DO_CONNECT);
	assert_int_equal(views[1].alive, ALL);
	assert_int_equal(after(0, KAFKA_PROBE_LOST), KAFKA_DO_CLOSE);
	assert_false(qr_nodes_has(views[1].alive, 2));
}

static void a_broker_settles_ten_seconds_after_its_return(void **state)
{
	const qr_nodes others = ALL & ~qr_nodes_of(2);

	(void)state;
	start(1);
	(void)after(0, KAFKA_PROBE_REFUSED); /* a late first start is no return */
	(void)after(200, KAFKA_PROBE_ANSWERED);
	assert_int_equal(kafka_brokers_settled(&views[1], now_ns), ALL);
	(void)after(0, KAFKA_PROBE_LOST);
	(void)after(0, KAFKA_PROBE_REFUSED);
	assert_int_equal(kafka_brokers_settled(&views[1], now_ns), others);
	(void)after(60000, KAFKA_PROBE_TICK);
	(void)after(0, KAFKA_PROBE_CONNECTED);
	(void)after(0, KAFKA_PROBE_ANSWERED);
	(void)after(9999, KAFKA_PROBE_ANSWERED);
	assert_int_equal(views[1].alive, ALL);
	assert_int_equal(kafka_brokers_settled(&views[1], now_ns), others);
	assert_int_equal(kafka_brokers_settled(&views[1], now_ns + QR_MS), ALL);
}

/* A dying process may still accept a connection, and be back before the next probe. */
static void a_return_counts_though_no_probe_was_refused(void **state)
{
	(void)state;
	for (int was_accepted = 0; was_accepted < 2; was_accepted++) {
		start_connected();
		assert_int_equal(after(0, KAFKA_PROBE_LOST), KAFKA_DO_CONNECT);
		if (was_accepted)
			(void)after(0, KAFKA_PROBE_CONNECTED);
		assert_int_equal(after(0, KAFKA_PROBE_LOST), KAFKA_DO_CLOSE);
		(void)after(200, KAFKA_PROBE_TICK);
		(void)after(0, KAFKA_PROBE_CONNECTED);
		(void)after(0, KAFKA_PROBE_ANSWERED);
		assert_int_equal(kafka_brokers_settled(&views[1], now_ns), ALL & ~qr_nodes_of(2));
	}
}

static void a_leader_is_as_near_to_the_records_as_possible(void **state)
{
	const struct kafka_brokers view = {.self = 1, .alive = ALL & ~qr_nodes_of(2)};
	const qr_nodes replicas = qr_nodes_of(2) | qr_nodes_of(3);

	(void)state;
	for (qr_group p = 1; p < 50; p++) {
		assert_int_equal(kafka_brokers_leader(&view, p, 4, ALL), 4);
		assert_int_equal(kafka_brokers_leader(&view, p, 2, replicas), 3);
		assert_int_equal(kafka_brokers_leader(&view, p, 0, replicas), 3);
		assert_true(qr_nodes_has(view.alive,
					 kafka_brokers_leader(&view, p, 2, qr_nodes_of(2))));
	}
}

/* During a rolling upgrade, two releases must name the same coordinators. */
static void the_hash_never_changes(void **state)
{
	char chosen[27] = "";

	(void)state;
	start(1);
	for (uint8_t k = 0; k < 26; k++) {
		const char name[] = {(char)('a' + k), '\0'};

		chosen[k] = (char)('0' + kafka_brokers_coordinator(&views[1], kafka_text(name)));
	}
	assert_string_equal(chosen, "13212251551541251243225221");
}

static void deliver(qr_node from, qr_node to, enum kafka_probe_event event)
{
	enum kafka_probe_effect effect;

	if (event == KAFKA_PROBE_ANSWERED)
		views[from].probes[to].said = kafka_brokers_state(&views[to]);
	effect = kafka_brokers_step(&views[from], to, event, now_ns);
	if (effect != KAFKA_DO_NOTHING || event != KAFKA_PROBE_TICK)
		in_flight[from][to] = effect;
}

static void run_link(qr_node from, qr_node to)
{
	enum kafka_probe_effect effect = in_flight[from][to];
	bool was_alive = qr_nodes_has(views[from].alive, to);

	if (effect == KAFKA_DO_CONNECT || effect == KAFKA_DO_SEND) {
		if (links[from][to] == REFUSING)
			deliver(from, to, KAFKA_PROBE_LOST);
		if (links[from][to] == WORKING) {
			deliver(from, to,
				effect == KAFKA_DO_SEND ? KAFKA_PROBE_ANSWERED
							: KAFKA_PROBE_CONNECTED);
		}
	}
	deliver(from, to, KAFKA_PROBE_TICK);
	if (!was_alive && links[from][to] != WORKING)
		assert_false(qr_nodes_has(views[from].alive, to));
}

/** Run ten seconds, in which the brokers in `up` answer. With none, links fail at random. */
static void run(qr_nodes up)
{
	for (int turn = 0; turn < 100; turn++) {
		now_ns += 100 * QR_MS;
		for (unsigned pair = 0; pair < NODES * NODES; pair++) {
			qr_node from = (qr_node)(1 + pair / NODES);
			qr_node to = (qr_node)(1 + pair % NODES);
			enum link *link = &links[from][to];

			if (up == 0 && qr_prng_below(&prng, 30) == 0)
				*link = (enum link)qr_prng_below(&prng, 3);
			if (up != 0 && qr_nodes_has(up, to) != (*link == WORKING))
				*link = qr_nodes_has(up, to) ? WORKING : SILENT;
			if (from != to)
				run_link(from, to);
		}
	}
}

static void expect_agreement(const struct kafka_brokers *view, const struct kafka_brokers *other)
{
	const struct kafka_brokers healthy = {.self = 1, .alive = ALL};

	for (uint32_t key = 0; key < 32; key++) {
		qr_node chosen = coordinator(view, key);
		qr_node usual = coordinator(&healthy, key);
		qr_nodes replicas = qr_prng_next(&prng) & ALL;
		qr_node leader = (qr_node)qr_prng_below(&prng, NODES + 1);

		assert_true(qr_nodes_has(view->alive, chosen));
		assert_true(chosen == usual || !qr_nodes_has(view->alive, usual));
		assert_int_equal(chosen, coordinator(other, key));
		assert_int_equal(kafka_brokers_leader(view, key, leader, replicas),
				 kafka_brokers_leader(other, key, leader, replicas));
	}
}

static void brokers_agree_once_faults_stop(void **state)
{
	(void)state;
	for (uint64_t seed = 1; seed <= 200; seed += SEED_STEP) {
		qr_nodes up = ((seed << 2) & ALL) | qr_nodes_of(1);

		start(seed);
		run(0);
		run(up);
		for (qr_nodes left = up; left != 0;) {
			const struct kafka_brokers *view = &views[qr_nodes_take(&left)];

			assert_int_equal(view->alive, up);
			expect_agreement(view, &views[1]);
		}
	}
}

static void pass(unsigned ms)
{
	for (unsigned turn = 0; turn < ms / 100; turn++) {
		now_ns += 100 * QR_MS;
		for (unsigned pair = 0; pair < NODES * NODES; pair++) {
			if (pair / NODES != pair % NODES)
				run_link((qr_node)(1 + pair / NODES), (qr_node)(1 + pair % NODES));
		}
	}
}

static void set_silent(qr_node broker, qr_nodes silent)
{
	views[broker].silent = silent;
	views[broker].heard = ALL & ~silent;
}

/* A cut in one direction has the same effect, because every question needs both. */
static void cut(qr_node one, qr_node other)
{
	links[one][other] = links[other][one] = SILENT;
	set_silent(one, views[one].silent | qr_nodes_of(other));
	set_silent(other, views[other].silent | qr_nodes_of(one));
}

static void expect_useful_brokers(qr_nodes whole)
{
	bool has_majority = false;
	bool is_served = false;

	for (qr_node n = 1; n <= NODES; n++) {
		bool is_minority = 2 * qr_nodes_count(views[n].heard) < NODES;

		assert_true(views[n].is_withdrawn || !is_minority);
		assert_true(whole == 0 || views[n].alive == whole);
		for (qr_nodes named = views[n].alive & ~qr_nodes_of(n); named != 0;)
			assert_false(views[qr_nodes_take(&named)].is_withdrawn);
		has_majority |= !is_minority;
		is_served |= !views[n].is_withdrawn;
	}
	assert_int_equal(is_served, has_majority);
}

static void every_set_of_cuts_leaves_the_best_brokers(void **state)
{
	(void)state;
	for (uint64_t cuts = 0; cuts < 1u << NODES * (NODES - 1) / 2; cuts += SEED_STEP) {
		qr_nodes whole = ALL;
		unsigned bit = 0;

		start(cuts);
		pass(500);
		for (unsigned pair = 0; pair < NODES * NODES; pair++) {
			qr_node one = (qr_node)(1 + pair / NODES);
			qr_node other = (qr_node)(1 + pair % NODES);

			if (one < other && (cuts >> bit++ & 1) != 0) {
				cut(one, other);
				whole &= ~(qr_nodes_of(one) | qr_nodes_of(other));
			}
		}
		pass(2500);
		expect_useful_brokers(whole);
		memset(links, 0, sizeof(links));
		for (qr_node n = 1; n <= NODES; n++)
			set_silent(n, 0);
		pass(1500);
		expect_useful_brokers(ALL);
	}
}

static void a_broker_that_is_cut_off_names_the_silent_ones_at_first(void **state)
{
	(void)state;
	start(1);
	pass(500);
	for (qr_node n = 2; n <= NODES; n++)
		cut(1, n);
	pass(2500);
	(void)after(0, KAFKA_PROBE_REFUSED);
	for (qr_group p = 1; p < 50; p++) {
		assert_true(kafka_brokers_leader(&views[1], p, 0, ALL) > 2);
		assert_int_equal(kafka_brokers_leader(&views[1], p, 1, ALL), 1);
	}
	pass(8000);
	assert_int_equal(views[1].fallback, 0);
}

static void dead_nodes_make_no_broker_withdraw(void **state)
{
	(void)state;
	start(1);
	for (qr_node dead = 1; dead <= NODES; dead++) {
		for (qr_node n = 1; n <= NODES; n++) {
			set_silent(n, views[n].silent | qr_nodes_of(dead));
			pass(n < NODES ? 200 : 3000);
		}
	}
	for (qr_node n = 1; n <= NODES; n++)
		assert_int_equal(views[n].version, 0);
}

static void a_stopping_broker_serves_until_the_others_know(void **state)
{
	(void)state;
	start(1);
	pass(500);
	kafka_brokers_stop(&views[1], now_ns);
	pass(300);
	assert_false(views[1].is_withdrawn);
	for (qr_node n = 1; n <= NODES; n++)
		assert_int_equal(views[n].alive, ALL & ~qr_nodes_of(1));
	pass(100);
	assert_true(views[1].is_withdrawn);
	assert_false(kafka_brokers_may_end(&views[1], false, now_ns));
	assert_true(kafka_brokers_may_end(&views[1], false, now_ns + QR_SECOND));
	assert_false(kafka_brokers_may_end(&views[1], true, now_ns + QR_SECOND));
	assert_true(kafka_brokers_may_end(&views[1], true, now_ns + 3 * QR_SECOND));
}

static void a_broker_that_starts_cut_off_is_in_doubt(void **state)
{
	(void)state;
	start(1);
	kafka_brokers_init(&views[1], 1, ALL, now_ns);
	assert_true(kafka_brokers_is_starting(&views[1], now_ns));
	(void)after(1000, KAFKA_PROBE_LOST);
	assert_false(kafka_brokers_is_starting(&views[1], now_ns));
	assert_true(views[1].is_in_doubt);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_silent_broker_is_dead_after_three_seconds),
		cmocka_unit_test(local_trouble_is_not_blamed_on_a_broker),
		cmocka_unit_test(a_closed_connection_gets_one_more_try),
		cmocka_unit_test(a_broker_settles_ten_seconds_after_its_return),
		cmocka_unit_test(a_return_counts_though_no_probe_was_refused),
		cmocka_unit_test(a_leader_is_as_near_to_the_records_as_possible),
		cmocka_unit_test(a_removed_broker_is_forgotten_once_it_is_dead),
		cmocka_unit_test(the_hash_never_changes),
		cmocka_unit_test(brokers_agree_once_faults_stop),
		cmocka_unit_test(every_set_of_cuts_leaves_the_best_brokers),
		cmocka_unit_test(a_broker_that_is_cut_off_names_the_silent_ones_at_first),
		cmocka_unit_test(dead_nodes_make_no_broker_withdraw),
		cmocka_unit_test(a_stopping_broker_serves_until_the_others_know),
		cmocka_unit_test(a_broker_that_starts_cut_off_is_in_doubt),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

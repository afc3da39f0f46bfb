/*
 * The warden against the real registry: properties over seeds, then stories of one fault each.
 * `unit-services_health_warden SEEDS` runs more seeds.
 */
#include "tests/unit/services/health/world.h"

#include "control/shared/base/heap.h"
#include "tests/unit/unit.h"

#include <stdlib.h>
#include <string.h>

#define TTL_1S "{\"kind\":\"ttl\",\"ttl_ms\":1000}"
#define TTL_3S "{\"kind\":\"ttl\",\"ttl_ms\":3000}"
#define HTTP                                                                                       \
	"{\"kind\":\"http\",\"interval_ms\":1000,\"timeout_ms\":500,\"failures\":3,\"passes\":2}"
#define OTHER_SERVICE "{\"instances\":[{\"service\":\"t\",\"address\":\"::1\",\"port\":1}]}"
#define NOTICE (300 * MS)			  /* for a report to land */
#define TAKEOVER (2 * SECOND + CTL_WARDEN_ANSWER) /* a probe, its timeout, the doubt */

static uint64_t seed_count = 20;

static void populate(struct world *world, const char *ttl, unsigned remove_after_ms)
{
	for (unsigned i = 0; i < 6; i++) {
		(void)world_register(world, ttl, remove_after_ms);
		(void)world_register(world, HTTP, remove_after_ms);
	}
	world_run(world, 3 * SECOND);
}

static void expect_all_pass(const struct world *world)
{
	for (unsigned i = 0; i < world->client_count; i++) {
		if (!world->clients[i].is_dead && !world_passes(world, &world->clients[i])) {
			fail_msg("seed %llu: healthy instance %u does not pass at %llu ms",
				 (unsigned long long)world->seed, i,
				 (unsigned long long)(world->now / MS));
		}
	}
}

static void run_healthy(struct world *world, qr_ns duration)
{
	for (qr_ns end = world->now + duration; world->now < end;) {
		world_step(world);
		expect_all_pass(world);
	}
}

/* One random fault, or the restart of a dead daemon. Daemon 1 is spared. */
static void disturb(struct world *world)
{
	qr_node node = (qr_node)(2 + qr_prng_below(&world->prng, WORLD_DAEMONS - 1));
	struct world_daemon *daemon = &world->daemons[node];
	qr_ns until = world->now + qr_prng_below(&world->prng, 12 * SECOND);
	uint64_t fault = qr_prng_below(&world->prng, 9);

	if (daemon->warden == NULL) {
		world_start(world, node);
	} else if (fault < 3) {
		world_kill(world, node);
		if (fault == 0)
			world_start(world, node);
	} else if (fault < 5) {
		daemon->paused_until = until;
	} else if (fault < 7) {
		daemon->cut_until = until;
	} else if (fault == 7) {
		daemon->is_shunned = !daemon->is_shunned;
	} else if (world->now > world->no_quorum_until + 5 * SECOND) {
		world->no_quorum_until = until;
	}
}

/* Dead daemons stay dead. */
static void calm(struct world *world)
{
	world->is_log_erratic = false;
	for (qr_node node = 1; node <= WORLD_DAEMONS; node++)
		world->daemons[node].is_shunned = false;
	world_run(world, 40 * SECOND);
}

static void expect_silence(struct world *world)
{
	uint64_t records = world->log_count;

	run_healthy(world, 15 * SECOND);
	assert_int_equal(world->log_count, records);
}

static void expect_deaths_noticed(struct world *world, qr_ns ttl)
{
	world->clients[0].is_dead = world->clients[1].is_dead = true;
	run_healthy(world, ttl + CTL_WARDEN_SLACK + NOTICE);
	assert_false(world_passes(world, &world->clients[0]));
	run_healthy(world, 3 * (1100 * MS) - ttl); /* three intervals, with their jitter */
	assert_false(world_passes(world, &world->clients[1]));
}

static void healthy_instances_pass_through_crashes_pauses_and_outages(void **state)
{
	(void)state;
	for (uint64_t seed = 1; seed <= seed_count; seed += SEED_STEP) {
		struct world *world = world_create(seed);

		populate(world, TTL_3S, 2000);
		for (unsigned i = 0; i < 30; i++) {
			disturb(world);
			run_healthy(world, qr_prng_below(&world->prng, 4 * SECOND));
		}
		calm(world);
		expect_silence(world);
		expect_deaths_noticed(world, 3 * SECOND);
		run_healthy(world, 2 * SECOND + 2 * NOTICE);
		assert_null(world_instance(world, &world->clients[0]));
		assert_null(world_instance(world, &world->clients[1]));
		world_destroy(world);
	}
}

/* world_step holds the property. Clients come back around the end of their TTL, at any daemon. */
static void accepted_renewals_hold_when_records_are_late_lost_or_repeated(void **state)
{
	(void)state;
	for (uint64_t seed = 1; seed <= seed_count; seed += SEED_STEP) {
		struct world *world = world_create(seed);

		populate(world, TTL_1S, 0);
		world->is_log_erratic = true;
		for (unsigned i = 0; i < 200; i++) {
			struct world_client *client =
				&world->clients[2 * qr_prng_below(&world->prng, 6)];

			if (i % 5 == 0)
				disturb(world);
			client->renew_at += qr_prng_below(&world->prng, 2 * SECOND);
			if (i % 3 == 0)
				client->daemon = (qr_node)(1 + i % WORLD_DAEMONS);
			world_run(world, qr_prng_below(&world->prng, 600 * MS));
		}
		calm(world);
		expect_silence(world);
		expect_deaths_noticed(world, SECOND);
		world_destroy(world);
	}
}

static void instances_that_die_with_their_daemon_are_noticed(void **state)
{
	(void)state;
	for (uint64_t seed = 1; seed <= seed_count; seed += SEED_STEP) {
		struct world *world = world_create(seed);
		qr_ns bound = TAKEOVER + CTL_WARDEN_FRESH + 3 * SECOND + CTL_WARDEN_SLACK + NOTICE;

		populate(world, TTL_3S, 0);
		world_run(world, qr_prng_below(&world->prng, SECOND));
		for (unsigned i = 0; i < world->client_count; i++)
			world->clients[i].is_dead = true;
		world_kill(world, 2);
		world->daemons[3].paused_until = CTL_WARDEN_NEVER;
		world_run(world, bound);
		assert_int_equal(ctl_registry_totals(world->truth).counts[CTL_INSTANCE_PASSING], 0);
		assert_int_equal(ctl_registry_daemons(world->truth)->live, 1 << 1 | 1 << 4);
		world_destroy(world);
	}
}

/* ---- stories ---- */

static void a_restart_of_all_daemons_drops_only_the_dead(void **state)
{
	struct world *world = world_create(1);

	(void)state;
	populate(world, TTL_3S, 0);
	for (qr_node node = 1; node <= WORLD_DAEMONS; node++)
		world_kill(world, node);
	for (unsigned i = 0; i < 6; i++)
		world->clients[i].is_dead = true;
	world_run(world, 60 * SECOND);
	world_start(world, 3); /* the others never return */
	run_healthy(world, 12 * SECOND);
	assert_int_equal(ctl_registry_totals(world->truth).counts[CTL_INSTANCE_CRITICAL], 6);
	expect_silence(world);
	world_destroy(world);
}

static enum ctl_renewal_outcome renew(struct world *world, qr_node node, const char *subject,
				      const char *id)
{
	struct ctl_warden_moment moment = world_catch_up(world, node);
	struct ctl_renewal renewal = {.service = "s", .id = id};

	ctl_warden_renew(world->daemons[node].warden, &moment, subject, &renewal);
	return renewal.outcome;
}

static void a_renewal_that_races_its_lapse_waits_for_a_hold(void **state)
{
	(void)state;
	for (unsigned restarts = 0; restarts < 2; restarts++) {
		struct world *world = world_create(1);
		struct world_client *client = world_register(world, TTL_1S, 0);

		world_run(world, 3 * SECOND);
		client->is_dead = true;
		while (world->flight_count == 0)
			world_step(world);
		assert_non_null(strstr(world->flights[0].record, "lapses"));
		world->flights[0].lands = world->now + 3 * SECOND;
		if (restarts) {
			world_kill(world, client->daemon);
			world_start(world, client->daemon);
		}
		assert_int_equal(renew(world, client->daemon, WORLD_OWNER, "0"),
				 CTL_RENEWAL_UNSURE);
		client->is_dead = false;
		run_healthy(world, 5 * SECOND);
		assert_int_equal(world->flight_count, 0);
		world_destroy(world);
	}
}

static void a_lost_lapse_is_written_again_and_a_late_hold_lapses(void **state)
{
	struct world *world = world_create(1);
	struct world_client *client = world_register(world, "{\"kind\":\"ttl\",\"ttl_ms\":100}", 0);
	qr_node other;

	(void)state;
	world_run(world, 3 * SECOND);
	client->is_dead = true;
	other = (qr_node)(client->daemon % WORLD_DAEMONS + 1);
	assert_int_equal(renew(world, other, WORLD_OWNER, "0"), CTL_RENEWAL_UNSURE);
	world_step(world);
	assert_non_null(strstr(world->flights[0].record, "holds"));
	world->flights[0].lands = world->now + 300 * MS;
	world_run(world, 3 * SECOND);
	assert_false(world_passes(world, client));

	client->is_dead = false;
	world_run(world, 3 * SECOND);
	client->is_dead = true;
	while (world->flight_count == 0)
		world_step(world);
	world->flights[0].lands = CTL_WARDEN_NEVER;
	world_run(world, SECOND + 2 * NOTICE);
	assert_false(world_passes(world, client));
	world_destroy(world);
}

static void commit_report(struct world *world, qr_node node, const char *list, json_t *item)
{
	const struct ctl_registry_daemons *daemons = ctl_registry_daemons(world->truth);

	world_commit(world, CTL_RECORD_REPORT,
		     json_pack("{s:i, s:i, s:i, s:[o]}", "daemon", node, "after",
			       (int)daemons->reports[node], "roster", (int)daemons->roster, list,
			       item));
}

static void a_holder_that_does_not_know_it_is_down_keeps_its_word(void **state)
{
	struct world *world = world_create(1);
	struct world_client *client = world_register(world, TTL_1S, 0);
	qr_node other;

	(void)state;
	world_run(world, 3 * SECOND);
	other = (qr_node)(client->daemon % WORLD_DAEMONS + 1);
	(void)world_catch_up(world, client->daemon);
	world->daemons[client->daemon].cut_until = CTL_WARDEN_NEVER;
	commit_report(world, other, "doubts", json_pack("{s:i}", "of", client->daemon));
	commit_report(
		world, other, "downs",
		json_pack("{s:i, s:i}", "of", client->daemon, "doubt", (int)world->log_count - 1));
	run_healthy(world, CTL_WARDEN_FRESH);
	client->is_dead = true;
	world_run(world, SECOND + CTL_WARDEN_SLACK + NOTICE);
	assert_false(world_passes(world, client));
	world_destroy(world);
}

/* One failed check would be enough here, and the client has no other daemon to turn to. */
static void daemons_do_not_blame_instances_for_their_own_trouble(void **state)
{
	(void)state;
	for (uint64_t seed = 1; seed <= seed_count; seed += SEED_STEP) {
		struct world *world = world_create(seed);
		struct world_client *client = world_register(world, TTL_1S, 0);
		qr_ns until;

		(void)world_register(world, "{\"kind\":\"tcp\",\"interval_ms\":100,\"failures\":1}",
				     0);
		world_run(world, 2 * SECOND + qr_prng_below(&world->prng, SECOND));
		until = world->now + (seed % 2 == 0 ? 10 * SECOND : 900 * MS);
		for (qr_node node = 1; node <= WORLD_DAEMONS; node++) {
			struct world_daemon *daemon = &world->daemons[node];

			*(seed % 2 == 0 ? &daemon->paused_until : &daemon->cut_until) = until;
		}
		if (seed % 2 == 0)
			client->renew_at = until + 900 * MS;
		run_healthy(world, 13 * SECOND);
		world_destroy(world);
	}
}

static void an_interrupted_first_check_does_not_wait_a_whole_interval(void **state)
{
	(void)state;
	for (qr_ns after = 0; after < NOTICE; after += 20 * MS) {
		struct world *world = world_create(1);
		struct world_client *client;

		populate(world, TTL_3S, 0);
		client = world_register(world, "{\"kind\":\"tcp\",\"interval_ms\":3600000}", 0);
		world_run(world, after);
		world->no_quorum_until = world->now + SECOND;
		world_run(world, 5 * SECOND);
		assert_true(world_passes(world, client));
		world_destroy(world);
	}
}

static void renewals_are_refused_with_their_reason(void **state)
{
	struct world *world = world_create(1);

	(void)state;
	populate(world, TTL_3S, 0);
	assert_int_equal(renew(world, world->clients[0].daemon, WORLD_OWNER, "0"), CTL_RENEWAL_OK);
	assert_int_equal(renew(world, 1, WORLD_OWNER, "1"), CTL_RENEWAL_NO_TTL);
	assert_int_equal(renew(world, 1, WORLD_OWNER, "99"), CTL_RENEWAL_NOT_FOUND);
	world->clients[0].is_dead = true;
	for (unsigned i = 0; i < 8; i++) {
		assert_int_equal(renew(world, world->clients[0].daemon, "bob", "0"),
				 CTL_RENEWAL_NOT_OWNER);
		world_run(world, SECOND / 2);
	}
	assert_false(world_passes(world, &world->clients[0]));
	world_destroy(world);
}

static void flapping_writes_nothing_and_a_lasting_cause_is_written_once(void **state)
{
	static const struct {
		const char *causes;
		const char *cause; /* NULL: it passes */
		unsigned records;
	} phases[] = {
		{"aa.", NULL, 0}, {"a", "a", 1}, {"bbc.", "a", 0},
		{"bc", "a", 0},	  {"d", "d", 1}, {".", NULL, 1},
	};
	struct world *world = world_create(1);
	struct world_client *client = world_register(world, HTTP, 0);

	(void)state;
	world_run(world, 5 * SECOND);
	for (size_t i = 0; i < sizeof(phases) / sizeof(phases[0]); i++) {
		uint64_t records = world->log_count;

		client->causes = phases[i].causes;
		client->checks = 0;
		world_run(world, 30 * SECOND);
		assert_in_range(client->checks, 27, 34);
		assert_int_equal(world->log_count - records, phases[i].records);
		assert_int_equal(world_passes(world, client), phases[i].cause == NULL);
		if (phases[i].cause != NULL)
			assert_string_equal(world_instance(world, client)->cause, phases[i].cause);
	}
	world_destroy(world);
}

static void wrong_hints_back_off_and_change_no_roster(void **state)
{
	struct world *world = world_create(1);
	uint64_t records;
	uint64_t roster;

	(void)state;
	populate(world, TTL_3S, 0);
	roster = ctl_registry_daemons(world->truth)->roster;
	world->daemons[2].is_shunned = true;
	run_healthy(world, 130 * SECOND);
	records = world->log_count;
	run_healthy(world, 128 * SECOND);
	assert_in_range(world->log_count - records, 4, 2 * 2 * (WORLD_DAEMONS - 1));
	assert_int_equal(ctl_registry_daemons(world->truth)->roster, roster);
	world_destroy(world);
}

static struct ctl_health_figures sum_of(const struct world *world)
{
	struct ctl_health_figures sum = {0};

	for (qr_node node = 1; node <= WORLD_DAEMONS; node++) {
		struct ctl_health_figures figures;

		ctl_warden_count(world->daemons[node].warden, world->now, &figures);
		sum.leases += figures.leases;
		sum.checks += figures.checks;
	}
	return sum;
}

/* More changes than the ring has, with long names, while one daemon does not look. */
static void a_crowd_is_followed_past_the_ring_and_lapses_in_batches(void **state)
{
	struct world *world = world_create(1);
	const unsigned count = CTL_REGISTRY_CHANGES_MAX + 16;
	json_t *given =
		json_loads("{\"address\":\"::1\",\"port\":1,\"check\":" TTL_1S "}", 0, NULL);
	uint64_t records;

	(void)state;
	populate(world, TTL_3S, 0);
	for (qr_node node = 2; node <= WORLD_DAEMONS; node++)
		world_kill(world, node);
	run_healthy(world, 10 * SECOND);
	for (unsigned i = 0; i < count; i += 50) {
		json_t *list = json_array();

		for (unsigned j = i; j < i + 50; j++) {
			struct ctl_registry_refusal refusal;
			char *id = ctl_heap_print("\"\\%050u", j);

			(void)json_array_append_new(
				list, ctl_registration_check(given, "crowd", id, &refusal));
			free(id);
		}
		world_commit(world, CTL_RECORD_REGISTER, json_pack("{s:o}", "instances", list));
	}
	records = world->log_count;
	run_healthy(world, 10 * SECOND);
	assert_int_equal(ctl_registry_totals(world->truth).counts[CTL_INSTANCE_CRITICAL], count);
	assert_in_range(world->log_count - records, 1, count / 100);
	json_decref(given);
	world_destroy(world);
}

static void a_deleted_service_is_no_longer_watched(void **state)
{
	(void)state;
	for (unsigned deletions = 1; deletions <= 2; deletions++) {
		struct world *world = world_create(1);
		struct ctl_warden_moment moment;

		world_commit(world, CTL_RECORD_REGISTER, json_loads(OTHER_SERVICE, 0, NULL));
		populate(world, TTL_3S, 0);
		assert_int_equal(sum_of(world).leases, 6);
		assert_int_equal(sum_of(world).checks, 6);
		world->client_count = 0;
		world_commit(world, CTL_RECORD_DELETE, json_pack("{s:s}", "service", "s"));
		if (deletions == 2)
			world_commit(world, CTL_RECORD_DELETE, json_pack("{s:s}", "service", "t"));
		world_run(world, NOTICE);
		assert_int_equal(sum_of(world).leases + sum_of(world).checks, 0);
		moment = world_catch_up(world, 1);
		assert_true(ctl_warden_turn(world->daemons[1].warden, &moment) == CTL_WARDEN_NEVER);
		world_destroy(world);
	}
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(healthy_instances_pass_through_crashes_pauses_and_outages),
		cmocka_unit_test(accepted_renewals_hold_when_records_are_late_lost_or_repeated),
		cmocka_unit_test(instances_that_die_with_their_daemon_are_noticed),
		cmocka_unit_test(a_restart_of_all_daemons_drops_only_the_dead),
		cmocka_unit_test(a_renewal_that_races_its_lapse_waits_for_a_hold),
		cmocka_unit_test(a_lost_lapse_is_written_again_and_a_late_hold_lapses),
		cmocka_unit_test(a_holder_that_does_not_know_it_is_down_keeps_its_word),
		cmocka_unit_test(daemons_do_not_blame_instances_for_their_own_trouble),
		cmocka_unit_test(an_interrupted_first_check_does_not_wait_a_whole_interval),
		cmocka_unit_test(renewals_are_refused_with_their_reason),
		cmocka_unit_test(flapping_writes_nothing_and_a_lasting_cause_is_written_once),
		cmocka_unit_test(wrong_hints_back_off_and_change_no_roster),
		cmocka_unit_test(a_crowd_is_followed_past_the_ring_and_lapses_in_batches),
		cmocka_unit_test(a_deleted_service_is_no_longer_watched),
	};

	if (argc > 1)
		seed_count = strtoull(argv[1], NULL, 10);
	return cmocka_run_group_tests(tests, NULL, NULL);
}

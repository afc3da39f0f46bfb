/*
 * Each daemon does here what the threads of control/daemon/services/health/health.c do.
 */
#include "tests/unit/services/health/world.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "control/shared/base/heap.h"

#define STEP (20 * MS)
#define PATIENCE (200 * MS) /* of a client with one daemon */

static uint64_t below(struct world *world, uint64_t bound)
{
	return qr_prng_below(&world->prng, bound);
}

/* ---- the log ---- */

static char *record_of(const struct world *world, const char *type, json_t *args)
{
	static unsigned long serial;
	char *id = ctl_heap_print("r%lu", ++serial);
	json_t *record = json_pack("{s:i, s:s, s:s, s:s, s:I, s:o}", "v", 1, "type", type, "id", id,
				   "by", strcmp(type, CTL_RECORD_REPORT) == 0 ? "" : WORLD_OWNER,
				   "at_ms", (json_int_t)(world->now / MS), "args", args);
	char *text = json_dumps(record, JSON_COMPACT);

	assert_true(strlen(text) <= CTL_REGISTRY_RECORD_MAX);
	json_decref(record);
	free(id);
	return text;
}

static void append(struct world *world, char *record)
{
	struct ctl_outcome outcome;

	world->log = ctl_heap_resize(world->log, world->log_count + 1, sizeof(char *));
	world->log[world->log_count] = record;
	ctl_registry_apply(world->truth, world->log_count++, record, strlen(record), &outcome);
	if (!outcome.accepted && strcmp(outcome.problem, "stale-report") != 0)
		fail_msg("%s: %s", record, outcome.detail);
}

void world_commit(struct world *world, const char *type, json_t *args)
{
	append(world, record_of(world, type, args));
}

static void send_report(struct world *world, qr_node node, json_t *args)
{
	char *record = record_of(world, CTL_RECORD_REPORT, args);
	uint64_t copies = world->is_log_erratic && below(world, 4) == 0 ? below(world, 3) : 1;

	for (; copies > 0; copies--) {
		bool is_late = world->is_log_erratic && below(world, 3) == 0;

		assert_true(world->flight_count < WORLD_FLIGHTS_MAX);
		world->flights[world->flight_count++] = (struct world_flight){
			.record = ctl_heap_print("%s", record),
			.lands = world->now + below(world, is_late ? 8 * SECOND : 2 * STEP),
			.from = node,
		};
	}
	free(record);
}

static void land_reports(struct world *world)
{
	for (unsigned i = 0; i < world->flight_count && world->now >= world->no_quorum_until;) {
		struct world_flight flight = world->flights[i];

		if (flight.lands > world->now) {
			i++;
			continue;
		}
		world->flights[i] = world->flights[--world->flight_count];
		world->daemons[flight.from].busy_until = 0;
		append(world, flight.record);
	}
}

/* ---- daemons ---- */

static bool runs(const struct world *world, qr_node node)
{
	return world->daemons[node].warden != NULL &&
	       world->now >= world->daemons[node].paused_until;
}

static bool has_log(const struct world *world, qr_node node)
{
	return world->now >= world->no_quorum_until && world->now >= world->daemons[node].cut_until;
}

static void apply_log(struct world *world, struct world_daemon *daemon)
{
	struct ctl_outcome outcome;

	for (uint64_t at = ctl_registry_next(daemon->registry); at < world->log_count; at++) {
		ctl_registry_apply(daemon->registry, at, world->log[at], strlen(world->log[at]),
				   &outcome);
	}
}

static struct ctl_warden_moment moment_of(const struct world *world, qr_node node)
{
	return (struct ctl_warden_moment){.registry = world->daemons[node].registry,
					  .now = world->now,
					  .confirmed = world->daemons[node].confirmed};
}

struct ctl_warden_moment world_catch_up(struct world *world, qr_node node)
{
	apply_log(world, &world->daemons[node]);
	world->daemons[node].confirmed = world->now;
	return moment_of(world, node);
}

void world_start(struct world *world, qr_node node)
{
	world->daemons[node] = (struct world_daemon){
		.warden = ctl_warden_create(node, qr_prng_next(&world->prng)),
		.registry = ctl_registry_create(),
	};
}

void world_kill(struct world *world, qr_node node)
{
	struct world_daemon *daemon = &world->daemons[node];

	for (unsigned i = 0; i < daemon->probe_count; i++)
		ctl_instance_drop(daemon->probes[i].probe.instance);
	ctl_warden_destroy(daemon->warden);
	ctl_registry_destroy(daemon->registry);
	*daemon = (struct world_daemon){0};
}

static struct ctl_probe_result result_of(struct world *world, const struct world_probe *running)
{
	struct ctl_probe_result result = {CTL_PROBE_FAILED, "refused"};
	const struct ctl_probe *probe = &running->probe;
	struct world_client *client;
	bool passes;

	if (running->hangs || world->now > probe->started + probe->timeout)
		return (struct ctl_probe_result){CTL_PROBE_TIMED_OUT, "timeout"};
	if (probe->instance == NULL) {
		passes = runs(world, probe->peer) && has_log(world, probe->peer) &&
			 !world->daemons[probe->peer].is_shunned;
		return passes ? (struct ctl_probe_result){0} : result;
	}
	client = &world->clients[strtoul(probe->instance->id, NULL, 10)];
	passes = !client->is_dead;
	if (client->causes != NULL) {
		result.cause[0] = client->causes[client->checks % strlen(client->causes)];
		result.cause[1] = '\0';
		passes = result.cause[0] == '.';
	}
	client->checks++;
	return passes ? (struct ctl_probe_result){0} : result;
}

static void run_probes(struct world *world, struct world_daemon *daemon)
{
	struct ctl_probe probe;

	for (unsigned i = 0; i < daemon->probe_count;) {
		struct ctl_probe_result result;

		if (daemon->probes[i].ends > world->now) {
			i++;
			continue;
		}
		result = result_of(world, &daemon->probes[i]);
		ctl_warden_probed(daemon->warden, world->now, &daemon->probes[i].probe, &result);
		daemon->probes[i] = daemon->probes[--daemon->probe_count];
	}
	while (ctl_warden_probe(daemon->warden, world->now, CTL_PROBE_ROOM_ALL, &probe)) {
		bool hangs = world->now < daemon->cut_until;

		assert_true(daemon->probe_count < WORLD_CLIENTS_MAX + WORLD_DAEMONS);
		daemon->probes[daemon->probe_count++] = (struct world_probe){
			probe, world->now + (hangs ? probe.timeout : below(world, 3 * STEP)),
			hangs};
	}
}

static void run_daemon(struct world *world, qr_node node)
{
	struct world_daemon *daemon = &world->daemons[node];
	struct ctl_warden_moment moment;
	json_t *args;

	if (has_log(world, node) && world->now >= daemon->confirmed + SECOND) {
		(void)world_catch_up(world, node);
	} else if (has_log(world, node) && below(world, world->is_log_erratic ? 20 : 2) == 0) {
		apply_log(world, daemon);
	}
	run_probes(world, daemon);
	moment = moment_of(world, node);
	(void)ctl_warden_turn(daemon->warden, &moment);
	if (world->now < daemon->busy_until || !ctl_warden_has_news(daemon->warden))
		return;
	if (!has_log(world, node)) {
		ctl_warden_excuse(daemon->warden, world->now);
		return;
	}
	moment = world_catch_up(world, node);
	args = ctl_warden_report(daemon->warden, &moment);
	if (args != NULL) {
		send_report(world, node, args);
		daemon->busy_until = world->now + SECOND;
	}
}

/* ---- instances ---- */

struct world_client *world_register(struct world *world, const char *check,
				    unsigned remove_after_ms)
{
	struct world_client *client = &world->clients[world->client_count];
	json_t *given =
		json_pack("{s:s, s:i, s:o, s:i}", "address", "127.0.0.1", "port", 80, "check",
			  json_loads(check, 0, NULL), "remove_after_ms", (int)remove_after_ms);
	struct ctl_registry_refusal refusal;
	json_t *normal;

	assert_true(world->client_count < WORLD_CLIENTS_MAX);
	(void)snprintf(client->id, sizeof(client->id), "%u", world->client_count++ % 100);
	normal = ctl_registration_check(given, "s", client->id, &refusal);
	if (normal == NULL)
		fail_msg("%s", refusal.detail);
	json_decref(given);
	client->daemon = (qr_node)(1 + below(world, WORLD_DAEMONS));
	world_commit(world, CTL_RECORD_REGISTER, json_pack("{s:[o]}", "instances", normal));
	client->ttl = world_instance(world, client)->check.ttl_ms * MS;
	client->promised = world->now + client->ttl;
	client->renew_at = world->now + client->ttl / 3;
	return client;
}

const struct ctl_instance *world_instance(const struct world *world,
					  const struct world_client *client)
{
	return ctl_registry_instance(world->truth, "s", client->id);
}

bool world_passes(const struct world *world, const struct world_client *client)
{
	const struct ctl_instance *instance = world_instance(world, client);

	return instance != NULL && instance->health == CTL_INSTANCE_PASSING;
}

/* It renews three times a TTL, and moves to the next daemon when its own does not accept. */
static void run_client(struct world *world, struct world_client *client)
{
	struct ctl_renewal renewal = {"s", client->id, CTL_RENEWAL_UNSURE, 0};

	if (client->ttl == 0 || client->is_dead || world->now < client->renew_at)
		return;
	if (client->waiting_since == 0)
		client->waiting_since = world->now;
	if (runs(world, client->daemon)) {
		struct ctl_warden_moment moment = moment_of(world, client->daemon);

		ctl_warden_renew(world->daemons[client->daemon].warden, &moment, WORLD_OWNER,
				 &renewal);
	}
	if (renewal.outcome == CTL_RENEWAL_OK) {
		client->promised = world->now + client->ttl;
		client->renew_at = world->now + client->ttl / 3;
		client->waiting_since = 0;
	} else if (world->now >= client->waiting_since + PATIENCE) {
		client->daemon = (qr_node)(client->daemon % WORLD_DAEMONS + 1);
		client->waiting_since = 0;
	}
}

/* ---- the world ---- */

void world_step(struct world *world)
{
	world->now += STEP;
	land_reports(world);
	for (qr_node node = 1; node <= WORLD_DAEMONS; node++) {
		if (runs(world, node))
			run_daemon(world, node);
	}
	for (unsigned i = 0; i < world->client_count; i++) {
		struct world_client *client = &world->clients[i];

		run_client(world, client);
		if (world->now < client->promised && !world_passes(world, client)) {
			fail_msg("seed %llu: instance %s lost its lease %llu ms early",
				 (unsigned long long)world->seed, client->id,
				 (unsigned long long)((client->promised - world->now) / MS));
		}
	}
}

void world_run(struct world *world, qr_ns duration)
{
	for (qr_ns end = world->now + duration; world->now < end;)
		world_step(world);
}

struct world *world_create(uint64_t seed)
{
	struct world *world = ctl_heap_take(1, sizeof(*world));

	world->seed = seed;
	qr_prng_init(&world->prng, seed);
	world->now = 100 * SECOND;
	world->truth = ctl_registry_create();
	for (qr_node node = 1; node <= WORLD_DAEMONS; node++)
		world_start(world, node);
	return world;
}

void world_destroy(struct world *world)
{
	assert_null(ctl_registry_broken(world->truth));
	for (qr_node node = 1; node <= WORLD_DAEMONS; node++)
		world_kill(world, node);
	for (unsigned i = 0; i < world->flight_count; i++)
		free(world->flights[i].record);
	for (uint64_t i = 0; i < world->log_count; i++)
		free(world->log[i]);
	free(world->log);
	ctl_registry_destroy(world->truth);
	free(world);
}

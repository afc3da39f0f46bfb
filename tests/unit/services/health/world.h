/*
 * A simulated cluster for the warden: daemons with real registries, a log that delays, loses and
 * repeats records, and instances that renew or answer checks. One seed decides a whole run.
 */
#ifndef TESTS_UNIT_SERVICES_HEALTH_WORLD_H
#define TESTS_UNIT_SERVICES_HEALTH_WORLD_H

#include "consensus/base/prng.h"
#include "control/daemon/services/health/warden.h"

#define MS QR_MS
#define SECOND (1000 * MS)
#define WORLD_DAEMONS 4
#define WORLD_CLIENTS_MAX 64
#define WORLD_FLIGHTS_MAX 1024
#define WORLD_OWNER "alice"

struct world_probe {
	struct ctl_probe probe;
	qr_ns ends;
	bool hangs;
};

struct world_daemon {
	struct ctl_warden *warden; /* NULL: it is dead */
	struct ctl_registry *registry;
	qr_ns confirmed;
	qr_ns paused_until;
	qr_ns cut_until;  /* from the log, the instances and the other daemons */
	bool is_shunned;  /* it works, but probes of it fail */
	qr_ns busy_until; /* its reporter waits for a record */
	struct world_probe probes[WORLD_CLIENTS_MAX + WORLD_DAEMONS];
	unsigned probe_count;
};

/** An instance of the service "s". */
struct world_client {
	char id[8];
	qr_ns ttl; /* 0: it has an HTTP check */
	bool is_dead;
	const char *causes; /* if set, its checks end so in turn: '.' passes, a letter is a cause */
	unsigned checks;
	qr_node daemon; /* that it renews at */
	qr_ns renew_at;
	qr_ns waiting_since; /* for an answer; 0: it does not */
	qr_ns promised;	     /* it must pass until then */
};

struct world_flight {
	char *record;
	qr_ns lands;
	qr_node from;
};

struct world {
	uint64_t seed;
	struct qr_prng prng;
	qr_ns now;
	qr_ns no_quorum_until;
	bool is_log_erratic; /* records are lost, repeated, or late by seconds */
	struct ctl_registry *truth;
	char **log;
	uint64_t log_count;
	struct world_flight flights[WORLD_FLIGHTS_MAX];
	unsigned flight_count;
	struct world_daemon daemons[WORLD_DAEMONS + 1]; /* by node */
	struct world_client clients[WORLD_CLIENTS_MAX];
	unsigned client_count;
};

struct world *world_create(uint64_t seed);
void world_destroy(struct world *world);

/** Commit a record at once. Takes `args` over. */
void world_commit(struct world *world, const char *type, json_t *args);
/** @param check  the JSON of the instance's check. */
struct world_client *world_register(struct world *world, const char *check,
				    unsigned remove_after_ms);
/** NULL: it was removed. */
const struct ctl_instance *world_instance(const struct world *world,
					  const struct world_client *client);
bool world_passes(const struct world *world, const struct world_client *client);

void world_start(struct world *world, qr_node node);
void world_kill(struct world *world, qr_node node);
/** The registry of a daemon as it is now, after it has caught up. */
struct ctl_warden_moment world_catch_up(struct world *world, qr_node node);

/** Let 20 ms pass. Fails the test if an accepted renewal is not honoured. */
void world_step(struct world *world);
void world_run(struct world *world, qr_ns duration);

#endif

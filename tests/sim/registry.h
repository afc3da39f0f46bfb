/*
 * The registry of services in a simulated world. Clients and daemons write records by what a daemon
 * that lags has applied; the caller's log decides which are committed, when, and how often. The
 * daemons crash, restore each other's snapshots and serve feeds; registry_judge.c watches.
 */
#ifndef QR_TEST_SIM_REGISTRY_H
#define QR_TEST_SIM_REGISTRY_H

#include "control/shared/registry/registry.h"

#define SIM_REGISTRY_DAEMONS 3

struct sim_registry;

/** A record, and what its writer knew. */
struct sim_registry_record {
	uint32_t number; /* the log's */
	uint32_t first;	 /* position of the first record of this request */
	const char *type;
	const char *by;
	json_t *args;
	char *text;
	uint64_t seen; /* the writer had applied all records before this offset */
	bool was_applied;
	bool was_accepted;
	uint64_t applied_at;
};

/** What happened, so that a test can tell that its seeds reach it. */
struct sim_registry_counts {
	uint64_t changes[CTL_REGISTRY_DELETED + 1];
	uint64_t repeated;
	uint64_t fenced;
	uint64_t ignored;
	uint64_t foreign_lapses;
	uint64_t downs;
	uint64_t restores;
	uint64_t feeds_compared;
};

struct sim_registry *sim_registry_create(uint64_t seed);
/** NULL is fine. */
void sim_registry_destroy(struct sim_registry *sim);
/** Write a record, which the log knows by this number. Numbers rise. */
void sim_registry_write(struct sim_registry *sim, uint32_t number);
/**
 * The log has committed these numbers, by offset; others than those written are passed over.
 * @param is_end  all daemons and the feed catch up.
 * @return the property that does not hold, or NULL.
 */
const char *sim_registry_follow(struct sim_registry *sim, const uint32_t *log, uint64_t count,
				bool is_end);
const struct sim_registry_counts *sim_registry_counts(const struct sim_registry *sim);

/* ---- registry_judge.c ---- */

struct sim_registry_judge {
	struct ctl_registry *registry; /* it applies every record at once, and never starts again */
	json_t *owners;		       /* by service */
	json_t *holds;		       /* by "SERVICE/ID": by daemon, the offset of its last hold */
	uint64_t reported[SIM_REGISTRY_DAEMONS + 1]; /* by daemon: offset of its last report */
	struct sim_registry_counts counts;
};

/**
 * Apply a committed record, and judge what came of it.
 * @param first  the first record of its request.
 * @return the property that does not hold, or NULL.
 */
const char *sim_registry_judge(struct sim_registry_judge *judge, uint64_t offset,
			       const struct sim_registry_record *record,
			       struct sim_registry_record *first);

#endif

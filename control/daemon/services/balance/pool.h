/*
 * The instances of one service as the balancer has them. No lock, no clock, no I/O: one thread at a
 * time, which brings a time that never goes back.
 */
#ifndef CTL_SERVICES_BALANCE_POOL_H
#define CTL_SERVICES_BALANCE_POOL_H

#include "control/daemon/services/balance/balance.h"
#include "control/daemon/services/balance/breaker.h"
#include "control/daemon/services/balance/lottery.h"
#include "control/daemon/services/balance/trips.h"

#include <sys/queue.h>

/* The retry budget: recent retries stay within the floor plus a share of the recent calls. */
#define CTL_POOL_RETRY_FLOOR 50
#define CTL_POOL_CALLS_PER_RETRY 5
/* While other instances work. It counts calls, not time, or rare calls would all be probes. */
#define CTL_POOL_CALLS_PER_PROBE 10

/** A call goes to the first of these that has an instance for it. */
enum ctl_tier {
	CTL_TIER_NEAR, /* in the daemon's zone; all, if the daemon has no zone */
	CTL_TIER_FAR,
	CTL_TIER_LAST_RESORT, /* ejected for its answers; it is still better than no answer */
	CTL_TIERS
};

/** What all pools of a daemon share. */
struct ctl_pool_shared {
	const char *zone; /* "": none */
	struct qr_prng prng;
	struct ctl_trips trips;
};

/** What only an instance that got a call has. */
struct ctl_pool_track {
	struct ctl_pool_member *member;
	struct ctl_usage_counters usage;
	struct ctl_breaker breaker;
	struct ctl_pool_track_list *queue; /* in which it waits for a probe, or NULL */
	qr_ns queued_ns;
	TAILQ_ENTRY(ctl_pool_track) in_queue;
	TAILQ_ENTRY(ctl_pool_track) in_pool;
};
TAILQ_HEAD(ctl_pool_track_list, ctl_pool_track);

struct ctl_pool_member {
	const char *id;			     /* first, as the key of the tree */
	const struct ctl_instance *instance; /* a reference; NULL: it has left, but calls have it */
	struct ctl_pool_track *track;	     /* or NULL */
	struct ctl_ticket ticket;
	uint32_t references; /* the pool's, and those of calls */
	bool is_stale;
	LIST_ENTRY(ctl_pool_member) in_pool;
};

struct ctl_pool {
	char *name; /* first, as the key of the balancer's tree */
	struct ctl_pool_shared *shared;
	uint32_t references; /* the creator's, and those of calls */
	char *filled_to; /* the creator has put the instances up to this id; NULL: all of them */

	void *tree; /* of members, by id */
	LIST_HEAD(, ctl_pool_member) members;
	struct ctl_pool_track_list
		tracks; /* of members; the latest error first, those without last */
	struct ctl_lottery tiers[CTL_TIERS];
	/* Passing members with open breakers, by level of back-off; so each is in order of time. */
	struct ctl_pool_track_list queues[CTL_BREAKER_LEVELS];
	uint32_t ejected; /* members with open breakers */
	uint32_t queued;  /* those of them that pass */
	uint32_t calls_since_probe;

	struct ctl_usage_counters usage;
	uint64_t latency[CTL_USAGE_BUCKETS];
	uint64_t retries;
	uint64_t retries_denied;
	uint64_t ejections;
};

/* ---- pool.c: the members ---- */

/** @param shared  outlives the pool. */
struct ctl_pool *ctl_pool_create(const char *name, struct ctl_pool_shared *shared);
/** Give a reference back; the last one frees the pool. Its creator sweeps it empty first. */
void ctl_pool_drop(struct ctl_pool *pool);
/** A new instance, or a new version of one. The pool takes its own reference. */
void ctl_pool_put(struct ctl_pool *pool, const struct ctl_instance *instance,
		  struct ctl_moment now);
/** An id that the pool lacks is fine. */
void ctl_pool_remove(struct ctl_pool *pool, const char *id, struct ctl_moment now);
/** To start over without losing figures: mark, put all that exist, and sweep the rest out. */
void ctl_pool_mark(struct ctl_pool *pool);
void ctl_pool_sweep(struct ctl_pool *pool, struct ctl_moment now);
/** NULL: there is no such instance, or it got no call. */
const struct ctl_pool_track *ctl_pool_track(const struct ctl_pool *pool, const char *id);

/* For choose.c: */
void ctl_pool_member_drop(struct ctl_pool_member *member);
/** Put a member where its health and its breaker say. One that joins a queue waits from `now`. */
void ctl_pool_place(struct ctl_pool *pool, struct ctl_pool_member *member, qr_ns now);
/** Move a member that waits for a probe to the end of the queue of its level. */
void ctl_pool_requeue(struct ctl_pool *pool, struct ctl_pool_track *track, qr_ns now);
/** Count and announce that the member's breaker has just opened or closed. */
void ctl_pool_trip(struct ctl_pool *pool, const struct ctl_pool_member *member, const char *cause);

/* ---- choose.c: the calls; as in balance.h. Each takes constant time. ---- */

QR_MUST_USE enum ctl_pick ctl_pool_pick(struct ctl_pool *pool, struct ctl_balance_call *call,
					qr_ns now);
void ctl_pool_report(struct ctl_balance_call *call, const struct ctl_balance_outcome *outcome,
		     struct ctl_moment now);
void ctl_pool_end(struct ctl_balance_call *call, struct ctl_moment now);

#endif

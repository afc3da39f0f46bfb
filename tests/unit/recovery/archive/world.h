/*
 * A simulation of the archive's writing side. The rounds, audits, marks, sweeps and retirement are
 * the real ones. The bucket, the sealing, the writer's threads and the nodes' files are models,
 * which the linker takes in place of the real files.
 */
#ifndef QR_TESTS_RECOVERY_ARCHIVE_WORLD_H
#define QR_TESTS_RECOVERY_ARCHIVE_WORLD_H

#include "consensus/base/prng.h"
#include "control/recovery/upload/round.h"

#define NODES 2
#define LOGS 4
#define ENTRIES_MAX 512
#define CLUSTERS_MAX 4
#define TIMELINES_MAX 16
#define SNAPSHOT_ENTRIES 4 /* from one snapshot to the next */
#define INTERVAL_NS (100 * QR_SECOND)
#define WINDOW_NS (6 * INTERVAL_NS)

struct entry {
	struct store_prefix prefix; /* that ends with it */
	uint64_t time_ns;	    /* of its commit, by its cluster's clock */
	uint8_t bytes[STORE_ENTRY_HEADER_BYTES];
};

/** What a partition has committed. entries[0] is the empty prefix. */
struct history {
	qr_index count;
	qr_term term;
	struct entry entries[ENTRIES_MAX];
};

struct log {
	struct history *history; /* NULL: it was never created */
	uint64_t created_ns;
	bool is_deleted;
	bool is_closed;
	bool offloads;
	qr_node leader;
	qr_index start; /* the nodes have the entries after this one */
	qr_offset kept;
	qr_index read_back[NODES + 1];
};

struct timeline {
	uint64_t id;
	char path[32];
	struct cluster *cluster;
	const struct history *histories[LOGS]; /* the truth, by group */
	uint64_t usurped_ns; /* when a partition got another history; 0: none did */
	bool is_retired;
	bool has_point;
	bool was_skipped; /* a trim has passed its mark */
	bool may_lack;	  /* it may lose records, provided that it says so */
};

struct cluster {
	char name[2]; /* its position, as a digit; also its nodes' path */
	bool has_ended;
	uint32_t stalled_ticks;
	int64_t skew_ns;
	qr_node controller;
	bool is_in_round[NODES + 1];
	struct timeline *timeline;
	struct log logs[LOGS];
};

struct stored {
	char name[128];
	struct archive_buffer bytes;
	uint32_t versions;
	bool is_damaged;
};

/** A program that makes requests. */
struct archive_bucket {
	const struct timeline *timeline; /* whose round it runs; NULL: another command */
	uint64_t requests;
	uint64_t crash_at;     /* this request and the later ones have no effect; 0: none */
	uint32_t failure_odds; /* one request in so many fails; 0: none */
	bool may_yield;	       /* another node's round may run between two requests */
};

struct world {
	uint64_t seed;
	struct qr_prng prng;
	uint64_t now_ns;
	bool loses_objects;
	bool has_full_disks;
	bool is_calm;
	char failure[512]; /* the first */

	struct archive_buffer objects;	 /* of struct stored *, by name */
	struct archive_buffer histories; /* of struct history * */
	uint32_t cluster_count;
	struct cluster clusters[CLUSTERS_MAX];
	uint32_t timeline_count;
	struct timeline timelines[TIMELINES_MAX];
};

/** How often things have happened in all seeds, to show that the seeds reach them. */
struct tally {
	uint64_t rounds, offloads, restores, retirements, refusals, swept, links, losses, rewrites;
	uint64_t skips;
};

extern struct world world;
extern struct tally tally;
extern bool world_is_traced;
extern const struct seal_keyring world_ring;

static inline uint64_t below(uint64_t bound)
{
	return qr_prng_below(&world.prng, bound);
}

static inline bool one_in(uint64_t odds)
{
	return odds != 0 && below(odds) == 0;
}

/* ---- world.c ---- */

__attribute__((format(printf, 1, 2))) void world_fail(const char *format, ...);
__attribute__((format(printf, 1, 2))) void world_trace(const char *format, ...);
/** Begin with one cluster. */
void world_begin(uint64_t seed);
void world_end(void);
/** Let clients and the operator act, and run each node's round. */
void world_tick(void);
/** Stop all faults, and run rounds until the archive is true. The window hardly moves meanwhile. */
void world_settle(void);
/** Run a round of some node that is not in one. */
void world_interleave(void);
/** Returns what the round has found. */
struct archive_harm world_round(struct cluster *cluster, qr_node node);
void world_append(struct cluster *cluster, qr_group group, uint32_t count);
/** Add a cluster with the same logs, which it must not change, and run its first rounds. */
struct cluster *world_clone(const struct cluster *source);
/** Force that only if the timeline has really ended, but try --yes on any. */
void world_retire(struct timeline *timeline);

/* ---- bucket.c ---- */

/** The objects whose names begin with the prefix. */
struct stored **bucket_find(const char *prefix, size_t *ret_count);
void bucket_remove(struct stored **object);

/* ---- oracle.c ---- */

/** Where a restore begins and ends each log. */
struct restored {
	struct archive_row rows[LOGS]; /* `end` is empty for a log that does not exist */
};

/** Returns NULL if the timeline restores the time, or else why not. */
const char *oracle_restore(const struct timeline *timeline, uint64_t time_ns,
			   struct restored *ret_restored);
/** The advertised times. Returns false if there are none. */
bool oracle_times(const struct timeline *timeline, uint64_t *ret_oldest_ns,
		  uint64_t *ret_newest_ns);
/** Returns NULL if some advertised times restore, and all offloaded records read; else why not. */
const char *oracle_check(const struct timeline *timeline);
/** Fail unless the bucket has the entries that a leader is about to delete. */
void oracle_check_trim(const struct cluster *cluster, qr_group group, qr_index last,
		       qr_index read_back);
/** The group's row in the newest point; all zeros if there is none. */
struct archive_row oracle_row(const struct timeline *timeline, qr_group group);

#endif

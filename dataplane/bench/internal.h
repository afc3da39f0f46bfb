/*
 * The inside of a load; a file per concern:
 *
 *   load.c      memory, phases
 *   find.c      which groups the log has, and where each ends
 *   follow.c    consumers that read during the load
 *   readback.c  reading a group and holding it against the ledgers
 */
#ifndef DP_BENCH_INTERNAL_H
#define DP_BENCH_INTERNAL_H

#include "dataplane/bench/load.h"

#define DP_BENCH_TIMEOUT_NS 30000000000ull

/** One partition: who appends to it, and what must be in it. */
struct dp_bench_group {
	struct dp_bench_load *load;
	qr_group group;
	qr_nodes replicas;
	qr_node leader;

	bool tail_asked;
	bool tail_known;
	qr_offset tail;	 /* the newest answer */
	qr_offset start; /* where this run's records begin */

	struct dp_bench_lane *lanes;	 /* options.sessions of them */
	struct dp_bench_stream *streams; /* the same, as the verification sees them */
	struct dp_bench_verify verify;
	struct dp_fetcher *consumer;
	struct dp_fetcher *follower; /* with --follow, until the load is over */
};

struct dp_bench_load {
	struct dp_bench_load_config config;
	enum dp_bench_phase phase; /* written by the thread that turns (release) */
	bool begun; /* set by the main thread after the next two, cleared by the other (release) */
	bool is_over;
	struct dp_bench_round round;
	struct dp_bench_tally tally;
	qr_ns busy_ns; /* read by others (relaxed) */
	char problem[512];

	void *client_memory;
	struct dp_client *client;
	struct dp_access *access; /* NULL: none */
	bool is_sealed;
	void *memory; /* the arena's */
	struct qr_arena arena;

	uint32_t lane_count; /* of all loads */
	qr_ns due_ns;	     /* no lane has a record to append before this */
	uint32_t group_count;
	struct dp_bench_group *groups;
	struct dp_bench_lane *lanes; /* of those groups, in one array */
	struct dp_bench_lane *lanes_end;

	bool describing;
	bool described;
	uint32_t described_next; /* paging */
	uint32_t partitions;	 /* of the log, as far as seen */
	uint32_t replicas;
	enum wire_durability durability;

	bool status_asked; /* of the core that leads the first partition */
	bool status_known;
	uint32_t cores;
	struct dp_bench_stage stages[WIRE_STAGES];

	uint32_t reading;      /* group */
	uint64_t records_read; /* read by others (relaxed) */
};

/** Give up: the first reason stands. */
__attribute__((format(printf, 2, 3))) void dp_bench_load_fail(struct dp_bench_load *load,
							      const char *format, ...);

/* ---- find.c ---- */

/** Ask on. @return whether everything about the groups is known. */
bool dp_bench_find_groups(struct dp_bench_load *load);
/** Forget the ends that are known, so that they are asked for again. */
void dp_bench_forget_tails(struct dp_bench_load *load);
/** Ask on for the end of every group. @return whether all are known. */
bool dp_bench_find_tails(struct dp_bench_load *load);

/** Have the stages asked for again, unless nobody answered last time. */
void dp_bench_forget_stages(struct dp_bench_load *load);
/** Ask on for the stages of the core that leads the first partition. @return whether known. */
bool dp_bench_find_stages(struct dp_bench_load *load);

/* ---- follow.c ---- */

/** The settings that all followers share. */
struct dp_fetcher_config dp_bench_follow_config(const struct dp_bench_load *load);
/** With --follow: start a consumer at the end of each group. */
void dp_bench_follow_start(struct dp_bench_load *load);
/** Fail the load if a follower has ended. */
void dp_bench_follow_check(struct dp_bench_load *load);
void dp_bench_follow_stop(struct dp_bench_load *load);

/* ---- readback.c ---- */

/** What a reader of a group is made from. */
struct dp_fetcher_config dp_bench_readback_config(const struct dp_bench_load *load);
/** Read and compare on. @return whether all groups are through, or one has failed. */
bool dp_bench_readback_turn(struct dp_bench_load *load);

#endif

/*
 * The command line of the benchmark: what is to be measured, and where.
 */
#ifndef DP_BENCH_OPTIONS_H
#define DP_BENCH_OPTIONS_H

#include "consensus/base/configuration.h"
#include "consensus/wire/client.h"
#include "dataplane/client/quorate_dpdk.h"

#define DP_BENCH_LCORES_MAX 64

enum dp_bench_mode { DP_BENCH_CLOSED, DP_BENCH_OPEN };

/** What the log of an embedded run is when the load begins. */
enum dp_bench_log_state {
	DP_BENCH_NEW,	   /* empty: space is made ready while the load runs, as on any node */
	DP_BENCH_STEADY,   /* it has retention by size, and uses its segments again */
	DP_BENCH_PREPARED, /* empty, with all the space that the run needs written in advance */
	DP_BENCH_LOG_STATES
};

static inline const char *dp_bench_log_state_name(enum dp_bench_log_state state)
{
	static const char *const names[DP_BENCH_LOG_STATES] = {"new", "steady", "prepared"};

	return names[state];
}

static inline const char *dp_bench_engine_name(enum qr_engine engine)
{
	return engine == QR_ENGINE_PAXOS ? "paxos" : "raft";
}

struct dp_bench_options {
	/* where */
	bool embedded;
	bool secure;			    /* embedded: with a key, and everything sealed */
	const char *dir;		    /* embedded: data below it; NULL: a temporary one */
	const char *config;		    /* running cluster: its configuration file */
	const char *endpoints;		    /* running cluster: ADDRESS:PORT,... */
	const char *log;		    /* running cluster: its log */
	const char *cluster;		    /* with endpoints: the cluster's name */
	struct quorate_dpdk_options bypass; /* running cluster; no device: the kernel's UDP */

	/* what */
	enum dp_bench_mode mode;
	uint64_t inflight; /* closed loop: records in flight, over all producers */
	bool saturate;	   /* closed loop: step by step, up to `inflight` at most */
	double rate;	   /* open loop: records per second, over all producers */
	bool follow;	   /* a consumer follows each partition during the load */
	uint32_t record_bytes;
	double seconds;
	double warmup_seconds;
	enum wire_durability durability;
	enum dp_bench_log_state log_state;
	enum qr_engine engine;
	uint32_t commit_quorum; /* 0: a majority */
	bool names_rules;	/* one of these two was given */

	/* shape */
	uint32_t replicas; /* embedded: also the number of nodes */
	uint32_t groups;
	uint32_t cores;	   /* replication cores per node */
	uint32_t lcores;   /* threads; 0: by the number of CPUs */
	uint32_t sessions; /* producers per group */

	bool json;
};

/** Parse, check, and fill in what was left out. Exits with 2 and a message when something is wrong.
 */
void dp_bench_options_parse(struct dp_bench_options *options, int argc, char **argv);

#endif

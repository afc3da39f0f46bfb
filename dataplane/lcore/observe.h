/*
 * What a hosting process shows of itself to telemetry and to whoever waits for it. Reading never
 * disturbs the poll loops: counters are loaded, groups come from views at most some hundred
 * milliseconds old.
 *
 * Threads: any, after dp_process_create and before dp_process_destroy.
 */
#ifndef DP_LCORE_OBSERVE_H
#define DP_LCORE_OBSERVE_H

#include "dataplane/lcore/host.h"
#include "dataplane/lcore/seqlock.h"
#include "dataplane/port/port.h"

/** Of the loop around a core; the core's own are in dp_core_stats. */
struct dp_runner_counters {
	DP_COUNTERS(DP_STATS_NO_FIELD, DP_STATS_FIELD, DP_STATS_NO_FIELD)
};

/** A hosted replication core. */
struct dp_core_view {
	qr_node node;
	uint8_t core;
	uint32_t lcore; /* the thread that polls it */
	uint32_t group_count;
	uint32_t place_count; /* positions for dp_process_view_group, also vacant ones */
	bool recovered;
	bool is_slow;	     /* dp_core_is_slow */
	uint64_t conditions; /* a bit for each enum qr_error that a group has recently shown */
	uint32_t ready_segments;
	uint64_t dropped_segments; /* given up since the start: removed, or used again */
	struct dp_stats *stats;	   /* relaxed loads only */
	struct dp_runner_counters counters;
	const struct qr_histogram *device_writes; /* durable ones; relaxed loads only */
	const struct qr_histogram *device_reads;  /* of segments */
};

/** @param number  from 0. @return false beyond the last. */
QR_MUST_USE bool dp_process_view(struct dp_process *process, unsigned number,
				 struct dp_core_view *ret_view);
/** A group of that core as it was a moment ago. @return false: nothing is known, or there. */
QR_MUST_USE bool dp_process_view_group(const struct dp_process *process, unsigned number,
				       uint32_t place, struct dp_group_view *ret_view);
/** A group that the node knows, or NULL. Threads: the main thread, like dp_host_scrub_of. */
const struct dp_group_config *dp_host_group(const struct dp_host *host, qr_group group);
/** The latest pass of the scrub that was asked for. */
struct dp_scrub_request dp_host_scrub_of(const struct dp_host *host, bool *ret_runs);

struct dp_port_view {
	const char *name;
	bool is_up;
	struct dp_port_stats stats;
};

/** A port of a hosted node. @return false beyond the last. */
QR_MUST_USE bool dp_host_view_port(const struct dp_host *host, uint32_t number,
				   struct dp_port_view *ret_view);

/** Where clients reach a node on its own device; NULL: the link has none. */
const struct wire_endpoint *dp_process_card(const struct dp_process *process, qr_node node);

/** Where clients reach a node of the cluster; NULL beyond the last. Threads: the main thread. */
const struct wire_endpoint *dp_process_endpoint(const struct dp_process *process,
						uint32_t position);

/** True if a hosted core has a part of a transaction that waits for the resolver. */
bool dp_process_has_overdue(struct dp_process *process);
/** All groups of all hosted cores are recovered, or known to be damaged. */
bool dp_process_is_recovered(struct dp_process *process);
/**
 * Whether every core has taken a turn since the last call; idle ones do so many times a second.
 * Threads: the main thread.
 */
bool dp_process_is_turning(struct dp_process *process);
/** Links of a hosted node that are down by maintenance. */
qr_nodes dp_host_links(const struct dp_host *host);
/** The descriptor of a hosted node's read caches, which stays the node's. -1: they are private. */
int dp_host_cache_fd(const struct dp_host *host);
const char *dp_process_prefix(const struct dp_process *process);

/** Add to a counter that has one writer. Others read it with dp_load. */
static inline void dp_count(uint64_t *counter, uint64_t amount)
{
	__atomic_store_n(counter, *counter + amount, __ATOMIC_RELAXED);
}

/** Read a counter that a core writes. This orders nothing else. */
static inline uint64_t dp_load(const uint64_t *counter)
{
	return __atomic_load_n(counter, __ATOMIC_RELAXED);
}

#endif

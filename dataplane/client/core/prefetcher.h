/*
 * The library's side of prefetchers (internal/batches.h): what an owner without a pool calls, and
 * how a pool serves only the prefetchers to which something has happened.
 */
#ifndef DP_CLIENT_CORE_PREFETCHER_H
#define DP_CLIENT_CORE_PREFETCHER_H

#include "dataplane/client/internal/batches.h"

/** When a prefetcher without a pool fetches large records. */
enum dp_large_records { DP_LARGE_AHEAD, DP_LARGE_WHEN_NEXT, DP_LARGE_REFUSED };

/** The default is DP_LARGE_AHEAD. Fetches that have started continue. */
void dp_prefetcher_treat_large(struct dp_prefetcher *prefetcher, enum dp_large_records large);
/** Change `until_is_end` of the configuration, while all queues are stopped. */
void dp_prefetcher_treat_until(struct dp_prefetcher *prefetcher, bool until_is_end);
/** End the fetches that are over, and resume those that have room. */
void dp_prefetcher_collect(struct dp_prefetcher *prefetcher, qr_ns now_ns);
/** Start fetches for the queues that need one, in turn. */
void dp_prefetcher_start(struct dp_prefetcher *prefetcher, qr_ns now_ns);
/** When those two have work even if nothing arrives; UINT64_MAX: never. */
qr_ns dp_prefetcher_deadline(const struct dp_prefetcher *prefetcher);
/** End all fetches and waits. The next dp_prefetcher_start continues at the positions. */
void dp_prefetcher_cancel(struct dp_prefetcher *prefetcher);
/** What delays a fetch that is still trying, or QUORATE_OK. */
int dp_prefetcher_trouble(const struct dp_prefetcher *prefetcher);
/** An estimate of the memory in use. */
size_t dp_prefetcher_bytes(const struct dp_prefetcher *prefetcher);

/**
 * True if the queue is empty, and may get no batch until `is_next` names it.
 * @param ret_time_ns  in a merge, that batch is no older than this.
 */
bool dp_queue_is_deferred(const struct dp_queue *queue, uint64_t *ret_time_ns);
/** True if the next fetch needs room for a large record. */
bool dp_queue_expects_large(const struct dp_queue *queue);
/** True if the queue holds a large record, or its fetch has room for one. */
bool dp_queue_has_large(const struct dp_queue *queue);
/** Fetch only the append time of one record, for on_probe. The queue must be stopped. */
void dp_queue_probe(struct dp_queue *queue, qr_offset offset);
/** If `fetched` is below `start`, skip the deleted records, or fail with OUT_OF_RANGE. */
void dp_queue_skip_deleted(struct dp_queue *queue);

/* ---- between a pool and its prefetchers ---- */

/** A prefetcher's place in its pool. */
struct dp_pool_member {
	struct dp_prefetcher *prefetcher;
	TAILQ_ENTRY(dp_pool_member) due_link;
	TAILQ_ENTRY(dp_pool_member) line_link;
	qr_ns served_ns;
	bool is_due;
	bool is_in_line;
};

/** The bytes that one prefetcher may hold. 0: it must not read a backlog now. */
uint64_t dp_pool_allowance(const struct dp_prefetch_pool *pool, bool is_awaited);
void dp_pool_set_due(struct dp_prefetch_pool *pool, struct dp_pool_member *member, bool is_due);
void dp_pool_set_in_line(struct dp_prefetch_pool *pool, struct dp_pool_member *member,
			 bool is_in_line);
/** Offer a slot to a prefetcher. Returns false if none of its queues can use the slot. */
bool dp_prefetcher_grant(struct dp_prefetcher *prefetcher, qr_ns now_ns);

#endif

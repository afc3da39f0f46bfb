/*
 * A pool drives many prefetchers of one client, and shares memory and fetches fairly among them.
 * It serves only the prefetchers to which something has happened.
 */
#ifndef DP_CLIENT_CORE_PREFETCH_POOL_H
#define DP_CLIENT_CORE_PREFETCH_POOL_H

#include "dataplane/client/core/batches.h"

#include <sys/queue.h>

#define DP_POOL_BUCKETS 4096u

/** A prefetcher's place in its pool. */
struct dp_pool_member {
	struct dp_prefetcher *prefetcher;
	TAILQ_ENTRY(dp_pool_member) due_link;
	TAILQ_ENTRY(dp_pool_member) line_link;
	qr_ns served_ns;
	bool is_due;
	bool is_in_line;
};

struct dp_prefetch_pool {
	/* The owner may change these three at any time. */
	uint64_t budget_bytes;
	uint64_t unsent_bytes; /* have left the queues, but still take the owner's memory */
	struct dp_lender lender;

	/* The prefetchers keep these counts. */
	uint64_t held_bytes;
	uint64_t batch_bytes;  /* the size of the largest recent batch */
	uint32_t holder_count; /* prefetchers that hold batches */
	uint32_t fetch_count;
	uint32_t follow_count; /* fetches that stay at the end of their partitions */
	uint32_t slot_count;   /* fetches that have a slot */
	/*
	 * Fetches that gave up their slots, by group. Those that wait for the archive count apart.
	 */
	uint32_t stalled_counts[2][DP_POOL_BUCKETS];

	TAILQ_HEAD(, dp_pool_member) due;  /* prefetchers that have a deadline */
	TAILQ_HEAD(, dp_pool_member) line; /* prefetchers that wait for a slot */
	uint32_t line_count;
	qr_ns served_ns;
	qr_ns resumed_ns; /* when the program last polled after a long absence */
};

void dp_pool_init(struct dp_prefetch_pool *pool, uint64_t budget_bytes);
/** Call this after each turn of the client, and at the deadline. */
void dp_pool_serve(struct dp_prefetch_pool *pool, const struct quorate_client *client,
		   qr_ns now_ns);
qr_ns dp_pool_deadline(const struct dp_prefetch_pool *pool);

/** True if the owner should drop the batches of full prefetchers for which no reader waits. */
static inline bool dp_pool_is_full(const struct dp_prefetch_pool *pool)
{
	return pool->held_bytes >= pool->budget_bytes;
}

/**
 * The oldest batch of a pool's queue, with the lent bytes that dp_queue_peek lacks. Those are
 * copied to `room`. If `room` is NULL, they are valid until the next such call or client's turn.
 * Returns false if the node has revoked the loan. The queue is then empty, and fetches again.
 */
QR_MUST_USE bool dp_queue_read(struct dp_queue *queue, uint8_t *room,
			       struct dp_read_batch *ret_batch);

/* ---- between a pool and its prefetchers ---- */

/** The bytes that one prefetcher may hold. 0: it must not read a backlog now. */
uint64_t dp_pool_allowance(const struct dp_prefetch_pool *pool, bool is_awaited);
void dp_pool_set_due(struct dp_prefetch_pool *pool, struct dp_pool_member *member, bool is_due);
void dp_pool_set_in_line(struct dp_prefetch_pool *pool, struct dp_pool_member *member,
			 bool is_in_line);
/** Offer a slot to a prefetcher. Returns false if none of its queues can use the slot. */
bool dp_prefetcher_grant(struct dp_prefetcher *prefetcher, qr_ns now_ns);

#endif

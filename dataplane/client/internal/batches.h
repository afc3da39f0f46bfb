/*
 * Appending and fetching batches: the interface on which the public calls and the Kafka gateway
 * stand. It knows partitions by their groups, and nothing of names or of the records in a batch.
 *
 *   producer    one session that appends to one partition (protocol.h)
 *   fetcher     one pass over one partition, which lends each batch to a callback (protocol.h)
 *   prefetcher  fetchers that fill a queue for each of many partitions, within a budget of memory
 *
 * Use the client's thread. A callback may only read a queue or change a position.
 */
#ifndef DP_CLIENT_INTERNAL_BATCHES_H
#define DP_CLIENT_INTERNAL_BATCHES_H

#include "dataplane/client/internal/protocol.h"
#include "dataplane/client/quorate.h"

#include <sys/queue.h>

#define DP_LOG_PARTITIONS_MAX 1024u /* of one log, as the configuration of nodes has it */
#define DP_FRAMING_BYTES 1024u
#define DP_USUAL_BYTES ((1u << 20) + DP_FRAMING_BYTES) /* a record or batch above it is large */

struct dp_prefetcher;
struct dp_queue;

/** Where a partition is served. */
struct dp_location {
	qr_group group;
	qr_nodes replicas;
	qr_node node; /* to ask first; 0 any */
};

static inline struct dp_location dp_location_of(const struct quorate_partition *partition)
{
	return (struct dp_location){partition->group, partition->replicas, partition->leader};
}

/** A question for that partition, with the client's timeout. */
struct dp_question dp_question_for(const struct quorate_client *client, struct dp_location location,
				   dp_answer_fn on_answer, void *context);

/**
 * Create a producer with the client's timeout and congestion control.
 * Errors, without a reason: NO_MEMORY; CONFIG: the client has too many.
 */
int dp_producer_open(struct quorate_client *client, struct dp_location location,
		     struct dp_producer_config config, struct dp_producer **ret_producer);
/** Tell the node that the session ends. Nothing may be appended afterwards. */
void dp_producer_end_session(struct quorate_client *client, struct dp_producer *producer);
/** Free a producer without completing its pending batches. Accepts NULL. */
void dp_producer_close(struct quorate_client *client, struct dp_producer *producer,
		       bool ends_session);
/** Errors: as dp_producer_open. */
int dp_fetcher_open(struct quorate_client *client, struct dp_location location,
		    struct dp_fetcher_config config, struct dp_fetcher **ret_fetcher);
/** Accepts NULL. */
void dp_fetcher_close(struct dp_fetcher *fetcher);

/** What a queue fetches. The caller sets it while `until` is 0, and the prefetcher advances it. */
struct dp_fetch_position {
	struct dp_location location;
	qr_offset start; /* of the partition, as last heard */
	qr_offset end;
	qr_offset visible_end; /* a fetch gets this far without waiting for a transaction */
	qr_offset decided_end; /* with `undecided`: no record before it is undecided */
	qr_offset fetched;     /* the offset after the last batch or gap that has arrived */
	qr_offset until;       /* 0: the queue is stopped; UINT64_MAX: it follows the partition */
	qr_offset base_end;    /* no compacted base that has served the queue ends later */
	qr_offset first_dropped_end; /* one past the first offset that a base lacked; 0: none */
	uint64_t skipped;	     /* offsets that retention had deleted */
	uint64_t since_ns;	     /* older batches are left out */
	uint32_t lag_ms;	     /* as in dp_fetcher_config, for the node of `location` */
	int error;		     /* ends the fetches of this queue only; its batches remain */
	bool is_blocked;	     /* the latest fetch has met an undecided record */
	bool is_loose;		     /* nothing is read yet, and retention may move the start */
};

struct dp_prefetch_config {
	uint64_t buffer_bytes;
	uint32_t record_max_bytes;
	struct dp_prefetch_pool *pool; /* drives the prefetcher; NULL: the owner does */
	bool uncommitted;	       /* as in dp_fetcher_config */
	bool undecided;		       /* likewise */
	bool until_is_end;	       /* likewise */
	bool skips_deleted;
	bool by_time; /* the caller merges by append time, and so needs every queue's next time */

	/* The callbacks get the queue's context, and may be NULL if they are not needed. */
	void (*on_change)(void *context); /* a fetch has changed the queue or its position */
	void (*on_probe)(void *context, uint64_t time_ns); /* 0: the record was deleted */
	bool (*is_next)(void *context); /* the caller takes nothing before this deferred queue */
};

/** Returns NULL if memory is short. */
struct dp_prefetcher *dp_prefetcher_create(struct quorate_client *client,
					   const struct dp_prefetch_config *config);
/** Accepts NULL. */
void dp_prefetcher_destroy(struct dp_prefetcher *prefetcher);
/** Add one of at most DP_LOG_PARTITIONS_MAX queues. `position` must outlive the prefetcher. */
struct dp_queue *dp_prefetcher_add(struct dp_prefetcher *prefetcher,
				   struct dp_fetch_position *position, void *context);
/** Tell the pool whether a reader waits for batches. Repeat the call whenever the reader looks. */
void dp_prefetcher_await(struct dp_prefetcher *prefetcher, bool is_awaited);
/** Free the batches that have left their queues. Until then they are valid, and fill the buffer. */
void dp_prefetcher_release(struct dp_prefetcher *prefetcher);
/** True if the batches fill buffer_bytes, or what the pool allows. */
bool dp_prefetcher_is_full(const struct dp_prefetcher *prefetcher);

/** The oldest batch, or NULL. Gaps are not queued. */
const struct dp_read_batch *dp_queue_peek(const struct dp_queue *queue);
/** The first wanted offset of the oldest batch. An opaque batch may begin before it. */
qr_offset dp_queue_from(const struct dp_queue *queue);
void dp_queue_pop(struct dp_queue *queue);
/** Pop all batches, and set `until` to 0. */
void dp_queue_stop(struct dp_queue *queue);
/** Continue at the location's node, unless a fetch is catching up. The queue keeps its batches. */
void dp_queue_prefer(struct dp_queue *queue, struct dp_location location);
/** The size of the queued batches, with their descriptors. */
uint64_t dp_queue_bytes(const struct dp_queue *queue);
/** True if the queue holds its share of the buffer, and so has paused. */
bool dp_queue_is_full(const struct dp_queue *queue);

/* ---- a pool drives many prefetchers of one client, and shares memory and fetches ---- */

#define DP_POOL_BUCKETS 4096u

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

#endif

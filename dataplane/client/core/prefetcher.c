/*
 * The prefetcher. Owns its fetchers, and the one copy that it makes of each batch. Committed
 * records never change, so a fetch may end at any moment, and another one continues at `fetched`.
 *
 * With at most FETCHES_MAX partitions, each keeps its fetch, and a node holds the read at the
 * end of the log. With more, partitions take turns: a fetch ends after one share, or at the end of
 * a replica that hears a leader. The partition then waits at that replica, in the wait set.
 *
 * A fetch pauses when its queue holds one share, and drops what still comes beyond two. No fetch
 * starts while the blocks fill buffer_bytes, except for an empty queue that the caller waits for.
 *
 * A fetch has room for a record of an equal part of buffer_bytes. After a larger record, the queue
 * reserves its room in the buffer for one turn. A merge that cannot reserve learns only the time of
 * that record, and the record is fetched when it is next.
 *
 * In a pool, backlogs always take turns, each with one of the pool's slots. Up to FETCHES_MAX
 * partitions that have caught up keep their fetches, while the pool has few such fetches.
 * Batches that the pool's lender has lent stay in its cache until they are read. After a reader has
 * been too slow for that, its prefetcher copies the next CAUTION_BYTES as they arrive.
 */
#include "dataplane/client/core/prefetcher.h"
#include "consensus/base/assert.h"
#include "consensus/wire/loan.h"
#include "dataplane/client/core/client.h"
#include "dataplane/client/protocol/waitset.h"

#include <stdlib.h>

#define FLIGHT_BYTES (512u << 10) /* that all fetches together ask for at first */
#define BACKOFF_NS 500000u	  /* for each partition: without leaders, 2000 fetches a second */
#define FETCHES_MAX 32u		  /* at once: a core of a node serves 64 of all its clients */
#define FETCH_BYTES (256u << 10)  /* the estimated memory of one fetch */
#define SHARE_MIN_BYTES 4096u
#define SHARE_MAX_BYTES (16u << 20)
#define ROOM_MIN_BYTES (16u << 10) /* a datagram may bring that much, whatever the room */

/* in a pool */
#define TURN_BYTES (1u << 20) /* the least share, so that a turn takes whole entries */
#define ALLOWANCE_MIN_BYTES (32u << 10)
#define OWN_SLOTS 4u
#define SLOT_BYTES (256u << 10)	  /* that a fetch with a slot asks for at first */
#define STALLED_NS (100 * QR_MS)  /* without a batch: the fetch gives up its slot */
#define STALLED_MAX 4u		  /* such fetches of a partition: more would overload a slow node */
#define CAUTION_BYTES (64u << 20) /* a lost loan costs a refetch of up to two shares */
#define POOL_FOLLOWS_MAX 1024u
#define POOL_TURNS_MAX 48u /* beyond them, even a turn at a partition's end needs a slot */

struct block {
	struct block *next;
	qr_offset from;
	struct dp_read_batch batch;
	_Alignas(struct wire_loan) uint8_t body[]; /* or the loan */
};

struct dp_queue {
	struct dp_prefetcher *prefetcher;
	struct dp_fetch_position *at;
	void *context;
	struct block *first;
	struct block *last;
	uint64_t queued_bytes;
	struct fetch *fetch; /* NULL: none */
	bool is_waiting;     /* it is in the wait set */
	bool is_probing;     /* it needs the append time of the record at `probe` */
	bool was_refused;    /* its last fetch stalled on BUSY, as one of offloaded records does */
	uint32_t room_bytes; /* to reserve for its next records; 0: they fit any fetch */
	qr_offset probe;
	uint64_t probe_ns; /* in a merge, no record from `probe` on is older; 0: unknown */
	qr_ns silent_ns;   /* its node has left the wait unanswered for this long */
	qr_ns retry_ns;	   /* no replica heard a leader: no fetch before this time */
};

struct fetch {
	struct dp_queue *queue; /* NULL: not in use */
	struct dp_fetcher *fetcher;
	uint64_t taken_bytes;
	uint64_t probe_ns;
	uint32_t room_bytes;	 /* for one record */
	uint32_t reserved_bytes; /* that room, or 0 */
	bool is_probe;
	bool is_turn;	  /* it ends at the replica's end, although more is wanted */
	bool takes_turns; /* it ends after one share */
	bool has_slot;	  /* or had one until it stalled */
	bool has_stalled;
	qr_ns progress_ns;
	bool is_paused;
	bool is_large;	  /* in a pool, the fetch ends to free the pages of a large batch */
	bool has_dropped; /* a batch, and so must drop the rest */
};

struct dp_prefetcher {
	struct quorate_client *client;
	struct dp_prefetch_config config;
	struct dp_pool_member member;
	bool is_awaited;
	uint64_t caution_bytes; /* left to copy, before loans are kept again */
	qr_ns due_ns;
	struct fetch fetches[2 * FETCHES_MAX]; /* only a pool uses the second half */
	uint32_t fetch_count;
	uint32_t follow_count; /* of those, in a pool, the ones that take no turns */
	uint32_t slot_count;
	uint32_t slot_turn;	    /* the queue that gets the next slot */
	struct dp_waitset *waitset; /* with an entry for each queue; NULL until one waits */
	uint32_t turn;		    /* the queue that gets the next free fetch */
	uint32_t share_bytes;
	uint32_t room_bytes; /* for one record, in a fetch that reserves nothing */
	enum dp_large_records large;
	uint64_t reserved_bytes;
	uint64_t held_bytes;  /* of all blocks */
	struct block *popped; /* the caller still borrows these */
	uint32_t queue_count;
	struct dp_queue queues[];
};

static uint64_t cost_of(const struct block *block)
{
	return sizeof(block->batch) + block->batch.body.size_bytes;
}

static void notify(const struct dp_queue *queue)
{
	if (queue->prefetcher->config.on_change != NULL)
		queue->prefetcher->config.on_change(queue->context);
}

static void set_due(struct dp_prefetcher *prefetcher)
{
	prefetcher->due_ns = 0;
	if (prefetcher->config.pool != NULL)
		dp_pool_set_due(prefetcher->config.pool, &prefetcher->member, true);
}

static void set_held(struct dp_prefetcher *prefetcher, uint64_t held_bytes)
{
	struct dp_prefetch_pool *pool = prefetcher->config.pool;

	if (pool != NULL) {
		pool->held_bytes = pool->held_bytes + held_bytes - prefetcher->held_bytes;
		pool->holder_count =
			pool->holder_count + (held_bytes != 0) - (prefetcher->held_bytes != 0);
	}
	prefetcher->held_bytes = held_bytes;
}

static uint64_t allowance(const struct dp_prefetcher *prefetcher)
{
	const struct dp_prefetch_config *config = &prefetcher->config;

	if (config->pool == NULL)
		return config->buffer_bytes;
	return qr_earlier(config->buffer_bytes,
			  ALLOWANCE_MIN_BYTES +
				  dp_pool_allowance(config->pool, prefetcher->is_awaited));
}

static uint32_t fetches_max(const struct dp_prefetcher *prefetcher)
{
	return prefetcher->config.pool != NULL ? 2 * FETCHES_MAX : FETCHES_MAX;
}

static bool is_behind(const struct dp_queue *queue)
{
	return queue->at->fetched < queue->at->visible_end;
}

static bool merges(const struct dp_prefetcher *prefetcher)
{
	return prefetcher->config.by_time && prefetcher->queue_count > 1;
}

/** The room to reserve for a record. It grows in steps, because a fetcher tells no size. */
static uint32_t room_for(const struct dp_prefetcher *prefetcher, uint64_t size_bytes)
{
	if (size_bytes <= prefetcher->room_bytes)
		return 0;
	return (uint32_t)qr_earlier(prefetcher->config.record_max_bytes,
				    size_bytes <= DP_USUAL_BYTES ? DP_USUAL_BYTES : UINT32_MAX);
}

/** Only a fetch of known records reserves, because it ends without waiting for a writer. */
static uint32_t room_to_reserve(const struct dp_queue *queue)
{
	return queue->prefetcher->config.pool == NULL && is_behind(queue) ? queue->room_bytes : 0;
}

static uint64_t next_time_ns(const struct dp_queue *queue)
{
	return queue->probe == queue->at->fetched ? queue->probe_ns : 0;
}

static bool is_next(const struct dp_queue *queue)
{
	const struct dp_prefetch_config *config = &queue->prefetcher->config;

	return queue->first == NULL && config->is_next != NULL && config->is_next(queue->context);
}

/** True if the queue's next fetch is a turn. */
static bool takes_turns(const struct dp_queue *queue)
{
	const struct dp_prefetcher *prefetcher = queue->prefetcher;

	if (prefetcher->config.pool == NULL)
		return prefetcher->queue_count > FETCHES_MAX;
	return is_behind(queue) || prefetcher->follow_count == FETCHES_MAX ||
	       prefetcher->config.pool->follow_count == POOL_FOLLOWS_MAX;
}

static bool needs_slot(const struct dp_queue *queue)
{
	const struct dp_prefetch_pool *pool = queue->prefetcher->config.pool;

	return pool != NULL && takes_turns(queue) &&
	       (is_behind(queue) || pool->fetch_count - pool->follow_count >= POOL_TURNS_MAX);
}

static uint32_t *stalled_count(const struct dp_queue *queue)
{
	return &queue->prefetcher->config.pool
			->stalled_counts[queue->was_refused]
					[queue->at->location.group % DP_POOL_BUCKETS];
}

/** Add a fetch to the counts, with a `step` of 1, or take it out with -1. */
static void count_fetch(const struct fetch *fetch, int step)
{
	struct dp_prefetcher *prefetcher = fetch->queue->prefetcher;
	struct dp_prefetch_pool *pool = prefetcher->config.pool;

	prefetcher->fetch_count += (uint32_t)step;
	prefetcher->reserved_bytes += (uint64_t)((int64_t)step * fetch->reserved_bytes);
	if (pool == NULL)
		return;
	pool->fetch_count += (uint32_t)step;
	if (fetch->has_stalled) {
		*stalled_count(fetch->queue) += (uint32_t)step;
	} else if (fetch->has_slot) {
		prefetcher->slot_count += (uint32_t)step;
		pool->slot_count += (uint32_t)step;
	} else if (!fetch->takes_turns) {
		prefetcher->follow_count += (uint32_t)step;
		pool->follow_count += (uint32_t)step;
	}
}

/** How long a node may hold a read or a wait. That must not look like an absent program. */
static uint32_t hold_ms(const struct dp_prefetcher *prefetcher)
{
	uint64_t quarter_ms = prefetcher->client->timeout_ns / 4 / QR_MS;
	uint32_t usual_ms = dp_fetcher_config_default().wait_ms;

	return usual_ms > quarter_ms ? (uint32_t)quarter_ms + 1 : usual_ms;
}

static bool is_full(const struct fetch *fetch)
{
	const struct dp_prefetcher *prefetcher = fetch->queue->prefetcher;

	return fetch->is_large || dp_queue_is_full(fetch->queue) ||
	       (prefetcher->config.pool != NULL && dp_prefetcher_is_full(prefetcher)) ||
	       (fetch->takes_turns &&
		fetch->taken_bytes >= qr_earlier(prefetcher->share_bytes, allowance(prefetcher)));
}

static void set_paused(struct fetch *fetch, bool is_paused)
{
	if (fetch->is_paused != is_paused)
		dp_fetcher_pause(fetch->fetcher, is_paused);
	fetch->is_paused = is_paused;
}

/* ---- batches ---- */

static void on_probe(void *context, const struct dp_read_batch *batch)
{
	struct fetch *fetch = context;

	fetch->probe_ns = batch->time_ns;
}

static int keep(struct fetch *fetch, const struct dp_read_batch *batch, uint32_t count)
{
	struct dp_queue *queue = fetch->queue;
	size_t size_bytes = batch->loan != NULL ? sizeof(*batch->loan) : batch->body.size_bytes;
	struct block *block = malloc(sizeof(*block) + size_bytes);

	if (block == NULL)
		return QUORATE_NO_MEMORY;
	*block = (struct block){.from = queue->at->fetched, .batch = *batch};
	block->batch.count = count;
	block->batch.body.data = batch->loan != NULL ? NULL : block->body;
	if (batch->loan != NULL) {
		block->batch.loan = memcpy(block->body, batch->loan, size_bytes);
	} else if (size_bytes != 0) {
		memcpy(block->body, batch->body.data, size_bytes);
	}
	*(queue->first == NULL ? &queue->first : &queue->last->next) = block;
	queue->last = block;
	queue->queued_bytes += cost_of(block);
	set_held(queue->prefetcher, queue->prefetcher->held_bytes + cost_of(block));
	fetch->taken_bytes += cost_of(block);
	return QUORATE_OK;
}

/** The queue outlives its fetchers, so it remembers how far a base has moved the end. */
static void follow_base(const struct fetch *fetch)
{
	struct dp_queue *queue = fetch->queue;
	qr_offset end = dp_fetcher_base_end(fetch->fetcher);

	queue->at->base_end = qr_later(queue->at->base_end, end);
	queue->at->end = qr_later(queue->at->end, end);
	if (queue->at->until < end && queue->prefetcher->config.until_is_end)
		queue->at->until = end;
}

/** A merge with a full buffer keeps only the time of a batch that needs a reservation. */
static void size_up(struct fetch *fetch, const struct dp_read_batch *batch)
{
	struct dp_queue *queue = fetch->queue;
	const struct dp_prefetcher *prefetcher = queue->prefetcher;

	queue->room_bytes = room_for(prefetcher, batch->body.size_bytes);
	if (queue->room_bytes == 0 || !merges(prefetcher) || !dp_prefetcher_is_full(prefetcher) ||
	    batch->time_ns <= next_time_ns(queue))
		return;
	queue->probe = queue->at->fetched;
	queue->probe_ns = batch->time_ns;
	fetch->has_dropped = true;
	notify(queue);
}

static void on_batch(void *context, const struct dp_read_batch *batch)
{
	struct fetch *fetch = context;
	struct dp_queue *queue = fetch->queue;
	const struct dp_prefetcher *prefetcher = queue->prefetcher;
	struct dp_prefetch_pool *pool = prefetcher->config.pool;
	bool needs_time = queue->at->since_ns != 0 || merges(prefetcher);
	uint32_t count = batch->count;

	fetch->has_dropped |= queue->at->error != QUORATE_OK ||
			      queue->at->fetched >= queue->at->until ||
			      queue->queued_bytes >= 2 * (uint64_t)prefetcher->share_bytes;
	if (pool != NULL) {
		fetch->has_dropped |= dp_pool_is_full(pool) && dp_prefetcher_is_full(prefetcher);
		fetch->progress_ns = pool->served_ns;
		fetch->is_large |= !fetch->takes_turns && batch->body.size_bytes > FETCH_BYTES;
		pool->batch_bytes -= pool->batch_bytes / 64;
		if (pool->batch_bytes < batch->body.size_bytes)
			pool->batch_bytes = qr_earlier(batch->body.size_bytes, DP_USUAL_BYTES);
	} else if (!fetch->has_dropped && batch->kind != WIRE_CHUNK_GAP) {
		size_up(fetch, batch);
	}
	if (fetch->has_dropped)
		return;
	follow_base(fetch);
	if (batch->kind == WIRE_CHUNK_GAP && batch->offset < queue->at->base_end &&
	    queue->at->first_dropped_end == 0)
		queue->at->first_dropped_end = batch->offset + 1;
	if (batch->kind != WIRE_CHUNK_OPAQUE && count > queue->at->until - batch->offset)
		count = (uint32_t)(queue->at->until - batch->offset);
	if (needs_time && batch->time_ns == 0) {
		queue->at->error = QUORATE_UNSUPPORTED;
	} else if (batch->time_ns >= queue->at->since_ns && batch->kind != WIRE_CHUNK_GAP) {
		queue->at->error = keep(fetch, batch, count);
	}
	if (queue->at->error == QUORATE_OK)
		queue->at->fetched = batch->offset + count;
	queue->at->end = qr_later(queue->at->end, queue->at->fetched);
	queue->at->visible_end = qr_later(queue->at->visible_end, queue->at->fetched);
	queue->at->is_loose = false;
	set_paused(fetch, is_full(fetch) || (fetch->is_paused && fetch->has_slot));
	notify(queue);
}

static void on_activity(void *context)
{
	const struct fetch *fetch = context;

	set_due(fetch->queue->prefetcher);
}

/* ---- waiting ---- */

static void on_release(void *context, uint32_t index, qr_ns silent_ns)
{
	struct dp_prefetcher *prefetcher = context;

	prefetcher->queues[index].is_waiting = false;
	prefetcher->queues[index].silent_ns = silent_ns;
	set_due(prefetcher);
}

static struct dp_waitset *create_waitset(struct dp_prefetcher *prefetcher)
{
	struct dp_client *client = prefetcher->client->machine;
	const struct dp_waitset_config config = {
		.count = prefetcher->queue_count,
		.renew_ms = hold_ms(prefetcher),
		.uncommitted = prefetcher->config.uncommitted || prefetcher->config.undecided,
		.on_release = on_release,
		.context = prefetcher,
	};
	struct qr_arena arena = {0};

	(void)dp_waitset_create(&arena, client, &config);
	arena = quorate_arena(&arena);
	return arena.base != NULL ? dp_waitset_create(&arena, client, &config) : NULL;
}

/** Errors: NO_MEMORY. */
static int wait_for_records(struct dp_queue *queue)
{
	struct dp_prefetcher *prefetcher = queue->prefetcher;

	QR_ASSERT(!queue->is_waiting);
	if (prefetcher->waitset == NULL)
		prefetcher->waitset = create_waitset(prefetcher);
	if (prefetcher->waitset == NULL)
		return QUORATE_NO_MEMORY;
	dp_waitset_add(prefetcher->waitset, (uint32_t)(queue - prefetcher->queues),
		       queue->at->location.group, queue->at->location.node, queue->at->fetched);
	queue->is_waiting = true;
	return QUORATE_OK;
}

/* ---- starting ---- */

static struct dp_fetcher_config configure(struct fetch *fetch)
{
	const struct dp_queue *queue = fetch->queue;
	const struct dp_prefetcher *prefetcher = queue->prefetcher;
	struct dp_fetcher_config config = dp_fetcher_config_default();
	uint32_t first_bytes =
		FLIGHT_BYTES / (uint32_t)qr_earlier(prefetcher->queue_count, FETCHES_MAX);

	config.attributes = true;
	/* A probe delivers only a time, so it need not wait for a transaction. */
	config.uncommitted = prefetcher->config.uncommitted || fetch->is_probe;
	config.undecided = prefetcher->config.undecided;
	config.record_max_bytes = fetch->room_bytes;
	config.known_end = queue->at->end;
	config.timeout_ns = prefetcher->client->timeout_ns;
	if (queue->silent_ns < config.timeout_ns)
		config.timeout_ns -= queue->silent_ns;
	config.wait_ms = hold_ms(prefetcher);
	config.lag_ms = queue->at->lag_ms;
	config.context = fetch;
	if (fetch->is_probe) {
		config.from = queue->is_probing ? queue->probe : queue->at->fetched;
		config.until = config.from + 1;
		config.read_bytes = 1;
		config.record_max_bytes = 0; /* The first piece has the time. */
		config.on_batch = on_probe;
		return config;
	}
	config.from = queue->at->fetched;
	config.until = queue->at->until;
	if (fetch->reserved_bytes != 0) {
		config.until = qr_earlier(config.until, queue->at->visible_end);
	} else if (fetch->takes_turns && config.until > queue->at->end) {
		fetch->is_turn = true;
		config.until = UINT64_MAX;
	}
	config.until_is_end = prefetcher->config.until_is_end;
	config.follow = !fetch->is_turn && config.until == UINT64_MAX;
	config.needs_leader = fetch->is_turn;
	if (config.first_bytes > first_bytes)
		config.first_bytes = first_bytes;
	if (fetch->has_slot)
		config.first_bytes = SLOT_BYTES;
	config.read_bytes = prefetcher->share_bytes;
	if (prefetcher->config.pool != NULL) {
		config.read_bytes =
			(uint32_t)qr_earlier(config.read_bytes / 2, allowance(prefetcher));
		config.on_activity = on_activity;
		config.aligns_waits = true;
		config.lender = &prefetcher->config.pool->lender;
		config.takes_loans = prefetcher->caution_bytes == 0;
	}
	config.reorder_bytes = prefetcher->share_bytes +
			       (uint32_t)qr_earlier(config.record_max_bytes, SHARE_MAX_BYTES / 4);
	config.on_batch = on_batch;
	return config;
}

/** Errors: NO_MEMORY; CONFIG: the client has too many fetchers. */
static int start(struct dp_queue *queue, bool is_probe, qr_ns now_ns)
{
	struct dp_prefetcher *prefetcher = queue->prefetcher;
	struct fetch *fetch = prefetcher->fetches;
	uint32_t reserved_bytes = is_probe ? 0 : room_to_reserve(queue);
	int error;

	QR_ASSERT(prefetcher->fetch_count < fetches_max(prefetcher));
	while (fetch->queue != NULL)
		fetch++;
	*fetch = (struct fetch){.queue = queue,
				.room_bytes =
					(uint32_t)qr_later(prefetcher->room_bytes, reserved_bytes),
				.reserved_bytes = reserved_bytes,
				.is_probe = is_probe,
				.takes_turns = takes_turns(queue) || reserved_bytes != 0,
				.has_slot = needs_slot(queue),
				.progress_ns = now_ns};
	if (fetch->has_slot) /* the slots bound the memory for large records that are arriving */
		fetch->room_bytes = prefetcher->config.record_max_bytes;
	error = dp_fetcher_open(prefetcher->client, queue->at->location, configure(fetch),
				&fetch->fetcher);
	if (error != QUORATE_OK) {
		fetch->queue = NULL;
		return error;
	}
	queue->fetch = fetch;
	queue->silent_ns = 0;
	queue->was_refused = false;
	count_fetch(fetch, 1);
	return QUORATE_OK;
}

static bool wants_fetch(const struct dp_queue *queue)
{
	const struct dp_prefetcher *prefetcher = queue->prefetcher;

	if (queue->is_waiting || queue->fetch != NULL || queue->at->error != QUORATE_OK)
		return false;
	if (queue->is_probing)
		return true;
	if (queue->at->fetched >= queue->at->until ||
	    queue->queued_bytes > prefetcher->share_bytes / 2)
		return false;
	if (needs_slot(queue) &&
	    (prefetcher->slot_count == OWN_SLOTS ||
	     prefetcher->held_bytes + (uint64_t)prefetcher->slot_count * SLOT_BYTES >=
		     allowance(prefetcher) ||
	     (is_behind(queue) &&
	      dp_pool_allowance(prefetcher->config.pool, prefetcher->is_awaited) == 0)))
		return false;
	return !dp_prefetcher_is_full(prefetcher) ||
	       (prefetcher->config.by_time && queue->first == NULL) || is_next(queue);
}

/** One reservation may exceed the buffer, so that any record can be read. */
static bool may_reserve(const struct dp_queue *queue)
{
	const struct dp_prefetcher *prefetcher = queue->prefetcher;
	bool has_room = prefetcher->held_bytes + prefetcher->reserved_bytes <
			prefetcher->config.buffer_bytes;
	bool is_large = dp_queue_expects_large(queue);

	if (is_large && prefetcher->large == DP_LARGE_REFUSED)
		return false;
	if (is_next(queue))
		return has_room || prefetcher->reserved_bytes == 0;
	return has_room &&
	       !(is_large && (merges(prefetcher) || prefetcher->large == DP_LARGE_WHEN_NEXT));
}

void dp_prefetcher_start(struct dp_prefetcher *prefetcher, qr_ns now_ns)
{
	uint32_t first = prefetcher->turn;
	bool keeps_turn = false; /* for the first queue that waits for its reservation */

	prefetcher->due_ns = UINT64_MAX;
	for (uint32_t i = 0;
	     i < prefetcher->queue_count && prefetcher->fetch_count < fetches_max(prefetcher);
	     i++) {
		uint32_t index = (first + i) % prefetcher->queue_count;
		struct dp_queue *queue = &prefetcher->queues[index];
		bool must_wait;

		if (!wants_fetch(queue))
			continue;
		if (queue->retry_ns > now_ns) {
			prefetcher->due_ns = qr_earlier(prefetcher->due_ns, queue->retry_ns);
			continue;
		}
		if (needs_slot(queue)) {
			dp_pool_set_in_line(prefetcher->config.pool, &prefetcher->member, true);
			continue;
		}
		must_wait = room_to_reserve(queue) != 0 && !may_reserve(queue);
		if (!must_wait ||
		    (merges(prefetcher) && queue->first == NULL && next_time_ns(queue) == 0))
			queue->at->error = start(queue, must_wait || queue->is_probing, now_ns);
		notify(queue);
		if (!keeps_turn)
			prefetcher->turn = must_wait ? index : index + 1;
		keeps_turn |= must_wait && !merges(prefetcher);
	}
}

bool dp_prefetcher_grant(struct dp_prefetcher *prefetcher, qr_ns now_ns)
{
	for (uint32_t i = 0;
	     i < prefetcher->queue_count && prefetcher->fetch_count < fetches_max(prefetcher);
	     i++) {
		uint32_t index = (prefetcher->slot_turn + i) % prefetcher->queue_count;
		struct dp_queue *queue = &prefetcher->queues[index];

		if (!wants_fetch(queue) || queue->retry_ns > now_ns)
			continue;
		if (*stalled_count(queue) < STALLED_MAX) {
			queue->at->error = start(queue, queue->is_probing, now_ns);
			notify(queue);
			prefetcher->slot_turn = index + 1;
			return true;
		}
		queue->retry_ns = now_ns + STALLED_NS;
		set_due(prefetcher);
	}
	return false;
}

int dp_prefetcher_trouble(const struct dp_prefetcher *prefetcher)
{
	for (uint32_t i = 0; i < fetches_max(prefetcher); i++) {
		const struct fetch *fetch = &prefetcher->fetches[i];

		if (fetch->queue != NULL && !fetch->is_paused &&
		    dp_fetcher_trouble(fetch->fetcher) != QR_OK)
			return (int)dp_fetcher_trouble(fetch->fetcher);
	}
	return QUORATE_OK;
}

/* ---- ending ---- */

static void end(struct fetch *fetch)
{
	struct dp_queue *queue = fetch->queue;

	QR_ASSERT(queue->fetch == fetch);
	dp_fetcher_close(fetch->fetcher);
	queue->fetch = NULL;
	count_fetch(fetch, -1);
	fetch->queue = NULL;
}

void dp_prefetcher_cancel(struct dp_prefetcher *prefetcher)
{
	for (uint32_t i = 0; i < fetches_max(prefetcher); i++) {
		if (prefetcher->fetches[i].queue != NULL)
			end(&prefetcher->fetches[i]);
	}
	QR_ASSERT(prefetcher->fetch_count == 0);
	QR_ASSERT(prefetcher->slot_count == 0);
	QR_ASSERT(prefetcher->reserved_bytes == 0);
	prefetcher->due_ns = UINT64_MAX;
	if (prefetcher->waitset == NULL)
		return;
	dp_waitset_remove(prefetcher->waitset);
	free(prefetcher->waitset); /* the arena's memory begins with it */
	prefetcher->waitset = NULL;
	for (uint32_t i = 0; i < prefetcher->queue_count; i++) {
		prefetcher->queues[i].is_waiting = false;
		prefetcher->queues[i].silent_ns = 0;
	}
}

/** The fetcher is done: take its verdict. */
static void conclude(struct fetch *fetch, qr_ns now_ns)
{
	struct dp_queue *queue = fetch->queue;
	const struct dp_prefetcher *prefetcher = queue->prefetcher;
	enum qr_error error = dp_fetcher_error(fetch->fetcher);
	bool is_deleted = error == QR_OUT_OF_RANGE && dp_fetcher_start(fetch->fetcher) != 0;

	if (is_deleted)
		queue->at->start = dp_fetcher_start(fetch->fetcher);
	if (error == QR_TOO_LARGE && fetch->room_bytes < prefetcher->config.record_max_bytes) {
		queue->room_bytes = room_for(prefetcher, (uint64_t)fetch->room_bytes + 1);
	} else if (queue->is_probing) {
		if (is_deleted || (error == QR_OK && fetch->probe_ns != 0)) {
			queue->is_probing = false;
			prefetcher->config.on_probe(queue->context, fetch->probe_ns);
		} else {
			queue->at->error = error == QR_OK ? QUORATE_UNSUPPORTED : (int)error;
		}
	} else if (is_deleted) {
		dp_queue_skip_deleted(queue);
	} else if (error == QR_OK && fetch->is_probe) {
		queue->probe = queue->at->fetched;
		queue->probe_ns = fetch->probe_ns;
		queue->at->error = fetch->probe_ns != 0 ? QUORATE_OK : QUORATE_UNSUPPORTED;
	} else if (error == QR_OK && fetch->is_turn && takes_turns(queue) &&
		   queue->at->fetched < queue->at->until) {
		queue->at->error = wait_for_records(queue);
	} else if (error == QR_AGAIN) {
		queue->retry_ns = now_ns + (qr_ns)prefetcher->queue_count * BACKOFF_NS;
	} else {
		queue->at->error = (int)error;
	}
	notify(queue);
}

static void note_ends(struct dp_fetch_position *at, const struct dp_fetcher *fetcher)
{
	at->end = qr_later(at->end, dp_fetcher_committed(fetcher));
	at->visible_end = qr_later(at->visible_end, dp_fetcher_committed(fetcher));
	at->decided_end = qr_later(at->decided_end, dp_fetcher_decided_end(fetcher));
	at->is_blocked = dp_fetcher_trouble(fetcher) == QR_LOCKED;
}

/** In a pool, a paused fetch takes the rest of its answer, which the node has read, and ends. */
static void collect_pooled(struct fetch *fetch, bool is_lost, qr_ns now_ns)
{
	if (is_lost || dp_fetcher_is_idle(fetch->fetcher)) {
		notify(fetch->queue);
		end(fetch);
	} else if (fetch->has_slot && now_ns >= fetch->progress_ns + STALLED_NS &&
		   dp_fetcher_trouble(fetch->fetcher) != QR_OK) {
		count_fetch(fetch, -1);
		fetch->has_stalled = true;
		fetch->queue->was_refused = dp_fetcher_trouble(fetch->fetcher) == QR_BUSY;
		count_fetch(fetch, 1);
	}
}

void dp_prefetcher_collect(struct dp_prefetcher *prefetcher, qr_ns now_ns)
{
	for (uint32_t i = 0; i < fetches_max(prefetcher); i++) {
		struct fetch *fetch = &prefetcher->fetches[i];
		struct dp_queue *queue = fetch->queue;
		bool is_lost;

		if (queue == NULL)
			continue;
		if (!fetch->is_probe)
			note_ends(queue->at, fetch->fetcher);
		dp_fetcher_route(fetch->fetcher, &queue->at->location.replicas,
				 &queue->at->location.node);
		is_lost = fetch->has_dropped || queue->at->error != QUORATE_OK;
		if (!is_lost && dp_fetcher_is_done(fetch->fetcher)) {
			conclude(fetch, now_ns);
			end(fetch);
		} else if (prefetcher->config.pool != NULL) {
			collect_pooled(fetch, is_lost, now_ns);
		} else if (is_lost || (fetch->takes_turns && dp_fetcher_is_idle(fetch->fetcher))) {
			end(fetch); /* the rest of the turn's last answer has arrived */
		} else {
			set_paused(fetch, is_full(fetch));
		}
	}
}

/* ---- queues ---- */

const struct dp_read_batch *dp_queue_peek(const struct dp_queue *queue)
{
	return queue->first != NULL ? &queue->first->batch : NULL;
}

qr_offset dp_queue_from(const struct dp_queue *queue)
{
	return qr_later(queue->first->from, queue->first->batch.offset);
}

bool dp_queue_expects_large(const struct dp_queue *queue)
{
	return room_to_reserve(queue) > DP_USUAL_BYTES;
}

bool dp_queue_has_large(const struct dp_queue *queue)
{
	for (const struct block *block = queue->first; block != NULL; block = block->next) {
		if (block->batch.body.size_bytes > DP_USUAL_BYTES)
			return true;
	}
	return queue->fetch != NULL && queue->fetch->room_bytes > DP_USUAL_BYTES;
}

bool dp_queue_is_deferred(const struct dp_queue *queue, uint64_t *ret_time_ns)
{
	const struct dp_prefetcher *prefetcher = queue->prefetcher;

	*ret_time_ns = next_time_ns(queue);
	if (queue->first != NULL || queue->at->fetched >= queue->at->until)
		return false;
	if (merges(prefetcher))
		return *ret_time_ns != 0;
	return prefetcher->large != DP_LARGE_AHEAD && dp_queue_expects_large(queue);
}

void dp_queue_pop(struct dp_queue *queue)
{
	struct block *block = queue->first;

	queue->first = block->next;
	queue->queued_bytes -= cost_of(block);
	QR_ASSERT((queue->first == NULL) == (queue->queued_bytes == 0));
	block->next = queue->prefetcher->popped;
	queue->prefetcher->popped = block;
	if (queue->fetch == NULL || queue->fetch->is_paused)
		set_due(queue->prefetcher);
}

static void stop_reading(struct dp_queue *queue)
{
	if (queue->fetch != NULL)
		end(queue->fetch);
	if (queue->is_waiting) {
		dp_waitset_cancel(queue->prefetcher->waitset,
				  (uint32_t)(queue - queue->prefetcher->queues));
	}
	queue->is_waiting = false;
	queue->silent_ns = 0;
	set_due(queue->prefetcher);
}

void dp_queue_stop(struct dp_queue *queue)
{
	stop_reading(queue);
	while (queue->first != NULL)
		dp_queue_pop(queue);
	queue->at->until = 0;
}

bool dp_queue_read(struct dp_queue *queue, uint8_t *room, struct dp_read_batch *ret_batch)
{
	struct dp_prefetcher *prefetcher = queue->prefetcher;
	const struct dp_lender *lender = &prefetcher->config.pool->lender;
	uint8_t *copy = room != NULL ? room : lender->copy;
	const struct dp_read_batch *batch = &queue->first->batch;
	qr_offset until = queue->at->until;

	QR_ASSERT(batch->loan == NULL || batch->loan->size_bytes == batch->body.size_bytes);
	if (batch->loan == NULL || wire_loan_copy(lender->memory, batch->loan, copy)) {
		*ret_batch = *batch;
		if (batch->loan != NULL)
			ret_batch->body.data = copy;
		prefetcher->caution_bytes -=
			qr_earlier(batch->body.size_bytes, prefetcher->caution_bytes);
		return true;
	}
	prefetcher->caution_bytes = CAUTION_BYTES;
	queue->at->fetched = queue->first->from;
	queue->at->error = QUORATE_OK; /* An error would be about a later offset. */
	dp_queue_stop(queue);
	dp_prefetcher_release(prefetcher);
	queue->at->until = until;
	return false;
}

void dp_queue_prefer(struct dp_queue *queue, struct dp_location location)
{
	/* A fetch of known records may have left that replica because of damage. */
	if (location.node == 0 || location.node == queue->at->location.node ||
	    !qr_nodes_has(location.replicas, location.node) ||
	    (queue->fetch != NULL && is_behind(queue)))
		return;
	stop_reading(queue);
	queue->at->location = location;
}

void dp_queue_probe(struct dp_queue *queue, qr_offset offset)
{
	QR_ASSERT(queue->at->until == 0);
	QR_ASSERT(!queue->is_probing || queue->probe == offset);
	queue->is_probing = true;
	queue->probe = offset;
	queue->probe_ns = queue->room_bytes = 0; /* these described an earlier position */
}

void dp_queue_skip_deleted(struct dp_queue *queue)
{
	struct dp_fetch_position *at = queue->at;
	qr_offset kept = at->start < at->until ? at->start : at->until;

	if (at->fetched >= kept)
		return;
	if (at->is_loose || queue->prefetcher->config.skips_deleted) {
		at->skipped += kept - at->fetched;
		at->fetched = kept;
	} else {
		at->error = QUORATE_OUT_OF_RANGE;
	}
}

uint64_t dp_queue_bytes(const struct dp_queue *queue)
{
	return queue->queued_bytes;
}

bool dp_queue_is_full(const struct dp_queue *queue)
{
	return queue->queued_bytes >= queue->prefetcher->share_bytes;
}

/* ---- the prefetcher ---- */

struct dp_prefetcher *dp_prefetcher_create(struct quorate_client *client,
					   const struct dp_prefetch_config *config)
{
	struct dp_prefetcher *prefetcher =
		malloc(sizeof(*prefetcher) + DP_LOG_PARTITIONS_MAX * sizeof(struct dp_queue));

	if (prefetcher != NULL) {
		*prefetcher = (struct dp_prefetcher){
			.client = client, .config = *config, .member.prefetcher = prefetcher};
	}
	return prefetcher;
}

void dp_prefetcher_destroy(struct dp_prefetcher *prefetcher)
{
	if (prefetcher == NULL)
		return;
	dp_prefetcher_cancel(prefetcher);
	for (uint32_t i = 0; i < prefetcher->queue_count; i++)
		dp_queue_stop(&prefetcher->queues[i]);
	dp_prefetcher_release(prefetcher);
	QR_ASSERT(prefetcher->held_bytes == 0);
	if (prefetcher->config.pool != NULL) {
		dp_pool_set_due(prefetcher->config.pool, &prefetcher->member, false);
		dp_pool_set_in_line(prefetcher->config.pool, &prefetcher->member, false);
	}
	free(prefetcher);
}

struct dp_queue *dp_prefetcher_add(struct dp_prefetcher *prefetcher,
				   struct dp_fetch_position *position, void *context)
{
	const struct dp_prefetch_config *config = &prefetcher->config;
	struct dp_queue *queue = &prefetcher->queues[prefetcher->queue_count];
	uint64_t room_bytes = DP_USUAL_BYTES;

	QR_ASSERT(prefetcher->queue_count < DP_LOG_PARTITIONS_MAX);
	dp_prefetcher_cancel(prefetcher); /* the number of queues sizes fetches and the wait set */
	*queue = (struct dp_queue){.prefetcher = prefetcher, .at = position, .context = context};
	prefetcher->queue_count++;
	set_due(prefetcher);
	prefetcher->share_bytes = SHARE_MAX_BYTES; /* a queue holds up to twice its share */
	while (prefetcher->share_bytes >
		       (prefetcher->config.pool != NULL ? TURN_BYTES : SHARE_MIN_BYTES) &&
	       (uint64_t)prefetcher->share_bytes * prefetcher->queue_count >
		       prefetcher->config.buffer_bytes / 2)
		prefetcher->share_bytes /= 2;
	if (config->pool == NULL) { /* a merge holds a record of every queue */
		uint64_t parts = qr_earlier(prefetcher->queue_count,
					    config->by_time ? UINT32_MAX : FETCHES_MAX);

		room_bytes =
			qr_later(config->buffer_bytes / parts, ROOM_MIN_BYTES) + DP_FRAMING_BYTES;
	}
	prefetcher->room_bytes = (uint32_t)qr_earlier(qr_earlier(room_bytes, DP_USUAL_BYTES),
						      config->record_max_bytes);
	return queue;
}

void dp_prefetcher_treat_until(struct dp_prefetcher *prefetcher, bool until_is_end)
{
	prefetcher->config.until_is_end = until_is_end;
}

void dp_prefetcher_treat_large(struct dp_prefetcher *prefetcher, enum dp_large_records large)
{
	prefetcher->large = large;
	set_due(prefetcher);
}

void dp_prefetcher_release(struct dp_prefetcher *prefetcher)
{
	while (prefetcher->popped != NULL) {
		struct block *block = prefetcher->popped;

		QR_ASSERT(prefetcher->held_bytes >= cost_of(block));
		prefetcher->popped = block->next;
		set_held(prefetcher, prefetcher->held_bytes - cost_of(block));
		free(block);
	}
}

bool dp_prefetcher_is_full(const struct dp_prefetcher *prefetcher)
{
	return prefetcher->held_bytes >= allowance(prefetcher);
}

size_t dp_prefetcher_bytes(const struct dp_prefetcher *prefetcher)
{
	return prefetcher->held_bytes + (size_t)prefetcher->fetch_count * FETCH_BYTES;
}

qr_ns dp_prefetcher_deadline(const struct dp_prefetcher *prefetcher)
{
	return prefetcher->due_ns;
}

void dp_prefetcher_await(struct dp_prefetcher *prefetcher, bool is_awaited)
{
	prefetcher->is_awaited = is_awaited;
	/* The allowance changes without notice, so a queue that had no room may have some now. */
	for (uint32_t i = 0; i < prefetcher->queue_count && prefetcher->due_ns != 0; i++) {
		if (wants_fetch(&prefetcher->queues[i]))
			set_due(prefetcher);
	}
}

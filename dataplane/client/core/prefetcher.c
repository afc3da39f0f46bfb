/*
 * The prefetcher. Owns its fetchers, and the one copy that it makes of each batch. Committed
 * records never change, so a fetch may end at any moment, and another one continues at `fetched`.
 *
 * With at most FETCHES_MAX partitions, each keeps its fetch, and a node holds the read at the
 * end of the log. With more, partitions take turns: a fetch ends after one share, or at the end of
 * a replica that hears a leader. The partition then waits at that replica, in the wait set.
 *
 * A fetch pauses when its queue holds one share, and drops what still comes beyond two. No fetch
 * starts while the blocks fill buffer_bytes, except for an empty queue that a merge waits for.
 *
 * In a pool, backlogs always take turns, each with one of the pool's slots. Up to FETCHES_MAX
 * partitions that have caught up keep their fetches, while the pool has few such fetches.
 */
#include "consensus/base/assert.h"
#include "dataplane/client/core/client.h"
#include "dataplane/client/core/prefetch_pool.h"
#include "dataplane/client/machine/waitset.h"

#include <stdlib.h>

#define FLIGHT_BYTES (512u << 10) /* that all fetches together ask for at first */
#define BACKOFF_NS 500000u	  /* for each partition: without leaders, 2000 fetches a second */
#define FETCHES_MAX 32u		  /* at once: a core of a node serves 64 of all its clients */
#define FETCH_BYTES (256u << 10)  /* the estimated memory of one fetch */
#define SHARE_MIN_BYTES 4096u
#define SHARE_MAX_BYTES (16u << 20)
#define USUAL_RECORD_BYTES ((1u << 20) + 1024) /* a fetch has more room only on demand */

/* in a pool */
#define TURN_BYTES (1u << 20) /* the least share, so that a turn takes whole entries */
#define ALLOWANCE_MIN_BYTES (32u << 10)
#define OWN_SLOTS 4u
#define SLOT_BYTES (256u << 10)	 /* that a fetch with a slot asks for at first */
#define STALLED_NS (100 * DP_MS) /* without a batch: the fetch gives up its slot */
#define STALLED_MAX 4u		 /* such fetches of a partition: more would overload a slow node */
#define POOL_FOLLOWS_MAX 1024u
#define POOL_TURNS_MAX 48u /* beyond them, even a turn at a partition's end needs a slot */

struct block {
	struct block *next;
	struct dp_read_batch batch;
	uint8_t body[];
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
	bool has_large;	     /* a record has exceeded USUAL_RECORD_BYTES */
	bool was_refused;    /* its last fetch stalled on BUSY, as one of offloaded records does */
	qr_offset probe;
	qr_ns silent_ns; /* its node has left the wait unanswered for this long */
	qr_ns retry_ns;	 /* no replica heard a leader: no fetch before this time */
};

struct fetch {
	struct dp_queue *queue; /* NULL: not in use */
	struct dp_fetcher *fetcher;
	uint64_t taken_bytes;
	uint64_t probe_ns;
	bool is_turn;	  /* it ends at the replica's end, although more is wanted */
	bool takes_turns; /* it ends after one share */
	bool has_slot;	  /* or had one until it stalled */
	bool has_stalled;
	qr_ns progress_ns;
	bool is_paused;
	bool is_large;	  /* in a pool, the fetch ends to free the pages of a large batch */
	bool lacks_room;  /* for the largest record that the configuration allows */
	bool has_dropped; /* a batch, and so must drop the rest */
};

struct dp_prefetcher {
	struct quorate_client *client;
	struct dp_prefetch_config config;
	struct dp_pool_member member;
	bool is_awaited;
	qr_ns due_ns;
	struct fetch fetches[2 * FETCHES_MAX]; /* only a pool uses the second half */
	uint32_t fetch_count;
	uint32_t follow_count; /* of those, in a pool, the ones that take no turns */
	uint32_t slot_count;
	uint32_t slot_turn;	    /* the queue that gets the next slot */
	struct dp_waitset *waitset; /* with an entry for each queue; NULL until one waits */
	uint32_t turn;		    /* the queue that gets the next free fetch */
	uint32_t share_bytes;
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
	uint64_t quarter_ms = prefetcher->client->timeout_ns / 4 / DP_MS;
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
	struct block *block = malloc(sizeof(*block) + batch->body.size_bytes);

	if (block == NULL)
		return QUORATE_NO_MEMORY;
	*block = (struct block){.batch = *batch};
	block->batch.count = count;
	block->batch.body.data = block->body;
	if (batch->body.size_bytes != 0)
		memcpy(block->body, batch->body.data, batch->body.size_bytes);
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

	if (queue->at->end < end)
		queue->at->end = end;
	if (queue->at->until < end && queue->prefetcher->config.until_is_end)
		queue->at->until = end;
}

static void take_batch(struct fetch *fetch, const struct dp_read_batch *batch)
{
	struct dp_queue *queue = fetch->queue;
	const struct dp_prefetcher *prefetcher = queue->prefetcher;
	struct dp_prefetch_pool *pool = prefetcher->config.pool;
	bool needs_time = queue->at->since_ns != 0 ||
			  (prefetcher->config.by_time && prefetcher->queue_count > 1);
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
			pool->batch_bytes = qr_earlier(batch->body.size_bytes, USUAL_RECORD_BYTES);
	}
	if (fetch->has_dropped)
		return;
	follow_base(fetch);
	if (batch->kind != WIRE_CHUNK_OPAQUE && count > queue->at->until - batch->offset)
		count = (uint32_t)(queue->at->until - batch->offset);
	if (needs_time && batch->time_ns == 0) {
		queue->at->error = QUORATE_UNSUPPORTED;
	} else if (batch->time_ns >= queue->at->since_ns && batch->kind != WIRE_CHUNK_GAP) {
		queue->at->error = keep(fetch, batch, count);
	}
	if (queue->at->error == QUORATE_OK)
		queue->at->fetched = batch->offset + count;
	if (queue->at->end < queue->at->fetched)
		queue->at->end = queue->at->fetched;
	if (queue->at->visible_end < queue->at->fetched)
		queue->at->visible_end = queue->at->fetched;
	queue->at->is_loose = false;
	set_paused(fetch, is_full(fetch) || (fetch->is_paused && fetch->has_slot));
	notify(queue);
}

static void on_batch(void *context, const struct dp_read_batch *batch)
{
	struct fetch *fetch = context;
	struct dp_queue *queue = fetch->queue;
	const struct dp_prefetch_config *config = &queue->prefetcher->config;
	struct dp_read_batch decoded = {0};
	enum qr_error error = QR_MALFORMED;

	if (batch->kind == WIRE_CHUNK_OPAQUE && config->decode != NULL && !fetch->has_dropped)
		error = config->decode(queue->context, batch, &decoded);
	if (error == QR_NO_MEMORY) {
		queue->at->error = QUORATE_NO_MEMORY;
		notify(queue);
	}
	take_batch(fetch, error == QR_OK ? &decoded : batch);
	free((void *)decoded.body.data);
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
		.uncommitted = prefetcher->config.uncommitted,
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
	config.uncommitted = prefetcher->config.uncommitted || queue->is_probing;
	config.record_max_bytes = prefetcher->config.record_max_bytes;
	/* In a pool, the slots bound the memory for large records that are still arriving. */
	fetch->lacks_room =
		config.record_max_bytes > USUAL_RECORD_BYTES &&
		(prefetcher->config.pool != NULL ? !fetch->has_slot : !queue->has_large);
	if (fetch->lacks_room)
		config.record_max_bytes = USUAL_RECORD_BYTES;
	config.known_end = queue->at->end;
	config.timeout_ns = prefetcher->client->timeout_ns;
	if (queue->silent_ns < config.timeout_ns)
		config.timeout_ns -= queue->silent_ns;
	config.wait_ms = hold_ms(prefetcher);
	config.lag_ms = queue->at->lag_ms;
	config.context = fetch;
	if (queue->is_probing) {
		config.from = queue->probe;
		config.until = config.from + 1;
		config.read_bytes = 1;
		config.record_max_bytes = 0; /* The first piece has the time. */
		config.on_batch = on_probe;
		return config;
	}
	fetch->is_turn = fetch->takes_turns && queue->at->until > queue->at->end;
	config.from = queue->at->fetched;
	config.until = fetch->is_turn ? UINT64_MAX : queue->at->until;
	config.until_is_end = prefetcher->config.until_is_end;
	config.follow = !fetch->is_turn && queue->at->until == UINT64_MAX;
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
	}
	config.reorder_bytes = prefetcher->share_bytes +
			       (uint32_t)qr_earlier(config.record_max_bytes, SHARE_MAX_BYTES / 4);
	config.on_batch = on_batch;
	return config;
}

/** Errors: NO_MEMORY; CONFIG: the client has too many fetchers. */
static int start(struct dp_queue *queue, qr_ns now_ns)
{
	struct dp_prefetcher *prefetcher = queue->prefetcher;
	struct fetch *fetch = prefetcher->fetches;
	int error;

	QR_ASSERT(prefetcher->fetch_count < fetches_max(prefetcher));
	while (fetch->queue != NULL)
		fetch++;
	*fetch = (struct fetch){.queue = queue,
				.takes_turns = takes_turns(queue),
				.has_slot = needs_slot(queue),
				.progress_ns = now_ns};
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
	       (prefetcher->config.by_time && queue->first == NULL);
}

void dp_prefetcher_start(struct dp_prefetcher *prefetcher, qr_ns now_ns)
{
	uint32_t first = prefetcher->turn;

	prefetcher->due_ns = UINT64_MAX;
	for (uint32_t i = 0;
	     i < prefetcher->queue_count && prefetcher->fetch_count < fetches_max(prefetcher);
	     i++) {
		uint32_t index = (first + i) % prefetcher->queue_count;
		struct dp_queue *queue = &prefetcher->queues[index];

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
		queue->at->error = start(queue, now_ns);
		notify(queue);
		prefetcher->turn = index + 1;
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
			queue->at->error = start(queue, now_ns);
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
	if (error == QR_TOO_LARGE && fetch->lacks_room) {
		queue->has_large = true;
	} else if (queue->is_probing) {
		if (is_deleted || (error == QR_OK && fetch->probe_ns != 0)) {
			queue->is_probing = false;
			prefetcher->config.on_probe(queue->context, fetch->probe_ns);
		} else {
			queue->at->error = error == QR_OK ? QUORATE_UNSUPPORTED : (int)error;
		}
	} else if (is_deleted) {
		dp_queue_skip_deleted(queue);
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
	if (at->end < dp_fetcher_committed(fetcher))
		at->end = dp_fetcher_committed(fetcher);
	if (at->visible_end < dp_fetcher_committed(fetcher))
		at->visible_end = dp_fetcher_committed(fetcher);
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
		if (!queue->is_probing)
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
	struct dp_queue *queue = &prefetcher->queues[prefetcher->queue_count];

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
	return queue;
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

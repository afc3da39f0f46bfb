/*
 * How a consumer gets its records: a few machines read ahead into the inlets' blocks. Owns the
 * machines' memory. Committed records never change, so a fetch may end at any moment, and another
 * one continues at `fetched`.
 *
 * With at most DP_FETCHES_MAX partitions, each keeps its fetch, and a node holds the read at the
 * end of the log. With more, partitions take turns: a fetch ends after one share, or at the end of
 * a replica that hears a leader. The partition then waits at that replica, in the wait set.
 *
 * A fetch pauses when its inlet holds one share, and drops what still comes beyond two. No fetch
 * starts while the blocks fill buffer_bytes, except for an empty inlet that a merge waits for.
 *
 * A node seeks on its disk for each request, so many small ones waste most of what it reads. The
 * gateway is near its nodes, and fetches a backlog with few large requests instead.
 *
 * While the consumer seeks, a fetch is a probe: it reads one record for its append time.
 */
#include "consensus/base/assert.h"
#include "dataplane/client/core/admin.h"
#include "dataplane/client/records/consumer.h"
#include "dataplane/client/records/kafka_batch.h"

#include <stdlib.h>
#include <sys/mman.h>

#define MS 1000000u
#define FLIGHT_BYTES (512u << 10) /* that all fetches together ask for at first */
#define REST_NS 500000u		  /* for each partition: without leaders, 2000 fetches a second */

static bool takes_turns(const struct quorate_consumer *consumer)
{
	return consumer->inlet_count > DP_FETCHES_MAX;
}

/** True if the inlet's next turn asks for a whole share at once. */
static bool is_bulk(const struct dp_inlet *inlet)
{
	return inlet->consumer->is_relayed && takes_turns(inlet->consumer) &&
	       inlet->has_filled_turn;
}

/** How long a node may hold a read or a wait. That must not look like an absent program. */
static uint32_t hold_ms(const struct quorate_consumer *consumer)
{
	uint64_t quarter_ms = consumer->handle.client->timeout_ns / 4 / MS;
	uint32_t usual_ms = dp_fetcher_config_default().wait_ms;

	return usual_ms > quarter_ms ? (uint32_t)quarter_ms + 1 : usual_ms;
}

static struct dp_seek *seek_of(const struct dp_inlet *inlet)
{
	return &inlet->consumer->seeks[inlet - inlet->consumer->inlets];
}

static bool is_full(const struct dp_partition_fetch *fetch)
{
	const struct quorate_consumer *consumer = fetch->inlet->consumer;

	return fetch->inlet->queued_bytes >= consumer->share_bytes ||
	       (takes_turns(consumer) && fetch->taken_bytes >= consumer->share_bytes);
}

static void set_paused(struct dp_partition_fetch *fetch, bool is_paused)
{
	if (fetch->is_paused != is_paused)
		dp_fetcher_pause(fetch->machine, is_paused);
	fetch->is_paused = is_paused;
}

/* ---- batches ---- */

static void on_probe(void *context, const struct dp_read_batch *batch)
{
	struct dp_partition_fetch *fetch = context;

	fetch->probe_ns = batch->time_ns;
}

static int keep(struct dp_partition_fetch *fetch, const struct dp_read_batch *batch, uint32_t count)
{
	struct dp_inlet *inlet = fetch->inlet;
	struct dp_block *block = malloc(sizeof(*block) + batch->body.size_bytes);

	if (block == NULL)
		return QUORATE_NO_MEMORY;
	*block = (struct dp_block){
		.offset = batch->offset,
		.time_ns = batch->time_ns,
		.count = count,
		.size_bytes = (uint32_t)batch->body.size_bytes,
		.kind = batch->kind,
	};
	if (block->size_bytes != 0)
		memcpy(block->bytes, batch->body.data, block->size_bytes);
	*(inlet->first == NULL ? &inlet->first : &inlet->last->next) = block;
	inlet->last = block;
	inlet->queued_bytes += dp_block_cost(block);
	inlet->consumer->held_bytes += dp_block_cost(block);
	fetch->taken_bytes += dp_block_cost(block);
	return QUORATE_OK;
}

/** The inlet outlives its machines, so it remembers how far a base has moved the end. */
static void follow_base(const struct dp_partition_fetch *fetch)
{
	struct dp_inlet *inlet = fetch->inlet;
	qr_offset end = dp_fetcher_base_end(fetch->machine);

	if (inlet->end < end)
		inlet->end = end;
	if (inlet->until < end && inlet->consumer->settings.until == UINT64_MAX)
		inlet->until = end;
}

static void take_batch(struct dp_partition_fetch *fetch, const struct dp_read_batch *batch)
{
	struct dp_inlet *inlet = fetch->inlet;
	const struct quorate_consumer *consumer = inlet->consumer;
	bool needs_time =
		inlet->since_ns != 0 || (consumer->settings.by_time && consumer->inlet_count > 1);
	uint32_t count = batch->count;

	fetch->is_spoiled |= inlet->error != QUORATE_OK || inlet->fetched >= inlet->until ||
			     inlet->queued_bytes >= 2 * (uint64_t)consumer->share_bytes;
	if (fetch->is_spoiled)
		return;
	follow_base(fetch);
	if (batch->kind != WIRE_CHUNK_OPAQUE && count > inlet->until - batch->offset)
		count = (uint32_t)(inlet->until - batch->offset);
	if (needs_time && batch->time_ns == 0) {
		inlet->error = QUORATE_UNSUPPORTED;
	} else if (batch->time_ns >= inlet->since_ns && batch->kind != WIRE_CHUNK_GAP) {
		inlet->error = keep(fetch, batch, count);
	}
	if (inlet->error == QUORATE_OK)
		inlet->fetched = batch->offset + count;
	if (inlet->end < inlet->fetched)
		inlet->end = inlet->fetched;
	inlet->is_loose = false;
	set_paused(fetch, is_full(fetch));
	dp_inlet_review(inlet);
}

/* A batch that a Kafka client wrote becomes ordinary records. Any other stays opaque. */
static void on_batch(void *context, const struct dp_read_batch *batch)
{
	struct dp_partition_fetch *fetch = context;
	struct dp_inlet *inlet = fetch->inlet;
	struct dp_read_batch native = {0};
	enum qr_error error = QR_MALFORMED;

	if (batch->kind == WIRE_CHUNK_OPAQUE && !inlet->consumer->is_relayed && !fetch->is_spoiled)
		error = dp_kafka_expand(batch, inlet->fetched, &inlet->consumer->scratch, &native);
	if (error == QR_NO_MEMORY) {
		inlet->error = QUORATE_NO_MEMORY;
		dp_inlet_review(inlet);
	}
	take_batch(fetch, error == QR_OK ? &native : batch);
	free((void *)native.body.data);
}

/* ---- waiting ---- */

static void on_release(void *context, uint32_t index, qr_ns silent_ns)
{
	struct quorate_consumer *consumer = context;

	consumer->inlets[index].is_waiting = false;
	consumer->inlets[index].silent_ns = silent_ns;
	consumer->due_ns = 0;
}

static struct dp_waitset *create_waitset(struct quorate_consumer *consumer)
{
	struct dp_client *client = consumer->handle.client->machine;
	const struct dp_waitset_config config = {
		.count = consumer->inlet_count,
		.renew_ms = hold_ms(consumer),
		.uncommitted = consumer->settings.uncommitted,
		.on_release = on_release,
		.context = consumer,
	};
	struct qr_arena arena;

	qr_arena_init(&arena, NULL, 0);
	(void)dp_waitset_create(&arena, client, &config);
	arena = quorate_arena(&arena);
	return arena.base != NULL ? dp_waitset_create(&arena, client, &config) : NULL;
}

/** Errors: NO_MEMORY. */
static int wait_for_records(struct dp_inlet *inlet)
{
	struct quorate_consumer *consumer = inlet->consumer;

	if (consumer->waitset == NULL)
		consumer->waitset = create_waitset(consumer);
	if (consumer->waitset == NULL)
		return QUORATE_NO_MEMORY;
	dp_waitset_add(consumer->waitset, (uint32_t)(inlet - consumer->inlets),
		       inlet->whereabouts.group, inlet->whereabouts.node, inlet->fetched);
	inlet->is_waiting = true;
	return QUORATE_OK;
}

/* ---- starting ---- */

static struct dp_fetcher_config configure(struct dp_partition_fetch *fetch)
{
	const struct dp_inlet *inlet = fetch->inlet;
	const struct quorate_consumer *consumer = inlet->consumer;
	struct dp_fetcher_config config = dp_fetcher_config_default();
	uint32_t first_bytes =
		FLIGHT_BYTES / (takes_turns(consumer) ? DP_FETCHES_MAX : consumer->inlet_count);

	config.group = inlet->whereabouts.group;
	config.replicas = inlet->whereabouts.replicas;
	config.prefer = inlet->whereabouts.node;
	config.attributes = true;
	/* A probe delivers only a time, so it need not wait for a transaction. */
	config.uncommitted = consumer->settings.uncommitted || consumer->phase == DP_PHASE_SEEKING;
	config.record_max_bytes = (uint32_t)consumer->settings.record_max_bytes;
	config.known_end = inlet->end;
	config.timeout_ns = consumer->handle.client->timeout_ns;
	if (inlet->silent_ns < config.timeout_ns)
		config.timeout_ns -= inlet->silent_ns;
	config.wait_ms = hold_ms(consumer);
	config.context = fetch;
	if (consumer->phase == DP_PHASE_SEEKING) {
		config.from = seek_of(inlet)->probe;
		config.until = config.from + 1;
		config.read_bytes = 1;
		config.on_batch = on_probe;
		return config;
	}
	fetch->is_turn = takes_turns(consumer) && inlet->until > inlet->end;
	config.from = inlet->fetched;
	config.until = fetch->is_turn ? UINT64_MAX : inlet->until;
	config.until_is_end = consumer->settings.until == UINT64_MAX;
	config.follow = !fetch->is_turn && inlet->until == UINT64_MAX;
	config.needs_leader = fetch->is_turn;
	if (config.first_bytes > first_bytes)
		config.first_bytes = first_bytes;
	if (is_bulk(inlet))
		config.first_bytes = consumer->share_bytes;
	config.read_bytes = consumer->share_bytes;
	config.reorder_bytes = consumer->share_bytes + config.record_max_bytes;
	config.on_batch = on_batch;
	return config;
}

/** Errors: NO_MEMORY; CONFIG: the client has too many machines. */
static int start(struct dp_inlet *inlet)
{
	struct quorate_consumer *consumer = inlet->consumer;
	struct dp_client *client = consumer->handle.client->machine;
	struct dp_partition_fetch *fetch = consumer->fetches;
	struct dp_fetcher_config config;
	struct qr_arena arena;
	void *memory;

	QR_ASSERT(consumer->fetch_count < DP_FETCHES_MAX);
	while (fetch->inlet != NULL)
		fetch++;
	*fetch = (struct dp_partition_fetch){.inlet = inlet};
	config = configure(fetch);
	qr_arena_init(&arena, NULL, 0);
	(void)dp_fetcher_create(&arena, client, &config);
	fetch->mapped_bytes = arena.used_bytes;
	/* Most of it is for large records and lost datagrams, and takes no memory until then. */
	memory = mmap(NULL, fetch->mapped_bytes, PROT_READ | PROT_WRITE,
		      MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
	if (memory == MAP_FAILED) {
		fetch->inlet = NULL;
		return QUORATE_NO_MEMORY;
	}
	(void)madvise(memory, fetch->mapped_bytes, MADV_NOHUGEPAGE);
	qr_arena_init(&arena, memory, fetch->mapped_bytes);
	arena.fresh = true;
	fetch->machine = dp_fetcher_create(&arena, client, &config);
	if (fetch->machine == NULL) {
		(void)munmap(memory, fetch->mapped_bytes);
		fetch->inlet = NULL;
		return QUORATE_CONFIG;
	}
	inlet->fetch = fetch;
	inlet->silent_ns = 0;
	consumer->fetch_count++;
	consumer->bulk_count += is_bulk(inlet);
	return QUORATE_OK;
}

static bool wants_fetch(const struct dp_inlet *inlet)
{
	const struct quorate_consumer *consumer = inlet->consumer;

	if (inlet->is_waiting || inlet->fetch != NULL || inlet->error != QUORATE_OK)
		return false;
	if (consumer->phase != DP_PHASE_READING)
		return seek_of(inlet)->wants;
	if (inlet->fetched >= inlet->until || inlet->queued_bytes > consumer->share_bytes / 2)
		return false;
	if (is_bulk(inlet) &&
	    (uint64_t)consumer->bulk_count * consumer->share_bytes >= FLIGHT_BYTES)
		return false;
	return consumer->held_bytes < consumer->settings.buffer_bytes ||
	       (consumer->settings.by_time && inlet->first == NULL);
}

void dp_fetches_start(struct quorate_consumer *consumer, qr_ns now_ns)
{
	uint32_t first = consumer->turn;

	for (uint32_t i = 0; i < consumer->inlet_count && consumer->fetch_count < DP_FETCHES_MAX;
	     i++) {
		uint32_t index = (first + i) % consumer->inlet_count;
		struct dp_inlet *inlet = &consumer->inlets[index];

		if (!wants_fetch(inlet))
			continue;
		if (inlet->rest_until_ns > now_ns) {
			if (inlet->rest_until_ns < consumer->due_ns)
				consumer->due_ns = inlet->rest_until_ns;
			continue;
		}
		inlet->error = start(inlet);
		dp_inlet_review(inlet);
		consumer->turn = index + 1;
	}
}

int dp_fetches_trouble(void *context)
{
	const struct quorate_consumer *consumer = context;

	for (uint32_t i = 0; i < DP_FETCHES_MAX; i++) {
		const struct dp_partition_fetch *fetch = &consumer->fetches[i];

		if (fetch->inlet != NULL && !fetch->is_paused &&
		    dp_fetcher_trouble(fetch->machine) != QR_OK)
			return (int)dp_fetcher_trouble(fetch->machine);
	}
	return consumer->phase == DP_PHASE_ASKING ? QUORATE_TIMED_OUT : QUORATE_OK;
}

bool dp_admin_is_held_back(struct quorate_consumer *consumer)
{
	return dp_fetches_trouble(consumer) == QUORATE_LOCKED;
}

/* ---- ending ---- */

static void end(struct dp_partition_fetch *fetch)
{
	struct dp_inlet *inlet = fetch->inlet;

	dp_fetcher_remove(fetch->machine);
	(void)munmap(fetch->machine, fetch->mapped_bytes);
	inlet->fetch = NULL;
	inlet->consumer->fetch_count--;
	inlet->consumer->bulk_count -= is_bulk(inlet);
	inlet->has_filled_turn = fetch->is_paused;
	fetch->inlet = NULL;
}

void dp_fetches_end(struct quorate_consumer *consumer)
{
	for (uint32_t i = 0; i < DP_FETCHES_MAX; i++) {
		if (consumer->fetches[i].inlet != NULL)
			end(&consumer->fetches[i]);
	}
	if (consumer->waitset == NULL)
		return;
	dp_waitset_remove(consumer->waitset);
	free(consumer->waitset); /* the arena's memory begins with it */
	consumer->waitset = NULL;
	for (uint32_t i = 0; i < consumer->inlet_count; i++) {
		consumer->inlets[i].is_waiting = false;
		consumer->inlets[i].silent_ns = 0;
	}
}

/** The machine is done: take its verdict. */
static void conclude(struct dp_partition_fetch *fetch, qr_ns now_ns)
{
	struct dp_inlet *inlet = fetch->inlet;
	const struct quorate_consumer *consumer = inlet->consumer;
	enum qr_error error = dp_fetcher_error(fetch->machine);
	bool is_deleted = error == QR_OUT_OF_RANGE && dp_fetcher_start(fetch->machine) != 0;

	if (is_deleted)
		inlet->start = dp_fetcher_start(fetch->machine);
	if (consumer->phase == DP_PHASE_SEEKING) {
		if (is_deleted || (error == QR_OK && fetch->probe_ns != 0)) {
			dp_seek_learn(seek_of(inlet), fetch->probe_ns);
		} else {
			inlet->error = error == QR_OK ? QUORATE_UNSUPPORTED : (int)error;
		}
	} else if (is_deleted) {
		dp_inlet_pass_deleted(inlet);
	} else if (error == QR_OK && fetch->is_turn && inlet->fetched < inlet->until) {
		inlet->error = wait_for_records(inlet);
	} else if (error == QR_AGAIN) {
		inlet->rest_until_ns = now_ns + (qr_ns)consumer->inlet_count * REST_NS;
	} else {
		inlet->error = (int)error;
	}
	dp_inlet_review(inlet);
}

void dp_fetches_collect(struct quorate_consumer *consumer, qr_ns now_ns)
{
	for (uint32_t i = 0; i < DP_FETCHES_MAX; i++) {
		struct dp_partition_fetch *fetch = &consumer->fetches[i];
		struct dp_inlet *inlet = fetch->inlet;
		bool is_lost;

		if (inlet == NULL)
			continue;
		if (consumer->phase == DP_PHASE_READING &&
		    inlet->end < dp_fetcher_committed(fetch->machine))
			inlet->end = dp_fetcher_committed(fetch->machine);
		dp_fetcher_route(fetch->machine, &inlet->whereabouts.replicas,
				 &inlet->whereabouts.node);
		is_lost = fetch->is_spoiled || inlet->error != QUORATE_OK;
		if (!is_lost && dp_fetcher_is_done(fetch->machine)) {
			conclude(fetch, now_ns);
			end(fetch);
		} else if (is_lost || (takes_turns(consumer) && fetch->is_paused)) {
			end(fetch);
		} else {
			set_paused(fetch, is_full(fetch));
		}
	}
}

/*
 * Fetches an instance's commands, or the chunks of a snapshot, into its inbox. Owns the fetcher.
 *
 * A recovery may take committed records back, and others then get their offsets. So each fetcher of
 * commands begins with the latest record that the instance has, and compares its append time. A
 * recovery keeps the nodes silent for a while, so a new fetcher follows every silence.
 */
#include "dataplane/client/state_machine/internal.h"

#define WAIT_MS 250u
#define REST_NS (20 * QR_MS)
#define INBOX_RECORDS 4u /* of the largest size; the fetcher pauses at the first one */

static bool reads_commands(const struct dp_feed *feed)
{
	return feed->phase == DP_FEED_APPLYING;
}

static struct dp_machine_place *place_of(struct dp_instance *instance)
{
	return &instance->config
			.places[reads_commands(&instance->feed) ? DP_COMMANDS : DP_SNAPSHOTS];
}

/* ---- records ---- */

/** Returns NULL, and lets a later fetcher repeat the record, if the inbox is full. */
static struct dp_received *enqueue(struct dp_instance *instance, qr_offset offset,
				   struct qr_span value)
{
	struct dp_feed *feed = &instance->feed;
	struct dp_received *received =
		dp_fifo_push(&feed->inbox, sizeof(*received) + value.size_bytes);

	feed->must_restart |= received == NULL;
	if (received == NULL)
		return NULL;
	*received = (struct dp_received){.offset = offset,
					 .arrived_ns = instance->client->now_ns,
					 .size_bytes = (uint32_t)value.size_bytes};
	if (value.size_bytes != 0)
		memcpy(received->bytes, value.data, value.size_bytes);
	feed->received = offset + 1;
	return received;
}

static void take_chunk(struct dp_instance *instance, qr_offset offset,
		       const struct wire_record *record)
{
	const struct dp_snapshot *snapshot = &instance->feed.snapshot;
	uint8_t bytes[DP_CHUNK_KEY_BYTES];
	struct qr_span key = dp_chunk_key(snapshot->id, offset - snapshot->first, bytes);

	if (record == NULL || record->key.size_bytes != key.size_bytes ||
	    memcmp(record->key.data, key.data, key.size_bytes) != 0 ||
	    record->value.size_bytes > instance->config.command_max_bytes) {
		instance->feed.fetcher->done = false; /* The last chunk has finished the fetcher. */
		dp_fetcher_end(instance->feed.fetcher, QR_OUT_OF_RANGE);
	} else {
		(void)enqueue(instance, offset, record->value);
	}
}

static bool can_apply(const struct dp_instance *instance, const struct wire_record *record)
{
	return record != NULL && record->value.size_bytes <= instance->config.command_max_bytes;
}

/* Only leaders of 0.5.0 have stored batches, oversized records and malformed labels. */
struct wire_label dp_feed_label(const struct dp_instance *instance,
				const struct wire_record *record)
{
	struct wire_label label = {.kind = WIRE_LABEL_TICK};

	if (can_apply(instance, record) && wire_label_decode(record, &label) != QR_OK)
		label.kind = WIRE_LABEL_COMMAND;
	return label;
}

static void take_command(struct dp_instance *instance, qr_offset offset,
			 const struct wire_record *record, uint64_t time_ns)
{
	bool is_skipped = !can_apply(instance, record);
	struct dp_received *received;

	received = enqueue(instance, offset, is_skipped ? (struct qr_span){0} : record->value);
	if (received == NULL)
		return;
	received->label = dp_feed_label(instance, record);
	received->time_ns = instance->feed.received_time_ns = time_ns;
	instance->feed.arrived_ns = received->arrived_ns;
	if (wire_label_is_call(&received->label)
		    ? received->label.answerer == (uint32_t)instance->mailbox.id
		    : received->label.kind != WIRE_LABEL_DIGESTS)
		instance->feed.needed_ns = received->arrived_ns;
	if (is_skipped)
		dp_instance_warn(instance, DP_SKIPPING, QR_UNSUPPORTED);
}

static void notice_silence(struct dp_feed *feed, qr_ns now_ns)
{
	if (reads_commands(feed) && feed->is_verified && feed->received != 0 &&
	    now_ns > feed->heard_ns + DP_FEED_SILENCE_NS) {
		feed->is_verified = false;
		feed->must_restart = true;
	}
}

static void on_batch(void *context, const struct dp_read_batch *batch)
{
	struct dp_instance *instance = context;
	struct dp_feed *feed = &instance->feed;
	struct qr_reader records = qr_reader_over(batch->body.data, batch->body.size_bytes);
	bool is_native = batch->kind == WIRE_CHUNK_RECORDS || batch->kind == WIRE_CHUNK_ATTRIBUTED;
	qr_offset end = batch->offset + batch->count;

	notice_silence(feed, instance->client->now_ns);
	if (feed->must_restart)
		return;
	if (reads_commands(feed) && dp_fetcher_base_end(feed->fetcher) != 0) {
		dp_fetcher_end(feed->fetcher, QR_CONFIG); /* The log was compacted. */
		return;
	}
	if (reads_commands(feed) && batch->offset < feed->received &&
	    (batch->kind == WIRE_CHUNK_GAP || batch->time_ns != feed->received_time_ns)) {
		dp_fetcher_end(feed->fetcher, QR_CONFLICT);
		return;
	}
	feed->is_verified = true;
	feed->heard_ns = instance->client->now_ns;
	for (qr_offset offset = is_native ? batch->offset : end - 1;
	     offset < end && !feed->must_restart && feed->fetcher->error == QR_OK; offset++) {
		struct wire_record record;
		bool has_record = is_native &&
				  wire_record_next(&records, batch->kind == WIRE_CHUNK_ATTRIBUTED,
						   &record) == QR_OK;

		if (!reads_commands(feed)) {
			take_chunk(instance, offset, has_record ? &record : NULL);
		} else if (offset >= feed->received && batch->kind != WIRE_CHUNK_GAP) {
			take_command(instance, offset, has_record ? &record : NULL, batch->time_ns);
		}
	}
}

/* ---- the fetcher ---- */

struct dp_fetcher_config dp_feed_fetcher_config(const struct dp_instance_config *instance)
{
	struct dp_fetcher_config config = dp_fetcher_config_default();

	config.attributes = true;
	config.wait_ms = WAIT_MS;
	config.read_bytes = config.first_bytes =
		(uint32_t)qr_earlier(config.read_bytes, instance->command_max_bytes);
	config.record_max_bytes = instance->record_max_bytes;
	config.timeout_ns = instance->candidacy.timeout_ns;
	config.on_batch = on_batch;
	return config;
}

struct qr_arena dp_feed_reserve(const struct dp_instance_config *config, struct qr_arena *arena)
{
	const struct dp_fetcher_config fetcher = dp_feed_fetcher_config(config);
	struct qr_arena measure = {0};

	(void)dp_fetcher_create(&measure, NULL, &fetcher);
	return (struct qr_arena){.base = qr_arena_take(arena, measure.used_bytes, 64),
				 .size_bytes = measure.used_bytes,
				 .fresh = true};
}

void dp_feed_init(struct dp_instance *instance, struct qr_arena *arena)
{
	instance->feed.memory = dp_feed_reserve(&instance->config, arena);
	instance->feed.inbox =
		dp_fifo_create(arena, (size_t)INBOX_RECORDS * instance->config.command_max_bytes);
}

void dp_feed_remove_fetcher(struct dp_fetcher *fetcher, struct dp_machine_place *place)
{
	if (fetcher == NULL)
		return;
	if (fetcher->error != QR_OK || !dp_fetcher_was_served(fetcher))
		place->leader = dp_route_next_replica(&fetcher->route);
	place->replicas |= fetcher->route.replicas;
	dp_fetcher_remove(fetcher);
	memset(fetcher, 0, sizeof(*fetcher));
}

void dp_feed_stop(struct dp_instance *instance)
{
	dp_feed_remove_fetcher(instance->feed.fetcher, place_of(instance));
	instance->feed.fetcher = NULL;
}

static void start(struct dp_instance *instance)
{
	struct dp_fetcher_config config = dp_feed_fetcher_config(&instance->config);
	struct dp_feed *feed = &instance->feed;
	const struct dp_machine_place *place = place_of(instance);
	struct qr_arena memory = feed->memory;

	config.group = place->group;
	config.replicas = place->replicas;
	config.prefer = place->leader;
	config.follow = reads_commands(feed);
	config.from = feed->received - (config.follow && feed->received != 0);
	if (!config.follow)
		config.until = feed->snapshot.first + feed->snapshot.count;
	config.known_end = config.follow ? feed->received : config.until;
	config.context = instance;
	feed->fetcher = dp_fetcher_create(&memory, instance->client, &config);
	feed->must_restart = false;
	if (config.follow && !feed->is_verified && instance->scanner.fetcher == NULL)
		instance->scanner.is_verified = false; /* The rules may be further than the feed. */
	feed->is_verified |= feed->received == 0;
	feed->started_ns = instance->now_ns;
	if (feed->fetcher == NULL)
		feed->retry_ns = instance->now_ns + DP_INSTANCE_RETRY_NS;
	instance->due_ns = 0;
}

void dp_feed_enter(struct dp_instance *instance, enum dp_feed_phase phase)
{
	struct dp_feed *feed = &instance->feed;

	dp_feed_stop(instance);
	dp_fifo_clear(&feed->inbox);
	feed->phase = phase;
	feed->is_verified = feed->has_caught_up = false;
	instance->has_begun = instance->is_timer_due = false;
	feed->chunk_at = 0;
	feed->received = phase == DP_FEED_APPLYING ? instance->applied : feed->snapshot.first;
	if (phase == DP_FEED_PROBING)
		feed->received += feed->snapshot.count - 1;
	feed->received_time_ns = instance->time_ns;
	instance->due_ns = 0;
}

void dp_feed_hear_leader(struct dp_instance *instance, qr_node leader)
{
	struct dp_feed *feed = &instance->feed;

	instance->config.places[DP_COMMANDS].leader = leader;
	instance->config.places[DP_COMMANDS].replicas |= qr_nodes_of(leader);
	/* The leader serves a record as it commits it. The others learn of the commit later. */
	if (reads_commands(feed) && feed->fetcher != NULL && feed->is_verified &&
	    feed->fetcher->route.target != leader &&
	    instance->client->now_ns > feed->started_ns + DP_FEED_SILENCE_NS)
		feed->must_restart = true;
}

bool dp_feed_has_applied(const struct dp_instance *instance, qr_offset end)
{
	const struct dp_feed *feed = &instance->feed;

	/* The records before the end may be aborted ones, which never enter the inbox. */
	return dp_instance_is_sound(instance) &&
	       (instance->applied >= end ||
		(dp_fifo_bytes(&feed->inbox) == 0 && feed->fetcher != NULL && !feed->must_restart &&
		 feed->fetcher->error == QR_OK && dp_fetcher_next(feed->fetcher) >= end));
}

static void take_error(struct dp_instance *instance, enum qr_error error)
{
	struct dp_feed *feed = &instance->feed;
	bool is_deleted = error == QR_OUT_OF_RANGE && dp_fetcher_start(feed->fetcher) != 0;

	if (!reads_commands(feed) && error == QR_OUT_OF_RANGE) {
		feed->missing = feed->snapshot.id;
		/* The program may still read the piece that it has got. */
		if (dp_fifo_bytes(&feed->inbox) == 0 || feed->phase != DP_FEED_LOADING)
			dp_loader_reject(instance);
	} else if (is_deleted) {
		feed->is_verified = false;
		if (dp_fifo_bytes(&feed->inbox) == 0)
			dp_feed_enter(instance, DP_FEED_CHOOSING);
	} else if (error == QR_OUT_OF_RANGE || error == QR_CONFLICT || error == QR_CONFIG) {
		dp_instance_end(instance, DP_READING, error == QR_CONFIG ? error : QR_CONFLICT);
	} else {
		dp_instance_warn(instance, DP_READING, error);
		dp_instance_fail_pending(instance, DP_READING, error);
		dp_feed_stop(instance);
		feed->retry_ns = instance->now_ns + DP_INSTANCE_RETRY_NS;
		instance->due_ns = 0;
	}
}

/** While only callers of other instances wait, fewer and larger reads spare the leader. */
static bool may_rest(struct dp_instance *instance)
{
	struct dp_feed *feed = &instance->feed;

	if (instance->answered < instance->submitted ||
	    instance->syncs.answered < instance->syncs.count ||
	    instance->answers.syncs.answered < instance->answers.syncs.count ||
	    dp_instance_is_elected(instance))
		feed->needed_ns = instance->now_ns;
	return reads_commands(feed) && feed->received >= feed->end &&
	       instance->now_ns > feed->needed_ns + REST_NS &&
	       !dp_instance_await(instance, feed->arrived_ns + REST_NS);
}

void dp_feed_turn(struct dp_instance *instance)
{
	struct dp_feed *feed = &instance->feed;
	struct dp_fetcher *fetcher = feed->fetcher;
	bool is_full = dp_fifo_bytes(&feed->inbox) > instance->config.command_max_bytes;

	if (feed->phase <= DP_FEED_CHOOSING) {
		dp_loader_search(instance);
		return;
	}
	if (!reads_commands(feed) && feed->snapshot.id == 0)
		return; /* The initial state is in memory. */
	notice_silence(feed, instance->now_ns);
	if (fetcher != NULL && !feed->must_restart &&
	    fetcher->known_end < fetcher->config.known_end)
		dp_fetcher_end(fetcher, QR_OUT_OF_RANGE); /* The leader has named an earlier end. */
	if (fetcher != NULL && fetcher->error != QR_OK) {
		take_error(instance, fetcher->error);
	} else if (fetcher == NULL || feed->must_restart) {
		dp_feed_stop(instance);
		/* An instance with a full inbox verifies too, in order to publish outputs. */
		if (!(is_full && feed->is_verified) && dp_instance_await(instance, feed->retry_ns))
			start(instance);
	} else {
		feed->heard_ns = qr_later(feed->heard_ns, fetcher->heard_ns);
		if (reads_commands(feed))
			feed->end = qr_later(feed->end, fetcher->committed);
		if (fetcher->paused != ((may_rest(instance) || is_full) && feed->is_verified))
			dp_fetcher_pause(fetcher, !fetcher->paused);
		feed->has_caught_up |= dp_fetcher_was_served(fetcher) &&
				       dp_feed_has_applied(instance, fetcher->committed);
		if (feed->has_caught_up)
			feed->load_count = 0;
	}
}

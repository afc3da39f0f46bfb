/*
 * Fetches an instance's commands, or the chunks of a snapshot, into its inbox. Owns the fetcher.
 *
 * A recovery may take committed records back, and others then get their offsets. So each fetcher of
 * commands begins with the latest record that the instance has, and compares its append time. A
 * recovery keeps the nodes silent for a while, so a new fetcher follows every silence.
 */
#include "dataplane/client/replicated/internal.h"

#define WAIT_MS 250u
#define SILENCE_NS (1000 * DP_INSTANCE_MS)
#define INBOX_RECORDS 4u /* of the largest size; the fetcher pauses at the first one */

static bool reads_commands(const struct dp_follower *follower)
{
	return follower->phase == DP_FOLLOWER_APPLYING;
}

static struct dp_machine_place *place_of(struct dp_instance *instance)
{
	return &instance->config
			.places[reads_commands(&instance->follower) ? DP_COMMANDS : DP_SNAPSHOTS];
}

/* ---- records ---- */

/** Returns NULL, and lets a later fetcher repeat the record, if the inbox is full. */
static struct dp_received *enqueue(struct dp_instance *instance, qr_offset offset,
				   struct qr_span value)
{
	struct dp_follower *follower = &instance->follower;
	struct dp_received *received =
		dp_fifo_push(&follower->inbox, sizeof(*received) + value.size_bytes);

	follower->must_restart |= received == NULL;
	if (received == NULL)
		return NULL;
	*received = (struct dp_received){.offset = offset,
					 .arrived_ns = instance->client->now_ns,
					 .size_bytes = (uint32_t)value.size_bytes};
	if (value.size_bytes != 0)
		memcpy(received->bytes, value.data, value.size_bytes);
	follower->received = offset + 1;
	return received;
}

static void take_chunk(struct dp_instance *instance, qr_offset offset,
		       const struct wire_record *record)
{
	const struct dp_snapshot *snapshot = &instance->follower.snapshot;
	uint8_t bytes[DP_CHUNK_KEY_BYTES];
	struct qr_span key = dp_chunk_key(snapshot->id, offset - snapshot->first, bytes);

	if (record == NULL || record->key.size_bytes != key.size_bytes ||
	    memcmp(record->key.data, key.data, key.size_bytes) != 0 ||
	    record->value.size_bytes > instance->config.command_max_bytes) {
		dp_fetcher_end(instance->follower.fetcher, QR_OUT_OF_RANGE);
	} else {
		(void)enqueue(instance, offset, record->value);
	}
}

/** @param record  NULL for the last offset of an opaque batch. */
static void take_command(struct dp_instance *instance, qr_offset offset,
			 const struct wire_record *record, uint64_t time_ns)
{
	bool is_skipped =
		record == NULL || record->value.size_bytes > instance->config.command_max_bytes;
	struct dp_label label = {.kind = DP_LABEL_TICK};
	struct dp_received *received;

	if (!is_skipped && dp_label_decode(record, &label) != QR_OK) {
		dp_fetcher_end(instance->follower.fetcher, QR_UNSUPPORTED);
		return;
	}
	received = enqueue(instance, offset, is_skipped ? (struct qr_span){0} : record->value);
	if (received == NULL)
		return;
	received->label = label;
	received->time_ns = instance->follower.received_time_ns = time_ns;
	if (is_skipped)
		dp_instance_warn(instance, DP_SKIPPING, QR_UNSUPPORTED);
}

static void notice_silence(struct dp_follower *follower, qr_ns now_ns)
{
	if (reads_commands(follower) && follower->is_verified && follower->received != 0 &&
	    now_ns > follower->heard_ns + SILENCE_NS) {
		follower->is_verified = false;
		follower->must_restart = true;
	}
}

static void on_batch(void *context, const struct dp_read_batch *batch)
{
	struct dp_instance *instance = context;
	struct dp_follower *follower = &instance->follower;
	struct qr_reader records = qr_reader_over(batch->body.data, batch->body.size_bytes);
	bool is_native = batch->kind == WIRE_CHUNK_RECORDS || batch->kind == WIRE_CHUNK_ATTRIBUTED;
	qr_offset end = batch->offset + batch->count;

	notice_silence(follower, instance->client->now_ns);
	if (follower->must_restart)
		return;
	if (reads_commands(follower) && dp_fetcher_base_end(follower->fetcher) != 0) {
		dp_fetcher_end(follower->fetcher, QR_CONFIG); /* The log was compacted. */
		return;
	}
	if (reads_commands(follower) && batch->offset < follower->received &&
	    (batch->kind == WIRE_CHUNK_GAP || batch->time_ns != follower->received_time_ns)) {
		dp_fetcher_end(follower->fetcher, QR_CONFLICT);
		return;
	}
	follower->is_verified = true;
	follower->heard_ns = instance->client->now_ns;
	for (qr_offset offset = is_native ? batch->offset : end - 1;
	     offset < end && !follower->must_restart && follower->fetcher->error == QR_OK;
	     offset++) {
		struct wire_record record;
		bool has_record = is_native &&
				  wire_record_next(&records, batch->kind == WIRE_CHUNK_ATTRIBUTED,
						   &record) == QR_OK;

		if (!reads_commands(follower)) {
			take_chunk(instance, offset, has_record ? &record : NULL);
		} else if (offset >= follower->received && batch->kind != WIRE_CHUNK_GAP) {
			take_command(instance, offset, has_record ? &record : NULL, batch->time_ns);
		}
	}
}

/* ---- the fetcher ---- */

static struct dp_fetcher_config fetcher_config(const struct dp_instance_config *instance)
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

void dp_follower_init(struct dp_instance *instance, struct qr_arena *arena)
{
	const struct dp_fetcher_config config = fetcher_config(&instance->config);
	struct dp_follower *follower = &instance->follower;
	struct qr_arena measure = {0};

	(void)dp_fetcher_create(&measure, NULL, &config);
	follower->memory = (struct qr_arena){.base = qr_arena_take(arena, measure.used_bytes, 64),
					     .size_bytes = measure.used_bytes,
					     .fresh = true};
	follower->inbox =
		dp_fifo_create(arena, (size_t)INBOX_RECORDS * instance->config.command_max_bytes);
}

void dp_follower_stop(struct dp_instance *instance)
{
	struct dp_follower *follower = &instance->follower;
	struct dp_machine_place *place = place_of(instance);

	if (follower->fetcher == NULL)
		return;
	if (follower->fetcher->error != QR_OK || !dp_fetcher_was_served(follower->fetcher))
		place->leader = dp_route_next_replica(&follower->fetcher->route);
	place->replicas |= follower->fetcher->route.replicas;
	dp_fetcher_remove(follower->fetcher);
	memset(follower->fetcher, 0, sizeof(*follower->fetcher));
	follower->fetcher = NULL;
}

static void start(struct dp_instance *instance)
{
	struct dp_fetcher_config config = fetcher_config(&instance->config);
	struct dp_follower *follower = &instance->follower;
	const struct dp_machine_place *place = place_of(instance);
	struct qr_arena memory = follower->memory;

	config.group = place->group;
	config.replicas = place->replicas;
	config.prefer = place->leader;
	config.follow = reads_commands(follower);
	config.from = follower->received - (config.follow && follower->received != 0);
	if (!config.follow)
		config.until = follower->snapshot.first + follower->snapshot.count;
	config.known_end = config.follow ? follower->received : config.until;
	config.context = instance;
	follower->fetcher = dp_fetcher_create(&memory, instance->client, &config);
	follower->must_restart = false;
	follower->is_verified |= follower->received == 0;
	follower->started_ns = instance->now_ns;
	if (follower->fetcher == NULL)
		follower->retry_ns = instance->now_ns + DP_INSTANCE_RETRY_NS;
	instance->due_ns = 0;
}

void dp_follower_enter(struct dp_instance *instance, enum dp_follower_phase phase)
{
	struct dp_follower *follower = &instance->follower;

	dp_follower_stop(instance);
	dp_fifo_clear(&follower->inbox);
	follower->phase = phase;
	follower->is_verified = follower->has_caught_up = false;
	follower->chunk_at = 0;
	follower->received =
		phase == DP_FOLLOWER_APPLYING ? instance->applied : follower->snapshot.first;
	if (phase == DP_FOLLOWER_PROBING)
		follower->received += follower->snapshot.count - 1;
	follower->received_time_ns = instance->time_ns;
	instance->due_ns = 0;
}

void dp_follower_hear_leader(struct dp_instance *instance, qr_node leader)
{
	struct dp_follower *follower = &instance->follower;

	instance->config.places[DP_COMMANDS].leader = leader;
	instance->config.places[DP_COMMANDS].replicas |= qr_nodes_of(leader);
	/* The leader serves a record as it commits it. The others learn of the commit later. */
	if (reads_commands(follower) && follower->fetcher != NULL && follower->is_verified &&
	    follower->fetcher->route.target != leader &&
	    instance->client->now_ns > follower->started_ns + SILENCE_NS)
		follower->must_restart = true;
}

bool dp_follower_has_applied(const struct dp_instance *instance, qr_offset end)
{
	const struct dp_follower *follower = &instance->follower;

	/* The records before the end may be aborted ones, which never enter the inbox. */
	return dp_instance_is_sound(instance) &&
	       (instance->applied >= end ||
		(dp_fifo_bytes(&follower->inbox) == 0 && follower->fetcher != NULL &&
		 !follower->must_restart && follower->fetcher->error == QR_OK &&
		 dp_fetcher_next(follower->fetcher) >= end));
}

static void take_error(struct dp_instance *instance, enum qr_error error)
{
	struct dp_follower *follower = &instance->follower;
	bool is_deleted = error == QR_OUT_OF_RANGE && dp_fetcher_start(follower->fetcher) != 0;

	if (!reads_commands(follower) && error == QR_OUT_OF_RANGE) {
		/* The program may still read the piece that it has got. */
		if (dp_fifo_bytes(&follower->inbox) == 0 || follower->phase != DP_FOLLOWER_LOADING)
			dp_loader_reject(instance);
	} else if (is_deleted) {
		follower->is_verified = false;
		if (dp_fifo_bytes(&follower->inbox) == 0)
			dp_follower_enter(instance, DP_FOLLOWER_CHOOSING);
	} else if (error == QR_OUT_OF_RANGE || error == QR_CONFLICT || error == QR_CONFIG) {
		dp_instance_end(instance, DP_READING, error == QR_CONFIG ? error : QR_CONFLICT);
	} else {
		dp_instance_warn(instance, DP_READING, error);
		dp_instance_fail_pending(instance, DP_READING, error);
		dp_follower_stop(instance);
		follower->retry_ns = instance->now_ns + DP_INSTANCE_RETRY_NS;
		instance->due_ns = 0;
	}
}

void dp_follower_turn(struct dp_instance *instance)
{
	struct dp_follower *follower = &instance->follower;
	struct dp_fetcher *fetcher = follower->fetcher;
	bool is_full = dp_fifo_bytes(&follower->inbox) > instance->config.command_max_bytes;

	if (follower->phase <= DP_FOLLOWER_CHOOSING) {
		dp_loader_search(instance);
		return;
	}
	notice_silence(follower, instance->now_ns);
	if (fetcher != NULL && !follower->must_restart &&
	    fetcher->known_end < fetcher->config.known_end)
		dp_fetcher_end(fetcher, QR_OUT_OF_RANGE); /* The leader has named an earlier end. */
	if (fetcher != NULL && fetcher->error != QR_OK) {
		take_error(instance, fetcher->error);
	} else if (fetcher == NULL || follower->must_restart) {
		dp_follower_stop(instance);
		/* An instance with a full inbox verifies too, so that it can publish its outputs. */
		if (!(is_full && follower->is_verified) &&
		    dp_instance_await(instance, follower->retry_ns))
			start(instance);
	} else {
		follower->heard_ns = qr_later(follower->heard_ns, fetcher->heard_ns);
		if (fetcher->paused != (is_full && follower->is_verified))
			dp_fetcher_pause(fetcher, !fetcher->paused);
		if (reads_commands(follower))
			follower->end = qr_later(follower->end, fetcher->committed);
		follower->has_caught_up |= dp_fetcher_was_served(fetcher) &&
					   dp_follower_has_applied(instance, fetcher->committed);
	}
}

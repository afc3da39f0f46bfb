/*
 * Reads the commands' partition ahead of the feed, and gives its records only to the rules. Owns a
 * second fetcher, which runs while the instance may not apply: until its JOIN returns, or until a
 * failure or a dispute is decided.
 *
 * A recovery may take back records that the rules have taken. So, as in feed.c, each fetcher
 * compares the append time of the latest such record, and a new fetcher follows every silence.
 */
#include "dataplane/client/state_machine/internal.h"

static void notice_silence(struct dp_scanner *scanner, qr_ns now_ns)
{
	if (scanner->is_verified && now_ns > scanner->heard_ns + DP_FEED_SILENCE_NS) {
		scanner->is_verified = false;
		scanner->must_restart = true;
	}
}

static void on_batch(void *context, const struct dp_read_batch *batch)
{
	struct dp_instance *instance = context;
	struct dp_scanner *scanner = &instance->scanner;
	struct qr_reader records = qr_reader_over(batch->body.data, batch->body.size_bytes);
	qr_offset end = batch->offset + batch->count;
	struct dp_received received = {.offset = end - 1, .time_ns = batch->time_ns};
	struct wire_record record;

	notice_silence(scanner, instance->client->now_ns);
	if (scanner->must_restart || instance->end.error != QR_OK)
		return;
	scanner->heard_ns = instance->client->now_ns;
	if (!scanner->is_verified && end >= scanner->witness) {
		if (batch->offset < scanner->witness &&
		    (batch->kind == WIRE_CHUNK_GAP || batch->time_ns != scanner->witness_time_ns)) {
			dp_fetcher_end(scanner->fetcher, QR_CONFLICT);
			return;
		}
		scanner->is_verified = true;
	}
	for (qr_offset offset = batch->offset; batch->kind == WIRE_CHUNK_ATTRIBUTED &&
					       wire_record_next(&records, true, &record) == QR_OK;
	     offset++) {
		received.offset = offset;
		received.label = dp_feed_label(instance, &record);
		dp_control_take(instance, &received, record.value);
	}
	if (batch->kind != WIRE_CHUNK_ATTRIBUTED && batch->kind != WIRE_CHUNK_GAP)
		dp_control_take(instance, &received, (struct qr_span){0}); /* It has no label. */
}

void dp_scanner_stop(struct dp_instance *instance)
{
	struct dp_machine_place place = instance->config.places[DP_COMMANDS];

	dp_feed_remove_fetcher(instance->scanner.fetcher, &place);
	instance->scanner.fetcher = NULL;
}

static void start(struct dp_instance *instance)
{
	struct dp_fetcher_config config = dp_feed_fetcher_config(&instance->config);
	const struct dp_machine_place *place = &instance->config.places[DP_COMMANDS];
	struct dp_scanner *scanner = &instance->scanner;
	struct qr_arena memory = scanner->memory;

	config.group = place->group;
	config.replicas = place->replicas;
	config.prefer = place->leader;
	config.follow = true;
	config.from = qr_earlier(scanner->next, qr_later(scanner->witness, 1) - 1);
	config.known_end = scanner->witness;
	config.on_batch = on_batch;
	config.context = instance;
	scanner->fetcher = dp_fetcher_create(&memory, instance->client, &config);
	scanner->must_restart = scanner->is_verified = false;
	scanner->retry_ns = scanner->fetcher == NULL ? instance->now_ns + DP_INSTANCE_RETRY_NS : 0;
	instance->due_ns = 0;
}

static void take_error(struct dp_instance *instance, enum qr_error error)
{
	struct dp_scanner *scanner = &instance->scanner;

	if (error == QR_OUT_OF_RANGE && dp_fetcher_start(scanner->fetcher) != 0) {
		instance->feed.must_reload = true; /* A later snapshot has replaced the records. */
	} else if (error == QR_OUT_OF_RANGE || error == QR_CONFLICT) {
		dp_instance_end(instance, DP_READING, QR_CONFLICT);
	} else {
		dp_instance_warn(instance, DP_READING, error);
		dp_instance_fail_pending(instance, DP_READING, error);
		scanner->retry_ns = instance->now_ns + DP_INSTANCE_RETRY_NS;
	}
	dp_scanner_stop(instance);
	instance->due_ns = 0;
}

void dp_scanner_turn(struct dp_instance *instance)
{
	struct dp_scanner *scanner = &instance->scanner;
	struct dp_fetcher *fetcher = scanner->fetcher;

	if (instance->feed.phase < DP_FEED_LOADING || instance->feed.must_reload ||
	    instance->is_leaving || dp_instance_may_apply(instance)) {
		dp_scanner_stop(instance);
		return;
	}
	if (fetcher != NULL) {
		notice_silence(scanner, instance->now_ns);
		scanner->heard_ns = qr_later(scanner->heard_ns, fetcher->heard_ns);
		if (!scanner->must_restart && fetcher->known_end < fetcher->config.known_end)
			dp_fetcher_end(fetcher, QR_OUT_OF_RANGE);
	}
	if (fetcher != NULL && fetcher->error != QR_OK) {
		take_error(instance, fetcher->error);
	} else if (fetcher == NULL || scanner->must_restart) {
		dp_scanner_stop(instance);
		if (dp_instance_await(instance, scanner->retry_ns))
			start(instance);
	}
}

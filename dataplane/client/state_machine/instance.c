/*
 * An instance's life and its events (instance.h). Owns the replicated state that is not the
 * program's.
 *
 * That state changes only with the records of the commands' partition, in their order, or by a
 * load. A crash loses nothing: the next instance loads a snapshot and applies the rest.
 */
#include "consensus/base/crc.h"
#include "dataplane/client/state_machine/internal.h"

#define SAVER_LEASES 12u /* the saver's lease, in those of the elected instance */

/* ---- life ---- */

static void init_candidate(struct dp_instance *instance, struct dp_candidate *candidate,
			   enum dp_machine_partition partition, uint64_t leases)
{
	struct dp_candidate_config config = instance->config.candidacy;

	config.group = instance->config.places[partition].group;
	config.replicas = instance->config.places[partition].replicas;
	config.leader = instance->config.places[partition].leader;
	config.lease_ms =
		(uint32_t)qr_earlier(leases * config.lease_ms, WIRE_ELECTION_LEASE_MAX_MS);
	dp_candidate_init(candidate, instance->client, &config);
}

struct dp_instance *dp_instance_create(struct qr_arena *arena, struct dp_client *client,
				       const struct dp_instance_config *config)
{
	struct dp_instance *instance = qr_arena_take(arena, sizeof(*instance), 64);
	struct dp_instance parts = {.client = client, .config = *config, .version = 1};

	dp_senders_init(&parts.senders, arena, &config->senders);
	dp_appender_init(&parts.appender, arena, config);
	dp_appender_init(&parts.saver.appender, arena, config);
	dp_feed_init(&parts, arena);
	parts.digests = dp_fifo_create(arena, 2 * (size_t)config->command_max_bytes);
	parts.outbox.outputs = dp_fifo_create(arena, 4 * (size_t)config->outputs_max_bytes);
	parts.outbox.batch_bytes = DP_OUTPUTS_BATCH_BYTES;
	parts.stage = qr_arena_take(arena, DP_STAGE_BYTES, 64);
	if (instance == NULL)
		return NULL;
	*instance = parts;
	instance->author = qr_prng_next(&client->prng) | 1;
	instance->outbox.member = qr_prng_next(&client->prng) | 1;
	instance->tail.instance = instance->feed.inquiry.instance = instance;
	instance->outbox.inquiry.instance = instance->saver.inquiry.instance = instance;
	return instance;
}

void dp_instance_start(struct dp_instance *instance,
		       const struct dp_machine_place places[DP_MACHINE_PARTITIONS])
{
	memcpy(instance->config.places, places, sizeof(instance->config.places));
	init_candidate(instance, &instance->candidate, DP_ELECTION, 1);
	init_candidate(instance, &instance->saver.candidate, DP_SNAPSHOTS, SAVER_LEASES);
}

/** Stop all work but the resignations. */
static void halt(struct dp_instance *instance)
{
	dp_feed_stop(instance);
	dp_saver_stop(instance);
	dp_appender_close(&instance->appender, &instance->config.places[DP_COMMANDS]);
	dp_inquiry_cancel(&instance->tail);
	dp_inquiry_cancel(&instance->feed.inquiry);
	dp_inquiry_cancel(&instance->outbox.inquiry);
	if (instance->candidate.campaign.op == WIRE_CAMPAIGN_RUN)
		dp_candidate_resign(&instance->candidate);
}

void dp_instance_remove(struct dp_instance *instance)
{
	halt(instance);
	dp_candidate_cancel(&instance->candidate);
	dp_candidate_cancel(&instance->saver.candidate);
}

/* ---- commands and syncs ---- */

enum qr_error dp_instance_submit(struct dp_instance *instance, struct wire_label label,
				 struct qr_span command)
{
	enum qr_error error;

	if (instance->end.error != QR_OK)
		return instance->end.error;
	if (command.size_bytes > instance->config.command_max_bytes - DP_COMMAND_OVERHEAD_BYTES)
		return QR_TOO_LARGE;
	/* The snapshot that is chosen next could hold the command. */
	if (instance->feed.phase <= DP_FEED_CHOOSING) {
		return instance->feed.search_error != QR_OK ? instance->feed.search_error
							    : QR_AGAIN;
	}
	label.author = instance->author + instance->submitted + 1;
	error = dp_instance_append(instance, label, command);
	instance->submitted += error == QR_OK;
	return error == QR_AGAIN && instance->now_ns < instance->refuses_until_ns
		       ? instance->failure.error
		       : error;
}

uint64_t dp_instance_sync(struct dp_instance *instance)
{
	instance->due_ns = 0;
	return ++instance->syncs;
}

/** One TAIL confirms all syncs that came before it was asked. */
static void confirm_syncs(struct dp_instance *instance)
{
	enum qr_error error;

	if (instance->syncs_answered < instance->syncs_confirmed ||
	    instance->syncs_confirmed == instance->syncs)
		return;
	if (!dp_inquiry_is_open(&instance->tail))
		instance->syncs_asked = instance->syncs;
	error = dp_inquiry_tail(&instance->tail, WIRE_CAMPAIGN_NONE);
	if (error == QR_AGAIN)
		return;
	instance->syncs_confirmed = instance->syncs_asked;
	instance->sync_end = instance->tail.end;
	instance->sync_error = error;
	instance->sync_activity = DP_SYNCING;
}

void dp_instance_turn(struct dp_instance *instance, qr_ns now_ns)
{
	const struct dp_appender *appender = &instance->appender;

	instance->now_ns = now_ns;
	if (instance->end.error != QR_OK) {
		halt(instance);
		dp_candidate_turn(&instance->candidate, now_ns);
		dp_candidate_turn(&instance->saver.candidate, now_ns);
		instance->due_ns = qr_earlier(dp_candidate_deadline(&instance->candidate),
					      dp_candidate_deadline(&instance->saver.candidate));
		return;
	}
	instance->due_ns = DP_NEVER;
	if (appender->is_open && dp_producer_error(appender->producer) != QR_OK) {
		if (instance->submitted == instance->answered) {
			dp_instance_warn(instance, DP_SUBMITTING,
					 dp_producer_error(appender->producer));
		}
		dp_instance_fail_pending(instance, DP_SUBMITTING,
					 dp_producer_error(appender->producer));
		instance->duties_ns = now_ns + DP_INSTANCE_RETRY_NS;
		if (appender->producer->session == 0)
			instance->refuses_until_ns = instance->duties_ns;
	}
	if (dp_fifo_bytes(&instance->feed.inbox) == 0 || instance->has_progressed)
		instance->progress_ns = now_ns;
	instance->has_progressed = false;
	if (!dp_outbox_has_room(instance) &&
	    dp_instance_await(instance,
			      instance->progress_ns + instance->config.candidacy.timeout_ns)) {
		dp_instance_warn(instance, DP_STALLING, QR_BUSY);
		dp_instance_fail_pending(instance, DP_STALLING, QR_BUSY);
		instance->progress_ns = now_ns;
	}
	dp_feed_turn(instance);
	confirm_syncs(instance);
	dp_control_turn(instance);
	dp_duties_turn(instance);
	dp_outbox_turn(instance);
	dp_saver_turn(instance);
}

/* ---- records ---- */

static void finish_record(struct dp_instance *instance)
{
	const struct dp_received *record = dp_fifo_peek(&instance->feed.inbox);

	QR_ASSERT(record->offset >= instance->applied);
	dp_duties_note_time(instance, record);
	instance->applied = record->offset + 1;
	instance->volume += record->size_bytes + DP_COMMAND_OVERHEAD_BYTES;
	instance->outbox.record_bytes = 0;
	instance->has_begun = false;
	instance->has_progressed = true;
	dp_fifo_pop(&instance->feed.inbox);
}

/**
 * Decide whether a command with a sender applies. If so, `instance->sender` is its new row.
 * Otherwise that is NULL, and with QR_OK `ret_reply` is the reply to the first copy.
 * Errors: QR_STALE, QR_CONFLICT, QR_BUSY, as for the event DUPLICATE.
 */
static enum qr_error deduplicate(struct dp_instance *instance, const struct dp_received *record,
				 struct qr_span *ret_reply)
{
	const struct wire_label *label = &record->label;
	const struct dp_sender_row *known = dp_senders_find(&instance->senders, label->sender);
	uint32_t checksum = (uint32_t)qr_later(qr_crc32c(0, record->bytes, record->size_bytes), 1);

	instance->sender = NULL;
	if (known != NULL && label->sequence <= known->sequence) {
		if (label->sequence < known->sequence)
			return QR_STALE;
		if (known->checksum != 0 && known->checksum != checksum)
			return QR_CONFLICT;
		*ret_reply = dp_senders_reply(&instance->senders, known);
		return ret_reply->data != NULL ? QR_OK : QR_STALE;
	}
	instance->sender = dp_senders_add(&instance->senders, label->sender, record->time_ns);
	if (instance->sender == NULL) {
		QR_ASSERT(instance->version != 1);
		dp_instance_warn(instance, DP_DEDUPLICATING, QR_BUSY);
		return QR_BUSY;
	}
	instance->sender->sequence = label->sequence;
	instance->sender->checksum = checksum;
	return QR_OK;
}

/** Returns false if the command is another instance's and does not apply, so it needs no event. */
static bool begin_command(struct dp_instance *instance, const struct dp_received *record)
{
	struct quorate_event *event = &instance->event;
	struct qr_span data = {record->bytes, record->size_bytes};

	event->kind = QUORATE_EVENT_APPLY;
	if (instance->answered < instance->submitted &&
	    record->label.author == instance->author + instance->answered + 1)
		event->ticket = ++instance->answered;
	if (record->label.kind == WIRE_LABEL_SENT) {
		enum qr_error error = deduplicate(instance, record, &data);

		instance->trouble = (struct dp_trouble){error, DP_DEDUPLICATING, record->offset};
		event->error = (int32_t)error;
		event->wants_reply = instance->sender != NULL;
		if (instance->sender == NULL)
			event->kind = QUORATE_EVENT_DUPLICATE;
	}
	instance->state_digest.is_known &= event->kind != QUORATE_EVENT_APPLY;
	event->data = data.data;
	event->size_bytes = data.size_bytes;
	return event->kind == QUORATE_EVENT_APPLY || event->ticket != 0;
}

/** Advance through the inbox to the next event. Returns false if there is none. */
static bool apply(struct dp_instance *instance)
{
	for (;;) {
		const struct dp_received *record = dp_fifo_peek(&instance->feed.inbox);
		bool begins = !instance->has_begun;

		if (begins && dp_saver_begin(instance))
			return true;
		if (record == NULL || instance->saver.phase == DP_SAVER_WRITING_HEAD ||
		    instance->saver.phase == DP_SAVER_COPYING ||
		    (begins && !dp_outbox_has_room(instance)))
			return false;
		instance->has_begun = true;
		instance->time_ns = record->time_ns;
		instance->event = (struct quorate_event){.offset = record->offset,
							 .time_ns = record->time_ns};
		if (begins && instance->timer_ns != 0 && instance->timer_ns <= record->time_ns) {
			instance->timer_ns = 0;
			instance->state_digest.is_known = false;
			instance->event.kind = QUORATE_EVENT_TIMER;
			return true;
		}
		if (record->label.kind == WIRE_LABEL_DIGESTS) {
			dp_duties_check_digests(
				instance, (struct qr_span){record->bytes, record->size_bytes});
		} else if (record->label.kind == WIRE_LABEL_CONTROL) {
			dp_control_apply(instance,
					 (struct qr_span){record->bytes, record->size_bytes});
		} else if (record->label.kind != WIRE_LABEL_TICK &&
			   begin_command(instance, record)) {
			return true;
		}
		instance->event.kind = 0;
		finish_record(instance);
		if (instance->end.error != QR_OK)
			return false;
	}
}

void dp_instance_reply(struct dp_instance *instance, struct qr_span reply)
{
	if (instance->event.wants_reply)
		dp_senders_keep_reply(&instance->senders, instance->sender, reply);
}

/* ---- events ---- */

static bool report(struct dp_instance *instance, enum quorate_event_kind kind, uint64_t ticket,
		   struct dp_trouble trouble)
{
	instance->trouble = trouble;
	instance->event = (struct quorate_event){
		.kind = (int32_t)kind, .error = (int32_t)trouble.error, .ticket = ticket};
	return true;
}

/** The events that do not touch the state. Returns false if none is due. */
static bool notify(struct dp_instance *instance)
{
	qr_index epoch = instance->candidate.epoch;

	if (instance->warning_bits != 0) {
		int activity = __builtin_ctz(instance->warning_bits);

		instance->warning_bits &= instance->warning_bits - 1;
		return report(instance, QUORATE_EVENT_WARNING, 0, instance->warnings[activity]);
	}
	if (instance->reported_epoch != epoch) {
		bool is_deposed = instance->reported_epoch != 0;

		instance->event = (struct quorate_event){
			.kind = is_deposed ? QUORATE_EVENT_DEPOSED : QUORATE_EVENT_ELECTED,
			.epoch = is_deposed ? instance->reported_epoch : epoch};
		instance->reported_epoch = is_deposed ? 0 : epoch;
		return true;
	}
	if (instance->answered < instance->failed) {
		return report(instance, QUORATE_EVENT_FAILED, ++instance->answered,
			      instance->failure);
	}
	if (instance->syncs_answered < instance->syncs_confirmed &&
	    (instance->sync_error != QR_OK || dp_feed_has_applied(instance, instance->sync_end))) {
		return report(instance, QUORATE_EVENT_SYNCED, ++instance->syncs_answered,
			      (struct dp_trouble){instance->sync_error, instance->sync_activity,
						  instance->applied});
	}
	return false;
}

void dp_instance_finish_event(struct dp_instance *instance)
{
	if (instance->event.kind == QUORATE_EVENT_APPLY ||
	    instance->event.kind == QUORATE_EVENT_DUPLICATE)
		finish_record(instance);
	instance->event = (struct quorate_event){0};
}

enum qr_error dp_instance_next(struct dp_instance *instance)
{
	dp_instance_finish_event(instance);
	if (instance->end.error == QR_OK &&
	    (dp_loader_next(instance) || notify(instance) ||
	     (instance->feed.phase == DP_FEED_APPLYING && !instance->is_leaving &&
	      (apply(instance) || (instance->end.error == QR_OK && notify(instance))))))
		return QR_OK;
	return instance->end.error != QR_OK ? instance->end.error : QR_AGAIN;
}

bool dp_instance_leave(struct dp_instance *instance)
{
	/* A transaction that is left open would make the successor wait for the nodes' verdict. */
	bool has_transaction = instance->end.error == QR_OK &&
			       (instance->outbox.until != 0 || instance->outbox.is_tying);

	/* The event stays unfinished, because the program may have failed to apply it. */
	if (!instance->is_leaving)
		instance->due_ns = 0;
	instance->is_leaving = true;
	return instance->candidate.campaign.op == WIRE_CAMPAIGN_OBSERVE &&
	       instance->saver.candidate.campaign.op == WIRE_CAMPAIGN_OBSERVE &&
	       instance->saver.phase == DP_SAVER_IDLE && !has_transaction &&
	       (!instance->appender.is_open ||
		dp_producer_pending(instance->appender.producer) == 0);
}

/*
 * An instance's life and its events (instance.h). Owns its parts, and gives them their turns.
 *
 * A crash loses nothing: the next instance loads a snapshot and applies the rest.
 */
#include "dataplane/client/state_machine/internal.h"

#define LETTERS 64u		 /* at least; the largest result needs 61 */
#define HALTED_NS (2000 * QR_MS) /* A pause for a failure warns after this time. */
#define SAVER_LEASES 12u	 /* the saver's lease, in those of the elected instance */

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
	struct dp_instance parts = {
		.client = client,
		.config = *config,
		.version = 1,
		.latest_skip = DP_NO_STEP,
		.attendance = {.is_required = config->is_observer, .attempt = 1},
		.pause = {.failed = DP_NO_STEP, .vote.step = DP_NO_STEP}};
	const struct dp_mailbox_config mailbox = {
		LETTERS + config->command_max_bytes / WIRE_LETTER_BYTES,
		config->candidacy.timeout_ns, dp_answers_on_letter, dp_attendance_on_page,
		instance};

	dp_senders_init(&parts.senders, arena, &config->senders);
	parts.appender = parts.saver.appender =
		(struct dp_appender){.client = client,
				     .record_max_bytes = config->command_max_bytes,
				     .timeout_ns = config->candidacy.timeout_ns};
	dp_appender_init(&parts.appender, arena);
	dp_appender_init(&parts.saver.appender, arena);
	dp_mailbox_init(&parts.mailbox, arena, &mailbox);
	dp_rules_init(&parts.rules, arena);
	parts.skips = dp_fifo_create(arena, 16 * (size_t)config->command_max_bytes);
	parts.switches = dp_fifo_create(arena, config->command_max_bytes);
	parts.scanner.memory = dp_feed_reserve(config, arena);
	parts.initial.image.start = qr_arena_take(arena, config->initial_bytes, 64);
	dp_answers_init(&parts, arena);
	dp_feed_init(&parts, arena);
	parts.digests = dp_fifo_create(arena, 2 * (size_t)config->command_max_bytes);
	parts.outbox.outputs = parts.outbox.small =
		dp_fifo_create(arena, 4 * (size_t)config->outputs_max_bytes);
	parts.outbox.batch_bytes = DP_OUTPUTS_BATCH_BYTES;
	parts.stage = qr_arena_take(arena, DP_STAGE_BYTES, 64);
	if (instance == NULL)
		return NULL;
	*instance = parts;
	instance->author = qr_prng_next(&client->prng) | 1;
	instance->outbox.member = qr_prng_next(&client->prng) | 1;
	instance->answers.syncs.tail.instance = instance;
	instance->syncs.tail.instance = instance->feed.inquiry.instance = instance;
	instance->outbox.inquiry.instance = instance->saver.inquiry.instance = instance;
	return instance;
}

void dp_instance_start(struct dp_instance *instance,
		       const struct dp_machine_place places[DP_MACHINE_PARTITIONS])
{
	memcpy(instance->config.places, places, sizeof(instance->config.places));
	dp_mailbox_open(&instance->mailbox, instance->client,
			&instance->config.places[DP_COMMANDS]);
	init_candidate(instance, &instance->candidate, DP_ELECTION, 1);
	init_candidate(instance, &instance->saver.candidate, DP_SNAPSHOTS, SAVER_LEASES);
}

void dp_instance_miss_start(struct dp_instance *instance, enum qr_error error, qr_ns now_ns)
{
	instance->now_ns = now_ns;
	dp_instance_warn(instance, DP_READING, error);
	instance->syncs.confirmed = instance->syncs.count;
	instance->syncs.error = error;
	instance->syncs.activity = DP_SYNCING;
}

/** Stop all work but the resignations. */
static void halt(struct dp_instance *instance)
{
	dp_feed_stop(instance);
	dp_saver_stop(instance);
	dp_appender_close(&instance->appender, &instance->config.places[DP_COMMANDS]);
	dp_scanner_stop(instance);
	dp_mailbox_close(&instance->mailbox);
	dp_inquiry_cancel(&instance->syncs.tail);
	dp_inquiry_cancel(&instance->answers.syncs.tail);
	dp_inquiry_cancel(&instance->feed.inquiry);
	dp_inquiry_cancel(&instance->outbox.inquiry);
	if (instance->candidate.campaign.op == WIRE_CAMPAIGN_RUN)
		dp_candidate_resign(&instance->candidate);
}

void dp_instance_remove(struct dp_instance *instance)
{
	halt(instance);
	dp_outbox_clear(instance);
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
	/* The first JOIN removes dead members, which could keep the command from being skipped. */
	if (instance->attendance.is_required && instance->attendance.joined_attempt == 0) {
		error = instance->mailbox.error != QR_OK ? instance->mailbox.error : QR_AGAIN;
	} else {
		error = dp_instance_append(instance, label, command);
	}
	instance->submitted += error == QR_OK;
	return error == QR_AGAIN && instance->now_ns < instance->refuses_until_ns
		       ? instance->failure.error
		       : error;
}

uint64_t dp_instance_sync(struct dp_instance *instance)
{
	instance->due_ns = 0;
	return ++instance->syncs.count;
}

/* ---- turns ---- */

static void watch_session(struct dp_instance *instance)
{
	enum qr_error error = dp_appender_error(&instance->appender);
	bool has_opened = instance->appender.producer->session != 0;

	if (error == QR_OK)
		return;
	if (instance->submitted == instance->answered || error == QR_DENIED) {
		dp_instance_warn(instance,
				 instance->attendance.is_appending ? DP_JOINING : DP_SUBMITTING,
				 error);
	}
	dp_instance_fail_pending(instance, DP_SUBMITTING, error);
	instance->duties_ns = instance->now_ns + DP_INSTANCE_RETRY_NS;
	if (!has_opened)
		instance->refuses_until_ns = instance->duties_ns;
}

/** Commands and syncs fail while the instance waits for a decision, or for room in the outbox. */
static void watch_progress(struct dp_instance *instance)
{
	bool has_failed = instance->pause.failed != DP_NO_STEP;
	enum dp_activity activity = has_failed ? DP_HALTING : DP_STALLING;

	if (instance->has_asked)
		instance->asked_ns = instance->now_ns;
	if (dp_fifo_bytes(&instance->feed.inbox) == 0 || instance->has_progressed)
		instance->progress_ns = instance->now_ns;
	instance->has_progressed = instance->has_asked = false;
	if (has_failed && dp_instance_await(instance, instance->pause.since_ns + HALTED_NS)) {
		dp_instance_warn(instance, DP_HALTING, QR_BUSY);
		instance->warnings[DP_HALTING].offset = instance->applied;
	}
	if ((has_failed || !dp_outbox_has_room(instance)) &&
	    dp_instance_await(instance, qr_later(instance->progress_ns,
						 has_failed ? 0 : instance->outbox.blocked_ns) +
						instance->config.candidacy.timeout_ns)) {
		if (!has_failed)
			dp_instance_warn(instance, DP_STALLING, QR_BUSY);
		dp_instance_fail_pending(instance, activity, QR_BUSY);
		instance->progress_ns = instance->now_ns;
	}
}

void dp_instance_turn(struct dp_instance *instance, qr_ns now_ns)
{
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
	watch_session(instance);
	watch_progress(instance);
	dp_feed_turn(instance);
	dp_syncs_confirm(&instance->syncs);
	dp_syncs_confirm(&instance->answers.syncs);
	dp_attendance_turn(instance);
	dp_scanner_turn(instance);
	dp_duties_turn(instance);
	dp_outbox_turn(instance);
	dp_saver_turn(instance);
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
	if (dp_syncs_is_due(instance, &instance->syncs)) {
		return report(instance, QUORATE_EVENT_SYNCED, ++instance->syncs.answered,
			      (struct dp_trouble){instance->syncs.error, instance->syncs.activity,
						  instance->applied});
	}
	return dp_answers_next_query(instance);
}

void dp_instance_finish_event(struct dp_instance *instance)
{
	if (instance->end.error != QR_OK)
		instance->event.kind = 0; /* Its result must reach no caller. */
	if (instance->event.kind == QUORATE_EVENT_QUERY) {
		dp_answers_finish_query(instance);
	} else if (dp_instance_is_applying(instance) ||
		   instance->event.kind == QUORATE_EVENT_DUPLICATE) {
		dp_steps_finish(instance);
	}
	instance->event = (struct quorate_event){0};
}

enum qr_error dp_instance_next(struct dp_instance *instance)
{
	instance->has_asked = true;
	dp_instance_finish_event(instance);
	if (instance->end.error == QR_OK && dp_loader_next(instance))
		return QR_OK;
	if (instance->end.error == QR_OK && notify(instance))
		return QR_OK;
	if (instance->end.error == QR_OK && instance->feed.phase == DP_FEED_APPLYING &&
	    !instance->is_leaving &&
	    (dp_steps_next(instance) || (instance->end.error == QR_OK && notify(instance))))
		return QR_OK;
	instance->event.kind = 0;
	return instance->end.error != QR_OK ? instance->end.error : QR_AGAIN;
}

bool dp_instance_leave(struct dp_instance *instance)
{
	/* A transaction that is left open would make the successor wait for the nodes' verdict. */
	bool has_transaction = instance->end.error == QR_OK &&
			       (instance->outbox.is_transacting || instance->outbox.is_tying);

	/* The event stays unfinished, because the program may have failed to apply it. */
	if (!instance->is_leaving)
		instance->due_ns = 0;
	instance->is_leaving = true;
	return instance->candidate.campaign.op == WIRE_CAMPAIGN_OBSERVE &&
	       instance->saver.candidate.campaign.op == WIRE_CAMPAIGN_OBSERVE &&
	       instance->saver.phase == DP_SAVER_IDLE && !has_transaction &&
	       dp_attendance_has_left(instance) &&
	       (!instance->appender.is_open ||
		dp_producer_pending(instance->appender.producer) == 0);
}

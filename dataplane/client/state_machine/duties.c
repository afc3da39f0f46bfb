/*
 * An instance's candidacy, and the records that only the elected instance appends: ticks and
 * digests. Owns the queue of digests.
 *
 * Both kinds are harmless if they come twice, or from an instance that has lost its lease.
 */
#include "dataplane/client/state_machine/internal.h"

#define VOTE_NS (3000 * QR_MS) /* at least, for a majority to gather */
#define RECENT_NS (10000 * QR_MS)
#define DIGESTS_NS (100 * QR_MS)
#define DIGESTS_MAX_BYTES (16u << 10) /* in one record */

/* ---- the candidacy ---- */

/** An instance that lags, or takes no events, would hold up the timer and the outputs. */
static bool is_fit(struct dp_instance *instance)
{
	qr_ns lease_ns = instance->config.candidacy.lease_ms * QR_MS;
	bool is_elected = dp_instance_is_elected(instance);

	if (instance->is_leaving) {
		return is_elected &&
		       (dp_outbox_has_any_before(&instance->outbox, instance->applied) ||
			instance->saver.phase != DP_SAVER_IDLE);
	}
	if (!instance->config.is_candidate || instance->feed.phase != DP_FEED_APPLYING ||
	    dp_instance_lacks_digests(instance) || instance->pause.vote.step != DP_NO_STEP)
		return false;
	if (!dp_outbox_has_room(instance))
		return true; /* Only publishing lets this instance continue. */
	return instance->feed.has_caught_up && (is_elected || !instance->saver.is_with_program) &&
	       instance->now_ns < instance->progress_ns + qr_later(lease_ns, DP_STUCK_NS);
}

static void campaign(struct dp_instance *instance)
{
	struct dp_candidate *candidate = &instance->candidate;

	if (candidate->error != QR_OK)
		dp_instance_warn(instance, DP_ELECTING, candidate->error);
	candidate->error = QR_OK;
	dp_candidate_turn(candidate, instance->now_ns);
	if (!is_fit(instance)) {
		if (candidate->campaign.op == WIRE_CAMPAIGN_RUN)
			dp_candidate_resign(candidate);
	} else if (candidate->campaign.op == WIRE_CAMPAIGN_OBSERVE) {
		dp_candidate_campaign(candidate);
	}
	dp_candidate_turn(candidate, instance->now_ns);
	instance->due_ns = qr_earlier(instance->due_ns, dp_candidate_deadline(candidate));
}

/* ---- the timer ---- */

void dp_instance_set_timer(struct dp_instance *instance, uint64_t time_ns)
{
	QR_ASSERT(dp_instance_is_applying(instance));
	instance->timer_ns = time_ns;
}

/** An own tick corrects the estimate in both directions, because clocks drift and step. */
void dp_duties_note_time(struct dp_instance *instance, const struct dp_received *record)
{
	int64_t clock_offset_ns = (int64_t)(record->time_ns - record->arrived_ns);

	if (record->label.kind == WIRE_LABEL_TICK && record->label.author == instance->author) {
		instance->is_ticking = false;
		instance->knows_clock = true;
		instance->clock_offset_ns = clock_offset_ns;
		instance->duties_ns = record->arrived_ns + QR_MS;
	} else if (clock_offset_ns > instance->clock_offset_ns) {
		instance->clock_offset_ns = clock_offset_ns;
	}
}

/** The instance needs no wall clock: its first tick tells it the cluster's time. */
static void tick(struct dp_instance *instance)
{
	uint64_t time_ns = instance->now_ns + (uint64_t)instance->clock_offset_ns;
	uint64_t left_ns = qr_earlier(qr_later(instance->timer_ns, time_ns) - time_ns, INT64_MAX);

	if (instance->timer_ns != 0 && !instance->is_ticking &&
	    (!instance->knows_clock || dp_instance_await(instance, instance->now_ns + left_ns))) {
		instance->is_ticking =
			dp_instance_append(instance, (struct wire_label){.kind = WIRE_LABEL_TICK},
					   (struct qr_span){0}) == QR_OK;
	}
}

/* ---- digests ---- */

/** Give the snapshot up if the program has loaded another state than the saver had. */
static void check_loaded_state(struct dp_instance *instance, uint64_t digest)
{
	const struct dp_state_digest *saved = &instance->feed.head.digest;

	if (saved->is_known && saved->value != digest)
		dp_instance_fail_load(instance, DP_CHECKING_LOAD);
}

void dp_instance_digest(struct dp_instance *instance, uint64_t digest)
{
	struct dp_fifo *digests = &instance->digests;

	QR_ASSERT(dp_instance_is_applying(instance) || instance->event.kind == QUORATE_EVENT_LOAD);
	if (instance->config.ignores_digests)
		return;
	instance->has_given_digest = true;
	instance->state_digest = (struct dp_state_digest){true, digest};
	if (instance->event.kind == QUORATE_EVENT_LOAD) {
		check_loaded_state(instance, digest);
		return;
	}
	if (dp_fifo_bytes(digests) == 0 ||
	    instance->latest_digest->offset != instance->event.offset) {
		while ((instance->latest_digest =
				dp_fifo_push(digests, sizeof(struct dp_digest))) == NULL)
			dp_fifo_pop(digests);
	}
	*instance->latest_digest = (struct dp_digest){instance->event.offset, digest};
}

/** Returns false if the instance's own digest for that record differs. */
static bool compare_digest(struct dp_instance *instance, struct dp_digest logged)
{
	const struct dp_digest *own;

	if (logged.offset >= instance->applied)
		return true; /* No instance has written this pair. */
	if (instance->agreement == DP_NO_DIGESTS)
		instance->agreement = DP_UNCOMPARED;
	if (logged.offset < instance->digests_compared)
		return true;
	instance->agreement = DP_DIGEST_MISSED;
	while ((own = dp_fifo_peek(&instance->digests)) != NULL && own->offset <= logged.offset) {
		if (own->offset == logged.offset && own->value != logged.value)
			return false;
		if (own->offset == logged.offset)
			instance->agreement = DP_AGREED;
		dp_fifo_pop(&instance->digests);
	}
	instance->digests_compared = logged.offset + 1;
	return true;
}

bool dp_duties_has_digest(const struct dp_instance *instance, struct dp_vote vote)
{
	uint64_t position = instance->digests.head;
	const struct dp_digest *own;

	while ((own = dp_fifo_step(&instance->digests, &position)) != NULL) {
		if (dp_record_step(own->offset) == vote.step)
			return own->value == vote.digest;
	}
	return false;
}

/**
 * New code must not outvote the history that it replays. So an instance disputes only digests from
 * its own time, or recent ones of a live member.
 */
static bool may_dispute(const struct dp_instance *instance, const struct dp_received *record)
{
	const struct dp_rules_member *accused =
		dp_rules_find(&instance->rules, record->label.author);
	bool is_live = accused != NULL && accused->until == DP_LIVE;

	/* A vote needs a third member. */
	return instance->attendance.is_member && instance->rules.count >= 2u + (accused != NULL) &&
	       record->time_ns + (is_live ? RECENT_NS : 0) >= instance->attendance.first_time_ns;
}

static void lose_dispute(struct dp_instance *instance)
{
	dp_instance_end(instance, DP_CHECKING, QR_CORRUPT);
	instance->end.offset = instance->pause.vote.step / 2;
}

void dp_duties_check_digests(struct dp_instance *instance, const struct dp_received *record)
{
	struct qr_reader reader = qr_reader_over(record->bytes, record->size_bytes);

	if (dp_rules_is_outvoted(&instance->rules, record->label.author))
		return;
	while (!instance->config.ignores_digests &&
	       qr_reader_left(&reader) >= WIRE_DIGEST_PAIR_BYTES) {
		const struct dp_digest *own;
		struct dp_digest logged;

		logged.offset = qr_read_u64(&reader);
		logged.value = qr_read_u64(&reader);
		if (compare_digest(instance, logged))
			continue;
		own = dp_fifo_peek(&instance->digests);
		instance->pause =
			(struct dp_pause){.failed = DP_NO_STEP,
					  .vote = {dp_record_step(own->offset), own->value},
					  .accused = record->label.author,
					  .since_ns = instance->now_ns};
		instance->due_ns = 0;
		if (!may_dispute(instance, record))
			lose_dispute(instance);
		return;
	}
	if (dp_instance_lacks_digests(instance))
		dp_instance_warn(instance, DP_CHECKING, QR_CONFIG);
}

/** One record of digests is under way at a time, and its return empties the front of the queue. */
static void send_digests(struct dp_instance *instance)
{
	const struct dp_digest *own = dp_fifo_peek(&instance->digests);
	uint64_t position = instance->digests.head;
	uint8_t bytes[DIGESTS_MAX_BYTES];
	struct qr_writer writer;
	size_t room_bytes;
	qr_offset end = 0;

	if (own == NULL || own->offset < instance->digests_sent ||
	    own->offset >= instance->applied ||
	    (dp_fifo_bytes(&instance->digests) < DIGESTS_MAX_BYTES &&
	     !dp_instance_await(instance, instance->digests_ns)))
		return;
	room_bytes = dp_appender_room_bytes(&instance->appender, instance->log_max_bytes);
	writer = qr_writer_over(bytes, qr_earlier(sizeof(bytes), room_bytes));
	while (qr_writer_left(&writer) >= WIRE_DIGEST_PAIR_BYTES &&
	       (own = dp_fifo_step(&instance->digests, &position)) != NULL &&
	       own->offset < instance->applied) {
		qr_write_u64(&writer, own->offset);
		qr_write_u64(&writer, own->value);
		end = own->offset + 1;
	}
	if (dp_instance_append(instance, (struct wire_label){.kind = WIRE_LABEL_DIGESTS},
			       (struct qr_span){bytes, qr_writer_size(&writer)}) == QR_OK) {
		instance->digests_sent = end;
		instance->digests_ns = instance->now_ns + DIGESTS_NS;
	}
}

void dp_duties_turn(struct dp_instance *instance)
{
	qr_ns vote_ns = qr_later(instance->config.candidacy.lease_ms * QR_MS, VOTE_NS);

	if (instance->pause.vote.step != DP_NO_STEP &&
	    dp_instance_await(instance, instance->pause.since_ns + vote_ns))
		lose_dispute(instance);
	campaign(instance);
	instance->knows_clock &= dp_instance_is_elected(instance);
	if (dp_instance_is_elected(instance) && dp_instance_is_sound(instance) &&
	    !instance->is_leaving && dp_instance_await(instance, instance->duties_ns)) {
		tick(instance);
		send_digests(instance);
	}
}

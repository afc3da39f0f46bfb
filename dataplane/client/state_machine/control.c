/*
 * Passes the records to the rules (rules.h), and acts on what those decide. Owns the queues of
 * skips and switches.
 *
 * Records come from the feed, or earlier from the scanner. The rules take each of them once.
 */
#include "dataplane/client/state_machine/internal.h"

/** Another program would save its own state over the machine's, and drop the outputs. */
static void check_program(struct dp_instance *instance)
{
	if (instance->config.is_candidate && dp_instance_is_misnamed(instance))
		dp_instance_end(instance, DP_IDENTIFYING, QR_CONFIG);
}

void dp_control_restart(struct dp_instance *instance)
{
	struct dp_scanner *scanner = &instance->scanner;

	check_program(instance);
	dp_scanner_stop(instance);
	dp_fifo_clear(&instance->skips);
	dp_fifo_clear(&instance->switches);
	instance->program_version = instance->rules.version;
	instance->attendance.is_required |= instance->rules.has_begun;
	scanner->next = instance->applied;
	scanner->is_verified = false;
	if (scanner->next > scanner->witness) {
		scanner->witness = scanner->next;
		scanner->witness_time_ns = instance->time_ns;
	}
}

static void queue(struct dp_instance *instance, struct dp_fifo *fifo, uint64_t step)
{
	const char *cause = fifo == &instance->skips ? instance->rules.cause : "";
	struct dp_decided *decided;

	if (instance->config.is_observer)
		return;
	decided = dp_fifo_push(fifo, sizeof(*decided) + strlen(cause) + 1);
	if (decided == NULL) {
		dp_instance_end(instance, DP_UNDOING, QR_TOO_LARGE);
		return;
	}
	*decided = (struct dp_decided){step, instance->rules.version};
	memcpy(decided->cause, cause, strlen(cause) + 1);
}

/** The state has a step that the machine lacks. If only the snapshot is to blame, take another. */
static void disown_state(struct dp_instance *instance, enum dp_activity activity, uint64_t step)
{
	if (dp_steps_bound(instance) == dp_timer_step(instance->feed.base)) {
		instance->feed.must_reload = instance->feed.must_reject = true;
	} else {
		dp_instance_end(instance, activity, QR_CORRUPT);
		instance->end.offset = step / 2;
	}
}

static void take_skip(struct dp_instance *instance, uint64_t step)
{
	struct dp_pause *pause = &instance->pause;

	queue(instance, &instance->skips, step);
	instance->latest_skip = step;
	if (pause->failed == step) {
		instance->warnings[DP_FAILING].error = QR_OK; /* Each skip deserves its warning. */
		dp_instance_warn(instance, DP_FAILING, QR_ABORTED);
		instance->warnings[DP_FAILING].offset = step / 2;
		instance->feed.must_reload |= pause->is_dirty;
		pause->failed = DP_NO_STEP;
	} else if (step < dp_steps_bound(instance) && !instance->config.is_observer) {
		disown_state(instance, DP_UNDOING, step);
	}
}

static void take_vote(struct dp_instance *instance, struct dp_vote won)
{
	bool is_judged =
		!instance->config.ignores_digests && !instance->config.is_observer &&
		won.step < dp_steps_bound(instance) &&
		(instance->has_given_digest || won.step < dp_timer_step(instance->feed.base));

	if (is_judged && !dp_duties_has_digest(instance, won)) {
		disown_state(instance, DP_DISPUTING, won.step);
	} else if (instance->pause.vote.step == won.step) {
		instance->pause.vote.step = DP_NO_STEP;
		instance->digests_sent = 0;
	}
}

static void note_membership(struct dp_instance *instance, const struct dp_received *record,
			    const struct dp_control *control)
{
	struct dp_attendance *attendance = &instance->attendance;
	const struct dp_rules_member *own = dp_rules_find(&instance->rules, instance->mailbox.id);

	attendance->is_required = true;
	attendance->is_member =
		own != NULL && own->until == DP_LIVE && own->attempt == attendance->attempt;
	if (record->label.author != instance->mailbox.id || control->op != WIRE_MACHINE_JOIN)
		return;
	if (own == NULL)
		dp_instance_end(instance, DP_JOINING, QR_TOO_LARGE);
	if (attendance->first_time_ns == 0)
		attendance->first_time_ns = record->time_ns;
}

static void take_control(struct dp_instance *instance, const struct dp_received *record,
			 const struct dp_control *control)
{
	const struct dp_ruling ruling =
		dp_rules_apply(&instance->rules, record->offset, record->label.author, control);
	struct dp_pause *pause = &instance->pause;

	check_program(instance);
	note_membership(instance, record, control);
	if (ruling.is_switched)
		queue(instance, &instance->switches, instance->rules.switched);
	if (ruling.skipped != DP_NO_STEP)
		take_skip(instance, ruling.skipped);
	if (ruling.won.step != DP_NO_STEP)
		take_vote(instance, ruling.won);
	/* A snapshot shortens the next replay, and lets the old version or the losers' state go. */
	if (ruling.is_switched || ruling.skipped != DP_NO_STEP || ruling.won.step != DP_NO_STEP ||
	    control->op == WIRE_MACHINE_SAVE)
		instance->saver.wanted = qr_later(instance->saver.wanted, record->offset + 1);
	if (pause->failed < instance->rules.passed) { /* Another instance has taken the step. */
		if (pause->is_dirty)
			dp_instance_end(instance, DP_FAILING, QR_CORRUPT);
		pause->failed = DP_NO_STEP;
	}
	instance->due_ns = 0;
}

void dp_control_take(struct dp_instance *instance, const struct dp_received *record,
		     struct qr_span value)
{
	struct dp_scanner *scanner = &instance->scanner;
	struct dp_control control;

	if (record->offset < scanner->next)
		return;
	scanner->next = record->offset + 1;
	if (scanner->next > scanner->witness) {
		scanner->witness = scanner->next;
		scanner->witness_time_ns = record->time_ns;
	}
	if (record->label.kind == WIRE_LABEL_DIGESTS &&
	    value.size_bytes >= WIRE_DIGEST_PAIR_BYTES) {
		struct qr_reader last =
			qr_reader_over(value.data + value.size_bytes - WIRE_DIGEST_PAIR_BYTES, 8);

		scanner->digested = qr_read_u64(&last) + 1;
	}
	if (record->label.kind != WIRE_LABEL_CONTROL)
		return;
	if (dp_control_decode(value, &control) == QR_OK) {
		take_control(instance, record, &control);
	} else {
		dp_instance_end(instance, DP_READING, QR_UNSUPPORTED);
	}
}

/*
 * Turns the inbox's records into the program's steps (rules.h). Owns the replicated state that is
 * not the program's.
 *
 * That state changes only with the records of the commands' partition, in their order, or by a
 * load. After a failed step it is as wrong as the program's, and the same load repairs both.
 */
#include "consensus/base/crc.h"
#include "dataplane/client/state_machine/internal.h"

enum verdict { RUN, SKIP, WAIT };

uint64_t dp_steps_bound(const struct dp_instance *instance)
{
	const struct dp_received *record = dp_fifo_peek(&instance->feed.inbox);

	if (!instance->has_begun)
		return dp_timer_step(instance->applied);
	return dp_timer_step(record->offset) + !instance->is_timer_due +
	       dp_instance_is_applying(instance);
}

static void pass(struct dp_instance *instance, uint64_t step)
{
	instance->reached = qr_later(instance->reached, step + 1);
}

/* ---- failures ---- */

static void pause_at(struct dp_instance *instance, uint64_t step, bool is_dirty, const char *cause)
{
	size_t size_bytes = qr_earlier(strlen(cause), DP_CAUSE_BYTES - 1);

	while ((cause[size_bytes] & 0xc0) == 0x80 && size_bytes != 0)
		size_bytes--; /* Cut UTF-8 between two characters. */
	memcpy(instance->cause, cause, size_bytes);
	instance->cause[size_bytes] = '\0';
	instance->pause = (struct dp_pause){step, is_dirty, {DP_NO_STEP, 0}, 0, instance->now_ns};
	instance->reached = qr_later(instance->reached, step);
	instance->due_ns = 0;
}

void dp_instance_fail(struct dp_instance *instance, const char *cause)
{
	uint64_t step = dp_steps_bound(instance) - 1;

	if (instance->event.kind == QUORATE_EVENT_QUERY) {
		(void)dp_answers_set(
			&instance->answers, QR_ABORTED,
			(struct qr_span){(const uint8_t *)cause,
					 qr_earlier(strlen(cause), DP_CAUSE_BYTES - 1)});
		return;
	}
	QR_ASSERT(dp_instance_is_applying(instance));
	dp_outbox_take_back(instance);
	instance->answered -= instance->event.ticket != 0;
	instance->event = (struct quorate_event){0};
	pause_at(instance, step, true, cause);
	if (!instance->attendance.is_required) {
		dp_instance_end(instance, DP_FAILING, QR_UNSUPPORTED);
	} else if (dp_instance_is_misnamed(instance)) { /* Its failure proves nothing either. */
		dp_instance_end(instance, DP_IDENTIFYING, QR_CONFIG);
	} else if (dp_instance_lacks_digests(instance)) {
		dp_instance_end(instance, DP_CHECKING, QR_CONFIG);
	} else if (instance->reached > step || instance->rules.passed > step) {
		dp_instance_end(instance, DP_FAILING, QR_CORRUPT);
	}
}

/** With SKIP, `cause` has the failure's text. */
static enum verdict judge(struct dp_instance *instance, uint64_t step)
{
	const struct dp_decided *skip;

	while ((skip = dp_fifo_peek(&instance->skips)) != NULL && skip->step < step)
		dp_fifo_pop(&instance->skips);
	if (skip != NULL && skip->step == step) {
		memcpy(instance->cause, skip->cause, strlen(skip->cause) + 1);
		return SKIP;
	}
	/* The step may crash the process, so an instance reports it without trying. */
	if (instance->rules.waived == step && dp_rules_is_open(&instance->rules, step) &&
	    instance->reached <= step) {
		pause_at(instance, step, false, "an operator has skipped it");
		return WAIT;
	}
	return dp_instance_check_version(instance, instance->program_version) ? RUN : WAIT;
}

/* ---- results ---- */

enum qr_error dp_instance_reply(struct dp_instance *instance, struct qr_span reply)
{
	if (!instance->event.wants_reply || instance->answers.status == QR_REFUSED)
		return QR_OK;
	return dp_answers_set(&instance->answers, QR_OK, reply);
}

void dp_instance_refuse(struct dp_instance *instance, struct qr_span reason)
{
	reason.size_bytes = qr_earlier(reason.size_bytes, QUORATE_REPLY_BYTES_MAX);
	(void)dp_answers_set(&instance->answers, QR_REFUSED, reason);
}

static void finish_command(struct dp_instance *instance)
{
	const struct dp_answers *answers = &instance->answers;

	if (answers->status == QR_REFUSED) {
		dp_outbox_take_back(instance);
		instance->timer_ns = instance->earlier_timer_ns;
	}
	if (instance->sender != NULL &&
	    (answers->status == QR_OK || answers->status == QR_REFUSED)) {
		instance->sender->is_refusal = answers->status == QR_REFUSED;
		dp_senders_keep_reply(&instance->senders, instance->sender,
				      (struct qr_span){answers->bytes, answers->size_bytes});
	}
}

static void finish_record(struct dp_instance *instance)
{
	const struct dp_received *record = dp_fifo_peek(&instance->feed.inbox);

	QR_ASSERT(record->offset >= instance->applied);
	if (wire_label_is_call(&record->label))
		dp_answers_finish_call(instance, record);
	dp_duties_note_time(instance, record);
	pass(instance, dp_record_step(record->offset));
	instance->applied = record->offset + 1;
	instance->volume += record->size_bytes + DP_COMMAND_OVERHEAD_BYTES;
	instance->has_begun = false;
	instance->has_progressed = true;
	dp_fifo_pop(&instance->feed.inbox);
}

void dp_steps_finish(struct dp_instance *instance)
{
	if (instance->event.kind == QUORATE_EVENT_TIMER) {
		instance->is_timer_due = false;
		pass(instance, dp_timer_step(instance->event.offset));
		return;
	}
	if (instance->event.kind == QUORATE_EVENT_APPLY)
		finish_command(instance);
	finish_record(instance);
}

/* ---- steps ---- */

static void begin_event(struct dp_instance *instance, const struct dp_received *record,
			enum quorate_event_kind kind)
{
	instance->event = (struct quorate_event){.kind = (int32_t)kind,
						 .offset = record->offset,
						 .time_ns = record->time_ns,
						 .version = instance->program_version};
	instance->outbox.earlier_count = instance->outbox.record_count;
	instance->earlier_timer_ns = instance->timer_ns;
	instance->answers.status = QR_UNSUPPORTED; /* until the program replies */
	instance->answers.size_bytes = 0;
	instance->state_digest.is_known &= kind == QUORATE_EVENT_DUPLICATE;
}

/**
 * Decide whether a command with a sender applies. If so, `instance->sender` is its new row.
 * Otherwise `ret_reply` is the reply to the first copy, with QR_OK or QR_REFUSED.
 * Errors: QR_STALE, QR_CONFLICT, QR_BUSY, as for the event DUPLICATE.
 */
static enum qr_error deduplicate(struct dp_instance *instance, const struct dp_received *record,
				 struct qr_span *ret_reply)
{
	const struct wire_label *label = &record->label;
	const struct dp_sender_row *known = dp_senders_find(&instance->senders, label->sender);
	uint32_t checksum = (uint32_t)qr_later(qr_crc32c(0, record->bytes, record->size_bytes), 1);

	if (known != NULL && label->sequence <= known->sequence) {
		if (label->sequence < known->sequence)
			return QR_STALE;
		if (known->checksum != 0 && known->checksum != checksum)
			return QR_CONFLICT;
		*ret_reply = dp_senders_reply(&instance->senders, known);
		if (ret_reply->data == NULL)
			return QR_STALE;
		return known->is_refusal ? QR_REFUSED : QR_OK;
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
static bool begin_command(struct dp_instance *instance, const struct dp_received *record,
			  bool is_skipped)
{
	struct quorate_event *event = &instance->event;
	bool has_sender = wire_label_has_sender(&record->label);
	struct qr_span reply = {0};
	enum qr_error error = QR_OK;

	instance->sender = NULL;
	if (is_skipped) {
		error = QR_ABORTED;
		reply = (struct qr_span){(const uint8_t *)instance->cause, strlen(instance->cause)};
	} else if (has_sender) {
		error = deduplicate(instance, record, &reply);
	}
	if (!is_skipped && (!has_sender || instance->sender != NULL)) {
		begin_event(instance, record, QUORATE_EVENT_APPLY);
		event->wants_reply = has_sender || wire_label_is_call(&record->label);
		event->data = record->bytes;
		event->size_bytes = record->size_bytes;
	} else {
		begin_event(instance, record, QUORATE_EVENT_DUPLICATE);
		(void)dp_answers_set(&instance->answers, error, reply);
		instance->trouble = (struct dp_trouble){
			error, is_skipped ? DP_FAILING : DP_DEDUPLICATING, record->offset};
		event->error = (int32_t)error;
		event->data = instance->answers.bytes;
		event->size_bytes = instance->answers.size_bytes;
	}
	if (instance->answered < instance->submitted &&
	    record->label.author == instance->author + instance->answered + 1)
		event->ticket = ++instance->answered;
	return event->kind == QUORATE_EVENT_APPLY || event->ticket != 0;
}

/** Take the step of a control record, if that has switched the version. */
static enum verdict begin_switch(struct dp_instance *instance, const struct dp_received *record)
{
	const struct dp_decided *next = dp_fifo_peek(&instance->switches);
	enum verdict verdict;

	if (next == NULL || next->step != dp_record_step(record->offset))
		return SKIP;
	verdict = judge(instance, next->step);
	if (verdict == RUN && !dp_instance_check_version(instance, next->version))
		verdict = WAIT;
	if (verdict == RUN) {
		instance->program_version = next->version;
		begin_event(instance, record, QUORATE_EVENT_SWITCH);
	}
	if (verdict != WAIT)
		dp_fifo_pop(&instance->switches);
	return verdict;
}

/** Returns SKIP if the record needs no further event. */
static enum verdict begin_step(struct dp_instance *instance, const struct dp_received *record)
{
	enum verdict verdict =
		instance->is_timer_due ? judge(instance, dp_timer_step(record->offset)) : SKIP;

	if (instance->is_timer_due && verdict != WAIT)
		instance->timer_ns = 0;
	if (verdict == RUN)
		begin_event(instance, record, QUORATE_EVENT_TIMER);
	if (verdict != SKIP)
		return verdict;
	instance->is_timer_due = false;
	if (record->label.kind == WIRE_LABEL_CONTROL)
		return begin_switch(instance, record);
	if (record->label.kind == WIRE_LABEL_DIGESTS)
		dp_duties_check_digests(instance, record);
	if (!wire_label_is_command(&record->label))
		return dp_instance_is_paused(instance) ? WAIT : SKIP;
	verdict = judge(instance, dp_record_step(record->offset));
	if (verdict == WAIT)
		return WAIT;
	return begin_command(instance, record, verdict == SKIP) ? RUN : SKIP;
}

/** Returns false if the record has taken the instance's right to apply it. */
static bool begin_record(struct dp_instance *instance, const struct dp_received *record)
{
	dp_control_take(instance, record, (struct qr_span){record->bytes, record->size_bytes});
	if (!dp_instance_may_apply(instance) || instance->end.error != QR_OK)
		return false;
	instance->has_begun = true;
	instance->time_ns = record->time_ns;
	instance->is_timer_due = instance->timer_ns != 0 && instance->timer_ns <= record->time_ns;
	instance->outbox.record_bytes = instance->outbox.record_count = 0;
	if (instance->version == 1 && instance->rules.has_begun &&
	    record->offset >= instance->rules.begun_at) {
		instance->version = 2;
		instance->program_version = instance->rules.first_version;
		dp_senders_start_clock(&instance->senders, record->time_ns);
	}
	return true;
}

bool dp_steps_next(struct dp_instance *instance)
{
	while (instance->end.error == QR_OK && dp_instance_may_apply(instance)) {
		const struct dp_received *record = dp_fifo_peek(&instance->feed.inbox);
		enum verdict verdict;

		if (!instance->has_begun && dp_saver_begin(instance))
			return true;
		if (record == NULL || instance->saver.phase == DP_SAVER_WRITING_HEAD ||
		    instance->saver.phase == DP_SAVER_COPYING)
			return false;
		if (!instance->has_begun &&
		    (!dp_outbox_has_room(instance) || !begin_record(instance, record)))
			return false;
		verdict = begin_step(instance, record);
		if (verdict != SKIP)
			return verdict == RUN;
		instance->event.kind = 0;
		finish_record(instance);
	}
	return false;
}

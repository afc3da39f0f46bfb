/*
 * Keeps an instance among the members (rules.h): it checks in at the leader, and appends the
 * control records that the rules lack of it. Owns the instance's attendance.
 *
 * A record may be lost, or stored late. So each turn derives the next one from the rules as they
 * are. A member that is removed by mistake only pauses, and joins again.
 */
#include "dataplane/client/state_machine/internal.h"

#define HALTED_NS (1000 * QR_MS) /* Shorter waits are normal. */

void dp_attendance_suspend(struct dp_instance *instance)
{
	instance->attendance.attempt +=
		instance->attendance.attempt == instance->attendance.joined_attempt;
	instance->attendance.is_member = false;
}

/** True if records wait, and the program asks for no event. */
static bool is_stuck(const struct dp_instance *instance)
{
	return instance->now_ns > qr_later(instance->progress_ns, instance->asked_ns) + DP_STUCK_NS;
}

/* ---- checking in ---- */

static enum wire_instance_state state_of(const struct dp_instance *instance)
{
	enum dp_saver_phase saver = instance->saver.phase;

	if (instance->is_leaving)
		return WIRE_INSTANCE_LEFT;
	if (instance->event.kind == QUORATE_EVENT_SAVE || saver == DP_SAVER_COPYING)
		return WIRE_INSTANCE_SAVING;
	if (dp_instance_is_paused(instance) &&
	    instance->now_ns > instance->pause.since_ns + HALTED_NS)
		return WIRE_INSTANCE_HALTED;
	if (is_stuck(instance) && instance->feed.phase == DP_FEED_APPLYING)
		return WIRE_INSTANCE_STUCK;
	if (!dp_outbox_has_room(instance) &&
	    instance->outbox.blocked_ns + DP_STUCK_NS < instance->now_ns)
		return WIRE_INSTANCE_BLOCKED;
	return instance->feed.has_caught_up ? WIRE_INSTANCE_SERVING : WIRE_INSTANCE_CATCHING_UP;
}

static void check_in(struct dp_instance *instance)
{
	struct dp_mailbox *mailbox = &instance->mailbox;
	struct wire_presence *presence = &mailbox->check_in.presence;
	enum wire_instance_state state = state_of(instance);

	if (presence->id == 0) {
		presence->id = mailbox->id;
		presence->version_min = instance->config.version_min;
		presence->version_max = instance->config.version_max;
		memcpy(presence->name, instance->config.candidacy.name, sizeof(presence->name));
	}
	mailbox->is_due |= state != presence->state;
	presence->state = state;
	presence->is_elected = dp_instance_is_elected(instance);
	presence->answers = instance->config.is_candidate && !dp_instance_lacks_digests(instance);
	presence->applied = instance->applied;
	presence->version = instance->program_version;
	if (state != WIRE_INSTANCE_LEFT || mailbox->is_due) {
		instance->due_ns =
			qr_earlier(instance->due_ns, dp_mailbox_turn(mailbox, instance->now_ns,
								     WIRE_CHECK_IN_MS * QR_MS));
	}
}

void dp_attendance_on_page(void *context, uint64_t first, const struct dp_answer *answer)
{
	struct dp_instance *instance = context;
	struct dp_attendance *attendance = &instance->attendance;
	const struct wire_check_in_reply *reply = &answer->check_in;
	struct qr_writer roll = qr_writer_over(attendance->roll, sizeof(attendance->roll));
	struct wire_presence presence;
	struct qr_reader page;

	if (answer->error != QR_OK) {
		dp_instance_warn(instance, DP_CHECKING_IN, answer->error);
		return;
	}
	dp_feed_hear_leader(instance, answer->from);
	page = qr_reader_over(reply->presences.data, reply->presences.size_bytes);
	qr_write_u64(&roll, first);
	qr_write_u64(&roll, reply->last);
	while (wire_next_presence(&page, &presence))
		qr_write_u64(&roll, presence.id);
	QR_ASSERT(!roll.failed);
	attendance->roll_bytes = reply->is_settled ? (uint32_t)qr_writer_size(&roll) : 0;
	/* An instance that lags would miss members that have left long ago. */
	attendance->wants_roll =
		instance->scanner.next >= attendance->seen_end &&
		instance->feed.phase >= DP_FEED_LOADING &&
		dp_rules_has_absent(&instance->rules,
				    (struct qr_span){attendance->roll, attendance->roll_bytes});
	attendance->seen_end = reply->end;
}

/* ---- control records ---- */

/** True if this may be another program than the machine's, whose success proves nothing. */
static bool is_stranger(const struct dp_instance *instance)
{
	return dp_instance_lacks_digests(instance) || dp_instance_is_misnamed(instance);
}

static uint64_t vouched(const struct dp_instance *instance)
{
	return is_stranger(instance) ? 0 : instance->reached;
}

/** True if this instance has passed a step that the rules are waiting for. */
static bool has_news(const struct dp_instance *instance, uint64_t step)
{
	return dp_rules_is_open(&instance->rules, step) && vouched(instance) > step;
}

/** Returns false if a member has nothing to tell. `control` has the fields of a JOIN. */
static bool choose_report(struct dp_instance *instance, struct dp_control *control, uint8_t id[8])
{
	const struct dp_rules *rules = &instance->rules;
	const struct dp_pause *pause = &instance->pause;
	const struct dp_rules_member *own = dp_rules_find(rules, instance->mailbox.id);
	bool yields = is_stranger(instance) && dp_rules_is_open(rules, rules->failed);
	uint64_t failed = yields ? rules->failed : pause->failed;
	struct qr_writer writer = qr_writer_over(id, 8);

	if (failed != DP_NO_STEP && own->failed != failed) {
		control->op = WIRE_MACHINE_FAIL;
		control->passed = failed;
		control->rest =
			(struct qr_span){(const uint8_t *)instance->cause, strlen(instance->cause)};
	} else if (pause->vote.step != DP_NO_STEP && own->vote.step != pause->vote.step) {
		qr_write_u64(&writer, pause->accused);
		control->op = WIRE_MACHINE_VOTE;
		control->first = pause->vote.step / 2;
		control->second = pause->vote.digest;
		control->rest = (struct qr_span){id, 8};
	} else if (instance->attendance.wants_roll) {
		control->op = WIRE_MACHINE_ROLL;
		control->rest = (struct qr_span){instance->attendance.roll,
						 instance->attendance.roll_bytes};
	} else {
		control->op = WIRE_MACHINE_PROGRESS;
		return has_news(instance, rules->failed) || has_news(instance, rules->waived) ||
		       has_news(instance, rules->switched);
	}
	return true;
}

/** A member that takes no steps would hold up every decision, so it says where it has stopped. */
static void leave(struct dp_instance *instance)
{
	struct dp_attendance *attendance = &instance->attendance;
	struct dp_control control = {.op = WIRE_MACHINE_LEAVE,
				     .attempt = attendance->joined_attempt,
				     .passed = vouched(instance),
				     .first = vouched(instance)};

	dp_attendance_suspend(instance);
	if (dp_instance_is_applying(instance) || instance->event.kind == QUORATE_EVENT_DUPLICATE)
		control.first = qr_later(control.first, dp_steps_bound(instance));
	if (!attendance->has_left)
		attendance->has_left = dp_instance_append_control(instance, &control) == QR_OK;
}

/** An instance that is no candidate may be a front end, so it gives no name. */
static struct qr_span introduce(const struct dp_instance *instance,
				uint8_t ret_bytes[WIRE_CONTROL_REST_BYTES])
{
	const char *program = instance->config.is_candidate ? instance->config.program : "";
	struct qr_writer writer = qr_writer_over(ret_bytes, WIRE_CONTROL_REST_BYTES);

	qr_write_bytes(&writer, program, strlen(program) + 1);
	qr_write_bytes(&writer, instance->attendance.roll, instance->attendance.roll_bytes);
	QR_ASSERT(!writer.failed);
	return (struct qr_span){ret_bytes, qr_writer_size(&writer)};
}

static void join_or_report(struct dp_instance *instance)
{
	struct dp_attendance *attendance = &instance->attendance;
	const struct dp_instance_config *config = &instance->config;
	bool is_new_attempt = attendance->attempt != attendance->joined_attempt;
	bool is_answered = !attendance->is_appending &&
			   instance->scanner.next >= attendance->stored &&
			   instance->feed.phase >= DP_FEED_LOADING;
	struct dp_control control = {
		.op = WIRE_MACHINE_JOIN,
		.flags = (instance->feed.is_new ? DP_CONTROL_IS_NEW : 0) |
			 (config->is_candidate && !config->ignores_digests ? DP_CONTROL_VOTES : 0),
		.attempt = attendance->attempt,
		.passed = vouched(instance),
		.first = config->version_min,
		.second = config->version_max};
	uint8_t rest[WIRE_CONTROL_REST_BYTES];

	if ((!is_new_attempt && !is_answered) ||
	    (attendance->is_member && !choose_report(instance, &control, rest)))
		return;
	if (control.op == WIRE_MACHINE_JOIN)
		control.rest = introduce(instance, rest);
	if (dp_instance_append_control(instance, &control) != QR_OK)
		return;
	if (control.op == WIRE_MACHINE_JOIN) {
		attendance->joined_attempt = attendance->attempt;
		attendance->has_left = false;
	}
	if (control.op <= WIRE_MACHINE_ROLL) {
		attendance->wants_roll = false;
		attendance->roll_bytes = 0;
	}
}

void dp_attendance_turn(struct dp_instance *instance)
{
	const struct dp_attendance *attendance = &instance->attendance;
	bool has_joined = attendance->joined_attempt != 0;

	if (!attendance->is_required || instance->config.is_observer ||
	    instance->feed.phase == DP_FEED_OPENING)
		return;
	check_in(instance);
	if (!dp_instance_await(instance, instance->duties_ns))
		return;
	if (has_joined && (instance->is_leaving || is_stuck(instance))) {
		leave(instance);
	} else if (!instance->is_leaving && instance->feed.phase != DP_FEED_CHOOSING &&
		   instance->mailbox.known_to != 0) {
		join_or_report(instance);
	}
}

bool dp_attendance_has_left(const struct dp_instance *instance)
{
	const struct dp_mailbox *mailbox = &instance->mailbox;

	return instance->end.error != QR_OK || mailbox->check_in.presence.id == 0 ||
	       (mailbox->check_in.presence.state == WIRE_INSTANCE_LEFT && !mailbox->is_due &&
		!mailbox->is_asking &&
		(instance->attendance.has_left || instance->attendance.joined_attempt == 0));
}

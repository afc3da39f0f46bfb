/*
 * What an instance sends to the nodes, and what it makes of their errors. Owns the session of the
 * instance's commands.
 *
 * A session stores its records once and in order. A command's label has the session's `author` plus
 * the command's ticket. When a session fails, its successor has another author.
 */
#include "dataplane/client/state_machine/internal.h"

#define WARN_AGAIN_NS (30000 * QR_MS)

/* ---- errors ---- */

void dp_instance_end(struct dp_instance *instance, enum dp_activity activity, enum qr_error error)
{
	QR_ASSERT(error != QR_OK && error != QR_AGAIN);
	if (instance->end.error == QR_OK)
		instance->end = (struct dp_trouble){error, activity, instance->applied};
	instance->due_ns = 0;
}

void dp_instance_warn(struct dp_instance *instance, enum dp_activity activity, enum qr_error error)
{
	bool is_vital = activity <= DP_CHECKING_IN || activity == DP_ELECTING;

	if ((error == QR_UNKNOWN_GROUP && activity != DP_PUBLISHING) ||
	    (is_vital && activity != DP_SKIPPING &&
	     (activity != DP_CHECKING_IN || error == QR_DENIED) &&
	     (error == QR_DENIED || error == QR_UNSUPPORTED || error == QR_VERSION ||
	      error == QR_TOO_LARGE))) {
		dp_instance_end(instance, activity, error);
	} else if (instance->warnings[activity].error != error ||
		   instance->now_ns >= instance->warned_ns[activity] + WARN_AGAIN_NS) {
		instance->warnings[activity] =
			(struct dp_trouble){error, activity, instance->feed.received - 1};
		instance->warned_ns[activity] = instance->now_ns;
		instance->warning_bits |= 1u << activity;
	}
}

bool dp_instance_check_version(struct dp_instance *instance, uint32_t version)
{
	if (instance->config.is_observer ||
	    (version >= instance->config.version_min && version <= instance->config.version_max))
		return true;
	instance->program_version = version; /* for the message */
	dp_instance_end(instance, DP_SWITCHING, QR_UNSUPPORTED);
	return false;
}

void dp_instance_fail_pending(struct dp_instance *instance, enum dp_activity activity,
			      enum qr_error error)
{
	dp_appender_close(&instance->appender, &instance->config.places[DP_COMMANDS]);
	instance->author = qr_prng_next(&instance->client->prng) | 1;
	instance->failed = instance->submitted;
	instance->failure = (struct dp_trouble){error, activity, instance->applied};
	instance->is_ticking = instance->attendance.is_appending = instance->attendance.has_left =
		false;
	instance->digests_sent = 0;
	if (activity != DP_LOADING && instance->syncs.answered < instance->syncs.confirmed) {
		instance->syncs.error = error;
		instance->syncs.activity = activity;
	}
}

/* ---- questions ---- */

static void on_answer(void *context, const struct dp_answer *answer)
{
	struct dp_inquiry *inquiry = context;

	QR_ASSERT(inquiry->is_asking);
	inquiry->is_asking = false;
	inquiry->has_answer = true;
	inquiry->error = answer->error;
	inquiry->from = answer->from;
	if (answer->error != QR_OK)
		return;
	if (answer->type == WIRE_RECORDS) { /* from any replica */
		inquiry->end = answer->found.offset;
		return;
	}
	if (inquiry->partition == DP_COMMANDS)
		dp_feed_hear_leader(inquiry->instance, answer->from);
	inquiry->instance->config.places[inquiry->partition].leader = answer->from;
	inquiry->instance->config.places[inquiry->partition].replicas |= qr_nodes_of(answer->from);
	if (answer->type == WIRE_CURSOR_REPLY) {
		inquiry->reply = answer->cursor;
		/* A control record ends instances of 0.5.0, so it needs the confirmation. */
		inquiry->instance->attendance.is_required |=
			answer->cursor.level >= WIRE_LEVEL_0_6_0;
	} else if (answer->type == WIRE_TAIL_REPLY) {
		inquiry->end = answer->tail.end;
		inquiry->knows_elections = answer->tail.holder.is_present;
	}
}

static struct dp_question question_for(struct dp_inquiry *inquiry,
				       enum dp_machine_partition partition)
{
	const struct dp_instance_config *config = &inquiry->instance->config;

	inquiry->partition = partition;
	return (struct dp_question){.group = config->places[partition].group,
				    .replicas = config->places[partition].replicas,
				    .node = config->places[partition].leader,
				    .timeout_ns = config->candidacy.timeout_ns,
				    .on_answer = on_answer,
				    .context = inquiry};
}

static enum qr_error take_answer(struct dp_inquiry *inquiry)
{
	if (!dp_inquiry_is_open(inquiry)) { /* Other handles use all of the client's questions. */
		(void)dp_instance_await(inquiry->instance, inquiry->instance->now_ns + QR_MS);
	}
	if (!inquiry->has_answer)
		return QR_AGAIN;
	inquiry->has_answer = false;
	inquiry->instance->due_ns = 0; /* The asker's next step needs a turn. */
	return inquiry->error;
}

enum qr_error dp_inquiry_cursor(struct dp_inquiry *inquiry, enum dp_machine_partition partition,
				const char *name, struct wire_cursor request)
{
	if (!dp_inquiry_is_open(inquiry)) {
		const struct dp_question question = question_for(inquiry, partition);

		memcpy(request.name, name, strlen(name) + 1);
		inquiry->is_asking = dp_client_ask_cursor(inquiry->instance->client, &question,
							  &request) == QR_OK;
	}
	return take_answer(inquiry);
}

enum qr_error dp_inquiry_tail(struct dp_inquiry *inquiry, enum wire_campaign_op op)
{
	if (!dp_inquiry_is_open(inquiry)) {
		const struct dp_question question = question_for(inquiry, DP_COMMANDS);
		const struct wire_campaign campaign = {.op = op};
		struct dp_client *client = inquiry->instance->client;

		inquiry->is_asking =
			(op == WIRE_CAMPAIGN_NONE ? dp_client_ask_tail(client, &question)
						  : dp_client_ask_campaign(client, &question,
									   &campaign, 0)) == QR_OK;
	}
	return take_answer(inquiry);
}

enum qr_error dp_inquiry_trim(struct dp_inquiry *inquiry, enum dp_machine_partition partition,
			      qr_offset before)
{
	if (!dp_inquiry_is_open(inquiry)) {
		struct dp_question question = question_for(inquiry, partition);

		/* A trim that outlasted a recovery would name an offset of another history. */
		question.timeout_ns = qr_earlier(question.timeout_ns, 8 * DP_INSTANCE_RETRY_NS);
		inquiry->is_asking =
			dp_client_ask_trim(inquiry->instance->client, &question, before) == QR_OK;
	}
	return take_answer(inquiry);
}

enum qr_error dp_inquiry_time(struct dp_inquiry *inquiry, uint64_t time_ns)
{
	if (!dp_inquiry_is_open(inquiry)) {
		struct dp_question question = question_for(inquiry, DP_COMMANDS);

		question.time_ns = time_ns;
		inquiry->is_asking =
			dp_client_ask_time(inquiry->instance->client, &question) == QR_OK;
	}
	return take_answer(inquiry);
}

void dp_inquiry_cancel(struct dp_inquiry *inquiry)
{
	dp_client_cancel(inquiry->instance->client, inquiry);
	inquiry->is_asking = inquiry->has_answer = false;
}

/* ---- syncs ---- */

void dp_syncs_confirm(struct dp_syncs *syncs)
{
	enum qr_error error;

	if (syncs->answered < syncs->confirmed || syncs->confirmed == syncs->count)
		return;
	if (!dp_inquiry_is_open(&syncs->tail))
		syncs->asked = syncs->count;
	error = dp_inquiry_tail(&syncs->tail, WIRE_CAMPAIGN_NONE);
	if (error == QR_AGAIN)
		return;
	syncs->confirmed = syncs->asked;
	syncs->end = syncs->tail.end;
	syncs->error = error;
	syncs->activity = DP_SYNCING;
}

bool dp_syncs_is_due(const struct dp_instance *instance, const struct dp_syncs *syncs)
{
	return syncs->answered < syncs->confirmed &&
	       (syncs->error != QR_OK ||
		(dp_feed_has_applied(instance, syncs->end) && !dp_instance_is_paused(instance) &&
		 !instance->feed.must_reload));
}

/* ---- appends ---- */

static void on_done(void *context, uint64_t sequence, uint32_t count, qr_offset offset,
		    enum qr_error error)
{
	struct dp_instance *instance = context;
	struct dp_attendance *attendance = &instance->attendance;

	if (error != QR_OK)
		return;
	dp_feed_hear_leader(instance, dp_producer_leader(instance->appender.producer));
	if (attendance->is_appending && attendance->sequence - sequence < count) {
		attendance->is_appending = false;
		attendance->stored = offset + (attendance->sequence - sequence) + 1;
	}
}

enum qr_error dp_instance_append(struct dp_instance *instance, struct wire_label label,
				 struct qr_span value)
{
	const struct dp_producer_config config = {.on_done = on_done, .context = instance};

	if (!instance->appender.is_open &&
	    !dp_appender_open(&instance->appender, &instance->config.places[DP_COMMANDS], config))
		return QR_AGAIN;
	if (label.kind >= WIRE_LABEL_TICK) {
		label.author =
			label.kind == WIRE_LABEL_TICK ? instance->author : instance->mailbox.id;
	}
	return dp_appender_append(&instance->appender, instance->log_max_bytes, &label, value);
}

enum qr_error dp_instance_append_control(struct dp_instance *instance,
					 const struct dp_control *control)
{
	uint8_t bytes[WIRE_CONTROL_FIELDS_BYTES + WIRE_CONTROL_REST_BYTES];
	const struct wire_label label = {.kind = WIRE_LABEL_CONTROL};
	struct dp_control bare = *control;
	enum qr_error error =
		dp_instance_append(instance, label, dp_control_encode(control, bytes));

	/* In a log with a very low limit for records, the roll or the failure's text must go. */
	bare.rest.size_bytes =
		control->op == WIRE_MACHINE_JOIN ? strlen((const char *)control->rest.data) : 0;
	if (error == QR_TOO_LARGE)
		error = dp_instance_append(instance, label, dp_control_encode(&bare, bytes));
	if (error == QR_OK) {
		instance->attendance.is_appending = true;
		instance->attendance.sequence = instance->appender.producer->next_sequence - 1;
	}
	return error;
}

/*
 * A transactor (transactor.h): the phases of its transaction, and its name.
 *
 * It reports a commit only when every participant has voted yes. It reports an abort only when one
 * has voted no or can never vote, or when the home says so. After a crash the resolvers decide by
 * the same rule.
 */
#include "dataplane/client/protocol/internal.h"
#include "dataplane/client/protocol/participant.h"

#define RETRY_NS 1000000u

void dp_transactor_init(struct dp_transactor *transactor, struct dp_client *client,
			const struct dp_transactor_config *config)
{
	QR_ASSERT(config->open_timeout_ms != 0 && config->open_timeout_ms <= WIRE_OPEN_MAX_MS);
	*transactor = (struct dp_transactor){
		.client = client, .config = *config, .is_spent = true, .due_ns = DP_NEVER};
}

/* ---- the name ---- */

static void on_name(void *context, const struct dp_answer *answer)
{
	struct dp_transactor *transactor = context;

	QR_ASSERT(transactor->phase == DP_TRANSACTOR_NAMING);
	QR_ASSERT(transactor->is_asking);
	transactor->is_asking = false;
	transactor->error = answer->error;
	if (answer->error == QR_OK && answer->cursor.applied > transactor->seen)
		transactor->seen = answer->cursor.applied;
	if (answer->error != QR_OK || answer->cursor.cursor.member == transactor->holder.member)
		transactor->phase = DP_TRANSACTOR_IDLE;
}

static void ask_name(struct dp_transactor *transactor, qr_ns now_ns)
{
	const struct dp_participant_config *keeper = &transactor->keeper->config;
	const struct dp_question question = {.group = keeper->group,
					     .replicas = keeper->replicas,
					     .node = keeper->leader,
					     .timeout_ns = transactor->config.timeout_ns,
					     .on_answer = on_name,
					     .context = transactor};
	struct wire_cursor request = {.op = transactor->seen != 0 ? WIRE_CURSOR_SET
								  : WIRE_CURSOR_GET,
				      .seen = transactor->seen,
				      .member = transactor->holder.member};

	memcpy(request.name, transactor->holder.name, sizeof(request.name));
	transactor->is_asking =
		dp_client_ask_cursor(transactor->client, &question, &request) == QR_OK;
	if (!transactor->is_asking)
		transactor->due_ns = now_ns + RETRY_NS;
}

void dp_transactor_take_name(struct dp_transactor *transactor, struct dp_participant *keeper,
			     const char *name)
{
	QR_ASSERT(transactor->phase == DP_TRANSACTOR_IDLE && strlen(name) < QR_NAME_MAX);
	transactor->holder =
		(struct wire_claim){.name = {QR_NAME_OF_TRANSACTOR},
				    .member = qr_prng_next(&transactor->client->prng) | 1};
	memcpy(transactor->holder.name + 1, name, strlen(name));
	transactor->culprit = transactor->keeper = keeper;
	transactor->seen = 0;
	transactor->phase = DP_TRANSACTOR_NAMING;
}

/* ---- ending a transaction ---- */

static void finish(struct dp_transactor *transactor, enum qr_error result)
{
	QR_ASSERT(transactor->phase >= DP_TRANSACTOR_OPEN);
	dp_resolution_cancel(&transactor->resolution);
	for (uint32_t p = 0; p < transactor->count; p++) {
		struct dp_participant *participant = transactor->participants[p];

		QR_ASSERT(participant->is_enlisted);
		if (result != QR_IN_DOUBT)
			dp_participant_owe(participant, result == QR_OK);
		participant->is_enlisted = false;
	}
	transactor->is_spent = result == QR_IN_DOUBT;
	transactor->error = result;
	transactor->phase = DP_TRANSACTOR_IDLE;
	transactor->due_ns = 0;
}

/** True if some participant can never vote yes. */
static bool is_doomed(const struct dp_transactor *transactor)
{
	for (uint32_t p = 0; p < transactor->count; p++) {
		const struct dp_participant *participant = transactor->participants[p];

		if (participant->prepare_end == 0 || participant->has_refused ||
		    (!participant->has_voted &&
		     dp_producer_error(participant->producer) == QR_FENCED))
			return true;
	}
	return false;
}

void dp_transactor_abort(struct dp_transactor *transactor, enum qr_error cause)
{
	QR_ASSERT(cause != QR_OK);
	if (transactor->phase == DP_TRANSACTOR_NAMING) {
		dp_client_cancel(transactor->client, transactor);
		transactor->is_asking = false;
		transactor->error = cause;
		transactor->phase = DP_TRANSACTOR_IDLE;
	} else if (transactor->phase != DP_TRANSACTOR_IDLE) {
		finish(transactor,
		       transactor->count == 0 || is_doomed(transactor) ? cause : QR_IN_DOUBT);
	}
}

/* ---- a turn ---- */

/** Returns true if all sessions are open. A participant with its vote needs its session no more. */
static bool connect_all(struct dp_transactor *transactor)
{
	bool are_open = true;

	for (uint32_t p = 0; p < transactor->count; p++) {
		if (!transactor->participants[p]->has_voted)
			are_open &= dp_participant_connect(transactor->participants[p]);
	}
	return are_open;
}

static bool is_flushed(const struct dp_transactor *transactor)
{
	for (uint32_t p = 0; p < transactor->count; p++) {
		const struct dp_participant *participant = transactor->participants[p];

		if (participant->has_chunks && dp_producer_pending(participant->producer) != 0)
			return false;
	}
	return transactor->staged_bytes == 0 && transactor->error == QR_OK &&
	       (transactor->count == 0 || transactor->participants[0]->has_chunks);
}

static void advance(struct dp_transactor *transactor)
{
	bool are_open = connect_all(transactor);
	bool have_voted = true;

	/* Streamed records may take long, and a prepared part becomes overdue soon. */
	if (transactor->phase == DP_TRANSACTOR_COMMITTING && are_open &&
	    (!transactor->is_streaming || is_flushed(transactor)))
		transactor->phase = DP_TRANSACTOR_PREPARING;
	for (uint32_t p = 0; p < transactor->count; p++) {
		struct dp_participant *participant = transactor->participants[p];
		bool prepares = transactor->phase == DP_TRANSACTOR_PREPARING;

		if (transactor->error == QR_OK && are_open &&
		    (prepares || transactor->is_streaming))
			dp_participant_send(participant, prepares);
		have_voted &= participant->has_voted;
	}
	if (transactor->phase == DP_TRANSACTOR_PREPARING && have_voted) {
		finish(transactor, QR_OK);
	} else if (transactor->error != QR_OK && is_doomed(transactor)) {
		finish(transactor, transactor->error);
	} else if (transactor->error != QR_OK) {
		transactor->phase = DP_TRANSACTOR_DOUBTING;
		dp_resolution_ask(&transactor->resolution, transactor->client, &transactor->id,
				  transactor->config.timeout_ns);
	}
}

static void continue_doubt(struct dp_transactor *transactor)
{
	struct dp_resolution *resolution = &transactor->resolution;

	dp_resolution_turn(resolution);
	if (is_doomed(transactor)) {
		finish(transactor, transactor->error);
	} else if (resolution->phase != DP_RESOLUTION_DONE) {
		transactor->due_ns = dp_resolution_deadline(resolution);
	} else if (resolution->error != QR_OK || resolution->state == WIRE_TRANSACTION_FORGOTTEN) {
		finish(transactor, QR_IN_DOUBT);
	} else {
		finish(transactor,
		       resolution->state == WIRE_TRANSACTION_COMMITTED ? QR_OK : transactor->error);
	}
}

/** Marks that have waited through a long pause time out, and must not take a new part with them. */
static void note_served(struct dp_transactor *transactor, qr_ns now_ns)
{
	bool was_absent = now_ns - transactor->served_ns >= transactor->config.timeout_ns / 2;

	transactor->served_ns = now_ns;
	transactor->unmarked = UINT64_MAX;
	for (struct dp_participant *at = transactor->active; at != NULL; at = at->next_active) {
		if (was_absent && at->has_session && dp_producer_pending(at->producer) != 0 &&
		    (!at->is_enlisted || transactor->phase <= DP_TRANSACTOR_COMMITTING) &&
		    !(at->is_enlisted && at->has_chunks))
			dp_participant_disconnect(at);
		transactor->unmarked =
			qr_earlier(transactor->unmarked, dp_participant_unmarked(at));
	}
}

void dp_transactor_turn(struct dp_transactor *transactor, qr_ns now_ns)
{
	struct dp_participant **link = &transactor->active;

	note_served(transactor, now_ns);
	transactor->due_ns = DP_NEVER;
	if (transactor->phase == DP_TRANSACTOR_NAMING && !transactor->is_asking) {
		ask_name(transactor, now_ns);
	} else if (transactor->phase == DP_TRANSACTOR_DOUBTING) {
		continue_doubt(transactor);
	} else if (transactor->phase >= DP_TRANSACTOR_OPEN) {
		advance(transactor);
	}
	if (transactor->phase == DP_TRANSACTOR_IDLE) {
		note_served(transactor, now_ns); /* the latest transaction has no marks yet */
		transactor->due_ns = DP_NEVER;
	}
	while (*link != NULL) {
		struct dp_participant *participant = *link;

		participant->is_active = dp_participant_tidy(participant, now_ns);
		if (participant->is_active) {
			link = &participant->next_active;
		} else {
			*link = participant->next_active;
		}
	}
}

bool dp_transactor_is_settled(const struct dp_transactor *transactor)
{
	for (const struct dp_participant *at = transactor->active; at != NULL;
	     at = at->next_active) {
		if (!at->is_enlisted)
			return false;
	}
	return true;
}

void dp_transactor_settle(struct dp_transactor *transactor)
{
	for (struct dp_participant *at = transactor->active; at != NULL; at = at->next_active)
		at->forget_ns = 0;
}

/* ---- the owner's calls ---- */

void dp_transactor_begin(struct dp_transactor *transactor, uint64_t time_ns)
{
	struct wire_transaction_id *id = &transactor->id;

	QR_ASSERT(transactor->phase == DP_TRANSACTOR_IDLE);
	if (transactor->is_spent)
		id->transactor = qr_prng_next(&transactor->client->prng) | 1;
	id->number = time_ns / 1000 > id->number ? time_ns / 1000 : id->number + 1;
	transactor->phase = DP_TRANSACTOR_OPEN;
	transactor->error = QR_OK;
	transactor->culprit = NULL;
	transactor->key.member = 0;
	transactor->key_refusal = QR_OK;
	transactor->is_streaming = transactor->is_pinned = transactor->is_spent = false;
	transactor->staged_bytes = transactor->count = 0;
	if (transactor->keeper != NULL) {
		(void)!dp_transactor_enlist(transactor,
					    transactor->keeper); /* the first one fits */
	}
}

enum qr_error dp_transactor_enlist(struct dp_transactor *transactor,
				   struct dp_participant *participant)
{
	QR_ASSERT(transactor->phase == DP_TRANSACTOR_OPEN);
	if (participant->is_enlisted)
		return QR_OK;
	if (transactor->count == WIRE_PARTICIPANTS_MAX)
		return QR_TOO_LARGE;
	if (transactor->count == 0)
		transactor->id.home = participant->config.group;
	transactor->participants[transactor->count++] = participant;
	memset(participant, 0, offsetof(struct dp_participant, staged));
	participant->expected = participant->first_offset = WIRE_ANY_OFFSET;
	participant->is_enlisted = true;
	dp_participant_activate(participant);
	return QR_OK;
}

enum qr_error dp_transactor_add(struct dp_transactor *transactor,
				struct dp_participant *participant,
				const struct wire_record *record)
{
	struct qr_writer writer;
	uint32_t size_bytes;

	QR_ASSERT(transactor->phase == DP_TRANSACTOR_OPEN && participant->is_enlisted);
	if (wire_record_measure(record, &size_bytes) != QR_OK ||
	    size_bytes > participant->config.record_max_bytes + 1)
		return QR_TOO_LARGE;
	if (transactor->staged_bytes > transactor->config.stream_bytes ||
	    participant->staged_end > transactor->config.stream_bytes) {
		transactor->is_streaming = true;
		return QR_AGAIN;
	}
	writer = qr_writer_over(participant->staged + participant->staged_end,
				DP_PREFIX_BYTES + size_bytes);
	wire_put_record(&writer, record, size_bytes);
	QR_ASSERT(!writer.failed);
	participant->staged_end += DP_PREFIX_BYTES + size_bytes;
	participant->record_count++;
	transactor->staged_bytes += DP_PREFIX_BYTES + size_bytes;
	return QR_OK;
}

bool dp_transactor_flush(struct dp_transactor *transactor)
{
	transactor->is_streaming = true;
	return is_flushed(transactor);
}

bool dp_transactor_pin(struct dp_transactor *transactor)
{
	QR_ASSERT(transactor->phase == DP_TRANSACTOR_OPEN && transactor->count != 0);
	if (!transactor->is_pinned)
		transactor->is_pinned = dp_participant_connect(transactor->participants[0]);
	return transactor->is_pinned;
}

void dp_transactor_commit(struct dp_transactor *transactor)
{
	QR_ASSERT(transactor->phase == DP_TRANSACTOR_OPEN);
	transactor->is_streaming |= transactor->staged_bytes > transactor->config.stream_bytes;
	transactor->phase = DP_TRANSACTOR_COMMITTING;
}

/*
 * The caller of caller.h. Owns its calls and their results.
 *
 * A command is appended once, by a session, and names the instance that is to send its result. All
 * candidates keep that result for a while. So after a silence the caller reminds another instance,
 * by the command's offset, and never appends again. A query changes nothing, and is sent again.
 */
#include "dataplane/client/state_machine/caller.h"

#include "consensus/base/crc.h"
#include "dataplane/client/protocol/internal.h"

#define CHECK_IN_NS (500 * QR_MS)
#define SEARCH_NS (20 * QR_MS)	     /* between check-ins while the program waits for an instance */
#define PATIENCE_MIN_NS (10 * QR_MS) /* A program may have to wait for a CPU. */
#define LISTED_NS (2000 * QR_MS)
#define RESULTS_BYTES (256u << 10) /* under way; nothing else paces them */
#define QUERIES_BYTES (128u << 10) /* likewise */
#define EVENTS_BYTES (1u << 20)

struct queued_event {
	uint64_t ticket;
	int32_t kind;
	enum qr_error error;
	enum dp_activity activity;
	uint32_t size_bytes;
	uint8_t bytes[]; /* and a NUL */
};

struct queued_query {
	uint64_t ticket;
	size_t size_bytes;
	uint8_t bytes[];
};

static struct dp_call *oldest(const struct dp_calls *calls)
{
	return &calls->calls[(calls->finished + 1) % DP_CALLS_MAX];
}

/* ---- answerers ---- */

/**
 * The lowest wins. The elected instance saves last, and lets the others rest (feed.c). But it may
 * stay listed for a while after its death.
 */
static uint32_t rank_of(const struct dp_machine_caller *caller,
			const struct wire_presence *presence)
{
	bool is_present = presence->id == caller->answerer;
	bool is_kept = is_present && caller->checked_ns < caller->replaced_ns + LISTED_NS;

	return 4 * (uint32_t)presence->state + (is_kept		       ? 0
						: presence->is_elected ? 1
								       : 3u - is_present);
}

static void on_page(void *context, uint64_t first, const struct dp_answer *answer)
{
	struct dp_machine_caller *caller = context;
	struct qr_reader page;
	struct wire_presence presence;
	uint32_t best = UINT32_MAX;
	uint64_t chosen = 0;

	(void)first;
	caller->checked_ns = caller->mailbox.client->now_ns;
	if (answer->error != QR_OK ||
	    (answer->check_in.presences.size_bytes == 0 && !answer->check_in.is_settled))
		return;
	page = qr_reader_over(answer->check_in.presences.data,
			      answer->check_in.presences.size_bytes);
	caller->answerer_count = 0;
	caller->is_halted = false;
	caller->may_query = answer->check_in.may_query;
	while (caller->answerer_count < DP_ANSWERERS_MAX && wire_next_presence(&page, &presence)) {
		uint32_t rank = rank_of(caller, &presence);

		caller->answerers[caller->answerer_count++] = presence.id;
		if (rank < best) {
			best = rank;
			chosen = presence.id;
			caller->is_halted = presence.state >= WIRE_INSTANCE_HALTED;
		}
	}
	caller->answerer = chosen;
	caller->listed_ns = caller->checked_ns;
}

static uint64_t answerer_after(const struct dp_machine_caller *caller, uint64_t id)
{
	for (uint32_t a = 0; a < caller->answerer_count; a++) {
		if (caller->answerers[a] > id)
			return caller->answerers[a];
	}
	return caller->answerer_count != 0 ? caller->answerers[0] : 0;
}

/** Errors: QR_AGAIN; after the timeout, or a refused check-in, why no instance can take a call. */
static enum qr_error await_answerer(struct dp_machine_caller *caller, qr_ns now_ns)
{
	enum qr_error error = caller->mailbox.error;
	bool is_refused = error != QR_OK && qr_error_class(error) != QR_CLASS_RETRY &&
			  now_ns < caller->checked_ns + SEARCH_NS;

	if (caller->answerer != 0 && !caller->is_halted && now_ns < caller->listed_ns + LISTED_NS) {
		caller->wanted_ns = 0;
		return QR_OK;
	}
	if (caller->wanted_ns == 0 || now_ns > caller->wanted_ns + LISTED_NS ||
	    now_ns > caller->wanted_since_ns + caller->appender.timeout_ns + CHECK_IN_NS) {
		caller->wanted_since_ns = now_ns;
		caller->due_ns = 0;
	}
	caller->wanted_ns = now_ns;
	if (!is_refused && now_ns < caller->wanted_since_ns + caller->appender.timeout_ns)
		return QR_AGAIN;
	if (is_refused) {
		caller->trouble = (struct dp_trouble){error, DP_CHECKING_IN, 0};
	} else if (now_ns > caller->checked_ns + LISTED_NS || error != QR_OK) {
		caller->trouble = (struct dp_trouble){QR_NO_QUORUM, DP_CHECKING_IN, 0};
	} else {
		caller->trouble = (struct dp_trouble){caller->is_halted ? QR_BUSY : QR_TIMED_OUT,
						      DP_FINDING_INSTANCE, 0};
	}
	return caller->trouble.error;
}

/* ---- results ---- */

/** Queue the oldest call's event. Returns false if the program must first take some. */
static bool finish(struct dp_machine_caller *caller, struct dp_calls *calls,
		   struct dp_trouble trouble, struct qr_span result)
{
	bool is_query = calls == &caller->queries;
	bool is_in_doubt = trouble.activity != DP_CALLING || trouble.error == QR_IN_DOUBT;
	struct queued_event *event =
		dp_fifo_push(&caller->events, sizeof(*event) + result.size_bytes + 1);

	QR_ASSERT(calls->finished < calls->issued);
	if (event == NULL)
		return false;
	*event = (struct queued_event){.ticket = ++calls->finished,
				       .kind = is_query	     ? QUORATE_EVENT_ANSWER
					       : is_in_doubt ? QUORATE_EVENT_FAILED
							     : QUORATE_EVENT_RESULT,
				       .error = trouble.error,
				       .activity = is_query ? DP_QUERYING : trouble.activity,
				       .size_bytes = (uint32_t)result.size_bytes};
	if (result.size_bytes != 0)
		memcpy(event->bytes, result.data, result.size_bytes);
	event->bytes[result.size_bytes] = 0;
	if (is_query)
		dp_fifo_pop(&caller->unanswered);
	calls->average_bytes = (7 * calls->average_bytes + (uint32_t)result.size_bytes) / 8;
	calls->partial.at = calls->lost_count = 0;
	calls->awaited_ns = 0;
	return true;
}

static void note_progress(struct dp_machine_caller *caller, struct dp_calls *calls, uint64_t from)
{
	const struct dp_client *client = caller->mailbox.client;

	if (calls->repeat_count != 0 && from == caller->reminded && from != caller->answerer) {
		caller->replaced = caller->answerer;
		caller->answerer = from;
		caller->replaced_ns = client->now_ns;
	}
	if (calls->awaited_ns != 0 && calls->repeat_count == 0) {
		dp_rtt_sample(&calls->rtt,
			      qr_later(client->now_ns, calls->awaited_ns + 1) - calls->awaited_ns);
	}
	/* A command's result comes with its acknowledgement, unless the instance lags. */
	if (calls->repeat_count == 0 || calls == &caller->commands) {
		calls->patience_ns =
			qr_later(calls->rtt.smoothed != 0 ? dp_rtt_timeout(client, &calls->rtt) : 0,
				 PATIENCE_MIN_NS);
	}
	calls->awaited_ns = 0;
	calls->repeat_count = 0;
	calls->has_gap = false;
}

/** Ask an instance for the oldest call's result, and for all later ones. */
static void repeat(struct dp_machine_caller *caller, const struct dp_calls *calls,
		   uint64_t instance)
{
	const struct dp_reminder reminder = {(uint32_t)(calls->finished + 1), oldest(calls)->offset,
					     calls->partial.at};
	uint64_t position = caller->unanswered.head;
	const struct queued_query *query;

	if (instance == 0)
		return;
	if (calls == &caller->commands) {
		(void)dp_letters_send_reminder(&caller->mailbox, instance, &reminder);
		return;
	}
	while ((query = dp_fifo_step(&caller->unanswered, &position)) != NULL) {
		(void)dp_letters_send_query(&caller->mailbox, instance,
					    &(struct dp_query){(uint32_t)query->ticket,
							       {query->bytes, query->size_bytes}});
	}
}

/** Returns false if the piece does not continue the oldest call's result. */
static bool add_piece(struct dp_calls *calls, const struct dp_result_piece *piece)
{
	struct dp_result_piece *partial = &calls->partial;

	/* Two instances, or two runs of a query, may have different results. */
	if (partial->at == 0 || piece->total_bytes != partial->total_bytes ||
	    piece->checksum != partial->checksum || piece->status != partial->status) {
		*partial = *piece;
		partial->at = 0;
	}
	if (piece->at > partial->at || piece->at + piece->bytes.size_bytes <= partial->at)
		return false;
	memcpy(calls->bytes + piece->at, piece->bytes.data, piece->bytes.size_bytes);
	partial->at = piece->at + (uint32_t)piece->bytes.size_bytes;
	return true;
}

static void take_piece(struct dp_machine_caller *caller, const struct dp_result_piece *piece,
		       uint64_t from)
{
	struct dp_calls *calls = piece->is_of_query ? &caller->queries : &caller->commands;
	uint32_t ahead = piece->ticket - (uint32_t)(calls->finished + 1);
	bool is_whole = piece->bytes.size_bytes == piece->total_bytes;
	struct qr_span result = {is_whole ? piece->bytes.data : calls->bytes, piece->total_bytes};

	if (ahead >= calls->issued - calls->finished)
		return;
	if (ahead != 0 || (!is_whole && !add_piece(calls, piece))) {
		if (!calls->has_gap && (ahead != 0 || piece->at > calls->partial.at) &&
		    oldest(calls)->offset != DP_NEVER) {
			calls->has_gap = true;
			repeat(caller, calls, from);
		}
		return;
	}
	if (piece->status == QR_IN_DOUBT && ++calls->lost_count < 2 * caller->answerer_count)
		return; /* Another instance may still have the result. */
	note_progress(caller, calls, from);
	if (!is_whole && calls->partial.at != piece->total_bytes)
		return;
	if ((!is_whole && qr_crc32c(0, result.data, result.size_bytes) != piece->checksum) ||
	    !finish(caller, calls, (struct dp_trouble){piece->status, DP_CALLING, 0}, result))
		calls->partial.at = 0;
}

static void on_letter(void *context, const struct wire_letter *letter)
{
	struct qr_reader body = qr_reader_over(letter->body.data, letter->body.size_bytes);
	struct dp_machine_caller *caller = context;
	struct dp_result_piece piece;

	while (letter->kind == WIRE_LETTER_RESULTS && dp_letters_next_piece(&body, &piece))
		take_piece(caller, &piece, letter->from);
	if (letter->from == caller->replaced)
		caller->replaced_ns = 0; /* It was only slow. */
}

/** Fail the calls that can get no result, and ask another instance after a silence. */
static void watch(struct dp_machine_caller *caller, struct dp_calls *calls, qr_ns now_ns)
{
	const struct dp_call *call;

	for (;;) {
		struct dp_trouble trouble;

		if (calls->finished == calls->issued)
			return;
		call = oldest(calls);
		if (call->error == QR_OK && now_ns < call->deadline_ns)
			break;
		trouble = call->error != QR_OK
				  ? (struct dp_trouble){call->error, DP_SUBMITTING, 0}
				  : (struct dp_trouble){QR_TIMED_OUT, DP_AWAITING_RESULT, 0};
		if (!finish(caller, calls, trouble, (struct qr_span){0}))
			return;
	}
	caller->due_ns = qr_earlier(caller->due_ns, call->deadline_ns);
	if (call->offset == DP_NEVER)
		return;
	if (calls->awaited_ns == 0) {
		calls->awaited_ns = now_ns;
		calls->repeat_ns = now_ns + calls->patience_ns;
	} else if (now_ns >= calls->repeat_ns) {
		caller->reminded = answerer_after(
			caller, calls->repeat_count++ == 0 ? caller->answerer : caller->reminded);
		repeat(caller, calls, caller->reminded);
		calls->has_gap = false;
		calls->patience_ns =
			qr_earlier(2 * calls->patience_ns,
				   caller->mailbox.client->config.retransmit_max_ns / 2);
		calls->repeat_ns = now_ns + calls->patience_ns;
	}
	caller->due_ns = qr_earlier(caller->due_ns, calls->repeat_ns);
}

/* ---- calls ---- */

static void on_done(void *context, uint64_t sequence, uint32_t count, qr_offset offset,
		    enum qr_error error)
{
	struct dp_machine_caller *caller = context;
	uint64_t first = caller->session_first + sequence;

	if (error == QR_OK)
		caller->place.leader = dp_producer_leader(caller->appender.producer);
	for (uint64_t ticket = qr_later(first, caller->commands.finished + 1);
	     ticket < first + count; ticket++) {
		struct dp_call *call = &caller->commands.calls[ticket % DP_CALLS_MAX];

		call->offset = error == QR_OK ? offset + (ticket - first) : DP_NEVER;
		call->error = error;
	}
}

/** Errors: as await_answerer; QR_BUSY  the events are full, so no call can end. */
static enum qr_error await_room(struct dp_machine_caller *caller, const struct dp_calls *calls,
				qr_ns now_ns)
{
	uint64_t window = qr_earlier(RESULTS_BYTES / (calls->average_bytes + 1) + 1, DP_CALLS_MAX);

	if (calls->issued - calls->finished < window)
		return await_answerer(caller, now_ns);
	if (now_ns < oldest(calls)->deadline_ns ||
	    dp_fifo_bytes(&caller->events) < EVENTS_BYTES / 2)
		return QR_AGAIN;
	caller->trouble = (struct dp_trouble){QR_BUSY, DP_AWAITING_RESULT, 0};
	return QR_BUSY;
}

static void issue(struct dp_machine_caller *caller, struct dp_calls *calls, qr_offset offset,
		  qr_ns now_ns)
{
	calls->calls[++calls->issued % DP_CALLS_MAX] =
		(struct dp_call){offset, now_ns + caller->appender.timeout_ns, QR_OK};
}

enum qr_error dp_caller_submit(struct dp_machine_caller *caller, struct wire_label label,
			       struct qr_span command, qr_ns now_ns)
{
	const struct dp_producer_config config = {.on_done = on_done, .context = caller};
	enum qr_error error = await_room(caller, &caller->commands, now_ns);

	if (error != QR_OK)
		return error;
	if (!caller->appender.is_open) {
		caller->session_first = caller->commands.issued + 1;
		if (!dp_appender_open(&caller->appender, &caller->place, config))
			return QR_AGAIN;
	}
	/* A command that is refused for want of a session is not in doubt. */
	if (caller->appender.producer->session == 0) {
		caller->opening_ns = now_ns;
		caller->trouble =
			(struct dp_trouble){dp_appender_error(&caller->appender), DP_SUBMITTING, 0};
		if (caller->trouble.error == QR_OK)
			return QR_AGAIN;
		dp_appender_close(&caller->appender, &caller->place);
		return caller->trouble.error;
	}
	label.kind = label.kind == WIRE_LABEL_SENT ? WIRE_LABEL_SENT_CALL : WIRE_LABEL_CALL;
	label.author = caller->mailbox.id;
	label.ticket = (uint32_t)(caller->commands.issued + 1);
	label.answerer = (uint32_t)caller->answerer;
	error = dp_appender_append(&caller->appender, caller->log_max_bytes, &label, command);
	if (error == QR_OK)
		issue(caller, &caller->commands, DP_NEVER, now_ns);
	return error;
}

enum qr_error dp_caller_query(struct dp_machine_caller *caller, struct qr_span query, qr_ns now_ns)
{
	enum qr_error error = await_room(caller, &caller->queries, now_ns);
	struct queued_query *queued;

	QR_ASSERT(query.size_bytes <= QUORATE_QUERY_BYTES_MAX);
	if (error != QR_OK)
		return error;
	if (!caller->may_query) {
		caller->trouble = (struct dp_trouble){QR_DENIED, DP_QUERYING, 0};
		return QR_DENIED;
	}
	queued = dp_fifo_push(&caller->unanswered, sizeof(*queued) + query.size_bytes);
	if (queued == NULL)
		return QR_AGAIN;
	issue(caller, &caller->queries, 0, now_ns);
	*queued = (struct queued_query){caller->queries.issued, query.size_bytes};
	if (query.size_bytes != 0)
		memcpy(queued->bytes, query.data, query.size_bytes);
	(void)dp_letters_send_query(
		&caller->mailbox, caller->answerer,
		&(struct dp_query){(uint32_t)queued->ticket, {queued->bytes, query.size_bytes}});
	return QR_OK;
}

enum qr_error dp_caller_next(struct dp_machine_caller *caller)
{
	const struct queued_event *queued;

	if (caller->event.kind != 0)
		dp_fifo_pop(&caller->events);
	caller->event.kind = 0;
	queued = dp_fifo_peek(&caller->events);
	if (queued == NULL)
		return QR_AGAIN;
	caller->trouble = (struct dp_trouble){queued->error, queued->activity, 0};
	caller->event = (struct quorate_event){.kind = queued->kind,
					       .error = (int32_t)queued->error,
					       .data = queued->bytes,
					       .size_bytes = queued->size_bytes,
					       .ticket = queued->ticket};
	return QR_OK;
}

/* ---- life ---- */

static struct dp_calls create_calls(struct qr_arena *arena, const struct dp_client *client)
{
	struct dp_calls calls = {.average_bytes = QUORATE_REPLY_BYTES_MAX / 16,
				 .patience_ns = dp_rtt_timeout(client, &(struct dp_rtt){0})};

	calls.calls = qr_arena_take(arena, DP_CALLS_MAX * sizeof(*calls.calls), 64);
	calls.bytes = qr_arena_take(arena, QUORATE_REPLY_BYTES_MAX, 64);
	return calls;
}

struct dp_machine_caller *dp_caller_create(struct qr_arena *arena, struct dp_client *client,
					   uint32_t command_max_bytes, qr_ns timeout_ns)
{
	struct dp_machine_caller *caller = qr_arena_take(arena, sizeof(*caller), 64);
	struct dp_machine_caller parts = {.appender = {.client = client,
						       .record_max_bytes = command_max_bytes,
						       .timeout_ns = timeout_ns}};

	dp_appender_init(&parts.appender, arena);
	dp_mailbox_init(&parts.mailbox, arena,
			&(struct dp_mailbox_config){2 * QUERIES_BYTES / WIRE_LETTER_BYTES,
						    timeout_ns, on_letter, on_page, caller});
	parts.commands = create_calls(arena, client);
	parts.queries = create_calls(arena, client);
	parts.unanswered = dp_fifo_create(arena, QUERIES_BYTES);
	parts.events = dp_fifo_create(arena, EVENTS_BYTES);
	if (caller != NULL)
		*caller = parts;
	return caller;
}

void dp_caller_start(struct dp_machine_caller *caller, struct dp_machine_place place)
{
	caller->place = place;
	dp_mailbox_open(&caller->mailbox, caller->appender.client, &caller->place);
	caller->mailbox.check_in.caller = caller->mailbox.id;
}

void dp_caller_remove(struct dp_machine_caller *caller)
{
	dp_appender_close(&caller->appender, &caller->place);
	dp_mailbox_close(&caller->mailbox);
}

void dp_caller_turn(struct dp_machine_caller *caller, qr_ns now_ns)
{
	bool searches = (caller->wanted_ns != 0 && now_ns < caller->wanted_ns + CHECK_IN_NS) ||
			caller->commands.repeat_count > 2 || caller->queries.repeat_count > 2;

	/* A submit reports the failure of a session that has never opened. */
	if (dp_appender_error(&caller->appender) != QR_OK &&
	    (caller->appender.producer->session != 0 || now_ns > caller->opening_ns + LISTED_NS))
		dp_appender_close(&caller->appender, &caller->place);
	caller->due_ns =
		dp_mailbox_turn(&caller->mailbox, now_ns, searches ? SEARCH_NS : CHECK_IN_NS);
	if (searches)
		caller->due_ns = qr_earlier(caller->due_ns, now_ns + SEARCH_NS);
	watch(caller, &caller->commands, now_ns);
	watch(caller, &caller->queries, now_ns);
}

/*
 * Sends callers (caller.h) the results of their commands and queries. Owns the latest results of
 * commands, and the queries that wait.
 *
 * Only the instance that a command names sends its result unasked. Every candidate keeps it, for a
 * caller that asks again. These results are no part of the replicated state.
 */
#include "dataplane/client/state_machine/internal.h"
#include "dataplane/client/state_machine/letters.h"

#define RESENT_BYTES (128u << 10) /* for one reminder, with the overhead of each result */
#define OVERHEAD_BYTES 16u

struct dp_kept_result {
	qr_offset offset;
	uint64_t mailbox;
	uint64_t at; /* a position in the ring */
	uint32_t ticket;
	uint32_t size_bytes : 24;
	uint32_t status : 8;
};

struct queued_query {
	uint64_t mailbox;
	uint32_t ticket;
	uint32_t size_bytes;
	uint8_t bytes[];
};

void dp_answers_init(struct dp_instance *instance, struct qr_arena *arena)
{
	const struct dp_instance_config *config = &instance->config;
	struct dp_answers *answers = &instance->answers;

	QR_ASSERT(config->results_count != 0 && config->results_bytes >= QUORATE_REPLY_BYTES_MAX);
	answers->rows = qr_arena_take(arena, config->results_count * sizeof(*answers->rows), 64);
	answers->ring = qr_arena_take(arena, config->results_bytes, 64);
	answers->bytes = qr_arena_take(arena, QUORATE_REPLY_BYTES_MAX + 1, 64);
	answers->queries = dp_fifo_create(arena, config->command_max_bytes);
}

enum qr_error dp_answers_set(struct dp_answers *answers, enum qr_error status, struct qr_span bytes)
{
	bool fits = bytes.size_bytes <= QUORATE_REPLY_BYTES_MAX;

	answers->status = fits ? status : QR_TOO_LARGE;
	answers->size_bytes = fits ? (uint32_t)bytes.size_bytes : 0;
	if (answers->size_bytes != 0)
		memmove(answers->bytes, bytes.data, bytes.size_bytes);
	answers->bytes[answers->size_bytes] = 0;
	return fits ? QR_OK : QR_TOO_LARGE;
}

static void send_present(struct dp_instance *instance, uint64_t mailbox, uint32_t ticket,
			 bool is_of_query)
{
	const struct dp_answers *answers = &instance->answers;

	(void)dp_letters_send_result(
		&instance->mailbox, mailbox,
		(struct dp_result_piece){.ticket = ticket,
					 .is_of_query = is_of_query,
					 .status = answers->status,
					 .bytes = {answers->bytes, answers->size_bytes}});
}

/* ---- commands ---- */

static struct dp_kept_result *row_at(const struct dp_instance *instance, uint64_t number)
{
	return &instance->answers.rows[number % instance->config.results_count];
}

void dp_answers_finish_call(struct dp_instance *instance, const struct dp_received *record)
{
	struct dp_answers *answers = &instance->answers;
	uint32_t ring_bytes = instance->config.results_bytes;
	uint64_t left_bytes = ring_bytes - answers->ring_end % ring_bytes;
	uint64_t at = answers->ring_end + (answers->size_bytes > left_bytes ? left_bytes : 0);

	/* A replay after a failure repeats results. */
	if (!instance->config.is_candidate ||
	    (answers->row_end != 0 &&
	     row_at(instance, answers->row_end - 1)->offset >= record->offset))
		return;
	*row_at(instance, answers->row_end++) =
		(struct dp_kept_result){.offset = record->offset,
					.mailbox = record->label.author,
					.at = at,
					.ticket = record->label.ticket,
					.size_bytes = answers->size_bytes & 0xffffff,
					.status = (uint8_t)answers->status};
	memcpy(answers->ring + at % ring_bytes, answers->bytes, answers->size_bytes);
	answers->ring_end = at + answers->size_bytes;
	if (record->offset + 1 == answers->helps_until) /* The caller's later calls wait too. */
		answers->helps_until = instance->feed.received;
	if (record->label.answerer == (uint32_t)instance->mailbox.id ||
	    record->offset < answers->helps_until)
		send_present(instance, record->label.author, record->label.ticket, false);
}

/** The number of the first row whose bytes are kept, and whose command is not before `offset`. */
static uint64_t find_row(const struct dp_instance *instance, qr_offset offset)
{
	const struct dp_answers *answers = &instance->answers;
	uint64_t low =
		answers->row_end - qr_earlier(answers->row_end, instance->config.results_count);

	for (uint64_t high = answers->row_end; low < high;) {
		const struct dp_kept_result *row = row_at(instance, (low + high) / 2);

		if (row->offset < offset ||
		    answers->ring_end - row->at > instance->config.results_bytes) {
			low = (low + high) / 2 + 1;
		} else {
			high = (low + high) / 2;
		}
	}
	return low;
}

static void take_reminder(struct dp_instance *instance, uint64_t mailbox,
			  const struct dp_reminder *reminder)
{
	struct dp_answers *answers = &instance->answers;
	uint64_t number = find_row(instance, reminder->offset);
	struct dp_result_piece piece = {.ticket = reminder->ticket, .status = QR_IN_DOUBT};

	if (number == answers->row_end || row_at(instance, number)->offset != reminder->offset) {
		if (reminder->offset < instance->applied) {
			(void)dp_letters_send_result(&instance->mailbox, mailbox, piece);
		} else if (answers->helps_until <= instance->applied) {
			answers->helps_until = reminder->offset + 1;
		}
		return;
	}
	for (size_t sent_bytes = 0; number < answers->row_end && sent_bytes < RESENT_BYTES;
	     number++) {
		const struct dp_kept_result *row = row_at(instance, number);

		if (row->mailbox != mailbox)
			continue;
		piece = (struct dp_result_piece){
			.ticket = row->ticket,
			.status = (enum qr_error)row->status,
			.at = sent_bytes == 0 ? reminder->at : 0,
			.bytes = {answers->ring + row->at % instance->config.results_bytes,
				  row->size_bytes}};
		if (!dp_letters_send_result(&instance->mailbox, mailbox, piece))
			return;
		sent_bytes += OVERHEAD_BYTES + row->size_bytes;
	}
}

/* ---- queries ---- */

static void take_query(struct dp_instance *instance, uint64_t mailbox, const struct dp_query *query)
{
	struct dp_answers *answers = &instance->answers;
	struct queued_query *queued =
		dp_fifo_push(&answers->queries, sizeof(*queued) + query->bytes.size_bytes);

	if (queued == NULL)
		return;
	*queued = (struct queued_query){mailbox, query->ticket, (uint32_t)query->bytes.size_bytes};
	memcpy(queued->bytes, query->bytes.data, query->bytes.size_bytes);
	answers->syncs.count++;
}

bool dp_answers_next_query(struct dp_instance *instance)
{
	struct dp_answers *answers = &instance->answers;
	const struct queued_query *query;

	if (!dp_syncs_is_due(instance, &answers->syncs))
		return false;
	/* The callers repeat the queries that are dropped here. */
	if (answers->syncs.error != QR_OK || instance->is_leaving ||
	    dp_instance_lacks_digests(instance) ||
	    instance->program_version < instance->config.version_min) {
		for (; answers->syncs.answered < answers->syncs.confirmed;
		     answers->syncs.answered++)
			dp_fifo_pop(&answers->queries);
		instance->due_ns = 0;
		return false;
	}
	query = dp_fifo_peek(&answers->queries);
	answers->status = QR_UNSUPPORTED; /* until the program replies */
	answers->size_bytes = 0;
	instance->event = (struct quorate_event){.kind = QUORATE_EVENT_QUERY,
						 .data = query->bytes,
						 .size_bytes = query->size_bytes,
						 .offset = instance->applied,
						 .time_ns = instance->time_ns,
						 .wants_reply = true,
						 .version = instance->program_version};
	return true;
}

void dp_answers_finish_query(struct dp_instance *instance)
{
	struct dp_answers *answers = &instance->answers;
	const struct queued_query *query = dp_fifo_peek(&answers->queries);

	send_present(instance, query->mailbox, query->ticket, true);
	dp_fifo_pop(&answers->queries);
	answers->syncs.answered++;
}

void dp_answers_on_letter(void *context, const struct wire_letter *letter)
{
	struct qr_reader body = qr_reader_over(letter->body.data, letter->body.size_bytes);
	struct dp_instance *instance = context;
	struct dp_reminder reminder;
	struct dp_query query;

	if (!instance->mailbox.check_in.presence.answers)
		return;
	instance->feed.needed_ns = instance->client->now_ns;
	if (letter->kind == WIRE_LETTER_REMINDER && dp_letters_next_reminder(&body, &reminder))
		take_reminder(instance, letter->from, &reminder);
	while (letter->kind == WIRE_LETTER_QUERIES && dp_letters_next_query(&body, &query))
		take_query(instance, letter->from, &query);
}

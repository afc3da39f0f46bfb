/*
 * A round claims the base's cursor, and reads the records after the base for the newest offset of
 * each key. It then copies the survivors of the base and of those records into new pieces, and
 * publishes them with a second write to the cursor (docs/formats/compaction.md).
 *
 * That write succeeds only if the cursor is still the claim. So a crash at any line, or a second
 * cleaner, leaves only unused pieces, whose space the next base frees.
 */
#include "control/compaction/round.h"

#include "consensus/base/assert.h"
#include "control/base/clock.h"
#include "control/base/heap.h"
#include "control/compaction/keys.h"
#include "control/compaction/policy.h"
#include "dataplane/client/records/kafka_batch.h"
#include "dataplane/config/config.h"
#include "dataplane/keys/keys.h"

#include <stdlib.h>

#define PIECE_BYTES (32u << 10) /* small, because a node walks a piece for each slice */
/* A piece follows so many bytes of records, so that few other entries lie between two pieces. */
#define COPY_BYTES (4u << 20)
#define READ_BYTES (512u << 10)
#define PAUSE_MIN_NS ((qr_ns)2000000000)
#define OBSTACLE_PAUSE_NS ((qr_ns)60000000000)
#define NO_OFFSET UINT64_MAX

struct round;
/** Returns false to end the pass before this record. */
typedef bool (*visit_fn)(struct round *round, const struct wire_survivor *stored,
			 const struct wire_record *record);

struct round {
	const struct ctl_compaction *job;
	struct wire_cursor_reply answer; /* the latest one about the cursor */
	struct wire_cursor_reply
		state; /* the answer to the claim, or before it to the first question */
	struct wire_base old;
	struct wire_base base; /* the new one */
	struct ctl_cleaning plan;
	struct ctl_keys keys;
	bool is_young;	    /* the base ends before a record that is too young */
	qr_offset obstacle; /* the base ends before this record, which it cannot hold */
	enum qr_error obstacle_error;
	enum qr_error error; /* of the latest question; QR_AGAIN: there is no answer yet */

	/* a pass over records */
	struct dp_consumer *consumer;
	visit_fn visit;
	qr_offset next;
	uint64_t time_ns; /* the append time of the last offset that it has passed */
	bool is_halted;
	uint8_t *scratch; /* for dp_kafka_expand */

	/* the pieces */
	struct dp_producer *producer;
	uint8_t *copies; /* survivors that are in no piece yet */
	size_t copied_bytes;
	size_t read_bytes;    /* since the last piece */
	struct qr_span piece; /* that waits for room in the producer */
};

/** Poll the client until `check` has a result. Errors: that result; QR_AGAIN  stopped; QR_IO. */
static enum qr_error await(struct round *round, dp_check_fn check)
{
	int error = QUORATE_AGAIN;

	while ((error == QUORATE_AGAIN || error == QUORATE_INTERRUPTED) &&
	       !atomic_load(round->job->is_stopped))
		error = dp_wait(round->job->client, 100, check, round);
	return error == QUORATE_INTERRUPTED ? QR_AGAIN : (enum qr_error)error;
}

/* ---- the cursor ---- */

static void on_answer(void *context, const struct dp_answer *answer)
{
	struct round *round = context;

	round->error = answer->error;
	if (answer->error == QR_OK)
		round->answer = answer->cursor;
}

static int check_answered(void *context)
{
	return (int)((const struct round *)context)->error;
}

/** Write `base`, unless the cursor has changed since `state`. With NULL, only read it. */
static enum qr_error ask(struct round *round, const struct wire_base *base)
{
	const struct ctl_compaction *job = round->job;
	const struct dp_question question = {.group = job->group,
					     .replicas = job->replicas,
					     .node = job->leader,
					     .timeout_ns = job->client->timeout_ns,
					     .on_answer = on_answer,
					     .context = round};
	struct wire_cursor request = {.name = WIRE_BASE_CURSOR};
	enum qr_error error;

	if (base != NULL) {
		request.op = WIRE_CURSOR_SET;
		request.seen = round->state.applied;
		request.offset = base->end;
		request.member = base->id;
		request.note = wire_base_note(base);
	}
	round->error = QR_AGAIN;
	error = dp_client_ask_cursor(job->client->machine, &question, &request);
	if (error == QR_OK)
		error = await(round, check_answered);
	dp_client_cancel(job->client->machine, round);
	return error;
}

/** The claim doubles the pause, so that a round that keeps failing does not fill the disks. */
static enum qr_error claim(struct round *round)
{
	struct wire_base base = wire_base_of(&round->state.cursor);
	enum qr_error error;

	base.pause_ns = qr_earlier(2 * base.pause_ns + PAUSE_MIN_NS, CTL_COMPACTION_PAUSE_MAX_NS);
	error = ask(round, &base);
	round->state = round->answer;
	round->old = wire_base_of(&round->state.cursor);
	/* The cursor has the nodes' time, so this machine's clock cannot make a record expire. */
	round->plan = ctl_compaction_plan(&round->job->settings, &round->old,
					  round->state.cursor.time_ns);
	if (round->state.start !=
	    round->old.start) /* a trim has taken an unknown share of the base */
		round->plan.excess_bytes = 0;
	return error;
}

/* ---- passes ---- */

static bool stop_at_obstacle(struct round *round, qr_offset offset, enum qr_error cause)
{
	round->obstacle = offset;
	round->obstacle_error = cause;
	return false;
}

static void visit_records(struct round *round, const struct dp_read_batch *batch)
{
	struct qr_reader reader = qr_reader_over(batch->body.data, batch->body.size_bytes);
	struct wire_survivor stored = {batch->offset, batch->time_ns, {reader.at, 0}};
	bool is_attributed = batch->kind == WIRE_CHUNK_ATTRIBUTED;
	struct wire_record record;

	while (round->next < round->base.end &&
	       wire_record_next(&reader, is_attributed, &record) == QR_OK) {
		stored.record.size_bytes =
			is_attributed ? (size_t)(reader.at - stored.record.data) : 0;
		round->is_halted = !round->visit(round, &stored, &record);
		if (round->is_halted)
			return;
		round->next = ++stored.offset;
		round->time_ns = batch->time_ns;
		stored.record.data = reader.at;
	}
}

static void on_batch(void *context, const struct dp_read_batch *batch)
{
	struct round *round = context;
	struct dp_read_batch native = {0};
	enum qr_error error;

	if (round->is_halted || round->next == round->base.end)
		return;
	if (batch->kind == WIRE_CHUNK_GAP) {
		round->next = qr_earlier(batch->offset + batch->count, round->base.end);
		round->time_ns = batch->time_ns;
	} else if (batch->kind != WIRE_CHUNK_OPAQUE) {
		visit_records(round, batch);
	} else if ((error = dp_kafka_expand(batch, round->next, &round->scratch, &native)) ==
		   QR_OK) {
		visit_records(round, &native);
		free((void *)native.body.data);
	} else {
		round->is_halted = !stop_at_obstacle(round, round->next,
						     error == QR_NO_MEMORY ? error : QR_MALFORMED);
	}
}

static int check_read(void *context)
{
	const struct round *round = context;

	if (round->is_halted || round->next == round->base.end)
		return QUORATE_OK;
	return dp_consumer_is_done(round->consumer) ? (int)dp_consumer_error(round->consumer)
						    : QUORATE_AGAIN;
}

/** Visit the records from `next` up to the base's end, or up to an undecided transaction. */
static enum qr_error pass(struct round *round, visit_fn visit)
{
	const struct ctl_compaction *job = round->job;
	struct dp_consumer_config config = dp_consumer_config_default();
	struct qr_arena arena;
	enum qr_error error;

	config.group = job->group;
	config.replicas = job->replicas;
	config.prefer = job->leader;
	config.from = round->next;
	config.known_end = round->state.end;
	/* An older base could have a record whose tombstone the present one has dropped. */
	config.applied = round->state.applied;
	config.attributes = true;
	config.read_bytes = config.reorder_bytes = READ_BYTES;
	config.record_max_bytes =
		DP_CONFIG_ENTRY_MAX_BYTES; /* record_max may once have been higher */
	config.timeout_ns = job->client->timeout_ns;
	config.on_batch = on_batch;
	config.context = round;
	qr_arena_init(&arena, NULL, 0);
	(void)dp_consumer_create(&arena, job->client->machine, &config);
	arena = quorate_arena(&arena);
	if (arena.base == NULL)
		return QR_NO_MEMORY;
	round->consumer = dp_consumer_create(&arena, job->client->machine, &config);
	QR_ASSERT(round->consumer != NULL); /* the client has no other consumer */
	round->visit = visit;
	round->is_halted = false;
	error = await(round, check_read);
	dp_consumer_remove(round->consumer);
	free(arena.base);
	return error;
}

/** The record's bytes in a base, with its length. A plain record gains a byte of flags. */
static size_t measure(const struct wire_survivor *stored, const struct wire_record *record)
{
	return stored->record.size_bytes != 0
		       ? stored->record.size_bytes
		       : WIRE_RECORD_PREFIX_BYTES + 1 + record->value.size_bytes;
}

static bool fits(const struct round *round, size_t record_bytes)
{
	return record_bytes <= WIRE_RECORD_PREFIX_BYTES + 1 + (size_t)round->job->record_max_bytes;
}

static bool note_key(struct round *round, const struct wire_survivor *stored,
		     const struct wire_record *record)
{
	round->is_young = stored->time_ns > round->plan.young_ns;
	if (round->is_young)
		return false;
	if (!fits(round, measure(stored, record)))
		return stop_at_obstacle(round, stored->offset, QR_TOO_LARGE);
	return !record->has_key ||
	       ctl_keys_put(&round->keys, record->key, stored->offset, round->job->keys_bytes);
}

/** Retention takes only a prefix, so nothing expires after the first survivor. */
static bool has_expired(struct round *round, const struct wire_survivor *stored, size_t size_bytes)
{
	bool is_excess = round->plan.excess_bytes >= size_bytes;

	round->plan.excess_bytes = is_excess ? round->plan.excess_bytes - size_bytes : 0;
	return round->base.size_bytes == 0 &&
	       (is_excess || (stored->time_ns != 0 && stored->time_ns < round->plan.expired_ns));
}

static bool copy_survivor(struct round *round, const struct wire_survivor *stored,
			  const struct wire_record *record)
{
	size_t record_bytes = measure(stored, record);
	size_t size_bytes = WIRE_SURVIVOR_HEADER_BYTES + record_bytes;
	bool is_tombstone = record->has_key && wire_record_is_tombstone(record);
	struct qr_writer writer;

	if (round->read_bytes >= COPY_BYTES)
		return false;
	round->read_bytes += size_bytes;
	if (has_expired(round, stored, size_bytes)) {
		round->base.start = stored->offset + 1;
		return true;
	}
	if ((is_tombstone && stored->offset < round->plan.horizon) ||
	    (record->has_key && ctl_keys_supersede(&round->keys, record->key, stored->offset)))
		return true;
	if (!fits(round, record_bytes))
		return stop_at_obstacle(round, stored->offset, QR_TOO_LARGE);
	writer = qr_writer_over(round->copies + round->copied_bytes, size_bytes);
	qr_write_u64(&writer, stored->offset);
	qr_write_u64(&writer, stored->time_ns);
	if (stored->record.size_bytes == 0) {
		wire_put_record(&writer, record, (uint32_t)record->value.size_bytes + 1);
	} else {
		qr_write_bytes(&writer, stored->record.data, record_bytes);
	}
	if (round->base.size_bytes == 0)
		round->base.oldest_ns = stored->time_ns;
	round->copied_bytes += size_bytes;
	round->base.size_bytes += size_bytes;
	round->base.tombstones += is_tombstone;
	return true;
}

/* ---- pieces ---- */

/* check_flushed asks the producer itself. */
static void on_done(void *context, uint64_t sequence, uint32_t count, qr_offset offset,
		    enum qr_error error)
{
	(void)context, (void)sequence, (void)count, (void)offset, (void)error;
}

static int check_queued(void *context)
{
	const struct round *round = context;

	return (int)dp_producer_append_base(round->producer, round->piece);
}

static int check_flushed(void *context)
{
	const struct round *round = context;
	enum qr_error error = dp_producer_error(round->producer);

	return error == QR_OK && dp_producer_pending(round->producer) != 0 ? QUORATE_AGAIN
									   : (int)error;
}

/** Send the copies, which stand for the offsets from `first` to `next`, in pieces. */
static enum qr_error send_copies(struct round *round, qr_offset first, uint8_t *body)
{
	struct qr_reader reader = qr_reader_over(round->copies, round->copied_bytes);
	ptrdiff_t piece_bytes = (ptrdiff_t)qr_earlier(PIECE_BYTES, round->job->record_max_bytes);
	enum qr_error error = QR_OK;

	round->copied_bytes = round->read_bytes = 0;
	while (error == QR_OK && first < round->next) {
		struct wire_base_piece piece = {
			round->base.id, first, round->next, round->time_ns, {reader.at, 0}};
		struct qr_reader ahead = reader;
		struct wire_survivor survivor;
		struct qr_writer writer;

		while (wire_next_survivor(&ahead, &survivor)) {
			if (reader.at != piece.survivors.data &&
			    ahead.at - piece.survivors.data > piece_bytes) {
				piece.end = survivor.offset;
				piece.time_ns = survivor.time_ns;
				break;
			}
			reader = ahead;
		}
		piece.survivors.size_bytes = (size_t)(reader.at - piece.survivors.data);
		round->piece = (struct qr_span){body, WIRE_PIECE_HEADER_BYTES +
							      piece.survivors.size_bytes};
		writer = qr_writer_over(body, round->piece.size_bytes);
		wire_put_base_piece(&writer, &piece);
		error = await(round, check_queued);
		first = piece.end;
	}
	return error;
}

static enum qr_error copy_all(struct round *round, uint8_t *body)
{
	enum qr_error error = QR_OK;

	round->next = round->base.start;
	while (error == QR_OK && round->next < round->base.end) {
		qr_offset first = round->next;

		error = pass(round, copy_survivor);
		if (error == QR_OK && round->obstacle < round->base.end)
			error = round->obstacle_error;
		if (error == QR_OK && round->next == first)
			error = QR_LOCKED;
		if (error == QR_OK)
			error = send_copies(round, first, body);
	}
	return error == QR_OK ? await(round, check_flushed) : error;
}

/** Write the pieces through a guest session, which a fence does not shut out. */
static enum qr_error write_base(struct round *round)
{
	const struct ctl_compaction *job = round->job;
	struct dp_producer_config config = dp_producer_config_default();
	uint32_t piece_max_bytes = (job->record_max_bytes + 2 * PIECE_BYTES) / 8 * 8;
	struct qr_arena arena;
	enum qr_error error;
	uint8_t *body;

	config.group = job->group;
	config.replicas = job->replicas;
	config.leader = job->leader;
	config.is_guest = config.shares_path = true;
	config.record_max_bytes = job->record_max_bytes;
	config.buffer_bytes = 2 * piece_max_bytes + WIRE_WINDOW_CHUNKS * PIECE_BYTES;
	config.timeout_ns = job->client->timeout_ns;
	config.on_done = on_done;
	qr_arena_init(&arena, NULL, 0);
	(void)dp_producer_create(&arena, job->client->machine, &config);
	arena = quorate_arena(&arena);
	if (arena.base == NULL)
		return QR_NO_MEMORY;
	round->producer = dp_producer_create(&arena, job->client->machine, &config);
	QR_ASSERT(round->producer != NULL); /* the client has no other producer */
	round->copies = ctl_heap_resize(NULL, COPY_BYTES + 2 * (size_t)piece_max_bytes, 1);
	body = round->copies + COPY_BYTES + piece_max_bytes;
	error = copy_all(round, body);
	dp_udp_leave(&job->client->udp, round->producer);
	dp_producer_remove(round->producer);
	free(round->copies);
	free(arena.base);
	return error;
}

/* ---- the round ---- */

/** Tell the next round how much of the backlog from `first` on is left, and how long to wait. */
static void leave_note(struct round *round, qr_offset first, struct wire_base *base)
{
	const struct wire_cursor_reply *state = &round->state;
	qr_offset done = base->end > first ? base->end : first;
	double left =
		state->end > done ? (double)(state->end - done) / (double)(state->end - first) : 0;
	qr_block left_blocks =
		(qr_block)(left * (double)ctl_compaction_backlog(state) / QR_BLOCK_BYTES);

	if (base->id == round->old.id) /* the old pieces lie before the new tail */
		left_blocks += base->size_bytes / QR_BLOCK_BYTES;
	base->tail = state->tail - qr_earlier(left_blocks, state->tail);
	base->pause_ns =
		round->is_young ? round->job->settings.compact_after_ms * QR_NS_PER_MS / 2 : 0;
	if (round->obstacle != NO_OFFSET)
		base->pause_ns = OBSTACLE_PAUSE_NS;
}

static enum qr_error replace_base(struct round *round)
{
	const struct wire_base *old = &round->old;
	struct wire_base *base = &round->base;
	bool is_waiting = old->tombstones != 0 && round->plan.horizon == 0;
	enum qr_error error = ask(round, NULL);

	if (error != QR_OK)
		return error;
	if (round->answer.cursor.index != round->state.cursor.index)
		return QR_CONFLICT;
	dp_keys_random(&base->id, sizeof(base->id));
	base->id |= 1;
	base->after = round->answer.applied;
	/* Tombstones wait from the first base that has them. Later ones wait for those. */
	base->horizon = is_waiting ? old->horizon : base->end;
	base->horizon_ns = is_waiting ? old->horizon_ns : 0;
	return write_base(round);
}

static enum qr_error clean(struct round *round)
{
	const struct wire_base *old = &round->old;
	qr_offset first = old->end > round->state.start ? old->end : round->state.start;
	struct wire_base *base = &round->base;
	enum qr_error error;

	*base = (struct wire_base){.start = round->state.start, .end = round->state.end};
	round->next = first;
	error = pass(round, note_key);
	base->end = round->next;
	if (error == QR_OK && base->end == first && !round->plan.is_urgent) {
		*base = *old;
	} else if (error == QR_OK) {
		error = replace_base(round);
	}
	if (error != QR_OK) {
		(void)ask(round, old); /* the pause begins now, however long the round took */
		return error;
	}
	leave_note(round, first, base);
	error = ask(round, base);
	return error == QR_OK && round->answer.cursor.member != base->id ? QR_CONFLICT : error;
}

enum qr_error ctl_compact(const struct ctl_compaction *compaction, qr_offset *ret_obstacle)
{
	struct round round = {.job = compaction, .obstacle = NO_OFFSET};
	enum qr_error error = ask(&round, NULL);

	round.state = round.answer;
	if (error == QR_OK &&
	    !ctl_compaction_is_due(&compaction->settings, &round.state, compaction->least_bytes,
				   ctl_clock_wall_ms() * QR_NS_PER_MS))
		error = QR_AGAIN;
	if (error == QR_OK)
		error = claim(&round);
	if (error == QR_OK) {
		dp_keys_random(&round.keys.seed, sizeof(round.keys.seed));
		error = clean(&round);
	}
	ctl_keys_fini(&round.keys);
	free(round.scratch);
	*ret_obstacle = round.obstacle;
	return error == QR_OK ? round.obstacle_error : error;
}

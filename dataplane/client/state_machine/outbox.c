/*
 * The outputs of a state machine. Every instance keeps them until they are published. Owns the
 * outbox.
 *
 * The elected instance publishes outputs in a transaction that also moves the cursor of the group
 * WIRE_OUTPUTS_GROUP past their commands. The cursor alone makes each output appear once: a commit
 * needs its publisher to hold the cursor, and a new holder learns the offset only after the earlier
 * transactions are decided. The lease only keeps instances from competing.
 *
 * The outputs of one record that exceed a transaction take several. The cursor then stays at that
 * record, and its note counts the outputs that are published.
 *
 * Only a restore moves the cursor back. An instance that outlives one has dropped outputs that are
 * unpublished again. So after each silence it must see the cursor at its former offset or beyond.
 */
#include "dataplane/client/state_machine/internal.h"

#define LOOK_NS (100 * QR_MS)
#define V1_OVERHEAD_BYTES 32u /* that each output counts for version 1's limit */
#define GATHER_FACTOR 8u      /* a pause, in the time of the transaction before it */
#define GATHER_MAX_NS (20 * QR_MS)
#define IDLE_NS (5000 * QR_MS) /* Without outputs, the cursor moves this often. */

/** The log's name follows the record. */
struct queued_output {
	struct wire_output_position at;
	uint32_t partition;
	uint32_t record_bytes;
	uint8_t record[];
};

bool dp_outbox_has_room(const struct dp_instance *instance)
{
	/* A replay queues nothing again, and must reach the outputs before they are published. */
	return dp_fifo_bytes(&instance->outbox.outputs) <=
		       2 * (uint64_t)instance->config.outputs_max_bytes ||
	       instance->applied <= instance->outbox.queued.offset;
}

bool dp_outbox_has_any_before(const struct dp_outbox *outbox, qr_offset offset)
{
	const struct queued_output *oldest = dp_fifo_peek(&outbox->outputs);

	return oldest != NULL && oldest->at.offset < offset;
}

static void replace_queue(struct dp_instance *instance, struct dp_fifo queue)
{
	struct dp_outbox *outbox = &instance->outbox;

	if (outbox->outputs.words != outbox->small.words)
		instance->config.release(outbox->outputs.words);
	outbox->outputs = queue;
}

void dp_outbox_clear(struct dp_instance *instance)
{
	replace_queue(instance, instance->outbox.small);
}

/** Double the queue's memory. Returns false if there is none. */
static bool grow(struct dp_instance *instance)
{
	struct dp_outbox *outbox = &instance->outbox;
	struct dp_fifo larger = {.capacity = 2 * outbox->outputs.capacity};

	larger.words = instance->config.allocate(larger.capacity * sizeof(*larger.words));
	if (larger.words == NULL)
		return false;
	dp_fifo_copy(&larger, &outbox->outputs);
	replace_queue(instance, larger);
	outbox->position = 0;
	for (uint64_t o = 0; outbox->is_transacting && o < outbox->sent_count; o++)
		(void)dp_fifo_step(&outbox->outputs, &outbox->position);
	return true;
}

enum qr_error dp_instance_emit(struct dp_instance *instance, const struct dp_output *output)
{
	struct dp_outbox *outbox = &instance->outbox;
	const struct wire_output_position at = {instance->event.offset, outbox->record_count};
	size_t name_bytes = strlen(output->log) + 1;
	struct queued_output *queued;
	struct qr_writer writer;
	uint32_t record_bytes;
	size_t size_bytes;

	QR_ASSERT(dp_instance_is_applying(instance));
	if (wire_record_measure(&output->record, &record_bytes) != QR_OK)
		return QR_TOO_LARGE;
	size_bytes = WIRE_RECORD_PREFIX_BYTES + record_bytes + name_bytes;
	/* A program may have caught this error, so the commands of version 1 still get it. */
	if (instance->version == 1 && outbox->record_bytes + size_bytes + V1_OVERHEAD_BYTES >
					      instance->config.outputs_max_bytes)
		return QR_TOO_LARGE;
	outbox->record_bytes += size_bytes + V1_OVERHEAD_BYTES;
	outbox->record_count++;
	if (wire_output_is_before(at, outbox->published) ||
	    wire_output_is_before(at, outbox->queued))
		return QR_OK;
	while ((queued = dp_fifo_push(&outbox->outputs, sizeof(*queued) + size_bytes)) == NULL) {
		if (!grow(instance)) { /* The other instances may have the memory. */
			dp_instance_end(instance, DP_STALLING, QR_NO_MEMORY);
			return QR_NO_MEMORY;
		}
	}
	*queued = (struct queued_output){at, output->partition,
					 WIRE_RECORD_PREFIX_BYTES + record_bytes};
	outbox->queued = (struct wire_output_position){at.offset, at.count + 1};
	writer = qr_writer_over(queued->record, size_bytes);
	wire_put_record(&writer, &output->record, record_bytes);
	qr_write_bytes(&writer, output->log, name_bytes);
	QR_ASSERT(!writer.failed);
	return QR_OK;
}

void dp_outbox_take_back(struct dp_instance *instance)
{
	struct dp_outbox *outbox = &instance->outbox;
	const struct wire_output_position first = {instance->event.offset, outbox->earlier_count};
	uint64_t position = outbox->outputs.head;
	uint64_t tail = position;
	const struct queued_output *queued;

	outbox->record_count = outbox->earlier_count;
	if (outbox->queued.offset != first.offset || outbox->queued.count <= first.count)
		return;
	while ((queued = dp_fifo_step(&outbox->outputs, &position)) != NULL &&
	       wire_output_is_before(queued->at, first))
		tail = position;
	outbox->outputs.tail = tail;
	outbox->queued = first;
}

static void note_published(struct dp_instance *instance, struct wire_output_position until)
{
	struct dp_outbox *outbox = &instance->outbox;
	const struct queued_output *oldest;

	if (wire_output_is_before(outbox->published, until)) {
		outbox->published = until;
		outbox->blocked_ns = instance->now_ns;
	}
	while ((oldest = dp_fifo_peek(&outbox->outputs)) != NULL &&
	       wire_output_is_before(oldest->at, outbox->published))
		dp_fifo_pop(&outbox->outputs);
	if (oldest == NULL)
		dp_outbox_clear(instance);
}

/* ---- the cursor ---- */

static void forget_claim(struct dp_instance *instance)
{
	instance->outbox.member = qr_prng_next(&instance->client->prng) | 1;
	instance->outbox.is_claimed = false;
	instance->outbox.seen = 0;
}

/** Read the cursor, and as the elected instance also claim it. */
static void look(struct dp_instance *instance, bool claims)
{
	struct dp_outbox *outbox = &instance->outbox;
	const struct wire_cursor_reply *reply = &outbox->inquiry.reply;
	struct wire_cursor request = {0};
	struct wire_output_position shown;
	enum qr_error error;

	if (claims && outbox->seen != 0) {
		request = (struct wire_cursor){.op = WIRE_CURSOR_SET,
					       .seen = outbox->seen,
					       .offset = reply->cursor.offset,
					       .member = outbox->member,
					       .note = reply->cursor.note};
	}
	error = dp_inquiry_cursor(&outbox->inquiry, DP_COMMANDS, WIRE_OUTPUTS_GROUP, request);
	if (error == QR_AGAIN)
		return;
	outbox->looked_epoch = instance->candidate.epoch;
	outbox->seen = error == QR_OK ? reply->applied : 0;
	if (error != QR_OK) {
		dp_instance_warn(instance, DP_CLAIMING, error);
		outbox->ask_ns = instance->now_ns + DP_INSTANCE_RETRY_NS;
		return;
	}
	outbox->has_cursor |= reply->cursor.name[0] != '\0';
	outbox->is_claimed = reply->cursor.member == outbox->member;
	shown = wire_output_position_of(WIRE_OUTPUTS_GROUP, reply->cursor.offset,
					&reply->cursor.note);
	outbox->is_verified |= !wire_output_is_before(shown, outbox->published);
	/* Only a claim is sure to show the latest offset. */
	if (outbox->is_claimed && wire_output_is_before(shown, outbox->published))
		dp_instance_end(instance, DP_CLAIMING, QR_CONFLICT);
	note_published(instance, shown);
	outbox->looked_ns = instance->now_ns;
}

/* ---- transactions ---- */

/** Where the next transaction ends. After a failure it has only one record's outputs. */
static struct wire_output_position batch_end(const struct dp_instance *instance)
{
	const struct dp_outbox *outbox = &instance->outbox;
	const struct queued_output *first = dp_fifo_peek(&outbox->outputs);
	uint64_t position = outbox->outputs.head;
	const struct queued_output *queued;
	uint64_t size_bytes = 0;

	while ((queued = dp_fifo_step(&outbox->outputs, &position)) != NULL &&
	       queued->at.offset < instance->applied) {
		size_bytes += queued->record_bytes;
		if (queued->at.offset != first->at.offset &&
		    (outbox->has_failed ||
		     (position - outbox->outputs.head) * 8 > outbox->batch_bytes))
			return (struct wire_output_position){queued->at.offset, 0};
		if (queued != first && queued->at.offset == first->at.offset &&
		    size_bytes > instance->config.outputs_max_bytes)
			return queued->at;
	}
	return (struct wire_output_position){instance->applied, 0};
}

static struct wire_record_header next_header(struct qr_reader *headers)
{
	struct wire_record_header header = {0};

	(void)wire_record_next_header(headers, &header);
	return header;
}

static enum qr_error transact(struct dp_instance *instance)
{
	const struct dp_publisher *publisher = &instance->config.publisher;
	struct dp_outbox *outbox = &instance->outbox;
	const struct queued_output *first = dp_fifo_peek(&outbox->outputs);
	struct wire_claim claim = {.name = WIRE_OUTPUTS_GROUP, .member = outbox->member};
	uint64_t position = outbox->position;
	const struct queued_output *queued;

	while ((queued = dp_fifo_step(&outbox->outputs, &position)) != NULL &&
	       wire_output_is_before(queued->at, outbox->until)) {
		struct qr_reader reader = qr_reader_over(queued->record, queued->record_bytes);
		struct dp_output output = {.log = (const char *)reader.end,
					   .partition = queued->partition};
		enum qr_error error = wire_record_next(&reader, true, &output.record);
		/* A record that follows others may still fit into a transaction of its own. */
		bool may_end = queued->at.count == 0 || (queued->at.offset == first->at.offset &&
							 instance->attendance.is_required);
		bool is_full = false;

		QR_ASSERT(error == QR_OK);
		QR_ASSERT(!wire_output_is_before(queued->at, outbox->published));
		output.record.read_header = next_header;
		error = publisher->send(publisher->context, &output, may_end ? &is_full : NULL);
		if (error != QR_OK)
			return error;
		if (is_full) {
			outbox->until = queued->at;
			break;
		}
		outbox->position = position;
		outbox->sent_count++;
	}
	claim.from = outbox->published.offset;
	claim.until = outbox->until.offset;
	claim.note = wire_output_counts_note(
		(struct wire_output_counts){outbox->published.count, outbox->until.count});
	return publisher->commit(publisher->context, &claim);
}

static void publish(struct dp_instance *instance)
{
	struct dp_outbox *outbox = &instance->outbox;
	enum qr_error error = transact(instance);

	if (error == QR_AGAIN)
		return;
	if (error == QR_OK) {
		note_published(instance, outbox->until);
	} else {
		/* The transaction may still commit. A claim as another member decides it. */
		forget_claim(instance);
	}
	if (error != QR_OK && outbox->has_failed) {
		const struct queued_output *oldest = dp_fifo_peek(&outbox->outputs);

		dp_instance_warn(instance, DP_PUBLISHING, error);
		instance->warnings[DP_PUBLISHING].offset =
			oldest != NULL ? oldest->at.offset : outbox->published.offset;
		outbox->ask_ns = instance->now_ns + DP_INSTANCE_RETRY_NS;
	}
	/* A batch may touch more partitions than a transaction can. */
	outbox->batch_bytes = error == QR_TOO_LARGE ? outbox->batch_bytes / 2
						    : qr_earlier(outbox->batch_bytes + 64,
								 DP_OUTPUTS_BATCH_BYTES);
	outbox->has_failed = error != QR_OK;
	outbox->committed_ns = outbox->gathers_until_ns = instance->now_ns;
	/* Small transactions in a row would compete with callers for the disks. */
	if (outbox->call_count != instance->answers.row_end && outbox->until.count == 0) {
		outbox->gathers_until_ns += qr_earlier(
			GATHER_FACTOR * (instance->now_ns - outbox->begun_ns), GATHER_MAX_NS);
	}
	outbox->call_count = instance->answers.row_end;
	outbox->is_transacting = false;
	instance->due_ns = 0;
}

/** Returns true while the saver's transaction has the publisher. */
static bool tie(struct dp_instance *instance)
{
	const struct dp_publisher *publisher = &instance->config.publisher;
	struct dp_outbox *outbox = &instance->outbox;

	if (!outbox->is_tying) {
		if (outbox->ties_wanted == 0 || outbox->is_transacting)
			return false;
		outbox->ties_wanted--;
	}
	outbox->tie_error = publisher->commit(publisher->context, &(struct wire_claim){0});
	outbox->is_tying = outbox->tie_error == QR_AGAIN;
	if (!outbox->is_tying)
		instance->due_ns = 0;
	if (!outbox->is_tying && outbox->tie_error != QR_OK)
		outbox->ties_wanted = 0;
	return true;
}

static bool is_due(struct dp_instance *instance, bool has_outputs)
{
	const struct dp_outbox *outbox = &instance->outbox;

	if (has_outputs) {
		return dp_fifo_bytes(&outbox->outputs) >= outbox->batch_bytes ||
		       instance->is_leaving ||
		       dp_instance_await(instance, outbox->gathers_until_ns);
	}
	return instance->applied > outbox->published.offset &&
	       dp_instance_await(instance, outbox->committed_ns + IDLE_NS);
}

void dp_outbox_turn(struct dp_instance *instance)
{
	struct dp_outbox *outbox = &instance->outbox;
	bool has_outputs = dp_outbox_has_any_before(outbox, instance->applied);
	bool leads = dp_instance_is_elected(instance) && dp_instance_is_sound(instance);
	bool claims = leads && (has_outputs || outbox->has_cursor);

	if (dp_outbox_has_room(instance))
		outbox->blocked_ns = instance->now_ns;
	if (!dp_instance_is_sound(instance)) {
		if (outbox->seen != 0) /* A claim may be under way, with an outdated offset. */
			dp_inquiry_cancel(&outbox->inquiry);
		outbox->is_verified = false;
		outbox->seen = 0;
	}
	if (outbox->is_claimed && !outbox->is_transacting && !(leads && outbox->is_verified))
		forget_claim(instance);
	if (tie(instance))
		return;
	if (!outbox->is_transacting && leads && outbox->is_claimed &&
	    !dp_inquiry_is_open(&outbox->inquiry) && is_due(instance, has_outputs)) {
		outbox->begun_ns = instance->now_ns;
		outbox->until = batch_end(instance);
		outbox->position = outbox->outputs.head;
		outbox->sent_count = 0;
		outbox->is_transacting = true;
		QR_ASSERT(wire_output_is_before(outbox->published, outbox->until));
	}
	if (outbox->is_transacting) {
		publish(instance);
	} else if (dp_inquiry_is_open(&outbox->inquiry)) {
		look(instance, claims);
	} else if (leads) {
		if (!outbox->is_claimed &&
		    (claims || !outbox->is_verified ||
		     outbox->looked_epoch != instance->candidate.epoch) &&
		    dp_instance_await(instance, outbox->ask_ns))
			look(instance, claims);
	} else if (has_outputs || (dp_instance_is_sound(instance) && !outbox->is_verified)) {
		qr_ns pause_ns = dp_outbox_has_room(instance) ? LOOK_NS : QR_MS;

		if (dp_instance_await(instance,
				      qr_later(outbox->ask_ns, outbox->looked_ns + pause_ns)))
			look(instance, false);
	}
}

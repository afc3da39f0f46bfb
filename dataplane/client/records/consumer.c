/*
 * A consumer: hands the inlets' blocks to the caller, record by record. Owns the blocks once they
 * are fetched, and frees them when the caller borrows them no more.
 *
 * Inlets with blocks wait in a heap. In turn, the rank is the place in line; by time, it is the
 * first block's append time, and no block is taken while an inlet is hungry. All records of a block
 * have one append time, so the order of blocks is the order of records.
 *
 * After a crash the program resumes from its group's offsets, or from positions that it has kept.
 */
#include "dataplane/client/records/consumer.h"

#include "consensus/base/assert.h"

#include <inttypes.h>
#include <stdlib.h>

#define HEADERS_MAX 4096u /* of the records of one call */

_Static_assert(HEADERS_MAX >= WIRE_RECORD_HEADERS_MAX, "the headers of one record fit");

/* ---- inlets ---- */

static int explain(const struct dp_inlet *inlet)
{
	const struct quorate_consumer *consumer = inlet->consumer;

	if (inlet->error == QUORATE_OUT_OF_RANGE && consumer->member != NULL) {
		return DP_REFUSE(QR_OUT_OF_RANGE,
				 "group '%s' is at offset %" PRIu64
				 " of partition %u, which begins at %" PRIu64
				 ": use 'quorate consumer-group reset', or set deleted=skip",
				 consumer->settings.group, inlet->next, inlet->partition,
				 inlet->start);
	}
	if (inlet->error == QUORATE_OUT_OF_RANGE && inlet->next < inlet->start) {
		return DP_REFUSE(QR_OUT_OF_RANGE,
				 "retention has deleted offsets %" PRIu64 " to %" PRIu64
				 " of partition %u: start at %" PRIu64 ", or set deleted=skip",
				 inlet->next, inlet->start - 1, inlet->partition, inlet->start);
	}
	if (inlet->error == QUORATE_OUT_OF_RANGE) {
		return DP_REFUSE(QR_OUT_OF_RANGE,
				 "offset %" PRIu64 " lies beyond the end of partition %u: start at "
				 "%" PRIu64 " or before",
				 inlet->next, inlet->partition, inlet->end);
	}
	if (inlet->error == QUORATE_UNSUPPORTED) {
		return DP_REFUSE(
			QR_UNSUPPORTED,
			"a node of partition %u runs release 0.1.0, which reports no append "
			"times: upgrade the nodes, or read by offsets",
			inlet->partition);
	}
	if (inlet->error == QUORATE_TOO_LARGE) {
		return DP_REFUSE(QR_TOO_LARGE,
				 "partition %u has a record of over %" PRIu64
				 " bytes: raise record_max_bytes",
				 inlet->partition, consumer->settings.record_max_bytes);
	}
	if (inlet->error == QUORATE_CONFIG) {
		return DP_REFUSE(
			QR_CONFIG,
			"a client reads at most %d partitions at once: close a consumer, or "
			"connect another client",
			DP_CLIENT_FETCHERS_MAX);
	}
	return dp_handle_explain(&consumer->handle, inlet->partition, inlet->error);
}

static void note_unmarked(struct dp_inlet *inlet)
{
	struct quorate_consumer *consumer = inlet->consumer;

	if (consumer->member == NULL || inlet->is_unmarked)
		return;
	inlet->is_unmarked = true;
	inlet->next_unmarked = consumer->unmarked;
	consumer->unmarked = inlet;
}

void dp_inlet_review(struct dp_inlet *inlet)
{
	struct quorate_consumer *consumer = inlet->consumer;
	bool is_hungry = inlet->first == NULL && inlet->fetched < inlet->until;

	if (consumer->is_relayed)
		return;
	consumer->hungry = consumer->hungry - inlet->is_hungry + is_hungry;
	inlet->is_hungry = is_hungry;
	if (inlet->first == NULL) {
		if (consumer->phase == DP_PHASE_READING && inlet->next != inlet->fetched) {
			inlet->next = inlet->fetched; /* past aborted or deleted records */
			dp_share_pass_gap(inlet);
		}
		if (inlet->error != QUORATE_OK)
			dp_handle_end(&consumer->handle, explain(inlet));
	} else if (!inlet->is_listed) {
		inlet->is_listed = true;
		dp_merge_push(&consumer->merge,
			      consumer->settings.by_time ? inlet->first->time_ns
							 : ++consumer->place,
			      (uint32_t)(inlet - consumer->inlets));
	}
}

void dp_inlet_empty(struct dp_inlet *inlet)
{
	struct quorate_consumer *consumer = inlet->consumer;

	QR_ASSERT(inlet->fetch == NULL && !inlet->is_waiting);
	if (inlet->first != NULL) { /* the caller may still borrow from the first block */
		inlet->last->next = consumer->spent;
		consumer->spent = inlet->first;
	}
	if (consumer->current == inlet) {
		consumer->current = NULL;
	} else if (inlet->is_listed) {
		dp_merge_remove(&consumer->merge, (uint32_t)(inlet - consumer->inlets));
	}
	inlet->first = NULL;
	inlet->queued_bytes = 0;
	inlet->is_listed = false;
	inlet->fetched = inlet->next;
	inlet->until = 0;
	if (consumer->handle.error == QUORATE_OK) /* else the position reports the error */
		inlet->error = QUORATE_OK;
	dp_inlet_review(inlet);
}

void dp_consumer_serve(void *context)
{
	struct quorate_consumer *consumer = context;
	struct dp_handle *handle = &consumer->handle;
	qr_ns now_ns = dp_time_now();

	if (dp_handle_was_absent(handle, now_ns)) { /* what is under way has run out of time */
		dp_inlets_cancel(consumer);
		dp_fetches_end(consumer);
		if (consumer->member != NULL)
			dp_member_restart(consumer->member);
	}
	dp_handle_note_served(handle, now_ns);
	consumer->due_ns = UINT64_MAX;
	if (handle->error == QUORATE_OK)
		dp_fetches_collect(consumer, now_ns);
	if (handle->error == QUORATE_OK)
		dp_inlets_start(consumer);
	if (consumer->member != NULL)
		dp_share_serve(consumer, now_ns);
	if (handle->error == QUORATE_OK)
		dp_fetches_start(consumer, now_ns);
	if (handle->error != QUORATE_OK) {
		dp_inlets_cancel(consumer);
		dp_fetches_end(consumer);
	}
}

/* ---- taking records ---- */

static void free_blocks(struct quorate_consumer *consumer, struct dp_block *block)
{
	while (block != NULL) {
		struct dp_block *next = block->next;

		consumer->held_bytes -= dp_block_cost(block);
		free(block);
		block = next;
	}
}

/** The caller has taken the current inlet's first block. */
static void spend_block(struct quorate_consumer *consumer)
{
	struct dp_inlet *inlet = consumer->current;
	struct dp_block *block = inlet->first;

	inlet->first = block->next;
	inlet->queued_bytes -= dp_block_cost(block);
	inlet->is_listed = false;
	block->next = consumer->spent;
	consumer->spent = block;
	consumer->current = NULL;
	if (inlet->fetch == NULL || inlet->fetch->is_paused)
		consumer->due_ns = 0;
	dp_inlet_review(inlet);
}

void dp_inlet_drop_block(struct dp_inlet *inlet)
{
	struct dp_block *block = inlet->first;

	QR_ASSERT(inlet->consumer->is_relayed);
	inlet->first = block->next;
	inlet->queued_bytes -= dp_block_cost(block);
	block->next = NULL;
	free_blocks(inlet->consumer, block);
	if (inlet->fetch == NULL || inlet->fetch->is_paused)
		inlet->consumer->due_ns = 0;
}

static bool has_record(const struct quorate_consumer *consumer)
{
	return consumer->handle.error == QUORATE_OK &&
	       (consumer->member == NULL || consumer->is_current) &&
	       (consumer->current != NULL ||
		(consumer->merge.count != 0 &&
		 !(consumer->settings.by_time && consumer->hungry != 0)));
}

/** Decode the block's next record. @param headers  with room for those of any record. */
static void decode(struct dp_block *block, struct quorate_header *headers,
		   struct quorate_record *record)
{
	struct qr_reader reader =
		qr_reader_over(block->bytes + block->at, block->size_bytes - block->at);
	struct wire_record_header header;
	struct wire_record decoded;
	enum qr_error error =
		wire_record_next(&reader, block->kind == WIRE_CHUNK_ATTRIBUTED, &decoded);

	QR_ASSERT(error == QR_OK); /* the machine has checked the whole batch */
	block->at = block->size_bytes - (uint32_t)qr_reader_left(&reader);
	record->value = decoded.value.data;
	record->value_bytes = decoded.value.size_bytes;
	if (decoded.has_key) {
		record->key = decoded.key.data;
		record->key_bytes = decoded.key.size_bytes;
	}
	if (decoded.has_timestamp && decoded.timestamp_ns > 0)
		record->timestamp_ns = (uint64_t)decoded.timestamp_ns;
	if (decoded.header_count == 0)
		return;
	record->headers = headers;
	reader = qr_reader_over(decoded.header_bytes.data, decoded.header_bytes.size_bytes);
	while (wire_record_next_header(&reader, &header)) {
		QR_ASSERT(record->header_count < WIRE_RECORD_HEADERS_MAX);
		headers[record->header_count++] = (struct quorate_header){
			(const char *)header.name.data, header.name.size_bytes, header.value.data,
			header.value.size_bytes};
	}
}

static void take(struct quorate_consumer *consumer, struct quorate_header *headers,
		 struct quorate_record *ret_record)
{
	struct dp_block *block;

	if (consumer->current == NULL)
		consumer->current = &consumer->inlets[dp_merge_pop(&consumer->merge)];
	block = consumer->current->first;
	*ret_record = (struct quorate_record){
		.size = sizeof(*ret_record),
		.partition = consumer->current->partition,
		.offset = block->offset,
		.append_time_ns = block->time_ns,
		.count = 1,
	};
	if (block->kind == WIRE_CHUNK_OPAQUE) {
		ret_record->flags = QUORATE_RECORD_OPAQUE;
		ret_record->value = block->bytes;
		ret_record->value_bytes = block->size_bytes;
		ret_record->count = block->count;
	} else {
		decode(block, headers, ret_record);
	}
	block->offset += ret_record->count;
	block->count -= (uint32_t)ret_record->count;
	consumer->current->next = consumer->current->taken = block->offset;
	note_unmarked(consumer->current);
	if (block->count == 0)
		spend_block(consumer);
}

static int check_ready(void *context)
{
	const struct quorate_consumer *consumer = context;

	if (consumer->handle.error != QUORATE_OK)
		return dp_handle_error(&consumer->handle);
	if (consumer->member != NULL && !consumer->member->is_leaving &&
	    !(consumer->is_current && dp_member_is_settled(consumer->member)))
		return QUORATE_AGAIN;
	return consumer->phase == DP_PHASE_READING ? QUORATE_OK : QUORATE_AGAIN;
}

static bool has_notice(const struct quorate_consumer *consumer)
{
	return consumer->notice_count != 0 && consumer->handle.error == QUORATE_OK;
}

static int check_record_or_end(void *context)
{
	struct quorate_consumer *consumer = context;
	const struct dp_member *member = consumer->member;
	bool may_gain = member != NULL && consumer->settings.follows && !member->is_leaving;

	dp_share_hand_over(consumer);
	if (has_notice(consumer) || has_record(consumer))
		return QUORATE_OK;
	if (consumer->handle.error == QUORATE_OK && (consumer->hungry != 0 || may_gain))
		return QUORATE_AGAIN;
	return check_ready(context);
}

/** End the caller's loan, and wait for a record, a notice or the end. */
static int await_record(struct quorate_consumer *consumer, int timeout_ms)
{
	free_blocks(consumer, consumer->spent);
	consumer->spent = NULL;
	if (consumer->member != NULL)
		dp_share_resume(consumer, timeout_ms != 0);
	if (has_record(consumer))
		return QUORATE_OK;
	dp_consumer_serve(consumer);
	return dp_wait(consumer->handle.client, timeout_ms, check_record_or_end, consumer);
}

int quorate_consumer_ready(struct quorate_consumer *consumer, int timeout_ms)
{
	return dp_wait(consumer->handle.client, timeout_ms, check_ready, consumer);
}

int quorate_consumer_next(struct quorate_consumer *consumer, int timeout_ms,
			  const struct quorate_record **ret_record)
{
	int error = await_record(consumer, timeout_ms);

	if (error != QUORATE_OK)
		return error;
	*ret_record = &consumer->record;
	if (has_notice(consumer)) {
		dp_share_take_notice(consumer, &consumer->record);
	} else if (has_record(consumer)) {
		take(consumer, consumer->headers, &consumer->record);
	} else {
		*ret_record = NULL;
	}
	return QUORATE_OK;
}

int quorate_consumer_fetch(struct quorate_consumer *consumer, struct quorate_record *ret_records,
			   size_t max, int timeout_ms, size_t *ret_count)
{
	size_t headers = 0;
	size_t count = 0;
	bool is_notices;
	size_t size;
	int error;

	if (max == 0)
		return DP_REFUSE(QR_CONFIG, "max is 0: give room for at least one record");
	size = ret_records->size;
	error = dp_handle_check_size(size, sizeof(*ret_records));
	if (error == QUORATE_OK)
		error = await_record(consumer, timeout_ms);
	if (error != QUORATE_OK)
		return error;
	is_notices = has_notice(consumer);
	while (count < max && headers + WIRE_RECORD_HEADERS_MAX <= HEADERS_MAX &&
	       (is_notices ? has_notice(consumer) : has_record(consumer))) {
		struct quorate_record record;

		if (is_notices) {
			dp_share_take_notice(consumer, &record);
		} else {
			take(consumer, consumer->headers + headers, &record);
		}
		headers += record.header_count;
		dp_handle_put(ret_records, size, count++, &record, sizeof(record));
	}
	*ret_count = count;
	return QUORATE_OK;
}

/* ---- positions ---- */

uint64_t quorate_consumer_log_id(const struct quorate_consumer *consumer)
{
	return consumer->log_id;
}

size_t quorate_consumer_partitions(const struct quorate_consumer *consumer)
{
	return consumer->phase == DP_PHASE_READING ? consumer->inlet_count : 0;
}

int quorate_consumer_position(const struct quorate_consumer *consumer, size_t index,
			      struct quorate_position *ret_position)
{
	struct quorate_position position;
	const struct dp_inlet *inlet;
	int error = dp_handle_check_size(ret_position->size, sizeof(position));

	if (error != QUORATE_OK)
		return error;
	if (index >= quorate_consumer_partitions(consumer)) {
		return DP_REFUSE(
			QR_NOT_FOUND,
			"the consumer knows %zu positions: give a lower index, or wait with "
			"quorate_consumer_ready",
			quorate_consumer_partitions(consumer));
	}
	inlet = &consumer->inlets[index];
	position = (struct quorate_position){
		.partition = inlet->partition,
		.error = inlet->error,
		.next = inlet->next,
		.start = inlet->start,
		.end = inlet->end,
		.skipped = inlet->skipped,
	};
	if (consumer->member != NULL && inlet->tenure == 0 && inlet->error == QUORATE_OK)
		position.error = QUORATE_NOT_FOUND;
	dp_handle_put(ret_position, ret_position->size, 0, &position, sizeof(position));
	return QUORATE_OK;
}

/* ---- the consumer ---- */

static qr_ns deadline(const void *context)
{
	const struct quorate_consumer *consumer = context;

	return consumer->member != NULL
		       ? qr_earlier(consumer->due_ns, dp_member_deadline(consumer->member))
		       : consumer->due_ns;
}

static void close_task(void *context)
{
	quorate_consumer_close(context);
}

int quorate_consumer_open(struct quorate_client *client, const char *log,
			  const char *const *settings, struct quorate_consumer **ret_consumer)
{
	struct quorate_consumer *consumer = calloc(1, sizeof(*consumer));
	int error;

	if (consumer == NULL)
		return dp_handle_lack_memory();
	error = dp_handle_init(&consumer->handle, client, log, "read");
	if (error == QUORATE_OK) {
		error = (int)dp_consumer_settings_parse(settings, &consumer->settings,
							quorate_own_reason());
	}
	if (error == QUORATE_OK) {
		consumer->headers = malloc(HEADERS_MAX * sizeof(*consumer->headers));
		error = consumer->headers != NULL ? QUORATE_OK : dp_handle_lack_memory();
	}
	if (error != QUORATE_OK) {
		free(consumer);
		return error;
	}
	consumer->handle.task = (struct dp_task){.serve = dp_consumer_serve,
						 .deadline = deadline,
						 .trouble = dp_fetches_trouble,
						 .close = close_task,
						 .context = consumer};
	dp_task_attach(client, &consumer->handle.task);
	dp_consumer_serve(consumer);
	*ret_consumer = consumer;
	return QUORATE_OK;
}

void quorate_consumer_close(struct quorate_consumer *consumer)
{
	if (consumer == NULL)
		return;
	if (consumer->transactor != NULL)
		dp_transaction_forget_consumer(consumer->transactor, consumer);
	dp_task_detach(consumer->handle.client, &consumer->handle.task);
	dp_inlets_cancel(consumer);
	dp_fetches_end(consumer);
	for (uint32_t i = 0; i < consumer->inlet_count; i++)
		free_blocks(consumer, consumer->inlets[i].first);
	free_blocks(consumer, consumer->spent);
	QR_ASSERT(consumer->held_bytes == 0);
	if (consumer->member != NULL) {
		dp_member_restart(consumer->member);
		free(consumer->member->claims);
		free(consumer->member);
	}
	free(consumer->merge.heads);
	free(consumer->seeks);
	free(consumer->inlets);
	free(consumer->headers);
	free(consumer->scratch);
	free(consumer);
}

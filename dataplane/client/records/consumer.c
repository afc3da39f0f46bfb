/*
 * A consumer: hands the batches of its prefetcher (batches.h) to the caller, record by record.
 *
 * Sources with batches wait in a heap. In turn, the rank is the place in line; by time, it is the
 * first batch's append time, and no batch is taken while a source is starved. All records of a
 * batch have one append time, so the order of batches is the order of records. A source whose queue
 * is deferred waits in the heap without a batch, and the caller waits when that source is next.
 *
 * Kafka's batches stay compressed in the queues. Each is decompressed when its records are taken.
 *
 * After a crash the program resumes from its group's offsets, or from positions that it has kept.
 */
#include "dataplane/client/records/consumer.h"

#include "consensus/base/assert.h"
#include "dataplane/client/internal/records.h"

#include <inttypes.h>
#include <stdlib.h>

#define HEADERS_MIN 4096u /* that the records of one call have room for */
#define SCRATCH_BYTES (DP_USUAL_BYTES + DP_KAFKA_EXPANDED_MAX_BYTES) /* mostly never touched */

/* ---- sources ---- */

static int explain(const struct dp_source *source)
{
	const struct quorate_consumer *consumer = source->consumer;

	if (source->at.error == QUORATE_OUT_OF_RANGE && consumer->member != NULL) {
		return DP_REFUSE(QR_OUT_OF_RANGE,
				 "group '%s' is at offset %" PRIu64
				 " of partition %u, which begins at %" PRIu64
				 ": use 'quorate consumer-group reset', or set deleted=skip",
				 consumer->settings.group, source->next, source->partition,
				 source->at.start);
	}
	if (source->at.error == QUORATE_OUT_OF_RANGE && source->next < source->at.start) {
		return DP_REFUSE(QR_OUT_OF_RANGE,
				 "retention has deleted offsets %" PRIu64 " to %" PRIu64
				 " of partition %u: start at %" PRIu64 ", or set deleted=skip",
				 source->next, source->at.start - 1, source->partition,
				 source->at.start);
	}
	if (source->at.error == QUORATE_OUT_OF_RANGE) {
		return DP_REFUSE(QR_OUT_OF_RANGE,
				 "offset %" PRIu64 " lies beyond the end of partition %u: start at "
				 "%" PRIu64 " or before",
				 source->next, source->partition, source->at.end);
	}
	if (source->at.error == QUORATE_TOO_LARGE) {
		return DP_REFUSE(QR_TOO_LARGE,
				 "partition %u has a record of over %" PRIu64
				 " bytes: raise record_max_bytes",
				 source->partition, consumer->settings.record_max_bytes);
	}
	if (source->at.error == QUORATE_CONFIG) {
		return DP_REFUSE(
			QR_CONFIG,
			"a client reads at most %d partitions at once: close a consumer, or "
			"connect another client",
			DP_CLIENT_FETCHERS_MAX);
	}
	return dp_handle_explain(&consumer->handle, source->partition, source->at.error);
}

static void note_unmarked(struct dp_source *source)
{
	struct quorate_consumer *consumer = source->consumer;

	if (consumer->member == NULL || source->is_unmarked)
		return;
	source->is_unmarked = true;
	source->next_unmarked = consumer->unmarked;
	consumer->unmarked = source;
}

void dp_source_review(struct dp_source *source)
{
	struct quorate_consumer *consumer = source->consumer;
	const struct dp_read_batch *first = dp_queue_peek(source->queue);
	uint32_t index = (uint32_t)(source - consumer->sources);
	uint64_t time_ns = first != NULL ? first->time_ns : 0;
	bool has_place = first != NULL || dp_queue_is_deferred(source->queue, &time_ns);
	bool is_starved = !has_place && source->at.fetched < source->at.until;

	if (source->is_listed &&
	    (!has_place || (consumer->settings.by_time && time_ns != source->time_ns))) {
		QR_ASSERT(source != consumer->current);
		dp_merge_remove(&consumer->merge, index);
		source->is_listed = false;
	}
	source->at.is_loose |= consumer->phase == DP_PHASE_COUNTING;
	consumer->starved = consumer->starved - source->is_starved + is_starved;
	source->is_starved = is_starved;
	if (first == NULL) {
		if (consumer->phase == DP_PHASE_READING && source->next != source->at.fetched) {
			source->next = source->at.fetched; /* past aborted or deleted records */
			dp_share_pass_gap(source);
		}
		if (source->at.error != QUORATE_OK)
			dp_handle_end(&consumer->handle, explain(source));
	}
	if (has_place && !source->is_listed) {
		source->is_listed = true;
		source->time_ns = time_ns;
		dp_merge_push(&consumer->merge,
			      consumer->settings.by_time ? time_ns : ++consumer->place, index);
	}
}

void dp_source_empty(struct dp_source *source)
{
	struct quorate_consumer *consumer = source->consumer;

	dp_queue_stop(source->queue);
	if (consumer->current == source) {
		consumer->current = NULL;
	} else if (source->is_listed) {
		dp_merge_remove(&consumer->merge, (uint32_t)(source - consumer->sources));
	}
	source->is_listed = false;
	source->at.fetched = source->next;
	if (consumer->handle.error == QUORATE_OK) /* else the position reports the error */
		source->at.error = QUORATE_OK;
	dp_source_review(source);
}

void dp_source_read_again(struct dp_source *source)
{
	uint64_t until = source->at.until;

	dp_source_empty(source);
	source->at.until = until;
	dp_source_review(source);
}

void dp_consumer_serve(void *context)
{
	struct quorate_consumer *consumer = context;
	struct dp_handle *handle = &consumer->handle;
	qr_ns now_ns = dp_time_now();

	if (dp_was_absent(handle->client, now_ns - handle->served_ns)) {
		/* What is under way has run out of time. */
		dp_sources_cancel(consumer);
		dp_prefetcher_cancel(consumer->prefetcher);
		if (consumer->member != NULL)
			dp_member_restart(consumer->member);
	}
	dp_handle_note_served(handle, now_ns);
	consumer->due_ns = UINT64_MAX;
	if (handle->error == QUORATE_OK)
		dp_prefetcher_collect(consumer->prefetcher, now_ns);
	if (handle->error == QUORATE_OK)
		dp_sources_start(consumer);
	if (consumer->member != NULL)
		dp_share_serve(consumer, now_ns);
	if (handle->error == QUORATE_OK)
		dp_prefetcher_start(consumer->prefetcher, now_ns);
	if (handle->error != QUORATE_OK) {
		dp_sources_cancel(consumer);
		dp_prefetcher_cancel(consumer->prefetcher);
	}
}

void dp_consumer_retry(struct quorate_consumer *consumer)
{
	if (!dp_error_may_pass(consumer->handle.error) ||
	    (consumer->member != NULL && consumer->member->is_leaving))
		return;
	consumer->handle.error = QUORATE_OK;
	consumer->handle.reported_ns = 0;
	if (consumer->member != NULL)
		dp_share_retry(consumer);
	for (uint32_t i = 0; i < consumer->source_count; i++) {
		struct dp_source *source = &consumer->sources[i];

		if (dp_error_may_pass(source->at.error)) {
			dp_source_read_again(source);
		} else if (source->at.error != QUORATE_OK) {
			dp_source_review(source); /* The outage's error has hidden this one. */
		}
	}
	consumer->due_ns = 0;
}

/* ---- taking records ---- */

/** The source of the next record, or NULL if it is not known. */
static struct dp_source *next_source(const struct quorate_consumer *consumer)
{
	if (consumer->handle.error != QUORATE_OK)
		return NULL;
	if (consumer->current != NULL)
		return consumer->current;
	if (consumer->merge.count == 0 || (consumer->settings.by_time && consumer->starved != 0))
		return NULL;
	return &consumer->sources[consumer->merge.heads[0].index];
}

/** The source of the next record, if that record has yet to be fetched; else NULL. */
static const struct dp_source *awaited_source(const struct quorate_consumer *consumer)
{
	const struct dp_source *source = next_source(consumer);

	return source != NULL && dp_queue_peek(source->queue) == NULL ? source : NULL;
}

static bool has_batch(const struct quorate_consumer *consumer)
{
	const struct dp_source *source = next_source(consumer);

	return source != NULL &&
	       (source == consumer->current || dp_queue_peek(source->queue) != NULL);
}

static bool has_record(const struct quorate_consumer *consumer)
{
	return consumer->phase == DP_PHASE_READING &&
	       (consumer->member == NULL || consumer->is_current) && has_batch(consumer);
}

/** Growing moves the headers, so only a call's first record with headers may cause it. */
static bool reserve_headers(struct quorate_consumer *consumer, size_t used, size_t count)
{
	if (used == 0 && count > consumer->header_room) {
		size_t room = qr_later(count, HEADERS_MIN);

		consumer->was_refused = consumer->refuses_large &&
					room * sizeof(*consumer->headers) > DP_USUAL_BYTES;
		if (consumer->was_refused)
			return false;
		free(consumer->headers);
		consumer->headers = malloc(room * sizeof(*consumer->headers));
		consumer->header_room = consumer->headers != NULL ? room : 0;
	}
	return used + count <= consumer->header_room;
}

/** Kafka's null has no pointer, but the caller always gets one. */
static const void *bytes_of(struct qr_span span)
{
	return span.data != NULL ? (const void *)span.data : "";
}

/** Take the current batch's next record, unless its headers do not fit after the `used` ones. */
static bool decode(struct quorate_consumer *consumer, size_t used, struct quorate_record *record)
{
	struct dp_read_batch *batch = &consumer->rest;
	struct qr_reader reader = qr_reader_over(batch->body.data, batch->body.size_bytes);
	struct dp_kafka_records kafka = consumer->kafka;
	struct wire_record decoded;
	enum qr_error error =
		consumer->is_kafka
			? dp_kafka_records_next(&kafka, &decoded)
			: wire_record_next(&reader, batch->kind == WIRE_CHUNK_ATTRIBUTED, &decoded);

	QR_ASSERT(error == QR_OK); /* the whole batch has been checked */
	if (!reserve_headers(consumer, used, decoded.header_count))
		return false;
	if (consumer->is_kafka)
		consumer->kafka = kafka;
	batch->body = (struct qr_span){reader.at, qr_reader_left(&reader)};
	record->value = bytes_of(decoded.value);
	record->value_bytes = decoded.value.size_bytes;
	if (decoded.has_key) {
		record->key = decoded.key.data;
		record->key_bytes = decoded.key.size_bytes;
	}
	if (decoded.has_timestamp && decoded.timestamp_ns > 0)
		record->timestamp_ns = (uint64_t)decoded.timestamp_ns;
	if (decoded.header_count == 0)
		return true;
	record->headers = consumer->headers + used;
	reader = qr_reader_over(decoded.header_bytes.data, decoded.header_bytes.size_bytes);
	while (record->header_count < decoded.header_count) {
		struct wire_record_header header = {0};

		if (consumer->is_kafka) {
			header = decoded.read_header(&reader);
		} else {
			(void)wire_record_next_header(&reader, &header);
		}
		QR_ASSERT(header.name.data != NULL);
		consumer->headers[used + record->header_count++] = (struct quorate_header){
			(const char *)header.name.data, header.name.size_bytes,
			bytes_of(header.value), header.value.size_bytes};
	}
	return true;
}

/** Open a batch after those in the scratch. Errors: QR_AGAIN  no room; QR_MALFORMED and others. */
static enum qr_error open_kafka(struct quorate_consumer *consumer,
				const struct dp_kafka_batch *batch)
{
	size_t room_bytes = consumer->refuses_large ? DP_USUAL_BYTES : DP_KAFKA_EXPANDED_MAX_BYTES;
	enum qr_error error;

	if ((batch->attributes & DP_KAFKA_COMPRESSION) == 0)
		return dp_kafka_records_open_in(&consumer->kafka, batch, (struct qr_writer){0});
	if (consumer->scratch == NULL)
		consumer->scratch = malloc(SCRATCH_BYTES);
	if (consumer->scratch == NULL || consumer->scratch_bytes > DP_USUAL_BYTES)
		return QR_AGAIN;
	error = dp_kafka_records_open_in(
		&consumer->kafka, batch,
		qr_writer_over(consumer->scratch + consumer->scratch_bytes, room_bytes));
	if (error == QR_OK)
		consumer->scratch_bytes += qr_reader_left(&consumer->kafka.reader);
	consumer->was_refused = consumer->refuses_large && error == QR_TOO_LARGE;
	return consumer->was_refused || error == QR_NO_MEMORY ? QR_AGAIN : error;
}

/**
 * Make the next source the current one. A batch that a Kafka client wrote gives ordinary records,
 * and any other opaque one stays whole. Returns false if there is no room to decompress it.
 */
static bool begin_batch(struct quorate_consumer *consumer)
{
	struct dp_source *source = next_source(consumer);
	struct dp_read_batch batch = *dp_queue_peek(source->queue);
	enum qr_error error = QR_MALFORMED;
	struct dp_kafka_batch kafka;

	QR_ASSERT(source->is_listed);
	if (dp_kafka_batch_of(&batch, &kafka))
		error = open_kafka(consumer, &kafka);
	if (error == QR_AGAIN)
		return false;
	if (error == QR_OK) {
		qr_offset from = qr_later(dp_queue_from(source->queue), source->next);
		qr_offset end = qr_earlier(batch.offset + batch.count, source->at.until);

		QR_ASSERT(from < end);
		error = dp_kafka_records_seek(&consumer->kafka, (uint32_t)(from - batch.offset));
		if (error == QR_OK) {
			batch.offset = from;
			batch.count = (uint32_t)(end - from);
		}
	}
	(void)dp_merge_pop(&consumer->merge);
	consumer->current = source;
	consumer->rest = batch;
	consumer->is_kafka = error == QR_OK;
	return true;
}

/**
 * Returns false, and leaves the record for the next call, if it has no room.
 * @param used_headers  of the records that the caller borrows; NULL: it borrows no record.
 */
static bool take(struct quorate_consumer *consumer, const size_t *used_headers,
		 struct quorate_record *ret_record)
{
	struct dp_read_batch *batch = &consumer->rest;
	struct dp_source *source;

	if (consumer->current == NULL && used_headers == NULL)
		consumer->scratch_bytes = 0;
	if (consumer->current == NULL && !begin_batch(consumer))
		return false;
	source = consumer->current;
	*ret_record = (struct quorate_record){
		.size = sizeof(*ret_record),
		.partition = source->partition,
		.offset = batch->offset,
		.append_time_ns = batch->time_ns,
		.count = 1,
	};
	if (batch->kind == WIRE_CHUNK_OPAQUE && !consumer->is_kafka) {
		ret_record->flags = QUORATE_RECORD_OPAQUE;
		ret_record->value = batch->body.data;
		ret_record->value_bytes = batch->body.size_bytes;
		ret_record->count = batch->count;
	} else if (!decode(consumer, used_headers != NULL ? *used_headers : 0, ret_record)) {
		return false;
	}
	batch->offset += ret_record->count;
	batch->count -= (uint32_t)ret_record->count;
	source->next = source->taken = batch->offset;
	note_unmarked(source);
	if (batch->count != 0)
		return true;
	if (source->next == source->at.until) /* which may lie inside a Kafka batch */
		source->at.fetched = source->next;
	dp_queue_pop(source->queue);
	source->is_listed = false;
	consumer->current = NULL;
	dp_source_review(source);
	return true;
}

/** The error for a call whose first record has no room. */
static int refuse(const struct quorate_consumer *consumer)
{
	return consumer->was_refused ? QUORATE_INTERRUPTED : dp_handle_lack_memory();
}

bool dp_consumer_take_own(struct quorate_consumer *consumer, struct quorate_record *ret_record)
{
	dp_prefetcher_release(consumer->prefetcher);
	consumer->was_refused = false;
	if (!has_batch(consumer))
		return false;
	if (take(consumer, NULL, ret_record))
		return true;
	if (!consumer->was_refused)
		dp_handle_end(&consumer->handle, dp_handle_lack_memory());
	return false;
}

static int check_ready(void *context)
{
	struct quorate_consumer *consumer = context;

	if (consumer->handle.error != QUORATE_OK)
		return dp_handle_report(&consumer->handle);
	if (consumer->phase == DP_PHASE_FINDING)
		return dp_handle_check_search(&consumer->handle);
	if (consumer->member != NULL && !consumer->member->is_leaving &&
	    !(consumer->is_current && dp_member_is_settled(consumer->member)))
		return QUORATE_AGAIN;
	if (consumer->phase == DP_PHASE_READING)
		return QUORATE_OK;
	return consumer->refuses_large && dp_admin_needs_large(consumer) ? QUORATE_INTERRUPTED
									 : QUORATE_AGAIN;
}

static bool has_notice(const struct quorate_consumer *consumer)
{
	return consumer->notice_count != 0 && consumer->handle.error == QUORATE_OK;
}

static bool may_lack_keys(const struct dp_source *source, qr_offset until)
{
	const struct dp_fetch_position *at = &source->at;

	return at->first_dropped_end != 0 && at->first_dropped_end <= until && until < at->base_end;
}

/** All partitions have reached their ends. A bound of the caller's own may have cut off keys. */
static int check_keys(struct quorate_consumer *consumer)
{
	for (uint32_t i = 0; !consumer->settings.skips_deleted && i < consumer->source_count; i++) {
		struct dp_source *source = &consumer->sources[i];

		if (!may_lack_keys(source, consumer->ends != NULL
						   ? consumer->ends[source->partition]
						   : consumer->settings.until))
			continue;
		source->at.error = QUORATE_OUT_OF_RANGE;
		dp_handle_end(
			&consumer->handle,
			DP_REFUSE(QR_OUT_OF_RANGE,
				  "partition %u is compacted up to offset %" PRIu64
				  ", so the records before until may lack keys: read that far, "
				  "or set deleted=skip",
				  source->partition, source->at.base_end));
	}
	return dp_handle_error(&consumer->handle);
}

static int check_record_or_end(void *context)
{
	struct quorate_consumer *consumer = context;
	const struct dp_member *member = consumer->member;
	bool may_gain = member != NULL && consumer->settings.follows && !member->is_leaving;
	int error;

	dp_share_hand_over(consumer);
	dp_share_check_lease(consumer);
	if (has_notice(consumer) || has_record(consumer))
		return QUORATE_OK;
	if (consumer->refuses_large && dp_admin_needs_large(consumer))
		return QUORATE_INTERRUPTED;
	if (consumer->handle.error == QUORATE_OK &&
	    (consumer->starved != 0 || may_gain || awaited_source(consumer) != NULL))
		return QUORATE_AGAIN;
	error = check_ready(context);
	return error == QUORATE_OK ? check_keys(consumer) : error;
}

/** End the caller's loan, and wait for a record, a notice or the end. */
static int await_record(struct quorate_consumer *consumer, int timeout_ms)
{
	dp_prefetcher_release(consumer->prefetcher);
	consumer->was_refused = false;
	if (dp_handle_may_retry(&consumer->handle, timeout_ms != 0))
		dp_consumer_retry(consumer);
	if (consumer->member != NULL)
		dp_share_resume(consumer, timeout_ms != 0);
	if (has_record(consumer))
		return QUORATE_OK;
	dp_consumer_serve(consumer);
	return dp_wait(consumer->handle.client, timeout_ms, check_record_or_end, consumer);
}

int quorate_consumer_ready(struct quorate_consumer *consumer, int timeout_ms)
{
	if (dp_handle_may_retry(&consumer->handle, timeout_ms != 0))
		dp_consumer_retry(consumer);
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
		return take(consumer, NULL, &consumer->record) ? QUORATE_OK : refuse(consumer);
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
	error = dp_check_size(size, sizeof(*ret_records));
	if (error == QUORATE_OK)
		error = await_record(consumer, timeout_ms);
	if (error != QUORATE_OK)
		return error;
	is_notices = has_notice(consumer);
	while (count < max && (is_notices ? has_notice(consumer) : has_record(consumer))) {
		struct quorate_record record;

		if (is_notices) {
			dp_share_take_notice(consumer, &record);
		} else if (!take(consumer, count != 0 ? &headers : NULL, &record)) {
			if (count == 0)
				return refuse(consumer);
			break;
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
	return consumer->phase == DP_PHASE_READING ? consumer->source_count : 0;
}

int quorate_consumer_position(const struct quorate_consumer *consumer, size_t index,
			      struct quorate_position *ret_position)
{
	struct quorate_position position;
	const struct dp_source *source;
	int error = dp_check_size(ret_position->size, sizeof(position));

	if (error != QUORATE_OK)
		return error;
	if (index >= quorate_consumer_partitions(consumer)) {
		return DP_REFUSE(
			QR_NOT_FOUND,
			"the consumer knows %zu positions: give a lower index, or wait with "
			"quorate_consumer_ready",
			quorate_consumer_partitions(consumer));
	}
	source = &consumer->sources[index];
	position = (struct quorate_position){
		.partition = source->partition,
		.error = source->at.error,
		.next = source->next,
		.start = source->at.start,
		.end = source->at.end,
		.skipped = source->at.skipped,
	};
	if (consumer->member != NULL && source->tenure == 0 && source->at.error == QUORATE_OK)
		position.error = QUORATE_NOT_FOUND;
	dp_handle_put(ret_position, ret_position->size, 0, &position, sizeof(position));
	return QUORATE_OK;
}

/* ---- the prefetcher ---- */

static void on_change(void *context)
{
	dp_source_review(context);
}

static void on_probe(void *context, uint64_t time_ns)
{
	const struct dp_source *source = context;

	dp_seek_learn(&source->consumer->seeks[source - source->consumer->sources], time_ns);
}

static bool is_next(void *context)
{
	const struct dp_source *source = context;

	return awaited_source(source->consumer) == source;
}

static int create_prefetcher(struct quorate_consumer *consumer)
{
	const struct dp_prefetch_config config = {
		.buffer_bytes = consumer->settings.buffer_bytes,
		.record_max_bytes = (uint32_t)consumer->settings.record_max_bytes,
		.uncommitted = consumer->settings.uncommitted,
		.until_is_end = consumer->settings.until == UINT64_MAX,
		.skips_deleted = consumer->settings.skips_deleted,
		.by_time = consumer->settings.by_time,
		.on_change = on_change,
		.on_probe = on_probe,
		.is_next = is_next,
	};

	consumer->prefetcher = dp_prefetcher_create(consumer->handle.client, &config);
	return consumer->prefetcher != NULL ? QUORATE_OK : dp_handle_lack_memory();
}

/* ---- the consumer ---- */

static qr_ns deadline(const void *context)
{
	const struct quorate_consumer *consumer = context;
	qr_ns due_ns = qr_earlier(consumer->due_ns, dp_prefetcher_deadline(consumer->prefetcher));

	return consumer->member != NULL ? qr_earlier(due_ns, dp_share_deadline(consumer)) : due_ns;
}

static int trouble(void *context)
{
	const struct quorate_consumer *consumer = context;

	return consumer->phase == DP_PHASE_ASKING ? QUORATE_TIMED_OUT
						  : dp_prefetcher_trouble(consumer->prefetcher);
}

bool dp_admin_is_held_back(struct quorate_consumer *consumer)
{
	return trouble(consumer) == QUORATE_LOCKED;
}

void dp_admin_count_only(struct quorate_consumer *consumer,
			 bool (*counts)(const void *context, const struct quorate_record *record),
			 const void *context)
{
	QR_ASSERT(consumer->phase < DP_PHASE_COUNTING);
	consumer->counts = counts;
	consumer->counts_context = context;
}

void dp_admin_end_before(struct quorate_consumer *consumer, const uint64_t *ends)
{
	QR_ASSERT(consumer->phase < DP_PHASE_SEEKING);
	QR_ASSERT(consumer->settings.until == UINT64_MAX);
	consumer->ends = ends;
}

bool dp_admin_is_added(const struct quorate_consumer *consumer, uint32_t partition)
{
	return partition >= dp_handle_count_original(&consumer->handle);
}

bool dp_admin_may_lack_keys(const struct quorate_consumer *consumer, uint32_t partition,
			    uint64_t until)
{
	for (uint32_t i = 0; i < consumer->source_count; i++) {
		if (consumer->sources[i].partition == partition)
			return may_lack_keys(&consumer->sources[i], until);
	}
	return false;
}

bool dp_admin_needs_large(const struct quorate_consumer *consumer)
{
	const struct dp_source *awaited = awaited_source(consumer);

	return consumer->was_refused || (awaited != NULL && dp_queue_expects_large(awaited->queue));
}

void dp_admin_allow_large(struct quorate_consumer *consumer, bool is_allowed)
{
	struct dp_source *current = consumer->current;

	consumer->refuses_large = !is_allowed;
	dp_prefetcher_treat_large(consumer->prefetcher,
				  is_allowed ? DP_LARGE_WHEN_NEXT : DP_LARGE_REFUSED);
	if (is_allowed)
		return;
	if (current != NULL && consumer->is_kafka) { /* its batch will be decompressed again */
		consumer->current = NULL;
		current->is_listed = false;
		dp_source_review(current);
	}
	for (uint32_t i = 0; i < consumer->source_count; i++) {
		if (dp_queue_has_large(consumer->sources[i].queue))
			dp_source_read_again(&consumer->sources[i]);
	}
	dp_prefetcher_release(consumer->prefetcher);
	free(consumer->scratch);
	free(consumer->headers);
	consumer->scratch = NULL;
	consumer->headers = NULL;
	consumer->scratch_bytes = consumer->header_room = 0;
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
	if (error == QUORATE_OK)
		error = create_prefetcher(consumer);
	if (error != QUORATE_OK) {
		free(consumer);
		return error;
	}
	consumer->handle.task = (struct dp_task){.serve = dp_consumer_serve,
						 .deadline = deadline,
						 .trouble = trouble,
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
	dp_sources_cancel(consumer);
	dp_prefetcher_destroy(consumer->prefetcher);
	if (consumer->member != NULL) {
		dp_member_restart(consumer->member);
		free(consumer->member->claims);
		free(consumer->member);
	}
	free(consumer->merge.heads);
	free(consumer->seeks);
	free(consumer->last.matches);
	free(consumer->sources);
	free(consumer->headers);
	free(consumer->scratch);
	free(consumer);
}

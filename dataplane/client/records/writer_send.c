/*
 * How a writer takes records: it checks each one, chooses its partition, and copies it into that
 * partition's ring. A conditional batch is checked whole, so the ring takes all of it or nothing.
 */
#include "consensus/base/assert.h"
#include "dataplane/client/internal/records.h"
#include "dataplane/client/records/writer.h"

#include <inttypes.h>

/** One call of send or send_many. */
struct sending {
	struct quorate_writer *writer;
	const struct quorate_record *records;
	size_t count;
	size_t taken;
};

static bool is_missing(const void *data, size_t size)
{
	return data == NULL && size != 0;
}

static int check_record(const struct quorate_record *record, size_t size, uint32_t flags)
{
	if (dp_check_members(record, size, sizeof(*record)) != QUORATE_OK)
		return QUORATE_UNSUPPORTED;
	if ((record->flags & ~flags) != 0) {
		return DP_REFUSE(
			QR_CONFIG,
			"flags: a writer takes QUORATE_RECORD_PARTITION, and in a call's "
			"first record QUORATE_RECORD_OFFSET; it cannot write opaque records");
	}
	if (is_missing(record->value, record->value_bytes) ||
	    is_missing(record->key, record->key_bytes) ||
	    is_missing(record->headers, record->header_count)) {
		return DP_REFUSE(QR_CONFIG,
				 "the value, the key or the headers are NULL: set their size to 0");
	}
	if (record->timestamp_ns > INT64_MAX)
		return DP_REFUSE(QR_CONFIG, "timestamp_ns: give a time from 1970 to 2262");
	if (record->header_count > UINT32_MAX) {
		return DP_REFUSE(QR_TOO_LARGE,
				 "header_count is beyond the size of any record: correct it");
	}
	for (size_t i = 0; i < record->header_count; i++) {
		const struct quorate_header *header = &record->headers[i];

		if (is_missing(header->name, header->name_bytes) ||
		    is_missing(header->value, header->value_bytes)) {
			return DP_REFUSE(
				QR_CONFIG,
				"the name or the value of header %zu is NULL: set its size to 0",
				i);
		}
	}
	return QUORATE_OK;
}

static struct wire_record_header read_header(struct qr_reader *headers)
{
	const struct quorate_header *header = (const void *)headers->at;

	headers->at += sizeof(*header);
	return (struct wire_record_header){{(const uint8_t *)header->name, header->name_bytes},
					   {header->value, header->value_bytes}};
}

static int measure(uint64_t max_bytes, const struct wire_record *record, uint32_t *ret_size_bytes)
{
	uint64_t size_bytes = record->value.size_bytes;

	if (wire_record_has_attributes(record)) {
		size_bytes = wire_record_measure(record, ret_size_bytes) == QR_OK ? *ret_size_bytes
										  : UINT64_MAX;
	}
	if (size_bytes > max_bytes) {
		return dp_because(DP_CAUSE_OWN_LIMIT,
				  DP_REFUSE(QR_TOO_LARGE,
					    "the record with its key and headers is over %" PRIu64
					    " bytes: shorten it, or raise record_max_bytes",
					    max_bytes));
	}
	*ret_size_bytes = (uint32_t)size_bytes;
	return QUORATE_OK;
}

static uint32_t after(const struct quorate_writer *writer, uint32_t partition)
{
	return partition + 1 < writer->handle.partition_count ? partition + 1 : 0;
}

static uint32_t next_in_turn(const struct quorate_writer *writer)
{
	uint32_t partition = writer->turn;

	while (writer->sinks[partition].error != QUORATE_OK &&
	       after(writer, partition) != writer->turn)
		partition = after(writer, partition);
	return partition;
}

static const struct quorate_record *record_at(const struct sending *sending, size_t index)
{
	return (const void *)((const uint8_t *)sending->records + index * sending->records->size);
}

int dp_record_encode(const struct quorate_record *record, size_t size, bool may_expect,
		     uint64_t max_bytes, struct dp_encoded_record *ret_encoded)
{
	uint32_t flags = QUORATE_RECORD_PARTITION | (may_expect ? QUORATE_RECORD_OFFSET : 0);
	int error = check_record(record, size, flags);

	ret_encoded->size_bytes = 0;
	ret_encoded->record = (struct wire_record){
		.value = {record->value, record->value_bytes},
		.key = {record->key, record->key_bytes},
		.has_key = record->key != NULL,
		.has_timestamp = record->timestamp_ns != 0,
		.timestamp_ns = (int64_t)record->timestamp_ns,
		.header_count = (uint32_t)record->header_count,
		.header_bytes = {(const void *)record->headers,
				 record->header_count * sizeof(*record->headers)},
		.read_header = read_header,
	};
	if (error == QUORATE_OK)
		error = measure(max_bytes, &ret_encoded->record, &ret_encoded->size_bytes);
	return error;
}

size_t dp_admin_record_bytes(const struct quorate_record *record)
{
	struct dp_encoded_record encoded;
	int error = dp_record_encode(record, sizeof(*record), true, UINT32_MAX, &encoded);

	return error == QUORATE_OK ? encoded.size_bytes : SIZE_MAX;
}

static int encode(const struct sending *sending, size_t index,
		  struct dp_encoded_record *ret_encoded)
{
	int error = dp_record_encode(record_at(sending, index), sending->records->size, index == 0,
				     sending->writer->settings.record_max_bytes, ret_encoded);

	return error != QUORATE_OK
		       ? error
		       : dp_handle_check_record(&sending->writer->handle, ret_encoded->size_bytes);
}

/** Get the sink ready for `count` records that have `size_bytes` together. */
static int prepare(struct dp_sink *sink, size_t count, uint32_t size_bytes)
{
	struct quorate_writer *writer = sink->writer;
	int error;

	if (sink->error != QUORATE_OK)
		return dp_writer_explain(writer, sink->partition, sink->error);
	error = dp_writer_reserve_stubs(writer, count);
	if (error == QUORATE_OK && (sink->machine == NULL || size_bytes > sink->ring_bytes / 2))
		error = dp_sink_open(sink, size_bytes);
	if (error != QUORATE_OK)
		return error;
	dp_producer_allow(sink->machine, count == 1 ? writer->handle.record_max_bytes : 0);
	/* An open session knows the cluster's limit, and refuses the record without failing. */
	if ((size_bytes > writer->proven_bytes ||
	     (count > 1 && writer->handle.record_max_bytes != 0)) &&
	    !dp_producer_is_open(sink->machine) && dp_producer_error(sink->machine) == QR_OK)
		return QUORATE_AGAIN;
	return QUORATE_OK;
}

/** Take the machine's verdict on a record or a batch of this size. */
static int conclude(struct dp_sink *sink, uint32_t size_bytes, enum qr_error error)
{
	struct quorate_writer *writer = sink->writer;

	if (error == QR_OK && size_bytes > writer->proven_bytes)
		writer->proven_bytes = size_bytes;
	if (error == QR_OK || error == QR_AGAIN)
		return (int)error;
	if (dp_producer_error(sink->machine) != QR_OK)
		dp_writer_note_failure(sink, (int)error);
	return dp_writer_explain(writer, sink->partition, (int)error);
}

static enum qr_error append(struct dp_sink *sink, const struct dp_encoded_record *encoded)
{
	uint64_t sequence;
	enum qr_error error = dp_producer_append_record(sink->machine, &encoded->record, &sequence);

	if (error == QR_OK)
		dp_writer_note_sent(sink);
	return error;
}

static int send_next(struct sending *sending)
{
	const struct quorate_record *record = record_at(sending, sending->taken);
	struct quorate_writer *writer = sending->writer;
	uint32_t count = writer->handle.partition_count;
	uint32_t partition = record->partition;
	bool is_explicit = (record->flags & QUORATE_RECORD_PARTITION) != 0;
	struct dp_sink *sink;
	struct dp_encoded_record encoded;
	int error = encode(sending, sending->taken, &encoded);

	if (error != QUORATE_OK)
		return error;
	if (!is_explicit) {
		partition = record->key != NULL
				    ? quorate_key_partition(record->key, record->key_bytes, count)
				    : next_in_turn(writer);
	}
	if (partition >= count)
		return dp_handle_explain(&writer->handle, partition, QUORATE_NOT_FOUND);
	sink = &writer->sinks[partition];
	error = prepare(sink, 1, encoded.size_bytes);
	if (error == QUORATE_OK)
		error = conclude(sink, encoded.size_bytes, append(sink, &encoded));
	if (error == QUORATE_OK && !is_explicit && record->key == NULL)
		writer->turn = after(writer, partition);
	sending->taken += error == QUORATE_OK;
	return error;
}

/* ---- conditional batches ---- */

struct batch {
	uint32_t partition;
	enum wire_chunk_kind kind;
	uint32_t size_bytes; /* as if the batch were one record: without the first length */
};

static int place_batch(const struct sending *sending, struct batch *batch)
{
	const struct dp_handle *handle = &sending->writer->handle;
	const struct quorate_record *first = sending->records;
	bool is_explicit = (first->flags & QUORATE_RECORD_PARTITION) != 0;

	if (!is_explicit && handle->partition_count > 1) {
		return DP_REFUSE(QR_CONFIG,
				 "the log has %u partitions: name the one that the "
				 "expected offset belongs to",
				 handle->partition_count);
	}
	if (first->offset > INT64_MAX) {
		return DP_REFUSE(QR_CONFIG,
				 "the expected offset is too large: give one below 2^63");
	}
	batch->partition = is_explicit ? first->partition : 0;
	if (batch->partition >= handle->partition_count)
		return dp_handle_explain(handle, batch->partition, QUORATE_NOT_FOUND);
	return QUORATE_OK;
}

static int measure_batch(const struct sending *sending, struct batch *batch)
{
	const struct dp_writer_settings *settings = &sending->writer->settings;
	uint64_t body_bytes = 0;
	size_t plain_count = 0;

	if (sending->count > settings->pending_records) {
		return DP_REFUSE(QR_TOO_LARGE,
				 "the batch has %zu records: split it, or raise pending_records",
				 sending->count);
	}
	for (size_t i = 0; i < sending->count; i++) {
		const struct quorate_record *record = record_at(sending, i);
		struct dp_encoded_record encoded;
		int error = encode(sending, i, &encoded);

		if (error != QUORATE_OK)
			return error;
		if ((record->flags & QUORATE_RECORD_PARTITION) != 0 &&
		    record->partition != batch->partition)
			return DP_REFUSE(QR_CONFIG, "the batch names two partitions: use one");
		body_bytes += encoded.size_bytes + WIRE_RECORD_PREFIX_BYTES;
		plain_count += !wire_record_has_attributes(&encoded.record);
	}
	batch->kind = plain_count == sending->count ? WIRE_CHUNK_RECORDS : WIRE_CHUNK_ATTRIBUTED;
	if (batch->kind == WIRE_CHUNK_ATTRIBUTED)
		body_bytes += plain_count; /* a byte says that a record has no attributes */
	if (body_bytes - WIRE_RECORD_PREFIX_BYTES > settings->record_max_bytes) {
		return DP_REFUSE(QR_TOO_LARGE,
				 "the batch is over %" PRIu64
				 " bytes: split it, or raise record_max_bytes",
				 settings->record_max_bytes);
	}
	batch->size_bytes = (uint32_t)(body_bytes - WIRE_RECORD_PREFIX_BYTES);
	return QUORATE_OK;
}

static int send_batch(struct sending *sending)
{
	struct dp_sink *sink;
	struct batch batch = {0};
	int error = place_batch(sending, &batch);

	if (error == QUORATE_OK)
		error = measure_batch(sending, &batch);
	if (error != QUORATE_OK)
		return error;
	sink = &sending->writer->sinks[batch.partition];
	sending->writer->has_conditions = true;
	error = prepare(sink, sending->count, batch.size_bytes);
	if (error == QUORATE_OK) {
		error = conclude(
			sink, batch.size_bytes,
			dp_producer_begin_batch(sink->machine, sending->records->offset, batch.kind,
						batch.size_bytes + WIRE_RECORD_PREFIX_BYTES));
	}
	if (error == QUORATE_TOO_LARGE && sending->count > 1 && sink->error == QUORATE_OK)
		return DP_REFUSE(QR_TOO_LARGE, "the batch is over the cluster's limit: split it");
	for (; error == QUORATE_OK && sending->taken < sending->count; sending->taken++) {
		struct dp_encoded_record encoded;
		bool is_taken =
			dp_record_encode(record_at(sending, sending->taken), sending->records->size,
					 true, batch.size_bytes, &encoded) == QUORATE_OK &&
			append(sink, &encoded) == QR_OK;

		QR_ASSERT(is_taken);
	}
	return error;
}

/* ---- calls ---- */

static int check_sent(void *context)
{
	struct sending *sending = context;
	int error = dp_writer_check_found(sending->writer);

	if (error == QUORATE_OK && (sending->records->flags & QUORATE_RECORD_OFFSET) != 0)
		return send_batch(sending);
	while (error == QUORATE_OK && sending->taken < sending->count)
		error = send_next(sending);
	return error;
}

int quorate_writer_send_many(struct quorate_writer *writer, const struct quorate_record *records,
			     size_t count, int timeout_ms, size_t *ret_taken)
{
	struct sending sending = {writer, records, count, 0};
	int error;

	*ret_taken = 0;
	if (count == 0)
		return QUORATE_OK;
	error = dp_check_size(records->size, sizeof(*records));
	if (error == QUORATE_OK)
		error = check_sent(&sending); /* mostly there is room, and no clock is needed */
	if (error == QUORATE_AGAIN && timeout_ms != 0)
		error = dp_wait(writer->handle.client, timeout_ms, check_sent, &sending);
	*ret_taken = sending.taken;
	return error;
}

int quorate_writer_send(struct quorate_writer *writer, const struct quorate_record *record,
			int timeout_ms, uint64_t *ret_sequence)
{
	size_t taken;
	int error = quorate_writer_send_many(writer, record, 1, timeout_ms, &taken);

	if (error == QUORATE_OK && ret_sequence != NULL)
		*ret_sequence = writer->next_sequence - 1;
	return error;
}

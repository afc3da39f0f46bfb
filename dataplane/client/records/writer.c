/*
 * A writer: chooses each record's partition, and owns a session and a ring for each one in use.
 *
 * The rings together stay within buffer_bytes; only a single record that needs more exceeds that. A
 * partition starts with an equal share of half the buffer. The other half is for large records: a
 * partition with too small a ring waits until it has no pending record, and then continues in a new
 * session with a larger ring. Idle partitions lose their sessions when another one needs the room.
 * A partition never has records in two sessions at once, so its order holds.
 *
 * A crash loses the records that have no result, or leaves them in the log.
 */
#include "dataplane/client/records/writer.h"

#include "consensus/base/assert.h"

#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

#define RING_MIN_BYTES 4096u
#define SHARE_MAX_BYTES (4u << 20)
#define PROVEN_BYTES 64u /* no cluster has a lower limit for records */

/* ---- sessions ---- */

static void close_outlet(struct dp_outlet *outlet)
{
	struct quorate_client *client = outlet->writer->handle.client;

	if (outlet->machine == NULL)
		return;
	outlet->whereabouts.node = dp_producer_leader(outlet->machine);
	if (client->process == getpid())
		dp_udp_leave(&client->udp, outlet->machine);
	dp_producer_remove(outlet->machine);
	free(outlet->machine);
	outlet->writer->rings_bytes -= outlet->ring_bytes;
	outlet->machine = NULL;
	outlet->ring_bytes = 0;
}

static bool has_room(const struct quorate_writer *writer, uint32_t ring_bytes)
{
	return writer->rings_bytes == 0 ||
	       writer->rings_bytes + ring_bytes <= writer->settings.buffer_bytes;
}

/** Close idle sessions with rings above `above_bytes` until a new ring fits. */
static bool reclaim(struct quorate_writer *writer, uint32_t ring_bytes, uint32_t above_bytes)
{
	for (uint32_t p = 0; p < writer->handle.partition_count && !has_room(writer, ring_bytes);
	     p++) {
		struct dp_outlet *outlet = &writer->outlets[p];

		if (outlet->ring_bytes > above_bytes && outlet->pending.first == 0)
			close_outlet(outlet);
	}
	return has_room(writer, ring_bytes);
}

static int create_machine(struct dp_outlet *outlet, uint32_t ring_bytes)
{
	struct quorate_writer *writer = outlet->writer;
	struct quorate_client *client = writer->handle.client;
	const struct dp_producer_config config = {
		.group = outlet->whereabouts.group,
		.replicas = outlet->whereabouts.replicas,
		.leader = outlet->whereabouts.node,
		.buffer_bytes = ring_bytes,
		.record_max_bytes = ring_bytes / 2,
		.window_chunks = (uint32_t)writer->settings.window_chunks,
		.window_bytes = (uint32_t)writer->settings.window_bytes,
		.shares_path = true,
		.timeout_ns = client->timeout_ns,
		.ticket = {client->ticket, client->ticket_bytes},
		.on_done = dp_writer_note_done,
		.context = outlet,
	};
	struct qr_arena arena;

	qr_arena_init(&arena, NULL, 0);
	(void)dp_producer_create(&arena, client->machine, &config);
	arena = quorate_arena(&arena);
	if (arena.base == NULL)
		return dp_handle_lack_memory();
	outlet->machine = dp_producer_create(&arena, client->machine, &config);
	if (outlet->machine == NULL) {
		free(arena.base);
		return DP_REFUSE(
			QR_CONFIG,
			"a client writes to at most %d partitions at once: close a writer, "
			"or connect another client",
			DP_CLIENT_PRODUCERS_MAX);
	}
	outlet->ring_bytes = ring_bytes;
	writer->rings_bytes += ring_bytes;
	return QUORATE_OK;
}

/** Give the partition a session whose ring takes a record of this size. */
static int open_outlet(struct dp_outlet *outlet, uint32_t size_bytes)
{
	struct quorate_writer *writer = outlet->writer;
	uint32_t ring_bytes = writer->share_bytes;

	if (outlet->pending.first != 0)
		return QUORATE_AGAIN;
	close_outlet(outlet);
	while (ring_bytes / 2 < size_bytes)
		ring_bytes *= 2;
	if (!reclaim(writer, ring_bytes, writer->share_bytes) && !reclaim(writer, ring_bytes, 0))
		return QUORATE_AGAIN;
	return create_machine(outlet, ring_bytes);
}

/* ---- the log ---- */

static int create_outlets(struct quorate_writer *writer)
{
	uint32_t count = writer->handle.partition_count;
	struct dp_outlet *outlets = calloc(count, sizeof(*outlets));

	if (outlets == NULL)
		return dp_handle_lack_memory();
	for (uint32_t p = 0; p < count; p++) {
		int error = dp_handle_locate(&writer->handle, p, &outlets[p].whereabouts);

		if (error != QUORATE_OK) {
			free(outlets);
			return error;
		}
		outlets[p].writer = writer;
		outlets[p].partition = p;
	}
	writer->outlets = outlets;
	writer->share_bytes = SHARE_MAX_BYTES;
	while (writer->share_bytes > RING_MIN_BYTES &&
	       (uint64_t)writer->share_bytes * count > writer->settings.buffer_bytes / 2)
		writer->share_bytes /= 2;
	/* Programs that write one record each must not all choose partition 0. */
	writer->turn = (uint32_t)(dp_udp_now() / 1000 % count);
	return QUORATE_OK;
}

static void find_log(struct quorate_writer *writer)
{
	int error;

	if (writer->outlets != NULL)
		return;
	dp_handle_note_served(&writer->handle, dp_udp_now());
	if (!dp_handle_find(&writer->handle))
		return;
	error = create_outlets(writer);
	if (error != QUORATE_OK)
		dp_handle_end(&writer->handle, error);
}

static int check_found(void *context)
{
	const struct quorate_writer *writer = context;

	if (writer->outlets != NULL)
		return QUORATE_OK;
	return writer->handle.error != QUORATE_OK ? dp_handle_error(&writer->handle)
						  : QUORATE_AGAIN;
}

int quorate_writer_partitions(struct quorate_writer *writer, int timeout_ms, uint32_t *ret_count)
{
	int error = dp_wait(writer->handle.client, timeout_ms, check_found, writer);

	if (error == QUORATE_OK)
		*ret_count = writer->handle.partition_count;
	return error;
}

/* ---- sending ---- */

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

static int check_record(const struct quorate_record *record, size_t size)
{
	for (size_t at = sizeof(*record); at < size; at++) {
		if (((const uint8_t *)record)[at] != 0) {
			return DP_REFUSE(QR_UNSUPPORTED,
					 "the program sets a member that this "
					 "libquorate does not know: install a newer one");
		}
	}
	if ((record->flags & ~QUORATE_RECORD_PARTITION) != 0) {
		return DP_REFUSE(QR_CONFIG, "flags: a writer takes QUORATE_RECORD_PARTITION only, "
					    "and cannot write opaque records");
	}
	if (is_missing(record->value, record->value_bytes) ||
	    is_missing(record->key, record->key_bytes) ||
	    is_missing(record->headers, record->header_count)) {
		return DP_REFUSE(QR_CONFIG,
				 "the value, the key or the headers are NULL: set their size to 0");
	}
	if (record->timestamp_ns > INT64_MAX)
		return DP_REFUSE(QR_CONFIG, "timestamp_ns: give a time from 1970 to 2262");
	if (record->key_bytes > WIRE_RECORD_KEY_MAX) {
		return DP_REFUSE(QR_TOO_LARGE, "the key has %zu bytes: shorten it to %u",
				 record->key_bytes, WIRE_RECORD_KEY_MAX);
	}
	if (record->header_count > WIRE_RECORD_HEADERS_MAX) {
		return DP_REFUSE(QR_TOO_LARGE, "the record has %zu headers: send at most %u",
				 record->header_count, WIRE_RECORD_HEADERS_MAX);
	}
	return QUORATE_OK;
}

static int translate_headers(const struct quorate_record *record,
			     struct wire_record_header *ret_headers)
{
	for (size_t i = 0; i < record->header_count; i++) {
		const struct quorate_header *header = &record->headers[i];

		if (is_missing(header->name, header->name_bytes) ||
		    is_missing(header->value, header->value_bytes)) {
			return DP_REFUSE(
				QR_CONFIG,
				"the name or the value of header %zu is NULL: set its size to 0",
				i);
		}
		if (header->name_bytes > WIRE_RECORD_HEADER_NAME_MAX) {
			return DP_REFUSE(QR_TOO_LARGE,
					 "the name of header %zu has %zu bytes: shorten it to %u",
					 i, header->name_bytes, WIRE_RECORD_HEADER_NAME_MAX);
		}
		ret_headers[i] = (struct wire_record_header){
			{(const uint8_t *)header->name, header->name_bytes},
			{header->value, header->value_bytes},
		};
	}
	return QUORATE_OK;
}

static int measure(const struct quorate_writer *writer, const struct wire_record *record,
		   uint32_t *ret_size_bytes)
{
	uint64_t size_bytes = record->value.size_bytes;

	if (wire_record_has_attributes(record)) {
		size_bytes = wire_record_measure(record, ret_size_bytes) == QR_OK ? *ret_size_bytes
										  : UINT64_MAX;
	}
	if (size_bytes > writer->settings.record_max_bytes) {
		return DP_REFUSE(QR_TOO_LARGE,
				 "the record with its key and headers is over %" PRIu64
				 " bytes: shorten it, or raise record_max_bytes",
				 writer->settings.record_max_bytes);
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

	while (writer->outlets[partition].error != QUORATE_OK &&
	       after(writer, partition) != writer->turn)
		partition = after(writer, partition);
	return partition;
}

static int append(struct dp_outlet *outlet, const struct wire_record *record, uint32_t size_bytes)
{
	struct quorate_writer *writer = outlet->writer;
	uint64_t sequence;
	int error;

	if (outlet->error != QUORATE_OK)
		return dp_writer_explain(writer, outlet->partition, outlet->error);
	error = dp_writer_reserve_stub(writer);
	if (error == QUORATE_OK && (outlet->machine == NULL || size_bytes > outlet->ring_bytes / 2))
		error = open_outlet(outlet, size_bytes);
	if (error != QUORATE_OK)
		return error;
	/* An open session knows the cluster's limit, and refuses the record without failing. */
	if (size_bytes > writer->proven_bytes && !dp_producer_is_open(outlet->machine) &&
	    dp_producer_error(outlet->machine) == QR_OK)
		return QUORATE_AGAIN;
	error = (int)dp_producer_append_record(outlet->machine, record, &sequence);
	if (error == QUORATE_OK) {
		dp_writer_note_sent(outlet);
		if (size_bytes > writer->proven_bytes)
			writer->proven_bytes = size_bytes;
	} else if (error != QUORATE_AGAIN) {
		if (dp_producer_error(outlet->machine) != QR_OK)
			dp_writer_note_failure(outlet, error);
		(void)dp_writer_explain(writer, outlet->partition, error);
	}
	return error;
}

static int send_one(struct quorate_writer *writer, const struct quorate_record *record, size_t size)
{
	struct wire_record_header headers[WIRE_RECORD_HEADERS_MAX];
	const struct wire_record encoded = {
		.value = {record->value, record->value_bytes},
		.key = {record->key, record->key_bytes},
		.has_key = record->key != NULL,
		.has_timestamp = record->timestamp_ns != 0,
		.timestamp_ns = (int64_t)record->timestamp_ns,
		.header_count = (uint32_t)record->header_count,
		.headers = headers,
	};
	uint32_t count = writer->handle.partition_count;
	uint32_t partition = record->partition;
	bool is_explicit = (record->flags & QUORATE_RECORD_PARTITION) != 0;
	uint32_t size_bytes = 0;
	int error = check_record(record, size);

	if (error == QUORATE_OK)
		error = translate_headers(record, headers);
	if (error == QUORATE_OK)
		error = measure(writer, &encoded, &size_bytes);
	if (error != QUORATE_OK)
		return error;
	if (!is_explicit) {
		partition = encoded.has_key
				    ? quorate_key_partition(record->key, record->key_bytes, count)
				    : next_in_turn(writer);
	}
	if (partition >= count)
		return dp_handle_explain(&writer->handle, partition, QUORATE_NOT_FOUND);
	error = append(&writer->outlets[partition], &encoded, size_bytes);
	if (error == QUORATE_OK && !is_explicit && !encoded.has_key)
		writer->turn = after(writer, partition);
	return error;
}

static int check_sent(void *context)
{
	struct sending *sending = context;
	const uint8_t *records = (const uint8_t *)sending->records;
	size_t size = sending->records->size;
	int error = check_found(sending->writer);

	while (error == QUORATE_OK && sending->taken < sending->count) {
		error = send_one(sending->writer, (const void *)(records + sending->taken * size),
				 size);
		sending->taken += error == QUORATE_OK;
	}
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
	error = dp_handle_check_size(records->size, sizeof(*records));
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

/* ---- the writer ---- */

void quorate_writer_resume(struct quorate_writer *writer)
{
	struct dp_handle *handle = &writer->handle;

	writer->failed = NULL;
	if (writer->outlets == NULL) {
		handle->error = QUORATE_OK;
		handle->partition_count = 0;
		handle->lookup = (struct dp_lookup_state){0};
		find_log(writer);
		return;
	}
	for (uint32_t p = 0; p < handle->partition_count; p++) {
		struct dp_outlet *outlet = &writer->outlets[p];

		if (outlet->machine != NULL && dp_producer_error(outlet->machine) != QR_OK) {
			QR_ASSERT(outlet->pending.first == 0);
			close_outlet(outlet);
		}
		outlet->error = QUORATE_OK;
	}
}

static void serve(void *context)
{
	find_log(context);
	dp_writer_report(context);
}

static qr_ns deadline(const void *context)
{
	const struct quorate_writer *writer = context;

	return writer->on_result != NULL && writer->results.first != 0 ? 0 : UINT64_MAX;
}

static int trouble(void *context)
{
	const struct quorate_writer *writer = context;
	enum qr_error found = QR_OK;

	for (uint32_t p = 0; writer->outlets != NULL && p < writer->handle.partition_count; p++) {
		const struct dp_outlet *outlet = &writer->outlets[p];

		if (outlet->machine != NULL && outlet->error == QUORATE_OK &&
		    found != QR_NO_SPACE && dp_producer_trouble(outlet->machine) != QR_OK)
			found = dp_producer_trouble(outlet->machine);
	}
	return (int)found;
}

static void close_task(void *context)
{
	quorate_writer_close(context);
}

int quorate_writer_open(struct quorate_client *client, const char *log, const char *const *settings,
			struct quorate_writer **ret_writer)
{
	struct quorate_writer *writer = calloc(1, sizeof(*writer));
	int error;

	if (writer == NULL)
		return dp_handle_lack_memory();
	error = dp_handle_init(&writer->handle, client, log, "append to");
	if (error == QUORATE_OK) {
		error = (int)dp_writer_settings_parse(settings, &writer->settings,
						      quorate_own_reason());
	}
	if (error != QUORATE_OK) {
		free(writer);
		return error;
	}
	writer->proven_bytes = PROVEN_BYTES;
	writer->stub_count = 1;
	writer->handle.task = (struct dp_task){
		.serve = serve,
		.deadline = deadline,
		.trouble = trouble,
		.close = close_task,
		.context = writer,
	};
	dp_task_attach(client, &writer->handle.task);
	find_log(writer);
	*ret_writer = writer;
	return QUORATE_OK;
}

void quorate_writer_close(struct quorate_writer *writer)
{
	if (writer == NULL)
		return;
	dp_task_detach(writer->handle.client, &writer->handle.task);
	for (uint32_t p = 0; writer->outlets != NULL && p < writer->handle.partition_count; p++)
		close_outlet(&writer->outlets[p]);
	free(writer->outlets);
	free(writer->stubs);
	free(writer->spares);
	free(writer);
}

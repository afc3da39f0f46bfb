/*
 * A writer: owns a session and a ring for each partition in use, and its claim to that one's fence.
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

#include <stdlib.h>

#define RING_MIN_BYTES 4096u
#define SHARE_MAX_BYTES (4u << 20)
#define PROVEN_BYTES 64u /* no cluster has a lower limit for records */

/* ---- sessions ---- */

/** A later record must not change the fence unasked. A writer that failed to take it stays out. */
static void abandon_change(struct dp_sink *sink)
{
	sink->changing = WIRE_FENCING_NONE;
	if (sink->fence.fencing == WIRE_FENCING_TAKE)
		sink->fence = (struct dp_fence_claim){.fencing = WIRE_FENCING_HOLD};
	if (sink->fence.fencing == WIRE_FENCING_LIFT)
		sink->fence = (struct dp_fence_claim){0};
}

void dp_sink_close(struct dp_sink *sink)
{
	if (sink->machine == NULL)
		return;
	sink->location.node = dp_producer_leader(sink->machine);
	sink->fence = dp_producer_fence(sink->machine);
	abandon_change(sink);
	dp_producer_close(sink->writer->handle.client, sink->machine, true);
	sink->writer->rings_bytes -= sink->ring_bytes;
	sink->machine = NULL;
	sink->ring_bytes = 0;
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
		struct dp_sink *sink = &writer->sinks[p];

		if (sink->ring_bytes > above_bytes && sink->pending.first == 0 &&
		    sink->changing == WIRE_FENCING_NONE)
			dp_sink_close(sink);
	}
	return has_room(writer, ring_bytes);
}

static int create_machine(struct dp_sink *sink, uint32_t ring_bytes)
{
	struct quorate_writer *writer = sink->writer;
	const struct dp_producer_config config = {
		.buffer_bytes = ring_bytes,
		.record_max_bytes = ring_bytes / 2,
		.window_chunks = (uint32_t)writer->settings.window_chunks,
		.window_bytes = (uint32_t)writer->settings.window_bytes,
		.fence = sink->fence,
		.on_done = dp_writer_note_done,
		.context = sink,
	};
	int error = dp_producer_open(writer->handle.client, sink->location, config, &sink->machine);

	if (error == QUORATE_NO_MEMORY)
		return dp_handle_lack_memory();
	if (error != QUORATE_OK) {
		return DP_REFUSE(
			QR_CONFIG,
			"a client writes to at most %d partitions at once: close a writer, "
			"or connect another client",
			DP_CLIENT_PRODUCERS_MAX);
	}
	sink->ring_bytes = ring_bytes;
	writer->rings_bytes += ring_bytes;
	return QUORATE_OK;
}

int dp_sink_open(struct dp_sink *sink, uint32_t size_bytes)
{
	struct quorate_writer *writer = sink->writer;
	uint32_t ring_bytes = writer->share_bytes;

	if (sink->pending.first != 0)
		return QUORATE_AGAIN;
	dp_sink_close(sink);
	while (ring_bytes / 2 < size_bytes)
		ring_bytes *= 2;
	if (!reclaim(writer, ring_bytes, writer->share_bytes) && !reclaim(writer, ring_bytes, 0))
		return QUORATE_AGAIN;
	return create_machine(sink, ring_bytes);
}

/* ---- the log ---- */

/** Set up the sinks from `from` up to `count`. */
static int add_sinks(struct quorate_writer *writer, uint32_t from, uint32_t count)
{
	for (uint32_t p = from; p < count; p++) {
		struct dp_sink *sink = &writer->sinks[p];
		int error;

		*sink = (struct dp_sink){.writer = writer, .partition = p};
		error = dp_handle_locate(&writer->handle, p, &sink->location);
		if (error != QUORATE_OK)
			return error;
	}
	writer->handle.partition_count = count;
	writer->share_bytes = SHARE_MAX_BYTES;
	while (writer->share_bytes > RING_MIN_BYTES &&
	       (uint64_t)writer->share_bytes * count > writer->settings.buffer_bytes / 2)
		writer->share_bytes /= 2;
	return QUORATE_OK;
}

/* Machines point to their sinks, so the array has room for all that the log may get. */
static int create_sinks(struct quorate_writer *writer)
{
	uint32_t count = writer->handle.partition_count;
	int error;

	if (writer->settings.epoch != 0 && count != 1) {
		return DP_REFUSE(QR_CONFIG,
				 "log '%s' has %u partitions, and an epoch protects only one: use "
				 "the log of the election",
				 writer->handle.log, count);
	}
	writer->sinks = malloc(DP_LOG_PARTITIONS_MAX * sizeof(*writer->sinks));
	if (writer->sinks == NULL)
		return dp_handle_lack_memory();
	error = add_sinks(writer, 0, count);
	if (error != QUORATE_OK) {
		free(writer->sinks);
		writer->sinks = NULL;
	} else if (writer->settings.epoch != 0) {
		writer->sinks[0].fence =
			(struct dp_fence_claim){WIRE_FENCING_HOLD, writer->settings.epoch};
		writer->has_conditions = true;
	}
	/* Programs that write one record each must not all choose partition 0. */
	writer->turn = (uint32_t)(dp_time_now() / 1000 % count);
	return error;
}

/* A fence or an expected offset guards no added partition, so such a writer ignores those. */
static void follow_growth(struct quorate_writer *writer)
{
	uint32_t count;

	if (writer->sinks == NULL || writer->has_conditions)
		return;
	count = dp_handle_watch(&writer->handle);
	if (count > writer->handle.partition_count)
		(void)add_sinks(writer, writer->handle.partition_count, count);
}

static void find_log(struct quorate_writer *writer)
{
	int error;

	if (writer->sinks != NULL)
		return;
	dp_handle_note_served(&writer->handle, dp_time_now());
	if (!dp_handle_find(&writer->handle))
		return;
	error = create_sinks(writer);
	if (error != QUORATE_OK)
		dp_handle_end(&writer->handle, error);
}

int dp_writer_check_found(void *context)
{
	struct quorate_writer *writer = context;

	return writer->sinks != NULL ? QUORATE_OK : dp_handle_check_search(&writer->handle);
}

int quorate_writer_partitions(struct quorate_writer *writer, int timeout_ms, uint32_t *ret_count)
{
	int error = dp_wait(writer->handle.client, timeout_ms, dp_writer_check_found, writer);

	if (error == QUORATE_OK)
		*ret_count = writer->handle.partition_count;
	return error;
}

/* ---- the fence ---- */

/** One call of quorate_writer_fence or quorate_writer_lift_fence. */
struct fence_change {
	struct quorate_writer *writer;
	uint32_t partition;
	enum wire_fencing fencing;
};

static int check_changed(void *context)
{
	const struct fence_change *change = context;
	struct quorate_writer *writer = change->writer;
	int error = dp_writer_check_found(writer);
	struct dp_sink *sink;

	if (error != QUORATE_OK)
		return error;
	if (change->partition >= writer->handle.partition_count)
		return dp_handle_explain(&writer->handle, change->partition, QUORATE_NOT_FOUND);
	sink = &writer->sinks[change->partition];
	if (sink->error != QUORATE_OK)
		return dp_writer_explain(writer, sink->partition, sink->error);
	if (sink->changing != change->fencing) {
		if (sink->pending.first != 0)
			return QUORATE_AGAIN;
		dp_sink_close(sink);
		sink->fence = (struct dp_fence_claim){.fencing = change->fencing};
		sink->changing = change->fencing;
		writer->has_conditions = true;
	}
	if (sink->machine == NULL && (error = dp_sink_open(sink, 0)) != QUORATE_OK)
		return error;
	error = (int)dp_producer_error(sink->machine);
	if (error == QUORATE_OK && !dp_producer_is_open(sink->machine))
		return QUORATE_AGAIN;
	sink->changing = WIRE_FENCING_NONE;
	if (error == QUORATE_OK)
		return QUORATE_OK;
	dp_writer_note_failure(sink, error);
	if (error == QUORATE_DENIED)
		return dp_handle_explain_denied_fence(&writer->handle);
	return dp_writer_explain(writer, sink->partition, error);
}

int quorate_writer_fence(struct quorate_writer *writer, uint32_t partition, int timeout_ms,
			 uint64_t *ret_epoch, uint64_t *ret_end)
{
	struct fence_change change = {writer, partition, WIRE_FENCING_TAKE};
	int error = dp_wait(writer->handle.client, timeout_ms, check_changed, &change);

	if (error == QUORATE_OK && ret_epoch != NULL)
		*ret_epoch = dp_producer_fence(writer->sinks[partition].machine).epoch;
	if (error == QUORATE_OK && ret_end != NULL)
		*ret_end = dp_producer_known_end(writer->sinks[partition].machine);
	return error;
}

int quorate_writer_lift_fence(struct quorate_writer *writer, uint32_t partition, int timeout_ms)
{
	struct fence_change change = {writer, partition, WIRE_FENCING_LIFT};

	return dp_wait(writer->handle.client, timeout_ms, check_changed, &change);
}

/* ---- the writer ---- */

void quorate_writer_resume(struct quorate_writer *writer)
{
	struct dp_handle *handle = &writer->handle;

	writer->failed = NULL;
	if (writer->sinks == NULL) {
		handle->error = handle->search_error = QUORATE_OK;
		handle->partition_count = 0;
		handle->lookup = (struct dp_lookup_state){0};
		find_log(writer);
		return;
	}
	for (uint32_t p = 0; p < handle->partition_count; p++) {
		struct dp_sink *sink = &writer->sinks[p];

		if (sink->machine != NULL && dp_producer_error(sink->machine) != QR_OK) {
			QR_ASSERT(sink->pending.first == 0);
			dp_sink_close(sink);
		}
		sink->error = QUORATE_OK;
	}
}

static void serve(void *context)
{
	find_log(context);
	follow_growth(context);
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

	for (uint32_t p = 0; writer->sinks != NULL && p < writer->handle.partition_count; p++) {
		const struct dp_sink *sink = &writer->sinks[p];

		if (sink->machine != NULL && sink->error == QUORATE_OK && found != QR_NO_SPACE &&
		    dp_producer_trouble(sink->machine) != QR_OK)
			found = dp_producer_trouble(sink->machine);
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
	for (uint32_t p = 0; writer->sinks != NULL && p < writer->handle.partition_count; p++)
		dp_sink_close(&writer->sinks[p]);
	free(writer->sinks);
	free(writer->stubs);
	free(writer->spares);
	free(writer);
}

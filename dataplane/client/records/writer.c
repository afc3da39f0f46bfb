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
#include <unistd.h>

#define RING_MIN_BYTES 4096u
#define SHARE_MAX_BYTES (4u << 20)
#define PROVEN_BYTES 64u /* no cluster has a lower limit for records */

/* ---- sessions ---- */

/** A later record must not change the fence unasked. A writer that failed to take it stays out. */
static void abandon_change(struct dp_outlet *outlet)
{
	outlet->changing = WIRE_FENCING_NONE;
	if (outlet->fence.fencing == WIRE_FENCING_TAKE)
		outlet->fence = (struct dp_fence_claim){.fencing = WIRE_FENCING_HOLD};
	if (outlet->fence.fencing == WIRE_FENCING_LIFT)
		outlet->fence = (struct dp_fence_claim){0};
}

void dp_outlet_close(struct dp_outlet *outlet)
{
	struct quorate_client *client = outlet->writer->handle.client;

	if (outlet->machine == NULL)
		return;
	outlet->whereabouts.node = dp_producer_leader(outlet->machine);
	outlet->fence = dp_producer_fence(outlet->machine);
	abandon_change(outlet);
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

		if (outlet->ring_bytes > above_bytes && outlet->pending.first == 0 &&
		    outlet->changing == WIRE_FENCING_NONE)
			dp_outlet_close(outlet);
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
		.fence = outlet->fence,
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

int dp_outlet_open(struct dp_outlet *outlet, uint32_t size_bytes)
{
	struct quorate_writer *writer = outlet->writer;
	uint32_t ring_bytes = writer->share_bytes;

	if (outlet->pending.first != 0)
		return QUORATE_AGAIN;
	dp_outlet_close(outlet);
	while (ring_bytes / 2 < size_bytes)
		ring_bytes *= 2;
	if (!reclaim(writer, ring_bytes, writer->share_bytes) && !reclaim(writer, ring_bytes, 0))
		return QUORATE_AGAIN;
	return create_machine(outlet, ring_bytes);
}

/* ---- the log ---- */

/** Set up the outlets from `from` up to `count`. */
static int add_outlets(struct quorate_writer *writer, uint32_t from, uint32_t count)
{
	for (uint32_t p = from; p < count; p++) {
		struct dp_outlet *outlet = &writer->outlets[p];
		int error;

		*outlet = (struct dp_outlet){.writer = writer, .partition = p};
		error = dp_handle_locate(&writer->handle, p, &outlet->whereabouts);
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

/* Machines point to their outlets, so the array has room for all that the log may get. */
static int create_outlets(struct quorate_writer *writer)
{
	uint32_t count = writer->handle.partition_count;
	int error;

	writer->outlets = malloc(DP_LOG_PARTITIONS_MAX * sizeof(*writer->outlets));
	if (writer->outlets == NULL)
		return dp_handle_lack_memory();
	error = add_outlets(writer, 0, count);
	if (error != QUORATE_OK) {
		free(writer->outlets);
		writer->outlets = NULL;
	}
	/* Programs that write one record each must not all choose partition 0. */
	writer->turn = (uint32_t)(dp_time_now() / 1000 % count);
	return error;
}

/* A fence or an expected offset guards no added partition, so such a writer ignores those. */
static void follow_growth(struct quorate_writer *writer)
{
	uint32_t count;

	if (writer->outlets == NULL || writer->has_conditions)
		return;
	count = dp_handle_watch(&writer->handle);
	if (count > writer->handle.partition_count)
		(void)add_outlets(writer, writer->handle.partition_count, count);
}

static void find_log(struct quorate_writer *writer)
{
	int error;

	if (writer->outlets != NULL)
		return;
	dp_handle_note_served(&writer->handle, dp_time_now());
	if (!dp_handle_find(&writer->handle))
		return;
	error = create_outlets(writer);
	if (error != QUORATE_OK)
		dp_handle_end(&writer->handle, error);
}

int dp_writer_check_found(void *context)
{
	const struct quorate_writer *writer = context;

	if (writer->outlets != NULL)
		return QUORATE_OK;
	return writer->handle.error != QUORATE_OK ? dp_handle_error(&writer->handle)
						  : QUORATE_AGAIN;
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
	struct dp_outlet *outlet;

	if (error != QUORATE_OK)
		return error;
	if (change->partition >= writer->handle.partition_count)
		return dp_handle_explain(&writer->handle, change->partition, QUORATE_NOT_FOUND);
	outlet = &writer->outlets[change->partition];
	if (outlet->error != QUORATE_OK)
		return dp_writer_explain(writer, outlet->partition, outlet->error);
	if (outlet->changing != change->fencing) {
		if (outlet->pending.first != 0)
			return QUORATE_AGAIN;
		dp_outlet_close(outlet);
		outlet->fence = (struct dp_fence_claim){.fencing = change->fencing};
		outlet->changing = change->fencing;
		outlet->has_conditions = writer->has_conditions = true;
	}
	if (outlet->machine == NULL && (error = dp_outlet_open(outlet, 0)) != QUORATE_OK)
		return error;
	error = (int)dp_producer_error(outlet->machine);
	if (error == QUORATE_OK && !dp_producer_is_open(outlet->machine))
		return QUORATE_AGAIN;
	outlet->changing = WIRE_FENCING_NONE;
	if (error == QUORATE_OK)
		return QUORATE_OK;
	dp_writer_note_failure(outlet, error);
	return dp_writer_explain(writer, outlet->partition, error);
}

int quorate_writer_fence(struct quorate_writer *writer, uint32_t partition, int timeout_ms,
			 uint64_t *ret_epoch, uint64_t *ret_end)
{
	struct fence_change change = {writer, partition, WIRE_FENCING_TAKE};
	int error = dp_wait(writer->handle.client, timeout_ms, check_changed, &change);

	if (error == QUORATE_OK && ret_epoch != NULL)
		*ret_epoch = dp_producer_fence(writer->outlets[partition].machine).epoch;
	if (error == QUORATE_OK && ret_end != NULL)
		*ret_end = dp_producer_known_end(writer->outlets[partition].machine);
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
			dp_outlet_close(outlet);
		}
		outlet->error = QUORATE_OK;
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
		dp_outlet_close(&writer->outlets[p]);
	free(writer->outlets);
	free(writer->stubs);
	free(writer->spares);
	free(writer);
}

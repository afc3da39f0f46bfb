/*
 * The pool of cold readers, which read entries from the segments (storage/engine/reader.h). A
 * released reader keeps its position, so that the next user can continue there. Nothing is durable.
 */
#include "dataplane/node/group/life.h"
#include "dataplane/node/group/timestamps.h"
#include "dataplane/node/repair/repairs.h"

void dp_reader_create(struct dp_core *core, struct qr_arena *arena,
		      const struct dp_core_config *config)
{
	struct dp_cold_reader *readers =
		qr_arena_take(arena, config->readers * sizeof(*readers), sizeof(void *));
	uint32_t blocks = config->geometry.stride_blocks;

	for (uint32_t r = 0; r < config->readers; r++) {
		struct store_reader *reader = store_reader_create(arena, blocks);

		if (readers != NULL)
			readers[r].reader = reader;
	}
	if (core != NULL) {
		core->shared.readers = readers;
		core->shared.reader_count = config->readers;
	}
}

uint64_t dp_reader_tag(const struct dp_core *core, const struct dp_cold_reader *reader)
{
	return (uint64_t)(reader - core->shared.readers);
}

bool dp_reader_of_tag(struct dp_core *core, uint64_t tag, struct dp_cold_reader **ret_reader)
{
	if ((tag & STORE_TAG_LOG) != 0)
		return false;
	QR_ASSERT(tag < core->shared.reader_count);
	*ret_reader = &core->shared.readers[tag];
	return true;
}

static void take(struct dp_core *core, struct dp_cold_reader *reader)
{
	reader->busy = core->shared.has_used_readers = true;
	reader->used_turn = core->turn;
	reader->used_ns = core->now_ns;
}

/** The least recently used free reader; NULL if all are busy. */
static struct dp_cold_reader *oldest_free(struct dp_core *core)
{
	struct dp_cold_reader *oldest = NULL;

	for (uint32_t r = 0; r < core->shared.reader_count; r++) {
		struct dp_cold_reader *reader = &core->shared.readers[r];

		if (!reader->busy && (oldest == NULL || reader->used_turn < oldest->used_turn))
			oldest = reader;
	}
	return oldest;
}

struct dp_cold_reader *dp_reader_acquire(struct dp_core *core, struct dp_group *group)
{
	struct dp_cold_reader *oldest = oldest_free(core);

	if (oldest == NULL)
		return NULL;
	store_reader_stop(oldest->reader);
	oldest->has_entry = false;
	oldest->keeps_ns = 0;
	if (!store_reader_is_idle(oldest->reader))
		return NULL; /* try again when its read-ahead has completed */
	oldest->group = group;
	take(core, oldest);
	return oldest;
}

struct dp_cold_reader *dp_reader_open(struct dp_core *core, struct dp_group *group, qr_index index)
{
	struct dp_cold_reader *reader = dp_reader_acquire(core, group);

	if (reader != NULL) {
		store_reader_start_index(reader->reader, group->log, index,
					 dp_reader_tag(core, reader));
	}
	return reader;
}

struct dp_cold_reader *dp_reader_acquire_at(struct dp_core *core, struct dp_group *group,
					    qr_index index)
{
	for (uint32_t r = 0; r < core->shared.reader_count; r++) {
		struct dp_cold_reader *reader = &core->shared.readers[r];

		if (!reader->busy && reader->group == group && reader->has_entry &&
		    reader->location.index == index) {
			take(core, reader);
			return reader;
		}
	}
	return NULL;
}

void dp_reader_release(struct dp_cold_reader **held)
{
	struct dp_cold_reader *reader = *held;

	if (reader == NULL)
		return;
	*held = NULL;
	QR_ASSERT(reader->busy);
	reader->busy = false;
	if (!reader->has_entry)
		store_reader_stop(reader->reader);
}

void dp_reader_end_load(struct dp_core *core, struct dp_cold_reader *reader)
{
	QR_ASSERT(reader->load.is_running);
	reader->load.is_running = reader->has_entry = false;
	reader->used_turn = 0; /* The reader keeps no position, so it is the first to be reused. */
	core->clients.load_count--;
	dp_reader_release(&reader);
}

static void forget_cached(struct dp_core *core, struct dp_group *group)
{
	group->cached = (struct dp_cached_log){0};
	for (uint32_t s = 0; s < DP_READS_MAX; s++) {
		if (core->clients.spilled[s].group == group)
			core->clients.spilled[s].group = NULL;
		if (core->clients.reads[s].group == group)
			core->clients.reads[s].bookmark = (struct dp_bookmark){0};
	}
	for (uint32_t r = 0; r < core->shared.reader_count; r++) {
		if (core->shared.readers[r].group == group &&
		    core->shared.readers[r].load.is_running)
			dp_reader_end_load(core, &core->shared.readers[r]);
	}
}

void dp_reader_cut(struct dp_core *core, struct dp_group *group, qr_index to)
{
	forget_cached(core, group);
	for (uint32_t r = 0; r < core->shared.reader_count; r++) {
		struct dp_cold_reader *reader = &core->shared.readers[r];

		if (reader->group != group || !reader->has_entry || reader->location.index <= to)
			continue;
		reader->has_entry = false;
		if (!reader->busy)
			store_reader_stop(reader->reader);
	}
}

void dp_reader_forget(struct dp_core *core, struct dp_group *group)
{
	forget_cached(core, group);
	for (uint32_t r = 0; r < core->shared.reader_count; r++) {
		struct dp_cold_reader *reader = &core->shared.readers[r];

		if (reader->group != group || reader->busy)
			continue;
		reader->has_entry = false;
		store_reader_stop(reader->reader);
	}
}

/**
 * Index and term identify an entry (log matching), and the terms are in memory. That exposes a
 * truncated entry that survived because the disk lost both its zeroing and its replacement. On the
 * disk, such an entry looks like a valid successor of the entry before.
 */
static bool has_expected_term(const struct dp_cold_reader *reader)
{
	qr_term term = dp_partition_term(reader->group->partition, reader->location.index);

	return term == 0 || reader->location.term == term;
}

enum qr_error dp_reader_peek(struct dp_cold_reader *reader)
{
	enum qr_error error = store_reader_next(reader->reader, &reader->location, &reader->bytes);

	reader->is_stale = error == QR_OK && !has_expected_term(reader);
	reader->has_entry = error == QR_OK && !reader->is_stale;
	if (reader->has_entry)
		dp_timestamps_examine(reader->group->log, &reader->location, reader->bytes);
	return reader->is_stale ? QR_CORRUPT : error;
}

/** The entry that the reader could not read, or in whose place it found a truncated one. */
static struct store_missing missing_entry(const struct dp_cold_reader *reader)
{
	const struct store_location *at = &reader->location;

	if (!reader->is_stale)
		return store_reader_missing(reader->reader);
	return (struct store_missing){.before = {.index = at->index - 1, .block = at->block},
				      .placed = true};
}

enum qr_error dp_reader_next(struct dp_core *core, struct dp_cold_reader *reader)
{
	enum qr_error error = dp_reader_peek(reader);
	struct store_missing missing;

	if (error != QR_CORRUPT && error != QR_IO)
		return error;
	missing = missing_entry(reader);
	return dp_damage_report(core, reader->group, &missing) ? QR_BUSY : error;
}

uint32_t dp_reader_count_free(const struct dp_core *core)
{
	uint32_t count = 0;

	for (uint32_t r = 0; r < core->shared.reader_count; r++)
		count += !core->shared.readers[r].busy;
	return count;
}

static bool is_at_offset(const struct dp_cold_reader *reader, const struct dp_group *group,
			 qr_offset offset)
{
	return reader->group == group && reader->has_entry &&
	       offset >= reader->location.first_offset &&
	       offset <= reader->location.first_offset + reader->location.record_count;
}

/**
 * A base's client releases its reader after each request. With more such clients than readers,
 * LRU would always evict the reader that is needed next, and every request would seek again. So a
 * reader stays reserved for a while.
 */
static bool is_reserved(const struct dp_core *core, const struct dp_cold_reader *reader)
{
	return reader->has_entry && core->now_ns < reader->keeps_ns &&
	       core->now_ns - reader->used_ns < DP_READER_IDLE_NS;
}

struct dp_cold_reader *dp_reader_acquire_for(struct dp_core *core, const struct dp_read *read)
{
	struct dp_cold_reader *reader;

	/* All entries of a spilled record have the same offset, which then says too little. */
	for (uint32_t r = 0; r < core->shared.reader_count && read->spilled.count == 0; r++) {
		reader = &core->shared.readers[r];
		if (!reader->busy && is_at_offset(reader, read->group, read->next)) {
			take(core, reader);
			return reader;
		}
	}
	reader = oldest_free(core);
	if (reader == NULL || is_reserved(core, reader))
		return NULL;
	reader = dp_reader_acquire(core, read->group);
	if (reader != NULL) {
		reader->keeps_ns = core->now_ns + DP_READER_KEEP_NS;
		store_reader_start_offset(reader->reader, read->group->log, read->next,
					  dp_reader_tag(core, reader));
	}
	return reader;
}

enum qr_error dp_reader_entry_for(struct dp_core *core, struct dp_read *read, qr_index index,
				  struct store_location *ret_at, struct qr_span *ret_bytes)
{
	enum qr_error error = QR_OK;

	if (store_window_entry(read->group->log, index, ret_at, ret_bytes) == QR_OK)
		return QR_OK;
	if (index <= store_log_origin(read->group->log).index)
		return dp_recall_for(core, read, index, ret_at, ret_bytes);
	if (dp_damage_is_repairing(core, read->group))
		return QR_BUSY;
	if (read->reader == NULL)
		read->reader = dp_reader_acquire_at(core, read->group, index);
	if (read->reader == NULL)
		read->reader = dp_reader_acquire_at(core, read->group, index - 1);
	if (read->reader == NULL)
		read->reader = dp_reader_acquire_for(core, read);
	if (read->reader == NULL)
		return QR_AGAIN;
	if (!read->reader->has_entry || read->reader->location.index != index) {
		store_reader_seek(read->reader->reader, index);
		error = dp_reader_next(core, read->reader);
	}
	*ret_at = read->reader->location;
	*ret_bytes = read->reader->bytes;
	return error;
}

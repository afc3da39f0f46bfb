/*
 * Each log keeps its committed pieces until the next base is published. That base is then compared
 * with the whole history of the offsets that it stands for.
 */
#include "tests/sim/bases.h"

#include "consensus/base/assert.h"
#include "tests/sim/attributes.h"
#include "tests/sim/memory.h"
#include "tests/sim/verdicts.h"

#include <inttypes.h>
#include <zstd.h>

#define INEXACT_NS ((qr_ns)2000000000) /* nodes compare their clocks only now and then */

static struct sim_record *record_at(const struct sim_world *world, qr_group group, qr_offset offset)
{
	return &world->oracle.records[world->oracle.logs[group].records[offset]];
}

static bool is_aborted(const struct sim_world *world, const struct sim_record *record)
{
	return record->transaction != 0 &&
	       sim_verdicts_get(world, record->transaction)->parts[record->group].fate ==
		       SIM_FATE_ABORTED;
}

static bool may_have_aged(const struct sim_world *world, qr_ns since_ns, uint64_t age_ms)
{
	return world->has_lost_time || since_ns + age_ms * QR_MS <= world->now_ns + INEXACT_NS;
}

/** The log space of the entries that hold the offsets [from, end). */
static uint64_t source_bytes(const struct sim_log *log, qr_offset from, qr_offset end)
{
	uint64_t blocks = 0;

	for (qr_index e = 0; e < log->count; e++) {
		const struct sim_entry *entry = &log->entries[e];
		uint32_t count = entry->is_spill ? 1 : entry->record_count;

		if (count != 0 && entry->first_offset < end && entry->first_offset + count > from)
			blocks += entry->blocks;
	}
	return blocks * QR_BLOCK_BYTES;
}

/* ---- the start ---- */

qr_offset sim_bases_start(const struct sim_log *log)
{
	qr_offset start = log->base.id != 0 ? log->base.start : log->kept;

	return start > log->cutoff ? start : log->cutoff;
}

void sim_bases_check_start(struct sim_world *world, qr_group group)
{
	const struct qr_log_settings *settings = &world->plan->compacted;
	struct sim_log *log = &world->oracle.logs[group];
	qr_offset from = log->deleted_before > log->cutoff ? log->deleted_before : log->cutoff;
	qr_offset start = sim_bases_start(log);
	bool retains = settings->compaction == QR_COMPACTION_WITH_RETENTION;

	if (start > log->deleted_before)
		log->deleted_before = start;
	if (start <= from || settings->compaction == QR_COMPACTION_OFF)
		return;
	world->count.compaction.expired += start - from;
	if (retains && settings->retention_bytes != 0 &&
	    source_bytes(log, start, log->record_count) >= settings->retention_bytes)
		return;
	for (qr_offset offset = from; offset < start; offset++) {
		if (!retains || settings->retention_age_ms == 0 ||
		    !may_have_aged(world, record_at(world, group, offset)->invoked_ns,
				   settings->retention_age_ms)) {
			sim_fail(world, 39, "offset %" PRIu64 " of group %u expires early", offset,
				 group);
		}
	}
}

/* ---- pieces ---- */

static void keep_pieces(struct sim_log *log, qr_index index, struct qr_reader chunks)
{
	struct store_chunk chunk;
	struct qr_span body;

	while (store_chunk_next(&chunks, &chunk, &body) == QR_OK) {
		size_t size_bytes = 2 * sizeof(uint64_t) + body.size_bytes;
		struct qr_writer writer;

		if (chunk.kind != WIRE_CHUNK_BASE)
			continue;
		log->pieces = sim_resize(log->pieces, log->pieces_bytes + size_bytes);
		writer = qr_writer_over(log->pieces + log->pieces_bytes, size_bytes);
		qr_write_u64(&writer, index);
		qr_write_u64(&writer, body.size_bytes);
		qr_write_bytes(&writer, body.data, body.size_bytes);
		log->pieces_bytes += size_bytes;
	}
}

static void mark_survivors(struct sim_world *world, qr_group group, struct wire_base_piece piece)
{
	static uint8_t plain[WIRE_UNPACKED_MAX_BYTES];
	struct wire_survivor survivor;
	struct qr_reader reader;

	if (piece.is_packed) {
		size_t size_bytes = ZSTD_decompress(plain, sizeof(plain), piece.survivors.data,
						    piece.survivors.size_bytes);

		QR_ASSERT(!ZSTD_isError(size_bytes));
		wire_survivors_accumulate(plain, size_bytes);
		piece.survivors = (struct qr_span){plain, size_bytes};
		world->count.compaction.packed++;
	}
	QR_ASSERT(wire_survivors_are_valid(piece.survivors, piece.first, piece.end));
	reader = qr_reader_over(piece.survivors.data, piece.survivors.size_bytes);
	while (wire_next_survivor(&reader, &survivor)) {
		const struct wire_records one = {.offset = survivor.offset,
						 .count = 1,
						 .kind = WIRE_CHUNK_ATTRIBUTED,
						 .bulk = survivor.record,
						 .has_time = true,
						 .time_ns = survivor.time_ns};

		sim_check_served(world, 0, group, &one);
		record_at(world, group, survivor.offset)->base = piece.id;
	}
}

/** Returns the size of the base's pieces, without their headers. */
static uint64_t check_pieces(struct sim_world *world, qr_group group, const struct wire_base *base)
{
	struct sim_log *log = &world->oracle.logs[group];
	struct qr_reader reader =
		qr_reader_over(log->pieces != NULL ? log->pieces : (void *)log, log->pieces_bytes);
	uint64_t size_bytes = 0;
	qr_offset next = base->start;

	while (qr_reader_left(&reader) != 0) {
		qr_index index = qr_read_u64(&reader);
		struct qr_span body = {.size_bytes = qr_read_u64(&reader)};
		struct wire_base_piece piece;

		body.data = qr_read_bytes(&reader, body.size_bytes);
		QR_ASSERT(wire_get_base_piece(body, &piece) == QR_OK);
		if (piece.id != base->id || index <= base->after || piece.first > next ||
		    piece.end <= next)
			continue;
		mark_survivors(world, group, piece);
		size_bytes += piece.survivors.size_bytes;
		next = piece.end;
	}
	if (next != base->end)
		sim_fail(world, 37, "group %u has no piece for offset %" PRIu64, group, next);
	log->pieces_bytes = 0;
	return size_bytes;
}

/* ---- bases ---- */

static void check_drop(struct sim_world *world, const struct sim_record *record, bool is_replaced)
{
	const struct qr_log_settings *settings = &world->plan->compacted;

	if (!is_replaced && !record->is_tombstone) {
		sim_fail(world, 37, "group %u loses the live offset %" PRIu64, record->group,
			 record->offset);
	}
	if (is_replaced ? !may_have_aged(world, record->invoked_ns, settings->compact_after_ms)
			: record->based_ns == 0 || !may_have_aged(world, record->based_ns,
								  settings->tombstone_age_ms)) {
		sim_fail(world, 39, "group %u drops offset %" PRIu64 " early", record->group,
			 record->offset);
	}
	world->count.compaction.replaced += is_replaced;
	world->count.compaction.tombstones += !is_replaced;
}

static void check_survivors(struct sim_world *world, qr_group group, const struct wire_base *base)
{
	bool has_later[SIM_KEYS_MAX] = {0};

	for (qr_offset offset = base->end; offset-- > base->start;) {
		struct sim_record *record = record_at(world, group, offset);

		if (is_aborted(world, record)) {
			record->is_dropped = true; /* mark_survivors would have refused it */
			continue;
		}
		if (record->base != base->id) {
			if (!record->is_dropped)
				check_drop(world, record, has_later[record->key]);
			record->is_dropped = true;
		} else if (has_later[record->key]) {
			sim_fail(world, 37, "group %u keeps the replaced offset %" PRIu64, group,
				 offset);
		} else if (record->based_ns == 0) {
			record->based_ns = world->oracle.logs[group].claimed_ns;
		}
		has_later[record->key] = record->key != 0;
	}
}

static void check_growth(struct sim_world *world, qr_group group, const struct wire_base *base)
{
	const struct sim_log *log = &world->oracle.logs[group];
	uint64_t replaced_bytes =
		log->base.size_bytes + source_bytes(log, log->base.end, base->end);

	if (base->size_bytes <= replaced_bytes * 9 / 8 + QR_BLOCK_BYTES)
		return;
	for (qr_offset offset = log->base.end; offset < base->end; offset++) {
		const struct sim_record *record = record_at(world, group, offset);

		if (record->is_tombstone && may_have_aged(world, record->invoked_ns,
							  world->plan->compacted.tombstone_age_ms))
			return;
	}
	sim_fail(world, 40, "a base of %" PRIu64 " bytes replaces %" PRIu64 " in group %u",
		 base->size_bytes, replaced_bytes, group);
}

static void publish(struct sim_world *world, qr_group group, struct wire_base base)
{
	struct sim_log *log = &world->oracle.logs[group];

	if (base.end > log->visible_end || base.end < log->base.end ||
	    base.start < log->base.start) {
		sim_fail(world, 37,
			 "a base of group %u stands for %" PRIu64 "..%" PRIu64 ", and %" PRIu64
			 " are decided",
			 group, base.start, base.end, log->visible_end);
	}
	base.size_bytes = check_pieces(world, group, &base);
	check_survivors(world, group, &base);
	check_growth(world, group, &base);
	log->base = base;
	world->count.compaction.bases++;
}

bool sim_bases_entry(struct sim_world *world, qr_group group, const struct store_entry *entry,
		     struct qr_reader payload)
{
	struct sim_log *log = &world->oracle.logs[group];
	struct qr_cursor cursor;
	uint32_t slot;

	if (entry->kind == QR_ENTRY_DATA)
		keep_pieces(log, entry->index, payload);
	if (entry->kind != QR_ENTRY_CURSOR)
		return false;
	slot = qr_slot_read(&payload);
	cursor = qr_cursor_read(&payload);
	if (cursor.name[0] == '\0' && log->claimed_ns != 0 && slot == log->base_slot) {
		log->base = (struct wire_base){0};
		return true;
	}
	if (!wire_is_base_cursor(cursor.name))
		return false;
	if (cursor.member != log->base.id)
		publish(world, group, wire_base_of(&cursor));
	log->base_slot = slot;
	log->claimed_ns = world->now_ns;
	return true;
}

/* ---- readers ---- */

bool sim_bases_have_dropped(const struct sim_world *world, qr_group group, qr_offset offset)
{
	return offset < world->oracle.logs[group].record_count &&
	       record_at(world, group, offset)->is_dropped;
}

void sim_bases_check_table(struct sim_world *world, qr_group group, qr_offset from, qr_offset end,
			   const qr_offset table[SIM_KEYS_MAX])
{
	bool has_later[SIM_KEYS_MAX] = {0};

	for (qr_offset offset = end; offset-- > from;) {
		const struct sim_record *record = record_at(world, group, offset);

		if (record->key == 0 || has_later[record->key] || is_aborted(world, record))
			continue;
		has_later[record->key] = true;
		if (table[record->key] != offset + 1 &&
		    !(record->is_tombstone && record->is_dropped)) {
			sim_fail(world, 38,
				 "a reader of group %u ends at %" PRIu64
				 " without the key of offset %" PRIu64,
				 group, end, offset);
		}
	}
	world->count.compaction.tables++;
}

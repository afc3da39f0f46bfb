/*
 * The leader's open entry: memory at the tail of the window that is filled in place and closed
 * once.
 *
 * It lies at its final position from the start, so closing copies nothing: it pads, sums the
 * payload in one pass and writes the header. Nothing of an open entry is on the disk; a crash
 * forgets it.
 */
#include "consensus/base/assert.h"
#include "consensus/base/crc.h"
#include "storage/engine/internal.h"

#include <string.h>

/** Where an entry of `blocks` blocks after the last one begins. */
static qr_block place_for(const struct store_log *log, uint32_t blocks)
{
	qr_block tail = log->last.block;
	qr_block first = store_segment_block(log, log->segments.first);

	if (tail < first)
		return first; /* a peer's snapshot can end before the segment that it begins */
	return blocks <= store_stride_rest(log, tail) ? tail : store_stride_end(log, tail);
}

/** The ready blocks that an entry with records must leave unused. */
static uint32_t kept_back(const struct store_log *log, bool is_urgent)
{
	uint32_t reserve = store_segments_reserve(log);

	if (!is_urgent)
		return reserve + store_segments_urgent(log);
	/* Without blocks of their own, urgent entries get less than followers leave (place.c). */
	return log->parameters.urgent_blocks != 0 ? reserve : reserve - reserve / 4;
}

/**
 * Without its no-op a leader commits nothing, and what is not committed frees no room. So records
 * stay within a window of the committed entries, also after a restart has emptied the window.
 * Otherwise the next leader's no-op could lie beyond the limit of a follower that did not restart.
 */
static qr_block limit_for(const struct store_log *log, enum qr_entry_kind kind, bool is_urgent)
{
	qr_block limit = store_log_limit(log);
	qr_block ready = log->segments.ready;
	uint32_t reserve = kept_back(log, is_urgent);

	if (store_segments_reserve_takes(kind))
		return store_log_limit_overdrawn(log);
	if (ready < reserve)
		return 0;
	if (limit > log->committed_block + log->window_blocks)
		limit = log->committed_block + log->window_blocks;
	return limit < ready - reserve ? limit : ready - reserve;
}

static enum qr_error open_entry(struct store_log *log, qr_term term, enum qr_entry_kind kind,
				uint32_t room_bytes, bool is_urgent)
{
	uint64_t bytes = (uint64_t)STORE_ENTRY_HEADER_BYTES + room_bytes;
	uint32_t blocks = qr_blocks_for(bytes);
	qr_block block;

	QR_ASSERT(!log->open.active);
	QR_ASSERT(term > 0 && term >= log->last.term);
	if (log->condition == QR_NO_SPACE) {
		if (!store_segments_reserve_takes(kind) && !is_urgent)
			return QR_NO_SPACE;
	} else if (log->condition != QR_OK) {
		return log->condition == QR_AGAIN ? QR_BUSY : log->condition;
	}
	if (bytes > (uint64_t)log->stride_blocks * QR_BLOCK_BYTES)
		return QR_TOO_LARGE;
	block = place_for(log, blocks);
	if (block + blocks > store_window_room(log))
		return QR_BUSY;
	if (block + blocks > limit_for(log, kind, is_urgent)) {
		store_log_ask(log, block + blocks + kept_back(log, is_urgent));
		return log->condition == QR_NO_SPACE ? QR_NO_SPACE : QR_BUSY;
	}
	log->open = (struct store_open){
		.active = true, .kind = kind, .term = term, .block = block, .is_urgent = is_urgent};
	store_window_touch(log, block + 1);
	return QR_OK;
}

enum qr_error store_entry_open(struct store_log *log, qr_term term, enum qr_entry_kind kind,
			       uint32_t room_bytes)
{
	return open_entry(log, term, kind, room_bytes, false);
}

enum qr_error store_entry_open_urgent(struct store_log *log, qr_term term, enum qr_entry_kind kind,
				      uint32_t room_bytes)
{
	return open_entry(log, term, kind, room_bytes, true);
}

enum qr_error store_entry_open_for_cleaner(struct store_log *log, qr_term term,
					   enum qr_entry_kind kind, uint32_t room_bytes)
{
	uint32_t blocks = qr_blocks_for((uint64_t)STORE_ENTRY_HEADER_BYTES + room_bytes);
	qr_block end = place_for(log, blocks) + blocks + kept_back(log, false);

	if (end > log->segments.ready)
		return store_segments_ask_for_cleaner(log, end) ? QR_BUSY : QR_NO_SPACE;
	return open_entry(log, term, kind, room_bytes, true);
}

bool store_entry_is_open(const struct store_log *log)
{
	return log->open.active;
}

uint32_t store_entry_room(const struct store_log *log)
{
	uint64_t used_bytes = (uint64_t)STORE_ENTRY_HEADER_BYTES + log->open.used_bytes;
	qr_block end = log->open.block + store_stride_rest(log, log->open.block);
	qr_block limit = limit_for(log, log->open.kind, log->open.is_urgent);

	QR_ASSERT(log->open.active);
	if (end > limit)
		end = limit;
	if (end > store_window_room(log))
		end = store_window_room(log);
	/* More may be kept in reserve by now than when it was opened: then it is full. */
	if (end <= log->open.block || (end - log->open.block) * QR_BLOCK_BYTES < used_bytes)
		return 0;
	return (uint32_t)((end - log->open.block) * QR_BLOCK_BYTES - used_bytes);
}

uint32_t store_entry_used(const struct store_log *log)
{
	QR_ASSERT(log->open.active);
	return log->open.used_bytes;
}

uint8_t *store_entry_take(struct store_log *log, uint32_t size_bytes)
{
	struct store_open *open = &log->open;
	uint32_t start = STORE_ENTRY_HEADER_BYTES + open->used_bytes;
	qr_block end;

	QR_ASSERT(open->active);
	QR_ASSERT(size_bytes <= store_entry_room(log));
	open->used_bytes += size_bytes;
	end = open->block + qr_blocks_for((uint64_t)start + size_bytes);
	store_window_touch(log, end);
	return store_window_at(log, open->block) + start;
}

void store_entry_raise_format(struct store_log *log, enum store_format format)
{
	QR_ASSERT(log->open.active);
	if (format > log->open.format)
		log->open.format = format;
}

qr_index store_entry_index(const struct store_log *log)
{
	return log->last.index + 1;
}

struct store_expected store_expect_next(const struct store_log *log, qr_block block)
{
	struct store_expected expected =
		store_successor(log->parameters.cluster, log->parameters.group,
				store_stride_rest(log, block), &log->last, block);

	expected.hashed = log->hashed_from != 0;
	return expected;
}

struct store_entry store_entry_close(struct store_log *log, uint32_t record_count, qr_index commit,
				     uint64_t time_ns)
{
	const struct store_open *open = &log->open;
	uint8_t *bytes = store_window_at(log, open->block);
	uint32_t used = STORE_ENTRY_HEADER_BYTES + open->used_bytes;
	struct store_entry entry = {
		.kind = open->kind,
		.cluster = log->parameters.cluster,
		.group = log->parameters.group,
		.index = log->last.index + 1,
		.term = open->term,
		.block = open->block,
		.blocks = qr_blocks_for(used),
		.payload_bytes = open->used_bytes,
		.payload_crc = qr_crc32c(0, bytes + STORE_ENTRY_HEADER_BYTES, open->used_bytes),
		.first_offset = log->last.offset,
		.record_count = record_count,
		.chain = log->last.chain,
		.commit = commit,
		.time_ns = time_ns,
		.format = open->format,
	};

	QR_ASSERT(open->active);
	QR_ASSERT(commit <= log->last.index);
	if (log->hashed_from != 0 && !store_entry_is_hashed(&entry))
		entry.format = STORE_FORMAT_HASHED;
	entry.payload_hash = store_entry_hash(&entry, bytes + STORE_ENTRY_HEADER_BYTES);
	store_pad(bytes, used, entry.blocks);
	store_entry_encode(bytes, &entry);
	store_index_append(log, &entry, store_entry_digest(bytes));
	log->open.active = false;
	return entry;
}

void store_entry_drop(struct store_log *log)
{
	log->open.active = false;
}

/*
 * The window: memory over the newest part of the log space, where entries are made and from where
 * they are written and read.
 *
 * A log may have it only for a while: a node has many logs, and few are written at a time. What is
 * needed of a window is needed until its entries are durable here; from then on the disk has them,
 * for who applies them, for followers and for readers. Only a leader may keep it longer.
 *
 * While it is lent none, a log uses a small window of its own, so that thousands of logs can write
 * small entries at once. The small window is shorter than a stride, so an entry may cross the end
 * of its ring. Such an entry continues in a second half instead of wrapping. Blocks that are less
 * than a ring apart still never share memory.
 *
 * `intact` says from which block on the accepted entries are in memory. The limit (log.c) is the
 * same with and without a loan, so a follower's credit means the same whoever has its memory.
 *
 * A crash forgets it; recovery fills it again.
 */
#include "consensus/base/assert.h"
#include "storage/engine/internal.h"

#include <string.h>

struct qr_span store_log_window(const struct store_log *log)
{
	return (struct qr_span){log->window, (size_t)log->window_blocks * QR_BLOCK_BYTES};
}

/* ---- having one ---- */

static bool window_holds(const struct store_log *log, const struct store_index_entry *entry)
{
	return entry != NULL && entry->block >= log->intact;
}

static void copy_from_small(const struct store_log *log, uint8_t *window, qr_block block,
			    size_t size_bytes)
{
	memcpy(window + block % log->window_blocks * QR_BLOCK_BYTES, store_window_at(log, block),
	       size_bytes);
}

/* Writes in flight go on reading the small window: it is not used again until they are done. */
void store_window_lend(struct store_log *log, uint8_t *window)
{
	QR_ASSERT(log->parameters.borrows && log->window == NULL && window != NULL);
	for (qr_index at = log->last.index; window_holds(log, store_index_at(log, at)); at--) {
		const struct store_index_entry *entry = store_index_at(log, at);

		copy_from_small(log, window, entry->block, (size_t)entry->blocks * QR_BLOCK_BYTES);
	}
	if (log->open.active) {
		copy_from_small(log, window, log->open.block,
				STORE_ENTRY_HEADER_BYTES + log->open.used_bytes);
	}
	log->window = window;
}

qr_block store_window_room(const struct store_log *log)
{
	if (log->window != NULL)
		return UINT64_MAX;
	/* The device still reads what was cut off, which may lie anywhere in the small ring. */
	if (log->writes.stale_count != 0)
		return 0;
	return log->writes.flushed.block + log->parameters.small_blocks;
}

bool store_window_is_idle(const struct store_log *log)
{
	const struct store_writes *writes = &log->writes;

	if (writes->inflight != 0 || store_recovery_is_reading(log))
		return false;
	if (log->condition == QR_AGAIN)
		return store_is_mending(log) || log->recovery.phase == STORE_RECOVERY_NONE;
	if (log->condition == QR_POISONED || log->condition == QR_CORRUPT)
		return true;
	return !log->open.active && writes->flushed.index == log->last.index;
}

uint8_t *store_window_take(struct store_log *log)
{
	uint8_t *window = log->window;

	QR_ASSERT(log->parameters.borrows && window != NULL);
	log->window = NULL;
	log->intact = log->last.block; /* a recovery that goes on knows by itself: read_again */
	return window;
}

struct qr_span store_window_empty(struct store_log *log)
{
	QR_ASSERT(log->window == NULL && store_window_is_idle(log));
	log->intact = log->last.block;
	return (struct qr_span){log->small,
				(size_t)2 * log->parameters.small_blocks * QR_BLOCK_BYTES};
}

/* ---- what it holds ---- */

static void describe(const struct store_log *log, qr_index at, struct store_location *ret_location,
		     struct qr_span *ret_bytes)
{
	const struct store_index_entry *entry = store_index_at(log, at);

	QR_ASSERT(window_holds(log, entry));
	*ret_location = (struct store_location){
		.index = at,
		.term = entry->term,
		.block = entry->block,
		.blocks = entry->blocks,
		.bytes = entry->bytes,
		.first_offset = entry->first_offset,
		.record_count = entry->record_count,
		.kind = entry->kind,
	};
	*ret_bytes = (struct qr_span){store_window_at(log, entry->block), entry->bytes};
}

enum qr_error store_window_entry(const struct store_log *log, qr_index index,
				 struct store_location *ret_location, struct qr_span *ret_bytes)
{
	const struct store_index_entry *entry = store_index_at(log, index);

	if (!window_holds(log, entry))
		return QR_NOT_FOUND;
	describe(log, index, ret_location, ret_bytes);
	return QR_OK;
}

enum qr_error store_window_find(const struct store_log *log, qr_offset offset,
				struct store_location *ret_location, struct qr_span *ret_bytes)
{
	return store_window_entry(log, store_index_find(log, offset), ret_location, ret_bytes);
}

/*
 * Reusing the file of an expired segment without zeroing it, so that each byte is written once.
 *
 * Old entries then lie after the end of the log, and in the gaps before strides. Two invariants
 * make them harmless:
 *
 * 1. Only entries with a payload hash are written over old content. Once an entry has a hash, all
 *    its successors must have one. No old content stays until such an entry is settled, because
 *    then no leader can cut it off.
 *
 * 2. An unused block begins with no sound header, unless that header is of this group and names a
 *    lower block than its own. No reader takes such a header for an entry, or for damage. Old
 *    headers obey the rule, because a file only gets higher numbers. Payload may break it, because
 *    producers can compute checksums too. So every entry is examined, and a file in which a block
 *    of payload begins with a sound header is zeroed, like all files before it.
 *
 * The slots store what the examination has found, together with the settled prefix. A crash loses
 * only findings about later entries, and recovery examines those again.
 */
#include "consensus/base/assert.h"
#include "storage/engine/internal.h"
#include "storage/format/zero.h"

/** Whether store_entry_decode has found the magic and a correct checksum. */
static bool is_sound(enum qr_error error)
{
	return error != QR_NOT_FOUND && error != QR_CHECKSUM;
}

void store_require_hash(struct store_log *log, qr_index index)
{
	if (log->hashed_from == 0)
		log->hashed_from = index;
}

static bool allows_old_content(const struct store_log *log)
{
	return log->hashed_from != 0 && log->hashed_from <= log->slots.current.settled.index;
}

bool store_reuse_has_begun(const struct store_log *log)
{
	return log->segments.first != 0 && allows_old_content(log);
}

void store_reuse_forbid(struct store_log *log, qr_block end)
{
	uint32_t segment_blocks = log->parameters.geometry.segment_blocks;
	uint64_t from = (end + segment_blocks - 1) / segment_blocks;

	if (log->slots.current.reusable_from < from)
		log->slots.current.reusable_from = from;
}

void store_reuse_examine(struct store_log *log, const struct store_entry *entry)
{
	const uint8_t *bytes = store_window_at(log, entry->block);
	struct store_entry inner;

	QR_ASSERT(log->hashed_from == 0 || store_entry_is_hashed(entry));
	if (store_entry_is_hashed(entry))
		store_require_hash(log, entry->index);
	for (uint32_t i = 1; i < entry->blocks; i++) {
		if (is_sound(store_entry_decode(bytes + (size_t)i * QR_BLOCK_BYTES, &inner))) {
			store_reuse_forbid(log, entry->block + entry->blocks);
			return;
		}
	}
}

bool store_reuse_keeps(const struct store_log *log, uint64_t segment)
{
	return !log->parameters.erases && allows_old_content(log) &&
	       segment >= log->slots.current.reusable_from;
}

uint32_t store_reuse_remains(const struct store_log *log, const uint8_t *bytes, qr_block block)
{
	uint32_t rest = store_stride_rest(log, block);
	struct store_entry entry;
	enum qr_error error;

	if (!store_reuse_has_begun(log))
		return store_is_zero(bytes, QR_BLOCK_BYTES) ? 0 : 1;
	error = store_entry_decode(bytes, &entry);
	if (!is_sound(error)) {
		/* A misread header of a torn write might be read correctly the next time. */
		return block < store_reach(log, log->last.block) &&
		       (error == QR_CHECKSUM || store_entry_block(bytes) == block);
	}
	if (error != QR_OK || entry.cluster != log->parameters.cluster ||
	    entry.group != log->parameters.group)
		return 1;
	if (entry.block < block)
		return 0;
	return entry.blocks < rest ? entry.blocks : rest;
}

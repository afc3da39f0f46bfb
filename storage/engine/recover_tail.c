/*
 * Recovery, before it cuts a tail: which of the tail's entries may have been acknowledged?
 *
 * An entry is acknowledged only when it and all earlier entries are durable. A torn write leaves
 * some sectors as they were before: zero, or with the old content of a reused file. So nothing was
 * acknowledged from the first entry on that has a sector which is recognizably unwritten. Every
 * entry before that one may have been whole once, and consensus must know (raft/doubt.c).
 *
 * Of old content, only headers are recognizable. A sector that the device has acknowledged, and
 * then reset to zeros or to its old content, passes for unwritten. So an entry that a later header
 * names as committed is in doubt in any case.
 */
#include "consensus/base/crc.h"
#include "storage/engine/internal.h"
#include "storage/format/zero.h"

#define SECTOR_BYTES 512u

static bool decode_own(const struct store_log *log, const uint8_t *bytes,
		       struct store_entry *ret_entry)
{
	return store_entry_decode(bytes, ret_entry) == QR_OK &&
	       ret_entry->cluster == log->parameters.cluster &&
	       ret_entry->group == log->parameters.group;
}

static bool is_unwritten(const struct store_log *log, const uint8_t *sector)
{
	struct store_entry old;

	return store_is_zero(sector, SECTOR_BYTES) ||
	       (decode_own(log, sector, &old) &&
		old.block < store_segment_block(log, log->segments.first));
}

static bool is_torn(const struct store_log *log, const uint8_t *bytes,
		    const struct store_entry *entry)
{
	uint32_t crc = qr_crc32c(0, bytes + STORE_ENTRY_HEADER_BYTES, entry->payload_bytes);

	if (crc == entry->payload_crc)
		return false;
	for (uint32_t at = SECTOR_BYTES; at < store_entry_bytes(entry); at += SECTOR_BYTES) {
		/* Records may hold zeros too, so prefer rot if it explains the checksum. */
		if (is_unwritten(log, bytes + at)) {
			return !qr_crc32c_is_byte_error(crc ^ entry->payload_crc,
							entry->payload_bytes);
		}
	}
	return false;
}

/*
 * A Paxos proposer copies entries of older terms, and acknowledges none of them. A doubt would keep
 * it from standing again. What it had committed before it stood is in the settled prefix.
 */
static bool is_adopted(const struct store_log *log, const struct store_entry *entry)
{
	const struct store_slot *slot = &log->slots.current;

	return slot->state.vote == slot->node && entry->term < slot->state.term;
}

void store_tail_examine(struct store_log *log, const uint8_t *bytes, qr_block block)
{
	struct store_tail *tail = &log->recovery.tail;
	struct store_entry entry;
	bool is_header;

	if (block < tail->next)
		return;
	is_header = decode_own(log, bytes, &entry) && entry.block == block &&
		    entry.index > tail->index && entry.blocks <= store_stride_rest(log, block);
	if (is_header && entry.commit > tail->commit && !is_adopted(log, &entry))
		tail->commit = entry.commit;
	if (tail->is_torn)
		return;
	if (!is_header) {
		if (block == tail->next || block == store_stride_end(log, tail->next))
			tail->has_bad_header = tail->has_bad_header || !is_unwritten(log, bytes);
		if (tail->has_bad_header && store_reuse_remains(log, bytes, block) != 0)
			tail->unknown_blocks++;
	} else if (entry.index > tail->index + 1 && !tail->has_bad_header) {
		tail->is_torn = true; /* an earlier header was never written */
	} else if (is_torn(log, bytes, &entry)) {
		*tail = (struct store_tail){.index = entry.index - 1,
					    .next = block + entry.blocks,
					    .is_torn = true,
					    .commit = tail->commit};
	} else {
		*tail = (struct store_tail){
			.index = entry.index, .next = block + entry.blocks, .commit = tail->commit};
	}
}

void store_recover_set_voters(struct store_log *log, qr_nodes voters)
{
	log->recovery.voters = voters;
}

/* A sole voter commits only what is durable on its own disk. */
bool store_tail_is_damage(const struct store_log *log)
{
	const struct store_slot *slot = &log->slots.current;
	qr_nodes founders = slot->configuration.voters | slot->configuration.voters_outgoing;
	qr_nodes voters = log->recovery.voters != 0 ? log->recovery.voters : founders;

	return log->recovery.tail.commit > log->last.index && !slot->lazy && !slot->state.amnesia &&
	       slot->state.vote == slot->node && voters == qr_nodes_of(slot->node);
}

void store_tail_record_doubt(struct store_log *log)
{
	const struct store_tail *tail = &log->recovery.tail;
	qr_index index = tail->index + tail->unknown_blocks;

	if (index < tail->commit)
		index = tail->commit;
	if (index <= log->last.index || log->slots.current.lazy)
		return;
	store_slot_doubt_tail(&log->slots.current, index);
	log->slots.dirty = true;
}

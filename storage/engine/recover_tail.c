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
 *
 * A sole voter has nobody to ask. It waits for an operator if no torn write explains the tail. In a
 * reused file, most torn writes cannot be recognized, so there only a flipped bit or a damaged
 * header makes it wait.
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

static bool has_unwritten_sector(const struct store_log *log, const uint8_t *bytes,
				 const struct store_entry *entry)
{
	for (uint32_t at = SECTOR_BYTES; at < store_entry_bytes(entry); at += SECTOR_BYTES) {
		if (is_unwritten(log, bytes + at))
			return true;
	}
	return false;
}

/** Judge an entry of the tail that has a valid header. A valid entry is only suspect. */
static enum store_tail_verdict judge(const struct store_log *log, const uint8_t *bytes,
				     const struct store_entry *entry)
{
	uint32_t difference = entry->payload_crc ^
			      qr_crc32c(0, bytes + STORE_ENTRY_HEADER_BYTES, entry->payload_bytes);
	uint8_t wrong_bits = qr_crc32c_byte_error(difference, entry->payload_bytes);
	bool is_invalid = difference != 0 || entry->index == log->last.index + 1;

	/* A torn entry of 1 MiB passes for one wrong bit in 0.2 % of cases, for one byte in 6 %. */
	if (__builtin_popcount(wrong_bits) == 1)
		return STORE_TAIL_DAMAGED;
	/* Records may hold zeros too, so prefer rot if it explains the checksum. */
	if (difference != 0 && has_unwritten_sector(log, bytes, entry))
		return wrong_bits == 0 ? STORE_TAIL_TORN : STORE_TAIL_SUSPECT;
	return is_invalid && !store_reuse_has_begun(log) ? STORE_TAIL_DAMAGED : STORE_TAIL_SUSPECT;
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

/** The block begins with no header of a later entry. */
static void examine_other(struct store_log *log, const uint8_t *bytes, qr_block block)
{
	struct store_tail *tail = &log->recovery.tail;
	bool is_used = store_reuse_remains(log, bytes, block) != 0;

	if ((block == tail->next || block == store_stride_end(log, tail->next)) &&
	    !is_unwritten(log, bytes)) {
		tail->has_bad_header = true;
		tail->is_damaged |= is_used;
	}
	tail->unknown_blocks += tail->has_bad_header && is_used;
}

static void examine_entry(struct store_log *log, const uint8_t *bytes,
			  const struct store_entry *entry)
{
	struct store_tail *tail = &log->recovery.tail;
	enum store_tail_verdict verdict = judge(log, bytes, entry);

	*tail = (struct store_tail){.index = entry->index - (verdict == STORE_TAIL_TORN),
				    .next = entry->block + entry->blocks,
				    .is_torn = verdict == STORE_TAIL_TORN,
				    .is_damaged = tail->is_damaged || verdict == STORE_TAIL_DAMAGED,
				    .commit = tail->commit};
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
		examine_other(log, bytes, block);
	} else if (entry.index > tail->index + 1 && !tail->has_bad_header) {
		tail->is_torn = true; /* an earlier header was never written */
	} else {
		examine_entry(log, bytes, &entry);
	}
}

void store_recover_set_voters(struct store_log *log, qr_nodes voters)
{
	log->recovery.voters = voters;
}

static bool is_sole_voter(const struct store_log *log)
{
	const struct store_slot *slot = &log->slots.current;
	qr_nodes founders = slot->configuration.voters | slot->configuration.voters_outgoing;
	qr_nodes voters = log->recovery.voters != 0 ? log->recovery.voters : founders;

	return voters == qr_nodes_of(slot->node);
}

/* A sole voter commits only what is durable on its own disk. */
bool store_tail_is_damage(const struct store_log *log)
{
	const struct store_slot *slot = &log->slots.current;

	return log->recovery.tail.commit > log->last.index && !slot->lazy && !slot->state.amnesia &&
	       slot->state.vote == slot->node && is_sole_voter(log);
}

void store_tail_record_doubt(struct store_log *log)
{
	struct store_tail *tail = &log->recovery.tail;
	qr_index index = tail->index + tail->unknown_blocks;

	if (index < tail->commit)
		index = tail->commit;
	if (index <= log->last.index || log->slots.current.lazy)
		return;
	tail->verdict = tail->is_damaged ? STORE_TAIL_DAMAGED : STORE_TAIL_SUSPECT;
	if (tail->is_damaged && is_sole_voter(log))
		index = QR_INDEX_UNKNOWN;
	store_slot_doubt_tail(&log->slots.current, index);
	log->slots.dirty = true;
}

enum store_tail_verdict store_log_tail_verdict(const struct store_log *log)
{
	return log->recovery.tail.verdict;
}

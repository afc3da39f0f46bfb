/* What backups, restores and the archive ask of encoded entries. */
#ifndef CTL_RECOVERY_REPLICA_ENTRIES_H
#define CTL_RECOVERY_REPLICA_ENTRIES_H

#include "storage/format/recall.h"
#include "storage/format/slot.h"

/** @param bytes  the entry's header, and its payload after that. */
static inline struct qr_span tool_payload(const struct store_entry *entry, const uint8_t *bytes)
{
	return (struct qr_span){bytes + STORE_ENTRY_HEADER_BYTES, entry->payload_bytes};
}

/** The prefix of the log that ends with this entry. */
static inline struct store_prefix tool_prefix_with(const struct store_entry *entry,
						   const uint8_t *header)
{
	return (struct store_prefix){entry->index, entry->term, entry->block + entry->blocks,
				     entry->first_offset + entry->record_count,
				     store_entry_digest(header)};
}

/** True if the log that has this end is more up to date than `other`. Raft §5.4.1. */
static inline bool tool_is_further(const struct store_prefix *end, const struct store_prefix *other)
{
	return end->term != other->term ? end->term > other->term : end->index > other->index;
}

/** What the entry after `last` must look like, if it begins at `block`. */
static inline struct store_expected tool_successor(uint64_t cluster, qr_group group,
						   uint32_t stride_blocks,
						   const struct store_prefix *last, qr_block block)
{
	return (struct store_expected){.cluster = cluster,
				       .group = group,
				       .index = last->index + 1,
				       .term_min = last->term,
				       .block = block,
				       .blocks_max = stride_blocks,
				       .linked = true,
				       .chain = last->chain,
				       .first_offset = last->offset};
}

/** True if one of these unpadded entries has the index and the digest. */
static inline bool tool_entries_have(struct qr_span entries, qr_index index, uint64_t digest)
{
	struct store_entry entry;

	for (const uint8_t *bytes; (bytes = store_next_unpadded(&entries, &entry)) != NULL;) {
		if (entry.index == index && store_entry_digest(bytes) == digest)
			return true;
	}
	return false;
}

#endif

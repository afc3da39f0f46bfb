/* What backups, restores and the archive ask of encoded entries. */
#ifndef CTL_RECOVERY_REPLICA_ENTRIES_H
#define CTL_RECOVERY_REPLICA_ENTRIES_H

#include "storage/format/chain.h"
#include "storage/format/recall.h"

/** @param bytes  the entry's header, and its payload after that. */
static inline struct qr_span tool_payload(const struct store_entry *entry, const uint8_t *bytes)
{
	return (struct qr_span){bytes + STORE_ENTRY_HEADER_BYTES, entry->payload_bytes};
}

/** True if the log that has this end is more up to date than `other`. Raft §5.4.1. */
static inline bool tool_is_further(const struct store_prefix *end, const struct store_prefix *other)
{
	return end->term != other->term ? end->term > other->term : end->index > other->index;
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

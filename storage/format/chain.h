/* How each entry continues the prefix of the log before it. */
#ifndef QR_STORE_FORMAT_CHAIN_H
#define QR_STORE_FORMAT_CHAIN_H

#include "storage/format/slot.h"

/** The prefix that ends with this entry. @param digest  of the entry's header. */
static inline struct store_prefix store_prefix_with(const struct store_entry *entry,
						    uint64_t digest)
{
	return (struct store_prefix){entry->index, entry->term, entry->block + entry->blocks,
				     entry->first_offset + entry->record_count, digest};
}

/** What the entry after `last` must look like, if it begins at `block`. */
static inline struct store_expected store_successor(uint64_t cluster, qr_group group,
						    uint32_t blocks_max,
						    const struct store_prefix *last, qr_block block)
{
	return (struct store_expected){.cluster = cluster,
				       .group = group,
				       .index = last->index + 1,
				       .term_min = last->term,
				       .block = block,
				       .blocks_max = blocks_max,
				       .linked = true,
				       .chain = last->chain,
				       .first_offset = last->offset};
}

#endif

/* A core's cache of committed entries that were read from the disk for clients: cache.c. */
#ifndef DP_NODE_CLIENTS_CACHE_H
#define DP_NODE_CLIENTS_CACHE_H

#include "consensus/wire/loan.h"
#include "dataplane/partition/row_map.h"
#include "storage/engine/log.h"

/** A log's handle on its cached entries. Zeroing the handle makes all of them unreachable. */
struct dp_cached_log {
	uint64_t id;	 /* is never reused; 0: nothing was cached */
	uint64_t levels; /* bit n: an entry was indexed at level n */
	uint32_t blocks; /* of the entries that were added lately, */
	uint32_t bytes;	 /* and their size without padding */
};

struct dp_cached_entry {
	uint64_t log_id; /* 0: the row is unused */
	struct store_location at;
	uint64_t digest;
	uint8_t *data; /* NULL: the bytes were evicted, and only the position is known */
	uint32_t laps; /* how often eviction still passes over the entry; 0 once it was served */
};

struct dp_cache {
	uint8_t *memory;
	uint32_t size_bytes;
	uint32_t hand; /* the offset in `memory` at which eviction continues */
	uint32_t unserved_bytes;
	uint64_t added_bytes; /* in total */
	uint32_t row_count;
	uint32_t next_row;
	uint64_t last_id;
	struct dp_cached_entry *rows;
	struct dp_row_map map;
	const uint8_t *shared; /* the start of the arena that holds `memory` and `generations` */
	uint64_t *generations; /* by row; 0 while the row has no bytes */
	uint64_t last_generation;
};

/**
 * `blocks` must exceed the largest entry. Returns NULL while the arena measures.
 * @param shared     for what borrowers read; may be `arena`.
 * @param shared_id  generations count from it, so that a loan is void in any other memory.
 */
struct dp_cache *dp_cache_create(struct qr_arena *arena, uint32_t blocks, struct qr_arena *shared,
				 uint64_t shared_id);
/** The entry with this record, or NULL. The result is valid until the next dp_cache_add. */
struct dp_cached_entry *dp_cache_find(const struct dp_cache *cache, const struct dp_cached_log *log,
				      qr_offset offset);
/** Copy a verified, committed entry that has records, unless the cache holds it. */
struct dp_cached_entry *dp_cache_add(struct dp_cache *cache, struct dp_cached_log *log,
				     const struct store_location *at, const uint8_t *data);
/** A loan of a part of an entry. It is valid until the entry is evicted. */
struct wire_loan dp_cache_lend(const struct dp_cache *cache, const struct dp_cached_entry *entry,
			       size_t at_bytes, uint32_t size_bytes);
/** A client has read the entry to its end, so eviction no longer spares the entry. */
void dp_cache_mark_served(struct dp_cache *cache, struct dp_cached_entry *entry);

#endif

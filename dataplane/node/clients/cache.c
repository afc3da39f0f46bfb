/*
 * A bounded cache of entries, found by the offset of any of their records. Nothing is durable.
 *
 * Rows are reused in a ring. A row usually outlives its entry's bytes, and then still tells a cold
 * reader exactly where to start.
 *
 * Extents cover the memory without gaps, and each is free or holds one entry. A clock hand evicts
 * them in turn. For some laps it passes over entries that no client has read to their end, because
 * a client whose partitions take turns comes back for those.
 *
 * An entry of up to 2^n records is hashed at level n, under its first offset divided by 2^n. So a
 * search tries two keys for each level that the log uses.
 */
#include "dataplane/node/clients/cache.h"

#include "consensus/base/assert.h"

#include <string.h>

#define ROWS_PER_BLOCK 8u
#define LAPS 16u
#define SPARED_MAX 2048u    /* entries that one allocation passes over: those of 16 frames */
#define RECENT_BLOCKS 1024u /* over which a log's share of padding is averaged */

struct extent {
	uint32_t size_bytes; /* with this header, and a multiple of its size */
	uint32_t row;	     /* DP_ROW_NONE: the extent is free */
};

static struct extent *extent_at(const struct dp_cache *cache, uint32_t offset_bytes)
{
	QR_ASSERT(offset_bytes < cache->size_bytes);
	return (void *)(cache->memory + offset_bytes);
}

struct dp_cache *dp_cache_create(struct qr_arena *arena, uint32_t blocks, struct qr_arena *shared,
				 uint64_t shared_id)
{
	struct dp_cache *cache = qr_arena_take(arena, sizeof(*cache), 64);
	struct dp_cache built = {.size_bytes = blocks * QR_BLOCK_BYTES,
				 .row_count = blocks * ROWS_PER_BLOCK,
				 .shared = shared->base,
				 .last_generation = shared_id};

	QR_ASSERT(blocks <= UINT32_MAX / QR_BLOCK_BYTES);
	built.memory = qr_arena_take(shared, built.size_bytes, 64);
	built.generations = qr_arena_take(shared, built.row_count * sizeof(uint64_t), 64);
	built.rows = qr_arena_take(arena, built.row_count * sizeof(*built.rows), 64);
	dp_row_map_init(&built.map, arena, built.row_count);
	if (cache != NULL) {
		*cache = built;
		*extent_at(cache, 0) = (struct extent){cache->size_bytes, DP_ROW_NONE};
	}
	return cache;
}

/* ---- the index ---- */

static unsigned level_of(const struct store_location *at)
{
	return 63 - (unsigned)__builtin_clzll(2 * (uint64_t)at->record_count - 1);
}

static uint32_t hash_of(uint64_t log_id, unsigned level, qr_offset offset)
{
	return dp_row_hash((log_id << 40) + (offset >> level << 6) + level);
}

static uint32_t hash_of_entry(const struct dp_cached_entry *entry)
{
	return hash_of(entry->log_id, level_of(&entry->at), entry->at.first_offset);
}

struct dp_cached_entry *dp_cache_find(const struct dp_cache *cache, const struct dp_cached_log *log,
				      qr_offset offset)
{
	for (uint64_t levels = log->levels; levels != 0; levels &= levels - 1) {
		unsigned level = (unsigned)__builtin_ctzll(levels);

		for (uint64_t back = 0; back < 2; back++) {
			uint32_t hash = hash_of(log->id, level, offset - (back << level));
			uint32_t probe = hash;
			uint32_t row;

			while ((row = dp_row_map_next(&cache->map, hash, &probe)) != DP_ROW_NONE) {
				struct dp_cached_entry *entry = &cache->rows[row];

				if (entry->log_id == log->id &&
				    offset - entry->at.first_offset < entry->at.record_count)
					return entry;
			}
		}
	}
	return NULL;
}

/* ---- eviction ---- */

void dp_cache_mark_served(struct dp_cache *cache, struct dp_cached_entry *entry)
{
	if (entry->laps != 0)
		cache->unserved_bytes -= entry->at.bytes;
	entry->laps = 0;
}

static void evict(struct dp_cache *cache, struct dp_cached_entry *entry)
{
	if (entry->data == NULL)
		return;
	dp_cache_mark_served(cache, entry);
	wire_loan_revoke(&cache->generations[entry - cache->rows]);
	((struct extent *)(void *)entry->data - 1)->row = DP_ROW_NONE;
	entry->data = NULL;
}

/** Evict entries at the hand until the entry of `row` fits. Returns the room for its bytes. */
static uint8_t *allocate(struct dp_cache *cache, uint32_t row)
{
	const uint32_t unit = sizeof(struct extent);
	uint32_t size_bytes = (cache->rows[row].at.bytes + 2 * unit - 1) / unit * unit;
	uint32_t end = cache->hand; /* [hand, end) is free */
	uint32_t spared = 0;
	struct extent *extent;

	QR_ASSERT(size_bytes <= cache->size_bytes);
	while (end - cache->hand < size_bytes) {
		if (end == cache->size_bytes)
			cache->hand = end = 0;
		extent = extent_at(cache, end);
		end += extent->size_bytes;
		if (extent->row == DP_ROW_NONE)
			continue;
		if (cache->rows[extent->row].laps > 1 && spared++ < SPARED_MAX) {
			cache->rows[extent->row].laps--;
			cache->hand = end;
		} else {
			evict(cache, &cache->rows[extent->row]);
		}
	}
	extent = extent_at(cache, cache->hand);
	*extent = (struct extent){size_bytes, row};
	cache->hand += size_bytes;
	if (cache->hand != end)
		*extent_at(cache, cache->hand) = (struct extent){end - cache->hand, DP_ROW_NONE};
	return (uint8_t *)(extent + 1);
}

/** Give the oldest row to a new entry. */
static struct dp_cached_entry *add_row(struct dp_cache *cache, struct dp_cached_log *log,
				       const struct store_location *at)
{
	uint32_t row = cache->next_row;
	struct dp_cached_entry *entry = &cache->rows[row];

	cache->next_row = (row + 1) % cache->row_count;
	evict(cache, entry);
	if (entry->log_id != 0)
		dp_row_map_remove(&cache->map, hash_of_entry(entry), row);
	if (log->id == 0)
		log->id = ++cache->last_id;
	log->levels |= (uint64_t)1 << level_of(at);
	*entry = (struct dp_cached_entry){.log_id = log->id, .at = *at};
	dp_row_map_insert(&cache->map, hash_of_entry(entry), row);
	return entry;
}

struct dp_cached_entry *dp_cache_add(struct dp_cache *cache, struct dp_cached_log *log,
				     const struct store_location *at, const uint8_t *data)
{
	struct dp_cached_entry *entry = dp_cache_find(cache, log, at->first_offset);

	QR_ASSERT(at->record_count != 0);
	if (entry != NULL && entry->digest != store_entry_digest(data)) {
		*log = (struct dp_cached_log){0}; /* The disk contradicts an earlier read. */
		entry = NULL;
	}
	if (entry == NULL)
		entry = add_row(cache, log, at);
	if (entry->data != NULL)
		return entry;
	entry->data = allocate(cache, (uint32_t)(entry - cache->rows));
	memcpy(entry->data, data, entry->at.bytes);
	wire_loan_publish(&cache->generations[entry - cache->rows], ++cache->last_generation);
	entry->digest = store_entry_digest(data);
	entry->laps = LAPS;
	cache->unserved_bytes += entry->at.bytes;
	cache->added_bytes += entry->at.bytes;
	if (log->blocks > RECENT_BLOCKS) {
		log->blocks /= 2;
		log->bytes /= 2;
	}
	log->blocks += at->blocks;
	log->bytes += at->bytes;
	return entry;
}

struct wire_loan dp_cache_lend(const struct dp_cache *cache, const struct dp_cached_entry *entry,
			       size_t at_bytes, uint32_t size_bytes)
{
	const uint64_t *slot = &cache->generations[entry - cache->rows];

	QR_ASSERT(entry->data != NULL);
	QR_ASSERT(at_bytes + size_bytes <= entry->at.bytes);
	return (struct wire_loan){
		.generation = *slot,
		.generation_at = (uint64_t)((const uint8_t *)slot - cache->shared),
		.records_at = (uint64_t)(entry->data - cache->shared) + at_bytes,
		.size_bytes = size_bytes,
	};
}

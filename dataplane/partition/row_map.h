/*
 * A hash index with open addressing over the rows of the caller's table. The keys stay in that
 * table, and the caller compares them. Probing is linear, at half load or less. Deletion shifts
 * later cells back, so there are no tombstones, and probes do not grow longer over time.
 * The table doubles as rows come, so that a few rows touch only a few pages.
 *
 * Several rows may have the same hash, and even the same key: removal names the row.
 *
 * Pure; memory from the arena at init.
 */
#ifndef DP_PARTITION_ROW_MAP_H
#define DP_PARTITION_ROW_MAP_H

#include "consensus/base/arena.h"

#define DP_ROW_NONE UINT32_MAX

struct dp_row_cell {
	uint32_t hash;
	uint32_t place; /* the row + 1, so that zeroed memory is empty */
};

struct dp_row_map {
	uint32_t mask;
	uint32_t count;
	uint32_t capacity;
	struct dp_row_cell *cells;
	struct dp_row_cell *memory; /* a table of each size, smallest first; the others are empty */
};

/** Make room for `rows` rows. While the arena measures, this only counts the bytes. */
void dp_row_map_init(struct dp_row_map *map, struct qr_arena *arena, uint32_t rows);
void dp_row_map_clear(struct dp_row_map *map);
void dp_row_map_insert(struct dp_row_map *map, uint32_t hash, uint32_t row);
/** The row must be in the map, under this hash. */
void dp_row_map_remove(struct dp_row_map *map, uint32_t hash, uint32_t row);

/** Mix a key's bits (the finalizer of splitmix64), so that consecutive ids spread out. */
static inline uint32_t dp_row_hash(uint64_t key)
{
	key = (key ^ key >> 30) * 0xbf58476d1ce4e5b9u;
	key = (key ^ key >> 27) * 0x94d049bb133111ebu;
	return (uint32_t)(key >> 32);
}

/**
 * The next row with this hash, DP_ROW_NONE after the last.
 * @param probe  the cursor; set it to the hash before the first call.
 */
static inline uint32_t dp_row_map_next(const struct dp_row_map *map, uint32_t hash, uint32_t *probe)
{
	for (;;) {
		const struct dp_row_cell *cell = &map->cells[*probe & map->mask];

		(*probe)++;
		if (cell->place == 0 || cell->hash == hash)
			return cell->place - 1;
	}
}

#endif

/*
 * Open addressing from a hash to rows of a table that the user keeps: the keys stay there, and the
 * user compares them. Linear probing at half load at most; deletion shifts back what follows, so
 * there are no tombstones and a probe never grows with the table's history.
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
	uint32_t place; /* the row + 1; 0: empty, as memory is that nobody has used */
};

struct dp_row_map {
	uint32_t mask;
	bool used; /* since it was empty */
	struct dp_row_cell *cells;
};

/** For at most `rows` rows. Only the arena's count moves while it measures. */
void dp_row_map_init(struct dp_row_map *map, struct qr_arena *arena, uint32_t rows);
void dp_row_map_clear(struct dp_row_map *map);
void dp_row_map_insert(struct dp_row_map *map, uint32_t hash, uint32_t row);
/** The pair must be there. */
void dp_row_map_remove(struct dp_row_map *map, uint32_t hash, uint32_t row);

/** Mix a key's bits (the finalizer of splitmix64): ids that follow each other spread. */
static inline uint32_t dp_row_hash(uint64_t key)
{
	key = (key ^ key >> 30) * 0xbf58476d1ce4e5b9u;
	key = (key ^ key >> 27) * 0x94d049bb133111ebu;
	return (uint32_t)(key >> 32);
}

/**
 * The next row with this hash, DP_ROW_NONE after the last.
 * @param probe  starts as the hash; where to go on.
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

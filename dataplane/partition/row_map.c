/*
 * Invariants: at most half of the cells are taken, so every probe ends; no cell is empty between a
 * row's home cell (hash & mask) and the cell that holds the row.
 */
#include "dataplane/partition/row_map.h"

#include "consensus/base/assert.h"

#include <string.h>

#define FIRST_CELLS 16u

void dp_row_map_init(struct dp_row_map *map, struct qr_arena *arena, uint32_t rows)
{
	uint32_t cells = FIRST_CELLS;

	QR_ASSERT(rows > 0 && rows <= UINT32_MAX / 4);
	while (cells < 2 * rows)
		cells *= 2;
	*map = (struct dp_row_map){.mask = FIRST_CELLS - 1, .capacity = rows};
	map->cells = map->memory = qr_arena_take(arena, 2 * sizeof(struct dp_row_cell) * cells, 64);
}

void dp_row_map_clear(struct dp_row_map *map)
{
	if (map->count != 0)
		memset(map->cells, 0, ((size_t)map->mask + 1) * sizeof(map->cells[0]));
	map->count = 0;
	map->mask = FIRST_CELLS - 1;
	map->cells = map->memory;
}

static void put(struct dp_row_map *map, struct dp_row_cell cell)
{
	uint32_t at = cell.hash & map->mask;

	while (map->cells[at].place != 0)
		at = (at + 1) & map->mask;
	map->cells[at] = cell;
}

static void grow(struct dp_row_map *map)
{
	struct dp_row_cell *old = map->cells;

	map->cells += map->mask + 1;
	map->mask = 2 * map->mask + 1;
	for (; old < map->cells; old++) {
		if (old->place != 0)
			put(map, *old);
		old->place = 0;
	}
}

void dp_row_map_insert(struct dp_row_map *map, uint32_t hash, uint32_t row)
{
	QR_ASSERT(map->count < map->capacity);
	if (map->count++ > map->mask / 2)
		grow(map);
	put(map, (struct dp_row_cell){hash, row + 1});
}

void dp_row_map_remove(struct dp_row_map *map, uint32_t hash, uint32_t row)
{
	uint32_t hole = hash & map->mask;
	uint32_t at;

	while (map->cells[hole].place != row + 1) {
		QR_ASSERT(map->cells[hole].place != 0);
		hole = (hole + 1) & map->mask;
	}
	for (at = hole;;) {
		uint32_t home;

		at = (at + 1) & map->mask;
		if (map->cells[at].place == 0)
			break;
		home = map->cells[at].hash & map->mask;
		/* The cell may move into the hole, unless its home comes after the hole. */
		if (((at - home) & map->mask) >= ((at - hole) & map->mask)) {
			map->cells[hole] = map->cells[at];
			hole = at;
		}
	}
	map->cells[hole].place = 0;
	map->count--;
}

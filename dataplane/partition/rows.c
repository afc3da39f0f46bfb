/*
 * The index uses linear hashing (Litwin, 1980): there are as many buckets as rows, and each new row
 * splits one bucket. So the index never pauses to grow.
 */
#include "dataplane/partition/rows.h"

#include "consensus/base/assert.h"

#include <string.h>

void dp_rows_init(struct dp_rows *rows, struct qr_arena *arena, struct qr_arena *overflow)
{
	size_t far_count = rows->capacity - rows->near_count;

	QR_ASSERT(rows->near_count <= rows->capacity);
	rows->near = qr_arena_take(arena, (size_t)rows->near_count * rows->row_bytes, 8);
	rows->far = qr_arena_take(overflow, far_count * rows->row_bytes, 8);
	dp_rows_clear(rows);
}

void dp_rows_clear(struct dp_rows *rows)
{
	rows->used = rows->count = 0;
	rows->vacant = DP_ROW_NONE;
}

static struct dp_row_link *link_of(const struct dp_rows *rows, uint32_t row)
{
	QR_ASSERT(row < rows->used);
	return dp_rows_at(rows, row);
}

static uint32_t *bucket_of(const struct dp_rows *rows, uint32_t hash)
{
	uint32_t mask = UINT32_MAX >> __builtin_clz(rows->used);

	return &link_of(rows, hash & ((hash & mask) < rows->used ? mask : mask >> 1))->bucket;
}

static void push(const struct dp_rows *rows, uint32_t *list, uint32_t row)
{
	link_of(rows, row)->next = *list;
	*list = row;
}

static void push_vacant(struct dp_rows *rows, uint32_t row)
{
	if (rows->vacant != DP_ROW_NONE)
		link_of(rows, rows->vacant)->previous = row;
	push(rows, &rows->vacant, row);
}

void dp_rows_extend(struct dp_rows *rows, uint32_t row)
{
	QR_ASSERT(row < rows->capacity);
	while (rows->used <= row) {
		struct dp_row_link *added =
			memset(dp_rows_at(rows, rows->used), 0, rows->row_bytes);
		uint32_t *split = rows->used != 0 ? bucket_of(rows, rows->used) : &added->bucket;
		uint32_t next;

		added->bucket = DP_ROW_NONE;
		next = *split;
		*split = DP_ROW_NONE;
		push_vacant(rows, rows->used++);
		for (uint32_t moved = next; moved != DP_ROW_NONE; moved = next) {
			next = link_of(rows, moved)->next;
			push(rows, bucket_of(rows, link_of(rows, moved)->hash), moved);
		}
	}
}

void dp_rows_occupy(struct dp_rows *rows, uint32_t row, uint32_t hash)
{
	struct dp_row_link *link;

	dp_rows_extend(rows, row);
	link = link_of(rows, row);
	*(rows->vacant == row ? &rows->vacant : &link_of(rows, link->previous)->next) = link->next;
	if (link->next != DP_ROW_NONE)
		link_of(rows, link->next)->previous = link->previous;
	link->hash = hash;
	push(rows, bucket_of(rows, hash), row);
	rows->count++;
}

void dp_rows_vacate(struct dp_rows *rows, uint32_t row)
{
	uint32_t *at = bucket_of(rows, link_of(rows, row)->hash);

	while (*at != row)
		at = &link_of(rows, *at)->next;
	*at = link_of(rows, row)->next;
	push_vacant(rows, row);
	rows->count--;
}

uint32_t dp_rows_next(const struct dp_rows *rows, uint32_t hash, uint32_t row)
{
	if (rows->count == 0)
		return DP_ROW_NONE;
	row = row == DP_ROW_NONE ? *bucket_of(rows, hash) : link_of(rows, row)->next;
	while (row != DP_ROW_NONE && link_of(rows, row)->hash != hash)
		row = link_of(rows, row)->next;
	return row;
}

/*
 * The rows of a table that is usually tiny and may become large, with a hash index. Every operation
 * takes constant time, and only the rows that were ever needed take memory.
 *
 * The first rows lie beside their owner's other state. The rest lie in an overflow arena, so that
 * their address space does not spread that state over more pages and page tables.
 *
 * Each row begins with a struct dp_row_link. Several rows may have the same hash, and the caller
 * compares their keys. Pure.
 */
#ifndef DP_PARTITION_ROWS_H
#define DP_PARTITION_ROWS_H

#include "dataplane/partition/row_map.h"

/** Private to rows.c. */
struct dp_row_link {
	union {
		uint32_t hash;	   /* of an occupied row */
		uint32_t previous; /* in the list of vacant rows */
	};
	uint32_t next;	 /* in the row's bucket, or in that list */
	uint32_t bucket; /* the first row of the bucket that has this row's number */
};

struct dp_rows {
	uint32_t row_bytes;
	uint32_t capacity;
	uint32_t near_count; /* The rows from here on lie in the overflow arena. */
	uint32_t used;	     /* Later rows were never needed, and their memory is untouched. */
	uint32_t count;	     /* of occupied rows */
	uint32_t vacant;     /* the first in the list of vacant rows, if `count` is below `used` */
	uint8_t *near;
	uint8_t *far;
};

/** The caller has set the first three fields, and zeroed the others. */
void dp_rows_init(struct dp_rows *rows, struct qr_arena *arena, struct qr_arena *overflow);
void dp_rows_clear(struct dp_rows *rows);
/** Add zeroed, vacant rows until `row` exists. */
void dp_rows_extend(struct dp_rows *rows, uint32_t row);
/** Enter a vacant row into the index. The table extends if necessary. */
void dp_rows_occupy(struct dp_rows *rows, uint32_t row, uint32_t hash);
void dp_rows_vacate(struct dp_rows *rows, uint32_t row);
/** The next row with this hash. DP_ROW_NONE comes before the first row and after the last. */
uint32_t dp_rows_next(const struct dp_rows *rows, uint32_t hash, uint32_t row);

/** A vacant row, or `used` if there is none. */
static inline uint32_t dp_rows_vacant(const struct dp_rows *rows)
{
	return rows->count < rows->used ? rows->vacant : rows->used;
}

static inline void *dp_rows_at(const struct dp_rows *rows, uint32_t row)
{
	return row < rows->near_count
		       ? rows->near + (size_t)row * rows->row_bytes
		       : rows->far + (size_t)(row - rows->near_count) * rows->row_bytes;
}

#endif

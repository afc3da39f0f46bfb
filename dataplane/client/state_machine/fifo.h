/*
 * A queue of entries of any size, each contiguous and aligned to eight bytes. Pure.
 *
 * Positions count bytes since the queue was last empty. An entry that does not fit before the end
 * of the memory begins at its start.
 */
#ifndef DP_CLIENT_STATE_MACHINE_FIFO_H
#define DP_CLIENT_STATE_MACHINE_FIFO_H

#include "consensus/base/arena.h"
#include "consensus/base/assert.h"

#include <string.h>

struct dp_fifo {
	uint64_t *words; /* each entry follows a word with its size in words; 0: go to the start */
	uint64_t capacity;
	uint64_t head; /* These count words. */
	uint64_t tail;
};

static inline struct dp_fifo dp_fifo_create(struct qr_arena *arena, size_t size_bytes)
{
	return (struct dp_fifo){qr_arena_take(arena, size_bytes, 64), size_bytes / 8, 0, 0};
}

static inline uint64_t dp_fifo_bytes(const struct dp_fifo *fifo)
{
	return (fifo->tail - fifo->head) * 8;
}

static inline void dp_fifo_clear(struct dp_fifo *fifo)
{
	fifo->head = fifo->tail = 0;
}

/** Returns the new entry's memory, or NULL if there is no room. */
static inline void *dp_fifo_push(struct dp_fifo *fifo, size_t size_bytes)
{
	uint64_t words = 1 + (size_bytes + 7) / 8;
	uint64_t at = fifo->tail % fifo->capacity;
	uint64_t skipped = words > fifo->capacity - at ? fifo->capacity - at : 0;

	if (fifo->tail + skipped + words - fifo->head > fifo->capacity)
		return NULL;
	if (skipped != 0) {
		fifo->words[at] = 0;
		at = 0;
	}
	fifo->tail += skipped + words;
	fifo->words[at] = words;
	return &fifo->words[at + 1];
}

/** Returns the entry at `position`, and moves that to the next one. NULL at the tail. */
static inline void *dp_fifo_step(const struct dp_fifo *fifo, uint64_t *position)
{
	uint64_t at = *position % fifo->capacity;

	QR_ASSERT(*position >= fifo->head);
	if (*position == fifo->tail)
		return NULL;
	if (fifo->words[at] == 0) {
		*position += fifo->capacity - at;
		at = 0;
	}
	*position += fifo->words[at];
	QR_ASSERT(*position <= fifo->tail);
	return &fifo->words[at + 1];
}

/** Push all entries of a queue into another one, which must have room. */
static inline void dp_fifo_copy(struct dp_fifo *to, const struct dp_fifo *from)
{
	uint64_t position = from->head;

	for (const uint64_t *entry; (entry = dp_fifo_step(from, &position)) != NULL;) {
		size_t size_bytes = (entry[-1] - 1) * 8;
		void *copy = dp_fifo_push(to, size_bytes);

		QR_ASSERT(copy != NULL);
		memcpy(copy, entry, size_bytes);
	}
}

/** The oldest entry, or NULL. */
static inline void *dp_fifo_peek(const struct dp_fifo *fifo)
{
	uint64_t position = fifo->head;

	return dp_fifo_step(fifo, &position);
}

/** Drop the oldest entry. If that was the last one, all positions become invalid. */
static inline void dp_fifo_pop(struct dp_fifo *fifo)
{
	(void)dp_fifo_step(fifo, &fifo->head);
	if (fifo->head == fifo->tail)
		dp_fifo_clear(fifo);
}

#endif

/*
 * The gateway's kinds of memory. Callers bound the sizes; if the machine has no memory left,
 * the process ends, and clients continue at another gateway.
 */
#ifndef CTL_KAFKA_PROTOCOL_MEMORY_H
#define CTL_KAFKA_PROTOCOL_MEMORY_H

#include "consensus/base/codec.h"

/** Bytes that grow at their end. Zeroed memory is an empty buffer. */
struct kafka_buffer {
	uint8_t *data;
	size_t size_bytes;
	size_t room_bytes;
};

/** Allocations that are freed together. Zeroed memory is an empty pool. */
struct kafka_pool {
	struct kafka_allocation *first;
	size_t size_bytes;
};

/** Make room for so many more bytes, and return where they begin. The data may move. */
uint8_t *kafka_buffer_reserve(struct kafka_buffer *buffer, size_t size_bytes);
void kafka_buffer_add(struct kafka_buffer *buffer, const void *data, size_t size_bytes);
void kafka_buffer_insert(struct kafka_buffer *buffer, size_t at, const void *data,
			 size_t size_bytes);
/** Append a big-endian integer of 1 to 8 bytes. */
void kafka_buffer_add_int(struct kafka_buffer *buffer, int64_t value, size_t size_bytes);
void kafka_buffer_add_varint(struct kafka_buffer *buffer, uint64_t value);
/** Free the data, and leave the buffer empty. */
void kafka_buffer_fini(struct kafka_buffer *buffer);

/** Zeroed memory for `count` objects. */
void *kafka_pool_take(struct kafka_pool *pool, size_t count, size_t size_bytes);
/** A copy of `bytes`; null stays null. */
struct qr_span kafka_pool_copy(struct kafka_pool *pool, struct qr_span bytes);
/** Free all allocations, and leave the pool empty. */
void kafka_pool_fini(struct kafka_pool *pool);

/** Give a list of messages.h so many zeroed elements. */
#define KAFKA_LIST_TAKE(pool, list, length)                                                        \
	((list)->count = (uint32_t)(length),                                                       \
	 (list)->at = kafka_pool_take(pool, (list)->count, sizeof(*(list)->at)))
/** Make a list empty, with room for so many zeroed elements. */
#define KAFKA_LIST_RESERVE(pool, list, room)                                                       \
	((list)->count = 0, (list)->at = kafka_pool_take(pool, room, sizeof(*(list)->at)))

static inline struct qr_span kafka_text(const char *text)
{
	return (struct qr_span){(const uint8_t *)text, strlen(text)};
}

/** Null equals the empty string. */
static inline bool kafka_is_same(struct qr_span a, struct qr_span b)
{
	return a.size_bytes == b.size_bytes &&
	       (a.data == NULL || b.data == NULL || memcmp(a.data, b.data, a.size_bytes) == 0);
}

#endif

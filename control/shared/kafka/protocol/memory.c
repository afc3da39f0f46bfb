/*
 * Growing buffers, and pools of allocations.
 */
#include "control/shared/kafka/protocol/memory.h"

#include "control/shared/base/heap.h"

#include "dataplane/client/internal/kafka_batch.h"

#include <stddef.h>
#include <stdlib.h>

#define ROOM_MIN_BYTES 256u

struct kafka_allocation {
	struct kafka_allocation *next;
	_Alignas(max_align_t) uint8_t bytes[];
};

uint8_t *kafka_buffer_reserve(struct kafka_buffer *buffer, size_t size_bytes)
{
	size_t needed_bytes = buffer->size_bytes + size_bytes;

	if (buffer->data == NULL || needed_bytes > buffer->room_bytes) {
		buffer->room_bytes += buffer->room_bytes + ROOM_MIN_BYTES;
		if (buffer->room_bytes < needed_bytes)
			buffer->room_bytes = needed_bytes;
		buffer->data = ctl_heap_resize(buffer->data, buffer->room_bytes, 1);
	}
	return buffer->data + buffer->size_bytes;
}

void kafka_buffer_add(struct kafka_buffer *buffer, const void *data, size_t size_bytes)
{
	if (size_bytes != 0)
		memcpy(kafka_buffer_reserve(buffer, size_bytes), data, size_bytes);
	buffer->size_bytes += size_bytes;
}

void kafka_buffer_insert(struct kafka_buffer *buffer, size_t at, const void *data,
			 size_t size_bytes)
{
	(void)kafka_buffer_reserve(buffer, size_bytes);
	memmove(buffer->data + at + size_bytes, buffer->data + at, buffer->size_bytes - at);
	memcpy(buffer->data + at, data, size_bytes);
	buffer->size_bytes += size_bytes;
}

void kafka_buffer_add_int(struct kafka_buffer *buffer, int64_t value, size_t size_bytes)
{
	struct qr_writer writer =
		qr_writer_over(kafka_buffer_reserve(buffer, size_bytes), size_bytes);

	dp_kafka_write(&writer, value, size_bytes);
	buffer->size_bytes += size_bytes;
}

void kafka_buffer_add_varint(struct kafka_buffer *buffer, uint64_t value)
{
	uint8_t *at = kafka_buffer_reserve(buffer, 10);

	for (; value >= 0x80; value >>= 7)
		*at++ = (uint8_t)(value | 0x80);
	*at++ = (uint8_t)value;
	buffer->size_bytes = (size_t)(at - buffer->data);
}

void kafka_buffer_fini(struct kafka_buffer *buffer)
{
	free(buffer->data);
	*buffer = (struct kafka_buffer){0};
}

static void *add_to_pool(struct kafka_pool *pool, struct kafka_allocation *allocation,
			 size_t total_bytes)
{
	allocation->next = pool->first;
	pool->first = allocation;
	pool->size_bytes += total_bytes;
	return allocation->bytes;
}

void *kafka_pool_take(struct kafka_pool *pool, size_t count, size_t size_bytes)
{
	size_t total_bytes = sizeof(struct kafka_allocation) + count * size_bytes;

	return add_to_pool(pool, ctl_heap_take(1, total_bytes), total_bytes);
}

/* jemalloc zeroes a large block by returning its pages, so a copy into one faults on every page. */
struct qr_span kafka_pool_copy(struct kafka_pool *pool, struct qr_span bytes)
{
	size_t total_bytes = sizeof(struct kafka_allocation) + bytes.size_bytes;

	if (bytes.data != NULL) {
		void *room = add_to_pool(pool, ctl_heap_resize(NULL, total_bytes, 1), total_bytes);

		bytes.data = memcpy(room, bytes.data, bytes.size_bytes);
	}
	return bytes;
}

void kafka_pool_fini(struct kafka_pool *pool)
{
	while (pool->first != NULL) {
		struct kafka_allocation *next = pool->first->next;

		free(pool->first);
		pool->first = next;
	}
	pool->size_bytes = 0;
}

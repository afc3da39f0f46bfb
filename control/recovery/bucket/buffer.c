/* Bytes that grow; see buffer.h. */
#include "control/recovery/bucket/buffer.h"

#include <err.h>
#include <stdlib.h>

uint8_t *archive_buffer_reserve(struct archive_buffer *buffer, size_t size_bytes)
{
	if (buffer->data == NULL || buffer->room_bytes - buffer->size_bytes < size_bytes) {
		buffer->room_bytes = 2 * buffer->size_bytes + size_bytes + 1;
		buffer->data = realloc(buffer->data, buffer->room_bytes);
		if (buffer->data == NULL)
			errx(EXIT_FAILURE, "out of memory");
	}
	return buffer->data + buffer->size_bytes;
}

void archive_buffer_add(struct archive_buffer *buffer, const void *data, size_t size_bytes)
{
	if (size_bytes != 0)
		memcpy(archive_buffer_reserve(buffer, size_bytes), data, size_bytes);
	buffer->size_bytes += size_bytes;
}

void archive_buffer_fini(struct archive_buffer *buffer)
{
	free(buffer->data);
	*buffer = (struct archive_buffer){0};
}

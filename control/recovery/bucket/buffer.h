/* Bytes that grow. A program that runs out of memory ends, which the archive survives anywhere. */
#ifndef CTL_RECOVERY_BUCKET_BUFFER_H
#define CTL_RECOVERY_BUCKET_BUFFER_H

#include "consensus/base/codec.h"

/** Zeroed memory is an empty buffer. */
struct archive_buffer {
	uint8_t *data;
	size_t size_bytes;
	size_t room_bytes;
};

/** Room for so many bytes after the buffer's end. The caller adds what it uses to `size_bytes`. */
uint8_t *archive_buffer_reserve(struct archive_buffer *buffer, size_t size_bytes);
void archive_buffer_add(struct archive_buffer *buffer, const void *data, size_t size_bytes);
/** Leaves an empty buffer. */
void archive_buffer_fini(struct archive_buffer *buffer);

static inline struct qr_span archive_buffer_span(const struct archive_buffer *buffer)
{
	return (struct qr_span){buffer->data, buffer->size_bytes};
}

#endif

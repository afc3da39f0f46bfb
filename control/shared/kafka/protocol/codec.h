/*
 * Reads and writes the messages of messages.inc by their shapes. Tagged fields are skipped, and
 * none are written. A null string has no pointer. Structs hold the aliases of topics and groups
 * (alias.h), and the wire their full names.
 */
#ifndef CTL_KAFKA_PROTOCOL_CODEC_H
#define CTL_KAFKA_PROTOCOL_CODEC_H

#include "control/shared/kafka/protocol/alias.h"

#define KAFKA_ELEMENTS_MAX 65536u /* in all lists of one request */
#define KAFKA_RESPONSE_MAX_BYTES (64u << 20)
/* As the `null` of a list: the wire has the list's only element, or null. */
#define KAFKA_NULLABLE_STRUCT (-1)

/* The value of an integer's type is its size. */
enum kafka_type {
	KAFKA_INT8 = 1,
	KAFKA_INT16 = 2,
	KAFKA_INT32 = 4,
	KAFKA_INT64 = 8,
	KAFKA_UUID,
	KAFKA_STRING,
	KAFKA_TOPIC,
	KAFKA_GROUP,
	KAFKA_BYTES,
	KAFKA_LIST,
};

struct kafka_uuid {
	uint8_t bytes[16];
};

/** A topic's id ends with the consensus group of the topic's first partition. */
static inline qr_group kafka_uuid_group(const struct kafka_uuid *id)
{
	struct qr_reader reader = qr_reader_over(id->bytes + 8, 8);

	return (qr_group)__builtin_bswap64(qr_read_u64(&reader));
}

struct kafka_field {
	enum kafka_type type;
	int8_t first; /* version */
	int8_t last;
	uint16_t offset; /* of the member; 0: there is none */
	int64_t value;	 /* an integer's fallback; else the first version that allows null */
	const struct kafka_shape *(*element)(void);
};

struct kafka_shape {
	const struct kafka_field *fields;
	size_t field_count;
	size_t size_bytes; /* of the struct */
	bool is_bare;
};

/** Bytes that belong at position `at` of an encoded message, but were not copied there. */
struct kafka_splice {
	size_t at;
	struct qr_span bytes;
};

/** Flexible versions have varints for lengths, and tagged fields after each struct. */
struct kafka_dialect {
	int16_t version;
	bool is_flexible;
	struct kafka_aliases *aliases; /* decoding adds to them, and encoding looks them up */
	bool is_unlimited;	       /* the limits of requests and responses do not apply */
	struct kafka_buffer *splices;  /* gets the large fields of bytes; NULL: all are copied */
};

void kafka_skip_tags(struct qr_reader *reader);
/** Read a string with a 16-bit length, which may be null. */
struct qr_span kafka_read_string(struct qr_reader *reader);
/**
 * Decode a message into the pool. Its strings and bytes point into the reader's memory.
 * @return NULL if the message is malformed, or has more than KAFKA_ELEMENTS_MAX elements.
 */
void *kafka_decode(struct qr_reader *reader, const struct kafka_shape *shape,
		   struct kafka_dialect dialect, struct kafka_pool *pool);
/** Append a message. Returns false if the buffer would exceed KAFKA_RESPONSE_MAX_BYTES. */
bool kafka_encode(struct kafka_buffer *buffer, const struct kafka_shape *shape,
		  struct kafka_dialect dialect, const void *message);

#endif

/*
 * Follows the shapes of messages. Owns no state. The recursion is as deep as the shapes are nested,
 * whatever the input holds.
 */
#include "control/shared/kafka/protocol/codec.h"

#include "dataplane/client/internal/kafka_batch.h"

#define NULL_LENGTH (-1)
#define SPLICE_MIN_BYTES (64u << 10) /* a splice costs two system calls */

/* Every list of messages.h has this layout. */
struct list {
	void *at;
	uint32_t count;
	bool is_null;
};

union value {
	int8_t int8;
	int16_t int16;
	int32_t int32;
	int64_t int64;
	struct kafka_uuid uuid;
	struct qr_span span;
	struct list list;
};

static size_t member_bytes(enum kafka_type type)
{
	_Static_assert(sizeof(struct list) == sizeof(union value) &&
			       sizeof(struct qr_span) == sizeof(union value) &&
			       sizeof(struct kafka_uuid) == sizeof(union value),
		       "all members but integers have one size");
	return type <= KAFKA_INT64 ? type : sizeof(union value);
}

static bool is_name(enum kafka_type type)
{
	return type == KAFKA_TOPIC || type == KAFKA_GROUP;
}

static size_t length_bytes(enum kafka_type type)
{
	return type == KAFKA_STRING || is_name(type) ? 2 : 4;
}

static bool is_present(const struct kafka_field *field, struct kafka_dialect dialect)
{
	return dialect.version >= field->first && dialect.version <= field->last;
}

static union value integer_of(enum kafka_type type, int64_t number)
{
	switch ((int)type) {
	case KAFKA_INT8:
		return (union value){.int8 = (int8_t)number};
	case KAFKA_INT16:
		return (union value){.int16 = (int16_t)number};
	case KAFKA_INT32:
		return (union value){.int32 = (int32_t)number};
	default:
		return (union value){.int64 = number};
	}
}

static int64_t number_of(enum kafka_type type, const union value *value)
{
	switch ((int)type) {
	case KAFKA_INT8:
		return value->int8;
	case KAFKA_INT16:
		return value->int16;
	case KAFKA_INT32:
		return value->int32;
	default:
		return value->int64;
	}
}

/* ---- decoding ---- */

struct decoder {
	struct qr_reader *reader;
	struct kafka_dialect dialect;
	struct kafka_pool *pool;
	uint32_t elements_left;
};

void kafka_skip_tags(struct qr_reader *reader)
{
	for (uint64_t left = dp_kafka_read_varint(reader); left != 0 && !reader->failed; left--) {
		(void)dp_kafka_read_varint(reader);
		(void)qr_read_bytes(reader, dp_kafka_read_varint(reader));
	}
}

static struct qr_span read_span(struct qr_reader *reader, int64_t length)
{
	const uint8_t *data = length != NULL_LENGTH ? qr_read_bytes(reader, (size_t)length) : NULL;

	return (struct qr_span){data, data != NULL ? (size_t)length : 0};
}

struct qr_span kafka_read_string(struct qr_reader *reader)
{
	return read_span(reader, dp_kafka_read(reader, 2));
}

/** A length that the remaining input could hold, or NULL_LENGTH. */
static int64_t read_length(struct decoder *decoder, const struct kafka_field *field)
{
	struct qr_reader *reader = decoder->reader;
	int64_t length;

	if (field->value == KAFKA_NULLABLE_STRUCT)
		return dp_kafka_read(reader, 1) < 0 ? NULL_LENGTH : 1;
	length = decoder->dialect.is_flexible ? (int64_t)(dp_kafka_read_varint(reader) - 1)
					      : dp_kafka_read(reader, length_bytes(field->type));
	if (length == NULL_LENGTH) {
		reader->failed |= decoder->dialect.version < field->value;
	} else {
		reader->failed |= (uint64_t)length > qr_reader_left(reader) ||
				  (length_bytes(field->type) == 2 && length > INT16_MAX);
	}
	return reader->failed ? NULL_LENGTH : length;
}

static void read_struct(struct decoder *decoder, const struct kafka_shape *shape, uint8_t *to);

/* NOLINTNEXTLINE(misc-no-recursion): see the top of the file */
static struct list read_list(struct decoder *decoder, const struct kafka_field *field)
{
	const struct kafka_shape *shape = field->element();
	int64_t length = read_length(decoder, field);
	struct list list = {.is_null = length == NULL_LENGTH};

	decoder->reader->failed |= length > decoder->elements_left;
	if (length <= 0 || decoder->reader->failed)
		return list;
	list.count = (uint32_t)length;
	list.at = kafka_pool_take(decoder->pool, list.count, shape->size_bytes);
	decoder->elements_left -= list.count;
	for (uint32_t i = 0; i < list.count && !decoder->reader->failed; i++)
		read_struct(decoder, shape, (uint8_t *)list.at + i * shape->size_bytes);
	return list;
}

/* NOLINTNEXTLINE(misc-no-recursion): see the top of the file */
static union value read_field(struct decoder *decoder, const struct kafka_field *field)
{
	struct qr_reader *reader = decoder->reader;
	bool is_there = is_present(field, decoder->dialect);
	union value value = {.uuid = {{0}}};

	if (field->type <= KAFKA_INT64) {
		return integer_of(field->type,
				  is_there ? dp_kafka_read(reader, field->type) : field->value);
	}
	if (!is_there)
		return value;
	if (field->type == KAFKA_LIST) {
		value.list = read_list(decoder, field);
	} else if (field->type != KAFKA_UUID) {
		value.span = read_span(reader, read_length(decoder, field));
		/* A topic's name that Kafka forbids stays as it is, and no log has it. */
		if (is_name(field->type) && kafka_needs_alias(value.span) &&
		    (field->type == KAFKA_GROUP || kafka_is_topic_name(value.span)))
			value.span = kafka_aliases_add(decoder->dialect.aliases, value.span);
	} else if (qr_read_bytes(reader, sizeof(value.uuid)) != NULL) {
		memcpy(&value.uuid, reader->at - sizeof(value.uuid), sizeof(value.uuid));
	}
	return value;
}

/* NOLINTNEXTLINE(misc-no-recursion): see the top of the file */
static void read_struct(struct decoder *decoder, const struct kafka_shape *shape, uint8_t *to)
{
	for (size_t f = 0; f < shape->field_count; f++) {
		const struct kafka_field *field = &shape->fields[f];
		union value value = read_field(decoder, field);

		if (field->offset != 0)
			memcpy(to + field->offset, &value, member_bytes(field->type));
	}
	if (decoder->dialect.is_flexible && !shape->is_bare)
		kafka_skip_tags(decoder->reader);
}

void *kafka_decode(struct qr_reader *reader, const struct kafka_shape *shape,
		   struct kafka_dialect dialect, struct kafka_pool *pool)
{
	struct decoder decoder = {reader, dialect, pool,
				  dialect.is_unlimited ? UINT32_MAX : KAFKA_ELEMENTS_MAX};
	void *message = kafka_pool_take(pool, 1, shape->size_bytes);

	read_struct(&decoder, shape, message);
	return reader->failed ? NULL : message;
}

/* ---- encoding ---- */

static void write_length(struct kafka_buffer *buffer, const struct kafka_field *field,
			 struct kafka_dialect dialect, bool is_null, size_t count)
{
	int64_t length = is_null && dialect.version >= field->value ? NULL_LENGTH : (int64_t)count;

	if (field->value == KAFKA_NULLABLE_STRUCT) {
		kafka_buffer_add_int(buffer, count != 0 ? 1 : NULL_LENGTH, 1);
	} else if (dialect.is_flexible) {
		kafka_buffer_add_varint(buffer, (uint64_t)(length + 1));
	} else {
		kafka_buffer_add_int(buffer, length, length_bytes(field->type));
	}
}

/* NOLINTNEXTLINE(misc-no-recursion): see the top of the file */
static bool write_field(struct kafka_buffer *buffer, const struct kafka_field *field,
			struct kafka_dialect dialect, const union value *value)
{
	if (field->type <= KAFKA_INT64) {
		kafka_buffer_add_int(
			buffer, field->offset != 0 ? number_of(field->type, value) : field->value,
			field->type);
	} else if (field->type == KAFKA_UUID) {
		kafka_buffer_add(buffer, &value->uuid, sizeof(value->uuid));
	} else if (field->type == KAFKA_LIST) {
		write_length(buffer, field, dialect, value->list.is_null, value->list.count);
		for (uint32_t i = 0; i < value->list.count; i++) {
			const struct kafka_shape *shape = field->element();

			if (!kafka_encode(buffer, shape, dialect,
					  (const uint8_t *)value->list.at + i * shape->size_bytes))
				return false;
		}
	} else {
		struct qr_span span = is_name(field->type)
					      ? kafka_aliases_find(dialect.aliases, value->span)
					      : value->span;

		if (span.data == NULL)
			span = value->span;
		write_length(buffer, field, dialect, span.data == NULL, span.size_bytes);
		if (dialect.splices != NULL && span.size_bytes >= SPLICE_MIN_BYTES) {
			const struct kafka_splice splice = {buffer->size_bytes, span};

			kafka_buffer_add(dialect.splices, &splice, sizeof(splice));
		} else {
			kafka_buffer_add(buffer, span.data, span.size_bytes);
		}
	}
	return dialect.is_unlimited || buffer->size_bytes <= KAFKA_RESPONSE_MAX_BYTES;
}

/* NOLINTNEXTLINE(misc-no-recursion): see the top of the file */
bool kafka_encode(struct kafka_buffer *buffer, const struct kafka_shape *shape,
		  struct kafka_dialect dialect, const void *message)
{
	for (size_t f = 0; f < shape->field_count; f++) {
		const struct kafka_field *field = &shape->fields[f];
		union value value = {.uuid = {{0}}};

		if (field->offset != 0) {
			memcpy(&value, (const uint8_t *)message + field->offset,
			       member_bytes(field->type));
		}
		if (is_present(field, dialect) && !write_field(buffer, field, dialect, &value))
			return false;
	}
	if (dialect.is_flexible && !shape->is_bare)
		kafka_buffer_add_varint(buffer, 0);
	return true;
}

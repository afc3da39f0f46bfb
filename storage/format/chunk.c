/*
 * Chunks: what the payload of a data entry is made of. A chunk's header is written once, by the
 * leader that lays it out; its body is the producer's own bytes, guarded by the producer's own
 * checksum, which travels on to readers.
 *
 * The payload's checksum has been verified before anything is decoded here; a chunk that does not
 * fit its payload is still refused, never trusted.
 */
#include "consensus/base/assert.h"
#include "storage/format/entry.h"
#include "storage/format/put.h"

#define SESSION_AT 0
#define SEQUENCE_AT 8
#define COUNT_AT 16
#define BODY_BYTES_AT 20
#define CRC_AT 24
#define KIND_AT 28
#define CODEC_AT 29
#define EFFECT_AT 30
#define REFUSAL_AT 31
#define EPOCH_AT 32
#define RESERVED_AT 36
#define TIME_AT 40

#define PART_KIND 3 /* WIRE_CHUNK_PART */
#define CHUNK_PADDING_MAX (STORE_CHUNK_ALIGN_BYTES - 1)

_Static_assert(STORE_CHUNK_HEADER_BYTES % STORE_CHUNK_ALIGN_BYTES == 0, "bodies lie aligned");
_Static_assert(TIME_AT + 8 == STORE_CHUNK_HEADER_BYTES, "nothing between the fields");

void store_chunk_encode(uint8_t bytes[STORE_CHUNK_HEADER_BYTES], const struct store_chunk *chunk)
{
	QR_ASSERT(chunk->count > 0);
	store_put_u64(bytes + SESSION_AT, chunk->session);
	store_put_u64(bytes + SEQUENCE_AT, chunk->sequence);
	store_put_u32(bytes + COUNT_AT, chunk->count);
	store_put_u32(bytes + BODY_BYTES_AT, chunk->body_bytes);
	store_put_u32(bytes + CRC_AT, chunk->crc);
	bytes[KIND_AT] = chunk->kind;
	bytes[CODEC_AT] = chunk->codec;
	bytes[EFFECT_AT] = chunk->effect;
	bytes[REFUSAL_AT] = chunk->refusal;
	store_put_u32(bytes + EPOCH_AT, chunk->epoch);
	store_put_u32(bytes + RESERVED_AT, 0);
	store_put_u64(bytes + TIME_AT, chunk->time_ns);
}

/** The zeros that bring a body to a multiple of 8 bytes. */
static bool read_padding(struct qr_reader *payload, uint32_t body_bytes)
{
	uint32_t padding = (0u - body_bytes) & CHUNK_PADDING_MAX;
	const uint8_t *at = qr_read_bytes(payload, padding);
	uint8_t any = 0;

	for (uint32_t i = 0; at != NULL && i < padding; i++)
		any |= at[i];
	return at != NULL && any == 0;
}

static bool has_valid_effect(const struct store_chunk *chunk)
{
	if (chunk->kind == STORE_CHUNK_RELAYED)
		return chunk->effect == STORE_EFFECT_JOIN && chunk->refusal == QR_OK;
	return chunk->kind == PART_KIND && chunk->effect != STORE_EFFECT_PLAIN &&
	       chunk->effect <= STORE_EFFECT_ABORT && chunk->refusal < QR_ERROR_COUNT;
}

/** Returns the reserved field. */
static inline uint32_t decode_header(const uint8_t *header, struct store_chunk *ret_chunk)
{
	struct qr_reader fields = qr_reader_over(header, STORE_CHUNK_HEADER_BYTES);
	uint32_t reserved;

	ret_chunk->session = qr_read_u64(&fields);
	ret_chunk->sequence = qr_read_u64(&fields);
	ret_chunk->count = qr_read_u32(&fields);
	ret_chunk->body_bytes = qr_read_u32(&fields);
	ret_chunk->crc = qr_read_u32(&fields);
	ret_chunk->kind = qr_read_u8(&fields);
	ret_chunk->codec = qr_read_u8(&fields);
	ret_chunk->effect = qr_read_u8(&fields);
	ret_chunk->refusal = qr_read_u8(&fields);
	ret_chunk->epoch = qr_read_u32(&fields);
	reserved = qr_read_u32(&fields);
	ret_chunk->time_ns = qr_read_u64(&fields);
	return reserved;
}

enum qr_error store_chunk_next(struct qr_reader *payload, struct store_chunk *ret_chunk,
			       struct qr_span *ret_body)
{
	struct store_chunk chunk;
	const uint8_t *header;
	struct qr_span body;
	uint32_t reserved;

	if (!payload->failed && qr_reader_left(payload) == 0)
		return QR_AGAIN;
	header = qr_read_bytes(payload, STORE_CHUNK_HEADER_BYTES);
	if (header == NULL)
		return QR_MALFORMED;
	reserved = decode_header(header, &chunk);
	body = (struct qr_span){qr_read_bytes(payload, chunk.body_bytes), chunk.body_bytes};
	if (!read_padding(payload, chunk.body_bytes) || payload->failed)
		return QR_MALFORMED;
	if (chunk.count == 0 || reserved != 0 || chunk.sequence > UINT64_MAX - chunk.count)
		return QR_MALFORMED;
	if ((chunk.effect | chunk.refusal) != 0 && !has_valid_effect(&chunk))
		return QR_MALFORMED;
	(void)decode_header(header,
			    ret_chunk); /* A wide copy of fresh, narrow fields would stall. */
	*ret_body = body;
	return QR_OK;
}

/*
 * The codec of frames.
 *
 * Unpacking recomputes the entries' checksums, so those prove nothing. A frame therefore holds a
 * hash of the original entries, and yields no entry unless all of them match that hash.
 *
 * Unpacking needs no second buffer: the frame moves to the end of the memory, and the entries grow
 * from the start. If they ever overtook the unread input, the hash would not match.
 */
#include "storage/format/frame.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "consensus/base/assert.h"
#include "consensus/base/crc.h"
#include "storage/format/put.h"

#define MAGIC 0x314b5251u /* "QRK1" */
#define HEADER_CRC_AT 4
#define VARINT_MORE 0x80u
#define VARINT_BITS 7u

enum { FORMAT, KIND, TERM, PAYLOAD_BYTES, RECORD_COUNT, COMMIT_LAG, TIME };
enum { SESSION, SEQUENCE, COUNT, BODY_BYTES, TYPE, EPOCH, CHUNK_TIME };

/* Replaces the kind of a data entry whose payload is stored as chunks. */
#define KIND_CHUNKS 0u

struct store_span store_span_of(uint32_t stride_blocks, qr_block block)
{
	qr_block first = block - block % stride_blocks % STORE_SPAN_BLOCKS;
	qr_block rest = stride_blocks - first % stride_blocks;

	return (struct store_span){first,
				   first + (rest < STORE_SPAN_BLOCKS ? rest : STORE_SPAN_BLOCKS)};
}

static uint32_t body_crc(const struct store_frame *frame, const uint8_t *memory)
{
	return qr_crc32c(0, memory + STORE_FRAME_HEADER_BYTES,
			 (size_t)qr_blocks_for(frame->size_bytes) * QR_BLOCK_BYTES -
				 STORE_FRAME_HEADER_BYTES);
}

/* ---- packing ---- */

/** Write a mask of the fields that have changed, and their differences as zigzag varints. */
static void put_fields(struct qr_writer *writer, uint64_t *previous, const uint64_t *fields)
{
	unsigned mask = 0;

	for (unsigned f = 0; f < STORE_FRAME_FIELDS; f++)
		mask |= fields[f] != previous[f] ? 1u << f : 0;
	qr_write_u8(writer, (uint8_t)mask);
	for (unsigned f = 0; f < STORE_FRAME_FIELDS; f++) {
		uint64_t delta = fields[f] - previous[f];

		for (uint64_t z = delta << 1 ^ (0 - (delta >> 63)); z != 0; z >>= VARINT_BITS)
			qr_write_u8(writer, (uint8_t)(z >= VARINT_MORE ? z | VARINT_MORE : z));
		previous[f] = fields[f];
	}
}

static bool has_chunks(const struct store_entry *entry, struct qr_reader payload)
{
	enum qr_error error = entry->kind == QR_ENTRY_DATA ? QR_OK : QR_MALFORMED;
	struct store_chunk chunk;
	struct qr_span body;

	while (error == QR_OK)
		error = store_chunk_next(&payload, &chunk, &body);
	return error == QR_AGAIN;
}

static void put_chunks(struct store_frame_builder *builder, struct qr_reader payload)
{
	struct store_chunk chunk;
	struct qr_span body;

	while (store_chunk_next(&payload, &chunk, &body) == QR_OK) {
		const uint64_t fields[STORE_FRAME_FIELDS] = {
			[SESSION] = chunk.session,
			[SEQUENCE] = chunk.sequence,
			[COUNT] = chunk.count,
			[BODY_BYTES] = chunk.body_bytes,
			[TYPE] = chunk.kind | (uint32_t)chunk.codec << 8 |
				 (uint32_t)chunk.effect << 16 | (uint32_t)chunk.refusal << 24,
			[EPOCH] = chunk.epoch,
			[CHUNK_TIME] = chunk.time_ns,
		};

		put_fields(&builder->writer, builder->previous.chunk, fields);
		qr_write_u32(&builder->writer, chunk.crc);
		qr_write_bytes(&builder->writer, body.data, body.size_bytes);
	}
}

void store_frame_begin(struct store_frame_builder *builder, uint8_t *memory, uint32_t blocks)
{
	*builder = (struct store_frame_builder){
		.writer = qr_writer_over(memory, (size_t)blocks * QR_BLOCK_BYTES)};
	qr_write_zeros(&builder->writer, STORE_FRAME_HEADER_BYTES);
}

void store_frame_add(struct store_frame_builder *builder, const struct store_entry *entry,
		     const uint8_t *bytes)
{
	const struct qr_reader payload =
		qr_reader_over(bytes + STORE_ENTRY_HEADER_BYTES, entry->payload_bytes);
	const uint64_t fields[STORE_FRAME_FIELDS] = {
		[FORMAT] = entry->format,
		[KIND] = has_chunks(entry, payload) ? KIND_CHUNKS : entry->kind,
		[TERM] = entry->term,
		[PAYLOAD_BYTES] = entry->payload_bytes,
		[RECORD_COUNT] = entry->record_count,
		[COMMIT_LAG] = entry->index - entry->commit,
		[TIME] = entry->time_ns,
	};
	struct store_frame *frame = &builder->frame;

	if (frame->blocks == 0) {
		*frame = (struct store_frame){.cluster = entry->cluster,
					      .group = entry->group,
					      .block = entry->block,
					      .index = entry->index,
					      .first_offset = entry->first_offset,
					      .chain = entry->chain};
	}
	QR_ASSERT(entry->block == frame->block + frame->blocks);
	frame->blocks += entry->blocks;
	frame->hash = XXH3_64bits_withSeed(bytes, store_entry_bytes(entry), frame->hash);
	put_fields(&builder->writer, builder->previous.entry, fields);
	if (fields[KIND] == KIND_CHUNKS) {
		put_chunks(builder, payload);
	} else {
		qr_write_bytes(&builder->writer, payload.at, entry->payload_bytes);
	}
}

uint32_t store_frame_seal(struct store_frame_builder *builder)
{
	struct store_frame *frame = &builder->frame;
	uint8_t *memory = builder->writer.start;
	struct qr_writer header = qr_writer_over(memory, STORE_FRAME_HEADER_BYTES);
	uint32_t blocks = qr_blocks_for(qr_writer_size(&builder->writer));

	if (builder->writer.failed || blocks >= frame->blocks)
		return 0;
	frame->size_bytes = (uint32_t)qr_writer_size(&builder->writer);
	qr_write_zeros(&builder->writer, blocks * QR_BLOCK_BYTES - frame->size_bytes);
	frame->body_crc = body_crc(frame, memory);
	qr_write_u32(&header, MAGIC);
	qr_write_u32(&header, 0);
	qr_write_u64(&header, frame->cluster);
	qr_write_u32(&header, frame->group);
	qr_write_u32(&header, frame->blocks);
	qr_write_u64(&header, frame->block);
	qr_write_u64(&header, frame->index);
	qr_write_u64(&header, frame->first_offset);
	qr_write_u64(&header, frame->chain);
	qr_write_u64(&header, frame->hash);
	qr_write_u32(&header, frame->size_bytes);
	qr_write_u32(&header, frame->body_crc);
	store_put_u32(memory + HEADER_CRC_AT, qr_crc32c(0, memory, STORE_FRAME_HEADER_BYTES));
	return blocks;
}

/* ---- unpacking ---- */

enum qr_error store_frame_decode(const uint8_t bytes[STORE_FRAME_HEADER_BYTES],
				 struct store_frame *ret_frame)
{
	struct qr_reader header = qr_reader_over(bytes, STORE_FRAME_HEADER_BYTES);
	struct store_frame frame = {0};

	if (qr_read_u32(&header) != MAGIC)
		return QR_NOT_FOUND;
	if (qr_read_u32(&header) !=
	    qr_crc32c_around(bytes, STORE_FRAME_HEADER_BYTES, HEADER_CRC_AT))
		return QR_CHECKSUM;
	frame.cluster = qr_read_u64(&header);
	frame.group = qr_read_u32(&header);
	frame.blocks = qr_read_u32(&header);
	frame.block = qr_read_u64(&header);
	frame.index = qr_read_u64(&header);
	frame.first_offset = qr_read_u64(&header);
	frame.chain = qr_read_u64(&header);
	frame.hash = qr_read_u64(&header);
	frame.size_bytes = qr_read_u32(&header);
	frame.body_crc = qr_read_u32(&header);
	if (qr_read_u64(&header) != 0 || frame.blocks > STORE_SPAN_BLOCKS ||
	    frame.size_bytes < STORE_FRAME_HEADER_BYTES ||
	    qr_blocks_for(frame.size_bytes) >= frame.blocks)
		return QR_MALFORMED;
	*ret_frame = frame;
	return QR_OK;
}

static void get_fields(struct qr_reader *reader, uint64_t *fields)
{
	unsigned mask = qr_read_u8(reader);

	for (unsigned f = 0; f < STORE_FRAME_FIELDS; f++) {
		bool has_more = (mask >> f & 1) != 0;
		uint64_t z = 0;

		for (unsigned shift = 0; has_more && shift < 64; shift += VARINT_BITS) {
			uint64_t byte = qr_read_u8(reader);

			z |= byte % VARINT_MORE << shift;
			has_more = byte >= VARINT_MORE;
		}
		fields[f] += z >> 1 ^ (0 - (z & 1));
	}
}

static bool move_bytes(struct qr_reader *reader, struct qr_writer *writer, size_t size_bytes)
{
	const uint8_t *from = qr_read_bytes(reader, size_bytes);
	uint8_t *to = qr_write_room(writer, size_bytes);

	if (from == NULL || to == NULL)
		return false;
	memmove(to, from, size_bytes);
	return true;
}

static bool get_chunks(struct qr_reader *reader, struct qr_writer *payload, uint64_t *fields)
{
	while (!payload->failed && qr_writer_left(payload) != 0) {
		uint8_t *header = qr_write_room(payload, STORE_CHUNK_HEADER_BYTES);
		struct store_chunk chunk;

		get_fields(reader, fields);
		chunk = (struct store_chunk){.session = fields[SESSION],
					     .sequence = fields[SEQUENCE],
					     .count = (uint32_t)fields[COUNT],
					     .body_bytes = (uint32_t)fields[BODY_BYTES],
					     .crc = qr_read_u32(reader),
					     .kind = (uint8_t)fields[TYPE],
					     .codec = (uint8_t)(fields[TYPE] >> 8),
					     .effect = (uint8_t)(fields[TYPE] >> 16),
					     .refusal = (uint8_t)(fields[TYPE] >> 24),
					     .epoch = (uint32_t)fields[EPOCH],
					     .time_ns = fields[CHUNK_TIME]};
		if (header == NULL || chunk.count == 0 ||
		    !move_bytes(reader, payload, chunk.body_bytes))
			return false;
		store_chunk_encode(header, &chunk);
		qr_write_zeros(payload, (0u - chunk.body_bytes) % STORE_CHUNK_ALIGN_BYTES);
	}
	return !payload->failed;
}

/** Restore the entry whose position is in `entry`. Returns its bytes, or NULL on bad input. */
static const uint8_t *get_entry(struct qr_reader *reader, struct qr_writer *writer,
				struct store_frame_fields *previous, struct store_entry *entry)
{
	const uint64_t *fields = previous->entry;
	struct qr_writer payload;
	uint8_t *bytes;

	get_fields(reader, previous->entry);
	entry->format = (uint16_t)fields[FORMAT];
	entry->kind = fields[KIND] == KIND_CHUNKS ? QR_ENTRY_DATA : (uint8_t)fields[KIND];
	entry->term = fields[TERM];
	entry->payload_bytes = (uint32_t)fields[PAYLOAD_BYTES];
	entry->record_count = (uint32_t)fields[RECORD_COUNT];
	entry->commit = entry->index - fields[COMMIT_LAG];
	entry->time_ns = fields[TIME];
	entry->blocks = qr_blocks_for((uint64_t)STORE_ENTRY_HEADER_BYTES + entry->payload_bytes);
	bytes = qr_write_room(writer, (size_t)entry->blocks * QR_BLOCK_BYTES);
	if (bytes == NULL || entry->term == 0 || entry->commit >= entry->index)
		return NULL;
	payload = qr_writer_over(bytes + STORE_ENTRY_HEADER_BYTES, entry->payload_bytes);
	if (fields[KIND] == KIND_CHUNKS ? !get_chunks(reader, &payload, previous->chunk)
					: !move_bytes(reader, &payload, entry->payload_bytes))
		return NULL;
	memset(payload.end, 0, (size_t)(writer->at - payload.end));
	entry->payload_crc = qr_crc32c(0, payload.start, entry->payload_bytes);
	entry->payload_hash = store_entry_hash(entry, payload.start);
	store_entry_encode(bytes, entry);
	return bytes;
}

static bool get_entries(const struct store_frame *frame, uint8_t *memory)
{
	size_t body_bytes = frame->size_bytes - STORE_FRAME_HEADER_BYTES;
	struct qr_writer writer = qr_writer_over(memory, (size_t)frame->blocks * QR_BLOCK_BYTES);
	struct qr_reader reader = qr_reader_over(writer.end - body_bytes, body_bytes);
	struct store_entry entry = {.cluster = frame->cluster,
				    .group = frame->group,
				    .block = frame->block,
				    .index = frame->index,
				    .first_offset = frame->first_offset,
				    .chain = frame->chain};
	struct store_frame_fields previous = {0};
	uint64_t hash = 0;

	memmove(writer.end - body_bytes, memory + STORE_FRAME_HEADER_BYTES, body_bytes);
	while (qr_writer_left(&writer) != 0) {
		const uint8_t *bytes = get_entry(&reader, &writer, &previous, &entry);

		if (bytes == NULL)
			return false;
		hash = XXH3_64bits_withSeed(bytes, store_entry_bytes(&entry), hash);
		entry.index++;
		entry.block += entry.blocks;
		entry.first_offset += entry.record_count;
		entry.chain = store_entry_digest(bytes);
	}
	return hash == frame->hash;
}

enum qr_error store_frame_unpack(const struct store_frame *frame, uint8_t *memory)
{
	if (body_crc(frame, memory) == frame->body_crc && get_entries(frame, memory))
		return QR_OK;
	memset(memory, 0, (size_t)frame->blocks * QR_BLOCK_BYTES);
	return QR_CHECKSUM;
}

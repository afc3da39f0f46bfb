/*
 * The leader spills a chunk that is too large for an entry (storage/format/spill.h). It writes one
 * spill entry each time that intake.c retries the chunk, so the core's other groups keep running.
 *
 * A spill's entries must be consecutive, so the group meanwhile opens no other entry. That hold
 * lapses unless a retry renews it, and a spill that finds another entry after its own starts again.
 *
 * Only the final chunk takes offsets and sequences. So a crash, an election or a refusal leaves
 * spill entries to which nothing refers, and retention deletes them like any others.
 */
#include "consensus/base/crc.h"
#include "dataplane/node/clients/clients.h"
#include "dataplane/node/group/life.h"
#include "dataplane/node/group/timestamps.h"
#include "dataplane/node/leader/leader.h"

#define ENTRY_BYTES ((256u << 10) - STORE_ENTRY_HEADER_BYTES)
#define CHECK_BYTES (2u << 20)

static bool is_opaque(const struct wire_chunk *chunk)
{
	return chunk->kind == WIRE_CHUNK_OPAQUE || chunk->kind == WIRE_CHUNK_RELAYED;
}

/** The bytes of the part that stay in its chunk. */
static uint32_t head_bytes(const struct dp_part *part)
{
	return part->chunk.total_bytes - part->spill.reference.size_bytes;
}

enum qr_error dp_spill_plan(const struct dp_core *core, struct dp_part *part)
{
	const struct wire_chunk *chunk = &part->chunk;
	const struct qr_span body = {part->body, chunk->total_bytes};
	struct qr_reader reader = qr_reader_over(body.data, body.size_bytes);
	struct store_spill *reference = &part->spill.reference;
	struct wire_record record = {0};
	struct qr_span spilled;

	if (chunk->kind == WIRE_CHUNK_PART || chunk->kind == WIRE_CHUNK_RELAYED)
		(void)qr_read_bytes(&reader, qr_read_u32(&reader));
	if (chunk->kind == WIRE_CHUNK_BASE) {
		if (wire_piece_is_packed(body))
			return QR_TOO_LARGE;
		(void)qr_read_bytes(&reader, WIRE_PIECE_HEADER_BYTES + WIRE_SURVIVOR_HEADER_BYTES);
	}
	spilled.size_bytes = is_opaque(chunk) ? qr_reader_left(&reader) : qr_read_u32(&reader);
	spilled.data = qr_read_bytes(&reader, spilled.size_bytes);
	/* A plain record gains a byte of flags in a transaction or a base. */
	if (reader.failed || qr_reader_left(&reader) != 0 ||
	    spilled.size_bytes <= STORE_SPILL_BYTES ||
	    spilled.size_bytes > core->config.spill_max_bytes + 1 ||
	    body.size_bytes - spilled.size_bytes > DP_SPILL_HEAD_MAX_BYTES)
		return QR_TOO_LARGE;
	record.value = spilled;
	if (!is_opaque(chunk) && chunk->kind != WIRE_CHUNK_RECORDS &&
	    wire_get_record(spilled, &record) != QR_OK)
		return QR_MALFORMED;
	*reference = (struct store_spill){
		.size_bytes = (uint32_t)spilled.size_bytes,
		.entry_bytes = (uint32_t)qr_earlier(core->config.entry_max_bytes, ENTRY_BYTES),
		.attribute_bytes = (uint32_t)(spilled.size_bytes - record.value.size_bytes),
		.end_ms = STORE_SPILL_UNTIMED,
	};
	if (is_opaque(chunk)) {
		reference->end_ms =
			dp_timestamps_of_batch(spilled, chunk->count, STORE_SPILL_UNTIMED);
	} else if (record.has_timestamp && record.timestamp_ns >= 0) {
		reference->end_ms = wire_end_ms((uint64_t)record.timestamp_ns);
	}
	return QR_OK;
}

/** Extend the checksum by one step. Errors: QR_BUSY  steps remain; QR_CHECKSUM. */
static enum qr_error verify(struct dp_part *part)
{
	struct dp_spill_progress *spill = &part->spill;
	uint32_t size_bytes =
		(uint32_t)qr_earlier(part->chunk.total_bytes - spill->checked_bytes, CHECK_BYTES);

	spill->crc = qr_crc32c(spill->crc, part->body + spill->checked_bytes, size_bytes);
	spill->checked_bytes += size_bytes;
	if (spill->checked_bytes != part->chunk.total_bytes)
		return QR_BUSY;
	return spill->crc == part->chunk.crc ? QR_OK : QR_CHECKSUM;
}

enum qr_error dp_spill_append(struct dp_core *core, struct dp_group *group, struct dp_part *part)
{
	uint8_t body[DP_SPILL_HEAD_MAX_BYTES + STORE_SPILL_BYTES];
	struct qr_writer writer = qr_writer_over(body, sizeof(body));
	struct wire_chunk chunk = part->chunk;
	enum qr_error error = verify(part);

	if (error != QR_OK)
		return error;
	if (is_opaque(&chunk)) {
		qr_write_bytes(&writer, part->body, head_bytes(part));
	} else {
		qr_write_bytes(&writer, part->body, head_bytes(part) - WIRE_RECORD_PREFIX_BYTES);
		qr_write_u32(&writer, STORE_SPILL_BYTES);
	}
	store_spill_put(&writer, &part->spill.reference);
	QR_ASSERT(!writer.failed);
	chunk.total_bytes = (uint32_t)qr_writer_size(&writer);
	group->leader.spilling = part;
	error = dp_chunks_append(core, group, &chunk, body, &part->from);
	group->leader.spilling = NULL;
	return error;
}

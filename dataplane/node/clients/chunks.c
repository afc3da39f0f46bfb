/*
 * The leader checks a chunk that intake.c has admitted, and copies it into the open entry. A
 * client's bytes are never trusted: every length is checked against what has arrived.
 *
 * The session table records the chunk at once, before the commit. If the leader drops the open
 * entry, it undoes that change; no client has had an answer by then.
 */
#include "consensus/base/crc.h"
#include "consensus/wire/record.h"
#include "dataplane/node/clients/clients.h"
#include "dataplane/node/group/life.h"
#include "dataplane/node/leader/leader.h"

/** Check that the body holds exactly `count` records within the size limit, unless it is opaque. */
static enum qr_error check_records(const struct dp_core *core, const struct wire_chunk *chunk,
				   const uint8_t *body)
{
	struct qr_reader reader = qr_reader_over(body, chunk->total_bytes);

	if (chunk->kind == WIRE_CHUNK_OPAQUE)
		return QR_OK;
	for (uint32_t r = 0; r < chunk->count; r++) {
		uint32_t size_bytes = qr_read_u32(&reader);

		if (size_bytes > core->config.record_max_bytes)
			return QR_TOO_LARGE;
		if (qr_read_bytes(&reader, size_bytes) == NULL)
			return QR_MALFORMED;
	}
	return qr_reader_left(&reader) == 0 ? QR_OK : QR_MALFORMED;
}

/** Check the attributes of records that check_records has accepted. */
static enum qr_error check_attributes(const struct wire_chunk *chunk, const uint8_t *body)
{
	struct qr_reader reader = qr_reader_over(body, chunk->total_bytes);
	struct wire_record record;
	enum qr_error error;

	while ((error = wire_record_next(&reader, true, &record)) == QR_OK)
		continue;
	return error == QR_AGAIN ? QR_OK : error;
}

enum qr_error dp_chunks_check(const struct dp_core *core, const struct wire_chunk *chunk,
			      const uint8_t *body)
{
	enum qr_error error;

	QR_ASSERT(chunk->count != 0);
	if (qr_crc32c(0, body, chunk->total_bytes) != chunk->crc)
		return QR_CHECKSUM;
	error = check_records(core, chunk, body);
	if (error == QR_OK && chunk->kind == WIRE_CHUNK_ATTRIBUTED)
		error = check_attributes(chunk, body);
	return error;
}

/** Open a new entry, unless the open one has room for the chunk's bytes and its record count. */
static enum qr_error ensure_entry_room(struct dp_core *core, struct dp_group *group,
				       const struct wire_chunk *chunk, bool is_urgent)
{
	uint32_t need_bytes = store_chunk_bytes(chunk->total_bytes);

	if (store_entry_is_open(group->log)) {
		uint64_t used_bytes = (uint64_t)store_entry_used(group->log) + need_bytes;
		qr_block blocks = qr_blocks_for(STORE_ENTRY_HEADER_BYTES + used_bytes);
		bool fits = need_bytes <= store_entry_room(group->log) &&
			    used_bytes <= core->config.entry_max_bytes &&
			    chunk->count <= UINT32_MAX - group->leader.open_records &&
			    dp_window_has_room(core, group, store_log_tail(group->log) + blocks);

		if (fits)
			return QR_OK;
		dp_append_flush(core, group);
	}
	return dp_append_open(core, group, QR_ENTRY_DATA, need_bytes, is_urgent);
}

/** The offset of the next record that the leader appends. */
static qr_offset next_offset(const struct dp_group *group)
{
	return store_log_end(group->log) + group->leader.open_records;
}

static void copy_chunk(struct dp_group *group, const struct wire_chunk *chunk, const uint8_t *body)
{
	uint32_t padded_bytes = store_chunk_bytes(chunk->total_bytes);
	uint8_t *to = store_entry_take(group->log, padded_bytes);
	struct store_chunk stored = {
		.session = chunk->session,
		.sequence = chunk->sequence,
		.count = chunk->count,
		.body_bytes = chunk->total_bytes,
		.crc = chunk->crc,
		.kind = (uint8_t)chunk->kind,
		.time_ns = chunk->time_ns,
	};
	qr_offset offset = next_offset(group);
	uint32_t used_bytes = STORE_CHUNK_HEADER_BYTES + chunk->total_bytes;
	bool is_valid;

	store_chunk_encode(to, &stored);
	memcpy(to + STORE_CHUNK_HEADER_BYTES, body, chunk->total_bytes);
	memset(to + used_bytes, 0, padded_bytes - used_bytes);
	if (chunk->kind == WIRE_CHUNK_ATTRIBUTED)
		store_entry_raise_format(group->log, STORE_FORMAT_ATTRIBUTED);
	is_valid =
		dp_sessions_apply_chunk(group->sessions, dp_append_place(group), &stored, offset);
	QR_ASSERT(is_valid);
	group->leader.open_records += chunk->count;
}

static enum qr_error add_chunk(struct dp_core *core, struct dp_group *group,
			       const struct wire_chunk *chunk, const uint8_t *body, bool is_urgent)
{
	enum qr_error error = QR_OK;

	if (chunk->is_conditional) {
		error = dp_partition_check_offset(group->partition, chunk->expected_offset,
						  next_offset(group));
	}
	if (error == QR_OK)
		error = ensure_entry_room(core, group, chunk, is_urgent);
	if (error == QR_OK)
		copy_chunk(group, chunk, body);
	return error;
}

/** A checked chunk's first record. Empty unless the records are plain, as daemons write them. */
static struct qr_span first_record(const struct wire_chunk *chunk, const uint8_t *body)
{
	struct qr_reader reader = qr_reader_over(body, chunk->total_bytes);
	uint32_t size_bytes = chunk->kind == WIRE_CHUNK_RECORDS ? qr_read_u32(&reader) : 0;

	return (struct qr_span){qr_read_bytes(&reader, size_bytes), size_bytes};
}

/** As add_chunk, and act on the prefix of the chunk's first record (consensus/wire/control.h). */
static enum qr_error add_control_chunk(struct dp_core *core, struct dp_group *group,
				       const struct wire_chunk *chunk, const uint8_t *body)
{
	struct qr_span record = first_record(chunk, body);
	bool is_urgent = wire_control_is_urgent(record);
	enum qr_error error = dp_append_refusal(core, group, is_urgent);
	struct wire_piece piece;

	if (error == QR_OK)
		error = add_chunk(core, group, chunk, body, is_urgent);
	if (error != QR_OK)
		return error;
	if (is_urgent) /* no ordinary chunk may share an entry that uses the disk's reserve */
		dp_append_flush(core, group);
	/* The base checkpoint is committed. Keep the last record it covers: daemons reread it. */
	if (wire_piece_parse(record.data, record.size_bytes, &piece) && piece.is_last &&
	    piece.base.next > 0 && piece.at.next <= store_log_end(group->log))
		group->leader.needed_offset = piece.base.next - 1;
	return QR_OK;
}

enum qr_error dp_chunks_append(struct dp_core *core, struct dp_group *group,
			       const struct wire_chunk *chunk, const uint8_t *body)
{
	enum qr_error error = dp_group_is_control(group)
				      ? add_control_chunk(core, group, chunk, body)
				      : add_chunk(core, group, chunk, body, false);

	if (error == QR_OK)
		dp_group_touch(group);
	return error;
}

/*
 * The leader checks a chunk that intake.c has admitted, and copies it into the open entry. A
 * client's bytes are never trusted: every length is checked against what has arrived.
 *
 * The session table records the chunk at once, before the commit. If the leader drops the open
 * entry, it undoes that change; no client has had an answer by then.
 */
#include "consensus/base/crc.h"
#include "consensus/wire/idempotency.h"
#include "dataplane/node/clients/clients.h"
#include "dataplane/node/edge/quota.h"
#include "dataplane/node/group/life.h"
#include "dataplane/node/leader/leader.h"

#define LINGER_MAX_NS 1000000u

/** Check that the body holds exactly `count` records within the size limit, unless it is opaque. */
static enum qr_error check_records(const struct dp_core *core, const struct dp_group *group,
				   const struct wire_chunk *chunk, const uint8_t *body)
{
	struct qr_reader reader = qr_reader_over(body, chunk->total_bytes);
	uint64_t log_max_bytes = group->config.settings.record_max_bytes;
	bool is_part = chunk->kind == WIRE_CHUNK_PART;
	/* A plain record gains a byte of flags among records with attributes. */
	uint64_t max_bytes = log_max_bytes != 0
				     ? log_max_bytes + (chunk->kind != WIRE_CHUNK_RECORDS)
				     : core->config.record_max_bytes + is_part;
	struct wire_part header;

	if (chunk->kind == WIRE_CHUNK_RELAYED &&
	    (chunk->is_conditional || wire_next_part(&reader, &header) != QR_OK))
		return QR_MALFORMED;
	if (chunk->kind == WIRE_CHUNK_RELAYED && header.op == WIRE_PART_FORGET)
		return QR_OK; /* a skip has no batch (relayed.c) */
	if (chunk->kind == WIRE_CHUNK_OPAQUE || chunk->kind == WIRE_CHUNK_RELAYED) {
		const struct qr_span batch = {reader.at, qr_reader_left(&reader)};

		return batch.size_bytes == 0 || wire_is_aborted_body(batch) ? QR_MALFORMED : QR_OK;
	}
	for (uint32_t r = 0; r < chunk->count; r++) {
		uint32_t size_bytes = qr_read_u32(&reader);

		if (size_bytes > max_bytes && (!is_part || r != 0)) /* or else it is the header */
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
	struct wire_part header;
	enum qr_error error;

	if (chunk->kind == WIRE_CHUNK_PART &&
	    (chunk->is_conditional || wire_next_part(&reader, &header) != QR_OK))
		return QR_MALFORMED;
	while ((error = wire_record_next(&reader, true, &record)) == QR_OK)
		continue;
	return error == QR_AGAIN ? QR_OK : error;
}

/* Decompressing would hold up appends, so the cleaner and each read check a packed piece. */
static bool is_valid_piece(const struct wire_chunk *chunk, const uint8_t *body)
{
	struct wire_base_piece piece;

	return chunk->count == 1 && !chunk->is_conditional &&
	       wire_get_base_piece((struct qr_span){body, chunk->total_bytes}, &piece) == QR_OK &&
	       (piece.is_packed ||
		wire_survivors_are_valid(piece.survivors, piece.first, piece.end));
}

enum qr_error dp_chunks_check(const struct dp_core *core, const struct dp_group *group,
			      const struct wire_chunk *chunk, const uint8_t *body)
{
	enum qr_error error;

	QR_ASSERT(chunk->count != 0);
	/* A spill computes the checksum in steps, so that no turn takes long. */
	if (!dp_chunk_must_spill(core, chunk) &&
	    qr_crc32c(0, body, chunk->total_bytes) != chunk->crc)
		return QR_CHECKSUM;
	if (chunk->kind == WIRE_CHUNK_BASE)
		return is_valid_piece(chunk, body) ? QR_OK : QR_MALFORMED;
	error = check_records(core, group, chunk, body);
	if (error == QR_OK && chunk->kind >= WIRE_CHUNK_ATTRIBUTED &&
	    chunk->kind <= WIRE_CHUNK_PART)
		error = check_attributes(chunk, body);
	return error;
}

/** Open a new entry, unless the open one has room for the chunk's bytes and its record count. */
static enum qr_error ensure_entry_room(struct dp_core *core, struct dp_group *group,
				       const struct store_chunk *chunk, bool is_urgent)
{
	uint32_t need_bytes = store_chunk_bytes(chunk->body_bytes);

	if (chunk->codec == STORE_CODEC_SPILLED)
		return dp_append_spill(core, group, need_bytes);
	if (store_entry_is_open(group->log)) {
		uint64_t used_bytes = (uint64_t)store_entry_used(group->log) + need_bytes;
		qr_block blocks = qr_blocks_for(STORE_ENTRY_HEADER_BYTES + used_bytes);
		bool fits = need_bytes <= store_entry_room(group->log) &&
			    used_bytes <= core->config.entry_max_bytes &&
			    chunk->count <= UINT32_MAX - group->leader.open_records &&
			    dp_window_has_room(core, group, store_log_tail(group->log) + blocks);

		if (fits && dp_append_awaits_disk(group))
			dp_cadence_arrived(&core->leaders.cadence, core->now_ns);
		if (fits)
			return QR_OK;
		dp_append_flush(core, group);
	}
	if (chunk->kind == WIRE_CHUNK_BASE)
		return dp_append_open_for_cleaner(core, group, QR_ENTRY_DATA, need_bytes);
	return dp_append_open(core, group, QR_ENTRY_DATA, need_bytes, is_urgent);
}

/** The offset of the next record that the leader appends. */
static qr_offset next_offset(const struct dp_group *group)
{
	return store_log_end(group->log) + group->leader.open_records;
}

static struct store_chunk stored_form(const struct dp_group *group, const struct wire_chunk *chunk)
{
	return (struct store_chunk){
		.session = chunk->session,
		.sequence = chunk->sequence,
		.count = chunk->count,
		.body_bytes = chunk->total_bytes,
		.crc = chunk->crc,
		.kind = (uint8_t)chunk->kind,
		.codec = group->leader.spilling != NULL ? STORE_CODEC_SPILLED : 0,
		.time_ns = chunk->time_ns,
	};
}

static inline void copy_chunk(struct dp_group *group, const struct store_chunk *chunk,
			      const uint8_t *body)
{
	uint32_t padded_bytes = store_chunk_bytes(chunk->body_bytes);
	uint8_t *to = store_entry_take(group->log, padded_bytes);
	uint32_t used_bytes = STORE_CHUNK_HEADER_BYTES + chunk->body_bytes;
	bool is_valid;

	store_chunk_encode(to, chunk);
	memcpy(to + STORE_CHUNK_HEADER_BYTES, body, chunk->body_bytes);
	memset(to + used_bytes, 0, padded_bytes - used_bytes);
	is_valid = chunk->session == 0 ||
		   dp_sessions_apply_chunk(group->sessions, dp_append_place(group), chunk,
					   next_offset(group));
	QR_ASSERT(is_valid);
	group->leader.open_records += store_chunk_offsets(chunk);
}

static enum qr_error add_chunk(struct dp_core *core, struct dp_group *group,
			       const struct wire_chunk *chunk, const uint8_t *body, bool is_urgent)
{
	const struct store_chunk stored = stored_form(group, chunk);
	enum qr_error error = QR_OK;

	if (chunk->is_conditional) {
		error = dp_partition_check_offset(group->partition, chunk->expected_offset,
						  next_offset(group));
	}
	if (error == QR_OK)
		error = ensure_entry_room(core, group, &stored, is_urgent);
	if (error != QR_OK)
		return error;
	copy_chunk(group, &stored, body);
	dp_pieces_note(&group->partition->pieces, &stored, dp_clock_stamp(core));
	group->leader.linger_until_ns = 0;
	return QR_OK;
}

/* ---- transactions ---- */

/** A commit moves its part's cursor first, so that a crash between the two loses neither. */
static enum qr_error advance_cursor(struct dp_core *core, struct dp_group *group,
				    const struct wire_part *header, uint64_t subject)
{
	const struct dp_transaction_key key = {header->id.transactor, header->id.number, subject};
	const struct dp_transaction *part =
		dp_transactions_find(&group->partition->transactions, &key);

	if (header->op != WIRE_PART_COMMIT || part == NULL || !dp_transaction_may_commit(part) ||
	    part->marked != 0 || part->offset.name[0] == '\0')
		return QR_OK;
	if (dp_transaction_is_relayed(part)) {
		return subject == WIRE_RELAYED_SUBJECT
			       ? dp_cursors_replace(core, group, &part->offset)
			       : QR_OK;
	}
	return dp_cursors_advance(core, group, &part->offset);
}

enum qr_error dp_chunks_append_part(struct dp_core *core, struct dp_group *group,
				    const struct wire_part *header, struct store_chunk *chunk,
				    const uint8_t *body)
{
	struct dp_leader *leader = &group->leader;
	struct dp_placed_part placed = {.chunk = chunk, .body = {body, chunk->body_bytes}};
	enum qr_error error = dp_leader_readiness(group);
	bool is_valid;

	if (error == QR_OK)
		error = advance_cursor(core, group, header, chunk->subject);
	if (error != QR_OK)
		return error;
	core->leaders.cadence.transactor = header->id.transactor;
	error = ensure_entry_room(core, group, chunk, chunk->session == 0);
	core->leaders.cadence.transactor = 0;
	if (error != QR_OK)
		return error;
	if (header->op <= WIRE_PART_PREPARE) {
		leader->linger_until_ns = 0;
	} else if (store_entry_used(group->log) == 0) {
		/* A busy transactor's next records follow its mark at once, and share the write. */
		leader->linger_until_ns =
			core->now_ns + qr_earlier(leader->quorum_ns / 2, LINGER_MAX_NS);
	}
	placed.entry = dp_append_place(group);
	placed.offset = next_offset(group);
	dp_transactions_vote(group->partition, header, placed.offset, chunk);
	copy_chunk(group, chunk, body);
	is_valid = dp_transactions_apply(&group->partition->transactions, &placed);
	QR_ASSERT(is_valid);
	/* Long timeouts, and participants beyond the first page, need format 5. */
	if (chunk->effect == STORE_EFFECT_JOIN && (header->timeout_ms > WIRE_OPEN_MAX_MS ||
						   group->partition->transactions.page_count != 0))
		store_entry_raise_format(group->log, STORE_FORMAT_PAGED);
	core->stats.committed_parts += chunk->effect == STORE_EFFECT_COMMIT;
	core->stats.aborted_parts += chunk->effect == STORE_EFFECT_ABORT;
	core->stats.refused_parts += chunk->refusal != QR_OK && header->op != WIRE_PART_FORGET;
	return QR_OK;
}

/** Why this sender's chunk can join no transaction here; QR_OK if it can. */
static enum qr_error part_refusal(struct dp_core *core, const struct dp_group *group,
				  const struct wire_part *header, const struct dp_address *from)
{
	unsigned rights = dp_callers_rights(core, from, group->config.name);
	bool has_offset = header->offset.name[0] != '\0';
	bool is_guest =
		has_offset && header->expected == WIRE_ANY_OFFSET && header->holder.name[0] == '\0';

	if (!is_guest && (rights & SEAL_APPEND) == 0)
		return QR_DENIED;
	if (has_offset && ((rights & SEAL_READ) == 0 ||
			   (dp_callers_rights(core, from, header->offset.name) & SEAL_GROUP) == 0))
		return QR_DENIED;
	if (group->config.settings.durability == WIRE_DURABLE_MEMORY)
		return QR_CONFIG;
	if (dp_core_is_any_deleted(core, header->id.home, header->participants))
		return QR_UNKNOWN_GROUP; /* Only an operator might be able to decide the part. */
	return core->now_ns < group->leader.draining_until_ns ? QR_UNKNOWN_GROUP : QR_OK;
}

static enum qr_error add_part(struct dp_core *core, struct dp_group *group,
			      const struct wire_chunk *chunk, const uint8_t *body,
			      const struct dp_address *from)
{
	struct qr_reader reader = qr_reader_over(body, chunk->total_bytes);
	struct store_chunk stored = stored_form(group, chunk);
	struct wire_part header;
	enum qr_error error = wire_next_part(&reader, &header);

	QR_ASSERT(error == QR_OK); /* dp_chunks_check has accepted the body */
	if (dp_group_is_internal(group))
		return QR_DENIED;
	if (header.timeout_ms > WIRE_OPEN_MAX_MS)
		return QR_MALFORMED;
	if (chunk->kind == WIRE_CHUNK_RELAYED)
		return dp_relayed_append(core, group, &stored, body, from);
	stored.subject = dp_callers_subject(core, from);
	if (stored.subject == WIRE_RELAYED_SUBJECT)
		return QR_DENIED; /* Only gateways may write as this subject. */
	if (header.op <= WIRE_PART_PREPARE)
		stored.refusal = (uint8_t)part_refusal(core, group, &header, from);
	/* The daemons keep the subjects' idempotency keys apart, so only they send keys. */
	if (header.op <= WIRE_PART_PREPARE && stored.refusal == QR_OK &&
	    wire_claim_is_key(&header.holder) && !dp_callers_hold_key(core, from))
		stored.refusal = QR_DENIED;
	return dp_chunks_append_part(core, group, &header, &stored, body);
}

/* ---- the control log ---- */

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
			       const struct wire_chunk *chunk, const uint8_t *body,
			       const struct dp_address *from)
{
	enum qr_error error;

	if (chunk->kind == WIRE_CHUNK_BASE &&
	    (dp_group_is_internal(group) || !dp_callers_hold_key(core, from))) {
		error = QR_DENIED;
	} else if (chunk->kind == WIRE_CHUNK_PART || chunk->kind == WIRE_CHUNK_RELAYED) {
		error = add_part(core, group, chunk, body, from);
	} else if (dp_group_is_control(group)) {
		error = add_control_chunk(core, group, chunk, body);
	} else {
		error = add_chunk(core, group, chunk, body, false);
	}
	if (error == QR_OK && core->edge.guard.has_quotas)
		dp_quota_charge(core, from, QR_APPENDS, chunk->total_bytes);
	if (error == QR_OK && chunk->kind == WIRE_CHUNK_BASE && dp_room_is_full(core, group))
		dp_append_flush(core, group); /* no record may share an entry that uses a reserve */
	if (error == QR_OK)
		dp_group_touch(group);
	return error;
}

/*
 * What a leader does only for relayed transactions (docs/formats/transactions.md). Owns no state.
 *
 * The home is a compare-and-set register for each transactor: it opens a part only if the caller
 * names the memo of the previous one. What a memo means is the gateways' business.
 */
#include "dataplane/node/clients/clients.h"
#include "dataplane/node/group/life.h"
#include "dataplane/node/leader/leader.h"

/** Why the partition takes nothing of a relayed transaction now; QR_OK if it does. */
static enum qr_error partition_refusal(struct dp_core *core, struct dp_group *group)
{
	if (dp_group_is_internal(group))
		return QR_DENIED;
	if (group->config.settings.durability == WIRE_DURABLE_MEMORY)
		return QR_CONFIG;
	if (core->now_ns < group->leader.draining_until_ns)
		return QR_UNKNOWN_GROUP;
	return dp_append_refusal(core, group, false);
}

static enum qr_error refusal(struct dp_core *core, struct dp_group *group,
			     const struct wire_part *header)
{
	enum qr_error error = partition_refusal(core, group);

	return error == QR_OK ? dp_transactions_check_relayed(group->partition, header) : error;
}

/**
 * A skip spends a new session's first sequences, so that a Kafka producer continues at its own. It
 * is stored as a refused chunk, which takes no offsets.
 */
static enum qr_error append_skip(struct dp_core *core, struct dp_group *group,
				 const struct wire_part *header, struct store_chunk *chunk,
				 const uint8_t *body)
{
	if (chunk->sequence != 0 || header->forget_count != 0)
		return QR_MALFORMED;
	chunk->kind = WIRE_CHUNK_PART;
	chunk->refusal = QR_STALE;
	return dp_chunks_append_part(core, group, header, chunk, body);
}

enum qr_error dp_relayed_append(struct dp_core *core, struct dp_group *group,
				struct store_chunk *chunk, const uint8_t *body,
				const struct dp_address *from)
{
	struct qr_reader reader = qr_reader_over(body, chunk->body_bytes);
	struct wire_part header;
	enum qr_error error = wire_next_part(&reader, &header);

	if ((dp_callers_rights(core, from, group->config.name) & SEAL_ADMIN) == 0)
		return QR_DENIED;
	if (error != QR_OK || header.id.home == group->config.group || header.holder.member != 0 ||
	    header.offset.member != 0 || header.participants.size_bytes != 0)
		return QR_MALFORMED;
	chunk->subject = WIRE_RELAYED_SUBJECT;
	if (header.op == WIRE_PART_FORGET)
		return append_skip(core, group, &header, chunk, body);
	error = refusal(core, group, &header);
	return error == QR_OK ? dp_chunks_append_part(core, group, &header, chunk, body) : error;
}

/* ---- steps ---- */

static bool is_before(const struct dp_transaction_key *key, uint64_t number, uint64_t transactor)
{
	return key->number != number ? key->number < number : key->transactor < transactor;
}

/** A participant lists its parts from the newest down, so that new ones cannot prolong a list. */
static const struct dp_transaction *find_previous(const struct dp_transactions *table,
						  const struct wire_transaction_id *id)
{
	const struct dp_transaction *found = NULL;

	for (uint32_t p = 0; p < table->count; p++) {
		const struct dp_transaction *part = table->parts[p];

		if (dp_transaction_is_relayed(part) && !dp_transaction_has_memo(part) &&
		    is_before(&part->key, id->number, id->transactor) &&
		    (found == NULL ||
		     is_before(&found->key, part->key.number, part->key.transactor)))
			found = part;
	}
	return found;
}

const struct dp_transaction *dp_relayed_find(const struct dp_group *group,
					     const struct wire_step *step)
{
	const struct dp_transactions *table = &group->partition->transactions;
	bool is_any = step->id.number == WIRE_ANY_NUMBER &&
		      (step->op == WIRE_STEP_LOOK || step->op == WIRE_STEP_JOIN);

	if (step->op == WIRE_STEP_LIST && step->id.home != group->config.group)
		return find_previous(table, &step->id);
	if (step->op != WIRE_STEP_LIST && !is_any) {
		return dp_transactions_find(table, &(struct dp_transaction_key){step->id.transactor,
										step->id.number,
										step->subject});
	}
	for (uint32_t p = 0; p < table->count; p++) {
		const struct dp_transaction *part = table->parts[is_any ? table->count - 1 - p : p];

		if (dp_transaction_has_memo(part) &&
		    (is_any ? part->key.transactor == step->id.transactor
			    : part->key.number >= step->id.number))
			return part;
	}
	return NULL;
}

static uint64_t memo_of(const struct dp_group *group, uint64_t transactor)
{
	const struct dp_transaction_key *latest = dp_transactions_outcome(
		&group->partition->transactions,
		&(struct dp_transaction_key){.transactor = transactor,
					     .subject = WIRE_RELAYED_SUBJECT});

	return latest != NULL ? latest->number : 0;
}

void dp_relayed_describe(const struct dp_group *group, const struct wire_step *step,
			 const struct dp_transaction *part, struct wire_step_reply *reply)
{
	reply->is_relayed = true;
	reply->visible_end = dp_readable_end(group, false);
	if (part == NULL) {
		reply->memo = memo_of(group, step->id.transactor);
		return;
	}
	reply->memo = part->holder.member;
	reply->transactor = part->key.transactor;
	reply->number = part->key.number;
	reply->tag = part->holder.from;
	reply->time_ns = part->time_ns;
	if (step->op == WIRE_STEP_LIST) {
		reply->note = part->holder.note;
	} else if (part->next_page != NULL) {
		reply->listed_count = part->participants_bytes / sizeof(qr_group);
		reply->has_joined = step->joined == part->key.number;
	}
	if (step->op == WIRE_STEP_LIST && !dp_transaction_has_memo(part)) {
		reply->memo = part->home;
		reply->tag = part->filled != 0 ? part->first : WIRE_ANY_OFFSET;
	}
}

/** Add the header's participants that the part lacks. Errors: those of a write. */
static enum qr_error enlist(struct dp_core *core, struct dp_group *group,
			    const struct dp_transaction *part, struct wire_part header)
{
	uint8_t missing[WIRE_PAGE_BYTES];
	enum qr_error error;

	header.participants = dp_participants_find_missing(part, header.participants, missing);
	if (part != NULL && header.participants.size_bytes == 0)
		return QR_OK;
	error = refusal(core, group, &header);
	return error == QR_OK ? dp_steps_write(core, group, &header, WIRE_RELAYED_SUBJECT) : error;
}

/** A part's number exceeds those of all earlier parts, and still rises after a restore. */
static uint64_t next_number(const struct dp_core *core, const struct dp_group *group)
{
	uint64_t time_ns = qr_later(dp_clock_stamp(core), group->leader.last_time_ns);

	return time_ns / 1000 + group->partition->last + 1;
}

static enum qr_error join_home(struct dp_core *core, struct dp_group *group,
			       const struct wire_step *step, const struct dp_transaction *part,
			       struct wire_part *header)
{
	if (header->holder.member == 0 || header->offset.member != 0 ||
	    step->id.number != WIRE_ANY_NUMBER)
		return QR_MALFORMED;
	/* With `is_first`, a new part may pass a committed one that waits for a participant. */
	header->is_first &= part != NULL && part->marked != 0 &&
			    part->holder.member + WIRE_ENDING_COMMITTED == step->memo;
	if (header->is_first) {
		header->id.number = next_number(core, group);
		return enlist(core, group, NULL, *header);
	}
	if (part != NULL ? part->marked != 0 || part->holder.member != header->holder.member
			 : memo_of(group, step->id.transactor) != step->memo)
		return QR_OK; /* the answer shows why nothing has happened */
	header->id.number = part != NULL ? part->key.number : next_number(core, group);
	return enlist(core, group, part, *header);
}

/** True if the cursor, or another part's claim to it, is beyond `limit`. */
static bool is_overtaken(const struct dp_partition_state *state, const struct dp_transaction *own,
			 const char *name, qr_offset limit)
{
	for (uint32_t p = 0; p < state->transactions.count; p++) {
		const struct dp_transaction *part = state->transactions.parts[p];

		if (part != own && part->marked == 0 && part->offset.until > limit &&
		    memcmp(part->offset.name, name, sizeof(part->offset.name)) == 0)
			return true;
	}
	return dp_cursor_named(&state->cursors, name)->offset > limit;
}

/** True if an earlier transaction of this transactor still waits for its mark here. */
static bool has_predecessor(const struct dp_transactions *table, struct wire_transaction_id id)
{
	for (uint32_t p = 0; p < table->count; p++) {
		const struct dp_transaction *part = table->parts[p];

		if (dp_transaction_is_relayed(part) && part->marked == 0 &&
		    part->key.transactor == id.transactor && part->key.number < id.number)
			return true;
	}
	return false;
}

/**
 * Within a transaction an offset only rises, so a late copy of a step changes nothing.
 * A header without an offset opens an empty part, or extends it over the log's latest entries.
 * @param limit  the group must not have come further, or the result is QR_STALE.
 */
static enum qr_error claim(struct dp_core *core, struct dp_group *group,
			   const struct dp_transaction *part, const struct wire_part *header,
			   qr_offset limit)
{
	const struct wire_claim *offset = &header->offset;
	enum qr_error error;
	uint32_t slot;

	if (header->holder.member != 0 || header->participants.size_bytes != 0 ||
	    header->id.number == WIRE_ANY_NUMBER || header->timeout_ms > WIRE_OPEN_MAX_MS)
		return QR_MALFORMED;
	if (has_predecessor(&group->partition->transactions, header->id))
		return QR_BUSY;
	if (part != NULL && part->offset.member != 0 && offset->member != 0) {
		if (memcmp(part->offset.name, offset->name, sizeof(offset->name)) != 0)
			return QR_LOCKED;
		if (offset->until < part->offset.until ||
		    memcmp(offset, &part->offset, sizeof(*offset)) == 0)
			return QR_OK;
	}
	if (offset->member != 0 && is_overtaken(group->partition, part, offset->name, limit))
		return QR_STALE;
	error = refusal(core, group, header);
	if (error == QR_OK && offset->member != 0)
		error = dp_cursors_find_room(core, group, offset->name, &slot);
	if (error == QR_OK)
		error = dp_steps_write(core, group, header, WIRE_RELAYED_SUBJECT);
	return error == QR_ABORTED ? QR_OK : error; /* the answer shows that the part is not open */
}

enum qr_error dp_relayed_mark_empty(struct dp_core *core, struct dp_group *group,
				    const struct wire_transaction_id *id)
{
	const struct wire_part header = {
		.id = *id, .op = WIRE_PART_COMMIT, .expected = WIRE_ANY_OFFSET};
	enum qr_error error = partition_refusal(core, group);

	if (error == QR_OK)
		error = dp_steps_write(core, group, &header, WIRE_RELAYED_SUBJECT);
	return error == QR_BUSY ? QR_BUSY : QR_OK; /* The commit does not depend on this mark. */
}

enum qr_error dp_relayed_join(struct dp_core *core, struct dp_group *group, struct wire_step *step)
{
	struct qr_reader reader = qr_reader_over(step->header.data, step->header.size_bytes);
	const struct dp_transaction *part = dp_relayed_find(group, step);
	enum qr_error error = dp_leader_readiness(group);
	struct wire_part header;

	if (error != QR_OK)
		return error;
	if (wire_next_part(&reader, &header) != QR_OK)
		return QR_MALFORMED;
	if (part != NULL && !dp_transaction_is_applied(part, group->partition->applied))
		return QR_BUSY;
	header.id = step->id;
	error = step->id.home == group->config.group
			? join_home(core, group, step, part, &header)
			: claim(core, group, part, &header, step->limit);
	if (error == QR_OK) {
		step->op = WIRE_STEP_LOOK;
		step->joined = header.id.number;
	}
	step->header = (struct qr_span){0}; /* it lies in the datagram */
	return error;
}

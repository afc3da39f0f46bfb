/*
 * What a leader asks of the table of transactions (transactions.h). It logs its decision in the
 * chunk, so followers evaluate no conditions, and a retry gets the same vote. Owns no state.
 */
#include "consensus/wire/election.h"
#include "consensus/wire/idempotency.h"
#include "dataplane/partition/state.h"

static bool has_owner(const struct dp_transaction_key *known, const struct dp_transaction_key *key)
{
	return known->transactor == key->transactor &&
	       (known->subject == key->subject || key->subject == 0 ||
		(known->subject == 0 && key->subject != WIRE_RELAYED_SUBJECT));
}

struct dp_transaction *dp_transactions_find(const struct dp_transactions *table,
					    const struct dp_transaction_key *key)
{
	for (uint32_t p = table->count; p-- > 0;) {
		if (table->parts[p]->key.number == key->number &&
		    has_owner(&table->parts[p]->key, key))
			return table->parts[p];
	}
	return NULL;
}

const struct dp_transaction_key *dp_transactions_outcome(const struct dp_transactions *table,
							 const struct dp_transaction_key *key)
{
	const struct dp_transaction_key *latest = NULL;
	uint32_t hash = dp_row_hash(key->transactor);
	uint32_t row = DP_ROW_NONE;

	/* A transactor that began before the cluster was secured has two, in any order. */
	while ((row = dp_rows_next(&table->outcomes.rows, hash, row)) != DP_ROW_NONE) {
		const struct dp_transaction_key *known = &dp_outcome_at(&table->outcomes, row)->key;

		if (has_owner(known, key) && (latest == NULL || known->number > latest->number))
			latest = known;
	}
	return latest;
}

enum wire_transaction_state dp_transaction_state(const struct dp_transaction *part)
{
	if (part->marked != 0)
		return WIRE_TRANSACTION_COMMITTED;
	return part->prepared != 0 ? WIRE_TRANSACTION_PREPARED : WIRE_TRANSACTION_OPEN;
}

bool dp_transaction_is_applied(const struct dp_transaction *part, qr_index applied)
{
	return part->opened <= applied && part->filled <= applied && part->amended <= applied &&
	       part->prepared <= applied && part->marked <= applied && part->forgotten <= applied;
}

/** The part's claim to the cursor of this name; NULL if it has none. */
static const struct wire_claim *claim_of(const struct dp_transaction *part, const char *name)
{
	const struct wire_claim *claim =
		name[0] == QR_NAME_OF_TRANSACTOR ? &part->holder : &part->offset;

	if (claim == &part->offset && !dp_transaction_may_commit(part))
		return NULL;
	return memcmp(claim->name, name, strlen(name) + 1) == 0 ? claim : NULL;
}

static enum qr_error check_claim(const struct dp_partition_state *state,
				 const struct wire_claim *claim, qr_offset end)
{
	const struct dp_transactions *table = &state->transactions;
	const struct qr_cursor *cursor;
	const struct wire_output_position from = {
		claim->from, wire_output_counts_of(claim->name, &claim->note).from};
	struct wire_output_position reached;

	if (claim->name[0] == '\0')
		return QR_OK;
	if (wire_claim_is_key(claim))
		return dp_idempotency_check(table, claim);
	cursor = dp_cursor_named(&state->cursors, claim->name);
	if (cursor->name[0] == '\0' || cursor->member != claim->member)
		return QR_FENCED;
	reached = wire_output_position_of(cursor->name, cursor->offset, &cursor->note);
	for (uint32_t p = 0; p < table->count; p++) {
		const struct wire_claim *other = claim_of(table->parts[p], claim->name);
		struct wire_output_position until;

		if (table->parts[p]->marked != 0 || other == NULL)
			continue;
		until = wire_output_position_of(other->name, other->until, &other->note);
		if (wire_output_is_before(reached, until))
			reached = until;
	}
	/* A state machine's transaction that has outlasted a restore would skip outputs. */
	if (wire_output_is_before(reached, from) &&
	    dp_cursors_guard_outputs(&state->cursors, claim->name))
		return QR_CONFLICT;
	return wire_output_is_before(from, reached) || claim->until > end ? QR_CONFLICT : QR_OK;
}

static enum qr_error check_room(const struct dp_transactions *table)
{
	return dp_transactions_taken(table) < table->capacity ? QR_OK : QR_BUSY;
}

static enum qr_error check_first(const struct dp_partition_state *state, qr_offset expected,
				 qr_offset end)
{
	const struct dp_transactions *table = &state->transactions;

	for (uint32_t p = 0; expected != WIRE_ANY_OFFSET && p < table->count; p++) {
		if (table->parts[p]->is_locking && table->parts[p]->marked == 0)
			return QR_CONFLICT;
	}
	if (expected != WIRE_ANY_OFFSET && expected != end)
		return QR_CONFLICT;
	return check_room(&state->transactions);
}

/** Why the chunk cannot join its part, which is NULL if the partition has none. */
static enum qr_error check_join(const struct dp_partition_state *state,
				const struct wire_part *header, const struct dp_transaction *part,
				qr_offset end)
{
	enum qr_error error = check_claim(state, &header->holder, end);

	if (error == QR_OK)
		error = check_claim(state, &header->offset, end);
	if (error != QR_OK)
		return error;
	if (!header->is_first)
		return part != NULL && part->prepared == 0 ? QR_OK : QR_ABORTED;
	return part == NULL ? check_first(state, header->expected, end) : QR_ABORTED;
}

enum qr_error dp_transactions_check_relayed(const struct dp_partition_state *state,
					    const struct wire_part *header)
{
	const struct dp_transactions *table = &state->transactions;
	const struct dp_transaction_key key = {header->id.transactor, header->id.number,
					       WIRE_RELAYED_SUBJECT};
	const struct dp_transaction *part = dp_transactions_find(table, &key);
	const struct dp_transaction_key *latest;
	bool amends = header->participants.size_bytes != 0 || header->offset.name[0] != '\0';

	if (header->op != WIRE_PART_ADD || header->expected != WIRE_ANY_OFFSET)
		return QR_MALFORMED;
	if (part != NULL && part->marked != 0)
		return QR_ABORTED;
	if (part != NULL && amends && part->amended > state->applied)
		return QR_BUSY;
	if (part != NULL) {
		return dp_participants_need_page(part, header->participants.size_bytes)
			       ? check_room(&state->transactions)
			       : QR_OK;
	}
	latest = header->holder.member == 0 ? dp_transactions_outcome(table, &key) : NULL;
	if (latest != NULL && latest->number >= key.number)
		return QR_ABORTED;
	return check_room(&state->transactions);
}

bool dp_transactions_have_claim(const struct dp_partition_state *state, const char *name)
{
	for (uint32_t p = 0; p < state->transactions.count; p++) {
		const struct dp_transaction *part = state->transactions.parts[p];

		if (dp_transaction_is_relayed(part) && claim_of(part, name) != NULL &&
		    !dp_index_is_within(part->marked, state->applied))
			return true;
	}
	return false;
}

void dp_transactions_vote(const struct dp_partition_state *state, const struct wire_part *header,
			  qr_offset end, struct store_chunk *chunk)
{
	const struct dp_transaction_key key = {header->id.transactor, header->id.number,
					       chunk->subject};
	const struct dp_transaction *part = dp_transactions_find(&state->transactions, &key);

	chunk->effect = STORE_EFFECT_NONE;
	if (part != NULL && dp_transaction_is_relayed(part) &&
	    key.subject != WIRE_RELAYED_SUBJECT) {
		chunk->refusal =
			QR_DENIED; /* an open cluster lets no transactor touch such a part */
		return;
	}
	if (part != NULL && part->forgotten != 0)
		part = NULL;
	if (part != NULL)
		chunk->subject = part->key.subject;
	if (header->op == WIRE_PART_ADD && key.subject == WIRE_RELAYED_SUBJECT) {
		chunk->effect = STORE_EFFECT_JOIN; /* after dp_transactions_check_relayed */
	} else if (header->op <= WIRE_PART_PREPARE) {
		if (chunk->refusal == QR_OK)
			chunk->refusal = (uint8_t)check_join(state, header, part, end);
		if (chunk->refusal == QR_OK) {
			chunk->effect = STORE_EFFECT_JOIN;
		} else if (part != NULL && part->prepared == 0) {
			chunk->effect = STORE_EFFECT_ABORT; /* a prepared part must keep its vote */
		}
	} else if (header->op != WIRE_PART_FORGET && part != NULL && part->marked == 0) {
		chunk->effect = header->op == WIRE_PART_COMMIT && dp_transaction_may_commit(part)
					? STORE_EFFECT_COMMIT
					: STORE_EFFECT_ABORT;
	}
}

bool dp_transactions_hurry_claims(struct dp_partition_state *state, const struct qr_cursor *cursor)
{
	bool has_any = false;

	for (uint32_t p = 0; cursor->name[0] != '\0' && p < state->transactions.count; p++) {
		struct dp_transaction *part = state->transactions.parts[p];
		const struct wire_claim *claim = claim_of(part, cursor->name);

		if (claim != NULL && claim->member != cursor->member &&
		    !dp_transaction_is_relayed(part) &&
		    !dp_index_is_within(part->marked, state->applied))
			has_any = part->is_hurried = true;
	}
	return has_any;
}

/*
 * The table of transactions' parts (transactions.h). A crash forgets it; snapshots and the log
 * bring it back.
 *
 * A part retires from the table once the entry that forgets it is committed. A leader admits a new
 * part only if it has a free row. A replica whose commit index lags may have none, and then retires
 * what the leader had committed. Until it has applied that much, it keeps its visible end and
 * cannot save the table.
 */
#include "dataplane/partition/table.h"

#define PART_BYTES ((size_t)WIRE_PART_HEADER_MAX + 25) /* in a snapshot */

struct dp_transactions dp_transactions_create(struct qr_arena *arena, struct qr_arena *overflow,
					      const struct dp_partition_limits *limits)
{
	uint32_t outcomes = DP_OUTCOMES_PER_ROW * limits->table_rows;
	uint32_t parts = limits->table_rows / DP_ROWS_PER_TRANSACTION;
	uint32_t far_count = parts > DP_TRANSACTIONS_SMALL ? parts - DP_TRANSACTIONS_SMALL : 0;
	struct dp_transactions table = {.capacity = DP_TRANSACTIONS_SMALL + far_count};

	table.parts = qr_arena_take(arena, table.capacity * sizeof(void *), 64);
	table.rows = qr_arena_take(arena, DP_TRANSACTIONS_SMALL * sizeof(*table.rows), 64);
	table.far_rows = qr_arena_take(overflow, far_count * sizeof(*table.rows), 64);
	table.outcomes = dp_outcomes_create(
		arena, overflow, outcomes > DP_OUTCOMES_SMALL ? outcomes : DP_OUTCOMES_SMALL);
	table.keys = dp_outcomes_create(overflow, overflow, outcomes);
	table.aborts.capacity = limits->sessions < DP_ABORTS_MAX ? limits->sessions : DP_ABORTS_MAX;
	table.aborts.ranges =
		qr_arena_take(arena, table.aborts.capacity * sizeof(*table.aborts.ranges), 64);
	return table;
}

/* ---- retiring ---- */

static void remember_memo(struct dp_transactions *table, const struct dp_transaction *part)
{
	struct dp_transaction_key key = part->key;

	key.number = part->holder.member;
	if (part->is_committed || part->is_withdrawn)
		key.number += part->is_committed ? WIRE_ENDING_COMMITTED : WIRE_ENDING_WITHDRAWN;
	dp_outcomes_put(&table->outcomes, key, part->time_ns);
	/* A committed part that this one has passed must not bring an older memo back. */
	for (struct dp_transaction **older = table->parts; *older != part; older++) {
		if (dp_transaction_has_memo(*older) && (*older)->key.transactor == key.transactor &&
		    key.number > WIRE_ENDING_COMMITTED)
			(*older)->holder.member = key.number - WIRE_ENDING_COMMITTED;
	}
}

static void remember_abort(struct dp_transactions *table, const struct dp_transaction *part)
{
	const struct dp_aborted_range range = {part->key, part->first, part->end,
					       part->marked_block - part->filled_block};

	dp_aborts_add(&table->aborts, &range);
	if (table->aborted_end < part->end) /* One entry's marks retire in any order. */
		table->aborted_end = part->end;
}

static void free_row(struct dp_transactions *table, uint32_t position)
{
	struct dp_transaction *row = table->parts[position];

	dp_participants_truncate(table, row, 0);
	table->count--;
	memmove(&table->parts[position], &table->parts[position + 1],
		(table->count - position) * sizeof(void *));
	table->parts[table->count] = row;
}

/** Retire the parts that were forgotten up to `index`, in the same order on every replica. */
static void retire(struct dp_transactions *table, qr_index index)
{
	while (table->count != 0) {
		const struct dp_transaction *oldest = NULL;
		uint32_t position = 0;

		for (uint32_t p = 0; p < table->count; p++) {
			const struct dp_transaction *part = table->parts[p];

			if (dp_index_is_within(part->forgotten, index) &&
			    (oldest == NULL || part->forgotten < oldest->forgotten)) {
				oldest = part;
				position = p;
			}
		}
		if (oldest == NULL)
			return;
		if (dp_transaction_has_memo(oldest)) {
			remember_memo(table, oldest);
		} else if (oldest->is_committed) {
			const struct dp_transaction_key *latest =
				dp_transactions_outcome(table, &oldest->key);

			/* A passed transaction may get its mark after its successor. */
			if (!dp_transaction_is_relayed(oldest) || latest == NULL ||
			    latest->number < oldest->key.number)
				dp_outcomes_put(&table->outcomes, oldest->key, oldest->time_ns);
		} else if (oldest->filled != 0) {
			remember_abort(table, oldest);
		}
		dp_idempotency_remember(table, oldest);
		table->retired = oldest->forgotten;
		free_row(table, position);
	}
}

/* ---- appending ---- */

static struct dp_transaction *find_exactly(const struct dp_transactions *table,
					   const struct dp_transaction_key *key)
{
	for (uint32_t p = 0; p < table->count; p++) {
		struct dp_transaction *part = table->parts[p];

		if (part->forgotten == 0 && dp_transaction_is_same(&part->key, key))
			return part;
	}
	return NULL;
}

/** Recovery learns of commits late, and must not spread over all rows meanwhile. */
static void reclaim_rows(struct dp_transactions *table, qr_index commit)
{
	if (dp_transactions_taken(table) == table->used && table->used >= DP_TRANSACTIONS_SMALL)
		retire(table, commit);
}

static struct dp_transaction *open_part(struct dp_transactions *table,
					const struct dp_placed_part *placed,
					const struct wire_part *header)
{
	struct dp_transaction *part;

	reclaim_rows(table, placed->entry.commit);
	if (!dp_transactions_provide_row(table))
		return NULL;
	part = memset(table->parts[table->count++], 0,
		      offsetof(struct dp_transaction, participants));
	part->key = (struct dp_transaction_key){header->id.transactor, header->id.number,
						placed->chunk->subject};
	part->home = header->id.home;
	part->opened = placed->entry.index;
	part->time_ns = placed->time_ns;
	part->timeout_ms = header->timeout_ms;
	part->is_locking = header->expected != WIRE_ANY_OFFSET;
	part->holder = header->holder;
	return part;
}

/** Add the header's participants to a relayed part, and replace its group's offset. */
static bool amend(struct dp_transactions *table, struct dp_transaction *part,
		  struct dp_session_entry entry, const struct wire_part *header)
{
	const struct dp_unamended before = {part->amended, part->participants_bytes, part->offset};
	struct qr_span added = header->participants;

	if (added.size_bytes == 0 && header->offset.name[0] == '\0')
		return true;
	if (dp_participants_need_page(part, added.size_bytes))
		reclaim_rows(table, entry.commit);
	if (part->amended > entry.commit || !dp_participants_add(table, part, added))
		return false;
	part->before = before;
	part->amended = entry.index;
	if (header->offset.name[0] != '\0')
		part->offset = header->offset;
	return true;
}

static bool join(struct dp_transactions *table, struct dp_transaction *part,
		 const struct dp_placed_part *placed, const struct wire_part *header)
{
	if (part == NULL || part->prepared != 0 || header->op > WIRE_PART_PREPARE)
		return false;
	if (dp_transaction_is_relayed(part) &&
	    (header->op != WIRE_PART_ADD || !amend(table, part, placed->entry, header)))
		return false;
	if (part->filled == 0 && store_chunk_offsets(placed->chunk) != 0) {
		part->filled = placed->entry.index;
		part->first = placed->offset;
		part->filled_block = placed->block;
	}
	if (header->op == WIRE_PART_PREPARE) {
		part->prepared = placed->entry.index;
		part->offset = header->offset;
		part->participants_bytes = (uint32_t)header->participants.size_bytes;
		memcpy(part->participants, header->participants.data, part->participants_bytes);
	}
	if (part->prepared != 0 || part->timeout_ms == 0)
		part->due_ns = 0; /* further records do not extend a timeout */
	return true;
}

static bool mark(struct dp_transaction *part, const struct dp_placed_part *placed)
{
	bool commits = placed->chunk->effect == STORE_EFFECT_COMMIT;

	if (part == NULL || part->marked != 0 || (commits && !dp_transaction_may_commit(part)))
		return false;
	part->marked = placed->entry.index;
	part->forgotten = commits ? 0 : part->marked;
	part->is_committed = commits;
	part->end = placed->offset;
	part->marked_block = placed->block;
	part->due_ns = 0;
	return true;
}

bool dp_transactions_apply(struct dp_transactions *table, const struct dp_placed_part *placed)
{
	struct qr_reader reader = qr_reader_over(placed->body.data, placed->body.size_bytes);
	enum store_effect effect = placed->chunk->effect;
	struct dp_transaction_key key;
	struct dp_transaction *part;
	struct wire_part header;

	if (wire_next_part(&reader, &header) != QR_OK)
		return false;
	key = (struct dp_transaction_key){header.id.transactor, header.id.number,
					  placed->chunk->subject};
	part = find_exactly(table, &key);
	if (effect == STORE_EFFECT_JOIN &&
	    (key.subject == WIRE_RELAYED_SUBJECT ? part == NULL : header.is_first))
		part = part == NULL ? open_part(table, placed, &header) : NULL;
	if (effect != STORE_EFFECT_NONE &&
	    !(effect == STORE_EFFECT_JOIN ? join(table, part, placed, &header)
					  : mark(part, placed)))
		return false;
	if (effect == STORE_EFFECT_ABORT)
		part->is_withdrawn = header.op == WIRE_PART_WITHDRAW;
	for (uint32_t f = 0; f < header.forget_count; f++) {
		key.number = header.forgets[f];
		part = find_exactly(table, &key);
		if (part != NULL && part->marked != 0)
			part->forgotten = placed->entry.index;
	}
	return true;
}

/* The walk over the chunks is in sessions_log.c. A leader's parts lack their time and blocks. */
static bool append(struct dp_partition_state *state, const struct store_entry *entry,
		   struct qr_span payload)
{
	const struct dp_transactions *table = &state->transactions;

	(void)payload;
	for (uint32_t p = 0; p < table->count; p++) {
		struct dp_transaction *part = table->parts[p];

		if (part->opened == entry->index)
			part->time_ns = entry->time_ns;
		if (part->filled == entry->index)
			part->filled_block = entry->block;
		if (part->marked == entry->index)
			part->marked_block = entry->block;
	}
	return true;
}

static void undo(struct dp_partition_state *state, qr_index to)
{
	struct dp_transactions *table = &state->transactions;

	while (table->count != 0 && table->parts[table->count - 1]->opened > to)
		free_row(table, table->count - 1);
	for (uint32_t p = 0; p < table->count; p++) {
		struct dp_transaction *part = table->parts[p];
		qr_index *moves[] = {&part->filled, &part->prepared, &part->marked,
				     &part->forgotten};

		for (size_t m = 0; m < sizeof(moves) / sizeof(moves[0]); m++) {
			if (*moves[m] > to)
				*moves[m] = 0;
		}
		if (part->amended > to) {
			part->amended = part->before.amended;
			dp_participants_truncate(table, part, part->before.participants_bytes);
			part->offset = part->before.offset;
		}
	}
}

static void commit_entries(struct dp_partition_state *state, const struct dp_commit *commit)
{
	struct dp_transactions *table = &state->transactions;

	retire(table, commit->index);
	if (table->retired > commit->index)
		return;
	if (dp_partition_format(state, commit->index) < STORE_FORMAT_PACKED)
		dp_outcomes_trim(&table->outcomes, DP_OUTCOMES_SMALL);
	table->visible_end = commit->end;
	for (uint32_t p = 0; p < table->count; p++) {
		const struct dp_transaction *part = table->parts[p];

		if (part->filled != 0 && !dp_index_is_within(part->marked, commit->index) &&
		    part->first < table->visible_end)
			table->visible_end = part->first;
	}
}

/* ---- snapshots ---- */

static bool can_save(const struct dp_partition_state *state)
{
	for (uint32_t p = 0; p < state->transactions.count; p++) {
		if (state->transactions.parts[p]->before.amended > state->applied)
			return false;
	}
	return state->transactions.retired <= state->applied;
}

void dp_transaction_key_write(struct qr_writer *writer, const struct dp_transaction_key *key)
{
	qr_write_u64(writer, key->transactor);
	qr_write_u64(writer, key->number);
	qr_write_u64(writer, key->subject);
}

struct dp_transaction_key dp_transaction_key_read(struct qr_reader *reader)
{
	struct dp_transaction_key key;

	key.transactor = qr_read_u64(reader);
	key.number = qr_read_u64(reader);
	key.subject = qr_read_u64(reader);
	return key;
}

static uint32_t listed_bytes(const struct dp_transaction *part, qr_index applied)
{
	if (part->amended > applied)
		return part->before.participants_bytes;
	return dp_index_is_within(part->prepared, applied) || dp_transaction_is_relayed(part)
		       ? part->participants_bytes
		       : 0;
}

/** A part is saved as the header of one chunk that would create it, and what that lacks. */
static void save_part(const struct dp_transaction *part, qr_index applied, struct qr_writer *writer)
{
	bool is_filled = dp_index_is_within(part->filled, applied);
	bool is_prepared = dp_index_is_within(part->prepared, applied);
	struct wire_part header = {
		.id = {part->home, part->key.transactor, part->key.number},
		.op = is_prepared ? WIRE_PART_PREPARE : WIRE_PART_ADD,
		.is_first = true,
		.timeout_ms = part->timeout_ms,
		.expected = part->is_locking ? 0 : WIRE_ANY_OFFSET,
		.holder = part->holder,
		.participants = {part->participants,
				 qr_earlier(listed_bytes(part, applied), WIRE_PAGE_BYTES)},
	};

	if (part->amended > applied) {
		header.offset = part->before.offset;
	} else if (is_prepared || dp_transaction_is_relayed(part)) {
		header.offset = part->offset;
	}
	wire_put_part(writer, &header);
	qr_write_u64(writer, part->key.subject);
	qr_write_u64(writer, part->time_ns);
	qr_write_u64(writer, is_filled ? part->first : WIRE_ANY_OFFSET);
	qr_write_u8(writer, dp_index_is_within(part->marked, applied));
}

static void save_pages(const struct dp_transaction *part, qr_index applied,
		       struct qr_writer *writer)
{
	size_t left_bytes =
		qr_later(listed_bytes(part, applied), WIRE_PAGE_BYTES) - WIRE_PAGE_BYTES;

	qr_write_u32(writer, (uint32_t)(left_bytes / sizeof(qr_group)));
	for (const struct dp_transaction *page = part->next_page; left_bytes != 0;
	     page = page->next_page) {
		size_t page_bytes = qr_earlier(left_bytes, WIRE_PAGE_BYTES);

		qr_write_bytes(writer, page->participants, page_bytes);
		left_bytes -= page_bytes;
	}
}

static void save(const struct dp_partition_state *state, struct qr_writer *writer)
{
	const struct dp_transactions *table = &state->transactions;
	bool has_guests = dp_partition_format(state, state->applied) < dp_evicted_table.since;
	uint32_t count = table->count;

	while (count != 0 && table->parts[count - 1]->opened > state->applied)
		count--;
	qr_write_u64(writer, table->aborted_end);
	qr_write_u64(writer, table->outcomes.dropped_number);
	dp_outcomes_save(&table->outcomes, has_guests ? &state->evicted : NULL, writer);
	qr_write_u16(writer, (uint16_t)count);
	for (uint32_t p = 0; p < count; p++) {
		save_part(table->parts[p], state->applied, writer);
		if (dp_partition_format(state, state->applied) >= STORE_FORMAT_PAGED)
			save_pages(table->parts[p], state->applied, writer);
	}
}

static bool restore_part(struct dp_transactions *table, const struct store_prefix *base,
			 struct qr_reader *reader)
{
	struct store_chunk chunk = {.effect = STORE_EFFECT_JOIN};
	struct dp_placed_part placed = {.entry.index = base->index, .chunk = &chunk};
	struct dp_transaction *part;
	struct wire_part header;
	uint8_t is_committed;

	if (wire_next_part(reader, &header) != QR_OK)
		return false;
	chunk.subject = qr_read_u64(reader);
	placed.time_ns = qr_read_u64(reader);
	placed.offset = qr_read_u64(reader);
	is_committed = qr_read_u8(reader);
	chunk.count = placed.offset != WIRE_ANY_OFFSET ? 2 : 1;
	part = open_part(table, &placed, &header);
	if (!join(table, part, &placed, &header) || find_exactly(table, &part->key) != part ||
	    (part->filled != 0 && part->first >= base->offset) || is_committed > 1)
		return false;
	part->amended = 0; /* the next entries may know of no commit as late as the snapshot */
	chunk.effect = STORE_EFFECT_COMMIT;
	return is_committed == 0 || mark(part, &placed);
}

/** Continue the list of the newest part. */
static bool restore_pages(struct dp_transactions *table, struct qr_reader *reader)
{
	struct dp_transaction *part = table->parts[table->count - 1];
	size_t left_bytes = qr_read_u32(reader) * sizeof(qr_group);

	if (left_bytes != 0 &&
	    (!dp_transaction_has_memo(part) || part->participants_bytes != WIRE_PAGE_BYTES))
		return false;
	while (left_bytes != 0) {
		struct qr_span page = {.size_bytes = qr_earlier(left_bytes, WIRE_PAGE_BYTES)};

		page.data = qr_read_bytes(reader, page.size_bytes);
		if (page.data == NULL || !dp_participants_add(table, part, page))
			return false;
		left_bytes -= page.size_bytes;
	}
	return true;
}

static bool restore(struct dp_partition_state *state, const struct store_prefix *base,
		    struct qr_reader *reader)
{
	struct dp_transactions *table = &state->transactions;
	bool has_guests = dp_partition_format(state, base->index) < dp_evicted_table.since;
	bool has_pages = dp_partition_format(state, base->index) >= STORE_FORMAT_PAGED;

	table->aborted_end = qr_read_u64(reader);
	table->outcomes.dropped_number = qr_read_u64(reader);
	if (!dp_outcomes_restore(&table->outcomes, has_guests ? &state->evicted : NULL, reader) ||
	    table->aborted_end > base->offset)
		return false;
	table->aborts.unindexed_end = table->aborted_end; /* Format 3 has no index. */
	for (uint32_t count = qr_read_u16(reader); count != 0; count--) {
		if (!restore_part(table, base, reader) ||
		    (has_pages && !restore_pages(table, reader)))
			return false;
	}
	return true;
}

const struct dp_table dp_transactions_table = {
	.since = STORE_FORMAT_CLOSABLE,
	.image_bytes = 18 + DP_OUTCOMES_HEAD_BYTES + DP_OUTCOMES_SMALL * DP_OUTCOME_BYTES +
		       DP_TRANSACTIONS_SMALL * PART_BYTES,
	.row_bytes = DP_OUTCOMES_PER_ROW * DP_OUTCOME_BYTES + PART_BYTES / DP_ROWS_PER_TRANSACTION,
	.append = append,
	.truncate = undo,
	.commit = commit_entries,
	.can_save = can_save,
	.save = save,
	.restore = restore,
};

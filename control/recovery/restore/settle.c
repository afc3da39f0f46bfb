/*
 * Writes the outcomes of transactions (settle.h). It computes a partition's state at the cut as a
 * node would, and applies each added entry to that state, so a node will accept those entries too.
 *
 * A renumbered partition keeps no part at all, because a part names its home and its participants
 * by their old numbers. A partition that keeps its number only gets commit marks: its resolvers
 * still reach the other participants, which may be waiting for it.
 */
#include "control/recovery/restore/settle.h"

#include "consensus/base/assert.h"
#include "consensus/base/crc.h"

/* A part names its home, and the home names the other participants. */
#define WITNESS_ROUNDS 2

/* ---- witnesses ---- */

static enum qr_error take_witness(void *context, struct store_backup_item *item, uint8_t *bytes)
{
	const struct tool_plan *plan = context;
	struct tool_whole *whole = plan->context;
	enum qr_error error = tool_whole_take(whole, item, bytes, plan->problem);

	whole->log->is_witness = true;
	return error;
}

static enum qr_error feed_witnesses(const struct tool_plan *plan, struct tool_whole *whole)
{
	struct tool_plan side = {plan->options,	      plan->folder,
				 take_witness,	      whole,
				 plan->problem,	      .history = plan->history,
				 .point = plan->point};
	struct archive_point wanted = {0};
	enum qr_error error = QR_OK;
	qr_group group;

	for (size_t position = 0; dp_cut_next_witness(&whole->cut, &position, &group);) {
		const struct archive_row *row = archive_point_find(&plan->point, group);

		if (row != NULL && row->end.index != 0)
			*archive_point_add(&wanted, group) = *row;
	}
	TOOL_EACH (const struct archive_row, row, wanted.rows) {
		const struct tool_planned log = {.row = *row};

		archive_buffer_add(&side.logs, &log, sizeof(log));
	}
	if (side.logs.size_bytes != 0)
		error = tool_spool_fill(&side);
	TOOL_EACH (const struct tool_planned, log, side.logs) {
		const struct archive_row *older = archive_point_find(&plan->older, log->row.group);

		if (error == QR_OK) {
			error = tool_replay_tail(&side, log, older != NULL ? older->end.index : 0,
						 take_witness, &side);
		}
		if (error == QR_CORRUPT && plan->options->incomplete)
			error = QR_OK;
	}
	if (side.spool != NULL)
		(void)fclose(side.spool);
	archive_buffer_fini(&side.logs);
	archive_buffer_fini(&wanted.rows);
	return error;
}

enum qr_error tool_settle_feed_witnesses(struct tool_plan *plan, struct tool_whole *whole)
{
	enum qr_error error = QR_OK;

	for (unsigned round = 0; error == QR_OK && round < WITNESS_ROUNDS; round++)
		error = feed_witnesses(plan, whole);
	return error;
}

/* ---- the state at the cut ---- */

struct settling {
	struct tool_whole *whole;
	const struct dp_cut_log *log;
	struct tool_settlement *settlement;
	struct dp_partition_state *state;
	struct store_entry last; /* the last entry that the state has */
	enum qr_error error;	 /* of the state */
};

static enum qr_error apply(struct settling *settling, const struct store_entry *entry,
			   struct qr_span payload)
{
	const struct dp_commit commit = {entry->index, entry->first_offset + entry->record_count,
					 entry->time_ns, entry->kind, payload};
	enum qr_error error = dp_partition_append(settling->state, entry, payload);

	if (error == QR_OK)
		dp_partition_commit(settling->state, &commit);
	settling->last = *entry;
	return error;
}

static enum qr_error take_state(void *context, struct store_backup_item *item, uint8_t *bytes)
{
	struct settling *settling = context;
	const struct store_snapshot *snapshot = &item->snapshot;

	if (item->kind == STORE_BACKUP_GROUP) {
		settling->last = (struct store_entry){.index = item->group.before.index};
		settling->error = tool_whole_load_state(settling->whole, NULL, NULL);
		settling->state = settling->whole->state;
	} else if (settling->error != QR_OK) {
		return QR_OK;
	} else if (item->kind == STORE_BACKUP_SNAPSHOT &&
		   snapshot->base.index == settling->last.index) {
		settling->error = tool_whole_load_state(settling->whole, snapshot, bytes);
		if (settling->error == QR_OK) {
			dp_partition_commit(settling->state,
					    &(struct dp_commit){snapshot->base.index,
								snapshot->base.offset,
								.time_ns = snapshot->time_ns});
		}
	} else if (item->kind == STORE_BACKUP_ENTRY && item->entry.index <= settling->log->last) {
		settling->error = apply(settling, &item->entry, tool_payload(&item->entry, bytes));
	}
	return QR_OK;
}

/* ---- the added entries ---- */

static void add_entry(struct settling *settling, const struct tool_added *added)
{
	const struct store_entry *last = &settling->last;
	const struct store_entry entry = {
		.kind = added->kind,
		.index = last->index + 1,
		.term = last->term,
		.block = last->block + last->blocks,
		.blocks = 1,
		.first_offset = last->first_offset + last->record_count,
		.commit = last->index,
		.time_ns = last->time_ns,
		.format = dp_partition_format(settling->state, last->index),
	};

	settling->error =
		apply(settling, &entry, (struct qr_span){added->payload, added->size_bytes});
	archive_buffer_add(&settling->settlement->entries, added, sizeof(*added));
}

/** Move the cursor as the leader does before a commit mark (dataplane/node/clients/chunks.c). */
static void add_cursor(struct settling *settling, const struct dp_transaction *part)
{
	const struct dp_cursors *cursors = &settling->state->cursors;
	uint32_t slot = dp_cursors_find(cursors, part->offset.name, UINT64_MAX);
	struct qr_cursor cursor = *dp_cursor_newest(cursors, slot);
	struct tool_added added = {.kind = QR_ENTRY_CURSOR};
	struct qr_writer writer = qr_writer_over(added.payload, sizeof(added.payload));

	if (!dp_transaction_is_relayed(part) &&
	    (slot == DP_ROW_NONE || dp_cursor_has_reached(&cursor, &part->offset)))
		return;
	if (slot == DP_ROW_NONE) { /* the claim has reserved a free slot */
		for (slot = 0; dp_cursor_newest(cursors, slot)->name[0] != '\0';)
			slot++;
	}
	memcpy(cursor.name, part->offset.name, sizeof(cursor.name));
	cursor.offset = part->offset.until;
	cursor.note = part->offset.note;
	cursor.index = settling->last.index + 1;
	cursor.time_ns = settling->last.time_ns;
	qr_slot_write(&writer, slot);
	qr_cursor_write(&writer, &cursor);
	added.size_bytes = (uint32_t)qr_writer_size(&writer);
	add_entry(settling, &added);
}

static void add_mark(struct settling *settling, const struct dp_transaction *part,
		     enum wire_part_op op, bool forgets)
{
	static const uint8_t effects[] = {[WIRE_PART_COMMIT] = STORE_EFFECT_COMMIT,
					  [WIRE_PART_ABORT] = STORE_EFFECT_ABORT,
					  [WIRE_PART_FORGET] = STORE_EFFECT_NONE};
	const struct wire_part header = {.id = {part->home, part->key.transactor, part->key.number},
					 .op = op,
					 .expected = WIRE_ANY_OFFSET,
					 .forget_count = forgets,
					 .forgets = {part->key.number}};
	struct store_chunk chunk = {.count = 1,
				    .kind = WIRE_CHUNK_PART,
				    .subject = part->key.subject,
				    .effect = effects[op]};
	struct tool_added added = {.kind = QR_ENTRY_DATA};
	uint8_t *body = added.payload + STORE_CHUNK_HEADER_BYTES;
	struct qr_writer writer =
		qr_writer_over(body, sizeof(added.payload) - STORE_CHUNK_HEADER_BYTES);

	wire_put_part(&writer, &header);
	QR_ASSERT(!writer.failed);
	chunk.body_bytes = (uint32_t)qr_writer_size(&writer);
	chunk.crc = qr_crc32c(0, body, chunk.body_bytes);
	store_chunk_encode(added.payload, &chunk);
	added.size_bytes = store_chunk_bytes(chunk.body_bytes);
	add_entry(settling, &added);
}

/** Returns true if the part has left the table. */
static bool settle_part(struct settling *settling, const struct dp_transaction *part,
			bool is_renumbered)
{
	const struct dp_cut *cut = &settling->whole->cut;

	if (part->marked == 0 && dp_cut_commits(cut, settling->log->group, &part->key)) {
		if (part->offset.name[0] != '\0')
			add_cursor(settling, part);
		if (settling->error == QR_OK)
			add_mark(settling, part, WIRE_PART_COMMIT, is_renumbered);
		settling->settlement->commits++;
	} else if (is_renumbered) {
		settling->settlement->aborts += part->marked == 0;
		add_mark(settling, part, part->marked != 0 ? WIRE_PART_FORGET : WIRE_PART_ABORT,
			 part->marked != 0);
	}
	return is_renumbered;
}

enum qr_error tool_settle(struct tool_plan *plan, struct tool_whole *whole, qr_group group,
			  struct tool_settlement *settlement)
{
	const struct tool_planned *planned = tool_plan_find(plan, group);
	struct settling settling = {whole, dp_cut_find_log(&whole->cut, group),
				    .settlement = settlement};
	bool is_renumbered = plan->options->log != NULL;
	const struct dp_transactions *table;
	enum qr_error error;

	if (!settling.log->has_parts || settling.log->last == 0)
		return QR_OK;
	error = tool_replay_tail(plan, planned, settling.log->last - 1, take_state, &settling);
	if (error != QR_OK)
		return error;
	table = settling.error == QR_OK ? &settling.state->transactions : NULL;
	for (uint32_t p = 0; settling.error == QR_OK && p < table->count;) {
		uint32_t count = table->count;
		bool has_left = settle_part(&settling, table->parts[p], is_renumbered);

		QR_ASSERT(settling.error != QR_OK || table->count == count - has_left);
		p += !has_left;
	}
	if (settling.error == QR_OK)
		return QR_OK;
	return store_problem_set(plan->problem, settling.error,
				 "%s/%u: cannot decide its transactions: %s; choose another time",
				 planned->row.name, planned->row.partition,
				 qr_error_text(settling.error));
}

/*
 * Turns the snapshot and the entries of each log into rows (row.h), and finds the log's floor.
 * It follows the effects that the leaders have logged, and judges no votes.
 */
#include "consensus/base/crc.h"
#include "consensus/base/search.h"
#include "consensus/wire/base.h"
#include "consensus/wire/election.h"
#include "control/recovery/cut/row.h"

struct dp_cut_log *dp_cut_find_log(const struct dp_cut *cut, qr_group group)
{
	uint32_t at = QR_SEARCH(cut->logs, cut->log_count, group, group);

	return at < cut->log_count && cut->logs[at].group == group ? &cut->logs[at] : NULL;
}

struct dp_cut_log *dp_cut_add_log(struct dp_cut *cut, qr_group group, qr_index trimmed)
{
	uint32_t at = QR_SEARCH(cut->logs, cut->log_count, group, group);
	struct dp_cut_log *log = &cut->logs[at];

	if (dp_cut_find_log(cut, group) == NULL) {
		if (cut->log_count == cut->logs_max)
			return NULL;
		memmove(log + 1, log, (cut->log_count++ - at) * sizeof(*log));
	}
	*log = (struct dp_cut_log){
		.group = group, .floor = trimmed, .trimmed = trimmed, .first_row = cut->row_count};
	return log;
}

/* ---- rows ---- */

/** Make room for a part and all its references. Pointers to rows become invalid. */
static bool reserve(struct dp_cut *cut)
{
	size_t size_bytes = (cut->row_count + 2 + WIRE_PARTICIPANTS_MAX) * sizeof(*cut->rows);

	if (size_bytes > cut->room_bytes) {
		cut->rows = cut->grow(cut->context, &size_bytes);
		cut->room_bytes = size_bytes;
	}
	return cut->rows != NULL;
}

static struct dp_cut_row *add_row(struct dp_cut *cut, const struct dp_cut_log *log,
				  struct dp_transaction_key key, enum dp_cut_kind kind,
				  qr_group group)
{
	struct dp_cut_row *row = &cut->rows[cut->row_count++];

	*row = (struct dp_cut_row){
		.key = key, .group = group, .source = log->group, .kind = (uint8_t)kind};
	row->opened = row->ready = row->effect = row->marked = row->forgotten = DP_CUT_NEVER;
	row->effect_ns = DP_CUT_NEVER;
	return row;
}

/** The link that leads to the key's part; it holds 0 if the log has no such part now. */
static size_t *find_live(const struct dp_cut *cut, struct dp_cut_log *log,
			 const struct dp_transaction_key *key)
{
	size_t *link = &log->live;

	while (*link != 0 && !dp_transaction_is_same(&cut->rows[*link - 1].key, key))
		link = &cut->rows[*link - 1].next;
	return link;
}

static uint32_t claim_of(const char *name, qr_offset offset, const struct qr_note *note)
{
	uint64_t count = wire_output_counts_of(name, note).until;

	return qr_crc32c(qr_crc32c((uint32_t)offset, (const uint8_t *)&count, sizeof(count)),
			 (const uint8_t *)name, strlen(name)) |
	       1;
}

static struct dp_cut_row *join(struct dp_cut *cut, struct dp_cut_log *log,
			       struct dp_transaction_key key, const struct wire_part *header)
{
	size_t *link = find_live(cut, log, &key);
	bool is_relayed = key.subject == WIRE_RELAYED_SUBJECT;
	struct qr_reader listed =
		qr_reader_over(header->participants.data, header->participants.size_bytes);
	struct dp_cut_row *part;

	if (*link == 0) {
		part = add_row(cut, log, key, DP_CUT_PART, log->group);
		*link = cut->row_count;
		part->opened = log->last;
		part->opened_ns = log->last_ns;
		part->is_home = header->id.home == log->group;
		log->has_parts = true;
		if (!part->is_home)
			add_row(cut, log, key, DP_CUT_REFERENCE, header->id.home)->is_home = true;
	}
	part = &cut->rows[*link - 1];
	if (header->op != WIRE_PART_PREPARE && !is_relayed)
		return part;
	part->ready = log->last;
	if (header->offset.name[0] != '\0' &&
	    (is_relayed || header->offset.until > header->offset.from ||
	     wire_output_counts_of(header->offset.name, &header->offset.note).until != 0)) {
		part->claim =
			claim_of(header->offset.name, header->offset.until, &header->offset.note);
	}
	while (part->is_home && qr_reader_left(&listed) != 0)
		(void)add_row(cut, log, key, DP_CUT_REFERENCE, qr_read_u32(&listed));
	return part;
}

static void note_effect(struct dp_cut_row *part, const struct dp_cut_log *log)
{
	if (part->effect != DP_CUT_NEVER)
		return;
	part->effect = log->last;
	part->effect_ns = log->last_ns;
}

/* ---- entries ---- */

static void add_chunk(struct dp_cut *cut, struct dp_cut_log *log, const struct store_chunk *chunk,
		      const struct wire_part *header)
{
	struct dp_transaction_key key = {header->id.transactor, header->id.number, chunk->subject};
	size_t *link = find_live(cut, log, &key);

	if (chunk->effect == STORE_EFFECT_JOIN) {
		(void)join(cut, log, key, header);
	} else if (*link != 0 && chunk->effect == STORE_EFFECT_COMMIT) {
		note_effect(&cut->rows[*link - 1], log);
		cut->rows[*link - 1].marked = log->last;
	} else if (*link != 0 && chunk->effect == STORE_EFFECT_ABORT) {
		cut->rows[*link - 1].kind = DP_CUT_ABORTED;
		*link = cut->rows[*link - 1].next;
	} else if (*link == 0 && chunk->refusal != QR_OK) {
		(void)add_row(cut, log, key, DP_CUT_ABORTED, log->group);
	} else if (*link == 0 && key.subject == WIRE_RELAYED_SUBJECT &&
		   header->op == WIRE_PART_COMMIT) {
		(void)add_row(cut, log, key, DP_CUT_EMPTY, log->group);
	}
	for (uint32_t f = 0; f < header->forget_count; f++) {
		key.number = header->forgets[f];
		link = find_live(cut, log, &key);
		if (*link != 0 && cut->rows[*link - 1].marked != DP_CUT_NEVER) {
			cut->rows[*link - 1].forgotten = log->last;
			*link = cut->rows[*link - 1].next;
		}
	}
}

static enum qr_error add_chunks(struct dp_cut *cut, struct dp_cut_log *log,
				struct qr_reader *payload)
{
	struct store_chunk chunk;
	struct qr_span body;
	enum qr_error error;

	while ((error = store_chunk_next(payload, &chunk, &body)) == QR_OK) {
		struct qr_reader reader = qr_reader_over(body.data, body.size_bytes);
		struct wire_part header;

		if (chunk.effect == STORE_EFFECT_PLAIN)
			continue;
		if (wire_next_part(&reader, &header) != QR_OK)
			return QR_MALFORMED;
		if (!reserve(cut))
			return QR_NO_MEMORY;
		add_chunk(cut, log, &chunk, &header);
	}
	return error == QR_AGAIN ? QR_OK : error;
}

/** A base that was replaced before the log's trim may need the entries that the trim deleted. */
static void note_base(struct dp_cut_log *log, uint32_t slot, const struct qr_cursor *cursor)
{
	bool is_base = wire_is_base_cursor(cursor->name);
	uint64_t id = is_base ? cursor->member : 0;

	if ((!is_base && slot != log->base_slot) || id == log->base_id)
		return;
	log->base_id = id;
	log->base_slot = slot;
	if (log->trimmed != 0 && log->floor < log->last)
		log->floor = log->last;
}

/** A commit moves its part's cursor in an entry of its own, before the mark. */
static void add_cursor(const struct dp_cut *cut, struct dp_cut_log *log, struct qr_reader *payload)
{
	uint32_t slot = qr_slot_read(payload);
	const struct qr_cursor cursor = qr_cursor_read(payload);

	note_base(log, slot, &cursor);
	/* A state machine's earlier snapshots need records that the trim has deleted. */
	if (log->trimmed != 0 && strcmp(cursor.name, WIRE_MACHINE_CURSOR) == 0)
		log->floor = qr_later(log->floor, log->last);
	for (size_t link = log->live; link != 0; link = cut->rows[link - 1].next) {
		if (cut->rows[link - 1].claim == claim_of(cursor.name, cursor.offset, &cursor.note))
			note_effect(&cut->rows[link - 1], log);
	}
}

enum qr_error dp_cut_add_entry(struct dp_cut *cut, struct dp_cut_log *log,
			       const struct store_entry *entry, struct qr_span payload)
{
	struct qr_reader reader = qr_reader_over(payload.data, payload.size_bytes);
	struct store_start start;

	log->last = entry->index;
	log->last_ns = entry->time_ns;
	if (log->base != 0 && log->base_ns == 0)
		log->base_ns = entry->time_ns;
	if (entry->kind == QR_ENTRY_TRIM && store_trim_decode(payload, &start) == QR_OK &&
	    start.before >= log->trimmed)
		log->trimmed = 0;
	/* Resolvers take a deleted log for one without parts, so none may come back. */
	if (entry->kind == QR_ENTRY_CLOSE && log->floor < entry->index)
		log->floor = entry->index;
	if (entry->kind == QR_ENTRY_CURSOR)
		add_cursor(cut, log, &reader);
	if (entry->kind == QR_ENTRY_DATA && entry->format >= STORE_FORMAT_CLOSABLE)
		return add_chunks(cut, log, &reader);
	return reader.failed ? QR_MALFORMED : QR_OK;
}

/* ---- saved logs ---- */

struct qr_span dp_cut_save_rows(const struct dp_cut *cut, const struct dp_cut_log *log)
{
	if (cut->row_count == log->first_row)
		return (struct qr_span){0};
	return (struct qr_span){(const uint8_t *)&cut->rows[log->first_row],
				(cut->row_count - log->first_row) * sizeof(*cut->rows)};
}

static size_t move_link(size_t link, const struct dp_cut_log *from, const struct dp_cut_log *to)
{
	return link != 0 ? link - from->first_row + to->first_row : 0;
}

enum qr_error dp_cut_load_log(struct dp_cut *cut, const struct dp_cut_log *saved,
			      struct qr_span rows)
{
	struct dp_cut_log *log = dp_cut_add_log(cut, saved->group, 0);

	if (log == NULL)
		return QR_NO_MEMORY;
	*log = *saved;
	log->first_row = cut->row_count;
	log->live = move_link(saved->live, saved, log);
	for (size_t at = 0; at < rows.size_bytes; at += sizeof(*cut->rows)) {
		struct dp_cut_row *row;

		if (!reserve(cut))
			return QR_NO_MEMORY;
		row = memcpy(&cut->rows[cut->row_count++], rows.data + at, sizeof(*row));
		row->next = move_link(row->next, saved, log);
	}
	return QR_OK;
}

/* ---- witnesses ---- */

static bool is_undecided(const struct dp_cut *cut, struct dp_cut_log *log,
			 const struct dp_transaction_key *key)
{
	size_t link = *find_live(cut, log, key);

	return link != 0 && cut->rows[link - 1].marked == DP_CUT_NEVER &&
	       cut->rows[link - 1].opened <= log->last;
}

bool dp_cut_next_witness(const struct dp_cut *cut, size_t *position, qr_group *ret_group)
{
	while (*position < cut->row_count) {
		const struct dp_cut_row *row = &cut->rows[(*position)++];

		if (row->kind != DP_CUT_REFERENCE || dp_cut_find_log(cut, row->group) != NULL ||
		    !is_undecided(cut, dp_cut_find_log(cut, row->source), &row->key))
			continue;
		for (struct dp_cut_log *log = cut->logs; log != cut->logs + cut->log_count; log++) {
			if (!log->is_witness && is_undecided(cut, log, &row->key)) {
				*ret_group = row->group;
				return true;
			}
		}
	}
	return false;
}

/* ---- snapshots ---- */

static void add_saved_page(struct dp_cut *cut, struct dp_cut_log *log,
			   const struct dp_transaction *saved, uint32_t page,
			   const struct dp_cursors *cursors)
{
	const struct wire_part header = {
		.id.home = saved->home,
		.op = saved->prepared != 0 ? WIRE_PART_PREPARE : WIRE_PART_ADD,
		.offset = saved->offset,
		.participants = dp_participants_page(saved, page),
	};
	struct dp_cut_row *part = join(cut, log, saved->key, &header);
	const struct qr_cursor *cursor = dp_cursor_named(cursors, saved->offset.name);
	bool has_moved = part->claim != 0 && cursor->name[0] != '\0' &&
			 cursor->offset == saved->offset.until &&
			 dp_cursor_has_reached(cursor, &saved->offset) &&
			 cursor->time_ns >= saved->time_ns;

	if (saved->marked != 0 || has_moved)
		note_effect(part, log);
	if (saved->marked != 0)
		part->marked = log->base;
}

enum qr_error dp_cut_add_snapshot(struct dp_cut *cut, struct dp_cut_log *log,
				  const struct store_snapshot *snapshot,
				  const struct dp_partition_state *state)
{
	const struct dp_transactions *table = &state->transactions;

	log->last = log->base = snapshot->base.index;
	log->last_ns = log->base_ns = snapshot->time_ns;
	log->outcome_count = table->outcomes.rows.count;
	for (uint32_t s = 0; s < state->cursors.slots.used; s++)
		note_base(log, s, dp_cursor_newest(&state->cursors, s));
	for (uint32_t o = 0, row = table->outcomes.oldest; o < log->outcome_count; o++) {
		const struct dp_outcome_row *outcome = dp_outcome_at(&table->outcomes, row);

		if (!reserve(cut))
			return QR_NO_MEMORY;
		(void)add_row(cut, log, outcome->key, DP_CUT_OUTCOME, log->group);
		row = outcome->newer;
	}
	for (uint32_t p = 0; p < table->count; p++) {
		const struct dp_transaction *part = table->parts[p];

		for (uint32_t page = 0;
		     page == 0 || dp_participants_page(part, page).size_bytes != 0; page++) {
			if (!reserve(cut))
				return QR_NO_MEMORY;
			add_saved_page(cut, log, part, page, &state->cursors);
		}
	}
	return QR_OK;
}

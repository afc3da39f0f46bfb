/*
 * The table of cursors (cursors.h). A crash forgets it; snapshots and the log bring it back.
 *
 * A leader writes a slot only when its previous write is committed. A follower learns of that
 * commit from the next write, and may then still have to save the version before both. So the list
 * has room for two writes of a slot, and for twice as many as can be uncommitted. A replica that
 * lags further drops committed writes, and cannot save the table until it has applied them.
 */
#include "consensus/base/crc.h"
#include "consensus/wire/election.h"
#include "dataplane/partition/table.h"

#define WRITES_MAX ((size_t)2 * DP_CURSORS_UNCOMMITTED_MAX)
#define NEAR_SLOTS 64

/* The writes grow away from the slots, so a few of each share a page. */
struct dp_cursors dp_cursors_create(struct qr_arena *arena, struct qr_arena *overflow,
				    uint32_t limit)
{
	struct dp_cursor_write *writes = qr_arena_take(arena, WRITES_MAX * sizeof(*writes), 64);
	struct dp_cursors cursors = {
		.slots = {.row_bytes = sizeof(struct dp_cursor_slot),
			  .capacity = limit + DP_CURSORS_SPARE,
			  .near_count = NEAR_SLOTS},
		.writes = writes != NULL ? writes + WRITES_MAX : NULL,
	};

	dp_rows_init(&cursors.slots, arena, overflow);
	return cursors;
}

void dp_cursors_clear(struct dp_cursors *cursors)
{
	*cursors = (struct dp_cursors){.slots = cursors->slots,
				       .writes = cursors->writes + cursors->write_count};
	dp_rows_clear(&cursors->slots);
}

/* ---- looking up ---- */

uint32_t dp_name_hash(const char *name)
{
	return dp_row_hash(qr_crc32c(0, (const uint8_t *)name, strlen(name)));
}

const struct qr_cursor *dp_cursor_newest(const struct dp_cursors *cursors, uint32_t slot)
{
	static const struct qr_cursor none;

	if (slot >= cursors->slots.used)
		return &none;
	return &((const struct dp_cursor_slot *)dp_rows_at(&cursors->slots, slot))->cursor;
}

const struct qr_cursor *dp_cursor_at(const struct dp_cursors *cursors, uint32_t slot,
				     qr_index applied)
{
	const struct qr_cursor *cursor = dp_cursor_newest(cursors, slot);

	for (uint32_t w = 0; cursor->index > applied && w < cursors->write_count; w++) {
		if (cursors->writes[w].slot == slot)
			cursor = &cursors->writes[w].before;
	}
	return cursor;
}

uint32_t dp_cursors_find(const struct dp_cursors *cursors, const char *name, qr_index applied)
{
	size_t size_bytes = strlen(name) + 1;
	uint32_t hash = dp_name_hash(name);
	uint32_t slot = DP_ROW_NONE;

	for (uint32_t w = 0; cursors->freed > applied && w < cursors->write_count; w++) {
		const struct dp_cursor_write *write = &cursors->writes[w];

		if (write->index > applied && write->before.index <= applied &&
		    memcmp(write->before.name, name, size_bytes) == 0)
			return write->slot;
	}
	do {
		slot = dp_rows_next(&cursors->slots, hash, slot);
	} while (slot != DP_ROW_NONE &&
		 memcmp(dp_cursor_newest(cursors, slot)->name, name, size_bytes) != 0);
	return slot;
}

const struct qr_cursor *dp_cursor_named(const struct dp_cursors *cursors, const char *name)
{
	return dp_cursor_newest(cursors, dp_cursors_find(cursors, name, UINT64_MAX));
}

bool dp_cursors_mark_machine(const struct dp_cursors *cursors)
{
	return dp_cursor_named(cursors, WIRE_MACHINE_CURSOR)->name[0] != '\0';
}

bool dp_cursors_guard_outputs(const struct dp_cursors *cursors, const char *name)
{
	return strcmp(name, WIRE_OUTPUTS_GROUP) == 0 && dp_cursors_mark_machine(cursors);
}

bool dp_cursor_has_reached(const struct qr_cursor *cursor, const struct wire_claim *claim)
{
	return !wire_output_is_before(
		wire_output_position_of(cursor->name, cursor->offset, &cursor->note),
		wire_output_position_of(claim->name, claim->until, &claim->note));
}

bool dp_cursors_can_write(const struct dp_cursors *cursors, qr_index commit)
{
	return cursors->write_count < DP_CURSORS_UNCOMMITTED_MAX ||
	       cursors->writes[DP_CURSORS_UNCOMMITTED_MAX - 1].index <= commit;
}

/* ---- the life cycle ---- */

static void put(struct dp_cursors *cursors, uint32_t slot, const struct qr_cursor *cursor)
{
	struct dp_cursor_slot *row = dp_rows_at(&cursors->slots, slot);

	dp_rows_extend(&cursors->slots, slot);
	if (row->cursor.name[0] != '\0')
		dp_rows_vacate(&cursors->slots, slot);
	if (cursor->name[0] != '\0')
		dp_rows_occupy(&cursors->slots, slot, dp_name_hash(cursor->name));
	row->cursor = *cursor;
}

static void drop_write(struct dp_cursors *cursors, uint32_t position)
{
	if (cursors->dropped < cursors->writes[position].index)
		cursors->dropped = cursors->writes[position].index;
	memmove(cursors->writes + 1, cursors->writes, position * sizeof(*cursors->writes));
	cursors->writes++;
	cursors->write_count--;
}

static bool append(struct dp_partition_state *state, const struct store_entry *entry,
		   struct qr_span payload)
{
	struct dp_cursors *cursors = &state->cursors;
	const struct qr_cursor *before;
	struct qr_cursor cursor;
	struct qr_reader reader;
	uint32_t slot;

	if (entry->kind != QR_ENTRY_CURSOR)
		return true;
	reader = qr_reader_over(payload.data, payload.size_bytes);
	slot = qr_slot_read(&reader);
	cursor = qr_cursor_read(&reader);
	before = dp_cursor_newest(cursors, slot);
	if (reader.failed || qr_reader_left(&reader) != 0 || slot >= cursors->slots.capacity ||
	    cursor.index != entry->index || before->index > entry->commit ||
	    !dp_cursors_can_write(cursors, entry->commit))
		return false;
	if (entry->format < STORE_FORMAT_PACKED &&
	    (slot >= QR_CURSORS_SMALL || cursor.offset > entry->first_offset))
		return false;
	for (uint32_t w = 0; w < cursors->write_count; w++) {
		if (w == WRITES_MAX - 1 ||
		    (cursors->writes[w].slot == slot && cursors->writes[w].index < before->index))
			drop_write(cursors, w);
	}
	*--cursors->writes = (struct dp_cursor_write){entry->index, *before, .slot = slot};
	cursors->write_count++;
	put(cursors, slot, &cursor);
	if (cursor.name[0] == '\0')
		cursors->freed = entry->index;
	return true;
}

static void undo(struct dp_partition_state *state, qr_index to)
{
	struct dp_cursors *cursors = &state->cursors;

	while (cursors->write_count != 0 && cursors->writes->index > to) {
		put(cursors, cursors->writes->slot, &cursors->writes->before);
		cursors->writes++;
		cursors->write_count--;
	}
	if (cursors->freed > to)
		cursors->freed = to;
}

static bool can_save(const struct dp_partition_state *state)
{
	return state->cursors.dropped <= state->applied;
}

static void save(const struct dp_partition_state *state, struct qr_writer *writer)
{
	const struct dp_cursors *cursors = &state->cursors;
	uint32_t count = cursors->slots.used;

	while (count != 0 && dp_cursor_at(cursors, count - 1, state->applied)->index == 0)
		count--;
	qr_slot_write(writer, count);
	for (uint32_t s = 0; s < count; s++)
		qr_cursor_write(writer, dp_cursor_at(cursors, s, state->applied));
}

static bool restore(struct dp_partition_state *state, const struct store_prefix *base,
		    struct qr_reader *reader)
{
	struct dp_cursors *cursors = &state->cursors;
	bool is_packed = dp_partition_format(state, base->index) >= STORE_FORMAT_PACKED;
	uint32_t count = qr_slot_read(reader);

	if (count > (is_packed ? cursors->slots.capacity : QR_CURSORS_SMALL))
		return false;
	cursors->freed = base->index;
	for (uint32_t s = 0; s < count; s++) {
		const struct qr_cursor cursor = qr_cursor_read(reader);

		if (cursor.index > base->index || (cursor.offset > base->offset && !is_packed))
			return false;
		put(cursors, s, &cursor);
	}
	return true;
}

const struct dp_table dp_cursors_table = {
	.since = STORE_FORMAT_CLOSABLE,
	.image_bytes = QR_SLOT_MAX_BYTES + DP_CURSORS_SPARE * QR_CURSOR_MAX_BYTES,
	.row_bytes = QR_CURSOR_MAX_BYTES,
	.append = append,
	.truncate = undo,
	.can_save = can_save,
	.save = save,
	.restore = restore,
};

/* The table of cursors (cursors.h). A crash forgets it; snapshots and the log bring it back. */
#include "dataplane/partition/table.h"

#define OLDER_BYTES ((DP_CURSOR_VERSIONS - 1) * sizeof(struct qr_cursor))

const struct qr_cursor *dp_cursor_at(const struct dp_cursor_slot *slot, qr_index applied)
{
	uint32_t version = 0;

	while (version < DP_CURSOR_VERSIONS - 1 && slot->versions[version].index > applied)
		version++;
	return &slot->versions[version];
}

uint32_t dp_cursors_find(const struct dp_cursors *cursors, const char *name, qr_index applied)
{
	size_t size_bytes = strlen(name) + 1;
	uint32_t s = 0;

	while (s < cursors->used &&
	       memcmp(cursors->slots[s].versions[0].name, name, size_bytes) != 0 &&
	       memcmp(dp_cursor_at(&cursors->slots[s], applied)->name, name, size_bytes) != 0)
		s++;
	return s;
}

static bool append(struct dp_partition_state *state, const struct store_entry *entry,
		   struct qr_span payload)
{
	struct dp_cursors *cursors = &state->cursors;
	struct qr_cursor *versions;
	struct qr_cursor cursor;
	struct qr_reader reader;
	uint8_t slot;

	if (entry->kind != QR_ENTRY_CURSOR)
		return true;
	reader = qr_reader_over(payload.data, payload.size_bytes);
	slot = qr_read_u8(&reader);
	cursor = qr_cursor_read(&reader);
	if (reader.failed || qr_reader_left(&reader) != 0 || slot >= QR_CURSOR_SLOTS ||
	    cursor.index != entry->index || cursor.offset > entry->first_offset)
		return false;
	while (cursors->used <= slot)
		cursors->slots[cursors->used++] = (struct dp_cursor_slot){0};
	versions = cursors->slots[slot].versions;
	if (versions[0].index > entry->commit)
		return false;
	memmove(&versions[1], &versions[0], OLDER_BYTES);
	versions[0] = cursor;
	if (cursor.name[0] == '\0')
		cursors->freed = entry->index;
	return true;
}

/* Only a slot's newest version can be uncommitted. */
static void undo(struct dp_partition_state *state, qr_index to)
{
	struct dp_cursors *cursors = &state->cursors;

	for (uint32_t s = 0; s < cursors->used; s++) {
		struct qr_cursor *versions = cursors->slots[s].versions;

		if (versions[0].index > to)
			memmove(&versions[0], &versions[1], OLDER_BYTES);
	}
	if (cursors->freed > to)
		cursors->freed = to;
}

static bool can_save(const struct dp_partition_state *state)
{
	for (uint32_t s = 0; s < state->cursors.used; s++) {
		if (dp_cursor_at(&state->cursors.slots[s], state->applied)->index > state->applied)
			return false;
	}
	return true;
}

static void save(const struct dp_partition_state *state, struct qr_writer *writer)
{
	const struct dp_cursor_slot *slots = state->cursors.slots;
	uint32_t count = state->cursors.used;

	while (count != 0 && dp_cursor_at(&slots[count - 1], state->applied)->index == 0)
		count--;
	qr_write_u8(writer, (uint8_t)count);
	for (uint32_t s = 0; s < count; s++)
		qr_cursor_write(writer, dp_cursor_at(&slots[s], state->applied));
}

static bool restore(struct dp_partition_state *state, const struct store_prefix *base,
		    struct qr_reader *reader)
{
	struct dp_cursors *cursors = &state->cursors;
	uint8_t count = qr_read_u8(reader);

	cursors->freed = base->index;
	while (cursors->used < count && count <= QR_CURSOR_SLOTS) {
		const struct qr_cursor cursor = qr_cursor_read(reader);

		if (cursor.index > base->index || cursor.offset > base->offset)
			return false;
		cursors->slots[cursors->used++] = (struct dp_cursor_slot){.versions = {cursor}};
	}
	return count <= QR_CURSOR_SLOTS;
}

const struct dp_table dp_cursors_table = {
	.since = STORE_FORMAT_CLOSABLE,
	.image_bytes = 1 + (size_t)QR_CURSOR_SLOTS * QR_CURSOR_MAX_BYTES,
	.append = append,
	.truncate = undo,
	.can_save = can_save,
	.save = save,
	.restore = restore,
};

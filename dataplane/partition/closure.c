/*
 * The entry that closes a log for deletion. No record and no session follows it, so once it is
 * committed, no replica can acknowledge a later append, however stale its roster is.
 *
 * No-ops, configurations and trims may follow: a new leader needs its no-op to commit the close
 * entry, and a closed log whose deletion was interrupted must not block the removal of a node.
 */
#include "dataplane/partition/table.h"

static bool append(struct dp_partition_state *state, const struct store_entry *entry,
		   struct qr_span payload)
{
	if (entry->kind == QR_ENTRY_DATA || entry->kind == QR_ENTRY_SESSION)
		return state->close_index == 0;
	if (entry->kind != QR_ENTRY_CLOSE)
		return true;
	if (state->close_index != 0 || payload.size_bytes != 0)
		return false;
	state->close_index = entry->index;
	return true;
}

static void undo(struct dp_partition_state *state, qr_index to)
{
	if (state->close_index > to)
		state->close_index = 0;
}

static void save(const struct dp_partition_state *state, struct qr_writer *writer)
{
	qr_write_u64(writer, dp_partition_is_closed(state) ? state->close_index : 0);
}

static bool restore(struct dp_partition_state *state, const struct store_prefix *base,
		    struct qr_reader *reader)
{
	state->close_index = qr_read_u64(reader);
	return state->close_index <= base->index;
}

const struct dp_table dp_closure_table = {
	.since = STORE_FORMAT_CLOSABLE,
	.image_bytes = sizeof(uint64_t),
	.append = append,
	.truncate = undo,
	.save = save,
	.restore = restore,
};

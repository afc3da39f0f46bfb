/*
 * Closing a log, which is how its deletion takes effect in the log itself.
 *
 * The leader appends a close entry. No record and no session follows that entry, so once it is
 * committed, no replica can acknowledge a later append, however stale its roster is. No-ops,
 * configurations and trims may follow: a new leader needs its no-op to commit the close entry, and
 * a closed log whose deletion was interrupted must not block the removal of a node.
 *
 * Until the commit, appends receive BUSY, because the next leader may cut the entry off. Afterwards
 * clients receive UNKNOWN_GROUP, as they will when the replica is gone.
 *
 * A crash loses nothing: recovery finds the entry in the log, or its index in a snapshot.
 */
#include "dataplane/node/append.h"
#include "dataplane/node/internal.h"

#include "consensus/wire/known.h"

_Static_assert(WIRE_CLOSE_FORMAT == STORE_FORMAT_CLOSABLE, "daemons check for this format");

/** The control log, the daemons' logs ('_') and configured logs are never deleted. */
static bool is_permanent(const struct dp_core *core, const struct dp_group *group)
{
	return group->config.group < core->config.made_first || group->config.name[0] == '_';
}

enum qr_error dp_close_request(struct dp_core *core, struct dp_group *group)
{
	enum qr_error error = dp_group_leader_refusal(group);

	group->wants_close = false;
	if (is_permanent(core, group))
		return QR_DENIED;
	if (dp_group_is_closed(group))
		return QR_OK;
	if (error != QR_OK)
		return error;
	if (group->close_index != 0 || core->stopping || group->wants_noop ||
	    !raft_can_propose(&group->raft))
		return QR_BUSY;
	error = dp_format_refusal(core, group, STORE_FORMAT_CLOSABLE);
	if (error != QR_OK)
		return error;
	error = dp_append_closure(core, group);
	if (error != QR_BUSY)
		return error == QR_OK ? QR_BUSY : error;
	/* Thousands of partitions share a few windows: each takes the next one that is free. */
	group->wants_close = true;
	dp_group_touch(group);
	return QR_BUSY;
}

bool dp_close_append(struct dp_group *group, const struct store_entry *entry)
{
	if (entry->kind == RAFT_ENTRY_DATA || entry->kind == RAFT_ENTRY_SESSION)
		return group->close_index == 0;
	if (entry->kind != RAFT_ENTRY_CLOSE)
		return true;
	if (group->close_index != 0 || entry->payload_bytes != 0)
		return false;
	group->close_index = entry->index;
	return true;
}

void dp_close_cut(struct dp_group *group, qr_index to)
{
	if (group->close_index > to)
		group->close_index = 0;
}

void dp_close_save(const struct dp_group *group, qr_index index, struct qr_writer *writer)
{
	qr_write_u64(writer, group->close_index <= index ? group->close_index : 0);
}

bool dp_close_restore(struct dp_group *group, const struct store_prefix *base,
		      struct qr_reader *reader)
{
	group->close_index = qr_read_u64(reader);
	return !reader->failed && group->close_index <= base->index;
}

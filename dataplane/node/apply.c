/*
 * What committed entries do to a group: sessions and chunks enter the committed view of the table,
 * the log may begin later, and readers that wait for its end are answered. Each is walked once, in
 * order, as long as the window holds it; of those that it does not hold the table knows enough.
 *
 * A crash forgets it all; a start walks the log behind its snapshot again.
 */
#include "dataplane/node/append.h"
#include "dataplane/node/internal.h"
#include "dataplane/node/probe.h"
#include "dataplane/node/wait.h"

static void commit_session_changes(struct dp_group *group, struct qr_span payload)
{
	struct qr_reader reader = qr_reader_over(payload.data, payload.size_bytes);
	struct store_session_change change;

	while (store_session_change_next(&reader, &change) == QR_OK)
		dp_sessions_commit_change(group->sessions, &change);
}

static uint64_t commit_chunks(struct dp_group *group, qr_offset offset, struct qr_span payload)
{
	struct qr_reader reader = qr_reader_over(payload.data, payload.size_bytes);
	struct store_chunk chunk;
	struct qr_span body;
	uint64_t chunks = 0;

	while (store_chunk_next(&reader, &chunk, &body) == QR_OK) {
		dp_sessions_commit_chunk(group->sessions, &chunk, offset);
		offset += chunk.count;
		chunks++;
	}
	return chunks;
}

/** Walk an entry that the window holds. @return false: only the disk has it now. */
static bool apply_entry(struct dp_core *core, struct dp_group *group, qr_index index)
{
	struct store_location at;
	struct qr_span bytes;
	struct qr_span payload;

	if (store_window_entry(group->log, index, &at, &bytes) != QR_OK)
		return false;
	payload = (struct qr_span){bytes.data + STORE_ENTRY_HEADER_BYTES,
				   bytes.size_bytes - STORE_ENTRY_HEADER_BYTES};
	if (at.kind == RAFT_ENTRY_SESSION) {
		commit_session_changes(group, payload);
		dp_append_sessions_committed(core, group);
	} else if (at.kind == RAFT_ENTRY_TRIM) {
		dp_retain_commit(group, index);
	} else if (at.kind == RAFT_ENTRY_DATA) {
		uint64_t chunks = commit_chunks(group, at.first_offset, payload);

		if (group->raft.role == RAFT_LEADER) {
			core->stats.acked_records += at.record_count;
			core->stats.acked_chunks += chunks;
		}
	}
	group->committed_end = at.first_offset + at.record_count;
	group->applied_time_ns = store_entry_time(bytes.data);
	group->applied = index;
	return true;
}

void dp_apply_prefix(struct dp_core *core, struct dp_group *group, qr_index commit, qr_offset end)
{
	uint64_t chunks = dp_sessions_commit_upto(group->sessions, commit);

	if (dp_group_is_leader(group)) {
		core->stats.acked_records += end - group->committed_end;
		core->stats.acked_chunks += chunks;
	}
	dp_append_sessions_committed(core, group);
	dp_retain_commit(group, commit);
	group->committed_end = end;
	group->applied_time_ns = store_log_time(group->log, commit);
	group->applied = commit;
}

/**
 * What a restart found in the log and only now turns out to be committed may have left the window:
 * the table knows the entry of every chunk, so it can be told at once. If the index has forgotten
 * where the records of that entry end, a later commit does it: no correct leader's lags so far.
 */
void dp_apply_unseen(struct dp_core *core, struct dp_group *group, qr_index commit)
{
	qr_offset end;

	if (store_log_offset_after(group->log, commit, &end) == QR_OK)
		dp_apply_prefix(core, group, commit, end);
}

static void note_quorum(struct dp_core *core, const struct dp_group *group, qr_index index)
{
	qr_ns closed_ns = group->times[index % DP_TIMES].closed_ns;

	if (group->raft.role != RAFT_LEADER || closed_ns == 0)
		return;
	qr_histogram_record(&core->stats.stages[WIRE_STAGE_QUORUM], core->now_ns - closed_ns);
	DP_PROBE_QUORUM(group->config.group, index, core->now_ns - closed_ns);
}

void dp_apply_committed(struct dp_core *core, struct dp_group *group, qr_index commit)
{
	qr_offset end_before = group->committed_end;

	group->committed_ns = core->now_ns;
	while (group->applied < commit) {
		dp_snapshot_offer(core, group);
		if (!apply_entry(core, group, group->applied + 1)) {
			dp_apply_unseen(core, group, commit);
			break;
		}
		note_quorum(core, group, group->applied);
	}
	store_release(group->log, group->applied);
	dp_read_tail_applied(core, group);
	if (dp_group_is_closed(group))
		dp_read_end(core, group); /* waiting readers ask again, and learn of the deletion */
	if (group->parked_count != 0)
		core->parked.look_at_ns = 0;
	if (group->committed_end != end_before)
		dp_wait_committed(core, group);
}

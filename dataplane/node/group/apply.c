/*
 * Committed entries enter the partition's state, and the clients that wait for them are answered.
 * Each entry is applied once, in order: with its payload if the window still holds it, else
 * without.
 *
 * A crash loses the state; recovery rebuilds it from a snapshot and the log.
 */
#include "dataplane/node/clients/clients.h"
#include "dataplane/node/group/life.h"
#include "dataplane/node/leader/leader.h"
#include "dataplane/node/probe.h"

static void apply(struct dp_core *core, struct dp_group *group, const struct dp_commit *commit)
{
	struct dp_partition_state *partition = group->partition;
	uint64_t records = commit->end - partition->committed_end;
	uint64_t chunks_before = partition->committed_chunks;
	struct dp_trim trim;

	dp_partition_commit(partition, commit);
	if (dp_group_is_leader(group)) {
		core->stats.acked_records += records;
		core->stats.acked_chunks += partition->committed_chunks - chunks_before;
		if (partition->transactions.count != 0)
			dp_undecided_note(core, group);
	}
	if (commit->kind == QR_ENTRY_DATA)
		return;
	dp_opens_committed(core, group);
	dp_cursors_answer(core, group, QR_OK);
	while (dp_partition_take_trim(partition, &trim)) {
		store_offload(group->log, &trim.start,
			      trim.kept); /* the store keeps the latest start */
	}
}

/** Apply the next entry from the window. Returns false if only the disk has it. */
static bool apply_next(struct dp_core *core, struct dp_group *group)
{
	struct dp_commit commit = {.index = group->partition->applied + 1};
	struct store_location at;
	struct qr_span bytes;

	if (store_window_entry(group->log, commit.index, &at, &bytes) != QR_OK)
		return false;
	commit.end = at.first_offset + at.record_count;
	commit.time_ns = store_entry_time(bytes.data);
	commit.kind = at.kind;
	commit.payload = dp_payload_of(bytes);
	apply(core, group, &commit);
	return true;
}

void dp_apply_prefix(struct dp_core *core, struct dp_group *group, qr_index index, qr_offset end)
{
	uint64_t time_ns = store_log_time(group->log, index);
	const struct dp_commit commit = {
		.index = index,
		.end = end,
		.time_ns = time_ns != 0 ? time_ns : store_snapshot_time(group->log, index),
	};

	apply(core, group, &commit);
}

/** If the log's index has forgotten where the entry's records end, a later commit covers them. */
void dp_apply_unseen(struct dp_core *core, struct dp_group *group, qr_index commit)
{
	qr_offset end;

	if (store_log_offset_after(group->log, commit, &end) == QR_OK)
		dp_apply_prefix(core, group, commit, end);
}

static void record_quorum_latency(struct dp_core *core, struct dp_group *group, qr_index index)
{
	qr_ns closed_ns = group->closed_ns[index % DP_TIMES];

	if (group->status->role != QR_ROLE_LEADER || closed_ns == 0)
		return;
	group->leader.quorum_ns = core->now_ns - closed_ns;
	if (dp_append_awaits_disk(group))
		dp_cadence_committed(&core->leaders.cadence, closed_ns, core->now_ns);
	qr_histogram_record(&core->stats.stages[WIRE_STAGE_QUORUM], core->now_ns - closed_ns);
	DP_PROBE_QUORUM(group->config.group, index, core->now_ns - closed_ns);
}

void dp_apply_committed(struct dp_core *core, struct dp_group *group, qr_index commit)
{
	qr_offset end_before = group->partition->committed_end;
	qr_offset visible_before = dp_readable_end(group, false);

	group->committed_ns = core->now_ns;
	while (group->partition->applied < commit) {
		dp_snapshot_offer(core, group);
		if (!apply_next(core, group)) {
			dp_apply_unseen(core, group, commit);
			break;
		}
		record_quorum_latency(core, group, group->partition->applied);
	}
	store_release(group->log, group->partition->applied);
	dp_tail_applied(core, group);
	if (dp_partition_is_closed(group->partition))
		dp_read_end(core, group); /* waiting readers ask again, and learn of the deletion */
	if (group->has_held_read)
		core->clients.slots_due_ns = 0;
	group->has_held_read = false;
	if (group->parked_count != 0)
		core->clients.parked.look_at_ns = 0;
	if (group->partition->committed_end != end_before ||
	    dp_readable_end(group, false) != visible_before)
		dp_wait_committed(core, group);
}

/* Queries about one group: which entries it has, and whether it can serve. */
#include "dataplane/node/group/life.h"

struct qr_span dp_group_payload(const struct dp_group *group, qr_index index)
{
	struct store_location at;
	struct qr_span bytes;
	enum qr_error error = store_window_entry(group->log, index, &at, &bytes);

	QR_ASSERT(error == QR_OK);
	return dp_payload_of(bytes);
}

qr_index dp_group_readable(const struct dp_group *group)
{
	qr_index verified = store_log_durable(group->log).index;

	if (group->phase == DP_PHASE_RUNNING)
		return group->partition->applied;
	if (!group->awaits_repair)
		return 0;
	return verified < group->commit_hint ? verified : group->commit_hint;
}

/*
 * An entry inside the settled (known committed) prefix may itself be uncommitted: if the disk lost
 * writes, a truncated entry may survive there and still chain to its predecessor. But a leader only
 * appends. So if our last entry has the term of a later, committed entry, both were in the same
 * leader's log, and ours is committed with all entries before it.
 */
void dp_group_note_committed(struct dp_group *group, qr_index index, qr_term term)
{
	qr_index last = store_log_last(group->log);

	QR_ASSERT(group->awaits_repair);
	if (index > last)
		index = last;
	if (index > group->commit_hint && dp_partition_term(group->partition, index) == term)
		group->commit_hint = index;
}

struct wire_base dp_group_base(const struct dp_group *group)
{
	const struct dp_cursors *cursors = &group->partition->cursors;
	qr_index applied = group->partition->applied;
	uint32_t slot = dp_cursors_find(cursors, WIRE_BASE_CURSOR, applied);
	const struct qr_cursor *cursor = dp_cursor_at(cursors, slot, applied);

	if (!wire_is_base_cursor(cursor->name) || cursor->index > applied || cursor->member == 0)
		return (struct wire_base){0};
	return wire_base_of(cursor);
}

qr_offset dp_group_start(const struct dp_group *group)
{
	const struct wire_base base = dp_group_base(group);
	qr_offset start = base.id != 0 ? base.start : store_log_agreed_offset(group->log);
	qr_offset cutoff = dp_partition_cutoff(group->partition);

	return cutoff > start ? cutoff : start;
}

qr_offset dp_group_kept(const struct dp_group *group)
{
	return qr_later(store_log_agreed_offset(group->log), dp_partition_cutoff(group->partition));
}

uint64_t dp_group_offloaded(const struct dp_group *group)
{
	return qr_later(store_log_start(group->log).offset, dp_group_kept(group)) -
	       dp_group_kept(group);
}

bool dp_group_has_deleted(const struct dp_group *group, qr_offset offset)
{
	const struct dp_partition_state *partition = group->partition;
	const struct dp_cursors *cursors = &partition->cursors;
	bool may_get_base =
		group->config.settings.compaction != QR_COMPACTION_OFF ||
		dp_cursors_find(cursors, WIRE_BASE_CURSOR, partition->applied) != DP_ROW_NONE;

	if (offset >= dp_group_start(group))
		return false;
	return !may_get_base || dp_group_base(group).id != 0 ||
	       offset < dp_partition_cutoff(partition) ||
	       (dp_group_is_leader(group) && !group->leader.wants_noop &&
		partition->applied >= group->status->term_start);
}

enum qr_error dp_group_refusal(const struct dp_group *group)
{
	/* A client would blame its own settings for QR_CONFIG, and try no other replica. */
	if (group->phase == DP_PHASE_DAMAGED)
		return group->damage == QR_CONFIG ? QR_NO_QUORUM : group->damage;
	/* Recovery lacks an entry that no other member could supply so far. */
	if (group->awaits_repair && group->loss.lost_index == store_log_last(group->log) + 1)
		return QR_CORRUPT;
	if (group->phase != DP_PHASE_RUNNING)
		return QR_BUSY;
	return dp_partition_is_closed(group->partition) ? QR_UNKNOWN_GROUP : QR_OK;
}

enum qr_error dp_group_condition(const struct dp_group *group)
{
	enum qr_error condition;

	if (group->phase == DP_PHASE_DAMAGED)
		return group->damage;
	if (group->phase != DP_PHASE_RUNNING)
		return group->phase == DP_PHASE_LOST ? QR_CORRUPT : dp_group_refusal(group);
	condition = store_log_condition(group->log);
	/* The next entry can never be accepted: its leader is configured with more sessions. */
	if (condition == QR_OK && dp_sessions_crowded(group->sessions) > group->status->last)
		return QR_CONFIG;
	return condition;
}

/*
 * A recovering group answers NOT_LEADER. BUSY would make the client wait for this node, which a
 * hung disk can keep in recovery for ever while another node leads.
 */
enum qr_error dp_group_leader_refusal(const struct dp_group *group)
{
	if (group->phase == DP_PHASE_DAMAGED)
		return dp_group_refusal(group);
	return dp_group_is_leader(group) ? QR_OK : QR_NOT_LEADER;
}

void dp_group_set_floor(struct dp_group *group)
{
	const struct store_snapshot *snapshot = store_snapshot_to_give(group->log);
	struct store_prefix origin = store_log_origin(group->log);

	/* Earlier entries may still exist, but a follower that lacks them gets the snapshot. */
	if (snapshot != NULL && origin.index != 0)
		origin = snapshot->base;
	qr_replica_set_floor(group->replica, origin.index, origin.term);
}

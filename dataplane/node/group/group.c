/* Questions about one group: what it has, and whether it can serve. */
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
	if (!group->mends)
		return 0;
	return verified < group->commit_hint ? verified : group->commit_hint;
}

/*
 * That an entry lies below the settled prefix does not make it one of the committed: where the disk
 * has lost writes, what was cut off there and replaced may be left, and follow what is in front.
 * But a term's leader only appends: if the last entry here is of the term of a later one that is
 * committed, it was in the same log, and is committed with all before it.
 */
void dp_group_note_committed(struct dp_group *group, qr_index index, qr_term term)
{
	qr_index last = store_log_last(group->log);

	QR_ASSERT(group->mends);
	if (index > last)
		index = last;
	if (index > group->commit_hint && dp_partition_term(group->partition, index) == term)
		group->commit_hint = index;
}

enum qr_error dp_group_refusal(const struct dp_group *group)
{
	if (group->phase == DP_PHASE_DAMAGED)
		return group->damage;
	/* It starts, and misses an entry that none of the others had so far. */
	if (group->mends && group->loss.lost_index == store_log_last(group->log) + 1)
		return QR_CORRUPT;
	if (group->phase != DP_PHASE_RUNNING)
		return QR_BUSY;
	return dp_partition_is_closed(group->partition) ? QR_UNKNOWN_GROUP : QR_OK;
}

enum qr_error dp_group_condition(const struct dp_group *group)
{
	enum qr_error condition;

	if (group->phase != DP_PHASE_RUNNING)
		return group->phase == DP_PHASE_LOST ? QR_CORRUPT : dp_group_refusal(group);
	condition = store_log_condition(group->log);
	/* The next entry is refused for ever: its leader is configured with more sessions. */
	if (condition == QR_OK && dp_sessions_crowded(group->sessions) > group->status->last)
		return QR_CONFIG;
	return condition;
}

/*
 * Not BUSY while it recovers: that is for who will serve soon, and a client waits for it; a disk
 * that does not answer keeps a node here for ever, and who leads is somebody else.
 */
enum qr_error dp_group_leader_refusal(const struct dp_group *group)
{
	if (group->phase == DP_PHASE_DAMAGED)
		return group->damage;
	return dp_group_is_leader(group) ? QR_OK : QR_NOT_LEADER;
}

void dp_group_set_floor(struct dp_group *group)
{
	const struct store_snapshot *given = store_snapshot_to_give(group->log);
	struct store_prefix origin = store_log_origin(group->log);

	/* What is in front of the snapshot may be there, but whoever lacks it needs a snapshot. */
	if (given != NULL && origin.index != 0)
		origin = given->base;
	qr_replica_set_floor(group->replica, origin.index, origin.term);
}

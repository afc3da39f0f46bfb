/*
 * Retention: the leader appends a trim entry that names the log's new start, and every replica
 * applies it once it is committed. So all replicas begin at the same record, whichever one leads.
 *
 * Records may be deleted if they lie more than retention_bytes back, or are older than the
 * retention age by the nodes' agreed time (cluster/clock.h). The cutoff hides them first
 * (expire.c). A log can begin only after a snapshot, so the disk keeps a little more than was
 * asked for.
 *
 * A compacted log gives up the segments that its base replaces, but not the base's own pieces. Its
 * cleaner applies the retention settings. On full disks a base may not fit, so the leader then
 * applies the retention age itself.
 *
 * The control log has no retention. Its records may go once a checkpoint replaces them.
 *
 * An operator's trim takes two steps. Its entry sets the cutoff, which hides the records at once
 * (dataplane/partition/trims.c). Retention then deletes the entries before the cutoff.
 *
 * Nothing deletes a record beyond the visible end, because no reader can have seen that record.
 * After a transaction has stalled readers, they get as long again to catch up, unless disks are
 * full (stalls.c).
 *
 * A trim waits for the archive, unless that would fill the disks with deleted records (archive.c).
 *
 * The leader delays a deletion for a follower that still needs the entries and makes progress.
 * Otherwise that follower would restart from a later snapshot again and again. The delay ends when
 * the log has doubled, or when disks are full, so a slow follower cannot fill the other disks.
 */
#include "consensus/wire/known.h"
#include "dataplane/node/clients/clients.h"
#include "dataplane/node/group/life.h"
#include "dataplane/node/leader/leader.h"
#include "dataplane/node/replication/replication.h"

#define HELD_STEPS_MIN 2       /* a follower may always delay this many deletions */
#define HOMES_KEPT_PERIODS 60u /* of reclaim_ns */

/** True if the log may still keep the entries before `start` for a follower. */
static bool may_hold(const struct dp_core *core, const struct dp_group *group,
		     const struct store_start *start)
{
	uint64_t segment_blocks = core->config.geometry.segment_blocks;
	uint64_t held_blocks =
		(start->segment - store_log_start(group->log).segment) * segment_blocks;
	uint64_t kept_blocks = store_log_tail(group->log) - start->segment * segment_blocks;
	uint64_t step_blocks = core->config.snapshot_blocks + segment_blocks;

	if (dp_room_is_full(core, group))
		return false;
	return held_blocks <= kept_blocks || held_blocks <= HELD_STEPS_MIN * step_blocks;
}

/** True if the deletion waits for a follower that needs entries before `start`. */
static bool is_held(const struct dp_core *core, struct dp_group *group,
		    const struct store_start *start)
{
	bool needed = false;

	for (uint32_t p = 0; p < core->peer_count; p++) {
		struct qr_follower follower =
			qr_replica_follower(group->replica, core->peers[p].config.node);

		if (follower.is_member && follower.match < start->before &&
		    dp_replicate_advances(core, &group->links[p], &follower)) {
			group->links[p].lags_retention = true;
			needed = true;
		}
	}
	return needed && may_hold(core, group, start);
}

/**
 * Where retention by size and age would begin the log. It deletes a base as a whole, and first
 * deletes its cursor, because a cursor whose pieces are missing stands for damage.
 */
static bool find_retained_start(struct dp_core *core, struct dp_group *group, qr_offset inner_limit,
				struct store_start *ret_start)
{
	const struct qr_log_settings *settings = &group->config.settings;
	bool is_compacted = settings->compaction != QR_COMPACTION_OFF;
	const struct store_retention retention = {
		.keep_blocks = is_compacted ? 0
					    : dp_expire_kept_blocks(core, group,
								    settings->retention_bytes),
		.inner_limit = inner_limit,
		.before_offset = dp_cleaning_expired_end(core, group),
		.before_ns = dp_clock_age_limit(core, group),
		.start_limit = dp_cleaning_first_unread(group) + 1};

	if (settings->compaction == QR_COMPACTION_ON ||
	    (is_compacted && !dp_room_is_full(core, group)) ||
	    !dp_archive_find_trim(core, group, retention, ret_start) ||
	    ret_start->before < dp_group_base(group).last)
		return false;
	return dp_cursors_delete(core, group, WIRE_BASE_CURSOR);
}

/**
 * The homes of Kafka's transactions have no records, and snapshots hold their state. They keep
 * recent entries only so that a restore can cut them back to the ends of other logs.
 */
static uint64_t homes_age_limit(const struct dp_core *core, const struct dp_group *group)
{
	struct qr_guarded_clock clock;

	if (group->partition->committed_end != 0 ||
	    strcmp(group->config.name, KAFKA_HOMES_LOG) != 0)
		return 0;
	clock = dp_clock_guarded(core, group);
	return qr_age_limit(&clock, HOMES_KEPT_PERIODS * core->config.reclaim_ns);
}

static bool find_new_start(struct dp_core *core, struct dp_group *group, qr_offset inner_limit,
			   struct store_start *ret_start)
{
	const struct wire_base base = dp_group_base(group);
	qr_offset cutoff = dp_partition_cutoff(group->partition);
	const struct store_retention unneeded[] = {
		{.before_offset = cutoff != 0 ? cutoff : group->leader.needed_offset,
		 .before_ns = homes_age_limit(core, group),
		 .inner_limit = inner_limit},
		{.before_offset = base.end,
		 .last = base.after,
		 .inner_limit = inner_limit != 0 ? UINT64_MAX : 0},
	};
	struct store_start start;

	dp_archive_begin_search(core, group);
	if (!find_retained_start(core, group, inner_limit, ret_start))
		*ret_start = (struct store_start){0};
	for (size_t r = 0; r < sizeof(unneeded) / sizeof(unneeded[0]); r++) {
		if (dp_archive_find_trim(core, group, unneeded[r], &start) &&
		    start.before > ret_start->before)
			*ret_start = start;
	}
	return ret_start->before != 0;
}

/**
 * The offset before which the log may now begin at an inner snapshot. Such trims are rare, so a
 * busy log keeps to whole segments. The trim that empties a log may be its last, so it waits
 * until the followers have taken their snapshots too.
 */
static qr_offset find_inner_limit(const struct dp_core *core, struct dp_group *group)
{
	const struct dp_leader *leader = &group->leader;
	qr_offset end = group->partition->committed_end;
	qr_ns period_ns = core->config.reclaim_ns;

	if (!dp_group_reclaims(core, group))
		return 0;
	if (!dp_room_is_full(core, group) && !dp_group_owes_space(core, group) &&
	    !dp_group_await(core, group,
			    qr_later(leader->trimmed_ns, leader->tenure_ns) + period_ns))
		return 0;
	return dp_group_start(group) == end &&
			       dp_group_await(core, group,
					      qr_later(leader->cut_ns, leader->tenure_ns) +
						      period_ns)
		       ? UINT64_MAX
		       : end;
}

/** Deleting goes before offloading. */
static void move_start(struct dp_core *core, struct dp_group *group)
{
	qr_offset inner_limit = find_inner_limit(core, group);
	struct store_start start;
	bool deletes = find_new_start(core, group, inner_limit, &start);
	qr_offset kept;

	if (!(deletes || dp_archive_find_offload(core, group, inner_limit != 0, &start)) ||
	    is_held(core, group, &start))
		return;
	kept = deletes ? start.offset : dp_group_kept(group);
	dp_archive_assert_trim(core, group, &start, kept);
	if (dp_append_trim(core, group, &start, kept) == QR_OK)
		group->leader.trim_index = group->status->last;
}

void dp_retain_tick(struct dp_core *core, struct dp_group *group)
{
	dp_stalls_tick(core, group);
	if (dp_history_awaits_settings(core))
		return;
	/* Wait until the trims of earlier leaders, and this leader's latest trim, are applied. */
	if (!dp_group_is_leader(group) || !qr_replica_can_propose(group->replica) ||
	    group->partition->applied < group->status->term_start ||
	    group->partition->applied < group->leader.trim_index) {
		dp_expire_pause(group);
		return;
	}
	/* No snapshot can follow an abandoned spill until another entry does. */
	if (group->leader.held_until_ns != 0)
		(void)!dp_append_empty(core, group, QR_ENTRY_NOOP);
	if (dp_expire_tick(core, group, dp_room_is_full(core, group)))
		group->leader.trim_index = group->status->last;
	move_start(core, group);
}

enum qr_error dp_retain_request(struct dp_core *core, struct dp_group *group, qr_offset before)
{
	const struct dp_partition_state *partition = group->partition;
	enum qr_error error = dp_group_leader_refusal(group);

	if (dp_group_is_internal(group))
		return QR_DENIED;
	if (dp_group_refusal(group) == QR_OK &&
	    (before == 0 || dp_group_has_deleted(group, before - 1)))
		return QR_OK;
	if (error != QR_OK)
		return error;
	if (core->stopping || group->leader.wants_noop || !qr_replica_can_propose(group->replica) ||
	    partition->applied < group->status->term_start ||
	    partition->applied < partition->cutoff.index)
		return QR_BUSY;
	if (before <= partition->cutoff.offset)
		return QR_OK;
	if (before > partition->committed_end)
		return QR_OUT_OF_RANGE;
	/* A state machine's cursor says which records a snapshot has replaced. */
	if (dp_cursors_mark_machine(&partition->cursors) &&
	    before > dp_cursor_named(&partition->cursors, WIRE_MACHINE_CURSOR)->offset)
		return QR_CONFIG;
	if (before > partition->transactions.visible_end)
		return QR_LOCKED;
	if (!dp_start_leases_end(core, group))
		return QR_BUSY;
	error = dp_append_cutoff(core, group, before);
	return error == QR_OK ? QR_BUSY : error;
}

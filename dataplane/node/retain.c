/*
 * Retention: the leader says where the log shall begin, in an entry like any other, and every
 * replica follows when that is committed. So they all begin at the same record, whoever leads.
 *
 * What lies further back than retention_bytes, or is older than the retention age by the time that
 * the nodes agree on (clock.h), may go. A log begins at a segment in front of which there is a
 * snapshot, so a little more is kept than asked.
 *
 * The control log has no retention. Its records may go once a checkpoint replaces them.
 *
 * The leader delays a deletion for a follower that still needs the entries and makes progress.
 * Otherwise that follower would restart from a later snapshot again and again. The delay ends when
 * the log has doubled, or when disks are full, so a slow follower cannot fill the other disks.
 */
#include "dataplane/node/append.h"
#include "dataplane/node/internal.h"

#define HELD_STEPS_MIN 2 /* a follower may always delay this many deletions */

/** It got something since it was last looked at, or has been told where to begin. */
static bool moves(const struct dp_core *core, struct dp_link *link,
		  const struct raft_progress *progress)
{
	qr_index to = progress->match > progress->offered ? progress->match : progress->offered;

	if (to != link->moved_to || link->moved_ns == 0) {
		link->moved_to = to;
		link->moved_ns = core->now_ns;
	}
	return core->now_ns - link->moved_ns < core->config.retention_hold_ns;
}

/** True if the log may still keep the entries before `start` for a follower. */
static bool may_hold(const struct dp_core *core, const struct dp_group *group,
		     const struct store_start *start)
{
	uint64_t segment_blocks = core->config.geometry.segment_blocks;
	uint64_t held_blocks =
		(start->segment - store_log_start(group->log).segment) * segment_blocks;
	uint64_t kept_blocks = store_log_tail(group->log) - start->segment * segment_blocks;
	uint64_t step_blocks = core->config.snapshot_blocks + segment_blocks;

	if (store_log_condition(group->log) == QR_NO_SPACE || !dp_room_in_quorum(core, group))
		return false;
	return held_blocks <= kept_blocks || held_blocks <= HELD_STEPS_MIN * step_blocks;
}

/** True if the deletion waits for a follower that needs entries before `start`. */
static bool is_held(const struct dp_core *core, struct dp_group *group,
		    const struct store_start *start)
{
	bool needed = false;

	for (uint32_t p = 0; p < core->peer_count; p++) {
		const struct raft_progress *progress =
			raft_progress_of(&group->raft, core->peers[p].config.node);

		if (progress != NULL && progress->match < start->before &&
		    moves(core, &group->links[p], progress)) {
			group->links[p].lags_retention = true;
			needed = true;
		}
	}
	return needed && may_hold(core, group, start);
}

static bool is_wanted(const struct dp_core *core, const struct dp_group *group,
		      struct store_start *ret_start)
{
	struct store_retention far = {.keep_blocks = group->config.settings.retention_bytes /
						     QR_BLOCK_BYTES,
				      .before_offset = group->needed_offset};
	struct store_retention old = {.before_ns = dp_clock_age_limit(core, group)};
	struct store_start start;
	bool wanted = store_trim_wanted(group->log, &far, ret_start);

	if (old.before_ns == 0 || !store_trim_wanted(group->log, &old, &start) ||
	    (wanted && start.segment <= ret_start->segment))
		return wanted;
	*ret_start = start;
	return true;
}

void dp_retain_tick(struct dp_core *core, struct dp_group *group)
{
	struct store_start start;

	/* What earlier leaders said of it is known, and so is what became of the latest of ours. */
	if (!dp_group_is_leader(group) || !raft_can_propose(&group->raft) ||
	    group->applied < group->raft.term_start || group->applied < group->trim_index ||
	    !is_wanted(core, group, &start) || is_held(core, group, &start))
		return;
	if (dp_append_trim(core, group, &start) == QR_OK)
		group->trim_index = group->raft.last;
}

/* ---- what the log says ---- */

bool dp_retain_append(struct dp_group *group, qr_index index, struct qr_span payload)
{
	struct dp_trim *oldest = &group->trims[0];
	struct store_start start;

	if (store_trim_decode(payload, &start) != QR_OK)
		return false;
	for (uint32_t t = 1; t < DP_TRIMS_MAX; t++) {
		if (group->trims[t].index < oldest->index)
			oldest = &group->trims[t];
	}
	*oldest = (struct dp_trim){.index = index, .start = start};
	return true;
}

void dp_retain_commit(struct dp_group *group, qr_index commit)
{
	for (uint32_t t = 0; t < DP_TRIMS_MAX; t++) {
		struct dp_trim *trim = &group->trims[t];

		if (trim->index == 0 || trim->index > commit)
			continue;
		(void)store_trim(group->log, &trim->start); /* the latest of them counts */
		trim->index = 0;
	}
}

void dp_retain_cut(struct dp_group *group, qr_index to)
{
	for (uint32_t t = 0; t < DP_TRIMS_MAX; t++) {
		if (group->trims[t].index > to)
			group->trims[t].index = 0;
	}
}

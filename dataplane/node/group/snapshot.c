/*
 * Saves and restores a partition's state (dataplane/partition) after a prefix of its log, so that
 * recovery reads only the entries that follow. The format is in docs/formats/snapshot.md.
 *
 * The state is copied within one turn, so it belongs to one index; the store writes the copy in the
 * background. Copying takes about a millisecond for 4,096 active sessions, and microseconds for
 * tens. All groups of a core share one buffer.
 *
 * A snapshot holds the committed state after one entry. Replicas choose the same entries wherever
 * they can, because each frees its log only up to a snapshot of its own. They choose the last entry
 * before a segment, the last of a period of append time or of a share of retention_bytes, the last
 * before a pause, and a cleaner's or a saver's write to its cursor.
 *
 * A crash loses the snapshot that was being written, never the one before.
 */
#include "consensus/wire/label.h"
#include "dataplane/node/group/life.h"

#define URGENT_PART 60u	   /* of reclaim_ns: the pause after which an urgent snapshot is taken */
#define SHARES 4u	   /* of retention_bytes */
#define SHARE_MIN_PART 16u /* of snapshot_blocks */
#define RETRY_NS ((qr_ns)16 * QR_MS)
#define GROUPS_PER_RETRY 16u /* the more groups may want the buffer, the rarer each one asks */

void dp_snapshot_create(struct dp_core *core, struct qr_arena *arena,
			const struct dp_core_config *config)
{
	size_t size_bytes = store_snapshot_bytes(config->checkpoints_max,
						 dp_partition_image_bytes(dp_core_limits(config)));
	uint8_t *data = qr_arena_take(arena, size_bytes, QR_BLOCK_BYTES);

	if (core != NULL)
		core->shared.snapshot_buffer = (struct store_snapshot_buffer){data, size_bytes};
}

/* ---- the shared buffer ---- */

bool dp_snapshot_claim(struct dp_core *core, struct dp_group *group)
{
	const struct dp_group *user = core->shared.snapshot_user;

	if (core->repairs.install.group != NULL)
		return false;
	/* A recovering group releases the buffer itself. A running group holds it until the store
	 * has written the snapshot, and a closing group until nothing is in flight. */
	if (user != NULL && (user->phase == DP_PHASE_RECOVERING ||
			     user->phase == DP_PHASE_CLOSING || store_snapshot_is_busy(user->log)))
		return false;
	core->shared.snapshot_user = group;
	return true;
}

void dp_snapshot_release(struct dp_core *core, struct dp_group *group)
{
	if (core->shared.snapshot_user == group)
		core->shared.snapshot_user = NULL;
}

/* ---- saving ---- */

static void take(struct dp_core *core, struct dp_group *group)
{
	struct store_snapshot_buffer buffer = core->shared.snapshot_buffer;
	struct qr_guarded_clock clock;
	struct qr_writer writer;

	if (store_snapshot_is_busy(group->log) || !dp_partition_can_save(group->partition) ||
	    !dp_snapshot_claim(core, group))
		return;
	group->snapshot_ns = core->now_ns;
	clock = dp_clock_guarded(core, group);
	dp_partition_expire(group->partition, &clock);
	writer = qr_writer_over(buffer.data + STORE_SNAPSHOT_STATE_AT,
				dp_partition_image_bytes(dp_core_limits(&core->config)));
	dp_partition_save(group->partition, &writer);
	QR_ASSERT(!writer.failed);
	store_snapshot_take(group->log, group->partition->applied,
			    group->partition->applied_time_ns, buffer, qr_writer_size(&writer));
}

static enum store_urgency urgency_of(const struct dp_group *group)
{
	return store_snapshot_urgency(group->log, group->partition->applied,
				      dp_partition_cutoff(group->partition));
}

/** The periods of different groups are staggered, because the groups share the buffer. */
static bool ends_period(const struct dp_core *core, const struct dp_group *group)
{
	uint64_t shift_ns = (uint64_t)group->config.group * 2654435761u;
	uint64_t next_ns = store_log_time(group->log, group->partition->applied + 1);

	return (group->partition->applied_time_ns + shift_ns) / core->config.reclaim_ns <
	       (next_ns + shift_ns) / core->config.reclaim_ns;
}

/** Without these snapshots, a burst would stay on the disk until its last record has expired. */
static bool ends_share(const struct dp_core *core, const struct dp_group *group)
{
	const struct qr_log_settings *settings = &group->config.settings;
	/* The lower of the two limits, where 0 means none. */
	uint64_t limit_bytes =
		1 + qr_earlier(settings->retention_bytes - 1, settings->local_bytes - 1);
	uint64_t blocks = 1 + qr_later(limit_bytes / SHARES / QR_BLOCK_BYTES,
				       core->config.snapshot_blocks / SHARE_MIN_PART);
	qr_index applied = group->partition->applied;

	return limit_bytes != 0 && blocks < core->config.snapshot_blocks / 2 &&
	       store_log_locate(group->log, applied).block / blocks <
		       store_log_locate(group->log, applied + 1).block / blocks;
}

/**
 * A cleaner's claim lies between the records that its base replaces and that base's pieces. So does
 * the election of a state machine's saver, between two of that machine's snapshots.
 */
static bool follows_claim(const struct dp_group *group)
{
	const struct dp_cursors *cursors = &group->partition->cursors;
	qr_index applied = group->partition->applied;
	uint32_t slot = DP_ROW_NONE;

	if (group->config.partition == WIRE_MACHINE_SNAPSHOTS && dp_cursors_mark_machine(cursors)) {
		slot = dp_cursors_find(cursors, WIRE_ELECTION_CURSOR, applied);
	} else if (group->config.settings.compaction != QR_COMPACTION_OFF) {
		slot = dp_cursors_find(cursors, WIRE_BASE_CURSOR, applied);
	}
	return slot != DP_ROW_NONE && dp_cursor_at(cursors, slot, applied)->index == applied;
}

void dp_snapshot_offer(struct dp_core *core, struct dp_group *group)
{
	if (store_snapshot_is_due(group->log, group->partition->applied) ||
	    (dp_group_reclaims(core, group) &&
	     (((ends_period(core, group) || ends_share(core, group)) &&
	       urgency_of(group) >= STORE_URGENCY_NORMAL) ||
	      (follows_claim(group) && urgency_of(group) >= STORE_URGENCY_LOW))))
		take(core, group);
}

void dp_snapshot_tick(struct dp_core *core, struct dp_group *group)
{
	enum store_urgency urgency = urgency_of(group);
	qr_ns pause_ns =
		core->config.reclaim_ns / (urgency == STORE_URGENCY_HIGH ? URGENT_PART : 2);
	uint64_t retries = 1 + (core->random ^ group->config.group) %
				       (1 + core->hosted.count / GROUPS_PER_RETRY);

	if (!dp_group_reclaims(core, group) || urgency < STORE_URGENCY_NORMAL)
		return;
	if (store_snapshot_ends_segment(group->log, group->partition->applied))
		return; /* the next entry is not committed */
	if (!dp_group_await(core, group,
			    qr_later(group->committed_ns, group->snapshot_ns) + pause_ns))
		return;
	take(core, group);
	(void)dp_group_await(core, group, (core->now_ns / RETRY_NS + retries) * RETRY_NS);
}

/* ---- restoring ---- */

enum qr_error dp_snapshot_restore(struct dp_core *core, struct dp_group *group)
{
	struct store_recovered_state found;
	enum qr_error error;

	if (group->is_restored)
		return QR_OK;
	error = store_recover_state(group->log, &found);
	if (error == QR_AGAIN)
		return QR_AGAIN;
	group->is_restored = true;
	dp_snapshot_release(core, group);
	if (error != QR_OK)
		return error == QR_NOT_FOUND ? QR_OK : error;
	error = dp_partition_restore(group->partition, &found.base, found.state);
	if (error != QR_OK)
		return error;
	if (dp_partition_format(group->partition, found.base.index) >= STORE_FORMAT_HASHED)
		store_require_hash(group->log, found.base.index);
	group->commit_hint = found.base.index;
	return QR_OK;
}

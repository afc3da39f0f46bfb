/*
 * The leader lays out entries at the tail of the log window, and proposes them.
 *
 * An entry of records stays open until it is full, or until the burst is drained and the disk can
 * take another write (turn.c). A lone record leaves at once, and under load the batch is what
 * arrived during the last write. Only recurring stalls (cadence.c) and the large writes of other
 * groups on a saturated disk (bulk.c) make entries wait longer.
 */
#include "dataplane/node/clients/clients.h"
#include "dataplane/node/edge/quota.h"
#include "dataplane/node/group/life.h"
#include "dataplane/node/group/timestamps.h"
#include "dataplane/node/leader/leader.h"
#include "dataplane/node/probe.h"
#include "dataplane/node/replication/replication.h"

#define HOLD_NS ((qr_ns)100 * QR_MS)
#define GAP_PART 4u /* of a spill's duration, for which the group then serves other requests */

enum qr_error dp_append_refusal(const struct dp_core *core, const struct dp_group *group,
				bool is_urgent)
{
	enum qr_error error = dp_group_leader_refusal(group);

	if (error != QR_OK)
		return error;
	if (core->stopping || group->leader.wants_noop || !qr_replica_can_propose(group->replica))
		return QR_BUSY;
	if (group->partition->close_index != 0)
		return QR_BUSY; /* until the close entry is committed or cut off */
	return is_urgent || dp_room_in_live_quorum(core, group) ? QR_OK : QR_NO_SPACE;
}

enum qr_error dp_leader_readiness(const struct dp_group *group)
{
	enum qr_error error = dp_group_leader_refusal(group);

	if (error == QR_OK &&
	    (group->leader.wants_noop || group->partition->applied < group->status->term_start))
		return QR_BUSY;
	return error;
}

/** Read the last entry's append time from the disk. Returns false while the read is pending. */
static bool read_last_time(struct dp_core *core, struct dp_group *group)
{
	struct dp_leader *leader = &group->leader;
	bool may_wait = core->now_ns - leader->tenure_ns < core->config.election_timeout_ns;
	enum qr_error error = QR_AGAIN;

	if (leader->time_reader == NULL)
		leader->time_reader = dp_reader_open(core, group, store_log_last(group->log));
	if (leader->time_reader != NULL)
		error = dp_reader_peek(leader->time_reader);
	if (error == QR_AGAIN && may_wait)
		return false;
	if (error == QR_OK)
		leader->last_time_ns = store_entry_time(leader->time_reader->bytes.data);
	dp_reader_release(&group->leader.time_reader);
	return error == QR_OK || !may_wait; /* a device that fails once may answer the next time */
}

/**
 * A new leader learns the last entry's append time, because its own entries must not be older.
 * After a restart, only the disk may have that time. Returns false if the caller must try again.
 */
static bool learn_last_time(struct dp_core *core, struct dp_group *group)
{
	qr_index last = store_log_last(group->log);

	if (group->leader.last_time_ns == 0)
		group->leader.last_time_ns = store_log_time(group->log, last);
	if (group->leader.last_time_ns == 0 && group->partition->applied == last)
		group->leader.last_time_ns = group->partition->applied_time_ns;
	return last == 0 || group->leader.last_time_ns != 0 || read_last_time(core, group);
}

/** The next entry's append time: the agreed time, but never before that of the previous entry. */
static uint64_t next_append_time(const struct dp_core *core, struct dp_group *group)
{
	group->leader.last_time_ns = qr_later(group->leader.last_time_ns, dp_clock_stamp(core));
	return group->leader.last_time_ns;
}

bool dp_core_is_paced(const struct dp_core *core)
{
	return core->leaders.cadence.gap_ns != 0 && core->leaders.cadence.waits_left != 0 &&
	       core->now_ns - core->leaders.cadence.round_ns <= 2 * DP_GAP_MAX_NS;
}

void dp_append_propose(struct dp_core *core, struct dp_group *group)
{
	uint32_t records = group->leader.open_records;
	struct store_entry entry = store_entry_close(group->log, records, group->status->commit,
						     next_append_time(core, group));
	struct qr_event event = {.kind = QR_EVENT_PROPOSE, .propose.kind = entry.kind};
	const struct qr_span payload = dp_group_payload(group, entry.index);

	QR_ASSERT(entry.index == group->status->last + 1);
	dp_bulk_dequeue(core, group);
	dp_timestamps_append(group->log, &entry, payload);
	dp_partition_append_own(group->partition, &entry, payload);
	if (entry.kind == QR_ENTRY_CONFIGURATION)
		event.propose.configuration = &group->partition->membership.configuration;
	group->closed_ns[entry.index % DP_TIMES] = core->now_ns;
	if (dp_append_awaits_disk(group)) {
		core->stats.entries_paced += dp_core_is_paced(core);
		dp_cadence_closed(&core->leaders.cadence, group->leader.opened_ns, core->now_ns);
	}
	group->leader.open_records = 0;
	core->stats.entries_closed++;
	dp_replicate_grew(core, group, STORE_ENTRY_HEADER_BYTES + entry.payload_bytes);
	if (entry.kind == QR_ENTRY_DATA) {
		qr_histogram_record(&core->stats.stages[WIRE_STAGE_BATCH],
				    core->now_ns - group->leader.opened_ns);
		DP_PROBE_BATCH(entry.group, entry.index, records,
			       core->now_ns - group->leader.opened_ns);
	}
	dp_group_step(core, group, &event);
}

void dp_append_flush(struct dp_core *core, struct dp_group *group)
{
	if (!store_entry_is_open(group->log))
		return;
	if (qr_replica_can_propose(group->replica)) {
		dp_append_propose(core, group);
		return;
	}
	/* Leadership is being handed over: the clients ask the next leader. */
	store_entry_drop(group->log);
	group->leader.open_records = 0;
	dp_partition_truncate(group->partition, store_log_last(group->log));
}

/** @param open  store_entry_open, or one of its variants for full disks. */
static enum qr_error open_with(struct dp_core *core, struct dp_group *group,
			       enum qr_entry_kind kind, uint32_t room_bytes,
			       __typeof__(store_entry_open) *open)
{
	qr_term term = group->status->term;
	qr_block blocks = qr_blocks_for((uint64_t)STORE_ENTRY_HEADER_BYTES + room_bytes);
	enum qr_error error = QR_BUSY;

	if (core->now_ns < group->leader.held_until_ns)
		return QR_BUSY;
	dp_rest_wake(core, group);
	/* The entry may have to skip the rest of a stride, which is then shorter than the entry. */
	if (dp_window_claim(core, group, store_log_tail(group->log) + 2 * blocks - 1))
		error = open(group->log, term, kind, room_bytes);
	if (error == QR_OK) {
		store_entry_raise_format(group->log, dp_level_format(core));
		group->leader.held_until_ns = 0;
	}
	if (error == QR_OK && dp_append_awaits_disk(group))
		dp_cadence_arrived(&core->leaders.cadence, core->now_ns);
	group->leader.opened_ns = core->now_ns;
	group->leader.linger_until_ns = 0;
	group->leader.open_records = 0;
	return error;
}

enum qr_error dp_append_open(struct dp_core *core, struct dp_group *group, enum qr_entry_kind kind,
			     uint32_t room_bytes, bool is_urgent)
{
	return open_with(core, group, kind, room_bytes,
			 is_urgent ? store_entry_open_urgent : store_entry_open);
}

enum qr_error dp_append_open_for_cleaner(struct dp_core *core, struct dp_group *group,
					 enum qr_entry_kind kind, uint32_t room_bytes)
{
	return open_with(core, group, kind, room_bytes,
			 dp_room_is_full(core, group) ? store_entry_open_for_cleaner
						      : store_entry_open);
}

static enum qr_error open_entry(struct dp_core *core, struct dp_group *group,
				enum qr_entry_kind kind, uint32_t room_bytes)
{
	dp_append_flush(core, group);
	return dp_append_open(core, group, kind, room_bytes, false);
}

void dp_append_noop(struct dp_core *core, struct dp_group *group)
{
	QR_ASSERT(group->status->role == QR_ROLE_LEADER);
	if (!learn_last_time(core, group) || !dp_clock_can_stamp(core, group))
		return;
	if (open_entry(core, group, QR_ENTRY_NOOP, 0) != QR_OK)
		return; /* the last leader's entries fill the window: try again next turn */
	group->leader.wants_noop = false;
	dp_append_propose(core, group);
}

enum qr_error dp_append_trim(struct dp_core *core, struct dp_group *group,
			     const struct store_start *start, qr_offset kept)
{
	const struct store_offload offload = {kept, core->config.cluster, group->config.group};
	uint32_t size_bytes = kept < start->offset ? STORE_OFFLOAD_BYTES : STORE_TRIM_BYTES;
	enum qr_error error = open_entry(core, group, QR_ENTRY_TRIM, size_bytes);
	uint8_t *payload;

	if (error != QR_OK)
		return error;
	payload = store_entry_take(group->log, size_bytes);
	store_trim_encode(payload, start);
	if (kept < start->offset)
		store_offload_encode(payload, &offload);
	group->leader.trimmed_ns = core->now_ns;
	dp_append_propose(core, group);
	return QR_OK;
}

enum qr_error dp_append_cutoff(struct dp_core *core, struct dp_group *group, qr_offset offset)
{
	enum qr_error error = open_entry(core, group, QR_ENTRY_TRIM, STORE_CUTOFF_BYTES);

	if (error != QR_OK)
		return error;
	store_cutoff_encode(store_entry_take(group->log, STORE_CUTOFF_BYTES), offset);
	group->leader.cut_ns = core->now_ns;
	dp_append_propose(core, group);
	return QR_OK;
}

enum qr_error dp_append_empty(struct dp_core *core, struct dp_group *group, enum qr_entry_kind kind)
{
	enum qr_error error = open_entry(core, group, kind, 0);

	if (error == QR_OK)
		dp_append_propose(core, group);
	return error;
}

enum qr_error dp_append_configuration(struct dp_core *core, struct dp_group *group,
				      const struct qr_configuration *configuration)
{
	uint32_t size_bytes = store_configuration_bytes(configuration);
	enum qr_error error;

	dp_append_flush(core, group);
	if (!qr_replica_can_change(group->replica))
		return QR_BUSY;
	error = open_entry(core, group, QR_ENTRY_CONFIGURATION, size_bytes);
	if (error != QR_OK)
		return error;
	store_configuration_encode(store_entry_take(group->log, size_bytes), configuration);
	dp_append_propose(core, group);
	if (dp_group_is_leader(group))
		dp_replicate_members(core, group);
	return QR_OK;
}

void dp_append_leave(struct dp_core *core, struct dp_group *group)
{
	const struct qr_configuration *joint = &group->status->configuration;
	struct qr_configuration left;

	if (!qr_replica_can_change(group->replica) || !qr_configuration_is_joint(joint)) {
		group->leader.wants_leave = false; /* consensus will ask again */
		return;
	}
	left = qr_configuration_left(joint);
	if (dp_append_configuration(core, group, &left) == QR_OK)
		group->leader.wants_leave = false; /* otherwise try again next turn */
}

void dp_append_lost(struct dp_core *core, struct dp_group *group)
{
	dp_reader_release(&group->leader.time_reader);
	dp_reader_release(&group->leader.expiry.reader);
	group->leader.expiry = (struct dp_expiry){0};
	group->leader.last_time_ns = 0;
	group->leader.open_records = 0;
	dp_sessions_drop_replies(group->sessions);
	dp_parts_forget(&core->clients.parts, group->config.group);
	dp_parts_forget(&core->clients.large_parts, group->config.group);
	group->leader.held_until_ns = 0;
	dp_bulk_forget(core, group);
	dp_opens_end(core, group);
	dp_tail_applied(core, group); /* ends the steps that wait for their entries */
	dp_cursors_answer(core, group, QR_NOT_LEADER);
	dp_coordinator_resign(core, group);
}

/* ---- the entries of a spilled record (clients/spill.c) ---- */

static void write_spill_entry(struct dp_core *core, struct dp_group *group, struct dp_part *part,
			      uint32_t size_bytes)
{
	struct dp_spill_progress *spill = &part->spill;
	const uint8_t *from = part->body + part->chunk.total_bytes - spill->reference.size_bytes +
			      spill->written_bytes;

	memcpy(store_entry_take(group->log, size_bytes), from, size_bytes);
	if (core->edge.guard.has_quotas)
		dp_quota_charge(core, &part->from, QR_APPENDS, size_bytes);
	spill->written_bytes += size_bytes;
	spill->last = (struct qr_log_end){group->status->term, store_log_last(group->log) + 1};
	dp_append_propose(core, group);
}

static enum qr_error open_spilled(struct dp_core *core, struct dp_group *group,
				  enum qr_entry_kind kind, uint32_t room_bytes)
{
	return group->leader.spilling->chunk.kind == WIRE_CHUNK_BASE
		       ? dp_append_open_for_cleaner(core, group, kind, room_bytes)
		       : dp_append_open(core, group, kind, room_bytes, false);
}

enum qr_error dp_append_spill(struct dp_core *core, struct dp_group *group, uint32_t room_bytes)
{
	struct dp_leader *leader = &group->leader;
	struct dp_part *part = leader->spilling;
	struct dp_spill_progress *spill = &part->spill;
	enum qr_error error = QR_BUSY;
	uint32_t size_bytes;

	if (spill->last.term != group->status->term ||
	    spill->last.index != store_log_last(group->log) || store_entry_is_open(group->log)) {
		if (core->now_ns < qr_later(leader->held_until_ns, leader->next_spill_ns))
			return QR_BUSY;
		/* Half a record would take the last space from the records that still fit. */
		if (core->disk_total_bytes != 0 && part->chunk.kind != WIRE_CHUNK_BASE &&
		    core->disk_free_bytes < spill->reference.size_bytes)
			return QR_NO_SPACE;
		dp_append_flush(core, group);
		spill->last = (struct qr_log_end){group->status->term, store_log_last(group->log)};
		spill->begun_ns = core->now_ns;
		spill->written_bytes = 0;
	}
	size_bytes = (uint32_t)qr_earlier(spill->reference.size_bytes - spill->written_bytes,
					  spill->reference.entry_bytes);
	leader->held_until_ns = 0;
	if (size_bytes == 0) {
		error = open_spilled(core, group, QR_ENTRY_DATA, room_bytes);
	} else if (store_log_can_write(group->log)) {
		error = open_spilled(core, group, QR_ENTRY_SPILL, size_bytes);
	}
	if (error == QR_OK && size_bytes != 0) {
		write_spill_entry(core, group, part, size_bytes);
		error = QR_BUSY;
	}
	if (error == QR_BUSY) {
		leader->held_until_ns = core->now_ns + HOLD_NS;
	} else if (error != QR_OK) {
		leader->held_until_ns = spill->written_bytes != 0 ? core->now_ns : 0;
	} else {
		leader->next_spill_ns =
			core->now_ns +
			qr_earlier((core->now_ns - spill->begun_ns) / GAP_PART, HOLD_NS);
	}
	return error;
}

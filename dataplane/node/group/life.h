/* One group on a core: its recovery, its steps of consensus, and the memory that it borrows. */
#ifndef DP_NODE_GROUP_LIFE_H
#define DP_NODE_GROUP_LIFE_H

#include "consensus/wire/base.h"
#include "consensus/wire/control.h"
#include "dataplane/node/lookup.h"

/* ---- group.c ---- */

static inline bool dp_group_is_control(const struct dp_group *group)
{
	return group->config.group == WIRE_CONTROL_GROUP;
}
/** The control log and the daemons' other logs. */
static inline bool dp_group_is_internal(const struct dp_group *group)
{
	return dp_group_is_control(group) || group->config.name[0] == '_';
}
/** True if the log takes inner snapshots, and its records expire through the cutoff. */
static inline bool dp_group_reclaims(const struct dp_core *core, const struct dp_group *group)
{
	return core->config.reclaim_ns != 0 && !dp_group_is_internal(group);
}
/** Returns true from `at_ns` on. Until then it arranges a tick for that time, even at rest. */
static inline bool dp_group_await(const struct dp_core *core, struct dp_group *group, qr_ns at_ns)
{
	if (core->now_ns < at_ns)
		group->reminder_ns = qr_earlier(group->reminder_ns, at_ns);
	return core->now_ns >= at_ns;
}
static inline bool dp_core_is_crowded(const struct dp_core *core)
{
	return core->config.crowded_groups != 0 &&
	       core->hosted.count >= core->config.crowded_groups;
}
static inline bool dp_group_is_leader(const struct dp_group *group)
{
	return group->phase == DP_PHASE_RUNNING && group->status->role == QR_ROLE_LEADER;
}
/** A leader that does not hear this core sends heartbeats but no entries, and does not count. */
static inline bool dp_group_hears_a_leader(const struct dp_core *core, const struct dp_group *group)
{
	for (uint32_t p = 0; p < core->peer_count; p++) {
		const struct dp_peer *peer = &core->peers[p];

		if (peer->misses_us && peer->is_silent &&
		    peer->config.node == group->status->leader)
			return false;
	}
	return group->rests || qr_replica_hears_a_leader(group->replica, core->now_ns);
}
static inline struct qr_span dp_payload_of(struct qr_span entry)
{
	return (struct qr_span){entry.data + STORE_ENTRY_HEADER_BYTES,
				entry.size_bytes - STORE_ENTRY_HEADER_BYTES};
}
/** The payload of an entry that has just entered the window. */
struct qr_span dp_group_payload(const struct dp_group *group, qr_index index);
/** The newest entry that is known to be committed and can be read from the disk. */
qr_index dp_group_readable(const struct dp_group *group);
/** The first offset that retention and operators have kept. */
qr_offset dp_group_start(const struct dp_group *group);
/** The committed base, or all zeros. A replica that began at a later snapshot lacks its pieces. */
struct wire_base dp_group_base(const struct dp_group *group);
/**
 * True if the record is gone on all replicas. A replica that catches up may lack the record only
 * because it has yet to apply the base that holds it.
 */
bool dp_group_has_deleted(const struct dp_group *group, qr_offset offset);
/** Like dp_group_start, but without the records that a base has replaced. */
qr_offset dp_group_kept(const struct dp_group *group);
/** How many records from there on this replica can read only from the archive. */
uint64_t dp_group_offloaded(const struct dp_group *group);

/** Returns the timeline of the cluster's archive, or 0 while the archive is off. */
static inline uint64_t dp_core_timeline(const struct dp_core *core)
{
	return core->published != NULL ? core->published->timeline : 0;
}

/** Tell a recovering group that lacks an entry that (index, term) is committed. */
void dp_group_note_committed(struct dp_group *group, qr_index index, qr_term term);
/** Why a group cannot serve now; QR_OK if it can. */
enum qr_error dp_group_refusal(const struct dp_group *group);
/** The group's fault as operators see it, including faults of its store; QR_OK if none. */
enum qr_error dp_group_condition(const struct dp_group *group);
/** Why the group cannot act as a leader: QR_NOT_LEADER, or its damage; QR_OK if it can. */
enum qr_error dp_group_leader_refusal(const struct dp_group *group);

/** Tell consensus where the log begins. */
void dp_group_set_floor(struct dp_group *group);

/* ---- recover.c ---- */

/** Continue recovery. */
void dp_group_recover(struct dp_core *core, struct dp_group *group);
/** Move a new group on to recovery, if the memory for that is free. */
void dp_group_begin_recovery(struct dp_core *core, struct dp_group *group);
/** Stop serving clients and peers until the group has recovered again. */
void dp_group_silence(struct dp_core *core, struct dp_group *group);
/** The group's log was replaced: discard the state derived from it, and recover again. */
void dp_group_restart(struct dp_core *core, struct dp_group *group);

/* ---- step.c ---- */

void dp_group_step(struct dp_core *core, struct dp_group *group, struct qr_event *event);
/** Step consensus with an event that happened at `now_ns`, without waking a resting group. */
void dp_group_step_at(struct dp_core *core, struct dp_group *group, struct qr_event *event,
		      qr_ns now_ns);
/** Tell consensus what the store has made durable since the last call. */
void dp_group_sync(struct dp_core *core, struct dp_group *group);

/* ---- tick.c ---- */

void dp_group_tick(struct dp_core *core, struct dp_group *group);

/* ---- apply.c ---- */

/** Apply the entries up to `commit`, with their payloads as far as the window holds them. */
void dp_apply_committed(struct dp_core *core, struct dp_group *group, qr_index commit);
/** Apply the entries up to `index` without their payloads. Their records end before `end`. */
void dp_apply_prefix(struct dp_core *core, struct dp_group *group, qr_index index, qr_offset end);
/** The same, if the log's index knows that offset. Otherwise a later commit applies them. */
void dp_apply_unseen(struct dp_core *core, struct dp_group *group, qr_index commit);

/* ---- snapshot.c ---- */

void dp_snapshot_create(struct dp_core *core, struct qr_arena *arena,
			const struct dp_core_config *config);
/** Lend the core's snapshot buffer to the group. Returns false if the buffer is in use. */
bool dp_snapshot_claim(struct dp_core *core, struct dp_group *group);
/** Return the buffer, if the group holds it. */
void dp_snapshot_release(struct dp_core *core, struct dp_group *group);
/**
 * Restore the partition's state from the newest snapshot, if there is one.
 * Errors: QR_AGAIN  the read is pending; QR_CORRUPT  the snapshot is invalid; QR_CONFIG  it has
 *         more sessions than fit; those of store_recover_state.
 */
enum qr_error dp_snapshot_restore(struct dp_core *core, struct dp_group *group);
/** Take a snapshot of a running group, if one is due. Called before each entry is applied. */
void dp_snapshot_offer(struct dp_core *core, struct dp_group *group);
/** Take a snapshot of a log that has fallen quiet, if that pays. */
void dp_snapshot_tick(struct dp_core *core, struct dp_group *group);

/* ---- rest.c ---- */

/** End the group's rest without replaying the omitted heartbeats. */
void dp_rest_end(struct dp_core *core, struct dp_group *group);
/** End the group's rest, and replay the omitted heartbeats. Call before changing its log. */
void dp_rest_wake(struct dp_core *core, struct dp_group *group);
/** The peers that this core has not heard for nearly an election timeout. */
static inline qr_nodes dp_rest_silent_nodes(const struct dp_core *core)
{
	qr_nodes nodes = 0;

	for (uint32_t p = 0; p < core->peer_count; p++)
		nodes |= core->peers[p].is_silent ? qr_nodes_of(core->peers[p].config.node) : 0;
	return nodes;
}
/** Wake a resting group, unless the event only confirms the rest. */
void dp_rest_interrupt(struct dp_core *core, struct dp_group *group, const struct qr_event *event);
/** At a leader's tick: decide whether to offer rest to the followers, and whether to rest. */
void dp_rest_consider(struct dp_core *core, struct dp_group *group);
/** The time of a resting group's next housekeeping. */
qr_ns dp_rest_next_look(const struct dp_core *core, const struct dp_group *group);
/** Note what a peer's message says about resting. Call before consensus takes the message. */
void dp_rest_hear(struct dp_core *core, struct dp_group *group, const struct qr_message *message);
/** True if this node and the peers that are not silent form a quorum of the group. */
bool dp_rest_hears_quorum(const struct dp_core *core, const struct dp_group *group);
/** True if a resting group has lost its leader, or as the leader its quorum. */
bool dp_rest_is_broken(struct dp_core *core, const struct dp_group *group);
/** Send the peer one WATCH now. */
void dp_rest_tell(struct dp_core *core, struct dp_peer *peer);
/** Send the WATCH messages that are due, and wake the groups that rest with a silent peer. */
void dp_rest_turn(struct dp_core *core);
void dp_rest_restarted(struct dp_core *core, struct dp_peer *peer);
/** Handle a WATCH. Returns false if the datagram is not one. */
bool dp_rest_receive(struct dp_core *core, struct dp_peer *peer, const struct qr_reader *messages);

/* ---- shrink.c ---- */

/** Mark the group for dp_core_shrink, if it has memory to return. */
void dp_shrink_tick(struct dp_core *core, struct dp_group *group);

/* ---- window.c ---- */

/** `core` is NULL while the arena only measures, as in every function that takes an arena. */
void dp_windows_create(struct dp_core *core, struct qr_arena *arena,
		       const struct dp_core_config *config);
/**
 * Get window memory before writing to the group's log, or recovering it.
 * @param end  the block at which the entry ends; UINT64_MAX: the small window is not enough.
 * @return false if no window is available: try again later.
 */
bool dp_window_claim(struct dp_core *core, struct dp_group *group, qr_block end);
/** True if the group's memory reaches `end`. A leader's uncommitted entries stay in that memory. */
bool dp_window_has_room(const struct dp_core *core, const struct dp_group *group, qr_block end);
/** Take the group's window back, and remove the group from the queue. The window must be idle. */
void dp_window_release(struct dp_core *core, struct dp_group *group);
/** Lend a window to a waiting group, or choose a window to drain. */
void dp_windows_turn(struct dp_core *core);

/* ---- budget.c ---- */

/** Entries wait for the disk, so all cores of the node keep their background work short. */
void dp_budget_note_appends(struct dp_core *core);
/** Start cold reads in round robin, as far as the budget allows. Returns their number. */
unsigned dp_budget_poll_readers(struct dp_core *core, struct store_op *ops, unsigned max);

/* ---- reader.c ---- */

void dp_reader_create(struct dp_core *core, struct qr_arena *arena,
		      const struct dp_core_config *config);
struct dp_cold_reader *dp_reader_acquire(struct dp_core *core, struct dp_group *group);
/** The same, and start the reader at this entry. Returns NULL if none is free. */
struct dp_cold_reader *dp_reader_open(struct dp_core *core, struct dp_group *group, qr_index index);
/** A reader for a base: one at the read's offset, or a restarted one; NULL if none is free. */
struct dp_cold_reader *dp_reader_acquire_for(struct dp_core *core, const struct dp_read *read);
/**
 * Borrow an entry from the window, or through the read's cold reader.
 * Errors: QR_AGAIN  not yet; QR_NOT_FOUND  the entry is deleted; those of dp_reader_next.
 */
QR_MUST_USE enum qr_error dp_reader_entry_for(struct dp_core *core, struct dp_read *read,
					      qr_index index, struct store_location *ret_at,
					      struct qr_span *ret_bytes);
/** A free reader that is already positioned at this entry; NULL if there is none. */
struct dp_cold_reader *dp_reader_acquire_at(struct dp_core *core, struct dp_group *group,
					    qr_index index);
/** Release the reader that `held` points to, if there is one, and clear that pointer. */
void dp_reader_release(struct dp_cold_reader **held);
/** Release and stop a reader that was filling the cache. */
void dp_reader_end_load(struct dp_core *core, struct dp_cold_reader *reader);
/** Drop what the cache and the free readers hold of a log that was repaired or replaced. */
void dp_reader_forget(struct dp_core *core, struct dp_group *group);
/**
 * Invalidate the readers at entries above `to`, which were truncated. A stream from an earlier
 * leadership may have left such a reader, and a client's read would reuse it.
 */
void dp_reader_cut(struct dp_core *core, struct dp_group *group, qr_index to);
/**
 * Move to the next entry. On QR_OK, `location` and `bytes` are set.
 * Errors: QR_BUSY  the entry is damaged and being repaired: release the reader, and start again
 *         when dp_damage_is_repairing returns false; others as store_reader_next.
 */
enum qr_error dp_reader_next(struct dp_core *core, struct dp_cold_reader *reader);
/** The same without a repair: damage is QR_CORRUPT. */
enum qr_error dp_reader_peek(struct dp_cold_reader *reader);
uint32_t dp_reader_count_free(const struct dp_core *core);
uint64_t dp_reader_tag(const struct dp_core *core, const struct dp_cold_reader *reader);
bool dp_reader_of_tag(struct dp_core *core, uint64_t tag, struct dp_cold_reader **ret_reader);

#define DP_SPARED_PART 5u
#define DP_SPARED_MAX_BYTES ((uint64_t)8 << 30)
/** The free space that state machines leave to other logs. */
static inline uint64_t dp_core_spared_bytes(const struct dp_core *core)
{
	return qr_earlier(core->disk_total_bytes / DP_SPARED_PART, DP_SPARED_MAX_BYTES);
}

/** True if the group is a state machine's, and must return its trimmed space at once. */
static inline bool dp_group_owes_space(const struct dp_core *core, const struct dp_group *group)
{
	return core->disk_free_bytes < dp_core_spared_bytes(core) &&
	       dp_cursors_mark_machine(&group->partition->cursors);
}

#endif

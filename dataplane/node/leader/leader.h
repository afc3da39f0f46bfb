/* What only a leader does: it appends entries, and decides which ones the log needs. */
#ifndef DP_NODE_LEADER_LEADER_H
#define DP_NODE_LEADER_LEADER_H

#include "dataplane/node/lookup.h"

/* ---- append.c ---- */

/**
 * Why the group accepts no entry now; QR_OK if it does.
 * @param is_urgent  the entry may use the disk's reserve, which full followers have too.
 */
enum qr_error dp_append_refusal(const struct dp_core *core, const struct dp_group *group,
				bool is_urgent);
/** Why the group cannot speak for its committed state; QR_BUSY before its no-op is applied. */
enum qr_error dp_leader_readiness(const struct dp_group *group);
/** Write the next spill entry and return QR_BUSY, or else open the entry for the chunk. */
QR_MUST_USE enum qr_error dp_append_spill(struct dp_core *core, struct dp_group *group,
					  uint32_t room_bytes);
static inline bool dp_append_awaits_disk(const struct dp_group *group)
{
	return group->config.settings.durability != WIRE_DURABLE_MEMORY;
}

/** Open an entry with room for `room_bytes`. Errors: QR_BUSY, QR_NO_SPACE, QR_POISONED. */
QR_MUST_USE enum qr_error dp_append_open(struct dp_core *core, struct dp_group *group,
					 enum qr_entry_kind kind, uint32_t room_bytes,
					 bool is_urgent);
/** The same for a cleaner's entry, which full disks take from their reserves for compaction. */
QR_MUST_USE enum qr_error dp_append_open_for_cleaner(struct dp_core *core, struct dp_group *group,
						     enum qr_entry_kind kind, uint32_t room_bytes);
/** The index and the commit index that the open entry would carry if it were closed now. */
static inline struct dp_session_entry dp_append_place(const struct dp_group *group)
{
	return (struct dp_session_entry){store_entry_index(group->log), group->status->commit};
}
/** Close the open entry, and propose it. */
void dp_append_propose(struct dp_core *core, struct dp_group *group);
/** The same if an entry is open. A leader that is handing over drops the entry instead. */
void dp_append_flush(struct dp_core *core, struct dp_group *group);
/** Append a new leader's no-op: now, or else in a later turn. */
void dp_append_noop(struct dp_core *core, struct dp_group *group);
/** Leave the joint configuration: now, or else in a later turn. */
void dp_append_leave(struct dp_core *core, struct dp_group *group);
/* Append one entry of that kind. Errors: as dp_append_open. */
QR_MUST_USE enum qr_error dp_append_configuration(struct dp_core *core, struct dp_group *group,
						  const struct qr_configuration *configuration);
QR_MUST_USE enum qr_error dp_append_trim(struct dp_core *core, struct dp_group *group,
					 const struct store_start *start, qr_offset kept);
QR_MUST_USE enum qr_error dp_append_cutoff(struct dp_core *core, struct dp_group *group,
					   qr_offset offset);
/** Append an entry without a payload, if there is room for one. */
QR_MUST_USE enum qr_error dp_append_empty(struct dp_core *core, struct dp_group *group,
					  enum qr_entry_kind kind);
/** Leadership is lost: drop the pending requests, and send waiting clients to the next leader. */
void dp_append_lost(struct dp_core *core, struct dp_group *group);

/* ---- bulk.c ---- */

/** True: close the open entry now. False: it is large, and waits for other groups' writes. */
bool dp_bulk_admit(struct dp_core *core, struct dp_group *group);
/** The next group whose waiting entry the caller must close now, or NULL. */
struct dp_group *dp_bulk_next(struct dp_core *core);
qr_ns dp_bulk_deadline(const struct dp_core *core);
/** The open entry has closed, so it waits no longer. */
void dp_bulk_dequeue(struct dp_core *core, struct dp_group *group);
void dp_bulk_note_write(struct dp_core *core, const struct store_completion *completion);
void dp_bulk_note_durable(struct dp_core *core, struct dp_group *group, qr_index durable);
/** The group neither waits nor counts as a writer any longer. */
void dp_bulk_forget(struct dp_core *core, struct dp_group *group);

/* ---- membership.c ---- */

/** Handle a MEMBERS request, and answer it at once. */
/** A leader proposes the engine and the commit quorum of the log's settings, if they differ. */
void dp_membership_follow_settings(struct dp_core *core, struct dp_group *group);
void dp_membership_request(struct dp_core *core, struct dp_group *group,
			   const struct wire_members *request, struct dp_address from);

/* ---- expire.c ---- */

/** The blocks that hold the log's newest `limit_bytes`; 0 for a limit of 0. */
uint64_t dp_expire_kept_blocks(const struct dp_core *core, const struct dp_group *group,
			       uint64_t limit_bytes);
/** Return the search's reader, because dp_expire_tick may not run for a while. */
void dp_expire_pause(struct dp_group *group);
/** Raise the cutoff over the expired records. Returns true if that has appended an entry. */
bool dp_expire_tick(struct dp_core *core, struct dp_group *group, bool is_full);

/* ---- archive.c ---- */

/** Reset `leader.archive_wanted`. The searches below raise it to what the mark holds back. */
void dp_archive_begin_search(const struct dp_core *core, struct dp_group *group);
/** As store_trim_wanted, for deleting records. It passes the mark only if the disks need that. */
bool dp_archive_find_trim(const struct dp_core *core, struct dp_group *group,
			  struct store_retention retention, struct store_start *ret_start);
/** Assert that the archive allows this trim, after which the first record is `kept`. */
void dp_archive_assert_trim(const struct dp_core *core, const struct dp_group *group,
			    const struct store_start *start, qr_offset kept);
/** Where the local retention would begin the log. Returns false if it offloads nothing more. */
bool dp_archive_find_offload(struct dp_core *core, struct dp_group *group, bool may_be_inner,
			     struct store_start *ret_start);
/** The offloaded records before the returned offset have passed the retention age. */
qr_offset dp_archive_expired_end(struct dp_core *core, struct dp_group *group);
/** The end of a compacted base that prevents offloading, or 0. Bases cannot be recalled. */
qr_offset dp_archive_obstacle(const struct dp_group *group);
/** The mark that a leader waits for, as in struct wire_health_group. */
qr_index dp_archive_wanted(const struct dp_core *core, const struct dp_group *group);
/**
 * Set the mark. Errors: QR_STALE  the node has another timeline or none, or does not know `chain`
 * as that entry's digest; QR_OUT_OF_RANGE  there is no such entry; dp_group_leader_refusal's.
 */
QR_MUST_USE enum qr_error dp_archive_mark(const struct dp_core *core, struct dp_group *group,
					  uint64_t timeline, qr_index mark, uint64_t chain);

/* ---- stalls.c ---- */

/** Watch where transactions stall readers, in any role. A leader may append a cursor entry. */
void dp_stalls_tick(struct dp_core *core, struct dp_group *group);
/** The first record that readers cannot see yet, or for which they still have time to catch up. */
qr_offset dp_stalls_first_held(const struct dp_group *group);

/* ---- retain.c ---- */

/** Append a trim entry if this replica leads and retention asks for one. Part of housekeeping. */
void dp_retain_tick(struct dp_core *core, struct dp_group *group);
/**
 * Delete the records before an offset, for an operator. QR_OK: that is committed.
 * Errors: QR_BUSY  not yet: ask again; QR_DENIED  the log is the cluster's own; QR_OUT_OF_RANGE
 *         the offset is beyond the end; QR_LOCKED  an earlier record is undecided: ask again;
 *         those of dp_group_leader_refusal and store_entry_open.
 */
QR_MUST_USE enum qr_error dp_retain_request(struct dp_core *core, struct dp_group *group,
					    qr_offset before);

/* ---- start_leases.c ---- */

/** Grant a start lease to a TAIL that a quorum has confirmed. Returns false if it gets none. */
bool dp_start_leases_grant(const struct dp_core *core, struct dp_group *group);
/** Returns false while a client may count on a start lease, and then grants none for a while. */
bool dp_start_leases_end(const struct dp_core *core, struct dp_group *group);

/* ---- close.c ---- */

/**
 * Close the log. QR_OK: the close entry is committed.
 * Errors: QR_BUSY  not yet: ask again; QR_DENIED  this log is never deleted; those of
 *         dp_group_leader_refusal and store_entry_open.
 */
QR_MUST_USE enum qr_error dp_close_request(struct dp_core *core, struct dp_group *group);
/**
 * Before a deletion: ask for the mark of all committed entries, as a closed log does.
 * A request with an index is the archive's answer.
 * Errors: QR_STALE  the node has another timeline, or none; those of dp_leader_readiness.
 */
QR_MUST_USE enum qr_error dp_close_await_archive(const struct dp_core *core, struct dp_group *group,
						 const struct wire_members *request);

/* ---- undecided.c ---- */

#define DP_UNDECIDED_LOOK_NS (50 * QR_MS)

/** The group leads, and has parts of transactions. */
static inline void dp_undecided_note(struct dp_core *core, struct dp_group *group)
{
	dp_group_mark(group, DP_MARK_PARTS);
	core->leaders.undecided_at_ns =
		qr_earlier(core->leaders.undecided_at_ns, core->now_ns + DP_UNDECIDED_LOOK_NS);
}

void dp_undecided_turn(struct dp_core *core);
/** A part that has long waited for the vote or the verdict of a deleted partition, or NULL. */
struct dp_transaction *dp_undecided_find_blocked(const struct dp_core *core,
						 const struct dp_group *group);
/** Write the reply to UNDECIDED. */
void dp_undecided_put(struct dp_core *core, struct qr_writer *writer,
		      const struct wire_undecided *request);

/* ---- room.c ---- */

/** Note whether the peer's disk is full, which every consensus message reports. */
void dp_room_heard(const struct dp_core *core, struct dp_group *group, const struct dp_peer *peer,
		   const struct qr_message *message);
/** True if the members that have not recently reported a full disk form a quorum. */
bool dp_room_in_quorum(const struct dp_core *core, const struct dp_group *group);
/** Likewise without silent followers. This refuses appends, but must never hasten a deletion. */
bool dp_room_in_live_quorum(const struct dp_core *core, const struct dp_group *group);
/** True if this leader, or a quorum, has no space for records. */
static inline bool dp_room_is_full(const struct dp_core *core, const struct dp_group *group)
{
	return store_log_condition(group->log) == QR_NO_SPACE || !dp_room_in_quorum(core, group);
}
/** As dp_room_is_full, but only if a full disk is the cause, so that deleting records helps. */
bool dp_room_lacks_space(const struct dp_core *core, const struct dp_group *group);
/** True if the leader's entry `index` has long been uncommitted because a quorum is full. */
bool dp_room_is_stranded(const struct dp_core *core, const struct dp_group *group, qr_index index);
/** Transfer leadership, or step down, if full disks block this leader. Called at every tick. */
void dp_room_tick(struct dp_core *core, struct dp_group *group);

#endif

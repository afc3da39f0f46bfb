/* One group on a core: its recovery, its steps of consensus, and the memory that it borrows. */
#ifndef DP_NODE_GROUP_LIFE_H
#define DP_NODE_GROUP_LIFE_H

#include "consensus/wire/control.h"
#include "dataplane/node/lookup.h"

/* ---- group.c ---- */

static inline bool dp_group_is_control(const struct dp_group *group)
{
	return group->config.group == WIRE_CONTROL_GROUP;
}
static inline bool dp_group_is_leader(const struct dp_group *group)
{
	return group->phase == DP_PHASE_RUNNING && group->status->role == QR_ROLE_LEADER;
}
static inline bool dp_group_hears_a_leader(const struct dp_core *core, const struct dp_group *group)
{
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
/** A group that waits at its start learns that an entry is committed, here or elsewhere. */
void dp_group_note_committed(struct dp_group *group, qr_index index, qr_term term);
/** Why a group cannot serve now; QR_OK if it can. */
enum qr_error dp_group_refusal(const struct dp_group *group);
/** What is wrong with it, for who looks after it. */
enum qr_error dp_group_condition(const struct dp_group *group);
/** The same, for what only a leader does: NOT_LEADER as well. */
enum qr_error dp_group_leader_refusal(const struct dp_group *group);

/** Tell consensus where the log begins. */
void dp_group_set_floor(struct dp_group *group);

/* ---- recover.c ---- */

/** Continue recovery. */
void dp_group_recover(struct dp_core *core, struct dp_group *group);
/** It serves and promises nothing from here on, until it has recovered. */
void dp_group_silence(struct dp_core *core, struct dp_group *group);
/** Its log is another one by now: forget what was known of it, and recover. */
void dp_group_restart(struct dp_core *core, struct dp_group *group);

/* ---- step.c ---- */

void dp_group_step(struct dp_core *core, struct dp_group *group, struct qr_event *event);
/** The same, for what happened at `now_ns`, and without waking it. */
void dp_group_step_at(struct dp_core *core, struct dp_group *group, struct qr_event *event,
		      qr_ns now_ns);
/** Tell consensus what the store has made durable since. */
void dp_group_sync(struct dp_core *core, struct dp_group *group);

/* ---- tick.c ---- */

void dp_group_tick(struct dp_core *core, struct dp_group *group);

/* ---- apply.c ---- */

/** Entries up to `commit` are committed: they are walked, as far as the window has them. */
void dp_apply_committed(struct dp_core *core, struct dp_group *group, qr_index commit);
/** Entries up to `commit`, which end before record `end`, are committed; nobody walks them. */
void dp_apply_prefix(struct dp_core *core, struct dp_group *group, qr_index commit, qr_offset end);
/** The same, where the index knows their end; else a later commit does it. */
void dp_apply_unseen(struct dp_core *core, struct dp_group *group, qr_index commit);

/* ---- snapshot.c ---- */

void dp_snapshot_create(struct dp_core *core, struct qr_arena *arena,
			const struct dp_core_config *config);
/** Lend the buffer to a group that is about to recover. @return false: another one has it. */
bool dp_snapshot_claim(struct dp_core *core, struct dp_group *group);
/** The group gives it back, if it has it. */
void dp_snapshot_release(struct dp_core *core, struct dp_group *group);
/**
 * What the group was when its newest snapshot was taken.
 * Errors: QR_AGAIN; QR_CORRUPT  no snapshot of ours; QR_CONFIG  it has more sessions than there is
 *         room for; those of store_recover_state.
 */
enum qr_error dp_snapshot_restore(struct dp_core *core, struct dp_group *group);
/** Take a snapshot of a running group, if one is due. Called about once a second. */
void dp_snapshot_offer(struct dp_core *core, struct dp_group *group);

/* ---- rest.c ---- */

/** It is no member of those that rest any more, and nothing is made up for it. */
void dp_rest_end(struct dp_core *core, struct dp_group *group);
/** Something is going to happen to its log. */
void dp_rest_wake(struct dp_core *core, struct dp_group *group);
/** An event comes to a group that rests. */
void dp_rest_interrupt(struct dp_core *core, struct dp_group *group, const struct qr_event *event);
/** At a tick: may it rest, and does it now? */
void dp_rest_consider(struct dp_core *core, struct dp_group *group);
/** When a group that rests is to be looked at. */
qr_ns dp_rest_next_look(const struct dp_core *core, const struct dp_group *group);
/** A message of a peer, before consensus takes it. */
void dp_rest_hear(struct dp_core *core, struct dp_group *group, const struct qr_message *message);
/** One WATCH, now. */
void dp_rest_tell(struct dp_core *core, struct dp_peer *peer);
/** Tell the peers that this node is there, and notice those that are not. */
void dp_rest_turn(struct dp_core *core);
void dp_rest_restarted(struct dp_core *core, struct dp_peer *peer);
/** @return false: the datagram says something else. */
bool dp_rest_receive(struct dp_core *core, struct dp_peer *peer, const struct qr_reader *messages);

/* ---- window.c ---- */

/** `core` is NULL while the arena measures; so for the other parts that take an arena. */
void dp_windows_create(struct dp_core *core, struct qr_arena *arena,
		       const struct dp_core_config *config);
/**
 * Something is going to be written to the group's log, or recovered.
 * @param end  of the entry that needs memory; UINT64_MAX: the small window will not do.
 * @return false: all windows are in use; later.
 */
bool dp_window_claim(struct dp_core *core, struct dp_group *group, qr_block end);
/** True if the group's memory reaches `end`. A leader's uncommitted entries stay in that memory. */
bool dp_window_has_room(const struct dp_core *core, const struct dp_group *group, qr_block end);
/** It is idle, or the group ends. */
void dp_window_release(struct dp_core *core, struct dp_group *group);
/** Who has waited for one gets it. */
void dp_windows_turn(struct dp_core *core);

/* ---- reader.c ---- */

void dp_reader_create(struct dp_core *core, struct qr_arena *arena,
		      const struct dp_core_config *config);
struct dp_reader *dp_reader_acquire(struct dp_core *core, struct dp_group *group);
/** For a client's read: one that stands there already, or a fresh start; NULL: none is free. */
struct dp_reader *dp_reader_acquire_for(struct dp_core *core, const struct dp_read *read);
/** One that was given back where it stands at this entry; NULL: none does. */
struct dp_reader *dp_reader_acquire_at(struct dp_core *core, struct dp_group *group,
				       qr_index index);
void dp_reader_release(struct dp_reader *reader);
/** What was given back begins anew: it may hold what has been repaired since. */
void dp_reader_forget(struct dp_core *core, const struct dp_group *group);
/**
 * Entries above `to` no longer exist. A stream of a past leader may have left a reader that stands
 * at one, and a client's read would take it over.
 */
void dp_reader_cut(struct dp_core *core, const struct dp_group *group, qr_index to);
/**
 * Move to the next entry; QR_OK: location and bytes are set.
 * Errors: QR_BUSY  it is damaged and being repaired: give the reader back, and begin anew when
 *         dp_damage_is_repairing says no more; others as store_reader_next.
 */
enum qr_error dp_reader_next(struct dp_core *core, struct dp_reader *reader);
/** The same without a repair: damage is QR_CORRUPT. */
enum qr_error dp_reader_peek(struct dp_reader *reader);
/** How many nobody holds. */
uint32_t dp_reader_count_free(const struct dp_core *core);
uint64_t dp_reader_tag(const struct dp_core *core, const struct dp_reader *reader);
bool dp_reader_of_tag(struct dp_core *core, uint64_t tag, struct dp_reader **ret_reader);

#endif

/*
 * The inside of a replication core: what its files call of each other. A file per concern:
 *
 *   create.c     a core and its groups, in their memory
 *   core.c       poll: the order of a turn
 *   receive.c    what arrives finds its group
 *   guard.h      sealing, tickets and rights, at the edge
 *   peers.c      nodes that come and go
 *   hosted.c     groups that come and go
 *   group.c      one group: recovery, raft's events and effects
 *   apply.c      what committed entries do
 *   append.c     the leader takes sessions and chunks, closes entries
 *   intake.c     which arriving chunks are appended, held or refused
 *   parts.c      the pool for chunks that are held
 *   receipts.c   which datagrams of clients have arrived
 *   replicate.c  the leader's streams become fragments
 *   room.c       a full leader looks for one that has room
 *   follow.c     a follower's fragments become entries
 *   window.c     the memory that logs are written in, and which groups have it
 *   membership.c who belongs to a group
 *   formats.c    when a log may switch to a newer format
 *   close.c      a log that is being deleted
 *   mail.c       consensus messages: held until durable, packed per peer
 *   read.c       records for clients
 *   reader.c     the readers that fetch them from the disk
 *   wait.c       clients that wait for new records in many groups
 *   tail.c       where a log ends
 *   reply.c      small answers to clients
 *   snapshot.c   what a group is, on its way to the disk and back
 *   repair.c     entries that the disk has lost
 *   scrub.c      the reading of everything, which finds them
 *   pull.c       bytes that a peer gives, piece by piece; digests of logs (digest.h)
 *   fetch.c      such entries for peers, and snapshots
 *   forget.c     a log without its hard state, until somebody else has it for certain
 *   founding.c   whether what began with nothing is new
 *   install.c    a leader's snapshot in the place of the log
 *   retain.c     what of a log is kept
 *   clock.c      what time it is, as far as the nodes agree
 *   rest.c       groups in which nothing happens
 *   status.c     what it knows of itself
 */
#ifndef DP_NODE_INTERNAL_H
#define DP_NODE_INTERNAL_H

#include "consensus/base/assert.h"
#include "dataplane/node/internal_repair.h"
#include "dataplane/node/marks.h"
#include "dataplane/node/rest.h"

/* ---- core.c ---- */

/** NULL: it is not here, or closing. */
struct dp_group *dp_core_find_group(struct dp_core *core, qr_group group);
struct dp_peer *dp_core_find_peer(struct dp_core *core, qr_node node);
static inline uint32_t dp_core_peer_position(const struct dp_core *core, const struct dp_peer *peer)
{
	return (uint32_t)(peer - core->peers);
}
void dp_core_drop(struct dp_core *core, enum wire_drop drop);
/** A buffer for a datagram: begun; NULL when this turn has no more. */
struct dp_tx *dp_core_tx_begin(struct dp_core *core, struct qr_writer *writer);
/** The way that clients come by who come by this port. */
const struct dp_entrance *dp_core_entrance(const struct dp_core *core, uint8_t port);
/** A buffer for a datagram to a client: no larger than what its way carries. */
struct dp_tx *dp_core_tx_begin_for(struct dp_core *core, const struct dp_address *to,
				   struct qr_writer *writer);
/** The same for a peer: no larger than what it takes. */
struct dp_tx *dp_core_tx_begin_to(struct dp_core *core, const struct dp_peer *peer,
				  struct qr_writer *writer);
/** Finish it to a peer (peer != 0) or an address; the buffer counts as used, if it may leave. */
void dp_core_tx_finish(struct dp_core *core, struct dp_tx *tx, struct qr_writer *writer);
/** A datagram that is whole as it is. */
void dp_core_tx_take(struct dp_core *core, struct dp_tx *tx, size_t size_bytes);
/** ns since 1970; 0: not known. */
uint64_t dp_core_wall_clock(const struct dp_core *core);
bool dp_core_link_is_down(const struct dp_core *core, qr_node node);

/** It serves, or will, or says why not. */
static inline bool dp_group_is_here(const struct dp_group *group)
{
	return group->phase < DP_PHASE_CLOSING;
}

/* ---- peers.c ---- */

void dp_peers_follow(struct dp_core *core);
/** Whether there is something to follow. */
static inline bool dp_peers_are_due(const struct dp_core *core)
{
	return core->published != NULL && core->published->nodes != NULL &&
	       core->published->nodes->version != core->config.nodes.version;
}

/* ---- hosted.c ---- */

void dp_hosted_create(struct dp_core *core, struct qr_arena *arena,
		      const struct dp_core_config *config);
/** Also one that is closing; NULL: it is not here. */
struct dp_group *dp_hosted_find(const struct dp_core *core, qr_group group);
/** Positions of the groups that are here, ascending by group, from the `first` of them on. */
uint32_t dp_hosted_page(const struct dp_core *core, uint32_t first, uint32_t *ret_positions,
			uint32_t max);
void dp_hosted_follow(struct dp_core *core);
/** Whether there is something to follow. */
static inline bool dp_hosted_is_due(const struct dp_core *core)
{
	return core->hosted.closing != 0 ||
	       (core->published != NULL && core->published->roster != NULL &&
		core->published->roster->version != core->hosted.version);
}

/* ---- founding.c ---- */

/** Groups that wait for what is published of the directory begin to, and end it. */
void dp_founding_turn(struct dp_core *core);
/** Whether a group that is there is one of them. */
bool dp_founding_waits(const struct dp_core *core, const struct dp_group *group);

/* ---- create.c ---- */

/** The place at this position gets what a group needs: nobody was there before. */
void dp_place_build(struct dp_core *core, uint32_t position);
/** What a group's log is, but for its configuration. */
struct store_log_parameters dp_core_log_parameters(const struct dp_core_config *own,
						   const struct dp_group_config *config);

/* ---- gone.c ---- */

/** A client or a peer has asked this replica as if there were no leader. */
void dp_gone_suspect(struct dp_core *core, const struct dp_group *group);
void dp_gone_turn(struct dp_core *core);

/* ---- group.c ---- */

void dp_group_step(struct dp_core *core, struct dp_group *group, struct qr_event *event);
/** The same, for what happened at `now_ns`, and without waking it. */
void dp_group_step_at(struct dp_core *core, struct dp_group *group, struct qr_event *event,
		      qr_ns now_ns);
/** Continue recovery. */
void dp_group_recover(struct dp_core *core, struct dp_group *group);
/** Tell consensus what the store has made durable since. */
void dp_group_sync(struct dp_core *core, struct dp_group *group);
void dp_group_tick(struct dp_core *core, struct dp_group *group);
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
/** It serves and promises nothing from here on, until it has recovered. */
void dp_group_silence(struct dp_core *core, struct dp_group *group);
/** Its log is another one by now: forget what was known of it, and recover. */
void dp_group_restart(struct dp_core *core, struct dp_group *group);

/* ---- apply.c ---- */

/** Entries up to `commit` are committed: they are walked, as far as the window has them. */
void dp_apply_committed(struct dp_core *core, struct dp_group *group, qr_index commit);
/** Entries up to `commit`, which end before record `end`, are committed; nobody walks them. */
void dp_apply_prefix(struct dp_core *core, struct dp_group *group, qr_index commit, qr_offset end);
/** The same, where the index knows their end; else a later commit does it. */
void dp_apply_unseen(struct dp_core *core, struct dp_group *group, qr_index commit);

/* ---- retain.c ---- */

/** A leader, now and then: should the log begin later? */
void dp_retain_tick(struct dp_core *core, struct dp_group *group);

/* ---- close.c ---- */

/**
 * Close the log. QR_OK: the close entry is committed.
 * Errors: QR_BUSY  not yet: ask again; QR_DENIED  this log is never deleted; those of
 *         dp_group_leader_refusal, dp_format_refusal and store_entry_open.
 */
QR_MUST_USE enum qr_error dp_close_request(struct dp_core *core, struct dp_group *group);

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

/* ---- membership.c ---- */

/** A client's question or request; answered at once. */
void dp_membership_request(struct dp_core *core, struct dp_group *group,
			   const struct wire_members *request, struct dp_address from);

/* ---- intake.c ---- */

/** The largest body of a chunk: a full entry, or one largest record with its length. */
static inline uint32_t dp_chunk_max_bytes(const struct dp_core_config *config)
{
	return (config->entry_max_bytes > config->record_max_bytes ? config->entry_max_bytes
								   : config->record_max_bytes) +
	       (uint32_t)sizeof(uint32_t);
}
void dp_intake_chunk(struct dp_core *core, struct dp_group *group, const struct wire_chunk *chunk,
		     struct dp_address from);
/** Try again to append the chunks that wait for room. */
void dp_intake_turn(struct dp_core *core);

/* ---- receipts.c ---- */

/** A numbered datagram has arrived. */
void dp_receipts_note(struct dp_core *core, uint16_t serial, bool wants_receipt,
		      struct dp_address from);
void dp_receipts_flush(struct dp_core *core);

/* ---- replicate.c ---- */

void dp_replicate_message(struct dp_core *core, struct dp_group *group,
			  const struct qr_message *message);
void dp_replicate_ack(struct dp_core *core, struct dp_group *group, struct dp_peer *peer,
		      const struct wire_ack *ack);
/** Send what the streams of this group have, while there are buffers. @return whether more is left.
 */
bool dp_replicate_pump(struct dp_core *core, struct dp_group *group);
/** The leader's log is longer by so much: so much more may go to those that lag. */
void dp_replicate_grew(const struct dp_core *core, struct dp_group *group, uint64_t bytes);
void dp_replicate_stop(struct dp_core *core, struct dp_group *group);
/** The leader's configuration is another one: nothing more goes to who is no member any more. */
void dp_replicate_members(struct dp_core *core, struct dp_group *group);
/** The peer at this position has left. */
void dp_replicate_forget(struct dp_core *core, struct dp_group *group, uint32_t peer);
/** True if the follower has received or been offered something within retention_hold_ns. */
bool dp_replicate_advances(const struct dp_core *core, struct dp_link *link,
			   const struct qr_follower *follower);
qr_ns dp_replicate_deadline(const struct dp_core *core, const struct dp_group *group);

/* ---- room.c ---- */

/** A consensus message of `peer`: it says whether its disk has room. */
void dp_room_heard(const struct dp_core *core, struct dp_group *group, const struct dp_peer *peer,
		   const struct qr_message *message);
/** Not so many members have said that they are full that nothing more can be committed. */
bool dp_room_in_quorum(const struct dp_core *core, const struct dp_group *group);
/** True if the leader's entry `index` has long been uncommitted because a quorum is full. */
bool dp_room_is_stranded(const struct dp_core *core, const struct dp_group *group, qr_index index);
/** Hand leadership over if another node can do what this one cannot. Called at every tick. */
void dp_room_seek(struct dp_core *core, struct dp_group *group);

/* ---- follow.c ---- */

void dp_follow_fragment(struct dp_core *core, struct dp_group *group, struct dp_peer *peer,
			const struct wire_fragment *fragment);
/** Consensus has taken a probe of `from`: if that leads, the answer tells it our credit. */
void dp_follow_probed(struct dp_group *group, qr_node from);
/** There was no room for the next entry, and now there is: its leader is told so. */
void dp_follow_ask(struct dp_group *group);
/** The ACK that is due, if it is due now. */
bool dp_follow_ack_is_due(const struct dp_core *core, const struct dp_group *group);
void dp_follow_put_ack(struct dp_core *core, struct dp_group *group, struct qr_writer *writer);
void dp_follow_reset(struct dp_group *group);

/* ---- mail.c ---- */

/** @param places  how many groups there can be at a time. */
void dp_mail_create(struct dp_core *core, struct qr_arena *arena,
		    const struct dp_core_config *config);
void dp_mail_post(struct dp_core *core, struct dp_group *group, const struct qr_message *message);
/** Messages that waited for the disk may leave now. */
void dp_mail_release(struct dp_core *core, struct dp_group *group);
/** Pack what is ready, and ACKs, into datagrams. */
void dp_mail_flush(struct dp_core *core);
/** What has not left yet does not leave any more. */
void dp_mail_forget(struct dp_core *core, struct dp_group *group);

/* ---- read.c ---- */

void dp_read_create(struct dp_core *core, struct qr_arena *arena,
		    const struct dp_core_config *config);
void dp_read_request(struct dp_core *core, struct dp_group *group, const struct wire_read *request,
		     struct dp_address from);
/** True if this replica serves the group, is a member, and hears a leader. Does not wake it. */
bool dp_read_is_current(const struct dp_core *core, const struct dp_group *group);
void dp_read_tail(struct dp_core *core, struct dp_group *group, uint64_t request,
		  struct dp_address from);
void dp_read_tail_done(struct dp_core *core, const struct qr_read_done *done);
void dp_read_tail_applied(struct dp_core *core, struct dp_group *group);
void dp_read_pump(struct dp_core *core);
/** Requests of clients that are being served end with BUSY. */
void dp_read_end(struct dp_core *core, const struct dp_group *group);
/** The group goes: those that ask for its end are told so. */
void dp_read_tail_end(struct dp_core *core, const struct dp_group *group);

/* ---- reply.c ---- */

/** Tell a client of another version or cluster that it is wrong here, if it is a client. */
void dp_reply_refuse(struct dp_core *core, struct qr_span datagram, struct dp_address from);
/** A place for a small answer; NULL: too many wait, the client will ask again. */
struct dp_reply *dp_reply_post(struct dp_core *core, enum dp_reply_kind kind, qr_group group,
			       struct dp_address to);
/** Answer a request for a group with no more than a status. Errors: as reading the message. */
QR_MUST_USE enum qr_error dp_reply_decline(struct dp_core *core, const struct wire_message *message,
					   enum qr_error status, struct dp_address to);
void dp_reply_flush(struct dp_core *core);

/* ---- status.c ---- */

/** @param room_bytes  that the reply's body may take: decides how many groups it holds. */
void dp_status_fill(struct dp_core *core, const struct wire_status *request, size_t room_bytes,
		    struct wire_status_reply *ret_reply);
void dp_status_describe(struct dp_core *core, const struct wire_describe *request, uint8_t port,
			struct wire_description *ret_description);

#endif

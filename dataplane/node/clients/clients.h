/* Serving clients: appends, sessions, reads, and the replies to them. */
#ifndef DP_NODE_CLIENTS_CLIENTS_H
#define DP_NODE_CLIENTS_CLIENTS_H

#include "consensus/wire/base.h"
#include "consensus/wire/wait.h"
#include "dataplane/node/lookup.h"

/* ---- intake.c ---- */

/**
 * The size limit of a chunk's body: a full entry, or a piece of a base with the largest record. A
 * part of a transaction may exceed it by its header.
 */
static inline uint32_t dp_chunk_max_bytes(const struct dp_core_config *config)
{
	return (config->entry_max_bytes > config->record_max_bytes ? config->entry_max_bytes
								   : config->record_max_bytes) +
	       WIRE_PIECE_HEADER_BYTES + WIRE_SURVIVOR_HEADER_BYTES + WIRE_RECORD_PREFIX_BYTES + 1;
}
static inline bool dp_chunk_must_spill(const struct dp_core *core, const struct wire_chunk *chunk)
{
	return chunk->total_bytes >
	       dp_chunk_max_bytes(&core->config) +
		       (chunk->kind == WIRE_CHUNK_PART ? WIRE_PART_HEADER_MAX : 0);
}
void dp_intake_chunk(struct dp_core *core, struct dp_group *group, const struct wire_chunk *chunk,
		     struct dp_address from);
/** dp_chunks_check, and then dp_machines_admit for a state machine's partition. */
QR_MUST_USE enum qr_error dp_intake_check_body(struct dp_core *core, struct dp_group *group,
					       const struct wire_chunk *chunk, const uint8_t *body,
					       const struct dp_address *from);
/** Retry the held chunks that wait for room in their log. */
void dp_intake_turn(struct dp_core *core);

/* ---- chunks.c ---- */

/** Check a chunk's whole body. Errors: QR_CHECKSUM, QR_MALFORMED, QR_TOO_LARGE. */
QR_MUST_USE enum qr_error dp_chunks_check(const struct dp_core *core, const struct dp_group *group,
					  const struct wire_chunk *chunk, const uint8_t *body);
/**
 * Append a checked chunk that is next in its session, if its condition holds.
 * Errors: those of dp_partition_check_offset and dp_append_open.
 */
QR_MUST_USE enum qr_error dp_chunks_append(struct dp_core *core, struct dp_group *group,
					   const struct wire_chunk *chunk, const uint8_t *body,
					   const struct dp_address *from);
/**
 * Append a transaction's chunk with the leader's vote. A chunk without a session is urgent.
 * @param chunk  as for dp_transactions_vote, which completes it.
 * Errors: QR_BUSY, and those of dp_append_open.
 */
QR_MUST_USE enum qr_error dp_chunks_append_part(struct dp_core *core, struct dp_group *group,
						const struct wire_part *header,
						struct store_chunk *chunk, const uint8_t *body);

/* ---- spill.c ---- */

/* The most that precedes a spilled record in its chunk: a transaction's header, and a length. */
#define DP_SPILL_HEAD_MAX_BYTES (WIRE_PART_HEADER_MAX + 8)

/** Prepare a checked part. Errors: QR_TOO_LARGE, also if it has several records; QR_MALFORMED. */
QR_MUST_USE enum qr_error dp_spill_plan(const struct dp_core *core, struct dp_part *part);
/** As dp_chunks_append. Errors: also QR_BUSY while entries remain to be written; QR_CHECKSUM. */
QR_MUST_USE enum qr_error dp_spill_append(struct dp_core *core, struct dp_group *group,
					  struct dp_part *part);

/* ---- spill_read.c ---- */

/** The read's next record is spilled, and the entry at `index` has its chunk. */
void dp_spilled_begin(struct dp_core *core, struct dp_read *read, struct dp_spilled spilled,
		      qr_index index);
/** Let a new read continue inside a record, if the core remembers where that record is. */
void dp_spilled_resume(const struct dp_core *core, struct dp_read *read);
/** Borrow the record's next bytes for this turn. Errors: those of dp_reader_entry_for. */
QR_MUST_USE enum qr_error dp_spilled_find(struct dp_core *core, struct dp_read *read,
					  struct qr_span *ret_bytes);

/* ---- steps.c ---- */

void dp_steps_request(struct dp_core *core, struct dp_group *group, struct wire_step step,
		      struct dp_address from);
/** Commit, finish or abort a part. Errors: QR_BUSY, also after success; those of dp_append_open. */
QR_MUST_USE enum qr_error dp_steps_mark(struct dp_core *core, struct dp_group *group,
					const struct dp_transaction *part, enum wire_step_op op);
void dp_steps_reply(struct dp_core *core, const struct dp_group *group,
		    const struct wire_step *step, enum qr_error status, struct dp_address to);
void dp_steps_put(struct dp_core *core, struct qr_writer *writer, const struct dp_reply *queued);

/** Append a chunk that is only this header, in an entry of its own. Errors: of dp_append_open. */
QR_MUST_USE enum qr_error dp_steps_write(struct dp_core *core, struct dp_group *group,
					 const struct wire_part *header, uint64_t subject);

/* ---- relayed.c ---- */

/** Append a chunk of the kind WIRE_CHUNK_RELAYED. Errors: the refusal. */
QR_MUST_USE enum qr_error dp_relayed_append(struct dp_core *core, struct dp_group *group,
					    struct store_chunk *chunk, const uint8_t *body,
					    const struct dp_address *from);
/** The part that a relayed step means; or NULL. */
const struct dp_transaction *dp_relayed_find(const struct dp_group *group,
					     const struct wire_step *step);
/** Make the write that a JOIN needs, if any. The step then becomes a LOOK. Errors: the refusal. */
QR_MUST_USE enum qr_error dp_relayed_join(struct dp_core *core, struct dp_group *group,
					  struct wire_step *step);
/** Log a commit that found no part, so that a restore does not miss one. Errors: QR_BUSY. */
QR_MUST_USE enum qr_error dp_relayed_mark_empty(struct dp_core *core, struct dp_group *group,
						const struct wire_transaction_id *id);
/** Add to a reply what only a relayed step gets. `part` may be NULL. */
void dp_relayed_describe(const struct dp_group *group, const struct wire_step *step,
			 const struct dp_transaction *part, struct wire_step_reply *reply);

/* ---- lookahead.c ---- */

/** The verdict on the chunk at read->next. Errors: QR_ABORTED; QR_AGAIN  look ahead first. */
QR_MUST_USE enum qr_error dp_lookahead_verdict(struct dp_lookaheads *all,
					       const struct dp_read *read,
					       const struct store_chunk *chunk,
					       struct qr_span body);
/** True if another read's long scan will bring the verdict at read->next. */
bool dp_lookahead_is_pending(const struct dp_lookaheads *all, const struct dp_read *read);
/** Begin to look ahead from read->next, which lies in the entry at `index`. */
void dp_lookahead_begin(struct dp_lookaheads *all, struct dp_read *read, qr_index index);
/** QR_OK: the verdict is known. Errors: QR_AGAIN; QR_BUSY  wait without a reader; disk errors. */
QR_MUST_USE enum qr_error dp_lookahead_continue(struct dp_core *core, struct dp_read *read);
/** Keep what the read has found, if it looks ahead. */
void dp_lookahead_end(struct dp_lookaheads *all, struct dp_read *read);
void dp_lookahead_forget(struct dp_lookaheads *all, const struct dp_group *group);

/* ---- base.c ---- */

/** Make a read use the base, which holds its next offset. */
void dp_base_begin(const struct dp_core *core, struct dp_read *read, const struct wire_base *base);
/**
 * Find the piece with the read's next offset. It is borrowed for this turn.
 * Errors: QR_AGAIN  not yet; QR_NOT_FOUND  the log no longer has it; those of dp_reader_next.
 */
QR_MUST_USE enum qr_error dp_base_find_piece(struct dp_core *core, struct dp_read *read,
					     struct wire_base_piece *ret_piece);

/* ---- producers.c ---- */

void dp_producers_open(struct dp_core *core, struct dp_group *group,
		       const struct wire_session_open *open, struct dp_address from);
/** Handle the empty chunk with which a producer ends its session. No reply is sent. */
void dp_producers_end(struct dp_group *group, const struct wire_chunk *chunk);
/** Append an entry that takes the fence. Errors: those with which a SESSION_OPEN is refused. */
QR_MUST_USE enum qr_error dp_producers_take_fence(struct dp_core *core, struct dp_group *group,
						  const struct dp_address *from);
/** Expire the sessions whose clients have left. A later turn retries if the log has no room. */
void dp_producers_expire(struct dp_core *core, struct dp_group *group);

/* ---- opens.c ---- */

void dp_opens_reply(struct dp_core *core, const struct dp_open *open, enum qr_error status);
/** Returns NULL if the table is full. The client then retries, and finds its session open. */
struct dp_open *dp_opens_remember(struct dp_core *core, const struct dp_open *request);
/** Answer the clients whose sessions are now committed. */
void dp_opens_committed(struct dp_core *core, struct dp_group *group);
/** Tell the group's waiting clients that this node is no longer the leader. */
void dp_opens_end(struct dp_core *core, const struct dp_group *group);

/* ---- cursors.c ---- */

void dp_cursors_request(struct dp_core *core, struct dp_group *group,
			const struct wire_cursor *request, struct dp_address from);
/** Move a cursor forward for a committed transaction. Errors: QR_BUSY; those of dp_append_open. */
QR_MUST_USE enum qr_error dp_cursors_advance(struct dp_core *core, struct dp_group *group,
					     const struct wire_claim *claim);
/** The same for a relayed transaction, which may also create the cursor, or move it back. */
QR_MUST_USE enum qr_error dp_cursors_replace(struct dp_core *core, struct dp_group *group,
					     const struct wire_claim *claim);
/**
 * Find the slot of a cursor, or a free one for it, in which the log can hold this offset.
 * Errors: QR_TOO_LARGE; QR_BUSY.
 */
QR_MUST_USE enum qr_error dp_cursors_find_room(struct dp_core *core, struct dp_group *group,
					       const char *name, uint32_t *ret_slot);
/** Write a cursor that has only a name and a note. Errors: QR_BUSY; those of dp_append_open. */
QR_MUST_USE enum qr_error dp_cursors_set_note(struct dp_core *core, struct dp_group *group,
					      uint32_t slot, const char *name, struct qr_note note);
/** Encode a queued reply, and fill its page. */
void dp_cursors_put(struct dp_core *core, struct qr_writer *writer, const struct dp_reply *queued);
/** Delete a cursor. Call this again until it returns true: the deletion is then committed. */
bool dp_cursors_delete(struct dp_core *core, struct dp_group *group, const char *name);
/** With QR_OK, answer the clients whose writes are now committed. With an error, refuse all. */
void dp_cursors_answer(struct dp_core *core, struct dp_group *group, enum qr_error status);

/* ---- coordinator.c ---- */

void dp_coordinator_create(struct dp_core *core, struct qr_arena *arena,
			   const struct dp_core_config *config);
void dp_coordinator_heartbeat(struct dp_core *core, struct dp_group *group,
			      const struct wire_heartbeat *heartbeat, struct dp_address from);
/** End the leases that have run out. */
void dp_coordinator_turn(struct dp_core *core);
/** This node no longer leads the group: send its members to the next leader. */
void dp_coordinator_resign(struct dp_core *core, struct dp_group *group);

/* ---- machines.c ---- */

/** Judge a checked chunk for a state machine. Errors: QR_CONFIG, QR_DENIED, QR_NO_SPACE. */
QR_MUST_USE enum qr_error dp_machines_admit(struct dp_core *core, struct dp_group *group,
					    const struct wire_chunk *chunk, const uint8_t *body,
					    const struct dp_address *from);

/* ---- mailboxes.c ---- */

void dp_mailboxes_create(struct dp_core *core, struct qr_arena *arena,
			 const struct dp_core_config *config);
void dp_mailboxes_check_in(struct dp_core *core, struct dp_group *group,
			   const struct wire_check_in *check_in, struct dp_address from);
/** Encode a queued reply to CHECK_IN, with the instances as they are now. */
void dp_mailboxes_put(const struct dp_core *core, struct qr_writer *writer,
		      const struct dp_reply *queued);
void dp_mailboxes_forward(struct dp_core *core, struct dp_group *group,
			  const struct wire_letter *letter, struct dp_address from);
/** Send the queued letters. */
void dp_mailboxes_flush(struct dp_core *core);
enum wire_machine_health dp_mailboxes_judge(const struct dp_core *core,
					    const struct dp_group *group);

/* ---- election.c ---- */

/** Answer a TAIL that has a campaign. This sets `written`. */
void dp_election_request(struct dp_core *core, struct dp_tail *request);

/* ---- lease.c ---- */

/** The election's cursor in the appended view. */
const struct qr_cursor *dp_lease_cursor(const struct dp_group *group);
/** How long the grant still excludes other candidates. */
qr_ns dp_lease_left_ns(const struct dp_core *core, const struct dp_group *group,
		       const struct wire_grant *grant);
/** How long the grant, and the candidates ahead in the line, still exclude this campaign. */
qr_ns dp_lease_wait_ns(const struct dp_core *core, const struct dp_tail *tail,
		       const struct wire_grant *grant);
/** Returns true if the campaign holds the lease, which then begins anew. */
bool dp_lease_renew(const struct dp_core *core, struct dp_group *group,
		    const struct wire_grant *grant, const struct wire_campaign *campaign);
/** Judge a campaign after the leader was confirmed. Errors: QR_BUSY. */
QR_MUST_USE enum qr_error dp_lease_answer(struct dp_core *core, const struct dp_tail *tail,
					  struct wire_holder *ret_holder);

/* ---- waiting_line.c ---- */

/** How long after the lease's end this candidate has its turn. */
qr_ns dp_waiting_line_delay_ns(const struct dp_core *core, const struct dp_tail *tail);
/** Keep the candidate's place, or give it the last one. */
void dp_waiting_line_stay(struct dp_core *core, const struct dp_tail *tail);
void dp_waiting_line_leave(struct dp_core *core, const struct dp_tail *tail);
/** Ask the first candidates to campaign again at once. */
void dp_waiting_line_nudge(struct dp_core *core, const struct dp_group *group);

/* ---- receipts.c ---- */

/** Record that a client's datagram with this serial number has arrived. */
void dp_receipts_note(struct dp_core *core, uint16_t serial, bool wants_receipt,
		      struct dp_address from);
void dp_receipts_flush(struct dp_core *core);

/* ---- read.c ---- */

/** The end of the records that a reader may have. */
static inline qr_offset dp_readable_end(const struct dp_group *group, bool uncommitted)
{
	return uncommitted ? group->partition->committed_end
			   : group->partition->transactions.visible_end;
}
void dp_read_create(struct dp_core *core, struct qr_arena *arena,
		    const struct dp_core_config *config);
void dp_read_request(struct dp_core *core, struct dp_group *group, const struct wire_read *request,
		     struct dp_address from);
/** True if this replica is running, is a member, and hears a leader. Does not wake the group. */
bool dp_read_is_current(const struct dp_core *core, const struct dp_group *group);
void dp_read_pump(struct dp_core *core);
/** End the group's reads with QR_BUSY, and forget the clients that wait for its records. */
void dp_read_end(struct dp_core *core, const struct dp_group *group);

/* ---- backlog.c ---- */

/** A read that continues an earlier one has records loaded beyond its own end. */
void dp_backlog_begin(const struct dp_core *core, struct dp_read *read);
/**
 * Find the entry with the read's next record. The result is valid until dp_backlog_pump.
 * Errors: QR_AGAIN  the entry is not loaded yet; those of store_reader_next.
 */
enum qr_error dp_backlog_find(struct dp_core *core, struct dp_read *read,
			      struct dp_cached_entry **ret_entry);
/** Move the entries that the disk has delivered into the cache. */
void dp_backlog_pump(struct dp_core *core);

/* ---- tail.c ---- */

/**
 * Answer a step once the leader is confirmed, and the entry `written` is committed, unless that is
 * 0. A step without an id stands for a TAIL. The caller sets `group`, `to`, `step`, `search`,
 * `campaign` and `written`.
 */
void dp_tail_confirm(struct dp_core *core, const struct dp_tail *request);
void dp_tail_reply(struct dp_core *core, const struct dp_tail *tail, enum qr_error status);
void dp_tail_done(struct dp_core *core, const struct qr_read_done *done);
void dp_tail_applied(struct dp_core *core, struct dp_group *group);
/** Fail the group's pending TAIL requests. */
void dp_tail_end(struct dp_core *core, const struct dp_group *group, enum qr_error error);
/** Housekeeping: fail them if the leader cannot commit its first entry. */
void dp_tail_tick(struct dp_core *core, const struct dp_group *group);

/* ---- wait.c ---- */

/** `core` is NULL while the arena only measures the memory needed. */
void dp_wait_create(struct dp_core *core, struct qr_arena *arena,
		    const struct dp_core_config *config);
/** Answer a WAIT. This checks the client's right to each group. Errors: QR_MALFORMED. */
QR_MUST_USE enum qr_error dp_wait_request(struct dp_core *core, const struct wire_message *message,
					  struct dp_address from);
/** Call this when the group has committed new records. */
/** A client waits for the group's records, so a follower asks its leader for each commit. */
void dp_wait_expect(const struct dp_core *core, struct dp_group *group);
void dp_wait_committed(struct dp_core *core, struct dp_group *group);
/** The group stops serving. Its waiters learn that from the answer to their next WAIT. */
void dp_wait_forget(struct dp_core *core, const struct dp_group *group);
/** Notify waiters while the turn has buffers. `has_news` stays true if any are left. */
void dp_wait_pump(struct dp_core *core);

/* ---- reply_queue.c ---- */

/** Queue a reply for the caller to fill in. NULL: the queue is full, and the client retries. */
struct dp_reply *dp_reply_post(struct dp_core *core, enum dp_reply_kind kind, qr_group group,
			       struct dp_address to);
/** Answer a request for a group with only a status. */
void dp_reply_decline(struct dp_core *core, const struct dp_client_request *request,
		      enum qr_error status, struct dp_address to);

/* ---- reply.c ---- */

/** Tell a client that it uses another protocol version or cluster. Other senders get nothing. */
void dp_reply_foreign(struct dp_core *core, struct qr_span datagram, struct dp_address from);
void dp_reply_flush(struct dp_core *core);

#endif

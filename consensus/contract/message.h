/*
 * The messages that replicas exchange. Replication (APPEND, HEARTBEAT, SNAPSHOT and their replies)
 * is common to all engines, and a node may look at those kinds. The other kinds belong to the
 * engine's elections: a node only carries them.
 */
#ifndef QR_CONTRACT_MESSAGE_H
#define QR_CONTRACT_MESSAGE_H

#include "consensus/base/configuration.h"
#include "consensus/base/entry.h"

/** What consensus sees of an entry. */
struct qr_entry {
	qr_index index;
	qr_term term;
	enum qr_entry_kind kind;
	const struct qr_configuration *configuration; /* CONFIGURATION: borrowed; else NULL */
};

enum qr_message_kind {
	QR_MESSAGE_PRE_VOTE = 1, /* thesis §9.6 */
	QR_MESSAGE_PRE_VOTE_REPLY,
	QR_MESSAGE_VOTE, /* Raft §5.2 */
	QR_MESSAGE_VOTE_REPLY,
	QR_MESSAGE_APPEND, /* Raft §5.3 */
	QR_MESSAGE_APPEND_REPLY,
	QR_MESSAGE_HEARTBEAT, /* leadership and commit without log matching */
	QR_MESSAGE_HEARTBEAT_REPLY,
	QR_MESSAGE_TIMEOUT_NOW, /* thesis §3.10 */
	QR_MESSAGE_SNAPSHOT,	/* Raft §7: what the receiver lacks is not in the log any more */
	QR_MESSAGE_RECALL,	/* the sender has lost its hard state (raft/recall.c) */
	QR_MESSAGE_RECALL_REPLY,
	QR_MESSAGE_PREPARE, /* Paxos, phase 1a */
	QR_MESSAGE_PROMISE, /* phase 1b */
	QR_MESSAGE_ADOPT,   /* the proposer wants the log that a PROMISE has named */
};
#define QR_MESSAGE_MAX QR_MESSAGE_ADOPT

/** The `hint_index` of a RECALL or its reply in term 0: see raft/found.c. */
enum qr_stage { QR_STAGE_NONE, QR_STAGE_NEW, QR_STAGE_READY };

/** What a node knows about a log from outside the log's replicas. */
struct qr_past {
	qr_nodes holders; /* the log's hosts, if a command has chosen them; otherwise none */
	bool has_begun;	  /* the log has had a leader */
};

/*
 * One flat message for every kind; fields that a kind does not use are 0.
 *
 *   kind              index, log_term            other
 *   PRE_VOTE, VOTE    candidate's last entry     transfer: the leader asked for this election;
 *                                                round: qr_hard_state.life; hint_term: standing
 *   *_VOTE_REPLY      -                          reject; round, of the request
 *   APPEND            the entry before (prev)    commit, next_term, last; hint_term: standing,
 *                                                if no entry follows
 *   APPEND_REPLY      matched and durable index  hint_index: matched index; round;
 *                                                commit: not 0 if readers wait at the sender
 *     with reject     the refused prev index     hint_index, hint_term: where to look next; round
 *   HEARTBEAT         left to the node           commit (never beyond what `to` matched), round;
 *                                                hint_index: what `to` has acknowledged;
 *                                                hint_term: standing
 *   HEARTBEAT_REPLY   matched and durable index  round
 *   TIMEOUT_NOW       -                          -
 *   SNAPSHOT          its last entry             -
 *   RECALL            -                          round: a nonce that the reply repeats
 *   RECALL_REPLY      the last entry             round
 *     from an empty replica                      hint_index: stage; hint_term: vouched (found.c)
 *     of term 0, also RECALL                     commit, transfer: struct qr_past (found.c);
 *                                                reject: the sender cannot answer yet
 *     from a replica in doubt                    reject, also in its RECALL (doubt.c)
 *     to a replica in doubt                      commit: the last term that the sender has led;
 *                                                last, next_term: its voters and outgoing voters;
 *                                                hint_index, hint_term: their commit quorums
 *   PREPARE           as VOTE
 *   PROMISE           the acceptor's last entry  reject; round, of the request
 *   ADOPT             as in the PROMISE          -
 *
 * PREPARE and the votes also carry hint_index: the leader whose process the sender believes
 * to have ended, and commit: the sender's rank among those that believe it (raft/gone.c); else 0.
 *
 * The *standing* says whether the receiver is a voter. `term` is the sender's, except that PRE_VOTE
 * and its grant carry the term of the election, one above the candidate's. An entry is *matched* if
 * the leader of `term` has shown in `term` that it has the same entry. A follower acknowledges only
 * what is matched and durable (`index`). A success also says how far the log matches, durable or
 * not (`hint_index` >= `index`), so a probing leader need not wait for the follower's disk.
 *
 * APPEND going out names a range of entries: `index`+1 .. `last`; empty when last == index (a
 * probe). The transport carries their bytes. APPEND coming in has the same range, whole and
 * checksummed, in `entries` (borrowed until the step returns). `next_term` is the term of the
 * leader's entry at index+1, 0 if it has none: a receiver whose own entry there has another term
 * drops its suffix (figure 2, AppendEntries rule 3) before the bytes that replace it arrive.
 */
struct qr_message {
	enum qr_message_kind kind;
	qr_node from;
	qr_node to;
	qr_term term;
	qr_index index;
	qr_term log_term;
	qr_index commit;
	qr_term next_term;
	qr_index last;
	const struct qr_entry *entries; /* incoming APPEND: last - index of them */
	bool reject;
	bool transfer;
	bool supply;  /* APPEND, SNAPSHOT: from an acceptor, not from the leader, and for ADOPT */
	bool amnesia; /* the sender has lost its hard state, and counts in no quorum */
	/* Consensus neither sets nor reads `full` and `rests`. */
	bool full;	     /* the sender's disk has no room */
	bool rests;	     /* a heartbeat or its reply: the group may rest */
	qr_index hint_index; /* reject: where to look next (Raft §5.3 end); success: matched */
	qr_term hint_term;
	uint64_t round; /* numbers leadership confirmations: ReadIndex (thesis §6.4), CheckQuorum */

	/*
	 * Outgoing only: what must be durable before the message may be sent. The durable hard
	 * state must have at least this generation, and the log must be durable to at least
	 * position.index in position.generation. The node may also drop a message that waits.
	 */
	struct {
		uint64_t state_generation;   /* qr_hard_state.generation; 0: nothing */
		struct qr_position position; /* index 0: nothing */
	} requires;
};

/** True if the sender starts an election because its leader's process seems to have ended. */
static inline bool qr_message_suspects_leader(const struct qr_message *message)
{
	return message->kind == QR_MESSAGE_PRE_VOTE && message->hint_index != 0;
}

#endif

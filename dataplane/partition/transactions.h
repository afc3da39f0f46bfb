/*
 * The parts of transactions in one partition (docs/formats/transactions.md): a replicated table
 * (table.h), and the memory of the commits that have left it.
 *
 * A part only moves forward, and records the index of each move. So a truncation clears the indexes
 * above its cut, and the committed view ignores those above `applied`.
 */
#ifndef DP_PARTITION_TRANSACTIONS_H
#define DP_PARTITION_TRANSACTIONS_H

#include "consensus/wire/transactions.h"
#include "dataplane/partition/outcomes.h"
#include "dataplane/partition/sessions.h"

#define DP_TRANSACTIONS_SMALL 256u /* Format 3 holds so many parts. */
#define DP_ROWS_PER_TRANSACTION 8u /* Format 4 holds one part for so many of `table_rows`. */

struct dp_partition_limits;
struct dp_partition_state;

/** What a relayed part held before its latest amendment, which is the only uncommitted one. */
struct dp_unamended {
	qr_index amended;
	uint32_t participants_bytes;
	struct wire_claim offset;
};

/** One transaction's part. An index of 0 means that the move has not happened. */
struct dp_transaction {
	struct dp_transaction_key key;
	qr_index opened;
	qr_index filled;  /* it got its first record, at the offset `first` */
	qr_index amended; /* a relayed part got participants, or a group's offset */
	qr_index prepared;
	qr_index marked; /* at the offset `end` */
	qr_index forgotten;
	bool is_committed; /* by that mark; an aborted part is forgotten at once */
	bool is_withdrawn; /* by that mark */
	bool is_locking;   /* it has an expected offset */
	qr_offset first;
	qr_offset end;
	qr_block filled_block; /* of the entry `filled`; 0 if the part comes from a snapshot */
	qr_block marked_block;
	qr_group home;
	uint32_t timeout_ms;
	uint64_t time_ns; /* of the entry `opened` */

	/* Not replicated: when the part is overdue at this leader; 0: that is not set yet. */
	qr_ns due_ns;
	qr_ns seen_ns;	 /* when this node first watched the part; 0: not yet */
	bool is_hurried; /* a claim or a deletion waits for the part */

	struct dp_unamended before;
	struct wire_claim holder;
	struct wire_claim
		offset; /* this and the rest count once it is prepared, or if it is relayed */
	uint32_t participants_bytes;	  /* of all pages */
	struct dp_transaction *next_page; /* a row that has only this field and the next one */
	uint8_t participants[WIRE_PAGE_BYTES];
};

struct dp_transactions {
	qr_offset visible_end; /* no committed record before it is undecided */
	qr_offset aborted_end; /* no record from here to `visible_end` is aborted */
	qr_index retired;      /* the newest entry that forgot a part which has left the table */
	uint32_t capacity;
	uint32_t count;
	uint32_t page_count;	       /* rows that continue a list of participants */
	uint32_t used;		       /* later rows were never taken, and are untouched */
	struct dp_transaction **parts; /* oldest first; the free rows follow */
	struct dp_transaction *rows;
	struct dp_transaction *far_rows; /* from DP_TRANSACTIONS_SMALL on, in the overflow arena */

	/* The latest commit of each transactor, or its memo at a relayed home. */
	struct dp_outcomes outcomes;
	struct dp_outcomes keys; /* idempotency.c */

	struct dp_aborts aborts;
};

/** A chunk of a transaction in its place in the log. */
struct dp_placed_part {
	struct dp_session_entry entry;
	uint64_t time_ns; /* of the entry; 0 while the leader has it open */
	qr_block block;	  /* likewise */
	qr_offset offset;
	const struct store_chunk *chunk;
	struct qr_span body;
};

/** An empty table, whose index has room for as many aborts as there are sessions. */
struct dp_transactions dp_transactions_create(struct qr_arena *arena, struct qr_arena *overflow,
					      const struct dp_partition_limits *limits);
/** Returns false if no correct leader writes this chunk here. */
QR_MUST_USE bool dp_transactions_apply(struct dp_transactions *table,
				       const struct dp_placed_part *placed);

void dp_transaction_key_write(struct qr_writer *writer, const struct dp_transaction_key *key);
struct dp_transaction_key dp_transaction_key_read(struct qr_reader *reader);

static inline bool dp_transaction_is_relayed(const struct dp_transaction *part)
{
	return part->key.subject == WIRE_RELAYED_SUBJECT;
}

/** Only the part at a relayed transaction's home has a holder. */
static inline bool dp_transaction_has_memo(const struct dp_transaction *part)
{
	return dp_transaction_is_relayed(part) && part->holder.member != 0;
}

/** True if the part has promised to commit if its home does. A relayed one does so at once. */
static inline bool dp_transaction_may_commit(const struct dp_transaction *part)
{
	return part->prepared != 0 || dp_transaction_is_relayed(part);
}

static inline bool dp_index_is_within(qr_index index, qr_index applied)
{
	return index != 0 && index <= applied;
}

static inline uint32_t dp_transactions_taken(const struct dp_transactions *table)
{
	return table->count + table->page_count;
}

/* ---- participants.c ---- */

/** Make `parts[count]` a free row. Returns false if the table is full. */
QR_MUST_USE bool dp_transactions_provide_row(struct dp_transactions *table);
bool dp_participants_need_page(const struct dp_transaction *part, size_t added_bytes);
/** Append at most a page to the part's list. Returns false if the table is full. */
QR_MUST_USE bool dp_participants_add(struct dp_transactions *table, struct dp_transaction *part,
				     struct qr_span added);
void dp_participants_truncate(struct dp_transactions *table, struct dp_transaction *part,
			      uint32_t size_bytes);
/** Pages count from 0, and are empty beyond the list's end. */
struct qr_span dp_participants_page(const struct dp_transaction *part, uint32_t number);
/** Those of at most a page of groups that the part lacks, each once. `part` may be NULL. */
struct qr_span dp_participants_find_missing(const struct dp_transaction *part,
					    struct qr_span wanted,
					    uint8_t ret_list[WIRE_PAGE_BYTES]);

/* ---- idempotency.c ---- */

/** The part retires. Remember its idempotency key, if it has committed with one. */
void dp_idempotency_remember(struct dp_transactions *table, const struct dp_transaction *part);
/** The vote on a first chunk with this key. Errors: those of consensus/wire/idempotency.h. */
QR_MUST_USE enum qr_error dp_idempotency_check(const struct dp_transactions *table,
					       const struct wire_claim *key);

/* ---- votes.c: what a leader asks. Here a subject of 0 matches every other one. ---- */

/** The newest part with this key, even if an uncommitted entry forgets it; or NULL. */
struct dp_transaction *dp_transactions_find(const struct dp_transactions *table,
					    const struct dp_transaction_key *key);
/** The latest commit that is remembered of the key's transactor; NULL if there is none. */
const struct dp_transaction_key *dp_transactions_outcome(const struct dp_transactions *table,
							 const struct dp_transaction_key *key);
/** The part's state in the appended view. It must not be aborted. */
enum wire_transaction_state dp_transaction_state(const struct dp_transaction *part);
/** True if all moves of the part are committed. */
bool dp_transaction_is_applied(const struct dp_transaction *part, qr_index applied);
/**
 * Decide what a transactor's chunk does at the offset `end`, and set its `effect` and `subject`.
 * @param chunk  has the sender's subject, and any refusal that the caller has found.
 */
void dp_transactions_vote(const struct dp_partition_state *state, const struct wire_part *header,
			  qr_offset end, struct store_chunk *chunk);
/**
 * Why a chunk cannot join a relayed part. A leader does not log such a chunk.
 * Errors: QR_ABORTED  the transaction has ended; QR_BUSY; QR_MALFORMED.
 */
QR_MUST_USE enum qr_error dp_transactions_check_relayed(const struct dp_partition_state *state,
							const struct wire_part *header);
/** True if an undecided relayed part has an offset for the consumer group of this name. */
bool dp_transactions_have_claim(const struct dp_partition_state *state, const char *name);
/** Hurry the undecided parts of this cursor's earlier holders. Returns true if there is one. */
bool dp_transactions_hurry_claims(struct dp_partition_state *state, const struct qr_cursor *cursor);

#endif

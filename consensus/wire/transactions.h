/*
 * The messages of transactions. Byte tables: docs/formats/wire.md. The protocol is described in
 * docs/formats/transactions.md.
 *
 * A transactor sends chunks of the kind WIRE_CHUNK_PART through its sessions. The first record of
 * such a chunk is a header, which takes a sequence number but no offset. Records with attributes
 * follow. STEP and UNDECIDED need no session: they serve the resolvers, and clients in doubt.
 *
 * A relayed transaction is a Kafka producer's, and any gateway may continue it. Its records travel
 * in chunks of the kind WIRE_CHUNK_RELAYED, and steps do all the rest.
 */
#ifndef QR_WIRE_TRANSACTIONS_H
#define QR_WIRE_TRANSACTIONS_H

#include "consensus/base/cursor.h"
#include "consensus/wire/wire.h"

#define WIRE_PARTICIPANTS_MAX 256u /* unless the transaction is relayed */
/* A header or a reply lists at most one page of participants. */
#define WIRE_PAGE_GROUPS (WIRE_PARTICIPANTS_MAX - 1)
#define WIRE_PAGE_BYTES (WIRE_PAGE_GROUPS * sizeof(qr_group))
#define WIRE_FORGETS_MAX 8u
#define WIRE_PART_HEADER_MAX 1600u	  /* bytes, with its length */
#define WIRE_PART_CHUNK_BYTES (64u << 10) /* as transactors cut them, unless one record is larger */
#define WIRE_OPEN_MAX_MS 900000u
#define WIRE_RELAYED_OPEN_MAX_MS 604800000u /* at a home of log format 5 */
#define WIRE_ANY_OFFSET UINT64_MAX
/* The answer to a part has this bit beside its offset, or the next one beside an enum qr_error. */
#define WIRE_PART_ANSWER ((uint64_t)1 << 63)
#define WIRE_PART_REFUSED ((uint64_t)1 << 62)

#define WIRE_RELAYED_SUBJECT 1u	   /* owns the relayed transactions */
#define WIRE_ANY_NUMBER UINT64_MAX /* in a step: the transactor's present transaction */

/* A home adds one of these to the holder's `member`, and remembers the sum as the memo. */
enum wire_ending { WIRE_ENDING_EXPIRED, WIRE_ENDING_WITHDRAWN, WIRE_ENDING_COMMITTED };

/* The body of an opaque slice that stands for aborted records. No chunk may have this body. */
#define WIRE_ABORTED_BODY "(records of an aborted transaction)"
#define WIRE_ABORTED_BYTES (sizeof(WIRE_ABORTED_BODY) - 1)

static inline bool wire_is_aborted_body(struct qr_span body)
{
	return body.size_bytes == WIRE_ABORTED_BYTES &&
	       memcmp(body.data, WIRE_ABORTED_BODY, WIRE_ABORTED_BYTES) == 0;
}

struct wire_transaction_id {
	qr_group home;	     /* the participant that keeps the list of all, and the verdict */
	uint64_t transactor; /* random; also the second half of its sessions' nonces */
	uint64_t number;     /* rises; about the transactor's time in microseconds since 1970 */
};

enum wire_part_op {
	WIRE_PART_ADD = 0,
	WIRE_PART_PREPARE = 1, /* the last chunk of the part: its acknowledgement is the vote */
	WIRE_PART_COMMIT = 2,
	WIRE_PART_ABORT = 3,
	WIRE_PART_FORGET = 4,	/* only `forgets` counts */
	WIRE_PART_WITHDRAW = 5, /* an abort that the transactor has asked for */
};

/** A condition on a cursor. With `until`, the commit also moves the cursor there. */
struct wire_claim {
	char name[QR_NAME_MAX + 1]; /* empty: there is no condition */
	uint64_t member;	    /* must hold the cursor */
	qr_offset from;		    /* the cursor must not be beyond this offset */
	qr_offset until;
	struct qr_note note;
};

struct wire_part {
	struct wire_transaction_id id;
	enum wire_part_op op;
	bool is_first;		  /* of the transaction in this partition */
	uint32_t timeout_ms;	  /* for an open transaction; 0: its commit is under way */
	qr_offset expected;	  /* the partition's end, or WIRE_ANY_OFFSET; first chunk only */
	struct wire_claim holder; /* of the transactor's name */
	struct wire_claim offset; /* of a consumer group; that of PREPARE counts */
	uint32_t forget_count;
	uint64_t forgets[WIRE_FORGETS_MAX]; /* numbers that all their participants have committed */
	struct qr_span participants; /* PREPARE to the home: a u32 for each of the other groups */
};

/** True if a list of participants has the group. */
bool wire_is_participant(struct qr_span participants, qr_group group);
/** The header with its length, as the first record of a chunk. */
void wire_put_part(struct qr_writer *writer, const struct wire_part *part);
/** Take the header from the front of a chunk's body, which it borrows. Errors: QR_MALFORMED. */
QR_MUST_USE enum qr_error wire_next_part(struct qr_reader *body, struct wire_part *ret_part);

/** The values are those of enum quorate_transaction_state. */
enum wire_transaction_state {
	WIRE_TRANSACTION_OPEN = 0,
	WIRE_TRANSACTION_PREPARED = 1,
	WIRE_TRANSACTION_COMMITTED = 2,
	WIRE_TRANSACTION_ABORTED = 3, /* the partition has no part, and remembers no commit */
	WIRE_TRANSACTION_FORGOTTEN = 4,
};

enum wire_step_op {
	WIRE_STEP_LOOK = 0,
	WIRE_STEP_PROBE = 1, /* unless the part is prepared, make sure that it never will be */
	WIRE_STEP_COMMIT = 2,
	WIRE_STEP_FINISH = 3, /* commit, and forget the part */
	WIRE_STEP_ABORT = 4,
	/* only for relayed transactions */
	WIRE_STEP_WITHDRAW = 5,
	WIRE_STEP_JOIN = 6, /* open the part, or add participants or a group's offset to it */
	WIRE_STEP_LIST = 7, /* look at the next part after the id; see the protocol */
};

struct wire_step {
	uint64_t request;
	enum wire_step_op op;
	uint32_t
		page; /* of the participants in the reply; only after a reply with `listed_count` */
	struct wire_transaction_id id;
	uint64_t subject; /* whose transaction it is; 0: anyone's. Only administrators may choose */
	union {
		uint64_t memo;	 /* JOIN opens a part at the home only if the home remembers this */
		qr_offset limit; /* JOIN elsewhere needs a group that has not come further */
		uint64_t joined; /* in the node: the number of the part that has taken this JOIN */
	};
	struct qr_span header; /* JOIN: from wire_put_part; borrowed until the answer */
};

/** BUSY until the step is committed. OK gives the committed state, as a current leader has it. */
struct wire_step_reply {
	uint64_t request;
	enum qr_error status;
	qr_node leader; /* NOT_LEADER */
	enum wire_transaction_state state;
	struct qr_span participants; /* as in struct wire_part, while the home has its part */

	/* The rest is sent only for WIRE_RELAYED_SUBJECT. */
	bool is_relayed;
	qr_offset visible_end;
	uint64_t memo;	     /* the part's holder, or else what the home remembers; 0: nothing */
	uint64_t transactor; /* this and the rest are 0 without a part */
	uint64_t number;
	uint64_t tag; /* `from` of the holder's claim; a participant's LIST: the first offset */
	uint64_t time_ns;
	struct qr_note note; /* LIST: the holder's, instead of the participants */

	/* The rest is sent only if the participants exceed a page. */
	uint32_t listed_count;
	bool has_joined; /* the part lists all participants of this JOIN */
};

/** Ask one core for the parts in the groups that it leads. */
struct wire_undecided {
	uint64_t request;
	bool is_overdue; /* list the parts that need a resolver, and postpone them */
	uint32_t skip;	 /* otherwise list the undecided ones, after so many */
};

struct wire_undecided_part {
	struct wire_transaction_id id;
	uint64_t subject;
	qr_group group;
	enum wire_transaction_state state;
	qr_offset first; /* WIRE_ANY_OFFSET: the part has no records */
	qr_offset end;	 /* of the partition */
	uint64_t age_ns;
	char name[QR_NAME_MAX + 1]; /* of the holder's cursor */
};

#define WIRE_UNDECIDED_PARTS 8u /* in one reply; a full reply may be followed by more */

struct wire_undecided_reply {
	uint64_t request;
	uint32_t count;
	struct wire_undecided_part parts[WIRE_UNDECIDED_PARTS];
};

void wire_put_step(struct qr_writer *writer, qr_group group, const struct wire_step *step);
QR_MUST_USE enum qr_error wire_get_step(const struct wire_message *message,
					struct wire_step *ret_step);
void wire_put_step_reply(struct qr_writer *writer, qr_group group,
			 const struct wire_step_reply *reply);
QR_MUST_USE enum qr_error wire_get_step_reply(const struct wire_message *message,
					      struct wire_step_reply *ret_reply);
void wire_put_undecided(struct qr_writer *writer, const struct wire_undecided *request);
QR_MUST_USE enum qr_error wire_get_undecided(const struct wire_message *message,
					     struct wire_undecided *ret_request);
void wire_put_undecided_reply(struct qr_writer *writer, const struct wire_undecided_reply *reply);
QR_MUST_USE enum qr_error wire_get_undecided_reply(const struct wire_message *message,
						   struct wire_undecided_reply *ret_reply);

#endif

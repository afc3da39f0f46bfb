/*
 * The state that a replication core keeps for clients: queued replies, reads in progress, requests
 * that wait for a commit, and receipts. Every table is bounded; clients retry when one is full.
 */
#ifndef DP_NODE_CLIENTS_REQUESTS_H
#define DP_NODE_CLIENTS_REQUESTS_H

#include "consensus/wire/groups.h"
#include "consensus/wire/mailbox.h"
#include "consensus/wire/receipt.h"
#include "consensus/wire/wait.h"
#include "dataplane/node/clients/parts.h"
#include "dataplane/node/core.h"
#include "dataplane/partition/transactions.h"

#define DP_REPLIES_MAX 1024   /* queued replies that wait for a buffer */
#define DP_READS_MAX 64	      /* reads being served, or held at the end of a log */
#define DP_PARKED_PER_GROUP 8 /* further held reads, on average for each group */
#define DP_WAITERS_MAX 1024   /* clients that wait for records in many groups */
#define DP_PLACES_MAX 1024    /* candidates that wait in line, in all elections */
#define DP_OPENS_MAX 1024     /* session opens that wait for their commit */
#define DP_MEMBERS_MAX 1024   /* of one consumer group */
#define DP_TAILS_MAX QR_READS_MAX
#define DP_SENDERS_MAX 1024	/* clients whose numbered datagrams are remembered */
#define DP_ANSWERS_PER_REPLY 46 /* so many fit a frame of 1,280 bytes */

/* In a secured cluster, one subject may fill this share of the cursors and of the leases. */
#define DP_SUBJECT_QUOTA(limit) ((limit) / 8 * 7)

struct dp_group;
struct dp_cold_reader;

enum dp_reply_kind {
	DP_REPLY_SESSION,
	DP_REPLY_CHUNK,
	DP_REPLY_TAIL,
	DP_REPLY_RECORDS, /* an error, or the end of the log */
	DP_REPLY_DESCRIPTION,
	DP_REPLY_DELETED,
	DP_REPLY_CLOSED,
	DP_REPLY_STATUS,
	DP_REPLY_MEMBERS,
	DP_REPLY_NEWS,
	DP_REPLY_CURSOR,
	DP_REPLY_ASSIGNMENT,
	DP_REPLY_STEP,
	DP_REPLY_UNDECIDED,
	DP_REPLY_CHECK_IN,
};

/** With QR_OK, the leader of this term is confirmed, and steps.c judges the step once more. */
struct dp_step_answer {
	struct wire_step step;
	enum qr_error status;
	qr_term term;
};

/** A queued reply. reply.c encodes it when a buffer is free. */
struct dp_reply {
	enum dp_reply_kind kind;
	qr_group group;
	struct dp_address to;
	union {
		struct wire_session_reply session;
		struct dp_chunk_refusal {
			uint64_t session;
			uint32_t owner;
			enum qr_error status;
			struct wire_refusal refusal;
			uint64_t sequence;
			uint64_t expected;
		} chunk;
		struct dp_check_in_answer {
			struct wire_check_in_reply reply; /* without its page */
			uint64_t first;
			bool is_for_caller;
		} check_in;
		struct wire_tail_reply tail;
		struct wire_records records;
		struct wire_describe describe;
		struct wire_status status;
		struct wire_members_reply members;
		struct wire_news news;
		struct wire_cursor_reply cursor;
		struct wire_assignment assignment;
		struct dp_step_answer step;
		struct wire_undecided undecided;
	};
};

#define DP_ABORTED_RANGES_MAX (2 * DP_TRANSACTIONS_SMALL)

/** The aborted ranges of one group, complete for the records from `from` to `until`. */
struct dp_lookahead {
	const struct dp_group *group; /* NULL: none */
	qr_offset from;
	qr_offset until;
	uint64_t used_tick;
	bool is_running;
	qr_index index;	 /* the next entry to read */
	qr_offset limit; /* the ranges from here on found no room */
	qr_block block;	 /* of the latest entry read */
	uint64_t read_blocks;
	uint32_t count;
	/* Until a range's mark is found, its `end` is 0, and its span grows with the scan. */
	struct dp_aborted_range ranges[DP_ABORTED_RANGES_MAX];
};

/** lookahead.c */
struct dp_lookaheads {
	struct dp_lookahead *slots; /* DP_READS_MAX */
	uint32_t used;		    /* later slots were never taken */
	uint64_t tick;
	const struct dp_lookahead *longest; /* the one long scan that may run; NULL: none */
};

/** How far a read has got in finding a piece of a base: base.c. */
struct dp_base_search {
	uint64_t id;
	qr_offset end;	/* of the base; 0: the read uses none */
	qr_index limit; /* the pieces lie before this entry */
	qr_index low;	/* the wanted one lies in [low, high) */
	qr_index high;
	qr_index probe; /* no piece lies in [probe, index) */
	qr_index index;
};

/** What the cache holds ahead of a read: backlog.c. */
struct dp_backlog {
	qr_offset end; /* the records up to here were seen in the cache */
	qr_block end_block;
	enum qr_error error;  /* why the record at `end` could not be loaded */
	uint64_t ahead_bytes; /* to load beyond the end of the read */
};

/** A cold reader's job of filling the cache: backlog.c. */
struct dp_load {
	bool is_running;
	bool has_begun; /* the first wanted record was found */
	uint32_t left_blocks;
	qr_offset next;
};

/** A spilled record or batch, as a read has found it: spill_read.c. */
struct dp_spilled {
	struct store_spill reference;
	enum wire_chunk_kind kind; /* RECORDS, OPAQUE or ATTRIBUTED */
	uint32_t count;
	qr_offset offset;
	uint64_t time_ns;
	qr_index first_index; /* of its spill entries */

	/* With the offset, these are the key in the core's cache. */
	const struct dp_group *group;
	uint64_t base_id;
	bool uncommitted;
};

/**
 * Where a read's last slice was in its entry, so that the next slice need not walk there again:
 * slice.c. A committed entry may move in memory, but its bytes never change.
 */
struct dp_bookmark {
	qr_offset chunk;       /* the offset of a chunk's first record */
	qr_offset record;      /* the offset of a record */
	uint32_t chunk_bytes;  /* from the start of the entry's payload to that chunk */
	uint32_t record_bytes; /* from the first record of its chunk to that record */
};

/** A client's read. The reply is a series of slices. */
struct dp_read {
	bool used;
	struct dp_group *group;
	struct dp_address to;
	uint64_t subject; /* dp_callers_subject */
	uint64_t request;
	qr_offset next;
	uint32_t left_bytes;
	uint32_t slice;
	uint32_t piece_offset;	     /* within a record that is larger than a datagram */
	bool attributes;	     /* the client wants attributes and append times */
	bool time_only;		     /* the client wants one append time and no records */
	bool uncommitted;	     /* the read goes past the visible end */
	bool gets_aborted;	     /* WIRE_REQUEST_UNCOMMITTED, or `time_only` */
	bool wants_base_end;	     /* WIRE_READ_BASE_END */
	struct wire_framing framing; /* zeros: as for any reply */
	bool borrows;		     /* the client has mapped the cache */
	bool waits;		     /* the client asked to wait for new records */
	qr_ns until_ns;		     /* when that wait ends */
	uint32_t pause_ns;    /* from the start of one burst to the next: WIRE_REQUEST_PACED */
	uint32_t burst_bytes; /* sent so far in the current burst */
	qr_ns burst_ns;	      /* when the current burst may begin */
	bool awaits_recall;
	uint32_t retry_us; /* for a refusal, while a recall is under way */
	struct dp_bookmark bookmark;
	struct dp_backlog backlog;
	struct dp_cold_reader *reader; /* for a base, a spilled record or a lookahead */
	struct dp_lookahead *ahead;    /* that the read waits for; NULL: none */
	struct dp_base_search base;
	struct dp_spilled spilled; /* the next record, unless its count is 0 */
	uint32_t resume_offset;	   /* as in the request */
};

/** Held reads that gave their slot in dp_core.clients.reads to newer ones: read.c. */
struct dp_parked {
	struct dp_read *reads; /* DP_PARKED_PER_GROUP for each group that the core has room for */
	uint32_t count;
	qr_ns look_at_ns; /* when to check whether a parked read is due */
};

struct dp_waiter {
	struct dp_address to;
	qr_ns until_ns; /* the slot is free from this time on */
};

/** A bit for each waiter. */
struct dp_waiter_set {
	uint64_t words[DP_WAITERS_MAX / 64];
};

/** Clients that wait for many groups: wait.c. */
struct dp_waits {
	struct dp_waiter *waiters;
	uint32_t waiter_end;	    /* slots from this index on were never used */
	struct dp_waiter_set *sets; /* by the position of the group */
	bool has_news;		    /* a group may have DP_MARK_NEWS */
};

/** A candidate that waits for an election's lease. */
struct dp_waiting_place {
	qr_group group;
	uint64_t candidate;
	struct dp_address to;
	qr_ns turn_ns;	/* by which it delays the candidates behind it */
	qr_ns until_ns; /* it loses the place unless it asks again by then */
};

/** The waiting candidates of all elections, the earliest first: waiting_line.c. */
struct dp_waiting_line {
	uint32_t count;
	struct dp_waiting_place places[DP_PLACES_MAX];
};

/** A SESSION_OPEN that waits for its commit: opens.c. */
struct dp_open {
	bool used;
	struct dp_group *group;
	struct dp_address to;
	uint64_t nonce[2];
	bool wants_fence; /* in the reply */
};

/** A TAIL, a STEP or a refusal that waits until the leader is confirmed: tail.c. */
struct dp_tail {
	bool used;
	struct dp_group *group;
	struct dp_address to;
	struct wire_step step; /* of a TAIL, only `request` is set */
	struct wire_search search;
	struct wire_campaign campaign;
	struct dp_open refused_open; /* if `used`: it names an epoch that the log has never had */
	uint64_t context;	     /* identifies the request to consensus */
	bool ready;		     /* leadership is confirmed: answer once `index` is applied */
	qr_index index;
	qr_index written; /* the answer waits for this entry of this term; or 0 */
	qr_term term;
};

/** A member of a consumer group, as its coordinator knows it. */
struct dp_consumer_lease {
	struct dp_row_link link;
	uint32_t row;
	struct dp_group *group; /* partition 0 of the log; NULL: the lease is free */
	struct dp_address client;
	uint64_t subject;
	qr_ns joined_ns;
	qr_ns heard_ns;
	qr_ns until_ns;
	qr_ns grace_ns; /* until then, members of the previous leader may still report; 0: none */
	struct wire_heartbeat latest; /* `held` includes what was granted in the answer */
	struct wire_share target;     /* the member's share once the group has settled */
	struct wire_assignment told;
	bool is_nudged; /* since the latest heartbeat */
};

/** The members of consumer groups: coordinator.c. */
struct dp_coordinator {
	struct dp_rows leases; /* indexed by their log and consumer group */
	qr_ns due_ns;	       /* no lease and no grace period ends before */
};

/** A client that numbers its datagrams. */
struct dp_sender {
	struct dp_address address;
	struct wire_receipt receipt;
	qr_ns heard_ns;
	uint64_t period; /* in which the client last got a receipt */
	bool is_due;	 /* the row is in dp_receipts.due */
};

/** The state of flow control for all clients: receipts.c. */
struct dp_receipts {
	uint64_t period;
	uint32_t active;	/* senders that got a receipt in this period */
	uint32_t active_before; /* the same for the previous period */
	uint32_t due_count;
	uint16_t due[DP_SENDERS_MAX];
	struct dp_sender senders[DP_SENDERS_MAX];
};

#endif

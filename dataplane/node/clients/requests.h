/*
 * What a replication core holds for clients: answers that wait for a datagram, reads that are being
 * served, sessions and tails that wait for a commit, receipts. All of
 * it is bounded; who finds no place is told to come again.
 */
#ifndef DP_NODE_CLIENTS_REQUESTS_H
#define DP_NODE_CLIENTS_REQUESTS_H

#include "consensus/wire/receipt.h"
#include "dataplane/node/clients/parts.h"
#include "dataplane/node/core.h"

#define DP_REPLIES_MAX 256    /* small answers that wait for a datagram */
#define DP_READS_MAX 64	      /* client reads being served or held */
#define DP_PARKED_PER_GROUP 8 /* more that are held, on average */
#define DP_WAITERS_MAX 1024   /* clients that wait for many groups */
#define DP_OPENS_MAX 64	      /* session opens that wait for their commit */
#define DP_TAILS_MAX QR_READS_MAX
#define DP_SENDERS_MAX 1024	/* clients whose numbered datagrams are remembered */
#define DP_ANSWERS_PER_REPLY 46 /* fit a frame of 1,280 bytes */

struct dp_group;
struct dp_reader;

enum dp_reply_kind {
	DP_REPLY_SESSION,
	DP_REPLY_CHUNK,
	DP_REPLY_TAIL,
	DP_REPLY_RECORDS, /* an error or an empty end */
	DP_REPLY_DESCRIPTION,
	DP_REPLY_DELETED,
	DP_REPLY_STATUS,
	DP_REPLY_MEMBERS,
	DP_REPLY_NEWS,
};

/** The fields of struct wire_news that answer a WAIT. */
struct dp_wait_answer {
	uint64_t request;
	uint64_t declined;
	bool is_full;
};

/** A small answer, turned into a datagram when there is a buffer. */
struct dp_reply {
	enum dp_reply_kind kind;
	qr_group group;
	struct dp_address to;
	union {
		struct wire_session_reply session;
		struct {
			uint64_t session;
			uint32_t owner;
			enum qr_error status;
			struct wire_refusal refusal;
			uint64_t sequence;
			uint64_t expected;
		} chunk;
		struct wire_tail_reply tail;
		struct wire_records records;
		struct wire_describe describe;
		struct wire_status status;
		struct wire_members_reply members;
		struct dp_wait_answer news;
	};
};

/** A client's read, until its last slice has left. */
struct dp_read {
	bool used;
	struct dp_group *group;
	struct dp_address to;
	uint64_t subject; /* dp_callers_subject */
	uint64_t request;
	qr_offset next;
	uint32_t left_bytes;
	uint32_t slice;
	uint32_t piece_offset; /* of a record that is larger than a datagram */
	bool attributes;       /* and append times are wanted, */
	bool time_only;	       /* or one time and no records */
	bool is_small;	       /* WIRE_REQUEST_SMALL */
	bool waits;	       /* for records that are not there yet, */
	qr_ns until_ns;	       /* held at the end of the log until then */
	uint32_t pause_ns;     /* between the beginnings of two bursts: WIRE_REQUEST_PACED */
	uint32_t burst_bytes;  /* sent of the current burst */
	qr_ns burst_ns;	       /* when the current burst may begin */
	struct dp_reader *reader;
};

/** Held reads that have yielded their place to newer ones: read.c. */
struct dp_parked {
	struct dp_read *reads; /* DP_PARKED_PER_GROUP for each group that the core has room for */
	uint32_t count;
	qr_ns look_at_ns; /* when one of them may be due */
};

struct dp_waiter {
	struct dp_address to;
	qr_ns until_ns; /* from then on its place is vacant */
};

/** A bit for each waiter. */
struct dp_waiter_set {
	uint64_t words[DP_WAITERS_MAX / 64];
};

/** Clients that wait for many groups: wait.c. */
struct dp_waits {
	struct dp_waiter *waiters;
	uint32_t waiter_end;	    /* no place from here on was ever taken */
	struct dp_waiter_set *sets; /* by the position of the group */
	bool has_news;		    /* a group may have DP_MARK_NEWS */
};

struct dp_open {
	bool used;
	struct dp_group *group;
	struct dp_address to;
	uint64_t nonce[2];
};

struct dp_tail {
	bool used;
	struct dp_group *group;
	struct dp_address to;
	uint64_t request;
	uint64_t context; /* names it in consensus' read rounds */
	bool ready;	  /* the round is done: answer once `index` is applied */
	qr_index index;
};

/** A client that numbers its datagrams. */
struct dp_sender {
	struct dp_address address;
	struct wire_receipt receipt;
	qr_ns heard_ns;
	uint64_t period; /* in which it last got a receipt */
	bool is_due;	 /* the row is in dp_receipts.due */
};

/** receipts.c */
struct dp_receipts {
	uint64_t period;
	uint32_t active;	/* senders that got a receipt in this period, */
	uint32_t active_before; /* and in the one before */
	uint32_t due_count;
	uint16_t due[DP_SENDERS_MAX];
	struct dp_sender senders[DP_SENDERS_MAX];
};

#endif

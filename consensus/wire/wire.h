/*
 * The datagram: one versioned format for peers, clients and tools, over any port.
 *
 * A datagram is a header and a sequence of messages. One that exceeds a frame may travel in cells
 * (cells.h). The byte table is docs/formats/wire.md.
 *
 * Validation is whole before anything is believed: length, magic, version, CRC32C of the entire
 * datagram, cluster, destination. A datagram that fails any of it changes nothing and is counted
 * under the reason. After that a message is bounds-checked, not trusted: what its numbers mean is
 * for the receiver to judge.
 *
 * The header has room for what a sealed datagram needs (consensus/seal), zero in version 1.
 *
 * Pure: bytes in, values out; spans borrow from the datagram.
 */
#ifndef QR_WIRE_WIRE_H
#define QR_WIRE_WIRE_H

#include "consensus/base/codec.h"
#include "consensus/base/error.h"
#include "consensus/base/types.h"

#define WIRE_MAGIC 0x31545251u /* "QRT1" */
#define WIRE_VERSION 1
#define WIRE_HEADER_BYTES 64
#define WIRE_MESSAGE_HEADER_BYTES 8
#define WIRE_STATUS_MAX QR_POISONED /* released clients drop a reply with a later error */
#define WIRE_DATAGRAM_MAX 65507u    /* UDP over IPv4 */
#define WIRE_DATAGRAM_MIN 1280u	    /* every port carries at least this */
/* Passes every path with an MTU of 1280, IPv6's smallest. */
#define WIRE_DATAGRAM_SMALL 1200u
/* In the request number of a READ: answer in such datagrams. A node that obeys clears the bit. */
#define WIRE_REQUEST_SMALL ((uint64_t)1 << 63)
/*
 * In the request number of a READ: begin a burst of the answer only every so often. The low bits of
 * `max_bytes` give that time, so a node that ignores the flag merely sends a little more.
 */
#define WIRE_REQUEST_PACED ((uint64_t)1 << 62)
/* In a READ, WAIT or TAIL: go past the visible end. In RECORDS: the reported end is past it. */
#define WIRE_REQUEST_UNCOMMITTED ((uint64_t)1 << 61)
#define WIRE_REQUEST_FLAGS (WIRE_REQUEST_SMALL | WIRE_REQUEST_PACED | WIRE_REQUEST_UNCOMMITTED)
#define WIRE_READ_BURST_BYTES (64u << 10)
#define WIRE_READ_PAUSE_MASK 0xfffu
#define WIRE_READ_PAUSE_UNIT_NS 16000u

/** Which conversation it belongs to: a client with a node (either may be the sender), or peers. */
enum wire_source { WIRE_FROM_CLIENT = 0, WIRE_FROM_PEER = 1 };

struct wire_header {
	enum wire_source source;
	qr_node from;	      /* 0 for clients */
	qr_node to;	      /* 0: any node (discovery) */
	uint64_t cluster;     /* wire_cluster_id of the cluster's name */
	uint32_t incarnation; /* of a node: grows with every start; of a client: drawn at random */
	uint64_t counter; /* grows with every datagram of an incarnation; the nonce, if sealed */
};

enum wire_type {
	/* between peers */
	WIRE_RAFT = 1,
	WIRE_FRAGMENT = 2,
	WIRE_ACK = 3,
	WIRE_FETCH = 4,
	WIRE_FETCHED = 5,
	/* 6 is WIRE_DIGEST, 7 WIRE_CLOCK, 8 WIRE_WATCH: between peers as well, in datagrams of
	 * their own */
	WIRE_PROBE = 10,
	/* 11 is WIRE_HISTORY */
	/* client to node, and the answers */
	WIRE_DESCRIBE = 16,
	WIRE_DESCRIPTION = 17,
	WIRE_SESSION_OPEN = 18,
	WIRE_SESSION_REPLY = 19,
	WIRE_CHUNK = 20,
	WIRE_CHUNK_REPLY = 21,
	WIRE_READ = 22,
	WIRE_RECORDS = 23,
	WIRE_TAIL = 24,
	WIRE_TAIL_REPLY = 25,
	WIRE_STATUS = 26,
	WIRE_STATUS_REPLY = 27,
	WIRE_MEMBERS = 28,
	WIRE_MEMBERS_REPLY = 29,
	/* 30 is WIRE_ADDRESSES, which completes a DESCRIPTION */
	WIRE_WAIT = 32,
	WIRE_NEWS = 33,
	/* 34 is WIRE_DELETED, 35 WIRE_ADVERTISED */
	WIRE_PING = 36,
	WIRE_RECEIPT = 37,
	/* 38 is WIRE_FENCE, which completes a SESSION_OPEN or a SESSION_REPLY */
	WIRE_CURSOR = 39,
	WIRE_CURSOR_REPLY = 40,
	WIRE_HEARTBEAT = 41,
	WIRE_ASSIGNMENT = 42,
	WIRE_STEP = 43,
	WIRE_STEP_REPLY = 44,
	WIRE_UNDECIDED = 45,
	WIRE_UNDECIDED_REPLY = 46,
	/* 47 is WIRE_SEARCH, which completes a TAIL */
	WIRE_PATH = 48,
	WIRE_PATH_REPLY = 49,
	/* 55 is WIRE_CAMPAIGN, which completes a TAIL */
	WIRE_CHECK_IN = 58,
	WIRE_CHECK_IN_REPLY = 59,
	WIRE_LETTER = 60, /* in both directions */
};

/**
 * One decoded message. `body` is the type's fixed fields, `bulk` what follows them: both borrow
 * from the datagram.
 */
struct wire_message {
	enum wire_type type;
	qr_group group;
	struct qr_span body;
};

/* ---- datagrams ---- */

/** The id that a cluster's name stands for: CRC64 of the name, never 0. */
uint64_t wire_cluster_id(const char *name);

/** The header's `cluster` between two nodes. It binds a datagram to the generations of both. */
static inline uint64_t wire_link_id(uint64_t cluster, qr_group sender, qr_group receiver)
{
	return cluster ^ ((uint64_t)sender << 32 | receiver);
}

/** Start a datagram: leaves room for the header. `writer` then takes messages. */
void wire_begin(struct qr_writer *writer);
/**
 * Finish it: writes the header in front and the checksum over everything.
 * @return its size in bytes, 0 if the writer had failed.
 */
size_t wire_finish(struct qr_writer *writer, const struct wire_header *header);

/**
 * Validate a datagram as a whole.
 * @param ret_messages  a reader over its messages, for wire_next; written only on QR_OK.
 * Errors: QR_MALFORMED, QR_VERSION, QR_CHECKSUM. Cluster and destination are the caller's to check.
 */
QR_MUST_USE enum qr_error wire_open(struct qr_span datagram, struct wire_header *ret_header,
				    struct qr_reader *ret_messages);
/**
 * A datagram without messages is a node's answer to a client that it cannot serve: of another
 * version or another cluster, as its header shows. It repeats the question's incarnation and
 * counter, which are at the same places in all versions, like magic, version, source and from.
 * Both are set only when the datagram may be a question: a client's, with a message in it.
 */
bool wire_may_be_question(struct qr_span datagram, struct wire_header *ret_question);
/** The same of the answer. @return whether it may be one. */
bool wire_may_be_refusal(struct qr_span datagram, struct wire_header *ret_answer);
/**
 * The next message. Errors: QR_AGAIN at the end; QR_MALFORMED (unknown types included): drop the
 * rest.
 */
QR_MUST_USE enum qr_error wire_next(struct qr_reader *messages, struct wire_message *ret_message);

/* ---- peers ---- */

struct qr_message;

/** RAFT: every consensus message except entries, which travel as fragments. */
void wire_put_raft(struct qr_writer *writer, qr_group group, const struct qr_message *message);
/** Fills all but from and to. Errors: QR_MALFORMED. */
QR_MUST_USE enum qr_error wire_get_raft(const struct wire_message *message,
					struct qr_message *ret_raft);

/*
 * FRAGMENT: bytes [offset, offset + bulk) of the entry at `index`, and all that a receiver needs to
 * place them at once, in any order: no fragment depends on another having arrived.
 */
struct wire_fragment {
	qr_term term;	    /* of the leader that sends */
	qr_index index;	    /* of the entry */
	qr_term entry_term; /* of the entry */
	qr_term prev_term;  /* of the entry before it */
	qr_block block;	    /* where the entry starts in the log space */
	qr_index commit;
	uint32_t entry_bytes; /* header and payload, without padding */
	uint32_t offset;      /* of the bulk in the entry */
	uint64_t sent_ns;     /* the sender's clock, echoed in ACK: measures the round trip */
	struct qr_span bulk;
	bool supply; /* as in struct qr_message */
};

#define WIRE_FRAGMENT_BYTES 64 /* fixed fields in front of the bulk */

/** Everything but the bulk bytes, which the caller appends. */
void wire_put_fragment(struct qr_writer *writer, qr_group group,
		       const struct wire_fragment *fragment);
QR_MUST_USE enum qr_error wire_get_fragment(const struct wire_message *message,
					    struct wire_fragment *ret_fragment);

#define WIRE_MISSING_MAX 16
#define WIRE_ARRIVED_MASK 0xffffffu

/** Bytes [from, until) of the entry at `index` have not arrived. until 0: to its end. */
struct wire_missing {
	qr_index index;
	uint32_t from;
	uint32_t until;
};

/*
 * ACK: what a follower's transport has. Consensus' own acknowledgement (durable) is RAFT's
 * APPEND_REPLY; both usually share a datagram.
 */
struct wire_ack {
	qr_term term;		 /* of the leader whose stream this is */
	qr_index received;	 /* every entry up to here is whole */
	uint32_t received_bytes; /* contiguous bytes of the entry after it */
	qr_block credit;	 /* the leader may send blocks below this position */
	uint64_t echo_ns;	 /* sent_ns of the newest fragment; 0: none since the last ACK */
	uint32_t arrived_bytes; /* of all fragments so far, within WIRE_ARRIVED_MASK; 0: no count */
	uint32_t missing_count;
	struct wire_missing missing[WIRE_MISSING_MAX];
};

void wire_put_ack(struct qr_writer *writer, qr_group group, const struct wire_ack *ack);
QR_MUST_USE enum qr_error wire_get_ack(const struct wire_message *message,
				       struct wire_ack *ret_ack);

/*
 * FETCH: a node whose disk has lost a committed entry asks a peer for bytes
 * [offset, offset + size_bytes) of it. FETCHED: some of them, or why not. Both can be lost, doubled
 * and late: whoever asks takes what he still needs, and asks again.
 *
 * OUT_OF_RANGE, and `block` is not 0: entries like that one are not kept any more, and `block` is
 * the base of a snapshot that stands for them. For that one the same is asked and answered: its
 * `index` is that of its base, and its file is entry_bytes long.
 */
#define WIRE_FETCH_SNAPSHOT UINT64_MAX /* in place of the block */

struct wire_fetch {
	qr_index index; /* of the entry */
	qr_block block; /* it begins here, or at the next stride */
	uint32_t offset;
	uint32_t size_bytes; /* at most; not 0 */
	/* Whoever has this entry has all before it, as they are committed. */
	qr_index committed_index; /* the newest that the asker knows to be; 0: of none */
	qr_term committed_term;
	uint64_t chain; /* of the entries in front of this one, as the asker has them; 0: unknown */
};

struct wire_fetched {
	qr_index index;
	qr_block block;	      /* where the entry starts in the log space, or WIRE_FETCH_SNAPSHOT */
	uint32_t entry_bytes; /* header and payload, without padding */
	uint32_t offset;      /* of the bulk in the entry */
	enum qr_error status; /* not OK: no bulk */
	struct qr_span bulk;
};

#define WIRE_FETCHED_BYTES 32 /* fixed fields in front of the bulk */

void wire_put_fetch(struct qr_writer *writer, qr_group group, const struct wire_fetch *fetch);
QR_MUST_USE enum qr_error wire_get_fetch(const struct wire_message *message,
					 struct wire_fetch *ret_fetch);
/** Everything but the bulk bytes, which the caller appends as the last thing of the datagram. */
void wire_put_fetched(struct qr_writer *writer, qr_group group, const struct wire_fetched *fetched);
QR_MUST_USE enum qr_error wire_get_fetched(const struct wire_message *message,
					   struct wire_fetched *ret_fetched);

/*
 * DIGEST: what a replica's committed log is up to an entry. Digests of several groups share a
 * datagram, with nothing else in it: a node that does not know them drops nothing that it needs.
 */
#define WIRE_DIGEST 6 /* the type: wire_next_digest reads it, wire_next does not know it */

enum wire_digest_kind {
	WIRE_DIGEST_TOLD = 0,	  /* the newest committed entry, now and then */
	WIRE_DIGEST_ASKED = 1,	  /* what does the receiver have there? */
	WIRE_DIGEST_ANSWERED = 2, /* that */
	WIRE_DIGEST_GONE = 3,	  /* or nothing any more: its log begins behind the entry */
};

struct wire_digest {
	enum wire_digest_kind kind;
	qr_index index;
	uint64_t chain; /* the digest of the entry's header; 0 if it is gone */
};

#define WIRE_DIGEST_BYTES (WIRE_MESSAGE_HEADER_BYTES + 24)

void wire_put_digest(struct qr_writer *writer, qr_group group, const struct wire_digest *digest);
/** The next message of a datagram. Errors: QR_AGAIN  it is none, and not read; QR_MALFORMED. */
QR_MUST_USE enum qr_error wire_next_digest(struct qr_reader *messages, qr_group *ret_group,
					   struct wire_digest *ret_digest);

/*
 * CLOCK: what time it is at the sender. It travels alone.
 */
#define WIRE_CLOCK 7 /* the type: wire_get_clock reads it, wire_next does not know it */

struct wire_clock {
	uint64_t time_ns;   /* its wall clock, ns since 1970 */
	uint64_t agreed_ns; /* what the nodes agreed on, as far as it knows; 0: nothing */
	uint32_t heard;	    /* the receiver's newest incarnation that it has heard; 0: none */
	/* As in qr_guarded_clock. */
	uint64_t leap_ns;
	qr_ns steady_ns;
};

void wire_put_clock(struct qr_writer *writer, const struct wire_clock *clock);
/**
 * @param messages  of a whole datagram, as wire_open gives them; not moved.
 * Errors: QR_NOT_FOUND  another datagram; QR_MALFORMED.
 */
QR_MUST_USE enum qr_error wire_get_clock(const struct qr_reader *messages,
					 struct wire_clock *ret_clock);

/*
 * WATCH: the sender is there, which stands for the heartbeats of all groups that rest between the
 * two (dataplane/node/group/rest.c). It travels alone, like CLOCK.
 */
#define WIRE_WATCH 8 /* the type: wire_get_watch reads it, wire_next does not know it */
/*
 * With this value in `led`, the WATCH is a report: `followed` holds the nodes that the sender
 * hears.
 */
#define WIRE_WATCH_REPORT UINT64_MAX

/** What timeouts follow. */
struct wire_times {
	qr_ns sent_ns;	   /* by the sender's clock; 0: the WATCH has no times */
	qr_ns echo_ns;	   /* a `sent_ns` of the receiver, plus the time since it came; 0: none */
	qr_ns disk_ns;	   /* how long the sender's durable writes take at worst */
	qr_ns slowness_ns; /* the average delay that the sender's disk and CPU add */
};

struct wire_watch {
	uint64_t led;	   /* a sum over the groups that the sender leads, and the receiver rests */
	uint64_t followed; /* over those that the sender rests, and the receiver leads */
	struct wire_times times;
};

void wire_put_watch(struct qr_writer *writer, const struct wire_watch *watch);
/** As wire_get_clock. */
QR_MUST_USE enum qr_error wire_get_watch(const struct qr_reader *messages,
					 struct wire_watch *ret_watch);

#endif

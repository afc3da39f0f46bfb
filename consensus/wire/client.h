/*
 * The messages between clients and nodes. Every request can be repeated without harm: an answer may
 * be lost, and the client asks again. Byte table: docs/formats/wire.md.
 */
#ifndef QR_WIRE_CLIENT_H
#define QR_WIRE_CLIENT_H

#include "consensus/base/ip.h"
#include "consensus/wire/cells.h"
#include "consensus/wire/election.h"
#include "consensus/wire/members.h"
#include "consensus/wire/status.h"
#include "consensus/wire/wire.h"

#define WIRE_NAME_MAX 63    /* bytes of a log's name */
#define WIRE_TICKET_MAX 256 /* bytes in SESSION_OPEN, where a node takes none */
#define WIRE_WINDOW_CHUNKS                                                                         \
	64 /* chunks of a session that can be unanswered: the answers kept for retries */

/* ---- DESCRIBE: which logs are there, and who leads them (from any node) ---- */

struct wire_describe {
	uint64_t request;
	uint32_t first;		     /* paging: the first partition wanted, by position */
	char log[WIRE_NAME_MAX + 1]; /* of WANTED: the log that the client misses; or empty */
};

/** The settings of a log that clients apply before they append (log_settings.h). */
struct wire_policy {
	uint64_t kafka_behind_ms;
	uint64_t kafka_ahead_ms;
	uint32_t record_max_bytes;
	bool has_append_time;
};

/** One partition of a log. Its group runs on core `group % cores` of each replica. */
struct wire_partition {
	qr_group group;
	uint32_t partition;
	qr_node leader; /* as this node believes; 0 unknown */
	qr_nodes replicas;
	uint8_t durability; /* enum wire_durability */
	char name[WIRE_NAME_MAX + 1];
	struct wire_policy policy; /* travels only in rows (rows.h) */
};

enum wire_durability { WIRE_DURABLE_QUORUM = 0, WIRE_DURABLE_MEMORY = 1 };

/** An address that need not be set: then it is all zeros. */
struct wire_address {
	struct qr_ip ip;
	uint16_t port;
};

/** A node's address for clients: UDP, base port; core c listens at port + c. */
struct wire_endpoint {
	qr_node node;
	uint8_t cores;
	uint16_t port;
	uint16_t datagram_max; /* the largest that it takes there; 0: no ADDRESSES followed */
	struct qr_ip ip;
	struct wire_address advertised; /* takes the place of `ip` and `port` outside a NAT */
	struct wire_address daemon; /* of its control daemon, unless that is at the default port */
};

/**
 * A client that gets its first description from a node's own address is inside the cluster's
 * network. Every other client has come through NAT or a forwarded port, and is outside.
 */
static inline bool wire_endpoint_is_at(const struct wire_endpoint *node, struct qr_ip ip,
				       uint16_t port)
{
	return node->cores != 0 && node->port == port && qr_ip_is_same(node->ip, ip);
}

/** Where a client reaches core 0 of the node. */
static inline struct wire_address wire_endpoint_address(const struct wire_endpoint *node,
							bool is_outside)
{
	return is_outside && node->advertised.port != 0
		       ? node->advertised
		       : (struct wire_address){node->ip, node->port};
}

#define WIRE_DESCRIPTION_PARTITIONS 8
#define WIRE_DESCRIPTION_NODES 16

struct wire_description {
	uint64_t request;
	uint32_t total; /* partitions that the client may see */
	uint32_t first; /* position of the first one here, among those */
	bool is_denied; /* the client may not see the log that it has named, if there is one */
	uint32_t partition_count;
	struct wire_partition partitions[WIRE_DESCRIPTION_PARTITIONS];
	uint32_t node_count;
	struct wire_endpoint nodes[WIRE_DESCRIPTION_NODES];
	uint64_t version; /* of the node's layout: a higher one is newer; 0: it has none */
	uint64_t digest;  /* of all partitions, without their leaders; 0: no VERSION followed */
	struct qr_span
		rows; /* instead of `partitions`, if `first` asks for them (rows.h); borrowed */
};

/** A digest is even if some log has a policy. */
static inline bool wire_has_policies(const struct wire_description *description)
{
	return description->digest != 0 && description->digest % 2 == 0;
}

/** The node may not know all logs yet. Older clients only take the digest for one with policies. */
static inline bool wire_is_incomplete(const struct wire_description *description)
{
	return description->digest != 0 && description->digest % 4 == 0;
}

/**
 * True if the first page comes from a node that is locked out of its peers' history: it hides the
 * addresses of at least half of the nodes, and knows no leader of its first log.
 */
bool wire_is_locked_out(const struct wire_description *description);

void wire_put_describe(struct qr_writer *writer, const struct wire_describe *describe);
QR_MUST_USE enum qr_error wire_get_describe(const struct wire_message *message,
					    struct wire_describe *ret_describe);
/* WANTED may end the datagram of a DESCRIBE. wire_put_describe writes it if `log` is not empty. */
#define WIRE_WANTED 56
QR_MUST_USE enum qr_error wire_next_wanted(struct qr_reader *rest, struct wire_describe *describe);
void wire_put_description(struct qr_writer *writer, const struct wire_description *description);
QR_MUST_USE enum qr_error wire_get_description(const struct wire_message *message,
					       struct wire_description *ret_description);

/*
 * ADDRESSES follows DESCRIPTION in its datagram, and says of the same nodes what that has no room
 * for: IPv6 addresses and datagram_max.
 *
 * VERSION follows ADDRESSES in the same way, with `version` and `digest`. ADVERTISED comes last,
 * and only if a node has `advertised` or `daemon`. DESCRIPTION then omits the partitions that would
 * not fit. The functions below handle all three.
 */
#define WIRE_ADDRESSES 30
#define WIRE_LAYOUT_VERSION 31
#define WIRE_ADVERTISED 35

void wire_put_addresses(struct qr_writer *writer, const struct wire_description *description);
/**
 * Complete a description by the message behind it.
 * Errors: QR_AGAIN  there is none, and nothing was read; QR_MALFORMED  the description is as it
 * was.
 */
QR_MUST_USE enum qr_error wire_next_addresses(struct qr_reader *messages,
					      struct wire_description *description);

/* ---- sessions ---- */

/*
 * A session can expire to make room for another one, but one with chunks not within this time after
 * its client was heard. A client that was silent for half of it asks whether its session is still
 * open, by a repeated SESSION_OPEN, before it appends again.
 */
#define WIRE_SESSION_QUIET_MS 500u
#define WIRE_SESSION_NUMBER_BITS 8

/** Only a leader of 0.5.0 sends this: the member that keeps its log in an older format. */
struct wire_obstacle {
	qr_node node;
	bool is_unreachable; /* and its release is not known; false: it runs an older release */
};

/** What a new session does with the partition's fence (dataplane/partition/fence.c). */
enum wire_fencing {
	WIRE_FENCING_NONE, /* the session opens only while the fence is not held */
	WIRE_FENCING_HOLD, /* the session opens only while `epoch` holds the fence */
	WIRE_FENCING_TAKE,
	WIRE_FENCING_LIFT,
};

/*
 * FENCE follows the SESSION_OPEN of a writer that uses fences or conditions, and the leader's reply
 * to it.
 *
 * TAKE and LIFT compare and set: they name the epoch that they replace, so that a delayed copy
 * cannot depose a later writer. A refusal (QR_FENCED) tells the client the present epoch.
 */
#define WIRE_FENCE 38
#define WIRE_FENCE_KNOWS_BASES 1 /* in `end` of a request: the client understands TAKE in a reply */

struct wire_fence {
	bool is_present;
	/* In a reply: NONE or HOLD; TAKE if this session took a fence whose epoch has a base. */
	enum wire_fencing fencing;
	uint64_t epoch; /* the index of the entry that last changed the fence, plus a base */
	qr_offset end;	/* in a reply: one past the last committed record */
	struct wire_obstacle obstacle; /* in a reply with QR_UNSUPPORTED */
};

/**
 * Consume the FENCE that ends a datagram. If there is none, `ret_fence` is all zeros.
 * Errors: QR_MALFORMED.
 */
QR_MUST_USE enum qr_error wire_next_fence(struct qr_reader *rest, struct wire_fence *ret_fence);

/** The nonce makes a repeated open find the session that the first one made. */
struct wire_session_open {
	uint64_t nonce[2];
	struct qr_span ticket;	 /* ignored: rights come with the channel's handshake */
	struct wire_fence fence; /* written with the message, and read by wire_next_fence */
};

/** The index of the entry that opened a session. Plus a base, it is the epoch of its fence. */
static inline qr_index wire_session_index(uint64_t session)
{
	return session >> WIRE_SESSION_NUMBER_BITS;
}

/**
 * Whose session it is: the first bytes of the nonce that opened it. A session's number comes from
 * its place in the log, and a log that was put together again without its last entries gives the
 * same places anew: then two clients have one number, and only this tells them apart.
 */
static inline uint32_t wire_session_owner(const uint64_t nonce[2])
{
	return (uint32_t)nonce[0];
}

/*
 * A guest session serves a transactor that only commits a consumer group's offsets. It needs no
 * right to append and ignores the fence, and it can add no records. Its nonce has this mark.
 */
#define WIRE_GUEST_MARK 0x53475251u /* "QRGS" */

static inline bool wire_session_is_guest(const uint64_t nonce[2])
{
	return nonce[0] >> 32 == WIRE_GUEST_MARK;
}

/*
 * A relayed session belongs to a Kafka producer, which numbers its records itself. The nonce
 * follows from that producer's id and epoch, so every gateway finds the same session. Some clients
 * encode a batch anew for a retry, so a retry is recognized by its sequence and count alone.
 * The low 16 bits of the nonce are the epoch, and opening an epoch ends the earlier one.
 */
#define WIRE_RELAYED_MARK 0x4b525251u /* "QRRK" */

static inline bool wire_session_is_relayed(const uint64_t nonce[2])
{
	return nonce[0] >> 32 == WIRE_RELAYED_MARK;
}

struct wire_session_reply {
	uint64_t nonce[2];
	enum qr_error status;	/* OK, NOT_LEADER, BUSY, DENIED, FENCED, UNKNOWN_GROUP, ... */
	qr_node leader;		/* NOT_LEADER: who is; 0 unknown */
	uint32_t retry_us;	/* BUSY: not before */
	uint64_t session;	/* OK: the opening entry's index << 8 | its place in it */
	uint32_t window_chunks; /* from the oldest unanswered chunk on; <= WIRE_WINDOW_CHUNKS */
	uint32_t record_max_bytes;
	uint32_t chunk_max_bytes;
	struct wire_fence fence; /* written with the message, and read by wire_next_fence */
};

void wire_put_session_open(struct qr_writer *writer, qr_group group,
			   const struct wire_session_open *open);
QR_MUST_USE enum qr_error wire_get_session_open(const struct wire_message *message,
						struct wire_session_open *ret_open);
void wire_put_session_reply(struct qr_writer *writer, qr_group group,
			    const struct wire_session_reply *reply);
QR_MUST_USE enum qr_error wire_get_session_reply(const struct wire_message *message,
						 struct wire_session_reply *ret_reply);

/* ---- appending ---- */

enum wire_chunk_kind {
	WIRE_CHUNK_RECORDS = 0,	   /* native: each record a u32 length and its bytes */
	WIRE_CHUNK_OPAQUE = 1,	   /* a producer's batch, kept verbatim */
	WIRE_CHUNK_ATTRIBUTED = 2, /* native: a u32 length, attributes and a value (record.h) */
	WIRE_CHUNK_PART = 3,	   /* a header (transactions.h), then records with attributes */
	WIRE_CHUNK_RELAYED = 4, /* such a header, then an opaque batch; readers get neither kind */
	WIRE_CHUNK_BASE = 5, /* a piece (base.h), which takes no offsets; in a slice, survivors */
	WIRE_CHUNK_GAP =
		6, /* only in a consumer's batch: offsets of aborted or compacted records */
};

/*
 * CHUNK: `bulk` is bytes [offset, offset + bulk) of a chunk's body of `total_bytes`. Most chunks
 * are one datagram. Sequences count records: the next chunk starts at sequence + count.
 *
 * A chunk without records ends the session: its client sends nothing from `sequence` on, and waits
 * for no answer. All its other fields are zero.
 */
struct wire_chunk {
	uint64_t session;
	uint32_t owner;	     /* wire_session_owner */
	uint64_t sequence;   /* of the first record, from 0 */
	uint32_t count;	     /* records; 0: the session ends */
	uint32_t crc;	     /* CRC32C of the whole body; kept with the chunk, checked by readers */
	uint64_t time_ns;    /* the client's wall clock, ns since 1970; informative */
	bool is_conditional; /* then time_ns is 0: expected_offset travels in its place */
	qr_offset expected_offset; /* the first record gets this offset, or the chunk is refused */
	uint32_t total_bytes;
	uint32_t offset;
	enum wire_chunk_kind kind;
	struct qr_span bulk;
	bool is_numbered; /* see receipt.h; otherwise the fields below are zero */
	bool wants_receipt;
	bool is_query; /* asks what became of the chunk; the bulk counts only if it is whole */
	uint16_t serial;
};

#define WIRE_CHUNK_BYTES 48 /* fixed fields in front of the bulk */

/** Everything but the bulk, which the caller appends last. */
void wire_put_chunk(struct qr_writer *writer, qr_group group, const struct wire_chunk *chunk);
QR_MUST_USE enum qr_error wire_get_chunk(const struct wire_message *message,
					 struct wire_chunk *ret_chunk);

#define WIRE_ANSWERS_MAX WIRE_WINDOW_CHUNKS
#define WIRE_CHUNK_REPLY_BYTES 36 /* without the answers */
#define WIRE_ANSWER_BYTES 24
#define WIRE_ANSWERS_FIT_MIN 48 /* answers that fit a datagram of WIRE_DATAGRAM_MIN */

/**
 * The chunk that starts at `sequence` is durable on a quorum; its first record is at `offset`. It
 * may be another one than the client's, which a copy of the client sent, or the client itself
 * before its machine was put back: the crc tells.
 */
struct wire_answer {
	uint64_t sequence;
	uint32_t count;
	uint32_t crc; /* as the chunk said; 0: not known, since a snapshot does not say */
	qr_offset offset;
};

/** The details of a refused chunk. Only those of its status travel; the others arrive as 0. */
struct wire_refusal {
	qr_node leader;	   /* NOT_LEADER, also from a node that has not read its log; 0: unknown */
	uint32_t retry_us; /* BUSY: do not send the chunk again earlier */
	bool is_held;	   /* BUSY, to a query: the leader holds the chunk until the log has room */
	/* EXPIRED: what the client first sent within this time is not in the log, and can be sent
	 * again in another session. 0: nothing is known. */
	uint32_t quiet_us;
	uint32_t record_max_bytes;     /* TOO_LARGE */
	struct wire_obstacle obstacle; /* UNSUPPORTED */
	qr_offset end; /* CONFLICT: one past the last committed record; travels as `expected` */
};

/*
 * CHUNK_REPLY: OK carries answers, to a retry also those of all later chunks that are committed.
 * Any other status refuses the chunk at `sequence`: NOT_LEADER, BUSY, GAP (send again from
 * `expected`), EXPIRED, TOO_LARGE, NO_SPACE, CHECKSUM, MALFORMED, UNKNOWN_GROUP, UNSUPPORTED.
 * CONFLICT and FENCED are final: no copy of that chunk, or of a later one, can ever be appended.
 * To a query, GAP at the expected sequence says that the leader lacks some of the chunk.
 */
struct wire_chunk_reply {
	uint64_t session;
	uint32_t owner; /* of the session, or as the refused chunk said */
	enum qr_error status;
	struct wire_refusal refusal;
	uint64_t sequence;
	uint64_t expected; /* the next sequence that the leader would append */
	uint32_t answer_count;
	struct wire_answer answers[WIRE_ANSWERS_MAX];
};

void wire_put_chunk_reply(struct qr_writer *writer, qr_group group,
			  const struct wire_chunk_reply *reply);
QR_MUST_USE enum qr_error wire_get_chunk_reply(const struct wire_message *message,
					       struct wire_chunk_reply *ret_reply);

/* ---- reading ---- */

/* The options of a READ travel as the number of its copies in the datagram. */
#define WIRE_READ_COPIES_TIME 2 /* `attributes`, but only with max_bytes 0 */
#define WIRE_READ_COPIES_ATTRIBUTES 4
#define WIRE_READ_COPIES_UNDECIDED 6

/** Committed records from `offset`, from any replica. */
struct wire_read {
	uint64_t request;
	qr_offset offset;
	uint32_t max_bytes; /* of record bodies in the answer; at least one record comes anyway */
	uint32_t wait_ms;   /* at the end of the log: hold the request this long for new records */
	bool attributes;    /* and append times; with max_bytes 0, one time and no records */
	bool undecided; /* also undecided records, but no aborted ones; only with `attributes` */
	/* A replica that has yet to apply this entry answers BUSY. With 0, a base gets VERSION. */
	qr_index applied;
	uint32_t resume_offset;	     /* the client already has so many bytes of the first record */
	struct wire_framing framing; /* of the FRAMING that follows; zeros: none */
	uint64_t memory_id;	     /* of the BORROW that follows (loan.h); 0: none */
};

/* As `applied`, asks for `after_base`. Every log with a base has this entry. */
#define WIRE_READ_BASE_END 2u

/*
 * RECORDS: a slice of the answer. Native records come whole, as in a chunk (u32 length, bytes),
 * `count` of them from `offset`; one too large for a datagram comes in pieces: count 1,
 * piece_total its length prefix included, piece_offset where the bulk belongs. An opaque chunk
 * comes likewise in pieces, with its record count. Aborted records come as an opaque slice
 * (transactions.h). An opaque slice without records says that an undecided transaction begins here.
 * A slice of a base covers `count` offsets, and holds the survivors among them, perhaps none.
 */
struct wire_records {
	uint64_t request;
	enum qr_error status; /* OK, OUT_OF_RANGE, BUSY, UNKNOWN_GROUP, CORRUPT */
	qr_offset offset;
	uint32_t count;
	enum wire_chunk_kind kind;
	bool last;	      /* the answer ends here; `slices` of them in all */
	uint32_t slice;	      /* number of this slice in the answer, from 0 */
	uint32_t piece_total; /* 0: whole records */
	uint32_t piece_offset;
	qr_offset committed; /* the log's end as this replica knows it */
	uint32_t after_base; /* a base ends at least this many offsets before `committed` */
	struct qr_span bulk;
	bool is_lent;	  /* the bulk is a loan of whole records (loan.h) */
	bool has_time;	  /* it answers a READ with attributes */
	uint64_t time_ns; /* the append time of the record at `offset`, and of all here */
};

#define WIRE_RECORDS_BYTES 48
#define WIRE_RECORDS_TIME_BYTES 8 /* more, with has_time */

void wire_put_read(struct qr_writer *writer, qr_group group, const struct wire_read *read);
QR_MUST_USE enum qr_error wire_get_read(const struct wire_message *message,
					struct wire_read *ret_read);
/** Consume the copies of `message` that follow it. Returns their number, including `message`. */
unsigned wire_next_read_copies(struct qr_reader *rest, const struct wire_message *message);
/** Everything but the bulk, which the caller appends last. */
void wire_put_records(struct qr_writer *writer, qr_group group, const struct wire_records *records);
QR_MUST_USE enum qr_error wire_get_records(const struct wire_message *message,
					   struct wire_records *ret_records);

/* SEARCH follows a TAIL. */
#define WIRE_SEARCH 47

/** Asks where the next record with at least this timestamp may be. */
struct wire_search {
	bool is_present;
	qr_offset from;
	uint64_t time_ms;
	bool undecided; /* such records count too; travels as WIRE_REQUEST_UNCOMMITTED */
};

/** The offsets [first, end) may hold such a record. If they are empty, no visible offset does. */
struct wire_interval {
	bool is_present;
	qr_offset first;
	qr_offset end;
	uint64_t skipped_end_ms; /* above all timestamps between `from` and `first` */
};

/** Writes nothing unless the search is present. */
void wire_put_search(struct qr_writer *writer, qr_group group, const struct wire_search *search);
/** Consume the SEARCH that ends a datagram, like wire_next_fence. Errors: QR_MALFORMED. */
QR_MUST_USE enum qr_error wire_next_search(struct qr_reader *rest, struct wire_search *ret_search);

/*
 * In the request number of a TAIL: ask for a start lease. A leader that grants it clears the bit.
 * No requested trim and no close is then appended for WIRE_START_LEASE_MS from the TAIL's arrival.
 */
#define WIRE_REQUEST_START_LEASE ((uint64_t)1 << 63)
#define WIRE_START_LEASE_MS 500u

/** TAIL: the log's end, linearizable (ReadIndex, thesis §6.4). Leader only. */
struct wire_tail {
	uint64_t request;
};

struct wire_tail_reply {
	uint64_t request;
	enum qr_error status; /* OK, NOT_LEADER, BUSY, UNKNOWN_GROUP */
	qr_node leader;
	qr_offset start;
	qr_offset end; /* one past the last committed record */
	struct wire_interval interval;
	struct wire_holder holder; /* only in answer to a CAMPAIGN, and never with an interval */
};

void wire_put_tail(struct qr_writer *writer, qr_group group, const struct wire_tail *tail);
QR_MUST_USE enum qr_error wire_get_tail(const struct wire_message *message,
					struct wire_tail *ret_tail);
void wire_put_tail_reply(struct qr_writer *writer, qr_group group,
			 const struct wire_tail_reply *reply);
QR_MUST_USE enum qr_error wire_get_tail_reply(const struct wire_message *message,
					      struct wire_tail_reply *ret_reply);

#endif

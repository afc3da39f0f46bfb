/*
 * The entry: what a log is made of, on disk, in memory and on the wire alike.
 *
 * An entry takes whole blocks and starts on a block boundary: a 128-byte header, the payload, zeros
 * to the end of its last block (the padding is part of the replicated layout). Its header binds it
 * to one place: cluster, group, index, term, block, and the chain digest of its predecessor's
 * header; so a stale, torn, misdirected or foreign block never validates. The byte table is
 * docs/formats/log.md.
 *
 * Pure: encode, decode, validate; no I/O.
 */
#ifndef QR_STORE_FORMAT_ENTRY_H
#define QR_STORE_FORMAT_ENTRY_H

#include "consensus/base/codec.h"
#include "consensus/base/configuration.h"
#include "consensus/base/entry.h"
#include "consensus/base/error.h"
#include "consensus/base/types.h"
#include "storage/format/hash.h"
#include "storage/format/version.h"

#define STORE_ENTRY_MAGIC 0x31455251u /* "QRE1" */
#define STORE_ENTRY_HEADER_BYTES 128

struct store_entry {
	enum qr_entry_kind kind;
	uint64_t cluster;
	qr_group group;
	qr_index index;
	qr_term term;
	qr_block block;		/* where it starts in the log space */
	uint32_t blocks;	/* whole blocks, header and padding included */
	uint32_t payload_bytes; /* after the header, without padding */
	uint32_t payload_crc;	/* CRC32C */
	qr_offset first_offset; /* of its first record; of the next one when it has none */
	uint32_t record_count;
	uint64_t chain;	  /* store_entry_digest of the entry before; 0 before the first */
	qr_index commit;  /* the leader's commit index when it closed the entry */
	uint64_t time_ns; /* the leader's wall clock then, ns since 1970; informative */
	enum store_format format;
	struct store_hash payload_hash; /* zero below STORE_FORMAT_HASHED */
};

static inline bool store_entry_is_hashed(const struct store_entry *entry)
{
	return entry->format >= STORE_FORMAT_HASHED;
}

/** The payload_hash that the entry must have. Its index, term and time are the seed. */
struct store_hash store_entry_hash(const struct store_entry *entry, const uint8_t *payload);

/** Header and payload, without padding. */
static inline uint32_t store_entry_bytes(const struct store_entry *entry)
{
	return STORE_ENTRY_HEADER_BYTES + entry->payload_bytes;
}

/** Writes the header, its checksum included. */
void store_entry_encode(uint8_t bytes[STORE_ENTRY_HEADER_BYTES], const struct store_entry *entry);

/**
 * Decode and check a header by itself: magic, checksum, version, and that its sizes agree.
 * Errors: QR_NOT_FOUND  the magic is not there (never written); QR_CHECKSUM; QR_VERSION;
 * QR_MALFORMED.
 */
QR_MUST_USE enum qr_error store_entry_decode(const uint8_t *bytes, struct store_entry *ret_entry);

/** The chain digest over an encoded header. */
uint64_t store_entry_digest(const uint8_t bytes[STORE_ENTRY_HEADER_BYTES]);

/** The time stamp of an encoded header that was verified before. */
uint64_t store_entry_time(const uint8_t bytes[STORE_ENTRY_HEADER_BYTES]);

/** The field `block` of bytes that may be a damaged header. */
qr_block store_entry_block(const uint8_t bytes[STORE_ENTRY_HEADER_BYTES]);

/** Where and after what an entry is expected. */
struct store_expected {
	uint64_t cluster;
	qr_group group;
	qr_index index;
	qr_term term_min; /* the term of the entry before */
	qr_block block;
	uint32_t blocks_max; /* up to the end of the stride, or of the bytes at hand */
	bool linked;	     /* `chain` and `first_offset` are known */
	bool hashed;	     /* the entry before has a payload hash, so this one needs one too */
	uint64_t chain;
	qr_offset first_offset;
};

/**
 * Whether a decoded header belongs at the place where it was found.
 * Errors: QR_FOREIGN    another cluster's or group's;
 *         QR_STALE      another position, or not the successor of the entry before;
 *         QR_MALFORMED  too long for its place.
 */
QR_MUST_USE enum qr_error store_entry_check_place(const struct store_entry *entry,
						  const struct store_expected *expected);
/** The payload's CRC and hash. `bytes` starts with the header. Errors: QR_CHECKSUM. */
QR_MUST_USE enum qr_error store_entry_check_payload(const uint8_t *bytes,
						    const struct store_entry *entry);
/** Zeros to the end of the last block. Errors: QR_CHECKSUM. */
QR_MUST_USE enum qr_error store_entry_check_padding(const uint8_t *bytes,
						    const struct store_entry *entry);
/**
 * All of the above over an entry as it lies on disk.
 * @param bytes  a block at least; `expected->blocks_max` blocks are readable.
 * Errors: those of store_entry_decode and of the three checks; ret_entry is untouched.
 */
QR_MUST_USE enum qr_error store_entry_verify(const uint8_t *bytes,
					     const struct store_expected *expected,
					     struct store_entry *ret_entry);

/* ---- what the payload of a data entry is made of ---- */

#define STORE_CHUNK_HEADER_BYTES 48
#define STORE_CHUNK_ALIGN_BYTES 8
#define STORE_CHUNK_RELAYED 4 /* WIRE_CHUNK_RELAYED, whose header does not count as a record */
#define STORE_CHUNK_BASE 5    /* WIRE_CHUNK_BASE */

/** What the leader has made of a transaction's chunk (docs/formats/transactions.md). */
enum store_effect {
	STORE_EFFECT_PLAIN, /* the chunk belongs to no transaction */
	STORE_EFFECT_NONE,
	STORE_EFFECT_JOIN, /* its records after the first one take offsets */
	STORE_EFFECT_COMMIT,
	STORE_EFFECT_ABORT,
};

/** Consecutive records of one producer as it sent them. Its body follows, padded to 8 bytes. */
struct store_chunk {
	uint64_t session;
	uint64_t sequence;   /* of its first record */
	uint32_t count;	     /* records */
	uint32_t body_bytes; /* without padding */
	uint32_t crc;	     /* CRC32C of the body, the producer's own */
	uint8_t kind;	     /* enum wire_chunk_kind */
	uint8_t codec;	     /* 0, or STORE_CODEC_SPILLED */
	uint32_t epoch;	     /* of the producer; 0 for now */
	union {
		uint64_t time_ns; /* the producer's wall clock */
		uint64_t subject; /* instead, in a transaction's chunk: whose it is */
	};
	uint8_t effect;	 /* enum store_effect */
	uint8_t refusal; /* enum qr_error: why a transaction's chunk could not join it */
};

/** The offsets that a chunk takes in its log. */
static inline uint32_t store_chunk_offsets(const struct store_chunk *chunk)
{
	if (chunk->kind == STORE_CHUNK_BASE)
		return 0;
	if (chunk->effect == STORE_EFFECT_PLAIN || chunk->kind == STORE_CHUNK_RELAYED)
		return chunk->count;
	return chunk->effect == STORE_EFFECT_JOIN ? chunk->count - 1 : 0;
}

/** Bytes that a chunk takes in a payload. */
static inline uint32_t store_chunk_bytes(uint32_t body_bytes)
{
	return STORE_CHUNK_HEADER_BYTES + (body_bytes + STORE_CHUNK_ALIGN_BYTES - 1) /
						  STORE_CHUNK_ALIGN_BYTES * STORE_CHUNK_ALIGN_BYTES;
}

void store_chunk_encode(uint8_t bytes[STORE_CHUNK_HEADER_BYTES], const struct store_chunk *chunk);

/**
 * The next chunk of a payload.
 * @param ret_body  borrows from the payload.
 * Errors: QR_AGAIN at the end; QR_MALFORMED.
 */
QR_MUST_USE enum qr_error store_chunk_next(struct qr_reader *payload, struct store_chunk *ret_chunk,
					   struct qr_span *ret_body);

/* ---- the payload of a trim entry ---- */

#define STORE_TRIM_BYTES 24

/** Where a log begins: what lies in front of it was given up (retention). All zero: nothing was. */
struct store_start {
	uint64_t segment; /* it begins with this one's first block; from format 4 on, with any */
	qr_index before;  /* the last entry in front of it */
	qr_offset offset; /* of the first record */
};

void store_trim_encode(uint8_t bytes[STORE_TRIM_BYTES], const struct store_start *start);
/** Errors: QR_MALFORMED  another length. Whether the log can begin there is another question. */
QR_MUST_USE enum qr_error store_trim_decode(struct qr_span payload, struct store_start *ret_start);

/* From format 4 on, a trim may *offload*: the archive still serves records before the start. */
#define STORE_OFFLOAD_BYTES 44

struct store_offload {
	qr_offset kept; /* the first of those records */
	/* Whose archive that is. A copy of the log under another identity ignores the trim. */
	uint64_t cluster;
	qr_group group;
};

/** Add the fields that follow those of store_trim_encode. */
void store_offload_encode(uint8_t bytes[STORE_OFFLOAD_BYTES], const struct store_offload *offload);
/** Decode either form. Errors: QR_MALFORMED; QR_FOREIGN  ignore the trim. */
QR_MUST_USE enum qr_error store_offload_decode(const struct store_entry *entry,
					       struct qr_span payload,
					       struct store_start *ret_start, qr_offset *ret_kept);

/* From format 3 on, a trim entry may instead hold an offset, before which no record is served. */
#define STORE_CUTOFF_BYTES 8

void store_cutoff_encode(uint8_t bytes[STORE_CUTOFF_BYTES], qr_offset offset);
/** Errors: QR_MALFORMED  another length. */
QR_MUST_USE enum qr_error store_cutoff_decode(struct qr_span payload, qr_offset *ret_offset);

/* ---- the payload of a configuration entry ---- */

#define STORE_CONFIGURATION_BYTES 24 /* the members */
#define STORE_RULES_BYTES 4	     /* follow them from format 3 on, unless they are the default */

static inline uint32_t store_configuration_bytes(const struct qr_configuration *configuration)
{
	return STORE_CONFIGURATION_BYTES +
	       (qr_rules_are_default(&configuration->rules) ? 0 : STORE_RULES_BYTES);
}

/** @param bytes  has room for store_configuration_bytes. */
void store_configuration_encode(uint8_t *bytes, const struct qr_configuration *configuration);
/** Errors: QR_MALFORMED  no encoder writes this. Whether the result is valid is for consensus. */
QR_MUST_USE enum qr_error store_configuration_decode(struct qr_span payload,
						     struct qr_configuration *ret_configuration);
/** Snapshots hold the rules in the same form. A reserved byte that is set fails the reader. */
void store_rules_put(struct qr_writer *writer, const struct qr_rules *rules);
struct qr_rules store_rules_get(struct qr_reader *reader);

/* ---- session entries: a sequence of these ---- */

#define STORE_SESSION_CHANGE_BYTES 32
#define STORE_SESSION_NUMBER_BITS 8

enum store_session_op { STORE_SESSION_OPEN = 1, STORE_SESSION_EXPIRE = 2 };

/** What an opening does to the partition's fence. Only entries from format 3 on may do anything. */
enum store_fencing { STORE_FENCE_KEEP = 0, STORE_FENCE_TAKE = 1, STORE_FENCE_LIFT = 2 };

struct store_session_change {
	enum store_session_op op;
	uint64_t session;  /* OPEN: index << STORE_SESSION_NUMBER_BITS | its number in the entry:
			      unique for ever */
	uint64_t nonce[2]; /* OPEN: the client's, so that a repeated open finds it */
	enum store_fencing fencing; /* OPEN */
};

void store_session_change_encode(uint8_t bytes[STORE_SESSION_CHANGE_BYTES],
				 const struct store_session_change *change);
/** Errors: QR_AGAIN at the end; QR_MALFORMED. */
QR_MUST_USE enum qr_error store_session_change_next(struct qr_reader *payload,
						    struct store_session_change *ret_change);

#endif

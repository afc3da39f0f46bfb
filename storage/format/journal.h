/*
 * A core's journal as bytes: a ring of batches, each with records for the files of several groups.
 * docs/formats/log.md has the layout and the rules for replay.
 *
 * Positions count blocks from the node's start, and never wrap. A batch lies in the file at its
 * position modulo the ring's size. The ring is followed by room for one largest batch, so that no
 * batch wraps, and then by two marks. A mark only says which batches are durable.
 *
 * Between its header and its records, a batch has the *echo* of the previous batch: that batch's
 * records again, without the bytes of segments.
 */
#ifndef QR_STORE_FORMAT_JOURNAL_H
#define QR_STORE_FORMAT_JOURNAL_H

#include "consensus/base/codec.h"

#define STORE_BATCH_HEADER_BYTES 68u
#define STORE_BATCH_BLOCKS_MAX 64u
#define STORE_BATCHES_INFLIGHT 3u
/* Each batch leaves this much of the ring free, so the batches in flight never reach its tail. */
#define STORE_JOURNAL_MARGIN_BLOCKS ((uint64_t)STORE_BATCHES_INFLIGHT * STORE_BATCH_BLOCKS_MAX)
#define STORE_JOURNAL_BLOCKS_MIN 512u
#define STORE_JOURNAL_BLOCKS_MAX 16384u
#define STORE_JOURNAL_MARKS 2u
#define STORE_RECORD_HEADER_BYTES 24u

struct store_batch {
	uint64_t position;
	uint64_t tail;	  /* the records of all batches before this position are in their files */
	uint64_t durable; /* all batches before this position were on stable media */
	uint32_t size_bytes; /* header, echo and records */
	uint32_t records_at;
	/* The rest is zero in the batches of release 0.3.0. */
	uint32_t previous_records_at;
	uint32_t previous_blocks;
	uint64_t critical_end; /* no earlier batch from here on has a vote or a VOID record */
};

enum store_record_kind {
	STORE_RECORD_SEGMENT = 1, /* one block of a segment */
	STORE_RECORD_SLOT,	  /* one block of the state file */
	STORE_RECORD_VOID,	  /* the group's earlier records must not be replayed */
};

struct store_record {
	enum store_record_kind kind;
	qr_group group;
	uint64_t segment;
	uint32_t block; /* in the file */
	uint32_t next;	/* in the writer's memory: the byte offset of the group's next record */
	struct qr_span bytes; /* the block's beginning; zeros follow */
};

/** Where a mark lies; for `mark` = STORE_JOURNAL_MARKS, the size of the file. */
static inline size_t store_journal_mark_offset(uint32_t ring_blocks, uint32_t mark)
{
	return ((size_t)ring_blocks + STORE_BATCH_BLOCKS_MAX + mark) * QR_BLOCK_BYTES;
}

/** Write the header in front of the records. @param secret  seeds the hash. */
void store_batch_seal(uint8_t *bytes, const struct store_batch *batch, uint64_t secret);
/** @return false: no batch that was sealed with this secret begins at `bytes`. */
bool store_batch_decode(struct qr_span bytes, uint64_t secret, struct store_batch *ret_batch);
/** The same without checking the hash, for a damaged batch. */
bool store_batch_decode_header(struct qr_span bytes, struct store_batch *ret_batch);

static inline struct qr_reader store_batch_records(const uint8_t *bytes,
						   const struct store_batch *batch)
{
	return qr_reader_over(bytes + batch->records_at, batch->size_bytes - batch->records_at);
}

/** @return the bytes that the echo of these records takes. */
uint32_t store_echo_encode(uint8_t *bytes, struct qr_reader records);
/** As store_record_next, but a segment's `bytes` have a size and no data. */
QR_MUST_USE enum qr_error store_echo_next(struct qr_reader *reader,
					  struct store_record *ret_record);

/** A block without the zeros at its end. */
struct qr_span store_record_trim(const uint8_t block[QR_BLOCK_BYTES]);
/** @return the bytes that the record takes. */
uint32_t store_record_encode(uint8_t *bytes, const struct store_record *record);
/** Set `next` in an encoded record. */
void store_record_link(uint8_t *bytes, uint32_t next);
/** Errors: QR_AGAIN (the end), QR_MALFORMED. */
QR_MUST_USE enum qr_error store_record_next(struct qr_reader *reader,
					    struct store_record *ret_record);
void store_record_expand(const struct store_record *record, uint8_t block[QR_BLOCK_BYTES]);

#endif

/*
 * Records with attributes: a key, headers and a timestamp beside the value. The bytes are the same
 * in a chunk, on disk and in a slice. The byte table is docs/formats/wire.md.
 *
 * Like a plain record, such a record begins with a u32 length. The length counts the attributes and
 * the value, and a log's limit for the size of a record applies to it.
 *
 * Pure: bytes in, values out. Every record has one encoding, and decoded spans borrow from it.
 */
#ifndef QR_WIRE_RECORD_H
#define QR_WIRE_RECORD_H

#include "consensus/base/codec.h"
#include "consensus/base/error.h"

#define WIRE_RECORD_PREFIX_BYTES 4 /* the length in front of every record */

/* A record beyond one of these limits is *wide*. It needs log format 4. */
#define WIRE_NARROW_KEY_BYTES 65535u
#define WIRE_NARROW_HEADERS 256u
#define WIRE_NARROW_NAME_BYTES 255u
#define WIRE_RECORD_WIDE 8u /* in a record's flags */

/* An empty value with a header of this name is Kafka's null value. It deletes a compacted key. */
#define WIRE_TOMBSTONE "quorate.tombstone"

/** Both are any bytes, and may be empty. Names may repeat. */
struct wire_record_header {
	struct qr_span name;
	struct qr_span value;
};

/** All zero: an empty value without attributes. */
struct wire_record {
	struct qr_span value;
	struct qr_span key; /* if has_key: an empty key is a key */
	bool has_key;
	bool has_timestamp;
	uint32_t header_count;
	int64_t timestamp_ns;			  /* of the producer's choice, since 1970 */
	const struct wire_record_header *headers; /* to encode; NULL in a decoded record */
	struct qr_span header_bytes;		  /* of a decoded record: wire_record_next_header */
	/* If set, the encoder calls this header_count times on header_bytes, not `headers`. */
	struct wire_record_header (*read_header)(struct qr_reader *header_bytes);
};

static inline bool wire_record_has_attributes(const struct wire_record *record)
{
	return record->has_key || record->has_timestamp || record->header_count != 0;
}

/**
 * The bytes of the attributes and the value when encoded, without the length in front.
 * Errors: QR_TOO_LARGE  the sum is over 1 GiB.
 */
QR_MUST_USE enum qr_error wire_record_measure(const struct wire_record *record,
					      uint32_t *ret_size_bytes);
/** The length, the attributes and the value. @param size_bytes  from wire_record_measure. */
void wire_put_record(struct qr_writer *writer, const struct wire_record *record,
		     uint32_t size_bytes);

/**
 * Decode and check one record.
 * @param bytes  what its length counts.
 * Errors: QR_MALFORMED.
 */
QR_MUST_USE enum qr_error wire_get_record(struct qr_span bytes, struct wire_record *ret_record);
/**
 * The next record of a chunk's body, of a slice or of a batch.
 * @param is_attributed  the kind is WIRE_CHUNK_ATTRIBUTED; false: plain records, values alone.
 * Errors: QR_AGAIN  at the end; QR_MALFORMED.
 */
QR_MUST_USE enum qr_error wire_record_next(struct qr_reader *records, bool is_attributed,
					   struct wire_record *ret_record);
/**
 * @param headers  a reader over the header_bytes of a decoded record.
 * @return false at the end.
 */
bool wire_record_next_header(struct qr_reader *headers, struct wire_record_header *ret_header);

/** @param bytes  what the length of a checked record with attributes counts. */
static inline bool wire_record_is_wide(struct qr_span bytes)
{
	return bytes.size_bytes != 0 && (bytes.data[0] & WIRE_RECORD_WIDE) != 0;
}

/** The value of the next record with attributes, in bounded time; NULL data at the end. */
struct qr_span wire_record_next_value(struct qr_reader *records);

/** The first whole millisecond after a time. */
static inline uint64_t wire_end_ms(uint64_t time_ns)
{
	return time_ns / 1000000 + 1;
}

/**
 * The wire_end_ms of the latest timestamp among records with attributes. The append time `time_ns`
 * stands in for a missing or negative timestamp. Accepts any bytes.
 */
uint64_t wire_records_end_ms(struct qr_span records, uint64_t time_ns);

static inline bool wire_header_is_tombstone(const struct wire_record_header *header)
{
	return header->name.data != NULL && header->name.size_bytes == strlen(WIRE_TOMBSTONE) &&
	       memcmp(header->name.data, WIRE_TOMBSTONE, strlen(WIRE_TOMBSTONE)) == 0;
}

/** True if the record deletes its key. The record must come from wire_record_next. */
bool wire_record_is_tombstone(const struct wire_record *record);

#endif

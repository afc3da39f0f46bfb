/*
 * What a state machine stores in its log. Byte tables: docs/formats/machines.md. Pure.
 */
#ifndef DP_CLIENT_STATE_MACHINE_FORMAT_H
#define DP_CLIENT_STATE_MACHINE_FORMAT_H

#include "consensus/wire/election.h"
#include "consensus/wire/record.h"

#define DP_LABEL_NAME "quorate.sm" /* of a record's header */
#define DP_LABEL_MAX_BYTES (1 + 8 + 16 + 8)
#define DP_COMMAND_OVERHEAD_BYTES 64u /* covers the label and its framing */

enum dp_machine_partition { DP_ELECTION, DP_COMMANDS, DP_SNAPSHOTS, DP_MACHINE_PARTITIONS };

enum dp_label_kind {
	DP_LABEL_COMMAND = 1,
	DP_LABEL_SENT = 2,    /* a command with a sender */
	DP_LABEL_TICK = 3,    /* only moves the time */
	DP_LABEL_DIGESTS = 4, /* the value has pairs of an offset and a digest */
};

struct dp_sender_id {
	uint64_t words[2]; /* a hash of the sender's name */
};

/** What an instance adds to a record of the commands' partition. */
struct dp_label {
	enum dp_label_kind kind;
	uint64_t author; /* 0: another writer has appended the record */
	struct dp_sender_id sender;
	uint64_t sequence;
};

/** Returns a span of `ret_bytes`. */
struct qr_span dp_label_encode(const struct dp_label *label, uint8_t ret_bytes[DP_LABEL_MAX_BYTES]);
/** A record without a label is a command. Errors: QR_UNSUPPORTED  it is of a later release. */
QR_MUST_USE enum qr_error dp_label_decode(const struct wire_record *record,
					  struct dp_label *ret_label);

/** A complete snapshot. All zeros: none. */
struct dp_snapshot {
	uint64_t id;	  /* drawn at random */
	qr_offset offset; /* it holds the commands before this offset */
	uint64_t volume;  /* of those commands */
	qr_offset first;  /* of its chunks */
	uint64_t count;
	uint64_t size_bytes;
};

/** The note of the machine's cursor in the commands' partition. */
struct dp_catalog {
	struct dp_snapshot latest;
	struct dp_snapshot previous;
};

struct qr_note dp_catalog_encode(const struct dp_catalog *catalog);
/** An empty note has no snapshots. Errors: QR_UNSUPPORTED. */
QR_MUST_USE enum qr_error dp_catalog_decode(const struct qr_note *note,
					    struct dp_catalog *ret_catalog);

#define DP_CHUNK_KEY_BYTES 16

/** The key of a snapshot's chunk. Returns a span of `ret_bytes`. */
struct qr_span dp_chunk_key(uint64_t snapshot, uint64_t index,
			    uint8_t ret_bytes[DP_CHUNK_KEY_BYTES]);

#endif

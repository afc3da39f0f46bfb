/*
 * What a state machine stores in its log. Byte tables: docs/formats/machines.md. Pure.
 */
#ifndef DP_CLIENT_STATE_MACHINE_FORMAT_H
#define DP_CLIENT_STATE_MACHINE_FORMAT_H

#include "consensus/wire/election.h"
#include "consensus/wire/label.h"

#define DP_COMMAND_OVERHEAD_BYTES 64u /* covers the label and its framing */

enum dp_machine_partition {
	DP_ELECTION,
	DP_COMMANDS = WIRE_MACHINE_COMMANDS,
	DP_SNAPSHOTS = WIRE_MACHINE_SNAPSHOTS,
	DP_MACHINE_PARTITIONS
};

/** A complete snapshot. For none, all fields but `first` are zero. */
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

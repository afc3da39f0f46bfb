/*
 * A snapshot: what a group was after a prefix of its log, so that a start reads the log from there
 * on and not from its beginning. A block of header, then the body: the node's state (opaque here),
 * then a part of the index. The byte table is docs/formats/snapshot.md.
 *
 * A few files take turns, body first, header last. So a crash, or damage, costs one of them, and
 * the others are whole; they are older, and the log is read from further back. One that stands for
 * all that lies in front of a segment lets the log begin there, once what is before it is given up.
 * Any other snapshot is an *inner* one, at which only a log of format 4 can begin.
 */
#ifndef QR_STORE_FORMAT_SNAPSHOT_H
#define QR_STORE_FORMAT_SNAPSHOT_H

#include "consensus/base/codec.h"
#include "consensus/base/error.h"
#include "storage/format/slot.h"

#define STORE_SNAPSHOT_MAGIC 0x314d5251u /* "QRM1" */
#define STORE_SNAPSHOT_HEADER_BYTES QR_BLOCK_BYTES
#define STORE_SNAPSHOTS 16 /* of a group, at most */
#define STORE_CHECKPOINT_BYTES 24
#define STORE_CHECKPOINT_WIDE_BYTES 88

struct store_snapshot {
	uint64_t serial; /* orders them; from 1 */
	uint64_t cluster;
	qr_group group;
	struct store_geometry geometry;
	struct store_prefix base; /* not empty: what the state contains, all of it committed */
	uint32_t state_bytes;	  /* at least 1 */
	uint32_t checkpoint_count;
	uint32_t spacing_blocks;   /* of the checkpoints: at least so far apart */
	uint32_t body_crc;	   /* CRC32C of the state and the checkpoints */
	uint64_t time_ns;	   /* of the last entry that it contains, as its header says */
	uint64_t segment;	   /* that begins right behind the base; 0: none does */
	uint64_t retained_records; /* before the base, from the agreed start on; 0 in format 1 */
	uint64_t stored_bytes;	   /* up to the base, as in a checkpoint */
	bool is_wide;	     /* the file has `stored_bytes`, and all columns of its checkpoints */
	bool precedes_spill; /* stands in for a snapshot before a segment */
	bool given;	     /* by a peer: counts once the slots name its base, and not before */
	enum store_format format; /* of the slots when taken or given; 2 is stored as 1 */
};

/** Consecutive pieces of one base, which stand for the offsets [first, end). */
struct store_pieces {
	uint64_t base_id; /* 0: there are none */
	qr_offset first;
	qr_offset end;
	uint64_t end_ms; /* above the timestamp of every survivor */
};

/** Bounds for the timestamps in some entries, in ms since 1970. All zeros: there are none. */
struct store_timestamps {
	uint64_t records_end_ms;    /* above the timestamp of every record */
	struct store_pieces pieces; /* only the last run of pieces */
};

/** Extend the bounds by those of the entries that follow. */
void store_timestamps_merge(struct store_timestamps *timestamps,
			    const struct store_timestamps *next);

/** Entry `index` begins at `block`. The checkpoint's interval reaches to the next checkpoint. */
struct store_checkpoint {
	qr_index index;
	qr_offset first_offset;
	qr_block block;
	uint64_t time_ns; /* the entry's append time; 0: unknown */
	/*
	 * A running count of the bytes of earlier entries, without padding. Only differences within
	 * one replica have a meaning. Entries that a narrow snapshot covers count as whole blocks.
	 */
	uint64_t stored_bytes;
	qr_index unexamined; /* `timestamps` covers the interval's entries before this one */
	struct store_timestamps timestamps;
};

/** The start of a log that begins right after the snapshot. */
static inline struct store_start store_snapshot_start(const struct store_snapshot *snapshot)
{
	uint64_t inner = snapshot->base.block / snapshot->geometry.segment_blocks;

	return (struct store_start){.segment = snapshot->segment != 0 ? snapshot->segment : inner,
				    .before = snapshot->base.index,
				    .offset = snapshot->base.offset};
}

/** False for the snapshots at which retention cuts a busy log. */
static inline bool store_snapshot_is_inner(const struct store_snapshot *snapshot)
{
	return snapshot->segment == 0 && !snapshot->precedes_spill;
}

static inline bool store_snapshot_can_begin(const struct store_snapshot *snapshot,
					    enum store_format format)
{
	return snapshot->serial != 0 && (snapshot->segment != 0 || format >= STORE_FORMAT_PACKED);
}

/** True if the snapshot lies at or before `start`. */
static inline bool store_snapshot_precedes(const struct store_snapshot *snapshot,
					   const struct store_start *start)
{
	return snapshot->base.index <= start->before &&
	       store_snapshot_start(snapshot).segment <= start->segment;
}

/** True if a replica with this slot and this first segment has all entries after the snapshot. */
static inline bool store_snapshot_is_followed(const struct store_snapshot *snapshot,
					      const struct store_slot *slot, uint64_t first)
{
	return snapshot->base.index >= slot->origin.index &&
	       store_snapshot_start(snapshot).segment >= first;
}

static inline size_t store_checkpoint_bytes(const struct store_snapshot *snapshot)
{
	return snapshot->is_wide ? STORE_CHECKPOINT_WIDE_BYTES : STORE_CHECKPOINT_BYTES;
}

/** State and checkpoints, without padding. */
static inline uint64_t store_snapshot_body_bytes(const struct store_snapshot *snapshot)
{
	return snapshot->state_bytes +
	       (uint64_t)snapshot->checkpoint_count * store_checkpoint_bytes(snapshot);
}

/** Of the file: header, body, padding. */
static inline uint64_t store_snapshot_file_bytes(const struct store_snapshot *snapshot)
{
	uint64_t body_bytes = store_snapshot_body_bytes(snapshot);

	return STORE_SNAPSHOT_HEADER_BYTES +
	       (body_bytes + QR_BLOCK_BYTES - 1) / QR_BLOCK_BYTES * QR_BLOCK_BYTES;
}

void store_snapshot_encode(uint8_t bytes[STORE_SNAPSHOT_HEADER_BYTES],
			   const struct store_snapshot *snapshot);
/** Errors: QR_NOT_FOUND (all zero), QR_CHECKSUM, QR_VERSION, QR_MALFORMED. */
QR_MUST_USE enum qr_error store_snapshot_decode(const uint8_t bytes[STORE_SNAPSHOT_HEADER_BYTES],
						struct store_snapshot *ret_snapshot);

/** @param table  the snapshot's checkpoints, which follow its state. */
void store_checkpoint_encode(const struct store_snapshot *snapshot, uint8_t *table, uint32_t number,
			     const struct store_checkpoint *checkpoint);
struct store_checkpoint store_checkpoint_decode(const struct store_snapshot *snapshot,
						const uint8_t *table, uint32_t number);

#endif

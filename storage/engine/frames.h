/* A log's files of frames: reading one frame, and deleting the expired ones. */
#ifndef QR_STORE_ENGINE_FRAMES_H
#define QR_STORE_ENGINE_FRAMES_H

#include "storage/engine/log.h"
#include "storage/format/frame.h"

struct store_frames {
	uint64_t end;	  /* no segment from this one on has a file of frames */
	qr_block freed;	  /* the frames before this block are deleted, */
	qr_block freeing; /* or will be when the op in flight completes */
};

/** Reads the frame that covers one block, and puts its entries where a segment read would. */
struct store_unpack {
	qr_block block;
	uint8_t *memory;	  /* of that block, within the memory of its whole span */
	uint8_t *scratch;	  /* for the frame's first block; may be the same as `memory` */
	uint32_t done_blocks;	  /* of the frame */
	uint32_t wanted_blocks;	  /* of the next read; 0: the attempt has ended */
	struct store_frame frame; /* zero, unless the memory of its entries has been overwritten */
};

bool store_frames_may_cover(const struct store_log *log, qr_block block);
struct store_unpack store_unpack_begin(qr_block block, uint8_t *memory, uint8_t *scratch);
struct store_op store_unpack_op(const struct store_log *log, const struct store_unpack *unpack,
				uint64_t tag);
/**
 * The read has completed. QR_OK: the entries of `unpack->frame` are in memory.
 * Errors: QR_AGAIN  another read is wanted; QR_NOT_FOUND  no readable header covers the block;
 *         others: the frame is damaged.
 */
enum qr_error store_unpack_complete(const struct store_log *log, struct store_unpack *unpack,
				    enum qr_error result);

/** The next op that deletes frames before the block `end`, without a tag. False if none is left. */
bool store_frames_delete(struct store_log *log, qr_block end, struct store_op *ret_op);
void store_frames_deleted(struct store_log *log, enum qr_error result);

#endif

/* The files of frames on a simulated disk, and the holes that packing leaves in its segments. */
#ifndef QR_TEST_SIM_FRAMES_H
#define QR_TEST_SIM_FRAMES_H

#include "tests/sim/disk.h"

static inline bool sim_frames_handle(const struct store_op *op)
{
	return op->is_frame || (op->kind == STORE_OP_FREE && op->is_packed);
}

/** Carry out such an op. @param percent  of its blocks take effect; fewer than 100 in a crash. */
enum qr_error sim_frames_carry_out(struct sim_world *world, qr_node node, const struct store_op *op,
				   uint32_t percent);

/**
 * Turn a block that a journal has lost into a hole, if the journal had written its frame already.
 * Returns false if no sound frame has the block.
 */
bool sim_frames_rescue(struct sim_world *world, struct sim_disk *disk, struct sim_place place);

#endif

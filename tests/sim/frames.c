/*
 * A punched block reads as zeros, but the media keep its bytes for the oracles. That is sound
 * because of the rules here: a block is punched only if its frame restores it exactly, that frame
 * is not written again, and the bytes really go when the frame is deleted.
 *
 * Damage to any block that a frame covers spoils the frame too, and with it all of its punched
 * blocks (sim_media_spread).
 */
#include "tests/sim/frames.h"

#include "storage/format/frame.h"
#include "tests/sim/memory.h"
#include "tests/sim/world.h"

#include <string.h>

static struct sim_segment *segment_of(struct sim_disk *disk, const struct store_op *op)
{
	return &disk->media.groups[op->group].segments[op->segment];
}

static enum qr_error read_frame(struct sim_world *world, struct sim_disk *disk,
				const struct store_op *op)
{
	struct sim_place place = sim_disk_place(op, 0);
	const struct store_span span =
		store_span_of(world->plan->geometry.stride_blocks, place.block);

	if (disk->read_error_until_ns > world->now_ns) {
		disk->read_error_until_ns = 0;
		world->count.faults[SIM_FAULT_READ_ERROR]++;
		return QR_IO;
	}
	memcpy(op->data, segment_of(disk, op)->frames + op->offset_bytes, op->size_bytes);
	for (place.block = (uint32_t)span.first; place.block < span.end; place.block++) {
		if (sim_media_spread(&disk->media, place)) {
			size_t reach =
				sim_percent(world, 30) ? STORE_FRAME_HEADER_BYTES : op->size_bytes;

			op->data[qr_prng_below(&world->prng, reach)] ^= 1;
			world->count.frames.damaged++;
			break;
		}
	}
	return QR_OK;
}

static enum qr_error write_frame(struct sim_world *world, struct sim_disk *disk,
				 const struct store_op *op, uint32_t percent)
{
	struct sim_segment *segment = segment_of(disk, op);
	uint32_t first = sim_disk_place(op, 0).block;
	enum qr_error result = disk->fail_write ? QR_IO : QR_OK;
	struct store_frame frame;
	struct store_slot slot;

	if (store_frame_decode(op->data, &frame) != QR_OK ||
	    (!sim_world_had_damage(world) && sim_disk_slot(disk, op->group, &slot) == QR_OK &&
	     (slot.format < STORE_FORMAT_PACKED ||
	      slot.settled.block <= frame.block + frame.blocks)))
		sim_fail(world, 11, "group %u gets a frame that its slots do not allow", op->group);
	if (segment->frames == NULL) {
		segment->frames = sim_take((size_t)disk->media.segment_blocks * QR_BLOCK_BYTES);
		segment->packed = sim_take(disk->media.segment_blocks * sizeof(*segment->packed));
	}
	for (uint32_t b = 0; b < disk->media.segment_blocks; b++) {
		if (segment->packed[b].frame == first + 1 && segment->packed[b].is_hole) {
			sim_fail(world, 9, "the only copy of a frame of group %u is overwritten",
				 op->group);
		}
	}
	for (uint32_t b = 0; b < frame.blocks; b++)
		segment->packed[frame.block % disk->media.segment_blocks + b].frame = first + 1;
	if (!sim_disk_take_room(world, disk, op->blocks)) {
		world->count.frames.refused++;
		result = QR_NO_SPACE;
	}
	disk->fail_write = false;
	if (result != QR_OK ||
	    (!world->calm && sim_percent(world, world->plan->lost_frames_percent)))
		percent = 50;
	for (uint32_t at = 0; at < op->size_bytes; at += SIM_SECTOR_BYTES) {
		if (percent == 100 || sim_percent(world, percent)) {
			memcpy(segment->frames + op->offset_bytes + at, op->data + at,
			       SIM_SECTOR_BYTES);
		}
	}
	return result;
}

static uint8_t entries[STORE_SPAN_BLOCKS][QR_BLOCK_BYTES];

/** Unpack the frame of a block's span into `entries`. Returns false if it is not sound. */
static bool unpack(const struct sim_world *world, const struct sim_segment *segment, uint32_t block,
		   struct store_frame *ret_frame)
{
	const struct store_span span = store_span_of(world->plan->geometry.stride_blocks, block);

	memcpy(entries, segment->frames + span.first * QR_BLOCK_BYTES,
	       (span.end - span.first) * QR_BLOCK_BYTES);
	return store_frame_decode(entries[0], ret_frame) == QR_OK &&
	       store_frame_unpack(ret_frame, (uint8_t *)entries) == QR_OK;
}

bool sim_frames_rescue(struct sim_world *world, struct sim_disk *disk, struct sim_place place)
{
	struct sim_segment *segment;
	struct store_frame frame;
	qr_block at;

	if (!sim_place_is_log(&place))
		return false;
	segment = &disk->media.groups[place.group].segments[place.segment];
	if (segment->frames == NULL || !unpack(world, segment, place.block, &frame))
		return false;
	at = sim_disk_block(disk, &place) - frame.block;
	if (at >= frame.blocks ||
	    memcmp(entries[at], sim_media_promised(&disk->media, place), QR_BLOCK_BYTES) != 0)
		return false;
	segment->packed[place.block].is_hole = segment->packed[place.block].has_space = true;
	return true;
}

static void punch(struct sim_world *world, struct sim_disk *disk, const struct store_op *op,
		  uint32_t percent)
{
	struct sim_segment *segment = segment_of(disk, op);
	struct store_frame frame;

	if (!unpack(world, segment, sim_disk_place(op, 0).block, &frame) ||
	    frame.blocks != op->blocks)
		sim_fail(world, 9, "entries of group %u are punched without a frame", op->group);
	for (uint32_t b = 0; b < op->blocks; b++) {
		struct sim_place place = sim_disk_place(op, b);

		if (memcmp(entries[b], sim_media_promised(&disk->media, place), QR_BLOCK_BYTES) !=
		    0) {
			sim_fail(world, 9, "a frame of group %u differs from its entries",
				 op->group);
		}
		if (percent == 100 || sim_percent(world, percent)) {
			segment->packed[place.block].is_hole = true;
			segment->packed[place.block].has_space = false;
		}
	}
	for (uint32_t b = 0; b < op->blocks; b++)
		(void)sim_media_spread(&disk->media, sim_disk_place(op, b));
	if (disk->full_until_ns > world->now_ns)
		disk->freed_blocks += op->blocks;
	world->count.frames.packed++;
}

static void delete_frames(struct sim_world *world, struct sim_disk *disk, const struct store_op *op)
{
	static const uint8_t zeros[QR_BLOCK_BYTES];
	struct sim_segment *segment = segment_of(disk, op);
	struct sim_place place = sim_disk_place(op, 0);
	uint32_t first = place.block;

	if (sim_media_damage_count(&disk->media) != 0)
		world->mended_ns = world->now_ns;
	for (place.block = 0; place.block < disk->media.segment_blocks; place.block++) {
		struct sim_packed *packed = &segment->packed[place.block];

		if (op->kind == STORE_OP_FREE &&
		    (packed->frame <= first || packed->frame > first + op->blocks))
			continue;
		if (packed->is_hole)
			sim_media_write(&disk->media, place, zeros, UINT8_MAX, true);
		packed->frame = 0;
	}
	memset(segment->frames + op->offset_bytes, 0, op->size_bytes);
	if (op->kind == STORE_OP_DROP)
		sim_media_drop_frames(segment);
	world->count.frames.deleted++;
}

enum qr_error sim_frames_carry_out(struct sim_world *world, qr_node node, const struct store_op *op,
				   uint32_t percent)
{
	struct sim_disk *disk = &world->nodes[node].disk;
	bool exists = sim_media_has_segment(&disk->media, op->group, op->segment);

	if (exists && op->kind == STORE_OP_WRITE)
		return write_frame(world, disk, op, percent);
	if (!exists || segment_of(disk, op)->frames == NULL) {
		if (op->kind == STORE_OP_WRITE || op->is_packed) {
			sim_fail(world, 13, "node %u packs a deleted segment of group %u", node,
				 op->group);
		}
		return QR_NOT_FOUND;
	}
	if (op->kind == STORE_OP_SYNC)
		return QR_OK;
	if (op->kind == STORE_OP_READ)
		return read_frame(world, disk, op);
	if (op->kind == STORE_OP_FREE && qr_nodes_has(world->plan->cannot_punch, node))
		return QR_UNSUPPORTED;
	if (op->is_packed) {
		punch(world, disk, op, percent);
	} else if (percent >= 50) {
		delete_frames(world, disk, op);
	}
	return QR_OK;
}

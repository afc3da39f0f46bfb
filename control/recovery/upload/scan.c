/*
 * Reads entries; see scan.h. The recovery that backups use reads whole strides, which is too much
 * for thousands of partitions with one new entry each.
 *
 * The node may pack a span meanwhile. It writes the frame before it frees the entries, so a reader
 * that tries the segment first and the frame second finds one of them.
 */
#include "control/recovery/upload/scan.h"

#include "storage/format/frame.h"

#include <sys/mman.h>
#include <unistd.h>

#define AHEAD_BLOCKS_MIN 4u

static size_t memory_bytes(const struct tool_scan *scan)
{
	return (size_t)scan->replica->slot.geometry.stride_blocks * QR_BLOCK_BYTES;
}

static qr_block next_stride(const struct tool_scan *scan, qr_block block)
{
	uint32_t stride_blocks = scan->replica->slot.geometry.stride_blocks;

	return (block / stride_blocks + 1) * stride_blocks;
}

/** Extend the memory's blocks up to `end`, from the segment or from its file of frames. */
static bool read_until(struct tool_scan *scan, qr_block end, bool is_frame)
{
	uint32_t segment_blocks = scan->replica->slot.geometry.segment_blocks;
	const struct store_op op = {
		.kind = STORE_OP_READ,
		.segment = scan->end / segment_blocks,
		.offset_bytes = scan->end % segment_blocks * QR_BLOCK_BYTES,
		.data = scan->memory + (scan->end - scan->first) * QR_BLOCK_BYTES,
		.size_bytes = (uint32_t)(end - scan->end) * QR_BLOCK_BYTES,
		.is_frame = is_frame,
	};
	int fd = tool_open_segment(scan->replica->folder, &op);

	if (fd < 0)
		return false;
	if (tool_read_at(fd, &op) == QR_OK)
		scan->end = end;
	(void)close(fd);
	return scan->end == end;
}

/** Have the segment's `blocks` from `block` on in memory. Loaded blocks may move. */
static bool load_segment(struct tool_scan *scan, qr_block block, uint32_t blocks)
{
	qr_block settled = scan->replica->slot.settled.block;
	qr_block distance = qr_later(settled, block) - qr_earlier(settled, block);
	qr_block ahead_blocks = qr_earlier(distance + AHEAD_BLOCKS_MIN, TOOL_SCAN_AHEAD_BLOCKS);

	if (block < scan->first || block >= scan->end)
		scan->first = scan->end = block;
	if (block + blocks <= scan->end)
		return true;
	/* Discard the earlier blocks, because each new page of the memory costs a fault. */
	memmove(scan->memory, scan->memory + (block - scan->first) * QR_BLOCK_BYTES,
		(scan->end - block) * QR_BLOCK_BYTES);
	scan->first = block;
	return block + blocks <= next_stride(scan, block) &&
	       read_until(scan,
			  qr_earlier(qr_later(block + blocks, scan->end + ahead_blocks),
				     next_stride(scan, block)),
			  false);
}

static bool load_frame(struct tool_scan *scan, qr_block block)
{
	const struct store_span span =
		store_span_of(scan->replica->slot.geometry.stride_blocks, block);
	struct store_frame frame;

	scan->first = scan->end = span.first;
	if (!read_until(scan, span.first + 1, true) ||
	    store_frame_decode(scan->memory, &frame) != QR_OK || frame.block < span.first ||
	    frame.block > block || frame.blocks > span.end - frame.block ||
	    !read_until(scan, span.first + qr_blocks_for(frame.size_bytes), true) ||
	    store_frame_unpack(&frame, scan->memory) != QR_OK) {
		scan->end = scan->first;
		return false;
	}
	scan->first = frame.block;
	scan->end = frame.block + frame.blocks;
	return true;
}

/** Returns false unless the next entry begins at `block`. */
static bool take_at(struct tool_scan *scan, qr_block block, struct qr_span *ret_bytes)
{
	const struct store_slot *slot = &scan->replica->slot;
	const struct store_expected expected = store_successor(
		slot->cluster, slot->group, slot->geometry.stride_blocks, &scan->last, block);
	struct store_entry entry;
	const uint8_t *bytes;

	if (!load_segment(scan, block, 1))
		return false;
	bytes = scan->memory + (block - scan->first) * QR_BLOCK_BYTES;
	if (store_entry_decode(bytes, &entry) != QR_OK ||
	    store_entry_check_place(&entry, &expected) != QR_OK ||
	    (entry.index == slot->settled.index &&
	     store_entry_digest(bytes) != slot->settled.chain) ||
	    !load_segment(scan, block, entry.blocks))
		return false;
	bytes = scan->memory + (block - scan->first) * QR_BLOCK_BYTES;
	if (store_entry_check_payload(bytes, &entry) != QR_OK)
		return false;
	scan->last = store_prefix_with(&entry, store_entry_digest(bytes));
	*ret_bytes = (struct qr_span){bytes, store_entry_bytes(&entry)};
	return true;
}

static bool find_at(struct tool_scan *scan, qr_block block, struct qr_span *ret_bytes)
{
	return take_at(scan, block, ret_bytes) ||
	       (load_frame(scan, block) && take_at(scan, block, ret_bytes));
}

bool tool_scan_next(struct tool_scan *scan, struct qr_span *ret_bytes)
{
	if (scan->memory == NULL) {
		void *memory = mmap(NULL, memory_bytes(scan), PROT_READ | PROT_WRITE,
				    MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);

		if (memory == MAP_FAILED)
			return false;
		scan->memory = memory;
	}
	return find_at(scan, scan->last.block, ret_bytes) ||
	       find_at(scan, next_stride(scan, scan->last.block), ret_bytes);
}

void tool_scan_fini(struct tool_scan *scan)
{
	if (scan->memory != NULL)
		(void)munmap(scan->memory, memory_bytes(scan));
}

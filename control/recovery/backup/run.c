/* Packs runs by the same rules as a node's packer (storage/engine/pack.c). */
#include "control/recovery/backup/run.h"

#include <string.h>

bool tool_run_add(struct tool_run *run, uint32_t stride_blocks, const struct store_entry *entry,
		  const uint8_t *bytes)
{
	size_t size_bytes = (size_t)entry->blocks * QR_BLOCK_BYTES;

	if (run->size_bytes == 0) {
		run->block = entry->block;
		run->padding_bytes = 0;
	}
	if (!tool_run_fits(run, stride_blocks, entry))
		return false;
	memcpy(run->entries + run->size_bytes, bytes, size_bytes);
	run->size_bytes += size_bytes;
	run->padding_bytes += size_bytes - store_entry_bytes(entry);
	return true;
}

struct qr_span tool_run_pack(const struct tool_run *run)
{
	static uint8_t frame[STORE_SPAN_BYTES];
	static uint8_t unpacked[STORE_SPAN_BYTES];
	struct store_frame_builder builder;
	struct store_entry entry;
	size_t size_bytes;

	if (run->padding_bytes * STORE_GAIN_ONE_IN < run->size_bytes)
		return (struct qr_span){0};
	store_frame_begin(&builder, frame, STORE_SPAN_BLOCKS);
	for (size_t at = 0; at < run->size_bytes; at += (size_t)entry.blocks * QR_BLOCK_BYTES) {
		if (store_entry_decode(run->entries + at, &entry) != QR_OK)
			return (struct qr_span){0};
		store_frame_add(&builder, &entry, run->entries + at);
	}
	size_bytes = (size_t)store_frame_seal(&builder) * QR_BLOCK_BYTES;
	memcpy(unpacked, frame, size_bytes);
	if (size_bytes == 0 || store_frame_unpack(&builder.frame, unpacked) != QR_OK)
		return (struct qr_span){0};
	return (struct qr_span){frame, size_bytes};
}

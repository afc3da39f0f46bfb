/* A run holds consecutive entries of one span, until a backup or a restore packs them. */
#ifndef CTL_RECOVERY_BACKUP_RUN_H
#define CTL_RECOVERY_BACKUP_RUN_H

#include "storage/format/frame.h"

struct tool_run {
	qr_block block;
	size_t size_bytes; /* 0: the run is empty */
	size_t padding_bytes;
	uint8_t entries[STORE_SPAN_BYTES];
};

/** False if the run must be written before this entry. */
static inline bool tool_run_fits(const struct tool_run *run, uint32_t stride_blocks,
				 const struct store_entry *entry)
{
	return entry->block + entry->blocks <= store_span_of(stride_blocks, run->block).end;
}
/** Returns false if the entry crosses the end of a span, and so belongs to no run. */
bool tool_run_add(struct tool_run *run, uint32_t stride_blocks, const struct store_entry *entry,
		  const uint8_t *bytes);
/** The run's verified frame, valid until the next call. It is empty if it would save too little. */
struct qr_span tool_run_pack(const struct tool_run *run);

#endif

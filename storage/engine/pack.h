/*
 * The packer replaces settled entries by frames, one span at a time. One packer serves all logs of
 * a core. Its caller reads the entries; its other ops come out of store_log_poll.
 */
#ifndef QR_STORE_ENGINE_PACK_H
#define QR_STORE_ENGINE_PACK_H

#include "storage/engine/frames.h"
#include "storage/engine/reader.h"

enum store_pack_phase {
	STORE_PACK_IDLE,
	STORE_PACK_GATHER, /* the caller adds entries */
	STORE_PACK_WRITE,
	STORE_PACK_CHECK,
	STORE_PACK_PUNCH,
	STORE_PACK_DEFLATE, /* punch the rest of the span out of the file of frames */
	STORE_PACK_FAILED,  /* the span stays due, for example because the disk is full */
};

struct store_packer {
	uint8_t *memory; /* for one span */
	enum store_pack_phase phase;
	bool inflight;
	bool has_frame; /* an entry came from the span's frame, so only the punch is left to do */
	bool cannot_punch; /* the file system has refused, so frames would only cost space */
	struct store_span span;
	uint32_t frame_blocks;	   /* DEFLATE: of the span's frame; 0: it has none */
	struct store_missing next; /* the entry that the caller adds next */
	struct store_frame_builder builder;
	struct store_unpack check;
	uint64_t freed_blocks; /* in total, less the blocks of the frames */
};

void store_packer_init(struct store_packer *packer, struct qr_arena *arena, uint32_t stride_blocks);

/** True if a settled span seems worth packing, whatever the log's format. Reads nothing. */
bool store_pack_is_due(struct store_log *log);
/** Raise the slots to format 4 before the log's own switch has arrived. */
void store_pack_allow(struct store_log *log);
/** Say whether a packer serves the log. Only then may a journal write its entries as frames. */
void store_pack_enable(struct store_log *log, bool is_enabled);
/** Packing beyond this block would make a journal write entries back before they fill a frame. */
qr_block store_pack_journal_limit(const struct store_log *log);
/** Begin the next span that is due, if it ends before the block `goal`. The log needs format 4. */
bool store_pack_begin(struct store_packer *packer, struct store_log *log, qr_block goal);
/** Add the entry `packer->next`, which `reader` has just returned. */
void store_pack_add(struct store_log *log, const struct store_reader *reader, const uint8_t *bytes);
/** That entry cannot be read. The span stays as it is. */
void store_pack_skip(struct store_log *log);
/** Take the packer from the log, in any phase. The disk must have finished the packer's op. */
void store_pack_end(struct store_packer *packer, struct store_log *log);

#endif

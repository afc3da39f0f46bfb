/* What the ring, its journal (journal.c) and the writeback (writeback.c) call of each other. */
#ifndef QR_STORE_IO_JOURNAL_H
#define QR_STORE_IO_JOURNAL_H

#include "storage/io/internal.h"

/** Blocks of all of a group's segments, in one order. */
static inline uint64_t io_op_start(const struct store_op *op)
{
	return op->segment * (STORE_SEGMENT_BLOCKS_MAX + 1) + op->offset_bytes / QR_BLOCK_BYTES;
}

static inline uint64_t io_op_end(const struct store_op *op)
{
	return io_op_start(op) + op->size_bytes / QR_BLOCK_BYTES;
}

/** Use this file from now on, unless the ring has a journal already. @param file  may be NULL. */
void io_journal_begin(struct store_io *io, const struct store_journal_file *file);
void io_journal_end(struct store_io *io);
/** @return false: the request may go to its file now. */
bool io_journal_take(struct store_io *io, uint32_t number);
/** @return false: a replay would still write to the group's files; ask again later. */
bool io_journal_release(struct store_io *io, uint32_t group);
/** Start what has become possible: waiting requests, a batch, a writeback. */
void io_journal_advance(struct store_io *io);
void io_journal_written(struct store_io *io, uint32_t number, int result);
void io_journal_marked(struct store_io *io, int result);
/** No dirty record lies before this position. */
uint64_t io_journal_tail(const struct store_io *io);
qr_ns io_journal_now(void);

/** Write a dirty group's records to its files, unless another group's are being written. */
void io_writeback_begin(struct store_io *io, uint32_t number);
/** Begin with the oldest dirty group, if it is time. */
void io_writeback_pace(struct store_io *io);
void io_writeback_written(struct store_io *io, enum qr_error result);

#endif

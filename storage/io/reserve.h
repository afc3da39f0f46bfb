/* The free space that a node keeps for compaction, beyond its reserves: reserve.c. */
#ifndef STORE_IO_RESERVE_H
#define STORE_IO_RESERVE_H

#include <stdint.h>

struct store_io;

/**
 * Ask that the large compacted logs leave so much free. Returns the headroom that now applies, or
 * 0. Context: the ring's thread.
 */
uint64_t store_io_keep_free(struct store_io *io, uint64_t size_bytes);

#endif

/* Decompresses the packed pieces of bases for a core's readers. */
#ifndef DP_NODE_CLIENTS_UNPACK_H
#define DP_NODE_CLIENTS_UNPACK_H

#include "consensus/base/arena.h"
#include "consensus/wire/base.h"

/** Returns NULL when the arena only measures. */
struct dp_unpacker *dp_unpacker_create(struct qr_arena *arena);
/**
 * Turn a packed piece into a plain one that has its survivors from the offset `from` on. They are
 * borrowed until the next call.
 * Errors: QR_AGAIN  another piece was decompressed in this turn; QR_CORRUPT.
 */
QR_MUST_USE enum qr_error dp_unpack(struct dp_unpacker *unpacker, uint64_t turn, qr_offset from,
				    struct wire_base_piece *piece);

#endif

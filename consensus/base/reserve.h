/* The sizes of a node's reserves for a full disk (storage/io/reserve.c). */
#ifndef QR_BASE_RESERVE_H
#define QR_BASE_RESERVE_H

#include "consensus/base/types.h"

#define QR_RESERVE_PART 64u	 /* the most that each reserve takes of a small disk */
#define QR_FULL_BYTES (2u << 20) /* a disk with less room is full at the next appends */

/** For frames, snapshots, repairs and trim entries. */
static inline uint64_t qr_reserve_bytes(uint64_t disk_bytes)
{
	return qr_earlier((uint64_t)32 << 20, disk_bytes / QR_RESERVE_PART);
}

/** The size of the reserve from which cleaners write their entries on a full disk. */
static inline uint64_t qr_compaction_reserve_bytes(uint64_t disk_bytes)
{
	return qr_earlier((uint64_t)128 << 20, disk_bytes / QR_RESERVE_PART);
}

#endif

/*
 * What a node remembers of the log formats that the other nodes support, so that it need not wait
 * for a node that is down after a restart. DIR/formats and DIR/formats-2 hold the same (copies.c).
 * They also hold the cluster's confirmed level (consensus/wire/level.h).
 *
 * Threads: the main thread.
 */
#ifndef QR_STORE_IO_SUPPORT_H
#define QR_STORE_IO_SUPPORT_H

#include "storage/format/version.h"
#include "storage/io/io.h"

/**
 * Missing or damaged files give empty sets: the node then learns them again from its peers.
 * @param ret_level  if none is stored, the level that the directory shows; 0 if it has no logs.
 */
struct store_support store_support_load(struct store_directory *directory, uint8_t *ret_level);
/** Durability: on stable media when this returns QR_OK. Errors: QR_NO_SPACE, QR_IO. */
QR_MUST_USE enum qr_error store_support_save(struct store_directory *directory,
					     const struct store_support *support, uint8_t level,
					     struct store_problem *ret_problem);

#endif

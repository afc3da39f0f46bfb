/*
 * The cluster's confirmed level (consensus/wire/level.h), as a node remembers it. DIR/formats and
 * DIR/formats-2 hold the same (copies.c).
 *
 * Threads: the main thread.
 */
#ifndef QR_STORE_IO_LEVEL_H
#define QR_STORE_IO_LEVEL_H

#include "storage/io/io.h"

/**
 * It writes nothing. If no level is stored, returns 1 for a directory with logs, and otherwise 0.
 */
uint8_t store_level_load(const struct store_directory *directory);
/** Durability: on stable media when this returns QR_OK. Errors: QR_NO_SPACE, QR_IO. */
QR_MUST_USE enum qr_error store_level_save(struct store_directory *directory, uint8_t level,
					   struct store_problem *ret_problem);

#endif

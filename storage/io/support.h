/*
 * What a node remembers of the log formats that the other nodes support, so that it need not wait
 * for a node that is down after a restart. DIR/formats and DIR/formats-2 hold the same (copies.c).
 *
 * Threads: the main thread.
 */
#ifndef QR_STORE_IO_SUPPORT_H
#define QR_STORE_IO_SUPPORT_H

#include "storage/format/version.h"
#include "storage/io/io.h"

/** Missing or damaged files give empty sets: the node then learns them again from its peers. */
struct store_support store_support_load(struct store_directory *directory);
/** Durability: on stable media when this returns QR_OK. Errors: QR_NO_SPACE, QR_IO. */
QR_MUST_USE enum qr_error store_support_save(struct store_directory *directory,
					     const struct store_support *support,
					     struct store_problem *ret_problem);

#endif

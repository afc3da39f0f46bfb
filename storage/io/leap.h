/*
 * The latest forward step of the cluster's clocks that a node has seen. DIR/leap and DIR/leap-2
 * hold the same (copies.c), and exist only after such a step.
 *
 * Threads: the main thread.
 */
#ifndef QR_STORE_IO_LEAP_H
#define QR_STORE_IO_LEAP_H

#include "consensus/base/age.h"
#include "storage/io/io.h"

/** Returns all zeros if neither file can be read. */
struct qr_leap store_leap_load(const struct store_directory *directory);
/** Durability: on stable media when this returns QR_OK. Errors: QR_NO_SPACE, QR_IO. */
QR_MUST_USE enum qr_error store_leap_save(struct store_directory *directory, struct qr_leap leap,
					  struct store_problem *ret_problem);

#endif

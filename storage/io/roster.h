/*
 * What a node remembers of the logs that were made while it ran: which there are, and which numbers
 * are used up, the newest of them. A number comes once; a node that was away must not take an old
 * replica for a new one.
 *
 * DIR/roster and DIR/roster-2 hold the same (copies.c), and both are written again at each start.
 *
 * Threads: the main thread.
 */
#ifndef QR_STORE_IO_ROSTER_H
#define QR_STORE_IO_ROSTER_H

#include "storage/format/roster.h"
#include "storage/io/io.h"

/**
 * @param roster  with its room; empty when the directory has none.
 * Errors: QR_CORRUPT  neither file can be read; QR_VERSION; QR_IO; ret_problem then names the cause
 *         and the next step.
 */
QR_MUST_USE enum qr_error store_roster_load(struct store_directory *directory,
					    struct store_roster *roster,
					    struct store_problem *ret_problem);
/** The same without writing, also beside a running node. */
QR_MUST_USE enum qr_error store_roster_read(int folder, struct store_roster *roster,
					    struct store_problem *ret_problem);
/**
 * Durability: on stable media when this returns QR_OK. Errors: QR_NO_SPACE, QR_NO_MEMORY: the next
 * start finds the list that was; QR_IO: it may find either.
 */
QR_MUST_USE enum qr_error store_roster_save(struct store_directory *directory,
					    struct store_roster *roster,
					    struct store_problem *ret_problem);

/** Remove folders of groups from `first` on that are not to be kept. */
void store_directory_sweep(struct store_directory *directory, qr_group first,
			   bool (*is_kept)(const void *context, qr_group group),
			   const void *context);

#endif

/*
 * The history that a data directory belongs to. DIR/history and DIR/history-2 hold the same
 * (copies.c).
 *
 * Threads: the main thread.
 */
#ifndef QR_STORE_IO_HISTORY_H
#define QR_STORE_IO_HISTORY_H

#include "storage/format/history.h"
#include "storage/io/io.h"

#define STORE_HISTORY_REPLACED_FILE "replaced"

/**
 * Call this before the first group is created. A directory without the files gets an open history
 * if it has no groups. Otherwise an older release has written it.
 * Errors: QR_CORRUPT, QR_VERSION, QR_NO_SPACE, QR_IO.
 */
QR_MUST_USE enum qr_error store_history_load(struct store_directory *directory,
					     struct qr_history *ret_history,
					     struct store_problem *ret_problem);
/** The same without writing, also beside a running node. */
QR_MUST_USE enum qr_error store_history_read(int folder, struct qr_history *ret_history,
					     struct store_problem *ret_problem);
/** Durability: on stable media when this returns QR_OK. Errors: QR_NO_SPACE, QR_IO. */
QR_MUST_USE enum qr_error store_history_save(struct store_directory *directory,
					     const struct qr_history *history,
					     struct store_problem *ret_problem);
/** Note durably that a later history has replaced the directory's. Errors: QR_IO. */
QR_MUST_USE enum qr_error store_history_mark_replaced(struct store_directory *directory,
						      struct store_problem *ret_problem);
bool store_history_is_replaced(int folder);
/** Replace the copy for the node's gateway, if that is possible. */
void store_history_share(const char *run_dir, qr_node node, const struct qr_history *history);

#endif

/*
 * The file `archive-access` of a data directory says how to read the node's archive, so that a
 * backup needs no options, also while the node is stopped. The archive key in it is encrypted with
 * the cluster's key (docs/formats/backup.md#the-way-to-the-archive).
 */
#ifndef CTL_RECOVERY_BACKUP_ACCESS_H
#define CTL_RECOVERY_BACKUP_ACCESS_H

#include "control/recovery/tool.h"

#include <jansson.h>

/** Bring the file in line with a daemon's order. After a failure, the next order tries again. */
void tool_access_save(const json_t *order);
/**
 * Set the options for the directory's archive. Their texts last until the program ends.
 * Errors: QR_NOT_FOUND  there is no such file; those of dp_keys_load; QR_CHECKSUM; QR_DENIED.
 */
QR_MUST_USE enum qr_error tool_access_load(const char *directory, struct tool_options *options,
					   struct store_problem *ret_problem);
/** False if no daemon has archived this data directory, and no restore has made it. */
bool tool_access_may_be_archived(const char *directory);

#endif

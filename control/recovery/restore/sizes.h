/*
 * Backups and archives from before level 6 lack the settings of the configuration's sections. So a
 * restore measures each of their logs as retention_bytes will, and compares that with the file.
 */
#ifndef CTL_RECOVERY_RESTORE_SIZES_H
#define CTL_RECOVERY_RESTORE_SIZES_H

#include "control/recovery/bucket/buffer.h"
#include "storage/format/backup.h"

#include <jansson.h>

struct restore;

/** Zeroed memory is ready for a group item. */
struct tool_sizes {
	qr_index before; /* the log's entries follow this one */
	uint64_t total_bytes;
	struct archive_buffer samples; /* of readable entries, ascending */
	json_t *altered; /* its keys are the logs whose retention_bytes `log alter` has set */
};

/**
 * Take a log's next item. A group item begins anew.
 * @param first  the log's first readable record after this item.
 */
void tool_sizes_take(struct tool_sizes *sizes, const struct store_backup_item *item,
		     const uint8_t *bytes, qr_offset first);
/** Take the control log's next entry. A limit that it sets overrides the file's. */
void tool_sizes_take_control(struct tool_sizes *sizes, const struct store_entry *entry,
			     const uint8_t *bytes);
/** The bytes that would stay if the first readable entry expired; never more, perhaps fewer. */
uint64_t tool_sizes_bytes(const struct tool_sizes *sizes);
/**
 * Print each configured partition that its section's limit would cut at once, unless the source
 * knows the limit that it had. Errors: QR_CONFLICT  there is one, and --incomplete is not given.
 */
QR_MUST_USE enum qr_error tool_sizes_check_file(struct restore *restore);

#endif

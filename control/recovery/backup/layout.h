/* What a data directory knows besides its logs: names, settings, history and security mode. */
#ifndef CTL_RECOVERY_BACKUP_LAYOUT_H
#define CTL_RECOVERY_BACKUP_LAYOUT_H

#include "control/recovery/backup/output.h"
#include "control/recovery/bucket/buffer.h"
#include "control/recovery/replica/replica.h"

/** Returns false, after printing the reason, if the directories belong to different histories. */
bool tool_layout_check_histories(const struct tool_directory *directories, uint32_t count);

/** The mode in a data directory's policy: an enum seal_mode, or STORE_BACKUP_MODE_UNKNOWN. */
uint32_t tool_layout_read_mode(int folder);

typedef bool tool_layout_filter(const void *context, qr_group group);

/**
 * Add the directory's layout item to `out`, or nothing if its history is unreadable.
 * @param is_wanted  chooses the roster's rows; NULL: all.
 */
void tool_layout_encode(const struct tool_directory *directory, tool_layout_filter *is_wanted,
			const void *context, bool has_all_groups, struct archive_buffer *out);
/** Write that item into a backup. */
void tool_layout_write(struct tool_output *output, const struct tool_directory *directory,
		       tool_layout_filter *is_wanted, const void *context, bool has_all_groups);

#endif

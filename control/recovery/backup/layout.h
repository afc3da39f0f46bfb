/* What a data directory knows besides its logs: names, settings, history and security mode. */
#ifndef CTL_RECOVERY_BACKUP_LAYOUT_H
#define CTL_RECOVERY_BACKUP_LAYOUT_H

#include "control/recovery/backup/output.h"
#include "control/recovery/replica/replica.h"

/** Returns false, after printing the reason, if the directories belong to different histories. */
bool tool_layout_check_histories(const struct tool_directory *directories, uint32_t count);
/** Write the directory's layout item, with the roster's rows of the groups that `is_wanted`. */
void tool_layout_write(struct tool_output *output, const struct tool_directory *directory,
		       bool (*is_wanted)(const void *context, qr_group group), const void *context);

#endif

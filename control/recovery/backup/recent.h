/* Lets the backup of a running node include the commits that its files do not prove yet. */
#ifndef CTL_RECOVERY_BACKUP_RECENT_H
#define CTL_RECOVERY_BACKUP_RECENT_H

#include "control/recovery/backup/reported.h"
#include "control/recovery/replica/replica.h"
#include "control/recovery/tool.h"

/**
 * Wait until the slots of each listed group cover the entries that the group's files have now,
 * and those that the nodes have reported as committed.
 * Gives up after some seconds, because a group without a quorum commits nothing.
 */
void tool_recent_await(const struct tool_directory *directory, const struct tool_options *options,
		       const struct tool_reported *reported);

#endif

/* The partitions that a node's roster and the configuration know, for messages. */
#ifndef CTL_RECOVERY_BACKUP_NAMES_H
#define CTL_RECOVERY_BACKUP_NAMES_H

#include "control/recovery/bucket/buffer.h"
#include "storage/format/roster.h"

#define TOOL_NAME_BYTES (STORE_ROSTER_NAME_MAX + 16)

struct tool_name {
	qr_group group;
	char text[TOOL_NAME_BYTES]; /* such as "events/0" */
};

struct tool_names {
	struct archive_buffer partitions; /* of struct tool_name */
	struct archive_buffer deleted;	  /* pairs of a first and a last group */
};

/**
 * `quorate` passes the configured logs in QUORATE_NAMES, as "CLUSTER:LOG=FIRST+PARTITIONS,...".
 * @param folder  a data directory, or -1.
 */
void tool_names_init(struct tool_names *ret_names, int folder, uint64_t cluster);
void tool_names_fini(struct tool_names *names);
/** True if the roster says that the group's log was deleted. */
bool tool_names_is_deleted(const struct tool_names *names, qr_group group);
/** "events/0, " for a message; empty where the name is not known. */
void tool_names_find(const struct tool_names *names, qr_group group,
		     char ret_text[TOOL_NAME_BYTES]);

#endif

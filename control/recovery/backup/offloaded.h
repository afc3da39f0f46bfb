/* Reads a log's offloaded entries from an archive, for a backup and for the check of one. */
#ifndef CTL_RECOVERY_BACKUP_OFFLOADED_H
#define CTL_RECOVERY_BACKUP_OFFLOADED_H

#include "control/recovery/archive/catalog.h"
#include "storage/format/backup.h"

/** The caller zeroes this, and sets the first fields. Its memory lasts until the program ends. */
struct tool_offloaded {
	struct tool_options options;
	const char *directory; /* whose archive to read, unless the options name one */

	struct tool_catalog catalog;
	const struct tool_history *history; /* that tool_offloaded_find has chosen */
	struct archive_buffer snapshot;	    /* its file; empty: the log begins with entry 1 */
	struct store_snapshot header;	    /* of that file, or all zeros */
};

/** The entries of a group after `from`, up to the one that `to` ends with. */
struct tool_stretch {
	const struct store_backup_group *group;
	struct store_prefix from;
	struct store_prefix to;
	/** Gets each verified entry with its padding; false stops the reading. May be NULL. */
	bool (*take)(void *context, const struct store_entry *entry, const uint8_t *bytes);
	void *context;
};

/** Load the catalog, once. Errors: those of the bucket and of tool_access_load. */
QR_MUST_USE enum qr_error tool_offloaded_open(struct tool_offloaded *offloaded,
					      struct store_problem *problem);
/**
 * Find the timeline that has the entries before the group's first one, and load its latest snapshot
 * before the record `kept`.
 * Errors: QR_GAP  no timeline has them; those of the bucket and of tool_access_load.
 */
QR_MUST_USE enum qr_error tool_offloaded_find(struct tool_offloaded *offloaded,
					      const struct store_backup_group *group,
					      qr_offset kept, struct store_problem *ret_problem);
/** Read from that timeline. Errors: QR_GAP  an entry is missing or damaged; those of the bucket. */
QR_MUST_USE enum qr_error tool_offloaded_read(const struct tool_offloaded *offloaded,
					      struct tool_stretch stretch,
					      struct store_problem *ret_problem);

#endif

/*
 * Finds a log's first record from the items of its backup. That record lies before the backup's
 * start if the log has offloaded records. Pure.
 */
#ifndef CTL_RECOVERY_BACKUP_KEPT_H
#define CTL_RECOVERY_BACKUP_KEPT_H

#include "storage/format/backup.h"

struct tool_kept {
	struct store_start start; /* of the copy */
	bool may_offload;
	bool has_trim;	  /* an entry has named that start, or a later one */
	qr_offset first;  /* the first record by that entry, or else by the newest snapshot */
	qr_offset latest; /* the first record after all entries so far */
};

struct tool_kept tool_kept_begin(const struct store_backup_group *group);
/** Snapshots come before all entries, the oldest first. */
void tool_kept_add_snapshot(struct tool_kept *kept, const struct store_snapshot *snapshot);
/** @param bytes  begins with the entry's header. */
void tool_kept_add_entry(struct tool_kept *kept, const struct store_entry *entry,
			 const uint8_t *bytes);

/** The first record that readers may want, but at most the copy's first one. */
static inline qr_offset tool_kept_offset(const struct tool_kept *kept)
{
	return qr_earlier(qr_later(kept->first, kept->latest), kept->start.offset);
}

#endif

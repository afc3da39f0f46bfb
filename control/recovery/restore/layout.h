/* The names, settings and security mode of a restore's backups or archive, merged. */
#ifndef CTL_RECOVERY_RESTORE_LAYOUT_H
#define CTL_RECOVERY_RESTORE_LAYOUT_H

#include "control/recovery/bucket/buffer.h"
#include "control/recovery/tool.h"
#include "storage/format/backup.h"
#include "storage/format/roster.h"

struct restore;

/** Zeroed memory stands for a source without layouts. */
struct tool_layout {
	bool has_all_groups; /* one of the backups was not limited to a group */
	bool has_roster;
	struct store_roster roster;
	struct archive_buffer sections; /* the file's text, and a zero byte; empty: unknown */
	uint64_t sections_rank;
	bool has_mode;
	uint32_t mode;		       /* the strictest */
	struct archive_buffer changes; /* of struct tool_placed */
	qr_node node;		       /* of the backup that is being read */
};

/* ---- layout.c ---- */

/** Merge a layout item. Errors: QR_MALFORMED, QR_TOO_LARGE. */
QR_MUST_USE enum qr_error tool_layout_take(struct restore *restore,
					   const struct store_backup_layout *item,
					   const uint8_t *bytes);
/** Needs the choice. Errors: QR_FOREIGN  the backups belong to different histories. */
QR_MUST_USE enum qr_error tool_layout_check_sources(struct restore *restore);
/** Write the roster and the security mode. Errors: QR_NO_SPACE, QR_IO. */
QR_MUST_USE enum qr_error tool_layout_save(struct restore *restore,
					   struct store_directory *directory, bool is_governed);
/** Remove what tool_layout_save has written. */
void tool_layout_remove(int folder);

/* ---- sections.c ---- */

/** True if the restored node will start with the configuration that this program was given. */
bool tool_sections_has_node_file(const struct restore *restore);
/**
 * Judge that configuration as the node will. This changes nothing but `restore->problem`.
 * Errors: QR_CONFIG  a log would not open, be absent, get other records, or keep less.
 */
QR_MUST_USE enum qr_error tool_sections_check_file(struct restore *restore);
/** Write the file `sections`. Errors: QR_IO. */
QR_MUST_USE enum qr_error tool_sections_write(struct restore *restore, int folder);

/* ---- mode.c ---- */

/** Raise the layout's mode to the one that this machine has had, and say who will be served. */
void tool_mode_decide(struct restore *restore);

/* ---- hosts.c ---- */

/** Give each row of the roster the hosts of its restored log. Call this after the cut. */
void tool_hosts_place(struct restore *restore);
/** True if tool_hosts_begin_missing will write the group. */
bool tool_hosts_is_missing(const struct restore *restore, qr_group group);
/**
 * Write a log without records for each partition that no backup has. Errors: QR_NO_SPACE, QR_IO.
 */
QR_MUST_USE enum qr_error tool_hosts_begin_missing(struct restore *restore);

#endif

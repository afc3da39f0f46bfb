/* One group of a backup on its way into a data directory. */
#ifndef CTL_RECOVERY_RESTORE_RESTORE_H
#define CTL_RECOVERY_RESTORE_RESTORE_H

#include "storage/format/backup.h"
#include "storage/io/io.h"

/** A segment file that is being written from its beginning to its end. */
struct tool_segment {
	int fd;	       /* -1: none is open */
	bool is_begun; /* the file exists, and is not yet written to its end */
	uint64_t number;
	uint32_t at_blocks;	 /* how far it is written, */
	uint32_t started_blocks; /* and how far its way to the disk has begun */
};

struct tool_decree;

struct tool_restored {
	struct store_directory *directory;
	qr_node node;
	uint64_t cluster; /* that it is to belong to: what carries another one is written anew */
	const struct tool_decree *decree; /* what follows the end of the backup; NULL: nothing */
	qr_group renumbered;		  /* the group's new number; 0: it keeps its own */
	/* A trim that offloads up to this entry, or further, loses its effect. */
	qr_index first_voided;
	bool is_resumable; /* a pause makes the names of its files durable too */
	/* The caller sets these before tool_restored_end: */
	qr_offset kept;	      /* the log's first record; those before `group.start` are offloaded */
	struct qr_span added; /* of struct tool_added: entries that follow the log's end */

	int folder; /* -1: the group is paused */
	struct store_backup_group group;
	uint32_t segment_blocks;
	struct tool_segment segment;
	int unsynced; /* the segment before it, whose bytes are on their way; -1 */
	int frames;   /* the segment's file of frames; -1: it is not open */
	qr_block packed_end;
	uint64_t chain;
	enum store_format format; /* the highest of its entries and snapshots */
	struct store_snapshot snapshots[STORE_SNAPSHOTS];
	uint32_t snapshot_count;
	struct store_problem problem;
};

/** @param cluster  of the backup, or another one. */
void tool_restored_init(struct tool_restored *ret_restored, struct store_directory *directory,
			qr_node node, uint64_t cluster);
/**
 * Begin the group, begin it again, or continue it.
 * Errors: QR_NO_SPACE, QR_IO and so on; restored->problem.
 */
QR_MUST_USE enum qr_error tool_restored_group(struct tool_restored *restored,
					      const struct store_backup_group *group);
QR_MUST_USE enum qr_error tool_restored_snapshot(struct tool_restored *restored,
						 const struct store_snapshot *snapshot,
						 const uint8_t *bytes);
/** @param bytes  changed when the cluster is. */
QR_MUST_USE enum qr_error tool_restored_entry(struct tool_restored *restored,
					      const struct store_entry *entry, uint8_t *bytes);
/** Close the group's files while other groups are written. */
QR_MUST_USE enum qr_error tool_restored_pause(struct tool_restored *restored);
/** Take back what follows the entry `last` of a paused group. @param end  moves there. */
QR_MUST_USE enum qr_error tool_restored_cut(struct tool_restored *restored, qr_index last,
					    struct store_backup_end *end);
/** Durability: all of the group is on stable media when this returns QR_OK. */
QR_MUST_USE enum qr_error tool_restored_end(struct tool_restored *restored,
					    const struct store_backup_end *end);
/** Close the open files. What was written stays, for store_directory_discard. */
void tool_restored_close(struct tool_restored *restored);

#endif

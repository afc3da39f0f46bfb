/* Whole transactions in a restore: feeds a backup's items to the cut, and words its result. */
#ifndef CTL_RECOVERY_RESTORE_WHOLE_H
#define CTL_RECOVERY_RESTORE_WHOLE_H

#include "control/recovery/cut/cut.h"
#include "control/recovery/tool.h"
#include "storage/format/backup.h"

struct tool_whole {
	const struct tool_options *options;
	struct dp_cut cut;
	struct dp_cut_log logs[TOOL_GROUPS_MAX];
	struct dp_cut_log *log; /* the one that is being fed */
	qr_index before;	/* the entry before its first one */

	/* The caller sets these before tool_whole_solve. */
	uint64_t begun_ns;  /* when the newest backup began */
	bool has_survivors; /* the backups are what is left after a lost majority */

	const char *folder; /* for the temporary file of the cut's rows */
	int fd;
	int failed; /* errno, if that file could not grow */
	void *rows;
	size_t rows_bytes;
	struct qr_arena arena; /* of `state` */
	struct dp_partition_state *state;
};

/** @param whole  all zeros. */
void tool_whole_init(struct tool_whole *whole, const struct tool_options *options,
		     const char *folder);
/** Release the rows. The results stay. */
void tool_whole_fini(struct tool_whole *whole);
/** Feed an item of a group that is restored. */
QR_MUST_USE enum qr_error tool_whole_take(struct tool_whole *whole,
					  const struct store_backup_item *item,
					  const uint8_t *bytes, struct store_problem *ret_problem);
/** Set `state` to that of the snapshot, or to an empty one if that is NULL. */
QR_MUST_USE enum qr_error tool_whole_load_state(struct tool_whole *whole,
						const struct store_snapshot *snapshot,
						const uint8_t *bytes);
/** Set each log's `last`. */
void tool_whole_solve(struct tool_whole *whole);
/** Print what the cut leaves out of a log. @param kept  its new end; NULL: that is not known. */
void tool_whole_print_cut(const struct dp_cut_log *log, const struct store_backup_end *end,
			  const struct store_backup_end *kept);
/** Print what stays torn. Errors: QR_CONFLICT  the operator has to decide. */
QR_MUST_USE enum qr_error tool_whole_judge(const struct tool_whole *whole,
					   struct store_problem *ret_problem);

#endif

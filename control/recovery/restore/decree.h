/*
 * A new majority by decree: what a restored group gets behind the end of its backup when the one
 * that it had is lost for good (docs/operations/lost-majority.md).
 */
#ifndef CTL_RECOVERY_RESTORE_DECREE_H
#define CTL_RECOVERY_RESTORE_DECREE_H

#include "control/recovery/restore/choice.h"
#include "control/recovery/restore/restore.h"

struct tool_decree {
	qr_nodes nodes;			  /* that run from now on; none: nothing is decreed */
	const struct tool_choice *choice; /* the groups that there are */
};

/**
 * Write the entries that say who votes from now on: of those nodes the ones that belonged to the
 * group, if there are any.
 * @param last  the end of the log; it moves.
 * Errors: those of tool_restored_entry.
 */
QR_MUST_USE enum qr_error tool_decree_write(const struct tool_decree *decree,
					    struct tool_restored *restored, uint64_t time_ns,
					    struct store_prefix *last);
/** Write the entries `restored->added` likewise. */
QR_MUST_USE enum qr_error tool_decree_write_added(struct tool_restored *restored, uint64_t time_ns,
						  struct store_prefix *last);
/** For a person: who votes, and what is lost. */
void tool_decree_print(const struct tool_decree *decree, qr_group group, const char *name,
		       bool is_cut);

#endif

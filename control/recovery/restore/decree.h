/*
 * A new majority by decree: what a restored group gets behind the end of its backup when the one
 * that it had is lost for good (docs/operations/lost-majority.md).
 */
#ifndef CTL_RECOVERY_RESTORE_DECREE_H
#define CTL_RECOVERY_RESTORE_DECREE_H

#include "consensus/seal/policy.h"
#include "control/recovery/restore/choice.h"
#include "control/recovery/restore/restore.h"

/** What a restore has decided for a group of the roster (hosts.c). */
struct tool_placed {
	qr_group group;
	qr_nodes hosts;	 /* for a record of the control log; 0: that needs none */
	qr_nodes voters; /* of a log that begins anew; 0: it was restored */
};

struct tool_decree {
	qr_nodes nodes;			  /* that run from now on; none: nothing is decreed */
	const struct tool_choice *choice; /* the groups that there are */
	struct qr_span placed;		  /* of struct tool_placed */
	/* Only for `quorate recover --control-log`, whose voters are all of `nodes`: */
	const struct tool_options *control;
	enum seal_mode mode; /* the node's */
	qr_term term;	     /* of the node's old replica; 0: unknown */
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
/** Those of the decree's nodes that belonged to the group, or else all of them. */
qr_nodes tool_decree_voters(const struct tool_decree *decree, const struct tool_chosen *chosen);
/** Write only the entry that names these voters. */
QR_MUST_USE enum qr_error tool_decree_write_voters(struct tool_restored *restored, qr_nodes voters,
						   uint64_t time_ns, struct store_prefix *last);

/** Write the entries `restored->added` likewise. */
QR_MUST_USE enum qr_error tool_decree_write_added(struct tool_restored *restored, uint64_t time_ns,
						  struct store_prefix *last);
/** For a person: who votes, and what is lost. The backups have all entries of `vouchers`. */
void tool_decree_print(const struct tool_decree *decree, qr_group group, const char *name,
		       qr_nodes vouchers, bool is_cut);
void tool_decree_print_empty(qr_group group, const char *name, qr_nodes voters);

#endif

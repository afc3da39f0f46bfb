/*
 * What is left of a group that has lost its majority: of all directories that are left, which one's
 * log goes on furthest. As an election would choose (Raft §5.4.1): the last entry of the highest
 * term, and among those the highest index. What is committed for certain is in all of the logs that
 * are compared, since they are compared from there on.
 */
#ifndef CTL_RECOVERY_BACKUP_SURVIVORS_H
#define CTL_RECOVERY_BACKUP_SURVIVORS_H

#include "control/recovery/backup/source.h"
#include "control/recovery/tool.h"

struct tool_survivors {
	const struct tool_directory *directories; /* the first three are the caller's */
	uint32_t count;
	qr_group group;

	/* Directories by what their slots say is committed, the most first; who is being filled
	 * comes last. */
	uint32_t known_count;
	struct tool_known {
		uint32_t directory;
		qr_index settled;
	} known[TOOL_DIRECTORIES_MAX];
	struct store_prefix settled; /* that of the first */
	uint32_t best;		     /* the one that goes on furthest from there, */
	struct store_prefix end;     /* up to here */
	qr_term term;		     /* the highest that any of them knew */
	qr_nodes nodes;		     /* whose replicas can be read; what these had is known */
};

/**
 * @param up_to_damage  a log that is damaged where no other has the entry ends there.
 * Errors: QR_NOT_FOUND  the group was never used; others: of a replica that cannot be read, or that
 *         is damaged; ret_problem says where, and what to do.
 */
QR_MUST_USE enum qr_error tool_survivors_find(struct tool_survivors *survivors, bool up_to_damage,
					      struct store_problem *ret_problem);
/** Begin to read what they have behind the settled prefix: first that of the best. */
QR_MUST_USE enum qr_error tool_survivors_go_on(const struct tool_survivors *survivors,
					       struct tool_source *ret_source);
/** False if the replica may have lost entries that it had acknowledged. */
static inline bool tool_survivors_has_all(const struct store_slot *slot)
{
	return !slot->state.amnesia && !slot->reset && slot->state.doubt.term == 0;
}

/** Of a log that ends in front of damage, because somebody wanted it so. */
void tool_survivors_tell_loss(const struct store_problem *problem);

#endif

/* One group on its way into a backup. */
#ifndef CTL_RECOVERY_BACKUP_BACKUP_H
#define CTL_RECOVERY_BACKUP_BACKUP_H

#include "control/recovery/backup/names.h"
#include "control/recovery/backup/offloaded.h"
#include "control/recovery/backup/output.h"
#include "control/recovery/backup/reported.h"
#include "control/recovery/backup/survivors.h"
#include "storage/format/backup.h"
#include "storage/io/roster.h"

#include <stdio.h>

/** Why a group's copy may lack acknowledged entries. */
enum tool_shortfall {
	TOOL_SHORT_NONE,
	/* Nothing proves the copy's end. The backups of a quorum of stopped nodes can. */
	TOOL_SHORT_UNASKED,    /* there is no configuration to find a leader with */
	TOOL_SHORT_LEADERLESS, /* no leader has told where the log ends */
	TOOL_SHORT_TAIL,       /* it has entries that may not be committed */
	/* The copy ends early. */
	TOOL_SHORT_LEFT_OUT,  /* entries that may be committed were left out */
	TOOL_SHORT_NO_MEMBER, /* the node has left the group, or has never joined it */
	TOOL_SHORT_LOST,      /* the node has lost entries, and is not yet refilled */
	TOOL_SHORT_BEHIND,    /* another replica has reported more */
};

struct tool_backup {
	struct tool_output *output;
	const struct tool_directory
		*directories; /* the first one's logs; others where it is damaged */
	uint32_t count;
	qr_group group;
	bool majority_lost; /* nobody is left to say what else was committed: all of it is taken */
	bool up_to_damage;  /* then, too: a log that nobody can mend ends in front of the damage */
	struct tool_survivors survivors; /* likewise */
	uint32_t round;
	bool continues; /* `begin` and `end` come from an earlier round: add only newer entries */
	struct store_backup_group begin;  /* of the group as a whole */
	struct store_backup_end end;	  /* of this round */
	struct tool_offloaded *offloaded; /* NULL: leave those records out */
	bool has_offloaded;		  /* the copy begins with entries from the archive */
	bool needs_archive;		  /* the failure is the archive's */
	bool has_left;			  /* the latest configuration lacks the directory's node */
	bool has_close;			  /* a close entry was written */
	bool has_transactions;		  /* an entry that was written has a transaction's chunk */
	struct qr_configuration members;  /* the latest one that was read */
	uint64_t
		begun_ns; /* wall clock at the start of a running node's backup; 0: it is stopped */
	const struct ctl_reported_end
		*reported; /* NULL: the nodes have said nothing of the group */
	bool was_asked;	   /* the cluster's nodes were asked, even if none has answered */
	bool is_unlisted;  /* the cluster has answered, and has no such partition */
	enum tool_shortfall shortfall;
	struct store_prefix settled; /* the last entry that is certainly committed */
	qr_nodes nodes;		     /* as in the end item */
	struct store_problem problem;
};

/**
 * Write the group: its beginning, snapshots, entries, its end.
 * Errors: QR_NOT_FOUND  never used, or nothing is new: nothing was written;
 *         QR_AGAIN      its beginning was given up meanwhile; once more supersedes what was
 *                       written;
 *         others        backup->problem says what; a failed write is the output's to tell.
 */
QR_MUST_USE enum qr_error tool_backup_group(struct tool_backup *backup);

/** Write the item that says that the group's log was deleted after an earlier round. */
void tool_backup_deletion(struct tool_backup *backup);

/* With `settled` 0, this `settled_chain` marks a copy that ends early even if it has no entry. */
#define TOOL_SHORT_CHAIN 1

/** True if the copy is known to end early: its log has probably gone on. */
static inline bool tool_backup_is_short(const struct store_backup_end *end)
{
	return end->settled == 0 && end->nodes == 0 &&
	       (end->last.index != 0 || end->settled_chain == TOOL_SHORT_CHAIN);
}

/** False for the entries whose loss or survival changes no record, offset or member. */
static inline bool tool_backup_is_change(const struct store_entry *entry)
{
	return entry->kind != QR_ENTRY_NOOP && entry->kind != QR_ENTRY_SESSION;
}

/** One line of what a backup has of a group; `name` of tool_names_find. */
void tool_backup_print(FILE *stream, const char *name, const struct store_backup_group *begin,
		       const struct store_backup_end *end);
/** The wall clock. */
uint64_t tool_wall_ns(void);

#endif

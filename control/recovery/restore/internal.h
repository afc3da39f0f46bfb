/* The state of one restore, which the files of this folder share. */
#ifndef CTL_RECOVERY_RESTORE_INTERNAL_H
#define CTL_RECOVERY_RESTORE_INTERNAL_H

#include "control/recovery/backup/kept.h"
#include "control/recovery/backup/names.h"
#include "control/recovery/backup/offloaded.h"
#include "control/recovery/restore/decree.h"
#include "control/recovery/restore/layout.h"
#include "control/recovery/restore/settle.h"
#include "control/recovery/restore/sizes.h"
#include "control/recovery/restore/unfinished.h"

/** Why a restored log may lack acknowledged entries. */
enum doubt {
	DOUBT_NONE,
	DOUBT_SHORT, /* the backup that reaches furthest says that it ends early */
	DOUBT_END,   /* neither a leader nor a quorum's backups have confirmed its end */
	DOUBT_TAIL,  /* too few nodes' backups are here to decide on its last entries */
};

/** One group, as far as the input has brought it. */
struct copy {
	qr_group group;
	uint32_t backup;		  /* the one that it comes from */
	const struct tool_chosen *chosen; /* what all backups know of it; NULL: there is one */
	struct store_backup_group begin;
	struct store_backup_end end; /* with the blocks of all rounds */
	struct tool_restored restored;
	struct tool_kept kept;
	uint64_t size_bytes; /* of a configured log, as retention_bytes counts */
	struct tool_settlement settlement;
	qr_nodes members;      /* from an archive: all that its restored part names */
	qr_nodes latest;       /* its members at the end of the source */
	qr_index latest_index; /* of the entry that names `latest` */
	qr_nodes earlier;      /* all its members before that entry */
	bool is_discarded;     /* this node needs no files of it */
	bool is_deleted;       /* during a backup */

	/* From backups (ends.c): */
	struct qr_configuration configuration; /* at the end of the source */
	qr_index last_change; /* the last entry for which tool_backup_is_change holds */
	qr_index last_kept;   /* the last entry without a tail that is dropped */
	enum doubt doubt;
	qr_nodes vouchers; /* nodes of which the backups have all entries, as of the log's end */
	bool has_quorum;   /* those are an election quorum */
};

struct restore {
	const struct tool_options *options;
	uint32_t backup_count;			 /* the first operands */
	uint32_t backup;			 /* the one that is being read */
	uint64_t begun_ns[TOOL_DIRECTORIES_MAX]; /* from each backup's header */
	uint64_t point_ns[TOOL_DIRECTORIES_MAX]; /* from its trailer */
	struct tool_input input;
	struct tool_plan plan;
	struct tool_unfinished unfinished;
	bool can_continue;		 /* after its failure, so the directory stays */
	struct tool_offloaded offloaded; /* for the check of backups; without an archive: none */
	bool is_copy;			 /* the restored logs cannot read the source's archive */
	struct tool_names names;
	struct tool_layout layout;
	struct tool_sizes sizes;	   /* of the group under way */
	uint32_t missing_logs;		   /* of which the source has nothing */
	uint32_t outdated_groups;	   /* of which the survivors' archive has more */
	uint32_t short_groups;		   /* that have a doubt */
	uint32_t stale_groups;		   /* whose settings are older than their records */
	uint32_t lacking_groups;	   /* whose offloaded records the backups lack */
	struct store_directory *directory; /* NULL: nothing is written */
	uint64_t cluster;		   /* that the directory will belong to */
	struct tool_choice choice;
	struct tool_decree decree;
	struct tool_whole whole;
	struct copy copies[TOOL_GROUPS_MAX]; /* ascending */
	uint32_t count;
	struct copy *copy;	 /* the one under way; NULL: the group is not wanted */
	unsigned long long mark; /* a longer fingerprint, for the file `restored` */
	uint32_t fingerprint;	 /* of where the logs end: the same on all nodes that are alike */
	char *revocations;	 /* the text of that file, or NULL; lasts until the program ends */
	struct store_problem problem;
};

/* ---- logs.c ---- */

/** Insert a group's copy, and fill in all that does not depend on its items. */
void tool_restore_add_copy(struct restore *restore, uint32_t at, const struct copy *like);
/** Returns NULL if the source has supplied nothing of the group. */
const struct copy *tool_restore_find_copy(const struct restore *restore, qr_group group);
/** Take the source's next item. */
QR_MUST_USE enum qr_error tool_restore_take(struct restore *restore, struct store_backup_item *item,
					    uint8_t *bytes);
/** Read the source, cut the logs, and finish their files. @param folder  for a temporary file. */
QR_MUST_USE enum qr_error tool_restore_logs(struct restore *restore, const char *folder);

/* ---- directory.c ---- */

/** Restore into `path`. After a failure it is empty again, unless `can_continue` is set. */
QR_MUST_USE enum qr_error tool_restore_directory(struct restore *restore, const char *path);
/** Write the file `restored`. A new mark makes the daemon begin a new timeline. Errors: QR_IO. */
QR_MUST_USE enum qr_error tool_restore_write_mark(struct restore *restore, int folder);
/** Write a file durably. Errors: QR_IO. */
QR_MUST_USE enum qr_error tool_restore_write_text(struct restore *restore, int folder,
						  const char *name, const void *text,
						  size_t size_bytes);

/* ---- archived.c ---- */

/** Remove what an interrupted restore has left, except for the copies that were loaded. */
QR_MUST_USE enum qr_error tool_restore_clear(struct restore *restore);
/** Write all planned logs, and feed them to the cut. @param folder  for a temporary file. */
QR_MUST_USE enum qr_error tool_archived_read(struct restore *restore, const char *folder);
/** Find the entries that end the transactions of a single log or group. */
QR_MUST_USE enum qr_error tool_archived_settle(struct restore *restore);
/** Print the copy's extent, and take back what the cut leaves out. */
QR_MUST_USE enum qr_error tool_archived_cut(struct restore *restore, struct copy *copy,
					    const struct dp_cut_log *log);

/* ---- revocations.c ---- */

/** After the replay: print the access that the archive revokes later, and set `revocations`. */
QR_MUST_USE enum qr_error tool_revocations_collect(struct restore *restore);

/* ---- ends.c ---- */

void tool_ends_take(struct copy *copy, const struct store_backup_item *item, const uint8_t *bytes);
/** After all backups were read, and before the cut: choose each log's end, and note its doubt. */
void tool_ends_decide(struct restore *restore);
/** Name a tail that is dropped, and take it back. Errors: those of tool_restored_cut. */
QR_MUST_USE enum qr_error tool_ends_apply(const struct restore *restore, struct copy *copy,
					  const char *name);

/* ---- losses.c ---- */

/** Decide where a backup's log begins for its readers, and say what the backup lacks of it. */
QR_MUST_USE enum qr_error tool_losses_note_offloaded(struct restore *restore, struct copy *copy);
/** Compare the backups with their control log, and for `quorate recover` with all known logs. */
void tool_losses_survey(struct restore *restore);
/** True if the source lacks records of its own time. */
bool tool_losses_is_incomplete(const struct restore *restore);
/** Errors: QR_CONFLICT  records would be missing, and the operator has not accepted that. */
QR_MUST_USE enum qr_error tool_losses_judge(struct restore *restore);
/** The summary of a dry run. */
void tool_losses_print(const struct restore *restore);

#endif

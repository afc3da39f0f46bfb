/*
 * Several backups of one cluster: which of them has the most of each group. Backups of what is left
 * when a majority is lost differ at their ends, in another way for each group; the rule is that of
 * an election (survivors.h).
 */
#ifndef CTL_RECOVERY_RESTORE_CHOICE_H
#define CTL_RECOVERY_RESTORE_CHOICE_H

#include "consensus/seal/keyring.h"
#include "control/recovery/backup/input.h"
#include "control/recovery/restore/claims.h"
#include "control/recovery/tool.h"

struct tool_chosen {
	qr_group group;
	uint32_t best;	  /* of the backups */
	qr_index trimmed; /* the entry before its start */
	struct store_prefix end;
	qr_term term;	  /* the highest that any of them knew */
	qr_nodes nodes;	  /* nothing that one of these had is missing */
	qr_index settled; /* committed for certain up to here, as one of them knows */
	struct qr_configuration configuration; /* who belonged to it at its end */
	uint32_t vouching;		       /* bit b: backup b has added to `nodes` */
	bool is_short;	    /* a backup with this end says that the log has gone on */
	uint64_t proven_ns; /* when this end was last shown to be complete; 0: never */
	bool is_deleted;    /* during one of the backups */
	uint64_t session;   /* one of its producers' at its end; 0: there is room for another one */
};

/** Where a backup comes from. */
struct tool_origin {
	qr_node node;
	uint64_t begun_ns;
	uint64_t restored_ns; /* of the last `cluster.restore` in its control log; 0: none */
	bool has_limits;      /* its control log gives some log a retention or compaction */
	bool has_history;
	struct qr_history history;
};

struct tool_choice {
	struct tool_origin origins[TOOL_DIRECTORIES_MAX]; /* of each backup */
	struct archive_buffer claims; /* lasts until the next choice in the same memory */
	uint64_t cluster;
	qr_nodes nodes[TOOL_DIRECTORIES_MAX]; /* by backup: the nodes that its end items name */
	uint32_t group_count;
	struct tool_chosen groups[TOOL_GROUPS_MAX]; /* ascending */
};

/**
 * Read all of them, to their ends. `ret_choice` is zeroed, or an earlier choice.
 * Errors: those of a backup that is not whole; QR_FOREIGN  they are of different clusters; with the
 *         cause and the next step.
 */
QR_MUST_USE enum qr_error tool_choice_make(const char *const *paths, uint32_t count,
					   const struct seal_keyring *keys,
					   struct tool_choice *ret_choice,
					   struct store_problem *ret_problem);
/** The `session` of a backup's control log if that is cut after `last`. Call it at most once. */
QR_MUST_USE enum qr_error tool_choice_find_session(const char *path,
						   const struct seal_keyring *keys, qr_index last,
						   uint64_t *ret_session,
						   struct store_problem *ret_problem);
/** The members that a snapshot or an entry names, if any. */
qr_nodes tool_choice_members(const struct store_backup_item *item, const uint8_t *bytes);
/** The one that has a group; NULL: none. */
const struct tool_chosen *tool_choice_find(const struct tool_choice *choice, qr_group group);

#endif

/* One run of `quorate recover`, and what both kinds of recovery use. */
#ifndef CTL_CLI_RECOVER_RECOVERY_H
#define CTL_CLI_RECOVER_RECOVERY_H

#include "control/cli/command.h"
#include "control/cli/recover/place.h"
#include "control/shared/cluster/query.h"

#define CTL_RECOVERY_WORDS_MAX 40
#define CTL_RECOVERY_ASKS_MAX (2 * QR_NODE_MAX)

struct own_arguments {
	const char *directories[CTL_DIRECTORIES_MAX]; /* the backups */
	size_t directory_count;
	const char *archive;
	const char *key;
	const char *timeline;
	const char *cut;
	uint64_t at_ns; /* 0: the newest time */
	qr_nodes survivors;
	bool is_incomplete;
	bool is_trial;
	bool accepts_damage;
	bool is_control_log;
};

struct ctl_recovery {
	const struct ctl_arguments *arguments;
	const struct own_arguments *choices;
	const struct ctl_target *target;
	const struct dp_node_config *node;
	struct ctl_place place;
	qr_nodes lost;	   /* the nodes that this survivor abandons */
	size_t word_count; /* of the next command line of quorate-log */
	char *words[CTL_RECOVERY_WORDS_MAX + 1];
};

/** Replace all of the node's data (node.c). Returns false after printing the reason. */
bool ctl_recover_node(struct ctl_recovery *recovery);
/** Replace only its control log (control_log.c). Returns false after printing the reason. */
bool ctl_recover_control_log(struct ctl_recovery *recovery);

/** Print the records in a folder of the node that the running cluster lacks (compare.c). */
void ctl_recovery_compare(struct ctl_recovery *recovery, const char *folder);

/* ---- recovery.c ---- */

/** Begin a command line of quorate-log. The next three functions add its words. */
void ctl_recovery_begin_command(struct ctl_recovery *recovery, const char *verb);
void ctl_recovery_add(struct ctl_recovery *recovery, const char *format, ...)
	__attribute__((format(printf, 2, 3)));
/** Adds nothing if `value` is NULL. */
void ctl_recovery_add_option(struct ctl_recovery *recovery, const char *name, const char *value);
void ctl_recovery_add_flag(struct ctl_recovery *recovery, const char *name, bool is_set);
/** Returns true if quorate-log has exited with 0. */
bool ctl_recovery_run_command(struct ctl_recovery *recovery);
/** The same, but give `take` each line of the standard output, without its end. */
bool ctl_recovery_read_command(struct ctl_recovery *recovery,
			       void (*take)(void *context, char *line), void *context);

/**
 * Prepare a question for the status of each other node that is not in `skipped`: at its address in
 * the file, and at the one that it has joined with or moved to. Returns the number of questions.
 */
uint32_t ctl_recovery_list_peers(struct ctl_recovery *recovery, qr_nodes skipped,
				 struct dp_ask ret_asks[CTL_RECOVERY_ASKS_MAX]);
/** Returns false after printing why no node can be asked. */
bool ctl_recovery_ask(const struct ctl_recovery *recovery, struct dp_ask *asks, uint32_t count,
		      dp_take_fn take);
/** @param when  completes "Start it". */
void ctl_recovery_print_next_steps(const struct ctl_recovery *recovery, const char *when);

#endif

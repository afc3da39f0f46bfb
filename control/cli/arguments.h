/*
 * What the line of a command has said. struct ctl_arguments holds what many commands take, so that
 * such a word or option means the same everywhere. A command, or a family of commands, keeps the
 * rest in a struct own_arguments that it defines itself.
 */
#ifndef CTL_CLI_ARGUMENTS_H
#define CTL_CLI_ARGUMENTS_H

#include "control/cli/options.h"
#include "control/shared/base/change.h"

#include <jansson.h>

#define CTL_PARTITION_UNSET CTL_CHANGE_ALL

/** A log, and a partition of it, or CTL_PARTITION_UNSET. */
struct ctl_log_name {
	const char *log;
	uint64_t partition;
};

#define CTL_DIRECTORIES_MAX (DP_CONFIG_NODES_MAX + 1)

struct ctl_verb;
struct own_arguments;

struct ctl_arguments {
	struct ctl_options *options;
	const struct ctl_verb *does;
	const char *verb;	 /* the command's last word */
	char **words;		 /* of a line that the command reads by itself; ends with NULL */
	struct ctl_log_name log; /* NULL: all */
	qr_node node;		 /* 0: none, or all */
	const char *name;	 /* of whatever the command is about */
	const char *instance;	 /* of the service `name`; NULL: all */
	const char *file;
	const char *run_dir;
	char **command; /* to run; ends with NULL. NULL: none */
	json_t *body;	/* of a request; NULL: nothing was said */
	json_t *query;	/* its parameters, likewise */
	qr_ns retry;	/* how long an outage may last; 0: as --timeout says */
	bool dry_run;
	bool yes;
	bool no_wait;
	bool local;
	bool once;
	struct own_arguments *own; /* lies directly behind this struct */
};

/** Where an item of a command keeps its value. */
#define CTL_AT(field) offsetof(struct ctl_arguments, field)
#define CTL_AT_OWN(field) (sizeof(struct ctl_arguments) + offsetof(struct own_arguments, field))
/** In a struct ctl_verb: the command has a struct own_arguments, with these defaults. */
#define CTL_OWNS(...)                                                                              \
	.own_bytes = sizeof(struct own_arguments), .defaults = &(const struct own_arguments)       \
	{                                                                                          \
		__VA_ARGS__                                                                        \
	}

/* ---- what several commands take ---- */

extern const struct ctl_usage_item ctl_takes_log[];
extern const struct ctl_usage_item ctl_takes_whole_log[]; /* without a partition */
extern const struct ctl_usage_item ctl_takes_any_log[];	  /* it may be missing */
extern const struct ctl_usage_item ctl_takes_partition[]; /* the log's, as an option */
extern const struct ctl_usage_item ctl_takes_node[];
extern const struct ctl_usage_item ctl_takes_file[];
extern const struct ctl_usage_item ctl_takes_dry_run[];
extern const struct ctl_usage_item ctl_takes_yes[];
extern const struct ctl_usage_item ctl_takes_no_wait[];
extern const struct ctl_usage_item ctl_takes_run_dir[];

/** Reads LOG or LOG/PARTITION. The partition may have been given by an option. */
ctl_usage_reader ctl_read_log;
ctl_usage_reader ctl_read_whole_log;
/** Reads a time such as "yesterday" into nanoseconds since 1970, at least 1: 0 stands for none. */
ctl_usage_reader ctl_read_moment;
/** Reads the words after "--". */
ctl_usage_reader ctl_read_command;
/** A node, or several: "4,5", "1-3". Returns how many. */
unsigned ctl_read_nodes(const char *word, const struct argp_state *state,
			qr_node ret_nodes[QR_NODE_MAX]);

#endif

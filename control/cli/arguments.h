/*
 * What the line of a command can say. All commands share one structure, so that a word or an option
 * means the same wherever it is taken; which of them a command takes stands in its struct ctl_verb.
 */
#ifndef CTL_CLI_ARGUMENTS_H
#define CTL_CLI_ARGUMENTS_H

#include "control/cli/options.h"
#include "control/shared/base/change.h"
#include "control/shared/cluster/consumer_groups.h"
#include "control/shared/records/choices.h"

#include <jansson.h>

#define CTL_PARTITION_UNSET CTL_CHANGE_ALL

/** A log, and a partition of it, or CTL_PARTITION_UNSET. */
struct ctl_log_name {
	const char *log;
	uint64_t partition;
};

#define CTL_DIRECTORIES_MAX (DP_CONFIG_NODES_MAX + 1)

/** Of `quorate recover`. */
struct ctl_recover_choices {
	const char *archive;
	const char *key;
	const char *timeline;
	const char *cut;
	uint64_t at_ns; /* 0: the newest time */
	qr_nodes survivors;
	bool is_incomplete;
	bool is_trial;
	bool accepts_damage;
};

struct ctl_verb;

struct ctl_arguments {
	struct ctl_options *options;
	const char *verb;	 /* the command's last word */
	char **words;		 /* of a line that the command reads by itself; ends with NULL */
	struct ctl_log_name log; /* NULL: all */
	qr_node node;		 /* 0: none, or all */
	qr_node peer;
	const char *name; /* of whatever the command is about */
	const struct ctl_verb *does;
	const char *file;
	const char *secret_file;
	const char *provider;
	const char *subject;
	const char *right;
	const char *host;
	const char *control;
	const char *link;
	const char *advertise;
	const char *advertise_control;
	const char *address;
	const char *device;
	const char *bond;
	const char *rack;
	const char *code; /* of an invitation */
	const char *data;
	const char *run_dir;
	const char *secrets;  /* a directory */
	const char *instance; /* of the service `name`; NULL: all */
	const char *method;
	const char *path;
	char **command; /* to run; ends with NULL. NULL: none */
	const char *directories[CTL_DIRECTORIES_MAX];
	size_t directory_count;
	json_t *body;	     /* of a request; NULL: nothing was said */
	json_t *query;	     /* its parameters, likewise */
	uint64_t number;     /* of an operation, or of a port */
	uint64_t from;	     /* offset; UINT64_MAX: none was given */
	uint64_t count;	     /* of records; UINT64_MAX: no bound */
	uint64_t window;     /* records unanswered; 0: as many as fit */
	uint64_t rate;	     /* bytes a second; 0: no bound */
	qr_ns retry;	     /* how long an outage may last; 0: as --timeout says */
	qr_ns life;	     /* of an invitation or a lease; 0: the default */
	qr_ns max_open;	     /* how long a transaction may stay open; 0: the default */
	const char *verdict; /* to force on a transaction: "commit" or "abort"; or NULL */
	bool from_end;	     /* the newest record, and not the first one */
	bool no_iommu;
	bool encrypts;
	bool follow;
	bool offsets;
	bool null;
	bool raw;
	bool acks;
	bool running;
	bool start;
	bool dry_run;
	bool yes;
	bool force;
	bool is_unchecked;
	bool no_wait;
	bool no_secret;
	bool no_rebalance;
	bool drops;
	bool keeps;
	bool local;
	bool once;
	bool is_fresh;
	bool is_temporary;
	bool is_open;
	bool shows_head;
	bool shows_steps;
	bool tests_network;
	bool renews; /* a password, a secret or a key */
	struct ctl_append_choices appending;
	struct ctl_read_choices reading;
	struct ctl_recover_choices recovering;
	struct ctl_groups_target reset;
	struct ctl_change change; /* but for its partition */
};

/** Where an item of a command keeps its value. */
#define CTL_AT(field) offsetof(struct ctl_arguments, field)

/* ---- what several commands take ---- */

extern const struct ctl_usage_item ctl_takes_log[];
extern const struct ctl_usage_item ctl_takes_partition[]; /* the log's, as an option */
extern const struct ctl_usage_item ctl_takes_node[];
extern const struct ctl_usage_item ctl_takes_file[];
extern const struct ctl_usage_item ctl_takes_dry_run[];
extern const struct ctl_usage_item ctl_takes_yes[];
extern const struct ctl_usage_item ctl_takes_no_wait[];
extern const struct ctl_usage_item ctl_takes_run_dir[];

/** Reads LOG or LOG/PARTITION. The partition may have been given by an option. */
ctl_usage_reader ctl_read_log;
/** Reads a time such as "yesterday" into nanoseconds since 1970, at least 1: 0 stands for none. */
ctl_usage_reader ctl_read_moment;
/** Reads the words after "--". */
ctl_usage_reader ctl_read_command;
/** A node, or several: "4,5", "1-3". Returns how many. */
unsigned ctl_read_nodes(const char *word, const struct argp_state *state,
			qr_node ret_nodes[QR_NODE_MAX]);

#endif

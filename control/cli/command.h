/*
 * The commands. One row each in commands.inc; what it does is in the file of its name.
 */
#ifndef CTL_CLI_COMMAND_H
#define CTL_CLI_COMMAND_H

#include "control/cli/arguments.h"
#include "control/shared/base/complain.h"

/** What a person wants to do: the headings of the help. */
enum ctl_purpose {
	CTL_TO_LOOK,
	CTL_TO_USE,
	CTL_TO_CHANGE,
	CTL_TO_PERMIT,
	CTL_TO_KEEP,
	CTL_TO_SET_UP
};

struct ctl_action;
struct ctl_thing_kind;

/** What a command takes, and what it does. */
struct ctl_verb {
	const char *doc;		     /* NULL: another program reads the line */
	const struct ctl_usage_item *object; /* the words that fill the action's path; or NULL */
	const struct ctl_usage_item *items[CTL_USAGE_PARTS];		/* as in ctl_usage, */
	void (*check)(void *arguments, const struct argp_state *state); /* and likewise */
	enum ctl_exit (*run)(struct ctl_arguments *arguments);		/* NULL: ctl_request_run */
	size_t own_bytes;						/* see CTL_OWNS */
	const struct own_arguments *defaults;
	const struct ctl_thing_kind *kind; /* that `run` works on; or NULL */
	bool lists;			   /* what it prints is rows, and can be CSV */
	bool has_no_json;		   /* it prints only text, and warns of -o json */
	bool watches;			   /* it has --watch, besides the options of all */
	bool is_live;			   /* on a terminal it watches unasked, but for --once */
	bool destroys; /* as in struct ctl_action, for a command that has no action */

	/* The HTTP API action that the command wraps, and its hooks (request.h), or NULL. */
	const struct ctl_action *action;
	/** Add to the body what comes from a prompt or a file. */
	enum ctl_exit (*prepare)(struct ctl_arguments *arguments);
	/** A loss that the user must confirm, after the answer to a dry run has been shown. */
	const char *loss;
	/** Or call ctl_confirm_loss in the command's own way. Either gives the command --yes. */
	enum ctl_exit (*confirm)(const struct ctl_arguments *arguments);
	/** Print the answer for a person. With -o json the answer is printed as it is. */
	void (*print)(const struct ctl_arguments *arguments, json_t *answer);
	/** Instead of `print`: print the answer in every format, and choose the exit code. */
	enum ctl_exit (*show)(const struct ctl_arguments *arguments, json_t *answer);
	bool follows;	     /* the action begins an operation, which the command waits for */
	bool asks_for_name;  /* the user confirms the daemon's loss by typing the log's name */
	bool has_no_dry_run; /* although its action has one */
};

struct ctl_command {
	const char *noun;
	const char *verb; /* NULL: it is one word */
	const char *summary;
	enum ctl_purpose purpose;
	const struct ctl_verb *does;
};

extern const struct ctl_command ctl_commands[];
extern const size_t ctl_command_count;

/** All commands on one screen, by purpose; a noun with its verbs is one line. To free. */
char *ctl_command_help(void);
/** The verbs of a noun, a line each; to free. NULL: there is no such noun. */
char *ctl_command_help_of(const char *noun);

/** NULL: there is none. @param verb  NULL: none was given. */
const struct ctl_command *ctl_command_of(const char *noun, const char *verb);
/**
 * The command that `argv` starts with, and how many words its name took. NULL: none; then the cause
 * and a suggestion have been told.
 */
const struct ctl_command *ctl_command_find(int argc, char **argv, int *ret_words);

/** All that a command's line can say. */
struct ctl_usage ctl_command_usage(const struct ctl_verb *verb);
/** Read the line, and do it. @param argv  argv[0] is the command in full: "quorate log list". */
enum ctl_exit ctl_command_run(const struct ctl_command *command, int argc, char **argv,
			      struct ctl_options *options);

#define COMMAND(purpose, noun, verb, does, summary) extern const struct ctl_verb ctl_##does;
#include "control/cli/commands.inc"
#undef COMMAND

/** The address of a running node's control daemon, to free. NULL: why not has been told. */
char *ctl_node_find_seed(struct ctl_options *options);

/** Put the path of the configuration into the environment, for quorate-log. */
void ctl_launch_pass_names(const struct ctl_options *options);
/** Pass where the nodes' partitions end, for a backup. Returns false after printing the reason. */
bool ctl_launch_pass_ends(const struct ctl_options *options);
/** Become one of Quorate's programs. `words` begin with its name, and end with NULL. */
enum ctl_exit ctl_launch_program(const char *build_folder, const char *const *words);
/** Become quorated, with a control daemon and perhaps a gateway beside it that end with it. */
enum ctl_exit ctl_launch_node(const char *config, qr_node node, bool has_gateway);

#endif

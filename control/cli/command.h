/*
 * The commands. One row each in command.c; what it does is in the file of its name.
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

/** What a command takes, and what it does. */
struct ctl_verb {
	const char *doc; /* NULL: another program reads the line */
	const struct ctl_usage_item *items[CTL_USAGE_PARTS];		/* as in ctl_usage, */
	void (*check)(void *arguments, const struct argp_state *state); /* and likewise */
	enum ctl_exit (*run)(struct ctl_arguments *arguments);
	const struct ctl_thing_kind *kind; /* that `run` works on; or NULL */
	bool lists;			   /* what it prints is rows, and can be CSV */
	bool has_no_json;		   /* it prints only text, and warns of -o json */
	bool watches;			   /* it has --watch, besides the options of all */
	bool is_live;			   /* on a terminal it watches unasked, but for --once */
	bool destroys; /* what does not come back by itself: records, a member */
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

extern const struct ctl_verb ctl_append;
extern const struct ctl_verb ctl_audit;
extern const struct ctl_verb ctl_auth_can_i;
extern const struct ctl_verb ctl_auth_enable;
extern const struct ctl_verb ctl_bench;
extern const struct ctl_verb ctl_client_alter;
extern const struct ctl_verb ctl_client_create;
extern const struct ctl_verb ctl_client_delete;
extern const struct ctl_verb ctl_client_list;
extern const struct ctl_verb ctl_cluster_autopilot;
extern const struct ctl_verb ctl_cluster_key;
extern const struct ctl_verb ctl_cluster_rebalance;
extern const struct ctl_verb ctl_cluster_upgrade;
extern const struct ctl_verb ctl_completion;
extern const struct ctl_verb ctl_config_check;
extern const struct ctl_verb ctl_config_init;
extern const struct ctl_verb ctl_config_show;
extern const struct ctl_verb ctl_consumer_group_delete;
extern const struct ctl_verb ctl_consumer_group_describe;
extern const struct ctl_verb ctl_consumer_group_list;
extern const struct ctl_verb ctl_consumer_group_reset;
extern const struct ctl_verb ctl_context_add;
extern const struct ctl_verb ctl_context_list;
extern const struct ctl_verb ctl_context_remove;
extern const struct ctl_verb ctl_context_use;
extern const struct ctl_verb ctl_dev;
extern const struct ctl_verb ctl_doctor;
extern const struct ctl_verb ctl_elect;
extern const struct ctl_verb ctl_events;
extern const struct ctl_verb ctl_group_describe;
extern const struct ctl_verb ctl_group_list;
extern const struct ctl_verb ctl_issuer_alter;
extern const struct ctl_verb ctl_issuer_create;
extern const struct ctl_verb ctl_issuer_delete;
extern const struct ctl_verb ctl_issuer_list;
extern const struct ctl_verb ctl_key_list;
extern const struct ctl_verb ctl_key_rotate;
extern const struct ctl_verb ctl_link_down;
extern const struct ctl_verb ctl_link_list;
extern const struct ctl_verb ctl_link_up;
extern const struct ctl_verb ctl_log_alter;
extern const struct ctl_verb ctl_log_continue;
extern const struct ctl_verb ctl_log_create;
extern const struct ctl_verb ctl_log_delete;
extern const struct ctl_verb ctl_log_trim;
extern const struct ctl_verb ctl_log_restore;
extern const struct ctl_verb ctl_log_describe;
extern const struct ctl_verb ctl_log_show_settings;
extern const struct ctl_verb ctl_log_list;
extern const struct ctl_verb ctl_log_tool;
extern const struct ctl_verb ctl_login;
extern const struct ctl_verb ctl_logout;
extern const struct ctl_verb ctl_member_add;
extern const struct ctl_verb ctl_member_list;
extern const struct ctl_verb ctl_member_promote;
extern const struct ctl_verb ctl_member_remove;
extern const struct ctl_verb ctl_member_replace;
extern const struct ctl_verb ctl_member_transfer;
extern const struct ctl_verb ctl_node_add;
extern const struct ctl_verb ctl_node_balance;
extern const struct ctl_verb ctl_node_can_stop;
extern const struct ctl_verb ctl_node_drain;
extern const struct ctl_verb ctl_node_expose;
extern const struct ctl_verb ctl_node_invite;
extern const struct ctl_verb ctl_node_join;
extern const struct ctl_verb ctl_node_list;
extern const struct ctl_verb ctl_node_move;
extern const struct ctl_verb ctl_node_remove;
extern const struct ctl_verb ctl_node_resume;
extern const struct ctl_verb ctl_operation_cancel;
extern const struct ctl_verb ctl_operation_list;
extern const struct ctl_verb ctl_operation_show;
extern const struct ctl_verb ctl_operation_wait;
extern const struct ctl_verb ctl_quota_list;
extern const struct ctl_verb ctl_quota_set;
extern const struct ctl_verb ctl_read;
extern const struct ctl_verb ctl_recover;
extern const struct ctl_verb ctl_role_acls;
extern const struct ctl_verb ctl_role_alter;
extern const struct ctl_verb ctl_role_create;
extern const struct ctl_verb ctl_role_delete;
extern const struct ctl_verb ctl_role_list;
extern const struct ctl_verb ctl_scrub;
extern const struct ctl_verb ctl_service_call;
extern const struct ctl_verb ctl_service_delete;
extern const struct ctl_verb ctl_service_deregister;
extern const struct ctl_verb ctl_service_describe;
extern const struct ctl_verb ctl_service_list;
extern const struct ctl_verb ctl_service_register;
extern const struct ctl_verb ctl_service_top;
extern const struct ctl_verb ctl_service_watch;
extern const struct ctl_verb ctl_status;
extern const struct ctl_verb ctl_token_create;
extern const struct ctl_verb ctl_token_inspect;
extern const struct ctl_verb ctl_token_revoke;
extern const struct ctl_verb ctl_top;
extern const struct ctl_verb ctl_transaction_describe;
extern const struct ctl_verb ctl_transaction_list;
extern const struct ctl_verb ctl_transaction_resolve;
extern const struct ctl_verb ctl_transaction_run;
extern const struct ctl_verb ctl_user_alter;
extern const struct ctl_verb ctl_user_create;
extern const struct ctl_verb ctl_user_delete;
extern const struct ctl_verb ctl_user_list;
extern const struct ctl_verb ctl_whoami;

/** The address of a running node's control daemon, to free. NULL: why not has been told. */
char *ctl_node_find_seed(struct ctl_options *options);

/** Put the names of the configured logs into the environment, for quorate-log. */
void ctl_launch_pass_names(const struct ctl_options *options);
/** Become one of Quorate's programs. `words` begin with its name, and end with NULL. */
enum ctl_exit ctl_launch_program(const char *build_folder, const char *const *words);
/** Become quorated, with a control daemon beside it that ends with it. */
enum ctl_exit ctl_launch_node(const char *config, qr_node node);

#endif

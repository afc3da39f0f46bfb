/*
 * The table of commands, and finding one by its words.
 */
#include "control/cli/command.h"
#include "control/cli/api/api.h"
#include "control/cli/cluster/archive.h"
#include "control/cli/setup/setup.h"
#include "control/cli/terminal/interrupt.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/names.h"
#include "control/shared/base/suggest.h"
#include "control/shared/base/terminal.h"

#include <stdlib.h>
#include <string.h>

#define COMMANDS_MAX 128

/* In the order of the help. */
const struct ctl_command ctl_commands[] = {
	{"status", NULL, "nodes, groups, latency, drops; exit 3 when unhealthy", CTL_TO_LOOK,
	 &ctl_status},
	{"top", NULL, "the same live: throughput, latency, lag", CTL_TO_LOOK, &ctl_top},
	{"events", NULL, "changes to the cluster; --follow", CTL_TO_LOOK, &ctl_events},
	{"group", "list", "consensus groups: leader, voters, lag", CTL_TO_LOOK, &ctl_group_list},
	{"group", "describe", "the replicas of one group", CTL_TO_LOOK, &ctl_group_describe},

	{"append", NULL, "append lines of a file or of standard input to a log", CTL_TO_USE,
	 &ctl_append},
	{"read", NULL, "print records of a log; --follow waits for new ones", CTL_TO_USE,
	 &ctl_read},
	{"log", "list", "the logs of the cluster", CTL_TO_USE, &ctl_log_list},
	{"log", "describe", "one log: partitions, leaders, offsets", CTL_TO_USE, &ctl_log_describe},
	{"log", "settings", "its retention, compaction and limits", CTL_TO_USE,
	 &ctl_log_show_settings},
	{"log", "create", "create a log while the cluster runs", CTL_TO_USE, &ctl_log_create},
	{"log", "alter", "change a log's settings, or add partitions", CTL_TO_USE, &ctl_log_alter},
	{"log", "trim", "delete the records before an offset or a time", CTL_TO_USE, &ctl_log_trim},
	{"log", "delete", "delete a log with all its records", CTL_TO_USE, &ctl_log_delete},
	{"log", "continue", "abandon the records that a log waits for after a crash", CTL_TO_USE,
	 &ctl_log_continue},
	{"log", "restore", "bring a log back from the archive", CTL_TO_USE, &ctl_log_restore},
	{"consumer-group", "list", "the groups that read logs, and their lag", CTL_TO_USE,
	 &ctl_consumer_group_list},
	{"consumer-group", "describe", "one group: offsets, lag, members", CTL_TO_USE,
	 &ctl_consumer_group_describe},
	{"consumer-group", "reset", "move its offsets, to read again or to skip", CTL_TO_USE,
	 &ctl_consumer_group_reset},
	{"consumer-group", "delete", "delete its offsets", CTL_TO_USE, &ctl_consumer_group_delete},
	{"transaction", "run", "append JSON lines to several logs: all or none", CTL_TO_USE,
	 &ctl_transaction_run},
	{"transaction", "list", "undecided transactions, and who waits for them", CTL_TO_USE,
	 &ctl_transaction_list},
	{"transaction", "describe", "one transaction: its state, and its parts", CTL_TO_USE,
	 &ctl_transaction_describe},
	{"transaction", "resolve", "decide one now, or learn its outcome", CTL_TO_USE,
	 &ctl_transaction_resolve},
	{"elect", NULL, "run a command on one machine at a time", CTL_TO_USE, &ctl_elect},

	{"service", "register", "announce an instance; keep it while a command runs", CTL_TO_USE,
	 &ctl_service_register},
	{"service", "deregister", "remove an instance", CTL_TO_USE, &ctl_service_deregister},
	{"service", "list", "the services, or the instances of one", CTL_TO_USE, &ctl_service_list},
	{"service", "describe", "one service or instance: health, breakers, calls", CTL_TO_USE,
	 &ctl_service_describe},
	{"service", "call", "send a request to a healthy instance", CTL_TO_USE, &ctl_service_call},
	{"service", "top", "calls, errors and latency, live; what is failing", CTL_TO_USE,
	 &ctl_service_top},
	{"service", "watch", "follow registrations and changes of health", CTL_TO_USE,
	 &ctl_service_watch},
	{"service", "delete", "remove all instances, and free the name", CTL_TO_USE,
	 &ctl_service_delete},

	{"node", "list", "nodes: up, drained, what they lead and host", CTL_TO_CHANGE,
	 &ctl_node_list},
	{"node", "expose", "let other machines reach a single node", CTL_TO_CHANGE,
	 &ctl_node_expose},
	{"node", "invite", "print the command with which a machine joins", CTL_TO_CHANGE,
	 &ctl_node_invite},
	{"node", "join", "make this machine a node of a cluster", CTL_TO_CHANGE, &ctl_node_join},
	{"node", "add", "add a machine that joins without a code", CTL_TO_CHANGE, &ctl_node_add},
	{"node", "move", "change the address of a node", CTL_TO_CHANGE, &ctl_node_move},
	{"node", "remove", "remove a drained node for good", CTL_TO_CHANGE, &ctl_node_remove},
	{"node", "can-stop", "say whether a node can stop now, and why not", CTL_TO_CHANGE,
	 &ctl_node_can_stop},
	{"node", "drain", "take a node out of service", CTL_TO_CHANGE, &ctl_node_drain},
	{"node", "resume", "put a drained node into service again", CTL_TO_CHANGE,
	 &ctl_node_resume},
	{"node", "balance", "switch automatic balancing of leaders on or off", CTL_TO_CHANGE,
	 &ctl_node_balance},
	{"cluster", "key", "create, show or rotate the key of the nodes", CTL_TO_CHANGE,
	 &ctl_cluster_key},
	{"cluster", "rebalance", "raise and spread the replicas of all logs", CTL_TO_CHANGE,
	 &ctl_cluster_rebalance},
	{"cluster", "autopilot", "let the cluster heal and balance itself", CTL_TO_CHANGE,
	 &ctl_cluster_autopilot},
	{"cluster", "upgrade", "confirm an upgrade, which ends the way back", CTL_TO_CHANGE,
	 &ctl_cluster_upgrade},
	{"member", "list", "voters and learners of each log, and their progress", CTL_TO_CHANGE,
	 &ctl_member_list},
	{"member", "add", "add nodes to a log: filled first, then voters", CTL_TO_CHANGE,
	 &ctl_member_add},
	{"member", "promote", "make learners voters by hand", CTL_TO_CHANGE, &ctl_member_promote},
	{"member", "remove", "remove nodes from a log", CTL_TO_CHANGE, &ctl_member_remove},
	{"member", "replace", "replace a node, even a dead one", CTL_TO_CHANGE,
	 &ctl_member_replace},
	{"member", "transfer", "hand leadership over", CTL_TO_CHANGE, &ctl_member_transfer},
	{"operation", "list", "running and recent operations", CTL_TO_CHANGE, &ctl_operation_list},
	{"operation", "show", "one of them", CTL_TO_CHANGE, &ctl_operation_show},
	{"operation", "wait", "wait until it has ended", CTL_TO_CHANGE, &ctl_operation_wait},
	{"operation", "cancel", "ask it to stop", CTL_TO_CHANGE, &ctl_operation_cancel},

	{"login", NULL, "become a user or a client of the cluster", CTL_TO_PERMIT, &ctl_login},
	{"logout", NULL, "end the login, and forget it", CTL_TO_PERMIT, &ctl_logout},
	{"whoami", NULL, "your identity in the cluster, and your roles", CTL_TO_PERMIT,
	 &ctl_whoami},
	{"auth", "enable", "secure a running cluster", CTL_TO_PERMIT, &ctl_auth_enable},
	{"auth", "can-i", "check a permission", CTL_TO_PERMIT, &ctl_auth_can_i},
	{"user", "list", "people, and their roles", CTL_TO_PERMIT, &ctl_user_list},
	{"user", "create", "create a user", CTL_TO_PERMIT, &ctl_user_create},
	{"user", "alter", "change roles, password or uid", CTL_TO_PERMIT, &ctl_user_alter},
	{"user", "delete", "delete a user", CTL_TO_PERMIT, &ctl_user_delete},
	{"client", "list", "programs, and their roles", CTL_TO_PERMIT, &ctl_client_list},
	{"client", "create", "create a client", CTL_TO_PERMIT, &ctl_client_create},
	{"client", "alter", "change roles or secret", CTL_TO_PERMIT, &ctl_client_alter},
	{"client", "delete", "delete a client", CTL_TO_PERMIT, &ctl_client_delete},
	{"role", "list", "roles, and what they grant", CTL_TO_PERMIT, &ctl_role_list},
	{"role", "create", "name a set of rights", CTL_TO_PERMIT, &ctl_role_create},
	{"role", "alter", "replace its grants", CTL_TO_PERMIT, &ctl_role_alter},
	{"role", "delete", "delete a role", CTL_TO_PERMIT, &ctl_role_delete},
	{"role", "acls", "the ACLs of users and clients", CTL_TO_PERMIT, &ctl_role_acls},
	{"issuer", "list", "trusted identity providers", CTL_TO_PERMIT, &ctl_issuer_list},
	{"issuer", "add", "trust an external provider", CTL_TO_PERMIT, &ctl_issuer_create},
	{"issuer", "alter", "change its settings or roles", CTL_TO_PERMIT, &ctl_issuer_alter},
	{"issuer", "remove", "stop trusting it", CTL_TO_PERMIT, &ctl_issuer_delete},
	{"quota", "list", "limits of bytes a second", CTL_TO_PERMIT, &ctl_quota_list},
	{"quota", "set", "set or remove a client's limits", CTL_TO_PERMIT, &ctl_quota_set},
	{"token", "create", "print an access token", CTL_TO_PERMIT, &ctl_token_create},
	{"token", "inspect", "show a token's claims", CTL_TO_PERMIT, &ctl_token_inspect},
	{"token", "revoke", "revoke a token, or all of a subject", CTL_TO_PERMIT,
	 &ctl_token_revoke},
	{"key", "list", "the keys that sign tokens", CTL_TO_PERMIT, &ctl_key_list},
	{"key", "rotate", "sign with a new one", CTL_TO_PERMIT, &ctl_key_rotate},
	{"audit", NULL, "the audit log: actions and refusals; --follow", CTL_TO_PERMIT, &ctl_audit},

	{"doctor", NULL, "what this machine can do, and how to fix what it cannot", CTL_TO_KEEP,
	 &ctl_doctor},
	{"scrub", NULL, "read all logs of the nodes here, and repair them", CTL_TO_KEEP,
	 &ctl_scrub},
	{"archive", "enable", "copy all logs continuously to a bucket", CTL_TO_KEEP,
	 &ctl_archive_enable},
	{"archive", "disable", "stop archiving", CTL_TO_KEEP, &ctl_archive_disable},
	{"archive", "status", "the times that the archive can restore", CTL_TO_KEEP,
	 &ctl_archive_status},
	{"archive", "list", "the contents of an archive", CTL_TO_KEEP, &ctl_archive_tool},
	{"archive", "verify", "check an archive without restoring it", CTL_TO_KEEP,
	 &ctl_archive_tool},
	{"archive", "retire", "delete a timeline that has ended", CTL_TO_KEEP, &ctl_archive_tool},
	{"backup", NULL, "the committed logs of a data directory, as a file", CTL_TO_KEEP,
	 &ctl_log_tool},
	{"recover", NULL, "rebuild this machine's node after a disaster", CTL_TO_KEEP,
	 &ctl_recover},
	{"restore", NULL, "restore a backup to a data directory, or check one", CTL_TO_KEEP,
	 &ctl_log_tool},
	{"verify", NULL, "check every block of a data directory, offline", CTL_TO_KEEP,
	 &ctl_log_tool},
	{"diff", NULL, "compare the logs of data directories, offline", CTL_TO_KEEP, &ctl_log_tool},
	{"dump", NULL, "print the entries of a data directory, offline", CTL_TO_KEEP,
	 &ctl_log_tool},
	{"bench", NULL, "measure a cluster, or an embedded one", CTL_TO_KEEP, &ctl_bench},
	{"link", "list", "the links between nodes of this machine", CTL_TO_KEEP, &ctl_link_list},
	{"link", "down", "close a link, to see what a partition does", CTL_TO_KEEP, &ctl_link_down},
	{"link", "up", "open it again", CTL_TO_KEEP, &ctl_link_up},

	{"dev", NULL, "run a cluster on this machine, until Ctrl-C", CTL_TO_SET_UP, &ctl_dev},
	{"setup", NULL, "prepare this machine's card, CPUs, memory and disk", CTL_TO_SET_UP,
	 &ctl_setup},
	{"config", "init", "write a first configuration", CTL_TO_SET_UP, &ctl_config_init},
	{"config", "check", "what is wrong with a configuration, and how to fix it", CTL_TO_SET_UP,
	 &ctl_config_check},
	{"config", "show", "the configuration with all defaults", CTL_TO_SET_UP, &ctl_config_show},
	{"context", "list", "clusters that are known by name", CTL_TO_SET_UP, &ctl_context_list},
	{"context", "add", "keep a cluster by name", CTL_TO_SET_UP, &ctl_context_add},
	{"context", "use", "choose the one for commands that name none", CTL_TO_SET_UP,
	 &ctl_context_use},
	{"context", "remove", "forget a name", CTL_TO_SET_UP, &ctl_context_remove},
	{"completion", NULL, "completion for a shell: bash", CTL_TO_SET_UP, &ctl_completion},
};

const size_t ctl_command_count = sizeof(ctl_commands) / sizeof(ctl_commands[0]);

_Static_assert(sizeof(ctl_commands) / sizeof(ctl_commands[0]) < COMMANDS_MAX, "room for names");

const struct ctl_command *ctl_command_of(const char *noun, const char *verb)
{
	for (size_t i = 0; i < ctl_command_count; i++) {
		const struct ctl_command *command = &ctl_commands[i];

		if (strcmp(command->noun, noun) == 0 &&
		    (command->verb == NULL || (verb != NULL && strcmp(command->verb, verb) == 0)))
			return command;
	}
	return NULL;
}

/* False: there is no such noun. Else it lacks one of its verbs: which there are was said. */
static bool complain_of_verb(const char *noun, const char *verb)
{
	const char *verbs[COMMANDS_MAX];
	size_t verb_count = 0;
	char *all = NULL;
	const char *near;

	for (size_t i = 0; i < ctl_command_count; i++) {
		if (strcmp(ctl_commands[i].noun, noun) != 0)
			continue;
		ctl_heap_add(&all, "%s%s", verb_count > 0 ? ", " : "", ctl_commands[i].verb);
		verbs[verb_count++] = ctl_commands[i].verb;
	}
	if (verb_count == 0)
		return false;
	near = verb != NULL && verb[0] != '-' ? ctl_suggest(verb, verbs, verb_count) : NULL;
	if (verb == NULL || verb[0] == '-') {
		ctl_complain("'%s' needs one of: %s", noun, all);
	} else if (near != NULL) {
		ctl_complain("unknown command '%s %s': did you mean '%s %s'?", noun, verb, noun,
			     near);
	} else {
		ctl_complain("unknown command '%s %s': '%s' takes one of: %s", noun, verb, noun,
			     all);
	}
	free(all);
	return true;
}

/** The command for a word of Kafka's, in the singular or the plural, or NULL. */
static const char *translate(const char *word)
{
	static const char *const pairs[][2] = {
		{"topics", "log"},
		{"partitions", "log describe"},
		{"offsets", "log describe"},
		{"produce", "append"},
		{"producer", "append"},
		{"consume", "read"},
		{"consumers", "consumer-group"},
		{"lag", "consumer-group"},
		{"brokers", "node list"},
		{"acls", "role acls"},
		{"reassign", "cluster rebalance"},
		{"delete-records", "log trim"},
	};
	size_t length = strlen(word);

	for (size_t i = 0; i < sizeof(pairs) / sizeof(pairs[0]); i++) {
		if (strncasecmp(pairs[i][0], word, length) == 0 &&
		    (pairs[i][0][length] == '\0' || strcmp(pairs[i][0] + length, "s") == 0))
			return pairs[i][1];
	}
	return NULL;
}

static void complain_of_noun(const char *noun)
{
	const char *nouns[COMMANDS_MAX];
	const char *near = translate(noun);

	for (size_t i = 0; i < ctl_command_count; i++)
		nouns[i] = ctl_commands[i].noun;
	if (near == NULL)
		near = ctl_suggest(noun, nouns, ctl_command_count);
	if (near != NULL) {
		ctl_complain("unknown command '%s': did you mean '%s'? 'quorate help' lists all",
			     noun, near);
	} else {
		ctl_complain("unknown command '%s': 'quorate help' lists all", noun);
	}
}

const struct ctl_command *ctl_command_find(int argc, char **argv, int *ret_words)
{
	const char *verb = argc > 1 ? argv[1] : NULL;
	const struct ctl_command *command = ctl_command_of(argv[0], verb);

	if (command == NULL && !complain_of_verb(argv[0], verb))
		complain_of_noun(argv[0]);
	if (command != NULL)
		*ret_words = command->verb != NULL ? 2 : 1;
	return command;
}

struct ctl_usage ctl_command_usage(const struct ctl_verb *verb)
{
	struct ctl_usage usage = {
		.doc = verb->doc,
		.check = verb->check,
		.others = verb->watches ? ctl_options_watch_items : ctl_options_items,
	};

	memcpy(usage.items, verb->items, sizeof(usage.items));
	return usage;
}

/* Once, or with --watch every second until interrupted; a redraw is one write: nothing flickers. */
static enum ctl_exit repeat(const struct ctl_verb *verb, struct ctl_arguments *arguments)
{
	const struct ctl_options *options = arguments->options;
	bool redraws = !options->json && !options->csv && ctl_terminal_is(stdout);
	enum ctl_exit result = CTL_EXIT_OK;
	qr_ns next = ctl_clock_now();

	if (!options->watch)
		return verb->run(arguments);
	ctl_interrupt_catch();
	(void)setvbuf(stdout, NULL, _IOFBF, 1 << 16);
	while (options->watch && !ctl_interrupt_wait_until(next)) {
		if (redraws)
			fputs("\033[H\033[J", stdout);
		result = verb->run(arguments);
		if (fflush(stdout) != 0 || result == CTL_EXIT_USAGE || result == CTL_EXIT_FAILED)
			break; /* or whoever read it has gone */
		next += QR_SECOND;
	}
	return result;
}

/* This can happen in the middle of the command's own request, so it uses another connection. */
static void load_names(void *context)
{
	const struct ctl_api_request quietly = {.timeout =
							ctl_options_timeout(context, 2 * QR_SECOND),
						.quiet = true,
						.mute = true};
	struct ctl_options options = *(const struct ctl_options *)context;
	json_t *answer = NULL;

	options.daemons = NULL;
	options.destroys = false;
	if (options.chosen_by != NULL &&
	    ctl_api_call(&options, &quietly, &answer, "/v1/names") == CTL_EXIT_OK)
		ctl_names_keep(json_incref(json_object_get(answer, "names")));
	json_decref(answer);
	ctl_api_close(options.daemons);
}

enum ctl_exit ctl_command_run(const struct ctl_command *command, int argc, char **argv,
			      struct ctl_options *options)
{
	const struct ctl_verb *verb = command->does;
	struct ctl_arguments arguments = {
		.options = options,
		.verb = command->verb != NULL ? command->verb : command->noun,
		.words = argv + 1,
		.kind = verb->kind,
		.log.partition = CTL_PARTITION_UNSET,
		.from = UINT64_MAX,
		.count = UINT64_MAX,
	};
	struct ctl_usage usage = ctl_command_usage(verb);
	char alias[QR_NAME_MAX + 1];
	enum ctl_exit result;

	if (verb->doc != NULL)
		ctl_usage_read(&usage, argc, argv, &arguments, options);
	if (options->csv && !verb->lists) {
		ctl_complain(
			"'%s' prints no list, so it has no CSV output: use '-o table' or '-o json'",
			argv[0]);
		return CTL_EXIT_USAGE;
	}
	if (options->json && verb->has_no_json) /* Scripts may give the option to every command. */
		ctl_complain("'%s' has no JSON output, so it prints text", argv[0]);
	if (verb->is_live && !arguments.once && !options->json && !options->csv)
		options->watch = options->watch || ctl_terminal_is(stdout);
	options->destroys = verb->destroys && !arguments.dry_run;
	arguments.log.log = ctl_names_enter(arguments.log.log, alias);
	ctl_names_set_loader(load_names, options);
	result = repeat(verb, &arguments);
	ctl_names_set_loader(NULL, NULL);
	json_decref(arguments.body);
	return result;
}

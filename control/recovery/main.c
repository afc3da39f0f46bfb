/*
 * quorate-log: look into, verify and compare the logs of nodes that are not running, back up those
 * of a node that may run, and make data directories of backups. Data directories are only read, but
 * for the one that `restore` makes.
 */
#include "control/recovery/tool.h"

#include "consensus/base/option.h"
#include "control/recovery/restore/plan.h"
#include "control/recovery/upload/round.h"

#include <argp.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define OPTION_FROM 'f'
#define OPTION_GROUP 'g'
#define OPTION_COUNT 'n'
#define OPTION_JSON 'j'

#define OPTION_NODE 'N'
#define OPTION_OUTPUT 'o'
#define OPTION_CLUSTER 256
#define OPTION_CHECK 257
#define OPTION_MAJORITY_LOST 258
#define OPTION_MEMBERS 259
#define OPTION_UP_TO_DAMAGE 260
#define OPTION_CUT 261
#define OPTION_ARCHIVE_KEY 262
#define OPTION_ARCHIVE 263
#define OPTION_CREDENTIALS 264
#define OPTION_TIMELINE 265
#define OPTION_AT 266
#define OPTION_INCOMPLETE 267
#define OPTION_LOG 268
#define OPTION_FIRST_GROUP 269
#define OPTION_FORCE 270
#define OPTION_YES 'y'

static const char doc[] =
	"Look into data directories, back them up, and restore them.\v"
	"For a stopped node; these commands write nothing:\n"
	"  verify DIR        check every block and the chain of each group\n"
	"  diff DIR DIR...   compare replicas block by block, as far as all of them reach\n"
	"  dump DIR          print the entries of one group (--group), one line each\n\n"
	"For a running or stopped node:\n"
	"  backup DIR [DIR...]  write the entries that the directory proves committed to -o FILE "
	"or to standard output. The backup of a running node lacks about the last second, and more "
	"if the node lags: a line per group says how old the newest entry is. Entries that are "
	"damaged in the first directory come from the others, which are its replicas.\n"
	"  backup --majority-lost DIR [DIR...]  save what is left of logs whose majority is lost "
	"for good. Each log comes from the directory that reaches furthest.\n\n"
	"For a backup (FILE, or - for standard input):\n"
	"  restore FILE DIR --node N  create a data directory. Restore the same backup for every "
	"node before you start the first. A node with an empty directory does not vote until a "
	"leader has filled it, so a log needs enough restored nodes for an election. With several "
	"backups (FILE FILE "
	"DIR), each log comes from the one that reaches furthest. The command cuts the ends of the "
	"logs so that every transaction is whole.\n"
	"  restore --check FILE       only check the backup, and list its contents\n"
	"  create-key FILE            create a key file for --archive-key\n\n"
	"For an archive, with --archive-key:\n"
	"  restore --archive URL DIR --node N  create a data directory\n"
	"  archive list URL    print the timelines, their times and their logs\n"
	"  archive verify URL  read and check all that those times need\n"
	"  archive retire URL --timeline ID  delete what no other timeline needs\n\n"
	"Exit status: 0 all is well, 1 damage, a difference or a failure, 2 wrong usage.";

static const struct argp_option options_known[] = {
	{"group", OPTION_GROUP, "N", 0, "only this group (dump: required)", 0},
	{"from", OPTION_FROM, "INDEX", 0, "dump: the first entry to print", 0},
	{"count", OPTION_COUNT, "N", 0, "dump: print at most N entries", 0},
	{"json", OPTION_JSON, NULL, 0, "verify, diff, dump: print JSON", 0},
	{"output", OPTION_OUTPUT, "FILE", 0,
	 "backup: into this file, which is replaced when the backup is complete", 0},
	{"node", OPTION_NODE, "N", 0, "restore: the node that will use the directory", 0},
	{"cluster", OPTION_CLUSTER, "NAME", 0,
	 "restore: as logs of this cluster instead of the backup's", 0},
	{"majority-lost", OPTION_MAJORITY_LOST, NULL, 0,
	 "backup: include entries that this directory cannot prove committed, because no other "
	 "node is left to prove it",
	 0},
	{"up-to-damage", OPTION_UP_TO_DAMAGE, NULL, 0,
	 "backup --majority-lost: if no directory has an intact copy of an entry, end the log "
	 "before it and abandon the rest",
	 0},
	{"members", OPTION_MEMBERS, "N,N,...", 0,
	 "restore: these nodes continue without the others, regardless of the previous voters: for "
	 "logs that have lost their majority",
	 0},
	{"cut", OPTION_CUT, "MODE", 0,
	 "restore: 'whole' discards whatever whole transactions require, 'partial' accepts those "
	 "that stay torn, and 'none' keeps every entry",
	 0},
	{"check", OPTION_CHECK, NULL, 0, "restore: check the backup, write nothing", 0},
	{"dry-run", 0, NULL, OPTION_ALIAS, NULL, 0},
	{"archive", OPTION_ARCHIVE, "URL", 0, "restore: from this archive instead of a backup", 0},
	{"credentials", OPTION_CREDENTIALS, "FILE", 0, "for the archive's bucket", 0},
	{"timeline", OPTION_TIMELINE, "ID", 0, "only this timeline of the archive", 0},
	{"at", OPTION_AT, "TIME", 0, "restore --archive: to this time instead of the newest", 0},
	{"incomplete", OPTION_INCOMPLETE, NULL, 0,
	 "restore --archive: accept partitions that end before the time, and name them", 0},
	{"log", OPTION_LOG, "NAME", 0,
	 "restore --archive: only this log, for the --members of a running cluster", 0},
	{"first-group", OPTION_FIRST_GROUP, "N", 0, "restore --log: the new group of partition 0",
	 0},
	{"yes", OPTION_YES, NULL, 0, "archive retire: confirm the deletion", 0},
	{"force", OPTION_FORCE, NULL, 0, "archive retire: even if the timeline may be in use", 0},
	{"archive-key", OPTION_ARCHIVE_KEY, "FILE", 0,
	 "backup: encrypt with the first key of this file; restore: decrypt with any of its keys",
	 0},
	{0},
};

/* NOLINTBEGIN(concurrency-mt-unsafe): argp may exit; there is one thread */
static uint64_t parse_number(const char *text, struct argp_state *state)
{
	char *end;
	unsigned long long value;

	errno = 0;
	value = strtoull(text, &end, 0);
	if (errno != 0 || end == text || *end != '\0' || *text == '-')
		argp_error(state, "'%s' is not a number", text);
	return value;
}

static error_t take_argument(struct tool_options *options, char *argument, struct argp_state *state)
{
	if (options->command == NULL) {
		options->command = argument;
	} else if (strcmp(options->command, "archive") == 0) {
		static char both[32];

		(void)snprintf(both, sizeof(both), "archive %s", argument);
		options->command = both;
	} else if (options->operand_count < TOOL_DIRECTORIES_MAX) {
		options->operands[options->operand_count++] = argument;
	} else {
		argp_error(state, "at most %d directories", TOOL_DIRECTORIES_MAX);
	}
	return 0;
}

static qr_node parse_node(const char *text, struct argp_state *state)
{
	uint64_t node = parse_number(text, state);

	if (node < 1 || node > QR_NODE_MAX)
		argp_error(state, "a node is a number from 1 to %d", QR_NODE_MAX);
	return (qr_node)node;
}

static qr_nodes parse_nodes(char *text, struct argp_state *state)
{
	qr_nodes nodes = 0;
	char *word;

	while ((word = strsep(&text, ",")) != NULL)
		nodes |= qr_nodes_of(parse_node(word, state));
	if (qr_nodes_count(nodes) > QR_VOTERS_MAX)
		argp_error(state, "at most %d nodes vote", QR_VOTERS_MAX);
	return nodes;
}

static enum tool_cut parse_cut(const char *text, struct argp_state *state)
{
	if (strcmp(text, "whole") == 0)
		return TOOL_CUT_WHOLE;
	if (strcmp(text, "partial") == 0)
		return TOOL_CUT_PARTIAL;
	if (strcmp(text, "none") != 0)
		argp_error(state, "--cut takes whole, partial or none");
	return TOOL_CUT_NONE;
}

/** `quorate restore` knows the forms that people write, and passes nanoseconds. */
static uint64_t parse_time(const char *text, struct argp_state *state)
{
	if (text[strspn(text, "0123456789")] != '\0') {
		argp_error(state,
			   "--at takes nanoseconds here: use 'quorate restore' for other forms");
	}
	return qr_later(parse_number(text, state), 1);
}

static error_t parse_archive_option(int key, const char *argument, struct argp_state *state)
{
	struct tool_options *options = state->input;
	uint64_t group;

	switch (key) {
	case OPTION_ARCHIVE:
		options->archive = argument;
		return 0;
	case OPTION_CREDENTIALS:
		options->credentials = argument;
		return 0;
	case OPTION_TIMELINE:
		options->timeline = argument;
		return 0;
	case OPTION_LOG:
		options->log = argument;
		return 0;
	case OPTION_AT:
		options->at_ns = parse_time(argument, state);
		return 0;
	case OPTION_INCOMPLETE:
		options->incomplete = true;
		return 0;
	case OPTION_YES:
		options->yes = true;
		return 0;
	case OPTION_FORCE:
		options->force = true;
		return 0;
	case OPTION_FIRST_GROUP:
		group = parse_number(argument, state);
		if (group < TOOL_CREATED_FIRST || group > UINT32_MAX - TOOL_GROUPS_MAX) {
			argp_error(state, "--first-group takes %d to %u", TOOL_CREATED_FIRST,
				   UINT32_MAX - TOOL_GROUPS_MAX);
		}
		options->first_group = (qr_group)group;
		return 0;
	default:
		return ARGP_ERR_UNKNOWN;
	}
}

/** Of `backup` and `restore`. */
static error_t parse_backup_option(int key, char *argument, struct argp_state *state)
{
	struct tool_options *options = state->input;

	switch (key) {
	case OPTION_OUTPUT:
		options->output = argument;
		return 0;
	case OPTION_NODE:
		options->node = parse_node(argument, state);
		return 0;
	case OPTION_CLUSTER:
		if (*argument == '\0')
			argp_error(state, "--cluster needs a name");
		options->cluster = argument;
		return 0;
	case OPTION_CUT:
		options->cut = parse_cut(argument, state);
		return 0;
	case OPTION_ARCHIVE_KEY:
		if (!tool_keys_load(argument, &options->keys))
			exit(TOOL_FAILED);
		return 0;
	case OPTION_CHECK:
		options->check = true;
		return 0;
	case OPTION_MAJORITY_LOST:
		options->majority_lost = true;
		return 0;
	case OPTION_UP_TO_DAMAGE:
		options->up_to_damage = true;
		return 0;
	case OPTION_MEMBERS:
		options->members = parse_nodes(argument, state);
		return 0;
	default:
		return parse_archive_option(key, argument, state);
	}
}

static error_t parse_option(int key, char *argument, struct argp_state *state)
{
	static struct qr_option_values values;
	struct tool_options *options = state->input;

	qr_option_warn_of_repeat(&values, options_known, key, argument, state);
	switch (key) {
	case OPTION_GROUP:
		options->group = (qr_group)parse_number(argument, state);
		options->group_given = true;
		return 0;
	case OPTION_FROM:
		options->from = parse_number(argument, state);
		return 0;
	case OPTION_COUNT:
		options->count = parse_number(argument, state);
		return 0;
	case OPTION_JSON:
		options->json = true;
		return 0;
	case ARGP_KEY_ARG:
		return take_argument(options, argument, state);
	case ARGP_KEY_END:
		if (options->command == NULL)
			argp_error(state, "which command?");
		return 0;
	default:
		return parse_backup_option(key, argument, state);
	}
}

/* NOLINTEND(concurrency-mt-unsafe) */

struct command {
	const char *name;
	uint32_t operands_min;
	uint32_t operands_max;
	int (*run)(const struct tool_options *options);
};

static const struct command commands[] = {
	{"verify", 1, 1, tool_verify},
	{"diff", 2, TOOL_DIRECTORIES_MAX, tool_diff},
	{"dump", 1, 1, tool_dump},
	{"backup", 1, TOOL_DIRECTORIES_MAX, tool_backup},
	{"restore", 0, TOOL_DIRECTORIES_MAX, tool_restore},
	{"archive list", 1, 1, tool_archive_list},
	{"archive verify", 1, 1, tool_archive_verify},
	{"archive retire", 1, 1, tool_archive_retire},
	{"archive round", 0, 0, tool_archive_round},
	{"archive check", 0, 0, tool_archive_check},
	{"archive serve", 0, 0, tool_archive_serve},
	{"create-key", 1, 1, tool_create_key},
};

void tool_complain(const char *text)
{
	(void)fprintf(stderr, "quorate-log: %s\n", text);
}

/* In JSON, where a terminal that shows it obeys none of its characters: U+0080 to U+009F, two bytes
 * in UTF-8, are controls as those below a blank are. */
void tool_print_string(const char *text)
{
	(void)putchar('"');
	for (; *text != '\0'; text++) {
		unsigned char byte = (unsigned char)*text;
		unsigned char next = (unsigned char)text[1];

		if (byte == '"' || byte == '\\') {
			(void)printf("\\%c", byte);
		} else if (byte < 0x20 || byte == 0x7f) {
			(void)printf("\\u%04x", byte);
		} else if (byte == 0xc2 && next >= 0x80 && next < 0xa0) {
			(void)printf("\\u%04x", next);
			text++;
		} else {
			(void)putchar(byte);
		}
	}
	(void)putchar('"');
}

static int run(const struct tool_options *options)
{
	for (size_t i = 0; i < sizeof(commands) / sizeof(commands[0]); i++) {
		const struct command *command = &commands[i];

		if (strcmp(command->name, options->command) != 0)
			continue;
		if (options->operand_count < command->operands_min ||
		    options->operand_count > command->operands_max) {
			tool_complain("wrong number of directories: see quorate-log --help");
			return TOOL_USAGE;
		}
		return command->run(options);
	}
	tool_complain("unknown command: see quorate-log --help");
	return TOOL_USAGE;
}

int main(int argc, char **argv)
{
	static const struct argp argp = {options_known, parse_option, "COMMAND DIR...", doc, NULL,
					 NULL,		NULL};
	struct tool_options options = {0};
	int status;

	argp_err_exit_status = TOOL_USAGE;
	/* NOLINTNEXTLINE(concurrency-mt-unsafe): there is one thread */
	if (argp_parse(&argp, argc, argv, 0, NULL, &options) != 0)
		return TOOL_USAGE;
	status = run(&options);
	return fflush(stdout) == 0 ? status : TOOL_FAILED;
}

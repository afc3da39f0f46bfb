/*
 * The table of commands, and finding one by its words.
 */
#include "control/cli/command.h"
#include "control/cli/api/api.h"
#include "control/cli/request.h"
#include "control/cli/terminal/interrupt.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/names.h"
#include "control/shared/base/suggest.h"
#include "control/shared/base/terminal.h"

#include <stdlib.h>
#include <string.h>

#define COMMANDS_MAX 128

const struct ctl_command ctl_commands[] = {
#define COMMAND(purpose, noun, verb, does, summary)                                                \
	{noun, verb, summary, CTL_TO_##purpose, &ctl_##does},
#include "control/cli/commands.inc"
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

	ctl_usage_add(&usage, verb->object);
	if (verb->action != NULL)
		ctl_request_add_items(verb, &usage);
	for (unsigned part = 0; part < CTL_USAGE_PARTS; part++)
		ctl_usage_add(&usage, verb->items[part]);
	return usage;
}

/* Once, or with --watch every second until interrupted; a redraw is one write: nothing flickers. */
static enum ctl_exit repeat(const struct ctl_verb *verb, struct ctl_arguments *arguments)
{
	const struct ctl_options *options = arguments->options;
	enum ctl_exit (*run)(struct ctl_arguments *) =
		verb->run != NULL ? verb->run : ctl_request_run;
	bool redraws = !options->json && !options->csv && ctl_terminal_is(stdout);
	enum ctl_exit result = CTL_EXIT_OK;
	qr_ns next = ctl_clock_now();

	if (!options->watch)
		return run(arguments);
	ctl_interrupt_catch();
	(void)setvbuf(stdout, NULL, _IOFBF, 1 << 16);
	while (options->watch && !ctl_interrupt_wait_until(next)) {
		if (redraws)
			fputs("\033[H\033[J", stdout);
		result = run(arguments);
		if (fflush(stdout) != 0 || result == CTL_EXIT_USAGE || result == CTL_EXIT_FAILED)
			break; /* or whoever read it has gone */
		next += QR_SECOND;
	}
	return result;
}

/* This can happen in the middle of the command's own request, so it uses another connection. */
static void load_names(void *context)
{
	struct ctl_options options = *(const struct ctl_options *)context;
	json_t *answer;

	if (options.chosen_by == NULL)
		return;
	options.daemons = NULL;
	options.destroys = false;
	answer = ctl_api_peek(&options, ctl_options_timeout(&options, 2 * QR_SECOND), "/v1/names");
	if (answer != NULL)
		ctl_names_keep(json_incref(json_object_get(answer, "names")));
	json_decref(answer);
	ctl_api_close(options.daemons);
}

static struct ctl_arguments *create_arguments(const struct ctl_command *command, char **words,
					      struct ctl_options *options)
{
	const struct ctl_verb *verb = command->does;
	struct ctl_arguments *arguments = ctl_heap_take(1, sizeof(*arguments) + verb->own_bytes);

	*arguments = (struct ctl_arguments){
		.options = options,
		.does = verb,
		.verb = command->verb != NULL ? command->verb : command->noun,
		.words = words,
		.log.partition = CTL_PARTITION_UNSET,
	};
	if (verb->defaults != NULL)
		arguments->own = memcpy(arguments + 1, verb->defaults, verb->own_bytes);
	return arguments;
}

static void free_arguments(struct ctl_arguments *arguments)
{
	json_decref(arguments->body);
	json_decref(arguments->query);
	free(arguments);
}

enum ctl_exit ctl_command_run(const struct ctl_command *command, int argc, char **argv,
			      struct ctl_options *options)
{
	const struct ctl_verb *verb = command->does;
	struct ctl_arguments *arguments;
	struct ctl_usage usage = ctl_command_usage(verb);
	char alias[QR_NAME_MAX + 1];
	enum ctl_exit result;

	arguments = create_arguments(command, argv + 1, options);
	if (verb->doc != NULL)
		ctl_usage_read(&usage, argc, argv, arguments, options);
	if (options->csv && !verb->lists) {
		ctl_complain(
			"'%s' prints no list, so it has no CSV output: use '-o table' or '-o json'",
			argv[0]);
		free_arguments(arguments);
		return CTL_EXIT_USAGE;
	}
	if (options->json && verb->has_no_json) /* Scripts may give the option to every command. */
		ctl_complain("'%s' has no JSON output, so it prints text", argv[0]);
	if (verb->is_live && !arguments->once && !options->json && !options->csv)
		options->watch = options->watch || ctl_terminal_is(stdout);
	options->destroys = !arguments->dry_run &&
			    (verb->action != NULL ? verb->action->destroys : verb->destroys);
	arguments->log.log = ctl_names_enter(arguments->log.log, alias);
	ctl_names_set_loader(load_names, options);
	result = repeat(verb, arguments);
	ctl_names_set_loader(NULL, NULL);
	free_arguments(arguments);
	return result;
}

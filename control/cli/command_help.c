/*
 * The help on commands: all of them on one screen, ordered by what a person wants to do.
 */
#include "control/cli/command.h"
#include "control/shared/base/heap.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#define COLUMNS 79 /* argp would wrap a longer line without indenting the rest */

static const char *const purposes[] = {
	[CTL_TO_LOOK] = "Watch the cluster",	      [CTL_TO_USE] = "Write and read",
	[CTL_TO_CHANGE] = "Change the cluster",	      [CTL_TO_PERMIT] = "Control access",
	[CTL_TO_KEEP] = "Maintain machines and data", [CTL_TO_SET_UP] = "Set up",
};

/* What a noun is, where its verbs alone do not say it. */
static const struct {
	const char *noun;
	const char *summary;
} nouns[] = {
	{"auth", "the cluster's security"},
	{"client", "programs"},
	{"cluster", "all nodes together"},
	{"config", "the configuration"},
	{"context", "clusters by name"},
	{"group", "consensus groups"},
	{"issuer", "external providers"},
	{"key", "keys that sign tokens"},
	{"link", "links between nodes here"},
	{"log", "logs"},
	{"member", "of a log"},
	{"node", "nodes"},
	{"operation", "long-running changes"},
	{"quota", "bytes a second"},
	{"role", "sets of rights"},
	{"token", "access tokens"},
	{"user", "people"},
};

static const char *summary_of(const char *noun)
{
	for (size_t i = 0; i < sizeof(nouns) / sizeof(nouns[0]); i++) {
		if (strcmp(nouns[i].noun, noun) == 0)
			return nouns[i].summary;
	}
	return "";
}

/* One line for a noun and all its verbs, or for a command that is one word. */
static void add_line(char **text, const struct ctl_command *command)
{
	const char *separator = summary_of(command->noun)[0] != '\0' ? ": " : "";

	if (command->verb == NULL) {
		ctl_heap_add(text, "  %-11s%s\n", command->noun, command->summary);
		return;
	}
	ctl_heap_add(text, "  %-10s %s", command->noun, summary_of(command->noun));
	for (size_t i = 0; i < ctl_command_count; i++) {
		if (strcmp(ctl_commands[i].noun, command->noun) == 0) {
			const char *verb = ctl_commands[i].verb;

			if (strlen(strrchr(*text, '\n')) + strlen(separator) + strlen(verb) >
			    COLUMNS)
				separator = ",\n             ";
			ctl_heap_add(text, "%s%s", separator, verb);
			separator = ", ";
		}
	}
	ctl_heap_add(text, "\n");
}

char *ctl_command_help(void)
{
	char *text = NULL;

	for (size_t i = 0; i < ctl_command_count; i++) {
		const struct ctl_command *command = &ctl_commands[i];

		if (i == 0 || command[-1].purpose != command->purpose)
			ctl_heap_add(&text, "%s:\n", purposes[command->purpose]);
		if (i == 0 || strcmp(command[-1].noun, command->noun) != 0)
			add_line(&text, command);
	}
	return text;
}

char *ctl_command_help_of(const char *noun)
{
	char *text = NULL;

	for (size_t i = 0; i < ctl_command_count; i++) {
		const struct ctl_command *command = &ctl_commands[i];

		if (command->verb != NULL && strcmp(command->noun, noun) == 0) {
			ctl_heap_add(&text, "  quorate %s %-*s%s\n", noun,
				     MAX(10, 19 - (int)strlen(noun)), command->verb,
				     command->summary);
		}
	}
	if (text != NULL) {
		ctl_heap_add(&text,
			     "\n"
			     "'quorate %s VERB --help' describes each verb.\n",
			     noun);
	}
	return text;
}

/*
 * `quorated --join`: the CLI talks to the cluster, which takes HTTP, and becomes quorated again
 * with the configuration that it was given. The process stays the same, for whoever watches it.
 */
#include "dataplane/quorated/join.h"

#include "dataplane/lcore/problem.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define ARGUMENTS_MAX 14

/** Next to this binary, or where the build tree has it; else on the PATH. */
static const char *find_quorate(char path[PATH_MAX])
{
	static const char *const places[] = {"quorate", "../control/quorate"};
	char own[PATH_MAX];

	if (realpath("/proc/self/exe", own) == NULL)
		return "quorate";
	*strrchr(own, '/') = '\0';
	for (size_t i = 0; i < sizeof(places) / sizeof(places[0]); i++) {
		if (snprintf(path, PATH_MAX, "%s/%s", own, places[i]) < PATH_MAX &&
		    access(path, X_OK) == 0)
			return path;
	}
	return "quorate";
}

enum dp_exit dp_join(const struct dp_options *options)
{
	char path[PATH_MAX];
	const char *program = find_quorate(path);
	const char *arguments[ARGUMENTS_MAX] = {program, "node", "join", options->join, "--start"};
	const char *const passed[][2] = {{"--data", options->data},
					 {"--host", options->host},
					 {"--advertise", options->advertise},
					 {"--advertise-control", options->advertise_control}};
	unsigned count = 5;

	for (size_t i = 0; i < sizeof(passed) / sizeof(passed[0]); i++) {
		if (passed[i][1] != NULL) {
			arguments[count++] = passed[i][0];
			arguments[count++] = passed[i][1];
		}
	}
	(void)execvp(program, (char *const *)arguments);
	dp_warn("--join needs the command 'quorate', which cannot be run (%s): "
		"install it next to quorated",
		strerrordesc_np(errno));
	return DP_EXIT_FAILED;
}

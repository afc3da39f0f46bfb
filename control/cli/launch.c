/*
 * Commands that are programs of their own: `bench` is quorate-bench, which links the dataplane, and
 * `verify`, `diff`, `dump`, `backup` and `restore` are quorate-log. The program takes this
 * process's place, so signals, exit code and terminal are its own.
 *
 * It is looked for next to this binary, then where the build tree has it, then where it is
 * installed.
 */
#include "control/cli/api/credentials.h"
#include "control/cli/command.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/programs.h"
#include "control/shared/records/moment.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

/* Words, one after the other; the array ends with NULL. */
struct words {
	size_t count;
	const char **all;
};

static void add(struct words *words, const char *word)
{
	words->all = ctl_heap_resize(words->all, words->count + 2, sizeof(*words->all));
	words->all[words->count++] = word;
	words->all[words->count] = NULL;
}

static void add_option(struct words *words, const char *option, const char *value)
{
	if (value != NULL) {
		add(words, option);
		add(words, value);
	}
}

/* Become a program: `words` are its name and what stands in front of `rest`; they are given up. */
static enum ctl_exit launch(const char *build_folder, struct words *words, char **rest)
{
	const char *program = words->all[0];
	char *path = ctl_programs_find(program, build_folder);

	while (*rest != NULL)
		add(words, *rest++);
	(void)fflush(stdout);
	if (path == NULL) {
		ctl_complain(
			"%s is not installed: it belongs next to this binary or in %s; install the "
			"package that contains it, or build it with 'scripts/build'",
			program, QUORATE_BINDIR);
	} else {
		(void)execv(path, (char **)words->all);
		ctl_complain("cannot run %s: %s", path, strerrordesc_np(errno));
	}
	free(words->all);
	free(path);
	return CTL_EXIT_FAILED;
}

/* A data directory knows the configured logs only by number, so quorate-log needs their names. */
void ctl_launch_pass_names(const struct ctl_options *options)
{
	const char *path = ctl_target_config_path(&options->target);

	if (path != NULL)
		(void)setenv("QUORATE_NAMES_FILE", path, 1); // NOLINT(concurrency-mt-unsafe)
}

/* quorate-log takes --at in nanoseconds. Returns false after printing why a time is wrong. */
static bool convert_times(char **words)
{
	static char converted[32];

	for (; *words != NULL && strcmp(*words, "--") != 0; words++) {
		size_t skip = strncmp(*words, "--at=", 5) == 0 ? 5 : 0;
		const char *problem;
		qr_ns moment;

		if (skip == 0 && (strcmp(*words, "--at") != 0 || words[1] == NULL))
			continue;
		words += skip == 0;
		problem = ctl_moment_parse(*words + skip, ctl_moment_now(), &moment);
		if (problem != NULL) {
			ctl_complain("--at '%s' %s", *words + skip, problem);
			return false;
		}
		(void)snprintf(converted, sizeof(converted), "--at=%llu",
			       (unsigned long long)moment);
		*words = converted + 5 - skip;
	}
	return true;
}

static bool asks_for_help(char **words)
{
	while (*words != NULL && strcmp(*words, "--help") != 0 && strcmp(*words, "--usage") != 0)
		words++;
	return *words != NULL;
}

/* It works on directories: of the words in front it needs no more than how to print. */
static enum ctl_exit run_log_tool(struct ctl_arguments *arguments)
{
	bool is_backup = strcmp(arguments->verb, "backup") == 0;
	struct words words = {0};

	if (!convert_times(arguments->words))
		return CTL_EXIT_USAGE;
	if (is_backup || strcmp(arguments->verb, "restore") == 0)
		ctl_launch_pass_names(arguments->options);
	if (is_backup && !asks_for_help(arguments->words) &&
	    !ctl_launch_pass_ends(arguments->options))
		return CTL_EXIT_FAILED;
	(void)setenv("QUORATE_PROGRAM", "quorate", 1); // NOLINT(concurrency-mt-unsafe)
	add(&words, "quorate-log");
	add(&words, arguments->verb);
	if (arguments->options->json)
		add(&words, "--json");
	return launch("storage", &words, arguments->words);
}

/* The library renews no login: what follows gets a token with half of its life at least. */
static void renew_login(const struct ctl_options *options)
{
	struct dp_config *config = ctl_target_peek_config(&options->target);
	const char *cluster = config != NULL ? config->cluster : "";
	struct dp_credentials credentials;

	if (options->target.cluster != NULL)
		cluster = options->target.cluster;
	(void)ctl_credentials_keep_fresh(cluster, &credentials);
	dp_credentials_fini(&credentials);
	ctl_credentials_rest();
	free(config);
}

/* It measures an embedded cluster unless one is named: a context counts only when it was. */
static enum ctl_exit run_bench(struct ctl_arguments *arguments)
{
	struct ctl_options *options = arguments->options;
	struct words words = {0};
	enum ctl_exit result = CTL_EXIT_OK;

	if (options->context != NULL)
		result = ctl_options_resolve(options);
	if (result != CTL_EXIT_OK)
		return result;
	renew_login(options);
	add(&words, "quorate-bench");
	add_option(&words, "--config", options->target.config);
	add_option(&words, "--endpoints", options->target.endpoints);
	add_option(&words, "--cluster", options->target.cluster);
	add_option(&words, "--output", options->json ? "json" : NULL);
	return launch("dataplane", &words, arguments->words);
}

const struct ctl_verb ctl_log_tool = {.run = run_log_tool};
const struct ctl_verb ctl_bench = {.run = run_bench};

enum ctl_exit ctl_launch_program(const char *build_folder, const char *const *words)
{
	struct words name = {0};

	add(&name, words[0]);
	return launch(build_folder, &name, (char **)words + 1);
}

static enum ctl_exit launch_for(const char *program, const char *build_folder, const char *config,
				qr_node node)
{
	char *number = ctl_heap_print("%u", node);
	const char *const words[] = {program, "--config", config, "--node", number, NULL};
	enum ctl_exit result = ctl_launch_program(build_folder, words);

	free(number);
	return result;
}

/*
 * Keep a control daemon or a gateway running as long as quorated does, whatever that dies of. The
 * one of an earlier start may take a moment to end, and keeps others from its place until then.
 */
static void keep_running(const char *program, const char *config, qr_node node)
{
	pid_t parent = getpid();
	pid_t keeper = ctl_programs_fork(SIGTERM);

	if (keeper < 0)
		ctl_complain("%s is not started: %s", program, strerrordesc_np(errno));
	if (keeper != 0)
		return;
	while (getppid() == parent) {
		pid_t daemon = ctl_programs_fork(SIGTERM);

		if (daemon == 0)
			_exit((int)launch_for(program, "control", config, node));
		if (daemon > 0)
			(void)waitpid(daemon, NULL, 0);
		(void)nanosleep(&(struct timespec){.tv_sec = 1}, NULL);
	}
	_exit(CTL_EXIT_OK);
}

enum ctl_exit ctl_launch_node(const char *config, qr_node node, bool has_gateway)
{
	(void)signal(SIGHUP, SIG_IGN); /* for the processes that keep the others running */
	keep_running("quorate-controld", config, node);
	if (has_gateway)
		keep_running("quorate-kafka", config, node);
	return launch_for("quorated", "dataplane", config, node);
}

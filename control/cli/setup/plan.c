/*
 * Collects, prints and applies the steps of `quorate setup`. Setup keeps no state besides its
 * files, which it recognizes by their first line. A file is replaced atomically, so a crash leaves
 * the steps before it done, and the next run plans the rest.
 */
#include "control/cli/setup/plan.h"

#include "control/cli/doctor/machine.h"
#include "control/shared/base/complain.h"
#include "control/shared/base/heap.h"
#include "dataplane/host/file.h"

#include <errno.h>
#include <fcntl.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#define MARK "# Written by quorate setup; quorate setup --undo removes it.\n"

/* The text that a variadic function's format and arguments yield, to free. */
#define PRINT(format, ret_text)                                                                    \
	do {                                                                                       \
		va_list arguments;                                                                 \
                                                                                                   \
		va_start(arguments, format);                                                       \
		(ret_text) = ctl_heap_vprint(format, arguments);                                   \
		va_end(arguments);                                                                 \
	} while (0)

static const char *const verbs[] = {[CTL_PLAN_WRITE] = "write",
				    [CTL_PLAN_REMOVE] = "remove",
				    [CTL_PLAN_RUN] = "run",
				    [CTL_PLAN_REVEAL] = "print"};

/* ---- programs ---- */

/* The path of a command's program, or "". After a plain `su`, PATH lacks the sbin directories. */
static struct ctl_machine_text find_program(const char *command)
{
	const char *path = secure_getenv("PATH");
	char *list = ctl_heap_print("%s:/usr/sbin:/sbin:/usr/bin:/bin", path != NULL ? path : "");
	struct ctl_machine_text found = {""};
	char *rest = list;
	const char *folder;

	while (found.text[0] == '\0' && (folder = strsep(&rest, ":")) != NULL) {
		found = ctl_machine_path(folder, "/%.*s", (int)strcspn(command, " "), command);
		if (folder[0] != '/' || access(found.text, X_OK) != 0)
			found.text[0] = '\0';
	}
	free(list);
	return found;
}

/* Returns true if the command exits with 0. */
static bool execute(const struct ctl_plan *plan, const char *command, int output_fd)
{
	int input_fd = memfd_create("input", MFD_CLOEXEC);
	const char *input = plan->secret != NULL ? plan->secret : "";
	char **words = ctl_heap_take(strlen(command) + 2, sizeof(*words));
	char *copy = ctl_heap_print("%s", command);
	posix_spawn_file_actions_t actions;
	char *rest = copy;
	int status = -1;
	pid_t child;

	for (size_t i = 0; rest != NULL; i++)
		words[i] = strsep(&rest, " ");
	if (fchmod(input_fd, 0600) == 0 &&
	    pwrite(input_fd, input, strlen(input), 0) == (ssize_t)strlen(input) &&
	    posix_spawn_file_actions_init(&actions) == 0) {
		(void)posix_spawn_file_actions_adddup2(&actions, input_fd, STDIN_FILENO);
		(void)posix_spawn_file_actions_adddup2(&actions, output_fd, STDOUT_FILENO);
		if (posix_spawn(&child, find_program(command).text, &actions, NULL, words,
				environ) == 0)
			(void)waitpid(child, &status, 0);
		(void)posix_spawn_file_actions_destroy(&actions);
	}
	(void)close(input_fd);
	free(words);
	free(copy);
	return status == 0;
}

static bool has_program(struct ctl_plan *plan, const char *command)
{
	return find_program(command).text[0] != '\0' ||
	       ctl_plan_refuse(plan, "the program %.*s is missing: install it",
			       (int)strcspn(command, " "), command);
}

char *ctl_plan_query(struct ctl_plan *plan, const char *format, ...)
{
	int fd = memfd_create("output", MFD_CLOEXEC);
	char *output = NULL;
	struct stat info;
	char *command;

	PRINT(format, command);
	if (has_program(plan, command)) {
		if (fd >= 0 && execute(plan, command, fd) && fstat(fd, &info) == 0)
			output = ctl_heap_take((size_t)info.st_size + 1, 1);
		if (output == NULL || pread(fd, output, (size_t)info.st_size, 0) != info.st_size)
			(void)ctl_plan_refuse(plan, "'%s' failed: run it to see why", command);
	}
	if (fd >= 0)
		(void)close(fd);
	free(command);
	return output;
}

bool ctl_plan_test(const struct ctl_plan *plan, const char *format, ...)
{
	int fd = memfd_create("output", MFD_CLOEXEC);
	bool succeeded;
	char *command;

	PRINT(format, command);
	succeeded = execute(plan, command, fd);
	(void)close(fd);
	free(command);
	return succeeded;
}

/* ---- files ---- */

bool ctl_plan_owns(const char *path)
{
	return strncmp(ctl_machine_read("", "%s", path).text, MARK, strlen(MARK) - 1) == 0;
}

static struct ctl_machine_text folder_of(const char *path)
{
	return ctl_machine_path("", "%.*s", (int)(strrchr(path, '/') - path), path);
}

/* A failure sets errno. No reader of these directories takes a file that ends in ".tmp". */
static bool write_file(const char *path, const char *content)
{
	struct dp_file file;

	(void)mkdir(folder_of(path).text, 0755);
	return dp_file_begin(&file, path, 0644) &&
	       dp_file_end(&file, dprintf(file.fd, "%s\n", content) > 0);
}

/* ---- the plan ---- */

/* Takes over both texts. */
static void add(struct ctl_plan *plan, struct ctl_plan_step step)
{
	plan->steps = ctl_heap_resize(plan->steps, plan->count + 1, sizeof(*plan->steps));
	plan->steps[plan->count++] = step;
	ctl_plan_say(plan, "  %-6s %s", verbs[step.action], step.subject);
}

void ctl_plan_say(struct ctl_plan *plan, const char *format, ...)
{
	char *line;

	PRINT(format, line);
	ctl_heap_add(&plan->text, "%s\n", line);
	free(line);
}

bool ctl_plan_refuse(struct ctl_plan *plan, const char *format, ...)
{
	char *reason;

	PRINT(format, reason);
	ctl_complain("%s", reason);
	free(reason);
	plan->is_refused = true;
	return false;
}

bool ctl_plan_write(struct ctl_plan *plan, const char *path, const char *format, ...)
{
	char *content;
	char *body;

	if (access(path, F_OK) == 0 && !ctl_plan_owns(path))
		return ctl_plan_refuse(plan, "setup did not write %s: move that file away", path);
	PRINT(format, body);
	content = ctl_heap_print(MARK "%s", body);
	free(body);
	if (strcmp(ctl_machine_read("", "%s", path).text, content) == 0) {
		free(content);
		return false;
	}
	add(plan, (struct ctl_plan_step){CTL_PLAN_WRITE, ctl_heap_print("%s", path), content});
	return true;
}

bool ctl_plan_remove(struct ctl_plan *plan, const char *path)
{
	if (!ctl_plan_owns(path))
		return false;
	add(plan, (struct ctl_plan_step){CTL_PLAN_REMOVE, ctl_heap_print("%s", path), NULL});
	return true;
}

void ctl_plan_run(struct ctl_plan *plan, const char *format, ...)
{
	char *command;

	PRINT(format, command);
	(void)has_program(plan, command);
	add(plan, (struct ctl_plan_step){CTL_PLAN_RUN, command, NULL});
}

void ctl_plan_reveal(struct ctl_plan *plan, const char *name)
{
	add(plan, (struct ctl_plan_step){CTL_PLAN_REVEAL, ctl_heap_print("%s", name), NULL});
}

static bool take(const struct ctl_plan *plan, const struct ctl_plan_step *step)
{
	if (step->action == CTL_PLAN_REVEAL) {
		return dprintf(STDOUT_FILENO,
			       "Keep %s away from this machine. It is printed only once:\n%s\n",
			       step->subject, plan->secret) > 0;
	}
	if (step->action == CTL_PLAN_RUN)
		return execute(plan, step->subject, STDERR_FILENO);
	if (step->action == CTL_PLAN_WRITE ? write_file(step->subject, step->content)
					   : unlink(step->subject) == 0)
		return true;
	ctl_complain("%s: %s", step->subject, strerrordesc_np(errno));
	return false;
}

bool ctl_plan_apply(const struct ctl_plan *plan)
{
	size_t done = 0;

	(void)umask(022);
	while (done < plan->count && take(plan, &plan->steps[done]))
		done++;
	for (size_t i = done; i < plan->count; i++) {
		ctl_complain("%s: %s %s", i == done ? "failed" : "not done",
			     verbs[plan->steps[i].action], plan->steps[i].subject);
	}
	return done == plan->count;
}

void ctl_plan_fini(struct ctl_plan *plan)
{
	for (size_t i = 0; i < plan->count; i++) {
		free(plan->steps[i].subject);
		free(plan->steps[i].content);
	}
	free(plan->steps);
	free(plan->secret);
	free(plan->text);
	*plan = (struct ctl_plan){0};
}

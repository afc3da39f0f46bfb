/*
 * The plan of `quorate setup`: files to write or remove, and programs to run. Building a plan
 * changes nothing. The main thread only.
 */
#ifndef CTL_CLI_SETUP_PLAN_H
#define CTL_CLI_SETUP_PLAN_H

#include <stdbool.h>
#include <stddef.h>

struct ctl_plan_step {
	enum { CTL_PLAN_WRITE, CTL_PLAN_REMOVE, CTL_PLAN_RUN, CTL_PLAN_REVEAL } action;
	char *subject; /* a path, a command with spaces between its words, or the secret's name */
	char *content; /* of a file to write; otherwise NULL */
};

struct ctl_plan {
	struct ctl_plan_step *steps;
	size_t count;
	char *text;	  /* the plan as it is printed; NULL: empty */
	char *secret;	  /* the standard input of every command, or NULL; the plan frees it */
	bool is_refused;  /* a reason was printed, and the plan must not be applied */
	bool needs_grub;  /* a drop-in of GRUB is not in its menu */
	bool lacks_words; /* there is no GRUB, so the operator edits the kernel's command line */
	bool needs_reboot;
};

void ctl_plan_fini(struct ctl_plan *plan);

/** Add a line to the printed plan. */
void ctl_plan_say(struct ctl_plan *plan, const char *format, ...)
	__attribute__((format(printf, 2, 3)));
/** Print why the plan must not be applied. Returns false. */
bool ctl_plan_refuse(struct ctl_plan *plan, const char *format, ...)
	__attribute__((format(printf, 2, 3)));
/**
 * Plan a file with this content, below a line that marks it as setup's. Returns false if the file
 * is already so. A file without the mark refuses the plan.
 */
bool ctl_plan_write(struct ctl_plan *plan, const char *path, const char *format, ...)
	__attribute__((format(printf, 3, 4)));
/** Plan to remove a file. Returns false if it is missing or lacks the mark. */
bool ctl_plan_remove(struct ctl_plan *plan, const char *path);
/** Plan a command, which no shell will see. A missing program refuses the plan. */
void ctl_plan_run(struct ctl_plan *plan, const char *format, ...)
	__attribute__((format(printf, 2, 3)));
/** Plan to print the secret under this name. The step fails if standard output does. */
void ctl_plan_reveal(struct ctl_plan *plan, const char *name);

/** Take the steps in order. After a failure, prints the steps that remain and returns false. */
bool ctl_plan_apply(const struct ctl_plan *plan);

/** True if setup has written this file. */
bool ctl_plan_owns(const char *path);
/**
 * Run a command that changes nothing, now. Returns its output, to free. If it fails, refuses the
 * plan and returns NULL.
 */
char *ctl_plan_query(struct ctl_plan *plan, const char *format, ...)
	__attribute__((format(printf, 2, 3)));
/** Run a command that changes nothing, now. Returns true if it succeeds. */
bool ctl_plan_test(const struct ctl_plan *plan, const char *format, ...)
	__attribute__((format(printf, 2, 3)));

#endif

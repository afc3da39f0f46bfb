/*
 * Reading what the kernel tells of a machine in /proc and /sys. Everything goes through one root,
 * "" for this machine, so that tests can show another one's files. Paths are given as to printf.
 */
#ifndef CTL_CLI_MACHINE_H
#define CTL_CLI_MACHINE_H

#include <glob.h>
#include <sched.h>
#include <stdbool.h>

/** What a small file holds; "" where it is not there. */
struct ctl_machine_text {
	char text[4096];
};

/** A path below the root. */
struct ctl_machine_text ctl_machine_path(const char *root, const char *format, ...)
	__attribute__((format(printf, 2, 3)));
/** The content without trailing white space, at most what fits. */
struct ctl_machine_text ctl_machine_read(const char *root, const char *format, ...)
	__attribute__((format(printf, 2, 3)));
/** The last part of what a symbolic link points to. */
struct ctl_machine_text ctl_machine_link(const char *root, const char *format, ...)
	__attribute__((format(printf, 2, 3)));
bool ctl_machine_has(const char *root, const char *format, ...)
	__attribute__((format(printf, 2, 3)));
/** True if a line of this file contains `text`, and is no comment. */
bool ctl_machine_file_has(const char *path, const char *text);

/** True if a path matches this pattern. */
bool ctl_machine_has_match(const char *root, const char *format, ...)
	__attribute__((format(printf, 2, 3)));
/** The paths that match a pattern; to globfree(). */
glob_t ctl_machine_list(const char *root, const char *format, ...)
	__attribute__((format(printf, 2, 3)));

/* ---- sets of CPUs in the kernel's notation: "0-3,8" ---- */

struct ctl_cpus_text {
	char text[128];
};

/** What is no such list stands for the empty set, as "" does. */
cpu_set_t ctl_machine_cpus(const char *text);
/** The notation; cut with "..." where it is long. */
struct ctl_cpus_text ctl_machine_cpus_text(const cpu_set_t *cpus);
/** Those of `a` that `b` does not have. */
cpu_set_t ctl_machine_cpus_without(const cpu_set_t *a, const cpu_set_t *b);

#endif

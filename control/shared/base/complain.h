/*
 * What a person is told on stderr, and what a script is told by the exit code. Every message names
 * the cause and the next step.
 */
#ifndef CTL_BASE_COMPLAIN_H
#define CTL_BASE_COMPLAIN_H

#include <stdbool.h>

enum ctl_exit {
	CTL_EXIT_OK = 0,
	CTL_EXIT_FAILED = 1,
	CTL_EXIT_USAGE = 2,
	CTL_EXIT_UNHEALTHY = 3,
	CTL_EXIT_CONFLICT = 4, /* a condition or a fence refused an append */
	CTL_EXIT_ABORTED = 5,  /* the nodes have aborted a transaction */
	CTL_EXIT_IN_DOUBT = 6, /* a transaction may or may not be committed */
};

/**
 * One line on stderr, "quorate: " in front of it; a progress bar in its way is wiped first. Any
 * thread.
 */
void ctl_complain(const char *format, ...) __attribute__((format(printf, 1, 2)));
/** Drop this thread's messages, during a step that the command can do without. */
void ctl_complain_mute(bool mutes);

/**
 * From now on this is a daemon, which looks at the same trouble again and again: the same message
 * is told once a minute at most, with how often it was meant.
 * @param program  stands in front of messages; outlives the process. Call before there are threads.
 */
void ctl_complain_as_daemon(const char *program);

#endif

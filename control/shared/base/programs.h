/* Finds Quorate's other programs, and creates processes for them. */
#ifndef CTL_BASE_PROGRAMS_H
#define CTL_BASE_PROGRAMS_H

#include <signal.h>
#include <sys/types.h>

/** The folder of this binary, to free(). */
char *ctl_programs_own_folder(void);
/** Look beside this binary, in the build tree, and where it is installed. To free(), or NULL. */
char *ctl_programs_find(const char *program, const char *build_folder);

/**
 * Like fork(), but the child gets `orphan_signal` when the calling thread ends. If the parent has
 * ended before the child first runs, the child exits and this function does not return in it.
 * Context: async-signal-safe.
 */
pid_t ctl_programs_fork(int orphan_signal);
/**
 * In a child: run the user's command with default signal handlers and this mask (NULL: unchanged).
 * If the command cannot be run, print the reason and exit with 126 or 127, as a shell does.
 */
_Noreturn void ctl_programs_exec(char **command, const sigset_t *mask);
/** Wait for a child to end, despite signals. Returns its status as waitpid(2) gives it. */
int ctl_programs_wait(pid_t child);
/** The exit code that a shell reports for such a status: after a signal, 128 plus its number. */
int ctl_programs_exit_code(int status);

#endif

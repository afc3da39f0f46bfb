/* Finds Quorate's other programs, and creates processes for them. */
#ifndef CTL_BASE_PROGRAMS_H
#define CTL_BASE_PROGRAMS_H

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

#endif

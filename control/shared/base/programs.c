/* Finds Quorate's other programs, and creates processes for them. Owns nothing. */
#include "control/shared/base/programs.h"

#include "control/shared/base/complain.h"
#include "control/shared/base/heap.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#define EXIT_NOT_RUN 126
#define EXIT_NOT_FOUND 127
#define EXIT_SIGNAL 128

char *ctl_programs_own_folder(void)
{
	char *self = realpath("/proc/self/exe", NULL);

	if (self == NULL)
		return ctl_heap_print("%s", QUORATE_BINDIR);
	*strrchr(self, '/') = '\0';
	return self;
}

char *ctl_programs_find(const char *program, const char *build_folder)
{
	char *folder = ctl_programs_own_folder();
	char *places[] = {
		ctl_heap_print("%s/%s", folder, program),
		ctl_heap_print("%s/../%s/%s", folder, build_folder, program),
		ctl_heap_print("%s/%s", QUORATE_BINDIR, program),
	};
	char *found = NULL;

	for (size_t i = 0; i < sizeof(places) / sizeof(places[0]); i++) {
		if (found == NULL && access(places[i], X_OK) == 0) {
			found = places[i];
		} else {
			free(places[i]);
		}
	}
	free(folder);
	return found;
}

pid_t ctl_programs_fork(int orphan_signal)
{
	pid_t parent = getpid();
	pid_t child = fork();

	if (child == 0 && (prctl(PR_SET_PDEATHSIG, orphan_signal) != 0 || getppid() != parent))
		_exit(EXIT_FAILURE);
	return child;
}

void ctl_programs_exec(char **command, const sigset_t *mask)
{
	int error;

	(void)signal(SIGINT, SIG_DFL);
	(void)signal(SIGTERM, SIG_DFL);
	(void)signal(SIGPIPE, SIG_DFL);
	(void)pthread_sigmask(SIG_SETMASK, mask, NULL);
	(void)execvp(command[0], command);
	error = errno;
	ctl_complain("'%s' cannot be run (%s): check the words after '--'", command[0],
		     strerrordesc_np(error));
	_exit(error == ENOENT ? EXIT_NOT_FOUND : EXIT_NOT_RUN);
}

int ctl_programs_wait(pid_t child)
{
	int status = 0;

	while (waitpid(child, &status, 0) < 0 && errno == EINTR)
		;
	return status;
}

int ctl_programs_exit_code(int status)
{
	return WIFSIGNALED(status) ? EXIT_SIGNAL + WTERMSIG(status) : WEXITSTATUS(status);
}

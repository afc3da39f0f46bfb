/* Finds Quorate's other programs, and creates processes for them. Owns nothing. */
#include "control/shared/base/programs.h"

#include "control/shared/base/heap.h"

#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>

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

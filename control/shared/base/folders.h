/*
 * Folders for the files that a command keeps for its user.
 */
#ifndef CTL_BASE_FOLDERS_H
#define CTL_BASE_FOLDERS_H

#include <errno.h>
#include <string.h>
#include <sys/stat.h>

/** Create the folders above a file, like mkdir -p. Returns 0, or the first failure's errno. */
static inline int ctl_folders_make(char *path)
{
	int error = 0;

	for (char *slash = strchr(path + 1, '/'); slash != NULL; slash = strchr(slash + 1, '/')) {
		*slash = '\0';
		if (mkdir(path, 0700) != 0 && errno != EEXIST && error == 0)
			error = errno;
		*slash = '/';
	}
	return error;
}

#endif

/*
 * Writes texts as a tar archive in POSIX's ustar format, compressed with gzip.
 */
#ifndef CTL_CLI_DOCTOR_TAR_H
#define CTL_CLI_DOCTOR_TAR_H

#include <stdbool.h>
#include <stddef.h>

struct ctl_tar_file {
	const char *name;
	char *text;
};

/** Closes `fd`. A folder and a name have less than 100 bytes each. A failure sets errno. */
bool ctl_tar_write(int fd, const char *folder, const struct ctl_tar_file *files, size_t count);

#endif

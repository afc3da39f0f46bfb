/*
 * Without O_DIRECT a start would read back what it wrote before, and not what the disk holds. A
 * page whose write failed stays in the kernel's cache, with the new bytes and as if it were on the
 * disk: a process that was told of the failure stops, and the next one would take an entry or a
 * vote for durable that is nowhere. So what the cache has of a group's files is given up before
 * anything of them is read.
 *
 * What is still to be written goes out first, since only clean pages can be given up. That fails
 * once for a write that failed before, if nobody was told of it; the second time it is the disk.
 */
#include "storage/io/internal.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

/** @return 0 or errno. */
static int forget_file(int folder, const char *name)
{
	int fd = openat(folder, name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
	struct stat status;
	int result = 0;

	if (fd < 0)
		return 0; /* whoever needs it will say so */
	if (fstat(fd, &status) != 0 ||
	    (S_ISREG(status.st_mode) && fdatasync(fd) != 0 && fdatasync(fd) != 0)) {
		result = errno;
	} else if (S_ISREG(status.st_mode)) {
		result = posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
	}
	(void)close(fd);
	return result;
}

enum qr_error io_forget_cached(int folder, const char *name, struct store_problem *problem)
{
	DIR *stream = store_folder_list(folder);
	int result = 0;

	if (stream == NULL)
		return io_told(problem, name, errno);
	for (const char *file; result == 0 && (file = store_folder_next(stream)) != NULL;)
		result = forget_file(folder, file);
	(void)closedir(stream);
	return result == 0 ? QR_OK : io_told(problem, name, result);
}

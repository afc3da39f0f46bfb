/* Replaces files; see file.h. Owns no state. */
#include "dataplane/host/file.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

/* A name that snprintf cuts is still longer than PATH_MAX, so the kernel refuses it. */
bool dp_file_begin(struct dp_file *ret_file, const char *path, mode_t mode)
{
	*ret_file = (struct dp_file){.path = path};
	(void)snprintf(ret_file->temporary, sizeof(ret_file->temporary), "%s.tmp", path);
	(void)unlink(ret_file->temporary);
	ret_file->fd = open(ret_file->temporary, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode);
	return ret_file->fd >= 0;
}

bool dp_file_begin_secret(struct dp_file *ret_file, const char *path)
{
	*ret_file = (struct dp_file){.path = path};
	(void)snprintf(ret_file->temporary, sizeof(ret_file->temporary), "%s.new-XXXXXX", path);
	ret_file->fd = mkostemp(ret_file->temporary, O_CLOEXEC);
	return ret_file->fd >= 0;
}

bool dp_file_end(struct dp_file *file, bool is_written)
{
	bool is_done;
	int cause;

	if (file->fd < 0)
		return false;
	is_done = is_written && fsync(file->fd) == 0;
	is_done = close(file->fd) == 0 && is_done &&
		  (file->must_be_new ? link : rename)(file->temporary, file->path) == 0;
	cause = errno;
	if (!is_done || file->must_be_new)
		(void)unlink(file->temporary);
	errno = cause;
	return is_done;
}

bool dp_file_sync_name(const char *path)
{
	char copy[PATH_MAX];
	bool is_synced;
	int fd;

	(void)snprintf(copy, sizeof(copy), "%s", path);
	/* NOLINTNEXTLINE(concurrency-mt-unsafe): glibc's works in its argument alone */
	fd = open(dirname(copy), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (fd < 0)
		return false;
	is_synced = fsync(fd) == 0;
	(void)close(fd);
	return is_synced;
}

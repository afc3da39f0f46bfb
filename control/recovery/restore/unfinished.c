/*
 * The directory of an interrupted restore (unfinished.h). A record is its size, its bytes, and a
 * checksum that continues from the key through all earlier records. Records hold the program's own
 * structures, so the key includes the program's file.
 *
 * A crash leaves a last record that does not count, and the folder of a group without a record.
 */
#include "control/recovery/restore/unfinished.h"

#include "consensus/base/assert.h"
#include "consensus/base/crc.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

#define RECORDS_NAME "restore-progress"
/* docs/formats/log.md */
#define UNFINISHED_NAME "group-unfinished"
#define IDENTITY_NAME "node"
#define GROUP_PREFIX "group-"

/** Only a restore creates the folder, and no node has opened a directory without an identity. */
static bool is_unfinished(int folder)
{
	return faccessat(folder, UNFINISHED_NAME, F_OK, 0) == 0 &&
	       faccessat(folder, IDENTITY_NAME, F_OK, 0) != 0 && errno == ENOENT;
}

enum qr_error tool_unfinished_take(const char *path, struct store_directory *ret_directory,
				   struct store_problem *ret_problem)
{
	struct store_directory directory = {.fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC),
					    .lock_fd = -1};
	enum qr_error error = QR_OK;

	if (!is_unfinished(directory.fd)) {
		store_directory_close(&directory);
		return store_directory_create(path, ret_directory, ret_problem);
	}
	directory.lock_fd = openat(directory.fd, "lock", O_RDWR | O_CREAT | O_CLOEXEC, 0640);
	if (directory.lock_fd < 0) {
		error = store_problem_set(ret_problem, QR_IO, "%s: %s", path,
					  strerrordesc_np(errno));
	} else if (flock(directory.lock_fd, LOCK_EX | LOCK_NB) != 0 ||
		   !is_unfinished(directory.fd)) {
		error = store_problem_set(ret_problem, QR_LOCKED,
					  "another restore is writing %s: wait for it, or stop it",
					  path);
	}
	if (error == QR_OK) {
		*ret_directory = directory;
	} else {
		store_directory_close(&directory);
	}
	return error;
}

void tool_unfinished_begin(struct tool_unfinished *unfinished,
			   const struct store_directory *directory, struct qr_span key)
{
	struct stat program = {0};

	(void)stat("/proc/self/exe", &program);
	unfinished->fd = openat(directory->fd, RECORDS_NAME, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	unfinished->is_open = unfinished->fd >= 0;
	unfinished->crc = qr_crc32c((uint32_t)(program.st_size ^ program.st_mtime << 8), key.data,
				    key.size_bytes);
}

bool tool_unfinished_read(struct tool_unfinished *unfinished, struct archive_buffer *record)
{
	off_t at = (off_t)unfinished->end_bytes;
	uint64_t size_bytes;
	struct stat file;
	uint32_t crc;

	record->size_bytes = 0;
	if (!unfinished->is_open || fstat(unfinished->fd, &file) != 0 ||
	    pread(unfinished->fd, &size_bytes, sizeof(size_bytes), at) != sizeof(size_bytes) ||
	    size_bytes > (uint64_t)file.st_size)
		return false;
	const struct iovec parts[] = {{archive_buffer_reserve(record, size_bytes), size_bytes},
				      {&crc, sizeof(crc)}};

	if (preadv(unfinished->fd, parts, 2, at + (off_t)sizeof(size_bytes)) !=
		    (ssize_t)(size_bytes + sizeof(crc)) ||
	    crc != qr_crc32c(unfinished->crc, record->data, size_bytes))
		return false;
	record->size_bytes = size_bytes;
	unfinished->crc = crc;
	unfinished->end_bytes += sizeof(size_bytes) + size_bytes + sizeof(crc);
	return true;
}

void tool_unfinished_add(struct tool_unfinished *unfinished, const struct archive_buffer *record)
{
	uint64_t size_bytes = record->size_bytes;
	uint32_t crc = qr_crc32c(unfinished->crc, record->data, size_bytes);
	const struct iovec parts[] = {
		{&size_bytes, sizeof(size_bytes)}, {record->data, size_bytes}, {&crc, sizeof(crc)}};

	if (!unfinished->is_open)
		return;
	/* A failed write ends the chain of checksums, so the next restore only repeats more. */
	(void)!pwritev(unfinished->fd, parts, 3, (off_t)unfinished->end_bytes);
	unfinished->crc = crc;
	unfinished->end_bytes += sizeof(size_bytes) + size_bytes + sizeof(crc);
}

enum qr_error tool_unfinished_clear(struct tool_unfinished *unfinished,
				    struct store_directory *directory,
				    bool (*is_kept)(void *context, qr_group group), void *context,
				    struct store_problem *ret_problem)
{
	DIR *stream;

	QR_ASSERT(is_unfinished(directory->fd)); /* so no node has ever had these files */
	/* Records of another key must not outlive their files. */
	if ((unfinished->is_open && (ftruncate(unfinished->fd, (off_t)unfinished->end_bytes) != 0 ||
				     fsync(unfinished->fd) != 0)) ||
	    (stream = fdopendir(openat(directory->fd, ".", O_RDONLY | O_CLOEXEC))) == NULL) {
		return store_problem_set(ret_problem, QR_IO, "the new directory: %s",
					 strerrordesc_np(errno));
	}
	for (const char *file; (file = store_folder_next(stream)) != NULL;) {
		char *end;
		qr_group group;

		if (strncmp(file, GROUP_PREFIX, strlen(GROUP_PREFIX)) != 0)
			continue;
		group = (qr_group)strtoul(file + strlen(GROUP_PREFIX), &end, 16);
		if (*end == '\0' && !is_kept(context, group))
			store_directory_discard_group(directory, group);
	}
	(void)closedir(stream);
	unfinished->is_cleared = true;
	return QR_OK;
}

bool tool_unfinished_may_continue(const struct tool_unfinished *unfinished,
				  const struct store_directory *directory, enum qr_error error)
{
	if (!unfinished->is_cleared) /* a mistyped option must not cost an earlier attempt's work */
		return faccessat(directory->fd, RECORDS_NAME, F_OK, 0) == 0;
	return unfinished->end_bytes != 0 &&
	       (error == QR_IO || error == QR_DENIED || error == QR_CONFIG);
}

enum qr_error tool_unfinished_end(struct tool_unfinished *unfinished,
				  const struct store_directory *directory,
				  struct store_problem *ret_problem)
{
	if (unfinished->is_open)
		(void)close(unfinished->fd);
	*unfinished = (struct tool_unfinished){0};
	if (unlinkat(directory->fd, RECORDS_NAME, 0) == 0 ? fsync(directory->fd) == 0
							  : errno == ENOENT)
		return QR_OK;
	return store_problem_set(ret_problem, QR_IO, "the file '" RECORDS_NAME "': %s",
				 strerrordesc_np(errno));
}

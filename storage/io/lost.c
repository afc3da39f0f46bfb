/*
 * A node that starts without the data that it had: its disk was replaced, or its directory emptied.
 * DIR/lost-data says so from before the first group's folder is made until the last one is there,
 * so that a start which fails in between, or loses power, is not followed by one that takes what is
 * missing for new.
 *
 * An empty directory does not say whether it is new: its file system may not be mounted.
 * DIR/unproven says so from before its identity is written until the node's groups have found that
 * nobody else had anything either (consensus/raft/found.c). Directories that came to be in another
 * way, from a backup or by an earlier release, are taken as they are.
 */
#include "storage/format/slot.h"
#include "storage/io/internal.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#define LOST_NAME "lost-data"
#define UNPROVEN_NAME "unproven"

void io_find_lost(struct store_directory *directory)
{
	directory->lost_data = faccessat(directory->fd, LOST_NAME, F_OK, 0) == 0;
	directory->unproven = faccessat(directory->fd, UNPROVEN_NAME, F_OK, 0) == 0;
}

/** Create an empty file, with its name durable. */
static enum qr_error mark(int folder, const char *name, struct store_problem *problem)
{
	int fd = openat(folder, name, O_WRONLY | O_CREAT | O_CLOEXEC, IO_FILE_MODE);

	if (fd < 0 || close(fd) != 0 || fsync(folder) != 0)
		return io_told(problem, name, errno);
	return QR_OK;
}

/** Remove such a file durably, if `is_marked` says that it exists, and clear that flag. */
static enum qr_error unmark(int folder, const char *name, bool *is_marked,
			    struct store_problem *problem)
{
	if (*is_marked && (unlinkat(folder, name, 0) != 0 || fsync(folder) != 0))
		return io_told(problem, name, errno);
	*is_marked = false;
	return QR_OK;
}

enum qr_error io_doubt(int folder, struct store_problem *problem)
{
	return mark(folder, UNPROVEN_NAME, problem);
}

enum qr_error store_directory_prove(struct store_directory *directory,
				    struct store_problem *ret_problem)
{
	return unmark(directory->fd, UNPROVEN_NAME, &directory->unproven, ret_problem);
}

enum qr_error store_directory_lose(struct store_directory *directory, const char *path,
				   struct store_problem *ret_problem)
{
	enum qr_error error;

	if (directory->lost_data)
		return QR_OK;
	if (io_has_groups(directory->fd)) {
		return store_problem_set(
			ret_problem, QR_CONFIG,
			"%s holds logs, so --lost-data is not for this start: leave "
			"it out, or, if those are not what the node had, empty the "
			"directory first",
			path);
	}
	error = mark(directory->fd, LOST_NAME, ret_problem);
	if (error != QR_OK)
		return error;
	directory->lost_data = true;
	return store_directory_prove(directory, ret_problem); /* there is no doubt */
}

enum qr_error store_directory_found(struct store_directory *directory,
				    struct store_problem *ret_problem)
{
	return unmark(directory->fd, LOST_NAME, &directory->lost_data, ret_problem);
}

/* In place, for a ring has the file open. A crash leaves a slot that is damaged, which says the
 * same. */
enum qr_error store_directory_lose_group(struct store_directory *directory, qr_group group,
					 struct store_problem *ret_problem)
{
	uint8_t bytes[STORE_SLOTS * STORE_SLOT_BYTES];
	char name[IO_PATH_BYTES];

	io_file_path(name, group, IO_STATE_SEGMENT);
	memset(bytes, 0xff, sizeof(bytes));
	return io_overwrite(directory->fd, name, (struct qr_span){bytes, sizeof(bytes)},
			    ret_problem);
}

/*
 * Groups that come and go while a ring is in use. The ring has room for them from the start: a
 * place in its list, and the slot of a state file in the kernel's table, both empty.
 *
 * The folder and the state file are opened by whoever made them, outside of the poll loop; here
 * they are registered, which the kernel wants of the ring's own thread, and which does not wait.
 */
#include "storage/io/internal.h"

#include "consensus/base/assert.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

/**
 * Some files take O_DIRECT, and their writes go through the page cache all the same: on ext4 with
 * data=journal, or with chattr +j. statx tells since Linux 6.1, by an alignment of 0.
 */
static bool is_direct(int fd)
{
#ifdef STATX_DIOALIGN
	struct statx status = {0};

	if (statx(fd, "", AT_EMPTY_PATH, STATX_DIOALIGN, &status) == 0 &&
	    (status.stx_mask & STATX_DIOALIGN) != 0)
		return status.stx_dio_mem_align != 0;
#else
	(void)fd;
#endif
	return true;
}

enum qr_error store_directory_open_group(struct store_directory *directory, qr_group group,
					 struct store_group_files *ret_files,
					 struct store_problem *ret_problem)
{
	struct store_group_files files = {.folder = -1, .state = -1};
	int flags = O_RDWR | O_CLOEXEC | (directory->direct ? O_DIRECT : 0);
	char name[STORE_NAME_BYTES];
	enum qr_error error;

	store_group_name(name, group);
	files.folder = openat(directory->fd, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (files.folder < 0)
		return io_told(ret_problem, name, errno);
	files.state = openat(files.folder, STORE_STATE_NAME, flags);
	if (files.state >= 0 && (!directory->direct || is_direct(files.state))) {
		*ret_files = files;
		return QR_OK;
	}
	error = files.state < 0
			? io_told(ret_problem, name, errno)
			: store_problem_set(
				  ret_problem, QR_NO_DIRECT_IO,
				  "%s: the file system takes O_DIRECT, but keeps writes in "
				  "the page cache, as ext4 does with data=journal: mount it "
				  "with data=ordered, or run with --direct-io=off",
				  name);
	store_group_files_close(&files);
	return error;
}

void store_group_files_close(struct store_group_files *files)
{
	if (files->state > 0)
		(void)close(files->state);
	if (files->folder > 0)
		(void)close(files->folder);
	*files = (struct store_group_files){.folder = -1, .state = -1};
}

void store_io_attach(struct store_io *io, qr_group group, const struct store_group_files *files)
{
	uint32_t number = 0;

	io_enable(io);
	while (number < io->group_count && !io->groups[number].vacant)
		number++;
	QR_ASSERT(number < io->group_count);
	io->groups[number] =
		(struct io_group){.group = group, .fd = files->folder, .hint = IO_NONE};
	io->numbers[number] = group;
	(void)io_uring_register_files_update(&io->ring, number, &files->state, 1);
	io_journal_begin(io, files->journal);
}

bool store_io_detach(struct store_io *io, qr_group group)
{
	uint32_t number = io_group_find(io, group);
	const int none = -1;

	/* The group may come back with new files, which a replay must not touch. */
	if (io->journal != NULL && !store_journal_release(io->journal, number)) {
		(void)store_io_submit(io, NULL, 0); /* what the release has begun */
		return false;
	}
	io_files_drop(io, number);
	(void)io_uring_register_files_update(&io->ring, number, &none, 1);
	io->groups[number] = (struct io_group){.vacant = true, .fd = -1, .hint = IO_NONE};
	return true;
}

/*
 * The node's reserve: disk space for the writes that lead to free space, such as frames, snapshots
 * and trim entries.
 *
 * If such an operation finds the disk full, it releases the whole reserve and tries once more. No
 * log then grows until the reserve is complete again. All cores share the reserve. Its file has no
 * name, so a stop or a crash frees the space for the next start.
 */
#include "storage/io/internal.h"

#include <fcntl.h>
#include <stdlib.h>
#include <sys/statvfs.h>
#include <unistd.h>

#define RESERVE_BYTES_MAX ((uint64_t)32 << 20)
#define DISK_PART 64u /* the most that the reserve takes of a small disk */

struct store_reserve {
	int fd;
	uint64_t size_bytes;
	_Atomic uint32_t borrowers; /* requests that have released it, and have not finished */
	_Atomic uint32_t releases;
	_Atomic uint32_t refilled; /* equals `releases` while the reserve is complete */
};

struct store_reserve *io_reserve_create(int folder)
{
	struct statvfs disk;
	struct store_reserve *reserve =
		fstatvfs(folder, &disk) == 0 ? calloc(1, sizeof(*reserve)) : NULL;

	if (reserve == NULL)
		return NULL;
	reserve->size_bytes =
		qr_earlier(RESERVE_BYTES_MAX, disk.f_blocks / DISK_PART * disk.f_frsize);
	reserve->fd = openat(folder, ".", O_TMPFILE | O_RDWR | O_CLOEXEC, IO_FILE_MODE);
	if (reserve->fd < 0) {
		free(reserve);
		return NULL;
	}
	/* A start on a full disk may need the little space that is left. */
	reserve->releases = disk.f_bavail * disk.f_frsize < 2 * reserve->size_bytes ||
			    fallocate(reserve->fd, 0, 0, (off_t)reserve->size_bytes) != 0;
	return reserve;
}

void io_reserve_destroy(struct store_reserve *reserve)
{
	if (reserve != NULL)
		(void)close(reserve->fd);
	free(reserve);
}

static void change(struct store_io *io, uint32_t number, int mode)
{
	struct io_uring_sqe *sqe = io_sqe(io, IO_USER_RESERVE, number);

	io_prep_fallocate(sqe, io->reserve->fd, mode, 0, io->reserve->size_bytes);
	io_uring_sqe_set_data64(sqe, io_user_data(IO_USER_RESERVE, number));
}

bool io_reserve_refill(struct store_io *io, uint32_t number)
{
	struct io_request *request = &io->requests[number];

	if (!request->op.grows || io->reserve == NULL)
		return false;
	request->releases = io->reserve->releases;
	if (request->releases == io->reserve->refilled)
		return false;
	if (io->reserve->borrowers != 0) {
		io_request_finish(io, number, QR_NO_SPACE);
	} else {
		change(io, number, 0);
	}
	return true;
}

bool io_reserve_release(struct store_io *io, uint32_t number, enum qr_error result)
{
	struct io_request *request = &io->requests[number];

	if (request->has_borrowed) {
		io->reserve->borrowers--;
		return false;
	}
	if (result != QR_NO_SPACE || io->reserve == NULL || !store_op_may_borrow(&request->op))
		return false;
	request->has_borrowed = true;
	request->syncs_folder = request->written = false;
	io->reserve->borrowers++;
	io->reserve->releases++;
	change(io, number, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE);
	return true;
}

bool io_reserve_changed(struct store_io *io, uint32_t number, int result)
{
	if (io->requests[number].has_borrowed)
		return true;
	if (result < 0 && store_error_of(-result) == QR_NO_SPACE) {
		io_request_finish(io, number, QR_NO_SPACE);
		return false;
	}
	/* After any other error, the node does without a reserve. */
	io->reserve->refilled = io->requests[number].releases;
	return true;
}

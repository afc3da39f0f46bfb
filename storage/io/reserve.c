/*
 * The node's reserves: disk space for the writes that lead to free space. The *main* reserve serves
 * frames, snapshots and trim entries. Compaction has its own, because a base may use all of it.
 *
 * If such an operation finds the disk full, it releases its whole reserve and tries once more. No
 * log then grows until both reserves are complete again, and compaction waits for the main one.
 * All cores share the reserves. Their files have no names, so a stop or a crash frees the space for
 * the next start.
 *
 * Where compaction needs more than its reserve, the large compacted logs also stop growing while
 * that much is still free. This *headroom* is no file, so cleaners see it as free space. Other logs
 * may take it, because one partition must not stop a node whose disk has room.
 */
#include "storage/io/reserve.h"

#include "consensus/base/reserve.h"
#include "storage/io/internal.h"

#include <fcntl.h>
#include <stdlib.h>
#include <sys/statvfs.h>
#include <unistd.h>

#define RELEASE (FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE)

enum { MAIN, COMPACTION, RESERVES };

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
	struct store_reserve *reserves =
		fstatvfs(folder, &disk) == 0 ? calloc(RESERVES, sizeof(*reserves)) : NULL;
	uint64_t needed_bytes = 0;

	if (reserves == NULL)
		return NULL;
	reserves[MAIN].size_bytes = qr_reserve_bytes(disk.f_blocks * disk.f_frsize);
	reserves[COMPACTION].size_bytes =
		qr_compaction_reserve_bytes(disk.f_blocks * disk.f_frsize);
	for (struct store_reserve *reserve = reserves; reserve < reserves + RESERVES; reserve++) {
		reserve->size_bytes -= reserve->size_bytes % QR_BLOCK_BYTES;
		reserve->fd = openat(folder, ".", O_TMPFILE | O_RDWR | O_CLOEXEC, IO_FILE_MODE);
		/* A start on a full disk may need the little space that is left. */
		needed_bytes += 2 * reserve->size_bytes;
		reserve->releases = disk.f_bavail * disk.f_frsize < needed_bytes ||
				    fallocate(reserve->fd, 0, 0, (off_t)reserve->size_bytes) != 0;
	}
	if (reserves[MAIN].fd >= 0 && reserves[COMPACTION].fd >= 0)
		return reserves;
	io_reserve_destroy(reserves);
	return NULL;
}

void io_reserve_destroy(struct store_reserve *reserves)
{
	for (unsigned r = 0; reserves != NULL && r < RESERVES; r++) {
		if (reserves[r].fd >= 0)
			(void)close(reserves[r].fd);
	}
	free(reserves);
}

static void change(struct store_io *io, uint32_t number, const struct store_reserve *reserve,
		   int mode)
{
	struct io_uring_sqe *sqe = io_sqe(io, IO_USER_RESERVE, number);

	io_prep_fallocate(sqe, reserve->fd, mode, 0, reserve->size_bytes);
}

/** Start to release the reserve. Nothing refills it until `borrowers` falls again. */
static void borrow(struct store_io *io, uint32_t number, struct store_reserve *reserve)
{
	reserve->borrowers++;
	reserve->releases++;
	change(io, number, reserve, RELEASE);
}

void io_reserve_lend(struct store_io *io)
{
	if (io->reserve == NULL)
		return;
	io->inflight++;
	borrow(io, IO_NONE, &io->reserve[MAIN]);
}

void io_reserve_end_loan(struct store_io *io)
{
	if (io->reserve != NULL)
		io->reserve[MAIN].borrowers--;
}

uint64_t store_io_keep_free(struct store_io *io, uint64_t size_bytes)
{
	bool is_needed = io->reserve != NULL && size_bytes > io->reserve[COMPACTION].size_bytes;

	io->headroom_bytes = is_needed ? size_bytes : 0;
	return io->headroom_bytes;
}

static bool takes_headroom(const struct store_io *io, const struct store_op *op)
{
	uint64_t taken_bytes =
		op->whole && op->kind == STORE_OP_PREPARE ? op->file_bytes : op->size_bytes;
	struct statvfs disk;

	return op->grows && op->keeps_headroom && io->reserve != NULL && io->headroom_bytes != 0 &&
	       fstatvfs(io->reserve[COMPACTION].fd, &disk) == 0 &&
	       disk.f_bavail * disk.f_frsize < io->headroom_bytes + taken_bytes;
}

bool io_reserve_refill(struct store_io *io, uint32_t number)
{
	struct io_request *request = &io->requests[number];
	unsigned needed = request->op.grows ? RESERVES : request->op.compacts ? COMPACTION : 0;

	for (unsigned r = 0; io->reserve != NULL && r < needed; r++) {
		struct store_reserve *reserve = &io->reserve[r];

		request->releases = reserve->releases;
		if (request->releases == reserve->refilled)
			continue;
		if (reserve->borrowers != 0) {
			io_request_finish(io, number, QR_NO_SPACE);
		} else {
			request->refills = reserve;
			change(io, number, reserve, 0);
		}
		return true;
	}
	if (!takes_headroom(io, &request->op))
		return false;
	io_request_finish(io, number, QR_NO_SPACE);
	return true;
}

bool io_reserve_release(struct store_io *io, uint32_t number, enum qr_error result)
{
	struct io_request *request = &io->requests[number];
	unsigned own = request->op.compacts ? COMPACTION : MAIN;

	if (request->has_borrowed) {
		io->reserve[own].borrowers--;
		return false;
	}
	if (result != QR_NO_SPACE || io->reserve == NULL ||
	    !(request->op.compacts || store_op_may_borrow(&request->op)))
		return false;
	request->has_borrowed = true;
	request->syncs_folder = request->written = false;
	borrow(io, number, &io->reserve[own]);
	return true;
}

bool io_reserve_changed(struct store_io *io, uint32_t number, int result)
{
	struct io_request *request = &io->requests[number];
	struct store_reserve *reserve = request->refills;

	request->refills = NULL;
	if (reserve == NULL)
		return true;
	if (result < 0 && store_error_of(-result) == QR_NO_SPACE) {
		io_request_finish(io, number, QR_NO_SPACE);
		return false;
	}
	/* After any other error, the node does without this reserve. */
	reserve->refilled = request->releases;
	return true;
}

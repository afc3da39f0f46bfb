/*
 * The start counter of a node: DIR/starts, written anew before a start lets anything leave. It
 * gives the incarnation that every datagram carries; peers take a lower one for the past
 * (dataplane/transport/replay.h), so it must grow whatever happens to clocks and files:
 *
 *   - it is above the one in the file, however the wall clock jumped back;
 *   - it is at least the seconds since 2020 by the wall clock, so a node whose directory was wiped,
 *     or whose file is damaged, is not taken for the past either;
 *   - it is above what peers have heard, if the clock was ahead before the directory was wiped:
 *     they tell the node (dataplane/lcore/founding.c);
 *   - it does not stay at the last number either: the start is refused. Peers remember the highest
 *     one while they run, which is why all nodes have to stop before it can begin anew.
 *
 * A count within the incarnation follows it. The two are the directory's mark (witness.h).
 *
 * Two copies, each in a sector of its own, and the higher one that is sound counts. They are
 * written one after the other, in place, on a file that keeps its block, so that a full disk does
 * not keep a node from starting. A crash damages one of them at most, and then nothing has left
 * yet; damage to one of them later loses nothing. For both the wall clock stands in.
 */
#include "consensus/base/codec.h"
#include "consensus/base/crc.h"
#include "storage/format/put.h"
#include "storage/io/internal.h"
#include "storage/io/witness.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

/* Each copy: 0 magic, 4 incarnation u32, 8 crc (its place zero), 12 count u32 */
#define STARTS_MAGIC 0x3153524eu /* "NRS1" */
#define STARTS_BYTES 16
#define STARTS_COPIES 2
#define STARTS_APART_BYTES 512
#define STARTS_NAME "starts"
#define EPOCH_2020_S 1577836800u

/** The mark of a copy; 0: there is none that can be believed. */
static uint64_t stored_at(int fd, off_t at)
{
	uint8_t bytes[STARTS_BYTES] = {0};
	struct qr_reader reader = qr_reader_over(bytes, sizeof(bytes));
	uint32_t magic;
	uint32_t incarnation;

	if (pread(fd, bytes, sizeof(bytes), at) != (ssize_t)sizeof(bytes))
		return 0;
	magic = qr_read_u32(&reader);
	incarnation = qr_read_u32(&reader);
	if (magic != STARTS_MAGIC ||
	    qr_read_u32(&reader) != qr_crc32c_around(bytes, sizeof(bytes), 8))
		return 0;
	return (uint64_t)incarnation << 32 | qr_read_u32(&reader);
}

static uint64_t stored(int fd)
{
	uint64_t highest = 0;

	for (off_t copy = 0; copy < STARTS_COPIES; copy++)
		highest = qr_later(highest, stored_at(fd, copy * STARTS_APART_BYTES));
	return highest;
}

/** Two threads raise the mark. A reader needs no lock, because one copy is always whole. */
static uint64_t lock_stored(int fd)
{
	while (flock(fd, LOCK_EX) != 0 && errno == EINTR)
		;
	return stored(fd);
}

static int store(int fd, uint64_t mark)
{
	uint8_t bytes[STARTS_BYTES] = {0};

	store_put_u32(bytes, STARTS_MAGIC);
	store_put_u32(bytes + 4, (uint32_t)(mark >> 32));
	store_put_u32(bytes + 12, (uint32_t)mark);
	store_put_u32(bytes + 8, qr_crc32c_around(bytes, sizeof(bytes), 8));
	for (off_t copy = 0; copy < STARTS_COPIES; copy++) {
		errno = ENOSPC; /* for a short write */
		if (pwrite(fd, bytes, sizeof(bytes), copy * STARTS_APART_BYTES) !=
			    (ssize_t)sizeof(bytes) ||
		    fdatasync(fd) != 0)
			return errno;
	}
	return 0;
}

/** @return 0: no number is left. A clock beyond the last one is broken, or it is 2156: it would use
 * up all numbers at once, and is not believed.
 */
static uint32_t next_after(uint32_t before, uint64_t wall_s)
{
	uint64_t clock = wall_s > EPOCH_2020_S ? wall_s - EPOCH_2020_S : 1;

	if (before == UINT32_MAX)
		return 0;
	if (clock > UINT32_MAX || clock <= before)
		return before + 1;
	return (uint32_t)clock;
}

static enum qr_error told(struct store_problem *problem, const char *verb, int number)
{
	return store_problem_set(problem, store_error_of(number),
				 "cannot %s " STARTS_NAME " in the data directory: %s; check its "
				 "disk and its permissions",
				 verb, strerrordesc_np(number));
}

enum qr_error store_directory_begin(struct store_directory *directory, uint64_t wall_s,
				    uint32_t above, uint32_t *ret_incarnation,
				    struct store_problem *ret_problem)
{
	int fd = openat(directory->fd, STARTS_NAME, O_RDWR | O_CREAT | O_CLOEXEC, IO_FILE_MODE);
	uint32_t incarnation;
	uint32_t before;
	int failed;

	if (fd < 0 && store_error_of(errno) == QR_NO_SPACE) {
		*ret_incarnation = next_after(above, wall_s);
		return QR_OK;
	}
	if (fd < 0)
		return told(ret_problem, "open", errno);
	before = (uint32_t)(lock_stored(fd) >> 32);
	directory->is_first = before == 0;
	incarnation = next_after(before > above ? before : above, wall_s);
	failed = incarnation == 0 ? 0 : store(fd, (uint64_t)incarnation << 32);
	if (failed == 0 && fsync(directory->fd) != 0)
		failed = errno;
	(void)close(fd);
	if (incarnation == 0) {
		return store_problem_set(
			ret_problem, QR_TOO_LARGE,
			STARTS_NAME
			" in the data directory has reached its last "
			"number: stop all nodes, check this clock, "
			"remove the file and this node's witness, and start them again");
	}
	if (failed != 0 && store_error_of(failed) != QR_NO_SPACE)
		return told(ret_problem, "write", failed);
	*ret_incarnation = incarnation;
	return QR_OK;
}

uint64_t store_directory_mark(const struct store_directory *directory)
{
	int fd = openat(directory->fd, STARTS_NAME, O_RDONLY | O_CLOEXEC);
	uint64_t mark;

	if (fd < 0)
		return 0;
	mark = stored(fd);
	(void)close(fd);
	return mark;
}

uint64_t store_directory_advance(const struct store_directory *directory)
{
	int fd = openat(directory->fd, STARTS_NAME, O_RDWR | O_CLOEXEC);
	uint64_t mark;

	if (fd < 0)
		return 0;
	mark = lock_stored(fd);
	mark = mark != 0 && store(fd, mark + 1) == 0 ? mark + 1 : 0;
	(void)close(fd);
	return mark;
}

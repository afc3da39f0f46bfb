/*
 * Lets a backup wait until a running node's files have what its journals hold. A backup knows only
 * the data directory and may not write there, so the two sides talk through advisory locks on each
 * journal's file. The locks end with their processes.
 *
 * The node locks byte 1 + p for every position p that it has yet to write back. A backup locks
 * byte 0 while it waits, and the node then writes back without pauses.
 */
#include "storage/io/internal.h"

#include <fcntl.h>
#include <time.h>
#include <unistd.h>

#define PERIOD_NS 100000000
#define STALLED_PERIODS 300

/** A `length` of 0 means all bytes from `start` on. */
static void set_lock(int fd, short type, uint64_t start, uint64_t length)
{
	struct flock lock = {.l_type = type, .l_start = (off_t)start, .l_len = (off_t)length};

	(void)fcntl(fd, F_OFD_SETLK, &lock);
}

/** Returns the other side's lock in this range. Its type is F_UNLCK if there is none. */
static struct flock find_lock(int fd, off_t start, off_t length)
{
	struct flock lock = {.l_type = F_WRLCK, .l_start = start, .l_len = length};

	(void)fcntl(fd, F_OFD_GETLK, &lock);
	return lock;
}

void io_lag_publish(struct store_io *io, qr_ns now_ns)
{
	uint64_t first;
	uint64_t last;

	if (now_ns < io->lag_due_ns)
		return;
	if (store_journal_dirty_range(io->journal, &first, &last)) {
		set_lock(io->journal_fd, F_RDLCK, 1 + first, 1 + last - first);
		set_lock(io->journal_fd, F_UNLCK, 0, 1 + first);
		/* Without support for locks, the files stay current at all times. */
		if (find_lock(io->journal_fd, 0, 1).l_type != F_UNLCK)
			store_journal_flush(io->journal);
		io->lag_due_ns = now_ns + PERIOD_NS;
	} else if (io->lag_due_ns != 0) {
		set_lock(io->journal_fd, F_UNLCK, 0, 0);
		io->lag_due_ns = 0;
	}
}

/** The first range may be a period old and lack the newest records, so the next one counts. */
static bool await_journal(int fd)
{
	const struct timespec period = {.tv_nsec = PERIOD_NS};
	struct flock dirty = find_lock(fd, 1, 0);
	off_t end = INT64_MAX;
	unsigned stalled = 0;

	set_lock(fd, F_RDLCK, 0, 1);
	while (dirty.l_type == F_RDLCK && dirty.l_start < end && stalled < STALLED_PERIODS) {
		const struct flock before = dirty;

		(void)nanosleep(&period, NULL);
		dirty = find_lock(fd, 1, 0);
		stalled = dirty.l_start == before.l_start ? stalled + 1 : 0;
		if (end == INT64_MAX && (stalled == 0 || dirty.l_len != before.l_len))
			end = dirty.l_start + dirty.l_len;
	}
	return stalled < STALLED_PERIODS;
}

bool store_directory_await_files(const struct store_directory *directory)
{
	bool is_current = true;

	for (unsigned core = 0; core < IO_JOURNALS_MAX && is_current; core++) {
		char name[STORE_NAME_BYTES];
		int fd;

		io_journal_name(name, core, "");
		fd = openat(directory->fd, name, O_RDONLY | O_CLOEXEC);
		if (fd < 0)
			continue;
		is_current = await_journal(fd) && store_directory_is_in_use(directory);
		(void)close(fd);
	}
	return is_current;
}

/*
 * How far the segments of a group are written, asked of the file system at the start: what lies
 * behind is a hole, which is zeros that recovery need not read, and where nothing may be written
 * before there is space. What a file system does not know is simply read, and made ready again.
 *
 * Space that was taken and never written looks like a hole. Only the file's size on the disk tells
 * of it, and roughly: that is enough to give it back, and to look for it on a full disk.
 */
#include "storage/io/internal.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

/* The tail is in one of the last segments: `segments_ahead` is 64 at most. */
#define SEGMENTS_MAX 66

/** Bytes of a file. */
struct run {
	off_t from;
	off_t until; /* 0: there is none */
	off_t size_bytes;
	off_t taken_bytes; /* of the disk, by the whole file */
	off_t hole_bytes;  /* before the run */
};

/** The last one without a hole. @return false: nobody knows. */
static bool find_last_run(int fd, struct run *ret_run)
{
	struct stat status;
	off_t from = 0;
	off_t until = 0;

	if (fstat(fd, &status) != 0)
		return false;
	*ret_run = (struct run){.size_bytes = status.st_size,
				.taken_bytes = status.st_blocks * S_BLKSIZE};
	while (until < status.st_size && (from = lseek(fd, until, SEEK_DATA)) >= 0) {
		ret_run->hole_bytes += from - until;
		until = lseek(fd, from, SEEK_HOLE);
		if (until <= from)
			return false;
		ret_run->from = from;
		ret_run->until = until;
	}
	if (from < 0 && errno != ENXIO) /* only that one means: a hole up to the end */
		return false;
	/* Some call everything data. */
	return (ret_run->from | ret_run->until | status.st_size) % QR_BLOCK_BYTES == 0 &&
	       ret_run->taken_bytes >= ret_run->until - ret_run->from;
}

static bool look_at(int folder, uint64_t segment, struct run *ret_run)
{
	char name[STORE_NAME_BYTES];
	bool known;
	int fd;

	store_segment_name(name, segment);
	fd = openat(folder, name, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return false;
	known = find_last_run(fd, ret_run);
	(void)close(fd);
	return known;
}

void io_find_written(int folder, struct store_extent *segments)
{
	uint64_t end = segments->first + segments->count;
	struct run run = {0};

	segments->from = segments->until = segments->taken = 0;
	for (uint64_t s = end; s > segments->first && end - s < SEGMENTS_MAX; s--) {
		uint64_t first;

		if (!look_at(folder, s - 1, &run)) {
			segments->from = segments->until;
			return;
		}
		first = (s - 1) * (uint64_t)(run.size_bytes / QR_BLOCK_BYTES);
		if (s == end) {
			off_t bytes = MIN(run.taken_bytes + run.hole_bytes, run.size_bytes);

			segments->taken = first + (uint64_t)bytes / QR_BLOCK_BYTES;
		}
		if (run.until == 0 && segments->until == 0)
			continue;
		if (segments->until == 0) {
			segments->until = first + (uint64_t)run.until / QR_BLOCK_BYTES;
		} else if (run.until != run.size_bytes) {
			return;
		}
		segments->from = first + (uint64_t)run.from / QR_BLOCK_BYTES;
		if (run.from != 0)
			return;
	}
	/* Nothing at all is written. An `until` of 0 would make recovery read every hole. */
	if (segments->until == 0 && segments->count != 0 && segments->count <= SEGMENTS_MAX) {
		segments->from = segments->until =
			segments->first * (uint64_t)(run.size_bytes / QR_BLOCK_BYTES) + 1;
	}
}

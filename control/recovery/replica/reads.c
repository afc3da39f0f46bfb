/*
 * A thread that reads strides of segments, in the order in which they were asked for, so that the
 * disk works while what was read is verified, and written elsewhere.
 *
 * It reads past the page cache where that can be, since a node that runs writes past it, too, and
 * in pieces of which one is under way at a time: what appends beside it hardly feel
 * (docs/DECISIONS.md#sharing-the-disk).
 *
 * Threads: queue and results are under the lock. The file, and the memory of an op between its
 * submission and its completion, are the thread's alone.
 */
#include "control/recovery/replica/reads.h"

#include "consensus/base/assert.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdlib.h>
#include <unistd.h>

#define OPS_MAX 8 /* a power of two: positions wrap */
#define PIECE_BYTES (256u << 10)

struct tool_reads {
	pthread_t thread;
	pthread_mutex_t lock;
	pthread_cond_t changed;
	int folder;
	const struct store_replay *replay;
	bool stops;
	/* Positions that only grow: reaped <= done <= submitted. */
	uint32_t submitted;
	uint32_t done;
	uint32_t reaped;
	struct store_op ops[OPS_MAX];
	enum qr_error results[OPS_MAX];

	/* The thread's own. */
	int segment_fd;
	uint64_t segment_open; /* the number of what segment_fd is */
	bool is_frame;
};

ssize_t tool_read_some(int fd, uint8_t *data, size_t size_bytes, uint64_t at_bytes)
{
	size_t done = 0;
	ssize_t got = 1;

	while (done < size_bytes &&
	       (got = pread(fd, data + done, qr_earlier(size_bytes - done, PIECE_BYTES),
			    (off_t)(at_bytes + done))) > 0)
		done += (size_t)got;
	return got < 0 ? -1 : (ssize_t)done;
}

enum qr_error tool_read_at(int fd, const struct store_op *op)
{
	ssize_t got = tool_read_some(fd, op->data, op->size_bytes, op->offset_bytes);

	if (got < 0)
		return QR_IO;
	return got == op->size_bytes ? QR_OK : QR_NOT_FOUND;
}

int tool_open_segment(int folder, const struct store_op *op)
{
	char name[STORE_NAME_BYTES];
	int fd;

	(op->is_frame ? store_frames_name : store_segment_name)(name, op->segment);
	fd = openat(folder, name, O_RDONLY | O_DIRECT | O_CLOEXEC);
	return fd < 0 && errno == EINVAL ? openat(folder, name, O_RDONLY | O_CLOEXEC) : fd;
}

static enum qr_error read_segment(struct tool_reads *reads, const struct store_op *op)
{
	if (reads->segment_fd < 0 || reads->segment_open != op->segment ||
	    reads->is_frame != op->is_frame) {
		if (reads->segment_fd >= 0)
			(void)close(reads->segment_fd);
		reads->segment_fd = tool_open_segment(reads->folder, op);
		reads->is_frame = op->is_frame;
		reads->segment_open = op->segment;
		if (reads->segment_fd < 0)
			return errno == ENOENT ? QR_NOT_FOUND : QR_IO;
	}
	return tool_read_at(reads->segment_fd, op);
}

static void *run(void *argument)
{
	struct tool_reads *reads = argument;

	(void)pthread_mutex_lock(&reads->lock);
	while (!reads->stops) {
		struct store_op op;
		enum qr_error result;

		if (reads->done == reads->submitted) {
			(void)pthread_cond_wait(&reads->changed, &reads->lock);
			continue;
		}
		op = reads->ops[reads->done % OPS_MAX];
		(void)pthread_mutex_unlock(&reads->lock);
		result = read_segment(reads, &op);
		store_replay_overlay(reads->replay, op.group, &op);
		(void)pthread_mutex_lock(&reads->lock);
		reads->results[reads->done % OPS_MAX] = result;
		reads->done++;
		(void)pthread_cond_signal(&reads->changed);
	}
	(void)pthread_mutex_unlock(&reads->lock);
	return NULL;
}

struct tool_reads *tool_reads_create(int folder, const struct store_replay *replay)
{
	struct tool_reads *reads = calloc(1, sizeof(*reads));

	if (reads == NULL)
		return NULL;
	reads->folder = folder;
	reads->replay = replay;
	reads->segment_fd = -1;
	(void)pthread_mutex_init(&reads->lock, NULL);
	(void)pthread_cond_init(&reads->changed, NULL);
	if (pthread_create(&reads->thread, NULL, run, reads) == 0)
		return reads;
	free(reads);
	return NULL;
}

void tool_reads_destroy(struct tool_reads *reads)
{
	if (reads == NULL)
		return;
	(void)pthread_mutex_lock(&reads->lock);
	reads->stops = true;
	(void)pthread_cond_signal(&reads->changed);
	(void)pthread_mutex_unlock(&reads->lock);
	(void)pthread_join(reads->thread, NULL);
	if (reads->segment_fd >= 0)
		(void)close(reads->segment_fd);
	(void)pthread_cond_destroy(&reads->changed);
	(void)pthread_mutex_destroy(&reads->lock);
	free(reads);
}

void tool_reads_submit(struct tool_reads *reads, const struct store_op *op)
{
	(void)pthread_mutex_lock(&reads->lock);
	QR_ASSERT(reads->submitted - reads->reaped < OPS_MAX);
	reads->ops[reads->submitted % OPS_MAX] = *op;
	reads->submitted++;
	(void)pthread_cond_signal(&reads->changed);
	(void)pthread_mutex_unlock(&reads->lock);
}

bool tool_reads_reap(struct tool_reads *reads, bool waits, struct store_completion *ret_completion)
{
	bool found;

	(void)pthread_mutex_lock(&reads->lock);
	while (waits && reads->reaped == reads->done && reads->done != reads->submitted)
		(void)pthread_cond_wait(&reads->changed, &reads->lock);
	found = reads->reaped != reads->done;
	if (found) {
		const struct store_op *op = &reads->ops[reads->reaped % OPS_MAX];

		*ret_completion = (struct store_completion){
			.kind = op->kind,
			.group = op->group,
			.tag = op->tag,
			.result = reads->results[reads->reaped % OPS_MAX],
		};
		reads->reaped++;
	}
	(void)pthread_mutex_unlock(&reads->lock);
	return found;
}

/*
 * Owns the threads of one ring, their queues and their file table. Each entry becomes one blocking
 * system call, whose result is passed on unchanged, also if it is short. Nothing is allocated and
 * no thread starts after the creation, so a node's sandbox covers all threads.
 *
 * A killed process keeps its descriptors, and so the locks on its data directory, until its last
 * thread has left the kernel. No write of these threads can therefore land after the next start.
 */
#include "storage/io/threads.h"

#include "consensus/base/assert.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <sys/uio.h>
#include <unistd.h>

#define LANE_THREADS_MAX 4
#define STAGED_MAX 64
#define STACK_BYTES (256u << 10)

static const unsigned thread_counts[IO_LANES] = {
	[IO_LANE_LOG] = LANE_THREADS_MAX,
	[IO_LANE_SPACE] = 1,
	[IO_LANE_READ] = 2,
	[IO_LANE_BACKGROUND] = LANE_THREADS_MAX,
};

struct lane {
	struct io_threads *threads;
	pthread_cond_t has_work;
	struct io_uring_sqe *queue; /* a circular buffer of `entries` */
	uint64_t head;
	uint64_t tail;
	pthread_t started[LANE_THREADS_MAX];
	unsigned started_count;
};

struct io_threads {
	/* Guards the lanes' queues, `is_stopping`, and the writing of completions. */
	pthread_mutex_t lock;
	struct lane lanes[IO_LANES];
	bool is_stopping;
	uint32_t entries;

	struct io_uring_sqe *staged; /* not submitted yet */
	enum io_lane staged_lanes[STAGED_MAX];
	unsigned staged_count;

	struct io_uring_cqe *cqes; /* a circular buffer of `cqe_count` */
	uint32_t cqe_count;
	uint32_t inflight; /* submitted, and not yet passed by io_threads_advance */
	uint64_t cqe_head;
	_Atomic uint64_t cqe_tail;
	atomic_bool is_awaited;
	int event_fd;

	uint32_t slot_count;
	int slots[]; /* -1: empty. The owner never uses a slot while an entry opens a file there. */
};

/* ---- one entry ---- */

static void replace_file(struct io_threads *threads, uint32_t slot, int fd)
{
	QR_ASSERT(slot < threads->slot_count);
	if (threads->slots[slot] >= 0)
		(void)close(threads->slots[slot]);
	threads->slots[slot] = fd;
}

static void *pointer_of(uint64_t address)
{
	/* NOLINTNEXTLINE(performance-no-int-to-ptr): the kernel's interface has it as a number */
	return (void *)(uintptr_t)address;
}

/** Returns -1 with errno set, as the system call does. */
static ssize_t execute(struct io_threads *threads, const struct io_uring_sqe *sqe)
{
	void *data = pointer_of(sqe->addr);
	int fd = sqe->fd;

	if ((sqe->flags & IOSQE_FIXED_FILE) != 0)
		fd = (uint32_t)fd < threads->slot_count ? threads->slots[fd] : -1;
	switch (sqe->opcode) {
	case IORING_OP_READ:
		return pread(fd, data, sqe->len, (off_t)sqe->off);
	case IORING_OP_WRITE:
		return pwritev2(fd, &(struct iovec){data, sqe->len}, 1, (off_t)sqe->off,
				(int)sqe->rw_flags);
	case IORING_OP_FSYNC:
		return (sqe->fsync_flags & IORING_FSYNC_DATASYNC) != 0 ? fdatasync(fd) : fsync(fd);
	case IORING_OP_FALLOCATE:
		return fallocate(fd, (int)sqe->len, (off_t)sqe->off, (off_t)sqe->addr);
	case IORING_OP_RENAMEAT:
		QR_ASSERT(sqe->rename_flags == 0);
		return renameat(fd, data, (int)sqe->len, pointer_of(sqe->addr2));
	case IORING_OP_UNLINKAT:
		return unlinkat(fd, data, (int)sqe->unlink_flags);
	default:
		QR_ASSERT(sqe->opcode == IORING_OP_OPENAT);
		fd = openat(fd, data, (int)sqe->open_flags | O_CLOEXEC, sqe->len);
		if (fd < 0)
			return -1;
		replace_file(threads, sqe->file_index - 1, fd);
		return 0;
	}
}

static void complete(struct io_threads *threads, uint64_t user_data, int result)
{
	struct io_uring_cqe *cqe;

	(void)pthread_mutex_lock(&threads->lock);
	cqe = &threads->cqes[threads->cqe_tail % threads->cqe_count];
	cqe->user_data = user_data;
	cqe->res = result;
	threads->cqe_tail++;
	/* Under the lock, so that io_threads_await clears the events of all earlier completions. */
	if (atomic_exchange(&threads->is_awaited, false))
		(void)eventfd_write(threads->event_fd, 1);
	(void)pthread_mutex_unlock(&threads->lock);
}

/** Wait for the lane's next entry. Returns false if the thread must end. */
static bool take(struct lane *lane, struct io_uring_sqe *ret_sqe)
{
	struct io_threads *threads = lane->threads;
	bool is_taken;

	(void)pthread_mutex_lock(&threads->lock);
	while (!threads->is_stopping && lane->head == lane->tail)
		(void)pthread_cond_wait(&lane->has_work, &threads->lock);
	is_taken = !threads->is_stopping;
	if (is_taken)
		*ret_sqe = lane->queue[lane->head++ % threads->entries];
	(void)pthread_mutex_unlock(&threads->lock);
	return is_taken;
}

static void *work(void *context)
{
	struct lane *lane = context;
	struct io_uring_sqe sqe;

	(void)pthread_setname_np(pthread_self(), "disk");
	while (take(lane, &sqe)) {
		ssize_t result = TEMP_FAILURE_RETRY(execute(lane->threads, &sqe));

		complete(lane->threads, sqe.user_data, result < 0 ? -errno : (int)result);
	}
	return NULL;
}

/* ---- the owner's side ---- */

void io_threads_set_file(struct io_threads *threads, uint32_t slot, int fd)
{
	replace_file(threads, slot, fd < 0 ? -1 : fcntl(fd, F_DUPFD_CLOEXEC, 0));
}

struct io_uring_sqe *io_threads_sqe(struct io_threads *threads, enum io_lane lane)
{
	if (threads->staged_count == STAGED_MAX)
		return NULL;
	threads->staged_lanes[threads->staged_count] = lane;
	/* Later versions of liburing clear an entry when they hand it out, and not in `prep`. */
	threads->staged[threads->staged_count] = (struct io_uring_sqe){0};
	return &threads->staged[threads->staged_count++];
}

void io_threads_submit(struct io_threads *threads)
{
	threads->inflight += threads->staged_count;
	QR_ASSERT(threads->inflight <= threads->cqe_count);
	for (unsigned i = 0; i < threads->staged_count; i++) {
		const struct io_uring_sqe *sqe = &threads->staged[i];
		struct lane *lane = &threads->lanes[threads->staged_lanes[i]];

		QR_ASSERT((sqe->flags & ~IOSQE_FIXED_FILE) == 0); /* No entry is linked. */
		/* The kernel closes at once too, so an unlink that follows frees the space. */
		if (sqe->opcode == IORING_OP_CLOSE) {
			replace_file(threads, sqe->file_index - 1, -1);
			complete(threads, sqe->user_data, 0);
			continue;
		}
		(void)pthread_mutex_lock(&threads->lock);
		QR_ASSERT(lane->tail - lane->head < threads->entries);
		lane->queue[lane->tail++ % threads->entries] = *sqe;
		(void)pthread_mutex_unlock(&threads->lock);
		(void)pthread_cond_signal(&lane->has_work);
	}
	threads->staged_count = 0;
}

unsigned io_threads_peek(struct io_threads *threads, struct io_uring_cqe **cqes, unsigned max)
{
	/* This load acquires what `complete` has written. */
	unsigned count = (unsigned)qr_earlier(threads->cqe_tail - threads->cqe_head, max);

	atomic_store_explicit(&threads->is_awaited, false, memory_order_relaxed);
	for (unsigned i = 0; i < count; i++)
		cqes[i] = &threads->cqes[(threads->cqe_head + i) % threads->cqe_count];
	return count;
}

void io_threads_advance(struct io_threads *threads, unsigned count)
{
	QR_ASSERT(count <= threads->inflight);
	threads->inflight -= count;
	threads->cqe_head += count;
}

int io_threads_event_fd(const struct io_threads *threads)
{
	return threads->event_fd;
}

bool io_threads_await(struct io_threads *threads)
{
	eventfd_t events;
	bool is_empty;

	(void)pthread_mutex_lock(&threads->lock);
	(void)eventfd_read(threads->event_fd, &events);
	threads->is_awaited = true;
	is_empty = threads->cqe_head == threads->cqe_tail;
	(void)pthread_mutex_unlock(&threads->lock);
	return is_empty;
}

/* ---- creation ---- */

/** Returns 0 or an errno. */
static int start_lanes(struct io_threads *threads, const cpu_set_t *cpus)
{
	pthread_attr_t attributes;
	int error = 0;

	(void)pthread_attr_init(&attributes);
	(void)pthread_attr_setstacksize(&attributes, STACK_BYTES);
	if (cpus != NULL)
		error = pthread_attr_setaffinity_np(&attributes, sizeof(*cpus), cpus);
	for (unsigned l = 0; l < IO_LANES && error == 0; l++) {
		struct lane *lane = &threads->lanes[l];

		lane->queue = calloc(threads->entries, sizeof(*lane->queue));
		error = lane->queue == NULL ? ENOMEM : 0;
		while (error == 0 && lane->started_count < thread_counts[l]) {
			error = pthread_create(&lane->started[lane->started_count], &attributes,
					       work, lane);
			lane->started_count += error == 0;
		}
	}
	(void)pthread_attr_destroy(&attributes);
	return error;
}

int io_threads_create(uint32_t entries, uint32_t slots, const cpu_set_t *cpus,
		      struct io_threads **ret_threads)
{
	struct io_threads *threads = calloc(1, sizeof(*threads) + slots * sizeof(int));
	int error = ENOMEM;

	if (threads == NULL)
		return -error;
	(void)pthread_mutex_init(&threads->lock, NULL);
	for (unsigned l = 0; l < IO_LANES; l++) {
		threads->lanes[l].threads = threads;
		(void)pthread_cond_init(&threads->lanes[l].has_work, NULL);
	}
	while (threads->slot_count < slots)
		threads->slots[threads->slot_count++] = -1;
	threads->entries = entries;
	threads->cqe_count = entries + slots;
	threads->cqes = calloc(threads->cqe_count, sizeof(*threads->cqes));
	threads->staged = calloc(STAGED_MAX, sizeof(*threads->staged));
	threads->event_fd = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
	if (threads->cqes != NULL && threads->staged != NULL)
		error = threads->event_fd < 0 ? EMFILE : start_lanes(threads, cpus);
	if (error != 0) {
		io_threads_destroy(threads);
		return -error;
	}
	*ret_threads = threads;
	return 0;
}

void io_threads_destroy(struct io_threads *threads)
{
	if (threads == NULL)
		return;
	(void)pthread_mutex_lock(&threads->lock);
	threads->is_stopping = true;
	(void)pthread_mutex_unlock(&threads->lock);
	for (struct lane *lane = threads->lanes; lane < threads->lanes + IO_LANES; lane++) {
		(void)pthread_cond_broadcast(&lane->has_work);
		while (lane->started_count > 0)
			(void)pthread_join(lane->started[--lane->started_count], NULL);
		(void)pthread_cond_destroy(&lane->has_work);
		free(lane->queue);
	}
	for (uint32_t slot = 0; slot < threads->slot_count; slot++)
		replace_file(threads, slot, -1);
	if (threads->event_fd >= 0)
		(void)close(threads->event_fd);
	(void)pthread_mutex_destroy(&threads->lock);
	free(threads->staged);
	free(threads->cqes);
	free(threads);
}

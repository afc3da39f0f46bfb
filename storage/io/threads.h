/*
 * Threads that execute io_uring's submission entries where io_uring is not available.
 *
 * As with io_uring, entries run in any order, and a result is a count or a negated errno. An
 * entry's paths and file must stay in place until it completes. One thread, the owner, makes all
 * of these calls.
 */
#ifndef QR_STORE_IO_THREADS_H
#define QR_STORE_IO_THREADS_H

#include "consensus/base/types.h"

#include <liburing.h>
#include <sched.h>

/** Each lane has its own queue and threads, so no entry waits for one of another lane. */
enum io_lane {
	IO_LANE_LOG,   /* what an acknowledgement waits for */
	IO_LANE_SPACE, /* the space that logs will write next */
	IO_LANE_READ,
	IO_LANE_BACKGROUND,
	IO_LANES,
};

struct io_threads;

/**
 * @param entries  the most that are in flight, apart from one close for each slot.
 * @param slots    of the file table; each one in use takes a descriptor.
 * @param cpus     where the threads run; NULL: where the caller does.
 * @return 0, or a negated errno.
 */
int io_threads_create(uint32_t entries, uint32_t slots, const cpu_set_t *cpus,
		      struct io_threads **ret_threads);
/** Waits for the entries that have started, drops the others, and closes the table's files. */
void io_threads_destroy(struct io_threads *threads);

/** Put a duplicate of `fd` into an idle slot, or empty the slot if `fd` is -1. */
void io_threads_set_file(struct io_threads *threads, uint32_t slot, int fd);

/** An entry to fill in. Returns NULL if the earlier ones must be submitted first. */
struct io_uring_sqe *io_threads_sqe(struct io_threads *threads, enum io_lane lane);
void io_threads_submit(struct io_threads *threads);

/** The oldest completions, which stay valid until io_threads_advance. Never waits. */
unsigned io_threads_peek(struct io_threads *threads, struct io_uring_cqe **cqes, unsigned max);
void io_threads_advance(struct io_threads *threads, unsigned count);

int io_threads_event_fd(const struct io_threads *threads);
/**
 * Until the next peek, a completion makes that descriptor readable.
 * Returns false if a completion is there already.
 */
bool io_threads_await(struct io_threads *threads);

#endif

/* Submissions and completions, through io_uring or through the threads that stand in for it. */
#ifndef QR_STORE_IO_QUEUE_H
#define QR_STORE_IO_QUEUE_H

#include "storage/io/threads.h"

struct io_queue {
	struct io_threads *threads; /* NULL: `ring` is in use */
	struct io_uring ring;
};

static inline struct io_uring_sqe *io_queue_sqe(struct io_queue *queue, enum io_lane lane)
{
	return queue->threads != NULL ? io_threads_sqe(queue->threads, lane)
				      : io_uring_get_sqe(&queue->ring);
}

/** A negative result is a negated errno. The next call offers those entries again. */
static inline int io_queue_submit(struct io_queue *queue)
{
	if (queue->threads == NULL)
		return io_uring_sq_ready(&queue->ring) > 0 ? io_uring_submit(&queue->ring) : 0;
	io_threads_submit(queue->threads);
	return 0;
}

static inline unsigned io_queue_peek(struct io_queue *queue, struct io_uring_cqe **cqes,
				     unsigned max)
{
	return queue->threads != NULL ? io_threads_peek(queue->threads, cqes, max)
				      : io_uring_peek_batch_cqe(&queue->ring, cqes, max);
}

static inline void io_queue_advance(struct io_queue *queue, unsigned count)
{
	if (queue->threads != NULL) {
		io_threads_advance(queue->threads, count);
	} else {
		io_uring_cq_advance(&queue->ring, count);
	}
}

/** An `fd` of -1 empties the slot. */
static inline void io_queue_set_file(struct io_queue *queue, uint32_t slot, int fd)
{
	if (queue->threads != NULL) {
		io_threads_set_file(queue->threads, slot, fd);
	} else {
		(void)io_uring_register_files_update(&queue->ring, slot, &fd, 1);
	}
}

static inline void io_queue_fini(struct io_queue *queue)
{
	if (queue->threads == NULL)
		io_uring_queue_exit(&queue->ring);
	io_threads_destroy(queue->threads);
	queue->threads = NULL;
}

#endif

/*
 * Every way to new space, over real files. Few devices zero without writing, and most file systems
 * allocate: so what the ring asks of the kernel is changed on its way, to stand in for them.
 */
#include "storage/io/space.h"
#include "storage/io/threads.h"

#include "tests/unit/storage/io/files.h"
#include "tests/unit/unit.h"

#include <liburing.h>
#include <stdio.h>
#include <sys/stat.h>

#define SEGMENT_BLOCKS 256u
#define READY_BLOCKS 16u
#define NO_SUCH_MODE (1u << 30) /* EOPNOTSUPP */

static char path[PATH_MAX];
static struct files_log files;
static enum store_space offered;
static unsigned clears;		    /* asked for */
static uint64_t written_blocks;	    /* to segments */
static struct io_uring_sqe *staged; /* for the threads; it is filled in by the next call */

static void intercept(struct io_uring_sqe *sqe)
{
	if (sqe == NULL)
		return;
	if (sqe->opcode == IORING_OP_WRITE && sqe->rw_flags == 0)
		written_blocks += sqe->len / QR_BLOCK_BYTES;
	if (sqe->opcode != IORING_OP_FALLOCATE)
		return;
	if (sqe->len == FALLOC_FL_WRITE_ZEROES) { /* `len` is the mode */
		clears++;
		sqe->len = offered == STORE_SPACE_WRITE_ZEROES ? 0 : NO_SUCH_MODE;
	} else if (offered == STORE_SPACE_ZEROS) {
		sqe->len = NO_SUCH_MODE;
	}
}

/* NOLINTBEGIN(bugprone-reserved-identifier,readability-identifier-naming): the linker's names */
__typeof__(io_uring_submit) __real_io_uring_submit, __wrap_io_uring_submit;
__typeof__(io_threads_sqe) __real_io_threads_sqe, __wrap_io_threads_sqe;
__typeof__(io_threads_submit) __real_io_threads_submit, __wrap_io_threads_submit;

int __wrap_io_uring_submit(struct io_uring *ring)
{
	for (unsigned at = ring->sq.sqe_head; at != ring->sq.sqe_tail; at++)
		intercept(&ring->sq.sqes[at & *ring->sq.kring_mask]);
	return __real_io_uring_submit(ring);
}

struct io_uring_sqe *__wrap_io_threads_sqe(struct io_threads *threads, enum io_lane lane)
{
	intercept(staged);
	staged = __real_io_threads_sqe(threads, lane);
	return staged;
}

void __wrap_io_threads_submit(struct io_threads *threads)
{
	intercept(staged);
	staged = NULL;
	__real_io_threads_submit(threads);
}
/* NOLINTEND(bugprone-reserved-identifier,readability-identifier-naming) */

static int set_up(void **state)
{
	(void)state;
	clears = 0;
	written_blocks = 0;
	files_make(path);
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	files_close(&files);
	files_remove(path);
	return 0;
}

/** A new log, which is calm: it asks for zeros. */
static void open_on(enum store_space space)
{
	const struct store_log_parameters parameters = {
		.cluster = FILES_CLUSTER,
		.node = FILES_NODE,
		.group = FILES_GROUP,
		.geometry = {.segment_blocks = SEGMENT_BLOCKS, .stride_blocks = 64},
		.configuration = {.voters = 0xe},
		.window_blocks = 512,
		.write_depth = 8,
		.write_max_blocks = 32,
		.segments_ahead = 1,
		.ready_blocks = READY_BLOCKS,
		.checkpoints_max = 64,
	};
	struct store_problem problem;

	offered = space;
	assert_int_equal(files_open(&files, path, &parameters, &problem), QR_OK);
	files_drain(&files);
}

/** A hundred blocks more, as a busy log asks for them. @return whether they are written. */
static bool fill(void)
{
	const struct store_op op = {.kind = STORE_OP_FILL,
				    .group = FILES_GROUP,
				    .offset_bytes = (uint64_t)READY_BLOCKS * QR_BLOCK_BYTES,
				    .size_bytes = 100 * QR_BLOCK_BYTES,
				    .blocks = 100,
				    .file_bytes = SEGMENT_BLOCKS * QR_BLOCK_BYTES};
	struct store_completion done;
	char name[PATH_MAX + 64];
	struct stat status;

	assert_int_equal(store_io_submit(files.io, &op, 1), 1);
	while (store_io_reap(files.io, &done, 1) == 0)
		(void)usleep(0);
	assert_int_equal(done.result, QR_OK);
	(void)snprintf(name, sizeof(name), "%s/group-%08x/%016x.seg", path, FILES_GROUP, 0);
	assert_int_equal(stat(name, &status), 0);
	assert_int_equal(status.st_size, op.file_bytes);
	assert_true(status.st_blocks * S_BLKSIZE >= (blkcnt_t)(op.offset_bytes + op.size_bytes));
	return done.written;
}

static void a_device_that_zeroes_is_sent_no_zeros(void **state)
{
	(void)state;
	open_on(STORE_SPACE_WRITE_ZEROES);
	assert_true(fill());
	assert_int_equal(clears, 2);
	assert_int_equal(written_blocks, 0);
}

static void another_one_is_asked_once_and_gets_the_zeros_that_are_wanted(void **state)
{
	(void)state;
	open_on(STORE_SPACE_UNWRITTEN);
	assert_false(fill());
	assert_int_equal(clears, 1);
	assert_int_equal(written_blocks, READY_BLOCKS);
}

static void a_file_system_that_cannot_allocate_gets_zeros_for_all(void **state)
{
	(void)state;
	open_on(STORE_SPACE_ZEROS);
	assert_int_equal(written_blocks, SEGMENT_BLOCKS);
	assert_true(fill());
	assert_int_equal(written_blocks, SEGMENT_BLOCKS + 100);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(a_device_that_zeroes_is_sent_no_zeros),
		TEST(another_one_is_asked_once_and_gets_the_zeros_that_are_wanted),
		TEST(a_file_system_that_cannot_allocate_gets_zeros_for_all),
	};

	return cmocka_run_group_tests_name("storage/io/space", tests, NULL, NULL);
}

/* The system calls that the threads make for a ring's operations, and their results. */
#include "storage/io/threads.h"

#include "tests/unit/storage/io/files.h"
#include "tests/unit/unit.h"

#include <errno.h>
#include <poll.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/uio.h>
#include <unistd.h>

#define GROUP 1
#define SLOW_EACH 8 /* more than the threads of any lane */
#define NEVER_MS 20000

static char path[PATH_MAX];
static struct store_directory directory;
static struct store_io *io;
static _Alignas(QR_BLOCK_BYTES) uint8_t blocks[1 + SLOW_EACH][QR_BLOCK_BYTES];

static atomic_int write_flags, writes, syncs, data_syncs;
static atomic_int forced;      /* the result of writes and syncs; 0: the real one */
static atomic_bool is_stalled; /* all calls but writes */

static void stall(void)
{
	for (unsigned ms = 0; is_stalled && ms < 2 * NEVER_MS; ms++)
		(void)poll(NULL, 0, 1);
}

static int force(void)
{
	errno = -forced;
	return forced < 0 ? -1 : forced;
}

/* NOLINTBEGIN(bugprone-reserved-identifier,readability-identifier-naming): the linker's names */
__typeof__(pwritev64v2) __real_pwritev64v2, __wrap_pwritev64v2;
__typeof__(pread64) __real_pread64, __wrap_pread64;
__typeof__(fallocate64) __real_fallocate64, __wrap_fallocate64;
__typeof__(fsync) __real_fsync, __wrap_fsync, __real_fdatasync, __wrap_fdatasync;

ssize_t __wrap_pwritev64v2(int fd, const struct iovec *vector, int count, off_t offset, int flags)
{
	writes++;
	write_flags = flags;
	return forced != 0 ? force() : __real_pwritev64v2(fd, vector, count, offset, flags);
}

ssize_t __wrap_pread64(int fd, void *data, size_t size_bytes, off_t offset)
{
	stall();
	return __real_pread64(fd, data, size_bytes, offset);
}

int __wrap_fallocate64(int fd, int mode, off_t offset, off_t size_bytes)
{
	stall();
	return __real_fallocate64(fd, mode, offset, size_bytes);
}

int __wrap_fsync(int fd)
{
	stall();
	syncs++;
	return __real_fsync(fd);
}

int __wrap_fdatasync(int fd)
{
	stall();
	data_syncs++;
	return forced != 0 ? force() : __real_fdatasync(fd);
}
/* NOLINTEND(bugprone-reserved-identifier,readability-identifier-naming) */

static void submit(enum store_op_kind kind, unsigned block)
{
	const struct store_op op = {.kind = kind,
				    .group = GROUP,
				    .recycled = STORE_NONE_RECYCLED,
				    .offset_bytes = (uint64_t)block * QR_BLOCK_BYTES,
				    .data = blocks[block],
				    .size_bytes = QR_BLOCK_BYTES,
				    .blocks = 1,
				    .file_bytes = sizeof(blocks)};

	assert_int_equal(store_io_submit(io, &op, 1), 1);
}

static bool is_woken(int timeout_ms)
{
	struct pollfd event = {.fd = store_io_event_fd(io), .events = POLLIN};

	return poll(&event, 1, timeout_ms) == 1;
}

static enum qr_error run(enum store_op_kind kind)
{
	struct store_completion completion;

	writes = syncs = data_syncs = 0;
	submit(kind, 0);
	while (store_io_reap(io, &completion, 1) == 0)
		assert_true(!store_io_await(io) || is_woken(NEVER_MS));
	assert_int_equal(completion.kind, kind);
	return completion.result;
}

static int set_up(void **state)
{
	const struct store_io_parameters parameters = {
		.directory = &directory, .depth = 64, .places = 1};
	struct store_problem problem;
	struct store_extent segments;

	(void)state;
	files_make(path);
	assert_int_equal(store_directory_open(path, 1, 1, false, &directory, &problem), QR_OK);
	assert_int_equal(store_directory_group(&directory, GROUP, &segments, &problem), QR_OK);
	assert_int_equal(store_io_create(&parameters, &io, &problem), QR_OK);
	store_io_attach(io, GROUP, NULL);
	assert_int_equal(run(STORE_OP_PREPARE), QR_OK);
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	forced = 0;
	is_stalled = false;
	store_io_destroy(io);
	store_directory_close(&directory);
	files_remove(path);
	return 0;
}

static void durable_operations_reach_stable_media(void **state)
{
	(void)state;
	assert_int_equal(syncs, 2); /* the new segment, and its folder */
	assert_int_equal(run(STORE_OP_WRITE), QR_OK);
	assert_int_equal(write_flags, RWF_DSYNC);
	assert_int_equal(run(STORE_OP_WRITE_LAZY), QR_OK);
	assert_int_equal(write_flags, 0);
	assert_int_equal(run(STORE_OP_SYNC), QR_OK);
	assert_int_equal(data_syncs, 1);
	assert_int_equal(run(STORE_OP_DROP), QR_OK);
	assert_int_equal(syncs, 1);
	assert_int_equal(run(STORE_OP_READ), QR_NOT_FOUND);
}

static void short_and_failed_calls_are_errors_and_not_repeated(void **state)
{
	static const int results[] = {QR_BLOCK_BYTES / 2, -ENOSPC, -EIO};

	(void)state;
	for (unsigned i = 0; i < sizeof(results) / sizeof(results[0]); i++) {
		forced = results[i];
		assert_int_equal(run(STORE_OP_WRITE), results[i] == -ENOSPC ? QR_NO_SPACE : QR_IO);
		assert_int_equal(writes, 1);
	}
	assert_int_equal(run(STORE_OP_SYNC), QR_IO);
	assert_int_equal(data_syncs, 1);
}

static void await_writes(int count)
{
	struct store_completion completion;

	for (unsigned ms = 0; writes < count; ms++) {
		assert_true(ms < NEVER_MS);
		assert_int_equal(store_io_reap(io, &completion, 1), 0);
		(void)poll(NULL, 0, 1);
	}
}

static void a_direct_overwrite_waits_for_space(void **state)
{
	const struct store_io_parameters parameters = {
		.directory = &directory, .depth = 64, .places = 1};
	struct store_completion completion;
	struct store_problem problem;

	(void)state;
	store_io_destroy(io);
	directory.direct = true;
	assert_int_equal(store_io_create(&parameters, &io, &problem), QR_OK);
	store_io_attach(io, GROUP, NULL);
	forced = -ENOSPC;
	writes = 0;
	submit(STORE_OP_WRITE, 0);
	await_writes(3);
	forced = 0;
	for (unsigned ms = 0; store_io_reap(io, &completion, 1) == 0; ms++) {
		assert_true(ms < NEVER_MS);
		(void)poll(NULL, 0, 1);
	}
	assert_int_equal(completion.result, QR_OK);
	assert_int_equal(write_flags, RWF_DSYNC);

	forced = -EIO;
	assert_int_equal(run(STORE_OP_WRITE), QR_IO);
	assert_int_equal(writes, 1);

	forced = -ENOSPC;
	submit(STORE_OP_WRITE, 0);
	await_writes(3);
	store_io_destroy(io); /* It returns although the disk is still full. */
	io = NULL;
}

static void writes_pass_stalled_operations(void **state)
{
	(void)state;
	is_stalled = true;
	for (unsigned block = 1; block <= SLOW_EACH; block++) {
		submit(STORE_OP_READ, block);
		submit(STORE_OP_FREE, block);
		submit(STORE_OP_FILL, block);
		submit(STORE_OP_SYNC, block);
	}
	assert_int_equal(run(STORE_OP_WRITE), QR_OK);
	assert_int_equal(run(STORE_OP_WRITE_SLOT), QR_OK); /* Its file must be opened first. */
}

static void the_owner_wakes_only_for_completions(void **state)
{
	(void)state;
	for (unsigned i = 0; i < 1000; i++) {
		assert_int_equal(run(STORE_OP_READ), QR_OK);
		assert_true(store_io_await(io));
		assert_false(is_woken(0));
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(durable_operations_reach_stable_media, set_up,
						tear_down),
		cmocka_unit_test_setup_teardown(short_and_failed_calls_are_errors_and_not_repeated,
						set_up, tear_down),
		cmocka_unit_test_setup_teardown(a_direct_overwrite_waits_for_space, set_up,
						tear_down),
		cmocka_unit_test_setup_teardown(writes_pass_stalled_operations, set_up, tear_down),
		cmocka_unit_test_setup_teardown(the_owner_wakes_only_for_completions, set_up,
						tear_down),
	};

	return cmocka_run_group_tests_name("storage/io/threads", tests, NULL, NULL);
}

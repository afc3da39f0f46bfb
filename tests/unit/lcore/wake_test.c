/* A thread that sleeps learns of a completion at once, and sleeps on when there is none. */
#include "storage/io/io.h"

#include "dataplane/lcore/host.h"
#include "tests/unit/unit.h"

#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define WRITES 50
#define NEVER_MS 20000
#define LATE_NS ((qr_ns)10000000000u)

static char path[] = "/var/tmp/quorate-wake-XXXXXX";
static struct store_directory directory;
static struct store_io *io;

static int set_up(void **state)
{
	static const qr_group group = 1;
	struct store_problem problem = {""};
	struct store_extent segments;
	struct store_io_parameters parameters = {.directory = &directory, .depth = 4, .places = 1};

	(void)state;
	assert_non_null(mkdtemp(path));
	/* Where there is no O_DIRECT the writes still take their time: they are durable. */
	assert_int_equal(store_directory_open(path, 1, 1, false, &directory, &problem), QR_OK);
	assert_int_equal(store_directory_group(&directory, group, &segments, &problem), QR_OK);
	assert_int_equal(store_io_create(&parameters, &io, &problem), QR_OK);
	store_io_attach(io, group, NULL);
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	store_io_destroy(io);
	store_directory_discard(&directory);
	/* Its identity, and the doubt whether it is new, are left. */
	(void)unlinkat(directory.fd, "node", 0);
	(void)unlinkat(directory.fd, "unproven", 0);
	store_directory_close(&directory);
	return rmdir(path);
}

static bool is_readable(int timeout_ms)
{
	struct pollfd event = {.fd = store_io_event_fd(io), .events = POLLIN};

	return poll(&event, 1, timeout_ms) > 0;
}

static void a_sleeper_learns_of_each_write(void **state)
{
	uint8_t *block = aligned_alloc(QR_BLOCK_BYTES, QR_BLOCK_BYTES);
	const struct store_op write = {.kind = STORE_OP_WRITE_SLOT,
				       .group = 1,
				       .data = block,
				       .size_bytes = QR_BLOCK_BYTES,
				       .blocks = 1};

	(void)state;
	assert_non_null(block);
	memset(block, 0, QR_BLOCK_BYTES);
	for (unsigned i = 0; i < WRITES; i++) {
		struct store_completion completion;
		qr_ns begin_ns = dp_clock_now();

		assert_int_equal(store_io_submit(io, &write, 1), 1);
		while (store_io_reap(io, &completion, 1) == 0)
			assert_true(!store_io_await(io) || is_readable(NEVER_MS));
		assert_int_equal(completion.result, QR_OK);
		assert_true(dp_clock_now() - begin_ns < LATE_NS);
		assert_int_equal(store_io_reap(io, &completion, 1), 0);
		assert_true(store_io_await(io));
		assert_false(is_readable(0));
	}
	free(block);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(a_sleeper_learns_of_each_write, set_up, tear_down),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

/* A list in two files on a full disk. A link to /dev/full stands in for the temporary file. */
#include "storage/io/copies.h"

#include "tests/unit/storage/io/files.h"
#include "tests/unit/unit.h"

#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#define BYTES_MAX (1u << 20)

static const struct io_copies kind = {
	.names = {"list", "list-2"}, .magic = 1, .bytes_max = BYTES_MAX, .what = "a test"};
static uint8_t bytes[BYTES_MAX + 1];
static char path[PATH_MAX];
static struct store_problem problem;
static uint64_t serial;
static bool fails_truncating;
static int folder;

/* Replaces the C library's function. Its failure leaves a torn file, as a crash would. */
/* NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name) */
int ftruncate(int fd, off_t length)
{
	return (int)syscall(SYS_ftruncate, fd, fails_truncating ? -1 : length);
}

static int set_up(void **state)
{
	(void)state;
	files_make(path);
	folder = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	fails_truncating = false;
	return folder < 0;
}

static int tear_down(void **state)
{
	(void)state;
	(void)close(folder);
	files_remove(path);
	return 0;
}

static void fill_disk(void)
{
	assert_int_equal(symlinkat("/dev/full", folder, "list.tmp"), 0);
}

static enum qr_error save(size_t size_bytes)
{
	memset(bytes, (int)(size_bytes % 251), size_bytes);
	return io_copies_save(folder, &kind, &(struct io_copy){bytes, size_bytes, serial += 2},
			      &problem);
}

static void expect_list(size_t size_bytes)
{
	struct io_copy copy = {.bytes = bytes};

	assert_int_equal(io_copies_load(folder, &kind, &copy, &problem), QR_OK);
	assert_int_equal(copy.size_bytes, size_bytes);
	assert_int_equal(bytes[size_bytes - 1], size_bytes % 251);
}

static void a_list_shrinks_and_grows_on_a_full_disk(void **state)
{
	struct stat status;

	(void)state;
	assert_int_equal(save(5000), QR_OK);
	fill_disk();
	assert_int_equal(save(100), QR_OK);
	expect_list(100);
	assert_int_equal(fstatat(folder, "list-2", &status, 0), 0);
	assert_true(status.st_blocks * 512 >= BYTES_MAX / 8);
	assert_int_equal(save(9000), QR_OK);
	assert_int_equal(unlinkat(folder, "list", 0), 0);
	expect_list(9000);
}

static void a_new_list_is_refused_on_a_full_disk(void **state)
{
	(void)state;
	fill_disk();
	assert_int_equal(save(100), QR_NO_SPACE);
	assert_int_equal(faccessat(folder, "list", F_OK, 0), -1);
}

static void a_torn_overwrite_spares_the_only_sound_copy(void **state)
{
	(void)state;
	for (unsigned damaged = 0; damaged < IO_COPIES; damaged++) {
		assert_int_equal(save(5000), QR_OK);
		assert_int_equal(
			close(openat(folder, kind.names[damaged], O_WRONLY | O_TRUNC | O_CLOEXEC)),
			0);
		fill_disk();
		fails_truncating = true;
		assert_int_equal(save(100), QR_IO);
		fails_truncating = false;
		assert_int_equal(unlinkat(folder, kind.names[damaged], 0), 0);
		assert_int_equal(unlinkat(folder, "list.tmp", 0), 0);
		expect_list(5000);
	}
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(a_list_shrinks_and_grows_on_a_full_disk),
		TEST(a_new_list_is_refused_on_a_full_disk),
		TEST(a_torn_overwrite_spares_the_only_sound_copy),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

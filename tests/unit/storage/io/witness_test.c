#include "storage/io/witness.h"

#include "tests/unit/storage/io/files.h"
#include "tests/unit/unit.h"

#include <fcntl.h>
#include <unistd.h>

#define WALL_S 1800000000u
#define ROW_BYTES 4096
#define CREATED 65536

struct starts {
	uint8_t bytes[528];
};

static const struct qr_history history = {.id = 5};
static char path[PATH_MAX];
static struct store_directory directory;
static struct store_problem problem;
static struct store_witness witness;
static int fd;

static int set_up(void **state)
{
	(void)state;
	files_make(path);
	if (store_directory_open(path, 77, 1, false, &directory, &problem) != QR_OK)
		return -1;
	fd = openat(directory.fd, "witness", O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	return fd >= 0 ? 0 : -1;
}

static int tear_down(void **state)
{
	(void)state;
	(void)close(fd);
	store_directory_close(&directory);
	files_remove(path);
	return 0;
}

static bool is_behind(void)
{
	store_witness_load(fd, &directory, &history, &witness);
	return witness.is_behind;
}

/** A start, in which the node votes in `group` unless that is 0. The clock stands still. */
static void run(qr_group group)
{
	uint32_t incarnation;

	(void)is_behind();
	assert_int_equal(store_directory_begin(&directory, WALL_S, witness.incarnation,
					       &incarnation, &problem),
			 QR_OK);
	if (group != 0)
		(void)store_witness_add(&witness, group);
	assert_int_equal(store_witness_advance(&witness, &directory), 0);
}

static struct starts take_copy(void)
{
	int file = openat(directory.fd, "starts", O_RDONLY | O_CLOEXEC);
	struct starts copy;

	assert_int_equal(read(file, &copy, sizeof(copy)), sizeof(copy));
	(void)close(file);
	return copy;
}

static void put_back(const struct starts *copy)
{
	int file = openat(directory.fd, "starts", O_WRONLY | O_CREAT | O_CLOEXEC, 0600);

	assert_int_equal(write(file, copy, sizeof(*copy)), sizeof(*copy));
	(void)close(file);
}

static void run_empty(qr_group group)
{
	assert_int_equal(unlinkat(directory.fd, "starts", 0), 0);
	assert_false(is_behind());
	run(group);
}

static void a_crash_before_the_row_raises_no_alarm(void **state)
{
	uint32_t incarnation;

	(void)state;
	run(1);
	assert_int_not_equal(store_directory_advance(&directory), 0);
	assert_false(is_behind());
	assert_int_equal(store_directory_begin(&directory, WALL_S, 0, &incarnation, &problem),
			 QR_OK);
	assert_false(is_behind());
}

static void only_the_groups_of_later_votes_are_behind(void **state)
{
	struct starts old;

	(void)state;
	run(1);
	old = take_copy();
	run_empty(CREATED + 1);
	put_back(&old);
	assert_true(is_behind());
	assert_true(store_witness_is_behind(&witness, CREATED + 1));
	assert_false(store_witness_is_behind(&witness, 1));
	store_witness_load(fd, &directory, &(struct qr_history){.id = 7}, &witness);
	assert_false(witness.is_behind);
}

static void directories_without_votes_replace_no_row(void **state)
{
	struct starts old;
	struct starts current;

	(void)state;
	run(1);
	old = take_copy();
	run(0);
	current = take_copy();
	for (unsigned n = 0; n < 20; n++)
		run_empty(0);
	put_back(&current);
	assert_false(is_behind());
	put_back(&old);
	assert_true(is_behind());
}

static void a_damaged_row_is_ignored(void **state)
{
	struct starts old;

	(void)state;
	run(1);
	old = take_copy();
	run(0);
	put_back(&old);
	for (off_t at = 0; at < ROW_BYTES; at++) {
		uint8_t byte;

		assert_int_equal(pread(fd, &byte, 1, at), 1);
		assert_int_equal(pwrite(fd, &(uint8_t){byte ^ 0x40}, 1, at), 1);
		assert_false(is_behind());
		assert_int_equal(pwrite(fd, &byte, 1, at), 1);
	}
	assert_true(is_behind());
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(a_crash_before_the_row_raises_no_alarm, set_up,
						tear_down),
		cmocka_unit_test_setup_teardown(only_the_groups_of_later_votes_are_behind, set_up,
						tear_down),
		cmocka_unit_test_setup_teardown(directories_without_votes_replace_no_row, set_up,
						tear_down),
		cmocka_unit_test_setup_teardown(a_damaged_row_is_ignored, set_up, tear_down),
	};

	return cmocka_run_group_tests_name("storage/io/witness", tests, NULL, NULL);
}

#include "storage/io/witness.h"

#include "consensus/base/crc.h"
#include "storage/format/put.h"
#include "tests/unit/storage/io/files.h"
#include "tests/unit/unit.h"

#include <fcntl.h>
#include <sched.h>
#include <stdlib.h>
#include <sys/mount.h>
#include <sys/stat.h>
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

/**
 * Rows of noise, most with a valid checksum and this directory's cluster. The last may be short.
 */
static void write_noise(unsigned *seed)
{
	size_t rows = (size_t)rand_r(seed) % 10;

	assert_int_equal(ftruncate(fd, 0), 0);
	for (size_t r = 0; r < rows; r++) {
		uint8_t row[ROW_BYTES];

		for (size_t at = 0; at < ROW_BYTES; at++)
			row[at] = (uint8_t)rand_r(seed);
		store_put_u32(row, 0x31575251); /* "QRW1" */
		row[15] &= 0x3f;		/* leave incarnations for the next starts */
		store_put_u64(row + 16, rand_r(seed) % 4 != 0 ? 77 : 78);
		if (rand_r(seed) % 2 == 0) {
			struct qr_writer writer = qr_writer_over(row + 24, 28);

			qr_history_write(&writer, &history);
		}
		if (rand_r(seed) % 4 != 0)
			store_put_u32(row + 4, qr_crc32c_around(row, ROW_BYTES, 4));
		assert_int_equal(pwrite(fd, row, ROW_BYTES, (off_t)(r * ROW_BYTES)), ROW_BYTES);
	}
	if (rows != 0 && rand_r(seed) % 2 == 0) {
		assert_int_equal(
			ftruncate(fd, (off_t)(rows * ROW_BYTES) - rand_r(seed) % ROW_BYTES), 0);
	}
}

static void a_start_overcomes_any_file(void **state)
{
	unsigned alarms = 0;
	struct starts first;

	(void)state;
	run(1);
	first = take_copy();
	for (unsigned round = 0; round < 100; round++) {
		unsigned seed = round;
		struct starts old;

		write_noise(&seed);
		put_back(&first);
		alarms += is_behind();
		run(2);
		old = take_copy();
		run(0);
		assert_false(is_behind());
		put_back(&old);
		assert_true(is_behind());
		assert_true(store_witness_is_behind(&witness, 2));
	}
	assert_in_range(alarms, 10, 90);
}

static void create(const char *name)
{
	(void)close(openat(directory.fd, name, O_WRONLY | O_CREAT | O_CLOEXEC, 0600));
}

static void expect_prefix(const char *data, const char *config, const char *prefix)
{
	int created = store_witness_create(&directory, data, config, &problem);
	int note = openat(directory.fd, "witness-place", O_RDONLY | O_CLOEXEC);
	char noted[PATH_MAX] = "";

	assert_true(created >= 0 && read(note, noted, sizeof(noted) - 1) > 0);
	assert_string_equal(noted, prefix);
	(void)close(created);
	(void)close(note);
}

/** The package's folders are on an empty file system that only this process sees. */
static void the_package_keeps_witnesses_off_the_data_disk(void **state)
{
	const char *packaged = "/var/lib/quorate-witness/000000000000004d";
	struct stat status;

	(void)state;
	if (unshare(CLONE_NEWNS) != 0 || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) != 0 ||
	    mount("none", "/var/lib", "tmpfs", 0, NULL) != 0)
		skip();
	assert_int_equal(mkdir("/var/lib/quorate", 0700) | mkdir("/var/lib/quorate/1", 0700) |
				 mkdir("/var/lib/other", 0700),
			 0);
	create("/var/lib/other/joined.ini");
	expect_prefix("/var/lib/other/", "/var/lib/other/joined.ini", "/var/lib/other");
	assert_int_equal(mkdir("/var/lib/quorate-witness", 0700) |
				 chown("/var/lib/quorate-witness", 7, 7),
			 0);
	expect_prefix("/var/lib/other", "/var/lib/other/joined.ini", packaged);
	expect_prefix("/var/lib/quorate/1", "", packaged);
	expect_prefix("/var/lib/other", "/etc/quorate/quorate.ini", packaged);
	expect_prefix("/var/lib/other", "/var/lib/own.ini", "/var/lib/own.ini");
	assert_int_equal(stat("/var/lib/quorate-witness/000000000000004d.witness-1", &status), 0);
	assert_int_equal(status.st_uid, 7);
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
		cmocka_unit_test_setup_teardown(a_start_overcomes_any_file, set_up, tear_down),
		cmocka_unit_test_setup_teardown(the_package_keeps_witnesses_off_the_data_disk,
						set_up, tear_down),
	};

	return cmocka_run_group_tests_name("storage/io/witness", tests, NULL, NULL);
}

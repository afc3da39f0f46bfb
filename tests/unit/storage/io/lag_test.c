/* A backup waits for a node's journal. The node is a script, which takes a step in each sleep. */
#include "tests/unit/storage/io/files.h"

#include "tests/unit/unit.h"

#include <fcntl.h>
#include <time.h>
#include <unistd.h>

/** The dirty positions that the node publishes: [first, end). */
struct range {
	off_t first;
	off_t end;
};

static const struct range *script;
static size_t script_count;
static size_t step;
static int journal_fd;

static void publish(void)
{
	const struct range range = script[step < script_count ? step : script_count - 1];
	struct flock all = {.l_type = F_UNLCK};
	struct flock dirty = {
		.l_type = F_RDLCK, .l_start = 1 + range.first, .l_len = range.end - range.first};

	assert_int_equal(fcntl(journal_fd, F_OFD_SETLK, &all), 0);
	assert_true(dirty.l_len == 0 || fcntl(journal_fd, F_OFD_SETLK, &dirty) == 0);
}

/* NOLINTBEGIN(bugprone-reserved-identifier,readability-identifier-naming): the linker's name */
__typeof__(nanosleep) __wrap_nanosleep;

int __wrap_nanosleep(const struct timespec *duration, struct timespec *ret_left)
{
	(void)duration;
	(void)ret_left;
	step++;
	publish();
	return 0;
}
/* NOLINTEND(bugprone-reserved-identifier,readability-identifier-naming) */

/** Returns the step at which the files count as current, or -1 if the backup gives up. */
static int await_node(const struct range *ranges, size_t count)
{
	struct store_directory node;
	struct store_directory backup;
	struct store_identity identity;
	struct store_problem problem;
	char path[PATH_MAX];
	bool is_current;

	files_make(path);
	assert_int_equal(store_directory_open(path, 77, 1, false, &node, &problem), QR_OK);
	assert_int_equal(store_directory_inspect(path, true, &backup, &identity, &problem), QR_OK);
	journal_fd = openat(node.fd, "journal-0", O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	script = ranges;
	script_count = count;
	step = 0;
	publish();
	is_current = store_directory_await_files(&backup);
	assert_int_equal(close(journal_fd), 0);
	store_directory_close(&backup);
	store_directory_close(&node);
	files_remove(path);
	return is_current ? (int)step : -1;
}

static void a_backup_waits_for_records_beyond_a_stale_range(void **state)
{
	(void)state;
	assert_int_equal(await_node((struct range[]){{0, 10}, {10, 30}, {20, 50}, {30, 70}}, 4), 3);
	assert_int_equal(
		await_node((struct range[]){{0, 10}, {0, 10}, {0, 30}, {10, 50}, {0, 0}}, 5), 4);
}

static void a_clean_journal_needs_no_wait(void **state)
{
	(void)state;
	assert_int_equal(await_node((struct range[]){{0, 0}}, 1), 0);
}

static void a_backup_gives_up_on_a_node_without_progress(void **state)
{
	(void)state;
	assert_int_equal(await_node((struct range[]){{0, 10}}, 1), -1);
	assert_int_equal(await_node((struct range[]){{0, 10}, {10, 30}}, 2), -1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_backup_waits_for_records_beyond_a_stale_range),
		cmocka_unit_test(a_clean_journal_needs_no_wait),
		cmocka_unit_test(a_backup_gives_up_on_a_node_without_progress),
	};

	return cmocka_run_group_tests_name("storage/io/lag", tests, NULL, NULL);
}

/* Groups that are created together. This program replaces libc's flushes, to watch them. */
#include "storage/format/snapshot.h"
#include "storage/io/internal.h"
#include "storage/io/roster.h"
#include "tests/unit/storage/io/files.h"
#include "tests/unit/unit.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#define GROUPS 50u

static char path[PATH_MAX];
static struct store_directory directory;
static struct store_problem problem;
static struct store_slot slots[GROUPS];
static unsigned flushes;
static unsigned syncs;
static unsigned failing_sync;
static bool had_groups[2]; /* at each sync */

int fsync(int fd)
{
	(void)fd;
	flushes++;
	return 0;
}

int syncfs(int fd)
{
	had_groups[syncs++ % 2] = io_has_groups(fd);
	return syncs == failing_sync ? -1 : 0;
}

static int set_up(void **state)
{
	(void)state;
	files_make(path);
	assert_int_equal(
		store_directory_open(path, FILES_CLUSTER, FILES_NODE, false, &directory, &problem),
		QR_OK);
	for (qr_group group = 0; group < GROUPS; group++) {
		slots[group] =
			(struct store_slot){.cluster = FILES_CLUSTER,
					    .node = FILES_NODE,
					    .group = group,
					    .serial = 1,
					    .geometry = {.segment_blocks = 64, .stride_blocks = 8},
					    .configuration = {.voters = 0xe}};
	}
	flushes = syncs = failing_sync = 0;
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	store_directory_close(&directory);
	files_remove(path);
	return 0;
}

static bool create(void)
{
	if (!io_has_syncfs(&directory))
		skip();
	directory.is_synced = store_directory_create_groups(&directory, slots, GROUPS);
	return directory.is_synced;
}

static struct store_extent examine(qr_group group)
{
	struct store_extent found;

	assert_int_equal(store_directory_group(&directory, group, &found, &problem), QR_OK);
	return found;
}

static void folders_get_their_names_between_two_flushes(void **state)
{
	(void)state;
	assert_true(create());
	for (qr_group group = 0; group < GROUPS; group++) {
		struct store_extent found = examine(group);

		assert_true(found.is_synced);
		assert_int_equal(found.count, 1);
		assert_int_equal(found.until, 1); /* recovery reads one block */
		assert_int_equal(found.unused_snapshots, STORE_SNAPSHOTS);
	}
	assert_int_equal(syncs, 2);
	assert_int_equal(flushes, 2);
	assert_false(had_groups[0]);
	assert_true(had_groups[1]);
}

static void a_group_keeps_its_files(void **state)
{
	(void)state;
	(void)examine(7);
	assert_true(create());
	assert_int_equal(examine(7).count, 0);
	assert_false(examine(7).is_synced);
	assert_int_equal(examine(8).count, 1);
}

static void a_failed_flush_leaves_nothing(void **state)
{
	(void)state;
	failing_sync = 1;
	assert_false(create());
	assert_false(io_has_groups(directory.fd));
	assert_true(create());
}

static void a_start_removes_what_a_crash_has_left(void **state)
{
	(void)state;
	assert_int_equal(mkdirat(directory.fd, "new-00000003.tmp", 0700), 0);
	assert_int_equal(mknodat(directory.fd, "new-00000003.tmp/state", S_IFREG | 0600, 0), 0);
	store_directory_sweep(&directory, 0, NULL, NULL);
	assert_true(create());
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(folders_get_their_names_between_two_flushes, set_up,
						tear_down),
		cmocka_unit_test_setup_teardown(a_group_keeps_its_files, set_up, tear_down),
		cmocka_unit_test_setup_teardown(a_failed_flush_leaves_nothing, set_up, tear_down),
		cmocka_unit_test_setup_teardown(a_start_removes_what_a_crash_has_left, set_up,
						tear_down),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

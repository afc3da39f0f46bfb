/* What a node remembers of the logs that were made while it ran, also over damage to its files. */
#include "tests/unit/settings.h"
#include "tests/unit/storage/io/files.h"
#include "tests/unit/unit.h"

#include "consensus/base/prng.h"
#include "storage/io/roster.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#define FIRST 65536u

static char path[PATH_MAX];
static struct store_directory directory;
static struct store_problem problem;
static struct store_roster roster;
static struct store_roster other;

static int fail_rename; /* the last one before 0 fails */

/* In place of the C library's, which has names of its own for these. */
/* NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name) */
int renameat(int old_folder, const char *old, int new_folder, const char *new)
{
	if (fail_rename > 0 && --fail_rename == 0) {
		errno = ENOSPC;
		return -1;
	}
	return (int)syscall(SYS_renameat2, old_folder, old, new_folder, new, 0);
}

static void take_room(struct store_roster *list)
{
	list->logs = calloc(STORE_ROSTER_LOGS_MAX, sizeof(*list->logs));
	list->closed = calloc(STORE_ROSTER_CLOSED_MAX, sizeof(*list->closed));
	assert_non_null(list->logs);
	assert_non_null(list->closed);
}

static void leave(struct store_roster *list)
{
	free(list->logs);
	free(list->closed);
	memset(list, 0, sizeof(*list));
}

static int set_up(void **state)
{
	(void)state;
	files_make(path);
	assert_int_equal(store_directory_open(path, 77, 1, false, &directory, &problem), QR_OK);
	take_room(&roster);
	take_room(&other);
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	store_directory_close(&directory);
	files_remove(path);
	leave(&roster);
	leave(&other);
	return 0;
}

static void add(qr_group group)
{
	struct store_roster_log log = {
		.group = group,
		.partition = 3,
		.name = "orders",
		.hosts = 0xe,
		.founders = 0x6,
		.settings.durability = 1,
		.waits = group % 2 == 0,
		.left = group % 3 == 0,
		.settings.retention_bytes = 1u << 30,
		.settings.retention_age_ms = 77,
	};

	store_roster_add(&roster, &log);
}

static void assert_same(void)
{
	assert_int_equal(other.log_count, roster.log_count);
	assert_int_equal(other.closed_count, roster.closed_count);
	assert_int_equal(other.lost_below, roster.lost_below);
	for (uint32_t l = 0; l < roster.log_count; l++) {
		assert_int_equal(other.logs[l].group, roster.logs[l].group);
		assert_int_equal(other.logs[l].partition, roster.logs[l].partition);
		assert_string_equal(other.logs[l].name, roster.logs[l].name);
		assert_int_equal(other.logs[l].hosts, roster.logs[l].hosts);
		assert_int_equal(other.logs[l].founders, roster.logs[l].founders);
		assert_int_equal(other.logs[l].waits, roster.logs[l].waits);
		assert_int_equal(other.logs[l].left, roster.logs[l].left);
		assert_memory_equal(&other.logs[l].settings, &roster.logs[l].settings,
				    sizeof(struct qr_log_settings));
	}
	for (uint32_t r = 0; r < roster.closed_count; r++) {
		assert_int_equal(other.closed[r].first, roster.closed[r].first);
		assert_int_equal(other.closed[r].last, roster.closed[r].last);
	}
}

/** Turn one byte of a copy over. */
static void damage(const char *name, off_t at)
{
	int fd = openat(directory.fd, name, O_RDWR | O_CLOEXEC);
	uint8_t byte;

	assert_true(fd >= 0);
	assert_int_equal(pread(fd, &byte, 1, at), 1);
	byte ^= 0x10;
	assert_int_equal(pwrite(fd, &byte, 1, at), 1);
	assert_int_equal(close(fd), 0);
}

static void a_node_without_one_knows_nothing(void **state)
{
	(void)state;
	assert_int_equal(store_roster_load(&directory, &other, &problem), QR_OK);
	assert_int_equal(other.log_count + other.closed_count, 0);
	assert_int_equal(faccessat(directory.fd, "roster", F_OK, 0), -1);
}

static void what_was_saved_is_loaded(void **state)
{
	(void)state;
	add(FIRST + 5);
	add(FIRST);
	add(FIRST + 2);
	store_roster_close(&roster, FIRST + 1);
	roster.lost_below = FIRST + 4;
	roster.timeline = UINT64_MAX - 1;
	assert_int_equal(store_roster_save(&directory, &roster, &problem), QR_OK);
	assert_int_equal(store_roster_load(&directory, &other, &problem), QR_OK);
	assert_same();
	assert_int_equal(other.logs[1].group, FIRST + 2);
	assert_int_equal(other.timeline, UINT64_MAX - 1);
}

static void damage_to_one_copy_costs_nothing(void **state)
{
	static const char *const names[] = {"roster", "roster-2"};
	struct stat status;

	(void)state;
	add(FIRST);
	store_roster_close(&roster, FIRST + 1);
	assert_int_equal(store_roster_save(&directory, &roster, &problem), QR_OK);
	assert_int_equal(fstatat(directory.fd, "roster", &status, 0), 0);
	/* Each start mends what it finds: so each byte of either is damaged alone. */
	for (off_t at = 0; at < status.st_size; at += 3) {
		damage(names[at % 2], at);
		assert_int_equal(store_roster_load(&directory, &other, &problem), QR_OK);
		assert_same();
	}
}

static void the_newer_copy_counts(void **state)
{
	(void)state;
	add(FIRST);
	assert_int_equal(store_roster_save(&directory, &roster, &problem), QR_OK);
	/* A crash between the two: the second one is still the old list. */
	assert_int_equal(renameat(directory.fd, "roster-2", directory.fd, "old"), 0);
	add(FIRST + 1);
	assert_int_equal(store_roster_save(&directory, &roster, &problem), QR_OK);
	assert_int_equal(renameat(directory.fd, "old", directory.fd, "roster-2"), 0);
	assert_int_equal(store_roster_load(&directory, &other, &problem), QR_OK);
	assert_same();
}

/* There is room for the first copy only: none is replaced, a start goes by what was accepted. */
static void what_finds_no_room_is_not_kept(void **state)
{
	(void)state;
	add(FIRST);
	assert_int_equal(store_roster_save(&directory, &roster, &problem), QR_OK);
	store_roster_copy(&other, &roster);
	add(FIRST + 1);
	assert_int_equal(mkdirat(directory.fd, "roster-2.tmp", 0700), 0);
	assert_int_not_equal(store_roster_save(&directory, &roster, &problem), QR_OK);
	assert_int_equal(unlinkat(directory.fd, "roster-2.tmp", AT_REMOVEDIR), 0);
	assert_int_equal(store_roster_load(&directory, &roster, &problem), QR_OK);
	assert_same();
}

/* Whoever saves has to know that a start may find what was refused, for want of space as well. */
static void a_replaced_copy_is_told_from_a_full_disk(void **state)
{
	(void)state;
	add(FIRST);
	assert_int_equal(store_roster_save(&directory, &roster, &problem), QR_OK);
	add(FIRST + 1);
	fail_rename = 2;
	assert_int_equal(store_roster_save(&directory, &roster, &problem), QR_IO);
	assert_int_equal(fail_rename, 0);
	fail_rename = 2; /* a start changes nothing, and goes on */
	assert_int_equal(store_roster_load(&directory, &other, &problem), QR_OK);
	assert_int_equal(fail_rename, 0);
	assert_same();
}

static void damage_to_both_is_told_with_the_next_step(void **state)
{
	(void)state;
	add(FIRST);
	assert_int_equal(store_roster_save(&directory, &roster, &problem), QR_OK);
	damage("roster", 20);
	damage("roster-2", 40);
	assert_int_equal(store_roster_load(&directory, &other, &problem), QR_CORRUPT);
	assert_non_null(strstr(problem.text,
			       "restore one of them, or start this node with an empty "
			       "directory and --lost-data"));
	assert_int_equal(other.log_count, 0);
}

static void numbers_that_are_used_up_are_ranges(void **state)
{
	(void)state;
	add(FIRST + 1);
	store_roster_close(&roster, FIRST);
	store_roster_close(&roster, FIRST + 2);
	assert_int_equal(roster.closed_count, 2);
	store_roster_close(&roster, FIRST + 1);
	store_roster_close(&roster, FIRST + 1);
	assert_int_equal(roster.closed_count, 1);
	assert_int_equal(roster.log_count, 0);
	assert_true(store_roster_is_closed(&roster, FIRST + 2));
	assert_false(store_roster_is_closed(&roster, FIRST + 3));
}

/* Numbers have gaps: the list stays bounded, and what was not closed is not taken for closed, be it
 * known here or not. */
static void ranges_close_what_their_groups_would(void **state)
{
	struct qr_prng prng;

	(void)state;
	qr_prng_init(&prng, 29);
	for (unsigned round = 0; round < 50; round++) {
		bool is_closed[200] = {false};

		roster.log_count = roster.closed_count = 0;
		for (qr_group group = 0; group < 200; group += 3)
			add(FIRST + group);
		for (unsigned step = 0; step < 30; step++) {
			qr_group first = (qr_group)qr_prng_below(&prng, 190);
			qr_group last = first + (qr_group)qr_prng_below(&prng, 10);
			const struct store_roster_range range = {FIRST + first, FIRST + last};
			bool is_new = false;

			for (qr_group group = first; group <= last; group++) {
				is_new = is_new || !is_closed[group];
				is_closed[group] = true;
			}
			assert_int_equal(store_roster_close_range(&roster, range), is_new);
		}
		for (qr_group group = 0; group < 200; group++) {
			assert_int_equal(store_roster_is_closed(&roster, FIRST + group),
					 is_closed[group]);
			assert_int_equal(store_roster_log_of(&roster, FIRST + group) != NULL,
					 group % 3 == 0 && !is_closed[group]);
		}
		for (uint32_t r = 1; r < roster.closed_count; r++)
			assert_true(roster.closed[r].first > roster.closed[r - 1].last + 1);
	}
}

static void the_version_only_rises_and_survives_a_restart(void **state)
{
	(void)state;
	assert_true(store_roster_raise_version(&roster, STORE_ROSTER_VERSION_MAX));
	assert_false(store_roster_raise_version(&roster, 7));
	for (unsigned saves = 0; saves < 2; saves++)
		assert_int_equal(store_roster_save(&directory, &roster, &problem), QR_OK);
	assert_int_equal(store_roster_load(&directory, &other, &problem), QR_OK);
	assert_int_equal(store_roster_version(&other), STORE_ROSTER_VERSION_MAX);
}

static void the_list_is_bounded(void **state)
{
	struct qr_prng prng;
	qr_group next = FIRST;

	(void)state;
	qr_prng_init(&prng, 3);
	for (uint32_t n = 0; n < 3 * STORE_ROSTER_CLOSED_MAX; n++) {
		next += 2;
		if (qr_prng_below(&prng, 8) == 0 && roster.log_count < STORE_ROSTER_LOGS_MAX) {
			add(next);
		} else {
			store_roster_close(&roster, next);
			assert_true(store_roster_is_closed(&roster, next));
		}
	}
	assert_int_equal(roster.closed_count, STORE_ROSTER_CLOSED_MAX);
	for (uint32_t l = 0; l < roster.log_count; l++)
		assert_false(store_roster_is_closed(&roster, roster.logs[l].group));
	for (qr_group never = FIRST + 1; never < next; never += 2)
		assert_false(store_roster_is_closed(&roster, never));
	assert_int_equal(store_roster_save(&directory, &roster, &problem), QR_OK);
	assert_int_equal(store_roster_load(&directory, &other, &problem), QR_OK);
	assert_same();
}

static bool is_even(const void *context, qr_group group)
{
	(void)context;
	return group % 2 == 0;
}

static void folders_that_nobody_wants_are_removed(void **state)
{
	struct store_extent segments;

	(void)state;
	for (qr_group group = FIRST - 1; group < FIRST + 3; group++) {
		assert_int_equal(store_directory_group(&directory, group, &segments, &problem),
				 QR_OK);
	}
	store_directory_sweep(&directory, FIRST, is_even, NULL);
	assert_int_equal(faccessat(directory.fd, "group-0000ffff", F_OK, 0), 0);
	assert_int_equal(faccessat(directory.fd, "group-00010000", F_OK, 0), 0);
	assert_int_equal(faccessat(directory.fd, "group-00010001", F_OK, 0), -1);
	assert_int_equal(faccessat(directory.fd, "group-00010002", F_OK, 0), 0);
}

static void each_setting_is_saved(void **state)
{
	(void)state;
	for (unsigned row = 0; row < QR_SETTING_COUNT; row++) {
		struct store_roster_log created = {.group = FIRST + row,
						   .settings = settings_sample(row)};
		struct store_roster_log configured = {.group = 1 + row};

		configured.settings = qr_settings_unset(configured.settings, configured.group);
		configured.settings.values[row] = created.settings.values[row];
		store_roster_add(&roster, &created);
		store_roster_add(&roster, &configured);
	}
	assert_int_equal(store_roster_save(&directory, &roster, &problem), QR_OK);
	assert_int_equal(store_roster_load(&directory, &other, &problem), QR_OK);
	assert_same();
}

/* Rows that nobody has set add no bytes, and the age is stored in nanoseconds. */
static void the_bytes_of_a_log_are_the_released_ones(void **state)
{
	const uint64_t expected[] = {1u << 30, 77000000, 1 | 1 << 8};
	uint8_t bytes[256];
	int fd;

	(void)state;
	add(FIRST);
	assert_int_equal(store_roster_save(&directory, &roster, &problem), QR_OK);
	fd = openat(directory.fd, "roster", O_RDONLY | O_CLOEXEC);
	assert_int_equal(read(fd, bytes, sizeof(bytes)), 32 + 112);
	assert_int_equal(close(fd), 0);
	assert_memory_equal(bytes + 32 + 24, expected, sizeof(expected));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(a_node_without_one_knows_nothing),
		TEST(what_was_saved_is_loaded),
		TEST(each_setting_is_saved),
		TEST(the_bytes_of_a_log_are_the_released_ones),
		TEST(damage_to_one_copy_costs_nothing),
		TEST(the_newer_copy_counts),
		TEST(what_finds_no_room_is_not_kept),
		TEST(a_replaced_copy_is_told_from_a_full_disk),
		TEST(damage_to_both_is_told_with_the_next_step),
		TEST(numbers_that_are_used_up_are_ranges),
		TEST(ranges_close_what_their_groups_would),
		TEST(the_version_only_rises_and_survives_a_restart),
		TEST(the_list_is_bounded),
		TEST(folders_that_nobody_wants_are_removed),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

/* quorate-log backup and restore over real directories. */
#include "tests/unit/recovery/logs.h"
#include "tests/unit/storage/io/files.h"

#include "consensus/base/crc.h"
#include "control/shared/base/reported_end.h"
#include "storage/format/backup.h"
#include "tests/unit/unit.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#define BLOCK_BYTES 4096
#define OTHER_GROUP 5

static char file[PATH_MAX + 16];

/** Play the part of `quorate backup`, which has asked the nodes. Term 0: no leader has answered. */
static void report_leader(qr_term term)
{
	const struct ctl_reported_end end = {FILES_CLUSTER, .term = term, .group = FILES_GROUP};
	static int fd = -1;
	char number[16];

	if (fd < 0)
		fd = memfd_create("ends", 0);
	assert_int_equal(pwrite(fd, &end, sizeof(end), 0), sizeof(end));
	(void)snprintf(number, sizeof(number), "%d", fd);
	/* NOLINTNEXTLINE(concurrency-mt-unsafe): there is one thread */
	assert_int_equal(setenv(CTL_REPORTED_ENDS_VARIABLE, number, 1), 0);
}

static int set_up(void **state)
{
	report_leader(1);
	(void)logs_set_up(state);
	(void)snprintf(file, sizeof(file), "%s/backup", logs_base);
	return 0;
}

static void said(const char *text)
{
	if (strstr(logs_output, text) == NULL)
		fail_msg("'%s' does not contain '%s'", logs_output, text);
}

static void back_up(const char *text)
{
	if (LOGS_RUN("backup", logs_paths[0], "-o", file) != 0)
		fail_msg("%s", logs_output);
	said(text);
	assert_int_equal(LOGS_RUN("restore", "--check", file), 0);
	said("sound");
}

static void restore(unsigned number)
{
	if (LOGS_RUN("restore", file, logs_paths[number], "--node", "1") != 0)
		fail_msg("%s", logs_output);
}

/** After a lost majority. An entry that names the new voters follows the backup's. */
static void restore_alone(unsigned number)
{
	if (LOGS_RUN("restore", file, logs_paths[number], "--node=1", "--members=1") != 0)
		fail_msg("%s", logs_output);
}

static bool is_there(const char *path)
{
	return access(path, F_OK) == 0;
}

static off_t size_of(const char *path)
{
	struct stat status;

	assert_int_equal(stat(path, &status), 0);
	return status.st_size;
}

/** Nothing is accepted, and nothing is left. */
static void refused(const char *text)
{
	assert_int_equal(LOGS_RUN("restore", "--check", file), 1);
	said(text);
	assert_int_equal(LOGS_RUN("restore", file, logs_paths[1], "--node=1"), 1);
	said(text);
	assert_false(is_there(logs_paths[1]));
}

/** A start over the restored directory finds this many entries, and takes another one. */
static void opens_with(unsigned number, qr_index last)
{
	struct store_problem problem;
	struct files_log files;

	assert_int_equal(files_open(&files, logs_paths[number], &logs_parameters, &problem), QR_OK);
	assert_int_equal(files.recovered, QR_NOT_FOUND);
	assert_int_equal(store_log_last(files.log), last);
	store_release(files.log, last); /* records stay within a window of the committed entries */
	while (files_append(&files, 5000, 9) != QR_OK)
		files_turn(&files);
	files_drain(&files);
	files_close(&files);
}

static void what_is_restored_is_the_same(void **state)
{
	(void)state;
	logs_make_settled(0, 150, 150, 150);
	back_up("entries 1 to 150, 150 records from offset 0 on");
	restore(1);
	assert_int_equal(LOGS_RUN("diff", logs_paths[0], logs_paths[1]), 0);
	said("identical up to entry 150");
	assert_int_equal(LOGS_RUN("verify", logs_paths[1]), 0);
	said("150 entries");
	said("settled up to 150: sound");
	opens_with(1, 150);
}

/** The backup is written, but does not pass as complete. */
static void back_up_incomplete(unsigned number, const char *path, const char *text)
{
	assert_int_equal(LOGS_RUN("backup", logs_paths[number], "-o", path), 3);
	said(text);
	assert_int_equal(LOGS_RUN("restore", "--check", path), 1);
	said("group 3: INCOMPLETE");
	assert_null(strstr(logs_output, "sound"));
}

static void restore_incomplete(unsigned number)
{
	if (LOGS_RUN("restore", file, logs_paths[number], "--node=1", "--incomplete") != 0)
		fail_msg("%s", logs_output);
}

static void a_tail_without_a_quorum_is_refused_or_dropped(void **state)
{
	(void)state;
	logs_make_settled(0, 100, 120, 150);
	back_up_incomplete(0, file, "entries 1 to 150");
	refused("--incomplete");
	assert_int_equal(LOGS_RUN("restore", "--check", file, file), 1); /* still one node */
	assert_int_equal(LOGS_RUN("restore", "--check", file, "--incomplete"), 0);
	said("INCOMPLETE: 1 groups");
	restore_incomplete(1);
	said("group 3: LEFT OUT: entries 121 to 150");
	assert_int_equal(LOGS_RUN("diff", logs_paths[0], logs_paths[1]), 0);
	said("identical up to entry 120");
	opens_with(1, 120);
	assert_int_equal(LOGS_RUN("backup", logs_paths[0], "-o", file, "--incomplete"), 0);
	assert_int_equal(LOGS_RUN("restore", "--check", file), 1);
}

/** Make a stopped node's backup that of node 2, because the test's directories are all node 1's. */
static void relabel(const char *path)
{
	size_t size_bytes = (size_t)size_of(path);
	uint8_t *bytes = malloc(size_bytes);
	uint8_t *trailer = bytes + size_bytes - BLOCK_BYTES;
	int fd = open(path, O_RDWR | O_CLOEXEC);
	struct store_backup_item item;

	assert_int_equal(read(fd, bytes, size_bytes), size_bytes);
	assert_int_equal(store_backup_decode(trailer - BLOCK_BYTES, &item), QR_OK);
	assert_int_equal(item.end.nodes, qr_nodes_of(FILES_NODE));
	item.end.nodes = qr_nodes_of(2);
	store_backup_end_encode(trailer - BLOCK_BYTES, &item.end);
	assert_int_equal(store_backup_decode(trailer, &item), QR_OK);
	item.trailer.crc = qr_crc32c(0, bytes, size_bytes - BLOCK_BYTES);
	store_backup_trailer_encode(trailer, &item.trailer);
	assert_int_equal(pwrite(fd, bytes, size_bytes, 0), size_bytes);
	(void)close(fd);
	free(bytes);
}

/** Restore directory 2 from backups of the directories 0 and 1, which are two of three voters. */
static void restore_from_a_quorum(const char *text)
{
	char other[PATH_MAX + 32];

	report_leader(0);
	(void)snprintf(other, sizeof(other), "%s/other", logs_base);
	assert_int_equal(LOGS_RUN("backup", logs_paths[0], "-o", file), 3);
	assert_int_equal(LOGS_RUN("backup", logs_paths[1], "-o", other), 3);
	relabel(other);
	assert_int_equal(LOGS_RUN("restore", "--check", other, file), 0);
	said("sound");
	assert_int_equal(LOGS_RUN("restore", file, other, logs_paths[2], "--node=1"), 0);
	assert_int_equal(LOGS_RUN("verify", logs_paths[2]), 0);
	said(text);
}

static void an_end_needs_a_leader_or_a_quorum(void **state)
{
	(void)state;
	logs_make_settled(0, 100, 100, 100);
	report_leader(0);
	back_up_incomplete(0, file, "no leader has answered");
	refused("no leader has confirmed");
	assert_int_equal(LOGS_RUN("restore", "--check", file, file), 1); /* still one node */
	assert_int_equal(LOGS_RUN("restore", "--check", file, "--incomplete"), 0);
	assert_null(strstr(logs_output, "LEFT OUT"));
	assert_int_equal(LOGS_RUN("backup", logs_paths[0], "--majority-lost", "-o", file), 0);
	refused("no leader has confirmed");
	logs_make_settled(1, 120, 120, 120);
	restore_from_a_quorum("settled up to 120: sound");
}

static void a_quorum_keeps_the_tail(void **state)
{
	(void)state;
	logs_make_settled(0, 100, 100, 100);
	logs_make_settled(1, 100, 100, 100);
	logs_append(0, 1, 40);
	restore_from_a_quorum("settled up to 140: sound");
}

static void a_quorum_drops_a_tail_that_lost_an_election(void **state)
{
	(void)state;
	logs_make_settled(0, 100, 100, 100);
	logs_make_settled(1, 100, 100, 100);
	logs_append(0, 1, 40);
	logs_append(1, 2, 3);
	restore_from_a_quorum("settled up to 103: sound");
}

static void only_a_backup_is_replaced(void **state)
{
	struct stat status;
	int fd = open(file, O_WRONLY | O_CREAT | O_CLOEXEC, 0644);

	(void)state;
	logs_make_settled(0, 3, 3, 3);
	assert_int_equal(write(fd, "a key", 5), 5);
	(void)close(fd);
	assert_int_equal(LOGS_RUN("backup", logs_paths[0], "-o", file), 1);
	said("is no readable backup");
	assert_int_equal(size_of(file), 5);
	assert_int_equal(truncate(file, 0), 0); /* as mktemp leaves it */
	back_up("entries 1 to 3");
	back_up("entries 1 to 3");
	assert_int_equal(stat(file, &status), 0);
	assert_int_equal(status.st_mode & 0777, 0600);
}

static void a_stopped_sole_voter_proves_all_its_entries(void **state)
{
	struct store_log_parameters alone = logs_parameters;
	struct store_problem problem;
	struct files_log files;

	(void)state;
	report_leader(0);
	alone.configuration.voters = qr_nodes_of(FILES_NODE);
	assert_int_equal(files_open(&files, logs_paths[0], &alone, &problem), QR_OK);
	store_save_state(files.log,
			 &(struct qr_hard_state){.term = 1, .vote = FILES_NODE, .generation = 1});
	files_drain(&files);
	assert_int_equal(files_append(&files, 5000, 9), QR_OK);
	files_drain(&files);
	files_close(&files);
	back_up("entries 1 to 1,");
}

static void a_log_of_which_nothing_is_committed_begins_as_a_new_one(void **state)
{
	(void)state;
	logs_make(0, 20, 20);
	back_up_incomplete(0, file, "entries 1 to 20");
	restore_incomplete(1);
	opens_with(1, 0);
}

static void a_log_without_its_beginning_comes_with_its_snapshots(void **state)
{
	(void)state;
	logs_make_trimmed(0, 200);
	back_up(" to 200");
	assert_null(strstr(logs_output, "entries 1 to"));
	restore(1);
	assert_int_equal(LOGS_RUN("verify", logs_paths[1]), 0);
	said("begins at entry ");
	said(" snapshots: sound");
	assert_int_equal(LOGS_RUN("diff", logs_paths[0], logs_paths[1]), 0);
	said("identical up to entry 200");
}

static void a_node_that_runs_is_backed_up(void **state)
{
	struct store_directory directory;
	struct store_problem problem;

	(void)state;
	logs_make_settled(0, 150, 150, 150);
	assert_int_equal(store_directory_open(logs_paths[0], FILES_CLUSTER, FILES_NODE, false,
					      &directory, &problem),
			 QR_OK);
	back_up("entries 1 to 150");
	/* Its end moves, but not below what is settled. */
	logs_flip(0, 1, 5000);
	assert_int_equal(LOGS_RUN("backup", logs_paths[0], "-o", file), 1);
	said("stored data is damaged");
	store_directory_close(&directory);
}

static void flip_backup(off_t at)
{
	int fd = open(file, O_RDWR | O_CLOEXEC);
	uint8_t byte;

	assert_true(fd >= 0);
	assert_int_equal(pread(fd, &byte, 1, at), 1);
	byte ^= 1;
	assert_int_equal(pwrite(fd, &byte, 1, at), 1);
	(void)close(fd);
}

static void a_damaged_backup_is_refused_and_leaves_nothing(void **state)
{
	(void)state;
	logs_make_trimmed(0, 120);
	back_up("group 3");
	for (off_t at = 0; at < size_of(file); at += size_of(file) / 37) {
		flip_backup(at);
		refused(at < 4 ? "not a Quorate backup" : "damaged: use another backup");
		flip_backup(at);
	}
	flip_backup(size_of(file) - 1);
	refused("damaged: use another backup");
}

static void a_backup_that_ends_too_soon_is_refused(void **state)
{
	(void)state;
	logs_make_settled(0, 30, 30, 30);
	back_up("group 3");
	while (size_of(file) > 0) {
		off_t less = size_of(file) - 7 * BLOCK_BYTES / 2;

		assert_int_equal(truncate(file, less > 0 ? less : 0), 0);
		refused("it ends too soon");
	}
}

static void what_follows_a_backup_is_refused(void **state)
{
	int fd;

	(void)state;
	logs_make_settled(0, 30, 30, 30);
	back_up("group 3");
	fd = open(file, O_WRONLY | O_APPEND | O_CLOEXEC);
	assert_int_equal(write(fd, "x", 1), 1);
	(void)close(fd);
	refused("data follows the end");
}

static void a_directory_that_is_in_use_is_not_restored_over(void **state)
{
	(void)state;
	logs_make_settled(0, 30, 30, 30);
	logs_make_settled(1, 10, 10, 10);
	back_up("group 3");
	assert_int_equal(LOGS_RUN("restore", file, logs_paths[1], "--node=1"), 1);
	said("is not empty");
	assert_int_equal(LOGS_RUN("verify", logs_paths[1]), 0);
	said("10 entries");
	assert_int_equal(mkdir(logs_paths[2], 0700), 0);
	restore(2); /* an empty one is as good as none */
	opens_with(2, 30);
}

static void an_unfinished_directory_is_restored_over(void **state)
{
	struct store_directory directory;
	struct store_problem problem;
	struct store_extent none;
	char stray[PATH_MAX + 32];

	(void)state;
	logs_make_settled(0, 30, 30, 30);
	back_up("group 3");
	assert_int_equal(store_directory_create(logs_paths[1], &directory, &problem), QR_OK);
	assert_int_equal(store_directory_group(&directory, OTHER_GROUP, &none, &problem), QR_OK);
	assert_int_equal(LOGS_RUN("restore", file, logs_paths[1], "--node=1"), 1);
	said("another restore is writing");
	store_directory_close(&directory);
	restore(1);
	(void)snprintf(stray, sizeof(stray), "%s/group-%08x", logs_paths[1], OTHER_GROUP);
	assert_false(is_there(stray));
	/* A crash can leave this folder in a finished directory. */
	(void)snprintf(stray, sizeof(stray), "%s/group-unfinished", logs_paths[1]);
	assert_int_equal(mkdir(stray, 0700), 0);
	assert_int_equal(LOGS_RUN("restore", file, logs_paths[1], "--node=1"), 1);
	said("is not empty");
	opens_with(1, 30);
}

static void a_backup_without_logs_gives_an_empty_node(void **state)
{
	struct store_directory directory;
	struct store_problem problem;

	(void)state;
	assert_int_equal(store_directory_open(logs_paths[0], FILES_CLUSTER, FILES_NODE, false,
					      &directory, &problem),
			 QR_OK);
	store_directory_close(&directory);
	back_up("");
	restore(1);
	opens_with(1, 0);
}

static void damage_is_refused_unless_another_replica_has_it(void **state)
{
	(void)state;
	logs_make_settled(0, 300, 300, 300);
	logs_make_settled(1, 300, 300, 300);
	logs_flip(0, 1, 5000);
	assert_int_equal(LOGS_RUN("backup", logs_paths[0], "-o", file), 1);
	said("group 3: entry ");
	said("segment 1, byte ");
	assert_false(is_there(file));
	assert_int_equal(LOGS_RUN("backup", logs_paths[0], logs_paths[1], "-o", file), 0);
	said("is damaged: it and what follows come from");
	said("entries 1 to 300");
	restore(2);
	assert_int_equal(LOGS_RUN("diff", logs_paths[1], logs_paths[2]), 0);
	/* The second is damaged, too, elsewhere: together they are whole. */
	logs_flip(1, 3, 9000);
	assert_int_equal(LOGS_RUN("backup", logs_paths[0], logs_paths[1], "-o", file), 0);
	said("entries 1 to 300");
	/* At the same place: it takes a third, which is whole. */
	logs_flip(0, 3, 9000);
	assert_int_equal(LOGS_RUN("backup", logs_paths[0], logs_paths[1], "-o", file), 1);
	said("group 3: entry ");
	said("stored data is damaged");
	assert_int_equal(LOGS_RUN("restore", "--check", file), 0); /* the old one is still there */
	assert_int_equal(
		LOGS_RUN("backup", logs_paths[0], logs_paths[1], logs_paths[2], "-o", file), 0);
	said("entries 1 to 300");
}

static void lose_snapshots(unsigned number)
{
	char name[PATH_MAX + 64];

	for (uint32_t n = 0; n < STORE_SNAPSHOTS; n++) {
		(void)snprintf(name, sizeof(name), "%s/group-%08x/snapshot-%u", logs_paths[number],
			       FILES_GROUP, n);
		assert_true(truncate(name, 0) == 0 || (n != 0 && access(name, F_OK) != 0));
	}
}

static void a_lost_snapshot_of_the_beginning_is_told(void **state)
{
	(void)state;
	logs_make_trimmed(0, 200);
	lose_snapshots(0);
	assert_int_equal(LOGS_RUN("backup", logs_paths[0], "-o", file), 1);
	said("no sound snapshot");
	assert_false(is_there(file));
}

/** The chain is another one, everything else is not. */
static void it_can_become_another_clusters(void **state)
{
	struct store_directory directory;
	struct store_identity identity;
	struct store_problem problem;

	(void)state;
	logs_make_trimmed(0, 200);
	back_up(" to 200");
	assert_int_equal(LOGS_RUN("restore", file, logs_paths[1], "--node=2", "--cluster=another"),
			 0);
	assert_int_equal(LOGS_RUN("verify", logs_paths[1]), 0);
	said(" snapshots: sound");
	assert_int_equal(
		store_directory_inspect(logs_paths[1], false, &directory, &identity, &problem),
		QR_OK);
	store_directory_close(&directory);
	assert_int_equal(identity.node, 2);
	assert_true(identity.cluster != FILES_CLUSTER && identity.cluster != 0);
	/* The reported leader belongs to the first cluster, and proves nothing here. */
	assert_int_equal(LOGS_RUN("backup", logs_paths[1], "-o", file), 3);
	said(" to 200");
	said("no leader was asked");
	assert_int_equal(LOGS_RUN("restore", "--check", file, "--incomplete"), 0);
}

/** With whom the group began, as the directory's slots say. */
static qr_nodes first_voters(const char *directory)
{
	uint8_t blocks[STORE_SLOTS * STORE_SLOT_BYTES];
	char path[PATH_MAX + 64];
	struct store_slot slot;
	int fd;

	(void)snprintf(path, sizeof(path), "%s/group-%08x/%s", directory, FILES_GROUP,
		       STORE_STATE_NAME);
	fd = open(path, O_RDONLY | O_CLOEXEC);
	assert_true(fd >= 0);
	assert_int_equal(read(fd, blocks, sizeof(blocks)), sizeof(blocks));
	(void)close(fd);
	assert_int_equal(store_slot_choose(blocks, &slot), QR_OK);
	return slot.configuration.voters;
}

static void groups_and_nodes_are_chosen(void **state)
{
	(void)state;
	logs_make_settled(0, 30, 30, 30);
	assert_int_equal(LOGS_RUN("backup", logs_paths[0], "-o", file, "--group=9"), 1);
	said("no such group");
	back_up("group 3");
	assert_int_equal(LOGS_RUN("restore", file, logs_paths[1], "--node=1", "--group=9"), 1);
	said("has no group 9");
	assert_false(is_there(logs_paths[1]));
	assert_int_equal(LOGS_RUN("restore", file, logs_paths[1], "--node=3", "--group=3"), 0);
	assert_int_equal(first_voters(logs_paths[1]), 0xe);
	/* It joined later, or never: that is for the log to say. */
	assert_int_equal(LOGS_RUN("restore", file, logs_paths[2], "--node=7"), 0);
	assert_int_equal(first_voters(logs_paths[2]), 0);
}

static void when_the_majority_is_lost_all_that_is_left_is_taken(void **state)
{
	(void)state;
	logs_make_settled(0, 100, 120, 150);
	if (LOGS_RUN("backup", logs_paths[0], "--majority-lost", "-o", file) != 0)
		fail_msg("%s", logs_output);
	said("entries 1 to 150");
	refused("--incomplete");
	restore_alone(1);
	assert_int_equal(LOGS_RUN("verify", logs_paths[1]), 0);
	said("settled up to 151: sound");
}

/** Two that are left, of a log that goes on from a common prefix. */
static void survivors(unsigned first, unsigned second, const char *text)
{
	if (LOGS_RUN("backup", logs_paths[first], logs_paths[second], "--majority-lost", "-o",
		     file) != 0)
		fail_msg("%s", logs_output);
	said(text);
	assert_int_equal(LOGS_RUN("restore", "--check", file, "--members=1"), 0);
}

static void of_all_that_are_left_the_longest_log_is_taken(void **state)
{
	(void)state;
	logs_make_settled(0, 100, 100, 100);
	logs_make_settled(1, 100, 100, 100);
	logs_append(0, 1, 10);
	logs_append(1, 1, 40);
	survivors(0, 1, "entries 1 to 140");
	survivors(1, 0, "entries 1 to 140");
	restore_alone(2);
	assert_int_equal(LOGS_RUN("diff", logs_paths[1], logs_paths[2]), 0);
	said("identical up to entry 140");
}

/** As an election would choose: the other log lost one. */
static void a_later_term_counts_for_more_than_length(void **state)
{
	(void)state;
	logs_make_settled(0, 100, 100, 100);
	logs_make_settled(1, 100, 100, 100);
	logs_append(0, 1, 40);
	logs_append(1, 2, 3);
	survivors(0, 1, "entries 1 to 103");
	said("term 2");
	survivors(1, 0, "entries 1 to 103");
	restore_alone(2);
	assert_int_equal(LOGS_RUN("diff", logs_paths[1], logs_paths[2]), 0);
	said("identical up to entry 103");
}

/** The other one went on from the same settled entry, and far past the first one's end. */
static void a_log_that_parts_from_another_is_no_damage(void **state)
{
	(void)state;
	logs_make_settled(0, 100, 100, 100);
	logs_make_settled(1, 100, 100, 100);
	logs_append(0, 2, 10);
	logs_append(1, 3, 100);
	survivors(0, 1, "entries 1 to 200");
	survivors(1, 0, "entries 1 to 200");
	assert_null(strstr(logs_output, "damaged"));
	/* What is damaged in one that parts from the other is told all the same. */
	logs_flip(1, 7, 5000);
	assert_int_equal(
		LOGS_RUN("backup", logs_paths[0], logs_paths[1], "--majority-lost", "-o", file), 1);
	said("stored data is damaged");
}

static void a_log_that_only_one_has_is_taken(void **state)
{
	struct store_directory directory;
	struct store_problem problem;

	(void)state;
	assert_int_equal(store_directory_open(logs_paths[0], FILES_CLUSTER, FILES_NODE, false,
					      &directory, &problem),
			 QR_OK);
	store_directory_close(&directory);
	logs_make_settled(1, 30, 30, 30);
	survivors(0, 1, "entries 1 to 30");
}

/** What is damaged in the longest log is in the others, but not its end. */
static void survivors_mend_each_other(void **state)
{
	(void)state;
	logs_make_settled(0, 300, 300, 300);
	logs_make_settled(1, 300, 300, 300);
	logs_append(0, 1, 40);
	logs_flip(0, 1, 5000);
	survivors(0, 1, "is damaged: it and what follows come from");
	survivors(0, 1, "entries 1 to 340");
	survivors(1, 0, "entries 1 to 340");
	restore_alone(2);
	assert_int_equal(LOGS_RUN("diff", logs_paths[1], logs_paths[2]), 0);
	said("identical up to entry 300");
	assert_int_equal(LOGS_RUN("verify", logs_paths[2]), 0);
	said("341 entries");
}

static void what_no_survivor_has_is_not_passed_over(void **state)
{
	(void)state;
	logs_make_settled(0, 300, 300, 300);
	logs_make_settled(1, 100, 100, 100);
	logs_flip(0, 6, 5000);
	assert_int_equal(
		LOGS_RUN("backup", logs_paths[0], logs_paths[1], "--majority-lost", "-o", file), 1);
	said("segment 6, byte ");
	said("--up-to-damage");
	assert_false(is_there(file));
	assert_int_equal(LOGS_RUN("backup", logs_paths[0], logs_paths[1], "--majority-lost",
				  "--up-to-damage", "-o", file),
			 0);
	said("FROM THERE ON IS LOST");
	assert_int_equal(LOGS_RUN("restore", "--check", file), 1);
	assert_int_equal(LOGS_RUN("verify", logs_paths[0]), 1);
	said("'quorate backup --majority-lost --up-to-damage' saves what is left");
	assert_int_equal(LOGS_RUN("restore", file, logs_paths[2], "--node=1", "--members=1"), 0);
	said("the newest records may be missing: its replicas were damaged");
}

static void lose_slots(unsigned number)
{
	char path[PATH_MAX + 64];

	(void)snprintf(path, sizeof(path), "%s/group-%08x/%s", logs_paths[number], FILES_GROUP,
		       STORE_STATE_NAME);
	assert_int_equal(truncate(path, 0), 0);
}

static void a_survivor_without_its_slots_is_not_passed_over(void **state)
{
	(void)state;
	logs_make_settled(0, 30, 30, 30);
	logs_make_settled(1, 20, 20, 20);
	lose_slots(0);
	assert_int_equal(
		LOGS_RUN("backup", logs_paths[1], logs_paths[0], "--majority-lost", "-o", file), 1);
	said("/state: stored data is damaged");
	assert_int_equal(
		LOGS_RUN("backup", logs_paths[0], "--majority-lost", "--up-to-damage", "-o", file),
		1);
	assert_int_equal(LOGS_RUN("backup", logs_paths[1], logs_paths[0], "--majority-lost",
				  "--up-to-damage", "-o", file),
			 0);
	said("IS LOST");
	said("entries 1 to 20");
}

/** Another log beside it, which nothing has happened to. */
static void make_another_group(unsigned number)
{
	struct store_log_parameters other = logs_parameters;
	struct store_problem problem;
	struct files_log files;

	other.group = OTHER_GROUP;
	assert_int_equal(files_open(&files, logs_paths[number], &other, &problem), QR_OK);
	while (store_log_last(files.log) < 5) {
		if (files_append(&files, 100, 1) != QR_OK)
			files_turn(&files);
	}
	files_drain(&files);
	files_close(&files);
}

/** @param text  what is said of the log that is lost. */
static void others_are_taken_without(const char *text)
{
	assert_int_equal(LOGS_RUN("backup", logs_paths[0], "--majority-lost", "-o", file), 1);
	said(text);
	said("--up-to-damage");
	assert_false(is_there(file));
	if (LOGS_RUN("backup", logs_paths[0], "--majority-lost", "--up-to-damage", "-o", file) != 0)
		fail_msg("%s", logs_output);
	said(text);
	said("GROUP 3 IS LOST");
	said("group 5: entries 1 to 5");
	assert_int_equal(LOGS_RUN("restore", "--check", file, "--members=1"), 0);
	said(": 1 groups");
}

static void a_log_without_its_slots_can_be_left_out(void **state)
{
	(void)state;
	logs_make_settled(0, 30, 30, 30);
	make_another_group(0);
	lose_slots(0);
	others_are_taken_without("/state: stored data is damaged");
}

static void a_log_without_its_beginning_can_be_left_out(void **state)
{
	(void)state;
	logs_make_trimmed(0, 200);
	make_another_group(0);
	lose_snapshots(0);
	others_are_taken_without("no sound snapshot");
}

static void a_lost_beginning_comes_from_another_survivor(void **state)
{
	(void)state;
	logs_make_trimmed(0, 200);
	logs_make_trimmed(1, 180);
	lose_snapshots(0);
	survivors(0, 1, "to 200");
	survivors(1, 0, "to 200");
	restore_incomplete(2);
	assert_int_equal(LOGS_RUN("verify", logs_paths[2]), 0);
	opens_with(2, 200);
}

/** One that was away for long has the beginning, and ends before the others' begins. */
static void a_lost_beginning_comes_from_the_survivor_with_most(void **state)
{
	(void)state;
	logs_make_trimmed(0, 200);
	logs_make_settled(1, 5, 5, 5);
	logs_make_trimmed(2, 180);
	lose_snapshots(0);
	if (LOGS_RUN("backup", logs_paths[0], logs_paths[1], logs_paths[2], "--majority-lost", "-o",
		     file) != 0)
		fail_msg("%s", logs_output);
	said("to 200");
}

/** Each of them took a backup of its own. */
static void of_several_backups_the_longest_log_is_taken(void **state)
{
	char other[PATH_MAX + 32];

	(void)state;
	(void)snprintf(other, sizeof(other), "%s/other", logs_base);
	logs_make_settled(0, 100, 100, 100);
	logs_make_settled(1, 100, 100, 100);
	logs_append(0, 1, 40);
	logs_append(1, 2, 3);
	assert_int_equal(LOGS_RUN("backup", logs_paths[0], "--majority-lost", "-o", file), 0);
	assert_int_equal(LOGS_RUN("backup", logs_paths[1], "--majority-lost", "-o", other), 0);
	assert_int_equal(LOGS_RUN("restore", file, other, logs_paths[2], "--node=1", "--members=1"),
			 0);
	said("entries 1 to 103");
	assert_int_equal(LOGS_RUN("diff", logs_paths[1], logs_paths[2]), 0);
	said("identical up to entry 103");
	assert_int_equal(LOGS_RUN("restore", "--check", file, other, "--members=1"), 0);
	said("INCOMPLETE: 1 groups");
	assert_int_equal(LOGS_RUN("restore", file, "-", logs_paths[2], "--node=1"), 1);
	said("into a file");
}

/** Both files pass alone. The longer one has other entries where the shorter one ends. */
static void backups_that_contradict_each_other_are_refused(void **state)
{
	char other[PATH_MAX + 32];

	(void)state;
	(void)snprintf(other, sizeof(other), "%s/other", logs_base);
	for (unsigned number = 0; number < LOGS_DIRECTORIES; number++)
		logs_make_settled(number, 50, 50, 50);
	logs_make(0, 50, 120);
	logs_make_settled(0, 120, 120, 120);
	logs_make_settled(1, 100, 100, 100);
	back_up("entries 1 to 120");
	assert_int_equal(LOGS_RUN("backup", logs_paths[1], "-o", other), 0);
	assert_int_equal(LOGS_RUN("restore", "--check", file, other, "--incomplete"), 1);
	said("backup lacks entry 100, which ");
	assert_int_equal(LOGS_RUN("restore", "--check", other, file, "--members=1"), 1);
	said("contradict each other");
	assert_int_equal(LOGS_RUN("backup", logs_paths[2], "-o", other), 0);
	assert_int_equal(LOGS_RUN("restore", "--check", file, other), 0);
}

static void a_log_that_is_only_a_snapshot_is_sound(void **state)
{
	(void)state;
	logs_make_trimmed(0, 200);
	logs_leave_snapshot(0);
	if (LOGS_RUN("verify", logs_paths[0]) != 0)
		fail_msg("%s", logs_output);
	said("0 entries");
	said("sound");
	back_up("group 3");
	restore(1);
	assert_int_equal(LOGS_RUN("verify", logs_paths[1]), 0);
	/* What is written behind it lies where the log begins, not in the segment before. */
	assert_int_equal(LOGS_RUN("backup", logs_paths[0], "--majority-lost", "-o", file), 0);
	assert_int_equal(LOGS_RUN("restore", file, logs_paths[2], "--node=1", "--members=1"), 0);
	assert_int_equal(LOGS_RUN("verify", logs_paths[2]), 0);
	said("1 entries");
	said("1 segments");
}

/** Its replica has voted, or was emptied: the group is known, and no entry of it is left. */
static void a_log_of_which_nothing_is_left_is_told(void **state)
{
	struct qr_hard_state voted;
	struct store_problem problem;
	struct files_log files;

	(void)state;
	assert_int_equal(files_open(&files, logs_paths[0], &logs_parameters, &problem), QR_OK);
	voted = store_log_slot(files.log)->state;
	voted.term = 7;
	voted.generation++;
	store_save_state(files.log, &voted);
	files_drain(&files);
	files_close(&files);
	assert_int_equal(LOGS_RUN("backup", logs_paths[0], "--majority-lost", "-o", file), 0);
	assert_int_equal(LOGS_RUN("restore", file, logs_paths[1], "--node=1", "--members=1"), 0);
	said("group 3: NO ENTRY OF IT IS LEFT");
	said("no leader while most of them are gone: name others in the configuration");
	/* Another one has some. */
	logs_make_settled(2, 30, 30, 30);
	survivors(0, 2, "entries 1 to 30");
}

/** The same entry on each, in force without a vote. */
static void members_can_be_decreed(void **state)
{
	(void)state;
	logs_make_settled(0, 150, 150, 150);
	back_up("entries 1 to 150");
	assert_int_equal(LOGS_RUN("restore", file, logs_paths[1], "--node=1", "--members=1,4"), 0);
	said("WITHOUT A VOTE, ITS VOTERS ARE NOW 1; ");
	assert_int_equal(
		LOGS_RUN("restore", file, logs_paths[2], "--node=4", "--members=1,4", "--group=3"),
		0);
	assert_int_equal(LOGS_RUN("verify", logs_paths[1]), 0);
	said("settled up to 151: sound");
	assert_int_equal(LOGS_RUN("diff", logs_paths[1], logs_paths[2]), 0);
	said("identical up to entry 151");
	assert_int_equal(LOGS_RUN("dump", logs_paths[1], "--group=3", "--from=151"), 0);
	said("configuration");
	opens_with(1, 151);
}

static void wrong_usage_is_told(void **state)
{
	(void)state;
	logs_make_settled(0, 3, 3, 3);
	back_up("group 3");
	assert_int_equal(LOGS_RUN("restore", file, logs_paths[1]), 2);
	said("--node");
	assert_int_equal(LOGS_RUN("restore", file, "--node=1"), 2);
	assert_int_equal(LOGS_RUN("restore", file, logs_paths[1], "--node=64"), 2);
	assert_int_equal(LOGS_RUN("restore", file, logs_paths[1], "--node=1", "--members=1,x"), 2);
	assert_int_equal(LOGS_RUN("restore", "/no/such", logs_paths[1], "--node=1"), 1);
	assert_int_equal(LOGS_RUN("backup", "/no/such", "-o", file), 1);
	assert_int_equal(LOGS_RUN("backup", logs_paths[0], "-o", "/no/such/file"), 1);
	assert_int_equal(LOGS_RUN("backup", logs_paths[0], "-o", "/dev/full/x"), 1);
	assert_int_equal(LOGS_RUN("restore", "--check", logs_paths[0]), 1);
	assert_false(is_there(logs_paths[1]));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, logs_tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(what_is_restored_is_the_same),
		TEST(a_tail_without_a_quorum_is_refused_or_dropped),
		TEST(an_end_needs_a_leader_or_a_quorum),
		TEST(a_quorum_keeps_the_tail),
		TEST(a_quorum_drops_a_tail_that_lost_an_election),
		TEST(only_a_backup_is_replaced),
		TEST(a_stopped_sole_voter_proves_all_its_entries),
		TEST(a_log_of_which_nothing_is_committed_begins_as_a_new_one),
		TEST(a_log_without_its_beginning_comes_with_its_snapshots),
		TEST(a_node_that_runs_is_backed_up),
		TEST(a_damaged_backup_is_refused_and_leaves_nothing),
		TEST(a_backup_that_ends_too_soon_is_refused),
		TEST(what_follows_a_backup_is_refused),
		TEST(a_directory_that_is_in_use_is_not_restored_over),
		TEST(an_unfinished_directory_is_restored_over),
		TEST(a_backup_without_logs_gives_an_empty_node),
		TEST(damage_is_refused_unless_another_replica_has_it),
		TEST(a_lost_snapshot_of_the_beginning_is_told),
		TEST(it_can_become_another_clusters),
		TEST(groups_and_nodes_are_chosen),
		TEST(when_the_majority_is_lost_all_that_is_left_is_taken),
		TEST(of_all_that_are_left_the_longest_log_is_taken),
		TEST(a_later_term_counts_for_more_than_length),
		TEST(a_log_that_parts_from_another_is_no_damage),
		TEST(a_log_that_only_one_has_is_taken),
		TEST(survivors_mend_each_other),
		TEST(what_no_survivor_has_is_not_passed_over),
		TEST(a_survivor_without_its_slots_is_not_passed_over),
		TEST(a_log_without_its_slots_can_be_left_out),
		TEST(a_log_without_its_beginning_can_be_left_out),
		TEST(a_lost_beginning_comes_from_another_survivor),
		TEST(a_lost_beginning_comes_from_the_survivor_with_most),
		TEST(of_several_backups_the_longest_log_is_taken),
		TEST(backups_that_contradict_each_other_are_refused),
		TEST(a_log_that_is_only_a_snapshot_is_sound),
		TEST(a_log_of_which_nothing_is_left_is_told),
		TEST(members_can_be_decreed),
		TEST(wrong_usage_is_told),
	};

	return cmocka_run_group_tests_name("recovery/backup", tests, NULL, NULL);
}

/* A state on disk: whatever is damaged, cut off or left behind, the newest whole one is read. */
#include "tests/unit/control/records.h"

#include "control/shared/base/heap.h"
#include "tests/unit/control/digest.h"
#include "tests/unit/unit.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

struct place {
	char folder[64];
	char path[96];
	char old[96];
	char fresh[96];
	struct records records;
};

static struct place begin(void)
{
	struct place place = {.folder = "/tmp/quorate-state-XXXXXX",
			      .records = {.state = ctl_state_create()}};

	assert_non_null(mkdtemp(place.folder));
	(void)snprintf(place.path, sizeof(place.path), "%s/state", place.folder);
	(void)snprintf(place.old, sizeof(place.old), "%s/state.old", place.folder);
	(void)snprintf(place.fresh, sizeof(place.fresh), "%s/state.tmp", place.folder);
	return place;
}

static void end(struct place *place)
{
	(void)unlink(place->path);
	(void)unlink(place->old);
	(void)unlink(place->fresh);
	assert_int_equal(rmdir(place->folder), 0);
	ctl_state_destroy(place->records.state);
}

/* Another record, and the state with it on disk. */
static void go_on(struct place *place)
{
	(void)records_apply(&place->records, "log.create", "'name':'log-%u','placement':[[1,2,3]]",
			    place->records.number);
	assert_int_equal(ctl_state_write(place->records.state, place->path), QR_OK);
}

static void expect(const char *path, uint64_t next)
{
	struct ctl_state *state = NULL;

	assert_int_equal(ctl_state_read(path, &state), QR_OK);
	assert_int_equal(ctl_state_next(state), next);
	assert_int_equal(ctl_state_log_count(state), next);
	ctl_state_destroy(state);
}

static void flip(const char *path, long at)
{
	FILE *file = fopen(path, "r+b");
	int byte;

	assert_non_null(file);
	assert_int_equal(fseek(file, at, SEEK_SET), 0);
	byte = fgetc(file);
	assert_int_equal(fseek(file, at, SEEK_SET), 0);
	assert_int_equal(fputc(byte ^ 1, file), byte ^ 1);
	assert_int_equal(fclose(file), 0);
}

static void what_is_written_is_read(void **state)
{
	struct place place = begin();
	struct ctl_state *read = NULL;

	(void)state;
	assert_int_equal(ctl_state_read(place.path, &read), QR_NOT_FOUND);
	go_on(&place);
	(void)records_apply(&place.records, "member.change",
			    "'log':'log-0','verb':'add','nodes':[4],'learner':true");
	(void)records_apply(&place.records, "node.drain", "'node':3");
	assert_int_equal(ctl_state_write(place.records.state, place.path), QR_OK);
	assert_int_equal(ctl_state_read(place.path, &read), QR_OK);
	assert_int_equal(ctl_state_digest(read), ctl_state_digest(place.records.state));
	assert_true(ctl_state_find_operation(read, 1)->change.learner);
	assert_int_equal(access(place.fresh, F_OK), -1);
	ctl_state_destroy(read);
	end(&place);
}

static void a_damaged_file_costs_a_few_records(void **state)
{
	struct place place = begin();
	struct ctl_state *read = NULL;
	struct stat file;

	(void)state;
	go_on(&place);
	go_on(&place);
	assert_int_equal(stat(place.path, &file), 0);
	for (long at = 0; at < file.st_size; at++) {
		flip(place.path, at);
		expect(place.path, 1);
		flip(place.path, at);
	}
	expect(place.path, 2);
	for (long size = file.st_size; size-- > 0;) {
		assert_int_equal(truncate(place.path, size), 0);
		expect(place.path, 1);
	}
	flip(place.old, 100);
	assert_int_equal(ctl_state_read(place.path, &read), QR_CORRUPT);
	assert_null(read);
	end(&place);
}

/* The steps of writing are two renames: between any two of them the power may go. */
static void a_crash_while_writing_loses_nothing(void **state)
{
	struct place place = begin();

	(void)state;
	go_on(&place);
	go_on(&place);
	go_on(&place);
	/* After the first rename: what was there is old, what is fresh has no name yet. */
	assert_int_equal(rename(place.path, place.fresh), 0);
	expect(place.path, 3);
	/* The fresh one was not yet whole when it happened. */
	assert_int_equal(truncate(place.fresh, 200), 0);
	expect(place.path, 2);
	/* Whatever was left behind, the next one is written and read. */
	go_on(&place);
	expect(place.path, 4);
	end(&place);
}

static void a_folder_that_takes_nothing_is_told_of(void **state)
{
	struct place place = begin();

	(void)state;
	go_on(&place);
	assert_int_equal(ctl_state_write(place.records.state, "/nonexistent/state"), QR_IO);
	assert_int_equal(ctl_state_write(place.records.state, "/dev/full/state"), QR_IO);
	assert_int_equal(mkdir(place.fresh, 0700), 0);
	assert_int_equal(ctl_state_write(place.records.state, place.path), QR_IO);
	expect(place.path, 1);
	assert_int_equal(rmdir(place.fresh), 0);
	assert_int_equal(symlink("/dev/full", place.fresh), 0);
	assert_int_equal(ctl_state_write(place.records.state, place.path), QR_NO_SPACE);
	expect(place.path, 1);
	end(&place);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(what_is_written_is_read),
		cmocka_unit_test(a_damaged_file_costs_a_few_records),
		cmocka_unit_test(a_crash_while_writing_loses_nothing),
		cmocka_unit_test(a_folder_that_takes_nothing_is_told_of),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

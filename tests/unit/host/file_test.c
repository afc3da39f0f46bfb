#include "dataplane/host/file.h"

#include "dataplane/host/text.h"
#include "tests/unit/unit.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

static char folder[64];
static char path[96];

static int set_up(void **state)
{
	(void)state;
	(void)snprintf(folder, sizeof(folder), "/tmp/quorate-file-XXXXXX");
	if (mkdtemp(folder) == NULL)
		return -1;
	(void)snprintf(path, sizeof(path), "%s/file", folder);
	return 0;
}

/* rmdir fails if a temporary file is left. */
static int tear_down(void **state)
{
	(void)state;
	(void)unlink(path);
	return rmdir(folder);
}

static void expect(const char *text)
{
	struct dp_text_file file;

	assert_int_equal(dp_text_read(open(path, O_RDONLY | O_CLOEXEC), 64, &file), QR_OK);
	assert_string_equal(file.text, text);
	assert_int_equal(file.status.st_mode & ALLPERMS, 0600);
	dp_text_fini(&file);
}

static void a_failed_write_keeps_the_old_file_and_errno(void **state)
{
	struct dp_file file;

	(void)state;
	assert_true(dp_file_begin(&file, path, 0600));
	assert_true(dp_file_end(&file, dprintf(file.fd, "old") > 0));
	assert_true(dp_file_sync_name(path));
	assert_true(dp_file_begin(&file, path, 0600));
	errno = ENOSPC;
	assert_false(dp_file_end(&file, false));
	assert_int_equal(errno, ENOSPC);
	expect("old");
}

static void a_link_at_the_temporary_name_is_not_followed(void **state)
{
	char temporary[128];
	struct dp_file file;

	(void)state;
	(void)snprintf(temporary, sizeof(temporary), "%s.tmp", path);
	assert_int_equal(symlink("other", temporary), 0);
	assert_true(dp_file_begin(&file, path, 0600));
	assert_true(dp_file_end(&file, dprintf(file.fd, "new") > 0));
	expect("new");
}

static void only_one_of_two_writers_creates_a_new_file(void **state)
{
	struct dp_file first;
	struct dp_file second;

	(void)state;
	assert_true(dp_file_begin_secret(&first, path));
	assert_true(dp_file_begin_secret(&second, path));
	first.must_be_new = second.must_be_new = true;
	assert_true(dp_file_end(&first, dprintf(first.fd, "first") > 0));
	assert_false(dp_file_end(&second, dprintf(second.fd, "second") > 0));
	assert_int_equal(errno, EEXIST);
	expect("first");
}

static void a_missing_folder_is_reported(void **state)
{
	char missing[128];
	struct dp_file file;

	(void)state;
	(void)snprintf(missing, sizeof(missing), "%s/file", path);
	assert_false(dp_file_end(&file, dp_file_begin(&file, missing, 0600)));
	assert_int_equal(errno, ENOENT);
	assert_false(dp_file_sync_name(missing));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(a_failed_write_keeps_the_old_file_and_errno),
		TEST(a_link_at_the_temporary_name_is_not_followed),
		TEST(only_one_of_two_writers_creates_a_new_file),
		TEST(a_missing_folder_is_reported),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

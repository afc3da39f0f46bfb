/* The key file, and the local credential between the two ends of one process. */
#include "tests/unit/unit.h"

#include "dataplane/keys/keys.h"
#include "dataplane/keys/local.h"

#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <time.h>
#include <unistd.h>

#define KEY "000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f"
#define OTHER(digit) digit "f0102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f\n"
#define PATIENCE_MS 60000
#define SOMEBODY 4711

static char directory[64];
static char path[128];
static char beside[128];
static struct seal_keyring ring;
static struct seal_keyring again;
static struct dp_keys_problem problem;

static int set_up(void **state)
{
	(void)state;
	(void)snprintf(directory, sizeof(directory), "/tmp/quorate-keys-XXXXXX");
	assert_non_null(mkdtemp(directory));
	(void)snprintf(path, sizeof(path), "%s/cluster.key", directory);
	(void)snprintf(beside, sizeof(beside), "%s/other", directory);
	return 0;
}

/** Fails if anything else was left behind. */
static int tear_down(void **state)
{
	(void)state;
	(void)unlink(path);
	(void)unlink(beside);
	return rmdir(directory);
}

static void write_file(const char *text, size_t size_bytes)
{
	int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);

	assert_int_equal(write(fd, text, size_bytes), size_bytes);
	assert_int_equal(close(fd), 0);
}

static struct stat status_of(const char *file)
{
	struct stat status;

	assert_int_equal(lstat(file, &status), 0);
	return status;
}

static void assert_refused(enum qr_error error, const char *words)
{
	assert_int_equal(dp_keys_load(path, &ring, &problem), error);
	assert_int_equal(ring.count, 0);
	assert_non_null(strstr(problem.text, path));
	assert_null(strstr(problem.text, "0102030405"));
	if (strstr(problem.text, words) == NULL)
		fail_msg("'%s' lacks '%s'", problem.text, words);
}

static void a_file_is_made_once_and_for_its_owner(void **state)
{
	mode_t mask = umask(0);

	(void)state;
	assert_refused(QR_NOT_FOUND, "quorate cluster key");
	assert_int_equal(dp_keys_create(path, &ring, &problem), QR_OK);
	(void)umask(mask);
	assert_int_equal(status_of(path).st_mode & ALLPERMS, 0600);
	assert_int_equal(dp_keys_create(path, &again, &problem), QR_STALE);
	assert_int_equal(again.count, 0);
	assert_int_equal(dp_keys_load(path, &again, &problem), QR_OK);
	assert_int_equal(again.count, 1);
	assert_memory_equal(&again.keys[0].secret, &ring.keys[0].secret, SEAL_SECRET_BYTES);
	assert_int_equal(dp_keys_create(beside, &again, &problem), QR_OK);
	assert_memory_not_equal(&again.keys[0].secret, &ring.keys[0].secret, SEAL_SECRET_BYTES);
}

static void a_store_keeps_order_link_and_owner(void **state)
{
	uint64_t stamp;

	(void)state;
	assert_int_equal(dp_keys_stamp(path), 0);
	assert_int_equal(dp_keys_create(beside, &ring, &problem), QR_OK);
	assert_int_equal(symlink("other", path), 0);
	if (geteuid() == 0)
		assert_int_equal(chown(beside, SOMEBODY, SOMEBODY), 0);
	stamp = dp_keys_stamp(path);
	assert_true(stamp != 0 && dp_keys_stamp(path) == stamp);
	while (ring.count < SEAL_KEYS_MAX)
		assert_int_equal(dp_keys_add(&ring), QR_OK);
	assert_int_equal(dp_keys_add(&ring), QR_TOO_LARGE);
	assert_int_equal(dp_keys_store(path, &ring, &problem), QR_OK);
	assert_true(dp_keys_stamp(path) != stamp);
	assert_true(S_ISLNK(status_of(path).st_mode));
	assert_int_equal(status_of(beside).st_uid, geteuid() == 0 ? SOMEBODY : geteuid());
	assert_int_equal(dp_keys_load(path, &again, &problem), QR_OK);
	for (uint32_t k = 0; k < SEAL_KEYS_MAX; k++)
		assert_int_equal(again.keys[k].id, ring.keys[k].id);
}

static void what_is_no_key_file_is_told_without_its_text(void **state)
{
	static const char *const cases[][2] = {
		{"", "holds no key"},
		{"# " KEY "\n", "holds no key"},
		{"# one\n" KEY "0\n", "line 2"},
		{KEY "\n\n" KEY "\n", "repeats a key in line 3"},
		{OTHER("a") OTHER("b") OTHER("c") OTHER("d") OTHER("e"), "more than 4 keys"},
	};
	static char large[DP_KEYS_FILE_MAX + 1];

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		write_file(cases[i][0], strlen(cases[i][0]));
		assert_refused(QR_CONFIG, cases[i][1]);
	}
	write_file("\xff\xfe#\0", 4);
	assert_refused(QR_CONFIG, "UTF-8");
	memset(large, '\n', sizeof(large));
	memcpy(large + DP_KEYS_FILE_MAX - sizeof(KEY), KEY, sizeof(KEY) - 1);
	write_file(large, sizeof(large));
	assert_refused(QR_CONFIG, "more than 8 KiB");
	write_file(large, DP_KEYS_FILE_MAX);
	assert_int_equal(dp_keys_load(path, &ring, &problem), QR_OK);
	assert_int_equal(chmod(path, 0640), 0);
	assert_refused(QR_CONFIG, "0640");
	assert_int_equal(unlink(path), 0);
	assert_int_equal(mkfifo(path, 0600), 0);
	assert_refused(QR_CONFIG, "not a regular file");
	assert_int_equal(dp_keys_load("", &ring, &problem), QR_NOT_FOUND);
}

static void a_mounted_secret_is_read_through_our_group(void **state)
{
	/* As Linux stores "u::r, u:12345:r, g::r, m::r, o::-", which stat shows as 0440. */
	static const uint16_t acl[] = {2, 0, 1, 4,  0, 0, 2, 4,	 12345, 0, 4,
				       4, 0, 0, 16, 4, 0, 0, 32, 0,	0, 0};
	static const mode_t refused[] = {0444, 0460, 0442, 0450};

	(void)state;
	assert_int_equal(dp_keys_create(beside, &ring, &problem), QR_OK);
	assert_int_equal(symlink("other", path) + chmod(path, 0440), 0);
	if (geteuid() != 0) {
		assert_refused(QR_CONFIG, "0440");
		return;
	}
	assert_int_equal(dp_keys_load(path, &ring, &problem), QR_OK);
	for (size_t i = 0; i < sizeof(refused) / sizeof(refused[0]); i++) {
		assert_int_equal(chmod(path, refused[i]), 0);
		assert_refused(QR_CONFIG, "other users");
	}
	assert_int_equal(chmod(path, 0440) + chown(path, 0, 12345), 0);
	assert_refused(QR_CONFIG, "other users");
	assert_int_equal(chown(path, 12345, getegid()), 0);
	assert_refused(QR_CONFIG, "other users");
	assert_int_equal(chown(path, 0, getegid()), 0);
	if (setxattr(path, "system.posix_acl_access", acl, sizeof(acl), 0) == 0)
		assert_refused(QR_CONFIG, "0440");
}

/* ---- the local credential ---- */

/** An address of this process alone. */
static struct qr_ip own_ip(void)
{
	return qr_ip_of_v4(127u << 24 | (uint32_t)getpid());
}

static void *serve_once(void *context)
{
	struct pollfd wait = {.fd = *(int *)context, .events = POLLIN};

	if (poll(&wait, 1, PATIENCE_MS) == 1)
		(void)dp_keys_local_serve(wait.fd, &ring, 5000);
	return NULL;
}

static void the_own_user_gets_a_key_holders_pass(void **state)
{
	uint64_t before_ms = (uint64_t)time(NULL) * 1000;
	struct seal_secret session;
	struct seal_ticket ticket;
	struct seal_pass pass;
	char subject[32];
	pthread_t thread;
	int other;
	int fd;

	(void)state;
	assert_int_equal(dp_keys_create(path, &ring, &problem), QR_OK);
	assert_int_equal(dp_keys_local_ask(own_ip(), 1, PATIENCE_MS, &pass), QR_NOT_FOUND);
	assert_int_equal(dp_keys_local_listen(own_ip(), 1, &fd), QR_OK);
	assert_int_equal(dp_keys_local_listen(own_ip(), 1, &other), QR_PORT_TAKEN);
	assert_int_equal(pthread_create(&thread, NULL, serve_once, &fd), 0);
	assert_int_equal(dp_keys_local_ask(own_ip(), 1, PATIENCE_MS, &pass), QR_OK);
	assert_int_equal(pthread_join(thread, NULL), 0);

	assert_int_equal(seal_ticket_open(&ring, (struct qr_span){pass.ticket, pass.ticket_bytes},
					  &ticket, &session),
			 QR_OK);
	(void)snprintf(subject, sizeof(subject), "uid:%u", geteuid());
	assert_string_equal(ticket.subject, subject);
	assert_true(ticket.issued == SEAL_OF_KEY && ticket.expires_ms >= before_ms + 5000);
	assert_int_equal(pass.life_ms, 5000);
	assert_memory_equal(&session, &pass.session, sizeof(session));

	/* Nobody serves; and then a caller has gone before it is served. */
	assert_int_equal(dp_keys_local_ask(own_ip(), 1, 1, &pass), QR_TIMED_OUT);
	assert_true(dp_keys_local_serve(fd, &ring, 5000));
	assert_int_equal(close(fd), 0);
}

static void no_pass_is_taken_from_another_user(void **state)
{
	struct seal_pass pass;
	enum qr_error error;
	int fd = -1;

	(void)state;
	if (geteuid() != 0 || seteuid(SOMEBODY) != 0)
		skip();
	error = dp_keys_local_listen(own_ip(), 2, &fd);
	assert_true(seteuid(0) == 0 && error == QR_OK && seteuid(SOMEBODY + 1) == 0);
	error = dp_keys_local_ask(own_ip(), 2, PATIENCE_MS, &pass);
	assert_int_equal(seteuid(0), 0);
	assert_int_equal(error, QR_DENIED);
	assert_int_equal(dp_keys_local_ask(own_ip(), 2, 1, &pass), QR_DENIED); /* nor by root */
	assert_int_equal(close(fd), 0);
}

static void no_pass_is_given_to_another_user(void **state)
{
	uint8_t byte;
	enum qr_error error;
	int listener;
	int fd = -1;

	(void)state;
	if (geteuid() != 0)
		return; /* only root can act as another user */
	assert_int_equal(dp_keys_create(path, &ring, &problem), QR_OK);
	assert_int_equal(dp_keys_local_listen(own_ip(), 3, &listener), QR_OK);
	assert_int_equal(seteuid(SOMEBODY), 0);
	error = dp_keys_local_connect(own_ip(), 3, &fd);
	assert_true(seteuid(0) == 0 && error == QR_OK);
	assert_true(dp_keys_local_serve(listener, &ring, 5000));
	assert_int_equal(recv(fd, &byte, 1, 0), 0);
	assert_true(close(fd) == 0 && close(listener) == 0);
}

static void the_name_is_the_address(void **state)
{
	static const char name[] = "\0quorate/[::1]:7100";
	struct sockaddr_un address;

	(void)state;
	assert_int_equal(dp_keys_local_name((struct qr_ip){{[15] = 1}}, 7100, &address),
			 offsetof(struct sockaddr_un, sun_path) + sizeof(name) - 1);
	assert_memory_equal(address.sun_path, name, sizeof(name));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(a_file_is_made_once_and_for_its_owner),
		TEST(a_mounted_secret_is_read_through_our_group),
		TEST(a_store_keeps_order_link_and_owner),
		TEST(what_is_no_key_file_is_told_without_its_text),
		TEST(the_own_user_gets_a_key_holders_pass),
		TEST(no_pass_is_taken_from_another_user),
		TEST(no_pass_is_given_to_another_user),
		TEST(the_name_is_the_address),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

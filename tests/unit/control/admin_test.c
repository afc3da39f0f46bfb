/* Talking to a process that hangs: whoever asks it gets away again. */
#include "control/shared/cluster/admin.h"

#include "tests/unit/unit.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#define QUEUE 2

static char directory[32];
static struct sockaddr_un address = {.sun_family = AF_UNIX};
static int listener;

/* It listens, and takes nobody. */
static int start(void **state)
{
	(void)state;
	(void)snprintf(directory, sizeof(directory), "/tmp/quorate-admin-XXXXXX");
	assert_non_null(mkdtemp(directory));
	(void)snprintf(address.sun_path, sizeof(address.sun_path), "%s/socket", directory);
	listener = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
	assert_true(listener >= 0);
	assert_int_equal(bind(listener, (struct sockaddr *)&address, sizeof(address)), 0);
	assert_int_equal(listen(listener, QUEUE), 0);
	return 0;
}

static int stop(void **state)
{
	(void)state;
	(void)close(listener);
	(void)unlink(address.sun_path);
	return rmdir(directory);
}

static void expect_no_answer(qr_ns timeout)
{
	assert_null(ctl_admin_exchange(address.sun_path, "figures 1 0", timeout));
	assert_int_equal(errno, EAGAIN);
}

/* Less than the kernel can count in is not the same as for ever. */
static void no_timeout_is_too_short(void **state)
{
	(void)state;
	expect_no_answer(999);
	expect_no_answer(0);
}

static void a_full_queue_is_left_in_time(void **state)
{
	int waiting[QUEUE + 1];

	(void)state;
	for (unsigned i = 0; i <= QUEUE; i++) {
		waiting[i] = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
		(void)connect(waiting[i], (struct sockaddr *)&address, sizeof(address));
	}
	expect_no_answer(1000000);
	for (unsigned i = 0; i <= QUEUE; i++)
		(void)close(waiting[i]);
}

static void sockets_tell_their_nodes(void **context)
{
	(void)context;
	assert_true(ctl_admin_is_socket_of("admin-node1.sock", 1));
	assert_true(ctl_admin_is_socket_of("admin-node1-2-13.sock", 13));
	assert_false(ctl_admin_is_socket_of("admin-node1-2-13.sock", 3));
	assert_false(ctl_admin_is_socket_of("control-1.sock", 1));
	assert_false(ctl_admin_is_socket_of("admin-node.sock", 1));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(sockets_tell_their_nodes),
		cmocka_unit_test_setup_teardown(no_timeout_is_too_short, start, stop),
		cmocka_unit_test_setup_teardown(a_full_queue_is_left_in_time, start, stop),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

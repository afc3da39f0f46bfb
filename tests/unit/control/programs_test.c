/* A child never outlives its parent, however early the parent dies. */
#include "control/shared/base/programs.h"

#include "tests/unit/unit.h"

#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdbool.h>
#include <sys/wait.h>
#include <unistd.h>

#define PATIENCE_MS 20000

static pid_t doomed_parent;

static bool is_closed(int fd)
{
	char byte;

	return poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, PATIENCE_MS) == 1 &&
	       read(fd, &byte, 1) == 0;
}

static void outwait_parent(void)
{
	for (int ms = 0; ms < PATIENCE_MS && getppid() == doomed_parent; ms++)
		(void)poll(NULL, 0, 1);
}

static _Noreturn void be_parent(bool dies_first)
{
	int child_runs[2];

	doomed_parent = getpid();
	if (pipe(child_runs) != 0 ||
	    (dies_first && pthread_atfork(NULL, NULL, outwait_parent) != 0))
		_exit(1);
	if (ctl_programs_fork(SIGKILL) == 0) {
		(void)close(child_runs[1]);
		(void)poll(NULL, 0, 2 * PATIENCE_MS);
		_exit(0);
	}
	(void)close(child_runs[1]);
	_exit(dies_first || is_closed(child_runs[0]) ? 0 : 1);
}

static void expect_no_orphan(bool dies_first)
{
	int family_lives[2];
	pid_t parent;
	int status;

	assert_int_equal(pipe(family_lives), 0);
	parent = fork();
	if (parent == 0)
		be_parent(dies_first);
	(void)close(family_lives[1]);
	assert_int_equal(waitpid(parent, &status, 0), parent);
	assert_int_equal(status, 0);
	assert_true(is_closed(family_lives[0]));
	(void)close(family_lives[0]);
}

static void a_running_child_ends_with_its_parent(void **state)
{
	(void)state;
	expect_no_orphan(false);
}

static void a_child_ends_if_its_parent_died_before_it_ran(void **state)
{
	(void)state;
	expect_no_orphan(true);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_running_child_ends_with_its_parent),
		cmocka_unit_test(a_child_ends_if_its_parent_died_before_it_ran),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

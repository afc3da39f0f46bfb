/*
 * Owns the watchdog, which is the command's parent. The CLI sends it deadlines over a socket. The
 * CLI, the watchdog and the command each have a process group, so a terminal's signals reach only
 * the CLI. If the watchdog is killed, the kernel kills the command.
 */
#include "control/cli/records/leased.h"

#include "control/shared/base/clock.h"
#include "control/shared/base/programs.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#define TERMINATE 0 /* sent in place of a deadline */

struct watchdog {
	int fd; /* -1: ignore the CLI */
	pid_t command;
	qr_ns until_ns;
	bool has_terminated;
	sigset_t sleep_mask; /* admits only SIGCHLD */
};

static _Noreturn void become_command(char **command, const sigset_t *mask)
{
	if (isatty(STDIN_FILENO)) /* reading there would stop a group in the background */
		(void)dup2(open("/dev/null", O_RDONLY | O_CLOEXEC), STDIN_FILENO);
	if (setpgid(0, 0) != 0)
		_exit(CTL_EXIT_FAILED);
	ctl_programs_exec(command, mask);
}

static void on_child(int number)
{
	(void)number; /* it only ends ppoll */
}

static void terminate(struct watchdog *watchdog)
{
	if (!watchdog->has_terminated)
		(void)kill(-watchdog->command, SIGTERM);
	watchdog->has_terminated = true;
}

static void receive(struct watchdog *watchdog)
{
	qr_ns message;
	ssize_t got;

	while ((got = recv(watchdog->fd, &message, sizeof(message), MSG_DONTWAIT)) > 0) {
		if (message == TERMINATE) {
			terminate(watchdog);
		} else {
			watchdog->until_ns = message;
		}
	}
	if (got == 0)
		watchdog->until_ns = qr_earlier(watchdog->until_ns, ctl_clock_now());
}

/** Returns false if the deadline comes first. The command stays a zombie, and keeps its number. */
static bool await_exit(struct watchdog *watchdog)
{
	for (;;) {
		struct pollfd cli = {.fd = watchdog->fd, .events = POLLIN};
		siginfo_t ended = {0};
		qr_ns now_ns;
		qr_ns left_ns;

		(void)waitid(P_PID, (id_t)watchdog->command, &ended, WEXITED | WNOHANG | WNOWAIT);
		if (ended.si_pid != 0)
			return true;
		receive(watchdog);
		now_ns = ctl_clock_now();
		if (now_ns >= watchdog->until_ns)
			return false;
		left_ns = watchdog->until_ns - now_ns;
		(void)ppoll(&cli, 1,
			    &(struct timespec){(time_t)(left_ns / QR_SECOND),
					       (long)(left_ns % QR_SECOND)},
			    &watchdog->sleep_mask);
	}
}

static void complain_of_fork(void)
{
	ctl_complain("no process can be started (%s): raise the limit", strerrordesc_np(errno));
}

static _Noreturn void watch(struct watchdog watchdog, char **command, qr_ns grace_ns)
{
	sigset_t original;
	bool was_in_time;
	int status;

	(void)sigfillset(&watchdog.sleep_mask);
	(void)pthread_sigmask(SIG_BLOCK, &watchdog.sleep_mask, &original);
	(void)sigdelset(&watchdog.sleep_mask, SIGCHLD);
	(void)setpgid(0, 0);
	(void)sigaction(SIGCHLD, &(struct sigaction){.sa_handler = on_child}, NULL);
	if (ctl_clock_now() >= watchdog.until_ns) {
		ctl_complain("the lease has ended before the command could start");
		_exit(CTL_EXIT_CONFLICT);
	}
	watchdog.command = ctl_programs_fork(SIGKILL);
	if (watchdog.command == 0)
		become_command(command, &original);
	if (watchdog.command < 0) {
		complain_of_fork();
		_exit(CTL_EXIT_FAILED);
	}
	(void)setpgid(watchdog.command, watchdog.command);
	was_in_time = await_exit(&watchdog);
	if (!was_in_time) {
		terminate(&watchdog);
		watchdog.fd = -1;
		watchdog.until_ns += grace_ns;
		(void)await_exit(&watchdog);
	}
	(void)kill(-watchdog.command, SIGKILL); /* also what an ended command has left behind */
	(void)kill(watchdog.command, SIGKILL);	/* which may have changed its group */
	status = ctl_programs_wait(watchdog.command);
	if (!was_in_time)
		ctl_complain("the lease has ended, so '%s' was stopped", command[0]);
	_exit(was_in_time ? ctl_programs_exit_code(status) : CTL_EXIT_CONFLICT);
}

bool ctl_leased_start(char **command, qr_ns until_ns, qr_ns grace_ns, struct ctl_leased *ret_leased)
{
	int ends[2];
	pid_t watchdog;

	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0) {
		complain_of_fork();
		return false;
	}
	(void)signal(SIGCHLD, SIG_DFL); /* an inherited SIG_IGN would hide the exit status */
	(void)fflush(NULL);
	watchdog = fork();
	if (watchdog == 0) {
		(void)close(ends[0]);
		watch((struct watchdog){.fd = ends[1], .until_ns = until_ns}, command, grace_ns);
	}
	if (watchdog < 0) {
		complain_of_fork();
		(void)close(ends[0]);
	} else {
		*ret_leased = (struct ctl_leased){watchdog, ends[0]};
	}
	(void)close(ends[1]);
	return watchdog > 0;
}

void ctl_leased_extend(const struct ctl_leased *leased, qr_ns until_ns)
{
	(void)send(leased->fd, &until_ns, sizeof(until_ns), MSG_DONTWAIT | MSG_NOSIGNAL);
}

void ctl_leased_terminate(const struct ctl_leased *leased)
{
	ctl_leased_extend(leased, TERMINATE);
}

enum ctl_exit ctl_leased_finish(const struct ctl_leased *leased)
{
	(void)close(leased->fd);
	return (enum ctl_exit)ctl_programs_exit_code(ctl_programs_wait(leased->watchdog));
}

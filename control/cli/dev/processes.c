/*
 * Owns the child processes of `quorate dev`. The servers have sessions of their own, so Ctrl-C
 * reaches only this process and the user's command, and the servers stop in order. If this process
 * is killed, the kernel kills them too. It may be the first process of a container, so it also
 * reaps children that it has not started.
 */
#include "control/cli/dev/processes.h"

#include "control/cli/command.h"
#include "control/cli/terminal/interrupt.h"
#include "control/shared/base/programs.h"

#include "consensus/base/assert.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#define SHOWN_BYTES 1000 /* of the servers' output, after a failure */

static sigset_t mask(int how, int number)
{
	sigset_t signals;

	(void)sigemptyset(&signals);
	(void)sigaddset(&signals, number);
	(void)pthread_sigmask(how, &signals, NULL);
	return signals;
}

bool ctl_dev_processes_init(struct ctl_dev_processes *processes, const struct ctl_dev_home *home)
{
	const sigset_t signals = mask(SIG_BLOCK, SIGCHLD);
	struct sockaddr *address = (struct sockaddr *)&processes->ready_address;

	(void)signal(SIGCHLD, SIG_DFL); /* an inherited SIG_IGN would hide the children's ends */
	*processes = (struct ctl_dev_processes){
		.home = home,
		.ended_fd = signalfd(-1, &signals, SFD_CLOEXEC | SFD_NONBLOCK),
		.ready_fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0),
		.ready_address = {.sun_family = AF_UNIX},
	};
	/* An address without a path makes the kernel choose an abstract name. */
	if (processes->ended_fd < 0 ||
	    bind(processes->ready_fd, address, sizeof(sa_family_t)) != 0 ||
	    getsockname(processes->ready_fd, address, &(socklen_t){sizeof(struct sockaddr_un)}) !=
		    0) {
		ctl_complain("the cluster cannot start: %s", strerrordesc_np(errno));
		return false;
	}
	processes->ready_address.sun_path[0] = '@';
	return true;
}

/** @param orphan_signal  what the child gets if this process ends first. */
static pid_t fork_child(int orphan_signal)
{
	pid_t child;

	/* The inherited handler would swallow an early SIGTERM, and the child would never stop. */
	(void)mask(SIG_BLOCK, SIGTERM);
	child = ctl_programs_fork(orphan_signal);
	if (child < 0)
		ctl_complain("no process can be started: %s", strerrordesc_np(errno));
	if (child == 0)
		(void)signal(SIGTERM, SIG_DFL);
	(void)mask(SIG_UNBLOCK, SIGTERM);
	if (child != 0)
		return child;
	(void)signal(SIGINT, SIG_DFL);
	(void)signal(SIGPIPE, SIG_DFL);
	(void)mask(SIG_UNBLOCK, SIGCHLD);
	return 0;
}

bool ctl_dev_start_server(struct ctl_dev_processes *processes, const char *build_folder,
			  const char *const *words)
{
	pid_t pid = fork_child(SIGKILL);

	QR_ASSERT(processes->count < CTL_DEV_SERVERS_MAX);
	if (pid == 0) {
		(void)setsid();
		(void)dup2(processes->home->output_fd, STDOUT_FILENO);
		(void)dup2(processes->home->output_fd, STDERR_FILENO);
		/* NOLINTNEXTLINE(concurrency-mt-unsafe): the child has one thread */
		(void)setenv("NOTIFY_SOCKET", processes->ready_address.sun_path, 1);
		_exit((int)ctl_launch_program(build_folder, words));
	}
	if (pid < 0)
		return false;
	processes->servers[processes->count].program = words[0];
	processes->servers[processes->count++].pid = pid;
	return true;
}

static void complain_of_end(const struct ctl_dev_processes *processes, const char *program,
			    int status)
{
	const char *signal_name = WIFSIGNALED(status) ? sigabbrev_np(WTERMSIG(status)) : NULL;
	off_t size_bytes = lseek(processes->home->output_fd, 0, SEEK_END);
	char text[SHOWN_BYTES + 1] = {0};
	char *rest = text;

	(void)!pread(processes->home->output_fd, text, SHOWN_BYTES,
		     size_bytes > SHOWN_BYTES ? size_bytes - SHOWN_BYTES : 0);
	if (size_bytes > SHOWN_BYTES)
		(void)strsep(&rest, "\n"); /* the first line is incomplete */
	ctl_complain("%s has ended%s%s, so the cluster stops; the last lines of %s follow", program,
		     signal_name != NULL ? " with SIG" : "", signal_name != NULL ? signal_name : "",
		     processes->home->output_path);
	for (const char *line; (line = strsep(&rest, "\n")) != NULL;) {
		if (line[0] != '\0')
			ctl_complain("  %s", line);
	}
	if (WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL)
		ctl_complain("SIGKILL often means a lack of memory: check any memory limit");
}

/** Record the end of any child. Returns false if it is a server. */
static bool note_end(struct ctl_dev_processes *processes, pid_t pid, int status)
{
	if (pid == processes->command) {
		processes->command = 0;
		processes->command_status = ctl_programs_exit_code(status);
	}
	for (uint32_t s = 0; s < processes->count; s++) {
		if (pid == processes->servers[s].pid) {
			processes->servers[s].pid = 0;
			complain_of_end(processes, processes->servers[s].program, status);
			return false;
		}
	}
	return true;
}

/** Wait for the next event. Returns false if a server has ended. */
static bool step(struct ctl_dev_processes *processes)
{
	struct pollfd waits[] = {{.fd = ctl_interrupt_fd(), .events = POLLIN},
				 {.fd = processes->ended_fd, .events = POLLIN},
				 {.fd = processes->ready_fd, .events = POLLIN}};
	char state[sizeof(struct signalfd_siginfo) + 1] = {0};
	int status;

	(void)poll(waits, sizeof(waits) / sizeof(waits[0]), -1);
	if (read(processes->ready_fd, state, sizeof(state) - 1) > 0)
		processes->ready_count += strcmp(state, "READY=1") == 0;
	(void)!read(processes->ended_fd, state, sizeof(state));
	for (pid_t pid; (pid = waitpid(-1, &status, WNOHANG)) > 0;) {
		if (!note_end(processes, pid, status))
			return false;
	}
	return true;
}

bool ctl_dev_await_ready(struct ctl_dev_processes *processes)
{
	while (processes->ready_count < processes->count) {
		if (!step(processes) || ctl_interrupt_is_wanted())
			return false;
	}
	return true;
}

bool ctl_dev_serve(struct ctl_dev_processes *processes, char **command)
{
	if (command != NULL) {
		pid_t pid;

		/* As with system(3), the command decides what Ctrl-C means. */
		(void)signal(SIGINT, SIG_IGN);
		pid = fork_child(SIGTERM);
		if (pid == 0)
			ctl_programs_exec(command, NULL);
		if (pid < 0)
			return false;
		processes->command = pid;
	}
	while (!ctl_interrupt_is_wanted() && (command == NULL || processes->command != 0)) {
		if (!step(processes))
			return false;
	}
	return true;
}

void ctl_dev_processes_fini(struct ctl_dev_processes *processes)
{
	if (processes->command != 0) {
		(void)kill(processes->command, SIGTERM);
		(void)note_end(processes, processes->command,
			       ctl_programs_wait(processes->command));
	}
	/* The first server has the nodes, which the others need until they have stopped. */
	for (uint32_t s = 0; s < processes->count; s++) {
		pid_t pid = processes->servers[s].pid;

		if (pid != 0)
			(void)kill(pid, SIGCONT); /* a user's test may have paused the server */
		if (pid != 0 && s != 0)
			(void)kill(pid, SIGTERM);
	}
	for (uint32_t s = processes->count; s-- > 0;) {
		pid_t pid = processes->servers[s].pid;

		if (s == 0 && pid != 0)
			(void)kill(pid, SIGTERM);
		if (pid != 0)
			(void)ctl_programs_wait(pid);
	}
	(void)close(processes->ended_fd);
	(void)close(processes->ready_fd);
}

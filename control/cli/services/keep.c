/*
 * Owns the command's process. At a signal the instance is deregistered first, so that no new call
 * reaches a command that is ending. If this process is killed, the command gets SIGTERM, and the
 * instance's check fails.
 */
#include "control/cli/services/keep.h"
#include "control/cli/api/api.h"
#include "control/cli/terminal/interrupt.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"
#include "control/shared/base/programs.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#define ROUND_MAX (4 * QR_SECOND) /* of the daemons; the first gets half of it */
#define FAREWELL (5 * QR_SECOND)
#define IDLE (3600 * QR_SECOND)

struct keeping {
	struct ctl_arguments *arguments;
	char *path; /* of the instance */
	qr_ns ttl;  /* 0: there is nothing to renew */
	bool is_failing;
	sigset_t waiting; /* the mask while it waits: SIGCHLD is blocked at all other times */
	pid_t child;	  /* 0: none, or it has ended */
	int status;
};

/* ---- the command ---- */

static void on_child(int number)
{
	(void)number; /* it only ends ppoll */
}

static bool start(struct keeping *keeping, char **command)
{
	sigset_t blocked;
	sigset_t before;

	(void)sigemptyset(&blocked);
	(void)sigaddset(&blocked, SIGCHLD);
	(void)pthread_sigmask(SIG_BLOCK, &blocked, &keeping->waiting);
	(void)sigaction(SIGCHLD, &(struct sigaction){.sa_handler = on_child}, NULL);
	(void)fflush(NULL);
	if (command == NULL)
		return true;
	/* In the child, the inherited handler would swallow an early SIGTERM. */
	(void)sigaddset(&blocked, SIGTERM);
	(void)pthread_sigmask(SIG_BLOCK, &blocked, &before);
	keeping->child = ctl_programs_fork(SIGTERM);
	if (keeping->child == 0)
		ctl_programs_exec(command, &keeping->waiting);
	(void)pthread_sigmask(SIG_SETMASK, &before, NULL);
	if (keeping->child > 0)
		return true;
	ctl_complain("no process can be started (%s): raise the limit", strerrordesc_np(errno));
	keeping->child = 0;
	return false;
}

/* @return false: a signal came, or the command has ended. */
static bool wait_until(struct keeping *keeping, qr_ns until)
{
	struct pollfd signalled = {.fd = ctl_interrupt_fd(), .events = POLLIN};

	for (;;) {
		qr_ns now = ctl_clock_now();
		qr_ns left = until > now ? until - now : 0;

		if (keeping->child != 0 && waitpid(keeping->child, &keeping->status, WNOHANG) > 0) {
			keeping->child = 0;
			return false;
		}
		if (ctl_interrupt_is_wanted() || left == 0)
			return !ctl_interrupt_is_wanted();
		(void)ppoll(
			&signalled, 1,
			&(struct timespec){(time_t)(left / QR_SECOND), (long)(left % QR_SECOND)},
			&keeping->waiting);
	}
}

static enum ctl_exit end_command(struct keeping *keeping)
{
	if (keeping->child != 0) {
		(void)kill(keeping->child, SIGTERM);
		keeping->status = ctl_programs_wait(keeping->child);
	}
	keeping->arguments->options->is_answered = true;
	return (enum ctl_exit)ctl_programs_exit_code(keeping->status);
}

/* ---- the instance ---- */

static bool renew(struct keeping *keeping)
{
	struct ctl_options *options = keeping->arguments->options;
	struct ctl_api_request request = {.method = "PUT",
					  .timeout = qr_earlier(keeping->ttl / 2, ROUND_MAX),
					  .may_lack = true,
					  .quiet = true};
	json_t *answer = NULL;
	enum ctl_exit result = ctl_api_call(options, &request, &answer, "%s/renew", keeping->path);

	if (result == CTL_EXIT_OK && answer == NULL) {
		request = (struct ctl_api_request){.method = "PUT",
						   .body = keeping->arguments->body,
						   .timeout = ROUND_MAX,
						   .quiet = true};
		result = ctl_api_call(options, &request, NULL, "%s", keeping->path);
		if (result == CTL_EXIT_OK)
			ctl_complain("the instance had been removed, and is registered again");
	}
	json_decref(answer);
	if (result == CTL_EXIT_UNHEALTHY && !keeping->is_failing && !ctl_interrupt_is_wanted()) {
		ctl_complain("no control daemon accepts the renewal, and the command keeps trying: "
			     "'quorate status' says what is wrong");
	} else if (result == CTL_EXIT_OK && keeping->is_failing) {
		ctl_complain("renewals arrive again");
	}
	if (result == CTL_EXIT_UNHEALTHY)
		ctl_api_prefer_next(options); /* or a daemon that hangs gets the most time again */
	keeping->is_failing = result != CTL_EXIT_OK;
	return result == CTL_EXIT_OK;
}

enum ctl_exit ctl_service_keep(struct ctl_arguments *arguments, const char *id)
{
	const json_t *check = json_object_get(arguments->body, "check");
	const struct ctl_api_request farewell = {
		.method = "DELETE",
		.timeout = ctl_options_timeout(arguments->options, FAREWELL),
		.may_lack = true};
	struct keeping keeping = {
		.arguments = arguments,
		.path = ctl_heap_print("/v1/services/%s/instances/%s",
				       ctl_api_quote(arguments->name).text, ctl_api_quote(id).text),
		.ttl = ctl_json_number(check, "ttl_ms") * QR_MS,
	};
	qr_ns period = keeping.ttl != 0 ? keeping.ttl / 3 : IDLE;
	qr_ns due = ctl_clock_now() + period;
	bool is_started = start(&keeping, arguments->command);
	enum ctl_exit result;

	ctl_complain_as_daemon("quorate"); /* a refusal comes back with each renewal */
	while (is_started && wait_until(&keeping, due)) {
		due = ctl_clock_now() + period;
		if (keeping.ttl != 0 && !renew(&keeping))
			due = ctl_clock_now() + qr_earlier(keeping.ttl / 10, QR_SECOND);
	}
	ctl_interrupt_accept();
	result = ctl_api_call(arguments->options, &farewell, NULL, "%s", keeping.path);
	free(keeping.path);
	if (!is_started)
		return CTL_EXIT_FAILED;
	return arguments->command != NULL ? end_command(&keeping) : result;
}

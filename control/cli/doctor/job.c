/*
 * Owns a child process and its output. The output is in memory, so the parent touches no disk.
 *
 * A process that waits for a hung disk can outlive SIGKILL. So a late job is never waited for, and
 * it holds none of the parent's standard streams, whose reader would wait for it.
 */
#include "control/cli/doctor/job.h"

#include "control/shared/base/clock.h"
#include "control/shared/base/complain.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/plain.h"
#include "control/shared/base/programs.h"

#include "consensus/base/assert.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#define PAUSE_MS 10

bool ctl_job_fork(struct ctl_job *ret_job)
{
	const struct rlimit limit = {CTL_JOB_OUTPUT_BYTES, CTL_JOB_OUTPUT_BYTES};
	struct ctl_job job = {.output_fd = memfd_create("output", MFD_CLOEXEC),
			      .error_fd = memfd_create("errors", MFD_CLOEXEC),
			      .status = CTL_EXIT_FAILED};
	pid_t child;

	(void)signal(SIGCHLD, SIG_DFL); /* an inherited SIG_IGN would hide the exit status */
	(void)fflush(NULL);
	child = job.output_fd >= 0 && job.error_fd >= 0 ? ctl_programs_fork(SIGKILL) : -1;
	if (child < 0)
		job.errors = ctl_heap_print("no process can start: %s\n", strerrordesc_np(errno));
	job.pid = child > 0 ? child : 0;
	*ret_job = job;
	if (child != 0)
		return false;
	if (dup2(memfd_create("input", MFD_CLOEXEC), STDIN_FILENO) < 0 ||
	    dup2(job.output_fd, STDOUT_FILENO) < 0 || dup2(job.error_fd, STDERR_FILENO) < 0)
		_exit(CTL_EXIT_FAILED);
	(void)signal(SIGXFSZ, SIG_IGN);
	(void)setrlimit(RLIMIT_FSIZE, &limit);
	return true;
}

void ctl_job_exit(int status)
{
	(void)fflush(NULL);
	_exit(status);
}

static char *take_text(int fd)
{
	struct stat info = {0};
	size_t size_bytes;
	ssize_t got_bytes;
	char *bytes;
	char *text;

	(void)fstat(fd, &info);
	bytes = ctl_heap_take((size_t)info.st_size + 1, 1);
	got_bytes = pread(fd, bytes, (size_t)info.st_size, 0);
	text = ctl_plain_text(bytes, got_bytes > 0 ? (size_t)got_bytes : 0, &size_bytes);
	free(bytes);
	(void)close(fd);
	return text;
}

static int await_end(pid_t pid, qr_ns until_ns)
{
	int status = 0;

	QR_ASSERT(pid > 0);
	while (waitpid(pid, &status, WNOHANG) != pid) {
		if (ctl_clock_now() >= until_ns) {
			(void)kill(pid, SIGKILL);
			return CTL_JOB_LATE;
		}
		(void)poll(NULL, 0, PAUSE_MS);
	}
	return ctl_programs_exit_code(status);
}

void ctl_job_wait(struct ctl_job *job, qr_ns until_ns)
{
	char *errors;

	QR_ASSERT(job->output == NULL);
	if (job->pid != 0)
		job->status = await_end(job->pid, until_ns);
	job->output = take_text(job->output_fd);
	errors = take_text(job->error_fd);
	ctl_heap_add(&job->errors, "%s", errors);
	free(errors);
}

void ctl_job_fini(struct ctl_job *job)
{
	free(job->output);
	free(job->errors);
	*job = (struct ctl_job){0};
}

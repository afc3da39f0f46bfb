/* Owns a child process while it runs. The child dies with the thread that waits for it. */
#include "control/daemon/archiver/tool.h"

#include "control/shared/base/clock.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"
#include "control/shared/base/programs.h"
#include "control/shared/base/units.h"
#include "control/shared/cluster/target.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#define POLL_MS 100
#define READ_BYTES 65536
#define REAP_TRIES 2000 /* a millisecond apart */
#define EXIT_NOT_RUN 127
#define CACHE_FD 3 /* in the child */

/* The children keep a credential process's output here, so that it reaches no disk. */
static _Atomic int cache_fd = -1;

static bool open_cache(void)
{
	int fd = cache_fd < 0 ? memfd_create("credentials", MFD_CLOEXEC) : -1;

	if (fd >= 0 && !atomic_compare_exchange_strong(&cache_fd, &(int){-1}, fd))
		(void)close(fd);
	return cache_fd >= 0;
}

static void add_credentials(const struct dp_config *config, json_t *input)
{
	char *path = ctl_target_bucket_credentials(config);

	ctl_json_set(input, "credentials_fd", json_integer(CACHE_FD));
	if (path != NULL)
		ctl_json_set(input, "credentials", ctl_json_string(path));
	free(path);
}

/* Other threads may hold locks at the fork, so the child makes only system calls. */
static pid_t spawn(const char *path, const char *verb, int input, int output)
{
	pid_t child = ctl_programs_fork(SIGKILL);
	sigset_t none;

	if (child != 0)
		return child;
	(void)sigemptyset(&none);
	(void)pthread_sigmask(SIG_SETMASK, &none, NULL);
	if (dup2(input, STDIN_FILENO) >= 0 && dup2(output, STDOUT_FILENO) >= 0 &&
	    dup2(cache_fd, CACHE_FD) >= 0 && fcntl(CACHE_FD, F_SETFD, 0) == 0) {
		closefrom(CACHE_FD + 1);
		(void)execl(path, "quorate-log", "archive", verb, NULL);
	}
	_exit(EXIT_NOT_RUN);
}

/* A child that hangs on a mount may outlive SIGKILL, and must not block the daemon. */
static int reap(pid_t child)
{
	int status = SIGKILL;

	(void)kill(child, SIGKILL);
	for (unsigned i = 0; i < REAP_TRIES && waitpid(child, &status, WNOHANG) == 0; i++)
		(void)poll(NULL, 0, 1);
	return status;
}

static json_t *collect(const struct ctl_archive_job *job, pid_t child, int output)
{
	qr_ns started_ns = ctl_clock_now();
	size_t size_bytes = 0;
	char *text = NULL;
	ssize_t got = -1;
	json_t *answer;
	int status;

	while (got != 0 && ctl_clock_now() - started_ns < job->timeout_ns &&
	       (job->is_wanted == NULL || job->is_wanted(job->context))) {
		if (poll(&(struct pollfd){.fd = output, .events = POLLIN}, 1, POLL_MS) != 1)
			continue;
		text = ctl_heap_resize(text, size_bytes + READ_BYTES, 1);
		got = read(output, text + size_bytes, READ_BYTES);
		size_bytes += got > 0 ? (size_t)got : 0;
		for (char *end;
		     job->on_line != NULL && (end = memchr(text, '\n', size_bytes)) != NULL;) {
			*end++ = '\0';
			job->on_line(job->context, text);
			size_bytes -= (size_t)(end - text);
			memmove(text, end, size_bytes);
		}
	}
	status = reap(child);
	answer = json_loadb(text, size_bytes, 0, NULL);
	free(text);
	if (json_is_object(answer))
		return answer;
	json_decref(answer);
	if (got != 0) {
		return json_pack("{s:s++}", "problem", "the archive did not answer within ",
				 ctl_units_span(job->timeout_ns).text,
				 ": check its server or its mount");
	}
	return json_pack("{s:o}", "problem",
			 json_sprintf("quorate-log ended with %s %d: see the daemon's log",
				      WIFEXITED(status) ? "status" : "signal",
				      WIFEXITED(status) ? WEXITSTATUS(status) : WTERMSIG(status)));
}

json_t *ctl_archive_run(const struct dp_config *config, const struct ctl_archive_job *job)
{
	char *path = ctl_programs_find("quorate-log", "storage");
	FILE *input = fdopen(memfd_create("archive", MFD_CLOEXEC), "w+");
	int ends[2] = {-1, -1};
	json_t *answer = NULL;
	pid_t child = -1;

	add_credentials(config, job->input);
	ctl_json_set(job->input, "cluster_key_file", ctl_json_string(config->security_key));
	if (path != NULL && input != NULL && json_dumpf(job->input, input, JSON_COMPACT) == 0 &&
	    fflush(input) == 0 && lseek(fileno(input), 0, SEEK_SET) == 0 && open_cache() &&
	    pipe2(ends, O_CLOEXEC) == 0)
		child = spawn(path, job->verb, fileno(input), ends[1]);
	if (child < 0) {
		answer = json_pack("{s:s+}", "problem", "cannot run quorate-log: ",
				   path == NULL ? "install it beside quorate-controld"
						: strerrordesc_np(errno));
	}
	json_decref(job->input);
	(void)close(ends[1]);
	if (child > 0)
		answer = collect(job, child, ends[0]);
	(void)close(ends[0]);
	if (input != NULL)
		(void)fclose(input);
	free(path);
	return answer;
}

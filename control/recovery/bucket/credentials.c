/*
 * Finds the credentials for a request; see credentials.h. No message quotes a value, and a
 * credential process's standard error is discarded, since it may show secrets. timeout(1) ends such
 * a process, even if this program is killed first.
 */
#include "control/recovery/bucket/credentials.h"

#include <ctype.h>
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <spawn.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include "consensus/base/crc.h"
#include "dataplane/host/clock.h"
#include "dataplane/host/text.h"

#define REUSE_MAX_S 300 /* after this long, the credential process runs again */
#define RETRY_S 60	/* likewise after a failure, while the earlier credentials are valid */

static int shared_fd = -1;

static enum qr_error read_file(const struct archive_credential_source *source,
			       struct archive_credentials *credentials,
			       struct store_problem *problem)
{
	struct dp_text_file file;
	unsigned line;

	if (dp_text_read(open(source->path, O_RDONLY | O_NONBLOCK | O_CLOEXEC),
			 sizeof(credentials->file) - 1, &file) != QR_OK) {
		return store_problem_set(problem, QR_DENIED, "the credentials file %.150s %s",
					 source->path, file.problem);
	}
	memcpy(credentials->file, file.text, strlen(file.text) + 1);
	dp_text_fini(&file);
	line = archive_s3_parse_credentials(credentials->file, source->place->profile,
					    credentials->values);
	if (line != 0) {
		return store_problem_set(
			problem, QR_DENIED,
			"%.150s:%u: expected [PROFILE] or KEY = VALUE, with matching quotes",
			source->path, line);
	}
	if (credentials->values[ARCHIVE_KEY_ID][0] != '\0') /* as in AWS's tools, keys come first */
		credentials->values[ARCHIVE_PROCESS] = "";
	if (credentials->values[ARCHIVE_PROCESS][0] != '\0' &&
	    ((file.status.st_mode & (S_IWGRP | S_IWOTH)) != 0 ||
	     (file.status.st_uid != 0 && file.status.st_uid != geteuid()))) {
		return store_problem_set(
			problem, QR_DENIED,
			"another user could change the credential_process of "
			"%.100s: give the file to root or to this user, and run 'chmod go-w'",
			source->path);
	}
	return QR_OK;
}

/** Returns the status of wait(2), or -1. The pipe can hold any valid output until the exit. */
static int run(const char *command, long timeout_s, char output[ARCHIVE_CREDENTIALS_BYTES])
{
	char seconds[24];
	const char *const words[] = {"timeout", "-sKILL", seconds, "sh", "-c", command, NULL};
	posix_spawn_file_actions_t actions;
	int status = -1;
	int ends[2];
	pid_t child;

	explicit_bzero(output, ARCHIVE_CREDENTIALS_BYTES);
	if (pipe2(ends, O_CLOEXEC | O_NONBLOCK) != 0)
		return -1;
	(void)snprintf(seconds, sizeof(seconds), "%ld", timeout_s);
	(void)posix_spawn_file_actions_init(&actions);
	if (posix_spawn_file_actions_addopen(&actions, STDIN_FILENO, "/dev/null", O_RDONLY, 0) ==
		    0 &&
	    posix_spawn_file_actions_addopen(&actions, STDERR_FILENO, "/dev/null", O_WRONLY, 0) ==
		    0 &&
	    posix_spawn_file_actions_adddup2(&actions, ends[1], STDOUT_FILENO) == 0 &&
	    posix_spawnp(&child, words[0], &actions, NULL, (char *const *)words, environ) == 0)
		(void)TEMP_FAILURE_RETRY(waitpid(child, &status, 0));
	if (read(ends[0], output, ARCHIVE_CREDENTIALS_BYTES - 1) < 0)
		output[0] = '\0';
	(void)posix_spawn_file_actions_destroy(&actions);
	(void)close(ends[0]);
	(void)close(ends[1]);
	return status;
}

static enum qr_error explain_status(int status, struct store_problem *problem)
{
	if (status < 0)
		return store_problem_set(problem, QR_IO, "cannot run the credential_process");
	if (!WIFEXITED(status)) {
		return store_problem_set(problem, QR_IO,
					 "the credential_process was too slow, or was killed; run "
					 "it by hand, or raise the URL's option timeout");
	}
	return store_problem_set(problem, QR_IO,
				 "the credential_process exited with %d; run it by hand as "
				 "the same user to see its messages",
				 WEXITSTATUS(status));
}

/** Set the values from a process's output. `ret_life_s` is how long they remain valid. */
static enum qr_error take_output(const char output[ARCHIVE_CREDENTIALS_BYTES],
				 struct archive_credentials *credentials, time_t *ret_life_s,
				 struct store_problem *problem)
{
	time_t expiry;

	memcpy(credentials->output, output, sizeof(credentials->output));
	if (!archive_s3_parse_process(credentials->output, credentials->values, &expiry)) {
		return store_problem_set(
			problem, QR_DENIED,
			"the credential_process must print JSON with Version 1, "
			"AccessKeyId, SecretAccessKey, and any Expiration as in RFC 3339");
	}
	*ret_life_s = expiry == 0 ? INT32_MAX : expiry - time(NULL);
	if (*ret_life_s >= 0)
		return QR_OK;
	return store_problem_set(problem, QR_DENIED,
				 "the credential_process printed expired credentials; "
				 "renew its login, or set the clock");
}

void archive_credentials_share(int fd)
{
	shared_fd = fcntl(fd, F_SETFD, FD_CLOEXEC) == 0 ? fd : -1;
}

static uint32_t checksum_of(const struct archive_credential_cache *cache)
{
	return qr_crc32c_around(cache, sizeof(*cache), 0);
}

static void load_shared(struct archive_credential_cache *cache)
{
	if (pread(shared_fd, cache, sizeof(*cache), 0) != sizeof(*cache) ||
	    cache->checksum != checksum_of(cache))
		explicit_bzero(cache, sizeof(*cache));
}

/** A failed write only costs another run. */
static void keep(struct archive_credential_cache *cache, qr_ns reuse_s)
{
	cache->fresh_until_ns = dp_time_now() + reuse_s * QR_SECOND;
	cache->checksum = checksum_of(cache);
	(void)!pwrite(shared_fd, cache, sizeof(*cache), 0);
}

/** While the process fails, its earlier credentials serve until they expire. Needs the lock. */
static enum qr_error ask_process(struct archive_credential_source *source,
				 struct archive_credentials *credentials,
				 struct store_problem *problem)
{
	const char *command = credentials->values[ARCHIVE_PROCESS];
	struct archive_credential_cache *cache = &source->cache;
	char output[ARCHIVE_CREDENTIALS_BYTES];
	struct store_problem ignored;
	enum qr_error error;
	time_t life_s = 0;
	int status;

	if (cache->command[0] == '\0')
		load_shared(cache);
	if (atomic_exchange(&source->is_refused, false))
		cache->fresh_until_ns = 0;
	if (strcmp(command, cache->command) != 0) {
		explicit_bzero(cache, sizeof(*cache));
		(void)snprintf(cache->command, sizeof(cache->command), "%s", command);
	}
	if (dp_time_now() < cache->fresh_until_ns &&
	    take_output(cache->output, credentials, &life_s, &ignored) == QR_OK)
		return QR_OK;
	status = run(command, source->place->timeout_s, output);
	error = status == 0 ? take_output(output, credentials, &life_s, problem)
			    : explain_status(status, problem);
	if (error == QR_OK) {
		memcpy(cache->output, output, sizeof(output));
		keep(cache, qr_earlier((qr_ns)life_s / 2, REUSE_MAX_S));
	} else if (take_output(cache->output, credentials, &life_s, &ignored) == QR_OK) {
		warnx("%s; using its earlier credentials", problem->text);
		keep(cache, RETRY_S);
		error = QR_OK;
	}
	explicit_bzero(output, sizeof(output));
	return error;
}

/** Each value goes into a header, so it must be one word. */
static enum qr_error check_values(const struct archive_credential_source *source,
				  const char *const *values, struct store_problem *problem)
{
	for (unsigned i = 0; i < ARCHIVE_PROCESS; i++) {
		const char *name = archive_s3_credentials[i];
		const char *end = values[i];

		while (isgraph((unsigned char)*end))
			end++;
		if (*end == '\0' && (end != values[i] || i >= ARCHIVE_SESSION))
			continue;
		if (source->path[0] == '\0') {
			return store_problem_set(problem, QR_DENIED,
						 "no credentials: name a file, or set a valid %s",
						 name);
		}
		return store_problem_set(problem, QR_DENIED,
					 "the credentials %.120s need a valid %s in [%s]",
					 source->path, name, source->place->profile);
	}
	return QR_OK;
}

enum qr_error archive_credentials_read(struct archive_credential_source *source,
				       struct archive_credentials *credentials,
				       struct store_problem *ret_problem)
{
	bool has_file = source->path[0] != '\0';
	enum qr_error error;

	for (unsigned i = 0; i < ARCHIVE_CREDENTIALS; i++) {
		const char *value = has_file || i > ARCHIVE_SESSION
					    ? NULL
					    : secure_getenv(archive_s3_credentials[i]);

		credentials->values[i] = value != NULL ? value : "";
	}
	error = has_file ? read_file(source, credentials, ret_problem) : QR_OK;
	if (error == QR_OK && credentials->values[ARCHIVE_PROCESS][0] != '\0') {
		(void)pthread_mutex_lock(&source->lock);
		error = ask_process(source, credentials, ret_problem);
		(void)pthread_mutex_unlock(&source->lock);
	}
	return error != QR_OK ? error : check_values(source, credentials->values, ret_problem);
}

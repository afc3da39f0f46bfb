/*
 * Talking to administration sockets. Owns a connection for the time of an exchange; a socket whose
 * process has ended refuses, which is an answer like another.
 */
#include "control/shared/cluster/admin.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/heap.h"

#include <dirent.h>
#include <errno.h>
#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/un.h>
#include <unistd.h>

#define ANSWER_BYTES 65536

static int is_admin_socket(const struct dirent *entry)
{
	return fnmatch("admin-*.sock", entry->d_name, 0) == 0;
}

void ctl_admin_ask_all(const char *run_dir, bool (*ask)(void *context, const char *socket_path),
		       void *context)
{
	struct dirent **entries = NULL;
	int count = scandir(run_dir, &entries, is_admin_socket, versionsort);
	bool more = true;

	for (int i = 0; i < count; i++) {
		char *path = ctl_heap_print("%s/%s", run_dir, entries[i]->d_name);

		more = more && ask(context, path);
		free(path);
		free(entries[i]);
	}
	free(entries);
}

/* How long the kernel may wait in a call: no time at all would mean for ever to it. */
static void be_patient(int fd, int option, qr_ns until)
{
	qr_ns now = ctl_clock_now();
	qr_ns left_us = until > now ? (until - now) / 1000 : 0;
	struct timeval patience;

	if (left_us == 0)
		left_us = 1;
	patience = (struct timeval){.tv_sec = (time_t)(left_us / 1000000),
				    .tv_usec = (suseconds_t)(left_us % 1000000)};
	(void)setsockopt(fd, SOL_SOCKET, option, &patience, sizeof(patience));
}

char *ctl_admin_exchange(const char *socket_path, const char *command, qr_ns timeout)
{
	qr_ns until = ctl_clock_now() + timeout;
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	char *answer = NULL;
	ssize_t got = -1;
	int saved;
	int fd;

	if (strlen(socket_path) >= sizeof(address.sun_path)) {
		errno = ENAMETOOLONG;
		return NULL;
	}
	memcpy(address.sun_path, socket_path, strlen(socket_path) + 1);
	fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
	if (fd < 0)
		return NULL;
	/* also to connect: the queue of a process that hangs is full */
	be_patient(fd, SO_SNDTIMEO, until);
	if (connect(fd, (struct sockaddr *)&address, sizeof(address)) == 0 &&
	    send(fd, command, strlen(command), MSG_NOSIGNAL) >= 0) {
		answer = ctl_heap_take(ANSWER_BYTES + 1, 1);
		be_patient(fd, SO_RCVTIMEO, until);
		got = recv(fd, answer, ANSWER_BYTES, 0);
	}
	saved = got == 0 ? ECONNRESET : errno;
	(void)close(fd);
	if (got <= 0) {
		free(answer);
		answer = NULL;
	}
	errno = saved;
	return answer;
}

bool ctl_admin_is_socket_of(const char *socket_name, qr_node node)
{
	static const char begin[] = "admin-node";

	if (strncmp(socket_name, begin, strlen(begin)) != 0)
		return false;
	socket_name += strlen(begin);
	for (;;) {
		char *end;
		unsigned long number = strtoul(socket_name, &end, 10);

		if (end == socket_name)
			return false;
		if (number == node)
			return true;
		if (*end != '-')
			return false;
		socket_name = end + 1;
	}
}

/* Several sockets may name the node, because a process that has ended leaves its socket. */
char *ctl_admin_ask_node(const char *run_dir, qr_node node, const char *command, qr_ns timeout)
{
	DIR *directory = opendir(run_dir);
	const struct dirent *entry;
	char *answer = NULL;

	if (directory == NULL)
		return NULL;
	/* NOLINTNEXTLINE(concurrency-mt-unsafe): the stream is this function's own */
	while (answer == NULL && (entry = readdir(directory)) != NULL) {
		char *path;

		if (!ctl_admin_is_socket_of(entry->d_name, node))
			continue;
		path = ctl_heap_print("%s/%s", run_dir, entry->d_name);
		answer = ctl_admin_exchange(path, command, timeout);
		free(path);
	}
	(void)closedir(directory);
	return answer;
}

char *ctl_admin_accepted(char *answer, const char **ret_error)
{
	static const char error[] = "error: ";

	if (strncmp(answer, "ok", 2) == 0 && strchr("\n ", answer[2]) != NULL)
		return answer[2] == '\0' ? answer + 2 : answer + 3;
	answer[strcspn(answer, "\n")] = '\0';
	*ret_error = strncmp(answer, error, strlen(error)) == 0 ? answer + strlen(error) : answer;
	return NULL;
}

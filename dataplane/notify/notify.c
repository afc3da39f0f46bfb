/*
 * A state is one datagram to the service manager; whoever does not listen misses nothing that
 * matters. Owns nothing.
 */
#include "dataplane/notify/notify.h"

#include <errno.h>
#include <fcntl.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#define SLOWEST_US 3600000000ull /* an hour */

void dp_notify(const char *socket_path, const char *state)
{
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	size_t length = socket_path == NULL ? 0 : strlen(socket_path);
	socklen_t size = (socklen_t)(offsetof(struct sockaddr_un, sun_path) + length);
	int fd;

	if (length == 0 || length >= sizeof(address.sun_path))
		return;
	memcpy(address.sun_path, socket_path, length);
	if (address.sun_path[0] == '@')
		address.sun_path[0] = '\0'; /* an abstract socket */
	fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	if (fd < 0)
		return;
	(void)sendto(fd, state, strlen(state), MSG_DONTWAIT | MSG_NOSIGNAL,
		     (const struct sockaddr *)&address, size);
	(void)close(fd);
}

int dp_notify_watchdog_ms(void)
{
	/* NOLINTNEXTLINE(concurrency-mt-unsafe): mains ask before they start threads */
	const char *limit = getenv("WATCHDOG_USEC");
	unsigned long long limit_us = limit == NULL ? 0 : strtoull(limit, NULL, 10);

	if (limit_us == 0)
		return 0;
	/* A third of the limit: one sign may be late. */
	limit_us = limit_us < SLOWEST_US ? limit_us : SLOWEST_US;
	return limit_us < 3000 ? 1 : (int)(limit_us / 3000);
}

/* ---- exit status ---- */

int dp_notify_exit_status(enum qr_error error)
{
	bool needs_edit = error == QR_CONFIG || error == QR_TOO_LARGE || error == QR_OUT_OF_RANGE ||
			  error == QR_NO_DIRECT_IO;

	return needs_edit ? 2 : 1;
}

bool dp_notify_is_temporary(enum qr_error error)
{
	/* Others are about to end; an address or a device comes; something is given back. */
	return error == QR_LOCKED || error == QR_PORT_TAKEN || error == QR_NOT_FOUND ||
	       error == QR_NO_MEMORY || error == QR_NO_SPACE || error == QR_BUSY ||
	       error == QR_TIMED_OUT;
}

/* ---- output ---- */

/**
 * A pipe or terminal is opened anew, since O_NONBLOCK belongs to what all have in common that were
 * started with it, such as a shell. A socket cannot be; nor can what belongs to another user.
 * Such a terminal stays blocking, because the programs that read from it would fail.
 */
static void unblock(int fd)
{
	struct stat status;
	char path[32];
	int flags = fcntl(fd, F_GETFL);
	int opened;

	if (flags < 0 || fstat(fd, &status) != 0 || S_ISREG(status.st_mode))
		return;
	(void)snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
	opened = open(path, O_WRONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);
	if (opened < 0) {
		if (!isatty(fd))
			(void)fcntl(fd, F_SETFL, flags | O_NONBLOCK);
		return;
	}
	(void)dup2(opened, fd);
	(void)close(opened);
}

void dp_notify_unblock_output(void)
{
	unblock(STDOUT_FILENO);
	unblock(STDERR_FILENO);
}

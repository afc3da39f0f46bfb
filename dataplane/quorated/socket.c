/*
 * The administration socket; see commands.h. Served by the main thread, which has nothing else to
 * do; nothing here waits: a client that does not read its answer loses it.
 *
 * A crash leaves the socket's file; the next start with the same prefix replaces it, which is safe
 * because by then it holds the lock of the data directory.
 */
#include "dataplane/quorated/commands.h"

#include "dataplane/host/clock.h"
#include "dataplane/lcore/environment.h"
#include "dataplane/lcore/observe.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#define SHORTAGE_MS 20 /* between two looks whether a descriptor is free again */

static enum qr_error fail(struct dp_command_server *server, struct dp_problem *problem)
{
	int cause = errno;

	(void)snprintf(
		problem->text, sizeof(problem->text),
		"%s: the administration socket cannot be opened (%s): set [dataplane] run_dir "
		"to a directory that you may write",
		server->path, strerrordesc_np(cause));
	dp_command_close(server);
	return cause == EADDRINUSE ? QR_PORT_TAKEN : QR_IO;
}

/** @return a socket that listens there; -1 with errno. */
static int listen_at(const char *path)
{
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	int cause;

	memcpy(address.sun_path, path, strlen(path) + 1);
	if (fd < 0 || (fchmod(fd, S_IRUSR | S_IWUSR) == 0 &&
		       bind(fd, (struct sockaddr *)&address, sizeof(address)) == 0 &&
		       listen(fd, DP_COMMAND_CLIENTS_MAX) == 0))
		return fd;
	cause = errno;
	(void)close(fd);
	errno = cause;
	return -1;
}

enum qr_error dp_command_open(struct dp_command_server *server, struct dp_process *process,
			      qr_nodes hosted, const char *run_dir, struct dp_problem *ret_problem)
{
	int length;

	*server = (struct dp_command_server){
		.process = process, .hosted = hosted, .opened_ns = dp_time_now(), .listener = -1};
	while (hosted != 0) {
		server->hosts[server->host_count++] =
			dp_process_host(process, qr_nodes_take(&hosted));
	}
	for (unsigned i = 0; i < DP_COMMAND_CLIENTS_MAX; i++)
		server->clients[i] = -1;
	length = snprintf(server->path, sizeof(server->path), "%s/admin-%s.sock", run_dir,
			  dp_process_prefix(process));
	if (length < 0 || (size_t)length >= sizeof(server->path)) {
		server->path[0] = '\0';
		errno = ENAMETOOLONG;
		return fail(server, ret_problem);
	}
	(void)unlink(server->path);
	server->listener = listen_at(server->path);
	if (server->listener < 0)
		return fail(server, ret_problem);
	return QR_OK;
}

void dp_command_listen_again(struct dp_command_server *server, const char *run_dir)
{
	struct dp_problem problem;
	int fd;

	if (server->listener < 0 || access(server->path, F_OK) == 0 || errno != ENOENT ||
	    dp_environment_run_dir(run_dir, &problem) != QR_OK)
		return;
	fd = listen_at(server->path);
	if (fd < 0)
		return;
	(void)close(server->listener);
	server->listener = fd;
}

unsigned dp_command_descriptors(const struct dp_command_server *server, int *fds)
{
	unsigned count = 0;

	if (server->listener >= 0)
		fds[count++] = server->listener;
	for (unsigned i = 0; i < DP_COMMAND_CLIENTS_MAX; i++) {
		if (server->clients[i] >= 0)
			fds[count++] = server->clients[i];
	}
	return count;
}

static bool is_permitted(int fd)
{
	struct ucred peer;
	socklen_t size = sizeof(peer);

	return getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &size) == 0 &&
	       (peer.uid == 0 || peer.uid == geteuid());
}

static void welcome(struct dp_command_server *server)
{
	int fd = accept4(server->listener, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);

	if (fd < 0) {
		/* Without a descriptor for it the client waits on, and poll returns at once. */
		if (errno == EMFILE || errno == ENFILE || errno == ENOBUFS || errno == ENOMEM)
			(void)poll(NULL, 0, SHORTAGE_MS);
		return;
	}
	for (unsigned i = 0; is_permitted(fd) && i < DP_COMMAND_CLIENTS_MAX; i++) {
		if (server->clients[i] < 0) {
			server->clients[i] = fd;
			return;
		}
	}
	(void)close(fd);
}

/** Who waits no longer may have found another way by now, and what was right then may be wrong. */
static bool has_hung_up(int fd)
{
	struct pollfd peer = {.fd = fd};

	return poll(&peer, 1, 0) > 0 && (peer.revents & (POLLHUP | POLLERR)) != 0;
}

/** @param passed_fd  travels with the answer, unless it is -1. */
static bool send_answer(int fd, struct iovec answer, int passed_fd)
{
	_Alignas(struct cmsghdr) uint8_t control[CMSG_SPACE(sizeof(int))] = {0};
	struct msghdr message = {.msg_iov = &answer,
				 .msg_iovlen = 1,
				 .msg_control = control,
				 .msg_controllen = passed_fd >= 0 ? sizeof(control) : 0};
	struct cmsghdr *header = CMSG_FIRSTHDR(&message);

	if (header != NULL) {
		header->cmsg_len = CMSG_LEN(sizeof(int));
		header->cmsg_level = SOL_SOCKET;
		header->cmsg_type = SCM_RIGHTS;
		memcpy(CMSG_DATA(header), &passed_fd, sizeof(int));
	}
	return sendmsg(fd, &message, MSG_DONTWAIT | MSG_NOSIGNAL) >= 0;
}

void dp_command_serve(struct dp_command_server *server, int fd)
{
	char command[DP_COMMAND_MAX + 1];
	char answer[DP_COMMAND_ANSWER_MAX];
	ssize_t received;

	if (fd == server->listener) {
		welcome(server);
		return;
	}
	received = recv(fd, command, DP_COMMAND_MAX, MSG_DONTWAIT);
	if (received < 0 && (errno == EAGAIN || errno == EINTR))
		return;
	if (received > 0 && !has_hung_up(fd)) {
		int passed_fd;

		command[received] = '\0';
		passed_fd = dp_command_run(server, command, answer);
		if (send_answer(fd, (struct iovec){answer, strlen(answer)}, passed_fd))
			return;
	}
	for (unsigned i = 0; i < DP_COMMAND_CLIENTS_MAX; i++) {
		if (server->clients[i] == fd)
			server->clients[i] = -1;
	}
	(void)close(fd);
}

void dp_command_close(struct dp_command_server *server)
{
	for (unsigned i = 0; server->process != NULL && i < DP_COMMAND_CLIENTS_MAX; i++) {
		if (server->clients[i] >= 0)
			(void)close(server->clients[i]);
		server->clients[i] = -1;
	}
	if (server->process != NULL && server->listener >= 0) {
		(void)close(server->listener);
		(void)unlink(server->path);
	}
	memset(server, 0, sizeof(*server));
	server->listener = -1;
}

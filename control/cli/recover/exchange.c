/*
 * Each survivor listens at the port of its stopped control daemon. It sends whoever connects a
 * header and its backup, and gets the receiver's number once the copy is durable. The cluster's key
 * encrypts and authenticates a backup, if there is a key; the restore verifies it in any case.
 *
 * The folder has a file for each finished transfer, so an interrupted exchange continues.
 */
#include "control/cli/recover/exchange.h"
#include "control/cli/terminal/progress.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/complain.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/programs.h"
#include "control/shared/base/units.h"

#include "consensus/base/address.h"
#include "dataplane/config/hosts.h"

#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#define MAGIC "QRX1\r\n\r\n"
#define CONNECT_S 2
#define STALL_S 120 /* includes the receiver's sync */
#define PAUSE_US 200000
#define PIECE_BYTES (1u << 20)

struct header {
	char magic[sizeof(MAGIC) - 1];
	uint64_t size_bytes; /* little-endian */
};

char *ctl_exchange_path(const struct ctl_exchange *exchange, qr_node node)
{
	return ctl_heap_print("%s/survivor-%u", exchange->folder, node);
}

static char *receipt_path(const struct ctl_exchange *exchange, qr_node node)
{
	return ctl_heap_print("%s/sent-to-%u", exchange->folder, node);
}

/** Frees the path. */
static bool exists(char *path)
{
	bool is_there = access(path, F_OK) == 0;

	free(path);
	return is_there;
}

static struct ctl_address address_of(const struct ctl_exchange *exchange, qr_node node)
{
	const struct dp_node_config *section = dp_config_node(exchange->config, node);

	return (struct ctl_address){dp_hosts_address(section, section->host_ip),
				    section->control_port};
}

static void set_timeouts(int fd, time_t seconds)
{
	const struct timeval timeout = {.tv_sec = seconds};

	(void)setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof(timeout));
	(void)setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof(timeout));
}

/** Listen at the node's address if it is this one, and else connect. Returns -1 with errno set. */
static int open_socket(const struct ctl_exchange *exchange, qr_node node)
{
	const struct ctl_address at = address_of(exchange, node);
	union qr_socket_address address;
	socklen_t bytes = qr_address_to_socket(at.ip, at.port, qr_ip_family(at.ip), &address);
	int fd = socket(qr_ip_family(at.ip), SOCK_STREAM | SOCK_CLOEXEC, 0);
	int cause;

	if (fd < 0)
		return -1;
	(void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int));
	set_timeouts(fd, CONNECT_S);
	errno = EADDRNOTAVAIL;
	if (!qr_ip_is_none(at.ip) &&
	    (node == exchange->own
		     ? bind(fd, &address.any, bytes) == 0 && listen(fd, QR_VOTERS_MAX) == 0
		     : connect(fd, &address.any, bytes) == 0))
		return fd;
	cause = errno;
	(void)close(fd);
	errno = cause;
	return -1;
}

/* ---- sending ---- */

static void send_backup(const struct ctl_exchange *exchange, int peer, int file)
{
	struct header header = {MAGIC, 0};
	struct stat status = {0};
	qr_node receiver = 0;
	off_t at = 0;
	char *path;

	(void)fstat(file, &status);
	header.size_bytes = htole64((uint64_t)status.st_size);
	set_timeouts(peer, STALL_S);
	if (write(peer, &header, sizeof(header)) != sizeof(header))
		return;
	while (at < status.st_size && sendfile(peer, file, &at, PIECE_BYTES) > 0)
		continue;
	if (read(peer, &receiver, sizeof(receiver)) != sizeof(receiver) || receiver > QR_NODE_MAX)
		return;
	path = receipt_path(exchange, receiver);
	(void)mkdir(path, 0700);
	free(path);
}

/** Runs in a child, until its parent ends it. */
static _Noreturn void serve(const struct ctl_exchange *exchange, int listener, int file)
{
	(void)signal(SIGPIPE, SIG_IGN);
	for (;;) {
		int peer = accept(listener, NULL, NULL);

		if (peer >= 0) {
			send_backup(exchange, peer, file);
			(void)close(peer);
		}
	}
}

/* ---- receiving ---- */

/** Errors: QR_AGAIN  the connection has failed; QR_IO  the file has, and errno says why. */
static enum qr_error receive_backup(int peer, int file)
{
	static uint8_t piece[PIECE_BYTES];
	struct ctl_progress progress;
	enum qr_error error = QR_OK;
	struct header header;
	uint64_t done = 0;

	if (recv(peer, &header, sizeof(header), MSG_WAITALL) != sizeof(header) ||
	    memcmp(header.magic, MAGIC, sizeof(header.magic)) != 0)
		return QR_AGAIN;
	set_timeouts(peer, STALL_S);
	ctl_progress_init(&progress, stderr, "received", le64toh(header.size_bytes),
			  ctl_clock_now());
	progress.noun = "MiB";
	while (error == QR_OK && done < progress.total_bytes) {
		ssize_t got = read(peer, piece, sizeof(piece));

		errno = ENOSPC; /* for a short write */
		if (got <= 0 || write(file, piece, (size_t)got) != got)
			error = got <= 0 ? QR_AGAIN : QR_IO;
		done += (uint64_t)got;
		ctl_progress_update(&progress, done / PIECE_BYTES, done, ctl_clock_now());
	}
	ctl_progress_fini(&progress);
	return error == QR_OK && fsync(file) != 0 ? QR_IO : error;
}

/** Try once. Returns false after a failure that waiting does not mend. */
static bool fetch(const struct ctl_exchange *exchange, qr_node node)
{
	int peer = open_socket(exchange, node);
	enum qr_error error = QR_AGAIN;
	char *path = ctl_exchange_path(exchange, node);
	char *part = ctl_heap_print("%s.part", path);

	if (peer >= 0) {
		int file = open(part, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);

		error = file >= 0 ? receive_backup(peer, file) : QR_IO;
		if (error == QR_OK &&
		    send(peer, &exchange->own, sizeof(exchange->own), MSG_NOSIGNAL) > 0 &&
		    rename(part, path) != 0)
			error = QR_IO;
		if (error == QR_IO)
			ctl_complain("%s: %s", part, strerrordesc_np(errno));
		if (file >= 0)
			(void)close(file);
		(void)close(peer);
	}
	free(part);
	free(path);
	return error != QR_IO;
}

/** Fetch what is missing. Returns a survivor that is still awaited, 0 if none is, or -1. */
static int take_turn(const struct ctl_exchange *exchange)
{
	int awaited = 0;

	for (qr_nodes left = exchange->survivors & ~qr_nodes_of(exchange->own); left != 0;) {
		qr_node node = qr_nodes_take(&left);

		if (!exists(ctl_exchange_path(exchange, node)) && !fetch(exchange, node))
			return -1;
		if (!exists(ctl_exchange_path(exchange, node)) ||
		    !exists(receipt_path(exchange, node)))
			awaited = node;
	}
	return awaited;
}

static bool wait_for_all(const struct ctl_exchange *exchange)
{
	int awaited;

	for (int told = 0; (awaited = take_turn(exchange)) > 0; told = awaited) {
		const struct ctl_address at = address_of(exchange, (qr_node)awaited);

		if (awaited != told) {
			ctl_complain(
				"waiting for node %d at TCP port %s: run the same command there",
				awaited, ctl_units_address(at.ip, at.port).text);
		}
		(void)usleep(PAUSE_US);
	}
	return awaited == 0;
}

bool ctl_exchange_run(const struct ctl_exchange *exchange)
{
	char *path;
	pid_t server = -1;
	bool is_done;
	int listener;
	int file;

	if (exchange->survivors == qr_nodes_of(exchange->own))
		return true;
	path = ctl_exchange_path(exchange, exchange->own);
	file = open(path, O_RDONLY | O_CLOEXEC);
	listener = file >= 0 ? open_socket(exchange, exchange->own) : -1;
	if (listener >= 0)
		server = ctl_programs_fork(SIGKILL);
	if (server == 0)
		serve(exchange, listener, file);
	if (server < 0) {
		ctl_complain("%s cannot be offered at the port of this node's control daemon: %s",
			     path, strerrordesc_np(errno));
	}
	is_done = server > 0 && wait_for_all(exchange);
	if (server > 0 && kill(server, SIGKILL) == 0)
		(void)waitpid(server, NULL, 0);
	if (listener >= 0)
		(void)close(listener);
	if (file >= 0)
		(void)close(file);
	free(path);
	return is_done;
}

/*
 * Each survivor listens at the port of its stopped control daemon, and sends whoever connects an
 * offer. A peer that lacks the backup sends a request, receives the backup, and confirms its copy
 * with one byte. The cluster's key encrypts and authenticates a backup, if there is a key; the
 * restore verifies it in any case.
 *
 * Backups and receipts count only for the run of the command that sent them, because a node may
 * have accepted records between two runs. So nothing of an interrupted exchange is used again.
 */
#include "control/cli/recover/exchange.h"
#include "control/cli/terminal/progress.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/complain.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/programs.h"
#include "control/shared/base/units.h"

#include "consensus/base/address.h"
#include "consensus/base/assert.h"
#include "consensus/base/crc.h"
#include "dataplane/config/hosts.h"
#include "dataplane/keys/keys.h"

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

#define MAGIC "QRX2\r\n\r\n"
#define CONNECT_S 2
#define STALL_S 120 /* includes the receiver's sync */
#define SILENCE_NS (60 * QR_SECOND)
#define MISMATCH_NS (3 * QR_SECOND) /* so that the peer notices the mismatch too */
#define PAUSE_US 200000
#define PIECE_BYTES (1u << 20)

/* Numbers are little-endian. */
struct offer {
	char magic[sizeof(MAGIC) - 1];
	uint64_t run;
	uint64_t options;    /* a checksum of their text */
	uint64_t size_bytes; /* 0: the backup is still being written */
};

struct request {
	uint64_t node;
	uint64_t run;
};

struct peer {
	qr_node node;
	uint64_t run;	      /* whose backup the folder has; 0: none */
	qr_ns heard_ns;	      /* when it last answered, or when the wait began */
	qr_ns mismatch_ns;    /* since when it offers other options; 0: it does not */
	const char *reported; /* the latest reason for waiting that was printed */
};

char *ctl_exchange_path(const struct ctl_exchange *exchange, qr_node node)
{
	return ctl_heap_print("%s/survivor-%u", exchange->folder, node);
}

static char *receipt_path(const struct ctl_exchange *exchange, uint64_t node, uint64_t run)
{
	return ctl_heap_print("%s/sent-to-%llu-%llx", exchange->folder, (unsigned long long)node,
			      (unsigned long long)run);
}

static uint64_t sum_options(const struct ctl_exchange *exchange)
{
	return qr_crc64(0, exchange->options, strlen(exchange->options));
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

/** Runs in a process of its own, so that a long transfer does not silence the node. */
static _Noreturn void answer(const struct ctl_exchange *exchange, int peer)
{
	struct offer offer = {.run = htole64(exchange->run),
			      .options = htole64(sum_options(exchange))};
	int file = open(ctl_exchange_path(exchange, exchange->own), O_RDONLY | O_CLOEXEC);
	struct stat status = {0};
	struct request request;
	off_t at = 0;

	memcpy(offer.magic, MAGIC, sizeof(offer.magic));
	(void)fstat(file, &status);
	offer.size_bytes = htole64((uint64_t)status.st_size);
	if (write(peer, &offer, sizeof(offer)) != sizeof(offer) ||
	    recv(peer, &request, sizeof(request), MSG_WAITALL) != sizeof(request))
		_exit(EXIT_SUCCESS);
	set_timeouts(peer, STALL_S);
	while (at < status.st_size && sendfile(peer, file, &at, PIECE_BYTES) > 0)
		continue;
	if (at != 0 && at == status.st_size && read(peer, &(char){0}, 1) == 1) {
		(void)mkdir(receipt_path(exchange, le64toh(request.node), le64toh(request.run)),
			    0700);
	}
	_exit(EXIT_SUCCESS);
}

/** Runs in a child, until its parent ends it. */
static _Noreturn void serve(const struct ctl_exchange *exchange, int listener)
{
	(void)signal(SIGPIPE, SIG_IGN);
	(void)signal(SIGCHLD, SIG_IGN);
	for (;;) {
		int peer = accept(listener, NULL, NULL);

		if (peer < 0)
			continue;
		if (ctl_programs_fork(SIGKILL) == 0) {
			(void)close(listener);
			answer(exchange, peer);
		}
		(void)close(peer);
	}
}

bool ctl_exchange_open(struct ctl_exchange *exchange)
{
	int listener;

	exchange->server = -1;
	if (exchange->survivors == qr_nodes_of(exchange->own))
		return true;
	dp_keys_random(&exchange->run, sizeof(exchange->run));
	exchange->run |= 1;
	listener = open_socket(exchange, exchange->own);
	if (listener >= 0)
		exchange->server = ctl_programs_fork(SIGKILL);
	if (exchange->server == 0)
		serve(exchange, listener);
	if (exchange->server < 0) {
		ctl_complain("cannot listen at the port of this node's control daemon: %s",
			     strerrordesc_np(errno));
	}
	if (listener >= 0)
		(void)close(listener);
	return exchange->server > 0;
}

void ctl_exchange_close(struct ctl_exchange *exchange)
{
	if (exchange->server > 0 && kill(exchange->server, SIGKILL) == 0)
		(void)waitpid(exchange->server, NULL, 0);
	exchange->server = -1;
}

/* ---- receiving ---- */

/** Errors: QR_AGAIN  the connection has failed; QR_IO  the file has, and errno says why. */
static enum qr_error receive_backup(int peer, int file, uint64_t size_bytes)
{
	static uint8_t piece[PIECE_BYTES];
	struct ctl_progress progress;
	enum qr_error error = QR_OK;
	uint64_t done = 0;

	set_timeouts(peer, STALL_S);
	ctl_progress_init(&progress, stderr, "received", size_bytes, ctl_clock_now());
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

/** Errors: as receive_backup, but the cause of QR_IO has been printed. */
static enum qr_error fetch(const struct ctl_exchange *exchange, struct peer *peer, int connection,
			   const struct offer *offer)
{
	const struct request request = {htole64(exchange->own), htole64(exchange->run)};
	char *path = ctl_exchange_path(exchange, peer->node);
	int file = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
	enum qr_error error = file >= 0 ? QR_AGAIN : QR_IO;

	if (file >= 0 && send(connection, &request, sizeof(request), MSG_NOSIGNAL) > 0)
		error = receive_backup(connection, file, le64toh(offer->size_bytes));
	if (error == QR_IO)
		ctl_complain("%s: %s", path, strerrordesc_np(errno));
	if (error == QR_OK && send(connection, "", 1, MSG_NOSIGNAL) != 1)
		error = QR_AGAIN;
	if (error == QR_OK)
		peer->run = le64toh(offer->run);
	if (file >= 0)
		(void)close(file);
	free(path);
	return error;
}

/** Read the peer's offer, and fetch its backup if that is new. Returns false if the disk fails. */
static bool poll_peer(const struct ctl_exchange *exchange, struct peer *peer)
{
	int connection = open_socket(exchange, peer->node);
	enum qr_error error = QR_OK;
	struct offer offer;

	if (connection < 0)
		return true;
	if (recv(connection, &offer, sizeof(offer), MSG_WAITALL) != sizeof(offer) ||
	    memcmp(offer.magic, MAGIC, sizeof(offer.magic)) != 0) {
		error = QR_AGAIN;
	} else if (le64toh(offer.options) != sum_options(exchange)) {
		peer->mismatch_ns = peer->mismatch_ns != 0 ? peer->mismatch_ns : ctl_clock_now();
	} else {
		peer->mismatch_ns = 0;
		peer->run = le64toh(offer.run) == peer->run ? peer->run : 0;
		if (peer->run == 0 && offer.size_bytes != 0)
			error = fetch(exchange, peer, connection, &offer);
	}
	if (error == QR_OK)
		peer->heard_ns = ctl_clock_now();
	(void)close(connection);
	return error != QR_IO;
}

/** True if one run of the peer's command has both sent its backup and received this node's. */
static bool is_exchanged(const struct ctl_exchange *exchange, const struct peer *peer)
{
	char *receipt = receipt_path(exchange, peer->node, peer->run);
	bool is_done = peer->run != 0 && access(receipt, F_OK) == 0;

	free(receipt);
	return is_done;
}

/** Print why the peer is awaited. Returns false if the command gives up on it. */
static bool may_wait(const struct ctl_exchange *exchange, struct peer *peer, bool has_answered)
{
	const struct ctl_address at = address_of(exchange, peer->node);
	const char *reason = has_answered ? "it is at work" : "run the same command there";

	if (peer->mismatch_ns != 0 && ctl_clock_now() - peer->mismatch_ns > MISMATCH_NS) {
		ctl_complain("node %u was given other options than '%s': repeat the command with "
			     "the same ones on all survivors",
			     peer->node, exchange->options);
		return false;
	}
	if (ctl_clock_now() - peer->heard_ns > SILENCE_NS) {
		ctl_complain("node %u does not answer at TCP port %s, so this node is unchanged. "
			     "Stop all survivors, and run the command on all of them at the same "
			     "time, even where it has finished",
			     peer->node, ctl_units_address(at.ip, at.port).text);
		return false;
	}
	if (reason != peer->reported && peer->mismatch_ns == 0) {
		ctl_complain("waiting for node %u at TCP port %s: %s", peer->node,
			     ctl_units_address(at.ip, at.port).text, reason);
		peer->reported = reason;
	}
	return true;
}

bool ctl_exchange_run(const struct ctl_exchange *exchange)
{
	struct peer peers[QR_VOTERS_MAX];
	uint32_t count = 0;

	QR_ASSERT(qr_nodes_count(exchange->survivors) <= QR_VOTERS_MAX);
	for (qr_nodes left = exchange->survivors & ~qr_nodes_of(exchange->own); left != 0;)
		peers[count++] = (struct peer){qr_nodes_take(&left), .heard_ns = ctl_clock_now()};
	for (;; (void)usleep(PAUSE_US)) {
		uint32_t done = 0;

		for (struct peer *peer = peers; peer != peers + count; peer++)
			done += is_exchanged(exchange, peer);
		if (done == count)
			return true;
		/* A peer that is done is polled too, because its command may have begun again. */
		for (struct peer *peer = peers; peer != peers + count; peer++) {
			qr_ns heard_ns = peer->heard_ns;

			if (!poll_peer(exchange, peer) ||
			    (!is_exchanged(exchange, peer) &&
			     !may_wait(exchange, peer, peer->heard_ns != heard_ns)))
				return false;
		}
	}
}

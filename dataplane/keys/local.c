/*
 * The local credential; see local.h. Owns no state.
 *
 * An abstract name has no owner and no mode: anybody can connect, and anybody can take it while the
 * node is down. So both sides ask SO_PEERCRED: who gives a pass knows its session key.
 */
#include "dataplane/keys/local.h"

#include "consensus/base/address.h"
#include "dataplane/keys/keys.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sys/stat.h>
#include <unistd.h>

#define KIND (SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK)
#define SERVED_MAX 64 /* at a time */
#define OVERFLOW_UID 65534

socklen_t dp_keys_local_name(struct qr_ip ip, uint16_t port, struct sockaddr_un *ret_address)
{
	char text[QR_ADDRESS_BYTES];
	int length;

	*ret_address = (struct sockaddr_un){.sun_family = AF_UNIX};
	length = snprintf(ret_address->sun_path + 1, sizeof(ret_address->sun_path) - 1,
			  "quorate/%s", qr_address_print(ip, port, text));
	return (socklen_t)(offsetof(struct sockaddr_un, sun_path) + 1 + (size_t)length);
}

/** In a user namespace, the kernel shows all users that it does not map as one. */
static bool are_all_users_mapped(void)
{
	char map[64] = "";
	int fd = open("/proc/self/uid_map", O_RDONLY | O_CLOEXEC);
	ssize_t got = fd >= 0 ? read(fd, map, sizeof(map) - 1) : -1;

	if (fd >= 0)
		(void)close(fd);
	return got > 0 && strstr(map, " 4294967295\n") != NULL;
}

/** Whether the other end is this user, or root. */
static bool is_trusted(int fd, uid_t *ret_uid)
{
	struct ucred peer;
	socklen_t size_bytes = sizeof(peer);

	if (getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &size_bytes) != 0)
		return false;
	*ret_uid = peer.uid;
	if (peer.uid == OVERFLOW_UID && !are_all_users_mapped())
		return false;
	return peer.uid == 0 || peer.uid == geteuid();
}

/* ---- the client ---- */

/** Whether it is the user of the units: only root can have given that directory away. */
static bool is_service(uid_t uid)
{
	struct stat status;

	return uid != 0 && stat("/run/quorate", &status) == 0 && status.st_uid == uid;
}

enum qr_error dp_keys_local_take(int fd, uint32_t timeout_ms, struct seal_pass *ret_pass)
{
	struct pollfd wait = {.fd = fd, .events = POLLIN};
	uint8_t bytes[SEAL_PASS_MAX + 1];
	bool is_pass;
	ssize_t got;
	uid_t uid = 0;

	if (!is_trusted(fd, &uid) && !(geteuid() == 0 && is_service(uid)))
		return QR_DENIED;
	if (poll(&wait, 1, timeout_ms < INT32_MAX ? (int)timeout_ms : INT32_MAX) <= 0)
		return QR_TIMED_OUT;
	got = recv(fd, bytes, sizeof(bytes), 0);
	if (got <= 0)
		return got == 0 ? QR_DENIED : QR_BUSY;
	is_pass = seal_pass_read((struct qr_span){bytes, (size_t)got}, ret_pass);
	seal_wipe(bytes, sizeof(bytes));
	return is_pass ? QR_OK : QR_MALFORMED;
}

enum qr_error dp_keys_local_connect(struct qr_ip ip, uint16_t port, int *ret_fd)
{
	struct sockaddr_un address;
	socklen_t size_bytes = dp_keys_local_name(ip, port, &address);
	int fd = socket(AF_UNIX, KIND, 0);

	if (fd < 0)
		return QR_IO;
	if (connect(fd, (struct sockaddr *)&address, size_bytes) != 0) {
		enum qr_error error = errno == EAGAIN ? QR_BUSY : QR_NOT_FOUND;

		(void)close(fd);
		return error;
	}
	*ret_fd = fd;
	return QR_OK;
}

enum qr_error dp_keys_local_ask(struct qr_ip ip, uint16_t port, uint32_t timeout_ms,
				struct seal_pass *ret_pass)
{
	int fd;
	enum qr_error error = dp_keys_local_connect(ip, port, &fd);

	if (error != QR_OK)
		return error;
	error = dp_keys_local_take(fd, timeout_ms, ret_pass);
	(void)close(fd);
	return error;
}

/* ---- the node ---- */

enum qr_error dp_keys_local_listen(struct qr_ip ip, uint16_t port, int *ret_fd)
{
	struct sockaddr_un address;
	socklen_t size_bytes = dp_keys_local_name(ip, port, &address);
	int fd = socket(AF_UNIX, KIND, 0);

	if (fd < 0)
		return QR_IO;
	if (bind(fd, (struct sockaddr *)&address, size_bytes) != 0 || listen(fd, SOMAXCONN) != 0) {
		enum qr_error error = errno == EADDRINUSE ? QR_PORT_TAKEN : QR_IO;

		(void)close(fd);
		return error;
	}
	*ret_fd = fd;
	return QR_OK;
}

static void give(int fd, uid_t uid, const struct seal_keyring *ring, uint32_t life_ms)
{
	char subject[SEAL_SUBJECT_MAX + 1];
	uint8_t bytes[SEAL_PASS_MAX];
	struct seal_ticket ticket;
	struct seal_pass pass;

	(void)snprintf(subject, sizeof(subject), "uid:%u", uid);
	ticket = seal_ticket_of_key(subject);
	pass = dp_keys_pass(ring, &ticket, life_ms);
	(void)send(fd, bytes, seal_pass_write(&pass, bytes), MSG_NOSIGNAL);
	seal_wipe(&pass, sizeof(pass));
	seal_wipe(bytes, sizeof(bytes));
}

bool dp_keys_local_serve(int fd, const struct seal_keyring *ring, uint32_t life_ms)
{
	for (unsigned i = 0; i < SERVED_MAX; i++) {
		int caller = accept4(fd, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
		uid_t uid;

		if (caller < 0)
			return errno == EAGAIN || errno == EINTR || errno == ECONNABORTED;
		if (is_trusted(caller, &uid))
			give(caller, uid, ring, life_ms);
		(void)close(caller);
	}
	return true;
}

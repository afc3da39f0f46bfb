/*
 * Listening sockets. A crash leaves the Unix socket's name behind; the next start finds that nobody
 * answers there and takes it over.
 */
#include "control/daemon/http/listen.h"

#include "consensus/base/address.h"
#include "control/shared/base/complain.h"
#include "control/shared/base/units.h"
#include "dataplane/host/listener.h"

#include <errno.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#define BACKLOG 4096

enum qr_error ctl_http_listen_tcp(struct qr_ip ip, uint16_t port, int *ret_listener)
{
	struct ctl_address_text name = ctl_units_address(ip, port);
	int listener = dp_listener_open(ip, port, 0);
	int cause = errno;

	if (listener >= 0) {
		*ret_listener = listener;
		return QR_OK;
	}
	if (cause == EADDRINUSE) {
		ctl_complain("%s is taken by another process (ss -ltnp shows which): end it, or "
			     "give this node another address (control = ADDRESS:PORT)",
			     name.text);
		return QR_PORT_TAKEN;
	}
	ctl_complain("cannot listen on %s: %s%s", name.text, strerrordesc_np(cause),
		     cause == EADDRNOTAVAIL ? ": no interface of this machine has the address; see "
					      "'control' of this node in the configuration"
					    : "");
	return cause == EADDRNOTAVAIL ? QR_NOT_FOUND : QR_IO;
}

/* Whether the name may be bound; what is left of a dead daemon is removed. */
static enum qr_error clear(const char *path, const struct sockaddr_un *address)
{
	struct stat status;
	int probe;
	bool alive;

	if (lstat(path, &status) != 0)
		return QR_OK; /* bind finds out what else is wrong */
	if (!S_ISSOCK(status.st_mode)) {
		ctl_complain("%s exists and is not a socket: move or remove it", path);
		return QR_CONFIG;
	}
	probe = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	if (probe < 0)
		return QR_OK;
	/* EAGAIN: it listens, and its queue is full. */
	alive = connect(probe, (const struct sockaddr *)address, sizeof(*address)) == 0 ||
		errno == EAGAIN;
	(void)close(probe);
	if (alive) {
		ctl_complain("another control daemon answers on %s: end it first", path);
		return QR_PORT_TAKEN;
	}
	(void)unlink(path);
	return QR_OK;
}

enum qr_error ctl_http_listen_unix(const char *path, int *ret_listener)
{
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	enum qr_error error;
	int listener;

	if (strlen(path) >= sizeof(address.sun_path)) {
		ctl_complain("%s: a socket's path has at most %zu bytes: choose a shorter run "
			     "directory",
			     path, sizeof(address.sun_path) - 1);
		return QR_CONFIG;
	}
	memcpy(address.sun_path, path, strlen(path) + 1);
	error = clear(path, &address);
	if (error != QR_OK)
		return error;
	listener = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
	/* Linux gives the name the mode that the socket has when it is bound: at no time can others
	 * connect. */
	if (listener >= 0 && fchmod(listener, S_IRUSR | S_IWUSR) == 0 &&
	    bind(listener, (const struct sockaddr *)&address, sizeof(address)) == 0 &&
	    listen(listener, BACKLOG) == 0) {
		*ret_listener = listener;
		return QR_OK;
	}
	ctl_complain("cannot listen on %s: %s", path, strerrordesc_np(errno));
	if (listener >= 0)
		(void)close(listener);
	return QR_IO;
}

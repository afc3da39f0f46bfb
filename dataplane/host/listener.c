/* Opens TCP ports, and reads the kernel's tables of them, proc(5). Owns no state. */
#include "dataplane/host/listener.h"

#include "consensus/base/address.h"

#include <errno.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { COLUMN_LOCAL = 1, COLUMN_STATE = 3, COLUMN_UID = 7, COLUMNS };

/** @return whether the line is of a socket that listens at the port. */
static bool read_line(char *line, uint16_t port, uid_t *ret_uid)
{
	const char *columns[COLUMNS];
	const char *colon;
	char *rest;

	for (unsigned c = 0; c < COLUMNS; c++) {
		columns[c] = strtok_r(c == 0 ? line : NULL, " ", &rest);
		if (columns[c] == NULL)
			return false;
	}
	colon = strchr(columns[COLUMN_LOCAL], ':');
	*ret_uid = (uid_t)strtoul(columns[COLUMN_UID], NULL, 10);
	return colon != NULL && strtoul(colon + 1, NULL, 16) == port &&
	       strtoul(columns[COLUMN_STATE], NULL, 16) == TCP_LISTEN;
}

bool dp_listener_is_trusted(uint16_t port, uid_t other)
{
	static const char *const tables[] = {"/proc/net/tcp", "/proc/net/tcp6"};
	unsigned listeners = 0;
	unsigned trusted = 0;

	for (size_t t = 0; t < sizeof(tables) / sizeof(tables[0]); t++) {
		FILE *table = fopen(tables[t], "re");
		char line[256];
		uid_t uid;

		if (table == NULL)
			continue;
		while (fgets(line, sizeof(line), table) != NULL) {
			if (read_line(line, port, &uid)) {
				listeners++;
				trusted += uid == 0 || uid == geteuid() || uid == other;
			}
		}
		(void)fclose(table);
	}
	return listeners != 0 && trusted == listeners;
}

/* A socket can be bound only to an address of this machine. */
bool dp_listener_is_local(struct qr_ip ip)
{
	union qr_socket_address address;
	socklen_t size_bytes = qr_address_to_socket(ip, 0, qr_ip_family(ip), &address);
	int probe = socket(qr_ip_family(ip), SOCK_DGRAM | SOCK_CLOEXEC, 0);
	bool is_bound = probe >= 0 && bind(probe, &address.any, size_bytes) == 0;

	if (probe >= 0)
		(void)close(probe);
	return is_bound;
}

int dp_listener_open(struct qr_ip ip, uint16_t port, int flags)
{
	union qr_socket_address address;
	socklen_t size_bytes = qr_address_to_socket(ip, port, qr_ip_family(ip), &address);
	int fd = socket(qr_ip_family(ip), SOCK_STREAM | SOCK_CLOEXEC | flags, 0);
	const int on = 1;
	const int off = 0;
	int cause;

	if (fd < 0 || (setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)) == 0 &&
		       (qr_ip_is_v4(ip) ||
			setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof(off)) == 0) &&
		       bind(fd, &address.any, size_bytes) == 0 && listen(fd, SOMAXCONN) == 0))
		return fd;
	cause = errno;
	(void)close(fd);
	errno = cause;
	return -1;
}

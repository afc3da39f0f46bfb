/*
 * Whether an address belongs to this machine. Any thread.
 */
#ifndef CTL_BASE_HERE_H
#define CTL_BASE_HERE_H

#include "consensus/base/address.h"

#include <sys/socket.h>
#include <unistd.h>

/** Only an address of this machine can be bound. */
static inline bool ctl_is_here(struct qr_ip ip)
{
	union qr_socket_address address;
	socklen_t address_bytes = qr_address_to_socket(ip, 0, qr_ip_family(ip), &address);
	int fd = socket(qr_ip_family(ip), SOCK_DGRAM | SOCK_CLOEXEC, 0);
	bool here = fd >= 0 && bind(fd, &address.any, address_bytes) == 0;

	if (fd >= 0)
		(void)close(fd);
	return here;
}

#endif

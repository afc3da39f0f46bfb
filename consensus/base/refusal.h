/*
 * What the kernel knows of datagrams that did not arrive (ip(7), IP_RECVERR). For the edges.
 *
 * A socket that asks for it pays in two ways. The error of one datagram fails the next call, also a
 * send to somebody else, which has to be repeated. And a report stays queued, and keeps poll from
 * sleeping, until it is taken: so take all after each call that failed or sent less than it had.
 *
 * A refusal is an ICMP message, which anybody can forge: it is a hint, never a proof.
 */
#ifndef QR_BASE_REFUSAL_H
#define QR_BASE_REFUSAL_H

#include "consensus/base/address.h"

#include <errno.h>
#include <time.h>

#include <linux/errqueue.h>

#define QR_REFUSALS_MAX 64 /* at a time; if more are queued, the next call fails again */

/** Ask for reports of both families. Where the kernel gives none, timers find out the same. */
static inline void qr_refusals_ask(int fd)
{
	const int on = 1;

	(void)setsockopt(fd, IPPROTO_IP, IP_RECVERR, &on, sizeof(on));
	(void)setsockopt(fd, IPPROTO_IPV6, IPV6_RECVERR, &on, sizeof(on));
}

/**
 * Take one report; never blocks.
 * @param ret_is_closed  nobody has that port; false: the datagram failed for another reason.
 * @return false: there is none.
 */
static inline bool qr_refusal_take(int fd, struct qr_ip *ret_ip, uint16_t *ret_port,
				   bool *ret_is_closed)
{
	union {
		struct cmsghdr align;
		uint8_t bytes[CMSG_SPACE(sizeof(struct sock_extended_err) +
					 sizeof(union qr_socket_address))];
	} control;
	union qr_socket_address to = {.any.sa_family = AF_UNSPEC};
	struct msghdr message = {
		.msg_name = &to,
		.msg_namelen = sizeof(to),
		.msg_control = control.bytes,
		.msg_controllen = sizeof(control.bytes),
	};
	struct sock_extended_err error = {0};

	if (recvmsg(fd, &message, MSG_ERRQUEUE | MSG_DONTWAIT) < 0)
		return false;
	/* This is the only control message: no socket here asks for others with its reports. */
	if (message.msg_controllen >= CMSG_LEN(sizeof(error)))
		memcpy(&error, CMSG_DATA(&control.align), sizeof(error));
	*ret_is_closed = error.ee_errno == ECONNREFUSED;
	qr_address_from_socket(&to, ret_ip, ret_port);
	return true;
}

#endif

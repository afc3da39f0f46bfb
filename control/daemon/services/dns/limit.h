/*
 * Keeps the port from amplifying an attack. The sender of a datagram can be forged, so each network
 * gets only so many bytes a second beyond those that its queries had. Pure.
 */
#ifndef CTL_SERVICES_DNS_LIMIT_H
#define CTL_SERVICES_DNS_LIMIT_H

#include "consensus/base/ip.h"

#define CTL_DNS_LIMIT_BYTES (128u << 10) /* a second, for a /24 of IPv4 or a /56 of IPv6 */
#define CTL_DNS_LIMIT_BUCKETS 1024	 /* networks that share one share its bytes */

/** Starts as zeros, with a random `salt`. */
struct ctl_dns_limit {
	uint64_t salt;
	qr_ns paid[CTL_DNS_LIMIT_BUCKETS]; /* time has paid for all bytes so far by then */
};

/** Whether `to` may get this many bytes more than it sent. Loopback always may. */
bool ctl_dns_limit_take(struct ctl_dns_limit *limit, struct qr_ip to, size_t extra_bytes,
			qr_ns now);

#endif

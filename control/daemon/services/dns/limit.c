/*
 * A token bucket for each network, kept as one time. Owns nothing.
 */
#include "control/daemon/services/dns/limit.h"

#include "consensus/base/prng.h"

#define V6_PREFIX_BYTES 7

static size_t bucket_of(const struct ctl_dns_limit *limit, struct qr_ip ip)
{
	uint64_t network = qr_ip_v4(ip) >> 8;
	struct qr_prng hash;

	if (!qr_ip_is_v4(ip))
		memcpy(&network, ip.bytes, V6_PREFIX_BYTES);
	qr_prng_init(&hash, network ^ limit->salt);
	return qr_prng_below(&hash, CTL_DNS_LIMIT_BUCKETS);
}

bool ctl_dns_limit_take(struct ctl_dns_limit *limit, struct qr_ip to, size_t extra_bytes, qr_ns now)
{
	qr_ns *paid = &limit->paid[bucket_of(limit, to)];
	qr_ns then = (*paid > now ? *paid : now) + extra_bytes * QR_SECOND / CTL_DNS_LIMIT_BYTES;

	if (qr_ip_is_loopback(to))
		return true;
	if (then > now + QR_SECOND)
		return false;
	*paid = then;
	return true;
}

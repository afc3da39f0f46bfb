/*
 * The zone `quorate.`: the bytes of a query in, the bytes of its reply out.
 *
 * Threads: one.
 */
#ifndef CTL_SERVICES_DNS_ZONE_H
#define CTL_SERVICES_DNS_ZONE_H

#include "control/daemon/services/dns/dns.h"
#include "control/daemon/services/dns/hosts.h"
#include "control/daemon/services/dns/limit.h"
#include "control/daemon/services/dns/message.h"
#include "control/daemon/services/dns/view.h"

#include "consensus/base/prng.h"

#define CTL_DNS_ANSWERS_MAX 256 /* instances in a reply; a larger service gives a random sample */

struct ctl_dns_zone {
	struct ctl_dns_view *view;
	struct ctl_dns_hosts *hosts;
	__typeof__(ctl_dns_hosts_find) *find_host; /* or a resolver without threads */
	struct qr_prng prng;
	struct ctl_dns_limit limit;
};

struct ctl_dns_request {
	struct qr_span bytes;
	bool is_tcp;
	bool is_stale; /* the registry is too old to answer from */
	bool may_wait; /* the caller can repeat the request after CTL_DNS_PENDING */
	struct qr_ip from;
	qr_ns now;
};

/**
 * @param room       of CTL_DNS_TCP_MAX bytes.
 * @param ret_bytes  the size of the reply; 0 with CTL_DNS_DROPPED and CTL_DNS_PENDING.
 */
enum ctl_dns_result ctl_dns_zone_answer(struct ctl_dns_zone *zone,
					const struct ctl_dns_request *request, uint8_t *room,
					size_t *ret_bytes);

#endif

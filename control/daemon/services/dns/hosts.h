/*
 * A cache of the addresses of instances' host names. No call blocks.
 *
 * Threads: one.
 */
#ifndef CTL_SERVICES_DNS_HOSTS_H
#define CTL_SERVICES_DNS_HOSTS_H

#include "consensus/base/types.h"
#include "dataplane/host/hostname.h"

#define CTL_DNS_HOSTS_MAX 256	     /* names; a new one replaces the one with the oldest lookup */
#define CTL_DNS_HOSTS_LOOKUPS_MAX 32 /* at a time; further names fail */
#define CTL_DNS_HOSTS_FRESH_NS 5000000000ull  /* then a query starts a new lookup */
#define CTL_DNS_HOSTS_STALE_NS 30000000000ull /* until then the old addresses serve meanwhile */
/*
 * A lookup that takes longer counts as failed until it ends. A resolver that had to wait for each
 * of its queries would take the daemon for dead, and stop asking it for other names.
 */
#define CTL_DNS_HOSTS_PATIENCE_NS 500000000ull

struct ctl_dns_host {
	enum { CTL_DNS_HOST_KNOWN, CTL_DNS_HOST_PENDING, CTL_DNS_HOST_FAILED } state;
	const struct qr_ip *ips; /* valid until the next call */
	unsigned count; /* 0 unless known; also if the resolver says that the name has no address */
};

struct ctl_dns_hosts;

struct ctl_dns_hosts *ctl_dns_hosts_create(void);
void ctl_dns_hosts_destroy(struct ctl_dns_hosts *hosts);
/** Starts a lookup if one is due. After CTL_DNS_HOST_PENDING, call again soon. */
struct ctl_dns_host ctl_dns_hosts_find(struct ctl_dns_hosts *hosts, const char *name, qr_ns now);

#endif

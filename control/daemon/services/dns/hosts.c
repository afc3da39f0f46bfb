/*
 * Owns the cached addresses and the running lookups. An entry keeps its place while its lookup
 * runs, so the table bounds the resolver's threads.
 *
 * A result is collected by the next query, which may come much later. Its age therefore counts
 * from the start of its lookup.
 */
#include "control/daemon/services/dns/hosts.h"

#include "control/shared/base/heap.h"

#include <netdb.h>
#include <stdlib.h>
#include <string.h>

_Static_assert(CTL_DNS_HOSTS_LOOKUPS_MAX < CTL_DNS_HOSTS_MAX, "some entry is always idle");

struct entry {
	struct dp_hostname host; /* zeroed: the entry is unused */
	qr_ns started;		 /* its last lookup */
	qr_ns valid_until;	 /* of its addresses */
};

struct ctl_dns_hosts {
	struct entry entries[CTL_DNS_HOSTS_MAX];
	unsigned running;
};

struct ctl_dns_hosts *ctl_dns_hosts_create(void)
{
	return ctl_heap_take(1, sizeof(struct ctl_dns_hosts));
}

void ctl_dns_hosts_destroy(struct ctl_dns_hosts *hosts)
{
	for (unsigned i = 0; i < CTL_DNS_HOSTS_MAX; i++)
		dp_hostname_fini(&hosts->entries[i].host);
	free(hosts);
}

/* A temporary failure of the resolver leaves the old addresses in place. */
static void collect(struct ctl_dns_hosts *hosts, struct entry *entry)
{
	struct dp_hostname *host = &entry->host;

	if (host->lookup == NULL || dp_hostname_poll(host))
		return;
	if (host->cause == 0 || host->cause == EAI_NONAME || host->cause == EAI_NODATA) {
		host->count = host->error == QR_OK ? host->count : 0;
		entry->valid_until = entry->started + CTL_DNS_HOSTS_STALE_NS;
	}
	hosts->running--;
}

/* Collect all results, and find the entry of the name. If it has none, the oldest idle entry. */
static struct entry *scan(struct ctl_dns_hosts *hosts, const char *name, bool *ret_is_found)
{
	struct entry *oldest = &hosts->entries[0];
	struct entry *found = NULL;

	for (unsigned i = 0; i < CTL_DNS_HOSTS_MAX; i++) {
		struct entry *entry = &hosts->entries[i];

		collect(hosts, entry);
		if (strcmp(entry->host.text, name) == 0)
			found = entry;
		if (entry->host.lookup == NULL &&
		    (oldest->host.lookup != NULL || entry->started < oldest->started))
			oldest = entry;
	}
	*ret_is_found = found != NULL;
	return found != NULL ? found : oldest;
}

struct ctl_dns_host ctl_dns_hosts_find(struct ctl_dns_hosts *hosts, const char *name, qr_ns now)
{
	bool is_found;
	struct entry *entry = scan(hosts, name, &is_found);
	bool is_due = !is_found || (entry->host.lookup == NULL &&
				    now - entry->started >= CTL_DNS_HOSTS_FRESH_NS);

	if (is_due && hosts->running < CTL_DNS_HOSTS_LOOKUPS_MAX) {
		if (!is_found)
			*entry = (struct entry){0};
		entry->started = now;
		hosts->running += dp_hostname_start(&entry->host, name, -1) == 0;
	}
	if (is_found && now < entry->valid_until) {
		return (struct ctl_dns_host){CTL_DNS_HOST_KNOWN, entry->host.addresses,
					     entry->host.count};
	}
	if (entry->host.lookup != NULL && now - entry->started < CTL_DNS_HOSTS_PATIENCE_NS)
		return (struct ctl_dns_host){.state = CTL_DNS_HOST_PENDING};
	return (struct ctl_dns_host){.state = CTL_DNS_HOST_FAILED};
}

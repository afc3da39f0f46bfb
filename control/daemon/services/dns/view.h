/*
 * The registry as DNS needs it: services and tags by their names in DNS, each with its passing
 * instances, so that a query costs the same for a service of any size.
 *
 * Threads: one.
 */
#ifndef CTL_SERVICES_DNS_VIEW_H
#define CTL_SERVICES_DNS_VIEW_H

#include "consensus/base/ip.h"

/*
 * A view copies a changed service again only after this pause for each of its instances and tags:
 * a second for 100,000. So a large service that changes all the time cannot occupy the thread.
 */
#define CTL_DNS_VIEW_PAUSE_NS 10000u

struct ctl_registry;

struct ctl_dns_target {
	struct qr_ip ip;
	uint8_t *host; /* in place of `ip`: a name in wire format; else NULL */
	size_t host_bytes;
	char *host_text; /* the same name for the resolver; else NULL */
	uint16_t port;
	uint16_t weight;
};

enum ctl_dns_kind { CTL_DNS_V4, CTL_DNS_V6, CTL_DNS_HOST, CTL_DNS_ALL, CTL_DNS_KINDS };

/** The caller may change the order. */
struct ctl_dns_targets {
	const struct ctl_dns_target **at;
	size_t count;
};

/** The passing instances of a service, or those with one tag, by the kind of their address. */
struct ctl_dns_group {
	struct ctl_dns_targets of[CTL_DNS_KINDS];
};

/** Where a view gets the registry. */
struct ctl_dns_source {
	const struct ctl_registry *(*lock)(void *context);
	void (*unlock)(void *context);
	void *context;
};

struct ctl_dns_view;

struct ctl_dns_view *ctl_dns_view_create(const struct ctl_dns_source *source);
void ctl_dns_view_destroy(struct ctl_dns_view *view);

/**
 * @param name  "orders" or "TAG.orders", in any case; both parts may have dots, and either
 *              spelling of IDNA.
 * @return valid until the next call; NULL: there is no such service, or no instance has the tag.
 *         A name that only has other names below it, such as "b" beside a service "a.b", has an
 *         empty group.
 */
struct ctl_dns_group *ctl_dns_view_find(struct ctl_dns_view *view, const char *name, qr_ns now);

#endif

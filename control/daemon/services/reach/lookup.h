/*
 * The addresses of a host name, from the system's resolver, without blocking. One thread uses a
 * lookup at a time.
 */
#ifndef CTL_SERVICES_REACH_LOOKUP_H
#define CTL_SERVICES_REACH_LOOKUP_H

#include "consensus/base/ip.h"

#define CTL_LOOKUP_ADDRESSES_MAX 16

struct ctl_lookup_result {
	int error; /* of getaddrinfo(3) */
	unsigned count;
	struct qr_ip ips[CTL_LOOKUP_ADDRESSES_MAX];
};

struct ctl_lookup;

/** Returns NULL and sets errno if the process has no descriptor or thread to spare. */
struct ctl_lookup *ctl_lookup_start(const char *name);
/** This descriptor becomes readable when the result is there. */
int ctl_lookup_fd(const struct ctl_lookup *lookup);
/** Returns NULL while the lookup runs. The result is valid until ctl_lookup_drop. */
const struct ctl_lookup_result *ctl_lookup_result(const struct ctl_lookup *lookup);
/** Never waits: a lookup that still runs ends by itself. NULL is fine. */
void ctl_lookup_drop(struct ctl_lookup *lookup);

#endif

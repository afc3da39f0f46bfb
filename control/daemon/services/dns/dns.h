/*
 * What the DNS port has answered, for metrics.
 */
#ifndef CTL_SERVICES_DNS_DNS_H
#define CTL_SERVICES_DNS_DNS_H

#include "consensus/base/error.h"
#include "consensus/base/types.h"

/*        name    value of the label `result` */
#define CTL_DNS_RESULTS(X)                                                                         \
	X(ANSWERED, "answered")                                                                    \
	X(NO_DATA, "nodata") /* the name exists, without records of that type */                   \
	X(NO_NAME, "nxdomain")                                                                     \
	X(TRUNCATED, "truncated") /* the client has to ask again over TCP */                       \
	X(FAILED, "servfail")	  /* the registry is too old, or no host name could be resolved */ \
	X(REFUSED, "refused")	  /* another zone or class, a transfer, or another opcode */       \
	X(MALFORMED, "malformed")                                                                  \
	X(DROPPED, "dropped") /* it was no query */

enum ctl_dns_result {
#define CTL_DNS_RESULT_ENUM(name, word) CTL_DNS_##name,
	CTL_DNS_RESULTS(CTL_DNS_RESULT_ENUM)
#undef CTL_DNS_RESULT_ENUM
		CTL_DNS_RESULT_COUNT,
	CTL_DNS_PENDING, /* no result yet: the query waits for the lookup of a host name */
};

struct ctl_daemon;
struct ctl_dns;

/** How many queries had this result. Any thread. */
uint64_t ctl_dns_count(const struct ctl_dns *dns, enum ctl_dns_result result);

/** Sets daemon->dns. Prints the cause of an error. */
QR_MUST_USE enum qr_error ctl_dns_start(struct ctl_daemon *daemon);
/** NULL is fine. */
void ctl_dns_stop(struct ctl_dns *dns);

#endif

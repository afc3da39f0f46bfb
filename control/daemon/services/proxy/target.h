/*
 * The paths of calls, and of the redirects that answer them: pure.
 */
#ifndef CTL_SERVICES_PROXY_TARGET_H
#define CTL_SERVICES_PROXY_TARGET_H

#include <stdbool.h>

#define CTL_TARGET_MAX 8192

/**
 * Whether a path with its query may go into a request line.
 * @return a constant that reads well after "the path"; NULL: it may.
 */
const char *ctl_target_problem(const char *target);

/** Where a call went, and how its caller reaches the same place. */
struct ctl_target_place {
	const char *prefix;    /* "/v1/services/orders/call" */
	const char *target;    /* "/items/7?full" */
	const char *daemon;    /* the caller's Host; or NULL */
	const char *authority; /* the Host that the instance got */
};

/**
 * A Location for the caller. One that means the instance or the daemon's origin ends up below the
 * prefix. So an instance cannot send a client, and its token, to another route of the API.
 * @return to free(); NULL: it would leave the prefix, or clients would read it in different ways.
 */
char *ctl_target_relocate(const struct ctl_target_place *place, const char *location);

#endif

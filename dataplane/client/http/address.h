/*
 * The address of a control daemon: its syntax, and whether credentials may go there.
 */
#ifndef DP_CLIENT_HTTP_ADDRESS_H
#define DP_CLIENT_HTTP_ADDRESS_H

#include "dataplane/client/internal/http.h"
#include "dataplane/host/hostname.h"

#define DP_ALPHANUMERIC "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"

/** Whether credentials may go there: the place is private, or they say `insecure = yes`. */
bool dp_daemon_may_show(const struct dp_daemon_address *place,
			const struct dp_credentials *credentials);
/** Take the host name of a place. @return false, and zero `ret_host`: it needs no lookup. */
bool dp_daemon_hostname(const struct dp_daemon_address *place, struct dp_hostname *ret_host);

#endif

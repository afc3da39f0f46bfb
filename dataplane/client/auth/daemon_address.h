/*
 * The address of a control daemon: its syntax, whether credentials may go there, and the options
 * that make libcurl connect to it. Ticket requests and the HTTP client share these rules.
 */
#ifndef DP_CLIENT_AUTH_DAEMON_ADDRESS_H
#define DP_CLIENT_AUTH_DAEMON_ADDRESS_H

#include "dataplane/client/internal/http.h"
#include "dataplane/host/hostname.h"

#define DP_ALPHANUMERIC "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"

/** Whether credentials may go there: the place is private, or they say `insecure = yes`. */
bool dp_daemon_may_show(const struct dp_daemon_address *place,
			const struct dp_credentials *credentials);
/**
 * Make a handle connect to that place itself: no proxy of the environment, no redirection.
 * @param ca  if not NULL, it replaces the system's authorities. @return false: out of memory.
 */
bool dp_daemon_prepare(CURL *handle, const struct dp_daemon_address *place, const char *ca);
/** Take the host name of a place. @return false, and zero `ret_host`: it needs no lookup. */
bool dp_daemon_hostname(const struct dp_daemon_address *place, struct dp_hostname *ret_host);
/** A value of CURLOPT_CONNECT_TO that leads any host to this address. NULL: out of memory. */
struct curl_slist *dp_daemon_connect_to(struct qr_ip ip);

#endif

/*
 * The address of a control daemon: its syntax, whether credentials may go there, and the options
 * that make libcurl connect to it. Ticket requests and the HTTP client share these rules.
 */
#ifndef DP_CLIENT_AUTH_DAEMON_ADDRESS_H
#define DP_CLIENT_AUTH_DAEMON_ADDRESS_H

#include "dataplane/client/auth/credentials.h"
#include "dataplane/host/hostname.h"
#include "dataplane/host/loaded.h"

#define DP_ALPHANUMERIC "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
#define DP_DAEMON_ADDRESS_MAX 256
#define DP_DAEMON_URL_BYTES (DP_DAEMON_ADDRESS_MAX + sizeof("https://"))

struct dp_daemon_address {
	char url[DP_DAEMON_URL_BYTES]; /* up to the route's path */
	const char *socket_path;       /* NULL: TCP. Else a part of the address */
	uint16_t port;		       /* 0: the address has none */
	bool is_private;	       /* a Unix socket, the loopback interface, or TLS */
};

bool dp_daemon_is_socket(const char *address);
/** Parse a URL, HOST:PORT, or the path of a Unix socket. No I/O. Errors: QR_CONFIG. */
QR_MUST_USE enum qr_error dp_daemon_parse(const char *address, bool defaults_to_tls,
					  struct dp_daemon_address *ret_place,
					  struct dp_reason *ret_reason);
/** Whether credentials may go there: the place is private, or they say `insecure = yes`. */
bool dp_daemon_may_show(const struct dp_daemon_address *place,
			const struct dp_credentials *credentials);
/**
 * Both, for a request with credentials. HOST:PORT means TLS, unless there is no `ca` and the host
 * is this machine's loopback or `insecure` is set. Errors: QR_CONFIG.
 */
QR_MUST_USE enum qr_error dp_daemon_parse_secure(const char *address,
						 const struct dp_credentials *credentials,
						 struct dp_daemon_address *ret_place,
						 struct dp_reason *ret_reason);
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

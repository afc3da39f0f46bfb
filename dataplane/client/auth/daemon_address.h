/*
 * Asking one control daemon for a pass: POST /v1/tickets, without blocking. libcurl is loaded when
 * the first request is made, so a program that needs no daemon needs no libcurl. Not for users.
 */
#ifndef DP_CLIENT_AUTH_DAEMON_ADDRESS_H
#define DP_CLIENT_AUTH_DAEMON_ADDRESS_H

#include "consensus/seal/ticket.h"
#include "dataplane/client/auth/credentials.h"
#include "dataplane/client/base/hostname.h"
#include "dataplane/client/base/loaded.h"

#define DP_POST_ADDRESS_MAX 256
#define DP_POST_URL_BYTES (DP_POST_ADDRESS_MAX + sizeof("https://"))

#define DP_POST_KEY_TOKEN_BYTES (sizeof("qk.") + 2 * (size_t)SEAL_PASS_MAX)

struct dp_post;

struct dp_post_place {
	char url[DP_POST_URL_BYTES]; /* up to the route's path */
	const char *socket_path;     /* NULL: TCP. Else a part of the address */
	uint16_t port;		     /* 0: the address has none */
	bool is_private;	     /* a Unix socket, the loopback interface, or TLS */
};

bool dp_post_is_socket(const char *address);
/** Parse a URL, HOST:PORT, or the path of a Unix socket. No I/O. Errors: QR_CONFIG. */
QR_MUST_USE enum qr_error dp_post_parse(const char *address, bool defaults_to_tls,
					struct dp_post_place *ret_place,
					struct dp_reason *ret_reason);
/** Whether credentials may go there: the place is private, or they say `insecure = yes`. */
bool dp_post_may_show(const struct dp_post_place *place, const struct dp_credentials *credentials);
/**
 * Both, for a request with credentials. HOST:PORT means TLS, unless there is no `ca` and the host
 * is this machine's loopback or `insecure` is set. Errors: QR_CONFIG.
 */
QR_MUST_USE enum qr_error dp_post_place(const char *address,
					const struct dp_credentials *credentials,
					struct dp_post_place *ret_place,
					struct dp_reason *ret_reason);
/**
 * Make a handle connect to that place itself: no proxy of the environment, no redirection.
 * @param ca  if not NULL, it replaces the system's authorities. @return false: out of memory.
 */
bool dp_post_prepare(CURL *handle, const struct dp_post_place *place, const char *ca);
/** Take the host name of a place. @return false, and zero `ret_host`: it needs no lookup. */
bool dp_post_hostname(const struct dp_post_place *place, struct dp_hostname *ret_host);
/** A value of CURLOPT_CONNECT_TO that leads any host to this address. NULL: out of memory. */
struct curl_slist *dp_post_connect_to(struct qr_ip ip);
/** A key holder's pass as the bearer token that a daemon takes. */
void dp_post_key_token(const struct seal_pass *pass, char ret_token[DP_POST_KEY_TOKEN_BYTES]);
/** The member `detail` of a problem document, as far as it is printable ASCII; else "". */
void dp_post_detail(const char *document, char *ret_text, size_t size_bytes);

/**
 * @param credentials  read until return; `token_file` has been loaded.
 * Errors: QR_CONFIG; QR_UNSUPPORTED  there is no libcurl; QR_NO_MEMORY.
 */
QR_MUST_USE enum qr_error dp_post_create(const char *address, const char *cluster,
					 const struct dp_credentials *credentials,
					 struct dp_post **ret_post, struct dp_reason *ret_reason);
/**
 * Continue it.
 * Errors: QR_AGAIN      not yet: call again soon. After any other it is over.
 *         QR_DENIED     the daemon refuses the credentials.
 *         QR_CONFIG     asking this daemon again would not help: its certificate, its cluster.
 *         QR_TIMED_OUT  it does not answer, or cannot now.
 */
QR_MUST_USE enum qr_error dp_post_poll(struct dp_post *post, struct seal_pass *ret_pass,
				       struct dp_reason *ret_reason);
/** NULL is fine. */
void dp_post_destroy(struct dp_post *post);

#endif

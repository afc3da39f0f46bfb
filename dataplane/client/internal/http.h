/* The addresses of control daemons, and HTTP responses. Any thread. */
#ifndef DP_CLIENT_INTERNAL_HTTP_H
#define DP_CLIENT_INTERNAL_HTTP_H

#include "dataplane/client/internal/credentials.h"
#include "dataplane/client/quorate_service.h"
#include "dataplane/host/loaded.h"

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
/**
 * Parse an address, and refuse it if the credentials may not go there.
 * HOST:PORT means TLS, unless there is no `ca` and the host
 * is this machine's loopback or `insecure` is set. Errors: QR_CONFIG.
 */
QR_MUST_USE enum qr_error dp_daemon_parse_secure(const char *address,
						 const struct dp_credentials *credentials,
						 struct dp_daemon_address *ret_place,
						 struct dp_reason *ret_reason);

/** Zeroed memory is an empty one. */
struct dp_bytes {
	char *data; /* NULL, or a 0 follows its end */
	size_t size_bytes;
	size_t room_bytes;
	bool is_short; /* there was no memory for a part */
};

struct quorate_response {
	int status;
	struct dp_bytes head; /* its lines, each ended by a 0 */
	struct dp_bytes body;
};

/** @return false: `is_short`, by this part or an earlier one. */
bool dp_bytes_add(struct dp_bytes *bytes, const void *data, size_t size_bytes);

/** Take one line of a head, with its line end. A status line drops the lines before it. */
bool dp_response_add_line(struct quorate_response *response, const char *line, size_t size_bytes);
void dp_response_fini(struct quorate_response *response);
/** Its body, for dp_json_free; NULL: it is no JSON. */
json_t *dp_response_json(const struct quorate_response *response);
/** Whether an instance answered a call, and not the daemon. */
bool dp_response_is_of_instance(const struct quorate_response *response);

#endif

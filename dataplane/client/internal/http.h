/* The addresses of control daemons, and single HTTP requests with their responses. Any thread. */
#ifndef DP_CLIENT_INTERNAL_HTTP_H
#define DP_CLIENT_INTERNAL_HTTP_H

#include "dataplane/client/internal/credentials.h"
#include "dataplane/client/quorate_service.h"
#include "dataplane/host/loaded.h"

#include <stdatomic.h>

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

struct dp_request {
	const char *method;
	const struct dp_bytes *path; /* follows the target's URL verbatim; or NULL */
	const char *const *headers;  /* ends with NULL; or NULL */
	const void *body;	     /* NULL: none */
	size_t body_bytes;
	size_t response_max_bytes; /* 0: 64 MiB */
	qr_ns until_ns;		   /* UINT64_MAX: no deadline */
	qr_ns patience_ns;     /* with one daemon; it doubles with each round. 0: all the time */
	qr_ns call_timeout_ns; /* how long the daemon waits for an instance; 0: its default */
	bool is_call;	       /* an instance answers it, and the daemon only refuses */
	bool is_unsafe;	       /* it must not be sent twice */
	bool is_anonymous;     /* it reads no credentials, and sends none */
	const atomic_bool *is_stopped; /* if it is there: one round at most, and none once set */
	void *context;		       /* for `perform` */
};

/** How an attempt ended, from the most to the least informative. */
enum dp_daemons_verdict {
	DP_DAEMONS_DECIDED,   /* asking another daemon would not help, or is unsafe */
	DP_DAEMONS_LATER,     /* 503 or 429 */
	DP_DAEMONS_SILENT,    /* no answer, or a 401 while the local node is down */
	DP_DAEMONS_ELSEWHERE, /* this daemon will never serve the request; another may */
	DP_DAEMONS_ABSENT,    /* only with `cli`: nothing listens there */
};

struct dp_daemons_result {
	enum dp_daemons_verdict verdict; /* only of daemons.h */
	enum qr_error error; /* QR_OK: the status is 2xx, or an instance answered a call */
	struct dp_reason reason;
	struct quorate_response response; /* the owner calls dp_response_fini */
	CURLcode code;			  /* CURLE_OK also if no transfer began */
	long verify_result;
	qr_ns retry_after_ns;
	bool was_sent;	   /* the daemon may have acted on the request */
	bool is_untrusted; /* the certificate or the file of authorities was refused */
	bool is_of_token;  /* the request for a token failed, and the above describe that */
};

/** True if `ca` holds certificates in PEM, perhaps with \n for each line end, and is no path. */
bool dp_http_is_inline_ca(const char *ca);

/** Where a request goes. It goes only there: no proxy applies, and no redirection is followed. */
struct dp_http_target {
	const char *url;
	const char *socket_path; /* the Unix socket behind the URL; NULL: TCP */
	const char *ca;		 /* replaces the system's authorities; or NULL */
	qr_ns connect_ns;	 /* the limit for connecting, with TLS; 0: a second */
};

/**
 * Send one request without credentials, and block. The first call loads libcurl.
 * The result's error is QR_OK if there is a response, with whatever status.
 */
struct dp_daemons_result dp_http_ask(const struct dp_http_target *target,
				     const struct dp_request *request);

#endif

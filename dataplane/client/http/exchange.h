/*
 * One HTTP exchange by libcurl. The owner supplies the handle, and runs the transfer between
 * dp_exchange_begin and dp_exchange_end, blocking or not. libcurl must have been loaded.
 */
#ifndef DP_CLIENT_HTTP_EXCHANGE_H
#define DP_CLIENT_HTTP_EXCHANGE_H

#include "consensus/base/ip.h"
#include "dataplane/client/http/response.h"

#include <stdio.h>

/** The owner sets the first four members, and zeroes the rest. It must not move afterwards. */
struct dp_exchange {
	CURL *handle; /* NULL fails as a lack of memory */
	const struct dp_request *request;
	struct dp_daemons_result *result;
	const char *name; /* of the server, for reasons */

	struct curl_slist *headers;
	struct curl_slist *connect_to;
	FILE *authorities; /* in memory, for a libcurl that takes them only from a file; or NULL */
	bool is_short;	   /* of memory for a header */
	bool has_ca;	   /* the target names its authorities */
};

/** Before dp_exchange_begin: add the header that these two texts form, unless `value` is NULL. */
void dp_exchange_add_header(struct dp_exchange *exchange, const char *start, const char *value);
/** Set the handle's options. The request's body must outlive it. Returns false without memory. */
bool dp_exchange_begin(struct dp_exchange *exchange, const struct dp_http_target *target,
		       qr_ns until_ns);
/** Connect to this address. The certificate must still match the host name of the URL. */
bool dp_exchange_connect_to(struct dp_exchange *exchange, struct qr_ip ip);
/**
 * Complete the result of a transfer that has ended with `code`.
 * @return QR_OK: there is a response, with whatever status.
 * Errors: QR_TIMED_OUT, QR_IO; QR_CONFIG  the certificate; QR_TOO_LARGE; QR_NO_MEMORY.
 */
QR_MUST_USE enum qr_error dp_exchange_end(struct dp_exchange *exchange, CURLcode code);
/** Wipe and free the headers. The handle must have been reset or freed. */
void dp_exchange_fini(struct dp_exchange *exchange);

#endif

/*
 * Asks one control daemon for a pass: POST /v1/tickets. Unlike internal/daemons.h, a request never
 * blocks and needs no Jansson. The first request loads libcurl.
 */
#ifndef DP_CLIENT_AUTH_TICKET_REQUEST_H
#define DP_CLIENT_AUTH_TICKET_REQUEST_H

#include "consensus/seal/ticket.h"
#include "dataplane/client/internal/credentials.h"

struct dp_ticket_request;

/** The member `detail` of a problem document, as far as it is printable ASCII; else "". */
void dp_ticket_request_detail(const char *document, char *ret_text, size_t size_bytes);

/**
 * @param credentials  read until return; `token_file` has been loaded.
 * Errors: QR_CONFIG; QR_UNSUPPORTED  there is no libcurl; QR_NO_MEMORY.
 */
QR_MUST_USE enum qr_error dp_ticket_request_create(const char *address, const char *cluster,
						   const struct dp_credentials *credentials,
						   struct dp_ticket_request **ret_request,
						   struct dp_reason *ret_reason);
/**
 * Continue the request.
 * Errors: QR_AGAIN      not yet: call again soon. After any other it is over.
 *         QR_DENIED     the daemon refuses the credentials.
 *         QR_CONFIG     asking this daemon again would not help: its certificate, its cluster.
 *         QR_TIMED_OUT  it does not answer, or cannot now.
 */
QR_MUST_USE enum qr_error dp_ticket_request_poll(struct dp_ticket_request *request,
						 struct seal_pass *ret_pass,
						 struct dp_reason *ret_reason);
/** NULL is fine. */
void dp_ticket_request_destroy(struct dp_ticket_request *request);

#endif

/*
 * Which headers cross the proxy, and which it adds: pure.
 */
#ifndef CTL_SERVICES_PROXY_HEADERS_H
#define CTL_SERVICES_PROXY_HEADERS_H

#include "control/daemon/http/relay.h"

#define CTL_HEADER_TIMEOUT "Quorate-Timeout-Ms"
#define CTL_HEADER_IDLE "Quorate-Idle-Timeout-Ms"
#define CTL_HEADER_INSTANCE "Quorate-Instance"
/** An instance's answer has the origin of the daemon's page, and must not act in it. */
#define CTL_HEADER_POLICY                                                                          \
	"sandbox; default-src 'none'; style-src 'unsafe-inline'; frame-ancestors 'none'"

/** A text that grows. Starts as zeros; `bytes` ends with a zero, and is for free(). */
struct ctl_wording {
	char *bytes;
	size_t size_bytes;
	size_t room_bytes;
};

void ctl_wording_add_bytes(struct ctl_wording *wording, const char *bytes, size_t size_bytes);
void ctl_wording_add(struct ctl_wording *wording, const char *text);
/** Percent-encode bytes outside ASCII; and for a segment all that RFC 3986 does not leave alone. */
void ctl_wording_add_encoded(struct ctl_wording *wording, const char *text, bool is_segment);
void ctl_wording_add_field(struct ctl_wording *wording, const char *name, const char *value);
void ctl_wording_add_number(struct ctl_wording *wording, const char *name, uint64_t value);

/** What the daemon knows of a request besides its headers. */
struct ctl_headers_origin {
	const struct ctl_http_peer *peer;
	const char *host;   /* that the caller asked for; or NULL */
	const char *prefix; /* of the path, which the instance does not see; or NULL */
	const char *trace;  /* a new traceparent; NULL: the caller's is good */
	const char *token;  /* for the instance; or NULL */
};

/** Add the headers for an instance, but for Host, the deadline and the framing. */
void ctl_headers_forward(const struct ctl_http_relayed *request,
			 const struct ctl_headers_origin *origin, struct ctl_wording *head);
/** Through how many daemons a request has come. */
unsigned ctl_headers_count_hops(const struct ctl_http_relayed *request);
/** Whether a header says where a request came from, or belongs to its trace. */
bool ctl_headers_is_trail(const char *name);

#define CTL_HEADERS_ADDED 4
/**
 * Choose the headers of an answer that its caller may see, and add the daemon's own.
 * @param ret_fields  room for `count` and CTL_HEADERS_ADDED. @return how many there are.
 */
unsigned ctl_headers_return(const struct ctl_http_field *fields, unsigned count,
			    struct ctl_http_field *ret_fields);
/**
 * The Bearer challenges of an answer, as one value of WWW-Authenticate. For other schemes a browser
 * would ask its user for a password in the daemon's name.
 * @return to free; NULL: there is none.
 */
char *ctl_headers_bearer_challenges(const struct ctl_http_field *fields, unsigned count);

#endif

/*
 * What a route needs that passes requests on to another server (CTL_INTAKE_RELAY). Its path ends in
 * "/{path}", which stands for any rest, also none. Its row for POST also takes the methods that the
 * API does not have. Each of its requests counts as a change, and as a call among the connections.
 *
 * A body with a length of at most CTL_HTTP_BODY_MAX is in the request's `raw` as usual. For any
 * other body the handler runs as soon as the headers are there. It then either answers, or sets the
 * answer's `duplex`, `stream` and `close` to get the body.
 */
#ifndef CTL_HTTP_RELAY_H
#define CTL_HTTP_RELAY_H

#include "control/daemon/http/server.h"

#define CTL_HTTP_LENGTH_UNKNOWN UINT64_MAX
#define CTL_HTTP_FIELDS_MAX 128
#define CTL_HTTP_BROKEN (-2) /* from ctl_http_more: the client must see that the rest is missing */

struct ctl_http_field {
	const char *name;
	const char *value;
};

/** A request as it came. Borrowed until the handler returns. */
struct ctl_http_relayed {
	const char *method;  /* a token */
	const char *target;  /* the path and the query, not decoded */
	size_t prefix_bytes; /* of `target`, before what stands for "/{path}" */
	uint64_t length;     /* of the body; or CTL_HTTP_LENGTH_UNKNOWN */
	bool is_streamed;    /* the body is still to come */
	bool is_old;	     /* HTTP/1.0 */
	int descriptor;	     /* POLLRDHUP: the client has left, or the server stops */
	unsigned field_count;
	struct ctl_http_field fields[CTL_HTTP_FIELDS_MAX]; /* as ctl_http_is_field has them */
};

/**
 * Also for the request of another route.
 * @return false: it has too many headers; in the answer.
 */
bool ctl_http_relayed(const struct ctl_http_call *call, struct ctl_http_relayed *ret_relayed);

/** Whether it is a token of RFC 9110 5.6.2, as methods and the names of headers are. */
bool ctl_http_is_token(const char *text);
/** Whether the name is a token, and the value has no control character but tabs. */
bool ctl_http_is_field(struct ctl_http_field field);

/** Whether a request with this method may be passed on. */
bool ctl_http_may_relay(const char *method);

/** The headers of another server's answer; they replace all that the API's answers have. */
struct ctl_http_passed {
	const struct ctl_http_field *fields; /* none of them frames the body */
	unsigned field_count;
	uint64_t length; /* of what `more` gives, or would for GET; or CTL_HTTP_LENGTH_UNKNOWN */
};

/**
 * Both directions at once, each on a thread of its own. With the status 101 the answer is complete
 * already: `await` is not called, and `take` gets all that the client sends from then on.
 */
struct ctl_http_duplex {
	/** A piece of the request's body; no bytes: it is complete. May block until `stop`. */
	void (*take)(void *stream, const char *bytes, size_t size_bytes);
	/**
	 * On the other thread: wait for the answer and fill it, but for `close`. Has a deadline.
	 */
	void (*await)(void *stream, struct ctl_http_answer *answer);
	/** On either thread: make `take`, `await` and `more` return soon, now and later. */
	void (*stop)(void *stream);
};

#endif

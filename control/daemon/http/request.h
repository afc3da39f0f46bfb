/*
 * The state of one request, which exchange.c advances and request.c shows to handlers.
 */
#ifndef CTL_HTTP_REQUEST_H
#define CTL_HTTP_REQUEST_H

#include "control/daemon/http/exchange.h"

struct exchange {
	struct ctl_http_port *port;
	struct ctl_http_server *server;
	struct MHD_Connection *connection;
	struct ctl_http_link *link;
	int descriptor;
	bool begun;   /* its headers were looked at */
	bool refused; /* `answer` says why */
	bool unclear; /* where the next request would begin: the connection ends with the answer */
	bool options; /* the method OPTIONS */
	bool is_unknown; /* a method that no route has */
	bool head;
	bool handled;	  /* its handler ran */
	bool is_paced;	  /* it has waited for its caller's quota, if that was necessary */
	bool is_finished; /* the guard has seen its answer */
	char *authority;  /* of the target "http://AUTHORITY/PATH"; NULL: it is a path alone */
	char *path;
	char *target; /* the path with its query */
	const char *method;
	bool is_old;		    /* HTTP/1.0 */
	bool is_relay;		    /* its route is one */
	bool is_streamed;	    /* it was served or refused before the body had come */
	bool must_drain;	    /* the answer leaves, and the body may still be on its way */
	struct ctl_http_flow *flow; /* that takes such a body; or NULL */
	struct ctl_http_match match;
	struct ctl_http_request request;
	struct ctl_http_answer answer;
	char *body;
	size_t body_bytes;
	size_t large_bytes;  /* its part of the server's */
	size_t parsed_bytes; /* its part of the server's `records` or `trees` */
	size_t read_bytes;   /* its part of the server's `reads` */
	size_t page_bytes;   /* its part of the server's `pages` */
};

/** Answer 429 with `what` as the limit that was reached, or 503 if the daemon is stopping. */
void ctl_http_refuse_busy(struct exchange *exchange, const char *what);

void ctl_http_release_parsed(struct exchange *exchange);

/** Bytes that will come; UINT64_MAX: as many as the client likes. */
uint64_t ctl_http_body_length(const struct exchange *exchange);

#endif

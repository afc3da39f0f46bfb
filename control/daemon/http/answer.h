/*
 * From a handler's answer to a response of libmicrohttpd.
 */
#ifndef CTL_HTTP_ANSWER_H
#define CTL_HTTP_ANSWER_H

#include "control/daemon/http/channel.h"
#include "control/daemon/http/link.h"
#include "control/daemon/http/server.h"

#include <microhttpd.h>
#include <stdatomic.h>

/** What a stream needs of its server and its connection. */
struct ctl_http_line {
	struct ctl_http_links *links;
	struct ctl_http_link *link;
	const atomic_bool *ending;
	bool headers_only; /* HEAD */
	bool is_old;	   /* HTTP/1.0 */
	struct ctl_channel channel;
};

typedef void (*ctl_http_header_taker)(void *context, const char *name, const char *value);

/** Every header of an answer but those that frame its body, Allow and ETag. */
void ctl_http_answer_list(const struct ctl_http_answer *answer, ctl_http_header_taker add,
			  void *context);
/** Turn an answer's JSON, if it has any, into its text. */
void ctl_http_answer_print(struct ctl_http_answer *answer);

/**
 * Make a response; the answer is empty afterwards.
 * @param known    the client's If-None-Match, or NULL.
 * @param methods  for Allow, 1 << method; 0: not told.
 * @return NULL: out of memory.
 */
struct MHD_Response *ctl_http_answer_make(struct ctl_http_answer *answer, const char *known,
					  unsigned methods, const struct ctl_http_line *line,
					  unsigned *ret_status);

#endif

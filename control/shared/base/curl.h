/*
 * One HTTP exchange, by libcurl. The library is loaded with the first exchange and not with the
 * program: it and what it needs take longer to start than all of `quorate` does. Any thread.
 */
#ifndef CTL_BASE_CURL_H
#define CTL_BASE_CURL_H

#include "consensus/base/types.h"

#include <stddef.h>

struct ctl_curl_request {
	const char *method; /* "GET" */
	const char *url;
	const char *socket_path; /* the Unix socket behind it; NULL: TCP */
	const char *form;	 /* the body, application/x-www-form-urlencoded; NULL: none */
	const char *cluster;	 /* which one is meant; "" or NULL: whichever is there */
	const char *accept;	 /* NULL: JSON */
	const char *ca;		 /* a file of certificates; NULL: the system's */
	qr_ns timeout;		 /* for all of it */
	qr_ns connect_timeout;	 /* with the handshake of TLS; 0: a second */
	size_t answer_max_bytes; /* a longer answer is none; 0: 64 MiB */
};

struct ctl_curl_answer {
	unsigned status; /* 0: there was none, and `problem` says why */
	bool refused;	 /* nobody was reached, so nothing can have happened */
	bool untrusted;	 /* nothing was asked, since its certificate is not good */
	char *text;	 /* never NULL when there was an answer; ends with a 0 */
	size_t size_bytes;
	char problem[256];
};

/** False: libcurl cannot be loaded, which has been told. Else `ret_answer` is to be given back. */
bool ctl_curl_ask(const struct ctl_curl_request *request, struct ctl_curl_answer *ret_answer);
void ctl_curl_answer_fini(struct ctl_curl_answer *answer);
/** Why a transfer ended with this CURLcode, with the next step where that is known. */
const char *ctl_curl_problem(int code, long verify_result);

/** Put `name=value`, escaped, behind a form or a query of the heap; NULL is an empty one. */
void ctl_curl_form_add(char **form, const char *name, const char *value);

#endif

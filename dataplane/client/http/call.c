/*
 * libcurl sends methods and headers as they are, so a line break in one would begin another
 * request.
 */
#include "dataplane/client/internal/call.h"

#include "dataplane/client/http/response.h"

#include <string.h>
#include <strings.h>

#define METHOD_MAX 32
#define TOKEN /* RFC 9110 section 5.6.2 */                                                         \
	"abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789!#$%&'*+-.^_`|~"

const char *dp_call_refusal(const char *method, const char *path)
{
	size_t length = strspn(method, TOKEN);

	if (length == 0 || length > METHOD_MAX || method[length] != '\0')
		return "the method is not one word: give one such as GET or POST";
	for (const unsigned char *at = (const unsigned char *)path; *at != '\0'; at++) {
		if (*at <= ' ' || *at >= 0x7f || *at == '#') {
			return "the path has a space, a '#' or a character outside ASCII: "
			       "percent-encode it, as in /a%20b";
		}
	}
	return NULL;
}

static bool is_header(const char *line, const char *name)
{
	return strncasecmp(line, name, strlen(name)) == 0 && line[strlen(name)] == ':';
}

const char *dp_call_header_refusal(const char *line)
{
	size_t length = strspn(line, TOKEN);

	if (length == 0 || line[length] != ':')
		return "a header lacks its name: write it as 'Name: value'";
	for (const unsigned char *at = (const unsigned char *)line; *at != '\0'; at++) {
		if ((*at < ' ' && *at != '\t') || *at == 0x7f)
			return "a header has a control character: leave it out";
	}
	if (is_header(line, "Authorization")) {
		return "the header Authorization is for the daemon, which gives the instance a "
		       "token "
		       "of its own: name your credentials in QUORATE_CREDENTIALS";
	}
	if (is_header(line, "Content-Length") || is_header(line, "Transfer-Encoding") ||
	    is_header(line, DP_CALL_DEADLINE)) {
		return "Content-Length, Transfer-Encoding and " DP_CALL_DEADLINE " follow from the "
		       "body and the timeout: leave them out";
	}
	return NULL;
}

bool dp_call_is_idempotent(const char *method)
{
	static const char *const methods[] = {"GET", "HEAD", "OPTIONS", "PUT", "DELETE"};

	for (size_t i = 0; i < sizeof(methods) / sizeof(methods[0]); i++) {
		if (strcmp(method, methods[i]) == 0)
			return true;
	}
	return false;
}

bool dp_call_may_move(const char *type, bool is_idempotent)
{
	static const char *const unsent[] = {"/ending",	     "/not-fresh",
					     "/not-current", "/too-many-requests",
					     "/not-local",   "/other-cluster"};
	const char *code = strrchr(type, '/');

	for (size_t i = 0; code != NULL && i < sizeof(unsent) / sizeof(unsent[0]); i++) {
		if (strcmp(code, unsent[i]) == 0)
			return true;
	}
	return code != NULL && is_idempotent && strcmp(code, "/call-interrupted") == 0;
}

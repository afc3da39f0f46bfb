/*
 * Addresses as text. Nothing is normalised: two spellings are two addresses. Owns nothing.
 */
#include "control/daemon/oauth/redirect.h"

#include "control/shared/base/curl.h"
#include "control/shared/base/heap.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define DIGITS "0123456789"
#define ALPHANUMERIC "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ" DIGITS

/* What follows `origin` and a port, if any. NULL: the address is of another host. */
static const char *behind_port(const char *url, const char *origin)
{
	size_t digits;

	if (strncmp(url, origin, strlen(origin)) != 0)
		return NULL;
	url += strlen(origin);
	if (url[0] == ':') {
		digits = strspn(url + 1, DIGITS);
		if (digits == 0 || url[1] == '0' || strtoul(url + 1, NULL, 10) > 65535)
			return NULL;
		url += 1 + digits;
	}
	return url[0] == '\0' || url[0] == '/' || url[0] == '?' ? url : NULL;
}

bool ctl_oauth_redirect_matches(const char *registered, const char *asked)
{
	static const char *const loopbacks[] = {"http://127.0.0.1", "http://[::1]"};

	for (unsigned i = 0; i < sizeof(loopbacks) / sizeof(loopbacks[0]); i++) {
		const char *ours = behind_port(registered, loopbacks[i]);
		const char *theirs = behind_port(asked, loopbacks[i]);

		if (ours != NULL && theirs != NULL)
			return strcmp(ours, theirs) == 0;
	}
	return strcmp(registered, asked) == 0;
}

void ctl_oauth_redirect_add(char **url, const char *name, const char *value)
{
	char *pair = NULL;

	if (value == NULL)
		return;
	ctl_curl_form_add(&pair, name, value);
	ctl_heap_add(url, "%c%s", strchr(*url, '?') != NULL ? '&' : '?', pair);
	free(pair);
}

char *ctl_oauth_origin_of(const char *url)
{
	size_t scheme = strncmp(url, "https://", 8) == 0  ? 8
			: strncmp(url, "http://", 7) == 0 ? 7
							  : 0;
	size_t host = strspn(url + scheme, ALPHANUMERIC "-._:[]");
	char behind = url[scheme + host];

	if (scheme == 0 || host == 0 || (behind != '\0' && behind != '/' && behind != '?'))
		return NULL;
	return ctl_heap_print("%.*s", (int)(scheme + host), url);
}

/*
 * What may stand in a header, and as a method: pure.
 */
#include "control/daemon/http/relay.h"

#include <string.h>

#define METHOD_MAX 32

bool ctl_http_is_token(const char *text)
{
	const char *at = text;

	while ((*at >= 'a' && *at <= 'z') || (*at >= 'A' && *at <= 'Z') ||
	       (*at >= '0' && *at <= '9') ||
	       (*at != '\0' && strchr("-!#$%&'*+.^_`|~", *at) != NULL))
		at++;
	return at > text && *at == '\0';
}

bool ctl_http_is_field(struct ctl_http_field field)
{
	for (const char *at = field.value; *at != '\0'; at++) {
		if (((unsigned char)*at < ' ' && *at != '\t') || *at == 0x7f)
			return false;
	}
	return ctl_http_is_token(field.name);
}

/* A tunnel is no call, and TRACE would show the caller the token of the service. */
bool ctl_http_may_relay(const char *method)
{
	return ctl_http_is_token(method) && strlen(method) <= METHOD_MAX &&
	       strcasecmp(method, "CONNECT") != 0 && strcasecmp(method, "TRACE") != 0;
}

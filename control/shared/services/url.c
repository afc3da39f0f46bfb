/*
 * An instance has a scheme, a host and a port, and nothing else of a URL. What would be dropped is
 * refused. Owns nothing.
 */
#include "control/shared/services/url.h"

#include "control/shared/base/json.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define PORT_DIGITS_MAX 5

static json_t *refuse(const char **ret_problem, const char *problem)
{
	*ret_problem = problem;
	return NULL;
}

json_t *ctl_service_url_read(const char *url, const char **ret_problem)
{
	bool is_https = strncasecmp(url, "https://", strlen("https://")) == 0;
	const char *scheme_end = strstr(url, "://");
	const char *host = scheme_end != NULL ? scheme_end + strlen("://") : url;
	bool has_brackets = host[0] == '[';
	size_t host_bytes = strcspn(host += has_brackets, has_brackets ? "]" : ":/?#");
	const char *rest = host + host_bytes;
	long port = is_https ? 443 : 80;

	if (scheme_end != NULL && !is_https && strncasecmp(url, "http://", strlen("http://")) != 0)
		return refuse(ret_problem, "has a scheme other than http and https");
	if (memchr(host, '@', strcspn(host, "/?#")) != NULL) {
		return refuse(ret_problem,
			      "has a user or a password, which the registry does not keep");
	}
	if (host_bytes == 0 || (has_brackets && *rest++ != ']'))
		return refuse(ret_problem, "has no host");
	if (*rest == ':') {
		size_t digits = strspn(++rest, "0123456789");

		port = digits > 0 && digits <= PORT_DIGITS_MAX ? strtol(rest, NULL, 10) : 0;
		rest += digits;
	}
	if (port == 0 || port > UINT16_MAX || strchr("/?#", *rest) == NULL)
		return refuse(ret_problem, "has no port from 1 to 65535, or IPv6 without brackets");
	if (rest[*rest == '/'] != '\0')
		return refuse(ret_problem, "has a path or a query, which belongs to each call");
	*ret_problem = "is not UTF-8";
	return json_pack("{s:s, s:s%, s:i}", "scheme", is_https ? "https" : "http", "address", host,
			 host_bytes, "port", (int)port);
}

json_t *ctl_service_url_write(const json_t *instance)
{
	const char *address = ctl_json_word(instance, "address");

	return json_sprintf(strchr(address, ':') != NULL ? "%s://[%s]:%u" : "%s://%s:%u",
			    ctl_json_word(instance, "scheme"), address,
			    (unsigned)ctl_json_number(instance, "port"));
}

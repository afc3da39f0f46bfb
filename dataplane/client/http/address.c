/* Parses the addresses of control daemons. Owns no state. */
#include "dataplane/client/http/address.h"

#include "consensus/base/address.h"

#include <stdlib.h>

static bool begins(const char *text, const char *with)
{
	return strncmp(text, with, strlen(with)) == 0;
}

/** HOST[:PORT][/...]. Only what no parser of URLs could read as another host is taken. */
static bool is_loopback(const char *authority)
{
	bool in_brackets = authority[0] == '[';
	size_t length = strcspn(authority + in_brackets, in_brackets ? "]" : ":/");
	const char *rest = authority + in_brackets + length;
	char host[INET6_ADDRSTRLEN];
	struct qr_ip ip;

	if (length >= sizeof(host) || (in_brackets && *rest++ != ']'))
		return false;
	(void)snprintf(host, sizeof(host), "%.*s", (int)length, authority + in_brackets);
	if (*rest == ':')
		rest += 1 + strspn(rest + 1, "0123456789");
	if (*rest != '\0' && *rest != '/')
		return false;
	if (in_brackets && strchr(host, ':') == NULL)
		return false;
	return strcmp(host, "localhost") == 0 || (qr_ip_read(host, &ip) && qr_ip_is_loopback(ip));
}

static bool is_insecure(const struct dp_credentials *credentials)
{
	return credentials->insecure != NULL && strcmp(credentials->insecure, "yes") == 0;
}

bool dp_daemon_is_socket(const char *address)
{
	return address[0] == '/' || begins(address, "unix:");
}

enum qr_error dp_daemon_parse(const char *address, bool defaults_to_tls,
			      struct dp_daemon_address *ret_place, struct dp_reason *ret_reason)
{
	size_t length = strlen(address);
	const char *mark = strstr(address, "://");
	const char *host = mark != NULL ? mark + strlen("://") : address;
	const char *colon = memrchr(host, ':', strcspn(host, "/"));
	bool has_tls = mark != NULL ? begins(address, "https://") : defaults_to_tls;

	if (dp_daemon_is_socket(address)) {
		*ret_place = (struct dp_daemon_address){
			.url = "http://localhost",
			.socket_path = address + (address[0] == '/' ? 0 : strlen("unix:")),
			.is_private = true};
		return QR_OK;
	}
	if (strcspn(host, ":/") == 0 || length > DP_DAEMON_ADDRESS_MAX ||
	    strpbrk(address, "@?#\\") != NULL ||
	    (mark != NULL && !has_tls && !begins(address, "http://"))) {
		return dp_reason_give(ret_reason, QR_CONFIG,
				      "api: expected https://HOST:PORT, HOST:PORT or the path of a "
				      "socket, of at most %u bytes",
				      DP_DAEMON_ADDRESS_MAX);
	}
	while (address[length - 1] == '/')
		length--;
	*ret_place = (struct dp_daemon_address){.is_private = has_tls || is_loopback(host)};
	if (colon != NULL && strchr(colon, ']') == NULL)
		ret_place->port = (uint16_t)strtoul(colon + 1, NULL, 10);
	(void)snprintf(ret_place->url, sizeof(ret_place->url), "%s://%.*s",
		       has_tls ? "https" : "http", (int)(address + length - host), host);
	return QR_OK;
}

bool dp_daemon_may_show(const struct dp_daemon_address *place,
			const struct dp_credentials *credentials)
{
	return place->is_private || is_insecure(credentials);
}

enum qr_error dp_daemon_parse_secure(const char *address, const struct dp_credentials *credentials,
				     struct dp_daemon_address *ret_place,
				     struct dp_reason *ret_reason)
{
	bool defaults_to_tls =
		credentials->ca != NULL || !(is_insecure(credentials) || is_loopback(address));
	enum qr_error error = dp_daemon_parse(address, defaults_to_tls, ret_place, ret_reason);

	if (error != QR_OK || dp_daemon_may_show(ret_place, credentials))
		return error;
	return dp_reason_give(ret_reason, QR_CONFIG,
			      "credentials would travel to %s unencrypted: use https, or set "
			      "insecure = yes",
			      address);
}

bool dp_daemon_hostname(const struct dp_daemon_address *place, struct dp_hostname *ret_host)
{
	const char *host = strstr(place->url, "://") + strlen("://");
	size_t length = strspn(host, DP_ALPHANUMERIC "._-");

	if (place->socket_path == NULL && strchr(":/", host[length]) != NULL &&
	    dp_hostname_init(ret_host, host, length) && !ret_host->is_constant)
		return true;
	*ret_host = (struct dp_hostname){0};
	return false;
}

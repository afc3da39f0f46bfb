/*
 * Lists of addresses. The library parses each address, and decides whether it is private.
 */
#include "control/cli/api/addresses.h"
#include "control/shared/base/complain.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"

#include "dataplane/client/internal/http.h"

#include <stdlib.h>
#include <string.h>

/* "::1:7180", "http://fd00::1/": the end of the host is ambiguous. */
static bool lacks_brackets(const char *address)
{
	const char *scheme = strstr(address, "://");
	const char *host = scheme != NULL ? scheme + 3 : address;
	size_t length = strcspn(host, "/");

	return host[0] != '[' && memchr(host, ':', length) != memrchr(host, ':', length);
}

bool ctl_addresses_add(json_t *addresses, const char *address, const char *ca)
{
	struct dp_daemon_address place;
	struct dp_reason reason;

	if (!dp_daemon_is_socket(address) && lacks_brackets(address)) {
		ctl_complain("'%s' is not an address of a control daemon: an IPv6 address needs "
			     "brackets, as in http://[fd00::1]:7180",
			     address);
		return false;
	}
	if (dp_daemon_parse(address, ca != NULL, &place, &reason) != QR_OK) {
		ctl_complain("%s", reason.text);
		return false;
	}
	if (place.socket_path == NULL || place.socket_path[0] == '/')
		address = place.socket_path != NULL ? place.socket_path : place.url;
	ctl_json_append(addresses, json_string_nocheck(address));
	return true;
}

bool ctl_addresses_add_list(json_t *addresses, const char *list, const char *ca)
{
	char *copy = ctl_heap_print("%s", list != NULL ? list : "");
	bool is_valid = true;
	const char *address;
	char *rest = copy;

	while (is_valid && (address = strsep(&rest, ",")) != NULL) {
		address += strspn(address, " ");
		is_valid = address[0] == '\0' || ctl_addresses_add(addresses, address, ca);
	}
	free(copy);
	return is_valid;
}

static const char *without_scheme(const char *address)
{
	return dp_daemon_is_socket(address) ? address : strstr(address, "://");
}

json_t *ctl_addresses_find(const json_t *addresses, const char *address)
{
	json_t *one;
	size_t i;

	json_array_foreach(addresses, i, one)
	{
		if (strcmp(without_scheme(json_string_value(one)), without_scheme(address)) == 0)
			return one;
	}
	return NULL;
}

/* URLs also serve programs of other users and machines, and a browser. */
json_t *ctl_addresses_private(const json_t *addresses)
{
	json_t *urls = json_array();
	json_t *sockets = json_array();
	json_t *one;
	size_t i;

	json_array_foreach(addresses, i, one)
	{
		struct dp_daemon_address place;
		struct dp_reason unused;

		if (dp_daemon_parse(json_string_value(one), false, &place, &unused) == QR_OK &&
		    place.is_private) {
			ctl_json_append(place.socket_path != NULL ? sockets : urls,
					json_incref(one));
		}
	}
	if (json_array_size(urls) == 0)
		(void)json_array_extend(urls, sockets);
	json_decref(sockets);
	return urls;
}

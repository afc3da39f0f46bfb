/* Reads [tls] and a node's addresses. Owns no state. */
#include "control/shared/tls/settings.h"

#include "control/shared/base/heap.h"

#include "consensus/base/address.h"

#include <ifaddrs.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static const char *unless_empty(const char *text)
{
	return text[0] != '\0' ? text : NULL;
}

struct ctl_tls_paths ctl_tls_settings_paths(const struct dp_config *config,
					    struct ctl_tls_paths given)
{
	if (given.certificate == NULL) {
		given.certificate = unless_empty(config->tls_certificate);
		given.key = unless_empty(config->tls_key);
	}
	if (given.client_ca == NULL)
		given.client_ca = unless_empty(config->tls_client_ca);
	given.cluster_key = unless_empty(config->security_key);
	return given;
}

static void add(char **names, const char *name, size_t length)
{
	char *item = ctl_heap_print(",%.*s,", (int)length, name);

	if (length != 0 && strstr(*names, item) == NULL)
		ctl_heap_add(names, "%s", item + 1);
	free(item);
}

static void add_ip(char **names, struct qr_ip ip)
{
	char text[INET6_ADDRSTRLEN];

	if (!qr_ip_is_none(ip))
		add(names, text, strlen(qr_ip_print(ip, text)));
}

/** Add the host of HOST[:PORT], or of a URL. */
static void add_host(char **names, const char *address)
{
	const char *scheme_end = strstr(address, "://");
	const char *host = scheme_end != NULL ? scheme_end + strlen("://") : address;
	bool in_brackets = host[0] == '[';

	add(names, host + in_brackets, strcspn(host + in_brackets, in_brackets ? "]" : ":/"));
}

static void add_interfaces(char **names)
{
	struct ifaddrs *all;

	if (getifaddrs(&all) != 0)
		return;
	for (const struct ifaddrs *one = all; one != NULL; one = one->ifa_next) {
		int family = one->ifa_addr != NULL ? one->ifa_addr->sa_family : AF_UNSPEC;
		union qr_socket_address address;
		struct qr_ip ip;
		uint16_t port;

		if (family != AF_INET && family != AF_INET6)
			continue;
		memcpy(&address, one->ifa_addr,
		       family == AF_INET ? sizeof(address.v4) : sizeof(address.v6));
		qr_address_from_socket(&address, &ip, &port);
		add_ip(names, ip);
	}
	freeifaddrs(all);
}

char *ctl_tls_settings_names(const struct dp_config *config, const struct dp_node_config *node,
			     bool listens_anywhere)
{
	const struct qr_ip ips[] = {node->host_ip,  node->control_ip,	node->kafka.ip,
				    node->loopback, node->advertise.ip, node->advertise_control.ip};
	char *names = ctl_heap_print(",localhost,127.0.0.1,::1,%s,", config->tls_names);
	char machine[HOST_NAME_MAX + 1] = "";

	(void)gethostname(machine, sizeof(machine) - 1);
	add_host(&names, machine);
	add_host(&names, node->host_name);
	add_host(&names, node->advertise_kafka);
	add_host(&names, config->security_url);
	for (size_t i = 0; i < sizeof(ips) / sizeof(ips[0]); i++)
		add_ip(&names, ips[i]);
	if (listens_anywhere)
		add_interfaces(&names);
	return names;
}

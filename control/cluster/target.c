/*
 * Resolving whom to talk to. Flag over environment over file; names of hosts go through the
 * resolver, addresses do not.
 */
#include "control/cluster/target.h"
#include "control/base/heap.h"
#include "control/base/units.h"

#include "consensus/base/address.h"
#include "dataplane/config/text.h"

#include <errno.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

const char *ctl_target_config_path(const struct ctl_target_choice *choice)
{
	const char *path = choice->config;

	if (path == NULL)
		path = secure_getenv("QUORATE_CONFIG");
	if (path == NULL || path[0] == '\0')
		path = dp_config_find();
	return path;
}

static struct dp_config *load(const char *path, enum qr_error *ret_error,
			      struct dp_config_problem *ret_problem)
{
	struct dp_config *config = ctl_heap_take(1, sizeof(*config));

	dp_config_defaults(config);
	*ret_error = dp_config_load(config, path, ret_problem);
	if (*ret_error == QR_OK)
		*ret_error = dp_config_environment(config, ret_problem);
	if (*ret_error == QR_OK)
		*ret_error = dp_config_finish(config, ret_problem);
	if (*ret_error == QR_OK)
		return config;
	free(config);
	return NULL;
}

struct dp_config *ctl_target_peek_config(const struct ctl_target_choice *choice)
{
	const char *path = ctl_target_config_path(choice);
	struct dp_config_problem problem;
	enum qr_error error;

	return path != NULL ? load(path, &error, &problem) : NULL;
}

struct dp_config *ctl_target_config(const struct ctl_target_choice *choice, bool needed,
				    enum ctl_exit *ret_exit)
{
	const char *path = ctl_target_config_path(choice);
	struct dp_config_problem problem = {.text = ""};
	struct dp_config *config;
	enum qr_error error;

	*ret_exit = CTL_EXIT_OK;
	if (path == NULL) {
		if (!needed)
			return NULL;
		ctl_complain("no configuration: neither ./quorate.ini nor /etc/quorate/quorate.ini "
			     "is there; use --config FILE, or --api URL, the address of a control "
			     "daemon's page");
		*ret_exit = CTL_EXIT_USAGE;
		return NULL;
	}
	config = load(path, &error, &problem);
	if (config != NULL)
		return config;
	*ret_exit = CTL_EXIT_USAGE;
	if (problem.text[0] != '\0') {
		ctl_complain("%s", problem.text);
	} else {
		ctl_complain("%s: %s", path, qr_error_text(error));
	}
	return NULL;
}

/* Where a name like localhost is: a node is at one of its addresses, and nobody says at which. */
struct place {
	struct qr_ip ips[2];
	unsigned ip_count;
};

/* The first address of each family, IPv4 in front: nodes are at 127.0.0.1 by default. */
static enum qr_error resolve(const char *host, struct place *ret_place)
{
	static const int families[] = {AF_INET, AF_INET6};
	struct addrinfo hints = {.ai_socktype = SOCK_DGRAM};
	struct addrinfo *found = NULL;

	*ret_place = (struct place){.ip_count = 1};
	if (qr_ip_read(host, &ret_place->ips[0]))
		return QR_OK;
	if (getaddrinfo(host, NULL, &hints, &found) != 0)
		return QR_NOT_FOUND;
	ret_place->ip_count = 0;
	for (unsigned f = 0; f < 2; f++) {
		const struct addrinfo *at = found;
		union qr_socket_address address;
		uint16_t port;

		while (at != NULL && at->ai_family != families[f])
			at = at->ai_next;
		if (at == NULL)
			continue;
		memcpy(&address, at->ai_addr, at->ai_addrlen);
		qr_address_from_socket(&address, &ret_place->ips[ret_place->ip_count++], &port);
	}
	freeaddrinfo(found);
	/* Both by definition (RFC 6761 6.3), also where /etc/hosts knows one. */
	if (ret_place->ip_count == 1 && strcasecmp(host, "localhost") == 0 &&
	    qr_ip_is_v4(ret_place->ips[0]))
		ret_place->ips[ret_place->ip_count++] = (struct qr_ip){{[15] = 1}};
	return ret_place->ip_count != 0 ? QR_OK : QR_NOT_FOUND;
}

static enum ctl_exit complain_of_endpoint(const char *text)
{
	char fault[DP_CONFIG_FAULT_MAX];

	if (dp_config_endpoint_fault(text, fault)) {
		ctl_complain("'%s' is not an endpoint: %s", text, fault);
	} else {
		ctl_complain("'%s' is not an endpoint: give HOST:PORT, such as 127.0.0.1:7100 or "
			     "[fd00::1]:7100",
			     text);
	}
	return CTL_EXIT_USAGE;
}

static enum ctl_exit parse_endpoint(char *text, struct place *ret_place, uint16_t *ret_port)
{
	char *colon;
	uint64_t port;
	bool in_brackets;

	text = dp_config_trim(text); /* "a:1, b:2" */
	colon = strrchr(text, ':');
	in_brackets = colon != NULL && text[0] == '[' && colon[-1] == ']';
	if (colon == NULL || colon == text || (!in_brackets && strchr(text, ':') != colon) ||
	    strchr(text, '%') != NULL ||
	    ctl_units_parse_u64(colon + 1, UINT16_MAX, &port) != QR_OK || port == 0)
		return complain_of_endpoint(text);
	colon[in_brackets ? -1 : 0] = '\0';
	text += in_brackets ? 1 : 0;
	*ret_port = (uint16_t)port;
	if (resolve(text, ret_place) == QR_OK)
		return CTL_EXIT_OK;
	ctl_complain("host '%s' is not known: check its spelling, or give its address", text);
	return CTL_EXIT_FAILED;
}

/* Connecting a UDP socket sends nothing: the kernel looks for a way. 0: there is one. */
static int look_for_way(const struct wire_endpoint *node)
{
	int family = qr_ip_family(node->ip);
	union qr_socket_address address;
	socklen_t address_bytes = qr_address_to_socket(node->ip, node->port, family, &address);
	int probe = socket(family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	int cause = probe >= 0 && connect(probe, &address.any, address_bytes) == 0 ? 0 : errno;

	if (probe >= 0)
		(void)close(probe);
	return cause;
}

/* Names' second addresses come behind all first ones, as far as there is room and a way. */
static void add_seconds(struct ctl_target *target, const struct place *places, uint32_t count)
{
	for (uint32_t i = 0; i < count && target->node_count < CTL_TARGET_NODES_MAX; i++) {
		struct wire_endpoint second = {.ip = places[i].ips[1],
					       .port = target->nodes[i].port};

		if (places[i].ip_count == 2 && look_for_way(&second) == 0)
			target->nodes[target->node_count++] = second;
	}
}

static enum ctl_exit take_endpoints(struct ctl_target *target, const char *list)
{
	struct place places[CTL_TARGET_NODES_MAX];
	char *copy = strdup(list);
	char *rest = copy;
	char *word;
	enum ctl_exit result = CTL_EXIT_OK;
	uint32_t count = 0;

	if (copy == NULL)
		return CTL_EXIT_FAILED;
	target->discovered = false;
	while (result == CTL_EXIT_OK && (word = strsep(&rest, ",")) != NULL) {
		struct wire_endpoint *node = &target->nodes[count];

		if (count == CTL_TARGET_NODES_MAX) {
			ctl_complain("more than %u endpoints: a few are enough",
				     CTL_TARGET_NODES_MAX);
			result = CTL_EXIT_USAGE;
			break;
		}
		*node = (struct wire_endpoint){0};
		result = parse_endpoint(word, &places[count], &node->port);
		node->ip = places[count++].ips[0];
	}
	target->node_count = count;
	if (result == CTL_EXIT_OK)
		add_seconds(target, places, count);
	free(copy);
	return result;
}

static void take_config(struct ctl_target *target, const struct dp_config *config)
{
	(void)snprintf(target->cluster, sizeof(target->cluster), "%s", config->cluster);
	target->discovered = true;
	target->node_count = config->node_count;
	for (uint32_t i = 0; i < config->node_count; i++) {
		const struct dp_node_config *node = &config->nodes[i];

		target->nodes[i] = (struct wire_endpoint){
			.node = node->node,
			.cores = config->cores,
			.port = node->host_port,
			.ip = node->host_ip,
		};
	}
}

enum ctl_exit ctl_target_init(struct ctl_target *ret_target, const struct ctl_target_choice *choice)
{
	enum ctl_exit result = CTL_EXIT_OK;

	*ret_target = (struct ctl_target){0};
	if (choice->cluster != NULL && strlen(choice->cluster) > WIRE_NAME_MAX) {
		ctl_complain("the name of a cluster has at most %d bytes", WIRE_NAME_MAX);
		return CTL_EXIT_USAGE;
	}
	if (choice->endpoints == NULL || choice->cluster == NULL) {
		ret_target->config = ctl_target_config(choice, choice->endpoints == NULL, &result);
		if (result != CTL_EXIT_OK)
			return result;
		if (ret_target->config == NULL) {
			ctl_complain("--endpoints needs the cluster's name: use --cluster NAME");
			return CTL_EXIT_USAGE;
		}
		take_config(ret_target, ret_target->config);
	}
	if (choice->cluster != NULL) {
		(void)snprintf(ret_target->cluster, sizeof(ret_target->cluster), "%s",
			       choice->cluster);
	}
	if (choice->endpoints != NULL)
		result = take_endpoints(ret_target, choice->endpoints);
	if (result != CTL_EXIT_OK)
		ctl_target_fini(ret_target);
	return result;
}

void ctl_target_complain_of_way(struct qr_ip ip, uint16_t port, int cause)
{
	ctl_complain("%s cannot be reached from this machine: %s%s",
		     ctl_units_address(ip, port).text, strerrordesc_np(cause),
		     qr_ip_is_v4(ip) ? ": 'ip addr' and 'ip route' show its networks"
				     : ": 'ip -6 addr' shows whether it has IPv6, 'ip -6 route' "
				       "its networks");
}

enum ctl_exit ctl_target_check_way(const struct ctl_target *target, bool may_come)
{
	int cause = 0;

	for (uint32_t i = 0; i < target->node_count; i++) {
		cause = look_for_way(&target->nodes[i]);
		if (cause == 0 || (cause == ENETUNREACH && may_come))
			return CTL_EXIT_OK;
	}
	if (cause == 0)
		return CTL_EXIT_OK; /* there are none */
	ctl_target_complain_of_way(target->nodes[0].ip, target->nodes[0].port,
				   look_for_way(&target->nodes[0]));
	return CTL_EXIT_FAILED;
}

void ctl_target_fini(struct ctl_target *target)
{
	free(target->config);
	target->config = NULL;
}

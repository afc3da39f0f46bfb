/*
 * Resolving whom to talk to. Flag over environment over file; names of hosts go through the
 * resolver, addresses do not.
 */
#include "control/shared/cluster/target.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/units.h"

#include "consensus/base/address.h"
#include "dataplane/client/internal/endpoints.h"
#include "dataplane/config/hosts.h"
#include "dataplane/config/text.h"

#include <errno.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define RESOLVE_TIMEOUT 10000000000ull

_Static_assert(DP_CLIENT_SEEDS_MAX <= CTL_TARGET_NODES_MAX, "all seeds fit a target");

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

	*ret_error = dp_config_open(config, path, ret_problem);
	if (*ret_error == QR_OK) {
		dp_hosts_resolve(config, 0);
		return config;
	}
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
			     "daemon's page; 'quorate dev' starts a cluster to try");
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

enum qr_error ctl_target_prepare_own(struct dp_config *config, qr_node own)
{
	struct dp_config_problem problem;
	enum qr_error error;

	dp_hosts_resolve(config, qr_nodes_of(own));
	error = dp_hosts_check_own(config, qr_nodes_of(own), &problem);
	if (error == QR_OK)
		error = dp_config_prepare_own(config, qr_nodes_of(own), &problem);
	if (error != QR_OK)
		ctl_complain("%s", problem.text);
	return error;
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

/** The library takes lists that this refuses, and does not say which endpoint is wrong. */
static enum ctl_exit check_endpoints(const char *list)
{
	char *copy = ctl_heap_print("%s", list);
	enum ctl_exit result = CTL_EXIT_OK;
	uint32_t count = 0;
	char *word;

	for (char *rest = copy; result == CTL_EXIT_OK && (word = strsep(&rest, ",")) != NULL;) {
		word = dp_text_trim(word); /* "a:1, b:2" */
		if (++count > CTL_TARGET_NODES_MAX) {
			ctl_complain("more than %u endpoints: a few are enough",
				     CTL_TARGET_NODES_MAX);
			result = CTL_EXIT_USAGE;
		} else if (!dp_endpoints_is_valid(word)) {
			result = complain_of_endpoint(word);
		}
	}
	free(copy);
	return result;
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

/** A name's further addresses count only where there is a way to them, as to ::1 of localhost. */
static void take_seeds(struct ctl_target *target, const struct dp_endpoints *endpoints)
{
	target->node_count = 0;
	for (uint32_t i = 0; i < endpoints->seed_count; i++) {
		const struct wire_endpoint *seed = &endpoints->seeds[i];
		bool is_first = false;

		for (uint32_t h = 0; h < endpoints->count; h++)
			is_first |= qr_ip_is_same(endpoints->hosts[h].addresses[0], seed->ip);
		if (is_first || look_for_way(seed) == 0)
			target->nodes[target->node_count++] = *seed;
	}
}

void ctl_target_resolve(struct ctl_target *target, qr_ns timeout, struct dp_reason *ret_problem)
{
	struct dp_endpoints endpoints;

	if (dp_endpoints_init(&endpoints, target->endpoints))
		dp_endpoints_wait(&endpoints, timeout);
	take_seeds(target, &endpoints);
	for (uint32_t i = 0; i < endpoints.count; i++)
		target->has_names |= !endpoints.hosts[i].is_constant;
	ret_problem->text[0] = '\0';
	(void)dp_endpoints_explain(&endpoints, ret_problem);
	dp_endpoints_fini(&endpoints);
}

static enum ctl_exit take_endpoints(struct ctl_target *target,
				    const struct ctl_target_choice *choice)
{
	static atomic_bool has_warned; /* a command may look for its target twice */
	enum ctl_exit result = check_endpoints(choice->endpoints);
	struct dp_reason problem;

	if (result != CTL_EXIT_OK)
		return result;
	target->discovered = target->has_names = false;
	target->endpoints = choice->endpoints;
	ctl_target_resolve(target, choice->timeout != 0 ? choice->timeout : RESOLVE_TIMEOUT,
			   &problem);
	if (target->node_count == 0) {
		ctl_complain("%s", problem.text);
		return CTL_EXIT_FAILED;
	}
	if (problem.text[0] != '\0' && !atomic_exchange(&has_warned, true))
		ctl_complain("%s; continuing with the other endpoints", problem.text);
	return CTL_EXIT_OK;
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
		target->has_names |= node->named != 0;
	}
	target->hosts = dp_config_endpoints(config);
	target->endpoints = target->has_names ? target->hosts : NULL;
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
		result = take_endpoints(ret_target, choice);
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
	free(target->hosts);
	target->hosts = NULL;
}

/* The default file may be created later, so only credentials in the environment replace it. */
char *ctl_target_bucket_credentials(const struct dp_config *config)
{
	bool is_named = config->archive_credentials[0] != '\0';
	const char *name = is_named ? config->archive_credentials : "archive.credentials";
	const char *slash = strrchr(config->source, '/');
	int beside = name[0] != '/' && slash != NULL ? (int)(slash - config->source) + 1 : 0;
	char *path = ctl_heap_print("%.*s%s", beside, config->source, name);

	if (is_named || access(path, F_OK) == 0 || secure_getenv("AWS_ACCESS_KEY_ID") == NULL)
		return path;
	free(path);
	return NULL;
}

/*
 * Owns the process's latest lookup of each node's name, behind a lock. A name that stops resolving
 * keeps its last address. Nothing is stored, so a crash loses nothing.
 */
#include "dataplane/config/hosts.h"

#include "dataplane/config/keys.h"
#include "dataplane/host/clock.h"
#include "dataplane/host/hostname.h"
#include "dataplane/host/listener.h"

#include <netinet/in.h>
#include <poll.h>
#include <pthread.h>

#define REFRESH_NS (1000 * QR_MS)
#define GRACE_NS (300 * QR_MS)
#define PATIENCE_NS (30000 * QR_MS)

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct {
	struct dp_hostname name;
	qr_ns due_ns;
} hosts[QR_NODE_MAX + 1];
static _Atomic bool prefers_ipv6; /* by the latest configuration that was resolved */

/** DNS shuffles its answers, so all processes choose the lowest address of the preferred family. */
static struct qr_ip choose(const struct dp_hostname *name)
{
	struct qr_ip lowest = name->addresses[0];

	for (uint32_t i = 1; i < name->count; i++) {
		struct qr_ip ip = name->addresses[i];

		if (qr_ip_is_v4(ip) == qr_ip_is_v4(lowest) ? memcmp(&ip, &lowest, sizeof(ip)) < 0
							   : qr_ip_is_v4(ip) != prefers_ipv6)
			lowest = ip;
	}
	return lowest;
}

/** Sets `ip` if the name has an address. Returns true while a lookup runs. */
static bool look_up(const struct dp_node_config *node, bool refreshes, struct qr_ip *ip)
{
	struct dp_hostname *name = &hosts[node->node].name;
	bool is_running;

	if (node->named == 0)
		return false;
	(void)pthread_mutex_lock(&lock);
	if (strcmp(name->text, node->host_name) != 0) {
		dp_hostname_fini(name);
		(void)dp_hostname_init(name, node->host_name, strlen(node->host_name));
		dp_hostname_resolve(name);
	}
	is_running = dp_hostname_poll(name);
	if (refreshes && dp_time_now() >= hosts[node->node].due_ns) {
		hosts[node->node].due_ns = dp_time_now() + REFRESH_NS;
		dp_hostname_resolve(name);
	}
	if (name->count != 0)
		*ip = choose(name);
	(void)pthread_mutex_unlock(&lock);
	return is_running;
}

void dp_hosts_resolve(struct dp_config *config, qr_nodes awaited)
{
	const qr_ns latest_ns = dp_time_now() + PATIENCE_NS;
	qr_ns until_ns = latest_ns;

	prefers_ipv6 = dp_config_prefers_ipv6(config);
	for (;;) {
		qr_nodes running = 0;

		for (uint32_t i = 0; i < config->node_count; i++) {
			struct dp_node_config *node = &config->nodes[i];

			if (look_up(node, false, &node->host_ip))
				running |= qr_nodes_of(node->node);
			dp_config_set_named(node, node->host_ip);
			if (node->named != 0 && !qr_ip_is_none(node->host_ip))
				until_ns = qr_earlier(until_ns, dp_time_now() + GRACE_NS);
		}
		if (running == 0 ||
		    dp_time_now() >= ((running & awaited) != 0 ? latest_ns : until_ns))
			return;
		(void)poll(NULL, 0, 1);
	}
}

enum qr_error dp_hosts_check_own(const struct dp_config *config, qr_nodes own,
				 struct dp_config_problem *ret_problem)
{
	bool has_remote = false;

	for (uint32_t i = 0; i < config->node_count; i++) {
		has_remote |= !qr_ip_is_none(config->nodes[i].host_ip) &&
			      !qr_ip_is_loopback(config->nodes[i].host_ip);
	}
	for (uint32_t i = 0; i < config->node_count; i++) {
		const struct dp_node_config *node = &config->nodes[i];
		/* Debian's /etc/hosts gives the machine's own name 127.0.1.1. */
		bool is_hidden = has_remote && qr_ip_is_loopback(node->host_ip);

		if (node->named == 0 || !qr_nodes_has(own, node->node) ||
		    !(is_hidden || qr_ip_is_none(node->host_ip)))
			continue;
		(void)dp_config_complain(
			ret_problem, "[node %u] host '%s' %s: check /etc/hosts and DNS", node->node,
			node->host_name,
			is_hidden ? "has a loopback address, which other nodes cannot reach"
				  : "does not resolve");
		return QR_NOT_FOUND;
	}
	return QR_OK;
}

struct qr_ip dp_hosts_address(const struct dp_node_config *node, struct qr_ip fallback)
{
	if (node != NULL)
		(void)look_up(node, true, &fallback);
	return fallback;
}

bool dp_hosts_has_moved(const struct dp_node_config *own)
{
	struct qr_ip ip = dp_hosts_address(own, own->host_ip);

	return !qr_ip_is_same(ip, own->host_ip) && !qr_ip_is_none(ip) &&
	       qr_ip_is_loopback(ip) == qr_ip_is_loopback(own->host_ip) && dp_listener_is_local(ip);
}

struct qr_ip dp_hosts_wildcard(const struct dp_config *config, struct qr_ip own)
{
	return qr_ip_is_v4(own) && !dp_config_prefers_ipv6(config) ? qr_ip_of_v4(INADDR_ANY)
								   : (struct qr_ip){{0}};
}

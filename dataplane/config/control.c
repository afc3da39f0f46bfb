/*
 * [control]: the log that the control plane keeps its state in, group 0, and where its daemons
 * listen. The log is no section of the file: every node hosts it, and who holds it from the
 * beginning says `nodes`. Owns no state.
 */
#include "dataplane/config/config.h"

#include "dataplane/config/keys.h"

#include <string.h>

#define SPARE_DEFAULT 8u
#define PORT_MAX 65000 /* of an endpoint in the file */

static void fill_endpoint(struct dp_node_config *node)
{
	if (node->control_port != 0 || node->host_port + WIRE_DAEMON_DISTANCE > PORT_MAX)
		return;
	node->control_ip = node->host_ip;
	if ((node->named & DP_NAMED_HOST) != 0)
		node->named |= DP_NAMED_CONTROL;
	node->control_port = wire_daemon_port(node->host_port);
}

void dp_config_control_fill(struct dp_config *config, qr_nodes all)
{
	for (uint32_t i = 0; i < config->node_count; i++)
		fill_endpoint(&config->nodes[i]);
	if (!config->spare_is_set)
		config->spare = config->control_nodes != 0 ? SPARE_DEFAULT : 0;
	memset(&config->control, 0, sizeof(config->control));
	if (config->control_nodes == 0)
		return;
	memcpy(config->control.name, DP_CONFIG_CONTROL_LOG, sizeof(DP_CONFIG_CONTROL_LOG));
	config->control.partitions = 1;
	config->control.replicas = config->control_nodes;
	config->control.standby = all & ~config->control_nodes;
}

static bool is_host_port(const struct dp_config *config, const struct dp_node_config *node,
			 struct qr_ip ip, uint16_t port)
{
	return qr_ip_is_same(ip, node->host_ip) && port >= node->host_port &&
	       port < node->host_port + config->cores;
}

static bool is_dns_taken(const struct dp_config *config, const struct dp_node_config *node,
			 const struct dp_node_config *other)
{
	struct qr_ip ip = node->dns_ip;
	uint16_t port = node->dns_port;

	return is_host_port(config, other, ip, port) ||
	       (qr_ip_is_same(ip, other->control_ip) && port == other->control_port) ||
	       (node != other && qr_ip_is_same(ip, other->dns_ip) && port == other->dns_port);
}

/** A daemon's ports against the ports of a node, which may be its own, and of its daemon. */
static enum qr_error check_pair(const struct dp_config *config, const struct dp_node_config *node,
				const struct dp_node_config *other,
				struct dp_config_problem *problem)
{
	if (is_host_port(config, other, node->control_ip, node->control_port)) {
		return dp_config_complain(
			problem,
			"[node %u] control port %u is one of the host ports of node %u (%u, one a "
			"core): give control = ADDRESS:PORT another one",
			node->node, node->control_port, other->node, other->host_port);
	}
	if (node != other && qr_ip_is_same(node->control_ip, other->control_ip) &&
	    node->control_port == other->control_port) {
		return dp_config_complain(problem,
					  "[node %u] and [node %u] have the same control address: "
					  "give each its own with control = ADDRESS:PORT",
					  node->node, other->node);
	}
	if (node->dns_port != 0 && is_dns_taken(config, node, other)) {
		return dp_config_complain(problem,
					  "[node %u] dns port %u is one that node %u or its daemon "
					  "uses: give dns = ADDRESS:PORT another one, such as %u",
					  node->node, node->dns_port, other->node,
					  8600u + node->node);
	}
	return QR_OK;
}

static enum qr_error check_endpoint(const struct dp_config *config,
				    const struct dp_node_config *node,
				    struct dp_config_problem *problem)
{
	if (node->control_port == 0) {
		return dp_config_complain(problem,
					  "[node %u] has no port above its host port %u for its "
					  "control daemon: give one with control = ADDRESS:PORT",
					  node->node, node->host_port);
	}
	for (uint32_t i = 0; i < config->node_count; i++) {
		if (strcasecmp(node->host_name, config->nodes[i].host_name) == 0 &&
		    check_pair(config, node, &config->nodes[i], problem) != QR_OK)
			return QR_CONFIG;
	}
	return QR_OK;
}

enum qr_error dp_config_control_check(const struct dp_config *config, qr_nodes all,
				      struct dp_config_problem *ret_problem)
{
	qr_nodes unknown = config->control_nodes & ~all;

	if (config->control_nodes == 0)
		return QR_OK; /* no daemons: their ports take nothing from anybody */
	if (unknown != 0) {
		return dp_config_complain(ret_problem,
					  "[control] nodes names node %u, which has no section: "
					  "add it or remove the number",
					  qr_nodes_take(&unknown));
	}
	if (qr_nodes_count(config->control_nodes) > DP_CONFIG_VOTERS_MAX) {
		return dp_config_complain(ret_problem,
					  "[control] nodes names %u nodes: the control log has at "
					  "most %u; the others host it on standby",
					  qr_nodes_count(config->control_nodes),
					  DP_CONFIG_VOTERS_MAX);
	}
	for (uint32_t i = 0; i < config->node_count; i++) {
		if (check_endpoint(config, &config->nodes[i], ret_problem) != QR_OK)
			return QR_CONFIG;
	}
	return QR_OK;
}

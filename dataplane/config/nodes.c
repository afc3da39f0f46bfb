/*
 * Nodes that came, moved or left since the file was written become part of a configuration. Owns no
 * state.
 */
#include "dataplane/config/config.h"

#include <string.h>

struct dp_node_config *dp_config_place(struct dp_config *config, qr_node node, struct qr_ip host_ip,
				       uint16_t host_port, struct qr_ip link_ip)
{
	struct dp_node_config *known = (struct dp_node_config *)dp_config_node(config, node);

	if (known == NULL && config->node_count == DP_CONFIG_NODES_MAX)
		return NULL;
	if (known == NULL) {
		known = &config->nodes[config->node_count++];
		*known = (struct dp_node_config){.node = node, .has_joined = true};
	}
	config->removed &= ~qr_nodes_of(node);
	if (qr_ip_is_none(host_ip) && known->host_port != 0)
		return known; /* A restore has voided the recorded address. */
	known->host_ip = host_ip;
	dp_config_set_named(known, host_ip);
	known->host_port = host_port;
	if (!qr_ip_is_none(link_ip))
		known->ip = link_ip;
	return known;
}

void dp_config_drop(struct dp_config *config, qr_node node)
{
	const struct dp_node_config *known = dp_config_node(config, node);
	size_t at = known != NULL ? (size_t)(known - config->nodes) : 0;

	config->removed |= qr_nodes_of(node);
	if (known == NULL)
		return;
	config->node_count--;
	memmove(&config->nodes[at], &config->nodes[at + 1],
		(config->node_count - at) * sizeof(config->nodes[0]));
}

bool dp_config_vacate(struct dp_config *config, qr_node node, qr_group generation, bool is_gone)
{
	const struct dp_node_config *known = dp_config_node(config, node);

	if (known != NULL && known->generation > generation)
		return false;
	if (is_gone || (known != NULL && known->generation < generation))
		dp_config_drop(config, node);
	return !is_gone;
}

qr_nodes dp_config_named(const struct dp_config *config)
{
	qr_nodes named = config->control_nodes;

	for (uint32_t i = 0; i < config->log_count; i++)
		named |= config->logs[i].replicas | config->logs[i].standby;
	return named;
}

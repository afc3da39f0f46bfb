/*
 * The control daemons of a configuration, as a client's `api` names them. Owns no state.
 */
#include "dataplane/config/config.h"

#include <stdio.h>
#include <string.h>

char *dp_config_daemons(const struct dp_config *config)
{
	char list[DP_CONFIG_NODES_MAX * (sizeof(struct dp_config_endpoint) + 1)] = "";
	size_t used = 0;

	for (uint32_t i = 0; i < config->node_count; i++) {
		const struct dp_node_config *node = &config->nodes[i];

		if (node->control_port == 0)
			continue;
		used += (size_t)snprintf(list + used, sizeof(list) - used, "%s,",
					 dp_config_endpoint(node, "control").text);
	}
	return strdup(list);
}

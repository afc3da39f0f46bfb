/*
 * The nodes and control daemons of a configuration, as a client's `endpoints` and `api` name them.
 * Owns no state.
 */
#include "dataplane/config/config.h"

#include "dataplane/config/text.h"

#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#define LIST_BYTES (DP_CONFIG_NODES_MAX * (DP_CONFIG_PATH_MAX + 1))

char *dp_config_endpoints(const struct dp_config *config)
{
	char list[LIST_BYTES] = "";
	struct dp_page page = {.text = list, .size_bytes = sizeof(list)};

	for (uint32_t i = 0; i < config->node_count; i++) {
		dp_put(&page, "%s%s", i != 0 ? "," : "",
		       dp_config_endpoint(&config->nodes[i], "host").text);
	}
	return strdup(list);
}

char *dp_config_daemons(const struct dp_config *config)
{
	char list[LIST_BYTES] = "";
	struct dp_page page = {.text = list, .size_bytes = sizeof(list)};

	for (uint32_t i = 0; i < config->node_count; i++) {
		if (config->nodes[i].control_port != 0)
			dp_put(&page, "%s,", dp_config_endpoint(&config->nodes[i], "control").text);
	}
	return strdup(list);
}

char *dp_config_shared_sockets(const struct dp_config *config)
{
	char list[LIST_BYTES] = "";
	struct dp_page page = {.text = list, .size_bytes = sizeof(list)};

	for (uint32_t i = 0; i < config->node_count; i++) {
		char path[DP_CONFIG_PATH_MAX];
		struct stat status;

		(void)snprintf(path, sizeof(path), "%s/control-%u.sock", config->run_dir,
			       config->nodes[i].node);
		if (stat(path, &status) == 0 && (status.st_mode & S_IWOTH) != 0)
			dp_put(&page, "%s%s", page.used_bytes != 0 ? "," : "", path);
	}
	return page.used_bytes != 0 ? strdup(list) : NULL;
}

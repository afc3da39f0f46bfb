/*
 * Whether the cluster's Kafka gateways answer.
 */
#ifndef CTL_CLUSTER_GATEWAYS_H
#define CTL_CLUSTER_GATEWAYS_H

#include "control/shared/cluster/health.h"

#include "dataplane/config/config.h"

#include <jansson.h>

/* A probe with this client id asks for each node's gateway: docs/formats/gateways.md. */
#define CTL_GATEWAY_CENSUS ((struct qr_span){(const uint8_t *)"\0census", 7})
#define CTL_GATEWAY_ROW_BYTES 18
#define CTL_GATEWAY_CENSUS_BYTES (QR_NODE_MAX * CTL_GATEWAY_ROW_BYTES + 1) /* rows and a level */

/** Where other machines reach a node's gateway. */
struct wire_address ctl_gateway_address(const struct dp_node_config *node);
/** A socket that is connecting to a node's gateway; -1: there is no descriptor. It never blocks. */
int ctl_gateway_connect(struct wire_address to);
/** Send a request that every gateway answers. Returns false if the connection has failed. */
bool ctl_gateway_send_probe(int fd, struct qr_span client);
/**
 * Ask the gateways of the configuration, and those that they know beside the cluster's nodes, for a
 * second at most. Each gateway that does not answer adds a warning.
 * @return [{node, address, state}], a new reference; NULL: there are none.
 */
json_t *ctl_gateways_probe(const struct dp_config *config, const struct ctl_cluster *cluster,
			   struct ctl_findings *warnings);

struct ctl_gateway_releases {
	qr_nodes older; /* than this release */
	qr_nodes silent;
};

/** Ask the same gateways for their releases. */
struct ctl_gateway_releases ctl_gateways_find_releases(const struct dp_config *config,
						       const struct ctl_cluster *cluster);

#endif

/*
 * Whether the cluster's Kafka gateways answer.
 */
#ifndef CTL_CLUSTER_GATEWAYS_H
#define CTL_CLUSTER_GATEWAYS_H

#include "control/cluster/health.h"

#include "dataplane/config/config.h"

#include <jansson.h>

/** Where other machines reach a node's gateway. */
struct wire_address ctl_gateway_address(const struct dp_node_config *node);
/** A socket that is connecting to a node's gateway; -1: there is no descriptor. It never blocks. */
int ctl_gateway_connect(struct wire_address to);
/** Send a request that every gateway answers. Returns false if the connection has failed. */
bool ctl_gateway_send_probe(int fd, struct qr_span client);
/**
 * Ask all gateways of the configuration at once, for a second at most. Each that does not answer
 * adds a warning. @return [{node, address, state}], a new reference; NULL: there are none.
 */
json_t *ctl_gateways_probe(const struct dp_config *config, struct ctl_findings *warnings);

#endif

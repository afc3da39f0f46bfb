/*
 * Whether the cluster's Kafka gateways answer.
 */
#ifndef CTL_CLUSTER_GATEWAYS_H
#define CTL_CLUSTER_GATEWAYS_H

#include "control/cluster/health.h"

#include "dataplane/config/config.h"

#include <jansson.h>

/**
 * Ask all gateways of the configuration at once, for a second at most. Each that does not answer
 * adds a warning. @return [{node, address, state}], a new reference; NULL: there are none.
 */
json_t *ctl_gateways_probe(const struct dp_config *config, struct ctl_findings *warnings);

#endif

/*
 * The first loop polls the nodes' status: which nodes answer, and how their partitions are.
 */
#ifndef CTL_KAFKA_CLUSTER_STATUS_POLLER_H
#define CTL_KAFKA_CLUSTER_STATUS_POLLER_H

#include "control/gateway/cluster/health.h"

#include "dataplane/config/config.h"

/** A pass over all pages of STATUS of one node's cores. */
struct kafka_node_poll {
	struct kafka_status_poller *poller;
	qr_node node;
	uint8_t core;
	uint8_t core_count;
	uint32_t first;
	bool is_asking;
	uint32_t role_changes[UINT8_MAX + 1]; /* by core, as last reported */
	uint32_t group_count;		      /* since the last pause */
	uint32_t miss_count;		      /* unanswered questions in a row */
	qr_ns began_ns;
	qr_ns due_ns;
	qr_ns hurry_ns; /* no pass hurries before this time */
};

/** Zeroed memory is the first state. */
struct kafka_status_poller {
	struct kafka_health health;
	struct dp_client *machine;
	uint64_t edition; /* of the description that `health` lists */
	qr_nodes nodes;
	qr_nodes heard; /* the nodes that have answered, and have not become silent since */
	_Atomic qr_ns changed_ns; /* polls hurry until they have seen everything after this time */
	struct kafka_node_poll polls[QR_NODE_MAX + 1];
};

void kafka_status_poller_tick(struct kafka_status_poller *poller, struct quorate_client *client,
			      const struct dp_config *config);

#endif

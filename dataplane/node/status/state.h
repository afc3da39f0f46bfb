/* What a core collects only for its reports. */
#ifndef DP_NODE_STATUS_STATE_H
#define DP_NODE_STATUS_STATE_H

#include "dataplane/node/status/forecast.h"
#include "dataplane/node/status/recent.h"

struct dp_reports {
	struct dp_recent recent;
	struct dp_forecast forecast;
	uint32_t role_changes; /* of all replicas: tells a poller when to read all pages again */
	uint64_t dropped_segments;
};

#endif

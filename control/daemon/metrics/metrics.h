/*
 * What Prometheus is told: a text in its exposition format 0.0.4, or OpenMetrics 1.0. Base units,
 * counters end in _total. Each daemon tells of its own node's cores in full, and of the cluster
 * what it sees.
 */
#ifndef CTL_METRICS_METRICS_H
#define CTL_METRICS_METRICS_H

#include "control/daemon/runtime/daemon.h"

/**
 * A page that is a second old at most. It names only the services that the caller may look up.
 * @param open_metrics  the scraper accepts application/openmetrics-text.
 * @return text for free(). Takes some milliseconds; any thread.
 */
char *ctl_metrics_render(const struct ctl_http_call *call, bool open_metrics);

#endif

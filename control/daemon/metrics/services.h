/*
 * The parts of the page that are about services. `labels` are those of the cluster and the node.
 */
#ifndef CTL_METRICS_SERVICES_H
#define CTL_METRICS_SERVICES_H

#include "control/daemon/metrics/page.h"
#include "control/daemon/runtime/daemon.h"

/** Totals of the registry, the health checks and DNS. They name no service. */
void ctl_metrics_registry(struct ctl_page *page, const char *labels,
			  const struct ctl_daemon *daemon);
/** Each service that the caller may look up, and its instances that fail or were called. */
void ctl_metrics_services(struct ctl_page *page, const char *labels,
			  const struct ctl_http_call *call);

#endif

/*
 * The routes of the HTTP API, version 1, and what people are told of them: a test asks every route.
 * Handlers run in the server's threads, with a struct ctl_daemon as context.
 */
#ifndef CTL_API_ROUTES_H
#define CTL_API_ROUTES_H

#include "control/daemon/runtime/daemon.h"

/** Those of the cluster, its nodes and its logs. */
extern const struct ctl_http_table ctl_api_routes;
extern const struct ctl_http_table ctl_api_archive_routes;
/** Of tokens, and the keys that sign them. */
extern const struct ctl_http_table ctl_api_token_routes;
/** Of services: in control/daemon/services. */
extern const struct ctl_http_table ctl_services_routes, ctl_call_routes, ctl_monitor_routes,
	ctl_simple_routes;
/** All tables; NULL at the end. */
extern const struct ctl_http_table *const ctl_api_tables[];

/** The description of all that, in OpenAPI 3.1: JSON, for free(). */
char *ctl_api_describe(void);

#endif

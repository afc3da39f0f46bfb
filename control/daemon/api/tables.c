/*
 * All tables of routes: what the server serves, and /openapi.json describes.
 */
#include "control/daemon/api/gateway.h"
#include "control/daemon/api/identity.h"
#include "control/daemon/api/records/records.h"
#include "control/daemon/api/routes.h"

#include "control/daemon/oauth/routes.h"

const struct ctl_http_table *const ctl_api_tables[] = {
	&ctl_api_routes,
	&ctl_api_archive_routes,
	&ctl_records_routes,
	&ctl_api_identity_routes,
	&ctl_api_token_routes,
	&ctl_api_gateway_routes,
	&ctl_oauth_routes,
	&ctl_services_routes,
	&ctl_call_routes,
	&ctl_monitor_routes,
	&ctl_simple_routes,

	NULL,
};

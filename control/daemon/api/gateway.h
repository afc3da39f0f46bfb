/*
 * The routes that only Kafka gateways use (control/gateway/server/security).
 */
#ifndef CTL_API_GATEWAY_H
#define CTL_API_GATEWAY_H

#include "control/daemon/api/handlers.h"

/* gateway_logins.c */
ctl_api_handler ctl_api_gateway_login;
extern const struct ctl_resource ctl_api_gateway_credentials, ctl_api_gateway_verdict;

/* gateway.c */
extern const struct ctl_http_table ctl_api_gateway_routes;

#endif

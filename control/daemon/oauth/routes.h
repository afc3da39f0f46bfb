/*
 * The control daemon as an OAuth 2.0 provider (RFC 9700): its routes, and what the page needs to
 * log in at another one.
 */
#ifndef CTL_OAUTH_ROUTES_H
#define CTL_OAUTH_ROUTES_H

#include "control/daemon/http/server.h"

extern const struct ctl_http_table ctl_oauth_routes;

/**
 * Give the answer, which is the page, a content security policy that lets it ask external providers
 * for tokens. May wait for their discovery.
 */
void ctl_oauth_admit_providers(const struct ctl_http_call *call);

#endif

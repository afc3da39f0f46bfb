/*
 * The monitor's answer, for its routes and their aliases.
 */
#ifndef CTL_SERVICES_ROUTES_MONITOR_H
#define CTL_SERVICES_ROUTES_MONITOR_H

#include "control/daemon/http/server.h"
#include "control/daemon/services/monitor/report.h"

/**
 * Answer with a ctl_monitor_report or a problem. Checks the caller's rights, and reads ?limit=.
 * @param service  NULL: all that the caller may look up.
 */
void ctl_monitor_answer(const struct ctl_http_call *call, const char *service);

#endif

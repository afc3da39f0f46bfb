/*
 * The monitor's JSON.
 */
#ifndef CTL_SERVICES_MONITOR_REPORT_H
#define CTL_SERVICES_MONITOR_REPORT_H

#include "control/daemon/services/monitor/survey.h"
#include "control/shared/base/resource.h"

extern const struct ctl_resource ctl_monitor_report;
extern const struct ctl_resource ctl_monitor_trip;

/** A new reference. @param age_ms  as in ctl_sentence_of_survey. */
json_t *ctl_monitor_report_json(const struct ctl_survey *survey, qr_node node,
				struct ctl_moment now, uint64_t age_ms);
/** A new reference. A trip without an instance is the event "reset". */
json_t *ctl_monitor_trip_json(const struct ctl_breaker_event *trip, qr_node node);

#endif

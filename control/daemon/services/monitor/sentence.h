/*
 * One sentence that says what is failing, since when and why. Pure; the texts are for free().
 */
#ifndef CTL_SERVICES_MONITOR_SENTENCE_H
#define CTL_SERVICES_MONITOR_SENTENCE_H

#include "control/daemon/services/monitor/survey.h"

/** A copy of the registry that is older than this is worth a remark. */
#define CTL_SENTENCE_STALE_MS 5000

/** Since when the service fails, as far as the sight shows. 0: it does not. */
uint64_t ctl_sentence_since_ms(const struct ctl_service_sight *service);
char *ctl_sentence_of_service(const struct ctl_service_sight *service);
/** @param age_ms  of the daemon's copy of the registry; UINT64_MAX: it was never confirmed. */
char *ctl_sentence_of_survey(const struct ctl_survey *survey, uint64_t age_ms);

#endif

/*
 * From a caller's request to the request for an instance.
 */
#ifndef CTL_SERVICES_PROXY_PLAN_H
#define CTL_SERVICES_PROXY_PLAN_H

#include "control/daemon/services/proxy/trip.h"

struct ctl_plan_source {
	const char *service;
	const char *prefix; /* of the caller's path; NULL: its path says nothing about the target */
	const char *target;
	const char *body;			/* never NULL */
	uint64_t timeout_ms;			/* 0: as the headers say */
	const struct ctl_http_relayed *request; /* but for its target */
};

/**
 * Check a request and write its head.
 * @param plan  zeroed; its head is to be freed in any case.
 * @return false: it is refused; in the answer.
 */
bool ctl_plan_make(const struct ctl_http_call *call, const struct ctl_plan_source *source,
		   struct ctl_trip_plan *plan);

#endif

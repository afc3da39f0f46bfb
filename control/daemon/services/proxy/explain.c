/*
 * The problem documents of calls. Owns nothing.
 */
#include "control/daemon/services/proxy/trip.h"

#include "control/daemon/services/reach/reach.h"
#include "control/shared/base/json.h"

#include <sys/param.h>

#define SEE_MONITOR "'quorate service describe' shows the instances and why they fail"
#define MAY_HAVE_RUN "the instance may have carried the request out; repeat it only if that is safe"

static const struct {
	unsigned status;
	const char *code;
	const char *verb;
	const char *next;
} failures[CTL_CAUSES] = {
	[CTL_CAUSE_CONNECT] = {502, "instance-unreachable", "cannot be reached",
			       "check that the instance runs and listens at that address"},
	[CTL_CAUSE_FORBIDDEN] = {502, "instance-forbidden", "may not be called", CTL_REACH_NEXT},
	[CTL_CAUSE_TIMEOUT] = {504, "instance-timeout", "is too slow",
			       MAY_HAVE_RUN ". The headers " CTL_HEADER_TIMEOUT
					    " and " CTL_HEADER_IDLE " allow more time"},
	[CTL_CAUSE_RESET] = {502, "instance-broke-off", "failed", MAY_HAVE_RUN},
	[CTL_CAUSE_PROTOCOL] = {502, "instance-malformed", "failed",
				"check that the registered port and scheme are those of an HTTP "
				"server"},
	[CTL_CAUSE_ABANDONED] = {503, "call-interrupted", "could not finish the call",
				 MAY_HAVE_RUN},
};

static void explain_pick(const struct ctl_trip *trip, struct ctl_http_answer *answer)
{
	const char *service = trip->plan.service;

	if (trip->is_unsure) {
		ctl_http_problem(
			answer, 503, "not-fresh", "call again, or through another daemon",
			"this daemon knows no instance of service '%s', and cannot confirm "
			"that its registry is current",
			service);
	} else if (trip->pick == CTL_PICK_NO_SERVICE) {
		ctl_http_problem(answer, 404, "no-such-service",
				 "'quorate service list' shows them", "there is no service '%s'",
				 service);
		return;
	} else if (trip->pick == CTL_PICK_NO_INSTANCE) {
		ctl_http_problem(answer, 503, "no-instance", "start an instance and register it",
				 "service '%s' has no instance", service);
	} else if (trip->pick == CTL_PICK_NONE_PASSING) {
		ctl_http_problem(answer, 503, "no-passing-instance", SEE_MONITOR,
				 "every instance of service '%s' fails its health check", service);
	} else {
		ctl_http_problem(answer, 503, "breakers-open", SEE_MONITOR,
				 "every instance of service '%s' failed its last calls", service);
	}
	answer->retry_after_s = MAX(1u, (trip->balance.retry_after_ms + 999) / 1000);
}

static void explain_failure(const struct ctl_trip *trip, struct ctl_http_answer *answer)
{
	const struct ctl_instance *instance = trip->balance.instance;
	enum ctl_cause cause = trip->failure.cause;

	if (trip->needs_length) {
		ctl_http_problem(
			answer, 411, "length-required", "send the body with Content-Length",
			"instance '%s' of service '%s' does not answer in HTTP/1.1, so it takes no "
			"chunks, and the body has more than the %zu bytes that the daemon collects",
			instance->id, trip->plan.service, CTL_TRIP_COLLECTED_MAX);
	} else if (trip->is_stalled) {
		ctl_http_problem(answer, 408, "upload-stalled",
				 "send the body without such pauses, or raise " CTL_HEADER_IDLE,
				 "%s", trip->failure.detail);
	} else {
		ctl_http_problem(answer, failures[cause].status, failures[cause].code,
				 failures[cause].next, "instance '%s' of service '%s' at %s %s: %s",
				 instance->id, trip->plan.service, trip->authority,
				 failures[cause].verb, trip->failure.detail);
	}
	ctl_json_set(answer->json, "instance", json_string(instance->id));
	ctl_json_set(answer->json, "address", json_string(trip->authority));
	ctl_json_set(answer->json, "cause", ctl_json_string(trip->failure.detail));
}

void ctl_trip_explain(const struct ctl_trip *trip, struct ctl_http_answer *answer)
{
	if (trip->pick != CTL_PICK_OK) {
		explain_pick(trip, answer);
	} else {
		explain_failure(trip, answer);
	}
	ctl_json_set(answer->json, "service", json_string(trip->plan.service));
	ctl_json_set(answer->json, "tries", json_integer(trip->balance.tries));
	ctl_json_set(answer->json, "trace_id", json_string(trip->plan.trace_id));
}

/*
 * A survey and a trip as JSON, with their descriptions. Pure.
 */
#include "control/daemon/services/monitor/report.h"

#include "control/daemon/services/monitor/sentence.h"

#include <stdlib.h>

static const char *const conditions[] = {"ok", "empty", "degraded", "down", NULL};
static const char *const breaker_states[] = {"closed", "open", "half-open", NULL};
static const char *const trip_types[] = {"breaker.closed", "breaker.opened", "reset", NULL};
static const struct ctl_resource count_resource = {.name = "Count"};

static json_t *numbers(const uint32_t *values, unsigned count)
{
	json_t *list = json_array();

	for (unsigned i = 0; i < count; i++)
		ctl_json_append(list, json_integer(values[i]));
	return list;
}

static json_t *time_or_null(uint64_t wall_ms)
{
	return ctl_json_known(wall_ms > 0, wall_ms);
}

/* Takes the text over. */
static json_t *sentence(char *text)
{
	json_t *value = ctl_json_string(text);

	free(text);
	return value;
}

static json_t *quantile(const struct ctl_recent *recent, double share)
{
	uint64_t value_us = 0;
	bool is_known = ctl_usage_quantile(recent, share, &value_us);

	return ctl_json_known(is_known, value_us);
}

#define CALLS(X)                                                                                   \
	X(WHOLE, requests, "Since the daemon started: calls to a service, tries at an instance",   \
	  usage->requests)                                                                         \
	X(WHOLE, errors, "Those without an answer, or with a status of 500 or more",               \
	  usage->errors)                                                                           \
	X(WHOLE, in_flight, "", usage->in_flight)                                                  \
	X(WHOLE, recent_requests, "Within window_ms", recent.requests)                             \
	X(WHOLE, recent_errors, "", recent.errors)                                                 \
	X(LIST, recent_latency,                                                                    \
	  "Times to the header of the answer: one count for each of latency_bounds_us, and one "   \
	  "for the rest",                                                                          \
	  numbers(recent.latency, CTL_USAGE_BUCKETS), .of = &count_resource)                       \
	X(REAL, requests_per_s, "", recent.requests / window_s)                                    \
	X(REAL, errors_per_s, "", recent.errors / window_s)                                        \
	X(WHOLE, p50_us, "Estimated from recent_latency", quantile(&recent, 0.5), .none = true)    \
	X(WHOLE, p99_us, "", quantile(&recent, 0.99), .none = true)                                \
	X(TEXT, last_error, "", usage->errors > 0 ? usage->last_error : NULL, .none = true)        \
	X(WHOLE, last_error_ms, "Since 1970", time_or_null(usage->last_error_ms), .none = true)
static const struct ctl_resource calls_resource =
	CTL_RESOURCE("ServiceCalls", CALLS,
		     .about = "The calls through this daemon; a client can add the counts and "
			      "rates of several daemons");

static json_t *calls_json(bool is_called, const struct ctl_usage_counters *usage, qr_ns now)
{
	struct ctl_recent recent = ctl_usage_recent(usage, now);
	double window_s = (double)ctl_usage_window(now) / 1e9;

	return is_called ? CTL_OBJECT(CALLS) : json_null();
}

#define TRANSITION(X)                                                                              \
	X(WHOLE, time_ms, "Since 1970", transition->at_ms)                                         \
	X(WORD, health, "", ctl_instance_healths[transition->health],                              \
	  .words = ctl_instance_healths)                                                           \
	X(TEXT, cause, "", transition->cause)
static const struct ctl_resource transition_resource =
	CTL_RESOURCE("MonitoredTransition", TRANSITION);

static json_t *history_json(const struct ctl_instance *instance)
{
	json_t *list = json_array();

	for (uint32_t i = 0; i < instance->history_count; i++) {
		const struct ctl_instance_transition *transition = &instance->history[i];

		ctl_json_append(list, CTL_OBJECT(TRANSITION));
	}
	return list;
}

#define INSTANCE(X)                                                                                \
	X(TEXT, id, "", instance->id)                                                              \
	X(TEXT, address, "", instance->address)                                                    \
	X(WHOLE, port, "", instance->port)                                                         \
	X(TEXT, zone, "", instance->zone)                                                          \
	X(WHOLE, weight, "", instance->weight)                                                     \
	X(WORD, health, "", ctl_instance_healths[instance->health], .words = ctl_instance_healths) \
	X(WHOLE, health_since_ms, "Since 1970", instance->since_ms)                                \
	X(TEXT, health_cause, "", instance->cause)                                                 \
	X(LIST, history, "Its last changes of health, the newest first", history_json(instance),   \
	  .of = &transition_resource)                                                              \
	X(WORD, breaker, "At this daemon", breaker_states[ctl_breaker_state(&sight->breaker)],     \
	  .words = breaker_states)                                                                 \
	X(WHOLE, breaker_since_ms, "When it last opened or closed",                                \
	  time_or_null(sight->breaker.since.wall_ms), .none = true)                                \
	X(WHOLE, ejections, "How often it opened", sight->breaker.ejections)                       \
	X(OBJECT, calls, "Null: this daemon sent it none",                                         \
	  calls_json(sight->is_called, &sight->usage, service->now.ns), .of = &calls_resource,     \
	  .none = true)
static const struct ctl_resource instance_resource = CTL_RESOURCE("MonitoredInstance", INSTANCE);

static json_t *instances_json(const struct ctl_service_sight *service)
{
	json_t *list = json_array();

	for (uint32_t i = 0; i < service->instance_count; i++) {
		const struct ctl_instance_sight *sight = &service->instances[i];
		const struct ctl_instance *instance = sight->instance;

		ctl_json_append(list, CTL_OBJECT(INSTANCE));
	}
	return list;
}

#define SERVICE(X)                                                                                 \
	X(TEXT, name, "", service->name)                                                           \
	X(WORD, state, "", conditions[service->condition], .words = conditions)                    \
	X(TEXT, summary, "One sentence: what is failing, since when and why",                      \
	  sentence(ctl_sentence_of_service(service)))                                              \
	X(WHOLE, since_ms, "Null: it is not failing",                                              \
	  time_or_null(ctl_sentence_since_ms(service)), .none = true)                              \
	X(WHOLE, instance_count, "", service->passing + service->critical)                         \
	X(WHOLE, passing, "", service->passing)                                                    \
	X(WHOLE, critical, "", service->critical)                                                  \
	X(WHOLE, ejected, "Instances whose breakers at this daemon are not closed",                \
	  service->ejected)                                                                        \
	X(WHOLE, retries, "", service->retries)                                                    \
	X(WHOLE, retries_denied, "By the retry budget", service->retries_denied)                   \
	X(OBJECT, calls, "Null: this daemon got none",                                             \
	  calls_json(service->is_called, &service->usage, service->now.ns), .of = &calls_resource, \
	  .none = true)                                                                            \
	X(LIST, instances,                                                                         \
	  "Failing ones first. A report on all services has only those, 3 at most",                \
	  instances_json(service), .of = &instance_resource)
static const struct ctl_resource service_resource = CTL_RESOURCE("MonitoredService", SERVICE);

static json_t *services_json(const struct ctl_survey *survey)
{
	json_t *list = json_array();

	for (uint32_t i = 0; i < survey->count; i++) {
		const struct ctl_service_sight *service = &survey->services[i];

		ctl_json_append(list, CTL_OBJECT(SERVICE));
	}
	return list;
}

#define REPORT(X)                                                                                  \
	X(NODE, node,                                                                              \
	  "Calls and breakers are those of this node's daemon; health is the cluster's", node)     \
	X(WHOLE, time_ms, "Since 1970", now.wall_ms)                                               \
	X(WHOLE, age_ms, "Of the daemon's copy of the registry; null: it was never confirmed",     \
	  ctl_json_known(age_ms != UINT64_MAX, age_ms), .none = true)                              \
	X(WORD, state, "Of the worst service", conditions[worst],                                  \
	  .words = CTL_WORDS("ok", "degraded", "down"))                                            \
	X(TEXT, summary, "One sentence: what is failing, since when and why",                      \
	  sentence(ctl_sentence_of_survey(survey, age_ms)))                                        \
	X(WHOLE, window_ms, "How far the recent figures reach back",                               \
	  ctl_usage_window(now.ns) / 1000000)                                                      \
	X(LIST, latency_bounds_us, "", numbers(ctl_usage_bounds_us, CTL_USAGE_BUCKETS - 1),        \
	  .of = &count_resource)                                                                   \
	X(WHOLE, service_count, "The services that the caller may look up", survey->total)         \
	X(WHOLE, failing_count, "Those of them that are degraded or down", survey->failing)        \
	X(LIST, services, "Down, degraded, called through this daemon, then the rest",             \
	  services_json(survey), .of = &service_resource)
const struct ctl_resource ctl_monitor_report = CTL_RESOURCE("ServiceMonitor", REPORT);

json_t *ctl_monitor_report_json(const struct ctl_survey *survey, qr_node node,
				struct ctl_moment now, uint64_t age_ms)
{
	enum ctl_condition worst = CTL_CONDITION_OK;

	if (survey->count > 0 && survey->services[0].condition >= CTL_CONDITION_DEGRADED)
		worst = survey->services[0].condition;
	return CTL_OBJECT(REPORT);
}

#define TRIP(X)                                                                                    \
	X(WHOLE, offset, "At this daemon", trip->offset)                                           \
	X(WORD, type, "reset: earlier events are lost; ask the monitor for the present state",     \
	  trip_types[instance != NULL ? trip->is_open : 2], .words = trip_types)                   \
	X(WHOLE, time_ms, "Since 1970", trip->at_ms)                                               \
	X(NODE, node, "", node)                                                                    \
	X(TEXT, service, "", instance != NULL ? instance->service : NULL, .none = true)            \
	X(TEXT, id, "Of the instance", instance != NULL ? instance->id : NULL, .none = true)       \
	X(TEXT, cause, "", trip->cause)
const struct ctl_resource ctl_monitor_trip = CTL_RESOURCE("BreakerEvent", TRIP);

json_t *ctl_monitor_trip_json(const struct ctl_breaker_event *trip, qr_node node)
{
	const struct ctl_instance *instance = trip->instance;

	return CTL_OBJECT(TRIP);
}

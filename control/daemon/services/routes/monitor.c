/*
 * The routes of the monitor. They answer from this daemon's memory and never wait for the log, so
 * they also work while the cluster does not. Owns the filter of a stream.
 */
#include "control/daemon/services/routes/monitor.h"

#include "control/daemon/api/feed.h"
#include "control/daemon/api/routes.h"
#include "control/daemon/gate/gate.h"
#include "control/daemon/http/text.h"
#include "control/daemon/services/catalog/catalog.h"
#include "control/daemon/services/routes/internal.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/heap.h"

#include <stdlib.h>
#include <string.h>

#define LIMIT 100
#define LIMIT_MAX 1000
#define FAILING_SHOWN 3 /* instances of each service, in a report on all */

static bool admit(const struct ctl_http_call *call, const char *service)
{
	return (service == NULL || ctl_services_check_names(service, NULL, call->answer)) &&
	       ctl_gate_require(call, CTL_RULE_SERVICE_READ, service);
}

/* ---- the report ---- */

static bool may_read(const void *call, const char *service)
{
	return ctl_gate_allows(call, CTL_RULE_SERVICE_READ, service);
}

static json_t *report(const struct ctl_daemon *daemon, const struct ctl_survey *survey)
{
	struct ctl_ledger_health copy;
	struct ctl_moment now;

	ctl_catalog_look(daemon->catalog, &copy);
	now = (struct ctl_moment){.ns = ctl_clock_now(), .wall_ms = ctl_clock_wall_ms()};
	return ctl_monitor_report_json(survey, daemon->node, now,
				       copy.confirmed > 0 ? (now.ns - copy.confirmed) / 1000000
							  : UINT64_MAX);
}

void ctl_monitor_answer(const struct ctl_http_call *call, const char *service)
{
	struct ctl_survey_scope scope = {.service = service, .may_read = may_read, .context = call};
	struct ctl_survey survey;
	uint64_t limit = LIMIT;

	if (!admit(call, service) || !ctl_api_query_number(call, "limit", LIMIT_MAX, &limit))
		return;
	if (limit == 0) {
		ctl_http_problem(call->answer, 400, "bad-number", "give a limit from 1 to 1000",
				 "'limit' is 0");
		return;
	}
	scope.services_max = service != NULL ? 1 : (uint32_t)limit;
	scope.instances_max = service != NULL ? (uint32_t)limit : FAILING_SHOWN;
	scope.all_instances_max = UINT32_MAX;
	scope.depth = service != NULL ? CTL_SURVEY_ALL : CTL_SURVEY_FAILING;
	survey = ctl_survey_take(call->daemon->balance, &scope);
	if (service != NULL && survey.count == 0) {
		ctl_services_no_service(call->answer, service);
	} else {
		call->answer->json = report(call->daemon, &survey);
	}
	ctl_survey_fini(&survey);
}

/* The route for all services has no name in its path. */
static void get_report(const struct ctl_http_call *call)
{
	ctl_monitor_answer(call, call->request->parts[0]);
}

/* ---- the events of breakers ---- */

static bool is_wanted(const struct ctl_api_feed *feed, const char *service)
{
	return (feed->source == NULL || strcmp(feed->source, service) == 0) &&
	       ctl_gate_permits(feed->daemon->gate, &feed->caller, CTL_RULE_SERVICE_READ, service);
}

static void add_reset(struct ctl_api_feed *feed, uint64_t first, json_t *events)
{
	const struct ctl_breaker_event reset = {
		.offset = first - 1,
		.at_ms = ctl_clock_wall_ms(),
		.cause = "this daemon does not have the requested events",
	};

	ctl_json_append(events, ctl_monitor_trip_json(&reset, feed->daemon->node));
	feed->next = first;
}

/* Up to `limit` events from feed->next on, which moves past those that it leaves out too. */
static json_t *read_events(struct ctl_api_feed *feed, uint64_t limit)
{
	struct ctl_balance *balance = feed->daemon->balance;
	json_t *events = json_array();
	struct ctl_breaker_event trip;
	uint64_t first;
	uint64_t end = ctl_balance_trips_end(balance, &first);

	if (limit > 0 && (feed->next < first || feed->next > end))
		add_reset(feed, first, events);
	while (json_array_size(events) < limit && feed->next < end &&
	       ctl_balance_trip(balance, feed->next, &trip)) {
		if (is_wanted(feed, trip.instance->service))
			ctl_json_append(events, ctl_monitor_trip_json(&trip, feed->daemon->node));
		ctl_instance_drop(trip.instance);
		feed->next++;
	}
	return events;
}

static json_t *read_more(struct ctl_api_feed *feed)
{
	ctl_balance_await_trip(feed->daemon->balance, feed->next,
			       ctl_clock_now() + CTL_API_FEED_WAIT);
	if (!ctl_gate_still_permits(feed->daemon->gate, &feed->caller, CTL_RULE_SERVICE_READ))
		return NULL;
	return read_events(feed, LIMIT);
}

#define EVENTS(X)                                                                                  \
	X(LIST, events, "", read_events(&feed, window.limit), .of = &ctl_monitor_trip)             \
	X(WHOLE, next, "'from' of the next page", feed.next)
static const struct ctl_resource events_resource = CTL_RESOURCE("BreakerEvents", EVENTS);

static void get_events(const struct ctl_http_call *call)
{
	const char *service = ctl_http_query(call->request, "service");
	struct ctl_api_feed feed = {.daemon = call->daemon, .read = read_more, .close = free};
	struct ctl_api_window window;
	uint64_t first;
	uint64_t end = ctl_balance_trips_end(call->daemon->balance, &first);

	if (!admit(call, service) || !ctl_api_feed_window(call, &window))
		return;
	feed.next = ctl_api_feed_from(&window, end);
	if (window.from == 0 || (window.from == UINT64_MAX && feed.next < first))
		feed.next = first;
	feed.source = service != NULL ? ctl_heap_print("%s", service) : NULL;
	if (!window.is_page) {
		ctl_api_feed_answer(call, &feed);
		return;
	}
	feed.caller = call->request->caller; /* borrowed */
	call->answer->json = CTL_OBJECT(EVENTS);
	free(feed.source);
}

/* clang-format off */
static const struct ctl_http_route routes[] = {
	{ACTION(GET, "/v1/service-monitor", NULL, "limit", "monitorServices", "How all services are doing"),
	 get_report, CTL_RULE_SERVICE_READ, TEXT("services",
	      ANSWERS(OBJECT(200, "At most 'limit' services, failing ones first", ctl_monitor_report)),
	      .problems = "bad-number")},
	{ACTION(GET, "/v1/services/{service}/monitor", NULL, "limit", "monitorService", "How a service and its instances are doing"),
	 get_report, CTL_RULE_SERVICE_READ, TEXT("services",
	      ANSWERS(OBJECT(200, "The service with at most 'limit' instances, failing ones first", ctl_monitor_report)),
	      .problems = "no-such-service bad-name bad-number")},
	{ACTION(GET, "/v1/service-breaker-events", NULL, "service from limit", "getBreakerEvents", "The breakers of this daemon as they open and close"),
	 get_events, CTL_RULE_SERVICE_READ, TEXT("services",
	      ANSWERS(FILE(200, "A stream: id is the offset, event the type, data a BreakerEvent. With 'Accept: "
				"application/json' a page. The daemon keeps the newest 1,024; from=0 gives them all", "text/event-stream"),
		      OBJECT(200, NULL, events_resource)),
	      .problems = "bad-name bad-number", .header = "last")},
};
/* clang-format on */

const struct ctl_http_table ctl_monitor_routes = CTL_HTTP_TABLE(routes);

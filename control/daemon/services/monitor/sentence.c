/*
 * The wording of summaries. A sentence names one instance: the one that has been out the longest.
 */
#include "control/daemon/services/monitor/sentence.h"

#include "control/shared/base/heap.h"
#include "control/shared/base/units.h"

#include <string.h>
#include <time.h>

static struct ctl_text time_text(uint64_t wall_ms)
{
	time_t seconds = (time_t)(wall_ms / 1000);
	struct ctl_text text = {0};
	struct tm parts;

	if (gmtime_r(&seconds, &parts) == NULL ||
	    strftime(text.text, sizeof(text.text), "%Y-%m-%d %H:%M:%S UTC", &parts) == 0)
		return (struct ctl_text){"an unknown time"};
	return text;
}

/* UINT64_MAX: it passes, and its breaker is closed. */
static uint64_t out_since_ms(const struct ctl_instance_sight *sight)
{
	uint64_t since_ms = sight->breaker.is_open ? sight->breaker.since.wall_ms : UINT64_MAX;

	if (sight->instance->health != CTL_INSTANCE_PASSING && sight->instance->since_ms < since_ms)
		return sight->instance->since_ms;
	return since_ms;
}

static const struct ctl_instance_sight *longest_out(const struct ctl_service_sight *service)
{
	const struct ctl_instance_sight *found = NULL;

	for (uint32_t i = 0; i < service->instance_count; i++) {
		const struct ctl_instance_sight *sight = &service->instances[i];

		if (out_since_ms(sight) < (found != NULL ? out_since_ms(found) : UINT64_MAX))
			found = sight;
	}
	return found;
}

uint64_t ctl_sentence_since_ms(const struct ctl_service_sight *service)
{
	const struct ctl_instance_sight *sight = longest_out(service);

	if (service->condition < CTL_CONDITION_DEGRADED)
		return 0;
	return sight != NULL ? out_since_ms(sight) : service->usage.errors_since_ms;
}

static void add_instance(char **text, const struct ctl_instance_sight *sight)
{
	const struct ctl_instance *instance = sight->instance;
	bool is_critical = instance->health != CTL_INSTANCE_PASSING;
	const char *cause = is_critical ? instance->cause : sight->usage.last_error;
	const char *how = is_critical ? "critical" : "ejected";

	if (is_critical && sight->breaker.is_open)
		how = "critical and ejected";
	ctl_heap_add(text, "; '%s' has been %s since %s", instance->id, how,
		     time_text(out_since_ms(sight)).text);
	if (cause[0] != '\0')
		ctl_heap_add(text, " (%s)", cause);
}

static void add_errors(char **text, const struct ctl_service_sight *service)
{
	struct ctl_recent recent = ctl_usage_recent(&service->usage, service->now.ns);

	ctl_heap_add(text, "%s of %s recent calls failed; errors began at %s (%s)",
		     ctl_units_count(recent.errors).text, ctl_units_count(recent.requests).text,
		     time_text(service->usage.errors_since_ms).text, service->usage.last_error);
}

static void add_service(char **text, const struct ctl_service_sight *service)
{
	const struct ctl_instance_sight *sight = longest_out(service);
	uint32_t total = service->passing + service->critical;
	uint32_t out = total - service->usable;

	ctl_heap_add(text, "'%s' ", service->name);
	if (service->condition == CTL_CONDITION_EMPTY) {
		ctl_heap_add(text, "has no instances");
		return;
	}
	if (service->condition == CTL_CONDITION_OK) {
		ctl_heap_add(text, "is healthy, with %s instance%s", ctl_units_count(total).text,
			     total == 1 ? "" : "s");
		return;
	}
	ctl_heap_add(text,
		     "is %s: ", service->condition == CTL_CONDITION_DOWN ? "down" : "degraded");
	if (out == 0) {
		add_errors(text, service);
		return;
	}
	if (total == 1) {
		ctl_heap_add(text, "its only instance is failing");
	} else {
		ctl_heap_add(text, "%s of %s instances %s failing", ctl_units_count(out).text,
			     ctl_units_count(total).text, out == 1 ? "is" : "are");
	}
	if (sight != NULL)
		add_instance(text, sight);
}

char *ctl_sentence_of_service(const struct ctl_service_sight *service)
{
	char *text = ctl_heap_print("Service ");

	add_service(&text, service);
	ctl_heap_add(&text, ".");
	return text;
}

char *ctl_sentence_of_survey(const struct ctl_survey *survey, uint64_t age_ms)
{
	char *text = NULL;

	if (survey->count == 0) {
		ctl_heap_add(&text, "There are no services to show");
	} else if (survey->failing > 1) {
		ctl_heap_add(&text, "%s of %s services are failing; ",
			     ctl_units_count(survey->failing).text,
			     ctl_units_count(survey->total).text);
		add_service(&text, &survey->services[0]);
	} else if (survey->failing == 1 || survey->total == 1) {
		ctl_heap_add(&text, "Service ");
		add_service(&text, &survey->services[0]);
	} else {
		ctl_heap_add(&text, "None of the %s services is failing",
			     ctl_units_count(survey->total).text);
	}
	if (age_ms == UINT64_MAX) {
		ctl_heap_add(&text, ", but this daemon has not confirmed its copy of the registry");
	} else if (age_ms > CTL_SENTENCE_STALE_MS) {
		ctl_heap_add(&text, ", but this daemon's copy of the registry is %s old",
			     ctl_units_span(age_ms * 1000000).text);
	}
	ctl_heap_add(&text, ".");
	return text;
}

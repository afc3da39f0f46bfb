/*
 * Series by service and instance. Clients choose these labels, so their number is bounded here, and
 * failing ones get the room first. The instance's label is `id`: Prometheus uses `instance` for the
 * daemon that it scraped.
 */
#include "control/daemon/metrics/services.h"

#include "control/daemon/gate/gate.h"
#include "control/daemon/services/catalog/catalog.h"
#include "control/daemon/services/monitor/survey.h"
#include "control/shared/base/heap.h"

#include <stdlib.h>

#define SERVICES_MAX 500
#define INSTANCES_MAX 100 /* of one service */
#define ALL_INSTANCES_MAX 1000

/* The families from the first of calls on have no sample until a call has come. */
enum {
	PASSING,
	CRITICAL,
	USABLE,
	REQUESTS,
	ERRORS,
	IN_FLIGHT,
	RETRIES,
	DENIED,
	EJECTED,
	EJECTIONS,
	SERVICE_VALUES
};
enum { PASSES, BREAKER, TRIES, FAILURES, OPEN_TRIES, WAITED, INSTANCE_VALUES };

static const struct ctl_family service_families[SERVICE_VALUES] = {
	[PASSING] = {"quorate_service_passing_instances", CTL_FAMILY_GAUGE,
		     "Instances of the service that pass."},
	[CRITICAL] = {"quorate_service_critical_instances", CTL_FAMILY_GAUGE,
		      "Instances of the service that are critical."},
	[USABLE] = {"quorate_service_usable_instances", CTL_FAMILY_GAUGE,
		    "Instances that pass, and whose breakers at this daemon are closed."},
	[REQUESTS] = {"quorate_service_requests", CTL_FAMILY_COUNTER,
		      "Calls through this daemon that have ended."},
	[ERRORS] = {"quorate_service_errors", CTL_FAMILY_COUNTER,
		    "Calls that ended without a whole answer, or with a status of 500 or more."},
	[IN_FLIGHT] = {"quorate_service_in_flight_requests", CTL_FAMILY_GAUGE,
		       "Calls that are under way."},
	[RETRIES] = {"quorate_service_retries", CTL_FAMILY_COUNTER,
		     "Times that the daemon sent a call to another instance."},
	[DENIED] = {"quorate_service_denied_retries", CTL_FAMILY_COUNTER,
		    "Retries that the budget did not allow."},
	[EJECTED] = {"quorate_service_ejected_instances", CTL_FAMILY_GAUGE,
		     "Instances whose breakers at this daemon are open or half-open."},
	[EJECTIONS] = {"quorate_service_ejections", CTL_FAMILY_COUNTER,
		       "Times that a breaker of the service opened."},
};

static const struct ctl_family instance_families[INSTANCE_VALUES] = {
	[PASSES] = {"quorate_instance_passing", CTL_FAMILY_GAUGE,
		    "1 if the instance passes, 0 if it is critical."},
	[BREAKER] = {"quorate_instance_breaker_state", CTL_FAMILY_GAUGE,
		     "0 closed, 1 open, 2 half-open."},
	[TRIES] = {"quorate_instance_requests", CTL_FAMILY_COUNTER,
		   "Tries at the instance, with retries and probes."},
	[FAILURES] = {"quorate_instance_errors", CTL_FAMILY_COUNTER, "Tries that failed."},
	[OPEN_TRIES] = {"quorate_instance_in_flight_requests", CTL_FAMILY_GAUGE,
			"Tries that are under way."},
	[WAITED] = {"quorate_instance_latency_seconds", CTL_FAMILY_COUNTER,
		    "Time to the header of the answer or to the failure, of all tries together."},
};

struct row {
	char *labels;
	double values[SERVICE_VALUES];
	unsigned value_count;
};

static void put_rows(struct ctl_page *page, const struct ctl_family *families,
		     unsigned family_count, const struct row *rows, uint32_t row_count)
{
	for (unsigned f = 0; f < family_count; f++) {
		ctl_page_family(page, &families[f]);
		for (uint32_t r = 0; r < row_count; r++) {
			if (f < rows[r].value_count)
				ctl_page_sample(page, rows[r].labels, rows[r].values[f]);
		}
	}
}

static void free_rows(struct row *rows, uint32_t count)
{
	for (uint32_t r = 0; r < count; r++)
		free(rows[r].labels);
	free(rows);
}

static struct row service_row(const char *labels, const struct ctl_service_sight *service)
{
	return (struct row){
		.labels = ctl_labels_with(labels, "service", service->name),
		.value_count = service->is_called ? SERVICE_VALUES : REQUESTS,
		.values =
			{
				[PASSING] = service->passing,
				[CRITICAL] = service->critical,
				[USABLE] = service->usable,
				[REQUESTS] = (double)service->usage.requests,
				[ERRORS] = (double)service->usage.errors,
				[IN_FLIGHT] = service->usage.in_flight,
				[RETRIES] = (double)service->retries,
				[DENIED] = (double)service->retries_denied,
				[EJECTED] = service->ejected,
				[EJECTIONS] = (double)service->ejections,
			},
	};
}

static struct row instance_row(const char *labels, const struct ctl_instance_sight *sight)
{
	return (struct row){
		.labels = ctl_labels_with(labels, "id", sight->instance->id),
		.value_count = sight->is_called ? INSTANCE_VALUES : BREAKER,
		.values =
			{
				[PASSES] = sight->instance->health == CTL_INSTANCE_PASSING,
				[BREAKER] = ctl_breaker_state(&sight->breaker),
				[TRIES] = (double)sight->usage.requests,
				[FAILURES] = (double)sight->usage.errors,
				[OPEN_TRIES] = sight->usage.in_flight,
				[WAITED] = (double)sight->usage.latency_sum_ns / 1e9,
			},
	};
}

static void put_latency(struct ctl_page *page, const struct ctl_survey *survey,
			const struct row *rows)
{
	static const struct ctl_family family = {
		"quorate_service_latency_seconds", CTL_FAMILY_HISTOGRAM,
		"Time of a call to the header of its answer or to its failure, with its retries."};
	struct ctl_times times = {.step_count = CTL_USAGE_BUCKETS};

	for (unsigned i = 0; i < CTL_USAGE_BUCKETS - 1; i++)
		times.steps[i].bound_ns = (uint64_t)ctl_usage_bounds_us[i] * 1000;
	times.steps[CTL_USAGE_BUCKETS - 1].bound_ns = UINT64_MAX;
	ctl_page_family(page, &family);
	for (uint32_t s = 0; s < survey->count; s++) {
		const struct ctl_service_sight *service = &survey->services[s];

		if (!service->is_called)
			continue;
		times.sum_s = (double)service->usage.latency_sum_ns / 1e9;
		for (unsigned i = 0; i < CTL_USAGE_BUCKETS; i++)
			times.steps[i].count = service->latency[i];
		ctl_page_steps(page, rows[s].labels, &times);
	}
}

static void put_instances(struct ctl_page *page, const struct ctl_survey *survey,
			  const struct row *services)
{
	struct row *rows = ctl_heap_resize(NULL, ALL_INSTANCES_MAX, sizeof(*rows));
	uint32_t count = 0;

	for (uint32_t s = 0; s < survey->count; s++) {
		for (uint32_t i = 0; i < survey->services[s].instance_count; i++) {
			rows[count++] =
				instance_row(services[s].labels, &survey->services[s].instances[i]);
		}
	}
	put_rows(page, instance_families, INSTANCE_VALUES, rows, count);
	free_rows(rows, count);
}

static void put_omitted(struct ctl_page *page, const char *labels, struct ctl_catalog *catalog,
			uint32_t shown)
{
	uint32_t total = ctl_registry_totals(ctl_catalog_lock(catalog)).services;

	ctl_catalog_unlock(catalog);
	ctl_page_gauge(page, labels, "quorate_registry_omitted_services",
		       "Services without series on this page: the scraper may not look them up, or "
		       "there are too many.",
		       total > shown ? total - shown : 0);
}

static bool may_read(const void *call, const char *service)
{
	return ctl_gate_allows(call, CTL_RULE_SERVICE_READ, service);
}

void ctl_metrics_services(struct ctl_page *page, const char *labels,
			  const struct ctl_http_call *call)
{
	const struct ctl_survey_scope scope = {
		.may_read = may_read,
		.context = call,
		.services_max = SERVICES_MAX,
		.instances_max = INSTANCES_MAX,
		.all_instances_max = ALL_INSTANCES_MAX,
		.depth = CTL_SURVEY_CALLED,
	};
	struct ctl_survey survey = may_read(call, NULL)
					   ? ctl_survey_take(call->daemon->balance, &scope)
					   : (struct ctl_survey){0};
	struct row *rows = ctl_heap_resize(NULL, survey.count, sizeof(*rows));

	for (uint32_t s = 0; s < survey.count; s++)
		rows[s] = service_row(labels, &survey.services[s]);
	put_omitted(page, labels, call->daemon->catalog, survey.count);
	put_rows(page, service_families, SERVICE_VALUES, rows, survey.count);
	put_latency(page, &survey, rows);
	put_instances(page, &survey, rows);
	free_rows(rows, survey.count);
	ctl_survey_fini(&survey);
}

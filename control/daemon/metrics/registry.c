/*
 * The registry of services as a whole, and what this daemon does for it: leases, checks, DNS.
 */
#include "control/shared/registry/registry.h"
#include "control/daemon/metrics/services.h"
#include "control/daemon/services/catalog/catalog.h"
#include "control/daemon/services/dns/dns.h"
#include "control/daemon/services/files/files.h"
#include "control/daemon/services/health/health.h"
#include "control/shared/base/clock.h"

#include <sys/param.h>

static void put_state(struct ctl_page *page, const char *labels, struct ctl_catalog *catalog)
{
	const struct ctl_registry *registry = ctl_catalog_lock(catalog);
	struct ctl_registry_totals totals = ctl_registry_totals(registry);
	double by_count = MAX((double)totals.services / CTL_REGISTRY_SERVICES_MAX,
			      (double)totals.counts[CTL_INSTANCE_ANY] / CTL_REGISTRY_INSTANCES_MAX);
	double used = MAX(by_count, (double)totals.size_bytes / CTL_REGISTRY_BYTES_MAX);

	ctl_page_gauge(page, labels, "quorate_registry_services", "Services in the registry.",
		       totals.services);
	ctl_page_gauge(page, labels, "quorate_registry_passing_instances",
		       "Instances of all services that pass.", totals.counts[CTL_INSTANCE_PASSING]);
	ctl_page_gauge(page, labels, "quorate_registry_critical_instances",
		       "Instances of all services that are critical.",
		       totals.counts[CTL_INSTANCE_CRITICAL]);
	ctl_page_gauge(
		page, labels, "quorate_registry_used_ratio",
		"How near the registry is to its limit on services, instances or bytes; at 1 it "
		"refuses more.",
		used);
	ctl_page_counter(page, labels, "quorate_registry_changes",
			 "Changes of the registry: its index.",
			 (double)ctl_registry_index(registry));
	ctl_page_counter(page, labels, "quorate_registry_skipped_records",
			 "Records of the log of services that the daemon does not understand.",
			 (double)ctl_registry_skipped(registry));
	ctl_catalog_unlock(catalog);
}

static void put_age(struct ctl_page *page, const char *labels, const struct ctl_daemon *daemon)
{
	static const struct ctl_family family = {"quorate_registry_age_seconds", CTL_FAMILY_GAUGE,
						 "Time since the daemon confirmed its copy of the "
						 "registry, or else since it started."};
	struct ctl_ledger_health copy;

	ctl_catalog_look(daemon->catalog, &copy);
	ctl_page_family(page, &family);
	if (!copy.exists)
		return;
	ctl_page_sample(page, labels,
			copy.confirmed > 0
				? (double)(ctl_clock_now() - copy.confirmed) / 1e9
				: ((double)ctl_clock_wall_ms() - (double)daemon->started_ms) / 1e3);
}

static void put_health(struct ctl_page *page, const char *labels,
		       const struct ctl_health_figures *health)
{

	ctl_page_gauge(page, labels, "quorate_health_leases",
		       "Instances with a TTL whose renewals come to this daemon.",
		       (double)health->leases);
	ctl_page_counter(page, labels, "quorate_health_renewals",
			 "Renewals that the daemon accepted.", (double)health->renewals);
	ctl_page_counter(page, labels, "quorate_health_refused_renewals",
			 "Renewals that the daemon refused.", (double)health->renewals_refused);
	ctl_page_gauge(page, labels, "quorate_health_checked_instances",
		       "Instances that this daemon checks by HTTP or TCP.", (double)health->checks);
	ctl_page_gauge(page, labels, "quorate_health_running_checks", "Checks that are under way.",
		       (double)health->checks_running);
	ctl_page_counter(page, labels, "quorate_health_passed_checks", "Checks that passed.",
			 (double)health->checks_passed);
	ctl_page_counter(page, labels, "quorate_health_failed_checks", "Checks that failed.",
			 (double)health->checks_failed);
	ctl_page_gauge(page, labels, "quorate_health_check_delay_seconds",
		       "How long the most overdue check has waited for its start.",
		       (double)health->check_delay_ms / 1e3);
	ctl_page_counter(page, labels, "quorate_health_records",
			 "Records about health that the daemon appended.", (double)health->records);
	ctl_page_counter(page, labels, "quorate_health_failed_records",
			 "Records about health that the log did not confirm in time.",
			 (double)health->records_failed);
	ctl_page_gauge(page, labels, "quorate_health_live_daemons",
		       "Daemons that share the checks.", (double)health->live_daemons);
	ctl_page_counter(page, labels, "quorate_health_doubts",
			 "Times that this daemon suspected another one of being dead.",
			 (double)health->doubts);
}

static void put_dns(struct ctl_page *page, const char *labels, const struct ctl_dns *dns)
{
#define WORD(name, word) word,
	static const char *const results[] = {CTL_DNS_RESULTS(WORD)};
#undef WORD
	static const struct ctl_family family = {"quorate_dns_queries", CTL_FAMILY_COUNTER,
						 "Queries at the daemon's DNS port, by result."};

	ctl_page_family(page, &family);
	for (unsigned i = 0; dns != NULL && i < CTL_DNS_RESULT_COUNT; i++) {
		ctl_page_sample_with(page, labels, "result", results[i],
				     (double)ctl_dns_count(dns, i));
	}
}

void ctl_metrics_registry(struct ctl_page *page, const char *labels,
			  const struct ctl_daemon *daemon)
{
	struct ctl_health_figures health;

	put_state(page, labels, daemon->catalog);
	put_age(page, labels, daemon);
	ctl_health_count(daemon->health, &health);
	put_health(page, labels, &health);
	put_dns(page, labels, daemon->dns);
	ctl_page_gauge(page, labels, "quorate_service_file_problems",
		       "Problems with the daemon's directory of services; its log names each.",
		       (double)ctl_files_problems(daemon->files));
}

/*
 * Memory: hugepages, what is available, NUMA nodes.
 */
#include "control/cli/doctor/doctor.h"
#include "control/shared/base/units.h"

#include <stdlib.h>
#include <string.h>

#define AVAILABLE_KIB (512ull << 10)

/* All hugepages of a size ("nr"), or those that are free ("free"). */
static unsigned long count_pages(const struct ctl_report *report, unsigned kib, const char *which)
{
	return strtoul(ctl_machine_read(report->root,
					"/sys/kernel/mm/hugepages/hugepages-%ukB/%s_hugepages", kib,
					which)
			       .text,
		       NULL, 10);
}

static void check_hugepages(struct ctl_report *report)
{
	unsigned long small = count_pages(report, 2048, "nr");
	unsigned long large = count_pages(report, 1048576, "nr");
	unsigned long small_free = count_pages(report, 2048, "free");
	unsigned long large_free = count_pages(report, 1048576, "free");

	if (small_free + large_free != 0) {
		ctl_report_ok(report, "hugepages",
			      "%lu of %lu x 2 MiB free, %lu of %lu x 1 GiB free", small_free, small,
			      large_free, large);
	} else {
		ctl_report_bad(report, CTL_PROFILES_NONE, "hugepages",
			       "%s: a node takes ordinary pages, which costs speed on a NIC of its "
			       "own\vquorate setup --huge-pages 1G",
			       small + large != 0 ? "all are taken" : "none reserved");
	}
}

uint64_t ctl_doctor_memory_kib(const char *root, const char *key)
{
	struct ctl_machine_text text = ctl_machine_read(root, "/proc/meminfo");
	const char *at = strstr(text.text, key);

	return at != NULL ? strtoull(at + strlen(key), NULL, 10) : 0;
}

static void check_available(struct ctl_report *report)
{
	uint64_t kib = ctl_doctor_memory_kib(report->root, "MemAvailable:");
	struct ctl_text size = ctl_units_bytes((double)kib * 1024);

	if (kib >= AVAILABLE_KIB) {
		ctl_report_ok(report, "available", "%s", size.text);
	} else {
		ctl_report_bad(report, CTL_PROFILES_NONE, "available",
			       "%s\v"
			       "stop the processes that use it ('ps aux --sort -rss | head'), or "
			       "lower [storage] window",
			       size.text);
	}
}

static void check_numa(struct ctl_report *report)
{
	struct ctl_machine_text text =
		ctl_machine_read(report->root, "/sys/devices/system/node/online");
	cpu_set_t nodes = ctl_machine_cpus(text.text);

	if (CPU_COUNT(&nodes) <= 1) {
		ctl_report_ok(report, "NUMA", "one node");
	} else {
		ctl_report_ok(report, "NUMA",
			      "nodes %s: run cores, hugepages and NIC on the same one", text.text);
	}
}

void ctl_doctor_memory(struct ctl_report *report)
{
	report->area = "memory";
	check_hugepages(report);
	check_available(report);
	check_numa(report);
	ctl_doctor_swap(report);
}

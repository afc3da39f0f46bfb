/*
 * The parts of `quorate setup` that are settings of the kernel: huge pages, isolated CPUs and the
 * command line. This file only plans.
 */
#include "control/cli/doctor/doctor.h"
#include "control/cli/setup/setup.h"
#include "control/shared/base/units.h"

#include <stdlib.h>
#include <string.h>

/* Not vm.nr_hugepages, which counts pages of 1 GiB on a machine that has them as its default. */
#define PAGE_COUNT "/sys/kernel/mm/hugepages/hugepages-2048kB/nr_hugepages"
#define PAGE_BYTES (2ull << 20)
#define PAGES_DEFAULT 512
#define GRUB_MENU "/boot/grub/grub.cfg"

void ctl_setup_pages(struct ctl_plan *plan, uint64_t size_bytes)
{
	uint64_t reserved = strtoull(ctl_machine_read("", PAGE_COUNT).text, NULL, 10);
	uint64_t memory_bytes = ctl_doctor_memory_kib("", "MemTotal:") << 10;
	uint64_t pages = size_bytes / PAGE_BYTES + (size_bytes % PAGE_BYTES != 0);

	if (size_bytes == CTL_SETUP_PAGES_DEFAULT) {
		if (ctl_plan_owns(CTL_SETUP_PAGES))
			return;
		pages = reserved > PAGES_DEFAULT ? reserved : PAGES_DEFAULT;
	}
	if (!ctl_machine_has("", PAGE_COUNT)) {
		(void)ctl_plan_refuse(plan,
				      "this kernel has no huge pages of 2 MiB: boot one that has "
				      "CONFIG_HUGETLBFS=y");
		return;
	}
	if (pages > memory_bytes / PAGE_BYTES * 3 / 4) {
		(void)ctl_plan_refuse(plan,
				      "%s of huge pages would leave the system too little of its "
				      "%s: give --huge-pages at most three quarters of that",
				      ctl_units_bytes((double)pages * PAGE_BYTES).text,
				      ctl_units_bytes((double)memory_bytes).text);
		return;
	}
	ctl_plan_say(plan, "Huge pages: reserve %s",
		     ctl_units_bytes((double)pages * PAGE_BYTES).text);
	if (ctl_plan_write(plan, CTL_SETUP_PAGES, "w " PAGE_COUNT " - - - - %llu",
			   (unsigned long long)pages) ||
	    reserved < pages)
		ctl_plan_run(plan, "systemd-tmpfiles --create " CTL_SETUP_PAGES);
}

bool ctl_setup_pages_are_short(void)
{
	struct ctl_machine_text line = ctl_machine_read("", CTL_SETUP_PAGES);
	const char *wanted = strrchr(line.text, ' ');

	return wanted != NULL && strtoull(ctl_machine_read("", PAGE_COUNT).text, NULL, 10) <
					 strtoull(wanted, NULL, 10);
}

void ctl_setup_kernel_words(struct ctl_plan *plan, const char *path, const char *words)
{
	if (!ctl_machine_has("", GRUB_MENU)) {
		if (ctl_machine_file_has("/proc/cmdline", words))
			return;
		ctl_plan_say(plan, "  This machine has no GRUB. Add to the kernel command line: %s",
			     words);
		plan->lacks_words = true;
		return;
	}
	ctl_plan_say(plan, "  boot   with %s", words);
	if (ctl_plan_write(plan, path, "GRUB_CMDLINE_LINUX=\"$GRUB_CMDLINE_LINUX %s\"", words) ||
	    !ctl_machine_file_has(GRUB_MENU, words))
		plan->needs_grub = true;
}

/* The kernel ignores a second list of isolated CPUs that differs from the first. */
static void refuse_other_isolation(struct ctl_plan *plan)
{
	glob_t files = ctl_machine_list("", "/etc/default/grub.d/*.cfg");

	for (size_t i = 0; i <= files.gl_pathc; i++) {
		const char *path = i < files.gl_pathc ? files.gl_pathv[i] : "/etc/default/grub";

		if (!ctl_plan_owns(path) && (ctl_machine_file_has(path, "isolcpus=") ||
					     ctl_machine_file_has(path, "nohz_full="))) {
			(void)ctl_plan_refuse(plan,
					      "%s already isolates CPUs: remove isolcpus and "
					      "nohz_full there, or leave out --cpus",
					      path);
		}
	}
	globfree(&files);
}

void ctl_setup_cpus(struct ctl_plan *plan, const char *list)
{
	struct ctl_machine_text online = ctl_machine_read("", "/sys/devices/system/cpu/online");
	cpu_set_t isolated =
		ctl_machine_cpus(ctl_machine_read("", "/sys/devices/system/cpu/isolated").text);
	cpu_set_t present = ctl_machine_cpus(online.text);
	cpu_set_t wanted = ctl_machine_cpus(list);
	cpu_set_t absent = ctl_machine_cpus_without(&wanted, &present);
	struct ctl_cpus_text cpus = ctl_machine_cpus_text(&wanted);
	struct ctl_machine_text words =
		ctl_machine_path("",
				 "isolcpus=managed_irq,domain,%s nohz_full=%s rcu_nocbs=%s "
				 "cpufreq.default_governor=performance",
				 cpus.text, cpus.text, cpus.text);

	if (CPU_COUNT(&wanted) == 0 || CPU_COUNT(&absent) != 0 || CPU_ISSET(0, &wanted) ||
	    strchr(cpus.text, '.') != NULL) {
		(void)ctl_plan_refuse(plan,
				      "cannot isolate CPUs '%s': give a short list such as 2,3 or "
				      "4-7, and leave CPU 0 to the system (online: %s)",
				      list, online.text);
		return;
	}
	refuse_other_isolation(plan);
	ctl_plan_say(plan, "CPUs: isolate %s, and run all at full speed", cpus.text);
	ctl_setup_kernel_words(plan, CTL_SETUP_CPUS, words.text);
	plan->needs_reboot |= !CPU_EQUAL(&wanted, &isolated);
}

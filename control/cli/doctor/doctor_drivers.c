/*
 * What a card's DPDK driver needs on a machine besides the card: its plugin, firmware and kernel
 * modules. DPDK reports each of these only as a failed probe. Owns no state.
 */
#include "control/cli/doctor/doctor.h"

#include <fnmatch.h>
#include <string.h>

#define PLUGINS "/usr/lib/*/dpdk/pmds-*"

static const struct need {
	const char *module; /* the kernel's driver for the same card */
	const char *plugin;
	const char *rdma; /* the kernel module through which DPDK reaches the card, or NULL */
} needs[] = {
	{"mlx5_core", "mlx5", "mlx5_ib"},
	{"mlx4_core", "mlx4", "mlx4_ib"},
	{"ice", "ice", NULL},
	{"i40e", "i40e", NULL},
	{"iavf", "iavf", NULL},
	{"ixgbe", "ixgbe", NULL},
	{"ixgbevf", "ixgbe", NULL},
	{"bnxt_en", "bnxt", NULL},
	{"ena", "ena", NULL},
	{"gve", "gve", NULL},
};

static const struct need *find_need(const char *module)
{
	for (size_t i = 0; i < sizeof(needs) / sizeof(needs[0]); i++) {
		if (strcmp(needs[i].module, module) == 0)
			return &needs[i];
	}
	return NULL;
}

/* A card on vfio-pci has left its kernel driver, but modprobe's index still names that driver. */
static const struct need *need_of(const char *root, const struct ctl_card *card)
{
	struct ctl_machine_text alias =
		ctl_machine_read(root, "/sys/bus/pci/devices/%s/modalias", card->address);
	struct ctl_machine_text release = ctl_machine_read(root, "/proc/sys/kernel/osrelease");
	FILE *index = fopen(
		ctl_machine_path(root, "/lib/modules/%s/modules.alias", release.text).text, "re");
	const struct need *need = find_need(card->driver);
	char pattern[128];
	char module[64];
	char line[256];

	while (index != NULL && need == NULL && fgets(line, sizeof(line), index) != NULL) {
		if (sscanf(line, "alias %127s %63s", pattern, module) == 2 &&
		    fnmatch(pattern, alias.text, 0) == 0)
			need = find_need(module);
	}
	if (index != NULL)
		(void)fclose(index);
	return need;
}

void ctl_doctor_needs(struct ctl_report *report, const struct ctl_card *card)
{
	const char *root = report->root;
	const struct need *need = need_of(root, card);

	if (need == NULL)
		return;
	/* A DPDK that was built from source has its plugins elsewhere, so this only warns. */
	if (ctl_machine_has_match(root, PLUGINS) &&
	    !ctl_machine_has_match(root, PLUGINS "/librte_net_%s.so*", need->plugin)) {
		ctl_report_bad(
			report, CTL_PROFILES_NONE, "DPDK driver",
			"%s needs net_%s, which is not installed\vapt-get install librte-meta-net",
			card->address, need->plugin);
	}
	if (need->rdma != NULL &&
	    !ctl_machine_has(root, "/sys/bus/pci/devices/%s/infiniband_verbs", card->address)) {
		ctl_report_bad(report, CTL_PROFILES_BARE_METAL, "RDMA verbs",
			       "%s has no verbs device\vapt-get install rdma-core && modprobe -a "
			       "ib_uverbs %s, and leave the card bound to %s",
			       card->address, need->rdma, need->module);
	}
	if (strcmp(need->plugin, "mlx4") == 0 &&
	    ctl_machine_read(root, "/sys/module/mlx4_core/parameters/log_num_mgm_entry_size")
			    .text[0] != '-') {
		ctl_report_bad(
			report, CTL_PROFILES_NONE, "flow steering",
			"%s needs it, unless a hypervisor provides it\vadd 'options mlx4_core "
			"log_num_mgm_entry_size=-1' to /etc/modprobe.d/mlx4_core.conf, and reboot",
			card->address);
	}
	/* Unlike the kernel, Debian's DPDK reads no compressed firmware. */
	if (strcmp(need->plugin, "ice") == 0 &&
	    !ctl_machine_has(root, "/lib/firmware/intel/ice/ddp/ice.pkg") &&
	    !ctl_machine_has(root, "/lib/firmware/updates/intel/ice/ddp/ice.pkg")) {
		ctl_report_bad(report, CTL_PROFILES_BARE_METAL, "firmware",
			       "%s needs /lib/firmware/intel/ice/ddp/ice.pkg\v%s", card->address,
			       ctl_machine_has_match(root, "/lib/firmware/intel/ice/ddp/ice.pkg.*")
				       ? "decompress the file beside it, with xzcat or zstdcat"
				       : "install it from non-free-firmware: firmware-misc-nonfree "
					 "on Debian 12, firmware-intel-misc on 13");
	}
	if (strcmp(need->plugin, "ena") == 0 && strcmp(card->driver, "igb_uio") != 0) {
		ctl_report_bad(
			report, CTL_PROFILES_NONE, "write combining",
			"%s is slow without it, and the standard vfio-pci has none\vuse Amazon's "
			"patch for vfio-pci, igb_uio with wc_activate=1, or link = af_xdp",
			card->address);
	}
}

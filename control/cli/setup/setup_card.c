/*
 * The network card of `quorate setup`. This file only plans.
 *
 * Setup takes only a card that the kernel does not use at all. That covers the default route and
 * the operator's login, without a guess at the path that either takes through bonds, bridges,
 * tunnels and routing rules, or at a login that sudo or tmux hides.
 */
#include "control/cli/doctor/doctor.h"
#include "control/cli/setup/setup.h"

#include <stdlib.h>
#include <string.h>

#define DEVICES "/sys/bus/pci/devices/"
#define IOMMU_WORDS "intel_iommu=on iommu=pt" /* AMD's IOMMU is on by default */
#define UNIT CTL_SETUP_UNITS CTL_SETUP_CARD_UNIT

/* The arguments are the card's address, twice, and its modalias. */
#define UNIT_TEXT                                                                                  \
	"[Unit]\n"                                                                                 \
	"Description=Quorate, its network card\n"                                                  \
	"Documentation=man:quorate(1)\n"                                                           \
	"DefaultDependencies=no\n"                                                                 \
	"After=systemd-modules-load.service\n"                                                     \
	"Before=sysinit.target network-pre.target\n"                                               \
	"Wants=network-pre.target\n"                                                               \
	"ConditionPathExists=" DEVICES "%s/iommu_group\n"                                          \
	"\n"                                                                                       \
	"[Service]\n"                                                                              \
	"Type=oneshot\n"                                                                           \
	"RemainAfterExit=yes\n"                                                                    \
	"TimeoutSec=120\n"                                                                         \
	"Environment=CARD=%s\n"                                                                    \
	"# New hardware can move another device to this address.\n"                                \
	"ExecCondition=grep -qxF %s " DEVICES "${CARD}/modalias\n"                                 \
	"ExecStart=modprobe vfio-pci\n"                                                            \
	"ExecStart=sh -ec 'cd " DEVICES "${CARD}; echo vfio-pci >driver_override; "                \
	"[ ! driver -ef /sys/bus/pci/drivers/vfio-pci ] || exit 0; "                               \
	"[ ! -e driver ] || echo ${CARD} >driver/unbind; "                                         \
	"echo ${CARD} >/sys/bus/pci/drivers/vfio-pci/bind'\n"                                      \
	"ExecStopPost=sh -ec 'cd " DEVICES "${CARD}; "                                             \
	"grep -qx vfio-pci driver_override || exit 0; echo >driver_override; "                     \
	"[ ! -e driver ] || echo ${CARD} >driver/unbind; "                                         \
	"echo ${CARD} >/sys/bus/pci/drivers_probe'\n"                                              \
	"\n"                                                                                       \
	"[Install]\n"                                                                              \
	"WantedBy=sysinit.target"

/* As in scripts/systemd/device.conf. */
#define CAPABILITIES "CAP_BPF CAP_DAC_OVERRIDE CAP_PERFMON CAP_SYS_ADMIN CAP_SYS_RAWIO"

static const char *last_part(const char *path)
{
	return strrchr(path, '/') + 1;
}

/* What the lines of `ip -oneline route` say of an interface; NULL: nothing. */
static const char *use_by_routes(char *routes, const char *interface)
{
	struct ctl_machine_text word = ctl_machine_path("", " dev %s ", interface);
	const char *use = NULL;
	const char *line;

	while ((line = strsep(&routes, "\n")) != NULL) {
		if (strstr(ctl_machine_path("", "%s ", line).text, word.text) == NULL)
			continue;
		if (strncmp(line, "default ", 8) == 0)
			return "carries a default route";
		/* Every interface that is up has these. */
		if (strncmp(line, "fe80::", 6) != 0 && strncmp(line, "local fe80::", 12) != 0 &&
		    strncmp(line, "anycast fe80::", 14) != 0 && strstr(line, "ff00::/8 ") == NULL)
			use = "has an address or a route, and may carry this login";
	}
	return use;
}

static bool check_interface(struct ctl_plan *plan, const char *address, const char *interface)
{
	glob_t uppers = ctl_machine_list("", "/sys/class/net/%s/upper_*", interface);
	char *routes = ctl_plan_query(plan, "ip -oneline route show table all");
	char *sockets = ctl_plan_query(plan, "ss --no-header --tcp --numeric state established");
	struct ctl_machine_text upper;
	const char *use = use_by_routes(routes, interface);

	if (use == NULL && uppers.gl_pathc > 0) {
		upper = ctl_machine_path("", "serves %s, which may carry a route or this login",
					 last_part(uppers.gl_pathv[0]) + strlen("upper_"));
		use = upper.text;
	}
	/* ss shows the interface of a link-local address, which needs no other route. */
	if (use == NULL && sockets != NULL &&
	    strstr(sockets, ctl_machine_path("", "%%%s:", interface).text) != NULL)
		use = "has a connection, which may be this login";
	if (use != NULL) {
		(void)ctl_plan_refuse(plan,
				      "card %s (%s) %s: choose a card that the system's network "
				      "configuration does not use",
				      address, interface, use);
	}
	globfree(&uppers);
	free(routes);
	free(sockets);
	return use == NULL;
}

static bool check_unused(struct ctl_plan *plan, const struct ctl_card *card)
{
	glob_t interfaces = ctl_machine_list("", "/sys/class/net/*");
	bool unused = true;
	bool seen = false;

	for (size_t i = 0; unused && i < interfaces.gl_pathc; i++) {
		const char *interface = last_part(interfaces.gl_pathv[i]);

		if (strcmp(ctl_doctor_card("", interface).address, card->address) == 0) {
			seen = true;
			unused = check_interface(plan, card->address, interface);
		}
	}
	globfree(&interfaces);
	if (!seen && card->driver[0] != '\0' && !card->is_for_dpdk) {
		return ctl_plan_refuse(plan,
				       "card %s has the driver %s but no interface here, so "
				       "another network namespace may use it: choose another card",
				       card->address, card->driver);
	}
	if (unused && !card->is_shared &&
	    ctl_machine_has("", DEVICES "%s/virtfn0", card->address)) {
		return ctl_plan_refuse(plan,
				       "card %s has virtual functions, which need its driver: "
				       "choose one of them",
				       card->address);
	}
	return unused;
}

/* vfio opens a group only if the kernel drives none of its devices, except bridges. */
static void check_group(struct ctl_plan *plan, const char *address)
{
	glob_t members = ctl_machine_list("", DEVICES "%s/iommu_group/devices/*", address);

	for (size_t i = 0; i < members.gl_pathc; i++) {
		const char *member = last_part(members.gl_pathv[i]);
		struct ctl_machine_text driver = ctl_machine_link("", DEVICES "%s/driver", member);

		if (strcmp(member, address) != 0 && driver.text[0] != '\0' &&
		    strcmp(driver.text, "vfio-pci") != 0 && strcmp(driver.text, "pci-stub") != 0 &&
		    strcmp(driver.text, "pcieport") != 0) {
			(void)ctl_plan_refuse(plan,
					      "card %s shares its IOMMU group with %s, which the "
					      "kernel drives (%s): choose another card or slot",
					      address, member, driver.text);
		}
	}
	globfree(&members);
}

/* Give back the card of an earlier run, if that is another one. */
static bool plan_release(struct ctl_plan *plan, const char *address)
{
	if (!ctl_plan_owns(UNIT) || ctl_plan_file_has(UNIT, address))
		return false;
	ctl_setup_require_no_node(plan, true);
	ctl_plan_run(plan, "systemctl disable --quiet --now " CTL_SETUP_CARD_UNIT);
	return true;
}

static void plan_binding(struct ctl_plan *plan, const struct ctl_card *card)
{
	bool has_iommu = ctl_machine_has("", DEVICES "%s/iommu_group", card->address);
	bool changed;

	if (!has_iommu && ctl_plan_file_has("/proc/cmdline", IOMMU_WORDS)) {
		(void)ctl_plan_refuse(plan, "the kernel has found no IOMMU, which vfio needs: "
					    "switch on VT-d or AMD-Vi in the firmware");
	}
	check_group(plan, card->address);
	ctl_plan_say(plan, "Card %s: bind it to vfio-pci; the kernel then has no interface for it",
		     card->address);
	ctl_setup_kernel_words(plan, CTL_SETUP_IOMMU, IOMMU_WORDS);
	(void)plan_release(plan, card->address);
	changed = ctl_plan_write(plan, UNIT, UNIT_TEXT, card->address, card->address,
				 ctl_machine_read("", DEVICES "%s/modalias", card->address).text);
	if (changed ||
	    !ctl_machine_has("", CTL_SETUP_UNITS "sysinit.target.wants/" CTL_SETUP_CARD_UNIT))
		ctl_plan_run(plan, "systemctl enable --quiet " CTL_SETUP_CARD_UNIT);
	if (has_iommu && strcmp(card->driver, "vfio-pci") != 0) {
		ctl_plan_run(plan, "systemctl restart " CTL_SETUP_CARD_UNIT);
	} else if (has_iommu && changed) { /* a restart would take the card from a running node */
		ctl_plan_run(plan, "systemctl start " CTL_SETUP_CARD_UNIT);
	}
	plan->needs_reboot |= !has_iommu;
}

void ctl_setup_card(struct ctl_plan *plan, const char *name)
{
	struct ctl_card card = ctl_doctor_card("", name);
	bool changed = false;

	if (card.address[0] == '\0') {
		(void)ctl_plan_refuse(
			plan,
			"'%s' is no PCI network card here: 'quorate doctor' lists "
			"the cards; one that is bound to vfio-pci has only its address",
			name);
		return;
	}
	if (!check_unused(plan, &card))
		return;
	if (card.is_shared) {
		ctl_plan_say(plan, "Card %s: it keeps its driver %s, which DPDK works through",
			     card.address, card.driver);
		changed = plan_release(plan, card.address) && ctl_plan_remove(plan, UNIT);
	} else {
		plan_binding(plan, &card);
	}
	/* An operator's own copy stays. */
	if (!ctl_machine_has("", CTL_SETUP_CAPABILITIES) || ctl_plan_owns(CTL_SETUP_CAPABILITIES)) {
		changed |= ctl_plan_write(plan, CTL_SETUP_CAPABILITIES,
					  "[Service]\nAmbientCapabilities=" CAPABILITIES
					  "\nCapabilityBoundingSet=" CAPABILITIES);
	}
	if (changed)
		ctl_plan_run(plan, "systemctl daemon-reload");
}

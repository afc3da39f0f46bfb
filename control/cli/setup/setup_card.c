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
#define UNSAFE_LINE "ExecStart=sh -ec 'echo Y >" CTL_NOIOMMU_MODE "'\n"

/* Arguments: the address, a file that must exist, the address, the modalias, UNSAFE_LINE or "". */
#define UNIT_TEXT                                                                                  \
	"[Unit]\n"                                                                                 \
	"Description=Quorate, its network card\n"                                                  \
	"Documentation=man:quorate(1)\n"                                                           \
	"DefaultDependencies=no\n"                                                                 \
	"After=systemd-modules-load.service\n"                                                     \
	"Before=sysinit.target network-pre.target\n"                                               \
	"Wants=network-pre.target\n"                                                               \
	"ConditionPathExists=" DEVICES "%s/%s\n"                                                   \
	"\n"                                                                                       \
	"[Service]\n"                                                                              \
	"Type=oneshot\n"                                                                           \
	"RemainAfterExit=yes\n"                                                                    \
	"TimeoutSec=120\n"                                                                         \
	"Environment=CARD=%s\n"                                                                    \
	"# New hardware can move another device to this address.\n"                                \
	"ExecCondition=grep -qxF %s " DEVICES "${CARD}/modalias\n"                                 \
	"ExecStart=modprobe vfio-pci\n%s"                                                          \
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

/* For a card that is plugged in after the boot. The arguments are its address and its unit. */
#define RULE_TEXT                                                                                  \
	"\nACTION==\"add\", SUBSYSTEM==\"pci\", KERNEL==\"%s\", DRIVER!=\"vfio-pci\", "            \
	"PROGRAM==\"/bin/systemctl is-active sysinit.target\", "                                   \
	"RUN+=\"/bin/systemctl --no-block restart %s\""

/* As in scripts/systemd/device.conf. */
#define CAPABILITIES "CAP_BPF CAP_DAC_OVERRIDE CAP_PERFMON CAP_SYS_ADMIN CAP_SYS_RAWIO"

/* Each card has its own unit, so that a bond's other card is bound even if one is missing. */
static const char *const units[DP_CONFIG_DEVICES_MAX] = {CTL_SETUP_UNITS CTL_SETUP_CARD_UNIT,
							 CTL_SETUP_UNITS CTL_SETUP_CARD2_UNIT};

struct request {
	struct ctl_card cards[DP_CONFIG_DEVICES_MAX]; /* the second one may have no address */
	bool no_iommu;
	bool has_words; /* the plan has the kernel's words for the IOMMU */
};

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
static void check_group(struct ctl_plan *plan, const char *address, const char *partner)
{
	glob_t members = ctl_machine_list("", DEVICES "%s/iommu_group/devices/*", address);

	for (size_t i = 0; i < members.gl_pathc; i++) {
		const char *member = last_part(members.gl_pathv[i]);
		struct ctl_machine_text driver = ctl_machine_link("", DEVICES "%s/driver", member);

		if (strcmp(member, address) != 0 && strcmp(member, partner) != 0 &&
		    driver.text[0] != '\0' && strcmp(driver.text, "vfio-pci") != 0 &&
		    strcmp(driver.text, "pci-stub") != 0 && strcmp(driver.text, "pcieport") != 0) {
			(void)ctl_plan_refuse(plan,
					      "card %s shares its IOMMU group with %s, which the "
					      "kernel drives (%s): choose another card or slot",
					      address, member, driver.text);
		}
	}
	globfree(&members);
}

static bool needs_binding(const struct ctl_card *card)
{
	return card->address[0] != '\0' && !card->is_shared;
}

/* Give back the card of an earlier run, if that is another one. */
static bool plan_release(struct ctl_plan *plan, const char *unit, const struct ctl_card *card)
{
	if (!ctl_plan_owns(unit) ||
	    (needs_binding(card) && ctl_machine_file_has(unit, card->address)))
		return false;
	ctl_plan_run(plan, "systemctl disable --quiet --now %s", last_part(unit));
	if (!needs_binding(card))
		(void)ctl_plan_remove(plan, unit);
	return true;
}

/* Returns true if the card is to be bound without an IOMMU. */
static bool plan_iommu(struct ctl_plan *plan, struct request *request, const char *address)
{
	bool has_iommu = ctl_machine_has("", DEVICES "%s/iommu_group", address) &&
			 strcmp(ctl_machine_read("", DEVICES "%s/iommu_group/name", address).text,
				"vfio-noiommu") != 0;

	if (!has_iommu && request->no_iommu && ctl_doctor_has_noiommu("")) {
		ctl_plan_say(plan, "  UNSAFE without an IOMMU: " CTL_NOIOMMU_RISK);
		return true;
	}
	if (!has_iommu && (request->no_iommu || ctl_doctor_lacks_iommu("") ||
			   ctl_machine_file_has("/proc/cmdline", IOMMU_WORDS))) {
		return ctl_plan_refuse(plan, "card %s has no IOMMU, which vfio needs: %s", address,
				       ctl_doctor_noiommu_advice(""));
	}
	if (!request->has_words)
		ctl_setup_kernel_words(plan, CTL_SETUP_IOMMU, IOMMU_WORDS);
	request->has_words = true;
	plan->needs_reboot |= !has_iommu;
	return false;
}

static void plan_binding(struct ctl_plan *plan, struct request *request, uint32_t index)
{
	const struct ctl_card *card = &request->cards[index];
	const char *unit = last_part(units[index]);
	bool is_unsafe;
	bool changed;

	check_group(plan, card->address, request->cards[1 - index].address);
	ctl_plan_say(plan, "Card %s: bind it to vfio-pci; the kernel then has no interface for it",
		     card->address);
	is_unsafe = plan_iommu(plan, request, card->address);
	changed = ctl_plan_write(plan, units[index], UNIT_TEXT, card->address,
				 is_unsafe ? "modalias" : "iommu_group", card->address,
				 ctl_machine_read("", DEVICES "%s/modalias", card->address).text,
				 is_unsafe ? UNSAFE_LINE : "");
	if (changed || !ctl_machine_has("", CTL_SETUP_UNITS "sysinit.target.wants/%s", unit))
		ctl_plan_run(plan, "systemctl enable --quiet %s", unit);
	if (!is_unsafe && !ctl_machine_has("", DEVICES "%s/iommu_group", card->address))
		return; /* the next boot binds the card */
	if (strcmp(card->driver, "vfio-pci") != 0) {
		ctl_plan_run(plan, "systemctl restart %s", unit);
	} else if (changed) { /* a restart would take the card from a running node */
		ctl_plan_run(plan, "systemctl start %s", unit);
	}
}

/* Setup installs no packages, so it only names what the card's driver lacks. */
static void say_needs(struct ctl_plan *plan, const struct ctl_card *card)
{
	struct ctl_report report = {.root = ""};

	ctl_doctor_needs(&report, card);
	for (size_t i = 0; i < report.count; i++) {
		ctl_plan_say(plan, "  Left to you, %s: %s: %s", report.checks[i].name,
			     report.checks[i].value, report.checks[i].fix);
	}
	ctl_report_fini(&report);
}

/* Returns how many cards `names` has, or 0 after a refusal. */
static uint32_t find_cards(struct ctl_plan *plan, const char *names, struct ctl_card *ret_cards)
{
	struct dp_devices devices = dp_config_devices(names);

	for (uint32_t i = 0; i < devices.count; i++) {
		ret_cards[i] = ctl_doctor_card("", devices.names[i]);
		if (ret_cards[i].address[0] == '\0') {
			return ctl_plan_refuse(
				plan,
				"'%s' is no PCI network card here: 'quorate doctor' lists "
				"the cards; one that is bound to vfio-pci has only its address",
				devices.names[i]);
		}
		if (!check_unused(plan, &ret_cards[i]))
			return 0;
	}
	if (strcmp(ret_cards[0].address, ret_cards[1].address) == 0) {
		return ctl_plan_refuse(plan,
				       "'%s' is no PCI network card, nor two with different "
				       "addresses: 'quorate doctor' lists the cards",
				       names);
	}
	return devices.count;
}

void ctl_setup_cards(struct ctl_plan *plan, const char *names, bool no_iommu)
{
	struct request request = {.no_iommu = no_iommu};
	uint32_t count = find_cards(plan, names, request.cards);
	struct ctl_machine_text rules = {""};
	bool changed = false;

	if (count == 0)
		return;
	/* All releases come first, because a card may move from one unit to the other. */
	for (uint32_t i = 0; i < DP_CONFIG_DEVICES_MAX; i++) {
		request.no_iommu |= ctl_machine_file_has(units[i], CTL_NOIOMMU_MODE);
		changed |= plan_release(plan, units[i], &request.cards[i]);
	}
	if (changed)
		ctl_setup_require_no_node(plan, true);
	for (uint32_t i = 0; i < count; i++) {
		const struct ctl_card *card = &request.cards[i];

		if (card->is_shared) {
			ctl_plan_say(plan,
				     "Card %s: it keeps its driver %s, which DPDK works through",
				     card->address, card->driver);
		} else {
			plan_binding(plan, &request, i);
			rules = ctl_machine_path(rules.text, RULE_TEXT, card->address,
						 last_part(units[i]));
		}
		say_needs(plan, card);
	}
	if (rules.text[0] != '\0' && ctl_machine_has("", "/etc/udev")) {
		(void)ctl_plan_write(plan, CTL_SETUP_HOTPLUG, "%s", rules.text);
	} else {
		(void)ctl_plan_remove(plan, CTL_SETUP_HOTPLUG);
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

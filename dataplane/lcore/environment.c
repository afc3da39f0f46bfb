/*
 * Starting DPDK. EAL keeps its state in globals of its own and can be started once in a process;
 * nothing here adds to that.
 *
 * A crash leaves EAL's files in run_dir/dpdk/PREFIX; the next start with the same prefix removes
 * them. The files are locked while the process lives.
 */
#include "dataplane/lcore/environment.h"

#include "consensus/base/assert.h"
#include "dataplane/config/text.h"
#include "dataplane/host/numa.h"
#include "dataplane/lcore/cpus.h"
#include "dataplane/lcore/memory.h"
#include "dataplane/lcore/plan.h"
#include "dataplane/port/plugin.h"
#include "dataplane/port/vdev.h"

#include <rte_alarm.h>
#include <rte_cycles.h>
#include <rte_eal.h>
#include <rte_errno.h>
#include <rte_hypervisor.h>
#include <rte_log.h>
#include <rte_memory.h>
#include <rte_vfio.h>

#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <mntent.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#define ARGUMENTS_MAX 96
#define LCORES_TEXT_MAX 4096
#define CARD_TEXT_MAX (DP_CONFIG_DEVICE_MAX + DP_CONFIG_DEVICE_ARGS_MAX)
#define MIB ((uint64_t)1 << 20)
#define ALARM_POLL_US 100u
#define ALARM_POLLS_MAX 10000u /* a second */

/* NOLINTNEXTLINE(misc-redundant-expression): the two come from different projects */
_Static_assert(DP_NUMA_NONE == SOCKET_ID_ANY, "pool_socket goes to DPDK");

struct arguments {
	int count;
	char *list[ARGUMENTS_MAX + 1]; /* EAL may reorder them, but does not write to them */
	unsigned card_count;
	char cards[DP_CONFIG_NODES_MAX * DP_CONFIG_DEVICES_MAX][CARD_TEXT_MAX];
	char memory[2 * RTE_MAX_NUMA_NODES + 24];
	char lcores[LCORES_TEXT_MAX];
	char huge[512]; /* where a hugetlbfs is mounted */
};

/* ---- run_dir ---- */

enum qr_error dp_environment_run_dir(const char *path, struct dp_problem *ret_problem)
{
	struct stat status;

	if (!dp_config_make_path(path) || lstat(path, &status) != 0) {
		return dp_refuse(
			ret_problem, errno == EACCES || errno == EPERM ? QR_DENIED : QR_IO,
			"%s: cannot be created (%s): set [dataplane] run_dir to a directory "
			"that you may write",
			path, strerrordesc_np(errno));
	}
	if (S_ISDIR(status.st_mode) && geteuid() == 0 && status.st_uid != 0) {
		return dp_refuse(
			ret_problem, QR_DENIED,
			"%s belongs to user %u, who could pose as a node: if that is the user "
			"of the units, start it with 'runuser -u quorate -- quorated ...'; "
			"otherwise set [dataplane] run_dir to a directory of your own",
			path, status.st_uid);
	}
	if (!S_ISDIR(status.st_mode) || status.st_uid != geteuid() ||
	    (status.st_mode & (S_IWGRP | S_IWOTH)) != 0) {
		return dp_refuse(
			ret_problem, QR_DENIED,
			"%s: others may write there, and could pose as a node: remove it, or "
			"set [dataplane] run_dir to a directory of your own",
			path);
	}
	return QR_OK;
}

/* ---- EAL's command line ---- */

static void add(struct arguments *arguments, const char *text)
{
	QR_ASSERT(arguments->count < ARGUMENTS_MAX);
	memcpy(&arguments->list[arguments->count++], &text, sizeof(text));
}

static void name_prefix(qr_nodes hosted, char *text, size_t text_bytes)
{
	struct dp_page page = {.text = text, .size_bytes = text_bytes};

	dp_put(&page, "node");
	dp_put_nodes(&page, hosted, "-");
}

/** EAL ends the process where a thread cannot move to its CPU. */
static enum qr_error check_pinned(const struct dp_plan *plan, const struct dp_cpus *pinned,
				  struct dp_problem *problem)
{
	struct dp_cpus reachable;
	char text[256];

	if (pinned->count != 0 && pinned->count < plan->lcores) {
		return dp_refuse(
			problem, QR_CONFIG,
			"[dataplane] lcore_list names %u CPU%s for %u polling threads: name "
			"more, or set lcores = %u",
			pinned->count, pinned->count == 1 ? "" : "s", plan->lcores, pinned->count);
	}
	dp_cpus_reachable(&reachable);
	for (uint32_t i = 0; i < pinned->count; i++) {
		if (dp_cpus_has(&reachable, pinned->list[i]))
			continue;
		return dp_refuse(
			problem, QR_CONFIG,
			"[dataplane] lcore_list names CPU %u, where this process may not run: "
			"choose from %s, or widen its cpuset (AllowedCPUs= of systemd, "
			"--cpuset-cpus of a container)",
			pinned->list[i],
			dp_cpus_print(&reachable, text, sizeof(text)) ? text : "the others");
	}
	return QR_OK;
}

/**
 * Lcore 0 is the main thread, 1.. the polling ones. Not pinned means: on every CPU that the process
 * may use, so that the kernel can move a thread away from a busy one.
 */
static enum qr_error map_lcores(const struct dp_plan *plan, struct arguments *arguments,
				struct dp_environment *environment, struct dp_problem *problem)
{
	struct dp_cpus allowed;
	struct dp_cpus pinned;
	struct dp_cpus isolated;
	char floating[1024];
	struct dp_page page = {.text = arguments->lcores, .size_bytes = sizeof(arguments->lcores)};
	enum qr_error error;

	dp_cpus_allowed(&allowed);
	dp_cpus_isolated(&isolated);
	dp_cpus_parse(plan->config->lcore_list, &pinned);
	if (!dp_cpus_print(&allowed, floating, sizeof(floating)))
		return QR_CONFIG;
	error = check_pinned(plan, &pinned, problem);
	if (error != QR_OK)
		return error;
	dp_put(&page, "0@(%s)", floating);
	for (uint32_t i = 0; i < plan->lcores && page.used_bytes < page.size_bytes; i++) {
		environment->isolated[i] =
			pinned.count != 0 && dp_cpus_has(&isolated, pinned.list[i]);
		if (pinned.count != 0) {
			dp_put(&page, ",%u@%u", i + 1, pinned.list[i]);
		} else {
			dp_put(&page, ",%u@(%s)", i + 1, floating);
		}
	}
	environment->lcore_count = plan->lcores;
	environment->spare_cpus = dp_cpus_spare(&pinned, &isolated);
	if (page.used_bytes < page.size_bytes)
		return QR_OK;
	return dp_refuse(problem, QR_CONFIG,
			 "too many lcores for a machine of %u CPUs: lower [dataplane] lcores",
			 allowed.count);
}

/**
 * Huge pages for DPDK need a hugetlbfs of that size of page that we may write, and enough free
 * ones. There can be several, of other sizes and of other users: DPDK is told which one to take.
 */
static bool find_huge(uint64_t memory_bytes, char *ret_directory, size_t directory_bytes)
{
	char line[2048];
	struct mntent mount;
	bool found = false;
	FILE *mounts;

	if (dp_memory_huge_free() * DP_HUGE_PAGE_BYTES < memory_bytes)
		return false;
	mounts = setmntent("/proc/mounts", "re");
	if (mounts == NULL)
		return false;
	while (!found && getmntent_r(mounts, &mount, line, sizeof(line)) != NULL) {
		struct statfs status;

		found = strcmp(mount.mnt_type, "hugetlbfs") == 0 &&
			strlen(mount.mnt_dir) < directory_bytes &&
			faccessat(AT_FDCWD, mount.mnt_dir, R_OK | W_OK, AT_EACCESS) == 0 &&
			statfs(mount.mnt_dir, &status) == 0 &&
			dp_memory_is_huge(&status, memory_bytes);
		if (found)
			(void)snprintf(ret_directory, directory_bytes, "%s", mount.mnt_dir);
	}
	(void)endmntent(mounts);
	return found;
}

/** Packet buffers belong beside the card, which writes them, and an arena beside its thread. */
static void choose_sockets(const struct dp_plan *plan, struct dp_environment *environment)
{
	qr_nodes hosted = plan->hosted;
	const struct dp_node_config *node = dp_config_node(plan->config, qr_nodes_take(&hosted));
	struct dp_cpus pinned;
	int socket = DP_NUMA_NONE;

	dp_cpus_parse(plan->config->lcore_list, &pinned);
	if (plan->link > DP_LINK_HOST) {
		const struct dp_devices devices = dp_config_devices(node->device);

		for (uint32_t i = 0; i < devices.count && socket == DP_NUMA_NONE; i++)
			socket = dp_numa_of_device("", devices.names[i]);
	}
	if (socket == DP_NUMA_NONE && pinned.count != 0)
		socket = dp_numa_of_cpu("", pinned.list[0]);
	environment->socket = socket;
	for (uint32_t i = 0; i < plan->lcores; i++) {
		environment->lcore_sockets[i] =
			i < pinned.count ? dp_numa_of_cpu("", pinned.list[i]) : socket;
	}
}

void dp_environment_place(struct dp_environment *environment, int socket, uint64_t huge_bytes)
{
	dp_numa_prefer(socket);
	if (socket != DP_NUMA_NONE && dp_memory_huge_free() * DP_HUGE_PAGE_BYTES >= huge_bytes &&
	    dp_numa_huge_pages("", socket, "free_hugepages") * DP_HUGE_PAGE_BYTES < huge_bytes)
		environment->short_sockets |= dp_numa_set_of(socket);
}

/** With -m alone, EAL would spread its pages by the lcores' numbers, and ignore their CPUs. */
static void add_memory(struct arguments *arguments, uint64_t memory_bytes,
		       struct dp_environment *environment)
{
	struct dp_page page = {.text = arguments->memory, .size_bytes = sizeof(arguments->memory)};
	bool huge = environment->huge;

	dp_environment_place(environment, environment->socket, huge ? memory_bytes : 0);
	environment->pool_socket =
		huge && environment->short_sockets == 0 && environment->socket < RTE_MAX_NUMA_NODES
			? environment->socket
			: DP_NUMA_NONE;
	if (huge) {
		add(arguments, "--huge-dir");
		add(arguments, arguments->huge);
	}
	for (int socket = 0; socket < environment->pool_socket; socket++)
		dp_put(&page, "0,");
	dp_put(&page, "%llu", (unsigned long long)((memory_bytes + MIB - 1) / MIB));
	/* Unlinked at once: a crash gives the pages back, too. */
	add(arguments, huge ? "--huge-unlink=always" : "--no-huge");
	add(arguments, environment->pool_socket != DP_NUMA_NONE ? "--socket-mem" : "-m");
	add(arguments, arguments->memory);
}

/** A bond can start with one of its cards. */
static enum qr_error add_cards(const struct dp_node_config *node, struct arguments *arguments,
			       struct dp_problem *problem)
{
	const struct dp_devices devices = dp_config_devices(node->device);
	int count_before = arguments->count;
	enum qr_error error = QR_CONFIG;

	for (uint32_t i = 0; i < devices.count; i++) {
		error = dp_vdev_check_pci(devices.names[i], problem->text, sizeof(problem->text));
		if (error == QR_OK) {
			char *card = arguments->cards[arguments->card_count++];

			(void)snprintf(card, CARD_TEXT_MAX, "%s%s%s", devices.names[i],
				       node->device_args[0] != '\0' ? "," : "", node->device_args);
			add(arguments, "-a");
			add(arguments, card);
		}
	}
	return arguments->count > count_before ? QR_OK : error;
}

static enum qr_error add_devices(const struct dp_plan *plan, struct arguments *arguments,
				 struct dp_problem *problem)
{
	enum qr_error error = QR_OK;

	/* Unasked, this driver takes over every interface of a Hyper-V guest that has no route. */
	if (rte_hypervisor_get() == RTE_HYPERVISOR_HYPERV &&
	    dp_plugin_load("librte_net_vdev_netvsc.so"))
		add(arguments, "--vdev=net_vdev_netvsc,ignore=1");
	if (plan->link != DP_LINK_PCI) {
		add(arguments, "--no-pci");
		add(arguments, "--iova-mode=va");
		return QR_OK;
	}
	for (uint32_t i = 0; i < plan->config->node_count && error == QR_OK; i++) {
		const struct dp_node_config *node = &plan->config->nodes[i];

		if (qr_nodes_has(plan->hosted, node->node))
			error = add_cards(node, arguments, problem);
	}
	return error;
}

static bool lacks_modules(void)
{
	return access("/sys/module", F_OK) != 0;
}

/*
 * EAL always probes for VFIO, fails if /sys/module is missing, as in systemd-nspawn, and has no
 * option against that. This definition overrides the shared library's, and treats a missing
 * /sys/module like a missing module. It is weak, so that a static DPDK keeps its own.
 */
__attribute__((weak)) int rte_vfio_enable(const char *modname)
{
	__typeof__(rte_vfio_enable) *original =
		__extension__(__typeof__(rte_vfio_enable) *) dlsym(RTLD_NEXT, "rte_vfio_enable");
	int result = original != NULL ? original(modname) : 0;

	return lacks_modules() ? 0 : result;
}

/** EAL sets no error number if another process has locked its files. */
static bool is_locked(const struct dp_environment *environment, const struct dp_plan *plan)
{
	char path[PATH_MAX];
	bool is_held;
	int fd;

	(void)snprintf(path, sizeof(path), "%s/dpdk/%s/config", plan->config->run_dir,
		       environment->prefix);
	fd = open(path, O_RDONLY | O_CLOEXEC);
	is_held = fd >= 0 && lockf(fd, F_TEST, 0) != 0;
	(void)close(fd);
	return is_held;
}

static enum qr_error explain(int error, const struct dp_environment *environment,
			     const struct dp_plan *plan, struct dp_problem *problem)
{
	if (error == EAGAIN && lacks_modules()) {
		return dp_refuse(problem, QR_UNSUPPORTED,
				 "this build of DPDK needs /sys/module: mount it, as with "
				 "'systemd-nspawn --bind-ro=/sys/module'");
	}
	if (error == EAGAIN || error == EALREADY || error == EEXIST ||
	    is_locked(environment, plan)) {
		return dp_refuse(problem, QR_LOCKED,
				 "DPDK in %s is in use by another process (prefix %s): end it, or "
				 "give a second cluster on this machine another name",
				 plan->config->run_dir, environment->prefix);
	}
	if (error == ENOMEM) {
		return dp_refuse(problem, QR_NO_MEMORY,
				 "DPDK found no memory: lower [dataplane] cores or lcores");
	}
	if (error == EINVAL && plan->link == DP_LINK_PCI && rte_eal_iova_mode() == RTE_IOVA_PA) {
		return dp_refuse(problem, QR_UNSUPPORTED,
				 "without an IOMMU, a NIC needs physical addresses: %s",
				 environment->huge
					 ? "start as root, or give the unit device.conf"
					 : "reserve huge pages, as `quorate doctor` advises");
	}
	/* Without the bus, EAL cannot parse the address of the NIC. */
	if (error == ENODEV && plan->link == DP_LINK_PCI &&
	    dp_plugin_is_missing(DP_PLUGIN_BUS_PCI, problem->text, sizeof(problem->text)))
		return QR_UNSUPPORTED;
	return dp_refuse(problem, QR_UNSUPPORTED, "DPDK did not start%s%s: see its messages above",
			 error != 0 ? ": " : "", error != 0 ? rte_strerror(error) : "");
}

enum qr_error dp_environment_start(const struct dp_plan *plan, uint64_t memory_bytes,
				   struct dp_environment *ret_environment,
				   struct dp_problem *ret_problem)
{
	struct arguments arguments = {.count = 0};
	enum qr_error error;

	memset(ret_environment, 0, sizeof(*ret_environment));
	name_prefix(plan->hosted, ret_environment->prefix, sizeof(ret_environment->prefix));
	ret_environment->huge = find_huge(memory_bytes, arguments.huge, sizeof(arguments.huge));
	choose_sockets(plan, ret_environment);
	add(&arguments, "quorated");
	add_memory(&arguments, memory_bytes, ret_environment);
	error = add_devices(plan, &arguments, ret_problem);
	if (error != QR_OK)
		return error;
	add(&arguments, "--file-prefix");
	add(&arguments, ret_environment->prefix);
	add(&arguments, "--log-level=warning");
	add(&arguments, "--log-level=lib.telemetry:error");
	add(&arguments, "--lcores");
	error = map_lcores(plan, &arguments, ret_environment, ret_problem);
	if (error != QR_OK)
		return error;
	add(&arguments, arguments.lcores);

	/* NOLINTNEXTLINE(concurrency-mt-unsafe): there is one thread yet */
	if (setenv("RUNTIME_DIRECTORY", plan->config->run_dir, 1) != 0)
		return QR_NO_MEMORY;
	/* Before init, so that not even its first words go to syslog or are chatter. */
	(void)rte_openlog_stream(stderr);
	rte_log_set_global_level(RTE_LOG_WARNING);
	if (rte_eal_init(arguments.count, arguments.list) < 0)
		return explain(rte_errno, ret_environment, plan, ret_problem);
	ret_environment->started = true;
	return QR_OK;
}

struct last_alarm {
	pthread_t thread;
	bool rang;
};

static void end_thread(void *context)
{
	struct last_alarm *alarm = context;

	alarm->thread = pthread_self();
	(void)pthread_cancel(alarm->thread); /* where it waits next, as DPDK ends its other one */
	__atomic_store_n(&alarm->rang, true, __ATOMIC_RELEASE); /* with end_interrupts */
}

/**
 * End DPDK's interrupt thread, which has the alarms. rte_eal_cleanup lets it run on and unmaps the
 * memory; but the thread goes over all its sources whenever one has come or gone, and memif's
 * driver leaves its listener there for good, in that memory.
 */
static void end_interrupts(void)
{
	static struct last_alarm alarm; /* the thread may come to it late */

	if (rte_eal_alarm_set(1, end_thread, &alarm) != 0)
		return;
	for (unsigned i = 0; i < ALARM_POLLS_MAX; i++) {
		if (__atomic_load_n(&alarm.rang, __ATOMIC_ACQUIRE)) {
			(void)pthread_join(alarm.thread, NULL);
			return;
		}
		rte_delay_us_sleep(ALARM_POLL_US);
	}
}

void dp_environment_stop(struct dp_environment *environment)
{
	if (environment->started) {
		end_interrupts();
		/* It complains of huge pages that the kernel has taken from a NIC in one go. */
		(void)rte_log_set_level(RTE_LOGTYPE_EAL, RTE_LOG_CRIT);
		(void)rte_eal_cleanup();
	}
	environment->started = false;
}

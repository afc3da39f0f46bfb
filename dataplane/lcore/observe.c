/* What a process shows of itself; see observe.h. Reads only. */
#include "dataplane/lcore/observe.h"

#include "dataplane/config/text.h"
#include "dataplane/lcore/internal.h"
#include "dataplane/lcore/security.h"
#include "storage/io/uring.h"

#include <linux/magic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/statfs.h>
#include <sys/statvfs.h>

#define LOAD_COUNTER(name, ...) .name = dp_load(&runner->counters.name),

static uint32_t lcore_of(const struct dp_process *process, const struct dp_runner *runner)
{
	for (uint32_t l = 0; l < process->environment.lcore_count; l++) {
		for (uint32_t r = 0; r < process->lcores[l].runner_count; r++) {
			if (process->lcores[l].runners[r] == runner)
				return l;
		}
	}
	return 0;
}

bool dp_process_view(struct dp_process *process, unsigned number, struct dp_core_view *ret_view)
{
	struct dp_runner *runner;

	if (number >= process->runner_count)
		return false;
	runner = &process->runners[number];
	*ret_view = (struct dp_core_view){
		.node = runner->host->node,
		.core = runner->number,
		.group_count = __atomic_load_n(&runner->attached_count, __ATOMIC_RELAXED),
		.lcore = lcore_of(process, runner),
		.place_count = dp_runner_places(runner),
		.recovered = __atomic_load_n(&runner->recovered, __ATOMIC_ACQUIRE),
		.is_slow = __atomic_load_n(&runner->is_slow, __ATOMIC_RELAXED),
		.conditions = dp_load(&runner->conditions),
		.ready_segments = __atomic_load_n(&runner->ready_segments, __ATOMIC_RELAXED),
		.dropped_segments = dp_load(&runner->dropped_segments),
		.stats = dp_core_stats(runner->core),
		.counters = {DP_COUNTERS(DP_STATS_NO_FIELD, LOAD_COUNTER, DP_STATS_NO_FIELD)},
		.device_writes = &runner->device_writes,
		.device_reads = &runner->device_reads,
	};
	return true;
}

bool dp_process_is_turning(struct dp_process *process)
{
	bool all = true;

	for (unsigned r = 0; r < process->runner_count; r++) {
		struct dp_runner *runner = &process->runners[r];
		uint64_t polls = dp_load(&dp_core_stats(runner->core)->polls);

		all = all && polls != runner->polls_seen;
		runner->polls_seen = polls;
	}
	return all;
}

bool dp_process_view_group(struct dp_process *process, unsigned number, uint32_t group,
			   struct wire_status_group *ret_status)
{
	struct dp_group_view view;

	if (number >= process->runner_count || group >= dp_runner_places(&process->runners[number]))
		return false;
	if (!dp_seqlock_read(&process->runners[number].views[group], &view) || view.vacant)
		return false;
	*ret_status = view.status;
	return true;
}

bool dp_process_view_use(struct dp_process *process, unsigned number, uint32_t group,
			 struct dp_group_use *ret_use)
{
	struct dp_group_view view;

	if (number >= process->runner_count || group >= dp_runner_places(&process->runners[number]))
		return false;
	if (!dp_seqlock_read(&process->runners[number].views[group], &view) || view.vacant)
		return false;
	*ret_use = view.use;
	return true;
}

bool dp_process_view_scrub(struct dp_process *process, unsigned number, uint32_t group,
			   struct dp_scrub_view *ret_view)
{
	const struct dp_partition *partition;
	const struct dp_published *published;
	struct dp_group_view view;
	struct dp_runner *runner;

	if (number >= process->runner_count || group >= dp_runner_places(&process->runners[number]))
		return false;
	runner = &process->runners[number];
	published = runner->host->published;
	if (!dp_seqlock_read(&runner->views[group], &view) || view.vacant)
		return false;
	partition = dp_roster_partition(published->roster, view.status.group);
	if (partition == NULL)
		return false;
	if (view.scrub.pass != published->scrub.pass)
		view.scrub = (struct dp_scrub_group){.pass = published->scrub.pass};
	*ret_view = (struct dp_scrub_view){.group = partition->config.group,
					   .partition = partition->config.partition,
					   .name = partition->config.name,
					   .seen = view.scrub};
	return true;
}

bool dp_process_view_port(struct dp_process *process, qr_node node, uint32_t number,
			  struct dp_port_view *ret_view)
{
	const struct dp_host *host = dp_process_host(process, node);

	if (host == NULL || number >= host->port_count)
		return false;
	ret_view->name = dp_port_name(host->ports[number]);
	ret_view->is_up = dp_port_is_up(host->ports[number]);
	dp_port_read_stats(host->ports[number], &ret_view->stats);
	return true;
}

bool dp_process_is_recovered(struct dp_process *process)
{
	for (uint32_t r = 0; r < process->runner_count; r++) {
		/* L1: acquire. Pairs with L0 in runner.c. */
		if (!__atomic_load_n(&process->runners[r].recovered, __ATOMIC_ACQUIRE))
			return false;
	}
	return true;
}

uint32_t dp_process_ready_segments(struct dp_process *process)
{
	uint32_t fewest = UINT32_MAX;

	for (uint32_t r = 0; r < process->runner_count; r++) {
		uint32_t ready =
			__atomic_load_n(&process->runners[r].ready_segments, __ATOMIC_RELAXED);

		fewest = ready < fewest ? ready : fewest;
	}
	return fewest;
}

qr_nodes dp_process_links(struct dp_process *process, qr_node node)
{
	const struct dp_host *host = dp_process_host(process, node);

	/* The main thread is the only one that publishes. */
	return host == NULL ? 0 : host->published->links_down;
}

int dp_process_cache_fd(struct dp_process *process, qr_node node)
{
	const struct dp_host *host = dp_process_host(process, node);

	return host != NULL ? host->shared.fd : -1;
}

struct dp_scrub_request dp_process_scrub_of(struct dp_process *process, qr_node node,
					    bool *ret_runs)
{
	const struct dp_host *host = dp_process_host(process, node);
	struct dp_scrub_request request = {0};

	*ret_runs = false;
	if (host == NULL)
		return request;
	request = host->published->scrub;
	for (uint8_t c = 0; c < process->config.cores; c++) {
		/* L2: acquire. Pairs with L3 in runner.c. */
		*ret_runs = *ret_runs || __atomic_load_n(&host->runners[c].scrub_ended,
							 __ATOMIC_ACQUIRE) != request.pass;
	}
	return request;
}

const char *dp_process_prefix(const struct dp_process *process)
{
	return process->environment.prefix;
}

/* ---- for a person ---- */

static void put_durability(struct dp_page *page, const struct dp_config *config)
{
	uint32_t lazy = 0;

	for (uint32_t i = 0; i < config->log_count; i++)
		lazy += config->logs[i].settings.durability == WIRE_DURABLE_MEMORY;
	if (lazy == 0) {
		dp_put(page, "durability   quorum on disk\n");
	} else {
		dp_put(page,
		       "durability   MEMORY ONLY for %u of %u logs: an acknowledged record can be "
		       "lost\n",
		       lazy, config->log_count);
	}
}

static void put_device(struct dp_page *page, const struct dp_host *host)
{
	struct store_device device = {.name = ""};
	struct statfs about;

	/* Recent kernels let tmpfs accept O_DIRECT, so nothing else gives tmpfs away. */
	if (statfs(host->config->data, &about) == 0 && about.f_type == TMPFS_MAGIC) {
		dp_put(page, "node %-2u      %s, MEMORY ONLY: a reboot empties tmpfs\n", host->node,
		       host->config->data);
		return;
	}
	store_device_probe(host->config->data, &device);
	dp_put(page, "node %-2u      %s%s, device %s: volatile cache %s, FUA %s\n", host->node,
	       host->config->data, host->directory.direct ? "" : ", DIRECT I/O OFF",
	       device.name[0] != '\0' ? device.name : "unknown",
	       device.volatile_cache ? "yes" : "no", device.fua ? "yes" : "no");
}

/** A partition that finds no space takes no records: the node says so before anybody tries. */
static void put_room(struct dp_page *page, const struct dp_process *process,
		     const struct dp_host *host)
{
	const struct dp_roster *roster = host->published->roster;
	uint64_t each_bytes = store_log_new_bytes(qr_blocks_for(process->config.ready_bytes));
	uint64_t empty = 0;
	uint64_t free_bytes;
	struct statvfs disk;

	for (uint32_t p = 0; roster != NULL && p < roster->count; p++)
		empty += roster->partitions[p].here && roster->partitions[p].segments.count == 0;
	if (statvfs(host->config->data, &disk) != 0)
		return;
	free_bytes = disk.f_bavail * disk.f_frsize;
	if (empty * each_bytes <= free_bytes)
		return;
	dp_put(page,
	       "             DISK FULL: %llu new partitions need %llu KiB, and %llu KiB are free; "
	       "until there is more, some of them take no records\n",
	       (unsigned long long)empty, (unsigned long long)(empty * each_bytes >> 10),
	       (unsigned long long)(free_bytes >> 10));
}

/** A NIC of its own is for speed, which ordinary pages cost. */
static void put_pages_advice(struct dp_page *page, const struct dp_process *process)
{
	/* The command is told how many there shall be in all. Each arena takes whole pages. */
	uint64_t pages = dp_memory_huge_taken() + process->runner_count + 1 +
			 process->budget.total_bytes / DP_HUGE_PAGE_BYTES;

	dp_put(page,
	       "             faster on huge pages: `dpdk-hugepages.py --setup %lluM`, and start "
	       "again\n",
	       (unsigned long long)(pages * DP_HUGE_PAGE_BYTES >> 20));
}

size_t dp_process_print(const struct dp_process *process, char *text, size_t text_bytes)
{
	struct dp_page page = {.text = text, .size_bytes = text_bytes};
	const struct dp_config *config = &process->config;
	bool huge = true;
	bool locked = true;

	for (uint32_t r = 0; r < process->runner_count; r++) {
		huge = huge && process->runners[r].memory.huge;
		locked = locked && process->runners[r].memory.locked;
	}
	dp_put(&page, "quorated %s, cluster %s, profile %s, link %s, idle %s, %u lcores\n",
	       QUORATE_VERSION, config->cluster, dp_profile_name(config->profile),
	       dp_link_name(process->plan.link), dp_idle_name(config->idle),
	       process->environment.lcore_count);
	dp_put(&page, "security     %s\n", dp_process_describe_security(process).text);
	put_durability(&page, config);
	dp_put(&page, "direct I/O   %s\n",
	       config->direct_io ? "on" : "OFF: through the page cache");
	if (store_uring_refusal() != 0)
		dp_put(&page, "             " STORE_THREADS_NOTICE "\n");
	for (uint32_t h = 0; h < process->host_count; h++) {
		put_device(&page, &process->hosts[h]);
		put_room(&page, process, &process->hosts[h]);
	}
	dp_put(&page, "telemetry    RUNTIME_DIRECTORY=%s dpdk-telemetry.py -f %s\n",
	       config->run_dir, process->environment.prefix);
	dp_put(&page, "memory       packet buffers on %s pages, arenas on %s pages, %s\n",
	       process->environment.huge ? "huge" : "ordinary", huge ? "huge" : "ordinary",
	       locked ? "locked" : "not locked");
	if (process->plan.link == DP_LINK_PCI && !(process->environment.huge && huge))
		put_pages_advice(&page, process);
	if (page.used_bytes < text_bytes) {
		page.used_bytes += dp_budget_print(&process->budget, text + page.used_bytes,
						   text_bytes - page.used_bytes);
	}
	return page.used_bytes;
}

const struct wire_endpoint *dp_process_card(const struct dp_process *process, qr_node node)
{
	return dp_plan_card(&process->plan, node);
}

const struct wire_endpoint *dp_process_endpoint(const struct dp_process *process, uint32_t position)
{
	return position < process->config.node_count ? &process->plan.endpoints[position] : NULL;
}

bool dp_process_has_overdue(struct dp_process *process)
{
	for (unsigned r = 0; r < process->runner_count; r++) {
		if (dp_load(&dp_core_stats(process->runners[r].core)->overdue_transactions) != 0)
			return true;
	}
	return false;
}

void dp_process_show(const struct dp_process *process)
{
	static const size_t text_bytes = 65536;
	char *text = malloc(text_bytes);

	if (text == NULL)
		return;
	(void)dp_process_print(process, text, text_bytes);
	(void)fputs(text, stdout);
	(void)fflush(stdout);
	free(text);
}

/*
 * /quorate/stats. DPDK limits an answer to 16 KiB: groups are listed for a few cores only, and the
 * first GROUPS_MAX of each; `quorate status` has all of them.
 */
#include "dataplane/quorated/telemetry.h"

#include "dataplane/config/keys.h"
#include "dataplane/quorated/figures.h"

#include <rte_telemetry.h>
#include <rte_version.h>

#include <stdio.h>

#define GROUPS_MAX 12u
#define CORES_WITH_GROUPS_MAX 3u
#define NAME_BYTES 32

/* DPDK's callback has no context: the one global that it forces. Labels T0 and T1 pair up. */
static struct dp_process *observed;

/** A dictionary below `into`; NULL when there is no room. */
static struct rte_tel_data *open_dict(struct rte_tel_data *into, const char *name)
{
	struct rte_tel_data *dict = rte_tel_data_alloc();

	if (dict == NULL)
		return NULL;
	(void)rte_tel_data_start_dict(dict);
	if (rte_tel_data_add_dict_container(into, name, dict, 0) == 0)
		return dict;
	rte_tel_data_free(dict);
	return NULL;
}

static void put(void *dict, const char *name, uint64_t value)
{
	/* An answer without the last of its values is better than none. */
#if RTE_VERSION >= RTE_VERSION_NUM(23, 11, 0, 0)
	(void)rte_tel_data_add_dict_uint(dict, name, value);
#else
	(void)rte_tel_data_add_dict_u64(dict, name, value);
#endif
}

static void put_counters(struct rte_tel_data *dict, const struct dp_core_view *view)
{
	dp_figures_count(view, put, dict);
	put(dict, "recovered", view->recovered);
	put(dict, "ready_segments", view->ready_segments);
	put(dict, "group_count", view->group_count);
}

static void put_drops(struct rte_tel_data *core, const struct dp_stats *stats)
{
	struct rte_tel_data *dict = open_dict(core, "drops");

	for (unsigned i = 0; dict != NULL && i < WIRE_DROPS; i++)
		put(dict, wire_drop_name(i), dp_load(&stats->drops[i]));
}

static void put_stages(struct rte_tel_data *core, const struct dp_stats *stats)
{
	struct rte_tel_data *stages = open_dict(core, "stages_ns");

	for (unsigned i = 0; stages != NULL && i < WIRE_STAGES; i++) {
		const struct qr_histogram *histogram = &stats->stages[i];
		struct rte_tel_data *dict = open_dict(stages, dp_figures_stages[i]);

		if (dict == NULL)
			return;
		put(dict, "count", dp_load(&histogram->count));
		put(dict, "p50", qr_histogram_quantile(histogram, 0.5));
		put(dict, "p99", qr_histogram_quantile(histogram, 0.99));
		put(dict, "max", dp_load(&histogram->max_ns));
	}
}

static void put_group(struct rte_tel_data *groups, const struct wire_status_group *status)
{
	char name[NAME_BYTES];
	struct rte_tel_data *dict;

	(void)snprintf(name, sizeof(name), "%u", status->group);
	dict = open_dict(groups, name);
	if (dict == NULL)
		return;
	put(dict, "role", status->role);
	put(dict, "leader", status->leader);
	put(dict, "term", status->term);
	put(dict, "last", status->last);
	put(dict, "durable", status->durable);
	put(dict, "commit", status->commit);
	put(dict, "start", status->start);
	put(dict, "records", status->end);
	put(dict, "elections", status->elections);
	put(dict, "sessions", status->sessions);
	(void)rte_tel_data_add_dict_string(dict, "condition", qr_error_name(status->condition));
}

static void put_groups(struct rte_tel_data *core, struct dp_process *process, unsigned number)
{
	struct rte_tel_data *groups = open_dict(core, "groups");
	struct dp_group_view view;

	for (uint32_t g = 0; groups != NULL && g < GROUPS_MAX; g++) {
		if (dp_process_view_group(process, number, g, &view))
			put_group(groups, &view.status);
	}
}

static int handle_stats(const char *command, const char *parameters, struct rte_tel_data *answer)
{
	/* T0: acquire. Pairs with T1. */
	struct dp_process *process = __atomic_load_n(&observed, __ATOMIC_ACQUIRE);
	bool wants_all = parameters == NULL || parameters[0] == '\0';
	qr_node node = wants_all ? 0 : dp_config_node_number(parameters);
	struct dp_core_view view;
	unsigned listed = 0;

	(void)command;
	if (process == NULL || (node == 0 && !wants_all))
		return -1;
	(void)rte_tel_data_start_dict(answer);
	for (unsigned number = 0; dp_process_view(process, number, &view); number++) {
		char name[NAME_BYTES];
		struct rte_tel_data *core;

		if (node != 0 && view.node != node)
			continue;
		(void)snprintf(name, sizeof(name), "node%u_core%u", view.node, view.core);
		core = open_dict(answer, name);
		if (core == NULL)
			break;
		put_counters(core, &view);
		put_drops(core, view.stats);
		put_stages(core, view.stats);
		if (listed++ < CORES_WITH_GROUPS_MAX)
			put_groups(core, process, number);
	}
	return 0;
}

void dp_telemetry_register(struct dp_process *process)
{
	/* Without telemetry everything works: DPDK has said why it is not there. */
	(void)rte_telemetry_register_cmd(
		"/quorate/stats", handle_stats,
		"Counters, drops, stage times and groups of the hosted cores. Parameter: node");

	/* T1: release; an answer sees a whole process. Pairs with T0. */
	__atomic_store_n(&observed, process, __ATOMIC_RELEASE);
}

void dp_telemetry_forget(void)
{
	__atomic_store_n(&observed, NULL, __ATOMIC_RELEASE);
}

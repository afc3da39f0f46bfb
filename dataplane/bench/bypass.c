/* Owns DPDK's environment and the client's device. A crash leaves the work directory behind. */
#include "dataplane/bench/bypass.h"

#include "dataplane/lcore/plan.h"

#include <stdio.h>

#define MEMORY_BYTES (64u << 20) /* the transport's pool, and the driver's rings */

/** Start DPDK as for a node without polling threads, which finds huge pages and checks the card. */
static enum qr_error start_dpdk(struct dp_bench_bypass *bypass,
				const struct quorate_dpdk_options *options,
				struct dp_problem *ret_problem)
{
	static struct dp_config config; /* large */
	bool is_pci = options->link == NULL || strcmp(options->link, "pci") == 0;
	const struct dp_plan plan = {.config = &config,
				     .hosted = qr_nodes_of(QR_NODE_MAX),
				     .link = is_pci ? DP_LINK_PCI : DP_LINK_HOST};
	struct dp_node_config *node = &config.nodes[config.node_count++];

	node->node = QR_NODE_MAX;
	(void)snprintf(node->device, sizeof(node->device), "%s", options->device);
	(void)snprintf(config.run_dir, sizeof(config.run_dir), "%s", bypass->workdir.path);
	return dp_environment_start(&plan, MEMORY_BYTES, &bypass->environment, ret_problem);
}

bool dp_bench_bypass_open(struct dp_bench_bypass *bypass, const struct dp_bench_options *options,
			  struct dp_problem *ret_problem)
{
	struct dp_problem problem = {"--device: expected one PCI address"};

	if (dp_bench_workdir_create(&bypass->workdir, P_tmpdir, ret_problem) != QR_OK)
		return false;
	if (start_dpdk(bypass, &options->bypass, &problem) != QR_OK) {
		*ret_problem = problem;
		return false;
	}
	return quorate_dpdk_open(&options->bypass, &bypass->dpdk, ret_problem->text,
				 sizeof(ret_problem->text)) == QUORATE_OK;
}

void dp_bench_bypass_close(struct dp_bench_bypass *bypass)
{
	quorate_dpdk_close(bypass->dpdk);
	dp_environment_stop(&bypass->environment);
	dp_bench_workdir_remove(&bypass->workdir);
}

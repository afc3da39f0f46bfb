/*
 * The running cluster. Owns the sockets' threads; everything is taken down before it returns.
 */
#include "dataplane/bench/remote.h"

#include "dataplane/bench/bypass.h"
#include "dataplane/bench/socket.h"
#include "dataplane/config/hosts.h"
#include "dataplane/config/text.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define RESOLVE_TIMEOUT_NS 10000000000ull

struct remote {
	struct dp_bench_run *run;
	struct dp_problem *problem;
	struct dp_config config;
	struct dp_udp seeds;
	const char *cluster;
	char *api;	  /* the control daemons, unless the credentials name some */
	const char *disk; /* a directory on a disk of the cluster; NULL: none is here */
	struct dp_bench_bypass bypass;
	struct dp_bench_socket *sockets[DP_BENCH_LOADS_MAX];
};

static bool fail(struct remote *remote, const char *what, const char *mend)
{
	(void)snprintf(remote->problem->text, sizeof(remote->problem->text), "%s: %s", what, mend);
	return false;
}

/* ---- where the cluster is ---- */

static bool load_config(struct remote *remote)
{
	struct dp_config_problem wrong = {0};

	if (dp_config_open(&remote->config, remote->run->options->config, &wrong) != QR_OK) {
		(void)dp_refuse(remote->problem, QR_CONFIG, "%s", wrong.text);
		return false;
	}
	dp_hosts_resolve(&remote->config, 0);
	remote->cluster = remote->config.cluster;
	remote->run->report.profile = dp_profile_name(remote->config.profile);
	return true;
}

/** The addresses of the configured nodes, and the first data directory that is here. */
static void look_at_nodes(struct remote *remote)
{
	for (uint32_t i = 0; i < remote->config.node_count; i++) {
		const struct dp_node_config *node = &remote->config.nodes[i];

		if (remote->seeds.seed_count < DP_CLIENT_SEEDS_MAX &&
		    !qr_ip_is_none(node->host_ip)) {
			remote->seeds.seeds[remote->seeds.seed_count++] = (struct wire_endpoint){
				.ip = node->host_ip, .port = node->host_port};
		}
		if (remote->disk == NULL && access(node->data, W_OK | X_OK) == 0)
			remote->disk = node->data;
	}
}

/** What is wrong with the first endpoint of which that can be said. */
static bool fail_endpoints(struct remote *remote, const char *endpoints)
{
	char fault[DP_CONFIG_FAULT_MAX] = "";
	char *copy = strdup(endpoints);
	char *rest = NULL;

	for (char *one = copy == NULL ? NULL : strtok_r(copy, ", ", &rest);
	     one != NULL && !dp_config_endpoint_fault(one, fault);
	     one = strtok_r(NULL, ", ", &rest))
		continue;
	free(copy);
	return fail(remote, endpoints,
		    fault[0] != '\0' ? fault
				     : "expected HOST:PORT,HOST:PORT,... with names that can be "
				       "resolved");
}

static bool resolve(struct remote *remote, const char *text)
{
	struct dp_endpoints endpoints;

	if (dp_endpoints_init(&endpoints, text))
		dp_endpoints_wait(&endpoints, RESOLVE_TIMEOUT_NS);
	remote->seeds.seed_count = endpoints.seed_count;
	memcpy(remote->seeds.seeds, endpoints.seeds, sizeof(endpoints.seeds));
	dp_endpoints_fini(&endpoints);
	return endpoints.seed_count != 0;
}

static bool find_nodes(struct remote *remote)
{
	const struct dp_bench_options *options = remote->run->options;

	remote->cluster = options->cluster;
	remote->disk = options->dir;
	remote->run->report.profile = "unknown";
	if (options->config != NULL) {
		if (!load_config(remote))
			return false;
		look_at_nodes(remote);
	}
	if (options->endpoints != NULL && !resolve(remote, options->endpoints))
		return fail_endpoints(remote, options->endpoints);
	remote->api = options->endpoints != NULL ? dp_credentials_default_api(options->endpoints)
						 : dp_config_daemons(&remote->config);
	return true;
}

/* ---- the loads ---- */

static bool start_loads(struct remote *remote)
{
	struct dp_bench_run *run = remote->run;
	const struct dp_identity identity = {
		.default_api = remote->api,
		.key_file =
			remote->config.security_key[0] != '\0' ? remote->config.security_key : NULL,
		.life_ms = (uint32_t)remote->config.ticket_life_ms,
		.mode = &remote->config.security_mode,
	};
	const struct dp_access_config access = {
		.identity = &identity,
		.cluster = remote->cluster,
		.nodes = remote->seeds.seeds,
		.node_count = remote->seeds.seed_count,
	};
	struct dp_bench_load_config config = {
		.access = &access,
		.options = run->options,
		.log = run->options->log,
		.client = dp_client_config_default(),
		.shares_path = true,
		.may_give_up = run->options->log_state == DP_BENCH_STEADY,
	};
	uint32_t count = dp_bench_threads_for(
		(uint32_t)qr_earlier(run->options->groups, DP_BENCH_LOADS_MAX));

	config.client.cluster = wire_cluster_id(remote->cluster);
	config.client.datagram_max = DP_CLIENT_DATAGRAM_MAX;
	if (run->options->bypass.device != NULL) {
		if (!dp_bench_bypass_open(&remote->bypass, run->options, remote->problem))
			return false;
		count = 1; /* a device serves one client */
		remote->seeds.transport = *quorate_dpdk_transport(remote->bypass.dpdk);
		config.client.datagram_max = remote->seeds.transport.datagram_bytes;
	}
	config.client.seed_count = remote->seeds.seed_count;
	if (dp_bench_run_create_loads(run, count, &config, dp_time_now()) != QR_OK)
		return fail(remote, "out of memory", "use fewer --groups or --sessions");
	for (uint32_t i = 0; i < run->load_count; i++) {
		enum qr_error error =
			dp_bench_socket_start(run->loads[i], &remote->seeds,
					      config.client.datagram_max, &remote->sockets[i]);

		if (error != QR_OK)
			return fail(remote, "no socket", qr_error_text(error));
	}
	return true;
}

bool dp_bench_remote_run(struct dp_bench_run *run, struct dp_problem *ret_problem)
{
	static struct remote remote; /* large, and there is one */
	bool whole;

	remote = (struct remote){.run = run, .problem = ret_problem};
	whole = find_nodes(&remote) &&
		(remote.disk == NULL ||
		 dp_bench_run_measure_device(run, remote.disk, ret_problem)) &&
		start_loads(&remote) && dp_bench_run_execute(run);
	for (uint32_t i = 0; i < DP_BENCH_LOADS_MAX; i++)
		dp_bench_socket_stop(remote.sockets[i]);
	dp_bench_bypass_close(&remote.bypass);
	dp_bench_run_destroy_loads(run);
	free(remote.api);
	return whole;
}

/*
 * The embedded cluster. It owns the process object and, through it, the nodes; their data belongs
 * to the workdir, which outlives this.
 *
 * Its host ports are the first free ones of a loopback address drawn from the process id, so that
 * it runs beside a cluster, or beside itself.
 */
#include "dataplane/bench/embedded.h"

#include "consensus/base/address.h"
#include "consensus/base/assert.h"
#include "dataplane/bench/latency.h"
#include "dataplane/bench/run.h"
#include "dataplane/keys/keys.h"
#include "dataplane/lcore/observe.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define MIB ((uint64_t)1 << 20)
#define TEXT_MAX 4096
#define START_NS_MAX                                                                               \
	300000000000ull /* writing segments in advance can take minutes on slow disks */
#define STOP_NS_MAX 10000000000ull
#define LOOK_US 10000
#define STEADY_RETENTION "128M" /* the least that a log of the default geometry can have */
#define FIRST_PORT 7200u
#define OWN_NETWORK 0x7f640000u /* 127.100.0.0; a process id has at most 22 bits */
#define PRIORITY_FIRST 100u	/* node 1 leads, so that placement is the same in every run */

/** The first of `count` free UDP ports from `first` on. Another program may hold any address. */
static uint16_t find_ports(struct qr_ip ip, uint16_t first, uint32_t count)
{
	for (uint16_t port = first; port < first + count && port < INT16_MAX; port++) {
		union qr_socket_address address;
		socklen_t size_bytes = qr_address_to_socket(ip, port, AF_INET, &address);
		int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);

		if (bind(fd, &address.any, size_bytes) != 0 && errno == EADDRINUSE)
			first = port + 1;
		(void)close(fd);
	}
	return first;
}

/** The file that an operator would have written. @return false: it does not fit. */
static bool write_config(char text[TEXT_MAX], const struct dp_bench_options *options,
			 const struct dp_bench_place *place)
{
	const struct qr_ip ip = qr_ip_of_v4(OWN_NETWORK + (uint32_t)getpid());
	char address[QR_ADDRESS_BYTES];
	uint16_t port = FIRST_PORT;
	FILE *to = fmemopen(text, TEXT_MAX, "w");
	bool whole;

	if (to == NULL)
		return false;
	(void)fprintf(to, "[cluster]\nname = bench\nprofile = dev\n");
	(void)fprintf(to, "[dataplane]\nlink = ring\ncores = %u\nlcores = %u\nrun_dir = %s/run\n",
		      options->cores, options->lcores, place->workdir.path);
	if (options->log_state == DP_BENCH_PREPARED) {
		(void)fprintf(to,
			      "[storage]\nstride = 8M\nsegment = %" PRIu64
			      "M\nsegments_ahead = %u\n"
			      "ready = %" PRIu64 "M\n",
			      place->plan.segment_bytes / MIB, place->plan.segments_ahead,
			      (place->plan.segments_ahead + 2) * place->plan.segment_bytes / MIB);
	}
	for (unsigned node = 1; node <= options->replicas; node++) {
		port = find_ports(ip, port, options->cores);
		(void)fprintf(to, "[node %u]\ndata = %s/%u\nhost = %s\npriority = %u\n", node,
			      place->workdir.path, node, qr_address_print(ip, port, address),
			      PRIORITY_FIRST / node);
		port += (uint16_t)options->cores;
	}
	(void)fprintf(to, "[log %s]\npartitions = %u\ndurability = %s\n", DP_BENCH_LOG,
		      options->groups,
		      options->durability == WIRE_DURABLE_MEMORY ? "memory" : "quorum");
	(void)fprintf(to, "engine = %s\ncommit_quorum = %u\nreplicas = 1",
		      dp_bench_engine_name(options->engine), options->commit_quorum);
	for (unsigned node = 2; node <= options->replicas; node++)
		(void)fprintf(to, ",%u", node);
	(void)fprintf(to, "\n");
	if (options->log_state == DP_BENCH_STEADY)
		(void)fprintf(to, "retention_bytes = %s\n", STEADY_RETENTION);
	if (options->secure)
		(void)fprintf(to, "[security]\nkey = %s/cluster.key\n", place->workdir.path);
	whole = ferror(to) == 0 && ftell(to) < TEXT_MAX - 1;
	return fclose(to) == 0 && whole;
}

static enum qr_error configure(struct dp_bench_embedded *embedded,
			       const struct dp_bench_options *options,
			       const struct dp_bench_place *place, struct dp_problem *problem)
{
	struct dp_config_problem wrong = {0};
	char text[TEXT_MAX];
	enum qr_error error;

	QR_ASSERT(write_config(text, options, place));
	dp_config_defaults(&embedded->config);
	error = dp_config_parse(&embedded->config, text, "the benchmark's own configuration",
				&wrong);
	if (error == QR_OK)
		error = dp_config_environment(&embedded->config, &wrong);
	if (error == QR_OK)
		error = dp_config_finish(&embedded->config, &wrong);
	return error == QR_OK ? QR_OK : dp_refuse(problem, error, "%s", wrong.text);
}

static enum qr_error create_key(const struct dp_bench_embedded *embedded,
				struct dp_problem *problem)
{
	struct dp_keys_problem wrong;
	struct seal_keyring ring;
	enum qr_error error = dp_keys_create(embedded->config.security_key, &ring, &wrong);

	seal_wipe(&ring, sizeof(ring));
	return error == QR_OK ? QR_OK : dp_refuse(problem, error, "%s", wrong.text);
}

enum qr_error dp_bench_embedded_create(struct dp_bench_embedded *embedded,
				       const struct dp_bench_options *options,
				       const struct dp_bench_place *place, uint32_t clients,
				       struct dp_problem *ret_problem)
{
	struct dp_process_options process = {
		.config = &embedded->config, .fabric_extra = clients, .quiet = true};
	struct dp_problem wrong = {0};
	enum qr_error error;

	embedded->options = options;
	embedded->core_count = options->replicas * options->cores;
	error = configure(embedded, options, place, ret_problem);
	if (error == QR_OK && options->secure)
		error = create_key(embedded, ret_problem);
	if (error != QR_OK)
		return error;
	embedded->before = calloc(embedded->core_count, sizeof(*embedded->before));
	if (embedded->before == NULL)
		return QR_NO_MEMORY;
	for (qr_node node = 1; node <= options->replicas; node++)
		process.nodes |= qr_nodes_of(node);
	error = dp_process_create(&process, &embedded->process, &wrong);
	if (error != QR_OK)
		*ret_problem = wrong;
	return error;
}

struct qr_rules dp_bench_embedded_rules(const struct dp_bench_embedded *embedded)
{
	const struct qr_log_settings *settings = &embedded->config.logs[0].settings;

	return (struct qr_rules){(uint8_t)settings->engine, (uint8_t)settings->commit_quorum, 0};
}

/** Every log begins with Raft and majorities, and its first leader then changes the rules. */
static bool are_rules_in_force(const struct dp_bench_embedded *embedded)
{
	const struct qr_rules wanted = dp_bench_embedded_rules(embedded);
	struct dp_group_view group;
	struct dp_core_view view;
	uint32_t count = 0;

	if (qr_rules_are_default(&wanted))
		return true;
	for (unsigned i = 0; dp_process_view(embedded->process, i, &view); i++) {
		for (uint32_t place = 0; place < view.place_count; place++) {
			count += dp_process_view_group(embedded->process, i, place, &group) &&
				 group.status.leader == view.node &&
				 group.status.commit == group.status.last &&
				 !qr_configuration_is_joint(&group.status.configuration) &&
				 group.status.configuration.rules.engine == wanted.engine &&
				 group.status.configuration.rules.commit_quorum ==
					 wanted.commit_quorum;
		}
	}
	return count >= embedded->options->groups;
}

static bool is_ready(const struct dp_bench_embedded *embedded)
{
	bool is_prepared = embedded->options->log_state == DP_BENCH_PREPARED;
	struct dp_core_view view;

	for (unsigned i = 0; dp_process_view(embedded->process, i, &view); i++) {
		if (!view.recovered ||
		    (is_prepared && view.ready_segments < embedded->config.segments_ahead))
			return false;
	}
	return true;
}

enum qr_error dp_bench_embedded_start(struct dp_bench_embedded *embedded,
				      struct dp_problem *ret_problem)
{
	qr_ns deadline = dp_clock_now() + START_NS_MAX;
	enum qr_error error = dp_process_start(embedded->process, ret_problem);

	if (error != QR_OK)
		return error;
	embedded->started = true;
	while (!is_ready(embedded) || !are_rules_in_force(embedded)) {
		if (dp_bench_run_is_interrupted())
			return dp_refuse(ret_problem, QR_AGAIN, "interrupted");
		if (dp_clock_now() > deadline && is_ready(embedded)) {
			return dp_refuse(
				ret_problem, QR_TIMED_OUT,
				"the engine and the commit quorum did not come into force: "
				"use fewer --groups");
		}
		if (dp_clock_now() > deadline) {
			return dp_refuse(ret_problem, QR_TIMED_OUT,
					 "the disk could not prepare %u segments of %" PRIu64
					 " MiB for each replica in %llu s: free some space, or use "
					 "fewer --seconds",
					 embedded->config.segments_ahead,
					 embedded->config.segment_bytes / MIB,
					 START_NS_MAX / 1000000000ull);
		}
		(void)usleep(LOOK_US);
	}
	return QR_OK;
}

bool dp_bench_embedded_recycles(const struct dp_bench_embedded *embedded)
{
	uint64_t logs = (uint64_t)embedded->options->replicas * embedded->options->groups;
	struct dp_core_view view;
	uint64_t dropped = 0;

	for (unsigned i = 0; dp_process_view(embedded->process, i, &view); i++)
		dropped += view.dropped_segments;
	/* The first reused file is prepared far ahead, and the log has to reach it. */
	return dropped >= logs * 2 * (embedded->config.segments_ahead + 1);
}

uint64_t dp_bench_embedded_lag_bytes(const struct dp_bench_embedded *embedded)
{
	struct dp_group_view group;
	struct dp_core_view view;
	uint64_t most = 0;

	for (unsigned i = 0; dp_process_view(embedded->process, i, &view); i++) {
		for (uint32_t place = 0; place < view.place_count; place++) {
			if (!dp_process_view_group(embedded->process, i, place, &group) ||
			    group.status.leader != view.node)
				continue;
			for (uint32_t p = 0; p < group.status.peer_count; p++) {
				if (group.status.peers[p].lag_bytes > most)
					most = group.status.peers[p].lag_bytes;
			}
		}
	}
	return most;
}

/* ---- what the cores did during the measured time ---- */

static const struct dp_stats *stats_of(const struct dp_bench_embedded *embedded, unsigned core)
{
	struct dp_core_view view;

	QR_ASSERT(dp_process_view(embedded->process, core, &view));
	return view.stats;
}

/** Seconds that each thread has worked since its start. */
static void sum_work(const struct dp_bench_embedded *embedded,
		     struct dp_bench_thread ret_worked[DP_BENCH_LCORES_MAX])
{
	struct dp_core_view view;

	memset(ret_worked, 0, DP_BENCH_LCORES_MAX * sizeof(*ret_worked));
	for (unsigned i = 0; dp_process_view(embedded->process, i, &view); i++) {
		QR_ASSERT(view.lcore < DP_BENCH_LCORES_MAX);
		ret_worked[view.lcore].nodes += (double)view.counters.busy_ns / 1e9;
	}
	for (uint32_t i = 0; i < embedded->client_count; i++) {
		const struct dp_bench_client *client = &embedded->clients[i];

		ret_worked[client->lcore].client +=
			(double)dp_bench_load_busy_ns(client->load) / 1e9;
	}
}

void dp_bench_embedded_begin(struct dp_bench_embedded *embedded)
{
	for (unsigned i = 0; i < embedded->core_count; i++)
		embedded->before[i] = *stats_of(embedded, i);
	sum_work(embedded, embedded->worked);
	embedded->began_ns = dp_clock_now();
}

static struct dp_bench_thread busiest_thread(const struct dp_bench_embedded *embedded)
{
	struct dp_bench_thread worked[DP_BENCH_LCORES_MAX];
	struct dp_bench_thread busiest = {0};
	double seconds;

	sum_work(embedded, worked);
	seconds = (double)(dp_clock_now() - embedded->began_ns + 1) / 1e9;
	for (unsigned i = 0; i < DP_BENCH_LCORES_MAX; i++) {
		struct dp_bench_thread thread = {
			.nodes = (worked[i].nodes - embedded->worked[i].nodes) / seconds,
			.client = (worked[i].client - embedded->worked[i].client) / seconds,
		};

		if (thread.nodes + thread.client > busiest.nodes + busiest.client)
			busiest = thread;
	}
	return busiest;
}

void dp_bench_embedded_end(const struct dp_bench_embedded *embedded, struct dp_bench_step *step)
{
	struct qr_histogram stages[WIRE_STAGES] = {0};
	uint64_t acked = 0;
	uint64_t refused = 0;

	step->busiest = busiest_thread(embedded);
	step->lag_bytes = dp_bench_embedded_lag_bytes(embedded);
	for (unsigned i = 0; i < embedded->core_count; i++) {
		const struct dp_stats *before = &embedded->before[i];
		const struct dp_stats *after = stats_of(embedded, i);

		if (after->acked_records == before->acked_records)
			continue; /* a follower: its disk is not what a client waited for */
		acked += after->acked_chunks - before->acked_chunks;
		refused += after->busy_replies - before->busy_replies;
		for (unsigned s = 0; s < WIRE_STAGES; s++) {
			qr_histogram_merge(&stages[s], &after->stages[s]);
			qr_histogram_subtract(&stages[s], &before->stages[s]);
		}
	}
	step->refused = refused != 0 ? (double)refused / (double)(refused + acked) : 0.0;
	for (unsigned s = 0; s < WIRE_STAGES; s++) {
		step->stages[s] = (struct dp_bench_stage){dp_bench_latency_us(&stages[s], 0.5),
							  dp_bench_latency_us(&stages[s], 0.99)};
	}
}

void dp_bench_embedded_stop(struct dp_bench_embedded *embedded)
{
	if (!embedded->started)
		return;
	dp_process_request_stop(embedded->process);
	/* A core that hangs does not keep the report from being printed. */
	(void)(dp_process_join(embedded->process, STOP_NS_MAX) == QR_OK);
	embedded->started = false;
}

void dp_bench_embedded_destroy(struct dp_bench_embedded *embedded)
{
	QR_ASSERT(!embedded->started);

	dp_process_destroy(embedded->process);
	free(embedded->before);
}

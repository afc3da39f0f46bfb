/*
 * What needs more than one key: what a profile decides, and whether the keys agree with each other.
 * Owns no state. Messages name the keys as they stand in the file, the cause and the mend.
 */
#include "dataplane/config/config.h"

#include "consensus/base/address.h"
#include "dataplane/config/keys.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define KIB 1024u

#define SERVICE_RUN_DIR "/run/quorate"
#define VOTERS_MAX DP_CONFIG_VOTERS_MAX

#define ENTRY_SLACK (uint64_t)(8 * KIB) /* of a stride: headers and padding of an entry */

/* By profile: how long the links and the scheduler can keep a healthy node quiet. */
static const uint32_t election_timeouts_ms[] = {
	[DP_PROFILE_DEV] = 150, [DP_PROFILE_LAB] = 50, [DP_PROFILE_BARE_METAL] = 10};
static const enum dp_idle idles[] = {[DP_PROFILE_DEV] = DP_IDLE_ADAPTIVE,
				     [DP_PROFILE_LAB] = DP_IDLE_ADAPTIVE,
				     [DP_PROFILE_BARE_METAL] = DP_IDLE_POLL};
static const enum dp_link links[] = {[DP_PROFILE_DEV] = DP_LINK_MEMIF,
				     [DP_PROFILE_LAB] = DP_LINK_AF_PACKET,
				     [DP_PROFILE_BARE_METAL] = DP_LINK_PCI};

/** Those that a log may name. */
static qr_nodes all_nodes(const struct dp_config *config)
{
	qr_nodes all = config->removed;

	for (uint32_t i = 0; i < config->node_count; i++)
		all |= qr_nodes_of(config->nodes[i].node);
	return all;
}

qr_nodes dp_config_founders(const struct dp_config *config)
{
	qr_nodes founders = all_nodes(config) & ~config->removed;

	for (uint32_t i = 0; i < config->node_count; i++) {
		if (config->nodes[i].has_joined)
			founders &= ~qr_nodes_of(config->nodes[i].node);
	}
	return founders;
}

enum dp_link dp_config_link(const struct dp_config *config, qr_nodes hosted)
{
	if (!config->link_is_set && config->profile == DP_PROFILE_DEV &&
	    hosted == dp_config_founders(config))
		return DP_LINK_RING;
	return config->link;
}

/* ---- what profiles decide ---- */

/**
 * A relative run_dir from the root on: memif takes no other. One that would be too long stays,
 * since rings need none.
 */
static void fill_run_dir(struct dp_config *config)
{
	char here[DP_CONFIG_RUN_DIR_MAX + 1];
	char whole[DP_CONFIG_DIRECTORY_MAX];
	const char *below = config->run_dir;

	if (below[0] == '/' || getcwd(here, sizeof(here)) == NULL)
		return;
	while (strncmp(below, "./", 2) == 0)
		below += 2;
	if (snprintf(whole, sizeof(whole), "%s/%s", strcmp(here, "/") == 0 ? "" : here, below) >
	    (int)DP_CONFIG_RUN_DIR_MAX)
		return;
	memcpy(config->run_dir, whole, sizeof(whole));
}

/**
 * Whether the cluster runs as a service, under a user of its own: then that user and root have to
 * find the same sockets.
 */
static bool is_service(const struct dp_config *config)
{
	char own[sizeof(SERVICE_RUN_DIR) + sizeof(config->cluster)];
	struct stat status;

	if (stat(SERVICE_RUN_DIR, &status) != 0 || status.st_uid == 0)
		return false;
	(void)snprintf(own, sizeof(own), SERVICE_RUN_DIR "/%s", config->cluster);
	return status.st_uid == getuid() || (getuid() == 0 && access(own, F_OK) == 0);
}

static void fill_nodes(struct dp_config *config)
{
	for (uint32_t i = 0; i < config->node_count; i++) {
		struct dp_node_config *node = &config->nodes[i];

		if (node->host_port != 0)
			continue;
		node->host_ip = qr_ip_of_v4(0x7f000001);
		node->host_port = (uint16_t)(7000 + 100 * node->node);
	}
}

static void fill_logs(struct dp_config *config)
{
	qr_group next = 1; /* 0 is the control log */

	for (uint32_t i = 0; i < config->log_count; i++) {
		struct dp_log_config *log = &config->logs[i];

		if (log->replicas == 0)
			log->replicas = all_nodes(config) & ~log->standby;
		log->first_group = next;
		next += log->partitions;
	}
}

static void fill(struct dp_config *config)
{
	if (!config->idle_is_set)
		config->idle = idles[config->profile];
	if (!config->link_is_set)
		config->link = links[config->profile];
	if (config->election_timeout_ms == 0)
		config->election_timeout_ms = election_timeouts_ms[config->profile];
	if (config->heartbeat_ms == 0) {
		config->heartbeat_ms =
			config->election_timeout_ms < 10 ? 1 : config->election_timeout_ms / 5;
	}
	if (config->run_dir[0] == '\0' && config->profile == DP_PROFILE_DEV &&
	    !is_service(config)) {
		(void)snprintf(config->run_dir, sizeof(config->run_dir), "/tmp/quorate-%u/%s",
			       (unsigned)getuid(), config->cluster);
	} else if (config->run_dir[0] == '\0') {
		(void)snprintf(config->run_dir, sizeof(config->run_dir), SERVICE_RUN_DIR "/%s",
			       config->cluster);
	}
	fill_run_dir(config);
	fill_nodes(config);
	fill_logs(config);
	dp_config_control_fill(config, all_nodes(config));
}

/* ---- [dataplane] ---- */

static enum qr_error check_times(const struct dp_config *config, struct dp_config_problem *problem)
{
	if (config->election_timeout_ms < 5) {
		return dp_config_complain(
			problem, "[dataplane] election_timeout_ms = %u is too short: use 5 or more",
			config->election_timeout_ms);
	}
	if (config->heartbeat_ms * 3 > config->election_timeout_ms) {
		return dp_config_complain(problem,
					  "[dataplane] heartbeat_ms = %u is more than a third of "
					  "election_timeout_ms = %u: use at most %u",
					  config->heartbeat_ms, config->election_timeout_ms,
					  config->election_timeout_ms / 3);
	}
	return QR_OK;
}

static enum qr_error check_link(const struct dp_config *config, struct dp_config_problem *problem)
{
	static const char *const allowed[] = {[DP_PROFILE_DEV] = "ring, memif or host",
					      [DP_PROFILE_LAB] = "af_packet or af_xdp",
					      [DP_PROFILE_BARE_METAL] = "pci"};
	bool is_local = config->link <= DP_LINK_HOST;
	bool is_pci = config->link == DP_LINK_PCI;

	if (is_local != (config->profile == DP_PROFILE_DEV) ||
	    is_pci != (config->profile == DP_PROFILE_BARE_METAL)) {
		return dp_config_complain(problem,
					  "[dataplane] link does not belong to the profile: use "
					  "%s, or change [cluster] profile",
					  allowed[config->profile]);
	}
	return QR_OK;
}

static enum qr_error check_dataplane(const struct dp_config *config,
				     struct dp_config_problem *problem)
{
	uint32_t datagram = config->datagram_max_bytes;

	if (check_link(config, problem) != QR_OK || check_times(config, problem) != QR_OK)
		return QR_CONFIG;
	if (datagram != 0 && datagram < WIRE_DATAGRAM_MIN) {
		return dp_config_complain(problem,
					  "[dataplane] datagram_max = %u is too small: use %u or "
					  "more, or leave it out",
					  datagram, WIRE_DATAGRAM_MIN);
	}
	if (strlen(config->run_dir) > DP_CONFIG_RUN_DIR_MAX) {
		return dp_config_complain(problem,
					  "[dataplane] run_dir is longer than %u bytes, and a "
					  "socket's path has no room for more: use a shorter one",
					  DP_CONFIG_RUN_DIR_MAX);
	}
	return QR_OK;
}

/* ---- [storage] ---- */

static enum qr_error check_storage(const struct dp_config *config,
				   struct dp_config_problem *problem)
{
	uint64_t least = (uint64_t)config->entry_max_bytes + config->record_max_bytes + ENTRY_SLACK;
	unsigned long long stride = config->stride_bytes;

	if (stride < least) {
		return dp_config_complain(
			problem,
			"[storage] stride = %lluK is too small: an entry can take entry_max + "
			"record_max + 8K = %lluK; enlarge stride or lower these",
			stride / KIB, (unsigned long long)((least + KIB - 1) / KIB));
	}
	if (config->segment_bytes % stride != 0) {
		return dp_config_complain(problem,
					  "[storage] segment = %lluK is not a whole number of "
					  "strides: use a multiple of stride = %lluK",
					  (unsigned long long)config->segment_bytes / KIB,
					  stride / KIB);
	}
	if (config->window_bytes % stride != 0 || config->window_bytes < 2 * stride) {
		return dp_config_complain(problem,
					  "[storage] window = %lluK is not a whole number of "
					  "strides, two at least: use a multiple of stride = %lluK",
					  (unsigned long long)config->window_bytes / KIB,
					  stride / KIB);
	}
	if (config->write_max_bytes > stride) {
		return dp_config_complain(problem,
					  "[storage] write_max = %uK is larger than stride = %lluK",
					  config->write_max_bytes / KIB, stride / KIB);
	}
	return QR_OK;
}

/* ---- [node N] ---- */

static bool is_same_host(const struct dp_node_config *a, const struct dp_node_config *b)
{
	return qr_ip_is_same(a->host_ip, b->host_ip) && strcasecmp(a->host_name, b->host_name) == 0;
}

static bool ports_overlap(const struct dp_config *config, const struct dp_node_config *a,
			  const struct dp_node_config *b)
{
	return is_same_host(a, b) && a->host_port < b->host_port + config->cores &&
	       b->host_port < a->host_port + config->cores;
}

/** Equal but for slashes at the end. */
static bool same_path(const char *a, const char *b)
{
	size_t a_length = strlen(a);
	size_t b_length = strlen(b);

	while (a_length > 1 && a[a_length - 1] == '/')
		a_length--;
	while (b_length > 1 && b[b_length - 1] == '/')
		b_length--;
	return a_length == b_length && memcmp(a, b, a_length) == 0;
}

static enum qr_error check_pair(const struct dp_config *config, const struct dp_node_config *a,
				const struct dp_node_config *b, struct dp_config_problem *problem)
{
	/* At one host address they are on one machine. */
	if (same_path(a->data, b->data) && is_same_host(a, b)) {
		return dp_config_complain(problem,
					  "[node %u] and [node %u] have the same data directory: "
					  "give each its own, or, if they are on different "
					  "machines, each the address of its machine as host",
					  a->node, b->node);
	}
	if (ports_overlap(config, a, b)) {
		return dp_config_complain(
			problem,
			"[node %u] and [node %u]: host ports %u and %u overlap (each takes %u, one "
			"a core): move one",
			a->node, b->node, a->host_port, b->host_port, config->cores);
	}
	if (a->advertise.port != 0 && qr_ip_is_same(a->advertise.ip, b->advertise.ip) &&
	    abs(a->advertise.port - b->advertise.port) < config->cores) {
		return dp_config_complain(
			problem,
			"[node %u] and [node %u] advertise overlapping ports (each "
			"takes %u, one a core): forward other ports to one of them",
			a->node, b->node, config->cores);
	}
	if (!qr_ip_is_none(a->ip) && qr_ip_is_same(a->ip, b->ip)) {
		return dp_config_complain(problem, "[node %u] and [node %u] have the same address",
					  a->node, b->node);
	}
	if (config->profile != DP_PROFILE_DEV && qr_ip_is_v4(a->ip) != qr_ip_is_v4(b->ip)) {
		return dp_config_complain(
			problem,
			"[node %u] and [node %u] have addresses of IPv4 and IPv6, "
			"and could not reach each other: use one of them",
			a->node, b->node);
	}
	return QR_OK;
}

static enum qr_error check_tuning(const struct dp_config *config, const struct dp_node_config *node,
				  struct dp_config_problem *problem)
{
	const char *text = node->device_args;

	if (config->link != DP_LINK_PCI &&
	    (node->speed != DP_SPEED_DEFAULT || node->fec != DP_FEC_DEFAULT || text[0] != '\0')) {
		return dp_config_complain(
			problem,
			"[node %u] speed, fec and device_args need link = pci: remove them, and "
			"set up a kernel interface with ethtool",
			node->node);
	}
	/* Only the driver can judge the rest, because values may contain commas. */
	if (text[0] != '\0' && (text[0] == '=' || text[strcspn(text, "=,")] != '=')) {
		return dp_config_complain(problem,
					  "[node %u] device_args = '%.80s' is not of the form "
					  "KEY=VALUE,KEY=VALUE",
					  node->node, text);
	}
	return QR_OK;
}

static enum qr_error check_device(const struct dp_config *config, const struct dp_node_config *node,
				  struct dp_config_problem *problem)
{
	if (config->profile == DP_PROFILE_DEV)
		return check_tuning(config, node, problem);
	if (node->device[0] == '\0' || qr_ip_is_none(node->ip)) {
		return dp_config_complain(
			problem,
			"[node %u] needs device and address in this profile: such as device = %s "
			"and address = 10.0.0.%u/24",
			node->node, config->profile == DP_PROFILE_LAB ? "eth1" : "0000:3b:00.0",
			node->node);
	}
	/* DPDK's drivers for kernel interfaces do not see a pulled cable. */
	if (config->link != DP_LINK_PCI &&
	    (node->bond != DP_BOND_DEFAULT || dp_config_devices(node->device).count > 1)) {
		return dp_config_complain(
			problem,
			"[node %u] bonded cards need PCI addresses and profile = bare-metal: "
			"otherwise let the kernel bond them, and write only device = bond0",
			node->node);
	}
	if (node->bond != DP_BOND_DEFAULT && dp_config_devices(node->device).count < 2) {
		return dp_config_complain(
			problem,
			"[node %u] bond needs two devices: write device = %s,SECOND or remove bond",
			node->node, node->device);
	}
	/* Routers of IPv6 go by their link-local addresses. */
	if (!qr_ip_is_none(node->gateway) &&
	    !qr_ip_shares_prefix(node->gateway, node->ip, node->prefix_bits) &&
	    (qr_ip_is_v4(node->ip) || !qr_ip_is_link_local(node->gateway))) {
		return dp_config_complain(
			problem, "[node %u] gateway is outside the network of address", node->node);
	}
	return check_tuning(config, node, problem);
}

static enum qr_error check_nodes(const struct dp_config *config, struct dp_config_problem *problem)
{
	if (config->node_count == 0) {
		return dp_config_complain(problem, "there is no node: add a section such as [node "
						   "1] with data = DIRECTORY");
	}
	for (uint32_t i = 0; i < config->node_count; i++) {
		const struct dp_node_config *node = &config->nodes[i];

		if (qr_nodes_has(config->removed, node->node)) {
			return dp_config_complain(problem,
						  "[cluster] removed names node %u, which has a "
						  "section: delete [node %u]",
						  node->node, node->node);
		}
		if (node->data[0] == '\0') {
			return dp_config_complain(problem, "[node %u] needs data = DIRECTORY",
						  node->node);
		}
		if (node->named != 0 && (node->named & DP_NAMED_HOST) == 0) {
			return dp_config_complain(
				problem, "[node %u] uses the name '%s', so host must use it too",
				node->node, node->host_name);
		}
		if (!qr_ip_is_none(node->loopback) &&
		    (!qr_ip_is_loopback(node->loopback) || qr_ip_is_loopback(node->host_ip))) {
			return dp_config_complain(
				problem,
				"[node %u] loopback must be a loopback address such as "
				"127.0.0.1, and host must not be one",
				node->node);
		}
		if (check_device(config, node, problem) != QR_OK)
			return QR_CONFIG;
		for (uint32_t j = 0; j < i; j++) {
			if (check_pair(config, &config->nodes[j], node, problem) != QR_OK)
				return QR_CONFIG;
		}
	}
	return QR_OK;
}

/* ---- [log NAME] ---- */

static enum qr_error check_retention(const struct dp_log_config *log,
				     struct dp_config_problem *problem)
{
	uint64_t bytes = log->settings.retention_bytes;

	if (log->settings.compaction != QR_COMPACTION_OFF &&
	    log->settings.durability == WIRE_DURABLE_MEMORY) {
		return dp_config_complain(problem, "compaction conflicts with durability = memory: "
						   "remove one of them");
	}
	if (bytes == 0 && log->settings.retention_age_ms == 0)
		return QR_OK;
	if (log->settings.durability == WIRE_DURABLE_MEMORY) {
		return dp_config_complain(
			problem,
			"%s conflicts with durability = memory, which takes no snapshots "
			"that the log could begin at: remove it, or use durability = quorum",
			bytes != 0 ? "retention_bytes" : "retention_age");
	}
	return QR_OK;
}

enum qr_error dp_config_check_rules(const struct dp_log_config *log, unsigned voters,
				    struct dp_config_problem *problem)
{
	/* A daemon's line leaves a setting to the file, which has been checked already. */
	struct qr_log_settings given =
		qr_settings_resolve(log->settings, &(struct qr_log_settings){0});
	unsigned long long quorum = given.commit_quorum;

	if (log->name[0] == '_' && (quorum != 0 || given.engine != QR_ENGINE_RAFT)) {
		return dp_config_complain(
			problem, "the cluster's own logs always use Raft with majorities: set "
				 "engine and commit_quorum for other logs only");
	}
	if (quorum == 1) {
		return dp_config_complain(
			problem,
			"commit_quorum = 1 would lose acknowledged records with one disk, "
			"and elections would need every replica: use 2 or more, or 0 for a "
			"majority");
	}
	if (quorum == 0 || quorum < voters)
		return QR_OK;
	return dp_config_complain(
		problem,
		"commit_quorum = %llu with %u %s would let one failed node stop the log, "
		"and any change of this setting: use %s0 for a majority",
		quorum, voters, voters == 1 ? "replica" : "replicas",
		voters > 2 ? "fewer than the replicas, or " : "");
}

enum qr_error dp_config_check_log(const struct dp_config *config, const struct dp_log_config *log,
				  struct dp_config_problem *problem)
{
	qr_nodes unknown = (log->replicas | log->standby) & ~all_nodes(config);
	qr_nodes both = log->replicas & log->standby;

	if (unknown != 0) {
		qr_node node = qr_nodes_take(&unknown);

		return dp_config_complain(
			problem,
			"%s names node %u, which has no section: add it "
			"or remove the number",
			qr_nodes_has(log->replicas, node) ? "replicas" : "standby", node);
	}
	if (both != 0) {
		return dp_config_complain(
			problem, "names node %u as replica and on standby: choose one of the two",
			qr_nodes_take(&both));
	}
	if (log->replicas == 0) {
		return dp_config_complain(
			problem, "has no replicas, all nodes are on standby: "
				 "name those that hold it from the beginning with replicas");
	}
	if (qr_nodes_count(log->replicas) > VOTERS_MAX) {
		return dp_config_complain(problem, "has %u replicas: name at most %u with replicas",
					  qr_nodes_count(log->replicas), VOTERS_MAX);
	}
	/* A log may have lost voters since its quorum was set. Consensus then lowers the quorum. */
	if (dp_config_check_rules(log, VOTERS_MAX, problem) != QR_OK)
		return QR_CONFIG;
	return check_retention(log, problem);
}

static enum qr_error check_logs(const struct dp_config *config, struct dp_config_problem *problem)
{
	uint64_t groups = config->control.partitions + (uint64_t)config->spare * config->cores;
	struct dp_config_problem why;

	if (config->log_count == 0 && config->control_nodes == 0) {
		return dp_config_complain(problem,
					  "there is no log: add a section such as [log events]");
	}
	for (uint32_t i = 0; i < config->log_count; i++) {
		const struct dp_log_config *log = &config->logs[i];

		if (dp_config_check_log(config, log, &why) != QR_OK ||
		    dp_config_check_rules(log, qr_nodes_count(log->replicas), &why) != QR_OK)
			return dp_config_complain(problem, "[log %s] %s", log->name, why.text);
		groups += log->partitions;
	}
	if (groups > QR_PARTITIONS_MAX) {
		return dp_config_complain(problem,
					  "%llu partitions in all, with [control] spare for each "
					  "core: at most %u",
					  (unsigned long long)groups, QR_PARTITIONS_MAX);
	}
	return QR_OK;
}

bool dp_config_prefers_ipv6(const struct dp_config *config)
{
	struct qr_ip ip;

	return qr_ip_read(config->family, &ip) ? !qr_ip_is_v4(ip)
					       : strcmp(config->family, "ipv6") == 0;
}

static enum qr_error check_family(const struct dp_config *config, struct dp_config_problem *problem)
{
	struct qr_ip ip;

	if (config->family[0] == '\0' || strcmp(config->family, "ipv4") == 0 ||
	    strcmp(config->family, "ipv6") == 0 || qr_ip_read(config->family, &ip))
		return QR_OK;
	return dp_config_complain(problem,
				  "[dataplane] family = '%s': write ipv4, ipv6, or an address",
				  config->family);
}

enum qr_error dp_config_finish(struct dp_config *config, struct dp_config_problem *ret_problem)
{
	enum qr_error error;

	fill(config);
	error = check_dataplane(config, ret_problem);
	if (error == QR_OK)
		error = check_family(config, ret_problem);
	if (error == QR_OK)
		error = check_storage(config, ret_problem);
	if (error == QR_OK)
		error = check_nodes(config, ret_problem);
	if (error == QR_OK)
		error = check_logs(config, ret_problem);
	if (error == QR_OK)
		error = dp_config_control_check(config, all_nodes(config), ret_problem);
	if (error == QR_OK)
		error = dp_config_security_finish(config, ret_problem);
	if (error != QR_OK && config->source[0] != '\0')
		dp_config_locate(ret_problem, config->source);
	return error;
}

enum qr_error dp_config_prepare_own(struct dp_config *config, qr_nodes own,
				    struct dp_config_problem *ret_problem)
{
	for (uint32_t i = 0; i < config->node_count; i++) {
		const struct dp_node_config *node = &config->nodes[i];

		if (qr_nodes_has(own, node->node) &&
		    (dp_config_check_data(node, ret_problem) != QR_OK ||
		     dp_config_secure(config, node, ret_problem) != QR_OK))
			return QR_CONFIG;
	}
	return QR_OK;
}

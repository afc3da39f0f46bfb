/*
 * The cluster's other nodes, as a hosted node knows them: those of the configuration, and what it
 * was told since of nodes that came, moved or left. It remembers that in its data directory
 * (storage/io/nodes.h), so that it finds all of them after a restart.
 *
 * The configuration of the process is kept up to date with it; what the cores are told of the nodes
 * follows from that (plan.c). A node itself is always where its own configuration says.
 *
 * What a crash leaves: the list from before a command or from after it.
 */
#include "dataplane/lcore/internal.h"

#include <stdlib.h>

/** Two of what is published: the one in force and the one before. */
struct dp_host_nodes {
	struct store_nodes known;
	uint64_t version;
	struct dp_nodes published[2];
};

/** The configuration follows. @return whether there is room for it. */
static bool apply(struct dp_config *config, const struct store_node *node)
{
	struct dp_node_config *placed;

	if (!dp_config_vacate(config, node->node, node->generation, node->is_gone))
		return true;
	placed = dp_config_place(config, node->node, node->host_ip, node->host_port, node->ip);
	if (placed == NULL)
		return false;
	placed->generation = node->generation;
	placed->advertise = (struct wire_address){node->advertise.ip, node->advertise.port};
	placed->advertise_control =
		(struct wire_address){node->advertise_control.ip, node->advertise_control.port};
	return true;
}

/* ---- the start ---- */

/** A directory serves one holder of a number. A later holder enters itself at its first start. */
static enum qr_error check_own(struct dp_host *host, struct dp_problem *problem)
{
	const struct dp_node_config *config = host->config;
	struct store_nodes *known = &host->nodes->known;
	const struct store_node *own = store_nodes_find(known, host->node);
	enum qr_error error;

	if (own != NULL ? !own->is_gone && own->generation == config->generation
			: config->generation == 0)
		return QR_OK;
	if (known->count != 0) {
		return dp_refuse(problem, QR_CONFIG,
				 "%s belongs to a node %u that was removed from the cluster, or "
				 "has another generation: to bring this machine back, empty that "
				 "directory, and join again",
				 config->data, host->node);
	}
	store_nodes_set(known, &(struct store_node){.node = host->node,
						    .generation = config->generation,
						    .host_ip = config->host_ip,
						    .host_port = config->host_port,
						    .ip = config->ip});
	error = store_nodes_save(&host->directory, known, &host->cause);
	return dp_host_explain(host, error, problem);
}

enum qr_error dp_host_load_nodes(struct dp_host *host, struct dp_problem *problem)
{
	enum qr_error error;

	host->nodes = calloc(1, sizeof(*host->nodes));
	if (host->nodes == NULL)
		return dp_refuse(problem, QR_NO_MEMORY, "out of memory");
	error = store_nodes_load(&host->directory, &host->nodes->known, &host->cause);
	if (error != QR_OK)
		return dp_host_explain(host, error, problem);
	error = check_own(host, problem);
	if (error != QR_OK)
		return error;
	/* Nodes that left make room for those that came. */
	for (uint32_t n = 0; n < host->nodes->known.count; n++) {
		const struct store_node *node = &host->nodes->known.list[n];

		if (node->is_gone && dp_process_host(host->process, node->node) == NULL)
			(void)apply(&host->process->config, node);
	}
	for (uint32_t n = 0; n < host->nodes->known.count; n++) {
		struct store_node node = host->nodes->known.list[n];
		const struct dp_node_config *section =
			dp_config_node(&host->process->config, node.node);

		/* A name that has just been resolved is newer than the stored address. */
		if (section != NULL && section->named != 0 &&
		    section->generation == node.generation && !qr_ip_is_none(section->host_ip))
			node.host_ip = section->host_ip;
		if (dp_process_host(host->process, node.node) == NULL &&
		    !apply(&host->process->config, &node)) {
			return dp_refuse(
				problem, QR_CONFIG,
				"node %u knows more than %u nodes: remove sections of nodes "
				"that are gone",
				host->node, DP_CONFIG_NODES_MAX);
		}
	}
	return QR_OK;
}

void dp_host_close_nodes(struct dp_host *host)
{
	free(host->nodes);
	host->nodes = NULL;
}

/* ---- while it runs ---- */

static void publish(struct dp_host *host)
{
	struct dp_published next = *host->published;
	struct dp_nodes *nodes = &host->nodes->published[++host->nodes->version % 2];

	dp_plan_nodes(&host->process->plan, host->node, nodes);
	nodes->version = host->nodes->version;
	next.nodes = nodes;
	dp_host_publish(host, next);
}

static enum qr_error check(struct dp_host *host, const struct store_node *node,
			   struct dp_problem *problem)
{
	const struct store_node *known = store_nodes_find(&host->nodes->known, node->node);

	if (known != NULL && store_node_is_stale(node, known)) {
		return dp_refuse(problem, QR_CONFIG, "node %u was removed, and cannot return",
				 node->node);
	}
	if (!node->is_gone && host->process->config.node_count == DP_CONFIG_NODES_MAX &&
	    dp_config_node(&host->process->config, node->node) == NULL) {
		return dp_refuse(problem, QR_CONFIG, "there are %u nodes: remove one first",
				 DP_CONFIG_NODES_MAX);
	}
	return QR_OK;
}

enum qr_error dp_host_set_node(struct dp_host *host, const struct store_node *node,
			       struct dp_problem *ret_problem)
{
	struct store_nodes next;
	enum qr_error error = check(host, node, ret_problem);

	if (error != QR_OK)
		return error;
	next = host->nodes->known;
	store_nodes_set(&next, node);
	error = store_nodes_save(&host->directory, &next, &host->cause);
	if (error != QR_OK)
		return dp_host_explain(host, error, ret_problem);
	host->nodes->known = next;
	if (dp_process_host(host->process, node->node) == NULL) {
		(void)apply(&host->process->config, node);
		dp_plan_endpoints(&host->process->plan);
	} else if (node->node == host->node &&
		   (node->is_gone || node->generation > host->config->generation)) {
		return dp_refuse(ret_problem, QR_BUSY,
				 "node %u runs here, and was removed from the cluster: stop it",
				 node->node);
	}
	dp_host_route(host, node->node);
	publish(host);
	return QR_OK;
}

void dp_process_set_resolved(struct dp_process *process, qr_node node, struct qr_ip ip)
{
	struct dp_node_config *section =
		(struct dp_node_config *)dp_config_node(&process->config, node);

	if (section == NULL || section->named == 0 || qr_ip_is_same(section->host_ip, ip))
		return;
	if (dp_process_host(process, node) != NULL) {
		process->has_moved = true;
		return;
	}
	dp_config_set_named(section, ip);
	dp_plan_endpoints(&process->plan);
	for (uint32_t h = 0; h < process->host_count; h++) {
		dp_host_route(&process->hosts[h], node);
		publish(&process->hosts[h]);
	}
}

bool dp_process_has_moved(const struct dp_process *process)
{
	return process->has_moved;
}

bool dp_host_view_node(const struct dp_host *host, uint32_t position, struct store_node *ret_node)
{
	if (position >= host->nodes->known.count)
		return false;
	*ret_node = host->nodes->known.list[position];
	return true;
}

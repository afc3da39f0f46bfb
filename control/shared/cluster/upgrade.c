/*
 * Owns nothing. The nodes pass a level on to each other, so a confirmation that is interrupted
 * after it has reached one node completes by itself.
 */
#include "control/shared/cluster/upgrade.h"

#include "consensus/wire/rows.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/units.h"
#include "control/shared/cluster/gateways.h"
#include "control/shared/cluster/query.h"

#include <poll.h>
#include <stdlib.h>

#define DAEMON_REPORT_NS (7 * QR_SECOND) /* A daemon reports to its node every five seconds. */
#define FOUNDING_NS (30 * QR_SECOND)	 /* By then a new node has usually learned the level. */
#define CONFIRM_NS (8 * QR_SECOND)
#define ASK_AGAIN_MS 100

unsigned ctl_upgrade_level(const struct ctl_cluster *cluster)
{
	uint64_t level = WIRE_LEVEL_UNKNOWN;

	for (uint32_t i = 0; i < cluster->member_count; i++)
		level = qr_later(level, cluster->members[i].level.confirmed);
	return (unsigned)level;
}

bool ctl_upgrade_excludes(const struct ctl_cluster *cluster, const struct ctl_member *member)
{
	return member->level.newest != WIRE_LEVEL_UNKNOWN &&
	       member->level.newest < ctl_upgrade_level(cluster);
}

/* The nodes whose control daemons are known to run this release or a later one. */
static qr_nodes current_daemons(const struct ctl_cluster *cluster)
{
	qr_nodes nodes = 0;

	for (uint32_t i = 0; i < cluster->member_count; i++) {
		if (cluster->members[i].level.daemon >= WIRE_LEVEL_NEWEST)
			nodes |= qr_nodes_of(cluster->members[i].endpoint.node);
	}
	return nodes;
}

bool ctl_upgrade_awaits_daemon(const struct ctl_cluster *cluster)
{
	for (uint32_t i = 0; i < cluster->member_count; i++) {
		const struct ctl_member *member = &cluster->members[i];

		if (member->level.newest != 0 && member->level.daemon == 0 &&
		    member->cores[0].status.uptime_ns < DAEMON_REPORT_NS)
			return ctl_cluster_partition(cluster, 0) != NULL;
	}
	return false;
}

void ctl_upgrade_remind(const struct ctl_cluster *cluster, struct ctl_findings *warnings)
{
	unsigned level = ctl_upgrade_level(cluster);

	for (uint32_t i = 0; i < cluster->member_count; i++) {
		const struct ctl_member *member = &cluster->members[i];

		if (member->level.newest <= level ||
		    (level == WIRE_LEVEL_UNKNOWN &&
		     member->cores[0].status.uptime_ns < FOUNDING_NS))
			continue;
		ctl_findings_add(warnings,
				 "UPGRADE NOT CONFIRMED: the cluster keeps the formats of release "
				 "%s, so that you can go back; when all machines run the new "
				 "release well, run 'quorate cluster upgrade'",
				 wire_level_row(level)->release);
		return;
	}
}

/* ---- obstacles ---- */

static void add_obstacle(char **text, qr_nodes nodes, const char *program, const char *fault)
{
	if (nodes != 0) {
		ctl_heap_add(text, "%s%s on node %s %s", (*text)[0] != '\0' ? ", and " : "",
			     program, ctl_units_nodes(nodes).text, fault);
	}
}

/** Returns NULL if nothing prevents the confirmation; otherwise the refusal, to free(). */
static char *find_obstacles(const struct ctl_cluster *cluster,
			    const struct ctl_upgrade_request *request)
{
	struct ctl_gateway_releases gateways = {0};
	char *text = ctl_heap_print("%s", "");
	qr_nodes current = 0;
	qr_nodes silent = 0;
	qr_nodes older = 0;

	for (uint32_t i = 0; i < cluster->member_count; i++) {
		const struct ctl_member *member = &cluster->members[i];
		qr_nodes *set = member->level.newest >= WIRE_LEVEL_NEWEST ? &current : &older;

		*(member->cores[0].answered ? set : &silent) |= qr_nodes_of(member->endpoint.node);
	}
	if (request->config != NULL)
		gateways = ctl_gateways_find_releases(request->config, cluster);
	add_obstacle(&text, older, "quorated", "runs an older release");
	add_obstacle(&text, gateways.older, "quorate-kafka", "runs an older release");
	if (!request->is_forced || current == 0)
		add_obstacle(&text, silent, "quorated", "does not answer");
	if (!request->is_forced)
		add_obstacle(&text, gateways.silent, "quorate-kafka", "does not answer");
	if (!request->is_forced && ctl_cluster_partition(cluster, 0) != NULL) {
		add_obstacle(&text, current & ~current_daemons(cluster), "quorate-controld",
			     "is stopped or runs an older release");
	}
	if (text[0] != '\0') {
		ctl_heap_add(&text, ": upgrade and start %s",
			     (older | gateways.older) != 0
				     ? "all programs first"
				     : "all programs first. --force (?force=1) ignores those that "
				       "are stopped for good");
		return text;
	}
	free(text);
	return NULL;
}

/* ---- confirming ---- */

static void take_status(struct dp_ask *ask, const struct dp_answer *answer)
{
	ask->done = true;
	if (answer->level.confirmed >= WIRE_LEVEL_NEWEST)
		*(qr_nodes *)ask->context &= ~qr_nodes_of(ask->node);
}

/** Returns the nodes that have answered before, but have not confirmed the level in time. */
static qr_nodes confirm(const struct ctl_cluster *cluster)
{
	qr_ns until_ns = ctl_clock_now() + CONFIRM_NS;
	struct dp_ask asks[CTL_TARGET_NODES_MAX];
	qr_nodes left = 0;

	for (uint32_t i = 0; i < cluster->member_count; i++) {
		if (cluster->members[i].cores[0].answered)
			left |= qr_nodes_of(cluster->members[i].endpoint.node);
	}
	do {
		for (uint32_t i = 0; i < cluster->member_count; i++) {
			const struct wire_endpoint *node = &cluster->members[i].endpoint;

			asks[i] = (struct dp_ask){.ip = node->ip,
						  .port = node->port,
						  .node = node->node,
						  .type = WIRE_STATUS,
						  .first = WIRE_REPLICA_ROWS,
						  .confirms_level = true,
						  .context = &left,
						  .done = !qr_nodes_has(left, node->node)};
		}
		(void)!ctl_query(cluster->name, asks, cluster->member_count, QR_SECOND,
				 take_status);
	} while (left != 0 && ctl_clock_now() < until_ns && poll(NULL, 0, ASK_AGAIN_MS) == 0);
	return left;
}

#define UPGRADE(X)                                                                                 \
	X(TEXT, before, "The release whose formats the cluster has kept so far",                   \
	  wire_level_row(level)->release)                                                          \
	X(TEXT, release, "The oldest release that the cluster can run afterwards",                 \
	  wire_level_row(qr_later(level, WIRE_LEVEL_NEWEST))->release)                             \
	X(FLAG, changes, "The upgrade was not confirmed before", level < WIRE_LEVEL_NEWEST)
const struct ctl_resource ctl_upgrade_resource = CTL_RESOURCE("Upgrade", UPGRADE);

json_t *ctl_upgrade_run(const struct ctl_cluster *cluster,
			const struct ctl_upgrade_request *request, char **ret_refusal)
{
	unsigned level = ctl_upgrade_level(cluster);
	qr_nodes left = 0;

	*ret_refusal = level < WIRE_LEVEL_NEWEST ? find_obstacles(cluster, request) : NULL;
	if (*ret_refusal == NULL && level < WIRE_LEVEL_NEWEST && !request->is_dry_run)
		left = confirm(cluster);
	if (left != 0) {
		*ret_refusal = ctl_heap_print("node %s has not confirmed the upgrade, but others "
					      "may have: repeat the command, in a secured cluster "
					      "through a control daemon or with the cluster's key",
					      ctl_units_nodes(left).text);
	}
	return *ret_refusal == NULL ? CTL_OBJECT(UPGRADE) : NULL;
}

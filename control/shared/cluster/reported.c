/* The problems that replicas report of their logs: closed, stale, diverged, uncompacted, halted. */
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"
#include "control/shared/base/names.h"
#include "control/shared/base/units.h"
#include "control/shared/cluster/health.h"

#include "consensus/wire/mailbox.h"

#include <stdlib.h>
#include <string.h>

/** Ask every replica, because a leader of the previous release does not report it. */
static bool is_closed(const struct ctl_cluster *cluster, qr_group group)
{
	CTL_FOR_REPLICAS (replica, cluster, group) {
		if (replica->health.is_closed)
			return true;
	}
	return false;
}

/* Closing cannot be undone, so only the end of the deletion helps. One finding for each log. */
static void find_closed(const struct ctl_cluster *cluster, struct ctl_findings *findings)
{
	const char *told = "";

	for (uint32_t i = 0; i < cluster->partition_count; i++) {
		const struct wire_partition *partition = &cluster->partitions[i];
		const struct ctl_replica *leader = ctl_cluster_leader(cluster, partition->group);

		if (leader == NULL || !is_closed(cluster, partition->group) ||
		    strcmp(told, partition->name) == 0)
			continue;
		told = partition->name;
		ctl_findings_add(findings,
				 "%s/%u is closed, and serves no client: the deletion of its log "
				 "has not finished; %srun 'quorate log delete %s'",
				 partition->name, partition->partition,
				 leader->health.archive_wanted == WIRE_ARCHIVE_ALL
					 ? "it waits for the archive, so repair that, and "
					 : "",
				 partition->name);
	}
}

/* A leader that waits for another node has heard of newer settings there. One finding for all. */
static void find_stale_settings(const struct ctl_cluster *cluster, struct ctl_findings *findings)
{
	struct ctl_affected stale = {0};
	qr_nodes nodes = 0;

	for (uint32_t i = 0; i < cluster->replica_count; i++) {
		const struct ctl_replica *leader = &cluster->replicas[i];
		qr_nodes awaited = leader->health.waits_for & ~qr_nodes_of(leader->node);

		if (leader->group.role == CTL_ROLE_LEADER && awaited != 0) {
			ctl_affected_add(&stale, leader->group.group);
			nodes |= awaited;
		}
	}
	if (stale.count == 0)
		return;
	ctl_findings_add(findings,
			 "retention and compaction of %s are paused, because only %s %s had the "
			 "newest settings; start quorated there, or any quorate-controld. If that "
			 "does not help, change one of the log's settings with 'quorate log alter'",
			 ctl_affected_name(cluster, &stale).text, ctl_health_noun(nodes),
			 ctl_units_nodes(nodes).text);
}

/* All replicas tell the same of it, as soon as they know: the first that does is enough. */
static void find_diverged(const struct ctl_cluster *cluster, struct ctl_findings *findings)
{
	qr_group told = UINT32_MAX;

	for (uint32_t i = 0; i < cluster->replica_count; i++) {
		const struct ctl_replica *replica = &cluster->replicas[i];
		const struct wire_health_group *health = &replica->health;
		struct ctl_nodes_text nodes = ctl_units_nodes(health->diverged);

		if (health->diverged == 0 || told == health->group)
			continue;
		told = health->group;
		ctl_findings_add(
			findings,
			"%s HAS DIVERGED on %s %s: what was committed there is not what the other "
			"replicas have, from record %llu (entry %llu) on or earlier; keep a copy "
			"of its data, find the correct replica with 'quorate diff', and replace "
			"the wrong replica ('quorate member replace'). After %s",
			ctl_health_group_name(cluster, health->group).text,
			ctl_health_noun(health->diverged), nodes.text,
			(unsigned long long)health->differs_offset,
			(unsigned long long)health->differs_index,
			health->group == 0
				? "'quorate recover --control-log', stop all nodes instead, and "
				  "repeat it with one backup on every machine"
				: "'quorate log continue', the returned node has records that were "
				  "abandoned");
	}
}

char *ctl_health_compaction_cause(enum qr_error error, qr_offset obstacle)
{
	const char *step = "check the partition's replicas and the daemon's memory";

	if (obstacle != UINT64_MAX) {
		return ctl_heap_print(
			"it stops at offset %llu, %s, or trim the log",
			(unsigned long long)obstacle,
			error == QR_TOO_LARGE
				? "whose record exceeds record_max; upgrade the node"
				: "whose batch cannot be decoded; install its compression library");
	}
	if (error == QR_AGAIN) {
		return ctl_heap_print("no control daemon has looked at it for 10 minutes; start "
				      "quorate-controld there, or check its load");
	}
	if (error == QR_NO_SPACE)
		step = "free space for one more copy of the live data";
	if (error == QR_UNSUPPORTED)
		step = "start all nodes of the log";
	return ctl_heap_print("%s; %s", qr_error_text(error), step);
}

/* One finding for each node and cause, however many partitions share them. */
static void find_compactions(const struct ctl_cluster *cluster, struct ctl_findings *findings)
{
	qr_nodes told[UINT8_MAX + 1] = {0};

	for (uint32_t i = 0; i < cluster->replica_count; i++) {
		const struct ctl_replica *leader = &cluster->replicas[i];
		uint8_t error = leader->health.compaction_error;
		struct ctl_affected failing = {1, leader->group.group};
		char *cause;

		if (error == QR_OK || qr_nodes_has(told[error], leader->node))
			continue;
		told[error] |= qr_nodes_of(leader->node);
		for (uint32_t j = i + 1; j < cluster->replica_count; j++) {
			failing.count += cluster->replicas[j].node == leader->node &&
					 cluster->replicas[j].health.compaction_error == error;
		}
		cause = ctl_health_compaction_cause((enum qr_error)error, leader->health.obstacle);
		ctl_findings_add(findings, "the compaction of %s fails on node %u: %s",
				 ctl_affected_name(cluster, &failing).text, leader->node, cause);
		free(cause);
	}
}

static void find_machines(const struct ctl_cluster *cluster, struct ctl_findings *findings)
{
	for (uint32_t i = 0; i < cluster->partition_count; i++) {
		const char *name = cluster->partitions[i].name;
		const struct ctl_replica *leader =
			ctl_cluster_leader(cluster, cluster->partitions[i].group);

		if (leader != NULL && leader->machine == WIRE_MACHINE_HALTED) {
			ctl_findings_add(findings,
					 "the state machine '%s' is halted; 'quorate machine "
					 "describe %s' says why",
					 name, name);
		} else if (leader != NULL && leader->machine == WIRE_MACHINE_UNATTENDED) {
			ctl_findings_add(
				findings,
				"the state machine '%s' has no instance, although one has died or "
				"commands wait; start one, or delete the log",
				name);
		}
	}
}

void ctl_health_find_reported(const struct ctl_cluster *cluster, struct ctl_findings *findings)
{
	find_closed(cluster, findings);
	find_stale_settings(cluster, findings);
	find_diverged(cluster, findings);
	find_compactions(cluster, findings);
	find_machines(cluster, findings);
}

/* Finds what weakens a working cluster's promises (health.h). Owns nothing. */
#include "control/shared/cluster/warnings.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"
#include "control/shared/base/units.h"
#include "control/shared/cluster/machines.h"
#include "control/shared/cluster/rules.h"
#include "control/shared/cluster/upgrade.h"

#include <stdlib.h>
#include <string.h>

#define CLOCK_OFFSET_NS 1000000000 /* clocks that are further apart deserve a word */
#define DISK_SOON_S 86400	   /* likewise a half-full disk that will be full within a day, */
#define DISK_IMMINENT_S 3600	   /* any disk that will be full within an hour, */
#define DISK_FREE_SHARE 10	   /* and a disk of which less than a tenth is free */
#define TABLE_FULL_PERCENT 75	   /* below the quota of one subject */
#define DAEMON_START_NS (15 * QR_SECOND) /* A daemon reports to its node every five seconds. */

/* True if the previous partition belongs to the same log. */
static bool is_repeated(const struct ctl_cluster *cluster, uint32_t partition)
{
	return partition > 0 && strcmp(cluster->partitions[partition].name,
				       cluster->partitions[partition - 1].name) == 0;
}

static void warn_of_clock(const struct ctl_member *member, struct ctl_findings *findings)
{
	int64_t offset_ns = member->health.clock_offset_ns;
	qr_ns apart_ns = offset_ns < 0 ? 0 - (uint64_t)offset_ns : (uint64_t)offset_ns;

	if (member->health.clock_offset_known && apart_ns >= CLOCK_OFFSET_NS) {
		ctl_findings_add(findings,
				 "CLOCK: the clock of node %u is %s %s the others; set it (chronyc "
				 "makestep), and see that a time service runs there",
				 member->endpoint.node,
				 apart_ns < QR_MINUTE ? ctl_units_duration(apart_ns).text
						      : ctl_units_span(apart_ns).text,
				 offset_ns < 0 ? "behind" : "ahead of");
	}
	if (member->health.deletion_paused) {
		ctl_findings_add(
			findings,
			"DELETION PAUSED: node %u deletes no records by age, because clocks "
			"differ; set the clocks, and deletion resumes automatically",
			member->endpoint.node);
	}
}

/* Returns true if it has warned. */
static bool warn_of_disk(const struct ctl_member *member, struct ctl_findings *findings)
{
	const struct wire_health *health = &member->health;
	bool is_low = health->disk_free_bytes < health->disk_total_bytes / DISK_FREE_SHARE;
	bool is_half_full = health->disk_free_bytes < health->disk_total_bytes / 2;
	bool is_filling = health->disk_full_in_s != 0 &&
			  health->disk_full_in_s < (is_half_full ? DISK_SOON_S : DISK_IMMINENT_S);

	if (!is_low && !is_filling)
		return false;
	ctl_findings_add(findings,
			 "DISK %s: node %u has %s left of %s%s%s; free space there, or let logs "
			 "keep less (quorate log alter)",
			 is_low ? "NEARLY FULL" : "FILLING", member->endpoint.node,
			 ctl_units_bytes((double)health->disk_free_bytes).text,
			 ctl_units_bytes((double)health->disk_total_bytes).text,
			 is_filling ? ", which at the recent rate lasts " : "",
			 is_filling ? ctl_units_span(health->disk_full_in_s * QR_SECOND).text : "");
	return true;
}

/* Name the partitions that a node, which is short of space, keeps for the archive. */
static void warn_of_hold(const struct ctl_cluster *cluster, qr_node node,
			 struct ctl_findings *findings)
{
	struct ctl_affected affected = {0};

	for (uint32_t i = 0; i < cluster->replica_count; i++) {
		const struct ctl_replica *leader = &cluster->replicas[i];

		if (leader->health.archive_wanted != 0 &&
		    ctl_cluster_replica(cluster, leader->group.group, node) != NULL)
			ctl_affected_add(&affected, leader->group.group);
	}
	if (affected.count == 0)
		return;
	ctl_findings_add(findings,
			 "ARCHIVE HOLDS SPACE: node %u keeps old records of %s until they are "
			 "archived; if that lasts, repair the archive (quorate archive status), or "
			 "turn it off (quorate archive disable)",
			 node, ctl_affected_name(cluster, &affected).text);
}

static void warn_of_base(const struct ctl_cluster *cluster, struct ctl_findings *findings)
{
	for (uint32_t i = 0; i < cluster->replica_count; i++) {
		const struct wire_health_group *health = &cluster->replicas[i].health;

		if (health->compaction_error != QR_OK || health->obstacle == 0)
			continue;
		ctl_findings_add(findings,
				 "NOT OFFLOADING: %s stays on the nodes while it has compacted "
				 "records, before offset %llu; trim those, let them expire, or "
				 "remove the log's local limits",
				 ctl_health_group_name(cluster, health->group).text,
				 (unsigned long long)health->obstacle);
		return;
	}
}

/* One warning for each node, however many of its partitions lag. */
static void warn_of_retention(const struct ctl_cluster *cluster, qr_node node,
			      struct ctl_findings *findings)
{
	struct ctl_affected affected = {0};

	for (uint32_t i = 0; i < cluster->replica_count; i++) {
		const struct ctl_replica *leader = &cluster->replicas[i];
		const struct wire_health_peer *follower = ctl_cluster_follower(leader, node);

		if (follower != NULL && follower->lags_retention)
			ctl_affected_add(&affected, leader->group.group);
	}
	if (affected.count == 0)
		return;
	ctl_findings_add(
		findings,
		"RETENTION DELAYED: %s on node %u lags so far that the other replicas keep "
		"up to twice as much for it; unless it is just being filled, look at its "
		"disk and its network",
		ctl_affected_name(cluster, &affected).text, node);
}

/* One warning for each log, however many of its partitions follow other rules. */
static void warn_of_rules(const struct ctl_cluster *cluster, struct ctl_findings *findings)
{
	const char *told = "";

	for (uint32_t i = 0; i < cluster->partition_count; i++) {
		const struct wire_partition *partition = &cluster->partitions[i];
		qr_nodes nodes = ctl_rules_dissenters(cluster, partition->group);

		if (nodes == 0 || strcmp(told, partition->name) == 0)
			continue;
		told = partition->name;
		ctl_findings_add(
			findings,
			"SETTING NOT IN FORCE: %s/%u does not use the engine or commit quorum "
			"that is set on %s %s; if that lasts, start all its members, and check "
			"that their configuration files agree",
			told, partition->partition,
			qr_nodes_count(nodes) == 1 ? "node" : "the nodes",
			ctl_units_nodes(nodes).text);
	}
}

/* One warning for each kind of table, which names the fullest one. */
static void warn_of_table(const struct ctl_cluster *cluster, enum wire_table table,
			  struct ctl_findings *findings)
{
	static const char *const texts[WIRE_TABLES] = {
		[WIRE_TABLE_CURSORS] =
			"consumer groups; delete unused ones (quorate consumer-group delete)",
		[WIRE_TABLE_LEASES] = "members of consumer groups on its core; stop unused "
				      "consumers, or move leaders to other nodes",
		[WIRE_TABLE_PARTS] =
			"unfinished transactions; look for stalled ones (quorate transaction list)",
		[WIRE_TABLE_SESSIONS] = "active producers; spread them over more partitions, or "
					"raise [storage] sessions",
		[WIRE_TABLE_OUTCOMES] = "a week's transactors and transactional ids, beyond which "
					"it forgets the longest idle; reuse them",
		[WIRE_TABLE_EVICTED] = "a day's Kafka producers, beyond which it may store a late "
				       "retry twice; reuse producers",
	};
	uint8_t percent = 0;
	qr_group group = 0;

	for (uint32_t i = 0; i < cluster->replica_count; i++) {
		if (cluster->replicas[i].health.used_percent[table] > percent) {
			percent = cluster->replicas[i].health.used_percent[table];
			group = cluster->replicas[i].group.group;
		}
	}
	if (percent < TABLE_FULL_PERCENT)
		return;
	ctl_findings_add(findings, "TABLE NEARLY FULL: %s has reached %u%% of the limit for %s",
			 ctl_health_group_name(cluster, group).text, percent, texts[table]);
}

/* The voters on one machine, if they are several and a majority; otherwise 0. */
static qr_nodes find_majority(const qr_nodes machines[QR_NODE_MAX + 1], qr_nodes voters)
{
	for (qr_nodes left = voters; left != 0;) {
		qr_nodes together = machines[qr_nodes_take(&left)] & voters;

		if (qr_nodes_count(together) > qr_later(1, qr_nodes_count(voters) / 2))
			return together;
	}
	return 0;
}

char *ctl_machines_warning(const struct ctl_cluster *cluster, bool is_planned)
{
	qr_nodes machines[QR_NODE_MAX + 1];
	struct ctl_affected affected = {0};
	qr_nodes example = 0;
	char *text;

	ctl_machines_find(cluster, machines);
	if (!ctl_machines_are_several(machines))
		return NULL;
	for (uint32_t i = 0; i < cluster->partition_count; i++) {
		const struct wire_partition *partition = &cluster->partitions[i];
		const struct qr_configuration *members =
			ctl_cluster_members(cluster, partition->group);
		qr_nodes voters = members != NULL ? members->voters : 0;
		qr_nodes together =
			find_majority(machines, is_planned ? partition->replicas : voters);

		if (together != 0)
			ctl_affected_add(&affected, partition->group);
		if (example == 0)
			example = together;
	}
	if (affected.count == 0)
		return NULL;
	text = ctl_heap_print(
		"SHARED MACHINE: nodes %s are on the same machine and hold a majority of %s, "
		"which stops if that machine fails",
		ctl_units_nodes(example).text, ctl_health_group_name(cluster, affected.first).text);
	if (affected.count > 1)
		ctl_heap_add(&text, " (and %u more like it)", affected.count - 1);
	ctl_heap_add(&text, "; %s",
		     is_planned ? "choose nodes of different machines for a new cluster, and run "
				  "'quorate cluster rebalance' in an existing one"
				: "run 'quorate cluster rebalance', with at least three machines");
	return text;
}

static void warn_of_machines(const struct ctl_cluster *cluster, struct ctl_findings *findings)
{
	char *text = ctl_machines_warning(cluster, false);

	if (text != NULL)
		ctl_findings_add(findings, "%s", text);
	free(text);
}

static unsigned count_voters(const struct ctl_cluster *cluster, qr_group group)
{
	const struct qr_configuration *members = ctl_cluster_members(cluster, group);

	return members != NULL ? qr_nodes_count(members->voters) : 0;
}

bool ctl_warnings_need_logs(const struct ctl_cluster *cluster)
{
	for (uint32_t i = 0; cluster->member_count >= 3 && i < cluster->partition_count; i++) {
		unsigned voters = count_voters(cluster, cluster->partitions[i].group);

		if (voters == 1 || voters == 2)
			return true;
	}
	return false;
}

/* The daemon records the choice of a log's creator in the property `replicas`. */
static bool has_chosen(const json_t *logs, const char *name, unsigned copies)
{
	const json_t *log;
	size_t i;

	json_array_foreach(logs, i, log)
	{
		if (strcmp(ctl_json_word(log, "log"), name) == 0) {
			return strtoul(ctl_json_word(json_object_get(log, "properties"),
						     "replicas"),
				       NULL, 10) == copies;
		}
	}
	return false;
}

/*
 * Warn of the partitions with so many voters, which are too few to survive a failure: once of those
 * whose creators chose that number, and once of the others.
 */
static void warn_of_copies(const struct ctl_cluster *cluster, const json_t *logs, unsigned copies,
			   struct ctl_findings *findings)
{
	const char *const advice[] = {
		cluster->member_count < 3
			? "grow the cluster to three machines ('quorate node invite')"
			: "unless you chose that, or 'quorate operation list' shows a rebalance, "
			  "run 'quorate cluster rebalance --replicas 3'",
		"that number was chosen at the log's creation, and 'quorate member add' raises it",
	};
	struct ctl_affected affected[2] = {0};
	qr_nodes nodes[2] = {0};

	for (uint32_t i = 0; i < cluster->partition_count; i++) {
		const struct wire_partition *partition = &cluster->partitions[i];

		if (count_voters(cluster, partition->group) == copies) {
			bool is_chosen = has_chosen(logs, partition->name, copies);

			ctl_affected_add(&affected[is_chosen], partition->group);
			nodes[is_chosen] |= ctl_cluster_members(cluster, partition->group)->voters;
		}
	}
	for (unsigned i = 0; i < 2; i++) {
		if (affected[i].count == 0)
			continue;
		ctl_findings_add(
			findings,
			copies == 1
				? "ONE COPY: a failed disk of node %s would lose the records of "
				  "%s; %s"
				: "TWO COPIES: one failure among the nodes %s would stop %s; %s",
			ctl_units_nodes(nodes[i]).text,
			ctl_affected_name(cluster, &affected[i]).text, advice[i]);
	}
}

bool ctl_warnings_misses_daemon(const struct ctl_member *member)
{
	return member->level.newest != 0 && member->level.daemon == 0 &&
	       member->cores[0].status.uptime_ns >= DAEMON_START_NS;
}

/* A cluster may run without daemons. It has them if one runs, or has written to the control log. */
static void warn_of_daemons(const struct ctl_cluster *cluster, struct ctl_findings *findings)
{
	bool has_daemons = false;
	qr_nodes silent = 0;

	CTL_FOR_REPLICAS (replica, cluster, 0)
		has_daemons |= replica->group.end != 0;
	for (uint32_t i = 0; i < cluster->member_count; i++) {
		const struct ctl_member *member = &cluster->members[i];

		has_daemons |= member->level.daemon != 0;
		if (ctl_warnings_misses_daemon(member))
			silent |= qr_nodes_of(member->endpoint.node);
	}
	if (has_daemons && silent != 0) {
		ctl_findings_add(findings,
				 "DAEMON DOWN: no control daemon reports to node %s, so nothing "
				 "compacts its partitions, and any revocation makes all its "
				 "clients renew their tickets; start quorate-controld there",
				 ctl_units_nodes(silent).text);
	}
}

/* A degraded bond is slower too, and has a warning of its own. */
static void warn_of_links(const struct ctl_cluster *cluster, struct ctl_findings *findings)
{
	uint32_t fastest_mbps = 0;

	for (uint32_t i = 0; i < cluster->member_count; i++) {
		fastest_mbps = (uint32_t)qr_later(fastest_mbps,
						  cluster->members[i].delays.link.speed_mbps);
	}
	for (uint32_t i = 0; i < cluster->member_count; i++) {
		const struct ctl_member *member = &cluster->members[i];
		uint32_t speed_mbps = member->delays.link.speed_mbps;

		if (ctl_cluster_network(member) == WIRE_NETWORK_DEGRADED) {
			ctl_findings_add(findings,
					 "BOND DEGRADED: node %u has lost a port of its bond; "
					 "check its cables and the switch",
					 member->endpoint.node);
		} else if (speed_mbps != 0 && speed_mbps < fastest_mbps) {
			ctl_findings_add(findings,
					 "SLOW LINK: the card of node %u runs at %s, and another "
					 "node's at %s; check its cable and its switch port",
					 member->endpoint.node, ctl_units_link(speed_mbps).text,
					 ctl_units_link(fastest_mbps).text);
		}
	}
}

void ctl_warnings_find(const struct ctl_cluster *cluster, const json_t *logs,
		       struct ctl_findings *ret_findings)
{
	*ret_findings = (struct ctl_findings){0};
	for (uint32_t i = 0; i < cluster->partition_count; i++) {
		if (cluster->partitions[i].durability == WIRE_DURABLE_MEMORY &&
		    !is_repeated(cluster, i)) {
			ctl_findings_add(ret_findings,
					 "DURABILITY OFF: log '%s' is acknowledged from memory "
					 "(durability = memory); a power failure loses records",
					 cluster->partitions[i].name);
		}
	}
	ctl_upgrade_remind(cluster, ret_findings);
	warn_of_daemons(cluster, ret_findings);
	warn_of_rules(cluster, ret_findings);
	warn_of_base(cluster, ret_findings);
	warn_of_machines(cluster, ret_findings);
	warn_of_links(cluster, ret_findings);
	warn_of_copies(cluster, logs, 1, ret_findings);
	warn_of_copies(cluster, logs, 2, ret_findings);
	for (enum wire_table table = 0; table < WIRE_TABLES; table++)
		warn_of_table(cluster, table, ret_findings);
	for (uint32_t i = 0; i < cluster->member_count; i++) {
		const struct ctl_member *member = &cluster->members[i];

		if (member->cores[0].answered && !member->cores[0].status.direct_io) {
			ctl_findings_add(ret_findings,
					 "DIRECT I/O OFF: node %u writes through the page cache "
					 "(direct_io = off); latency is not that of the device",
					 member->endpoint.node);
		}
		if (member->has_health) {
			warn_of_clock(member, ret_findings);
			if (warn_of_disk(member, ret_findings))
				warn_of_hold(cluster, member->endpoint.node, ret_findings);
		}
		warn_of_retention(cluster, member->endpoint.node, ret_findings);
	}
}

void ctl_health_warnings(const struct ctl_cluster *cluster, struct ctl_findings *ret_findings)
{
	ctl_warnings_find(cluster, NULL, ret_findings);
}

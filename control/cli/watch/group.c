/*
 * `quorate group list` and `quorate group describe`: the consensus groups, one for each partition,
 * as their leaders and replicas tell of them. No control daemon is needed.
 */
#include "control/cli/command.h"
#include "control/cli/terminal/rows.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"
#include "control/shared/base/names.h"
#include "control/shared/base/units.h"
#include "control/shared/cluster/status_json.h"
#include "control/shared/cluster/verdict.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const char list_doc[] =
	"List the consensus groups: leader, voters, and the lag of the slowest member.\v"
	"A group is 'degraded' while a member is unreachable or damaged: it works, but survives "
	"fewer failures.\n\n"
	"Examples:\n"
	"  quorate group list --watch\n"
	"  quorate group list -o csv";

static const char describe_doc[] =
	"Show the replicas of one group, given by its number or as LOG/PARTITION."
	"\v"
	"Examples:\n"
	"  quorate group describe events/0\n"
	"  quorate group describe 3 -o json";

/* ---- one group ---- */

/* "ok" when all members are there, sound, and follow. */
static const char *state_of(const struct ctl_cluster *cluster, qr_group group, qr_nodes members)
{
	if (ctl_cluster_leader(cluster, group) == NULL)
		return "no leader";
	return (members & ~ctl_verdict_in_sync(cluster, group)) == 0 ? "ok" : "degraded";
}

static json_t *group_row(const struct ctl_cluster *cluster, qr_group group)
{
	static const struct qr_configuration unknown;
	const struct wire_partition *partition = ctl_cluster_partition(cluster, group);
	const struct qr_configuration *members = ctl_cluster_members(cluster, group);
	const struct ctl_replica *leader = ctl_cluster_leader(cluster, group);
	qr_nodes all;
	uint64_t most = 0;
	json_t *row;

	members = members != NULL ? members : &unknown;
	all = qr_configuration_members(members);
	for (uint32_t i = 0; leader != NULL && i < leader->group.peer_count; i++) {
		if (leader->group.peers[i].lag_bytes > most)
			most = leader->group.peers[i].lag_bytes;
	}
	row = json_pack("{s:I, s:s?, s:o, s:s, s:o, s:o, s:o}", "group", (json_int_t)group, "log",
			partition != NULL ? partition->name : NULL, "partition",
			partition != NULL ? json_integer(partition->partition) : json_null(),
			"state", state_of(cluster, group, all), "leader",
			leader != NULL ? json_integer(leader->node) : json_null(), "voters",
			ctl_json_nodes(members->voters), "learners",
			ctl_json_nodes(members->learners));
	if (leader != NULL) {
		(void)json_object_update_new(
			row,
			json_pack("{s:I, s:I, s:I}", "term", (json_int_t)leader->group.term,
				  "records", (json_int_t)(leader->group.end - leader->group.start),
				  "lag_bytes", (json_int_t)most));
	}
	return row;
}

/* ---- which groups there are ---- */

/* A group that only a replica knows, such as the control group, and for the first time. */
static bool is_news(const struct ctl_cluster *cluster, uint32_t replica)
{
	qr_group group = cluster->replicas[replica].group.group;

	return ctl_cluster_partition(cluster, group) == NULL &&
	       (replica == 0 || cluster->replicas[replica - 1].group.group != group);
}

/* The group of that number, or LOG/PARTITION, or LOG when it has one partition. */
static bool find_group(const struct ctl_cluster *cluster, const char *text, qr_group *ret_group)
{
	size_t length = strcspn(text, "/");
	char *log = ctl_heap_print("%.*s", (int)length, text);
	char *wanted = ctl_heap_print("%s%s", SEAL_LOG_NAME(log), text + length);
	uint32_t found = 0;
	uint64_t number;

	for (uint32_t i = 0; i < cluster->partition_count; i++) {
		const struct wire_partition *partition = &cluster->partitions[i];
		char *name = ctl_heap_print("%s/%u", partition->name, partition->partition);

		if (strcmp(name, wanted) == 0 || strcmp(partition->name, wanted) == 0) {
			*ret_group = partition->group;
			found++;
		}
		free(name);
	}
	free(wanted);
	free(log);
	if (found == 1)
		return true;
	if (found == 0 && ctl_units_parse_u64(text, UINT32_MAX, &number) == QR_OK) {
		*ret_group = (qr_group)number;
		if (ctl_cluster_next(cluster, *ret_group, NULL) != NULL ||
		    ctl_cluster_partition(cluster, *ret_group) != NULL)
			return true;
	}
	if (found > 1) {
		ctl_complain("log '%s' has %u partitions: give %s/0 to %s/%u", text, found, text,
			     text, found - 1);
	} else if (!ctl_cluster_lists_all_logs(cluster)) {
		ctl_cluster_complain_of_doubt(cluster, "group", text);
	} else {
		ctl_complain("no group '%s' in cluster '%s': 'quorate group list' lists them", text,
			     cluster->name);
	}
	return false;
}

static enum ctl_exit describe(struct ctl_arguments *arguments)
{
	static const struct ctl_row_column columns[] = {
		{"NODE", "node", CTL_ROW_NUMBER, 0},
		{"ROLE", "role", CTL_ROW_STATE, 0},
		{"TERM", "term", CTL_ROW_NUMBER, 2},
		{"COMMIT", "commit", CTL_ROW_NUMBER, 0},
		{"DURABLE", "durable", CTL_ROW_NUMBER, 0},
		{"START", "start", CTL_ROW_COUNT, 0},
		{"END", "end", CTL_ROW_COUNT, 0},
		{"SIZE", "log_bytes", CTL_ROW_BYTES, 1},
		{"LAG", "lag_bytes", CTL_ROW_LAG, 0},
		{"CONDITION", "condition", CTL_ROW_SOUND, 0},
		{0},
	};
	enum ctl_exit result = ctl_options_judge(arguments->options);
	const struct ctl_cluster *cluster = arguments->options->cluster;
	json_t *object;
	json_t *replicas;
	qr_group group;

	if (result != CTL_EXIT_OK)
		return result;
	if (!find_group(cluster, arguments->name, &group))
		return CTL_EXIT_FAILED;
	object = group_row(cluster, group);
	replicas = json_array();
	CTL_FOR_REPLICAS (replica, cluster, group)
		(void)json_array_append_new(replicas, ctl_status_replica_json(cluster, replica));
	(void)json_object_set_new(object, "replicas", replicas);
	ctl_rows_print_of(columns, object, "replicas", arguments->options);
	return CTL_EXIT_OK;
}

static const struct ctl_usage_item items[] = {
	{NULL, 0, "GROUP|LOG/PARTITION", "which group? 'quorate group list' names them",
	 CTL_AT(name), NULL},
	{0},
};

const struct ctl_verb ctl_group_describe = {
	.doc = describe_doc, .items = {items}, .run = describe, .lists = true, .watches = true};

static enum ctl_exit list(struct ctl_arguments *arguments)
{
	static const struct ctl_row_column columns[] = {
		{"GROUP", "group", CTL_ROW_NUMBER, 0},
		{"LOG", "log", CTL_ROW_WORD, 0},
		{"PARTITION", "partition", CTL_ROW_NUMBER, 0},
		{"STATE", "state", CTL_ROW_STATE, 0},
		{"LEADER", "leader", CTL_ROW_LEADER, 0},
		{"VOTERS", "voters", CTL_ROW_NODES, 0},
		{"LEARNERS", "learners", CTL_ROW_NODES, 2},
		{"TERM", "term", CTL_ROW_NUMBER, 3},
		{"RECORDS", "records", CTL_ROW_COUNT, 1},
		{"LAG", "lag_bytes", CTL_ROW_LAG, 0},
		{0},
	};
	enum ctl_exit result = ctl_options_judge(arguments->options);
	const struct ctl_cluster *cluster = arguments->options->cluster;
	json_t *rows;

	if (result != CTL_EXIT_OK)
		return result;
	rows = json_array();
	for (uint32_t i = 0; i < cluster->replica_count; i++) {
		if (is_news(cluster, i)) {
			(void)json_array_append_new(
				rows, group_row(cluster, cluster->replicas[i].group.group));
		}
	}
	for (uint32_t i = 0; i < cluster->partition_count; i++)
		(void)json_array_append_new(rows, group_row(cluster, cluster->partitions[i].group));
	ctl_rows_print(columns, rows, arguments->options);
	ctl_options_tell_gaps(cluster);
	return CTL_EXIT_OK;
}

const struct ctl_verb ctl_group_list = {
	.doc = list_doc, .run = list, .lists = true, .watches = true};

/*
 * `quorate log list`, `describe` and `settings`: the commands that show logs.
 */
#include "control/cli/cluster/log.h"

#include "control/cli/api/api.h"
#include "control/cli/cluster/member.h"
#include "control/cli/command.h"
#include "control/cli/records/connection.h"
#include "control/cli/terminal/rows.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"
#include "control/shared/cluster/holder.h"
#include "control/shared/cluster/rules.h"

#include <stdlib.h>
#include <string.h>

#define HOLDER_TIMEOUT_NS 2000000000ull
#define SETTINGS_TIMEOUT_NS 1000000000ull

static const char list_doc[] = "List the logs of the cluster."
			       "\v"
			       "Examples:\n"
			       "  quorate log list --watch\n"
			       "  quorate log list -o csv";

static const char describe_doc[] =
	"Show the partitions of a log: their leaders, and the offsets that they hold.\v"
	"SIZE is rounded to three digits; -o json has the bytes. Only the text form shows the "
	"retention, and only if a control daemon answers.\n\n"
	"Example:\n"
	"  quorate log describe events";

/* The replica that knows most of a group: its leader, else the first that answers. */
static const struct ctl_replica *best_replica(const struct ctl_cluster *cluster, qr_group group)
{
	const struct ctl_replica *leader = ctl_cluster_leader(cluster, group);

	return leader != NULL ? leader : ctl_cluster_next(cluster, group, NULL);
}

/* Who belongs to it; if nobody who answers knows, all nodes that host it. */
static qr_nodes members_of(const struct ctl_cluster *cluster,
			   const struct wire_partition *partition)
{
	const struct qr_configuration *members = ctl_cluster_members(cluster, partition->group);

	return members == NULL ? partition->replicas : qr_configuration_members(members);
}

/* The members of a partition in a daemon's answer. */
static qr_nodes daemon_members(const json_t *partition)
{
	qr_nodes all = 0;
	const char *role;
	json_t *list;

	json_object_foreach(json_object_get(partition, "members"), role, list)
	{
		qr_nodes nodes;

		if (ctl_json_read_nodes(list, &nodes))
			all |= nodes;
	}
	return all;
}

/* ---- all logs ---- */

/* The sums over a log's partitions. */
struct totals {
	size_t partitions;
	qr_nodes nodes;
	uint64_t records;
	uint64_t size_bytes;
	bool has_gap; /* no replica of some partition answers */
};

static json_t *totals_row(const char *log, const char *durability, struct totals totals)
{
	return json_pack("{s:s, s:I, s:o, s:s, s:o, s:o}", "log", log, "partitions",
			 (json_int_t)totals.partitions, "nodes", ctl_json_nodes(totals.nodes),
			 "durability", durability, "records",
			 ctl_json_known(!totals.has_gap, totals.records), "log_bytes",
			 ctl_json_known(!totals.has_gap, totals.size_bytes));
}

static json_t *log_row(const struct ctl_cluster *cluster, const json_t *positions)
{
	const struct wire_partition *log =
		&cluster->partitions[json_integer_value(json_array_get(positions, 0))];
	struct totals totals = {.partitions = json_array_size(positions)};

	for (size_t p = 0; p < totals.partitions; p++) {
		json_int_t i = json_integer_value(json_array_get(positions, p));
		const struct ctl_replica *replica =
			best_replica(cluster, cluster->partitions[i].group);

		totals.nodes |= members_of(cluster, &cluster->partitions[i]);
		totals.has_gap |= replica == NULL;
		if (replica != NULL) {
			totals.records += replica->group.end - replica->group.start;
			totals.size_bytes += replica->group.log_bytes;
		}
	}
	return totals_row(log->name, qr_settings[QR_ROW_durability].words[log->durability], totals);
}

static enum ctl_exit list_by_nodes(struct ctl_options *options, json_t *rows)
{
	enum ctl_exit result = ctl_options_look(options);
	const struct ctl_cluster *cluster = options->cluster;
	json_t *positions;
	const char *name;
	json_t *logs;

	if (result != CTL_EXIT_OK)
		return result;
	logs = json_object(); /* it keeps the order of its keys */
	for (uint32_t i = 0; i < cluster->partition_count; i++) {
		name = cluster->partitions[i].name;
		if (json_object_get(logs, name) == NULL)
			ctl_json_set(logs, name, json_array());
		ctl_json_append(json_object_get(logs, name), json_integer(i));
	}
	json_object_foreach(logs, name, positions)
		ctl_json_append(rows, log_row(cluster, positions));
	json_decref(logs);
	return CTL_EXIT_OK;
}

/* The same row as log_row's, for a log of GET /v1/logs. */
static json_t *daemon_log_row(const json_t *log)
{
	const json_t *partitions = json_object_get(log, "partitions");
	struct totals totals = {.partitions = json_array_size(partitions)};
	const json_t *partition;
	size_t i;

	json_array_foreach(partitions, i, partition)
	{
		totals.nodes |= daemon_members(partition);
		totals.has_gap |= !json_is_integer(json_object_get(partition, "end"));
		totals.records +=
			ctl_json_number(partition, "end") - ctl_json_number(partition, "start");
		totals.size_bytes += ctl_json_number(partition, "log_bytes");
	}
	return totals_row(ctl_json_word(log, "log"), ctl_json_word(log, "durability"), totals);
}

static enum ctl_exit list_by_daemon(struct ctl_options *options, json_t *rows)
{
	const json_t *log;
	json_t *answer;
	size_t i;
	enum ctl_exit result = ctl_api_call(options, NULL, &answer, "/v1/logs?fresh=1");

	json_array_foreach(json_object_get(answer, "logs"), i, log)
		ctl_json_append(rows, daemon_log_row(log));
	json_decref(answer);
	return result;
}

/* Nodes report only to subjects with read on nodes, and audit the others' questions as refusals. */
static enum ctl_exit list(struct ctl_arguments *arguments)
{
	static const struct ctl_row_column columns[] = {
		{"LOG", "log", CTL_ROW_WORD, 0},
		{"PARTITIONS", "partitions", CTL_ROW_COUNT, 0},
		{"NODES", "nodes", CTL_ROW_NODES, 0},
		{"DURABILITY", "durability", CTL_ROW_WORD, 1},
		{"RECORDS", "records", CTL_ROW_COUNT, 0},
		{"SIZE", "log_bytes", CTL_ROW_BYTES, 0},
		{0},
	};
	struct ctl_options *options = arguments->options;
	enum ctl_exit result = ctl_options_discover(options);
	bool asks_daemon;
	json_t *rows;

	if (result != CTL_EXIT_OK)
		return result;
	rows = json_array();
	asks_daemon = ctl_options_lacks_status(options);
	result = asks_daemon ? list_by_daemon(options, rows) : list_by_nodes(options, rows);
	if (result != CTL_EXIT_OK) {
		json_decref(rows);
		return result;
	}
	if (!options->json && !options->csv)
		ctl_rows_sort(columns, rows);
	ctl_rows_print(columns, rows, options);
	if (!asks_daemon)
		ctl_options_tell_gaps(options->cluster);
	return CTL_EXIT_OK;
}

const struct ctl_verb ctl_log_list = {.doc = list_doc, .run = list, .lists = true, .watches = true};

/* ---- one log ---- */

static json_t *partition_row(const struct ctl_cluster *cluster,
			     const struct wire_partition *partition)
{
	const struct ctl_replica *leader = ctl_cluster_leader(cluster, partition->group);
	const struct ctl_replica *best = best_replica(cluster, partition->group);
	json_t *row =
		json_pack("{s:I, s:I, s:o, s:o}", "partition", (json_int_t)partition->partition,
			  "group", (json_int_t)partition->group, "leader",
			  leader != NULL ? json_integer(leader->node) : json_null(), "nodes",
			  ctl_json_nodes(members_of(cluster, partition)));

	ctl_json_set(row, "rules", ctl_rules_of_group(cluster, partition->group));
	if (best != NULL) {
		(void)json_object_update_new(row,
					     json_pack("{s:I, s:I, s:I, s:I, s:I, s:I}", "start",
						       (json_int_t)best->group.start, "end",
						       (json_int_t)best->group.end, "log_bytes",
						       (json_int_t)best->group.log_bytes,
						       "sessions", (json_int_t)best->group.sessions,
						       "term", (json_int_t)best->group.term,
						       "commit", (json_int_t)best->group.commit));
	}
	return row;
}

static bool is_named(const struct ctl_log_name *name, uint64_t partition)
{
	return name->partition == CTL_PARTITION_UNSET || name->partition == partition;
}

/* Add a row for each partition that is named, as the nodes report it. */
static enum ctl_exit ask_nodes(struct ctl_arguments *arguments, json_t *rows,
			       const char **ret_durability)
{
	const struct ctl_log_name *name = &arguments->log;
	enum ctl_exit result = ctl_options_look(arguments->options);
	const struct ctl_cluster *cluster = arguments->options->cluster;

	if (result != CTL_EXIT_OK)
		return result;
	if (!ctl_member_has(cluster, name))
		return CTL_EXIT_FAILED;
	for (uint32_t i = 0; i < cluster->partition_count; i++) {
		const struct wire_partition *partition = &cluster->partitions[i];

		if (strcmp(partition->name, name->log) != 0 ||
		    !is_named(name, partition->partition))
			continue;
		*ret_durability = qr_settings[QR_ROW_durability].words[partition->durability];
		ctl_json_append(rows, partition_row(cluster, partition));
	}
	return CTL_EXIT_OK;
}

/* The row of a partition of GET /v1/logs/NAME, which has no sessions, term or commit. */
static json_t *daemon_row(const json_t *log, const json_t *partition)
{
	static const char *const keys[] = {"partition", "group", "leader",
					   "start",	"end",	 "log_bytes"};
	json_t *row = json_object();

	for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++)
		(void)json_object_set(row, keys[i], json_object_get(partition, keys[i]));
	ctl_json_set(row, "nodes", ctl_json_nodes(daemon_members(partition)));
	(void)json_object_set(row, "rules", json_object_get(log, "rules"));
	return row;
}

/*
 * Nodes report only to subjects with read on nodes. A daemon needs just any right on the log.
 * @param ret_log  a new reference to the daemon's answer, or NULL.
 */
static enum ctl_exit ask_daemon(struct ctl_arguments *arguments, json_t *rows,
				const char **ret_durability, json_t **ret_log)
{
	const struct ctl_log_name *name = &arguments->log;
	const json_t *partition;
	json_t *log;
	size_t i;
	enum ctl_exit result = ctl_api_call(arguments->options, NULL, &log, "/v1/logs/%s?fresh=1",
					    ctl_api_quote(name->log).text);

	json_array_foreach(json_object_get(log, "partitions"), i, partition)
	{
		if (is_named(name, ctl_json_number(partition, "partition")))
			ctl_json_append(rows, daemon_row(log, partition));
	}
	if (result == CTL_EXIT_OK && json_array_size(rows) == 0) {
		ctl_complain("log '%s' has no partition %llu: leave it out to see all", name->log,
			     (unsigned long long)name->partition);
		result = CTL_EXIT_FAILED;
	}
	*ret_durability =
		strcmp(ctl_json_word(log, "durability"), "memory") == 0 ? "memory" : "quorum";
	*ret_log = log;
	return result;
}

/* One line for each run of partitions with the same rules, unless those are the default. */
static void print_rules(const json_t *rows)
{
	for (size_t first = 0, end = 1; first < json_array_size(rows); end++) {
		const json_t *row = json_array_get(rows, first);
		const json_t *rules = json_object_get(row, "rules");
		unsigned number = (unsigned)ctl_json_number(row, "partition");
		char *text;

		if (json_equal(rules, json_object_get(json_array_get(rows, end), "rules")))
			continue;
		if (!ctl_rules_are_plain(rules)) {
			text = ctl_rules_text(rules);
			printf("\npartition %u", number);
			if (end - first > 1)
				printf(" to %zu", number + end - first - 1);
			printf(": %s%s\n", text,
			       json_is_true(json_object_get(rules, "in_force"))
				       ? ""
				       : "; a change of these rules is not in force yet");
			free(text);
		}
		first = end;
	}
}

/** The holder of the log's election, or JSON's null. A failure to ask is printed. */
static json_t *find_holder(const struct ctl_arguments *arguments, const json_t *rows,
			   bool asks_daemon)
{
	const json_t *first = json_array_get(rows, 0);
	const struct ctl_replica *leader = ctl_cluster_leader(
		arguments->options->cluster, (qr_group)ctl_json_number(first, "group"));
	struct ctl_arguments briefly = *arguments;
	struct ctl_connection connection;
	json_t *holder = json_null();
	json_t *election = NULL;

	if (ctl_json_number(first, "partition") != 0 || ctl_json_number(first, "leader") == 0 ||
	    arguments->log.log[0] == '_')
		return holder;
	if (asks_daemon) {
		(void)ctl_api_call(arguments->options, NULL, &election, "/v1/logs/%s/election",
				   ctl_api_quote(arguments->log.log).text);
		if (election != NULL)
			holder = json_incref(json_object_get(election, "holder"));
		json_decref(election);
	} else if (leader != NULL && leader->has_consumers) { /* a grant is stored as a cursor */
		briefly.retry = ctl_options_timeout(arguments->options, HOLDER_TIMEOUT_NS);
		if (ctl_connection_init(&connection, &briefly) == CTL_EXIT_OK &&
		    ctl_holder_find(connection.client, connection.log, &holder) != QUORATE_OK)
			ctl_complain("%s", quorate_reason());
		ctl_connection_fini(&connection);
	}
	return holder;
}

static void print_holder(const json_t *holder)
{
	if (json_is_object(holder)) {
		printf("\nelected: %s, with epoch %llu and a lease of %llu ms\n",
		       ctl_json_word(holder, "name"),
		       (unsigned long long)ctl_json_number(holder, "epoch"),
		       (unsigned long long)ctl_json_number(holder, "lease_ms"));
	}
}

/* Only the daemons report settings, and the command also works without them. */
static json_t *peek_at_log(const struct ctl_arguments *arguments)
{
	bool has_control_plane = ctl_cluster_next(arguments->options->cluster, 0, NULL) != NULL;
	char *path;
	json_t *log;

	if (!has_control_plane)
		return NULL;
	path = ctl_heap_print("/v1/logs/%s", ctl_api_quote(arguments->log.log).text);
	ctl_complain_mute(true);
	log = ctl_api_peek(arguments->options, SETTINGS_TIMEOUT_NS, path);
	ctl_complain_mute(false);
	free(path);
	return log;
}

/** @param known  the log, if a daemon has described it already; else NULL. */
static void print_retention(const struct ctl_arguments *arguments, json_t *known)
{
	json_t *log;

	if (arguments->log.log[0] == '_')
		return;
	log = known != NULL ? json_incref(known) : peek_at_log(arguments);
	if (log != NULL) {
		char *kept = ctl_log_retention_text(log);

		printf("\nkeeps %s\n", kept);
		free(kept);
	}
	json_decref(log);
}

static enum ctl_exit describe(struct ctl_arguments *arguments)
{
	static const struct ctl_row_column columns[] = {
		{"PARTITION", "partition", CTL_ROW_NUMBER, 0},
		{"GROUP", "group", CTL_ROW_NUMBER, 0},
		{"LEADER", "leader", CTL_ROW_LEADER, 0},
		{"REPLICAS", "nodes", CTL_ROW_NODES, 0},
		{"START", "start", CTL_ROW_COUNT, 0},
		{"END", "end", CTL_ROW_COUNT, 0},
		{"SIZE", "log_bytes", CTL_ROW_BYTES, 0},
		{"SESSIONS", "sessions", CTL_ROW_COUNT, 1},
		{0},
	};
	struct ctl_options *options = arguments->options;
	enum ctl_exit result = ctl_options_discover(options);
	const char *durability = "quorum";
	json_t *log = NULL;
	bool asks_daemon;
	json_t *rows;

	if (result != CTL_EXIT_OK)
		return result;
	rows = json_array();
	asks_daemon = ctl_options_lacks_status(options);
	result = asks_daemon ? ask_daemon(arguments, rows, &durability, &log)
			     : ask_nodes(arguments, rows, &durability);
	if (result == CTL_EXIT_OK) {
		json_t *holder = find_holder(arguments, rows, asks_daemon);

		ctl_rows_print_of(columns,
				  json_pack("{s:s, s:s, s:O?, s:O}", "log", arguments->log.log,
					    "durability", durability, "holder", holder,
					    "partitions", rows),
				  "partitions", options);
		if (!options->json && !options->csv) {
			print_retention(arguments, log);
			print_rules(rows);
			print_holder(holder);
		}
		json_decref(holder);
	}
	json_decref(log);
	json_decref(rows);
	return result;
}

const struct ctl_verb ctl_log_describe = {.doc = describe_doc,
					  .items = {ctl_takes_log},
					  .run = describe,
					  .lists = true,
					  .watches = true};

/* ---- its settings ---- */

static const char settings_doc[] = "Show the settings of a log, such as its retention and its "
				   "largest record. 0 stands for the default.\v"
				   "Example:\n"
				   "  quorate log settings events";

static enum ctl_exit show_settings(struct ctl_arguments *arguments)
{
	static const struct ctl_row_column columns[] = {
		{"SETTING", "setting", CTL_ROW_WORD, 0},
		{"VALUE", "value", CTL_ROW_WORD, 0},
		{0},
	};
	json_t *rows;
	json_t *log;
	enum ctl_exit result = ctl_api_call(arguments->options, NULL, &log, "/v1/logs/%s?fresh=1",
					    ctl_api_quote(arguments->log.log).text);

	if (result != CTL_EXIT_OK)
		return result;
	rows = json_array();
	for (unsigned row = 0; row < QR_SETTING_COUNT; row++) {
		const char *name = qr_settings[row].name;
		json_t *value =
			qr_settings[row].words != NULL
				? json_string(ctl_json_word(log, name))
				: json_sprintf("%llu",
					       (unsigned long long)ctl_json_number(log, name));

		ctl_json_append(rows, json_pack("{s:s, s:o}", "setting", name, "value", value));
	}
	ctl_rows_print(columns, rows, arguments->options);
	json_decref(log);
	return CTL_EXIT_OK;
}

const struct ctl_verb ctl_log_show_settings = {
	.doc = settings_doc, .items = {ctl_takes_log}, .run = show_settings, .lists = true};

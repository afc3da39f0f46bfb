/*
 * `quorate log create|alter|delete`: changing logs while the cluster runs.
 */
#include "control/cli/cluster/log.h"
#include "control/cli/request.h"
#include "control/cli/terminal/interrupt.h"
#include "control/cli/terminal/rows.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"
#include "control/shared/base/names.h"
#include "control/shared/base/units.h"
#include "control/shared/cluster/rules.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const char create_doc[] =
	"Create a log while the cluster runs, and wait until it accepts appends. Its replicas go "
	"to the nodes that hold the fewest, or to those of --nodes.\v"
	"Examples:\n"
	"  quorate log create orders\n"
	"  quorate log create orders --partitions 3 --nodes 1,2,3 --retention-age 7d\n"
	"  quorate log create ledger --replicas 4 --engine paxos --commit-quorum 2";

#define FIRST_WAIT_S 2		      /* the wait before an obstacle is reported */
#define LED_TIMEOUT (60 * QR_SECOND)  /* until all partitions have a leader */
#define RULES_TIMEOUT (5 * QR_SECOND) /* until new rules are in force */
#define TELL_AGAIN (10 * QR_SECOND)
#define LOOK_AGAIN (QR_SECOND / 2)

static const char alter_doc[] =
	"Change how much of a log is kept at least, its compaction, engine or commit quorum, or "
	"add "
	"partitions. A retention of 0 sets no bound; without any bound everything is kept.\v"
	"The command asks first if the change would delete or compact stored records, or add "
	"partitions to a log that has records.\n\n"
	"Partitions cannot be removed. With more partitions, most keys go to another one, while "
	"their older records stay where they are. A reader may then get a key's new records "
	"before its old ones.\n\n"
	"Examples:\n"
	"  quorate log alter orders --retention-bytes 10G --retention-age 0\n"
	"  quorate log alter orders --commit-quorum 2 --dry-run\n"
	"  quorate log alter orders --partitions 8";

static const char delete_doc[] =
	"Delete a log with all its records, on all nodes. This cannot be "
	"undone, so you have to type its name, or use --yes. Every partition needs a leader, "
	"which closes it first.\v"
	"Examples:\n"
	"  quorate log delete orders --dry-run\n"
	"  quorate log delete orders";

/* The read is fresh, so any daemon knows a new log. */
static enum ctl_exit look(const struct ctl_arguments *arguments, json_t **ret_log)
{
	return ctl_api_call(arguments->options, NULL, ret_log, "/v1/logs/%s?fresh=1",
			    ctl_api_quote(arguments->log.log).text);
}

/* ---- the engine and the commit quorum ---- */

static bool sets_rules(const struct ctl_arguments *arguments)
{
	return json_object_get(arguments->body, "engine") != NULL ||
	       json_object_get(arguments->body, "commit_quorum") != NULL;
}

static bool is_pending(const json_t *log)
{
	return json_is_false(json_object_get(json_object_get(log, "rules"), "in_force"));
}

/* Look until the new rules are in force, for a while. The newest answer replaces `log`. */
static void wait_for_rules(const struct ctl_arguments *arguments, json_t **log)
{
	qr_ns end = ctl_clock_now() + RULES_TIMEOUT;
	json_t *newer;

	if (!sets_rules(arguments) || arguments->dry_run)
		return;
	ctl_interrupt_catch();
	while (is_pending(*log) && ctl_clock_now() < end &&
	       !ctl_interrupt_wait_until(ctl_clock_now() + LOOK_AGAIN / 5) &&
	       look(arguments, &newer) == CTL_EXIT_OK) {
		json_decref(*log);
		*log = newer;
	}
}

static void tell_of_rules(const struct ctl_arguments *arguments, const json_t *log)
{
	const json_t *rules = json_object_get(log, "rules");
	char *text;

	if (!sets_rules(arguments) || !json_is_object(rules))
		return;
	text = ctl_rules_text(rules);
	printf("log '%s' %s %s\n", ctl_names_show(arguments->log.log).text,
	       arguments->dry_run ? "would use"
	       : is_pending(log)  ? "will use"
				  : "uses",
	       text);
	if (!arguments->dry_run && is_pending(log))
		ctl_complain("that is not in force yet: 'quorate status' says what is missing");
	free(text);
}

/* ---- create ---- */

/* Where the partitions are: of a log that was made, or, in a dry run, of the placement. */
static void print_partitions(const json_t *answer, const struct ctl_options *options)
{
	struct ctl_row_column columns[] = {
		{"PARTITION", "partition", CTL_ROW_NUMBER, 0},
		{"REPLICAS", "nodes", CTL_ROW_NODES, 0},
		{"LEADER", "leader", CTL_ROW_LEADER, 0},
		{0},
	};
	const json_t *placement = json_object_get(answer, "placement");
	json_t *rows = json_array();
	json_t *partition;
	size_t i;

	if (placement != NULL)
		columns[2].title = NULL;
	json_array_foreach(placement, i, partition)
	{
		(void)json_array_append_new(rows, json_pack("{s:I, s:O}", "partition",
							    (json_int_t)i, "nodes", partition));
	}
	json_array_foreach(json_object_get(answer, "partitions"), i, partition)
	{
		(void)json_object_set(
			partition, "nodes",
			json_object_get(json_object_get(partition, "members"), "voters"));
		(void)json_array_append(rows, partition);
	}
	ctl_rows_print(columns, rows, options);
}

/* The first partition of this health, and how many there are. NULL: none. */
static const json_t *find_health(const json_t *log, const char *health, size_t *ret_count)
{
	const json_t *found = NULL;
	const json_t *partition;
	size_t i;

	*ret_count = 0;
	json_array_foreach(json_object_get(log, "partitions"), i, partition)
	{
		if (strcmp(ctl_json_word(partition, "health"), health) != 0)
			continue;
		found = found != NULL ? found : partition;
		++*ret_count;
	}
	return found;
}

/* Why the log takes no appends, or not in all partitions; NULL: it does. To free. */
static char *obstacle_of(const json_t *log)
{
	size_t count;
	const json_t *partition = find_health(log, "down", &count);
	const char *text = json_string_value(json_object_get(partition, "obstacle"));
	char *obstacle;

	if (partition == NULL)
		return NULL;
	obstacle = ctl_heap_print("%s", text != NULL ? text : "a partition has no leader");
	if (count > 1)
		ctl_heap_add(&obstacle, " (and %zu more)", count - 1);
	return obstacle;
}

/* Members that nobody waits for may have no control daemon, which would open it there. */
static void tell_of_degraded(const json_t *log)
{
	size_t count;
	const json_t *partition = find_health(log, "degraded", &count);
	char *missing = json_dumps(json_object_get(partition, "missing"), JSON_COMPACT);

	if (partition != NULL) {
		ctl_complain(
			"%zu of its partitions %s not on all nodes yet, and can tolerate fewer "
			"failures (missing: %s): do quorated and quorate-controld run there?",
			count, count == 1 ? "is" : "are", missing != NULL ? missing : "?");
	}
	free(missing);
}

/* A node may have refused its replicas, for want of memory: only its own daemon knows. */
static void tell_of_refusals(const json_t *log, struct ctl_options *options)
{
	const json_t *partition;
	qr_nodes missing = 0;
	size_t i;

	json_array_foreach(json_object_get(log, "partitions"), i, partition)
	{
		qr_nodes nodes;

		if (ctl_json_read_nodes(json_object_get(partition, "missing"), &nodes))
			missing |= nodes;
	}
	while (missing != 0 && !ctl_interrupt_is_wanted()) {
		qr_node node = qr_nodes_take(&missing);
		char *why = ctl_api_ask_unready(options, node);

		if (why != NULL)
			ctl_complain("the control daemon of node %u says: %s", node, why);
		free(why);
	}
}

/*
 * Look until the log takes appends and all members have it, for as long as either is worth. The
 * newest answer takes the place of `log`.
 */
static enum ctl_exit wait_until_led(const struct ctl_arguments *arguments, qr_ns begun,
				    json_t **log)
{
	qr_ns timeout = ctl_options_timeout(arguments->options, LED_TIMEOUT);
	enum ctl_exit result = CTL_EXIT_OK;
	char *told = NULL;
	qr_ns told_at = 0;
	size_t degraded;

	ctl_interrupt_catch();
	while (result == CTL_EXIT_OK) {
		char *obstacle = obstacle_of(*log);
		qr_ns patience = obstacle != NULL			    ? timeout
				 : find_health(*log, "degraded", &degraded) ? CTL_API_OPENING_TIME
									    : 0;

		/* Report the obstacle at once, when it changes, and now and then. */
		if (obstacle != NULL && (told == NULL || strcmp(told, obstacle) != 0 ||
					 ctl_clock_now() >= told_at + TELL_AGAIN)) {
			ctl_complain("log '%s' accepts no appends yet, waiting: %s",
				     arguments->log.log, obstacle);
			ctl_heap_set(&told, "%s", obstacle);
			told_at = ctl_clock_now();
		}
		free(obstacle);
		if (ctl_clock_now() >= begun + patience ||
		    ctl_interrupt_wait_until(ctl_clock_now() + LOOK_AGAIN))
			break;
		json_decref(*log);
		result = look(arguments, log);
	}
	free(told);
	return result;
}

static enum ctl_exit create(struct ctl_arguments *arguments)
{
	const struct ctl_name shown = ctl_names_show(arguments->log.log);
	const char *name = shown.text;
	struct ctl_api_request request = {.wait_s = FIRST_WAIT_S, .shows = arguments->dry_run};
	qr_ns begun = ctl_clock_now();
	char *obstacle = NULL;
	json_t *log;
	enum ctl_exit result = ctl_request_send(arguments, &ctl_action_create_log, &request, &log);

	if (result == CTL_EXIT_OK && !arguments->dry_run) {
		result = wait_until_led(arguments, begun, &log);
		obstacle = obstacle_of(log);
		if (obstacle == NULL)
			wait_for_rules(arguments, &log);
		if (result == CTL_EXIT_OK && arguments->options->json)
			ctl_rows_print_json(log, arguments->options);
	}
	if (result == CTL_EXIT_OK && obstacle != NULL) {
		ctl_complain("log '%s' accepts no appends yet: %s. It will as soon as that is "
			     "resolved: 'quorate log describe %s' shows its leaders, 'quorate log "
			     "delete %s' deletes it",
			     name, obstacle, name, name);
		result = CTL_EXIT_FAILED;
	} else if (result == CTL_EXIT_OK && !arguments->options->json) {
		if (!arguments->dry_run)
			printf("log '%s' was created\n", name);
		print_partitions(log, arguments->options);
		tell_of_rules(arguments, log);
		tell_of_degraded(log);
	}
	tell_of_refusals(log, arguments->options);
	free(obstacle);
	json_decref(log);
	return result;
}

/* ---- alter, delete ---- */

char *ctl_log_retention_text(const json_t *log)
{
	json_int_t bytes = json_integer_value(json_object_get(log, "retention_bytes"));
	json_int_t age_ms = json_integer_value(json_object_get(log, "retention_age_ms"));
	struct ctl_text size = ctl_units_exact_bytes((uint64_t)bytes);
	struct ctl_text age = ctl_units_exact_time((uint64_t)age_ms);
	const char *compaction = ctl_json_word(log, "compaction");
	const char *only = strcmp(compaction, "with-retention") == 0
				   ? ", but only each key's newest record"
				   : "";

	if (strcmp(compaction, "on") == 0 || (only[0] != '\0' && bytes == 0 && age_ms == 0))
		return ctl_heap_print("each key's newest record");
	if (bytes == 0 && age_ms == 0)
		return ctl_heap_print("everything");
	if (bytes == 0 || age_ms == 0)
		return ctl_heap_print("at least %s%s", bytes != 0 ? size.text : age.text, only);
	return ctl_heap_print("at least %s or the last %s, whichever is less%s", size.text,
			      age.text, only);
}

static size_t count_partitions(const json_t *log)
{
	return json_array_size(json_object_get(log, "partitions"));
}

static void tell_of_growth(const struct ctl_arguments *arguments, size_t before, size_t after)
{
	const struct ctl_name shown = ctl_names_show(arguments->log.log);
	const char *name = shown.text;

	if (after == before) {
		printf("log '%s' has %zu %s already\n", name, after,
		       after == 1 ? "partition" : "partitions");
		return;
	}
	printf("log '%s' %s %zu partitions instead of %zu\n", name,
	       arguments->dry_run ? "would have" : "now has", after, before);
	printf("Most keys move to another partition, and their older records stay where they are: "
	       "a reader may\nget a key's new records before its old ones. Running writers and "
	       "readers follow within seconds.\n");
}

static void warn_of_moved_keys(const struct ctl_arguments *arguments, const json_t *log)
{
	const json_t *partitions = json_object_get(log, "partitions");
	size_t last = count_partitions(log) - 1;

	/* Added partitions leave a gap in the log's group numbers. */
	if (log != NULL && json_object_get(arguments->body, "compaction") != NULL &&
	    strcmp(ctl_json_word(log, "compaction"), "off") != 0 &&
	    ctl_json_number(json_array_get(partitions, last), "group") !=
		    ctl_json_number(json_array_get(partitions, 0), "group") + last) {
		ctl_complain("this log has gained partitions, so a key that moved keeps its last "
			     "record in its old partition until you append a tombstone there");
	}
}

static void tell_of_record_limit(const struct ctl_arguments *arguments)
{
	uint32_t max_bytes =
		qr_record_limit(ctl_json_number(arguments->body, "record_max_bytes"), 0);

	if (max_bytes != 0)
		printf("largest record: %s\n", ctl_units_exact_bytes(max_bytes).text);
}

static enum ctl_exit alter(struct ctl_arguments *arguments)
{
	size_t wanted = (size_t)json_integer_value(json_object_get(arguments->body, "partitions"));
	/* With --yes the loss does not matter, so only new partitions' leaders are worth a wait. */
	const struct ctl_api_request request = {.wait_s = arguments->yes && wanted == 0 ? 1 : 0,
						.shows = true};
	enum ctl_exit result = CTL_EXIT_OK;
	json_t *before = NULL;
	json_t *log = NULL;
	char *obstacle;
	char *kept;

	if (wanted != 0)
		result = look(arguments, &before);
	if (result == CTL_EXIT_OK)
		result = ctl_request_send(arguments, &ctl_action_alter_log, &request, &log);
	warn_of_moved_keys(arguments, log);
	wait_for_rules(arguments, &log);
	kept = ctl_log_retention_text(log);
	obstacle = wanted != 0 ? obstacle_of(log) : NULL;
	if (result == CTL_EXIT_OK && !arguments->options->json) {
		if (wanted != 0)
			tell_of_growth(arguments, count_partitions(before), wanted);
		tell_of_rules(arguments, log);
		tell_of_record_limit(arguments);
		if (arguments->dry_run) {
			ctl_request_print_loss(ctl_json_word(log, "loss"));
			printf("this was a dry run: nothing has changed\n");
		} else {
			printf("log '%s' keeps %s\n", ctl_names_show(arguments->log.log).text,
			       kept);
		}
	}
	if (result == CTL_EXIT_OK && obstacle != NULL && !arguments->dry_run) {
		ctl_complain("not all partitions accept appends yet: %s", obstacle);
		tell_of_refusals(log, arguments->options);
		result = CTL_EXIT_FAILED;
	}
	free(obstacle);
	free(kept);
	json_decref(before);
	json_decref(log);
	return result;
}

/* The archive's status, or NULL. Asking without the right would be audited as a refusal. */
static json_t *peek_at_archive(struct ctl_options *options)
{
	json_t *right = ctl_api_peek(options, 0, "/v1/can-i?verb=read&resource=nodes");
	bool is_barred = json_is_false(json_object_get(right, "allowed"));

	json_decref(right);
	return is_barred ? NULL : ctl_api_peek(options, 0, "/v1/archive");
}

static enum ctl_exit warn_of_archive(struct ctl_arguments *arguments)
{
	json_t *status = arguments->yes ? NULL : peek_at_archive(arguments->options);

	if (json_is_true(json_object_get(status, "enabled")) &&
	    json_array_size(json_object_get(status, "problems")) >
		    (json_is_true(json_object_get(status, "pinned")) ? 1u : 0u)) {
		ctl_complain("the archive fails or is behind, so it may not restore all of this "
			     "log: see 'quorate archive status'");
	}
	json_decref(status);
	return CTL_EXIT_OK;
}

static enum ctl_exit show_deleted(const struct ctl_arguments *arguments, json_t *answer)
{
	if (arguments->options->json) {
		ctl_rows_print_json(answer, arguments->options);
	} else if (arguments->dry_run) {
		ctl_request_print_loss(ctl_json_word(answer, "loss"));
	} else {
		printf("log '%s' was deleted; its nodes are removing it\n",
		       ctl_names_show(arguments->log.log).text);
	}
	if (json_is_string(json_object_get(answer, "warning")))
		ctl_complain("the deletion is not confirmed: %s", ctl_json_word(answer, "warning"));
	if (json_is_true(json_object_get(answer, "unarchived"))) {
		ctl_complain("the archive fails or is slow, so a restore of this log may lack its "
			     "last records");
	}
	return CTL_EXIT_OK;
}

/* ---- the line ---- */

static void read_name(void *field, char *text, struct argp_state *state)
{
	if (strchr(text, '/') != NULL) {
		ctl_usage_refuse(state,
				 "'%s' is a partition, and a log is created, changed and deleted "
				 "as a whole: give its name alone",
				 text);
	}
	*(const char **)field = text;
}

static void read_new_name(void *field, char *text, struct argp_state *state)
{
	struct ctl_arguments *arguments = field;

	read_name(&arguments->log.log, text, state);
	ctl_request_set(&arguments->body, "log", ctl_json_string(text));
}

#define OR_OPTION(name, kind, words, max, version, key, option, ...) " or --" option

static const struct ctl_usage_item name_item[] = {
	{NULL, 0, "NAME", "the log needs a name", 0, read_new_name}, {0}};

static const struct ctl_usage_item log_item[] = {
	{NULL, 0, "LOG", "which log? 'quorate log list' names them", CTL_AT(log.log), read_name},
	{0},
};

static void check_alter(void *context, const struct argp_state *state)
{
	const struct ctl_arguments *arguments = context;

	if (arguments->body == NULL) {
		ctl_usage_refuse(state, "use %s, or --partitions",
				 &QR_LOG_SETTINGS(QR_SETTING_SKIP, QR_SETTING_SKIP,
						  OR_OPTION)[strlen(" or ")]);
	}
	if (json_object_get(arguments->body, "nodes") != NULL &&
	    json_object_get(arguments->body, "partitions") == NULL) {
		ctl_usage_refuse(state, "--nodes places added partitions: use --partitions too, or "
					"'quorate member' to move replicas");
	}
}

const struct ctl_verb ctl_log_create = {
	.doc = create_doc, .object = name_item, .run = create, .action = &ctl_action_create_log};
const struct ctl_verb ctl_log_alter = {.doc = alter_doc,
				       .object = log_item,
				       .check = check_alter,
				       .run = alter,
				       .action = &ctl_action_alter_log};
const struct ctl_verb ctl_log_delete = {.doc = delete_doc,
					.object = log_item,
					.action = &ctl_action_delete_log,
					.prepare = warn_of_archive,
					.asks_for_name = true,
					.show = show_deleted};

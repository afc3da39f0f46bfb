/*
 * Both commands read an order as JSON, print lines, and end with a JSON object. Neither changes the
 * archive. A crash of `fetch` leaves a partial directory, which the daemon removes.
 */
#include "control/recovery/one_log.h"

#include "consensus/wire/client.h"
#include "consensus/wire/control.h"
#include "consensus/wire/record.h"
#include "control/recovery/backup/members.h"
#include "control/recovery/order.h"
#include "control/recovery/restore/plan.h"
#include "storage/io/section.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static struct store_problem problem;
static struct tool_options options;
static struct tool_plan plan = {&options, .problem = &problem};

/** Read the order into `options`, and choose the log. The order lives until the program ends. */
static enum qr_error begin(const json_t **ret_order)
{
	const json_t *order = *ret_order = tool_order_read();

	options.archive = tool_order_text(order, "url");
	options.credentials = tool_order_text(order, "credentials");
	options.timeline = tool_order_text(order, "timeline");
	options.log = tool_order_text(order, "log");
	options.at_ns = tool_order_number(order, "at_ns");
	plan.folder = tool_order_text(order, "directory");
	if (options.archive == NULL || options.timeline == NULL || options.log == NULL ||
	    plan.folder == NULL || !tool_order_key(order, &options.keys))
		return tool_order_refuse(&problem);
	return tool_plan_choose(&plan);
}

/** Takes the result over. */
static int answer(json_t *result, enum qr_error error)
{
	json_t *text = error != QR_OK ? json_string(problem.text) : NULL;

	if (error != QR_OK) {
		(void)json_object_set_new(result, "problem",
					  text != NULL ? text : json_string(qr_error_text(error)));
	}
	(void)putchar('\n');
	(void)json_dumpf(result, stdout, JSON_COMPACT);
	json_decref(result);
	return error == QR_OK ? TOOL_OK : TOOL_FAILED;
}

/** Partition 0 of the chosen log. */
static const struct archive_row *first_row(void)
{
	return &((const struct tool_planned *)(void *)plan.logs.data)->row;
}

/* ---- plan ---- */

/**
 * True if the archive has yet to reach the order's time, or the log's deletion. A restore would
 * then lack the last records, or choose an earlier log of that name.
 * @param living  the first group of the log that has the name now; 0 if none has.
 */
static bool is_behind(const struct tool_history *history, qr_group living)
{
	bool is_late = history->newest_ns == 0 || options.at_ns > history->newest_ns;

	TOOL_EACH (const struct archive_row, row, history->newest.rows) {
		if (options.at_ns != 0 || row->partition != 0 ||
		    strcmp(row->name, options.log) != 0)
			continue;
		is_late |= row->deleted_ns != 0 ? row->deleted_ns > history->newest_ns
						: row->group != living;
	}
	return is_late;
}

/** Print each record up to the plan's time as a line: '@', its offset, a blank, and its text. */
static enum qr_error print_records(void *context, struct store_backup_item *item,
				   uint8_t *bytes) /* NOLINT(readability-non-const-parameter) */
{
	const struct tool_plan *control = context;
	const struct store_entry *entry = &item->entry;
	struct store_chunk chunk;
	struct qr_reader payload;
	struct qr_span body;
	qr_offset offset;

	if (item->kind != STORE_BACKUP_ENTRY || entry->kind != QR_ENTRY_DATA ||
	    entry->index > tool_plan_find(control, WIRE_CONTROL_GROUP)->kept.index)
		return QR_OK;
	payload = qr_reader_over(bytes + STORE_ENTRY_HEADER_BYTES, entry->payload_bytes);
	for (offset = entry->first_offset; store_chunk_next(&payload, &chunk, &body) == QR_OK;
	     offset += store_chunk_offsets(&chunk)) {
		struct qr_reader records = qr_reader_over(body.data, body.size_bytes);
		struct wire_record record;

		for (qr_offset at = offset;
		     chunk.kind <= WIRE_CHUNK_ATTRIBUTED &&
		     wire_record_next(&records, chunk.kind == WIRE_CHUNK_ATTRIBUTED, &record) ==
			     QR_OK;
		     at++) {
			(void)printf("@%" PRIu64 " ", at);
			for (size_t i = 0; i < record.value.size_bytes; i++) {
				(void)putchar(record.value.data[i] != '\n' ? record.value.data[i]
									   : ' ');
			}
			(void)putchar('\n');
		}
	}
	return QR_OK;
}

static bool find_section(const struct archive_buffer *layout, struct qr_log_settings *ret_settings)
{
	struct store_backup_item item;
	bool is_found;
	char *text;

	if (layout->size_bytes == 0 || store_backup_decode(layout->data, &item) != QR_OK)
		return false;
	text = strndup((char *)layout->data + STORE_BACKUP_BLOCK_BYTES + item.layout.roster_bytes,
		       item.layout.sections_bytes);
	is_found =
		text != NULL && store_section_find_settings(text, first_row()->group, ret_settings);
	free(text);
	return is_found;
}

/**
 * The values of the log's section at the time; NULL if the points around it differ or lack them.
 */
static json_t *describe_section(void)
{
	struct qr_log_settings after;
	struct qr_log_settings before;
	json_t *values;

	if (!find_section(&plan.layout_after, &after) ||
	    (find_section(&plan.layout_before, &before) && qr_settings_diff(&before, &after) != 0))
		return NULL;
	values = json_array();
	for (unsigned row = 0; row < QR_SETTING_COUNT; row++)
		(void)json_array_append_new(values, json_integer((json_int_t)after.values[row]));
	return values;
}

static enum qr_error print_control_log(uint64_t time_ns)
{
	static struct tool_options wanted;
	static struct tool_plan control = {&wanted, .take = print_records, .context = &control,
					   .problem = &problem};
	enum qr_error error;

	wanted = options;
	wanted.log = NULL;
	wanted.at_ns = time_ns;
	wanted.group_given = true;
	wanted.group = WIRE_CONTROL_GROUP;
	control.folder = plan.folder;
	error = tool_plan_choose(&control);
	return error == QR_OK ? tool_replay(&control) : error;
}

static enum qr_error note_members(void *context, struct store_backup_item *item,
				  uint8_t *bytes) /* NOLINT(readability-non-const-parameter) */
{
	struct qr_configuration *members = context;

	if (item->kind == STORE_BACKUP_GROUP) {
		*members = item->group.configuration;
	} else if (item->kind == STORE_BACKUP_SNAPSHOT) {
		(void)tool_members_read_snapshot(members, &item->snapshot, bytes);
	} else if (item->kind == STORE_BACKUP_ENTRY && item->entry.time_ns <= plan.time_ns) {
		(void)tool_members_read_entry(members, &item->entry, bytes);
	}
	return QR_OK;
}

/** The number of partition 0's voters; 0 if the archive does not show it. */
static unsigned count_voters(void)
{
	struct qr_configuration members = {0};
	const struct archive_row *row = first_row();

	if (tool_replay_beside(&plan, &plan.point, row, row->end.index,
			       (struct tool_taker){note_members, &members}) != QR_OK)
		return 0;
	return qr_nodes_count(members.voters);
}

int tool_one_log_plan(const struct tool_options *unused)
{
	const json_t *order;
	enum qr_error error = begin(&order);
	const struct tool_history *history = (void *)plan.catalog.histories.data;
	json_int_t partitions = 0;
	uint64_t records = 0;
	uint64_t time_ns;
	bool is_incomplete = false;
	bool is_deleted;
	unsigned voters;

	(void)unused;
	if (history != NULL && (error == QR_OK || error == QR_CONFIG) &&
	    is_behind(history, (qr_group)tool_order_number(order, "living")))
		return answer(json_pack("{s:b}", "is_behind", true), QR_OK);
	if (history != NULL && error == QR_CONFIG)
		return answer(json_pack("{s:b}", "is_missing", true), QR_OK);
	if (error != QR_OK)
		return answer(json_object(), error);
	TOOL_EACH (const struct tool_planned, log, plan.logs) {
		partitions++;
		/* Only the entries show whether a deleted log is whole, so the restore tells. */
		is_incomplete |= log->row.deleted_ns == 0 && tool_plan_is_incomplete(&plan, log);
		records += log->row.end.offset - qr_earlier(log->row.kept, log->row.end.offset);
	}
	voters = count_voters();
	is_deleted = options.at_ns == 0 && first_row()->deleted_ns != 0;
	time_ns = is_deleted ? first_row()->deleted_ns : plan.time_ns;
	return answer(json_pack("{s:b, s:b, s:I, s:I, s:I, s:I, s:i, s:o*}", "is_incomplete",
				is_incomplete, "is_deleted", is_deleted, "time_ns",
				(json_int_t)time_ns, "source", (json_int_t)first_row()->group,
				"partitions", partitions, "records", (json_int_t)records, "voters",
				voters, "section", describe_section()),
		      print_control_log(qr_later(time_ns, plan.history->newest.oldest_ns)));
}

/* ---- fetch ---- */

int tool_one_log_fetch(const struct tool_options *unused)
{
	const json_t *order;
	enum qr_error error;

	(void)unused;
	(void)setvbuf(stdout, NULL, _IOLBF, 0);
	(void)dup2(STDOUT_FILENO, STDERR_FILENO); /* The daemon reports the last complaint. */
	error = begin(&order);
	if (error == QR_OK && first_row()->group != tool_order_number(order, "source")) {
		error = store_problem_set(&problem, QR_STALE,
					  "another log of that name has been deleted meanwhile: "
					  "choose a time with --at");
	}
	if (error != QR_OK)
		return answer(json_object(), error);
	options.node = (qr_node)tool_order_number(order, "node");
	options.members = tool_order_number(order, "members") << 1;
	options.first_group = (qr_group)tool_order_number(order, "group");
	options.operands[options.operand_count++] = plan.folder;
	return answer(json_pack("{s:b}", "is_done", tool_restore(&options) == TOOL_OK), QR_OK);
}

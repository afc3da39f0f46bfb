/*
 * `quorate log trim`: deleting the records before an offset or a time.
 */
#include "control/cli/request.h"
#include "control/cli/terminal/rows.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"
#include "control/shared/base/names.h"
#include "control/shared/base/units.h"
#include "control/shared/records/moment.h"

#include <stdlib.h>
#include <string.h>

static const char doc[] =
	"Delete the records before an offset or an append time, on all nodes. The other records "
	"keep their offsets. This cannot be undone, so you have to type the log's name, or use "
	"--yes.\v"
	"The records become unreadable at once. The nodes free their space later.\n\n"
	"Examples:\n"
	"  quorate log trim orders --before 30d --dry-run\n"
	"  quorate log trim orders --before '2026-01-31 12:00'\n"
	"  quorate log trim orders/2 --before 15000";

static void read_before(void *field, char *text, struct argp_state *state)
{
	json_t **body = field;
	bool is_offset = text[strspn(text, "0123456789")] == '\0';
	const char *problem = NULL;
	uint64_t point = 0;

	if (!is_offset) {
		problem = ctl_moment_parse(text, ctl_moment_now(), &point);
	} else if (ctl_units_parse_u64(text, INT64_MAX, &point) != QR_OK) {
		problem = "is not an offset: give a number below 2^63, or a time such as 30d";
	}
	if (problem != NULL)
		ctl_usage_refuse(state, "--before: '%s' %s", text, problem);
	json_decref(*body);
	*body = json_pack("{s:I}", is_offset ? "before_offset" : "before_ns", (json_int_t)point);
}

static void check(void *context, const struct argp_state *state)
{
	struct ctl_arguments *arguments = context;

	if (arguments->body == NULL)
		ctl_usage_refuse(state, "use --before with an offset or a time");
	if (arguments->log.partition != CTL_PARTITION_UNSET) {
		ctl_json_set(arguments->body, "partition",
			     ctl_json_whole(arguments->log.partition));
	}
}

/* "1 record", "1,200 records"; to free. */
static char *count_records(const json_t *answer)
{
	uint64_t count = ctl_json_number(answer, "records");

	return ctl_heap_print("%s %s", ctl_units_count(count).text,
			      count == 1 ? "record" : "records");
}

static void print(const struct ctl_arguments *arguments, json_t *answer)
{
	static const struct ctl_row_column columns[] = {
		{"PARTITION", "partition", CTL_ROW_NUMBER, 0},
		{"DELETED", "records", CTL_ROW_COUNT, 0},
		{"START", "start", CTL_ROW_COUNT, 0},
		{"END", "end", CTL_ROW_COUNT, 0},
		{0},
	};
	char *records = count_records(answer);

	printf("log '%s' %s %s\n", ctl_names_show(arguments->log.log).text,
	       arguments->dry_run ? "would be trimmed by" : "was trimmed by", records);
	ctl_rows_print(columns, json_incref(json_object_get(answer, "partitions")),
		       arguments->options);
	free(records);
}

static const struct ctl_usage_item items[] = {
	{"before", 0, "OFFSET|TIME",
	 "the first record to keep: an offset, or a time such as 30d, yesterday or "
	 "2026-01-31T12:00Z",
	 CTL_AT(body), read_before},
	{0},
};

const struct ctl_verb ctl_log_trim = {.doc = doc,
				      .object = ctl_takes_log,
				      .items = {items, ctl_takes_partition},
				      .check = check,
				      .action = &ctl_action_trim_log,
				      .asks_for_name = true,
				      .print = print};

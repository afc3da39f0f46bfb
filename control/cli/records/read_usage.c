/* The command line and the help of `quorate read`. */
#include "control/cli/records/connection.h"
#include "control/cli/records/output.h"
#include "control/cli/records/read.h"
#include "control/shared/base/heap.h"
#include "control/shared/cluster/positions.h"
#include "control/shared/records/moment.h"

#include "consensus/wire/groups.h"
#include "dataplane/config/quantity.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

static const char doc[] =
	"Print the records of a log, one per line."
	"\v"
	"The command stops at the end that the log has when it starts, or continues with "
	"--follow. It reads all partitions unless you name some. The records of each partition "
	"come in order; --last and --since also merge the partitions by append time.\n"
	"\n"
	"TIME is an age (10m, 2h30m, 7d), a local time ('2026-01-31 12:00', 12:00, yesterday), "
	"RFC 3339 (2026-01-31T11:00:00Z) or @SECONDS since 1970.\n"
	"\n"
	"COLUMNS are partition, offset, time (of the append), timestamp (of the producer), key, "
	"headers and position, with commas between them. With several partitions, an offset is "
	"PARTITION:OFFSET, and --from takes a list of those, such as 0:15,1:40. A position is "
	"where --from continues after the record. It ends with @ and the log's id, so that "
	"--from refuses it for a new log of the same name.\n"
	"\n"
	"With -o json, each record is an object with \"data\" if it is UTF-8 text or \"base64\" "
	"if it is not, and with its key, headers and timestamp. -o csv prints every column but "
	"position. On a terminal, control characters appear as text (ESC as ^[), except with "
	"--raw.\n"
	"\n"
	"The command skips the records of aborted transactions. It waits for undecided "
	"transactions, and fails if that takes longer than --timeout.\n"
	"\n"
	"With --consumer-group, the command shares the partitions with the group's other members, "
	"resumes at the group's offsets, and commits the records that have reached a file or the "
	"next program. --from start, --from end and --since then apply only where the group has no "
	"offset yet.\n"
	"\n"
	"Examples:\n"
	"  quorate read events --last 10 --follow\n"
	"  quorate read orders --since 10m --show time,key\n"
	"  quorate read orders --key ada --since 12:00 --until 13:00\n"
	"  quorate read orders --consumer-group billing --follow\n"
	"  quorate read events --from 1000 --count 10 --offsets\n"
	"  quorate read events --from end --follow -o json\n"
	"  quorate read backup --raw >copy.bin";

static void choose_start(struct ctl_read_choices *choices, const char *option, const char *setting,
			 const struct argp_state *state)
{
	if (choices->start_option != NULL && strcmp(choices->start_option, option) != 0) {
		ctl_usage_refuse(state, "%s and %s both say where to start: give one of them",
				 choices->start_option, option);
	}
	choices->start_option = option;
	choices->setting = setting;
	choices->text = NULL;
}

static void read_from(void *field, char *text, struct argp_state *state)
{
	struct ctl_read_choices *choices = field;
	bool is_list = strchr(text, ':') != NULL; /* the consumer checks it */

	choose_start(choices, "--from", is_list ? "offsets" : "from", state);
	choices->log_id = ctl_positions_cut_id(text);
	if (strchr(text, '@') != NULL) {
		ctl_usage_refuse(state, "--from takes the id of one log after '@', such as 15@7 or "
					"0:15,1:40@7");
	}
	if (is_list || strcmp(text, "start") == 0 || strcmp(text, "end") == 0) {
		choices->text = text;
	} else if (ctl_units_parse_u64(text, UINT64_MAX - 1, &choices->number) != QR_OK) {
		ctl_usage_refuse(state,
				 "'%s' is not an offset: give a number from 0, 'start', 'end', or "
				 "PARTITION:OFFSET,...",
				 text);
	}
}

static void read_last(void *field, char *text, struct argp_state *state)
{
	struct ctl_read_choices *choices = field;

	choose_start(choices, "--last", "last", state);
	if (ctl_units_parse_u64(text, INT64_MAX, &choices->number) != QR_OK) {
		ctl_usage_refuse(state,
				 "'%s' is not a number of records: give one such as 10, or use "
				 "--since for a time",
				 text);
	}
	if (choices->number == 0) {
		choices->setting = "from";
		choices->text = "end";
	}
}

static void read_since(void *field, char *text, struct argp_state *state)
{
	struct ctl_read_choices *choices = field;
	const char *problem = ctl_moment_parse(text, ctl_moment_now(), &choices->number);

	choose_start(choices, "--since", "since_ns", state);
	if (problem != NULL)
		ctl_usage_refuse(state, "'%s' %s", text, problem);
}

static void read_until(void *field, char *text, struct argp_state *state)
{
	struct ctl_read_choices *choices = field;
	const char *problem;

	choices->until_kind = CTL_UNTIL_OFFSET;
	if (ctl_units_parse_u64(text, INT64_MAX, &choices->until) == QR_OK)
		return;
	choices->until_kind = CTL_UNTIL_TIME;
	problem = ctl_moment_parse(text, ctl_moment_now(), &choices->until);
	if (problem != NULL)
		ctl_usage_refuse(state, "'%s' %s", text, problem);
}

static void read_columns(void *field, char *text, struct argp_state *state)
{
	static const char *const names[CTL_COLUMN_COUNT] = {
		[CTL_COLUMN_PARTITION] = "partition",
		[CTL_COLUMN_OFFSET] = "offset",
		[CTL_COLUMN_TIME] = "time",
		[CTL_COLUMN_TIMESTAMP] = "timestamp",
		[CTL_COLUMN_KEY] = "key",
		[CTL_COLUMN_HEADERS] = "headers",
		[CTL_COLUMN_POSITION] = "position",
	};
	struct ctl_read_choices *choices = field;
	const char *name;

	while ((name = strsep(&text, ",")) != NULL) {
		unsigned column = 0;

		name += strspn(name, " ");
		while (column < CTL_COLUMN_COUNT && strcmp(names[column], name) != 0)
			column++;
		if (column == CTL_COLUMN_COUNT) {
			ctl_usage_refuse(state,
					 "'%s' is not a column: give partition, offset, time, "
					 "timestamp, key, headers or position",
					 name);
		} else if (!ctl_output_shows(choices, (enum ctl_column)column)) {
			choices->columns[choices->column_count++] = (enum ctl_column)column;
		}
	}
}

static void read_partitions(void *field, char *text, struct argp_state *state)
{
	struct ctl_read_choices *choices = field;
	struct dp_config_range range;
	const char *at = text;
	enum qr_error error;

	while ((error = dp_config_range_next(&at, UINT32_MAX, &range)) == QR_OK) {
		bool is_first = choices->partitions == NULL;

		if (is_first || range.first < choices->lowest_partition)
			choices->lowest_partition = range.first;
		if (range.last > choices->highest_partition)
			choices->highest_partition = range.last;
		ctl_heap_add(&choices->partitions, "%s%u", is_first ? "" : ",", range.first);
		if (range.last != range.first)
			ctl_heap_add(&choices->partitions, "-%u", range.last);
	}
	if (error != QR_NOT_FOUND || at == text) {
		ctl_usage_refuse(state,
				 "'%s' is not a partition: give a number from 0, or several, such "
				 "as 0,2 or 4-7",
				 text);
	}
}

/* The first option that would make a member skip records of its group, or NULL. */
static const char *conflict_with_group(const struct ctl_arguments *arguments)
{
	const struct ctl_read_choices *choices = &arguments->own->reading;
	const char *start = choices->start_option != NULL ? choices->start_option : "";

	if (arguments->log.partition != CTL_PARTITION_UNSET)
		return "a chosen partition: the group assigns the partitions";
	if (choices->key != NULL)
		return "--key: the group would never get the other records";
	if (choices->until_kind != CTL_UNTIL_NONE)
		return "--until: stop with --count or --idle";
	if (strcmp(start, "--last") == 0)
		return "--last: move the group with 'quorate consumer-group reset'";
	if (strcmp(start, "--from") == 0 &&
	    (choices->text == NULL || strcmp(choices->setting, "offsets") == 0))
		return "--from OFFSET: move the group with 'quorate consumer-group reset'";
	return NULL;
}

static void check(void *context, const struct argp_state *state)
{
	struct ctl_arguments *arguments = context;
	const struct ctl_options *options = arguments->options;
	const struct ctl_read_choices *choices = &arguments->own->reading;
	struct ctl_log_name *name = &arguments->log;

	if (choices->partitions != NULL) {
		if (name->partition != CTL_PARTITION_UNSET &&
		    (ctl_choices_name_several(choices) ||
		     name->partition != choices->highest_partition)) {
			ctl_usage_refuse(state,
					 "%s/%" PRIu64
					 " and --partition %s conflict: use one of them",
					 name->log, name->partition, choices->partitions);
		}
		/* If the connection finds the highest partition, the others exist too. */
		name->partition = choices->highest_partition;
	}
	if (choices->group != NULL && choices->group[0] == '\0')
		ctl_usage_refuse(state, "--consumer-group is empty: give a name such as billing");
	if (choices->group != NULL && conflict_with_group(arguments) != NULL) {
		ctl_usage_refuse(state, "--consumer-group does not combine with %s",
				 conflict_with_group(arguments));
	}
	if (choices->lease != 0 && (choices->lease / QR_MS < WIRE_LEASE_MIN_MS ||
				    choices->lease / QR_MS > WIRE_LEASE_MAX_MS)) {
		ctl_usage_refuse(state, "--lease is out of range: give 100ms to 10m");
	}
	if (choices->group == NULL && choices->lease != 0) {
		ctl_usage_refuse(state,
				 "--lease applies to a member of a group: add --consumer-group");
	}
	if (arguments->own->raw &&
	    (arguments->own->null || arguments->own->offsets || options->json || options->csv ||
	     arguments->own->reading.column_count != 0)) {
		ctl_usage_refuse(state,
				 "--raw adds nothing: leave out --null, --offsets, --show and -o");
	}
	if (arguments->own->follow && choices->until_kind == CTL_UNTIL_TIME)
		ctl_usage_refuse(state, "--follow cannot end at a time: use --idle, or an offset");
	if (!arguments->own->follow && choices->idle != 0)
		ctl_usage_refuse(state, "--idle ends a wait for new records: add --follow");
	if (arguments->own->null && options->csv)
		ctl_usage_refuse(state, "CSV ends its rows with newlines: leave out --null");
}

static const struct ctl_usage_item items[] = {
	{"partition", 'p' | QR_OPTION_COLLECTS, "P,...",
	 "only these partitions, such as 0,2 or 4-7; can be repeated", CTL_AT_OWN(reading),
	 read_partitions},
	{"from", 0, "OFFSET|start|end", "where to start; default start, the first record kept",
	 CTL_AT_OWN(reading), read_from},
	{"last", 0, "N", "start at the N newest records that it would print", CTL_AT_OWN(reading),
	 read_last},
	{"since", 0, "TIME", "start at the first record appended at or after TIME",
	 CTL_AT_OWN(reading), read_since},
	{"until", 0, "OFFSET|TIME", "stop before this offset or append time", CTL_AT_OWN(reading),
	 read_until},
	{"key", 'k', "KEY", "print only the records with this key", CTL_AT_OWN(reading.key), NULL},
	{"uncommitted", 0, NULL, "also print the records of undecided and aborted transactions",
	 CTL_AT_OWN(reading.uncommitted), NULL},
	{"consumer-group", 'g', "NAME",
	 "read as a member of this group, and commit what is delivered", CTL_AT_OWN(reading.group),
	 NULL},
	{"lease", 0, "SECONDS",
	 "the group replaces a member that is silent for so long; default 10",
	 CTL_AT_OWN(reading.lease), ctl_options_time},
	{"follow", 'f', NULL, "wait for new records, until interrupted", CTL_AT_OWN(follow), NULL},
	{"idle", 0, "SECONDS", "with --follow: stop after so long without a record",
	 CTL_AT_OWN(reading.idle), ctl_options_time},
	{"retry", 0, "SECONDS|forever", CTL_CONNECTION_RETRY_HELP, CTL_AT(retry),
	 ctl_connection_read_retry},
	{"count", 'n', "N", "stop after N records", CTL_AT_OWN(count), ctl_usage_number},
	{"show", QR_OPTION_COLLECTS, "COLUMNS",
	 "print these before each value, each followed by a tab; can be repeated",
	 CTL_AT_OWN(reading), read_columns},
	{"offsets", 0, NULL, "the same as --show offset", CTL_AT_OWN(offsets), NULL},
	{"null", '0', NULL, "end records with NUL instead of a newline", CTL_AT_OWN(null), NULL},
	{"raw", 0, NULL, "print the values' bytes and nothing else", CTL_AT_OWN(raw), NULL},
	{0},
};

const struct ctl_verb ctl_read = {.doc = doc,
				  .items = {ctl_takes_log, items},
				  .check = check,
				  .run = ctl_read_run,
				  .lists = true,
				  CTL_OWNS(.count = UINT64_MAX)};

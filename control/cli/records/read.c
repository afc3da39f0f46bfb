/*
 * `quorate read LOG`: records to standard output, each partition's in order.
 *
 * The output is flushed whenever no record is ready, so --follow shows a record as soon as it is
 * committed. A pipe that loses its reader (`| head`) ends the command quietly.
 *
 * --last and --since merge several partitions by append time. That needs an end, so with --follow a
 * second consumer continues where the first one ended.
 */
#include "control/base/clock.h"
#include "control/base/heap.h"
#include "control/base/units.h"
#include "control/cli/command.h"
#include "control/cli/records/connection.h"
#include "control/cli/records/moment.h"
#include "control/cli/records/output.h"
#include "control/cli/terminal/interrupt.h"

#include "dataplane/config/quantity.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define TURN_MS 100
#define FETCH_RECORDS 256
#define RECORD_MAX_BYTES "67108864" /* the most that a configuration allows */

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
	"Examples:\n"
	"  quorate read events --last 10 --follow\n"
	"  quorate read orders --since 10m --show time,key\n"
	"  quorate read events --from 1000 --count 10 --offsets\n"
	"  quorate read events --from end --follow -o json\n"
	"  quorate read backup --raw >copy.bin";

struct reading {
	const struct ctl_arguments *arguments;
	struct ctl_connection connection;
	struct ctl_output output;
	struct quorate_consumer *consumer;
	uint64_t log_id; /* that the consumer must find; 0: any */
	bool has_begun;	 /* the output has */
	bool is_opaque;	 /* it stopped at a batch that it cannot print */
	bool is_silent;	 /* no record came within --timeout */
};

/* ---- the command line ---- */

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

/* Remove each "@ID" from the value of --from, and keep the id. */
static void cut_log_ids(struct ctl_read_choices *choices, char *text,
			const struct argp_state *state)
{
	char *sign;

	choices->log_id = 0;
	while ((sign = strchr(text, '@')) != NULL) {
		char *rest = strchrnul(sign, ',');
		char *digits = ctl_heap_print("%.*s", (int)(rest - sign - 1), sign + 1);
		uint64_t id = 0;
		bool is_id = ctl_units_parse_u64(digits, UINT64_MAX, &id) == QR_OK;

		free(digits);
		if (!is_id || (choices->log_id != 0 && id != choices->log_id)) {
			ctl_usage_refuse(
				state, "--from takes the id of one log after '@', such as 15@7 or "
				       "0:15,1:40@7");
		}
		choices->log_id = id;
		memmove(sign, rest, strlen(rest) + 1);
	}
}

static void read_from(void *field, char *text, struct argp_state *state)
{
	struct ctl_read_choices *choices = field;
	bool is_list = strchr(text, ':') != NULL; /* the consumer checks it */

	choose_start(choices, "--from", is_list ? "offsets" : "from", state);
	cut_log_ids(choices, text, state);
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

static bool names_several_partitions(const struct ctl_read_choices *choices)
{
	return choices->lowest_partition != choices->highest_partition;
}

static void check(void *context, const struct argp_state *state)
{
	struct ctl_arguments *arguments = context;
	const struct ctl_options *options = arguments->options;
	const struct ctl_read_choices *choices = &arguments->reading;
	struct ctl_log_name *name = &arguments->log;

	if (choices->partitions != NULL) {
		if (name->partition != CTL_PARTITION_UNSET &&
		    (names_several_partitions(choices) ||
		     name->partition != choices->highest_partition)) {
			ctl_usage_refuse(state,
					 "%s/%" PRIu64
					 " and --partition %s conflict: use one of them",
					 name->log, name->partition, choices->partitions);
		}
		/* If the connection finds the highest partition, the others exist too. */
		name->partition = choices->highest_partition;
	}
	if (arguments->raw && (arguments->null || arguments->offsets || options->json ||
			       options->csv || arguments->reading.column_count != 0)) {
		ctl_usage_refuse(state,
				 "--raw adds nothing: leave out --null, --offsets, --show and -o");
	}
	if (arguments->null && options->csv)
		ctl_usage_refuse(state, "CSV ends its rows with newlines: leave out --null");
}

static const struct ctl_usage_item items[] = {
	{"partition", 'p', "P,...", "only these partitions, such as 0,2 or 4-7; can be repeated",
	 CTL_AT(reading), read_partitions},
	{"from", 0, "OFFSET|start|end", "where to start; default start, the first record kept",
	 CTL_AT(reading), read_from},
	{"last", 0, "N", "start at the N newest records", CTL_AT(reading), read_last},
	{"since", 0, "TIME", "start at the first record appended at or after TIME", CTL_AT(reading),
	 read_since},
	{"follow", 'f', NULL, "wait for new records, until interrupted, or for --timeout",
	 CTL_AT(follow), NULL},
	{"count", 'n', "N", "stop after N records", CTL_AT(count), ctl_usage_number},
	{"show", 0, "COLUMNS",
	 "print these before each value, each followed by a tab; can be repeated", CTL_AT(reading),
	 read_columns},
	{"offsets", 0, NULL, "the same as --show offset", CTL_AT(offsets), NULL},
	{"null", '0', NULL, "end records with NUL instead of a newline", CTL_AT(null), NULL},
	{"raw", 0, NULL, "print the values' bytes and nothing else", CTL_AT(raw), NULL},
	{0},
};

/* ---- positions ---- */

static bool position_at(const struct reading *reading, size_t index,
			struct quorate_position *ret_position)
{
	*ret_position = (struct quorate_position){.size = sizeof(*ret_position)};
	/* A call that fails would replace quorate_reason. */
	return index < quorate_consumer_partitions(reading->consumer) &&
	       quorate_consumer_position(reading->consumer, index, ret_position) == QUORATE_OK;
}

/* "0:15,1:40", where a new consumer continues; to free. NULL: it does not know that yet. */
static char *positions_of(const struct reading *reading)
{
	struct quorate_position at;
	char *list = NULL;

	for (size_t i = 0; position_at(reading, i, &at); i++) {
		bool is_deleted = at.error == QUORATE_OUT_OF_RANGE && at.next < at.start;

		ctl_heap_add(&list, "%s%u:%" PRIu64, i > 0 ? "," : "", at.partition,
			     is_deleted ? at.start : at.next);
	}
	return list;
}

/* With one partition, --offsets shows where to continue. With several, nothing else does. */
static void print_positions(const struct reading *reading)
{
	const char *partitions = reading->arguments->reading.partitions;
	char *list = positions_of(reading);

	if (list != NULL && ctl_connection_is_whole(&reading->connection)) {
		fprintf(stderr, "to continue: quorate read %s%s%s --from %s@%" PRIu64 "\n",
			reading->connection.log, partitions != NULL ? " -p " : "",
			partitions != NULL ? partitions : "", list, reading->output.log_id);
	}
	free(list);
}

static void complain_of_range(const struct reading *reading, const struct quorate_position *at)
{
	const char *log = reading->connection.log;

	if (at->next >= at->start) {
		ctl_complain("offset %" PRIu64
			     " is outside the log '%s', partition %u: it holds %" PRIu64
			     " to %" PRIu64 "; use --from start or --from end",
			     at->next, log, at->partition, at->start,
			     at->end - (at->end > at->start));
	} else if (ctl_connection_is_whole(&reading->connection)) {
		ctl_complain("offset %" PRIu64
			     " of log '%s', partition %u, is gone: retention keeps "
			     "it from %" PRIu64 " on",
			     at->next, log, at->partition, at->start);
		print_positions(reading);
	} else {
		ctl_complain(
			"offset %" PRIu64 " of log '%s', partition %u, is gone: retention keeps "
			"it from %" PRIu64 " on; read from there with --from %" PRIu64 "@%" PRIu64
			", or --from start",
			at->next, log, at->partition, at->start, at->start, reading->output.log_id);
	}
}

static void complain(const struct reading *reading, int error)
{
	uint64_t partition = reading->connection.partition;
	struct quorate_position at;

	if (error == QUORATE_UNKNOWN_GROUP && reading->log_id != 0 &&
	    reading->log_id != reading->output.log_id) {
		ctl_complain("%s", quorate_reason());
		return;
	}
	for (size_t i = 0; position_at(reading, i, &at); i++) {
		if (at.error == error && error == QUORATE_OUT_OF_RANGE) {
			complain_of_range(reading, &at);
			return;
		}
		if (at.error == error && partition == CTL_PARTITION_UNSET)
			partition = at.partition;
	}
	ctl_connection_complain(&reading->connection, partition, (enum qr_error)error);
	if (reading->output.count != 0)
		print_positions(reading);
}

/* ---- reading ---- */

static bool wants_more(const struct reading *reading)
{
	return reading->output.count < reading->arguments->count && !reading->output.closed &&
	       !reading->is_opaque && !reading->is_silent && !ctl_interrupt_is_wanted();
}

static int open_consumer(struct reading *reading, const char *setting, const char *value,
			 bool merges)
{
	bool follows = reading->arguments->follow && !merges;
	const char *partitions = reading->arguments->reading.partitions;
	char partition[24] = "";
	char log_id[24];

	(void)snprintf(log_id, sizeof(log_id), "%" PRIu64, reading->log_id);
	if (!ctl_connection_is_whole(&reading->connection)) {
		(void)snprintf(partition, sizeof(partition), "%" PRIu64,
			       reading->connection.partition);
	}
	quorate_consumer_close(reading->consumer);
	reading->consumer = NULL;
	return quorate_consumer_open(
		reading->connection.client, reading->connection.log,
		QUORATE_LIST("partitions", partitions != NULL ? partitions : partition, "follow",
			     follows ? "yes" : "no", "order", merges ? "time" : "partition",
			     "record_max_bytes", RECORD_MAX_BYTES, "log_id", log_id, setting,
			     value),
		&reading->consumer);
}

/* Print what is ready, or else wait a turn for it. */
static int print_some(struct reading *reading, size_t *ret_count)
{
	struct quorate_record records[FETCH_RECORDS];
	uint64_t left = reading->arguments->count - reading->output.count;
	size_t most = left < FETCH_RECORDS ? (size_t)left : FETCH_RECORDS;
	int error;

	records[0].size = sizeof(records[0]);
	error = quorate_consumer_fetch(reading->consumer, records, most, 0, ret_count);
	if (error == QUORATE_AGAIN) {
		(void)quorate_poll(reading->connection.client,
				   0); /* the nodes work while we write */
		ctl_output_flush(&reading->output);
		error = quorate_consumer_fetch(reading->consumer, records, most, TURN_MS,
					       ret_count);
	}
	if (error == QUORATE_OK) {
		reading->is_opaque =
			ctl_output_records(&reading->output, records, *ret_count) < *ret_count;
	}
	return error;
}

/* Until the consumer ends or fails, or the command has enough. */
static int print_all(struct reading *reading)
{
	qr_ns patience = reading->arguments->follow ? reading->arguments->options->timeout : 0;
	qr_ns quiet_since = 0;
	int error;

	do {
		error = quorate_consumer_ready(reading->consumer, TURN_MS);
	} while (ctl_connection_is_passing(error) && !ctl_interrupt_is_wanted());
	reading->output.log_id = quorate_consumer_log_id(reading->consumer);
	if (error == QUORATE_OK && !reading->has_begun)
		ctl_output_begin(&reading->output);
	reading->has_begun = true;
	while ((error == QUORATE_OK || ctl_connection_is_passing(error)) && wants_more(reading)) {
		qr_ns before = patience != 0 ? ctl_clock_now() : 0;
		size_t count = 0;

		error = print_some(reading, &count);
		if (error == QUORATE_OK && count == 0)
			break;
		quiet_since = count != 0 ? 0 : quiet_since != 0 ? quiet_since : before;
		reading->is_silent = quiet_since != 0 && ctl_clock_now() - quiet_since >= patience;
	}
	ctl_output_flush(&reading->output);
	return ctl_connection_is_passing(error) ? QUORATE_OK : error;
}

static enum ctl_exit finish(const struct reading *reading, int error)
{
	bool is_interrupted = ctl_interrupt_is_wanted();

	if (reading->output.closed)
		return reading->output.failed ? CTL_EXIT_FAILED : CTL_EXIT_OK;
	if (error != QUORATE_OK) {
		complain(reading, error);
		return CTL_EXIT_FAILED;
	}
	if (reading->is_opaque) {
		ctl_complain("log '%s' holds batches in another producer's format: read it with "
			     "libquorate",
			     reading->connection.log);
		return CTL_EXIT_FAILED;
	}
	if (reading->is_silent) {
		ctl_complain("no record came within %s; without --timeout, --follow waits forever",
			     ctl_connection_timeout_text(&reading->connection).text);
	}
	if (reading->is_silent || is_interrupted)
		print_positions(reading);
	return reading->is_silent || (is_interrupted && !reading->arguments->follow)
		       ? CTL_EXIT_FAILED
		       : CTL_EXIT_OK;
}

static enum ctl_exit read_log(struct reading *reading)
{
	const struct ctl_read_choices *choices = &reading->arguments->reading;
	bool is_whole = ctl_connection_is_whole(&reading->connection);
	bool is_number = choices->setting != NULL && choices->text == NULL;
	bool is_offset = is_number && strcmp(choices->setting, "from") == 0;
	/* The second consumer would not know of a time that is still to come. */
	bool merges = is_whole && is_number && choices->number <= ctl_moment_now();
	char number[24];
	int error;

	if (is_whole && is_offset) {
		ctl_complain(
			"log '%s' has %u partitions, each with its own offsets: use --partition "
			"0 to %u, or --from PARTITION:OFFSET,...",
			reading->connection.log, reading->connection.partition_count,
			reading->connection.partition_count - 1);
		return CTL_EXIT_USAGE;
	}
	(void)snprintf(number, sizeof(number), "%" PRIu64, choices->number);
	error = open_consumer(reading, choices->setting, is_number ? number : choices->text,
			      merges);
	if (error == QUORATE_CONFIG && choices->text != NULL) {
		ctl_complain(
			"'%s' is not a list of offsets: give PARTITION:OFFSET at most once for "
			"each partition that you read, such as 0:15,1:40",
			choices->text);
		return CTL_EXIT_USAGE;
	}
	if (error != QUORATE_OK) {
		ctl_complain("%s", quorate_reason());
		return CTL_EXIT_FAILED;
	}
	error = print_all(reading);
	if (error == QUORATE_OK && merges && reading->arguments->follow && wants_more(reading)) {
		char *list = positions_of(reading);

		reading->log_id = reading->output.log_id;
		error = open_consumer(reading, "offsets", list, false);
		free(list);
		if (error != QUORATE_OK) {
			ctl_complain("%s", quorate_reason());
			return CTL_EXIT_FAILED;
		}
		error = print_all(reading);
	}
	return finish(reading, error);
}

static enum ctl_exit run(struct ctl_arguments *arguments)
{
	struct reading reading = {.arguments = arguments, .log_id = arguments->reading.log_id};
	enum ctl_exit result = ctl_connection_init(&reading.connection, arguments);

	if (result == CTL_EXIT_OK) {
		if (names_several_partitions(&arguments->reading))
			reading.connection.partition = CTL_PARTITION_UNSET;
		ctl_interrupt_catch();
		ctl_output_init(&reading.output, arguments,
				ctl_connection_is_whole(&reading.connection));
		result = read_log(&reading);
	}
	ctl_connection_fini(&reading.connection);
	ctl_output_fini(&reading.output);
	free(arguments->reading.partitions);
	return result;
}

const struct ctl_verb ctl_read = {
	.doc = doc, .items = {ctl_takes_log, items}, .check = check, .run = run, .lists = true};

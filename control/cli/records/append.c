/*
 * `quorate append LOG [FILE]`: each line of a file or of standard input becomes a record.
 *
 * The loop reads, cuts and appends as far as the window allows. Then it waits for answers, more
 * input or a signal. It holds nothing back to fill a batch, so it appends a slow input line by
 * line. The first failure in any partition stops the sending in all. However the loop ends, the
 * command waits for the records in flight, up to the timeout, before it reports.
 */
#include "control/base/clock.h"
#include "control/base/units.h"
#include "control/cli/command.h"
#include "control/cli/records/connection.h"
#include "control/cli/records/input.h"
#include "control/cli/records/lines.h"
#include "control/cli/records/moment.h"
#include "control/cli/records/summary.h"
#include "control/cli/records/tracker.h"
#include "control/cli/terminal/interrupt.h"
#include "control/cli/terminal/progress.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define SECOND 1000000000ull
#define REDRAW_MS 100
#define SPLIT_IT "split it, or raise '[storage] record_max'"
#define BUFFER_BYTES (32u << 20) /* for unanswered records, besides two of the largest size */

static const char doc[] =
	"Append the lines of a file, or of standard input, to a log. Each line is a record."
	"\v"
	"A line may hold any bytes. The record does not include the newline; 'read' prints one "
	"after each record. With --raw the newline stays in the record, and 'read --raw' returns "
	"the exact bytes of the input.\n"
	"\n"
	"If the log has several partitions and you name none, records with the same key go to "
	"the same partition, in order. Records without a key go to each partition in turn.\n"
	"\n"
	"--input json reads what 'read -o json' prints: an object per line with \"data\", and "
	"optionally \"key\", \"headers\" and \"timestamp\".\n"
	"\n"
	"A line that is too long or malformed ends the command. The error names the line, and "
	"all earlier lines are in the log.\n"
	"\n"
	"--acks prints a line for every acknowledgement, in the order of the input: the offset "
	"of the first record, and the number of records that became durable with it. With "
	"several partitions, it prints PARTITION:OFFSET, the number, and the first line's "
	"number.\n"
	"\n"
	"Examples:\n"
	"  quorate append events /var/log/syslog\n"
	"  echo paid | quorate append orders --key ada --header source=shop\n"
	"  printf 'ada:paid\\nbob:open\\n' | quorate append orders --key-separator :\n"
	"  quorate read orders -o json | quorate append copy --input json\n"
	"  quorate append backup --raw <dump.bin";

struct append {
	const struct ctl_arguments *arguments;
	struct ctl_connection connection;
	struct quorate_writer *writer;
	struct ctl_lines lines;
	struct ctl_input input;
	struct ctl_tracker tracker;
	struct ctl_progress progress;
	int file;
	bool stopping; /* it sends nothing more */
	bool failed;
	bool has_held;	     /* `input` has a record that waits for room */
	bool has_return;     /* the first line ends with a carriage return */
	enum qr_error error; /* of the client as a whole */
	qr_ns started;
	uint64_t sent_bytes; /* of values */
	uint64_t cut_bytes;  /* of lines */
};

/* ---- the command line ---- */

static void read_file(void *field, char *text, struct argp_state *state)
{
	const char **file = field;

	if (*file != NULL) {
		ctl_usage_refuse(state, "one file at a time: '%s' is too many; 'cat' joins them",
				 text);
	}
	*file = text;
}

static void read_separator(void *field, char *text, struct argp_state *state)
{
	const char *problem = ctl_input_separator(text, field);

	if (problem != NULL)
		ctl_usage_refuse(state, "'%s' %s", text, problem);
}

static void read_header(void *field, char *text, struct argp_state *state)
{
	struct ctl_append_choices *choices = field;
	size_t name_bytes = strcspn(text, "=");

	if (text[name_bytes] != '=' || name_bytes == 0)
		ctl_usage_refuse(state, "'%s' is not a header: give NAME=VALUE", text);
	if (name_bytes > WIRE_RECORD_HEADER_NAME_MAX) {
		ctl_usage_refuse(state, "a header's name is too long: give at most %u bytes",
				 WIRE_RECORD_HEADER_NAME_MAX);
	}
	if (choices->header_count == CTL_CHOICES_HEADERS_MAX) {
		ctl_usage_refuse(state, "too many headers: give at most %d, or use --input json",
				 CTL_CHOICES_HEADERS_MAX);
	}
	choices->headers[choices->header_count++] = (struct quorate_header){
		text, name_bytes, text + name_bytes + 1, strlen(text + name_bytes + 1)};
}

static void read_timestamp(void *field, char *text, struct argp_state *state)
{
	qr_ns *timestamp = field;
	const char *problem = ctl_moment_parse(text, ctl_moment_now(), timestamp);

	if (problem != NULL || *timestamp == 0) {
		ctl_usage_refuse(state, "'%s' %s", text,
				 problem != NULL ? problem : CTL_INPUT_ZERO_TIMESTAMP);
	}
}

static void read_format(void *field, char *text, struct argp_state *state)
{
	bool *is_json = field;

	*is_json = strcmp(text, "json") == 0;
	if (!*is_json && strcmp(text, "lines") != 0)
		ctl_usage_refuse(state, "'%s' is not an input format: give lines or json", text);
}

static void check(void *context, const struct argp_state *state)
{
	const struct ctl_arguments *arguments = context;
	const struct ctl_append_choices *choices = &arguments->appending;
	const struct ctl_separator *separator = &choices->separator;

	if (separator->size_bytes != 0 && (choices->key != NULL || choices->is_json)) {
		ctl_usage_refuse(state, "--key-separator and %s both set the key: give one of them",
				 choices->is_json ? "--input json" : "--key");
	}
	if (memchr(separator->bytes, arguments->null ? '\0' : '\n', separator->size_bytes) != NULL)
		ctl_usage_refuse(state, "the key separator would end the record: give another one");
	if (choices->is_json && arguments->raw)
		ctl_usage_refuse(state, "--raw keeps lines as they are: leave out --input json");
	if (choices->key != NULL && strlen(choices->key) > WIRE_RECORD_KEY_MAX) {
		ctl_usage_refuse(state, "the key is too long: give at most %u bytes",
				 WIRE_RECORD_KEY_MAX);
	}
}

static const struct ctl_usage_item items[] = {
	{NULL, 0, "[FILE]", NULL, CTL_AT(file), read_file},
	{"file", 'f', "FILE", "the same as FILE; '-': standard input", CTL_AT(file), read_file},
	{"key", 'k', "KEY", "give every record this key", CTL_AT(appending.key), NULL},
	{"key-separator", 'K', "TEXT", "each line is a key, this text, and a value; '\\t' is a tab",
	 CTL_AT(appending.separator), read_separator},
	{"header", 'H', "NAME=VALUE", "add this header to every record; can be repeated",
	 CTL_AT(appending), read_header},
	{"timestamp", 0, "TIME", "give every record this timestamp: now, RFC 3339 or @SECONDS",
	 CTL_AT(appending.timestamp), read_timestamp},
	{"input", 'i', "lines|json", "the format of the input; default lines",
	 CTL_AT(appending.is_json), read_format},
	{"window", 'w', "N", "keep at most N records unacknowledged; default: as many as fit",
	 CTL_AT(window), ctl_usage_number},
	{"null", '0', NULL, "records end with NUL instead of a newline", CTL_AT(null), NULL},
	{"acks", 0, NULL, "print each acknowledgement when it arrives", CTL_AT(acks), NULL},
	{"raw", 0, NULL, "keep each record's newline (or NUL) in the record", CTL_AT(raw), NULL},
	{0},
};

/* Release 0.1.0 accepts these, because it has neither --header nor --timestamp. */
static const struct ctl_usage_abbreviation abbreviations[] = {
	{"h", "help"},
	{"he", "help"},
	{"t", "timeout"},
	{"ti", "timeout"},
	{"tim", "timeout"},
	{"time", "timeout"},
	{0},
};

/* ---- sending ---- */

static void fail(struct append *append)
{
	append->failed = true;
	append->stopping = true;
}

static void complain_of_line(struct append *append, uint64_t line, const char *problem)
{
	ctl_complain("line %" PRIu64 " %s; nothing from it on was sent", line, problem);
	fail(append);
}

static void complain_of_size(struct append *append, uint64_t line)
{
	char problem[128];

	(void)snprintf(problem, sizeof(problem),
		       "is larger than a record can be (at most %u bytes): " SPLIT_IT,
		       append->connection.record_max_bytes);
	complain_of_line(append, line, problem);
}

static void complain_of_refusal(struct append *append, int error)
{
	if (error == QUORATE_TOO_LARGE) {
		complain_of_line(
			append, append->lines.count,
			"is larger than a record can be, with any key and headers: " SPLIT_IT);
		return;
	}
	ctl_connection_complain(&append->connection, append->connection.partition,
				(enum qr_error)error);
	complain_of_line(append, append->lines.count, "is not in the log");
}

/* Returns false if the record has to wait, or if the command has failed. */
static bool send_held(struct append *append)
{
	struct quorate_record *record = &append->input.record;
	uint64_t window = append->arguments->window;
	size_t taken;
	int error;

	if (ctl_tracker_is_full(&append->tracker) ||
	    (window != 0 && append->tracker.sent - append->tracker.answered >= window))
		return false;
	if (!ctl_connection_is_whole(&append->connection)) {
		record->flags = QUORATE_RECORD_PARTITION;
		record->partition = (uint32_t)append->connection.partition;
	}
	error = quorate_writer_send_many(append->writer, record, 1, 0, &taken);
	if (error == QUORATE_OK) {
		append->has_held = false;
		append->sent_bytes += record->value_bytes;
		ctl_tracker_send(&append->tracker, append->lines.count);
	} else if (!ctl_connection_is_passing(error)) {
		complain_of_refusal(append, error);
	}
	return error == QUORATE_OK;
}

static void hold(struct append *append, struct qr_span line)
{
	const struct quorate_record *record = &append->input.record;
	enum qr_error error = ctl_input_parse(&append->input, line);

	append->cut_bytes += line.size_bytes;
	append->has_held = error == QR_OK;
	if (append->lines.count == 1 && !append->arguments->null)
		append->has_return = line.size_bytes > 0 && line.data[line.size_bytes - 1] == '\r';
	if (error == QR_MALFORMED) {
		complain_of_line(append, append->lines.count, append->input.problem);
	} else if (error == QR_OK && record->value_bytes > append->connection.record_max_bytes) {
		complain_of_size(append, append->lines.count);
	}
}

/* Cut and append as far as the input and the window allow. Returns true if it needs more input. */
static bool feed(struct append *append)
{
	while (!append->stopping && !append->tracker.has_failed) {
		struct qr_span line;
		enum qr_error error;

		if (append->has_held && !send_held(append))
			return false;
		error = ctl_lines_next(&append->lines, &line);
		if (error == QR_OK) {
			hold(append, line);
		} else if (error == QR_TOO_LARGE) {
			complain_of_size(append, append->lines.count + 1);
		} else {
			append->stopping = append->lines.finished;
			return !append->lines.finished;
		}
	}
	append->stopping = true;
	return false;
}

static const char *name_of_input(const struct append *append)
{
	return append->arguments->file != NULL ? append->arguments->file : "standard input";
}

static void read_input(struct append *append)
{
	size_t room;
	uint8_t *into = ctl_lines_room(&append->lines, &room);
	ssize_t got = read(append->file, into, room);

	if (got > 0) {
		ctl_lines_fill(&append->lines, (size_t)got);
	} else if (got == 0) {
		ctl_lines_finish(&append->lines);
	} else if (errno != EINTR && errno != EAGAIN) {
		ctl_complain("%s: %s", name_of_input(append), strerrordesc_np(errno));
		fail(append);
	}
}

/* Wait for the client, `file` (or -1) or a signal; then send and receive. True: `file` is ready. */
static bool turn(struct append *append, int file)
{
	struct quorate_client *client = append->connection.client;
	struct pollfd fds[] = {
		{.fd = quorate_fd(client), .events = POLLIN},
		{.fd = file, .events = POLLIN},
		{.fd = append->stopping ? -1 : ctl_interrupt_fd(), .events = POLLIN},
	};
	int timer_ms = quorate_next_timeout(client);
	int error;

	(void)poll(fds, 3, timer_ms >= 0 && timer_ms < REDRAW_MS ? timer_ms : REDRAW_MS);
	error = quorate_poll(client, 0);
	if (error != QUORATE_INTERRUPTED)
		append->error = (enum qr_error)error;
	return fds[1].revents != 0;
}

static void wait_for_more(struct append *append, bool wants_input)
{
	bool is_readable = turn(append, wants_input ? append->file : -1);

	if (append->arguments->acks && !append->failed && fflush(stdout) != 0) {
		ctl_complain("standard output: %s: nothing after line %" PRIu64 " was sent",
			     strerrordesc_np(errno), append->tracker.last_line);
		fail(append);
	}
	if (is_readable)
		read_input(append);
	ctl_progress_update(&append->progress, append->tracker.acked, append->cut_bytes,
			    ctl_clock_now());
}

static void send_all(struct append *append)
{
	while (!append->stopping && append->error == QR_OK) {
		bool wants_input = feed(append);

		if (ctl_interrupt_is_wanted())
			fail(append);
		if (!append->stopping)
			wait_for_more(append, wants_input);
	}
	while (append->tracker.answered != append->tracker.sent && append->error == QR_OK)
		wait_for_more(append, false);
}

/* ---- the beginning and the end ---- */

/*
 * The writer opens a session only for a record. This opens one without a record, so that a missing
 * quorum or right fails the command all the same. Scripts use an empty input as such a probe.
 */
static bool probe_partition(struct append *append, uint32_t partition)
{
	struct quorate_producer *producer = NULL;
	int error = quorate_producer_open_async(append->connection.client, append->connection.log,
						partition, NULL, &producer);

	if (error == QUORATE_OK) {
		do {
			error = quorate_producer_wait(producer, REDRAW_MS);
		} while (ctl_connection_is_passing(error) && !ctl_interrupt_is_wanted());
	}
	if (ctl_connection_is_passing(error)) {
		ctl_complain("interrupted: nothing was sent");
	} else if (error != QUORATE_OK) {
		ctl_connection_complain(&append->connection, partition, (enum qr_error)error);
	}
	quorate_producer_close(producer);
	return error == QUORATE_OK;
}

static bool probe(struct append *append)
{
	const struct ctl_connection *connection = &append->connection;
	bool is_open = true;

	if (!ctl_connection_is_whole(connection))
		return probe_partition(append, (uint32_t)connection->partition);
	for (uint32_t i = 0; is_open && i < connection->partition_count; i++)
		is_open = probe_partition(append, i);
	return is_open;
}

static bool is_input_ready(const struct append *append)
{
	return poll(&(struct pollfd){.fd = append->file, .events = POLLIN}, 1, 0) > 0;
}

/* The summary names the lines of all failed partitions; this names the first one's cause. */
static void complain_of_partition(struct append *append)
{
	int error = quorate_writer_flush(append->writer, 0);
	uint32_t partition = 0;

	while (partition + 1 < append->tracker.partition_count &&
	       append->tracker.partitions[partition].error != error)
		partition++;
	ctl_connection_complain(&append->connection, partition, (enum qr_error)error);
}

static void print_notes(const struct append *append)
{
	if (append->input.note != NULL)
		fprintf(stderr, "note: %s\n", append->input.note);
	if (append->arguments->raw || append->arguments->appending.is_json)
		return;
	if (append->lines.cut && !append->arguments->options->json) {
		fputs("note: the last line has no newline; 'read' will end it with one "
		      "(--raw on both sides returns the exact bytes)\n",
		      stderr);
	}
	if (append->has_return && append->lines.cut && append->lines.count == 1) {
		fputs("note: CR does not end a line, so the input became one record "
		      "(\"tr '\\r' '\\n'\" converts it)\n",
		      stderr);
	} else if (append->has_return) {
		fputs("note: the lines end with CR LF, and the values keep the CR "
		      "(\"tr -d '\\r'\" removes it from the input)\n",
		      stderr);
	}
}

static enum ctl_exit finish(struct append *append)
{
	const struct ctl_summary summary = {
		.connection = &append->connection,
		.tracker = &append->tracker,
		.sent_bytes = append->sent_bytes,
		.seconds = (double)(ctl_clock_now() - append->started) / (double)SECOND,
	};

	ctl_tracker_finish(&append->tracker);
	if (append->error != QR_OK) {
		ctl_connection_complain(&append->connection, append->connection.partition,
					append->error);
	} else if (append->tracker.has_failed) {
		complain_of_partition(append);
	} else if (ctl_interrupt_is_wanted()) {
		ctl_complain("interrupted: nothing after line %" PRIu64 " was sent",
			     append->tracker.last_line);
	}
	if (append->arguments->options->json) {
		ctl_summary_print_json(&summary);
	} else {
		ctl_summary_print(&summary);
	}
	print_notes(append);
	ctl_summary_complain(&summary);
	return append->error != QR_OK || append->failed || append->tracker.has_failed
		       ? CTL_EXIT_FAILED
		       : CTL_EXIT_OK;
}

static enum ctl_exit open_input(struct append *append)
{
	const char *file = append->arguments->file;
	struct stat info = {0};

	append->file = file != NULL ? open(file, O_RDONLY | O_CLOEXEC) : STDIN_FILENO;
	if (append->file < 0 || fstat(append->file, &info) != 0) {
		ctl_complain("%s: %s", name_of_input(append), strerrordesc_np(errno));
		return CTL_EXIT_FAILED;
	}
	if (S_ISDIR(info.st_mode)) {
		ctl_complain("%s: is a directory: give a file", name_of_input(append));
		return CTL_EXIT_FAILED;
	}
	append->started = ctl_clock_now();
	ctl_progress_init(&append->progress, stderr, "append",
			  S_ISREG(info.st_mode) ? (uint64_t)info.st_size : 0, append->started);
	return CTL_EXIT_OK;
}

static enum ctl_exit open_writer(struct append *append)
{
	const struct ctl_append_choices *choices = &append->arguments->appending;
	const struct ctl_connection *connection = &append->connection;
	char record_max[16];
	char buffer[16];
	int error;

	if (ctl_connection_is_whole(connection) && append->arguments->raw && choices->key == NULL &&
	    choices->separator.size_bytes == 0) {
		ctl_complain("log '%s' has %u partitions, and --raw needs one order for all bytes: "
			     "use --partition 0 to %u, or --key",
			     connection->log, connection->partition_count,
			     connection->partition_count - 1);
		return CTL_EXIT_USAGE;
	}
	(void)snprintf(record_max, sizeof(record_max), "%u", connection->record_max_bytes);
	(void)snprintf(buffer, sizeof(buffer), "%u",
		       2 * connection->record_max_bytes + BUFFER_BYTES);
	error = quorate_writer_open(
		connection->client, connection->log,
		QUORATE_LIST("record_max_bytes", record_max, "buffer_bytes", buffer),
		&append->writer);
	if (error != QUORATE_OK) {
		ctl_connection_complain(connection, connection->partition, (enum qr_error)error);
		return CTL_EXIT_FAILED;
	}
	quorate_writer_on_result(append->writer, ctl_tracker_answer, &append->tracker);
	return CTL_EXIT_OK;
}

static enum ctl_exit append_all(struct append *append)
{
	const struct ctl_arguments *arguments = append->arguments;
	/* The first line may take hours. Of several partitions, the input may need only some. */
	bool probes_first =
		!ctl_connection_is_whole(&append->connection) && !is_input_ready(append);

	append->input.choices = &arguments->appending;
	append->input.is_raw = arguments->raw;
	append->tracker.acks = arguments->acks ? stdout : NULL;
	append->tracker.is_json = arguments->options->json;
	append->tracker.is_whole = ctl_connection_is_whole(&append->connection);
	ctl_tracker_init(&append->tracker, append->connection.partition_count);
	ctl_lines_init(
		&append->lines,
		ctl_input_line_max(&arguments->appending, append->connection.record_max_bytes),
		arguments->null ? '\0' : '\n', arguments->raw);
	ctl_interrupt_catch();
	if (probes_first && !probe(append))
		return CTL_EXIT_FAILED;
	send_all(append);
	ctl_progress_fini(&append->progress);
	if (!probes_first && append->tracker.sent == 0 && !append->failed &&
	    append->error == QR_OK && !probe(append))
		return CTL_EXIT_FAILED;
	return finish(append);
}

static enum ctl_exit run(struct ctl_arguments *arguments)
{
	struct append append = {.arguments = arguments};
	enum ctl_exit result;

	if (arguments->file != NULL && strcmp(arguments->file, "-") == 0)
		arguments->file = NULL;
	result = open_input(&append);
	if (result == CTL_EXIT_OK)
		result = ctl_connection_init(&append.connection, arguments);
	if (result == CTL_EXIT_OK)
		result = open_writer(&append);
	if (result == CTL_EXIT_OK)
		result = append_all(&append);
	ctl_connection_fini(&append.connection);
	ctl_lines_fini(&append.lines);
	ctl_input_fini(&append.input);
	ctl_tracker_fini(&append.tracker);
	if (append.file > STDIN_FILENO)
		(void)close(append.file);
	return result;
}

const struct ctl_verb ctl_append = {.doc = doc,
				    .items = {ctl_takes_log, ctl_takes_partition, items},
				    .check = check,
				    .abbreviations = abbreviations,
				    .run = run};

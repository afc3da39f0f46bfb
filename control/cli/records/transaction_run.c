/*
 * `quorate transaction run [FILE]`: the lines of the input become one transaction.
 *
 * The command commits only after the end of a flawless input. If it crashes earlier, the nodes
 * abort what it has streamed. If it crashes during the commit, the nodes decide.
 */
#include "control/cli/command.h"
#include "control/cli/records/connection.h"
#include "control/cli/records/lines.h"
#include "control/cli/terminal/interrupt.h"
#include "control/cli/terminal/rows.h"
#include "control/shared/cluster/transactions.h"
#include "control/shared/records/input.h"
#include "dataplane/client/internal/client.h"
#include "dataplane/client/internal/records.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <string.h>
#include <unistd.h>

#define OPEN_NS (60 * QR_SECOND)
#define OPEN_MAX_NS (900 * QR_SECOND)
#define TURN_MS 100
#define SETTLE_MS 2000 /* then the nodes finish the transaction themselves */
#define NOTHING "; nothing was committed"

struct own_arguments {
	qr_ns max_open;
};

static const char doc[] =
	"Append the JSON lines of a file, or of standard input, to their logs: all or none."
	"\v"
	"Each line is an object with \"log\" and \"data\" (or \"base64\"), and optionally \"key\", "
	"\"headers\", \"timestamp\" and \"partition\". With \"expect_offset\", the transaction "
	"commits only if the partition ends at that offset. Such a line needs no \"data\".\n"
	"\n"
	"The commit begins at the end of the input. A bad line, a limit or a signal before that "
	"commits nothing. Beyond 256 KiB the records go to the nodes at once, and readers of their "
	"partitions wait for the outcome.\n"
	"\n"
	"The exit status is 4 if a condition or a fence refused the transaction, 5 if the nodes "
	"aborted it, and 6 if its outcome is not known. Only 0 and 6 can mean a commit.\n"
	"\n"
	"Example:\n"
	"  quorate transaction run <<'END'\n"
	"  {\"log\": \"orders\", \"key\": \"ada\", \"data\": \"2 books\"}\n"
	"  {\"log\": \"payments\", \"data\": \"30 EUR\", \"expect_offset\": 17}\n"
	"  END";

struct running {
	struct ctl_connection connection;
	struct quorate_transactor *transactor;
	struct ctl_lines lines;
	struct ctl_input input;
	const char *file_name;
	int file;
	bool has_line; /* that was not empty */
};

/* Prints why the transaction has ended. @param line  0: no single line is the cause. */
static enum ctl_exit complain(int error, uint64_t line)
{
	if (ctl_connection_is_passing(error)) {
		ctl_complain("interrupted" NOTHING);
	} else if (error == QUORATE_ABORTED) {
		ctl_complain("%s, with a longer --max-open if the input was slow" NOTHING,
			     quorate_reason());
		return CTL_EXIT_ABORTED;
	} else if (error == QUORATE_TOO_LARGE && (dp_admin_cause() == DP_CAUSE_OWN_LIMIT ||
						  dp_admin_cause() == DP_CAUSE_UNKNOWN)) {
		char subject[32] = "a line"; /* the library's advice names a setting of its own */

		if (line != 0)
			(void)snprintf(subject, sizeof(subject), "line %" PRIu64, line);
		ctl_complain("%s is larger than a record can be, with its key and headers: split "
			     "it, or raise the log's record_max" NOTHING,
			     subject);
	} else if (line != 0 && (error == QUORATE_CONFIG || error == QUORATE_NOT_FOUND ||
				 error == QUORATE_TOO_LARGE)) {
		ctl_complain("line %" PRIu64 ": %s" NOTHING, line, quorate_reason());
	} else {
		ctl_complain("%s" NOTHING, quorate_reason());
	}
	return error == QUORATE_CONFLICT || error == QUORATE_FENCED ? CTL_EXIT_CONFLICT
								    : CTL_EXIT_FAILED;
}

static enum ctl_exit add_line(struct running *running, struct qr_span line)
{
	struct ctl_input *input = &running->input;
	enum qr_error parsed = ctl_input_parse(input, line);
	int error;

	if (parsed == QR_AGAIN)
		return CTL_EXIT_OK;
	if (parsed != QR_OK) {
		ctl_complain("line %" PRIu64 " %s" NOTHING, running->lines.count, input->problem);
		return CTL_EXIT_FAILED;
	}
	running->has_line = true;
	do {
		error = ctl_transactions_add(running->transactor, input->log, &input->record,
					     TURN_MS);
	} while (ctl_connection_is_passing(error) && !ctl_interrupt_is_wanted());
	return error == QUORATE_OK ? CTL_EXIT_OK : complain(error, running->lines.count);
}

/* Wait a turn for more input, and meanwhile keep the sessions alive. */
static enum ctl_exit read_more(struct running *running)
{
	struct quorate_client *client = running->connection.client;
	struct pollfd fds[] = {
		{.fd = running->file, .events = POLLIN},
		{.fd = quorate_fd(client), .events = POLLIN},
	};
	int timer_ms = quorate_next_timeout(client);
	size_t room;
	uint8_t *into = ctl_lines_room(&running->lines, &room);
	ssize_t got;

	(void)poll(fds, 2, timer_ms >= 0 && timer_ms < TURN_MS ? timer_ms : TURN_MS);
	(void)quorate_poll(client, 0); /* the transaction's next call reports an error */
	if (fds[0].revents == 0)
		return CTL_EXIT_OK;
	got = read(running->file, into, room);
	if (got > 0) {
		ctl_lines_fill(&running->lines, (size_t)got);
	} else if (got == 0) {
		ctl_lines_finish(&running->lines);
	} else if (errno != EINTR && errno != EAGAIN) {
		ctl_complain("%s: %s" NOTHING, running->file_name, strerrordesc_np(errno));
		return CTL_EXIT_FAILED;
	}
	return CTL_EXIT_OK;
}

static enum ctl_exit add_all(struct running *running)
{
	enum ctl_exit result = CTL_EXIT_OK;

	while (result == CTL_EXIT_OK) {
		struct qr_span line;
		enum qr_error error = ctl_lines_next(&running->lines, &line);

		if (ctl_interrupt_is_wanted())
			return complain(QUORATE_INTERRUPTED, 0);
		if (error == QR_TOO_LARGE) {
			ctl_complain("line %" PRIu64 " is larger than a record can be (at most %u "
				     "bytes): split it" NOTHING,
				     running->lines.count + 1, QR_RECORD_MAX_BYTES);
			return CTL_EXIT_FAILED;
		}
		if (error != QR_OK && running->lines.finished)
			break;
		result = error == QR_OK ? add_line(running, line) : read_more(running);
	}
	if (result != CTL_EXIT_OK || running->has_line)
		return result;
	ctl_complain("%s has no record: give at least one line" NOTHING, running->file_name);
	return CTL_EXIT_FAILED;
}

/* A signal does not end the wait, because that would leave the transaction in doubt. */
static enum ctl_exit commit(const struct running *running, const struct ctl_options *options)
{
	static const struct ctl_row_column columns[] = {
		{"LOG", "log", CTL_ROW_WORD, 0},
		{"PARTITION", "partition", CTL_ROW_NUMBER, 0},
		{"FIRST OFFSET", "offset", CTL_ROW_COUNT, 0},
		{"RECORDS", "count", CTL_ROW_COUNT, 0},
		{0},
	};
	char id[QUORATE_TRANSACTION_ID_BYTES];
	bool has_told = false;
	int error;

	do {
		error = quorate_transaction_id(running->transactor, TURN_MS, id);
	} while (ctl_connection_is_passing(error) && !ctl_interrupt_is_wanted());
	if (error != QUORATE_OK || ctl_interrupt_is_wanted())
		return complain(error != QUORATE_OK ? error : QUORATE_INTERRUPTED, 0);
	while (ctl_connection_is_passing(
		error = quorate_transaction_commit(running->transactor, TURN_MS))) {
		if (ctl_interrupt_is_wanted() && !has_told)
			ctl_complain("the commit of transaction %s has begun: waiting for it", id);
		has_told = ctl_interrupt_is_wanted();
	}
	if (error == QUORATE_IN_DOUBT) {
		ctl_complain(
			"the transaction may or may not be committed: when the cluster answers "
			"again, ask with 'quorate transaction resolve %s'",
			id);
		if (options->json) {
			json_t *doubt = json_pack("{s:s, s:s}", "id", id, "state", "in-doubt");

			ctl_rows_print_json(doubt, options);
			json_decref(doubt);
		}
		return CTL_EXIT_IN_DOUBT;
	}
	if (error != QUORATE_OK)
		return complain(error, 0);
	if (!options->json && !options->csv)
		printf("transaction %s was committed\n\n", id);
	ctl_rows_print_of(columns, ctl_transactions_receipt(running->transactor, id), "parts",
			  options);
	return CTL_EXIT_OK;
}

static enum ctl_exit transact(struct running *running, const struct ctl_arguments *arguments)
{
	const struct ctl_connection *connection = &running->connection;
	enum ctl_exit result;
	int error = ctl_transactions_open(connection->client, arguments->own->max_open,
					  &running->transactor);

	if (error == QUORATE_OK)
		error = quorate_transaction_begin(running->transactor, -1);
	if (error != QUORATE_OK)
		return complain(error, 0);
	if (connection->target.config != NULL)
		dp_transactor_set_nodes_max(running->transactor, connection->record_max_bytes);
	ctl_lines_init(&running->lines,
		       ctl_input_line_max(running->input.choices, QR_RECORD_MAX_BYTES), '\n',
		       false);
	ctl_interrupt_catch();
	ctl_interrupt_catch_hangup();
	result = add_all(running);
	if (result == CTL_EXIT_OK)
		result = commit(running, arguments->options);
	(void)fflush(stdout);
	(void)quorate_transaction_abort(running->transactor);
	(void)quorate_transactor_settle(running->transactor, SETTLE_MS);
	return result;
}

static enum ctl_exit run(struct ctl_arguments *arguments)
{
	static const struct ctl_append_choices choices = {.is_json = true, .names_logs = true};
	bool has_file = arguments->file != NULL && strcmp(arguments->file, "-") != 0;
	struct running running = {
		.input.choices = &choices,
		.file_name = has_file ? arguments->file : "standard input",
		.file = has_file ? open(arguments->file, O_RDONLY | O_CLOEXEC) : STDIN_FILENO,
	};
	enum ctl_exit result;

	if (running.file < 0) {
		ctl_complain("%s: %s", running.file_name, strerrordesc_np(errno));
		return CTL_EXIT_FAILED;
	}
	result = ctl_connection_init(&running.connection, arguments);
	if (result == CTL_EXIT_OK)
		result = transact(&running, arguments);
	ctl_connection_fini(&running.connection);
	ctl_lines_fini(&running.lines);
	ctl_input_fini(&running.input);
	if (has_file)
		(void)close(running.file);
	return result;
}

static void check(void *fields, const struct argp_state *state)
{
	const struct ctl_arguments *arguments = fields;

	if (arguments->own->max_open > OPEN_MAX_NS || arguments->own->max_open < QR_MS)
		ctl_usage_refuse(state, "--max-open is out of range: give 1ms to 15m");
}

static const struct ctl_usage_item items[] = {
	{"max-open", 0, "SECONDS",
	 "the nodes abort a transaction that holds readers back for so long; default 60",
	 CTL_AT_OWN(max_open), ctl_options_time},
	{0},
};

const struct ctl_verb ctl_transaction_run = {.doc = doc,
					     .items = {ctl_takes_file, items},
					     .check = check,
					     .run = run,
					     .lists = true,
					     CTL_OWNS(.max_open = OPEN_NS)};

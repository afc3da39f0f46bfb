/* `quorate machine submit` and `query`: the CLI as a caller of a state machine. */
#include "control/cli/command.h"
#include "control/cli/records/connection.h"
#include "control/cli/terminal/rows.h"
#include "control/shared/base/heap.h"

#include "dataplane/client/quorate_machines.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

struct own_arguments {
	const char *request; /* NULL: standard input */
	const char *id;
};

static const char submit_doc[] =
	"Submit a command to a state machine, and print its result.\v"
	"Without COMMAND, all of standard input is the command. The exit code is 4 if the machine "
	"refuses it, 5 if it fails in all instances, and 6 if it may or may not apply. With --id, "
	"a repetition is safe, and prints the first result.\n\n"
	"Examples:\n"
	"  quorate machine submit ledger 70 --id payment-17\n"
	"  quorate machine submit ledger -- -5";

static const char query_doc[] =
	"Let a state machine answer a query, and print the result. This writes nothing.\v"
	"Without QUERY, all of standard input is the query.\n\n"
	"Example:\n"
	"  quorate machine query ledger funds";

static enum ctl_exit show(const struct quorate_event *event)
{
	const char *text = event->data;

	if (event->error == QUORATE_OK) {
		if (event->size_bytes != 0 && isatty(STDOUT_FILENO)) {
			ctl_rows_say("%.*s", (int)event->size_bytes, text);
		} else if (event->size_bytes != 0) {
			(void)fwrite(text, 1, event->size_bytes, stdout);
			(void)putchar('\n');
		}
		return CTL_EXIT_OK;
	}
	ctl_complain("%s%s", event->error == QUORATE_REFUSED ? "refused: " : "", text);
	if (event->kind == QUORATE_EVENT_FAILED)
		return CTL_EXIT_IN_DOUBT;
	if (event->error == QUORATE_REFUSED || event->error == QUORATE_CONFLICT)
		return CTL_EXIT_CONFLICT;
	return event->error == QUORATE_ABORTED ? CTL_EXIT_ABORTED : CTL_EXIT_FAILED;
}

static enum ctl_exit call(const struct ctl_connection *connection, bool is_query,
			  const struct quorate_command *command)
{
	struct quorate_machine *caller;
	const struct quorate_event *event;
	int error = quorate_machine_open(connection->client, connection->log,
					 QUORATE_LIST("caller", "yes"), &caller);

	if (error == QUORATE_OK) {
		do {
			error = is_query ? quorate_machine_query(caller, command->data,
								 command->size_bytes, -1, NULL)
					 : quorate_machine_submit(caller, command, -1, NULL);
		} while (error == QUORATE_INTERRUPTED);
	}
	if (error == QUORATE_OK) {
		do {
			error = quorate_machine_next(caller, -1, &event);
		} while (error == QUORATE_INTERRUPTED);
	}
	if (error == QUORATE_OK)
		return show(event);
	ctl_complain("%s", quorate_reason());
	return CTL_EXIT_FAILED;
}

static enum ctl_exit run(struct ctl_arguments *arguments)
{
	const struct own_arguments *own = arguments->own;
	struct quorate_command *command = QUORATE_COMMAND(.data = own->request, .sender = own->id);
	char *input = ctl_heap_take(QUORATE_COMMAND_BYTES_MAX + 1, 1);
	struct ctl_connection connection;
	enum ctl_exit result = ctl_connection_init(&connection, arguments);

	if (own->request != NULL) {
		command->size_bytes = strlen(own->request);
	} else if (result == CTL_EXIT_OK) {
		command->data = input;
		command->size_bytes = fread(input, 1, QUORATE_COMMAND_BYTES_MAX + 1, stdin);
		if (ferror(stdin)) {
			ctl_complain("cannot read standard input: %m");
			result = CTL_EXIT_FAILED;
		}
	}
	if (result == CTL_EXIT_OK)
		result = call(&connection, arguments->does == &ctl_machine_query, command);
	ctl_connection_fini(&connection);
	free(input);
	return result;
}

static const struct ctl_usage_item submit_items[] = {
	{NULL, 0, "[COMMAND]", NULL, CTL_AT_OWN(request), NULL},
	{"id", 0, "ID", "apply the command only once within five minutes", CTL_AT_OWN(id), NULL},
	{0},
};
static const struct ctl_usage_item query_items[] = {
	{NULL, 0, "[QUERY]", NULL, CTL_AT_OWN(request), NULL}, {0}};

const struct ctl_verb ctl_machine_submit = {.doc = submit_doc,
					    .run = run,
					    CTL_OWNS(),
					    .items = {ctl_takes_whole_log, submit_items},
					    .has_no_json = true};
const struct ctl_verb ctl_machine_query = {.doc = query_doc,
					   .run = run,
					   CTL_OWNS(),
					   .items = {ctl_takes_whole_log, query_items},
					   .has_no_json = true};

/*
 * `quorate machine create` and `describe`, and the observer that the other commands share. They ask
 * the nodes; only a new log needs a control daemon.
 */
#include "control/cli/records/machine.h"

#include "control/cli/request.h"
#include "control/cli/terminal/rows.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"

#include <stdlib.h>

#define CREATE_WAIT_S 10

static const char create_doc[] =
	"Create the log of a state machine, so that commands may arrive before its first "
	"instance.\v"
	"An existing log with three partitions is adopted, if only partition 1 has records. "
	"To choose replicas or nodes, run 'quorate log create LOG --partitions 3' first.\n\n"
	"Example:\n"
	"  quorate machine create ledger";

static const char describe_doc[] =
	"Show a state machine's version, snapshots and instances. Exit 3 if it is halted.\v"
	"LAG counts the records that an instance has yet to apply. CALLERS says whether it answers "
	"them.\n\n"
	"Examples:\n"
	"  quorate machine describe ledger\n"
	"  quorate machine describe ledger -o json";

enum ctl_exit ctl_machine_check(int error)
{
	if (error != QUORATE_OK)
		ctl_complain("%s", quorate_reason());
	return error == QUORATE_OK ? CTL_EXIT_OK : CTL_EXIT_FAILED;
}

enum ctl_exit ctl_machine_look(struct ctl_machine *machine)
{
	return ctl_machine_check(dp_admin_view_machine(machine->observer, &machine->view));
}

enum ctl_exit ctl_machine_run(const struct ctl_arguments *arguments, bool creates,
			      ctl_machine_action *act)
{
	struct ctl_machine *machine = ctl_heap_take(1, sizeof(*machine));
	enum ctl_exit result = ctl_connection_init(&machine->connection, arguments);

	machine->arguments = arguments;
	machine->log = arguments->log.log;
	if (result == CTL_EXIT_OK) {
		result = ctl_machine_check(dp_admin_observe_machine(
			machine->connection.client, machine->log, creates, &machine->observer));
	}
	if (result == CTL_EXIT_OK)
		result = act(machine);
	ctl_connection_fini(&machine->connection);
	free(machine);
	return result;
}

/* ---- create ---- */

static enum ctl_exit mark(struct ctl_machine *machine)
{
	enum ctl_exit result = ctl_machine_look(machine);

	if (result == CTL_EXIT_OK && machine->view.is_created) {
		result = ctl_machine_check(
			dp_admin_order_machine(machine->observer, WIRE_MACHINE_CREATE, 0));
	}
	if (result == CTL_EXIT_OK) {
		ctl_rows_say("machine '%s' %s", machine->log,
			     machine->view.is_created ? "was created" : "exists already");
	}
	return result;
}

static enum ctl_exit create(struct ctl_arguments *arguments)
{
	struct ctl_arguments of_cluster = *arguments;
	struct ctl_connection connection;
	json_t *answer = NULL;
	enum ctl_exit result;
	uint64_t unused;

	of_cluster.log.log = NULL;
	result = ctl_connection_init(&connection, &of_cluster);
	if (result == CTL_EXIT_OK && quorate_tail(connection.client, arguments->log.log, 0, &unused,
						  &unused) == QUORATE_NOT_FOUND) {
		ctl_request_set(&arguments->body, "log", ctl_json_string(arguments->log.log));
		ctl_request_set(&arguments->body, "partitions",
				json_integer(QUORATE_MACHINE_PARTITIONS));
		result = ctl_request_send(arguments, &ctl_action_create_log,
					  &(struct ctl_api_request){.wait_s = CREATE_WAIT_S},
					  &answer);
	}
	json_decref(answer);
	ctl_connection_fini(&connection);
	return result == CTL_EXIT_OK ? ctl_machine_run(arguments, true, mark) : result;
}

/* ---- describe ---- */

static json_t *instances_json(const struct dp_machine_view *view)
{
	static const char *const states[] = {
		[WIRE_INSTANCE_SERVING] = "serving", [WIRE_INSTANCE_CATCHING_UP] = "catching up",
		[WIRE_INSTANCE_SAVING] = "saving",   [WIRE_INSTANCE_HALTED] = "halted",
		[WIRE_INSTANCE_STUCK] = "stuck",     [WIRE_INSTANCE_BLOCKED] = "blocked by outputs",
		[WIRE_INSTANCE_LEFT] = "left"};
	json_t *rows = json_array();

	for (uint32_t i = 0; i < view->instance_count; i++) {
		const struct wire_presence *instance = &view->instances[i];

		ctl_json_append(
			rows, json_pack("{s:s, s:s, s:b, s:b, s:I, s:I, s:I, s:I, s:I}", "name",
					instance->name, "state", states[instance->state], "elected",
					instance->is_elected, "answers", instance->answers,
					"version", (json_int_t)instance->version, "version_min",
					(json_int_t)instance->version_min, "version_max",
					(json_int_t)instance->version_max, "applied",
					(json_int_t)instance->applied, "lag_records",
					(json_int_t)(qr_later(view->end, instance->applied) -
						     instance->applied)));
	}
	return rows;
}

static json_t *snapshot_json(const struct dp_viewed_snapshot *snapshot)
{
	return snapshot->offset == 0
		       ? json_null()
		       : json_pack("{s:I, s:I}", "offset", (json_int_t)snapshot->offset,
				   "size_bytes", (json_int_t)snapshot->size_bytes);
}

static const char *state_of(const struct dp_machine_view *view)
{
	for (uint32_t i = 0; i < view->instance_count; i++) {
		if (view->instances[i].state < WIRE_INSTANCE_HALTED && !view->failed.is_present)
			return "serving";
	}
	return view->instance_count != 0 || view->failed.is_present ? "halted" : "unattended";
}

static void print_snapshot(const char *title, const struct dp_viewed_snapshot *snapshot)
{
	if (snapshot->offset != 0) {
		printf("%s snapshot: before offset %llu, %s\n", title,
		       (unsigned long long)snapshot->offset,
		       ctl_units_bytes((double)snapshot->size_bytes).text);
	}
}

static void print_summary(const struct ctl_machine *machine)
{
	const struct dp_machine_view *view = &machine->view;
	const unsigned long long failed = view->failed.offset;

	ctl_rows_say("machine '%s': %s, version %u", machine->log, state_of(view), view->version);
	if (view->program[0] != '\0')
		ctl_rows_say("program: %s", view->program);
	if (view->switching.is_present) {
		printf("no instance has passed the switch to that version, at offset %llu\n",
		       (unsigned long long)view->switching.offset);
	}
	if (view->instance_count == 0 && view->passed < view->end) {
		printf("the instances have come at least as far as offset %llu\n",
		       (unsigned long long)view->passed);
	}
	printf("commands: from offset %llu, before offset %llu", (unsigned long long)view->start,
	       (unsigned long long)view->end);
	if (view->keep_ns != 0)
		printf("; each is kept for %s", ctl_units_span(view->keep_ns).text);
	printf("\n");
	print_snapshot("latest", &view->latest);
	print_snapshot("previous", &view->previous);
	if (view->failed.is_present) {
		ctl_rows_say("the %s at offset %llu has failed: %s",
			     view->failed.is_timer ? "timer" : "command", failed, view->cause);
		ctl_rows_say("%s. Start repaired code, or run 'quorate machine skip %s %llu'",
			     view->failed.is_timer
				     ? "A timer is never skipped automatically"
				     : "An instance that has not reported may have applied it",
			     machine->log, failed);
	}
	if (view->waived.is_present) {
		printf("the next instance skips offset %llu\n",
		       (unsigned long long)view->waived.offset);
	}
	printf("\n");
}

static enum ctl_exit print_machine(struct ctl_machine *machine)
{
	static const struct ctl_row_column columns[] = {
		{"INSTANCE", "name", CTL_ROW_WORD, 0},
		{"STATE", "state", CTL_ROW_WORD, 0},
		{"ELECTED", "elected", CTL_ROW_SWITCH, 1},
		{"CALLERS", "answers", CTL_ROW_SWITCH, 2},
		{"VERSION", "version", CTL_ROW_NUMBER, 0},
		{"LOWEST", "version_min", CTL_ROW_NUMBER, 3},
		{"HIGHEST", "version_max", CTL_ROW_NUMBER, 0},
		{"APPLIED", "applied", CTL_ROW_COUNT, 0},
		{"LAG", "lag_records", CTL_ROW_COUNT, 0},
		{0},
	};
	const struct ctl_options *options = machine->arguments->options;
	const struct dp_machine_view *view = &machine->view;
	json_t *object;

	if (ctl_machine_look(machine) != CTL_EXIT_OK)
		return CTL_EXIT_FAILED;
	object =
		json_pack("{s:o, s:s, s:o, s:I, s:I, s:I, s:I, s:o, s:o, s:o, s:o}", "log",
			  ctl_json_string(machine->log), "state", state_of(view), "program",
			  ctl_json_string(view->program), "version", (json_int_t)view->version,
			  "start", (json_int_t)view->start, "end", (json_int_t)view->end, "keep_ms",
			  (json_int_t)(view->keep_ns / QR_MS), "latest_snapshot",
			  snapshot_json(&view->latest), "previous_snapshot",
			  snapshot_json(&view->previous), "failure",
			  view->failed.is_present ? json_pack("{s:I, s:b, s:o}", "offset",
							      (json_int_t)view->failed.offset,
							      "timer", view->failed.is_timer,
							      "cause", ctl_json_string(view->cause))
						  : json_null(),
			  "instances", instances_json(view));
	ctl_rows_sort(columns, json_object_get(object, "instances"));
	if (!options->json && !options->csv)
		print_summary(machine);
	if (options->json || options->csv || view->instance_count != 0) {
		ctl_rows_print_of(columns, json_incref(object), "instances", options);
	} else {
		printf("no instance is running\n");
	}
	json_decref(object);
	return strcmp(state_of(view), "halted") == 0 ? CTL_EXIT_UNHEALTHY : CTL_EXIT_OK;
}

static enum ctl_exit describe(struct ctl_arguments *arguments)
{
	return ctl_machine_run(arguments, false, print_machine);
}

const struct ctl_verb ctl_machine_create = {
	.doc = create_doc, .run = create, .items = {ctl_takes_whole_log}, .has_no_json = true};
const struct ctl_verb ctl_machine_describe = {.doc = describe_doc,
					      .run = describe,
					      .items = {ctl_takes_whole_log},
					      .lists = true,
					      .watches = true};

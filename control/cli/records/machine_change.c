/* `quorate machine skip`, `switch`, `keep`, `save`, `export` and `reject`. */
#include "control/cli/records/machine.h"

#include "control/cli/terminal/confirm.h"
#include "control/cli/terminal/rows.h"
#include "control/shared/base/clock.h"

#include "dataplane/config/quantity.h"

#include <unistd.h>

#define LOOK_MS 50

struct own_arguments {
	uint64_t number;
	bool is_timer;
};

static const char skip_doc[] =
	"Let a halted state machine skip the command that it fails at, or that crashes or hangs "
	"its instances.\v"
	"The command then has no effect. If an instance that has died had applied it, this takes "
	"back what its callers have seen. The skip is void if a live instance applies the command. "
	"Restart the instances that hang.\n\n"
	"Example:\n"
	"  quorate machine skip ledger 1207";

static const char switch_doc[] =
	"Switch a state machine to a higher version of its code, at one offset in all instances.\v"
	"Every running instance must support the version. Afterwards, code without it cannot "
	"run.\n\n"
	"Example:\n"
	"  quorate machine switch ledger 2";

static const char keep_doc[] = "Keep a state machine's commands for at least so long, even if "
			       "snapshots have replaced them.\v"
			       "0 ends that. 'quorate read LOG/1' prints the commands, among the "
			       "library's own records.\n\n"
			       "Example:\n"
			       "  quorate machine keep ledger 90d";

static const char save_doc[] =
	"Let an instance of a state machine save a snapshot, and wait for it.\v"
	"Example:\n"
	"  quorate machine save ledger";

static const char export_doc[] =
	"Print a state machine's latest snapshot, as its program has saved it.\v"
	"Example:\n"
	"  quorate machine export ledger > ledger.json";

static const char reject_doc[] =
	"Discard a state machine's latest snapshot, so that new instances load the previous one.\v"
	"Instances that have loaded the snapshot end. Stop the instance that has saved it "
	"first.\n\n"
	"Example:\n"
	"  quorate machine reject ledger";

static enum ctl_exit order(struct ctl_machine *machine, enum wire_machine_op op, uint64_t value)
{
	enum ctl_exit result =
		ctl_machine_check(dp_admin_order_machine(machine->observer, op, value));

	return result == CTL_EXIT_OK ? ctl_machine_look(machine) : result;
}

/** True while an instance runs that can still act, and the timeout has not passed. */
static bool may_wait(struct ctl_machine *machine, qr_ns begun_ns, enum ctl_exit *result)
{
	bool has_instance = false;

	for (uint32_t i = 0; i < machine->view.instance_count; i++)
		has_instance |= machine->view.instances[i].state != WIRE_INSTANCE_STUCK;
	if (*result != CTL_EXIT_OK || !has_instance ||
	    ctl_clock_now() > begun_ns + machine->connection.timeout)
		return false;
	for (qr_ns until_ns = ctl_clock_now() + LOOK_MS * QR_MS; ctl_clock_now() < until_ns;)
		(void)quorate_poll(machine->connection.client, LOOK_MS);
	*result = ctl_machine_look(machine);
	return *result == CTL_EXIT_OK;
}

/* ---- skip ---- */

static enum ctl_exit check_unapplied(const struct ctl_machine *machine, unsigned long long offset)
{
	const struct dp_machine_view *view = &machine->view;

	if (offset >= view->end) {
		ctl_complain("machine '%s' has no record at offset %llu yet: see 'quorate machine "
			     "describe'",
			     machine->log, offset);
	} else if (offset < view->passed) {
		ctl_complain("machine '%s' has passed offset %llu, and takes no command back: see "
			     "'quorate machine describe'",
			     machine->log, offset);
	} else if (view->failed.is_present && view->failed.offset != offset) {
		ctl_complain("machine '%s' is halted at offset %llu: give that one", machine->log,
			     (unsigned long long)view->failed.offset);
	} else {
		return CTL_EXIT_OK;
	}
	return CTL_EXIT_FAILED;
}

static enum ctl_exit skip(struct ctl_machine *machine)
{
	const struct dp_machine_view *view = &machine->view;
	const unsigned long long offset = machine->arguments->own->number;
	enum ctl_exit result = ctl_machine_look(machine);
	bool is_timer =
		view->failed.is_present ? view->failed.is_timer : machine->arguments->own->is_timer;
	const char *noun = is_timer ? "timer" : "command";
	qr_ns begun_ns;

	if (result == CTL_EXIT_OK)
		result = check_unapplied(machine, offset);
	if (result == CTL_EXIT_OK && view->waived.is_present && view->waived.offset != offset) {
		printf("this replaces the pending skip of offset %llu: to skip both, start an "
		       "instance first\n",
		       (unsigned long long)view->waived.offset);
	}
	if (result == CTL_EXIT_OK) {
		result = ctl_confirm_loss(
			machine->arguments->yes, NULL,
			is_timer ? "the timer at offset %llu is dropped, and stays unset until a "
				   "command sets it"
				 : "the command at offset %llu will have no effect, even if a dead "
				   "instance has given its result",
			offset);
	}
	if (result == CTL_EXIT_OK)
		result = order(machine, WIRE_MACHINE_SKIP, 2 * offset + !is_timer);
	for (begun_ns = ctl_clock_now();
	     view->waived.is_present && may_wait(machine, begun_ns, &result);)
		continue;
	if (result != CTL_EXIT_OK)
		return result;
	if (view->waived.is_present) {
		printf("the next instance that starts skips the %s at offset %llu\n", noun, offset);
	} else if (view->skipped.is_present && view->skipped.offset >= offset) {
		printf("the %s at offset %llu was skipped\n", noun, offset);
	} else {
		ctl_complain("nothing was skipped, because an instance has passed offset %llu",
			     offset);
		return CTL_EXIT_FAILED;
	}
	return CTL_EXIT_OK;
}

/* ---- switch, keep ---- */

static enum ctl_exit check_support(const struct ctl_machine *machine, uint64_t version)
{
	const struct dp_machine_view *view = &machine->view;

	if (version < view->version) {
		ctl_complain("machine '%s' has version %u, and cannot go back: deploy the old "
			     "behaviour as a higher version",
			     machine->log, view->version);
		return CTL_EXIT_FAILED;
	}
	for (uint32_t i = 0; i < view->instance_count; i++) {
		const struct wire_presence *instance = &view->instances[i];

		if (version < instance->version_min || version > instance->version_max) {
			ctl_complain(
				"instance %s supports only the versions %u to %u: deploy the new "
				"code everywhere first",
				instance->name, instance->version_min, instance->version_max);
			return CTL_EXIT_FAILED;
		}
	}
	if (view->instance_count == 0) {
		ctl_complain("no instance of machine '%s' is running: start the new code first",
			     machine->log);
	}
	return view->instance_count != 0 ? CTL_EXIT_OK : CTL_EXIT_FAILED;
}

static enum ctl_exit switch_version(struct ctl_machine *machine)
{
	const struct dp_machine_view *view = &machine->view;
	const uint32_t version = (uint32_t)machine->arguments->own->number;
	enum ctl_exit result = ctl_machine_look(machine);
	qr_offset ordered = view->end;
	qr_ns begun_ns;

	if (result == CTL_EXIT_OK && version != view->version) {
		result = check_support(machine, version);
		if (result == CTL_EXIT_OK) {
			result = ctl_confirm_loss(
				machine->arguments->yes, NULL,
				"code without version %u can no longer run machine '%s'", version,
				machine->log);
		}
		if (result == CTL_EXIT_OK)
			result = order(machine, WIRE_MACHINE_SWITCH, version);
	}
	for (begun_ns = ctl_clock_now();
	     view->switching.is_present && may_wait(machine, begun_ns, &result);)
		continue;
	if (result != CTL_EXIT_OK)
		return result;
	if (view->version == version && !view->switching.is_present) {
		ctl_rows_say("machine '%s' has version %u", machine->log, version);
		return CTL_EXIT_OK;
	}
	if (view->switching.is_present) {
		ctl_complain(
			"no instance has passed the switch yet: see 'quorate machine describe'");
	} else if (view->skipped.is_present && view->skipped.offset >= ordered) {
		ctl_complain(
			"the switch has failed in all instances (%s), so the machine keeps version "
			"%u: repair the code",
			view->cause, view->version);
	} else {
		ctl_complain("an instance without version %u has just started or died: try again",
			     version);
	}
	return CTL_EXIT_FAILED;
}

static enum ctl_exit keep(struct ctl_machine *machine)
{
	const uint64_t keep_ns = machine->arguments->own->number;
	enum ctl_exit result = ctl_machine_look(machine);

	if (result == CTL_EXIT_OK && keep_ns < machine->view.keep_ns) {
		result = ctl_confirm_loss(
			machine->arguments->yes, NULL,
			"the next snapshot may delete commands that are now kept for %s",
			ctl_units_span(machine->view.keep_ns).text);
	}
	if (result == CTL_EXIT_OK)
		result = order(machine, WIRE_MACHINE_KEEP, keep_ns);
	if (result == CTL_EXIT_OK) {
		ctl_rows_say("machine '%s' keeps its commands %s%s", machine->log,
			     keep_ns != 0 ? "for " : "until snapshots replace them",
			     keep_ns != 0 ? ctl_units_span(keep_ns).text : "");
	}
	return result;
}

/* ---- snapshots ---- */

static enum ctl_exit save(struct ctl_machine *machine)
{
	const struct dp_machine_view *view = &machine->view;
	enum ctl_exit result = ctl_machine_look(machine);
	qr_offset ordered = view->end;
	qr_ns begun_ns;

	if (result == CTL_EXIT_OK)
		result = order(machine, WIRE_MACHINE_SAVE, 0);
	for (begun_ns = ctl_clock_now();
	     view->latest.offset <= ordered && may_wait(machine, begun_ns, &result);)
		continue;
	if (result == CTL_EXIT_OK && view->latest.offset <= ordered) {
		ctl_complain("%s, and the request stays: see the instances' warnings, and 'quorate "
			     "machine describe'",
			     view->instance_count == 0 ? "no instance is running"
						       : "no snapshot is complete yet");
		return CTL_EXIT_FAILED;
	}
	if (result == CTL_EXIT_OK) {
		printf("the snapshot before offset %llu has %s\n",
		       (unsigned long long)view->latest.offset,
		       ctl_units_bytes((double)view->latest.size_bytes).text);
	}
	return result;
}

static enum ctl_exit print_snapshot(struct ctl_machine *machine)
{
	const int timeout_ms = (int)(machine->connection.timeout / QR_MS);
	const struct quorate_event *event;
	size_t size_bytes = 1;
	const void *data;
	int error;

	if (isatty(STDOUT_FILENO)) {
		ctl_complain("a snapshot may be large or binary: redirect it to a file or a pipe");
		return CTL_EXIT_USAGE;
	}
	error = dp_admin_begin_export(machine->observer, &event);
	while (error == QUORATE_OK && size_bytes != 0) {
		do {
			error = quorate_machine_load(machine->observer, timeout_ms, &data,
						     &size_bytes);
		} while (error == QUORATE_INTERRUPTED);
		if (error == QUORATE_OK && size_bytes != 0 &&
		    fwrite(data, 1, size_bytes, stdout) != size_bytes) {
			ctl_complain("cannot write the snapshot: %m");
			return CTL_EXIT_FAILED;
		}
	}
	if (error != QUORATE_ABORTED && error != QUORATE_AGAIN)
		return ctl_machine_check(error);
	ctl_complain("the output is incomplete, because %s: try again",
		     error == QUORATE_AGAIN ? "the nodes do not answer"
					    : "newer snapshots have replaced this one");
	return CTL_EXIT_FAILED;
}

static enum ctl_exit reject(struct ctl_machine *machine)
{
	enum ctl_exit result = ctl_machine_look(machine);
	const unsigned long long offset = machine->view.latest.offset;

	if (result == CTL_EXIT_OK && offset == 0) {
		ctl_complain("machine '%s' has no snapshot", machine->log);
		return CTL_EXIT_FAILED;
	}
	if (result == CTL_EXIT_OK) {
		result = ctl_confirm_loss(machine->arguments->yes, NULL,
					  "the snapshot before offset %llu is discarded, and the "
					  "instances that have loaded it end",
					  offset);
	}
	if (result == CTL_EXIT_OK)
		result = ctl_machine_check(dp_admin_reject_snapshot(machine->observer, offset));
	if (result == CTL_EXIT_OK)
		printf("the snapshot before offset %llu was rejected\n", offset);
	return result;
}

/* ---- the command line ---- */

static void read_offset(void *field, char *text, struct argp_state *state)
{
	if (ctl_units_parse_u64(text, INT64_MAX, field) != QR_OK)
		ctl_usage_refuse(state, "'%s' is not an offset: give a number", text);
}

static void read_version(void *field, char *text, struct argp_state *state)
{
	if (ctl_units_parse_u64(text, UINT32_MAX, field) != QR_OK)
		ctl_usage_refuse(state, "'%s' is not a version: give a number below 2^32", text);
}

static void read_time(void *field, char *text, struct argp_state *state)
{
	if (strcmp(text, "0") != 0 && !dp_config_duration(text, field)) {
		ctl_usage_refuse(state, "'%s' is not a time: give one such as 36h or 90d, or 0",
				 text);
	}
}

static const struct ctl_usage_item skip_items[] = {
	{NULL, 0, "OFFSET", "which command? 'quorate machine describe' names it",
	 CTL_AT_OWN(number), read_offset},
	{"timer", 0, NULL, "skip the timer before that record, if it crashes or hangs",
	 CTL_AT_OWN(is_timer), NULL},
	{0},
};
static const struct ctl_usage_item switch_items[] = {
	{NULL, 0, "VERSION", "to which version?", CTL_AT_OWN(number), read_version}, {0}};
static const struct ctl_usage_item keep_items[] = {
	{NULL, 0, "TIME", "for how long? give a time such as 90d", CTL_AT_OWN(number), read_time},
	{0}};

#define COMMAND(verb, act, ...)                                                                    \
	static enum ctl_exit run_##verb(struct ctl_arguments *arguments)                           \
	{                                                                                          \
		return ctl_machine_run(arguments, false, act);                                     \
	}                                                                                          \
	const struct ctl_verb ctl_machine_##verb = {.doc = verb##_doc,                             \
						    .run = run_##verb,                             \
						    CTL_OWNS(),                                    \
						    .has_no_json = true,                           \
						    __VA_ARGS__}

COMMAND(skip, skip, .destroys = true, .items = {ctl_takes_whole_log, skip_items, ctl_takes_yes});
COMMAND(switch, switch_version, .destroys = true,
	.items = {ctl_takes_whole_log, switch_items, ctl_takes_yes});
COMMAND(keep, keep, .destroys = true, .items = {ctl_takes_whole_log, keep_items, ctl_takes_yes});
COMMAND(save, save, .items = {ctl_takes_whole_log});
COMMAND(export, print_snapshot, .items = {ctl_takes_whole_log});
COMMAND(reject, reject, .destroys = true, .items = {ctl_takes_whole_log, ctl_takes_yes});

/*
 * The public interface of state machines. Owns a caller (state_machine/caller.h); or else an
 * instance (state_machine/instance.h), and the transactor that publishes its outputs.
 */
#include "dataplane/client/records/machine.h"

#include "consensus/base/log_settings.h"

#include <nettle/sha2.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

/* The first three decide which commands apply, so they are part of the log's format. */
#define SENDERS_MIN 65536u
#define SENDERS_MAX 4194304u
#define REMEMBER_NS (300000 * QR_MS) /* ten times a client's default timeout */
#define REPLIES_BYTES (8u << 20)

#define RESULTS_COUNT 262144u
#define RESULTS_BYTES (16u << 20)
#define INITIAL_BYTES (64u << 20)

_Static_assert(QUORATE_MACHINE_PARTITIONS == DP_MACHINE_PARTITIONS, "the header names the count");
_Static_assert(QUORATE_COMMAND_BYTES_MAX + DP_COMMAND_OVERHEAD_BYTES == WIRE_COMMAND_MAX_BYTES,
	       "instances apply every record that a leader accepts");

/* ---- the machine's life ---- */

static void find_log(struct quorate_machine *machine, qr_ns now_ns)
{
	struct dp_machine_place places[DP_MACHINE_PARTITIONS];
	struct dp_handle *handle = &machine->handle;
	int error = QUORATE_OK;

	dp_handle_note_served(handle, now_ns);
	if (!dp_handle_find(handle))
		return;
	if (handle->partition_count < DP_MACHINE_PARTITIONS) {
		error = DP_REFUSE(QR_CONFIG,
				  "log '%s' has too few partitions for a state machine: create one "
				  "with 'quorate machine create NAME', which has 3",
				  handle->log);
	}
	for (uint32_t p = 0; p < DP_MACHINE_PARTITIONS && error == QUORATE_OK; p++) {
		struct dp_location at = {0};

		error = dp_handle_locate(handle, p, &at);
		places[p] = (struct dp_machine_place){at.group, at.replicas, at.node};
	}
	if (error != QUORATE_OK) {
		dp_handle_end(handle, error);
		return;
	}
	if (machine->caller != NULL) {
		dp_caller_start(machine->caller, places[DP_COMMANDS]);
	} else {
		dp_instance_start(machine->instance, places);
	}
	machine->is_found = true;
}

void dp_machine_turn(struct quorate_machine *machine, qr_ns now_ns)
{
	if (!machine->is_found)
		find_log(machine, now_ns);
	if (!machine->is_found)
		return;
	(void)dp_handle_watch(&machine->handle);
	if (machine->caller != NULL) {
		machine->caller->log_max_bytes = machine->handle.record_max_bytes;
		dp_caller_turn(machine->caller, now_ns);
	} else {
		machine->instance->log_max_bytes = machine->handle.record_max_bytes;
		dp_instance_turn(machine->instance, now_ns);
	}
}

static void serve(void *context)
{
	struct quorate_machine *machine = context;

	machine->polled_ns = dp_time_now();
	machine->has_event = false;
	dp_machine_turn(machine, machine->polled_ns);
}

static qr_ns deadline(const void *context)
{
	const struct quorate_machine *machine = context;

	if (!machine->is_found)
		return UINT64_MAX;
	return machine->caller != NULL ? machine->caller->due_ns : machine->instance->due_ns;
}

static void close_task(void *context)
{
	quorate_machine_close(context);
}

static int create_instance(struct quorate_machine *machine, struct dp_instance_config config)
{
	struct quorate_client *client = machine->handle.client;
	struct qr_arena arena = {0};

	config.candidacy.timeout_ns = client->timeout_ns;
	config.publisher = dp_machine_publisher(machine);
	config.allocate = malloc;
	config.release = free;
	config.results_count = RESULTS_COUNT;
	config.results_bytes = RESULTS_BYTES;
	config.command_max_bytes = WIRE_COMMAND_MAX_BYTES;
	config.record_max_bytes = QR_RECORD_MAX_BYTES;
	config.outputs_max_bytes = QUORATE_OUTPUT_BYTES_MAX;
	config.senders = (struct dp_senders_config){.count_min = SENDERS_MIN,
						    .count_max = SENDERS_MAX,
						    .remember_ns = REMEMBER_NS,
						    .replies_bytes = REPLIES_BYTES};
	(void)dp_instance_create(&arena, client->machine, &config);
	if (!dp_arena_map(&arena))
		return dp_explain(QUORATE_NO_MEMORY);
	machine->instance = dp_instance_create(&arena, client->machine, &config);
	return QUORATE_OK;
}

static int create_caller(struct quorate_machine *machine)
{
	struct quorate_client *client = machine->handle.client;
	struct qr_arena arena = {0};

	(void)dp_caller_create(&arena, client->machine, WIRE_COMMAND_MAX_BYTES, client->timeout_ns);
	if (!dp_arena_map(&arena))
		return dp_explain(QUORATE_NO_MEMORY);
	machine->caller = dp_caller_create(&arena, client->machine, WIRE_COMMAND_MAX_BYTES,
					   client->timeout_ns);
	return QUORATE_OK;
}

int dp_machine_open(struct quorate_client *client, const char *log,
		    const struct dp_machine_settings *settings,
		    struct quorate_machine **ret_machine)
{
	struct quorate_machine *machine = calloc(1, sizeof(*machine));
	struct dp_instance_config config = settings->instance;
	int error;

	if (machine == NULL)
		return dp_explain(QUORATE_NO_MEMORY);
	config.initial_bytes = settings->keeps_initial ? INITIAL_BYTES : 0;
	error = dp_handle_init(&machine->handle, client, log,
			       settings->is_caller ? "call" : "run a state machine on");
	if (error == QUORATE_OK) {
		error = settings->is_caller ? create_caller(machine)
					    : create_instance(machine, config);
	}
	if (error != QUORATE_OK) {
		free(machine);
		return error;
	}
	machine->handle.task = (struct dp_task){
		.serve = serve, .deadline = deadline, .close = close_task, .context = machine};
	/* The client closes older tasks first, and the machine closes its transactor. */
	dp_task_attach(client, &machine->handle.task);
	if (!settings->is_caller)
		error = quorate_transactor_open(client, NULL, &machine->transactor);
	if (error != QUORATE_OK) {
		quorate_machine_close(machine);
		return error;
	}
	if (!settings->is_caller)
		machine->transactor->is_of_machine = true;
	serve(machine);
	*ret_machine = machine;
	return QUORATE_OK;
}

int quorate_machine_open(struct quorate_client *client, const char *log,
			 const char *const *settings, struct quorate_machine **ret_machine)
{
	struct dp_machine_settings parsed;
	int error = (int)dp_machine_settings_parse(settings, &parsed, quorate_own_reason());

	return error == QUORATE_OK ? dp_machine_open(client, log, &parsed, ret_machine) : error;
}

static int check_left(void *context)
{
	struct quorate_machine *machine = context;

	if (machine->caller != NULL)
		return QUORATE_OK;
	if (!machine->is_found) {
		dp_handle_end(&machine->handle, DP_REFUSE(QR_CONFIG, "the instance has left"));
		return QUORATE_OK;
	}
	return dp_instance_leave(machine->instance)
		       ? quorate_transactor_settle(machine->transactor, 0)
		       : QUORATE_AGAIN;
}

int quorate_machine_leave(struct quorate_machine *machine, int timeout_ms)
{
	return dp_wait(machine->handle.client, timeout_ms, check_left, machine);
}

void quorate_machine_close(struct quorate_machine *machine)
{
	struct quorate_client *client;
	const struct dp_appender *appender;

	if (machine == NULL)
		return;
	client = machine->handle.client;
	appender =
		machine->caller != NULL ? &machine->caller->appender : &machine->instance->appender;
	client->background.has_backlog = false;
	dp_client_cancel(client->machine, &machine->lookup);
	dp_task_detach(client, &machine->handle.task);
	quorate_transactor_close(machine->transactor);
	if (appender->is_open && client->process == getpid())
		dp_udp_leave(&client->udp, appender->producer);
	if (machine->caller != NULL) {
		dp_caller_remove(machine->caller);
		dp_arena_unmap(machine->caller);
	} else {
		if (machine->is_found)
			dp_instance_remove(machine->instance);
		dp_arena_unmap(machine->instance);
	}
	free(machine);
}

int dp_machine_check_alive(const struct quorate_machine *machine)
{
	if (machine->handle.error != QUORATE_OK)
		return dp_handle_error(&machine->handle);
	return machine->instance != NULL && machine->instance->end.error != QR_OK
		       ? dp_machine_explain(machine, &machine->instance->end)
		       : QUORATE_OK;
}

/* ---- commands and events ---- */

struct submission {
	struct quorate_machine *machine;
	struct wire_label label; /* of no kind for a query */
	struct qr_span command;
};

static int call(const struct submission *submission)
{
	struct dp_machine_caller *caller = submission->machine->caller;
	enum qr_error error = submission->label.kind != 0
				      ? dp_caller_submit(caller, submission->label,
							 submission->command, dp_time_now())
				      : dp_caller_query(caller, submission->command, dp_time_now());

	return error == QR_OK || error == QR_AGAIN || error == QR_TOO_LARGE
		       ? (int)error
		       : dp_machine_explain(submission->machine, &caller->trouble);
}

static int check_submitted(void *context)
{
	const struct submission *submission = context;
	struct quorate_machine *machine = submission->machine;
	int error = machine->is_found ? dp_machine_check_alive(machine)
				      : dp_handle_check_search(&machine->handle);

	if (error != QUORATE_OK)
		return error;
	error = machine->caller != NULL
			? call(submission)
			: (int)dp_instance_submit(machine->instance, submission->label,
						  submission->command);
	if (error == QUORATE_TOO_LARGE) {
		return DP_REFUSE(
			QR_TOO_LARGE,
			"the command with 64 more bytes is over the limit for records: shorten "
			"it, or use 'quorate log alter %s --record-max'",
			machine->handle.log);
	}
	if (machine->caller != NULL && error != QUORATE_AGAIN)
		return error;
	return quorate_explain(machine->handle.client, error, "submit to", machine->handle.log);
}

static struct wire_sender_id hash_sender(const char *sender)
{
	uint8_t hash[sizeof(struct wire_sender_id)] = {0};
	struct qr_reader reader = qr_reader_over(hash, sizeof(hash));
	struct sha256_ctx context;
	struct wire_sender_id id;

	sha256_init(&context);
	sha256_update(&context, strlen(sender), (const uint8_t *)sender);
	sha256_digest(&context, sizeof(hash), hash);
	id.words[0] = qr_read_u64(&reader);
	id.words[1] = qr_read_u64(&reader);
	return id;
}

int quorate_machine_submit(struct quorate_machine *machine, const struct quorate_command *command,
			   int timeout_ms, uint64_t *ret_ticket)
{
	struct submission submission = {machine, {.kind = WIRE_LABEL_COMMAND}, {0}};
	int error = dp_check_size(command->size, sizeof(*command));

	if (error != QUORATE_OK)
		return error;
	if (command->size_bytes > QUORATE_COMMAND_BYTES_MAX) {
		return DP_REFUSE(QR_TOO_LARGE, "a command has at most %u bytes: split it",
				 QUORATE_COMMAND_BYTES_MAX);
	}
	if (command->data == NULL && command->size_bytes != 0)
		return DP_REFUSE(QR_CONFIG, "the command has a size, and its data is NULL");
	if (command->sender == NULL ? command->sequence != 0 : command->sender[0] == '\0') {
		return DP_REFUSE(QR_CONFIG,
				 "a sender or an id must not be empty, and a sequence needs one");
	}
	if (command->sender != NULL) {
		submission.label = (struct wire_label){.kind = WIRE_LABEL_SENT,
						       .sender = hash_sender(command->sender),
						       .sequence = command->sequence};
	}
	submission.command = (struct qr_span){command->data, command->size_bytes};
	error = dp_wait(machine->handle.client, timeout_ms, check_submitted, &submission);
	if (error == QUORATE_OK && ret_ticket != NULL) {
		*ret_ticket = machine->caller != NULL ? machine->caller->commands.issued
						      : machine->instance->submitted;
	}
	return error;
}

int quorate_machine_query(struct quorate_machine *machine, const void *data, size_t size_bytes,
			  int timeout_ms, uint64_t *ret_ticket)
{
	struct submission submission = {machine, .command = {data, size_bytes}};
	int error;

	if (machine->caller == NULL) {
		return DP_REFUSE(QR_CONFIG,
				 "only a caller sends queries: an instance reads its own state");
	}
	if (size_bytes > QUORATE_QUERY_BYTES_MAX) {
		return DP_REFUSE(
			QR_TOO_LARGE,
			"a query has at most %u bytes: split it, or submit it as a command",
			QUORATE_QUERY_BYTES_MAX);
	}
	if (data == NULL && size_bytes != 0)
		return DP_REFUSE(QR_CONFIG, "the query has a size, and its data is NULL");
	error = dp_wait(machine->handle.client, timeout_ms, check_submitted, &submission);
	if (error == QUORATE_OK && ret_ticket != NULL)
		*ret_ticket = machine->caller->queries.issued;
	return error;
}

uint64_t quorate_machine_sync(struct quorate_machine *machine)
{
	return machine->instance != NULL ? dp_instance_sync(machine->instance) : 0;
}

/**
 * A background thread would send each result of an instance by itself, and each command that a
 * caller's program submits after a result. So those gather until the events run out.
 */
static void pace(struct quorate_machine *machine, enum qr_error error, bool has_more)
{
	struct quorate_client *client = machine->handle.client;
	bool must_send = client->background.has_backlog ||
			 (machine->instance != NULL && machine->instance->mailbox.letter_end != 0);

	client->background.has_backlog =
		error == QR_OK && (has_more || client->background.has_backlog);
	if (error == QR_AGAIN && must_send)
		dp_udp_flush(&client->udp);
}

static int check_result(void *context)
{
	struct quorate_machine *machine = context;
	enum qr_error error;

	if (machine->handle.error != QUORATE_OK)
		return dp_machine_check_alive(machine);
	error = dp_caller_next(machine->caller);
	pace(machine, error, dp_caller_has_more(machine->caller));
	return (int)error;
}

/** An instance outlasts an outage before its start as it does a later one. */
static int check_early_event(struct quorate_machine *machine, qr_ns now_ns)
{
	int error = dp_handle_check_search(&machine->handle);

	if (machine->handle.error != QUORATE_OK || machine->instance->config.is_observer)
		return error;
	if (error != QUORATE_AGAIN)
		dp_instance_miss_start(machine->instance, (enum qr_error)error, now_ns);
	return (int)dp_instance_next(machine->instance);
}

static int check_event(void *context)
{
	struct quorate_machine *machine = context;
	struct dp_instance *instance = machine->instance;
	qr_ns now_ns = dp_time_now();
	enum qr_error error;

	if (!machine->is_found)
		return check_early_event(machine, now_ns);
	if (machine->has_event && now_ns > machine->polled_ns + DP_MACHINE_POLL_NS) {
		dp_instance_finish_event(instance);
		instance->due_ns = 0;
		return QUORATE_AGAIN;
	}
	error = dp_instance_next(instance);
	if (error == QR_AGAIN) { /* The events so far may have left work, which may bring others. */
		dp_machine_turn(machine, now_ns);
		error = dp_instance_next(instance);
	}
	pace(machine, error,
	     instance->feed.received > instance->applied + 1 && instance->event.wants_reply);
	machine->has_event |= error == QR_OK;
	return error == QR_OK || error == QR_AGAIN ? (int)error : dp_machine_check_alive(machine);
}

int quorate_machine_next(struct quorate_machine *machine, int timeout_ms,
			 const struct quorate_event **ret_event)
{
	int error = dp_wait(machine->handle.client, timeout_ms,
			    machine->caller != NULL ? check_result : check_event, machine);

	if (error != QUORATE_OK)
		return error;
	machine->event =
		machine->caller != NULL ? machine->caller->event : machine->instance->event;
	machine->event.size = sizeof(machine->event);
	if (machine->event.error != QUORATE_OK && machine->event.error != QUORATE_REFUSED) {
		if (machine->caller != NULL) {
			(void)snprintf(machine->cause, sizeof(machine->cause), "%s",
				       (const char *)machine->event.data);
		}
		(void)dp_machine_explain(machine, machine->caller != NULL
							  ? &machine->caller->trouble
							  : &machine->instance->trouble);
		machine->text = *quorate_own_reason();
		machine->event.data = machine->text.text;
		machine->event.size_bytes = strlen(machine->text.text);
	}
	*ret_event = &machine->event;
	return QUORATE_OK;
}

/* ---- during a step or a query ---- */

int dp_machine_check_applying(const struct quorate_machine *machine)
{
	if (machine->instance != NULL && dp_instance_is_applying(machine->instance))
		return QUORATE_OK;
	return DP_REFUSE(QR_CONFIG,
			 "this call belongs to a command or a timer: make it while applying one");
}

int quorate_machine_set_timer(struct quorate_machine *machine, uint64_t time_ns)
{
	int error = dp_machine_check_applying(machine);

	if (error == QUORATE_OK)
		dp_instance_set_timer(machine->instance, time_ns);
	return error;
}

static int check_answering(const struct quorate_machine *machine)
{
	return machine->instance != NULL && machine->instance->event.kind == QUORATE_EVENT_QUERY
		       ? QUORATE_OK
		       : dp_machine_check_applying(machine);
}

int quorate_machine_reply(struct quorate_machine *machine, const void *data, size_t size_bytes)
{
	int error = check_answering(machine);

	if (error == QUORATE_OK &&
	    dp_instance_reply(machine->instance, (struct qr_span){data, size_bytes}) != QR_OK)
		return DP_REFUSE(QR_TOO_LARGE, "a reply is kept only if it has at most 64 KiB");
	return error;
}

int quorate_machine_refuse(struct quorate_machine *machine, const void *reason, size_t size_bytes)
{
	int error = check_answering(machine);

	if (error != QUORATE_OK)
		return error;
	if (machine->instance->event.kind == QUORATE_EVENT_TIMER ||
	    machine->instance->event.kind == QUORATE_EVENT_SWITCH) {
		return DP_REFUSE(QR_CONFIG,
				 "only a command or a query can be refused: return instead");
	}
	dp_instance_refuse(machine->instance, (struct qr_span){reason, size_bytes});
	return QUORATE_OK;
}

int quorate_machine_fail(struct quorate_machine *machine, const char *cause)
{
	int error = check_answering(machine);

	if (error != QUORATE_OK)
		return error;
	dp_instance_fail(machine->instance, cause != NULL ? cause : "");
	return dp_machine_check_alive(machine);
}

int quorate_machine_status(const struct quorate_machine *machine,
			   struct quorate_machine_status *ret_status)
{
	const struct dp_instance *instance = machine->instance;
	struct quorate_machine_status status;
	int error = dp_check_size(ret_status->size, sizeof(*ret_status));

	if (instance == NULL) {
		return DP_REFUSE(QR_CONFIG,
				 "a caller has no status: use 'quorate machine describe'");
	}
	status = (struct quorate_machine_status){
		.applied = instance->applied,
		.end = qr_later(instance->applied, instance->feed.end),
		.snapshot = instance->saver.catalog.latest.offset,
		.left_ns = dp_candidate_left_ns(&instance->candidate, dp_time_now()),
		.unpublished_bytes = dp_fifo_bytes(&instance->outbox.outputs),
	};
	status.epoch = status.left_ns != 0 ? instance->candidate.epoch : 0;
	if (error == QUORATE_OK)
		dp_handle_put(ret_status, ret_status->size, 0, &status, sizeof(status));
	return error;
}

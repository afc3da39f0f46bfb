/*
 * The public interface of state machines. Owns an instance (state_machine/instance.h), and the
 * transactor that publishes its outputs.
 */
#include "dataplane/client/records/machine.h"

#include "consensus/base/log_settings.h"
#include "consensus/seal/alias.h"
#include "dataplane/client/records/writer.h"

#include <nettle/sha2.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define POLL_NS (5 * QR_MS) /* A program that works through many events polls at least so often. */

/* The first three decide which commands apply, so they are part of the log's format. */
#define SENDERS_MIN 65536u
#define SENDERS_MAX 4194304u
#define REMEMBER_NS (300000 * QR_MS) /* ten times a client's default timeout */
#define REPLIES_BYTES (8u << 20)

_Static_assert(QUORATE_MACHINE_PARTITIONS == DP_MACHINE_PARTITIONS, "the header names the count");
_Static_assert(QUORATE_COMMAND_BYTES_MAX + DP_COMMAND_OVERHEAD_BYTES == WIRE_COMMAND_MAX_BYTES,
	       "instances apply every record that a leader accepts");

/* ---- outputs ---- */

/** The client serves the transactor after the machine, which would see a result one turn late. */
static struct dp_reason enter_transaction(struct quorate_transactor *transactor)
{
	const struct dp_reason callers = *quorate_own_reason();

	transactor->task.serve(transactor);
	/* Only a transactor with a name can wait or fail here. */
	if (!transactor->is_running)
		(void)quorate_transaction_begin(transactor, 0);
	return callers;
}

static enum qr_error exit_transaction(struct quorate_machine *machine, int error,
				      const struct dp_reason *callers)
{
	if (error != QUORATE_OK && error != QUORATE_AGAIN) {
		machine->publishing = *quorate_own_reason();
		(void)quorate_transaction_abort(machine->transactor);
	}
	*quorate_own_reason() = *callers;
	return (enum qr_error)error;
}

static enum qr_error send_output(void *context, const struct dp_output *output)
{
	struct quorate_machine *machine = context;
	const struct dp_reason callers = enter_transaction(machine->transactor);

	return exit_transaction(machine,
				dp_transaction_send_decoded(machine->transactor, output->log,
							    output->partition, &output->record),
				&callers);
}

static enum qr_error commit_outputs(void *context, const struct wire_claim *claim)
{
	struct quorate_machine *machine = context;
	const struct dp_reason callers = enter_transaction(machine->transactor);
	bool is_open = machine->transactor->machine.phase == DP_TRANSACTOR_OPEN;
	int error = is_open ? dp_transaction_claim(machine->transactor, &machine->handle,
						   DP_COMMANDS, claim)
			    : QUORATE_OK;

	if (error == QUORATE_OK && is_open && claim->name[0] == '\0') {
		error = dp_transaction_claim(machine->transactor, &machine->handle, DP_SNAPSHOTS,
					     claim);
	}
	if (error == QUORATE_OK)
		error = quorate_transaction_commit(machine->transactor, 0);
	return exit_transaction(machine, error, &callers);
}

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
				  "with 'quorate log create NAME --partitions 3'",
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
	dp_instance_start(machine->instance, places);
	machine->is_found = true;
}

static void turn(struct quorate_machine *machine, qr_ns now_ns)
{
	if (!machine->is_found)
		find_log(machine, now_ns);
	if (!machine->is_found)
		return;
	(void)dp_handle_watch(&machine->handle);
	machine->instance->log_max_bytes = machine->handle.record_max_bytes;
	dp_instance_turn(machine->instance, now_ns);
}

static void serve(void *context)
{
	struct quorate_machine *machine = context;

	machine->polled_ns = dp_time_now();
	machine->has_event = false;
	turn(machine, machine->polled_ns);
}

static qr_ns deadline(const void *context)
{
	const struct quorate_machine *machine = context;

	return machine->is_found ? machine->instance->due_ns : UINT64_MAX;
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
	config.publisher = (struct dp_publisher){send_output, commit_outputs, machine};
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

int quorate_machine_open(struct quorate_client *client, const char *log,
			 const char *const *settings, struct quorate_machine **ret_machine)
{
	struct quorate_machine *machine = calloc(1, sizeof(*machine));
	struct dp_instance_config config;
	int error;

	if (machine == NULL)
		return dp_explain(QUORATE_NO_MEMORY);
	error = dp_handle_init(&machine->handle, client, log, "run a state machine on");
	if (error == QUORATE_OK)
		error = (int)dp_machine_settings_parse(settings, &config, quorate_own_reason());
	if (error == QUORATE_OK)
		error = create_instance(machine, config);
	if (error != QUORATE_OK) {
		free(machine);
		return error;
	}
	machine->handle.task = (struct dp_task){
		.serve = serve, .deadline = deadline, .close = close_task, .context = machine};
	/* The client closes older tasks first, and the machine closes its transactor. */
	dp_task_attach(client, &machine->handle.task);
	error = quorate_transactor_open(client, NULL, &machine->transactor);
	if (error != QUORATE_OK) {
		quorate_machine_close(machine);
		return error;
	}
	machine->transactor->is_of_machine = true;
	serve(machine);
	*ret_machine = machine;
	return QUORATE_OK;
}

static int check_left(void *context)
{
	struct quorate_machine *machine = context;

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
	appender = &machine->instance->appender;
	dp_task_detach(client, &machine->handle.task);
	quorate_transactor_close(machine->transactor);
	if (appender->is_open && client->process == getpid())
		dp_udp_leave(&client->udp, appender->producer);
	if (machine->is_found)
		dp_instance_remove(machine->instance);
	dp_arena_unmap(machine->instance);
	free(machine);
}

/** The error that has ended the instance, with its reason; or QUORATE_OK. */
static int check_alive(const struct quorate_machine *machine)
{
	if (machine->handle.error != QUORATE_OK)
		return dp_handle_error(&machine->handle);
	return machine->instance->end.error != QR_OK
		       ? dp_machine_explain(machine, &machine->instance->end)
		       : QUORATE_OK;
}

/* ---- commands and events ---- */

struct submission {
	struct quorate_machine *machine;
	struct wire_label label;
	struct qr_span command;
};

static int check_submitted(void *context)
{
	const struct submission *submission = context;
	struct quorate_machine *machine = submission->machine;
	int error = check_alive(machine);

	if (error == QUORATE_OK && !machine->is_found)
		return QUORATE_AGAIN;
	if (error != QUORATE_OK)
		return error;
	error = (int)dp_instance_submit(machine->instance, submission->label, submission->command);
	if (error == QUORATE_TOO_LARGE) {
		return DP_REFUSE(
			QR_TOO_LARGE,
			"the command with 64 more bytes is over the limit for records: shorten "
			"it, or use 'quorate log alter %s --record-max'",
			machine->handle.log);
	}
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
	if (command->sender == NULL ? command->sequence != 0 : command->sender[0] == '\0')
		return DP_REFUSE(QR_CONFIG, "a sequence needs a sender, whose name is not empty");
	if (command->sender != NULL) {
		submission.label = (struct wire_label){.kind = WIRE_LABEL_SENT,
						       .sender = hash_sender(command->sender),
						       .sequence = command->sequence};
	}
	submission.command = (struct qr_span){command->data, command->size_bytes};
	error = dp_wait(machine->handle.client, timeout_ms, check_submitted, &submission);
	if (error == QUORATE_OK && ret_ticket != NULL)
		*ret_ticket = machine->instance->submitted;
	return error;
}

uint64_t quorate_machine_sync(struct quorate_machine *machine)
{
	return dp_instance_sync(machine->instance);
}

static int check_event(void *context)
{
	struct quorate_machine *machine = context;
	struct dp_instance *instance = machine->instance;
	qr_ns now_ns = dp_time_now();
	enum qr_error error;

	if (!machine->is_found)
		return machine->handle.error != QUORATE_OK ? check_alive(machine) : QUORATE_AGAIN;
	if (machine->has_event && now_ns > machine->polled_ns + POLL_NS) {
		dp_instance_finish_event(instance);
		instance->due_ns = 0;
		return QUORATE_AGAIN;
	}
	error = dp_instance_next(instance);
	if (error == QR_AGAIN) { /* The events so far may have left work, which may bring others. */
		turn(machine, now_ns);
		error = dp_instance_next(instance);
	}
	machine->has_event |= error == QR_OK;
	return error == QR_OK || error == QR_AGAIN ? (int)error : check_alive(machine);
}

int quorate_machine_next(struct quorate_machine *machine, int timeout_ms,
			 const struct quorate_event **ret_event)
{
	int error = dp_wait(machine->handle.client, timeout_ms, check_event, machine);

	if (error != QUORATE_OK)
		return error;
	machine->event = machine->instance->event;
	machine->event.size = sizeof(machine->event);
	if (machine->event.error != QUORATE_OK) {
		(void)dp_machine_explain(machine, &machine->instance->trouble);
		machine->text = *quorate_own_reason();
		machine->event.data = machine->text.text;
		machine->event.size_bytes = strlen(machine->text.text);
	}
	*ret_event = &machine->event;
	return QUORATE_OK;
}

/* ---- during APPLY and TIMER ---- */

static int check_applying(const struct quorate_machine *machine)
{
	if (dp_instance_is_applying(machine->instance))
		return QUORATE_OK;
	return DP_REFUSE(QR_CONFIG,
			 "this call belongs to a command or a timer: make it while applying one");
}

int quorate_machine_emit(struct quorate_machine *machine, const char *log,
			 const struct quorate_record *record)
{
	struct dp_encoded_record encoded;
	struct dp_handle target;
	int error = check_applying(machine);

	if (error == QUORATE_OK)
		error = dp_handle_init(&target, NULL, log, NULL);
	if (error == QUORATE_OK && !qr_name_is_valid(seal_text(target.stored))) {
		error = DP_REFUSE(
			QR_CONFIG,
			"no log can have the name '%s': use letters, digits, '.', '_' and '-'",
			log);
	}
	if (error == QUORATE_OK && strcmp(target.stored, machine->handle.stored) == 0) {
		error = DP_REFUSE(QR_CONFIG,
				  "a state machine cannot emit to its own log: set its timer");
	}
	if (error == QUORATE_OK)
		error = dp_check_size(record->size, sizeof(*record));
	if (error == QUORATE_OK) {
		error = dp_record_encode(record, record->size, false, QUORATE_OUTPUT_BYTES_MAX,
					 &encoded);
	}
	if (error != QUORATE_OK)
		return error;
	if (dp_instance_emit(machine->instance,
			     &(struct dp_output){log,
						 (record->flags & QUORATE_RECORD_PARTITION) != 0
							 ? record->partition
							 : DP_ANY_PARTITION,
						 encoded.record}) != QR_OK) {
		return DP_REFUSE(QR_TOO_LARGE,
				 "a command emits at most 4 MiB: use the timer for the rest");
	}
	return QUORATE_OK;
}

int quorate_machine_set_timer(struct quorate_machine *machine, uint64_t time_ns)
{
	int error = check_applying(machine);

	if (error == QUORATE_OK)
		dp_instance_set_timer(machine->instance, time_ns);
	return error;
}

int quorate_machine_reply(struct quorate_machine *machine, const void *data, size_t size_bytes)
{
	int error = check_applying(machine);

	if (error != QUORATE_OK || !machine->instance->event.wants_reply)
		return error;
	if (size_bytes > QUORATE_REPLY_BYTES_MAX)
		return DP_REFUSE(QR_TOO_LARGE, "a reply is kept only if it has at most 64 KiB");
	dp_instance_reply(machine->instance, (struct qr_span){data, size_bytes});
	return QUORATE_OK;
}

static int explain_transfer(enum qr_error error)
{
	if (error == QR_CONFIG) {
		return DP_REFUSE(error,
				 "no snapshot is under way: wait for the event SAVE or LOAD");
	}
	if (error == QR_ABORTED)
		return DP_REFUSE(error, "the snapshot was abandoned: take the next event");
	return (int)error;
}

int quorate_machine_digest(struct quorate_machine *machine, uint64_t digest)
{
	bool is_loading = machine->instance->event.kind == QUORATE_EVENT_LOAD;
	int error = is_loading ? QUORATE_OK : check_applying(machine);

	if (error == QUORATE_OK)
		dp_instance_digest(machine->instance, digest);
	if (!is_loading)
		return error;
	error = check_alive(machine);
	return error == QUORATE_OK && machine->instance->feed.phase != DP_FEED_LOADING
		       ? explain_transfer(QR_ABORTED)
		       : error;
}

/* ---- snapshots ---- */

struct transfer {
	struct quorate_machine *machine;
	struct qr_span bytes;
};

static int check_saved(void *context)
{
	struct transfer *transfer = context;

	return explain_transfer(dp_instance_save(transfer->machine->instance, &transfer->bytes));
}

int quorate_machine_save(struct quorate_machine *machine, const void *data, size_t size_bytes,
			 int timeout_ms, size_t *ret_taken)
{
	struct transfer transfer = {machine, {data, size_bytes}};
	int error = QUORATE_OK;

	/* Small pieces would otherwise take long to fill the buffer, and so cost the leases. */
	if (timeout_ms != 0 && dp_time_now() > machine->polled_ns + POLL_NS)
		error = quorate_poll(machine->handle.client, 0);
	if (error == QUORATE_OK)
		error = dp_wait(machine->handle.client, timeout_ms, check_saved, &transfer);
	if (ret_taken != NULL)
		*ret_taken = size_bytes - transfer.bytes.size_bytes;
	return error;
}

void quorate_machine_end_save(struct quorate_machine *machine, bool is_complete)
{
	if (machine->instance->saver.is_with_program)
		machine->snapshot_failure[0] = '\0';
	dp_instance_end_save(machine->instance, is_complete);
}

int quorate_machine_fail_snapshot(struct quorate_machine *machine, const char *cause)
{
	struct dp_instance *instance = machine->instance;
	bool is_loading = instance->event.kind == QUORATE_EVENT_LOAD;

	if (!is_loading && !instance->saver.is_with_program)
		return explain_transfer(QR_CONFIG);
	(void)snprintf(machine->snapshot_failure, sizeof(machine->snapshot_failure), "%s",
		       cause != NULL ? cause : "");
	if (is_loading) {
		dp_instance_fail_load(instance, DP_LOADING);
	} else {
		dp_instance_end_save(instance, false);
	}
	return check_alive(machine);
}

static int check_loaded(void *context)
{
	struct transfer *transfer = context;
	struct quorate_machine *machine = transfer->machine;
	enum qr_error error = dp_instance_load(machine->instance, &transfer->bytes);

	if (error == QR_AGAIN) { /* The inbox has room again. */
		turn(machine, dp_time_now());
		error = dp_instance_load(machine->instance, &transfer->bytes);
	}
	return explain_transfer(error);
}

int quorate_machine_load(struct quorate_machine *machine, int timeout_ms, const void **ret_data,
			 size_t *ret_size_bytes)
{
	struct transfer transfer = {machine, {0}};
	int error = dp_wait(machine->handle.client, timeout_ms, check_loaded, &transfer);

	if (error == QUORATE_OK) {
		*ret_data = transfer.bytes.data;
		*ret_size_bytes = transfer.bytes.size_bytes;
	}
	return error;
}

void quorate_machine_request_snapshot(struct quorate_machine *machine)
{
	dp_instance_request_snapshot(machine->instance);
}

int quorate_machine_status(const struct quorate_machine *machine,
			   struct quorate_machine_status *ret_status)
{
	const struct dp_instance *instance = machine->instance;
	struct quorate_machine_status status = {
		.applied = instance->applied,
		.end = qr_later(instance->applied, instance->feed.end),
		.snapshot = instance->saver.catalog.latest.offset,
		.left_ns = dp_candidate_left_ns(&instance->candidate, dp_time_now()),
		.unpublished_bytes = dp_fifo_bytes(&instance->outbox.outputs),
	};
	int error = dp_check_size(ret_status->size, sizeof(*ret_status));

	status.epoch = status.left_ns != 0 ? instance->candidate.epoch : 0;
	if (error == QUORATE_OK)
		dp_handle_put(ret_status, ret_status->size, 0, &status, sizeof(status));
	return error;
}

/* A state machine's outputs: the call that emits them, and the transactions that publish them. */
#include "dataplane/client/records/machine.h"

#include "consensus/seal/alias.h"
#include "dataplane/client/records/writer.h"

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
		/* A log may have become a machine's, whose other partitions are fenced. */
		for (struct dp_transaction_log *log = machine->transactor->logs; log != NULL;
		     log = log->next)
			log->knows_kind = false;
	}
	*quorate_own_reason() = *callers;
	return (enum qr_error)error;
}

static void on_mark(void *context, const struct dp_answer *answer)
{
	struct dp_mark_lookup *lookup = context;

	lookup->is_asking = false;
	lookup->error = answer->error;
	lookup->is_marked = answer->error == QR_OK && answer->cursor.cursor.name[0] != '\0';
}

/** Find out whether a log is a state machine's. Errors: AGAIN; those of a question. */
static int learn_kind(struct quorate_machine *machine, struct dp_transaction_log *log)
{
	struct dp_mark_lookup *lookup = &machine->lookup;
	struct dp_location at = {0};
	int error = dp_handle_locate(&log->handle, DP_COMMANDS, &at);

	if (error != QUORATE_OK || lookup->is_asking)
		return error != QUORATE_OK ? error : QUORATE_AGAIN;
	if (lookup->group != at.group) {
		const struct dp_question question = {.group = at.group,
						     .replicas = at.replicas,
						     .node = at.node,
						     .timeout_ns =
							     machine->handle.client->timeout_ns,
						     .on_answer = on_mark,
						     .context = lookup};

		lookup->is_asking =
			dp_client_ask_cursor(machine->handle.client->machine, &question,
					     &(struct wire_cursor){.name = WIRE_MACHINE_CURSOR}) ==
			QR_OK;
		lookup->group = lookup->is_asking ? at.group : 0;
		return QUORATE_AGAIN;
	}
	lookup->group = 0;
	log->knows_kind = lookup->error == QR_OK;
	log->is_of_machine = lookup->is_marked;
	return quorate_explain(machine->handle.client, (int)lookup->error, "append to",
			       log->handle.log);
}

/** Choose an output's partition. Errors: those of dp_transaction_find_log and learn_kind. */
static int route(struct quorate_machine *machine, const struct dp_output *output,
		 struct dp_transaction_log **ret_log, uint32_t *ret_partition)
{
	const struct wire_record *record = &output->record;
	const struct quorate_record keyed = {.key = record->has_key ? record->key.data : NULL,
					     .key_bytes = record->key.size_bytes};
	int error = dp_transaction_find_log(machine->transactor, output->log, ret_log);

	*ret_partition = output->partition;
	if (error != QUORATE_OK || output->partition != DP_ANY_PARTITION)
		return error;
	if (!(*ret_log)->knows_kind && (*ret_log)->handle.partition_count >= DP_MACHINE_PARTITIONS)
		error = learn_kind(machine, *ret_log);
	*ret_partition = (*ret_log)->is_of_machine ? DP_COMMANDS
						   : dp_transaction_partition_of(*ret_log, &keyed);
	return error;
}

/** True if the partition would take the place of the claim's. */
static bool is_one_too_many(const struct quorate_transactor *transactor,
			    const struct dp_transaction_log *log, uint32_t partition)
{
	return transactor->machine.count == WIRE_PARTICIPANTS_MAX - 1 &&
	       partition < log->handle.partition_count &&
	       (log->partitions[partition] == NULL ||
		!log->partitions[partition]->participant->is_enlisted);
}

static enum qr_error send_output(void *context, const struct dp_output *output, bool *ret_is_full)
{
	struct quorate_machine *machine = context;
	const struct dp_reason callers = enter_transaction(machine->transactor);
	struct dp_transaction_log *log = NULL;
	uint32_t partition = 0;
	int error = route(machine, output, &log, &partition);

	if (error == QUORATE_OK && ret_is_full != NULL &&
	    is_one_too_many(machine->transactor, log, partition)) {
		*ret_is_full = true;
	} else if (error == QUORATE_OK) {
		error = dp_transaction_send_decoded(machine->transactor, output->log, partition,
						    &output->record);
	}
	return exit_transaction(machine, error, &callers);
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

struct dp_publisher dp_machine_publisher(struct quorate_machine *machine)
{
	return (struct dp_publisher){send_output, commit_outputs, machine};
}

int quorate_machine_emit(struct quorate_machine *machine, const char *log,
			 const struct quorate_record *record)
{
	struct dp_output output = {.log = log, .partition = DP_ANY_PARTITION};
	struct dp_encoded_record encoded;
	struct dp_handle target;
	int error = dp_machine_check_applying(machine);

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
	output.record = encoded.record;
	if ((record->flags & QUORATE_RECORD_PARTITION) != 0)
		output.partition = record->partition;
	if (dp_instance_emit(machine->instance, &output) != QR_TOO_LARGE)
		return dp_machine_check_alive(machine);
	return DP_REFUSE(QR_TOO_LARGE,
			 "a command emits at most 4 MiB until the cluster's upgrade is "
			 "confirmed: run 'quorate cluster upgrade'");
}

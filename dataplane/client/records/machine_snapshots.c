/* The public calls that save, load and check a state machine's state. Owns nothing. */
#include "dataplane/client/records/machine.h"

#include <stdio.h>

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
	bool is_loading =
		machine->instance != NULL && machine->instance->event.kind == QUORATE_EVENT_LOAD;
	int error = is_loading ? QUORATE_OK : dp_machine_check_applying(machine);

	if (error == QUORATE_OK)
		dp_instance_digest(machine->instance, digest);
	if (!is_loading)
		return error;
	error = dp_machine_check_alive(machine);
	return error == QUORATE_OK && machine->instance->feed.phase != DP_FEED_LOADING
		       ? explain_transfer(QR_ABORTED)
		       : error;
}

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

	if (machine->instance == NULL)
		return explain_transfer(QR_CONFIG);
	/* Small pieces would otherwise take long to fill the buffer, and so cost the leases. */
	if (timeout_ms != 0 && dp_time_now() > machine->polled_ns + DP_MACHINE_POLL_NS)
		error = quorate_poll(machine->handle.client, 0);
	if (error == QUORATE_OK)
		error = dp_wait(machine->handle.client, timeout_ms, check_saved, &transfer);
	if (ret_taken != NULL)
		*ret_taken = size_bytes - transfer.bytes.size_bytes;
	return error;
}

void quorate_machine_end_save(struct quorate_machine *machine, bool is_complete)
{
	if (machine->instance == NULL)
		return;
	if (machine->instance->saver.is_with_program)
		machine->cause[0] = '\0';
	dp_instance_end_save(machine->instance, is_complete);
}

int quorate_machine_fail_snapshot(struct quorate_machine *machine, const char *cause)
{
	struct dp_instance *instance = machine->instance;
	bool is_loading = instance != NULL && instance->event.kind == QUORATE_EVENT_LOAD;

	if (instance == NULL || (!is_loading && !instance->saver.is_with_program))
		return explain_transfer(QR_CONFIG);
	(void)snprintf(machine->cause, sizeof(machine->cause), "%s", cause != NULL ? cause : "");
	if (is_loading) {
		dp_instance_fail_load(instance, DP_LOADING);
	} else {
		dp_instance_end_save(instance, false);
	}
	return dp_machine_check_alive(machine);
}

static int check_loaded(void *context)
{
	struct transfer *transfer = context;
	struct quorate_machine *machine = transfer->machine;
	enum qr_error error = dp_instance_load(machine->instance, &transfer->bytes);

	if (error == QR_AGAIN) { /* The inbox has room again. */
		dp_machine_turn(machine, dp_time_now());
		error = dp_instance_load(machine->instance, &transfer->bytes);
	}
	return explain_transfer(error);
}

int quorate_machine_load(struct quorate_machine *machine, int timeout_ms, const void **ret_data,
			 size_t *ret_size_bytes)
{
	struct transfer transfer = {machine, {0}};
	int error = machine->instance != NULL
			    ? dp_wait(machine->handle.client, timeout_ms, check_loaded, &transfer)
			    : explain_transfer(QR_CONFIG);

	if (error == QUORATE_OK) {
		*ret_data = transfer.bytes.data;
		*ret_size_bytes = transfer.bytes.size_bytes;
	}
	return error;
}

void quorate_machine_request_snapshot(struct quorate_machine *machine)
{
	if (machine->instance != NULL)
		dp_instance_request_snapshot(machine->instance);
}

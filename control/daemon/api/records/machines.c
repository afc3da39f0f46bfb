/*
 * POST /v1/machines/{log}/commands and /queries. The daemon is a caller of the state machine, and
 * a lease keeps that caller for the next request. A crash leaves a command in doubt.
 */
#include "control/daemon/api/records/records.h"

#include "control/shared/base/heap.h"

#include "dataplane/client/quorate_machines.h"

#include <stdlib.h>
#include <string.h>

static void refuse(const struct ctl_http_call *call, int error, const char *reason)
{
	if (error == QUORATE_REFUSED) {
		ctl_http_problem(call->answer, 422, "refused", "'detail' has the program's reason",
				 "%s", reason);
	} else if (error == QUORATE_ABORTED) {
		ctl_records_problem(call, 422, "program-failed", reason);
	} else if (error == QUORATE_CONFLICT) {
		ctl_records_problem(call, 409, "id-taken", reason);
	} else if (error == QUORATE_STALE) {
		ctl_records_problem(call, 409, "already-done", reason);
	} else {
		ctl_records_refuse(call, error, dp_admin_cause(), reason);
	}
}

static void answer(const struct ctl_http_call *call, const struct quorate_event *event)
{
	if (event->kind == QUORATE_EVENT_FAILED) {
		ctl_http_problem(call->answer, 504, "in-doubt",
				 "repeat the request only with its Idempotency-Key", "%s",
				 (const char *)event->data);
	} else if (event->kind == QUORATE_EVENT_RESULT &&
		   (event->error == QUORATE_TOO_LARGE || event->error == QUORATE_UNSUPPORTED)) {
		ctl_records_problem(call, 409, "already-done", event->data);
	} else if (event->error != QUORATE_OK) {
		refuse(call, event->error, event->data);
	} else {
		call->answer->text = ctl_heap_take(event->size_bytes + 1, 1);
		call->answer->text_bytes = event->size_bytes;
		call->answer->type = "application/octet-stream";
		memcpy(call->answer->text, event->data, event->size_bytes);
	}
}

/** @param command  NULL: the body is a query. */
static void ask(const struct ctl_http_call *call, const struct quorate_command *command)
{
	const struct ctl_http_request *request = call->request;
	struct ctl_lease *lease =
		ctl_records_check_log(call) ? ctl_clients_take(call, CTL_LEASE_APPEND) : NULL;
	const struct quorate_event *event = NULL;
	int error = QUORATE_OK;

	if (lease == NULL)
		return;
	if (lease->caller == NULL) {
		error = quorate_machine_open(lease->client, lease->log,
					     QUORATE_LIST("caller", "yes"), &lease->caller);
	}
	for (error = error == QUORATE_OK ? QUORATE_AGAIN : error;
	     (error == QUORATE_AGAIN || error == QUORATE_INTERRUPTED) &&
	     ctl_http_may_change(call);) {
		error = command != NULL ? quorate_machine_submit(lease->caller, command,
								 CTL_RECORDS_SLICE_MS, NULL)
					: quorate_machine_query(lease->caller, request->raw,
								request->raw_bytes,
								CTL_RECORDS_SLICE_MS, NULL);
	}
	while (error == QUORATE_OK && event == NULL) { /* The client's timeout ends every call. */
		int waited = quorate_machine_next(lease->caller, -1, &event);

		error = waited == QUORATE_INTERRUPTED ? QUORATE_OK : waited;
	}
	if (error == QUORATE_OK) {
		answer(call, event);
	} else {
		if (call->answer->status == 0)
			refuse(call, error, quorate_reason());
		quorate_machine_close(lease->caller);
		lease->caller = NULL;
	}
	ctl_clients_return(lease);
}

void ctl_records_submit(const struct ctl_http_call *call)
{
	const struct ctl_http_request *request = call->request;
	const char *key = ctl_http_header(request, "Idempotency-Key");
	char *sender;

	if (key != NULL && key[0] == '\0') {
		ctl_http_problem(call->answer, 400, "bad-key", "give each request a key of its own",
				 "the Idempotency-Key is empty");
		return;
	}
	/* Another subject with the same key must not get this one's result. */
	sender = key != NULL ? ctl_heap_print("%s\n%s", request->caller.subject, key) : NULL;
	ask(call, QUORATE_COMMAND(.data = request->raw, .size_bytes = request->raw_bytes,
				  .sender = sender));
	free(sender);
}

void ctl_records_query(const struct ctl_http_call *call)
{
	ask(call, NULL);
}

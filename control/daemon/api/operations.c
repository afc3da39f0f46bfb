/*
 * /v1/operations: what takes a while. Owns nothing.
 */
#include "control/daemon/api/api.h"
#include "control/daemon/api/handlers.h"
#include "control/shared/base/json.h"

#include "control/daemon/gate/gate.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/labels.h"
#include "control/shared/membership/change.h"

#include <stdio.h>
#include <string.h>

#define WAIT_MAX_S 60

/*
 * How far those are that are being filled. The control log is told of it seldom, since its records
 * stay for ever; who watches sees what the nodes say now.
 */
static struct ctl_member_filling filling_of(const struct ctl_operation *operation,
					    const struct ctl_picture *picture)
{
	const struct ctl_member_order order = {.log = operation->log, .change = operation->change};
	struct ctl_member_changes change = {
		.order = &order,
		.cluster = picture->cluster,
		.views = &picture->members,
		.filling = true,
	};
	struct ctl_member_filling told = {.bytes = operation->done,
					  .total_bytes = operation->total};
	struct ctl_member_filling seen;

	if (operation->state != CTL_OPERATION_RUNNING ||
	    strncmp(operation->text, CTL_LABEL_FILLING, strlen(CTL_LABEL_FILLING)) != 0)
		return told;
	ctl_member_change_init(&change);
	seen = ctl_member_change_filling(&change);
	ctl_member_change_fini(&change);
	return seen.bytes > told.bytes ? seen : told; /* a node may have missed a look */
}

#define OPERATION(X)                                                                               \
	X(WHOLE, id, "Offset in the control log", operation->id)                                   \
	X(WORD, kind, "", ctl_operation_kinds[operation->kind], .words = ctl_operation_kinds)      \
	X(TEXT, log, "", has_log ? operation->log : NULL, .none = true)                            \
	X(NODE, node, "", operation->node, .none = true)                                           \
	X(TEXT, text, "Its progress, or how it ended", operation->text)                            \
	X(WORD, state, "", state, .words = ctl_operation_states)                                   \
	X(FLAG, cancel_wanted, "", operation->cancel_wanted)                                       \
	X(WHOLE, done, "", filling.bytes)                                                          \
	X(WHOLE, total, "", filling.total_bytes)                                                   \
	X(WHOLE, begun_ms, "Since 1970", operation->begun_ms)                                      \
	X(WHOLE, ended_ms, "Since 1970", ctl_json_known(!running, operation->ended_ms),            \
	  .none = true)                                                                            \
	X(TEXT, by, "The subject that requested it", operation->by)                                \
	X(WORD, result,                                                                            \
	  "partial: a drain or a rebalance could not move everything. Only a "                     \
	  "node whose drain is done can be wiped",                                                 \
	  running ? NULL : state, .words = ctl_operation_states + 1, .none = true)                 \
	X(OBJECT, args, "As they were requested", json_deep_copy(operation->args))
const struct ctl_resource ctl_api_operation = CTL_RESOURCE("Operation", OPERATION);

/* An operation, as all routes show it; a new reference. */
static json_t *operation_json(const struct ctl_operation *operation,
			      const struct ctl_picture *picture)
{
	const char *state = ctl_operation_states[operation->state];
	bool running = operation->state == CTL_OPERATION_RUNNING;
	bool has_log = operation->log[0] != '\0';
	struct ctl_member_filling filling = filling_of(operation, picture);

	return CTL_OBJECT(OPERATION);
}

/* A restore names the log that it copies, and its failure may name anything in the archive. */
static json_t *redact(const struct ctl_http_call *call, json_t *operation)
{
	json_t *args = json_object_get(operation, "args");
	const char *source = ctl_json_word(json_object_get(args, "source"), "log");

	if (source[0] == '\0' || ctl_gate_allows(call, CTL_RULE_NODES_READ, NULL))
		return operation;
	if (strcmp(ctl_json_word(operation, "state"), "failed") == 0 ||
	    !ctl_gate_allows(call, CTL_RULE_LOG_SEE, source)) {
		ctl_json_set(operation, "text",
			     json_sprintf("%s; the cluster's operator sees the details",
					  ctl_json_word(operation, "state")));
		(void)json_object_del(args, "source");
	}
	return operation;
}

/* One operation, as it is now; NULL: there is none. A new reference. */
static json_t *find(const struct ctl_http_call *call, uint64_t id, bool *ret_running)
{
	const struct ctl_daemon *daemon = call->daemon;
	const struct ctl_picture *picture = ctl_watch_take(daemon->watch);
	const struct ctl_operation *operation =
		ctl_state_find_operation(ctl_ledger_lock(daemon->ledger), id);
	json_t *object = operation != NULL ? operation_json(operation, picture) : NULL;

	*ret_running = operation != NULL && operation->state == CTL_OPERATION_RUNNING;
	ctl_ledger_unlock(daemon->ledger);
	ctl_watch_release(daemon->watch, picture);
	return redact(call, object);
}

static void no_operation(struct ctl_http_answer *answer, uint64_t id)
{
	ctl_http_problem(
		answer, 404, "no-such-operation", "'quorate operation list' shows the known ones",
		"there is no operation %llu, or it ended long ago", (unsigned long long)id);
}

/* Answer 202 with the operation, and its Location. */
static void answer_accepted(const struct ctl_http_call *call, uint64_t operation)
{
	bool running;

	call->answer->json = find(call, operation, &running);
	if (call->answer->json == NULL) { /* a request that was repeated after long */
		no_operation(call->answer, operation);
		return;
	}
	call->answer->status = 202;
	(void)snprintf(call->answer->location, sizeof(call->answer->location),
		       "/v1/operations/%llu", (unsigned long long)operation);
}

bool ctl_api_begin(const struct ctl_http_call *call, const char *type, json_t *args)
{
	bool is_dry_run = ctl_http_flag(call->request, "dry_run");
	struct ctl_ledger_result result;

	if (!ctl_api_command(call, type, args, &result))
		return false;
	if (!is_dry_run)
		answer_accepted(call, result.offset);
	ctl_ledger_result_fini(&result);
	return is_dry_run;
}

#define OPERATIONS(X)                                                                              \
	X(LIST, operations, "", ctl_api_visible(call, CTL_RULE_OPERATION_SEE, all),                \
	  .of = &ctl_api_operation)
const struct ctl_resource ctl_api_operations = CTL_RESOURCE("OperationList", OPERATIONS);

void ctl_api_get_operations(const struct ctl_http_call *call)
{
	const char *wanted = ctl_http_query(call->request, "state");
	const struct ctl_picture *picture;
	const struct ctl_state *state;
	json_t *all;
	bool known = wanted == NULL;

	for (unsigned i = 0; !known && ctl_operation_states[i] != NULL; i++)
		known = strcmp(wanted, ctl_operation_states[i]) == 0;
	if (!known) {
		ctl_http_problem(call->answer, 400, "bad-argument",
				 "use running, done, partial, failed or cancelled, or leave it out",
				 "'%.64s' is not a state of an operation", wanted);
		return;
	}
	if (!ctl_api_catch_up(call))
		return;
	all = json_array();
	picture = ctl_watch_take(call->daemon->watch);
	state = ctl_ledger_lock(call->daemon->ledger);
	for (uint32_t i = 0; i < ctl_state_operation_count(state); i++) {
		const struct ctl_operation *operation = ctl_state_operation(state, i);

		if (wanted == NULL || strcmp(wanted, ctl_operation_states[operation->state]) == 0)
			ctl_json_append(all, operation_json(operation, picture));
	}
	ctl_ledger_unlock(call->daemon->ledger);
	ctl_watch_release(call->daemon->watch, picture);
	for (size_t i = 0; i < json_array_size(all); i++)
		(void)redact(call, json_array_get(all, i));
	call->answer->json = CTL_OBJECT(OPERATIONS);
}

/* An operation's number is the offset of its record. @return false with a problem in the answer. */
static bool catch_up_to(const struct ctl_http_call *call, uint64_t id)
{
	enum qr_error error = ctl_ledger_catch_up(call->daemon->ledger, QR_SECOND);

	if (error == QR_OK || error == QR_NOT_FOUND ||
	    id < ctl_ledger_applied(call->daemon->ledger))
		return true;
	ctl_http_problem(call->answer, 503, "not-fresh", "ask again, or ask another daemon",
			 "this daemon has not read the control log up to operation %llu: %s",
			 (unsigned long long)id, qr_error_text(error));
	call->answer->retry_after_s = 1;
	return false;
}

void ctl_api_get_operation(const struct ctl_http_call *call)
{
	struct ctl_ledger *ledger = call->daemon->ledger;
	uint64_t wait_s = 0;
	uint64_t id;
	qr_ns until;
	bool running;

	if (!ctl_api_number(call, "operation", UINT64_MAX, &id) ||
	    !ctl_api_query_number(call, "wait", WAIT_MAX_S, &wait_s) || !ctl_api_catch_up(call))
		return;
	until = ctl_clock_now() + wait_s * QR_SECOND;
	call->answer->json = find(call, id, &running);
	if (call->answer->json == NULL) { /* another daemon may have taken it just now */
		if (!catch_up_to(call, id))
			return;
		call->answer->json = find(call, id, &running);
	}
	while (running && ctl_clock_now() < until && !ctl_http_is_ending(call->request)) {
		(void)!ctl_ledger_wait(ledger, ctl_ledger_applied(call->daemon->ledger),
				       QR_SECOND / 2);
		json_decref(call->answer->json);
		call->answer->json = find(call, id, &running);
	}
	if (call->answer->json == NULL)
		no_operation(call->answer, id);
}

void ctl_api_cancel_operation(const struct ctl_http_call *call)
{
	uint64_t id;

	if (ctl_api_number(call, "operation", INT64_MAX, &id) &&
	    ctl_api_command(call, "operation.cancel",
			    json_pack("{s:I}", "operation", (json_int_t)id), NULL))
		answer_accepted(call, id);
}

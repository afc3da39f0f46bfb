/*
 * /v1/transactions. POST checks the whole body and the caller's right to each of its logs before it
 * sends anything. After a crash the nodes commit all of the records or none.
 *
 * A lease keeps its transactor, and so its sessions. Partitions remember the outcomes of a limited
 * number of transactors, and one for each request would push out those of other programs.
 */
#include "control/api/records/body.h"
#include "control/api/records/records.h"

#include "control/cluster/transactions.h"
#include "control/gate/gate.h"
#include "control/http/media.h"

#define OPEN_NS (30 * CTL_API_SECOND) /* for a large body, which is streamed */
#define SETTLE_MS 1000

/* ---- GET ---- */

#define LIST(X)                                                                                    \
	X(LIST, transactions, "Oldest first", transactions, .of = &ctl_transactions_undecided)
const struct ctl_resource ctl_records_transactions = CTL_RESOURCE("TransactionList", LIST);

void ctl_records_get_transactions(const struct ctl_http_call *call)
{
	struct ctl_lease *lease = ctl_clients_take(call, CTL_LEASE_READ);
	json_t *transactions;

	if (lease == NULL)
		return;
	transactions = json_array();
	if (ctl_transactions_list(lease->client, NULL, transactions) == QUORATE_OK) {
		ctl_transactions_add_readers(lease->client, transactions);
		call->answer->json = CTL_OBJECT(LIST);
	} else {
		ctl_records_refuse(call, QUORATE_TIMED_OUT, quorate_reason());
		json_decref(transactions);
	}
	ctl_clients_return(lease);
}

/* ---- POST ---- */

static bool may_append(const struct ctl_http_call *call, const json_t *logs)
{
	json_t *checked = json_object();
	bool is_allowed = true;

	for (size_t i = 0; is_allowed && i < json_array_size(logs); i++) {
		const char *log = json_string_value(json_array_get(logs, i));

		if (json_object_get(checked, log) == NULL) {
			is_allowed = ctl_gate_require(call, CTL_RULE_LOG_APPEND, log);
			ctl_json_set(checked, log, json_null());
		}
	}
	json_decref(checked);
	return is_allowed;
}

static int try_commit(const struct ctl_http_call *call, struct ctl_lease *lease,
		      const struct ctl_body *body, char *ret_id)
{
	int error = QUORATE_OK;

	if (lease->transactor == NULL) {
		error = ctl_transactions_open(lease->client, body->record_max_bytes, OPEN_NS,
					      &lease->transactor);
	}
	if (error == QUORATE_OK)
		error = quorate_transaction_begin(lease->transactor, -1);
	for (size_t i = 0; error == QUORATE_OK && i < body->batch.count; i++) {
		do {
			error = ctl_transactions_add(
				lease->transactor, json_string_value(json_array_get(body->logs, i)),
				&body->batch.records[i], CTL_RECORDS_SLICE_MS);
		} while (ctl_records_keeps_waiting(call, error));
	}
	if (error != QUORATE_OK)
		return error;
	do {
		error = quorate_transaction_commit(lease->transactor, CTL_RECORDS_SLICE_MS);
	} while (ctl_records_keeps_waiting(call, error));
	if ((error == QUORATE_AGAIN || error == QUORATE_INTERRUPTED) &&
	    quorate_transaction_abort(lease->transactor) == QUORATE_IN_DOUBT)
		error = QUORATE_IN_DOUBT;
	if (error == QUORATE_OK || error == QUORATE_IN_DOUBT)
		(void)quorate_transaction_id(lease->transactor, 0, ret_id);
	return error;
}

/* Nothing polls an idle lease, so its transactor must have nothing left to send. */
static void settle(struct ctl_lease *lease, int error)
{
	if (lease->transactor == NULL)
		return;
	(void)quorate_transaction_abort(lease->transactor);
	if (quorate_transactor_settle(lease->transactor, SETTLE_MS) != QUORATE_OK ||
	    (error != QUORATE_OK && error != QUORATE_CONFLICT)) {
		quorate_transactor_close(lease->transactor);
		lease->transactor = NULL;
	}
}

/* Returns true if the transaction is committed, or may be. */
static bool commit(const struct ctl_http_call *call, struct ctl_lease *lease,
		   const struct ctl_body *body)
{
	bool is_reused = lease->transactor != NULL;
	char id[QUORATE_TRANSACTION_ID_BYTES] = "";
	int error = try_commit(call, lease, body, id);

	/* An old transactor's session may be over, or its log may have been replaced or grown. */
	if (is_reused && (error == QUORATE_ABORTED || error == QUORATE_FENCED ||
			  error == QUORATE_UNKNOWN_GROUP || error == QUORATE_NOT_FOUND)) {
		settle(lease, error);
		error = try_commit(call, lease, body, id);
	}
	if (error == QUORATE_OK) {
		call->answer->json = ctl_transactions_receipt(lease->transactor, id);
	} else if (error == QUORATE_IN_DOUBT) {
		ctl_http_problem(call->answer, 504, "in-doubt",
				 "when the cluster answers again, repeat the request with its "
				 "Idempotency-Key, or give the id to 'quorate transaction resolve'",
				 "transaction %s may or may not be committed", id);
		ctl_json_set(call->answer->json, "id", json_string(id));
	} else if (ctl_http_may_change(call)) {
		ctl_records_refuse(call, error, quorate_reason());
	}
	settle(lease, error);
	return error == QUORATE_OK || error == QUORATE_IN_DOUBT;
}

/* The answer is the replay of an `in-doubt`. Replace it if the nodes know the outcome by now. */
static void end_doubt(const struct ctl_http_call *call)
{
	struct ctl_http_answer *answer = call->answer;
	json_t *doubt = answer->json;
	const char *id = ctl_json_word(doubt, "id");
	int state = QUORATE_TRANSACTION_FORGOTTEN;
	struct ctl_lease *lease;

	answer->json = NULL;
	lease = ctl_clients_take(call, CTL_LEASE_READ);
	if (lease != NULL) {
		(void)quorate_transaction_outcome(lease->client, id, &state);
		ctl_clients_return(lease);
	}
	if (state == QUORATE_TRANSACTION_COMMITTED) {
		answer->status = 200;
		answer->type = NULL;
		answer->json = ctl_transactions_receipt(NULL, id);
	} else if (state == QUORATE_TRANSACTION_ABORTED) {
		ctl_records_refuse(call, QUORATE_ABORTED,
				   "the transaction with this Idempotency-Key was aborted: send it "
				   "again with another key");
	} else { /* also instead of the lease's problem, which would say that nothing was stored */
		json_decref(answer->json);
		answer->status = 504;
		answer->json = json_incref(doubt);
	}
	json_decref(doubt);
}

void ctl_records_run_transaction(const struct ctl_http_call *call)
{
	const char *type = ctl_http_header(call->request, "Content-Type");
	struct ctl_body body = {
		.type = ctl_http_is_json(type) ? CTL_BODY_JSON : CTL_BODY_NDJSON,
		.record_max_bytes = call->daemon->config->record_max_bytes,
		.choices = {.is_json = true, .names_logs = true},
	};
	bool may_be_stored = false;
	struct ctl_lease *lease;
	char *claim;

	if (!ctl_receipts_claim(call, &claim)) {
		if (call->answer->status == 504)
			end_doubt(call);
		return;
	}
	body.logs = json_array();
	lease = ctl_clients_take(call, CTL_LEASE_APPEND); /* first, because parsing takes memory */
	if (lease != NULL && ctl_records_parse(call, &body) && may_append(call, body.logs))
		may_be_stored = commit(call, lease, &body);
	ctl_batch_fini(&body.batch);
	json_decref(body.logs);
	if (lease != NULL)
		ctl_clients_return(lease);
	ctl_receipts_settle(call, claim, may_be_stored);
}

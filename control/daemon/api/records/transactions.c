/*
 * /v1/transactions. POST checks the whole body and the caller's right to each of its logs before it
 * sends anything. After a crash the nodes commit all of the records or none.
 */
#include "control/daemon/api/records/body.h"
#include "control/daemon/api/records/records.h"

#include "control/daemon/gate/gate.h"
#include "control/daemon/http/media.h"
#include "control/shared/cluster/transactions.h"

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
		ctl_records_refuse(call, QUORATE_TIMED_OUT, dp_admin_cause(), quorate_reason());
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
			is_allowed = ctl_gate_require(call, CTL_RULE_TRANSACT, log);
			ctl_json_set(checked, log, json_null());
		}
	}
	json_decref(checked);
	return is_allowed;
}

/* Returns true if every repeat must get this answer. */
static bool run(struct ctl_commit *commit)
{
	const struct ctl_http_call *call = commit->call;
	int error = ctl_commit_run(commit);

	if (commit->verdict == DP_KEY_UNSUPPORTED) {
		ctl_commit_settle(commit, error);
		commit->key = NULL;
		error = ctl_commit_run(commit);
	}
	if (ctl_receipts_answer(call->answer, commit->verdict)) {
		if (commit->verdict == DP_KEY_REPEATED)
			call->answer->json = ctl_transactions_receipt(NULL, NULL);
	} else if (error == QUORATE_OK) {
		call->answer->json =
			ctl_transactions_receipt(commit->lease->transactor, commit->id);
	} else if (error == QUORATE_IN_DOUBT) {
		ctl_http_problem(call->answer, 504, "in-doubt",
				 commit->key != NULL ? "repeat the request with its Idempotency-Key"
						     : "when the cluster answers again, give the "
						       "id to 'quorate transaction resolve'",
				 "transaction %s may or may not be committed", commit->id);
		ctl_json_set(call->answer->json, "id", json_string(commit->id));
	} else if (ctl_http_may_change(call)) {
		ctl_records_refuse(call, error, dp_admin_cause(), quorate_reason());
	}
	ctl_commit_settle(commit, error);
	return error == QUORATE_OK || (error == QUORATE_IN_DOUBT && commit->key == NULL);
}

void ctl_records_run_transaction(const struct ctl_http_call *call)
{
	const char *type = ctl_http_header(call->request, "Content-Type");
	struct ctl_body body = {
		.type = ctl_http_is_json(type) ? CTL_BODY_JSON : CTL_BODY_NDJSON,
		.record_max_bytes =
			QR_RECORD_MAX_BYTES, /* The transactor checks each log's limit. */
		.choices = {.is_json = true, .names_logs = true},
	};
	struct dp_idempotency_key key = {0};
	bool is_final = false;
	struct ctl_lease *lease;
	char *claim;

	if (!ctl_receipts_claim(call, &claim, &key))
		return;
	body.logs = json_array();
	lease = ctl_clients_take(call, CTL_LEASE_APPEND); /* first, because parsing takes memory */
	if (lease != NULL && ctl_records_parse(call, &body) && may_append(call, body.logs)) {
		is_final = run(&(struct ctl_commit){call, lease, &body, claim != NULL ? &key : NULL,
						    .fill = ctl_commit_add_body});
	}
	ctl_batch_fini(&body.batch);
	json_decref(body.logs);
	if (lease != NULL)
		ctl_clients_return(lease);
	ctl_receipts_settle(call, claim, is_final);
}

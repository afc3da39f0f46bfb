/*
 * Runs a request as a transaction of its lease's transactor. Owns nothing. After a crash the nodes
 * commit all of the records together with the Idempotency-Key, or neither.
 */
#include "control/daemon/api/records/body.h"
#include "control/daemon/api/records/records.h"

#include "control/shared/cluster/transactions.h"

#define SETTLE_MS 1000

static const char *log_of(const struct ctl_commit *commit, size_t record)
{
	const json_t *logs = commit->body->logs;

	return logs != NULL ? json_string_value(json_array_get(logs, record)) : commit->lease->log;
}

int ctl_commit_add_body(struct ctl_commit *commit)
{
	const struct ctl_batch *batch = &commit->body->batch;
	int error = QUORATE_OK;

	for (size_t i = 0; error == QUORATE_OK && i < batch->count; i++) {
		do {
			error = ctl_transactions_add(commit->lease->transactor, log_of(commit, i),
						     &batch->records[i], CTL_RECORDS_SLICE_MS);
		} while (ctl_records_keeps_waiting(commit->call, error));
	}
	return error;
}

static int finish(struct ctl_commit *commit)
{
	struct quorate_transactor *transactor = commit->lease->transactor;
	int error;

	do {
		error = quorate_transaction_commit(transactor, CTL_RECORDS_SLICE_MS);
	} while (ctl_records_keeps_waiting(commit->call, error));
	if ((error == QUORATE_AGAIN || error == QUORATE_INTERRUPTED) &&
	    quorate_transaction_abort(transactor) == QUORATE_IN_DOUBT)
		error = QUORATE_IN_DOUBT;
	if (error == QUORATE_OK || error == QUORATE_IN_DOUBT)
		(void)quorate_transaction_id(transactor, 0, commit->id);
	return error;
}

/* A probe only asks the home about the key, and leaves its transaction open. */
static int attempt(struct ctl_commit *commit, bool is_probe)
{
	struct ctl_lease *lease = commit->lease;
	int error = ctl_clients_open_transactor(lease);

	commit->verdict = DP_KEY_NO_OBSTACLE;
	if (error == QUORATE_OK)
		error = quorate_transaction_begin(lease->transactor, -1);
	if (error != QUORATE_OK)
		return error;
	if (commit->key != NULL) {
		error = dp_transaction_set_key(lease->transactor, commit->key, log_of(commit, 0),
					       commit->body->batch.records);
	}
	if (error == QUORATE_OK) {
		error = is_probe ? quorate_transaction_flush(lease->transactor, -1)
				 : commit->fill(commit);
	}
	if (error == QUORATE_OK && !is_probe)
		error = finish(commit);
	if (commit->key != NULL)
		commit->verdict = dp_transaction_key_verdict(lease->transactor);
	return error;
}

/* Nothing polls an idle lease, so its transactor must have nothing left to send. */
void ctl_commit_settle(const struct ctl_commit *commit, int error)
{
	struct ctl_lease *lease = commit->lease;

	if (lease->transactor == NULL)
		return;
	(void)quorate_transaction_abort(lease->transactor);
	if (quorate_transactor_settle(lease->transactor, SETTLE_MS) != QUORATE_OK ||
	    (error != QUORATE_OK && error != QUORATE_CONFLICT &&
	     commit->verdict == DP_KEY_NO_OBSTACLE))
		ctl_clients_close_transactor(lease);
}

int ctl_commit_run(struct ctl_commit *commit)
{
	bool is_reused = commit->lease->transactor != NULL;
	int error = attempt(commit, false);

	/* An old transactor's session may be over, or its log may have been replaced or grown. */
	if (is_reused && commit->verdict == DP_KEY_NO_OBSTACLE &&
	    (error == QUORATE_ABORTED || error == QUORATE_FENCED ||
	     error == QUORATE_UNKNOWN_GROUP || error == QUORATE_NOT_FOUND)) {
		ctl_commit_settle(commit, error);
		error = attempt(commit, false);
	}
	/* A fence refuses a session before the home sees the key, which may predate the fence. */
	if (error == QUORATE_FENCED && commit->key != NULL &&
	    commit->verdict == DP_KEY_NO_OBSTACLE) {
		ctl_commit_settle(commit, error);
		error = attempt(commit, true);
		if (error == QUORATE_OK) {
			ctl_commit_settle(commit, error);
			error = attempt(commit, false);
		}
	}
	return error;
}

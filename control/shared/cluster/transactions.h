/*
 * Transactions for operators, as the JSON that the CLI, the API and the metrics share. The calls
 * block. They return an enum quorate_error, and quorate_reason says more.
 */
#ifndef CTL_CLUSTER_TRANSACTIONS_H
#define CTL_CLUSTER_TRANSACTIONS_H

#include "control/shared/base/resource.h"

#include "dataplane/client/quorate_transactions.h"

extern const struct ctl_resource ctl_transactions_undecided, ctl_transactions_committed;
/** The words for an enum quorate_transaction_state. */
extern const char *const ctl_transactions_states[];

/**
 * Append the undecided transactions to an array, in the order in which they began.
 * @param id  only this transaction; NULL: all.
 */
int ctl_transactions_list(struct quorate_client *client, const char *id, json_t *transactions);
/** Fill in the consumer groups that read behind the listed transactions, as far as nodes answer. */
void ctl_transactions_add_readers(struct quorate_client *client, json_t *transactions);

int ctl_transactions_open(struct quorate_client *client, qr_ns timeout,
			  struct quorate_transactor **ret_transactor);
/** Add a record to the transaction. A record without a value is only an expected offset. */
int ctl_transactions_add(struct quorate_transactor *transactor, const char *log,
			 const struct quorate_record *record, int timeout_ms);
/** A new ctl_transactions_committed. @param transactor  NULL if the parts are unknown. */
json_t *ctl_transactions_receipt(const struct quorate_transactor *transactor, const char *id);

#endif

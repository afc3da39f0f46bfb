/*
 * Answers InitProducerId, AddPartitionsToTxn, AddOffsetsToTxn and EndTxn.
 */
#include "control/gateway/server/connection.h"
#include "control/gateway/server/security/rights.h"
#include "control/gateway/transactions/transaction.h"

#include "dataplane/keys/keys.h"

#define INIT_FENCED_VERSION 4 /* the first that knows PRODUCER_FENCED */
#define FENCED_VERSION 2      /* the same for the other three */
#define BUMPING_VERSION 5     /* of EndTxn */

static int16_t error_for(const struct kafka_transaction *transaction, int16_t fenced_version)
{
	if (transaction->error == KAFKA_PRODUCER_FENCED &&
	    transaction->request->dialect.version < fenced_version)
		return KAFKA_INVALID_PRODUCER_EPOCH;
	return transaction->error;
}

static int16_t check_init(const struct kafka_gateway *gateway,
			  const struct kafka_init_producer_id_request *in)
{
	if (in->timeout_ms <= 0 || (qr_ns)in->timeout_ms * QR_MS > gateway->transaction_max_ns)
		return KAFKA_INVALID_TRANSACTION_TIMEOUT;
	return (in->producer < 0) != (in->epoch < 0) ? KAFKA_INVALID_REQUEST : KAFKA_OK;
}

bool kafka_init_producer_id(struct kafka_request *request,
			    struct kafka_init_producer_id_request *in,
			    struct kafka_init_producer_id_response *out)
{
	const struct kafka_producer producer = {in->name, in->producer, in->epoch, in->timeout_ms,
						false};
	struct kafka_transaction *transaction = request->state;

	if (in->name.data == NULL) { /* the id is random, so gateways need not agree on it */
		dp_keys_random(&out->producer, sizeof(out->producer));
		out->producer &= INT64_MAX;
		return true;
	}
	out->producer = out->epoch = -1;
	if (transaction == NULL) {
		out->error = check_init(request->gateway, in);
		if (out->error != KAFKA_OK)
			return true;
		request->state = transaction =
			kafka_transaction_create(request, &producer, KAFKA_GOAL_INIT);
	}
	if (!kafka_transaction_run(transaction))
		return false;
	out->error = error_for(transaction, INIT_FENCED_VERSION);
	out->producer = transaction->next_id;
	out->epoch = transaction->next_epoch;
	return true;
}

/** Returns false if a partition has an error. */
static bool add_topic(struct kafka_transaction *transaction,
		      const struct kafka_wanted_topic *wanted, struct kafka_committed_topic *result)
{
	struct kafka_request *request = transaction->request;
	const struct kafka_topic *topic =
		kafka_topics_find(&request->gateway->topics, wanted->name);
	bool may = kafka_may(request, SEAL_APPEND, wanted->name);
	bool are_added = true;

	kafka_results_init(request, wanted, KAFKA_OK, result);
	for (uint32_t p = 0; p < wanted->partitions.count; p++) {
		struct kafka_committed_partition *added = &result->partitions.at[p];
		const struct quorate_partition *partition =
			kafka_topic_partition(topic, added->index);

		if (may && partition != NULL) {
			kafka_transaction_add(transaction, partition->group);
		} else {
			added->error = may ? KAFKA_UNKNOWN_TOPIC_OR_PARTITION
					   : KAFKA_TOPIC_AUTHORIZATION_FAILED;
			are_added = false;
		}
	}
	return are_added;
}

bool kafka_add_partitions(struct kafka_request *request, struct kafka_add_partitions_request *in,
			  struct kafka_add_partitions_response *out)
{
	const struct kafka_producer producer = {
		.name = in->name, .id = in->producer, .epoch = in->epoch};
	struct kafka_transaction *transaction = request->state;
	bool are_added = true;

	request->connection->has_begun = true;
	if (transaction == NULL) {
		if (kafka_request_awaits_any(request, &in->topics))
			return false;
		request->state = transaction =
			kafka_transaction_create(request, &producer, KAFKA_GOAL_BEGIN);
		KAFKA_LIST_TAKE(&request->pool, &out->topics, in->topics.count);
		for (uint32_t t = 0; t < in->topics.count; t++)
			are_added &= add_topic(transaction, &in->topics.at[t], &out->topics.at[t]);
	}
	if (are_added && !kafka_transaction_run(transaction))
		return false;
	(void)kafka_results_replace(&out->topics, KAFKA_OK,
				    (int16_t)(are_added ? error_for(transaction, FENCED_VERSION)
							: KAFKA_OPERATION_NOT_ATTEMPTED));
	return true;
}

/* A group's offsets are in the partitions that it reads, and TxnOffsetCommit adds those. */
bool kafka_add_offsets(struct kafka_request *request, struct kafka_add_offsets_request *in,
		       struct kafka_add_offsets_response *out)
{
	const struct kafka_producer producer = {
		.name = in->name, .id = in->producer, .epoch = in->epoch};

	if (request->state == NULL && !kafka_may(request, SEAL_GROUP, in->group)) {
		out->error = KAFKA_GROUP_AUTHORIZATION_FAILED;
		return true;
	}
	if (request->state == NULL)
		request->state = kafka_transaction_create(request, &producer, KAFKA_GOAL_BEGIN);
	if (!kafka_transaction_run(request->state))
		return false;
	out->error = error_for(request->state, FENCED_VERSION);
	request->connection->has_begun = true;
	request->connection->has_added_offsets = out->error == KAFKA_OK;
	return true;
}

bool kafka_end_transaction(struct kafka_request *request, struct kafka_end_transaction_request *in,
			   struct kafka_end_transaction_response *out)
{
	const struct kafka_producer producer = {in->name, in->producer, in->epoch, 0,
						request->dialect.version >= BUMPING_VERSION};
	struct kafka_transaction *transaction = request->state;

	request->connection->has_added_offsets = false;
	if (transaction == NULL) {
		request->state = transaction = kafka_transaction_create(
			request, &producer,
			in->commits != 0 ? KAFKA_GOAL_COMMIT : KAFKA_GOAL_ABORT);
	}
	if (!kafka_transaction_run(transaction))
		return false;
	request->connection->has_begun &= in->commits == 0;
	out->error = error_for(transaction, FENCED_VERSION);
	out->producer = transaction->next_id;
	out->epoch = transaction->next_epoch;
	return true;
}

/*
 * Answers TxnOffsetCommit. Each offset becomes a claim in the partition that the group reads, and
 * the transaction's commit moves the cursor there.
 *
 * The member is checked again once the claims are durable. If it still belongs to the generation
 * then, every later owner of its partitions sees the claims, and waits for their outcome.
 * While a group has two coordinators, a partition refuses the member that lags (positions.c).
 */
#include "control/kafka/groups/commits.h"
#include "control/kafka/server/fanout.h"
#include "control/kafka/transactions/transaction.h"

#define TIMEOUT_NS (20 * KAFKA_SECOND)
#define BUMPING_VERSION 5

struct commit {
	struct kafka_transaction *transaction;
	struct kafka_fanout *fanout;
	uint8_t headers[KAFKA_FANOUT_WIDTH][WIRE_PART_HEADER_MAX];
};

static enum kafka_step ask(struct kafka_query *query, const struct dp_question *question)
{
	const struct kafka_request *request = query->fanout->request;
	const struct kafka_commit_in_transaction_request *in = request->in;
	const struct kafka_commit_partition *wanted = query->item->in;
	struct commit *commit = request->state;
	uint8_t *bytes = commit->headers[query - query->fanout->queries];
	struct qr_writer writer = qr_writer_over(bytes, WIRE_PART_HEADER_MAX);
	struct wire_part header = {
		.id = commit->transaction->id,
		.expected = WIRE_ANY_OFFSET,
		.offset = {.member = commit->transaction->token,
			   .until = (qr_offset)wanted->offset,
			   .note = kafka_note_of(wanted->metadata)},
	};
	struct wire_step step = {
		.op = WIRE_STEP_JOIN, .id = header.id, .subject = WIRE_RELAYED_SUBJECT};

	step.limit = in->generation >= 0
			     ? kafka_position(&request->gateway->groups, in->group, question->group)
			     : WIRE_ANY_OFFSET;
	memcpy(header.offset.name, in->group.data, in->group.size_bytes);
	wire_put_part(&writer, &header);
	step.header = (struct qr_span){bytes, qr_writer_size(&writer)};
	return dp_client_ask_step(request->gateway->machine, question, &step) == QR_OK
		       ? KAFKA_ASKED
		       : KAFKA_LATER;
}

static bool take(struct kafka_query *query, const struct dp_answer *answer)
{
	struct kafka_request *request = query->fanout->request;
	const struct kafka_commit_in_transaction_request *in = request->in;
	const struct kafka_commit_partition *wanted = query->item->in;
	struct kafka_committed_partition *result = query->item->out;

	if (answer->error == QR_STALE) {
		result->error = KAFKA_UNKNOWN_MEMBER_ID;
		kafka_classic_evict(&request->gateway->groups, KAFKA_CALLER(in));
	} else if (answer->error == QR_LOCKED || answer->error == QR_CONFIG) {
		result->error = KAFKA_POLICY_VIOLATION; /* a second group, or a log in memory */
	} else if (answer->error != QR_OK) {
		result->error = kafka_commit_explain(answer->error);
	} else if (answer->step.state != WIRE_TRANSACTION_OPEN) {
		result->error = KAFKA_INVALID_PRODUCER_EPOCH;
	} else if (in->generation >= 0) {
		kafka_position_committed(&request->gateway->groups, in->group,
					 query->item->location.group, (qr_offset)wanted->offset);
	}
	return true;
}

bool kafka_commit_in_transaction(struct kafka_request *request,
				 struct kafka_commit_in_transaction_request *in,
				 struct kafka_commit_in_transaction_response *out)
{
	static const struct kafka_fanout_plan plan = {TIMEOUT_NS, ask, take};
	const struct kafka_producer producer = {in->name, in->producer, in->epoch, 0,
						request->dialect.version >= BUMPING_VERSION};
	struct commit *commit = kafka_request_state(request, sizeof(*commit));
	int16_t error = KAFKA_OK;

	if (commit->fanout == NULL) {
		commit->fanout = kafka_fanout_create(request, &plan);
		commit->transaction = kafka_transaction_create(
			request, &producer,
			producer.is_bumping ? KAFKA_GOAL_BEGIN : KAFKA_GOAL_CONTINUE);
		kafka_commits_add(commit->fanout, in->group, &in->topics, &out->topics);
		for (const struct kafka_item *item = commit->fanout->waiting; item != NULL;
		     item = item->next)
			kafka_transaction_add(commit->transaction, item->location.group);
		if (commit->fanout->waiting == NULL)
			return true;
		error = kafka_classic_validate_commit(&request->gateway->groups, KAFKA_CALLER(in),
						      true);
	}
	if (error == KAFKA_OK) {
		if (!kafka_transaction_run(commit->transaction) ||
		    (commit->transaction->error == KAFKA_OK && !kafka_fanout_run(commit->fanout)))
			return false;
		error = commit->transaction->error;
	}
	if (error == KAFKA_OK) {
		error = kafka_classic_validate_commit(&request->gateway->groups, KAFKA_CALLER(in),
						      true);
	}
	kafka_results_fail(
		&out->topics,
		(int16_t)(error == KAFKA_PRODUCER_FENCED ? KAFKA_INVALID_PRODUCER_EPOCH : error));
	return true;
}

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

static enum kafka_step claim(struct kafka_query *query, const struct dp_question *question)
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
			   .note = query->cursor.note},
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

/* The review for which a query waits may evict the member, so each attempt checks that member. */
static enum kafka_step ask(struct kafka_query *query, const struct dp_question *question)
{
	struct kafka_request *request = query->fanout->request;
	const struct kafka_commit_in_transaction_request *in = request->in;
	struct kafka_committed_partition *result = query->item->out;

	result->error =
		kafka_classic_validate_commit(&request->gateway->groups, KAFKA_CALLER(in), true);
	if (result->error == KAFKA_OK && !kafka_request_may_wait(request, TIMEOUT_NS))
		result->error = KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
	if (result->error != KAFKA_OK)
		return KAFKA_FINISHED;
	if (kafka_commit_must_read(query))
		return kafka_fanout_ask_cursor(query, question, in->group);
	if (!kafka_commit_prepare(query, in->group))
		return result->error == KAFKA_OK ? KAFKA_LATER : KAFKA_FINISHED;
	return claim(query, question);
}

static bool take(struct kafka_query *query, const struct dp_answer *answer)
{
	struct kafka_request *request = query->fanout->request;
	const struct kafka_commit_in_transaction_request *in = request->in;
	const struct kafka_commit_partition *wanted = query->item->in;
	struct kafka_committed_partition *result = query->item->out;
	struct kafka_position *position = kafka_position_find(&request->gateway->groups, in->group,
							      query->item->location.group);

	if (answer->error == QR_OK && kafka_commit_must_read(query)) {
		kafka_position_learn(position, &answer->cursor);
		query->cursor.seen = answer->cursor.applied;
		return false;
	}
	if (position != NULL)
		position->is_exact = false;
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

/* An offline partition cannot take part, and need not if its offset stays the same. */
static void add_participants(struct commit *commit, struct qr_span group)
{
	const struct kafka_gateway *gateway = commit->fanout->request->gateway;
	struct kafka_item **link = &commit->fanout->waiting;

	for (struct kafka_item *item = *link; item != NULL; item = *link) {
		const struct kafka_commit_partition *wanted = item->in;
		struct kafka_committed_partition *result = item->out;
		qr_group partition = item->location.group;
		struct qr_note note;

		if (!kafka_topics_is_offline(&gateway->topics, partition)) {
			kafka_transaction_add(commit->transaction, partition);
			link = &item->next;
			continue;
		}
		note = kafka_commit_note(wanted->metadata);
		if (!kafka_position_has(kafka_position_find(&gateway->groups, group, partition),
					wanted->offset, &note))
			result->error = KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
		*link = item->next;
	}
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
		if (commit->fanout->waiting == NULL)
			return true;
		add_participants(commit, in->group);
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

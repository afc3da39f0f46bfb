/*
 * Answers TxnOffsetCommit. Each offset becomes a claim in the partition that the group reads, and
 * the transaction's commit moves the cursor there. For an offline partition, the transaction opens
 * an empty part in the group's home, and then the group's row holds the offset as pending.
 *
 * The member is checked again once the claims are durable. If it still belongs to the generation
 * then, every later owner of its partitions sees the claims, and waits for their outcome.
 * While a group has two coordinators, a partition refuses the member that lags (positions.c).
 */
#include "control/gateway/groups/commits.h"
#include "control/gateway/server/connection.h"
#include "control/gateway/server/fanout.h"
#include "control/gateway/transactions/transaction.h"
#include "control/shared/base/clock.h"

#define TIMEOUT_NS (20 * QR_SECOND)
#define BUMPING_VERSION 5

struct commit {
	struct kafka_transaction *transaction;
	struct kafka_fanout *fanout;
	struct kafka_item *held;	       /* the offsets that go into rows */
	struct kafka_committed_partition home; /* the result of the item for the group's home */
	bool has_held; /* A second join then keeps a restore from cutting off the rows' image. */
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
	struct wire_part header = {.id = commit->transaction->id, .expected = WIRE_ANY_OFFSET};
	struct wire_step step = {.op = WIRE_STEP_JOIN, .id = header.id};

	step.limit = in->generation >= 0
			     ? kafka_position(&request->gateway->groups, in->group, question->group)
			     : WIRE_ANY_OFFSET;
	if (wanted != NULL) {
		header.offset = (struct wire_claim){.member = commit->transaction->token,
						    .until = (qr_offset)wanted->offset,
						    .note = query->cursor.note};
		memcpy(header.offset.name, in->group.data, in->group.size_bytes);
	}
	wire_put_part(&writer, &header);
	step.header = (struct qr_span){bytes, qr_writer_size(&writer)};
	return kafka_fanout_ask_step(query, question, step);
}

/* Only the coordinator has the rows, so even a producer that names no member must ask it. */
static int16_t validate(const struct kafka_request *request)
{
	const struct kafka_commit_in_transaction_request *in = request->in;
	struct kafka_coordinator *coordinator = &request->gateway->groups;
	int16_t error = kafka_classic_validate_commit(coordinator, KAFKA_CALLER(in), true);

	if (error != KAFKA_OK ||
	    coordinator->homes[kafka_home_index(in->group)].state == KAFKA_HOME_ABSENT)
		return error;
	return kafka_coordinator_check(coordinator, in->group);
}

/**
 * Check that the rows can take the held offsets, and with `holds` put the offsets there. After
 * another transaction's pending offset, the client's retry decides anew which offsets need a row.
 */
static int16_t hold(struct kafka_request *request, bool holds)
{
	const struct kafka_commit_in_transaction_request *in = request->in;
	struct kafka_coordinator *coordinator = &request->gateway->groups;
	const struct commit *commit = request->state;
	int16_t error = validate(request);

	for (struct kafka_item *item = commit->held; item != NULL && error == KAFKA_OK;
	     item = item->next) {
		const struct kafka_commit_partition *wanted = item->in;
		struct kafka_pending pending = {commit->transaction->id, .offset = wanted->offset};
		struct kafka_position *position =
			kafka_position_use(coordinator, in->group, item->location.group);

		if (position == NULL ||
		    (position->pending != NULL && !kafka_position_awaits(position, pending.id)) ||
		    (holds &&
		     (kafka_commit_stage(coordinator, in->group, item, &pending.note) == NULL ||
		      !kafka_position_hold(position, &pending, ctl_clock_wall_ms()))))
			error = KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
	}
	return error;
}

/* The review for which a query waits may evict the member, so each attempt checks that member. */
static enum kafka_step ask(struct kafka_query *query, const struct dp_question *question)
{
	struct kafka_request *request = query->fanout->request;
	const struct kafka_commit_in_transaction_request *in = request->in;
	struct kafka_committed_partition *result = query->item->out;
	const struct commit *commit = request->state;

	result->error = validate(request);
	if (result->error == KAFKA_OK && result == &commit->home)
		result->error = hold(request, false);
	if (result->error == KAFKA_OK &&
	    (!kafka_request_may_wait(request, TIMEOUT_NS) ||
	     kafka_topics_is_offline(&request->gateway->topics, question->group)))
		result->error = KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
	if (result->error != KAFKA_OK)
		return KAFKA_FINISHED;
	if (result == &commit->home) {
		return kafka_positions_admit(
			       kafka_group_lookup(&request->gateway->groups, in->group),
			       commit->transaction->id)
			       ? claim(query, question)
			       : KAFKA_LATER;
	}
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
	struct commit *commit = request->state;

	if (answer->error == QR_OK && wanted != NULL && kafka_commit_must_read(query)) {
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
		result->error = kafka_connection_abort_error(request->connection);
	} else if (wanted == NULL && !commit->has_held) {
		result->error = hold(request, true);
		commit->has_held = true;
		return result->error != KAFKA_OK;
	} else if (wanted != NULL && in->generation >= 0) {
		kafka_position_committed(&request->gateway->groups, in->group,
					 query->item->location.group, (qr_offset)wanted->offset);
	}
	return true;
}

/* The group's home takes part in place of the offline partitions whose offsets change. */
static void add_participants(struct commit *commit, struct qr_span group)
{
	const struct kafka_gateway *gateway = commit->fanout->request->gateway;
	const struct quorate_partition *home = kafka_commit_home(&gateway->topics, group);
	struct kafka_item **link = &commit->fanout->waiting;

	for (struct kafka_item *item = *link; item != NULL; item = *link) {
		const struct kafka_commit_partition *wanted = item->in;
		struct kafka_committed_partition *result = item->out;
		qr_group partition = item->location.group;
		struct kafka_position *position =
			kafka_position_find(&gateway->groups, group, partition);
		struct qr_note note;

		if (wanted->offset >= 0 && !kafka_topics_is_offline(&gateway->topics, partition) &&
		    (position == NULL || position->pending == NULL)) {
			kafka_transaction_add(commit->transaction, partition);
			link = &item->next;
			continue;
		}
		*link = item->next;
		note = kafka_commit_note(wanted->metadata);
		if (wanted->offset < 0) {
			result->error = KAFKA_OFFSET_OUT_OF_RANGE;
		} else if (!kafka_position_has(position, wanted->offset, &note) ||
			   !kafka_position_is_durable(position)) {
			item->next = commit->held;
			commit->held = item;
		}
	}
	if (commit->held != NULL && home != NULL) {
		kafka_transaction_add(commit->transaction, home->group);
		kafka_fanout_add(commit->fanout, home, NULL, &commit->home);
	} else if (commit->held != NULL) {
		commit->home.error = KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
	}
}

/** Returns false while a held offset is not durable. A reload of the group may have lost one. */
static bool finish_holding(struct commit *commit, struct qr_span group)
{
	struct kafka_request *request = commit->fanout->request;

	for (struct kafka_item *item = commit->held; item != NULL && commit->home.error == KAFKA_OK;
	     item = item->next) {
		const struct kafka_commit_partition *wanted = item->in;
		struct kafka_position *position =
			kafka_position_find(&request->gateway->groups, group, item->location.group);

		if (position == NULL || !kafka_position_awaits(position, commit->transaction->id) ||
		    position->pending->offset < wanted->offset ||
		    !kafka_request_may_wait(request, TIMEOUT_NS)) {
			commit->home.error = KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
		} else if (!kafka_position_is_durable(position)) {
			return false;
		}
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

	for (uint32_t t = 0; commit->fanout == NULL && t < in->topics.count; t++) {
		for (uint32_t p = 0; p < in->topics.at[t].partitions.count; p++) {
			if (kafka_request_awaits(request, in->topics.at[t].name,
						 in->topics.at[t].partitions.at[p].index))
				return false;
		}
	}
	if (commit->fanout == NULL) {
		commit->fanout = kafka_fanout_create(request, &plan);
		commit->transaction = kafka_transaction_create(
			request, &producer,
			producer.is_bumping ? KAFKA_GOAL_BEGIN : KAFKA_GOAL_CONTINUE);
		kafka_commits_add(commit->fanout, in->group, &in->topics, &out->topics);
		if (commit->fanout->waiting == NULL)
			return true;
		add_participants(commit, in->group);
		error = validate(request);
	}
	if (error == KAFKA_OK) {
		if (!kafka_transaction_run(commit->transaction))
			return false;
		error = commit->transaction->error;
	}
	if (error == KAFKA_OK) {
		if (!kafka_fanout_run(commit->fanout) || !finish_holding(commit, in->group))
			return false;
		error = validate(request);
	}
	if (error == KAFKA_OK)
		error = commit->home.error;
	(void)kafka_results_replace(
		&out->topics, KAFKA_OK,
		(int16_t)(error == KAFKA_PRODUCER_FENCED ? KAFKA_INVALID_PRODUCER_EPOCH : error));
	return true;
}

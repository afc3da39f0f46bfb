/*
 * Answers STEP, with which resolvers decide and finish transactions (docs/formats/transactions.md).
 *
 * A step that needs a write makes it, and is answered with BUSY until the write is committed. So no
 * client waits in a table, and a repeat changes nothing. "There is no part" is only true of a
 * current leader, so every other answer waits for the confirmation that TAIL uses (tail.c). A Kafka
 * producer waits for each relayed step, so such a step waits there for its write instead.
 */
#include "consensus/base/crc.h"
#include "dataplane/node/clients/clients.h"
#include "dataplane/node/group/life.h"
#include "dataplane/node/leader/leader.h"

enum qr_error dp_steps_write(struct dp_core *core, struct dp_group *group,
			     const struct wire_part *header, uint64_t subject)
{
	uint8_t body[WIRE_PART_HEADER_MAX];
	struct qr_writer writer = qr_writer_over(body, sizeof(body));
	struct store_chunk chunk = {.count = 1, .kind = WIRE_CHUNK_PART, .subject = subject};
	enum qr_error error = dp_append_refusal(core, group, true);

	wire_put_part(&writer, header);
	chunk.body_bytes = (uint32_t)qr_writer_size(&writer);
	chunk.crc = qr_crc32c(0, body, chunk.body_bytes);
	if (error == QR_OK)
		error = dp_chunks_append_part(core, group, header, &chunk, body);
	if (error != QR_OK)
		return error;
	dp_append_flush(core, group); /* no records may share an entry that uses the reserve */
	dp_group_touch(group);
	return QR_OK;
}

enum qr_error dp_steps_mark(struct dp_core *core, struct dp_group *group,
			    const struct dp_transaction *part, enum wire_step_op op)
{
	struct wire_part header = {
		.id = {part->home, part->key.transactor, part->key.number},
		.op = op == WIRE_STEP_COMMIT || op == WIRE_STEP_FINISH ? WIRE_PART_COMMIT
								       : WIRE_PART_ABORT,
		.expected = WIRE_ANY_OFFSET,
		.forget_count = op == WIRE_STEP_FINISH,
		.forgets = {part->key.number},
	};
	enum qr_error error;

	if (op == WIRE_STEP_WITHDRAW)
		header.op = WIRE_PART_WITHDRAW;
	error = dp_steps_write(core, group, &header, part->key.subject);
	return error == QR_OK ? QR_BUSY : error;
}

static struct dp_transaction_key key_of(const struct wire_step *step)
{
	return (struct dp_transaction_key){step->id.transactor, step->id.number, step->subject};
}

static bool needs_mark(const struct dp_transaction *part, enum wire_step_op op)
{
	if (part->marked != 0)
		return op == WIRE_STEP_FINISH;
	return op != WIRE_STEP_LOOK && op != WIRE_STEP_LIST &&
	       (op != WIRE_STEP_PROBE || part->prepared == 0);
}

/** Answer from the committed state. Errors: QR_AGAIN  the step needs a write first; QR_BUSY. */
static enum qr_error judge(const struct dp_group *group, const struct wire_step *step,
			   struct wire_step_reply *reply)
{
	const struct dp_transactions *table = &group->partition->transactions;
	const struct dp_transaction_key key = key_of(step);
	bool is_relayed = step->subject == WIRE_RELAYED_SUBJECT;
	const struct dp_transaction *part =
		is_relayed ? dp_relayed_find(group, step) : dp_transactions_find(table, &key);
	const struct dp_transaction_key *latest;
	enum qr_error error = dp_leader_readiness(group);

	if (error != QR_OK)
		return error;
	if (is_relayed)
		dp_relayed_describe(group, step, part, reply);
	if (part != NULL) {
		if (!dp_transaction_is_applied(part, group->partition->applied))
			return QR_BUSY;
		reply->state = dp_transaction_state(part);
		if (dp_transaction_may_commit(part) && step->op != WIRE_STEP_LIST)
			reply->participants = dp_participants_page(part, step->page);
		return needs_mark(part, step->op) ? QR_AGAIN : QR_OK;
	}
	latest = dp_transactions_outcome(table, &key);
	if (latest != NULL && latest->subject == WIRE_RELAYED_SUBJECT &&
	    step->id.home == group->config.group) {
		reply->state = WIRE_TRANSACTION_FORGOTTEN; /* a memo has no number */
		return QR_OK;
	}
	if (latest != NULL && latest->number >= key.number) {
		reply->state = latest->number == key.number ? WIRE_TRANSACTION_COMMITTED
							    : WIRE_TRANSACTION_FORGOTTEN;
		return QR_OK;
	}
	reply->state = key.number <= table->outcomes.dropped_number ? WIRE_TRANSACTION_FORGOTTEN
								    : WIRE_TRANSACTION_ABORTED;
	if (step->op == WIRE_STEP_PROBE &&
	    dp_sessions_find_transactor(group->sessions, key.transactor, 0) != DP_SESSION_NONE)
		return QR_AGAIN;
	return QR_OK;
}

/** Expire the transactor's sessions. Errors: QR_BUSY  that is under way; QR_DENIED. */
static enum qr_error bar(struct dp_group *group, uint64_t transactor, bool may_append)
{
	uint32_t row = dp_sessions_find_transactor(group->sessions, transactor, 0);

	while (row != DP_SESSION_NONE) {
		if (!may_append && !dp_sessions_is_guest(group->sessions, row))
			return QR_DENIED;
		dp_sessions_note_left(group->sessions, row);
		group->leader.wants_expiries = group->leader.has_urgent_expiries = true;
		dp_group_touch(group);
		row = dp_sessions_find_transactor(group->sessions, transactor, row + 1);
	}
	return QR_BUSY;
}

/** True if the partition knows more of the transaction than the key's subject may see. */
static bool is_of_stranger(const struct dp_transactions *table, struct dp_transaction_key key)
{
	const struct dp_transaction_key *own = dp_transactions_outcome(table, &key);

	if (dp_transactions_find(table, &key) != NULL || (own != NULL && own->number >= key.number))
		return false;
	key.subject = 0;
	return dp_transactions_find(table, &key) != NULL ||
	       dp_transactions_outcome(table, &key) != own;
}

/** A transactor's own verdicts come as chunks. A client's step forces one, or settles a doubt. */
static enum qr_error mark_audited(struct dp_core *core, struct dp_group *group,
				  const struct dp_transaction *part, enum wire_step_op op,
				  const struct dp_address *from)
{
	bool commits = op == WIRE_STEP_COMMIT || op == WIRE_STEP_FINISH;
	bool was_undecided = part->marked == 0;
	qr_index before = group->partition->last;
	enum qr_error error = dp_steps_mark(core, group, part, op);

	if (was_undecided && group->partition->last > before) {
		dp_denials_note_change(core, commits ? DP_DENIAL_COMMIT : DP_DENIAL_ABORT, from,
				       group->config.name, NULL);
	}
	return error;
}

static enum qr_error take_step(struct dp_core *core, struct dp_group *group, struct wire_step *step,
			       const struct dp_address *from)
{
	const struct dp_transactions *table = &group->partition->transactions;
	unsigned rights = dp_callers_rights(core, from, group->config.name);
	const struct dp_transaction *part;
	struct wire_step_reply reply;
	struct dp_transaction_key key;
	enum qr_error error;

	if ((rights & SEAL_ADMIN) == 0 && step->op != WIRE_STEP_LOOK) {
		step->subject = dp_callers_subject(core, from);
		if (step->op > WIRE_STEP_ABORT || step->subject == WIRE_RELAYED_SUBJECT ||
		    is_of_stranger(table, key_of(step)))
			return QR_DENIED;
	}
	if (step->op == WIRE_STEP_JOIN)
		return dp_relayed_join(core, group, step);
	error = judge(group, step, &reply);
	if (error == QR_OK && step->op == WIRE_STEP_FINISH &&
	    step->subject == WIRE_RELAYED_SUBJECT && step->id.home != group->config.group &&
	    reply.state == WIRE_TRANSACTION_ABORTED)
		return dp_relayed_mark_empty(core, group, &step->id);
	if (error != QR_AGAIN)
		return error;
	key = key_of(step);
	part = dp_transactions_find(table, &key);
	return part != NULL
		       ? mark_audited(core, group, part, step->op, from)
		       : bar(group, key.transactor, (rights & (SEAL_APPEND | SEAL_ADMIN)) != 0);
}

void dp_steps_reply(struct dp_core *core, const struct dp_group *group,
		    const struct wire_step *step, enum qr_error status, struct dp_address to)
{
	struct dp_reply *reply = dp_reply_post(core, DP_REPLY_STEP, group->config.group, to);

	if (reply != NULL)
		reply->step = (struct dp_step_answer){*step, status, group->status->term};
}

void dp_steps_request(struct dp_core *core, struct dp_group *group, struct wire_step step,
		      struct dp_address from)
{
	qr_index before = group->partition->last;
	enum qr_error error = take_step(core, group, &step, &from);
	qr_index written = group->partition->last > before ? group->partition->last : 0;

	if (error == QR_BUSY && written != 0 && step.subject == WIRE_RELAYED_SUBJECT &&
	    step.op != WIRE_STEP_JOIN)
		error = QR_OK;
	if (error == QR_OK) {
		dp_tail_confirm(core, &(struct dp_tail){.group = group,
							.to = from,
							.step = step,
							.written = written});
	} else {
		dp_steps_reply(core, group, &step, error, from);
	}
}

void dp_steps_put(struct dp_core *core, struct qr_writer *writer, const struct dp_reply *queued)
{
	const struct dp_step_answer *answer = &queued->step;
	const struct dp_group *group = dp_core_find_group(core, queued->group);
	struct wire_step_reply reply = {.request = answer->step.request, .status = answer->status};

	if (reply.status == QR_OK) {
		reply.status = group != NULL && group->status->term == answer->term
				       ? judge(group, &answer->step, &reply)
				       : QR_BUSY;
	}
	/*
	 * A committed part does not wait for a deleted home before it is forgotten. A node that
	 * still runs that home would take the forgotten part for a vote against the commit.
	 */
	if (reply.status == QR_OK && reply.state == WIRE_TRANSACTION_FORGOTTEN &&
	    answer->step.op == WIRE_STEP_PROBE && dp_core_is_deleted(core, answer->step.id.home))
		reply.status = QR_AGAIN;
	if (reply.status == QR_AGAIN)
		reply = (struct wire_step_reply){.request = reply.request, .status = QR_BUSY};
	if (reply.status == QR_NOT_LEADER && group != NULL)
		reply.leader = group->status->leader;
	wire_put_step_reply(writer, queued->group, &reply);
}

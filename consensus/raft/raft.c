/*
 * The group as a whole: its start, the step function, and the rules that hold for every message
 * before its kind is looked at.
 *
 *   role.c         hard state and roles              timer.c            the election timer
 *   vote.c         PreVote, elections                log.c              the own log, durability
 *   replicate.c    AppendEntries, the leader         progress.c         its view of a follower
 *   accept.c       AppendEntries, the follower       commit.c           what is decided
 *   heartbeat.c    leadership and commit             read.c             ReadIndex
 *   transfer.c     handing over                      tick.c             deadlines
 *   recall.c       without hard state                found.c            with nothing at all
 *   membership.c   which configuration is in force   replica.c          the contract for nodes
 *   gone.c         a hint that the leader is dead    invariants.c       what must always hold
 *   doubt.c        without the tail of its log
 *
 * One event changes one group and nothing else. All that must happen outside is in the effects, and
 * what must be durable before a message leaves is on the message. A crash between any two steps is
 * therefore a crash of the caller's carrying out: raft_init with what the store then holds.
 */
#include "consensus/raft/internal.h"

#include <string.h>

static void check_parameters(const struct qr_replica_parameters *parameters)
{
	QR_ASSERT(parameters->self >= 1 && parameters->self <= QR_NODE_MAX);
	QR_ASSERT(parameters->heartbeat_interval_ns > 0);
	QR_ASSERT(parameters->heartbeat_interval_ns <= parameters->election_timeout_ns / 3);
	QR_ASSERT(parameters->election_timeout_ns < (qr_ns)1 << 40);
	QR_ASSERT(parameters->priority <= 100);
}

/* NOLINTNEXTLINE(readability-function-size): runs and their count are one argument in two */
void raft_init(struct raft_group *group, const struct qr_replica_parameters *parameters,
	       const struct qr_recovered *recovered, const struct qr_term_run *runs,
	       uint32_t run_count, qr_ns now_ns)
{
	check_parameters(parameters);
	QR_ASSERT(qr_configuration_is_valid(&recovered->membership.configuration) ||
		  qr_configuration_is_waiting(&recovered->membership.configuration));
	QR_ASSERT(recovered->previous.index <= recovered->membership.index);
	QR_ASSERT(recovered->membership.index <= recovered->last);
	QR_ASSERT(recovered->commit <= recovered->last);
	memset(group, 0, sizeof(*group));
	group->parameters = *parameters;
	group->configuration = recovered->membership.configuration;
	group->configuration_index = recovered->membership.index;
	group->previous = recovered->previous;
	group->state = recovered->state;
	group->state_durable_generation = recovered->state.generation;
	group->role = QR_ROLE_FOLLOWER;
	group->now_ns = now_ns;
	group->ticked_ns = now_ns;
	group->generation = 1;
	group->last = recovered->last;
	group->commit = recovered->commit;
	group->matched = recovered->commit;
	QR_ASSERT(run_count == 0 ? group->last == 0 : runs[run_count - 1].first <= group->last);
	for (uint32_t r = 0; r < run_count; r++)
		qr_terms_append(&group->terms, runs[r].first, runs[r].term);
	group->durable.index = group->last;
	group->durable.term = raft_term_at(group, group->last);
	group->durable.generation = group->generation;
	QR_ASSERT(group->durable.term <= group->state.term);
	group->lease_until_ns = now_ns + parameters->election_timeout_ns;
	/* Until the first tick brings random bits, at least not all nodes alike. */
	group->random = (uint32_t)parameters->self * 0x9e3779b9u;
	raft_timer_arm(group);
	raft_timer_start(group);
	raft_found_init(group);
}

/* Scalars only: the arrays are counted, and large. */
static void clear_effects(struct qr_effects *effects)
{
	effects->save_state = false;
	effects->truncated = false;
	effects->truncate_to = 0;
	effects->appended = false;
	effects->write_first = 0;
	effects->write_last = 0;
	effects->generation = 0;
	effects->wants_snapshot = false;
	effects->snapshot_index = 0;
	effects->snapshot_term = 0;
	effects->commit_moved = false;
	effects->commit = 0;
	effects->role_changed = false;
	effects->wants_noop = false;
	effects->wants_leave = false;
	effects->message_count = 0;
	effects->read_count = 0;
}

static bool is_for_us(const struct raft_group *group, const struct qr_message *message)
{
	return message->to == group->parameters.self && message->from != group->parameters.self &&
	       message->from >= 1 && message->from <= QR_NODE_MAX &&
	       (message->term >= 1 || message->kind == QR_MESSAGE_RECALL ||
		message->kind == QR_MESSAGE_RECALL_REPLY) &&
	       message->term <= RAFT_TERM_MAX;
}

/*
 * A message of an older term changes nothing, but its sender is told: a leader that does not know
 * that it was replaced, or an asker that could otherwise neither win nor rejoin (etcd #8501).
 */
static void answer_stale(struct raft_group *group, const struct qr_message *message,
			 struct qr_effects *effects)
{
	switch (message->kind) {
	case QR_MESSAGE_PRE_VOTE:
	case QR_MESSAGE_VOTE:
		raft_vote_refuse(group, message, effects);
		break;
	case QR_MESSAGE_APPEND:
	case QR_MESSAGE_SNAPSHOT:
		raft_accept_refuse(group, message, effects);
		break;
	case QR_MESSAGE_HEARTBEAT:
		raft_heartbeat_answer(group, message->from, effects);
		break;
	case QR_MESSAGE_PRE_VOTE_REPLY:
	case QR_MESSAGE_VOTE_REPLY:
	case QR_MESSAGE_APPEND_REPLY:
	case QR_MESSAGE_HEARTBEAT_REPLY:
	case QR_MESSAGE_TIMEOUT_NOW:
	case QR_MESSAGE_PROMISE:
	case QR_MESSAGE_ADOPT:
		break;
	case QR_MESSAGE_PREPARE:
		paxos_acceptor_refuse(group, message, effects);
		break;
	case QR_MESSAGE_RECALL:
		raft_recall_answer(group, message, effects);
		break;
	case QR_MESSAGE_RECALL_REPLY:
		raft_recall_reply(group, message, effects);
		break;
	}
}

/*
 * PreVote speaks of a term that nobody is in yet: asking and granting move no term. Nor does
 * RECALL, which says only that its sender has forgotten its own.
 */
static bool moves_term(const struct qr_message *message)
{
	return message->kind != QR_MESSAGE_PRE_VOTE && message->kind != QR_MESSAGE_RECALL &&
	       !(message->kind == QR_MESSAGE_PRE_VOTE_REPLY && !message->reject);
}

/* What figure 2 says of terms, for all servers. True: the message is of this term, look at it. */
static bool admit(struct raft_group *group, const struct qr_message *message,
		  struct qr_effects *effects)
{
	bool asks = raft_asks_for_vote(message);

	if (message->term < group->state.term) {
		answer_stale(group, message, effects);
		return false;
	}
	if (asks && raft_vote_is_held_off(group, message) && !raft_gone_is_shared(group, message))
		return false;
	if (raft_gone_ignores(group, message))
		return false;
	if (message->term > group->state.term && moves_term(message))
		raft_role_follow(group, effects, message->term, 0);
	return true;
}

static void take_message(struct raft_group *group, const struct qr_message *message,
			 struct qr_effects *effects)
{
	if (!is_for_us(group, message)) {
		group->ignored++;
		return;
	}
	if (group->founding && !raft_found_admit(group, message, effects))
		return;
	if (raft_asks_for_vote(message))
		group->doubt.candidate = qr_nodes_of(message->from);
	if (!admit(group, message, effects))
		return;
	switch (message->kind) {
	case QR_MESSAGE_PRE_VOTE:
	case QR_MESSAGE_VOTE:
		raft_vote_request(group, message, effects);
		break;
	case QR_MESSAGE_PRE_VOTE_REPLY:
	case QR_MESSAGE_VOTE_REPLY:
		raft_vote_reply(group, message, effects);
		break;
	case QR_MESSAGE_APPEND:
		raft_accept_append(group, message, effects);
		break;
	case QR_MESSAGE_SNAPSHOT:
		raft_accept_snapshot(group, message, effects);
		break;
	case QR_MESSAGE_APPEND_REPLY:
		raft_replicate_reply(group, message, effects);
		break;
	case QR_MESSAGE_HEARTBEAT:
		raft_heartbeat_take(group, message, effects);
		break;
	case QR_MESSAGE_HEARTBEAT_REPLY:
		raft_heartbeat_reply(group, message, effects);
		break;
	case QR_MESSAGE_TIMEOUT_NOW:
		raft_transfer_timeout_now(group, message, effects);
		break;
	case QR_MESSAGE_RECALL:
		raft_recall_answer(group, message, effects);
		break;
	case QR_MESSAGE_RECALL_REPLY:
		raft_recall_reply(group, message, effects);
		break;
	case QR_MESSAGE_PREPARE:
		paxos_acceptor_prepare(group, message, effects);
		break;
	case QR_MESSAGE_PROMISE:
		paxos_proposer_promise(group, message, effects);
		break;
	case QR_MESSAGE_ADOPT:
		paxos_acceptor_supply(group, message, effects);
		break;
	}
}

void raft_step(struct raft_group *group, const struct qr_event *event, struct qr_effects *effects)
{
	clear_effects(effects);
	if (event->now_ns > group->now_ns)
		group->now_ns = event->now_ns;
	/* A poisoned store: dead to the others, and a read is sent elsewhere. */
	if (group->failed && event->kind != QR_EVENT_READ)
		return;
	switch (event->kind) {
	case QR_EVENT_TICK:
		raft_tick(group, event, effects);
		break;
	case QR_EVENT_MESSAGE:
		take_message(group, event->message, effects);
		break;
	case QR_EVENT_PROPOSE:
		raft_replicate_propose(group, event, effects);
		break;
	case QR_EVENT_ENTRIES_DURABLE:
		raft_log_durable(group, &event->position, effects);
		break;
	case QR_EVENT_STATE_DURABLE:
		raft_vote_state_durable(group, event->state_generation, effects);
		break;
	case QR_EVENT_COMMITTED:
		raft_commit_told(group, &event->position, effects);
		break;
	case QR_EVENT_PEER_GONE:
		raft_gone_hint(group, event, effects);
		break;
	case QR_EVENT_READ:
		raft_read_request(group, event->context, effects);
		break;
	case QR_EVENT_TRANSFER:
		raft_transfer_request(group, event->peer, effects);
		break;
	case QR_EVENT_ABSTAIN:
		raft_vote_abstain(group, event->until_ns, effects);
		break;
	case QR_EVENT_GIVE_UP:
		raft_doubt_give_up(group, event->nodes, effects);
		break;
	case QR_EVENT_STORAGE_FAILED:
		raft_role_fail(group, effects);
		break;
	}
	if (group->state.amnesia)
		raft_recall_try(group, effects);
	if (raft_is_in_doubt(group))
		raft_doubt_try(group, effects);
	raft_membership_settle(group, effects);
	QR_ASSERT(!effects->wants_snapshot || raft_source(group) != 0);
}

/*
 * A replica that has lost its hard state: it does not know for whom it voted, nor what it
 * acknowledged. Both may be counted already, or still be on their way.
 *
 * Until it is safe again it neither stands nor votes, and says in every message that it counts for
 * nothing; leaders fill it like a learner. Its log is empty at first: what it had cannot be judged
 * without the hard state, and is of no use to a quorum.
 *
 * When it counts again
 *   1. Every other voter has told its term, when it was asked after the loss (`round`). A vote was
 *      given in a term that its candidate was in, on stable media, before it asked; an entry was
 *      acknowledged to a leader in that leader's term. So no promise is of a later term than the
 *      highest of those told, which this replica enters like any other. A majority will not do: the
 *      one candidate that has the vote may be the one that was not asked (Michael et al.,
 *      "Recovering Shared Objects Without Stable Storage", 2017, of Viewstamped Replication).
 *      Its own candidacies are over: requests name the life that asks, and so do grants (vote.c).
 *      Voters are those of the configuration in force. While that is not committed, those of the
 *      one before it, too; once it is, that was without this replica, and whoever stands without
 *      having it finds a voter in every quorum that has it. Under Raft that voter refuses. Under
 *      Paxos the proposer adopts the configuration, and with that all its promises lapse
 *      (paxos/proposer.c). A node that the configuration removes is not asked. It stands only under
 *      Raft, where it has the configuration only as the leader that appended it; so it lacks the
 *      entry of rule 2, and is refused. A replica that was told of no configuration yet
 *      (qr_configuration_is_waiting) may have been in the life that it lost, and waits.
 *   2. The leader of the term that it is in has committed an entry of that term, and all up to
 *      there is on stable media here. Whatever was committed with this replica's help is part of
 *      it: the leader was elected with a vote that came from there (Leader Completeness).
 *   3. So is everything of that term that anybody had when it was asked: its leader may have
 *      committed that with acknowledgements from before the loss, and have restarted since. What
 *      it commits after it was asked, it commits without them.
 *
 * Several losses at once
 *   A voter that has lost its hard state too cannot tell its term. But its answer shows that its
 *   candidacies and its leadership are over, so only a term that it has won still matters. An
 *   election quorum has entered that term, and a commit quorum has all that it committed. Rules 1
 *   and 3 therefore hold if an election quorum of intact voters answers, because that meets both.
 *   They must be asked after the other loss is known: until then, that voter could still win.
 *
 * A replica that has lost only the tail of its log asks in the same way (doubt.c).
 *
 * The transport's part: once a message of a restarted replica was delivered, none from before is.
 *
 * A crash begins it anew: that the hard state is lost is part of the hard state.
 */
#include "consensus/raft/internal.h"

static qr_nodes other_voters(const struct raft_group *group)
{
	const struct qr_configuration *previous = &group->previous.configuration;
	qr_nodes voters = group->configuration.voters | group->configuration.voters_outgoing;

	if (group->commit < group->configuration_index)
		voters |= previous->voters | previous->voters_outgoing;
	return voters & ~qr_nodes_of(group->parameters.self);
}

/* Ask who has not answered. */
void raft_recall_tick(struct raft_group *group, struct qr_effects *effects)
{
	qr_nodes voters = other_voters(group) & ~group->recalled;

	QR_ASSERT(group->role == QR_ROLE_FOLLOWER);
	if (group->now_ns < group->recall_at_ns)
		return;
	if (group->recall_round == 0)
		group->recall_round = (uint64_t)group->random << 32 | (uint32_t)group->now_ns | 1;
	group->recall_at_ns = group->now_ns + group->parameters.heartbeat_interval_ns;
	if (raft_is_in_doubt(group))
		voters = raft_doubt_tick(group, effects);
	while (voters != 0) {
		struct qr_message *request =
			raft_send(group, effects, QR_MESSAGE_RECALL, qr_nodes_take(&voters));

		request->round = group->recall_round;
		request->reject = raft_is_in_doubt(group);
	}
}

/* RECALL of any term. */
void raft_recall_answer(struct raft_group *group, const struct qr_message *request,
			struct qr_effects *effects)
{
	struct qr_message *reply =
		raft_send(group, effects, QR_MESSAGE_RECALL_REPLY, request->from);
	struct raft_progress *progress = raft_progress_find(group, request->from);

	reply->round = request->round;
	reply->index = group->last;
	reply->log_term = raft_term_at(group, group->last);
	reply->reject = raft_is_in_doubt(group);
	raft_found_tell(group, reply);
	if (request->reject)
		raft_doubt_tell(group, reply);
	if (progress != NULL && !raft_supplies(group) && progress->recall_round != request->round) {
		progress->recall_round = request->round;
		raft_progress_forget(group, progress);
	}
}

/* Another voter has lost its hard state too. The answers so far may be from before its loss. */
static void note_other_loss(struct raft_group *group, qr_node node)
{
	if (qr_nodes_has(group->also_lost | group->recalled, node))
		return;
	group->also_lost |= qr_nodes_of(node);
	group->recalled = 0;
	group->recall_round += 2; /* it stays odd, and so is never 0 */
}

/* RECALL_REPLY: of this term, which it may have brought, or of an older one. */
void raft_recall_reply(struct raft_group *group, const struct qr_message *reply,
		       struct qr_effects *effects)
{
	if (reply->round != group->recall_round)
		return;
	if (raft_is_in_doubt(group))
		raft_doubt_reply(group, reply, effects);
	/* A sender in doubt cannot tell what it has acknowledged, until a leader has filled it. */
	if (!group->state.amnesia || reply->reject)
		return;
	if (raft_recall_is_from_lost(reply)) {
		note_other_loss(group, reply->from);
		return;
	}
	group->recalled |= qr_nodes_of(reply->from);
	if (reply->log_term > group->recall_term) {
		group->recall_term = reply->log_term;
		group->recall_index = reply->index;
	} else if (reply->log_term == group->recall_term) {
		group->recall_index = raft_max(group->recall_index, reply->index);
	}
}

/* Rule 1: the voters that must still tell their term. */
qr_nodes raft_recall_awaits(const struct raft_group *group)
{
	qr_nodes missing = other_voters(group) & ~group->recalled;
	bool has_quorum =
		qr_configuration_has_quorum(&group->configuration, group->recalled) &&
		(group->commit >= group->configuration_index ||
		 qr_configuration_has_quorum(&group->previous.configuration, group->recalled));

	if (has_quorum || (missing & ~group->also_lost) != 0)
		return missing & ~group->also_lost;
	return missing;
}

/* Whether it counts again: the rules are at the head of this file. */
void raft_recall_try(struct raft_group *group, struct qr_effects *effects)
{
	qr_index until = group->recall_term == group->state.term ? group->recall_index : 0;

	QR_ASSERT(group->state.amnesia);
	if (group->failed || group->leader == 0 ||
	    qr_configuration_is_waiting(&group->configuration) || raft_recall_awaits(group) != 0)
		return;
	if (group->commit == 0 || raft_term_at(group, group->commit) != group->state.term)
		return;
	if (group->durable.index < raft_max(until, group->commit) || group->matched < until)
		return;
	raft_role_remember(group, effects);
}

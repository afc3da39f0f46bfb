/*
 * A replica whose recovery has cut off entries that it may have acknowledged. See Alagappan et al.,
 * "Protocol-Aware Recovery for Consensus-Based Storage" (FAST 2018).
 *
 * `state.doubt` is an upper bound for every lost entry that is, or can still be, committed with
 * this replica's acknowledgement. The replica follows and acknowledges as usual. In elections it
 * behaves as if its log ended at the bound: it supports only candidates whose logs cover the bound,
 * and does not stand. The doubt ends when its own durable log covers the bound.
 *
 * After a torn write, no log may reach that far. So the replica asks the voters with RECALL
 * (recall.c), and lowers the bound:
 *
 *   1. To the log of a replica that has led the bound's term, or a later one, since its own start.
 *      That log has all entries of its own term, and all committed ones of earlier terms.
 *   2. To the highest log of the voters, once the intact ones that have answered meet every commit
 *      quorum. One of them has each committed entry.
 *   3. To the highest log of the voters, once all have answered. No voter has any later entry, so
 *      waiting gains nothing. This lets a cluster start after a power cut has torn every log.
 *
 * Under rules 2 and 3, an answer counts only if its term is above the bound's. Otherwise its sender
 * could accept a lost entry afterwards, and the old leader could commit that entry with this
 * replica's old acknowledgement. The replica raises the term itself if necessary.
 *
 * The lost entries may have changed the members, so the voters are those of the highest log. If
 * that log ends in a joint configuration, either half may have committed them alone: the incoming
 * one after it, or the outgoing one under a leader that never had it.
 *
 * Only damage leaves a bound of QR_INDEX_UNKNOWN. A sole voter with that bound would reuse
 * acknowledged offsets, so it waits for an operator.
 *
 * An operator may give up the logs of absent voters, and rule 3 then holds without them. That can
 * lose committed entries. A voter that returns with such entries accepts nothing after them, and
 * acknowledges nothing (accept.c).
 *
 * Candidates need not know of any of this. A crash keeps the bound, and the replica asks again.
 */
#include "consensus/raft/internal.h"

bool raft_doubt_allows(const struct raft_group *group, const struct qr_message *request)
{
	return qr_log_end_covers((struct qr_log_end){request->log_term, request->index},
				 group->state.doubt);
}

static struct qr_log_end own_end(const struct raft_group *group)
{
	return (struct qr_log_end){raft_term_at(group, group->last), group->last};
}

static void lower_bound(struct raft_group *group, struct qr_log_end end, struct qr_effects *effects)
{
	if (!qr_log_end_covers(end, group->state.doubt))
		raft_role_record_doubt(group, end, effects);
}

/* Add what a replica in doubt needs to know to a RECALL_REPLY. */
void raft_doubt_tell(const struct raft_group *group, struct qr_message *reply)
{
	const struct qr_configuration *configuration = &group->configuration;

	reply->commit = group->led_term;
	reply->last = configuration->voters;
	reply->next_term = configuration->voters_outgoing;
	reply->hint_index = configuration->rules.commit_quorum;
	reply->hint_term = configuration->rules.commit_quorum_outgoing;
}

/* Replicas on standby name no voters. */
static struct qr_configuration told_configuration(const struct raft_group *group,
						  const struct qr_message *reply)
{
	struct qr_configuration told = {
		.voters = reply->last,
		.voters_outgoing = reply->next_term,
		.rules.commit_quorum = (uint8_t)reply->hint_index,
		.rules.commit_quorum_outgoing = (uint8_t)reply->hint_term,
	};

	return qr_configuration_is_valid(&told) ? told : group->configuration;
}

/* RECALL_REPLY to this replica's question. */
void raft_doubt_reply(struct raft_group *group, const struct qr_message *reply,
		      struct qr_effects *effects)
{
	struct raft_survey *survey = &group->doubt.survey;
	struct qr_configuration configuration = told_configuration(group, reply);
	struct qr_log_end end = {reply->log_term, reply->index};
	qr_nodes from = qr_nodes_of(reply->from);

	if ((end.term == 0) != (end.index == 0)) {
		group->ignored++;
		return;
	}
	survey->answered |= from;
	if (raft_recall_is_from_lost(reply)) {
		survey->fenced |= from;
		survey->damaged |= from;
		return;
	}
	if (reply->reject)
		survey->damaged |= from;
	if (reply->term > group->state.doubt.term) {
		survey->fenced |= from;
	} else if (group->state.term > group->state.doubt.term) {
		raft_heartbeat_answer(group, reply->from, effects); /* RECALL moves no term */
	}
	if (qr_log_end_covers(end, survey->highest)) {
		survey->highest = end;
		survey->configuration = configuration;
	}
	/*
	 * A removed voter may never lead again, and what it helped to commit is on the new voters.
	 */
	if (qr_configuration_is_voter(&configuration, reply->from) &&
	    qr_log_end_covers(end, survey->bound))
		survey->bound = end;
	if (reply->commit >= group->state.doubt.term) {
		lower_bound(group, end, effects);
	} else if (reply->from == group->leader) {
		survey->leader_cannot_tell = true;
	}
}

static const struct qr_configuration *newest_configuration(const struct raft_group *group)
{
	const struct raft_survey *survey = &group->doubt.survey;

	if (survey->configuration.voters != 0 && qr_log_end_covers(survey->highest, own_end(group)))
		return &survey->configuration;
	return &group->configuration;
}

static qr_nodes other_voters(const struct raft_group *group)
{
	const struct qr_configuration *configuration = newest_configuration(group);

	return (configuration->voters | configuration->voters_outgoing) &
	       ~qr_nodes_of(group->parameters.self);
}

/* Rules 2 and 3. */
static bool are_enough(const struct raft_group *group, qr_nodes answered)
{
	const struct qr_configuration *configuration = newest_configuration(group);
	qr_nodes intact = answered & ~group->doubt.survey.damaged;

	if (qr_configuration_is_waiting(configuration))
		return false;
	return qr_configuration_meets_commits(configuration, intact) ||
	       (other_voters(group) & ~answered & ~group->doubt.given_up) == 0;
}

/* A new term deposes the leader. That is needed only if its release does not know rule 1. */
static bool may_raise_term(const struct raft_group *group)
{
	return group->state.term == group->state.doubt.term && group->state.term < RAFT_TERM_MAX &&
	       (group->leader == 0 || !raft_hears_a_leader(group, group->now_ns) ||
		group->doubt.survey.leader_cannot_tell);
}

/* Act on the answers so far. Returns the nodes to ask next. */
qr_nodes raft_doubt_tick(struct raft_group *group, struct qr_effects *effects)
{
	struct raft_doubt *doubt = &group->doubt;
	struct raft_survey *survey = &doubt->survey;
	/*
	 * If this log is far behind, only a candidate or the leader may know today's voters. The
	 * question also tells the leader to send the lost entries again.
	 */
	qr_nodes asked = other_voters(group) | doubt->candidate |
			 (group->leader != 0 ? qr_nodes_of(group->leader) : 0);

	doubt->awaits = other_voters(group) & ~survey->answered & ~doubt->given_up;
	if (other_voters(group) == 0 && group->state.doubt.index == QR_INDEX_UNKNOWN &&
	    !qr_nodes_has(doubt->given_up, group->parameters.self)) {
		doubt->awaits = qr_nodes_of(group->parameters.self);
	} else if (are_enough(group, survey->fenced)) {
		lower_bound(group, survey->bound, effects);
	} else if (are_enough(group, survey->answered) && may_raise_term(group)) {
		raft_role_follow(group, effects, group->state.term + 1, 0);
	}
	/* Old answers stay safe, but a crash may have shortened the highest log since. */
	if (group->now_ns >= survey->ends_ns) {
		*survey = (struct raft_survey){
			.ends_ns = group->now_ns + 2 * group->parameters.election_timeout_ns};
	}
	return raft_is_in_doubt(group) ? asked & ~survey->fenced : 0;
}

/* GIVE_UP. The next tick acts on it. After a crash, the operator may have to repeat it. */
void raft_doubt_give_up(struct raft_group *group, qr_nodes nodes, struct qr_effects *effects)
{
	qr_nodes self = qr_nodes_of(group->parameters.self);

	if (raft_is_in_doubt(group)) {
		group->doubt.given_up |= nodes & group->doubt.awaits;
		group->doubt.awaits &= ~nodes;
	} else if (group->state.amnesia && nodes == self && group->configuration.voters == self &&
		   group->configuration.voters_outgoing == 0) {
		raft_role_remember(group, effects);
	}
}

/* After every step in doubt. */
void raft_doubt_try(struct raft_group *group, struct qr_effects *effects)
{
	struct qr_log_end durable = {group->durable.term, group->durable.index};

	if (!group->failed && qr_log_end_covers(durable, group->state.doubt))
		raft_role_record_doubt(group, (struct qr_log_end){0}, effects);
}

/*
 * A hint that the leader's process is gone: its followers elect another one without waiting for
 * the election timeout. Not in the paper; docs/internals/raft-deviations.md.
 *
 * The hint is not proved, and anybody may forge it. It changes when a replica asks and whom it
 * ignores, never what a vote means, and no read rests on the lease (read.c): safety does not depend
 * on it. Requests and replies name the leader that their sender takes for gone, and while the lease
 * of that leader runs, a replica deals only with those that name it too. So a leader is deposed
 * early only by a quorum in which each had a hint of its own.
 *
 * All that get the hint sound out at once. To keep them from splitting the vote, a replica that
 * could stand itself grants only to a better one, and then withdraws. Better is the longer log,
 * then the higher priority, then chance, which spreads the groups of a dead node over the others.
 * Who asked too early was ignored, so it asks again when the other one asks, and after pauses that
 * double. All of this ends when a leader is heard, and after an election timeout at the latest.
 */
#include "consensus/raft/internal.h"

#define PAUSES_A_HEARTBEAT 16 /* the first pause; a heartbeat interval is many round trips */

/* The leader that this replica takes for gone; 0: none. */
static qr_node gone(const struct raft_group *group)
{
	return group->now_ns < group->gone.until_ns ? group->gone.leader : 0;
}

void raft_gone_hint(struct raft_group *group, const struct qr_event *event,
		    struct qr_effects *effects)
{
	const struct qr_replica_parameters *parameters = &group->parameters;

	if (group->role != QR_ROLE_FOLLOWER || group->leader == 0 || group->leader != event->peer ||
	    gone(group) != 0)
		return;
	group->gone = (struct raft_gone){
		.leader = group->leader,
		.until_ns = group->now_ns + parameters->election_timeout_ns,
		.pause_ns = parameters->heartbeat_interval_ns / PAUSES_A_HEARTBEAT + 1,
		.rank = (uint64_t)parameters->priority << 40 | (uint64_t)event->random << 8 |
			parameters->self,
	};
	if (raft_vote_may_stand(group))
		raft_vote_sound_out(group, effects);
}

/* Of a request for a vote, or a reply to one. */
void raft_gone_tell(const struct raft_group *group, struct qr_message *message)
{
	message->hint_index = gone(group);
	message->commit = gone(group) != 0 ? group->gone.rank : 0;
}

/* The sender of a request for a vote, or of a reply, has had the same hint. */
bool raft_gone_is_shared(const struct raft_group *group, const struct qr_message *message)
{
	return gone(group) != 0 && message->hint_index == gone(group);
}

/* A reply to a question that only the hint made this replica ask, from one that had none. */
bool raft_gone_ignores(const struct raft_group *group, const struct qr_message *message)
{
	return message->kind == QR_MESSAGE_PRE_VOTE_REPLY && gone(group) != 0 &&
	       group->now_ns < group->lease_until_ns && !raft_gone_is_shared(group, message);
}

/* This replica would rather stand itself than grant a PRE_VOTE. */
bool raft_gone_outranks(const struct raft_group *group, const struct qr_message *request)
{
	qr_term last_term = raft_term_at(group, group->last);

	if (!raft_gone_is_shared(group, request) || !raft_vote_may_stand(group))
		return false;
	if (request->log_term != last_term)
		return last_term > request->log_term;
	if (request->index != group->last)
		return group->last > request->index;
	return group->gone.rank > request->commit;
}

/* It has sounded out, or lost a vote: the next attempt comes after a pause, not after a timeout. */
void raft_gone_hurry(struct raft_group *group)
{
	qr_ns pause_ns = group->gone.pause_ns;
	qr_ns at_ns = group->now_ns + pause_ns + ((pause_ns * (group->random >> 16)) >> 16);

	if (gone(group) == 0 || at_ns >= group->election_at_ns)
		return;
	group->election_at_ns = at_ns;
	group->gone.pause_ns *= 2;
}

/* Who will not answer a candidate, so that a split vote is seen to be lost. */
qr_nodes raft_gone_silent(const struct raft_group *group)
{
	return group->role == QR_ROLE_CANDIDATE && gone(group) != 0 ? qr_nodes_of(gone(group)) : 0;
}

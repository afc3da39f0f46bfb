/*
 * Elections: sounding out (PreVote, thesis §9.6), standing and voting (Raft §5.2, §5.4.1).
 *
 * A timeout first asks whether a quorum *would* vote: nothing durable changes, the term does not
 * grow, a replica that cannot win disturbs nobody. Only then the term grows and votes are asked
 * for.
 *
 * Durability: a vote, the own included, counts and leaves only once (term, vote) is on stable
 * media. Requests and replies name the generation; the own vote waits for STATE_DURABLE. So no
 * crash at any line can make a replica vote twice in one term.
 *
 * Leader stickiness: within an election timeout of hearing a leader, requests are not even
 * considered (thesis §4.2.3, §6.2), unless the leader itself asked for the election (transfer),
 * or both sides have a hint that it is gone (gone.c).
 * Together with PreVote this could lock out a replica that came back with a higher term, so stale
 * requests and stale leaders are always told the current term (etcd #8501): see raft.c.
 *
 * A learner does not stand, nor does a replica whose store hangs or failed, and one that has lost
 * its hard state neither stands nor votes (recall.c). But a learner, or a replica that finds itself
 * in no configuration, votes like any other: whoever asks knows a later one perhaps, of which it is
 * a voter, and that may be the vote which decides (membership.c).
 */
#include "consensus/raft/internal.h"

bool raft_vote_may_stand(const struct raft_group *group)
{
	if (raft_is_in_doubt(group))
		return false;
	return !group->failed && !group->state.amnesia && !group->founding &&
	       !raft_log_is_stalled(group) && group->state.term < RAFT_TERM_MAX &&
	       group->now_ns >= group->abstains_until_ns && raft_membership_may_lead(group);
}

void raft_vote_abstain(struct raft_group *group, qr_ns until_ns, struct qr_effects *effects)
{
	if (group->role != QR_ROLE_LEADER)
		return;
	group->abstains_until_ns = until_ns;
	raft_role_follow(group, effects, group->state.term, 0);
}

static struct qr_message *ask(const struct raft_group *group, enum qr_message_kind kind,
			      qr_term term, qr_node node, struct qr_effects *effects)
{
	struct qr_message *request = raft_send(group, effects, kind, node);

	request->term = term;
	request->index = group->last;
	request->log_term = raft_term_at(group, group->last);
	request->round = group->state.life;
	request->hint_term = raft_membership_standing(group, node);
	raft_gone_tell(group, request);
	return request;
}

void raft_vote_ask_voters(const struct raft_group *group, enum qr_message_kind kind, bool transfer,
			  struct qr_effects *effects)
{
	qr_term term = group->state.term + (kind == QR_MESSAGE_PRE_VOTE);
	qr_nodes voters = group->configuration.voters | group->configuration.voters_outgoing;

	voters &= ~qr_nodes_of(group->parameters.self);
	while (voters != 0)
		ask(group, kind, term, qr_nodes_take(&voters), effects)->transfer = transfer;
}

/* Raise the term and ask for votes. */
void raft_vote_campaign(struct raft_group *group, bool transfer, struct qr_effects *effects)
{
	QR_ASSERT(raft_vote_may_stand(group));
	if (group->configuration.rules.engine == QR_ENGINE_PAXOS) {
		paxos_proposer_prepare(group, transfer, effects);
		return;
	}
	raft_role_stand(group, group->state.term + 1, effects);
	QR_ASSERT(group->state.vote == group->parameters.self);
	raft_vote_ask_voters(group, QR_MESSAGE_VOTE, transfer, effects);
}

/* "If votes received from majority of servers: become leader" (figure 2, candidates). */
static void win(struct raft_group *group, struct qr_effects *effects)
{
	if (group->role == QR_ROLE_CANDIDATE) {
		if (group->state_durable_generation == group->state.generation)
			raft_role_lead(group, effects);
	} else if (raft_vote_may_stand(group)) {
		raft_vote_campaign(group, false, effects);
	} else {
		raft_role_follow(group, effects, group->state.term, 0);
	}
}

static void tally(struct raft_group *group, struct qr_effects *effects)
{
	const struct qr_configuration *configuration = &group->configuration;

	QR_ASSERT((group->votes_granted & group->votes_rejected) == 0);
	if (qr_configuration_has_quorum(configuration, group->votes_granted)) {
		win(group, effects);
	} else if (qr_configuration_has_blocked(configuration,
						group->votes_rejected | raft_gone_silent(group))) {
		raft_role_follow(group, effects, group->state.term, 0);
		raft_gone_hurry(group);
	}
}

/* The election timeout passed. "If election timeout elapses: start new election" (figure 2). */
void raft_vote_sound_out(struct raft_group *group, struct qr_effects *effects)
{
	QR_ASSERT(raft_vote_may_stand(group));
	QR_ASSERT(group->role != QR_ROLE_LEADER);
	raft_role_sound_out(group, effects);
	raft_gone_hurry(group);
	raft_vote_ask_voters(group, QR_MESSAGE_PRE_VOTE, false, effects);
	tally(group, effects);
}

bool raft_hears_a_leader(const struct raft_group *group, qr_ns now_ns)
{
	return group->role == QR_ROLE_LEADER || now_ns < group->lease_until_ns;
}

/*
 * "If a server receives a RequestVote request within the minimum election timeout of hearing from a
 * current leader, it does not update its term or grant its vote" (thesis §4.2.3). A leader hears
 * itself; CheckQuorum ends that. No leader has been heard in term 0.
 */
bool raft_vote_is_held_off(const struct raft_group *group, const struct qr_message *request)
{
	return !request->transfer && group->state.term != 0 &&
	       raft_hears_a_leader(group, group->now_ns);
}

static struct qr_message *answer(const struct raft_group *group, const struct qr_message *request,
				 struct qr_effects *effects)
{
	bool pre = request->kind == QR_MESSAGE_PRE_VOTE;
	struct qr_message *reply =
		raft_send(group, effects, pre ? QR_MESSAGE_PRE_VOTE_REPLY : QR_MESSAGE_VOTE_REPLY,
			  request->from);

	reply->round = request->round;
	raft_gone_tell(group, reply);
	return reply;
}

/* Say no, in the own term: an asker that is behind learns it. */
void raft_vote_refuse(const struct raft_group *group, const struct qr_message *request,
		      struct qr_effects *effects)
{
	answer(group, request, effects)->reject = true;
}

/* "The later term is more up-to-date; if equal terms, the longer log is" (Raft §5.4.1). */
static bool is_up_to_date(const struct raft_group *group, const struct qr_message *request)
{
	qr_term last_term = raft_term_at(group, group->last);

	if (request->log_term != last_term)
		return request->log_term > last_term;
	return request->index >= group->last;
}

/* A term that is known to have a leader needs no other. */
bool raft_vote_is_free_for(const struct raft_group *group, qr_node candidate)
{
	return !group->state.amnesia &&
	       (group->state.vote == candidate || (group->state.vote == 0 && group->leader == 0));
}

/*
 * "If votedFor is null or candidateId, and candidate's log is at least as up-to-date as receiver's
 * log, grant vote" (figure 2, RequestVote rule 2). PreVote asks about a term that has not begun
 * here.
 */
static bool may_grant(const struct raft_group *group, const struct qr_message *request)
{
	if (request->kind == QR_MESSAGE_VOTE)
		return raft_vote_is_free_for(group, request->from) && is_up_to_date(group, request);
	return !group->state.amnesia && request->term > group->state.term &&
	       (is_up_to_date(group, request) || paxos_acceptor_yields(group));
}

/* Both take the leader for gone, and one of them is to stand (gone.c). True: this one. */
static bool contend(struct raft_group *group, const struct qr_message *request,
		    struct qr_effects *effects)
{
	bool outranks = raft_gone_outranks(group, request);

	if (group->role != QR_ROLE_PRE_CANDIDATE)
		return outranks;
	if (outranks) {
		(void)ask(group, QR_MESSAGE_PRE_VOTE, group->state.term + 1, request->from,
			  effects);
	} else if (may_grant(group, request)) {
		raft_role_follow(group, effects, group->state.term, 0);
		raft_timer_arm(group);
	}
	return outranks;
}

/*
 * VOTE or PRE_VOTE, not held off and not stale; for VOTE the term has been adopted.
 * Durability: the grant names the generation that holds the vote (raft_send).
 */
void raft_vote_request(struct raft_group *group, const struct qr_message *request,
		       struct qr_effects *effects)
{
	QR_ASSERT(!group->failed);
	QR_ASSERT(request->term >= group->state.term);
	if (request->kind == QR_MESSAGE_PRE_VOTE && raft_gone_is_shared(group, request) &&
	    contend(group, request, effects)) {
		raft_vote_refuse(group, request, effects);
		return;
	}
	if (!may_grant(group, request) || !raft_doubt_allows(group, request)) {
		raft_vote_refuse(group, request, effects);
		return;
	}
	if (request->kind == QR_MESSAGE_PRE_VOTE) {
		answer(group, request, effects)->term = request->term;
		return;
	}
	if (group->state.vote == 0)
		raft_role_record_vote(group, request->from, effects);
	raft_timer_arm(group);
	(void)answer(group, request, effects);
}

/*
 * A reply answers the open question if it is of its kind and of its term. A refusal to sound out
 * comes in the refuser's term; in a newer one it has made a follower of this replica already.
 */
static bool is_awaited(const struct raft_group *group, const struct qr_message *reply)
{
	bool is_candidate =
		group->role == QR_ROLE_CANDIDATE && !paxos_proposer_is_active(&group->proposer);

	if (reply->kind == QR_MESSAGE_VOTE_REPLY)
		return is_candidate;
	return group->role == QR_ROLE_PRE_CANDIDATE &&
	       reply->term == group->state.term + (reply->reject ? 0 : 1);
}

void raft_vote_reply(struct raft_group *group, const struct qr_message *reply,
		     struct qr_effects *effects)
{
	qr_nodes from = qr_nodes_of(reply->from);

	QR_ASSERT(reply->kind != QR_MESSAGE_VOTE_REPLY || reply->term == group->state.term);
	/* What was granted to this replica before it lost its log was granted for that log. */
	if (!is_awaited(group, reply) || reply->round != group->state.life ||
	    !qr_configuration_is_voter(&group->configuration, reply->from))
		return;
	if (((group->votes_granted | group->votes_rejected) & from) != 0)
		return;
	if (reply->reject) {
		group->votes_rejected |= from;
	} else {
		group->votes_granted |= from;
	}
	tally(group, effects);
}

/* The hard state of `generation` is on stable media. */
void raft_vote_state_durable(struct raft_group *group, uint64_t generation,
			     struct qr_effects *effects)
{
	if (generation > group->state.generation || generation <= group->state_durable_generation)
		return;
	group->state_durable_generation = generation;
	if (group->role != QR_ROLE_CANDIDATE || generation != group->state.generation)
		return;
	if (paxos_proposer_is_active(&group->proposer)) {
		paxos_proposer_durable(group, effects);
		return;
	}
	group->votes_granted |= qr_nodes_of(group->parameters.self);
	tally(group, effects);
}

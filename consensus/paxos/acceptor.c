/*
 * The acceptor's half of phase 1. An acceptor promises a higher ballot whatever the proposer's log
 * holds. A PROMISE names only the acceptor's last entry; a proposer that needs the entries asks for
 * them with ADOPT. The acceptor then supplies them as a leader fills a follower, decided or not.
 *
 * Invariants
 *   - A promise leaves only when it is durable (PMS §2.5). The supply waits for that too.
 *   - An acceptor supplies only the proposer that has its promise. Any change of its ballot, role
 *     or leader ends the supply (raft/role.c), so its log stands still meanwhile.
 *   - It supplies only the log that it promised. A crash can replace entries that were not durable
 *     with an older suffix, and a proposer that copied that suffix could cut off decided entries.
 *   - A replica that has lost its hard state neither promises nor supplies (raft/recall.c).
 *   - A replica that cannot supply all that it may have accepted promises only to a proposer that
 *     needs none of those entries (raft/doubt.c).
 */
#include "consensus/raft/internal.h"

static struct qr_message *answer(const struct raft_group *group, const struct qr_message *prepare,
				 struct qr_effects *effects)
{
	struct qr_message *promise = raft_send(group, effects, QR_MESSAGE_PROMISE, prepare->from);

	promise->round = prepare->round;
	return promise;
}

/* An acceptor that ignores a request "should probably inform the proposer" (PMS §2.2). */
void paxos_acceptor_refuse(const struct raft_group *group, const struct qr_message *prepare,
			   struct qr_effects *effects)
{
	answer(group, prepare, effects)->reject = true;
}

/*
 * An acceptor answers a higher prepare request "with a promise not to accept any more proposals
 * numbered less than n and with the highest-numbered proposal (if any) that it has accepted" (PMS
 * §2.2, phase 1b). Only a candidate that still runs Raft can compete for the same ballot.
 */
void paxos_acceptor_prepare(struct raft_group *group, const struct qr_message *prepare,
			    struct qr_effects *effects)
{
	struct qr_message *promise;

	/* It ignores "a prepare request for a proposal it has already accepted" (PMS §2.2). */
	if (!raft_vote_is_free_for(group, prepare->from) ||
	    raft_term_at(group, group->last) == group->state.term ||
	    !raft_doubt_allows(group, prepare)) {
		paxos_acceptor_refuse(group, prepare, effects);
		return;
	}
	if (group->state.vote == 0)
		raft_role_record_vote(group, prepare->from, effects);
	raft_timer_arm(group);
	promise = answer(group, prepare, effects);
	promise->index = group->last;
	promise->log_term = raft_term_at(group, group->last);
}

/* The proposer repeats ADOPT, so the acceptor needs no timer for lost probes. */
void paxos_acceptor_supply(struct raft_group *group, const struct qr_message *adopt,
			   struct qr_effects *effects)
{
	if (group->state.vote != adopt->from || group->leader != 0 || adopt->index != group->last ||
	    adopt->log_term != raft_term_at(group, group->last) ||
	    group->state_durable_generation != group->state.generation)
		return;
	QR_ASSERT(!group->state.amnesia);
	if (!raft_supplies(group)) {
		raft_role_follow(group, effects, group->state.term, 0);
		raft_replicate_supply(group, adopt->from, effects);
	} else {
		raft_replicate_repeat(group, effects);
	}
	group->acceptor.turn_ns = 0;
	raft_timer_arm(group);
}

/* An adoption that stands still ends, even on a replica that may not stand again. */
void paxos_acceptor_timeout(struct raft_group *group, struct qr_effects *effects)
{
	if (group->acceptor.turn_ns == 0)
		group->acceptor.turn_ns = group->now_ns;
	if (raft_source(group) != group->leader || raft_supplies(group))
		raft_role_follow(group, effects, group->state.term, 0);
}

/*
 * Safety allows any proposer, but one that is behind must copy entries before it can serve. So an
 * acceptor supports such a proposer only after it has had its own turn. A leader that abstains does
 * so to have its newest entries cut off, and adoption would keep them.
 */
bool paxos_acceptor_yields(const struct raft_group *group)
{
	return group->configuration.rules.engine == QR_ENGINE_PAXOS &&
	       group->acceptor.turn_ns != 0 &&
	       group->now_ns - group->acceptor.turn_ns >=
		       group->parameters.election_timeout_ns / 4 &&
	       group->now_ns >= group->abstains_until_ns;
}

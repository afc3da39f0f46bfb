/*
 * Who this replica is: the hard state (term, vote) and the role, and every way either may change.
 *
 *   from \ to       FOLLOWER             PRE_CANDIDATE   CANDIDATE         LEADER
 *   FOLLOWER        a leader is heard    timeout, hint   TIMEOUT_NOW       -
 *   PRE_CANDIDATE   leader, refused,     timeout again   quorum would      -
 *                   or another's vote
 *   CANDIDATE       leader, or refused   timeout         -                 quorum did
 *   LEADER          term, quorum or      -               -                 -
 *                   store is lost
 *
 * Invariants: the term never falls; within a term the vote is given once; a change of either grows
 * state.generation and is written (save_state), and whatever depends on it names that generation
 * (raft_send). A leader's own term and vote are on stable media: vote.c counts nothing before.
 *
 * A crash keeps an older (term, vote) until the write completes. That is harmless, because nothing
 * that depends on the newer one has left by then.
 *
 * Entering a term forgets which entries match its leader, because its leader is not known yet; what
 * is committed matches every later leader (Leader Completeness, Raft §5.4.3).
 */
#include "consensus/raft/internal.h"

static const bool may_become[4][4] = {
	[QR_ROLE_FOLLOWER] = {[QR_ROLE_FOLLOWER] = true,
			      [QR_ROLE_PRE_CANDIDATE] = true,
			      [QR_ROLE_CANDIDATE] = true},
	[QR_ROLE_PRE_CANDIDATE] = {[QR_ROLE_FOLLOWER] = true,
				   [QR_ROLE_PRE_CANDIDATE] = true,
				   [QR_ROLE_CANDIDATE] = true},
	[QR_ROLE_CANDIDATE] = {[QR_ROLE_FOLLOWER] = true,
			       [QR_ROLE_PRE_CANDIDATE] = true,
			       [QR_ROLE_LEADER] = true},
	[QR_ROLE_LEADER] = {[QR_ROLE_FOLLOWER] = true},
};

const char *raft_role_name(enum qr_role role)
{
	static const char *const names[] = {
		[QR_ROLE_FOLLOWER] = "follower",
		[QR_ROLE_PRE_CANDIDATE] = "pre-candidate",
		[QR_ROLE_CANDIDATE] = "candidate",
		[QR_ROLE_LEADER] = "leader",
	};

	QR_ASSERT((size_t)role < sizeof(names) / sizeof(names[0]));
	return names[role];
}

static void save_state(struct raft_group *group, qr_term term, qr_node vote,
		       struct qr_effects *effects)
{
	QR_ASSERT(!group->failed);
	QR_ASSERT(term > group->state.term ||
		  (term == group->state.term && group->state.vote == 0));
	QR_ASSERT(term <= RAFT_TERM_MAX);
	if (term > group->state.term) {
		group->matched = group->commit;
		group->shared = 0;
		group->round = 0;
		group->lease_until_ns = 0;
		group->acceptor.turn_ns = 0;
	}
	group->state.term = term;
	group->state.vote = vote;
	group->state.generation++;
	effects->save_state = true;
	effects->state = group->state;
}

static void move(struct raft_group *group, enum qr_role role, qr_node leader,
		 struct qr_effects *effects)
{
	QR_ASSERT(may_become[group->role][role]);
	QR_ASSERT((role == QR_ROLE_LEADER) == (leader == group->parameters.self));
	if (group->role != role || group->leader != leader || raft_supplies(group))
		effects->role_changed = true;
	if (group->role == QR_ROLE_LEADER) {
		raft_read_fail_all(group, effects);
		group->transfer_to = 0;
		group->term_start = 0;
	}
	paxos_proposer_end(group);
	group->progress_count = 0;
	group->role = role;
	group->leader = leader;
	group->votes_granted = 0;
	group->votes_rejected = 0;
}

/*
 * Figure 2, all servers: "if RPC request or response contains term T > currentTerm: set currentTerm
 * = T, convert to follower". Also within a term: a leader that gives up, a candidate that lost.
 */
void raft_role_follow(struct raft_group *group, struct qr_effects *effects, qr_term term,
		      qr_node leader)
{
	bool led = group->role == QR_ROLE_LEADER;

	QR_ASSERT(term >= group->state.term);
	QR_ASSERT(leader != group->parameters.self);
	if (term > group->state.term)
		save_state(group, term, 0, effects);
	move(group, QR_ROLE_FOLLOWER, leader, effects);
	if (led)
		raft_timer_arm(group);
}

/*
 * A message of this term that only its leader sends. Figure 2, candidates: "if AppendEntries RPC
 * received from new leader: convert to follower". False if the term has another leader, which no
 * correct peer brings about.
 */
bool raft_role_hear_leader(struct raft_group *group, qr_node from, struct qr_effects *effects)
{
	if (group->role == QR_ROLE_LEADER || (group->leader != 0 && group->leader != from)) {
		group->ignored++;
		return false;
	}
	if (group->role != QR_ROLE_FOLLOWER || group->leader == 0)
		raft_role_follow(group, effects, group->state.term, from);
	QR_ASSERT(group->leader == from);
	group->lease_until_ns = group->now_ns + group->parameters.election_timeout_ns;
	raft_timer_arm(group);
	group->gone.leader = 0;
	group->acceptor.turn_ns = 0;
	return true;
}

/* Thesis §9.6: the term does not grow before a quorum would vote. Nothing durable changes. */
void raft_role_sound_out(struct raft_group *group, struct qr_effects *effects)
{
	move(group, QR_ROLE_PRE_CANDIDATE, 0, effects);
	group->votes_granted = qr_nodes_of(group->parameters.self);
	raft_timer_arm(group);
}

/*
 * Figure 2, candidates: "increment currentTerm, vote for self, reset election timer". The own vote
 * counts when it is on stable media, like any other.
 */
void raft_role_stand(struct raft_group *group, qr_term term, struct qr_effects *effects)
{
	save_state(group, term, group->parameters.self, effects);
	move(group, QR_ROLE_CANDIDATE, 0, effects);
	raft_timer_arm(group);
}

void raft_role_lead(struct raft_group *group, struct qr_effects *effects)
{
	QR_ASSERT(group->state.vote == group->parameters.self);
	QR_ASSERT(group->state_durable_generation == group->state.generation);
	move(group, QR_ROLE_LEADER, group->parameters.self, effects);
	group->matched = group->last;
	group->term_start = group->last + 1;
	group->led_term = group->state.term;
	group->heartbeat_at_ns = group->now_ns + group->parameters.heartbeat_interval_ns;
	group->quorum_check_at_ns = group->now_ns + group->parameters.election_timeout_ns;
	group->gone.leader = 0;
	effects->wants_noop = true;
	raft_replicate_reconfigure(group, effects);
}

void raft_role_record_vote(struct raft_group *group, qr_node candidate, struct qr_effects *effects)
{
	QR_ASSERT(group->role != QR_ROLE_LEADER && group->leader == 0);
	move(group, QR_ROLE_FOLLOWER, 0, effects);
	save_state(group, group->state.term, candidate, effects);
}

/*
 * What was forgotten binds no more (recall.c). The vote of this term goes to its leader, whoever
 * had it before: the term has a leader, and needs no other.
 */
void raft_role_remember(struct raft_group *group, struct qr_effects *effects)
{
	QR_ASSERT(group->role == QR_ROLE_FOLLOWER && group->state.amnesia);
	QR_ASSERT(group->leader != 0 ||
		  group->configuration.voters == qr_nodes_of(group->parameters.self));
	group->state.amnesia = false;
	group->state.life = group->recall_round;
	save_state(group, group->state.term, group->leader, effects);
}

/*
 * It has less than it promised: from here on its promises are unknown (recall.c). What it still has
 * stays, and is judged like any follower's.
 */
void raft_role_forget(struct raft_group *group, struct qr_effects *effects)
{
	QR_ASSERT(group->role != QR_ROLE_LEADER && !group->state.amnesia);
	if (group->role != QR_ROLE_FOLLOWER)
		move(group, QR_ROLE_FOLLOWER, 0, effects);
	group->state.amnesia = true;
	group->state.vote = 0;
	group->recall_round = 0;
	group->recall_at_ns = 0;
	group->recalled = 0;
	group->recall_term = 0;
	group->recall_index = 0;
	group->also_lost = 0;
	group->state.doubt = (struct qr_log_end){0};
	save_state(group, group->state.term, 0, effects);
}

/* Lower the bound of the lost entries, or end the doubt (doubt.c). */
void raft_role_record_doubt(struct raft_group *group, struct qr_log_end doubt,
			    struct qr_effects *effects)
{
	QR_ASSERT(!group->failed && group->role == QR_ROLE_FOLLOWER);
	group->state.doubt = doubt;
	group->state.generation++;
	effects->save_state = true;
	effects->state = group->state;
}

/* All founders had nothing when this one had nothing (found.c). */
void raft_role_record_founding(struct raft_group *group, struct qr_effects *effects)
{
	QR_ASSERT(group->state.term == 0 && group->founding);
	save_state(group, 0, group->parameters.self, effects);
}

/*
 * The store is poisoned. From here on this replica is as good as dead to the others: it neither
 * sends nor believes anything until it was restarted from verified media. So a leader can never
 * send other entries under an (index, term) that it sent before.
 */
void raft_role_fail(struct raft_group *group, struct qr_effects *effects)
{
	if (group->failed)
		return;
	move(group, QR_ROLE_FOLLOWER, 0, effects);
	group->failed = true;
	effects->role_changed = true;
}

bool raft_can_propose(const struct raft_group *group)
{
	return group->role == QR_ROLE_LEADER && group->transfer_to == 0;
}

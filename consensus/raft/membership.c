/*
 * Which configuration is in force: the latest in the log, "regardless of whether the entry is
 * committed" (Raft §6). Joint consensus with learners; one change at a time.
 *
 * An entry with a configuration is appended only by a leader that has committed the one before, and
 * an entry of its own term (thesis §4.1 and the erratum to it: without the latter a leader may
 * commit a change that a quorum of the old configuration never saw). So in any log, whatever its
 * owner knows of commits, all configurations but the latest are committed: only the latest can be
 * cut off, and to remember the one before it is enough.
 *
 * A change of voters takes two entries. The joint one needs both majorities; once it is committed
 * the leader leaves it by itself (raft_membership_settle), as does any later leader that finds it.
 * A leader that is no voter of what it left for goes on, without counting itself, until that is
 * committed; then it hands over (§6, "second issue").
 *
 * Who is removed hears nothing more, and will ask for votes. It disturbs nobody: PreVote moves no
 * term, and who hears a leader does not listen (thesis §4.2.3).
 *
 * A replica takes part for whoever leads or asks, in its configuration or not: "a server accepts
 * AppendEntries requests from a leader that is not part of the server's latest configuration", and
 * the same for votes (thesis §4.1, end). Who counts is for the asker to know.
 */
#include "consensus/raft/internal.h"

bool raft_can_change(const struct raft_group *group)
{
	return raft_can_propose(group) && group->commit >= group->term_start &&
	       group->commit >= group->configuration_index;
}

enum raft_standing raft_membership_standing(const struct raft_group *group, qr_node node)
{
	const struct qr_configuration *configuration = &group->configuration;
	qr_nodes voters = qr_configuration_is_joint(configuration) ? configuration->voters_outgoing
								   : configuration->voters;

	return qr_nodes_has(voters, node) ? RAFT_STANDING_VOTE : RAFT_STANDING_NO_VOTE;
}

static void put_in_force(struct raft_group *group, const struct qr_membership *membership,
			 struct qr_effects *effects)
{
	group->configuration = membership->configuration;
	group->configuration_index = membership->index;
	if (group->role == QR_ROLE_LEADER)
		raft_replicate_reconfigure(group, effects);
}

/* The entry at `last` holds this configuration. */
void raft_membership_append(struct raft_group *group, const struct qr_configuration *configuration,
			    struct qr_effects *effects)
{
	const struct qr_membership membership = {group->last, *configuration};

	QR_ASSERT(qr_configuration_is_valid(configuration));
	QR_ASSERT(group->last > group->configuration_index);
	group->previous = (struct qr_membership){
		.index = group->configuration_index,
		.configuration = group->configuration,
	};
	put_in_force(group, &membership, effects);
}

/* Whether entries above `to` may go: only the latest configuration can be uncommitted. */
bool raft_membership_can_truncate(const struct raft_group *group, qr_index to)
{
	return to >= group->configuration_index || to >= group->previous.index;
}

void raft_membership_truncate(struct raft_group *group, qr_index to)
{
	QR_ASSERT(group->role != QR_ROLE_LEADER);
	QR_ASSERT(raft_membership_can_truncate(group, to));
	if (to >= group->configuration_index)
		return;
	group->configuration = group->previous.configuration;
	group->configuration_index = group->previous.index;
}

/*
 * "A server that is not part of its own latest configuration should still start new elections, as
 * it might still be needed until the Cnew entry is committed" (thesis §4.2.2): it may be the only
 * one that has it, and its log the longest of those that the others need. Under Paxos the others
 * adopt that log instead, and a removed replica must not stand (recall.c).
 */
bool raft_membership_may_lead(const struct raft_group *group)
{
	qr_node self = group->parameters.self;

	return qr_configuration_is_voter(&group->configuration, self) ||
	       (group->configuration.rules.engine == QR_ENGINE_RAFT &&
		group->commit < group->configuration_index &&
		qr_configuration_is_voter(&group->previous.configuration, self));
}

/* A candidate that learns that it was removed, or a proposer whose log now names Raft. */
static void give_up(struct raft_group *group, struct qr_effects *effects)
{
	bool has_left_paxos = paxos_proposer_is_active(&group->proposer) &&
			      group->configuration.rules.engine != QR_ENGINE_PAXOS;

	if (!has_left_paxos && (group->role == QR_ROLE_FOLLOWER || raft_membership_may_lead(group)))
		return;
	raft_role_follow(group, effects, group->state.term, 0);
	/* A source's snapshot can cut off the configuration that allowed the adoption. */
	effects->wants_snapshot = false;
}

/* After every step: what a committed configuration asks of whoever leads, or wants to. */
void raft_membership_settle(struct raft_group *group, struct qr_effects *effects)
{
	if (group->role != QR_ROLE_LEADER) {
		give_up(group, effects);
		return;
	}
	if (!raft_can_change(group))
		return;
	if (qr_configuration_is_joint(&group->configuration)) {
		effects->wants_leave = true;
	} else if (!qr_configuration_is_voter(&group->configuration, group->parameters.self)) {
		raft_transfer_request(group, 0, effects);
		if (group->transfer_to == 0)
			raft_role_follow(group, effects, group->state.term, 0);
	}
}

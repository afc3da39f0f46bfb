/*
 * What happens because time passed. The only file that compares deadlines.
 *
 * All times are of the one monotonic clock that the caller passes in; a jump of any other clock is
 * invisible here. A group that was not run for a while (a stopped process, a busy core) finds all
 * its deadlines missed at once: a leader then gives replies and completions that are already
 * waiting one more election timeout before it judges by their absence. That costs no safety, since
 * nothing is served or decided by time.
 */
#include "consensus/raft/internal.h"

/* Leadership ends by absence: of a quorum (thesis §6.2), or of the own disk. */
static bool must_step_down(const struct raft_group *group, bool store_hangs)
{
	/* "A leader steps down if an election timeout elapses without a successful round". */
	if (group->now_ns >= group->quorum_check_at_ns &&
	    !qr_configuration_can_commit(&group->configuration, raft_progress_reachable(group)))
		return true;
	/*
	 * A leader whose disk hangs must not keep others from leading (hashicorp/raft #503): also
	 * one that takes no appends for want of room, and so waits for no write of entries.
	 */
	return raft_log_is_stalled(group) || store_hangs;
}

static void forgive_pause(struct raft_group *group)
{
	QR_ASSERT(group->role == QR_ROLE_LEADER);
	group->quorum_check_at_ns = group->now_ns + group->parameters.election_timeout_ns;
	group->write_since_ns = group->now_ns;
}

static void tick_leader(struct raft_group *group, bool paused, bool store_hangs,
			struct qr_effects *effects)
{
	QR_ASSERT(!group->failed);
	if (paused)
		forgive_pause(group);
	if (must_step_down(group, store_hangs && !paused)) {
		raft_role_follow(group, effects, group->state.term, 0);
		return;
	}
	/* "Leadership transfer is aborted after about an election timeout" (thesis §3.10). */
	if (group->transfer_to != 0 && group->now_ns >= group->transfer_until_ns) {
		group->transfer_to = 0;
		if (!qr_configuration_is_voter(&group->configuration, group->parameters.self)) {
			raft_role_follow(group, effects, group->state.term, 0);
			return;
		}
	}
	if (group->now_ns < group->heartbeat_at_ns)
		return;
	group->heartbeat_at_ns = group->now_ns + group->parameters.heartbeat_interval_ns;
	raft_heartbeat_round(group, effects);
	raft_replicate_repeat(group, effects);
	if (group->transfer_to != 0)
		raft_transfer_try(group, effects);
}

static void time_out(struct raft_group *group, struct qr_effects *effects)
{
	paxos_acceptor_timeout(group, effects);
	if (raft_vote_may_stand(group)) {
		raft_vote_sound_out(group, effects);
	} else {
		raft_timer_arm(group);
	}
}

void raft_tick(struct raft_group *group, const struct qr_event *event, struct qr_effects *effects)
{
	bool paused = group->now_ns - group->ticked_ns >= group->parameters.election_timeout_ns;

	QR_ASSERT(group->ticked_ns <= group->now_ns);
	group->random = event->random;
	group->ticked_ns = group->now_ns;
	if (event->store_is_crowded)
		group->write_since_ns = group->now_ns;
	if (group->founding)
		raft_found_tick(group, effects);
	if (group->state.amnesia || raft_is_in_doubt(group))
		raft_recall_tick(group, effects);
	if (group->role == QR_ROLE_LEADER) {
		tick_leader(group, paused, event->store_hangs, effects);
	} else if (group->now_ns < group->election_at_ns) {
		paxos_proposer_tick(group, effects);
	} else {
		time_out(group, effects);
	}
}

qr_ns raft_next_deadline(const struct raft_group *group)
{
	qr_ns deadline = group->heartbeat_at_ns;

	if (group->failed)
		return UINT64_MAX;
	if ((group->state.amnesia || group->founding || raft_is_in_doubt(group)) &&
	    group->recall_at_ns < group->election_at_ns)
		return group->recall_at_ns;
	if (group->proposer.source.acceptor != 0)
		return raft_min(group->proposer.ask_at_ns, group->election_at_ns);
	if (group->role != QR_ROLE_LEADER)
		return group->election_at_ns;
	if (group->transfer_to != 0 && group->transfer_until_ns < deadline)
		deadline = group->transfer_until_ns;
	if (group->durable.index < group->last)
		deadline = raft_min(deadline, group->write_since_ns + raft_write_timeout(group));
	return deadline;
}

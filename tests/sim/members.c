/*
 * Who belongs to a group changes: the fault asks whoever leads for other voters and learners, and
 * before the calm is judged an operator makes every node a member again, so that in the end all
 * have the same. Joint configurations that a plan begins with are left by the leaders themselves.
 *
 * A node that is to leave is taken out of every group first; then the keepers hear that it is gone.
 * If the calm comes before that, it stays.
 *
 * In most plans a fault goes on asking until it ends, so that one change follows the other while
 * everything else goes wrong. A group that began with more than two voters has fewer only where no
 * node loses its slots (forget.c): of two, one that does would be a lost majority.
 */
#include "dataplane/node/state.h"
#include "tests/sim/world.h"

#define SECOND ((qr_ns)1000000000)
#define RESTORED_WITHIN_NS (600 * SECOND) /* one that was away is filled first */

static enum qr_error ask(struct sim_world *world, qr_node leader, qr_group group,
			 const struct dp_change *change)
{
	enum qr_error error = dp_core_change_members(world->nodes[leader].core, group, change);

	world->count.changes.answers[error]++;
	sim_node_wake(world, leader);
	return error;
}

static bool can_be_asked(const struct sim_world *world, qr_node leader)
{
	return leader != 0 && world->nodes[leader].up && !world->nodes[leader].stopping &&
	       world->nodes[leader].paused_until_ns <= world->now_ns;
}

/** Those that have heard of no term yet: they learn before they vote. */
static qr_nodes strangers(struct sim_world *world, qr_group group)
{
	qr_nodes found = 0;

	for (qr_node node = 1; node <= world->plan->node_count; node++) {
		if (sim_promised_state(world, node, group).term == 0)
			found |= qr_nodes_of(node);
	}
	return found;
}

/** Mostly one voter goes or comes, or who learns; sometimes everything is another. */
static struct dp_change choose(struct sim_world *world, qr_group group,
			       const struct raft_group *raft, struct qr_prng *prng)
{
	qr_nodes all = sim_all_nodes(world) & ~world->leaving;
	struct dp_change change = {
		.known = raft->configuration_index,
		.voters = raft->configuration.voters,
		.learners = raft->configuration.learners,
	};
	qr_node other = (qr_node)(1 + qr_prng_below(prng, world->plan->node_count));
	uint64_t kind = qr_prng_below(prng, 4);
	uint64_t random = qr_prng_next(prng);

	if (kind == 0) {
		change.voters = random & all;
		change.learners = random >> 8 & all;
	} else {
		if (kind != 1)
			change.voters ^= qr_nodes_of(other);
		change.learners ^= random & random >> 8 & all;
	}
	change.voters &= ~strangers(world, group) | raft->configuration.voters;
	change.voters &= all;
	change.learners &= all & ~(change.voters | raft->configuration.voters);
	return change;
}

/** The same fault begins once more, if it has not ended by then. */
static void ask_again(struct sim_world *world, uint32_t number, qr_ns pause_ns)
{
	qr_ns next_ns = world->now_ns + pause_ns;

	if (pause_ns == 0 || next_ns >= world->start_ns + world->plan->faults[number].until_ns)
		return;
	sim_queue_add(
		&world->queue,
		(struct sim_event){.at_ns = next_ns, .kind = SIM_EVENT_FAULT, .stamp = number});
}

bool sim_members_change(struct sim_world *world, uint32_t number)
{
	const struct sim_fault *fault = &world->plan->faults[number];
	qr_group group = sim_groups_pick(world->logs.live, fault->a + fault->b);
	qr_node leader = sim_oracle_leader(world, group);
	bool began_small = qr_nodes_count(world->plan->configuration.voters) <= 2;
	unsigned voters_min = began_small || world->plan->few_voters ? 1 : 3;
	struct dp_change change;
	struct qr_prng prng;

	ask_again(world, number, world->plan->change_pause_ns);
	if (world->now_ns < sim_joins_end(world))
		return false;
	if (!can_be_asked(world, leader)) {
		world->count.changes.leaderless++;
		return false;
	}
	/* Other faults may be left out, and it chooses the same. */
	qr_prng_init(&prng, fault->amount ^ world->now_ns);
	change = choose(world, group, &sim_node_group(&world->nodes[leader], group)->replica->raft,
			&prng);
	return qr_nodes_count(change.voters) >= voters_min &&
	       ask(world, leader, group, &change) == QR_OK;
}

/** No later leader, who is down now, can have begun another change. */
static bool is_newest_term(struct sim_world *world, qr_group group, qr_term term)
{
	for (qr_node node = 1; node <= world->plan->node_count; node++) {
		if (sim_promised_state(world, node, group).term > term)
			return false;
	}
	return true;
}

/** @return whether the node that leaves is no member for good; else that is asked for. */
static bool drain(struct sim_world *world, qr_group group)
{
	qr_node leader = sim_oracle_leader(world, group);
	const struct raft_group *raft;
	struct dp_change change;

	if (!can_be_asked(world, leader))
		return false;
	raft = &sim_node_group(&world->nodes[leader], group)->replica->raft;
	if ((qr_configuration_members(&raft->configuration) & world->leaving) == 0) {
		return raft_can_change(raft) && is_newest_term(world, group, raft->state.term);
	}
	change = (struct dp_change){.known = raft->configuration_index,
				    .voters = raft->configuration.voters};
	if ((change.voters & world->leaving) != 0) {
		change.voters =
			(change.voters & ~world->leaving) | world->plan->configuration.voters;
	}
	change.learners = raft->configuration.learners & ~(change.voters | world->leaving);
	(void)ask(world, leader, group, &change);
	return false;
}

bool sim_members_drain(struct sim_world *world, uint32_t number)
{
	bool done = true;

	world->leaving = qr_nodes_of(world->plan->node_count);
	for (qr_group group = 0; sim_groups_next(world->logs.live, &group);)
		done = drain(world, group) && done;
	if (!done) {
		ask_again(world, number, world->plan->heartbeat_interval_ns);
		return false;
	}
	world->node_count--;
	sim_logs_announce(world);
	return true;
}

/** All are members as at the beginning, or learn; it is asked for what is not so yet. */
static bool restore(struct sim_world *world, qr_group group)
{
	qr_node leader = sim_oracle_leader(world, group);
	struct dp_change change = {.voters = world->plan->configuration.voters};
	const struct raft_group *raft;

	change.learners = sim_all_nodes(world) & ~change.voters;
	if (!can_be_asked(world, leader))
		return false;
	raft = &sim_node_group(&world->nodes[leader], group)->replica->raft;
	if (raft->configuration.voters == change.voters &&
	    raft->configuration.learners == change.learners) {
		return !qr_configuration_is_joint(&raft->configuration) &&
		       raft->configuration_index <= raft->commit;
	}
	/* A voter that is to learn is removed first. */
	change.known = raft->configuration_index;
	change.learners &= ~raft->configuration.voters;
	(void)ask(world, leader, group, &change);
	return false;
}

void sim_members_restore(struct sim_world *world)
{
	qr_ns end_ns = world->now_ns + RESTORED_WITHIN_NS;
	bool done = false;

	while (!done) {
		if (world->now_ns >= end_ns)
			sim_fail(world, 19, "no faults, and the members cannot be changed");
		sim_world_run_until(world, world->now_ns + world->plan->election_timeout_ns / 4);
		done = true;
		for (qr_group group = 0; sim_groups_next(world->logs.live, &group);)
			done = restore(world, group) && done;
	}
}

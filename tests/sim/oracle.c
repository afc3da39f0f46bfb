/*
 * Nodes: roles, terms, promises. Owns the records that clients made; the committed logs are
 * committed.c's.
 */
#include "tests/sim/oracle.h"

#include "dataplane/node/lookup.h"
#include "storage/engine/internal.h"
#include "tests/sim/cuts.h"
#include "tests/sim/memory.h"
#include "tests/sim/verdicts.h"
#include "tests/sim/world.h"

#include <string.h>

void sim_oracle_init(struct sim_oracle *oracle)
{
	memset(oracle, 0, sizeof(*oracle));
}

void sim_oracle_fini(struct sim_oracle *oracle)
{
	for (uint32_t g = 0; g <= SIM_GROUPS_MAX; g++) {
		sim_free(oracle->logs[g].entries);
		sim_free(oracle->logs[g].records);
		sim_free(oracle->logs[g].sessions);
		sim_free(oracle->logs[g].told);
		sim_free(oracle->logs[g].pieces);
		sim_free(oracle->logs[g].spilled);
		sim_free(oracle->logs[g].archive);
		sim_free(oracle->logs[g].leaders);
	}
	sim_free(oracle->records);
	sim_free(oracle->transactions);
	sim_free(oracle->entry);
	sim_cuts_clear();
}

/* ---- after a turn ---- */

/** Nodes that voted for the node in the term, or may have: what they moved on to hides it. */
static qr_nodes granters(struct sim_world *world, qr_node node, qr_group number, qr_term term)
{
	qr_nodes nodes = 0;

	for (qr_node id = 1; id <= world->plan->node_count; id++) {
		struct qr_hard_state state = sim_promised_state(world, id, number);

		/* Or it was lost since: the vote was stable when it was given. */
		if (state.term > term || (state.term == term && state.vote == node) ||
		    sim_has_forgotten(world, id, number))
			nodes |= qr_nodes_of(id);
	}
	return nodes;
}

/** Said here once more: what consensus takes for a voter is what is judged. */
static bool is_voter(const struct qr_configuration *configuration, qr_node node)
{
	return qr_nodes_has(configuration->voters | configuration->voters_outgoing, node);
}

static void check_mandate(struct sim_world *world, qr_node node, qr_group number, qr_term term)
{
	const struct raft_group *raft = &sim_node_group(&world->nodes[node], number)->replica->raft;
	const struct qr_configuration *configuration = &raft->configuration;
	qr_nodes voted = granters(world, node, number, term);

	if (!is_voter(configuration, node) && !is_voter(&raft->previous.configuration, node)) {
		sim_fail(world, 16, "node %u leads group %u in term %lu, and is no voter", node,
			 number, (unsigned long)term);
	}
	if (!sim_is_quorum(configuration, SIM_ELECTION, voted)) {
		sim_fail(world, 16,
			 "node %u leads group %u in term %lu by the stable votes of nodes %#lx",
			 node, number, (unsigned long)term, (unsigned long)voted);
	}
}

static void make_room_for_term(struct sim_log *log, qr_term term)
{
	while (term >= log->term_room) {
		qr_term room = log->term_room == 0 ? 64 : 2 * log->term_room;

		log->leaders = sim_resize(log->leaders, room * sizeof(*log->leaders));
		memset(&log->leaders[log->term_room], 0,
		       (room - log->term_room) * sizeof(*log->leaders));
		log->term_room = room;
	}
}

/** What was committed in an earlier term is here; late votes may make a leader of a past one. */
static void check_complete(struct sim_world *world, qr_node node, qr_group number,
			   const struct dp_group *group)
{
	const struct sim_log *log = &world->oracle.logs[number];
	qr_term term = group->status->term;
	qr_index count = log->count;
	const struct store_index_entry *last;

	while (count > 0 && log->entries[count - 1].committed_in >= term)
		count--;
	last = count == 0 ? NULL : store_index_at(group->log, count);
	if (group->status->last < count ||
	    (last != NULL && last->digest != log->entries[count - 1].digest)) {
		sim_fail(world, 4, "node %u leads group %u in term %lu without committed entry %lu",
			 node, number, (unsigned long)term, (unsigned long)count);
	}
}

static void check_election(struct sim_world *world, qr_node node, qr_group number,
			   const struct dp_group *group)
{
	struct sim_log *log = &world->oracle.logs[number];
	qr_term term = group->status->term;

	make_room_for_term(log, term);
	check_mandate(world, node, number, term);
	if (log->leaders[term] != 0 && log->leaders[term] != node) {
		sim_fail(world, 1, "nodes %u and %u both lead group %u in term %lu",
			 log->leaders[term], node, number, (unsigned long)term);
	}
	if (log->leaders[term] == 0) {
		world->count.elections++;
		world->count.ballots +=
			group->status->configuration.rules.engine == QR_ENGINE_PAXOS;
	}
	log->leaders[term] = node;
	check_complete(world, node, number, group);
}

/** What the media promised before the start is what the node goes on with. */
static void check_start(struct sim_world *world, qr_node node, qr_group number,
			const struct qr_hard_state *state)
{
	struct qr_hard_state promised = sim_promised_state(world, node, number);

	if (state->term < promised.term ||
	    (state->term == promised.term && state->vote != promised.vote)) {
		sim_fail(world, 10,
			 "node %u starts in term %lu with a vote for %u, its media said %lu and %u",
			 node, (unsigned long)state->term, state->vote,
			 (unsigned long)promised.term, promised.vote);
	}
}

static void check_against_seen(struct sim_world *world, qr_node node, qr_group number,
			       const struct raft_group *raft)
{
	const struct sim_seen *seen = &world->nodes[node].seen[number];

	if (raft->state.term < seen->term) {
		sim_fail(world, 10, "node %u went from term %lu back to %lu", node,
			 (unsigned long)seen->term, (unsigned long)raft->state.term);
	}
	if (raft->state.term == seen->term && seen->vote != 0 && raft->state.vote != seen->vote) {
		sim_fail(world, 10, "node %u voted for %u and for %u in term %lu", node, seen->vote,
			 raft->state.vote, (unsigned long)seen->term);
	}
	if (raft->commit < seen->commit) {
		sim_fail(world, 7, "the commit index of node %u went from %lu back to %lu", node,
			 (unsigned long)seen->commit, (unsigned long)raft->commit);
	}
	if (raft->role == QR_ROLE_LEADER && seen->role == QR_ROLE_LEADER &&
	    raft->state.term == seen->term && raft->last < seen->last) {
		sim_fail(world, 2, "node %u leads and its log went from entry %lu back to %lu",
			 node, (unsigned long)seen->last, (unsigned long)raft->last);
	}
}

/**
 * "Only log entries from the leader's current term are committed by counting replicas" (§5.4.2): so
 * what a leader newly knows to be committed is of its own term. One thing looks like an exception.
 * Who asks others for a lost entry says what is committed, and a candidate takes that over if its
 * log has that very entry (raft_commit_told); when the vote that it lacks comes in the same turn,
 * it is seen as a leader only after both. It has counted nothing. That the entry is committed was
 * found by an earlier leader, and must be in the committed log by now: whoever counts an old entry
 * that is not there fails in its first turn, too.
 */
static bool was_told_before_it_led(const struct sim_world *world, qr_node node, qr_group number,
				   const struct raft_group *raft)
{
	const struct sim_seen *seen = &world->nodes[node].seen[number];
	bool has_led = seen->role == QR_ROLE_LEADER && seen->term == raft->state.term;

	return !has_led && raft->commit <= world->oracle.logs[number].count;
}

static void check_commit(struct sim_world *world, qr_node node, qr_group number,
			 const struct dp_group *group)
{
	const struct raft_group *raft = &group->replica->raft;

	if (group->partition->applied > raft->commit) {
		sim_fail(world, 7, "node %u applied entry %lu, committed is %lu", node,
			 (unsigned long)group->partition->applied, (unsigned long)raft->commit);
	}
	if (raft->role == QR_ROLE_LEADER && raft_term_at(raft, raft->commit) != raft->state.term &&
	    !was_told_before_it_led(world, node, number, raft)) {
		sim_fail(world, 6,
			 "node %u leads in term %lu and commits entry %lu of term %lu by counting",
			 node, (unsigned long)raft->state.term, (unsigned long)raft->commit,
			 (unsigned long)raft_term_at(raft, raft->commit));
	}
	sim_committed(world, node, number, raft->commit);
	if (!world->plan->has_machines)
		sim_verdicts_check_table(world, node, number);
	sim_trace(world, SIM_TRACE_COMMIT, node, number, raft->commit, 0);
}

/** What is committed, and is here, stays here: also between two acknowledgements. */
static void check_held(struct sim_world *world, qr_node node, qr_group number,
		       const struct dp_group *group)
{
	struct sim_seen *seen = &world->nodes[node].seen[number];
	const struct sim_log *log = &world->oracle.logs[number];
	const struct store_index_entry *at;

	at = seen->held == 0 ? NULL : store_index_at(group->log, seen->held);
	if (group->status->last < seen->held ||
	    (at != NULL && at->digest != log->entries[seen->held - 1].digest)) {
		sim_fail(world, 8, "node %u cuts committed entry %lu of group %u off", node,
			 (unsigned long)seen->held, number);
	}
	while (seen->held < log->count && seen->held < group->status->last) {
		at = store_index_at(group->log, seen->held + 1);
		if (at != NULL && at->digest != log->entries[seen->held].digest)
			break;
		seen->held++;
	}
}

/** Committed logs are the same here: whatever fails, no replica may be said to differ. */
static void check_digests(struct sim_world *world, qr_node node, qr_group number,
			  const struct dp_group *group)
{
	const struct dp_core *core = world->nodes[node].core;
	struct dp_divergence divergence;

	if (dp_core_divergence(core, (uint32_t)(group - core->groups), &divergence) == QR_OK &&
	    divergence.nodes != 0) {
		sim_fail(world, 3, "node %u says that nodes %#lx differ in entry %lu of group %u",
			 node, (unsigned long)divergence.nodes, (unsigned long)divergence.index,
			 number);
	}
}

/** Quorums are judged by a node's configuration, so that must be the one of the committed log. */
static void check_configuration(struct sim_world *world, qr_node node, qr_group number,
				const struct raft_group *raft)
{
	const struct sim_log *log = &world->oracle.logs[number];
	const struct qr_configuration *own = &raft->configuration;

	if (log->configuration_index == 0 || raft->commit < log->configuration_index ||
	    raft->configuration_index > log->configuration_index)
		return;
	if (own->voters != log->configuration.voters ||
	    own->voters_outgoing != log->configuration.voters_outgoing ||
	    memcmp(&own->rules, &log->configuration.rules, sizeof(own->rules)) != 0) {
		sim_fail(world, 16, "node %u has another configuration than entry %lu of group %u",
			 node, (unsigned long)log->configuration_index, number);
	}
}

static void count_adoption(struct sim_world *world, qr_node node, struct sim_seen *seen,
			   const struct raft_group *raft)
{
	struct sim_adoptions *count = &world->count.adoptions;
	bool adopted = seen->adopts && seen->term == raft->state.term;

	seen->adopts = raft->proposer.source.acceptor != 0;
	if (seen->adopts && !adopted) {
		count->begun++;
		sim_fault_adoption(world, node, raft->proposer.source.acceptor);
	}
	if (adopted && (raft->leader == 0 || raft->leader == node)) {
		count->led += raft->role == QR_ROLE_LEADER;
		count->truncations += raft->generation != seen->generation;
		count->configurations += raft->configuration_index != seen->configuration_index;
	}
	seen->generation = raft->generation;
	seen->configuration_index = raft->configuration_index;
}

static void look_at_group(struct sim_world *world, qr_node node, qr_group number,
			  const struct dp_group *group)
{
	struct sim_seen *seen = &world->nodes[node].seen[number];
	const struct raft_group *raft = &group->replica->raft;

	raft_invariants_check(raft);
	if (!seen->running) {
		sim_oracle_recovered(world, node, number);
		check_start(world, node, number, &raft->state);
		seen->running = true;
		world->nodes[node].no_beginning[number] = false; /* it was filled */
		seen->commit = 0;
	}
	check_against_seen(world, node, number, raft);
	if (raft->role != seen->role || raft->state.term != seen->term) {
		sim_trace(world, SIM_TRACE_ROLE, node, number, raft->role, raft->state.term);
		if (raft->role == QR_ROLE_LEADER)
			check_election(world, node, number, group);
	}
	if (raft->commit != seen->commit)
		check_commit(world, node, number, group);
	check_held(world, node, number, group);
	check_digests(world, node, number, group);
	check_configuration(world, node, number, raft);
	count_adoption(world, node, seen, raft);
	seen->role = raft->role;
	seen->term = raft->state.term;
	seen->vote = raft->state.vote;
	seen->commit = raft->commit;
	seen->last = raft->last;
}

/** Recovery refused, or gave the log up: right if there was damage, or a read that lied. */
static void look_at_refusal(struct sim_world *world, qr_node id, const struct dp_group *group)
{
	struct sim_node *node = &world->nodes[id];

	if (group->damage == QR_CONFIG && node->config.sessions_max < world->plan->sessions_max)
		return; /* a story has started it with too little room */
	if (sim_media_damage_count(&node->disk.media) == 0 && !node->disk.lied) {
		struct store_damage damage = store_log_damage(group->log);

		sim_fail(world, 11,
			 "node %u refuses sound media: %s at entry %lu (segment %lu, byte %lu, %s)",
			 id, qr_error_name(group->damage), (unsigned long)damage.index,
			 (unsigned long)damage.segment, (unsigned long)damage.offset_bytes,
			 qr_error_name(damage.reason));
	}
}

/**
 * The group does not run: it starts, or starts again with another log. As after a start of its node
 * only what its media say binds it, and what it has acknowledged.
 */
static void forget_seen(struct sim_node *node, qr_group number)
{
	struct sim_seen *seen = &node->seen[number];

	if (seen->checked > node->lost[number])
		node->lost[number] = seen->checked;
	*seen = (struct sim_seen){0};
}

void sim_oracle_turned(struct sim_world *world, qr_node id)
{
	struct sim_node *node = &world->nodes[id];
	const struct dp_stats *stats = &node->core->stats;

	world->count.installs += stats->installs - node->counted.installs;
	world->count.rests += stats->rests - node->counted.rests;
	world->count.rests_broken += stats->rests_broken - node->counted.rests_broken;
	node->counted.installs = stats->installs;
	node->counted.rests = stats->rests;
	node->counted.rests_broken = stats->rests_broken;
	for (qr_group number = 0; sim_groups_next(node->keeper.hosts, &number);) {
		const struct dp_group *group = dp_hosted_find(node->core, number);

		if (group == NULL)
			continue; /* the core has not seen its first roster yet */
		if (group->phase == DP_PHASE_RUNNING) {
			look_at_group(world, id, number, group);
		} else if (group->phase == DP_PHASE_DAMAGED ||
			   (group->phase == DP_PHASE_LOST && !sim_may_be_lost(world, id, number))) {
			look_at_refusal(world, id, group);
		} else { /* a snapshot takes the log's place */
			world->count.adoptions.snapshots += node->seen[number].adopts;
			forget_seen(node, number);
		}
	}
}

/* ---- the calm ---- */

qr_term sim_oracle_term(const struct sim_world *world, qr_group number)
{
	qr_term term = 0;

	for (qr_node id = 1; id <= world->plan->node_count; id++) {
		const struct dp_group *group = sim_node_group(&world->nodes[id], number);

		if (group != NULL && !qr_nodes_has(world->away, id) && group->status->term > term)
			term = group->status->term;
	}
	return term;
}

qr_node sim_oracle_leader(const struct sim_world *world, qr_group number)
{
	qr_node leader = 0;
	qr_term term = 0;

	for (qr_node id = 1; id <= world->plan->node_count; id++) {
		const struct dp_group *group = sim_node_group(&world->nodes[id], number);

		if (group != NULL && !qr_nodes_has(world->away, id) &&
		    group->status->role == QR_ROLE_LEADER && group->status->term > term) {
			leader = id;
			term = group->status->term;
		}
	}
	return leader;
}

bool sim_oracle_is_converged(const struct sim_world *world)
{
	for (qr_group number = 0; sim_groups_next(world->logs.live, &number);) {
		qr_node leader = sim_oracle_leader(world, number);
		const struct dp_group *leading;

		if (leader == 0)
			return false;
		leading = sim_node_group(&world->nodes[leader], number);
		for (qr_node id = 1; id <= world->node_count; id++) {
			const struct dp_group *group = sim_node_group(&world->nodes[id], number);

			if (group == NULL || group->status->last != leading->status->last ||
			    group->status->commit != leading->status->last ||
			    group->status->durable != leading->status->last)
				return false;
		}
	}
	return true;
}

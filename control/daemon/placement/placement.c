/* Placing partitions and their leaders. Owns nothing. */
#include "control/daemon/placement/placement.h"

#include "consensus/base/assert.h"

#include <string.h>

/* ---- partitions ---- */

static qr_nodes with_room(const struct ctl_placement *placement, qr_nodes nodes, qr_group group)
{
	qr_nodes found = 0;

	QR_ASSERT(placement->cores > 0 && placement->cores <= CTL_PLACEMENT_CORES_MAX);
	for (qr_nodes left = nodes; left != 0;) {
		qr_node node = qr_nodes_take(&left);

		if (placement->made[node][group % placement->cores] < placement->spare)
			found |= qr_nodes_of(node);
	}
	return found;
}

/* What a replica on the node costs. One more voter in its rack outweighs any load. */
static int64_t cost_of(const struct ctl_placement *placement, qr_node node, qr_nodes staying)
{
	return ((int64_t)qr_nodes_count(placement->rack[node] & staying) << 32) +
	       placement->hosted[node];
}

qr_node ctl_placement_best(const struct ctl_placement *placement, qr_nodes candidates,
			   qr_nodes staying)
{
	qr_node best = 0;

	while (candidates != 0) {
		qr_node node = qr_nodes_take(&candidates);

		if (best == 0 ||
		    cost_of(placement, node, staying) < cost_of(placement, best, staying))
			best = node;
	}
	return best;
}

static void find_racks(struct ctl_placement *placement, const struct ctl_state *state)
{
	for (uint32_t i = 0; i < ctl_state_node_count(state); i++) {
		const struct ctl_state_node *node = ctl_state_node(state, i);

		for (uint32_t j = 0; node->rack[0] != '\0' && j < ctl_state_node_count(state);
		     j++) {
			if (strcmp(node->rack, ctl_state_node(state, j)->rack) == 0) {
				placement->rack[node->node] |=
					qr_nodes_of(ctl_state_node(state, j)->node);
			}
		}
	}
}

/* That nodes host a partition that was made while running. */
static void note(struct ctl_placement *placement, qr_nodes hosts, qr_group group)
{
	while (hosts != 0)
		placement->made[qr_nodes_take(&hosts)][group % placement->cores]++;
}

struct ctl_placement ctl_placement_now(const struct dp_config *config,
				       const struct ctl_cluster *cluster,
				       const struct ctl_state *state)
{
	struct ctl_placement placement = {.cores = config->cores, .spare = CTL_PLACEMENT_CORE_MAX};

	for (uint32_t i = 0; i < cluster->member_count; i++) {
		placement.absent |= qr_nodes_of(cluster->members[i].endpoint.node);
		if (ctl_cluster_present(&cluster->members[i]) > 0 &&
		    (cluster->member_count == 1 || !ctl_cluster_is_cut_off(&cluster->members[i])))
			placement.among |= qr_nodes_of(cluster->members[i].endpoint.node);
	}
	placement.absent &= ~placement.among & ~ctl_state_draining(state);
	placement.among &= ~ctl_state_draining(state);
	find_racks(&placement, state);
	for (uint32_t i = 0; i < cluster->replica_count; i++)
		placement.hosted[cluster->replicas[i].node]++;
	for (uint32_t i = 0; i < ctl_state_log_count(state); i++) {
		const struct ctl_state_log *log = ctl_state_log(state, i);

		for (uint32_t p = 0; p < log->partition_count; p++) {
			if (log->partitions[p].group < CTL_STATE_GROUP_FIRST)
				continue; /* configured: its place does not count as a spare one */
			note(&placement, log->partitions[p].hosts, log->partitions[p].group);
		}
	}
	return placement;
}

qr_group ctl_placement_number(qr_group next, bool is_first, uint8_t cores, uint32_t random)
{
	uint32_t left = UINT32_MAX - next;
	uint32_t gap = random % ((is_first ? left / 2 : left >> 20) + 1);

	return next + gap - gap % cores;
}

qr_nodes ctl_placement_next(struct ctl_placement *placement, unsigned replicas)
{
	qr_nodes absent = with_room(placement, placement->absent, placement->next);
	qr_nodes chosen = 0;

	for (unsigned i = 0; i < replicas; i++) {
		qr_node node = ctl_placement_substitute(placement, placement->next, chosen, chosen);

		if (node == 0 && 2 * i > replicas)
			node = ctl_placement_best(placement, absent & ~chosen, chosen);
		if (node == 0)
			break;
		QR_ASSERT(!qr_nodes_has(chosen, node));
		chosen |= qr_nodes_of(node);
		placement->hosted[node]++;
	}
	note(placement, chosen, placement->next);
	placement->next++;
	return chosen;
}

qr_node ctl_placement_substitute(const struct ctl_placement *placement, qr_group group,
				 qr_nodes hosts, qr_nodes staying)
{
	return ctl_placement_best(placement, with_room(placement, placement->among & ~hosts, group),
				  staying);
}

/* ---- rebalancing ---- */

static qr_nodes candidates_for(const struct ctl_placement *placement,
			       const struct ctl_voters *partition)
{
	return placement->among & ~partition->target & ~partition->barred;
}

static void add_voters(struct ctl_placement *placement, struct ctl_voters *partition)
{
	while (qr_nodes_count(partition->target) < partition->least &&
	       candidates_for(placement, partition) != 0) {
		qr_node node = ctl_placement_best(placement, candidates_for(placement, partition),
						  partition->target);

		partition->target |= qr_nodes_of(node);
		placement->hosted[node]++;
	}
}

/*
 * Make the replacement that gains most. Each one lowers the number of voters that share a rack, or
 * else the sum of the squared loads, so repeating this comes to an end.
 * @return false if no replacement gains anything.
 */
static bool replace_voter(struct ctl_placement *placement, struct ctl_voters *partition)
{
	qr_nodes candidates = candidates_for(placement, partition);
	/* A difference of one partition is even enough. */
	int64_t best_gain = partition->group != 0 ? 1 : INT32_MAX;
	qr_node best_out = 0;
	qr_node best_in = 0;

	if (partition->is_pinned || candidates == 0 || qr_nodes_count(partition->target) < 2)
		return false;
	for (qr_nodes left = partition->target; left != 0;) {
		qr_node out = qr_nodes_take(&left);
		qr_nodes staying = partition->target & ~qr_nodes_of(out);
		qr_node in = ctl_placement_best(placement, candidates, staying);
		int64_t gain = cost_of(placement, out, staying) - cost_of(placement, in, staying);

		if (gain > best_gain) {
			best_gain = gain;
			best_out = out;
			best_in = in;
		}
	}
	if (best_in == 0)
		return false;
	QR_ASSERT(!qr_nodes_has(partition->target, best_in));
	QR_ASSERT(placement->hosted[best_out] > 0);
	partition->target ^= qr_nodes_of(best_out) | qr_nodes_of(best_in);
	placement->hosted[best_out]--;
	placement->hosted[best_in]++;
	return true;
}

void ctl_placement_rebalance(struct ctl_placement *placement, struct ctl_voters *partitions,
			     uint32_t count)
{
	memset(placement->hosted, 0, sizeof(placement->hosted));
	for (uint32_t i = 0; i < count; i++) {
		partitions[i].target = partitions[i].now;
		for (qr_nodes left = partitions[i].now; left != 0;)
			placement->hosted[qr_nodes_take(&left)]++;
	}
	for (uint32_t i = 0; i < count; i++)
		add_voters(placement, &partitions[i]);
	for (bool has_gained = true; has_gained;) {
		has_gained = false;
		for (uint32_t i = 0; i < count; i++)
			has_gained |= replace_voter(placement, &partitions[i]);
	}
}

struct ctl_shift ctl_placement_shift(const struct ctl_placement *placement,
				     const struct ctl_voters *partition)
{
	qr_nodes coming = partition->target & ~partition->now;
	qr_nodes going = partition->now & ~partition->target;
	struct ctl_shift shift = {0};

	while (qr_nodes_count(partition->now | shift.in) < qr_nodes_count(partition->target)) {
		shift.in |= qr_nodes_of(ctl_placement_best(placement, coming & ~shift.in,
							   partition->now | shift.in));
	}
	if (shift.in == 0 && going != 0) {
		shift.out = qr_nodes_take(&going);
		shift.in = qr_nodes_of(ctl_placement_best(
			placement, coming, partition->now & ~qr_nodes_of(shift.out)));
	}
	return shift;
}

/* ---- leaders ---- */

static void count_leads(const struct ctl_led *led, uint32_t count,
			uint32_t ret_leads[QR_NODE_MAX + 1])
{
	for (unsigned node = 0; node <= QR_NODE_MAX; node++)
		ret_leads[node] = 0;
	for (uint32_t i = 0; i < count; i++)
		ret_leads[led[i].leader]++;
}

/* Of those that could, the one that leads least; 0: none. */
static qr_node least_leading(qr_nodes able, const uint32_t leads[QR_NODE_MAX + 1])
{
	qr_node best = 0;

	while (able != 0) {
		qr_node node = qr_nodes_take(&able);

		if (best == 0 || leads[node] < leads[best])
			best = node;
	}
	return best;
}

struct ctl_transfer ctl_placement_relieve(const struct ctl_led *led, uint32_t count, qr_nodes avoid)
{
	uint32_t leads[QR_NODE_MAX + 1];

	count_leads(led, count, leads);
	for (uint32_t i = 0; i < count; i++) {
		qr_node to;

		if (led[i].leader == 0 || !qr_nodes_has(avoid, led[i].leader))
			continue;
		to = least_leading(led[i].able & ~avoid, leads);
		if (to != 0)
			return (struct ctl_transfer){.group = led[i].group, .to = to};
	}
	return (struct ctl_transfer){0};
}

struct ctl_transfer ctl_placement_even_out(const struct ctl_led *led, uint32_t count,
					   qr_nodes avoid)
{
	struct ctl_transfer best = {0};
	uint32_t leads[QR_NODE_MAX + 1];
	uint32_t best_gain = 1; /* one more than the other is even enough */

	count_leads(led, count, leads);
	for (uint32_t i = 0; i < count; i++) {
		qr_node to;

		if (led[i].leader == 0)
			continue;
		to = least_leading(led[i].able & ~avoid & ~qr_nodes_of(led[i].leader), leads);
		if (to == 0 || leads[led[i].leader] <= leads[to] + best_gain)
			continue;
		best_gain = leads[led[i].leader] - leads[to];
		best = (struct ctl_transfer){.group = led[i].group, .to = to};
	}
	return best;
}

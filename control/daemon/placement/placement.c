/* Placing partitions and their leaders. Owns nothing. */
#include "control/daemon/placement/placement.h"

#include "control/shared/cluster/machines.h"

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

/* How many voters would fail together with the node. One in its rack outweighs all others. */
static int64_t crowding_of(const struct ctl_placement *placement, qr_node node, qr_nodes staying)
{
	return (QR_VOTERS_MAX + 1) * (int64_t)qr_nodes_count(placement->rack[node] & staying) +
	       qr_nodes_count(placement->machine[node] & staying);
}

/* What a replica on the node costs. Each term outweighs all that follow. */
static int64_t cost_of(const struct ctl_placement *placement, qr_node node, qr_nodes staying,
		       const struct ctl_footprint *footprint)
{
	unsigned percent = ctl_disks_percent(&placement->disks, node, footprint);
	int64_t pressure =
		(percent > CTL_DISK_ROOMY) + (percent > CTL_DISK_TIGHT) + (percent > CTL_DISK_FULL);

	return (crowding_of(placement, node, staying) << 44) + (pressure << 40) +
	       ((int64_t)placement->hosted[node] << 8) + percent;
}

qr_node ctl_placement_best(const struct ctl_placement *placement, qr_nodes candidates,
			   qr_nodes staying, const struct ctl_footprint *footprint)
{
	int64_t best_cost = INT64_MAX;
	qr_node best = 0;

	while (candidates != 0) {
		qr_node node = qr_nodes_take(&candidates);
		int64_t cost = cost_of(placement, node, staying, footprint);

		if (cost < best_cost) {
			best_cost = cost;
			best = node;
		}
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

/* The nodes of a machine are in one rack, even if they do not name it. */
static void find_machines(struct ctl_placement *placement, const struct ctl_cluster *cluster)
{
	qr_nodes unracked = 0;

	ctl_machines_find(cluster, placement->machine);
	if (!ctl_machines_are_several(placement->machine))
		memset(placement->machine, 0, sizeof(placement->machine));
	for (qr_node node = 1; node <= QR_NODE_MAX; node++)
		unracked |= placement->rack[node] == 0 ? qr_nodes_of(node) : 0;
	for (qr_nodes left = unracked; left != 0;) {
		qr_node node = qr_nodes_take(&left);

		placement->rack[node] = placement->machine[node] & unracked;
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
				       const struct ctl_state *state, const struct ctl_disks *disks)
{
	struct ctl_placement placement = {.cores = config->cores, .spare = CTL_PLACEMENT_CORE_MAX};

	for (uint32_t i = 0; i < cluster->member_count; i++) {
		placement.absent |= qr_nodes_of(cluster->members[i].endpoint.node);
		if (ctl_cluster_present(&cluster->members[i]) > 0 &&
		    cluster->members[i].delays.disk <= WIRE_DISK_STALLS &&
		    (cluster->member_count == 1 || !ctl_cluster_is_cut_off(&cluster->members[i])))
			placement.among |= qr_nodes_of(cluster->members[i].endpoint.node);
	}
	placement.absent &= ~placement.among & ~ctl_state_draining(state);
	placement.among &= ~ctl_state_draining(state);
	find_racks(&placement, state);
	find_machines(&placement, cluster);
	if (disks != NULL) {
		placement.disks = *disks;
	} else {
		ctl_disks_find(config, cluster, state, &placement.disks);
	}
	placement.empty_bytes = dp_config_empty_bytes(config);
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
	struct ctl_footprint empty = {.size_bytes = placement->empty_bytes};
	qr_nodes chosen = 0;

	for (unsigned i = 0; i < replicas; i++) {
		qr_node node = ctl_placement_substitute(placement, placement->next, chosen, chosen,
							&empty);

		if (node == 0 && 2 * i > replicas)
			node = ctl_placement_best(placement, absent & ~chosen, chosen, &empty);
		if (node == 0)
			break;
		QR_ASSERT(!qr_nodes_has(chosen, node));
		chosen |= qr_nodes_of(node);
		placement->hosted[node]++;
		ctl_disks_add(&placement->disks, node, &empty);
	}
	note(placement, chosen, placement->next);
	placement->next++;
	return chosen;
}

qr_node ctl_placement_substitute(const struct ctl_placement *placement, qr_group group,
				 qr_nodes hosts, qr_nodes staying,
				 const struct ctl_footprint *footprint)
{
	return ctl_placement_best(placement, with_room(placement, placement->among & ~hosts, group),
				  staying, footprint);
}

/* ---- rebalancing ---- */

#define RELIEF_GAP (CTL_DISK_TIGHT - CTL_DISK_ROOMY)

/* One rebalance, while it is planned. */
struct plan {
	struct ctl_placement *placement;
	enum ctl_placement_scope scope;
	qr_nodes tight;	  /* their disks were tight, and are not relieved yet */
	bool evens_bytes; /* a move that evens out the partitions must also even out the disks */
};

/* The nodes that could become voters, and would then be at most `percent` full. */
static qr_nodes candidates_for(const struct ctl_placement *placement,
			       const struct ctl_voters *partition, unsigned percent)
{
	return ctl_disks_within(&placement->disks,
				placement->among & ~partition->target & ~partition->barred,
				&partition->footprint, percent);
}

static void add_voter(struct ctl_placement *placement, struct ctl_voters *partition, qr_node node)
{
	QR_ASSERT(!qr_nodes_has(partition->target, node));
	partition->target |= qr_nodes_of(node);
	placement->hosted[node]++;
	ctl_disks_add(&placement->disks, node, &partition->footprint);
	QR_ASSERT(ctl_disks_percent(&placement->disks, node, NULL) <= CTL_DISK_FULL);
}

static void add_voters(struct ctl_placement *placement, struct ctl_voters *partition)
{
	while (qr_nodes_count(partition->target) < partition->least) {
		qr_node node = ctl_placement_best(
			placement, candidates_for(placement, partition, CTL_DISK_FULL),
			partition->target, &partition->footprint);

		if (node == 0)
			break;
		add_voter(placement, partition, node);
	}
}

/* Whether replacing `out` with `in` is worth a move. No move makes a partition more crowded. */
static bool is_worthwhile(const struct plan *plan, const struct ctl_voters *partition, qr_node out,
			  qr_node in)
{
	const struct ctl_placement *placement = plan->placement;
	qr_nodes staying = partition->target & ~qr_nodes_of(out);
	int64_t spread = crowding_of(placement, out, staying) - crowding_of(placement, in, staying);
	unsigned from = ctl_disks_percent(&placement->disks, out, NULL);
	unsigned to = ctl_disks_percent(&placement->disks, in, &partition->footprint);

	if (spread < 0)
		return false;
	if (qr_nodes_has(plan->tight, out) && !partition->footprint.keeps_files &&
	    to <= CTL_DISK_RELIEVED && to + RELIEF_GAP <= from)
		return true;
	if (plan->scope != CTL_PLACEMENT_ALL)
		return false;
	/* A difference of one partition is even enough. */
	return spread > 0 ||
	       (partition->group != 0 && placement->hosted[out] > placement->hosted[in] + 1 &&
		to <= CTL_DISK_ROOMY && (!plan->evens_bytes || to < from));
}

static void update_tight(struct plan *plan)
{
	const struct ctl_disks *disks = &plan->placement->disks;
	qr_nodes among = plan->placement->among;

	plan->tight |= among & ~ctl_disks_within(disks, among, NULL, CTL_DISK_TIGHT);
	plan->tight &= ~ctl_disks_within(disks, plan->tight, NULL, CTL_DISK_RELIEVED);
}

/*
 * Make the replacement that gains most. Each one lowers the crowding, or else the replicas on tight
 * disks, or else the sum of the squared loads, so repeating this comes to an end.
 * @return false if no replacement is worth a move.
 */
static bool replace_voter(struct plan *plan, struct ctl_voters *partition)
{
	struct ctl_placement *placement = plan->placement;
	qr_nodes leaving = partition->full != 0 ? qr_nodes_of(partition->full) : partition->target;
	qr_nodes candidates = candidates_for(placement, partition, CTL_DISK_FULL);
	int64_t best_gain = INT64_MIN;
	qr_node best_out = 0;
	qr_node best_in = 0;

	if (partition->is_pinned || qr_nodes_count(partition->target) < 2)
		return false;
	for (leaving &= partition->target; leaving != 0;) {
		qr_node out = qr_nodes_take(&leaving);
		qr_nodes staying = partition->target & ~qr_nodes_of(out);

		for (qr_nodes left = candidates; left != 0;) {
			qr_node in = qr_nodes_take(&left);
			int64_t gain;

			if (!is_worthwhile(plan, partition, out, in))
				continue;
			gain = cost_of(placement, out, staying, NULL) -
			       cost_of(placement, in, staying, &partition->footprint);
			if (gain > best_gain) {
				best_gain = gain;
				best_out = out;
				best_in = in;
			}
		}
	}
	if (best_in == 0)
		return false;
	QR_ASSERT(placement->hosted[best_out] > 0);
	add_voter(placement, partition, best_in);
	partition->target &= ~qr_nodes_of(best_out);
	placement->hosted[best_out]--;
	ctl_disks_remove(&placement->disks, best_out, &partition->footprint);
	update_tight(plan);
	return true;
}

/*
 * Give each partition one turn, by the power of two of its size. Large partitions go first while
 * moves even out the disks. After that, small ones are cheaper to move.
 */
static bool replace_voters(struct plan *plan, struct ctl_voters *partitions, uint32_t count)
{
	bool has_moved = false;

	for (int step = 0; step < 64; step++) {
		int zeros = plan->evens_bytes ? step : 63 - step;

		for (uint32_t i = 0; i < count; i++) {
			if (__builtin_clzll(partitions[i].footprint.size_bytes | 1) == zeros)
				has_moved |= replace_voter(plan, &partitions[i]);
		}
	}
	return has_moved;
}

static void improve(struct plan *plan, struct ctl_voters *partitions, uint32_t count)
{
	bool has_moved;

	do {
		for (uint32_t i = 0; i < count; i++)
			add_voters(plan->placement, &partitions[i]);
		if (plan->scope == CTL_PLACEMENT_VOTERS)
			return;
		update_tight(plan);
		plan->evens_bytes = true;
		has_moved = replace_voters(plan, partitions, count);
		plan->evens_bytes = false;
	} while (has_moved || replace_voters(plan, partitions, count));
}

void ctl_placement_rebalance(struct ctl_placement *placement, struct ctl_voters *partitions,
			     uint32_t count, enum ctl_placement_scope scope)
{
	memset(placement->hosted, 0, sizeof(placement->hosted));
	for (uint32_t i = 0; i < count; i++) {
		partitions[i].target = partitions[i].now;
		for (qr_nodes left = partitions[i].now; left != 0;)
			placement->hosted[qr_nodes_take(&left)]++;
	}
	improve(&(struct plan){.placement = placement, .scope = scope}, partitions, count);
	for (uint32_t i = 0; i < count; i++) {
		QR_ASSERT(qr_nodes_count(partitions[i].target) >=
			  qr_nodes_count(partitions[i].now));
	}
}

/* Continue the plan with unlimited disks, while `unfit` keeps the real target. */
void ctl_placement_find_unfit(const struct ctl_placement *placement, struct ctl_voters *partitions,
			      uint32_t count)
{
	struct ctl_placement unlimited = *placement;

	unlimited.disks = (struct ctl_disks){0};
	for (uint32_t i = 0; i < count; i++)
		partitions[i].unfit = partitions[i].target;
	improve(&(struct plan){.placement = &unlimited, .scope = CTL_PLACEMENT_ALL}, partitions,
		count);
	for (uint32_t i = 0; i < count; i++) {
		qr_nodes target = partitions[i].unfit;

		partitions[i].unfit = partitions[i].target & ~target;
		partitions[i].target = target;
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
							   partition->now | shift.in, NULL));
	}
	if (shift.in == 0 && going != 0) {
		shift.out = qr_nodes_take(&going);
		shift.in = qr_nodes_of(ctl_placement_best(
			placement, coming, partition->now & ~qr_nodes_of(shift.out), NULL));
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

		if (led[i].placed != 0 && led[i].placed != led[i].leader)
			return (struct ctl_transfer){.group = led[i].group, .to = led[i].placed};
		if (led[i].leader == 0 || led[i].placed != 0)
			continue;
		to = least_leading(led[i].able & ~avoid & ~qr_nodes_of(led[i].leader), leads);
		if (to == 0 || leads[led[i].leader] <= leads[to] + best_gain)
			continue;
		best_gain = leads[led[i].leader] - leads[to];
		best = (struct ctl_transfer){.group = led[i].group, .to = to};
	}
	return best;
}

/* Each pass makes all transfers that gain at least `gain`, so the busiest nodes give first. */
void ctl_placement_spread(struct ctl_led *led, uint32_t count, qr_nodes avoid)
{
	uint32_t leads[QR_NODE_MAX + 1];

	count_leads(led, count, leads);
	for (uint32_t gain = count; gain > 1;) {
		bool has_moved = false;

		for (uint32_t i = 0; i < count; i++) {
			qr_node to = least_leading(led[i].able & ~avoid, leads);

			QR_ASSERT(led[i].placed == 0);
			if (led[i].leader == 0 || to == 0 ||
			    leads[led[i].leader] < leads[to] + gain)
				continue;
			leads[led[i].leader]--;
			leads[to]++;
			led[i].leader = to;
			has_moved = true;
		}
		if (!has_moved)
			gain -= 1 + gain / 4;
	}
}

/*
 * Which partitions a drained node has to do with, and where they go. Follows from who is a member,
 * who hosts what, and what drains have noted. Owns nothing; any thread.
 */
#include "control/daemon/operations/operations.h"
#include "control/daemon/placement/placement.h"
#include "control/shared/cluster/rules.h"

/* ---- what is to go ---- */

/* Who is to come in a drained node's place, as that drain has noted; 0: nobody, or it is none. */
static qr_node newcomer_of(const struct ctl_operation *operation, qr_group group)
{
	return operation->kind == CTL_OPERATION_DRAIN ? ctl_state_operation_note(operation, group)
						      : 0;
}

/* The drain of the node that has noted one of these to come in its place, and has not come to its
 * end; NULL: none. */
static const struct ctl_operation *drain_of(const struct ctl_state *state, qr_group group,
					    qr_node node, qr_nodes among)
{
	for (uint32_t i = 0; i < ctl_state_operation_count(state); i++) {
		const struct ctl_operation *operation = ctl_state_operation(state, i);
		qr_node newcomer = newcomer_of(operation, group);

		if (operation->node == node && operation->state != CTL_OPERATION_DONE &&
		    operation->state != CTL_OPERATION_PARTIAL && newcomer != 0 &&
		    qr_nodes_has(among, newcomer))
			return operation;
	}
	return NULL;
}

/*
 * Whether the node had to go first (ctl_member_past.old_first), and who comes in its place does not
 * vote yet. Also when it was another drain of the node, which has failed or was cancelled.
 */
static bool lacks_newcomer(const struct ctl_round *round, const struct ctl_member_view *view,
			   qr_node node)
{
	const struct qr_configuration *now = &view->members.configuration;
	qr_nodes among = ~now->voters;
	bool certain = ctl_member_view_is_certain(round->picture->cluster, view);
	const struct ctl_operation *drain;
	bool lacks;

	if (!certain)
		among = view->hosts & ~now->voters; /* it may be so */
	if (among == 0)
		return false;
	drain = drain_of(ctl_ledger_lock(round->daemon->ledger), view->group, node, among);
	lacks = drain != NULL &&
		(!certain ||
		 ctl_member_plan_lacks_voter(ctl_state_operation_voters(drain, view->group), now));
	ctl_ledger_unlock(round->daemon->ledger);
	return lacks;
}

/* One that the control log does not know is none: it was lost, or restored as it was earlier. */
static bool is_deleted(const struct ctl_round *round, qr_group group)
{
	bool deleted = ctl_state_is_deleted(ctl_ledger_lock(round->daemon->ledger), group);

	ctl_ledger_unlock(round->daemon->ledger);
	return deleted;
}

bool ctl_drain_concerns(const struct ctl_round *round, const struct ctl_member_view *view,
			qr_node node)
{
	qr_nodes among = qr_configuration_members(&view->members.configuration);

	if (!ctl_member_view_is_certain(round->picture->cluster, view))
		among |= view->hosts;
	return (qr_nodes_has(among, node) || lacks_newcomer(round, view, node)) &&
	       !is_deleted(round, view->group);
}

/* ---- where to ---- */

/* @param ret_away  nodes that could host something, and do not answer, or not all of their cores.
 */
static struct ctl_placement survey(struct ctl_round *round, const struct ctl_state *state,
				   qr_nodes *ret_away)
{
	const struct ctl_cluster *cluster = round->picture->cluster;
	struct ctl_placement placement;

	if (round->load.cores == 0 || round->load_next != ctl_state_next(state))
		round->load = ctl_placement_now(round->daemon->config, cluster, state, NULL);
	round->load_next = ctl_state_next(state);
	placement = round->load;
	*ret_away = 0;
	for (uint32_t i = 0; i < cluster->member_count; i++) {
		if (ctl_cluster_present(&cluster->members[i]) !=
			    cluster->members[i].endpoint.cores ||
		    ctl_cluster_is_cut_off(&cluster->members[i]))
			*ret_away |= qr_nodes_of(cluster->members[i].endpoint.node);
	}
	for (qr_node node = 1; node <= QR_NODE_MAX; node++) {
		struct ctl_footprint arriving = {.size_bytes = round->arriving_bytes[node]};

		placement.hosted[node] += round->arriving[node];
		ctl_disks_add(&placement.disks, node, &arriving);
	}
	placement.among &= ~*ret_away;
	*ret_away &= ~ctl_state_draining(state);
	return placement;
}

/* Who is to come in the place of drained nodes; with `besides` only where another node's drain
 * runs.
 */
static qr_nodes newcomers(const struct ctl_state *state, qr_group group, qr_node besides)
{
	qr_nodes found = 0;

	for (uint32_t i = 0; i < ctl_state_operation_count(state); i++) {
		const struct ctl_operation *operation = ctl_state_operation(state, i);
		qr_node newcomer = newcomer_of(operation, group);
		bool counts = besides == 0 || (operation->state == CTL_OPERATION_RUNNING &&
					       operation->node != besides);

		if (counts && newcomer != 0)
			found |= qr_nodes_of(newcomer);
	}
	return found;
}

/* The newcomer that the node's running drain has noted, as a set. */
static qr_nodes planned_for(const struct ctl_state *state, qr_group group, qr_node node)
{
	for (uint32_t i = 0; i < ctl_state_operation_count(state); i++) {
		const struct ctl_operation *operation = ctl_state_operation(state, i);

		if (operation->state == CTL_OPERATION_RUNNING && operation->node == node)
			return qr_nodes_of(newcomer_of(operation, group));
	}
	return 0;
}

/* Those that host it already and could vote; who is being filled comes first. */
static qr_nodes standby_for(const struct ctl_state *state, const struct ctl_placement *placement,
			    const struct ctl_member_view *view)
{
	const struct qr_configuration *members = &view->members.configuration;
	qr_nodes waiting = view->hosts & placement->among & ~members->voters;
	/* Other learners are to stay what they are. */
	qr_nodes filled = waiting & members->learners & newcomers(state, view->group, 0);

	return filled != 0 ? filled : waiting & ~members->learners;
}

/*
 * Only a log that the state knows can get a new host. A move seeds a durable log of the
 * configuration file when it needs to (task.c).
 */
static bool can_gain_hosts(const struct ctl_state *state, const struct ctl_cluster *cluster,
			   qr_group group)
{
	uint32_t number;

	return ctl_state_find_group(state, group, &number) != NULL ||
	       (group < CTL_STATE_GROUP_FIRST &&
		ctl_cluster_partition(cluster, group)->durability == WIRE_DURABLE_QUORUM);
}

static qr_node find_node(const struct ctl_state *state, const struct ctl_placement *placement,
			 const struct ctl_member_view *view, qr_node leaving,
			 const struct ctl_footprint *footprint)
{
	qr_nodes staying = view->members.configuration.voters & ~qr_nodes_of(leaving);
	qr_node node = ctl_placement_best(placement, standby_for(state, placement, view), staying,
					  footprint);

	if (node == 0) {
		node = ctl_placement_substitute(placement, view->group, view->hosts, staying,
						footprint);
	}
	return node;
}

/* How many vote with the node; if it had to go first, how many did before. */
static unsigned voters_with(const struct ctl_state *state, const struct ctl_member_view *view,
			    qr_node node)
{
	const struct qr_configuration *now = &view->members.configuration;
	const struct ctl_operation *drain;

	if (qr_nodes_has(now->voters, node))
		return qr_nodes_count(now->voters);
	drain = drain_of(state, view->group, node, ~now->voters);
	return drain != NULL ? ctl_state_operation_voters(drain, view->group) : 0;
}

/* Those whose replica answers, and is well. */
static qr_nodes sound_hosts(const struct ctl_cluster *cluster, qr_group group)
{
	qr_nodes sound = 0;

	CTL_FOR_REPLICAS (replica, cluster, group) {
		if (replica->group.condition == QR_OK)
			sound |= qr_nodes_of(replica->node);
	}
	return sound;
}

struct ctl_drain_place ctl_drain_place(struct ctl_round *round, const struct ctl_member_view *view,
				       qr_node node, qr_nodes except)
{
	const struct ctl_state *state = ctl_ledger_lock(round->daemon->ledger);
	qr_nodes others = newcomers(state, view->group, node);
	qr_nodes unsound = view->hosts & ~sound_hosts(round->picture->cluster, view->group);
	struct ctl_drain_place place = {
		.learns = qr_nodes_has(view->members.configuration.learners, node),
		.voters = voters_with(state, view, node),
		.busy = ctl_state_find_change(
				state, ctl_cluster_partition(round->picture->cluster, view->group)
					       ->name) != NULL,
	};
	qr_nodes away;
	struct ctl_placement placement = survey(round, state, &away);
	const struct ctl_footprint footprint =
		ctl_disks_weigh(round->daemon->config, round->picture->cluster, state, view->group);
	qr_nodes barred =
		except |
		(can_gain_hosts(state, round->picture->cluster, view->group) ? 0 : ~view->hosts);
	qr_nodes willing = placement.among & ~others & ~barred;
	qr_nodes answering = ctl_disks_within(&placement.disks, willing, &footprint, CTL_DISK_FULL);

	if (place.learns) {
		place.busy |= qr_nodes_has(others, node); /* another drain finds another one */
	} else {
		placement.among = answering & ~unsound & planned_for(state, view->group, node);
		place.to = find_node(state, &placement, view, node, &footprint);
		placement.among = answering & ~unsound;
		if (place.to == 0)
			place.to = find_node(state, &placement, view, node, &footprint);
		placement.among = (away & ~barred) | (answering & unsound);
		if (place.to == 0)
			place.away = find_node(state, &placement, view, node, &footprint);
		placement.among = willing & ~answering;
		place.lacks_room =
			place.to == 0 && find_node(state, &placement, view, node, &footprint) != 0;
	}
	ctl_ledger_unlock(round->daemon->ledger);
	return place;
}

void ctl_drain_reserve(struct ctl_round *round, const struct ctl_member_view *view, qr_node to)
{
	struct ctl_footprint footprint;

	if (to == 0)
		return;
	footprint = ctl_disks_weigh(round->daemon->config, round->picture->cluster,
				    ctl_ledger_lock(round->daemon->ledger), view->group);
	ctl_ledger_unlock(round->daemon->ledger);
	round->arriving[to] += !qr_nodes_has(view->present, to);
	if (!qr_nodes_has(footprint.counted, to))
		round->arriving_bytes[to] += footprint.size_bytes + footprint.round_bytes;
}

/*
 * Who leads: nodes that are drained lead nothing that another one could, and the others lead as
 * many partitions each, if that is wanted. Owns nothing: leaders are asked for a favour, and what
 * did not happen is asked for again.
 */
#include "control/daemon/operations/operations.h"
#include "control/daemon/placement/placement.h"
#include "control/shared/base/assignment.h"
#include "control/shared/base/heap.h"

#include <stdlib.h>

#define REQUESTS_MAX 256       /* of one look: so many elections run at once */
#define TIMEOUTS_MAX 8	       /* of one look: each is waited for */
#define LAG_BYTES (1ull << 20) /* who lacks more would hold up appends while it catches up */
#define REQUEST_TIMEOUT 200000000ull

static qr_nodes slow_nodes(const struct ctl_cluster *cluster)
{
	qr_nodes nodes = 0;

	for (uint32_t i = 0; i < cluster->member_count; i++) {
		if (cluster->members[i].delays.is_slow)
			nodes |= qr_nodes_of(cluster->members[i].endpoint.node);
	}
	return nodes;
}

/* Voters that could lead at once. A slow one would hand over again, so it is the last resort. */
static qr_nodes able_of(const struct ctl_round *round, const struct ctl_member_view *view)
{
	qr_nodes left = view->members.configuration.voters & view->up;
	qr_nodes leader = qr_nodes_of(view->leader->node);
	qr_nodes slow = slow_nodes(round->picture->cluster) & ~leader;
	qr_nodes able = 0;

	while (left != 0) {
		qr_node node = qr_nodes_take(&left);
		const struct wire_status_peer *peer = ctl_cluster_peer(view->leader, node);

		if (node == view->leader->node ||
		    (peer != NULL && peer->connected && peer->lag_bytes <= LAG_BYTES))
			able |= qr_nodes_of(node);
	}
	return (able & ~slow & ~leader) != 0 ? able & ~slow : able;
}

/*
 * For each view, the first replica that a reassignment gave the partition, unless that node is
 * drained; or 0. To free().
 */
static qr_node *list_preferred(const struct ctl_round *round)
{
	const struct ctl_member_views *members = &round->picture->members;
	qr_node *preferred = ctl_heap_take(members->count, sizeof(*preferred));
	const struct ctl_state *state = ctl_ledger_lock(round->daemon->ledger);
	const json_t *assignments = ctl_state_assignments(state);
	qr_nodes draining = ctl_state_draining(state);

	for (uint32_t i = 0; assignments != NULL && i < members->count; i++) {
		const struct ctl_member_view *view = &members->views[i];
		const json_t *order = ctl_assignment_order(assignments, view->group,
							   view->members.configuration.voters);
		qr_node first = (qr_node)json_integer_value(json_array_get(order, 0));

		preferred[i] = qr_nodes_has(draining, first) ? 0 : first;
	}
	ctl_ledger_unlock(round->daemon->ledger);
	return preferred;
}

/* While the autopilot is on, the node that an operator has chosen to lead the partition; or 0. */
static qr_node find_placed(const struct ctl_round *round, const struct ctl_member_view *view,
			   qr_node preferred)
{
	const struct ctl_state *state = ctl_ledger_lock(round->daemon->ledger);
	const struct ctl_autopilot *autopilot = ctl_state_autopilot(state);
	qr_node placed = 0;

	if (autopilot != NULL && autopilot->on) {
		const struct wire_partition *partition =
			ctl_cluster_partition(round->picture->cluster, view->group);

		placed = ctl_autopilot_leader(autopilot, partition->name, partition->partition);
		if (placed == 0)
			placed = preferred;
		if (!qr_nodes_has(able_of(round, view) & ~ctl_state_draining(state), placed))
			placed = 0;
	}
	ctl_ledger_unlock(round->daemon->ledger);
	return placed;
}

/* The partitions that have a leader and no change under way; to free(). Preferred leaders stay. */
static struct ctl_led *look(const struct ctl_round *round, bool control, uint32_t *ret_count)
{
	const struct ctl_picture *picture = round->picture;
	struct ctl_led *led = ctl_heap_take(picture->members.count, sizeof(*led));
	qr_node *preferred = list_preferred(round);

	*ret_count = 0;
	for (uint32_t i = 0; i < picture->members.count; i++) {
		const struct ctl_member_view *view = &picture->members.views[i];

		if (!ctl_member_view_is_led(view) || !ctl_member_view_is_settled(view) ||
		    (view->group == 0 && !control))
			continue;
		led[(*ret_count)++] = (struct ctl_led){
			.group = view->group,
			.leader = view->leader->node,
			.able = !control && preferred[i] == view->leader->node
					? qr_nodes_of(view->leader->node)
					: able_of(round, view),
			.placed = control ? 0 : find_placed(round, view, preferred[i]),
		};
	}
	free(preferred);
	return led;
}

static enum qr_error request(const struct ctl_picture *picture, const struct ctl_transfer *transfer)
{
	const struct wire_members members = {.op = WIRE_MEMBERS_TRANSFER, .to = transfer->to};
	qr_node from;

	return ctl_member_view_request(picture->cluster,
				       ctl_member_views_find(&picture->members, transfer->group),
				       &members, REQUEST_TIMEOUT, &from);
}

static void note(struct ctl_led *led, uint32_t count, const struct ctl_transfer *transfer)
{
	for (uint32_t i = 0; i < count; i++) {
		if (led[i].group == transfer->group)
			led[i].leader = transfer->to;
	}
}

/*
 * Request the transfers that `choose` proposes. The next look shows which were refused or lost.
 * @param control  whether the control log's leadership may move.
 * @return whether no more are needed.
 */
static bool transfer_all(const struct ctl_round *round, bool control, qr_nodes draining,
			 struct ctl_transfer (*choose)(const struct ctl_led *, uint32_t, qr_nodes))
{
	uint32_t count;
	struct ctl_led *led = look(round, control, &count);
	struct ctl_transfer next = choose(led, count, draining);
	unsigned timeouts = 0;

	for (unsigned i = 0; next.to != 0 && i < REQUESTS_MAX && timeouts < TIMEOUTS_MAX; i++) {
		timeouts += request(round->picture, &next) == QR_TIMED_OUT;
		note(led, count, &next);
		next = choose(led, count, draining);
	}
	free(led);
	return next.to == 0;
}

void ctl_leaders_advance(struct ctl_round *round, qr_nodes draining, bool balances)
{
	/* Balancing leaves the control log alone: the controller would move with its leader. */
	if (transfer_all(round, true, draining, ctl_placement_relieve) && balances)
		(void)transfer_all(round, false, draining, ctl_placement_even_out);
}

void ctl_leaders_choose(const struct ctl_round *round, qr_node *to)
{
	const struct ctl_member_views *members = &round->picture->members;
	struct ctl_led *led = ctl_heap_take(members->count, sizeof(*led));
	qr_node *preferred = list_preferred(round);
	qr_nodes draining = ctl_ledger_draining(round->daemon->ledger);

	for (uint32_t i = 0; i < members->count; i++) {
		const struct ctl_member_view *view = &members->views[i];

		if (view->group == 0 || !ctl_member_view_is_led(view))
			continue;
		led[i] = (struct ctl_led){.group = view->group, .leader = view->leader->node};
		if (to[i] != 0 && preferred[i] != 0) {
			led[i].leader =
				qr_nodes_has(able_of(round, view), preferred[i]) ? preferred[i] : 0;
		} else if (to[i] != 0) {
			led[i].able = able_of(round, view);
		}
	}
	ctl_placement_spread(led, members->count, draining);
	for (uint32_t i = 0; i < members->count; i++)
		to[i] = to[i] != 0 ? led[i].leader : 0;
	free(preferred);
	free(led);
}

bool ctl_leaders_are_even(const struct ctl_round *round, qr_nodes draining)
{
	uint32_t count;
	struct ctl_led *led = look(round, false, &count);
	bool are_even = ctl_placement_even_out(led, count, draining).to == 0;

	free(led);
	return are_even;
}

bool ctl_leaders_can_rest(const struct ctl_round *round, qr_node node)
{
	uint32_t count;
	struct ctl_led *led = look(round, true, &count);
	qr_nodes draining = ctl_ledger_draining(round->daemon->ledger);
	bool can = false;

	for (uint32_t i = 0; i < count && !can; i++) {
		can = led[i].leader == node &&
		      ctl_placement_relieve(&led[i], 1, draining | qr_nodes_of(node)).to != 0;
	}
	free(led);
	return can;
}

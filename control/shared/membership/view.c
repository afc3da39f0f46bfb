/* Finds the members of groups in a picture of the cluster (view.h). Owns nothing. */
#include "control/shared/membership/view.h"
#include "control/shared/base/heap.h"
#include "control/shared/cluster/query.h"

#include "consensus/base/search.h"

#include <stdlib.h>
#include <string.h>

/* ---- whom to ask ---- */

static bool is_wanted(const struct wire_partition *partition, const char *log, uint64_t number)
{
	return (log == NULL || strcmp(partition->name, log) == 0) &&
	       (number == CTL_CHANGE_ALL || partition->partition == number);
}

bool ctl_member_view_address(const struct ctl_cluster *cluster, qr_group group, qr_node node,
			     struct dp_ask *ret_ask)
{
	const struct ctl_member *member = ctl_cluster_member(cluster, node);

	if (member == NULL || member->endpoint.cores == 0)
		return false;
	*ret_ask = (struct dp_ask){
		.ip = member->endpoint.ip,
		.port = (uint16_t)(member->endpoint.port + group % member->endpoint.cores),
		.node = node,
		.type = WIRE_MEMBERS,
		.group = group,
	};
	return true;
}

/* ---- what they say ---- */

/* The leader is believed; without a leader, the replica with the latest configuration. */
static void find_members(const struct ctl_cluster *cluster, struct ctl_member_view *view)
{
	CTL_FOR_REPLICAS (replica, cluster, view->group) {
		const struct qr_configuration *configuration = &replica->group.configuration;

		if ((view->leader != NULL && view->leader != replica) || !replica->knows_members ||
		    qr_configuration_members(configuration) == 0 ||
		    qr_configuration_is_waiting(configuration) ||
		    (view->source != 0 && replica->members_index <= view->members.index))
			continue;
		view->source = replica->node;
		view->members = (struct wire_members_reply){
			.leader = replica->group.leader,
			.committed = replica->members_index <= replica->group.commit,
			.index = replica->members_index,
			.configuration = *configuration,
		};
	}
}

/*
 * Whether the leader hears it. A leader that tells of fewer than it could tells of all that it
 * knows: who is not among them is not in the configuration that it was started with.
 */
static bool is_heard(const struct ctl_member_view *view, const struct ctl_replica *replica)
{
	const struct wire_status_peer *peer = ctl_cluster_peer(view->leader, replica->node);

	if (view->leader == NULL || view->leader->node == replica->node)
		return true;
	if (peer != NULL)
		return peer->connected;
	return view->leader->group.peer_count >= WIRE_STATUS_PEERS &&
	       ctl_cluster_follows(replica, view->leader);
}

static void find_up(const struct ctl_cluster *cluster, struct ctl_member_view *view)
{
	qr_nodes members = qr_configuration_members(&view->members.configuration);

	CTL_FOR_REPLICAS (replica, cluster, view->group) {
		view->present |= qr_nodes_of(replica->node);
		/* One that comes back as a member gets its vote again by being filled. */
		if (!ctl_cluster_can_store(cluster, replica) ||
		    (replica->group.role == WIRE_ROLE_NON_VOTER &&
		     qr_configuration_is_voter(&view->members.configuration, replica->node)))
			continue;
		if (!qr_nodes_has(members, replica->node) || is_heard(view, replica))
			view->up |= qr_nodes_of(replica->node);
	}
}

/* ---- a look ---- */

const struct ctl_member_view *ctl_member_views_find(const struct ctl_member_views *views,
						    qr_group group)
{
	uint32_t at = QR_SEARCH(views->views, views->count, group, group);

	return at < views->count && views->views[at].group == group ? &views->views[at] : NULL;
}

static void start_views(const struct ctl_cluster *cluster, const char *log, uint64_t partition,
			struct ctl_member_views *views)
{
	views->count = 0;
	views->views =
		ctl_heap_resize(views->views, cluster->partition_count + 1, sizeof(*views->views));
	for (uint32_t i = 0; i < cluster->partition_count; i++) {
		const struct wire_partition *from = &cluster->partitions[i];

		/* what nodes describe may name a group twice */
		if (!is_wanted(from, log, partition) ||
		    ctl_member_views_find(views, from->group) != NULL)
			continue;
		views->views[views->count++] = (struct ctl_member_view){
			.group = from->group,
			.hosts = from->replicas,
			.leader = ctl_cluster_claimant(cluster, from->group),
		};
	}
}

enum ctl_exit ctl_member_view_look(struct ctl_cluster *cluster, const char *log, uint64_t partition,
				   qr_ns timeout, struct ctl_member_views *views)
{
	enum ctl_exit result = ctl_cluster_ask(cluster, timeout);

	if (result != CTL_EXIT_OK)
		return result;
	start_views(cluster, log, partition, views);
	for (uint32_t i = 0; i < views->count; i++) {
		find_members(cluster, &views->views[i]);
		find_up(cluster, &views->views[i]);
	}
	return result;
}

void ctl_member_views_fini(struct ctl_member_views *views)
{
	free(views->views);
	*views = (struct ctl_member_views){0};
}

bool ctl_member_view_is_certain(const struct ctl_cluster *cluster,
				const struct ctl_member_view *view)
{
	return ctl_member_view_is_led(view) && ctl_member_view_is_settled(view) &&
	       ctl_cluster_leader(cluster, view->group) == view->leader;
}

/* ---- of one member ---- */

qr_index ctl_member_view_match(const struct ctl_cluster *cluster,
			       const struct ctl_member_view *view, qr_node node)
{
	const struct wire_status_peer *peer = ctl_cluster_peer(view->leader, node);
	const struct ctl_replica *replica = ctl_cluster_replica(cluster, view->group, node);

	if (view->leader == NULL)
		return 0;
	if (view->leader->node == node)
		return view->leader->group.durable;
	if (peer != NULL)
		return peer->connected ? peer->match : 0;
	return replica != NULL && ctl_cluster_follows(replica, view->leader)
		       ? replica->group.durable
		       : 0;
}

/*
 * Who belongs to a group and how far each is, as one JSON object: what `quorate member list -o
 * json` prints of a partition.
 */
#include "control/shared/membership/report.h"

#include <string.h>

/* What a node is to a group; "standby": it hosts it, and is no member. NULL: nobody knows. */
static const char *role_of(const struct ctl_cluster *cluster, const struct ctl_member_view *view,
			   qr_node node)
{
	const struct qr_configuration *configuration = &view->members.configuration;
	const struct ctl_replica *replica = ctl_cluster_replica(cluster, view->group, node);

	if (view->source == 0) {
		bool standby = replica != NULL &&
			       strcmp(ctl_cluster_role(cluster, replica), "standby") == 0;

		return standby ? "standby" : NULL;
	}
	if (qr_nodes_has(configuration->voters, node))
		return "voter";
	if (qr_nodes_has(configuration->voters_outgoing, node))
		return "leaving";
	return qr_nodes_has(configuration->learners, node) ? "learner" : "standby";
}

#define MEMBER(X)                                                                                  \
	X(NODE, node, "", node)                                                                    \
	X(WORD, role, "", role_of(cluster, view, node),                                            \
	  .words = CTL_WORDS("voter", "leaving", "learner", "standby"), .none = true)              \
	X(FLAG, leads, "", leads)                                                                  \
	X(WHOLE, match, "It has the log up to this entry on stable media",                         \
	  ctl_json_known(match != 0, match), .none = true)                                         \
	X(WHOLE, lag_bytes, "Behind the leader",                                                   \
	  ctl_json_known(leads || told, leads || !told ? 0 : peer->lag_bytes), .none = true)       \
	X(FLAG, connected, "The leader hears it",                                                  \
	  leads || told ? ctl_json_flag(leads || peer->connected) : json_null(), .none = true)
static const struct ctl_resource member_resource = CTL_RESOURCE("Member", MEMBER);

static json_t *member_json(const struct ctl_cluster *cluster, const struct ctl_member_view *view,
			   qr_node node)
{
	const struct qr_configuration *configuration = &view->members.configuration;
	const struct wire_status_peer *peer = ctl_cluster_peer(view->leader, node);
	bool leads = view->leader != NULL && view->leader->node == node;
	bool member = qr_nodes_has(qr_configuration_members(configuration), node);
	bool told = member && peer != NULL;
	qr_index match = ctl_member_view_match(cluster, view, node);

	if (peer != NULL && peer->match != 0)
		match = peer->match; /* also of one that the leader does not hear */
	if (!member)
		match = 0;
	return CTL_OBJECT(MEMBER);
}

#define GROUP(X)                                                                                   \
	X(TEXT, log, "", partition != NULL ? partition->name : NULL, .none = true)                 \
	X(WHOLE, partition, "", partition != NULL ? partition->partition : 0)                      \
	X(WHOLE, group, "", view->group)                                                           \
	X(NODE, leader, "Null: none", view->leader != NULL ? view->leader->node : 0, .none = true) \
	X(NODE, source, "The node that reported this", view->source, .none = true)                 \
	X(WHOLE, index, "The entry that brought the configuration", view->members.index)           \
	X(FLAG, committed, "", view->members.committed)                                            \
	X(FLAG, joint, "Voters are being changed", qr_configuration_is_joint(configuration))       \
	X(LIST, members, "", members, .of = &member_resource)
const struct ctl_resource ctl_member_group = CTL_RESOURCE("GroupMembers", GROUP);

json_t *ctl_member_report_view_json(const struct ctl_cluster *cluster,
				    const struct ctl_member_view *view)
{
	const struct wire_partition *partition = ctl_cluster_partition(cluster, view->group);
	const struct qr_configuration *configuration = &view->members.configuration;
	qr_nodes nodes = qr_configuration_members(configuration) | view->hosts;
	json_t *members = json_array();

	while (nodes != 0)
		ctl_json_append(members, member_json(cluster, view, qr_nodes_take(&nodes)));
	return CTL_OBJECT(GROUP);
}

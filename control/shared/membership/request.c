/*
 * Asking a group's leader for a change. All that a change of members does to a cluster goes through
 * here, so tests put another function in its place. Owns nothing.
 */
#include "control/shared/cluster/query.h"
#include "control/shared/membership/view.h"

#include "consensus/base/assert.h"

#define HOPS_MAX 3 /* from one that is said to lead to the next */

static void take_reply(struct dp_ask *ask, const struct dp_answer *answer)
{
	struct wire_members_reply *reply = ask->context;

	*reply = answer->members;
	ask->done = true;
}

enum qr_error ctl_member_view_request(const struct ctl_cluster *cluster,
				      const struct ctl_member_view *view,
				      const struct wire_members *members, qr_ns timeout,
				      qr_node *ret_from)
{
	struct wire_members_reply reply = {.status = QR_TIMED_OUT};
	qr_node to;

	QR_ASSERT(view->leader != NULL);
	to = view->leader->node;
	for (unsigned hop = 0; hop < HOPS_MAX; hop++) {
		struct dp_ask ask;

		if (!ctl_member_view_address(cluster, view->group, to, &ask))
			return QR_NOT_LEADER; /* a node that the configuration here lacks */
		reply = (struct wire_members_reply){.status = QR_TIMED_OUT};
		ask.members = *members;
		ask.context = &reply;
		*ret_from = to;
		if (ctl_query(cluster->name, &ask, 1, timeout, take_reply) != QR_OK)
			return QR_IO;
		if (!ask.done)
			return QR_TIMED_OUT;
		if (reply.status != QR_NOT_LEADER || reply.leader == 0 || reply.leader == to)
			break;
		to = reply.leader;
	}
	return reply.status;
}

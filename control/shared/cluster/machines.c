/* Groups a picture's nodes by their machines. Owns nothing. */
#include "control/shared/cluster/machines.h"

/* Both families have a `localhost`, and they are the same machine. */
static struct qr_ip address_of(const struct ctl_member *member)
{
	struct qr_ip ip = member->endpoint.ip;

	return qr_ip_is_loopback(ip) && !qr_ip_is_v4(ip) ? qr_ip_of_v4(0x7f000001) : ip;
}

void ctl_machines_find(const struct ctl_cluster *cluster, qr_nodes ret_machines[QR_NODE_MAX + 1])
{
	memset(ret_machines, 0, (QR_NODE_MAX + 1) * sizeof(*ret_machines));
	for (uint32_t i = 0; i < cluster->member_count; i++) {
		qr_node node = cluster->members[i].endpoint.node;
		struct qr_ip ip = address_of(&cluster->members[i]);
		/* Many machines may share the outside address of a NAT. */
		bool is_known = !qr_ip_is_none(ip) && !cluster->is_outside;

		for (uint32_t j = 0; j < cluster->member_count; j++) {
			if (i == j ||
			    (is_known && qr_ip_is_same(ip, address_of(&cluster->members[j])))) {
				ret_machines[node] |=
					qr_nodes_of(cluster->members[j].endpoint.node);
			}
		}
	}
}

bool ctl_machines_are_several(const qr_nodes machines[QR_NODE_MAX + 1])
{
	qr_nodes seen = 0;

	for (qr_node node = 1; node <= QR_NODE_MAX; node++) {
		if (machines[node] != 0 && seen != 0 && machines[node] != seen)
			return true;
		seen |= machines[node];
	}
	return false;
}

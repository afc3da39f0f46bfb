/*
 * Tells whether an empty data directory is new or has lost its contents. Consensus decides that for
 * each replica that started empty (consensus/raft/found.c), and this file reports the result.
 *
 * A log's only replica has nobody to ask, so it waits until the other groups have decided about the
 * directory. A log whose only founder is this node waits too, because nodes on standby are also
 * empty. That log starts before the first kind, since those nodes may have become members.
 */
#include "dataplane/node/repair/founding.h"

#include "dataplane/node/group/life.h"
#include "dataplane/node/repair/repairs.h"

static qr_nodes founders(const struct dp_group *group)
{
	const struct qr_configuration *first = &group->config.configuration;

	return qr_configuration_members(first) == 0 ? group->config.replicas : first->voters;
}

static bool is_founder(const struct dp_core *core, const struct dp_group *group)
{
	return qr_nodes_has(founders(group), core->config.node) &&
	       qr_nodes_count(founders(group)) > 1;
}

bool dp_founding_waits(const struct dp_core *core, const struct dp_group *group)
{
	qr_nodes nodes =
		core->repairs.doubt == DP_DOUBT_FOUNDER ? founders(group) : group->config.replicas;

	return core->repairs.doubt != DP_DOUBT_NONE && core->peer_count != 0 && group->doubted &&
	       nodes == qr_nodes_of(core->config.node);
}

/*
 * A restore gives every log entries, perhaps only on nodes that the log's section does not name.
 * Empty founders would not ask those nodes, and would elect each other to begin the log again.
 */
void dp_founding_abstain(struct dp_core *core, struct dp_group *group)
{
	struct qr_event event = {.kind = QR_EVENT_ABSTAIN,
				 .until_ns = core->now_ns + core->config.election_timeout_ns};

	if (group->doubted && group->status->last == 0 && core->cluster.history.own.origin != 0 &&
	    (core->config.unproven || qr_replica_origin(group->replica).has_lost))
		dp_group_step(core, group, &event);
}

void dp_founding_turn(struct dp_core *core)
{
	enum dp_doubt doubt = core->published != NULL ? core->published->doubt : DP_DOUBT_NONE;

	if (doubt == core->repairs.doubt)
		return;
	core->repairs.doubt = doubt;
	for (uint32_t g = 0; g < core->group_count; g++) {
		struct dp_group *group = &core->groups[g];

		if (group->phase == DP_PHASE_NEW && dp_founding_waits(core, group)) {
			group->phase = DP_PHASE_DOUBTED;
			core->recovering--;
		} else if (group->phase == DP_PHASE_DOUBTED && !dp_founding_waits(core, group)) {
			group->phase = DP_PHASE_NEW;
			core->recovering++;
			dp_group_touch(group);
		}
	}
}

enum qr_error dp_core_group_founding(const struct dp_core *core, uint32_t position,
				     struct dp_founding *ret_founding)
{
	const struct dp_group *group;
	struct qr_origin origin;

	if (dp_core_is_vacant(core, position))
		return QR_NOT_FOUND;
	group = &core->groups[position];
	*ret_founding = (struct dp_founding){.proof = DP_PROOF_OPEN};
	if (group->phase == DP_PHASE_LOST)
		ret_founding->proof = DP_PROOF_LOST;
	if (group->phase == DP_PHASE_DOUBTED)
		ret_founding->proof = DP_PROOF_ALONE;
	if (group->phase != DP_PHASE_RUNNING)
		return QR_OK;
	origin = qr_replica_origin(group->replica);
	ret_founding->awaits = origin.awaits;
	if (origin.has_lost) {
		ret_founding->proof = DP_PROOF_LOST;
	} else if (origin.is_new) {
		ret_founding->proof = DP_PROOF_NEW;
	} else if (!origin.is_founding || !is_founder(core, group)) {
		ret_founding->proof = DP_PROOF_NONE;
	}
	return QR_OK;
}

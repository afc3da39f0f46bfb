/*
 * An operator lets a partition continue that waits after a crash or damage, without the entries
 * that a replica may have acknowledged and lost (consensus/raft/doubt.c).
 *
 * A running replica has cut those entries off already. A log's only replica does not run if its
 * journal has lost an entry before sound ones. The request then restarts its recovery, which cuts
 * the log at that entry.
 *
 * An only replica may also have no entry at all, on a new disk or an older copy. The request
 * restarts its recovery too (begin_again.c).
 *
 * The request is not stored. After a crash the replica may wait again.
 */
#include "consensus/wire/control.h"
#include "dataplane/node/group/life.h"
#include "dataplane/node/repair/repairs.h"

qr_nodes dp_give_up_awaited(const struct dp_core *core, const struct dp_group *group)
{
	qr_nodes self = qr_nodes_of(core->config.node);

	if (group->phase == DP_PHASE_DAMAGED && store_log_is_abandonable(group->log))
		return self;
	if (group->phase != DP_PHASE_RUNNING || group->status->leader != 0)
		return 0;
	if (!group->status->amnesia)
		return qr_replica_origin(group->replica).doubt_awaits;
	/* An empty control log has its own recovery. */
	if (group->status->last == 0 && group->config.group == WIRE_CONTROL_GROUP)
		return 0;
	return group->config.replicas == self ? self : 0;
}

static enum qr_error cut_and_recover(struct dp_core *core, struct dp_group *group)
{
	enum qr_error error = group->inflight == 0 ? QR_OK : QR_BUSY;

	if (group->phase == DP_PHASE_DAMAGED)
		error = store_log_abandon(group->log);
	if (error != QR_OK)
		return error;
	if (group->phase == DP_PHASE_RUNNING)
		dp_group_silence(core, group);
	dp_group_restart(core, group);
	group->loss.is_given_up = true;
	return QR_OK;
}

enum qr_error dp_give_up(struct dp_core *core, struct dp_group *group, qr_nodes nodes,
			 qr_index last)
{
	struct qr_event event = {.kind = QR_EVENT_GIVE_UP,
				 .nodes = dp_give_up_awaited(core, group)};

	if (group->phase != DP_PHASE_RUNNING && event.nodes == 0)
		return dp_group_refusal(group);
	if (nodes == 0 || event.nodes == 0)
		return QR_OK;
	/* The operator has agreed to another loss than this one. */
	if (last != store_log_last(group->log) || (event.nodes & ~nodes) != 0)
		return QR_STALE;
	if (group->phase == DP_PHASE_DAMAGED || (group->status->amnesia && last == 0))
		return cut_and_recover(core, group);
	if (event.nodes != qr_nodes_of(core->config.node) &&
	    !qr_configuration_has_quorum(&group->status->configuration, ~event.nodes))
		return QR_NO_QUORUM;
	QR_ASSERT(group->status->role == QR_ROLE_FOLLOWER);
	QR_ASSERT(group->status->in_doubt || group->status->amnesia);
	dp_notices_add(core, group, DP_NOTICE_GIVEN_UP);
	dp_group_step(core, group, &event);
	return QR_OK;
}

void dp_give_up_tick(struct dp_core *core, struct dp_group *group)
{
	qr_nodes self = qr_nodes_of(core->config.node);

	if (group->loss.is_given_up && dp_give_up_awaited(core, group) == self) {
		group->loss.is_given_up =
			dp_give_up(core, group, self, group->status->last) != QR_OK;
	}
}

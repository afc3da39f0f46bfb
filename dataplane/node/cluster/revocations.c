/*
 * Only a node's own daemon gives it the list of revocations. So peers report where their lists end,
 * and a core whose list ends earlier refuses all tickets from before that position. A client that
 * still has its rights gets a new ticket from any daemon.
 *
 * A wrong report would lock all clients out, and positions may fall when a control log is replaced.
 * So a node reports only its own policy, and only while its daemon runs and can correct it. Reports
 * are neither passed on nor stored, and a lower one replaces one that no peer repeats.
 *
 * A crash forgets the floor. The peers report again as soon as they hear the node.
 */
#include "dataplane/node/cluster/revocations.h"

#include "dataplane/node/lookup.h"

#define HEAD_START_NS QR_SECOND /* for the node's own daemon, whose list spares other clients */
#define OUTDATED_NS (30 * QR_SECOND)

static bool has_daemon(const struct dp_core *core)
{
	return core->published != NULL && core->published->level.daemon != 0;
}

/** In the other modes a report could be forged, and a revoked client needs no ticket. */
static bool is_secured(const struct dp_core *core)
{
	return core->edge.guard.security.policy.mode == SEAL_MODE_REQUIRED;
}

static uint64_t own_end(const struct dp_core *core)
{
	const struct seal_policy *policy = &core->edge.guard.security.policy;

	QR_ASSERT(policy->count <= SEAL_REVOKED_MAX);
	return qr_later(policy->floor,
			policy->count != 0 ? policy->revoked[policy->count - 1].offset + 1 : 0);
}

struct wire_revocations dp_revocations_report(const struct dp_core *core)
{
	return (struct wire_revocations){is_secured(core) && has_daemon(core), own_end(core)};
}

void dp_revocations_hear(struct dp_core *core, const struct dp_peer *peer,
			 struct wire_revocations report)
{
	struct dp_revocations *heard = &core->cluster.revocations;

	if (!report.is_present || !is_secured(core))
		return;
	if (report.end < heard->end && peer->config.node != heard->node &&
	    core->now_ns - heard->heard_ns < OUTDATED_NS)
		return; /* that peer's daemon lags */
	heard->end = report.end;
	heard->node = peer->config.node;
	heard->heard_ns = core->now_ns;
}

void dp_revocations_turn(struct dp_core *core)
{
	struct dp_revocations *heard = &core->cluster.revocations;
	uint64_t due = heard->end;

	if (has_daemon(core)) {
		if (core->now_ns < heard->check_at_ns)
			return;
		due = qr_earlier(due, heard->previous_end);
	}
	heard->floor = due > own_end(core) ? due : 0;
	heard->previous_end = heard->end;
	heard->check_at_ns = core->now_ns + HEAD_START_NS;
}

/*
 * The lease of a partition's election, as its leader counts it. election.c stores each grant in a
 * cursor. Renewals are not stored.
 *
 * Invariant: no grant is appended before the previous holder's lease has ended by that holder's
 * own count. The holder counts from before it sent its latest successful renewal, and:
 *
 * - This leader counts from that renewal's arrival.
 * - A renewal succeeds only after a quorum has confirmed the leader (tail.c). So each later leader
 *   was elected after the arrival, and counts a whole lease from its own election.
 */
#include "dataplane/node/clients/clients.h"
#include "dataplane/node/group/life.h"
#include "dataplane/partition/epochs.h"

const struct qr_cursor *dp_lease_cursor(const struct dp_group *group)
{
	return dp_cursor_named(&group->partition->cursors, WIRE_ELECTION_CURSOR);
}

static bool is_same_attempt(const struct wire_campaign *a, const struct wire_campaign *b)
{
	return a->candidate == b->candidate && a->attempt == b->attempt;
}

static qr_ns end_ns(const struct dp_group *group, const struct wire_grant *grant)
{
	return qr_later(group->leader.election.renewed_ns, group->leader.tenure_ns) +
	       (grant->winner.op == WIRE_CAMPAIGN_RUN ? (qr_ns)grant->winner.lease_ms * QR_MS : 0);
}

qr_ns dp_lease_left_ns(const struct dp_core *core, const struct dp_group *group,
		       const struct wire_grant *grant)
{
	return qr_later(end_ns(group, grant), core->now_ns) - core->now_ns;
}

qr_ns dp_lease_wait_ns(const struct dp_core *core, const struct dp_tail *tail,
		       const struct wire_grant *grant)
{
	qr_ns turn_ns = end_ns(tail->group, grant) + dp_waiting_line_delay_ns(core, tail);

	return qr_later(turn_ns, core->now_ns) - core->now_ns;
}

/** False once another writer has taken or lifted the fence. */
static bool has_fence(const struct dp_group *group, const struct wire_grant *grant)
{
	return grant->epoch == group->partition->fence.index && group->partition->fence.is_held;
}

bool dp_lease_renew(const struct dp_core *core, struct dp_group *group,
		    const struct wire_grant *grant, const struct wire_campaign *campaign)
{
	if (campaign->op != WIRE_CAMPAIGN_RUN || grant->winner.op != WIRE_CAMPAIGN_RUN ||
	    !is_same_attempt(campaign, &grant->winner) || !has_fence(group, grant))
		return false;
	group->leader.election.renewed_ns = core->now_ns;
	return true;
}

static struct wire_holder holder_of(const struct dp_core *core, const struct dp_group *group,
				    const struct wire_grant *grant)
{
	struct wire_holder holder = {
		.is_present = true,
		.left_ms = (uint32_t)((dp_lease_left_ns(core, group, grant) + QR_MS - 1) / QR_MS),
	};

	if (holder.left_ms != 0 && has_fence(group, grant)) {
		holder.epoch = dp_epochs_of(group->partition, &group->partition->fence);
		holder.lease_ms = grant->winner.lease_ms;
		memcpy(holder.name, grant->winner.name, sizeof(holder.name));
	}
	return holder;
}

enum qr_error dp_lease_answer(struct dp_core *core, const struct dp_tail *tail,
			      struct wire_holder *ret_holder)
{
	struct dp_group *group = tail->group;
	const struct wire_grant grant = wire_grant_of(dp_lease_cursor(group));
	bool is_own;

	/* A later request may have appended the next grant. */
	if (dp_lease_cursor(group)->index > group->partition->applied ||
	    group->partition->fence.index > group->partition->applied || !dp_group_is_leader(group))
		return QR_BUSY;
	is_own = dp_lease_renew(core, group, &grant, &tail->campaign);
	*ret_holder = holder_of(core, group, &grant);
	ret_holder->is_own = is_own;
	QR_ASSERT(!is_own || ret_holder->epoch != 0);
	if (tail->campaign.op == WIRE_CAMPAIGN_RUN && ret_holder->left_ms == 0) {
		ret_holder->left_ms =
			(uint32_t)((dp_lease_wait_ns(core, tail, &grant) + QR_MS - 1) / QR_MS);
	} else if (tail->campaign.op == WIRE_CAMPAIGN_RESIGN &&
		   grant.winner.op == WIRE_CAMPAIGN_RESIGN &&
		   tail->campaign.candidate == grant.winner.candidate) {
		group->leader.election.renewed_ns = core->now_ns; /* The turns count from here. */
		dp_waiting_line_nudge(core, group);
	}
	return QR_OK;
}

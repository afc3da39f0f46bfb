/*
 * Acts on CAMPAIGN: the leader of a partition grants its lease (lease.c) to one client, and takes
 * the fence for that client. The answer waits until the write is committed (tail.c).
 *
 * A crash between a grant's two entries leaves a fence without a holder, until the next grant.
 */
#include "dataplane/node/clients/clients.h"
#include "dataplane/node/group/life.h"
#include "dataplane/node/leader/leader.h"

/** A candidate makes a new attempt only after it has given up the lease of its previous one. */
static bool may_win(const struct dp_core *core, const struct dp_tail *tail,
		    const struct wire_grant *grant)
{
	bool is_winner = tail->campaign.candidate == grant->winner.candidate;

	if (is_winner && tail->campaign.attempt <= grant->winner.attempt)
		return false;
	return (is_winner && dp_lease_left_ns(core, tail->group, grant) != 0) ||
	       dp_lease_wait_ns(core, tail, grant) == 0;
}

static enum qr_error append_grant(struct dp_core *core, const struct dp_tail *request)
{
	const struct wire_campaign *campaign = &request->campaign;
	struct dp_group *group = request->group;
	struct dp_election *election = &group->leader.election;
	const struct dp_fence *fence = &group->partition->fence;
	uint32_t slot;
	enum qr_error error = dp_cursors_find_room(core, group, WIRE_ELECTION_CURSOR, &slot);

	if (error == QR_OK && (election->spare_fence == 0 || election->spare_fence != fence->index))
		error = dp_producers_take_fence(core, group, &request->to);
	if (error != QR_OK)
		return error;
	QR_ASSERT(fence->is_held);
	election->spare_fence = fence->index;
	/* Taking the fence may have used the vacant slot for the base of the epochs. */
	error = dp_cursors_find_room(core, group, WIRE_ELECTION_CURSOR, &slot);
	if (error != QR_OK)
		return error;
	error = dp_cursors_set_note(core, group, slot, WIRE_ELECTION_CURSOR,
				    wire_grant_note(&(struct wire_grant){*campaign, fence->index}));
	if (error != QR_OK)
		return error;
	*election = (struct dp_election){.renewed_ns = core->now_ns};
	dp_waiting_line_leave(core, request);
	return QR_OK;
}

static enum qr_error append_resignation(struct dp_core *core, struct dp_group *group,
					struct wire_grant grant)
{
	const struct dp_partition_state *partition = group->partition;
	enum qr_error error;

	grant.winner.op = WIRE_CAMPAIGN_RESIGN;
	error = dp_cursors_set_note(
		core, group,
		dp_cursors_find(&partition->cursors, WIRE_ELECTION_CURSOR, partition->last),
		WIRE_ELECTION_CURSOR, wire_grant_note(&grant));
	if (error == QR_OK)
		group->leader.election.renewed_ns = core->now_ns;
	return error;
}

/** Make the write that the campaign needs, if any. */
static enum qr_error act(struct dp_core *core, const struct dp_tail *tail)
{
	const struct wire_campaign *campaign = &tail->campaign;
	struct dp_group *group = tail->group;
	const struct wire_grant grant = wire_grant_of(dp_lease_cursor(group));
	bool is_settled = dp_lease_cursor(group)->index <= group->partition->applied;
	enum qr_error error = QR_OK;

	QR_ASSERT(campaign->op != WIRE_CAMPAIGN_NONE);
	if (campaign->op != WIRE_CAMPAIGN_OBSERVE && dp_group_is_internal(group))
		return QR_DENIED;
	if (campaign->op == WIRE_CAMPAIGN_RUN &&
	    (core->now_ns < group->leader.draining_until_ns || group->partition->close_index != 0))
		return QR_BUSY; /* the deletion waits for the lease to end (close.c) */
	if (campaign->op == WIRE_CAMPAIGN_RUN && !dp_lease_renew(core, group, &grant, campaign)) {
		dp_waiting_line_stay(core, tail);
		if (may_win(core, tail, &grant))
			error = is_settled ? append_grant(core, tail) : QR_BUSY;
	} else if (campaign->op == WIRE_CAMPAIGN_RESIGN && grant.winner.op == WIRE_CAMPAIGN_RUN &&
		   campaign->candidate == grant.winner.candidate &&
		   campaign->attempt >= grant.winner.attempt) {
		error = is_settled ? append_resignation(core, group, grant) : QR_BUSY;
	}
	if (campaign->op == WIRE_CAMPAIGN_RESIGN)
		dp_waiting_line_leave(core, tail);
	return error;
}

void dp_election_request(struct dp_core *core, struct dp_tail *request)
{
	const struct dp_group *group = request->group;
	enum qr_error error = dp_leader_readiness(group);

	if (error == QR_OK)
		error = act(core, request);
	if (error != QR_OK) {
		dp_tail_reply(core, request, error);
		return;
	}
	if (dp_lease_cursor(group)->index > group->partition->applied)
		request->written = dp_lease_cursor(group)->index;
	dp_tail_confirm(core, request);
}

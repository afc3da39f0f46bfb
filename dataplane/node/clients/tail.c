/*
 * Answers TAIL, a linearizable read of where a log ends (ReadIndex, Raft thesis §6.4). The leader
 * confirms that it still leads, and first applies all that was committed when the request arrived.
 * The steps of transactions (steps.c) and campaigns (election.c) wait for the same confirmation.
 * So does the refusal of an epoch that is too high (producers.c).
 *
 * All groups of a core share the table of waiting requests. So a leader that cannot commit its
 * first entry, as after a divergence, gives its slots up.
 */
#include "dataplane/node/clients/clients.h"
#include "dataplane/node/group/life.h"
#include "dataplane/node/group/timestamps.h"
#include "dataplane/node/leader/leader.h"

_Static_assert(DP_TAILS_MAX <= QR_READS_MAX, "consensus takes all tails of one group");

#define STUCK_RETRIES 3 /* of DP_UPKEEP_NS each */

static bool is_stuck(const struct dp_group *group)
{
	return dp_group_is_leader(group) && group->status->commit < group->status->term_start &&
	       group->leader.stuck_retries >= STUCK_RETRIES;
}

void dp_tail_reply(struct dp_core *core, const struct dp_tail *tail, enum qr_error status)
{
	const struct dp_group *group = tail->group;
	struct wire_holder holder = {0};
	struct dp_reply *reply;

	if (tail->refused_open.used) {
		dp_opens_reply(core, &tail->refused_open, status == QR_OK ? QR_FENCED : status);
		return;
	}
	if (tail->step.id.number != 0) {
		dp_steps_reply(core, group, &tail->step, status, tail->to);
		return;
	}
	if (status == QR_OK && tail->campaign.op != WIRE_CAMPAIGN_NONE)
		status = dp_lease_answer(core, tail, &holder);
	reply = dp_reply_post(core, DP_REPLY_TAIL, group->config.group, tail->to);
	if (reply == NULL)
		return;
	reply->tail = (struct wire_tail_reply){
		.request = tail->step.request,
		.holder = holder,
		.status = status,
		.leader = status == QR_NOT_LEADER ? group->status->leader : 0,
		.start = status == QR_OK ? dp_group_start(group) : 0,
		.end = group->partition->committed_end,
	};
	if (status == QR_OK && tail->search.is_present)
		reply->tail.interval = dp_timestamps_search(group, &tail->search);
	if (status == QR_OK && (tail->step.request & WIRE_REQUEST_START_LEASE) != 0 &&
	    dp_start_leases_grant(core, tail->group))
		reply->tail.request &= ~WIRE_REQUEST_START_LEASE;
}

void dp_tail_confirm(struct dp_core *core, const struct dp_tail *request)
{
	struct dp_group *group = request->group;
	struct qr_event event = {.kind = QR_EVENT_READ};
	struct dp_tail *tail = NULL;
	enum qr_error error = dp_group_leader_refusal(group);

	for (uint32_t t = 0; t < DP_TAILS_MAX && tail == NULL; t++)
		tail = core->clients.tails[t].used ? NULL : &core->clients.tails[t];
	if (error == QR_OK && dp_room_is_stranded(core, group, group->status->term_start))
		error = QR_NO_SPACE;
	if (error == QR_OK && is_stuck(group))
		error = QR_NO_QUORUM;
	if (error == QR_OK && tail == NULL)
		error = QR_BUSY;
	if (error != QR_OK) {
		dp_tail_reply(core, request, error);
		return;
	}
	*tail = *request;
	tail->used = true;
	core->clients.tail_end = (uint32_t)qr_later(core->clients.tail_end,
						    (uint64_t)(tail - core->clients.tails) + 1);
	tail->term = group->status->term;
	tail->context = ++core->clients.tail_context;
	event.context = tail->context;
	/* The commit of the request's own entry in this term confirms the leader too. */
	tail->ready = tail->written != 0;
	if (tail->ready) {
		dp_tail_applied(core, group);
	} else {
		dp_group_step(core, group, &event);
	}
}

void dp_tail_end(struct dp_core *core, const struct dp_group *group, enum qr_error error)
{
	for (uint32_t t = 0; t < DP_TAILS_MAX; t++) {
		struct dp_tail *tail = &core->clients.tails[t];

		if (!tail->used || tail->group != group)
			continue;
		tail->used = false;
		dp_tail_reply(core, tail, error);
	}
}

void dp_tail_tick(struct dp_core *core, const struct dp_group *group)
{
	if (is_stuck(group))
		dp_tail_end(core, group, QR_NO_QUORUM);
}

void dp_tail_done(struct dp_core *core, const struct qr_read_done *done)
{
	for (uint32_t t = 0; t < DP_TAILS_MAX; t++) {
		struct dp_tail *tail = &core->clients.tails[t];

		if (!tail->used || tail->context != done->context)
			continue;
		if (done->failed) {
			tail->used = false;
			dp_tail_reply(core, tail, QR_NOT_LEADER);
			return;
		}
		tail->ready = true;
		tail->index = done->index;
		dp_tail_applied(core, tail->group);
		return;
	}
}

void dp_tail_applied(struct dp_core *core, struct dp_group *group)
{
	while (core->clients.tail_end != 0 && !core->clients.tails[core->clients.tail_end - 1].used)
		core->clients.tail_end--;
	for (uint32_t t = 0; t < core->clients.tail_end; t++) {
		struct dp_tail *tail = &core->clients.tails[t];
		bool is_deposed;

		if (!tail->used || !tail->ready || tail->group != group ||
		    tail->index > group->partition->applied)
			continue;
		is_deposed = tail->written != 0 &&
			     (tail->term != group->status->term || !dp_group_is_leader(group));
		if (tail->written > group->partition->applied && !is_deposed)
			continue;
		tail->used = false;
		dp_tail_reply(core, tail, is_deposed ? QR_BUSY : QR_OK);
	}
}

/* A group's timer: the ticks of consensus, and the log's housekeeping about once a second. */
#include "dataplane/node/clients/clients.h"
#include "dataplane/node/group/life.h"
#include "dataplane/node/leader/leader.h"
#include "dataplane/node/repair/repairs.h"

#define STUCK_RETRIES 10    /* of DP_UPKEEP_NS each */
#define CROWDED_TIMEOUTS 20 /* election timeouts that a write may queue behind others */

/** A number that changes whenever a pending write or catch-up read progresses; 0 if idle. */
static uint64_t disk_progress(const struct dp_core *core, const struct dp_group *group)
{
	uint64_t owed = store_log_owed(group->log);

	for (uint32_t p = 0; p < core->peer_count; p++) {
		if (group->links[p].reader != NULL)
			owed += store_reader_owed(group->links[p].reader->reader);
	}
	return owed;
}

/**
 * True if the group's disk operations made no progress within their timeout. Also true if the
 * group waits for a window or a reader, and the disk has completed nothing at all for that long.
 */
static bool store_hangs(const struct dp_core *core, struct dp_group *group)
{
	uint64_t owed = disk_progress(core, group);
	bool starved = group->starved;

	group->starved = false;
	if (starved && core->shared.inflight != 0 &&
	    core->now_ns - core->shared.answered_ns >= group->delays.write_ns)
		return true;
	if (owed != group->owed) {
		group->owed = owed;
		group->owed_since_ns = core->now_ns;
	}
	return owed != 0 && core->now_ns - group->owed_since_ns >= group->delays.write_ns;
}

/**
 * True if the disk works through a long queue. Other replicas have the same load, so elections
 * would only add their own writes to it.
 */
static bool store_is_crowded(const struct dp_core *core, struct dp_group *group)
{
	qr_ns timeout_ns = core->config.election_timeout_ns;
	const struct qr_replica_status *status = group->status;
	uint64_t queued = group->owed + (status->durable < status->last ? status->durable + 1 : 0);

	if (queued != group->queued || queued == 0) {
		group->queued = queued;
		group->queued_since_ns = core->now_ns;
	}
	return core->now_ns < core->shared.crowded_until_ns &&
	       core->now_ns < group->queued_since_ns + CROWDED_TIMEOUTS * timeout_ns;
}

/** Count stalled commits. A long stall may mean that a follower needs an undamaged snapshot. */
static void check_stalled_commit(struct dp_group *group)
{
	qr_index awaited = dp_group_is_leader(group) && group->status->commit < group->status->last
				   ? group->status->commit + 1
				   : 0;

	group->leader.stuck_retries = awaited != 0 && awaited == group->leader.awaited_index
					      ? group->leader.stuck_retries + 1
					      : 0;
	group->leader.awaited_index = awaited;
	if (group->leader.stuck_retries >= STUCK_RETRIES)
		store_give_skip_damaged(group->log);
}

void dp_group_tick(struct dp_core *core, struct dp_group *group)
{
	struct qr_event event = {.kind = QR_EVENT_TICK, .random = core->random};

	if (core->now_ns >= group->upkeep_ns) {
		group->upkeep_ns = group->rests && !store_log_has_surplus(group->log)
					   ? dp_rest_next_look(core, group)
					   : core->now_ns + DP_UPKEEP_NS;
		store_log_retry(group->log);
		if (dp_group_owes_space(core, group))
			store_log_be_frugal(group->log);
		dp_pack_offer(core, group);
		check_stalled_commit(group);
		dp_tail_tick(core, group);
		dp_group_set_floor(group);
		dp_cleaning_tick(core, group);
		group->reminder_ns = 0;
	}
	if (core->now_ns >= group->reminder_ns) {
		group->reminder_ns = UINT64_MAX;
		dp_snapshot_tick(core, group);
		dp_revision_tick(core, group);
		dp_retain_tick(core, group);
		dp_shrink_tick(core, group);
	}
	dp_membership_follow_settings(core, group);
	dp_rest_consider(core, group);
	if (group->rests)
		return;
	/* All groups share the turn's random bits, so mix in the group's number. */
	event.random ^= group->config.group * 2654435761u;
	if (group->delays.round != core->cluster.delays.round)
		dp_delays_apply(core, group);
	event.store_hangs = store_hangs(core, group);
	event.store_is_crowded = store_is_crowded(core, group);
	event.store_hangs &= !event.store_is_crowded;
	if (qr_replica_next_deadline(group->replica) <= core->now_ns &&
	    (dp_group_is_leader(group) || dp_pace_admit(core, group)))
		dp_group_step(core, group, &event);
	dp_room_tick(core, group);
	dp_give_up_tick(core, group);
}

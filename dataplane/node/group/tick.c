/* A group's timer: consensus ticks, and about once a second the group looks after its log. */
#include "dataplane/node/group/life.h"
#include "dataplane/node/leader/leader.h"

#define STUCK_RETRIES 10 /* of DP_RETRY_NS each */

/** What the group waits for: writes, and reads for followers that lag behind the window. */
static uint64_t count_owed(const struct dp_core *core, const struct dp_group *group)
{
	uint64_t owed = store_log_owed(group->log);

	for (uint32_t p = 0; p < core->peer_count; p++) {
		if (group->links[p].reader != NULL)
			owed += store_reader_owed(group->links[p].reader->reader);
	}
	return owed;
}

/**
 * The disk owes the same as it did an election timeout ago; or it has answered nobody for so long,
 * and others have what the group needs until it does.
 */
static bool store_hangs(const struct dp_core *core, struct dp_group *group)
{
	uint64_t owed = count_owed(core, group);
	bool starved = group->starved;

	group->starved = false;
	if (starved && core->inflight != 0 &&
	    core->now_ns - core->answered_ns >= core->config.election_timeout_ns)
		return true;
	if (owed != group->owed) {
		group->owed = owed;
		group->owed_since_ns = core->now_ns;
	}
	return owed != 0 && core->now_ns - group->owed_since_ns >= core->config.election_timeout_ns;
}

/** A group that commits nothing for long may need a follower that waits for a sound snapshot. */
static void unblock(struct dp_group *group)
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

	if (core->now_ns >= group->retry_ns) {
		group->retry_ns =
			group->rests ? dp_rest_next_look(core, group) : core->now_ns + DP_RETRY_NS;
		store_log_retry(group->log);
		unblock(group);
		dp_group_set_floor(group);
		dp_retain_tick(core, group);
	}
	dp_rest_consider(core, group);
	if (group->rests)
		return;
	/* The groups of a core share the turn's random bits; their numbers keep them apart. */
	event.random ^= group->config.group * 2654435761u;
	event.store_hangs = store_hangs(core, group);
	if (qr_replica_next_deadline(group->replica) <= core->now_ns)
		dp_group_step(core, group, &event);
	dp_room_seek(core, group);
}

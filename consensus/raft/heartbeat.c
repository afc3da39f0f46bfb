/*
 * Heartbeats: "upon election, and during idle periods, to prevent election timeouts" (figure 2,
 * leaders). Apart from APPEND, so that they can later be coalesced per peer across groups.
 *
 * A heartbeat carries the commit index, never beyond what the receiver has acknowledged, and a
 * round number. The reply repeats the round, which confirms the leadership (ReadIndex, thesis
 * §6.4; CheckQuorum, §6.2), and carries what is matched and durable, which mends a lost
 * acknowledgement.
 *
 * It also says what the receiver has acknowledged to this leader, and whether it has a vote. A
 * receiver that has less is on an older copy of its disk, or on an empty one.
 */
#include "consensus/raft/internal.h"

static void send_heartbeat(const struct raft_group *group, const struct raft_progress *progress,
			   struct qr_effects *effects)
{
	struct qr_message *message =
		raft_send(group, effects, QR_MESSAGE_HEARTBEAT, progress->node);

	message->commit = raft_min(group->commit, progress->match);
	message->hint_index = progress->match;
	message->hint_term = raft_membership_standing(group, progress->node);
	message->round = group->round;
}

/* Begin a new round with everybody. */
void raft_heartbeat_round(struct raft_group *group, struct qr_effects *effects)
{
	QR_ASSERT(group->role == QR_ROLE_LEADER);
	group->round++;
	for (uint32_t i = 0; i < group->progress_count; i++)
		send_heartbeat(group, &group->progress[i], effects);
}

/* No entry will bring the commit of the last one, and a follower's readers must not wait for it. */
void raft_heartbeat_notify(struct raft_group *group, struct qr_effects *effects)
{
	if (group->role != QR_ROLE_LEADER || group->commit < group->last)
		return;
	for (uint32_t i = 0; i < group->progress_count; i++) {
		struct raft_progress *progress = &group->progress[i];

		if (!progress->has_readers || progress->match < group->last ||
		    progress->notified == group->last)
			continue;
		progress->notified = group->last;
		send_heartbeat(group, progress, effects);
	}
}

/* Also to the leader of an older term, which learns the newer one from it and reads no further. */
void raft_heartbeat_answer(const struct raft_group *group, qr_node to, struct qr_effects *effects)
{
	struct qr_message *reply = raft_send(group, effects, QR_MESSAGE_HEARTBEAT_REPLY, to);

	QR_ASSERT(!group->failed);
	reply->requires.position = raft_log_acknowledged(group);
	reply->index = reply->requires.position.index;
	reply->round = group->round;
}

/* True if this replica has acknowledged more than it has, and more than recovery has cut off. */
static bool has_lost_unawares(const struct raft_group *group, const struct qr_message *heartbeat)
{
	struct qr_log_end acknowledged = {heartbeat->term, heartbeat->hint_index};

	return acknowledged.index > group->last &&
	       !qr_log_end_covers(group->state.doubt, acknowledged);
}

/* HEARTBEAT of this term. */
void raft_heartbeat_take(struct raft_group *group, const struct qr_message *message,
			 struct qr_effects *effects)
{
	if (!raft_role_hear_leader(group, message->from, effects))
		return;
	group->round = message->round > group->round ? message->round : group->round;
	/* Within a term nothing that was acknowledged goes: an older state of the disk is back. */
	if (has_lost_unawares(group, message) && !group->state.amnesia && !group->parameters.lazy) {
		raft_role_forget(group, effects);
		/* It has that again before it counts, also where it knows nobody to ask. */
		group->recall_term = group->state.term;
		group->recall_index = message->hint_index;
	}
	raft_commit_learn(group, message->commit, effects);
	/* Never beyond what was acknowledged to this leader, perhaps before a restart. */
	group->shared = raft_max(group->shared, raft_min(message->commit, group->commit));
	raft_heartbeat_answer(group, message->from, effects);
}

/* HEARTBEAT_REPLY of this term. */
void raft_heartbeat_reply(struct raft_group *group, const struct qr_message *reply,
			  struct qr_effects *effects)
{
	struct raft_progress *progress = raft_progress_find(group, reply->from);

	if (group->role != QR_ROLE_LEADER)
		return;
	if (progress == NULL || reply->index > group->last) {
		group->ignored++;
		return;
	}
	if (raft_progress_heard(group, progress, reply))
		raft_commit_advance(group, effects);
	if (reply->index < progress->match) {
		raft_replicate_remind(group, progress, effects);
	} else {
		raft_replicate_acknowledged(group, progress, reply->index, reply->index, effects);
	}
	raft_read_confirm(group, effects);
}

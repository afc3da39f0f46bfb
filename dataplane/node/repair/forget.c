/*
 * A group that has lost its hard state, and with it what it promised. It is filled anew by the
 * others, and what is here goes (storage/engine/recover_slots.c, consensus/raft/recall.c).
 *
 * But this may be the only copy: who belongs to a group changes, and the configuration file does
 * not say it. So nothing here is touched, and nobody gets an answer, before somebody else is known
 * to lead the group with a quorum behind it. Then it has all that was ever committed (Raft §5.4.3),
 * as far as its disk has kept it: an entry that has rotted on all others, unnoticed, goes with what
 * is here. The scrub is there to find that earlier.
 * Where this node is needed for a quorum, nobody ever will, and everything stays as it is.
 *
 * A message of a leader alone does not show that: one that was replaced, or cut off, finds out
 * late. It does within two election timeouts, for then it steps down unless a quorum has answered
 * it (thesis §6.2). So a leader counts that has been heard for longer, without a gap in which it
 * may have been paused.
 *
 * A crash at any line begins the waiting anew.
 */
#include "dataplane/node/group/life.h"
#include "dataplane/node/repair/repairs.h"

#define CLAIM_TIMES 3 /* of the election timeout: so long a leader is listened to */

static bool is_of_a_leader(const struct qr_message *message)
{
	return message->kind == QR_MESSAGE_APPEND || message->kind == QR_MESSAGE_HEARTBEAT ||
	       message->kind == QR_MESSAGE_SNAPSHOT;
}

void dp_forget_heard(struct dp_core *core, struct dp_group *group, const struct qr_message *message)
{
	struct dp_claim *claim = &group->loss.claim;
	qr_ns timeout_ns = core->config.election_timeout_ns;

	QR_ASSERT(group->phase == DP_PHASE_LOST);
	if (!is_of_a_leader(message))
		return;
	if (claim->leader != message->from || claim->term != message->term ||
	    core->now_ns - claim->heard_ns >= timeout_ns) {
		*claim = (struct dp_claim){
			.leader = message->from, .term = message->term, .since_ns = core->now_ns};
	}
	claim->heard_ns = core->now_ns;
	if (core->now_ns - claim->since_ns < CLAIM_TIMES * timeout_ns)
		return;
	*claim = (struct dp_claim){0};
	store_log_forget(group->log);
	dp_group_restart(core, group);
}

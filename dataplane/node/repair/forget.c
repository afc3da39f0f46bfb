/*
 * A replica that has lost its hard state no longer knows what it promised. It discards its log, and
 * the other replicas refill it (storage/engine/recover_slots.c, consensus/raft/recall.c).
 *
 * This log may be the only copy, though: membership changes, and the configuration file does not
 * show that. So the replica changes nothing and joins no quorum until it knows that another node
 * leads with a quorum. That leader has every committed entry (Raft §5.4.3), unless an entry has
 * decayed unnoticed on all other disks; the scrub exists to find that earlier. If a quorum needs
 * this node, no such leader appears, and the log stays as it is.
 *
 * One message does not prove a quorum, because a deposed or isolated leader finds out late. But a
 * leader steps down within two election timeouts unless a quorum answers it (thesis §6.2). So the
 * replica trusts a leader that it has heard for longer than that, with no gap in which the leader
 * may have been paused. Each heartbeat names the leader's present timeout (cluster/delays.c).
 *
 * A crash at any line restarts the wait.
 */
#include "dataplane/node/group/life.h"
#include "dataplane/node/repair/repairs.h"
#include "dataplane/node/replication/replication.h"

#define CLAIM_TIMEOUTS 3 /* a leader must be heard for this many election timeouts */

static bool is_from_leader(const struct qr_message *message)
{
	return message->kind == QR_MESSAGE_APPEND || message->kind == QR_MESSAGE_HEARTBEAT ||
	       message->kind == QR_MESSAGE_SNAPSHOT;
}

/** A replica in doubt must not wait for this log, which no election can use (raft/doubt.c). */
static void report_loss(struct dp_core *core, struct dp_group *group,
			const struct qr_message *recall)
{
	struct qr_message reply = {.kind = QR_MESSAGE_RECALL_REPLY,
				   .from = recall->to,
				   .to = recall->from,
				   .amnesia = true,
				   .round = recall->round};

	dp_mail_post(core, group, &reply);
}

void dp_forget_heard(struct dp_core *core, struct dp_group *group, const struct qr_message *message)
{
	struct dp_claim *claim = &group->loss.claim;
	qr_ns timeout_ns = core->config.election_timeout_ns;

	QR_ASSERT(group->phase == DP_PHASE_LOST);
	if (message->kind == QR_MESSAGE_RECALL && message->reject)
		report_loss(core, group, message);
	if (!is_from_leader(message))
		return;
	if (claim->leader != message->from || claim->term != message->term ||
	    core->now_ns - claim->heard_ns >= timeout_ns) {
		*claim = (struct dp_claim){
			.leader = message->from, .term = message->term, .since_ns = core->now_ns};
	}
	claim->heard_ns = core->now_ns;
	if (message->kind != QR_MESSAGE_HEARTBEAT)
		return;
	claim->timeout_ns = qr_later(claim->timeout_ns, qr_later(message->index, timeout_ns));
	if ((core->now_ns - claim->since_ns) / CLAIM_TIMEOUTS < claim->timeout_ns)
		return;
	*claim = (struct dp_claim){0};
	store_log_forget(group->log);
	dp_group_restart(core, group);
}

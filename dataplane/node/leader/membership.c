/* What operators ask of a group: other members, rules or leader, closing it and trimming it. */
#include "dataplane/node/clients/clients.h"
#include "dataplane/node/group/life.h"
#include "dataplane/node/leader/leader.h"
#include "dataplane/node/repair/repairs.h"

static bool is_current(const struct dp_group *group, const struct dp_change *change)
{
	const struct qr_configuration *current = &group->status->configuration;

	return current->voters == change->voters && current->learners == change->learners;
}

enum qr_error dp_core_change_members(struct dp_core *core, qr_group number,
				     const struct dp_change *change)
{
	struct dp_group *group = dp_core_find_group(core, number);
	struct qr_configuration next;
	enum qr_error error;

	if (group == NULL)
		return QR_UNKNOWN_GROUP;
	error = dp_group_leader_refusal(group);
	if (error != QR_OK)
		return error;
	if (is_current(group, change))
		return QR_OK;
	if (change->known != group->status->configuration_index)
		return QR_STALE;
	if (core->stopping || group->leader.wants_noop || !qr_replica_can_change(group->replica))
		return QR_BUSY;
	if (((change->voters | change->learners) & ~group->config.replicas) != 0)
		return QR_NOT_FOUND;
	if (qr_configuration_is_joint(&group->status->configuration))
		return QR_BUSY;
	if (!qr_configuration_towards(&group->status->configuration, change->voters,
				      change->learners, &next))
		return QR_CONFIG;
	return dp_append_configuration(core, group, &next);
}

/** The leader, and the replicas that count for a quorum and have just answered it. */
static qr_nodes answering(const struct dp_core *core, const struct dp_group *group)
{
	qr_nodes nodes = qr_nodes_of(core->config.node);

	for (uint32_t p = 0; p < core->peer_count; p++) {
		qr_node node = core->peers[p].config.node;
		struct qr_follower follower = qr_replica_follower(group->replica, node);
		qr_ns heard_ns = group->rests ? core->peers[p].heard_ns : follower.heard_ns;

		if (follower.is_replicating && !follower.amnesia &&
		    core->now_ns - heard_ns < core->config.election_timeout_ns)
			nodes |= qr_nodes_of(node);
	}
	return nodes;
}

/*
 * The log's settings name the rules that its operator wants, and the configuration those in force.
 * Nodes may disagree about the settings for a while; every change is safe, so that costs only time.
 * A larger quorum waits until it answers: its entry would stop the log, and cannot be withdrawn.
 */
void dp_membership_follow_settings(struct dp_core *core, struct dp_group *group)
{
	const struct qr_log_settings *settings = &group->config.settings;
	const struct qr_configuration *current = &group->status->configuration;
	struct qr_configuration next;

	if (!dp_group_is_leader(group) || qr_configuration_is_joint(current) ||
	    (current->rules.engine == settings->engine &&
	     current->rules.commit_quorum == settings->commit_quorum))
		return;
	next = qr_configuration_with_rules(current, (enum qr_engine)settings->engine,
					   (unsigned)settings->commit_quorum);
	if (!qr_configuration_is_valid(&next) || core->stopping ||
	    dp_partition_is_closed(group->partition) || !qr_replica_can_change(group->replica) ||
	    !qr_configuration_can_commit(&next, answering(core, group)))
		return;
	dp_rest_wake(core, group);
	(void)!dp_append_configuration(core, group, &next); /* or at the next tick */
}

/** Transfer leadership. If `to` is 0, consensus picks the voter with the longest log. */
static enum qr_error transfer(struct dp_core *core, struct dp_group *group, qr_node to)
{
	struct qr_event event = {.kind = QR_EVENT_TRANSFER, .peer = to};
	enum qr_error error = dp_group_leader_refusal(group);

	if (error != QR_OK)
		return error;
	if (to == core->config.node)
		return QR_OK;
	if (group->status->transfer_to != 0)
		return to == group->status->transfer_to ? QR_OK : QR_BUSY;
	dp_append_flush(core, group);
	dp_group_step(core, group, &event);
	return group->status->transfer_to != 0 ? QR_OK : QR_NOT_FOUND;
}

static enum qr_error execute_request(struct dp_core *core, struct dp_group *group,
				     const struct wire_members *request)
{
	const struct dp_change change = {request->known, request->voters, request->learners};

	switch (request->op) {
	case WIRE_MEMBERS_TELL:
		if (request->known != 0)
			return dp_group_leader_refusal(group);
		return dp_partition_is_closed(group->partition) ? QR_OK : dp_group_refusal(group);
	case WIRE_MEMBERS_CHANGE:
		return dp_core_change_members(core, group->config.group, &change);
	case WIRE_MEMBERS_TRANSFER:
		return transfer(core, group, request->to);
	case WIRE_MEMBERS_CLOSE:
		return dp_close_request(core, group);
	case WIRE_MEMBERS_TRIM:
		return dp_retain_request(core, group, request->known);
	case WIRE_MEMBERS_MARK:
		return dp_archive_mark(core, group, request->timeline, request->known,
				       request->chain);
	case WIRE_MEMBERS_ARCHIVE:
		return dp_close_await_archive(core, group, request);
	case WIRE_MEMBERS_CONTINUE:
		return dp_give_up(core, group, request->voters, request->known);
	}
	return QR_MALFORMED;
}

/** Execute a request, and audit the one copy of it that destroys something. */
static enum qr_error execute_audited(struct dp_core *core, struct dp_group *group,
				     const struct wire_members *request,
				     const struct dp_address *from)
{
	qr_index before = group->partition->last;
	enum qr_error status = execute_request(core, group, request);
	const char *log = group->config.name;

	/* A state machine's log takes only the trims that its snapshots allow. */
	if (request->op == WIRE_MEMBERS_TRIM && group->partition->cutoff.index > before &&
	    !dp_cursors_mark_machine(&group->partition->cursors)) {
		dp_denials_note_change(core, DP_DENIAL_TRIM, from, log, NULL);
	} else if (request->op == WIRE_MEMBERS_CLOSE && group->partition->close_index > before) {
		dp_denials_note_change(core, DP_DENIAL_CLOSE, from, log, NULL);
	} else if (request->op == WIRE_MEMBERS_CHANGE && status == QR_OK &&
		   group->partition->last > before) {
		dp_denials_note_change(core, DP_DENIAL_MEMBERS, from, log, NULL);
	} else if (request->op == WIRE_MEMBERS_CONTINUE && request->voters != 0 &&
		   status == QR_OK) {
		dp_denials_note_change(core, DP_DENIAL_CONTINUE, from, log, NULL);
	}
	return status;
}

void dp_membership_request(struct dp_core *core, struct dp_group *group,
			   const struct wire_members *request, struct dp_address from)
{
	enum qr_error status = execute_audited(core, group, request, &from);
	struct dp_reply *reply = dp_reply_post(core, DP_REPLY_MEMBERS, group->config.group, from);

	if (reply == NULL)
		return;
	reply->members = (struct wire_members_reply){.request = request->request, .status = status};
	reply->members.format = STORE_FORMAT_NEWEST;
	if (request->op == WIRE_MEMBERS_CONTINUE)
		reply->members.index = store_log_end(group->log);
	if (group->phase != DP_PHASE_RUNNING)
		return;
	reply->members.leader = group->status->leader;
	reply->members.committed = group->status->configuration_index <= group->status->commit;
	if (request->op != WIRE_MEMBERS_CONTINUE)
		reply->members.index = group->status->configuration_index;
	reply->members.configuration = group->status->configuration;
}

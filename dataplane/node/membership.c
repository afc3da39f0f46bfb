/*
 * Who belongs to a group, between the log and consensus: what configuration entries say, what a
 * start finds, what a snapshot keeps, and what operators ask.
 *
 * Consensus knows the latest configuration of the log and the one before it; all earlier ones are
 * replaced, and all but the latest are committed (consensus/raft/membership.c). A start finds these
 * two again by reading on from its snapshot, which keeps the one in force at its base; a log that
 * is read from its first entry begins with the configuration that the slots have kept since the
 * group was made.
 *
 * A crash loses nothing that an entry does not hold.
 */
#include "dataplane/node/append.h"
#include "dataplane/node/internal.h"

/* ---- what entries say ---- */

bool dp_membership_read(struct qr_span payload, struct raft_configuration *ret_configuration)
{
	return store_configuration_decode(payload, ret_configuration) == QR_OK &&
	       raft_configuration_is_valid(ret_configuration);
}

/* ---- at a start ---- */

static bool has_begun(const struct dp_group *group)
{
	return raft_configuration_members(&group->membership.configuration) != 0;
}

void dp_membership_begin(struct dp_group *group)
{
	if (has_begun(group))
		return;
	group->membership.configuration = store_log_slot(group->log)->configuration;
	group->previous = group->membership;
}

bool dp_membership_recover(struct dp_group *group, qr_index index, struct qr_span payload)
{
	struct raft_configuration configuration;

	if (!dp_membership_read(payload, &configuration) || index <= group->membership.index)
		return false;
	group->previous = group->membership;
	group->membership = (struct raft_membership){index, configuration};
	return true;
}

/* ---- snapshots ---- */

/**
 * The configuration in force after `index`, which is committed.
 * @return false: not known, since consensus has read on and has replaced it twice.
 */
static bool in_force_at(const struct dp_group *group, qr_index index,
			struct raft_membership *ret_membership)
{
	const struct raft_group *raft = &group->raft;

	if (raft->configuration_index <= index) {
		*ret_membership =
			(struct raft_membership){raft->configuration_index, raft->configuration};
	} else {
		*ret_membership = raft->previous;
	}
	return ret_membership->index <= index;
}

bool dp_membership_can_save(const struct dp_group *group, qr_index index)
{
	struct raft_membership membership;

	return in_force_at(group, index, &membership);
}

void dp_membership_save(const struct dp_group *group, qr_index index, struct qr_writer *writer)
{
	struct raft_membership membership;
	bool known = in_force_at(group, index, &membership);

	QR_ASSERT(known);
	qr_write_u64(writer, membership.index);
	qr_write_u64(writer, membership.configuration.voters);
	qr_write_u64(writer, membership.configuration.voters_outgoing);
	qr_write_u64(writer, membership.configuration.learners);
}

bool dp_membership_restore(struct dp_group *group, const struct store_prefix *base,
			   struct qr_reader *reader)
{
	struct raft_membership membership;

	if (qr_reader_left(reader) == 0)
		return true; /* of a time when no group could change it */
	membership.index = qr_read_u64(reader);
	membership.configuration.voters = qr_read_u64(reader);
	membership.configuration.voters_outgoing = qr_read_u64(reader);
	membership.configuration.learners = qr_read_u64(reader);
	if (reader->failed || membership.index > base->index)
		return false;
	/* Taken by one that had not been told yet: then nobody else has changed anything either. */
	if (!raft_configuration_is_valid(&membership.configuration))
		return membership.index == 0;
	group->membership = group->previous = membership;
	return true;
}

/* ---- what operators ask ---- */

static bool is_reached(const struct dp_group *group, const struct dp_change *change)
{
	const struct raft_configuration *now = &group->raft.configuration;

	return now->voters == change->voters && now->learners == change->learners;
}

/** The new voters and the new learners. */
static qr_nodes added_by(const struct dp_group *group, const struct dp_change *change)
{
	const struct raft_configuration *now = &group->raft.configuration;

	return (change->voters & ~now->voters) | (change->learners & ~now->learners);
}

enum qr_error dp_core_change_members(struct dp_core *core, qr_group number,
				     const struct dp_change *change)
{
	struct dp_group *group = dp_core_find_group(core, number);
	struct raft_configuration next;
	enum qr_error error;

	if (group == NULL)
		return QR_UNKNOWN_GROUP;
	error = dp_group_leader_refusal(group);
	if (error != QR_OK)
		return error;
	/* It was asked again, or is on its way. A learner may have turned out to be too old. */
	if (is_reached(group, change))
		return dp_format_excludes(core, group, change->learners) ? QR_UNSUPPORTED : QR_OK;
	if (change->known != group->raft.configuration_index)
		return QR_STALE;
	if (core->stopping || group->wants_noop || !raft_can_change(&group->raft))
		return QR_BUSY;
	if (((change->voters | change->learners) & ~group->config.replicas) != 0)
		return QR_NOT_FOUND;
	if (dp_format_excludes(core, group, added_by(group, change)))
		return QR_UNSUPPORTED;
	if (raft_configuration_is_joint(&group->raft.configuration))
		return QR_BUSY;
	if (!raft_configuration_towards(&group->raft.configuration, change->voters,
					change->learners, &next))
		return QR_CONFIG;
	return dp_append_configuration(core, group, &next);
}

/** @param to  0: the voter that has most. */
static enum qr_error transfer(struct dp_core *core, struct dp_group *group, qr_node to)
{
	struct raft_event event = {.kind = RAFT_EVENT_TRANSFER, .peer = to};
	enum qr_error error = dp_group_leader_refusal(group);

	if (error != QR_OK)
		return error;
	if (to == core->config.node || group->raft.transfer_to != 0)
		return to == core->config.node || to == group->raft.transfer_to ? QR_OK : QR_BUSY;
	dp_append_close(core, group);
	dp_group_step(core, group, &event);
	return group->raft.transfer_to != 0 ? QR_OK : QR_NOT_FOUND;
}

/** Whether the leader could write an entry of this format now. */
static enum qr_error check_format(struct dp_core *core, struct dp_group *group, uint64_t format)
{
	enum qr_error error = dp_group_leader_refusal(group);

	if (error != QR_OK)
		return error;
	return format > STORE_FORMAT_NEWEST
		       ? QR_VERSION
		       : dp_format_refusal(core, group, (enum store_format)format);
}

static enum qr_error carry_out(struct dp_core *core, struct dp_group *group,
			       const struct wire_members *request)
{
	const struct dp_change change = {request->known, request->voters, request->learners};

	switch (request->op) {
	case WIRE_MEMBERS_TELL:
		if (request->known != 0)
			return check_format(core, group, request->known);
		return dp_group_is_closed(group) ? QR_OK : dp_group_refusal(group);
	case WIRE_MEMBERS_CHANGE:
		return dp_core_change_members(core, group->config.group, &change);
	case WIRE_MEMBERS_TRANSFER:
		return transfer(core, group, request->to);
	case WIRE_MEMBERS_CLOSE:
		return dp_close_request(core, group);
	}
	return QR_MALFORMED;
}

void dp_membership_request(struct dp_core *core, struct dp_group *group,
			   const struct wire_members *request, struct dp_address from)
{
	enum qr_error status = carry_out(core, group, request);
	struct dp_reply *reply = dp_reply_post(core, DP_REPLY_MEMBERS, group->config.group, from);
	const struct raft_group *raft = &group->raft;

	if (reply == NULL)
		return;
	reply->members = (struct wire_members_reply){.request = request->request, .status = status};
	/* Released clients refuse a reply with these fields, and never ask in this way. */
	if (request->op == WIRE_MEMBERS_CLOSE ||
	    (request->op == WIRE_MEMBERS_TELL && request->known != 0)) {
		reply->members.format = STORE_FORMAT_NEWEST;
		if (status == QR_UNSUPPORTED) {
			reply->members.obstacle = group->format.obstacle.node;
			reply->members.is_unreachable = group->format.obstacle.is_unreachable;
		}
	}
	if (group->phase != DP_PHASE_RUNNING)
		return;
	reply->members.leader = raft->leader;
	reply->members.committed = raft->configuration_index <= raft->commit;
	reply->members.index = raft->configuration_index;
	reply->members.configuration = raft->configuration;
}

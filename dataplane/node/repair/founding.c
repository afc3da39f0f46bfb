/*
 * Tells whether an empty data directory is new or has lost its contents. Consensus decides that for
 * each replica that started empty (consensus/raft/found.c), and this file reports the result.
 *
 * A log's only replica has nobody to ask, so it waits until the other groups have decided about the
 * directory. A log whose only founder is this node waits too, because nodes on standby are also
 * empty. That log starts before the first kind, since those nodes may have become members.
 *
 * A configured log may have moved to nodes that its section does not name. So its empty replicas
 * ask all nodes, and a node that does not share the log with them answers from its roster.
 */
#include "dataplane/node/repair/founding.h"

#include "dataplane/node/group/life.h"
#include "dataplane/node/repair/repairs.h"

#define BYSTANDER_NS (30 * QR_SECOND) /* A machine that boots with the others is up by then. */
#define UNGOVERNED_NS (3 * QR_SECOND) /* Without a control log, only a recovery moves logs. */

static qr_nodes founders(const struct dp_group *group)
{
	const struct qr_configuration *first = &group->config.configuration;

	return qr_configuration_members(first) == 0 ? group->config.replicas : first->voters;
}

static bool is_founder(const struct dp_core *core, const struct dp_group *group)
{
	return qr_nodes_has(founders(group), core->config.node) &&
	       qr_nodes_count(founders(group)) > 1;
}

bool dp_founding_waits(const struct dp_core *core, const struct dp_group *group)
{
	qr_nodes nodes =
		core->repairs.doubt == DP_DOUBT_FOUNDER ? founders(group) : group->config.replicas;

	return core->repairs.doubt != DP_DOUBT_NONE && core->peer_count != 0 && group->doubted &&
	       nodes == qr_nodes_of(core->config.node);
}

static struct qr_past past_of(const struct dp_core *core, qr_group group)
{
	const struct dp_partition *row = dp_core_find_row(core, group);

	return row != NULL ? row->past : (struct qr_past){0};
}

void dp_founding_prepare(const struct dp_core *core, const struct dp_group *group,
			 struct qr_replica_parameters *parameters)
{
	parameters->past = past_of(core, group->config.group);
	parameters->vouched = core->config.vouched;
	if (!core->config.unproven || (core->published != NULL && core->published->proven))
		return;
	parameters->witnesses = group->config.replicas & ~qr_nodes_of(core->config.node);
	if (group->config.group >= core->config.made_first)
		return;
	parameters->bystanders = dp_core_peers(core) & ~group->config.replicas;
	parameters->bystander_ns = dp_core_find_row(core, 0) != NULL ? BYSTANDER_NS : UNGOVERNED_NS;
}

void dp_founding_tell(const struct dp_core *core, qr_group group, struct qr_message *message)
{
	struct qr_past past;

	if (message->term != 0)
		return;
	past = past_of(core, group);
	message->commit = past.holders;
	message->transfer = past.has_begun;
}

bool dp_founding_answer(struct dp_core *core, struct dp_peer *peer,
			const struct wire_message *message)
{
	const struct dp_partition *row = dp_core_find_row(core, message->group);
	const struct dp_group *group = dp_core_find_group(core, message->group);
	const struct dp_layout *layout = core->published != NULL ? core->published->layout : NULL;
	struct dp_mail mail = {.group = message->group};
	struct qr_message question;

	if (message->type != WIRE_RAFT || wire_get_raft(message, &question) != QR_OK ||
	    question.kind != QR_MESSAGE_RECALL || question.term != 0 ||
	    question.hint_index == QR_STAGE_NONE || core->hosted.version == 0)
		return false;
	/* A host answers only once its replica has recovered. */
	if (row != NULL && qr_nodes_has(row->config.replicas, core->config.node) &&
	    (group == NULL || group->phase != DP_PHASE_RUNNING))
		return false;
	mail.message = (struct qr_message){
		.kind = QR_MESSAGE_RECALL_REPLY,
		.round = question.round,
		/* In a cluster that has served, a new log does not prove that a disk is new. */
		.hint_index = past_of(core, 0).has_begun ? QR_STAGE_NONE : QR_STAGE_READY,
	};
	dp_founding_tell(core, message->group, &mail.message);
	mail.message.transfer |=
		group != NULL && group->phase == DP_PHASE_RUNNING && group->status->term != 0;
	/* A node that was restored without a roster may have the log, and not know it yet. */
	if (layout != NULL && !layout->began_empty && dp_layout_is_incomplete(core)) {
		mail.message.commit |= qr_nodes_of(core->config.node);
		mail.message.reject = true;
	}
	if (peer->mail_count < core->streams.mail_max)
		peer->mail[peer->mail_count++] = mail;
	return true;
}

bool dp_founding_is_answer(const struct dp_group *group, const struct wire_message *message)
{
	struct qr_message reply;

	return group->phase == DP_PHASE_RUNNING && qr_replica_origin(group->replica).is_founding &&
	       message->type == WIRE_RAFT && wire_get_raft(message, &reply) == QR_OK &&
	       reply.kind == QR_MESSAGE_RECALL_REPLY;
}

void dp_founding_turn(struct dp_core *core)
{
	enum dp_doubt doubt = core->published != NULL ? core->published->doubt : DP_DOUBT_NONE;

	if (doubt == core->repairs.doubt)
		return;
	core->repairs.doubt = doubt;
	for (uint32_t g = 0; g < core->group_count; g++) {
		struct dp_group *group = &core->groups[g];

		if (group->phase == DP_PHASE_NEW && dp_founding_waits(core, group)) {
			group->phase = DP_PHASE_DOUBTED;
			core->recovering--;
		} else if (group->phase == DP_PHASE_DOUBTED && !dp_founding_waits(core, group)) {
			group->phase = DP_PHASE_NEW;
			core->recovering++;
			dp_group_touch(group);
		}
	}
}

enum qr_error dp_core_group_founding(const struct dp_core *core, uint32_t position,
				     struct dp_founding *ret_founding)
{
	const struct dp_group *group;
	struct qr_origin origin;

	if (dp_core_is_vacant(core, position))
		return QR_NOT_FOUND;
	group = &core->groups[position];
	*ret_founding = (struct dp_founding){.proof = DP_PROOF_OPEN};
	if (group->phase == DP_PHASE_LOST)
		ret_founding->proof = DP_PROOF_LOST;
	if (group->phase == DP_PHASE_DOUBTED)
		ret_founding->proof = DP_PROOF_ALONE;
	if (group->phase != DP_PHASE_RUNNING)
		return QR_OK;
	origin = qr_replica_origin(group->replica);
	ret_founding->awaits = origin.awaits;
	if (origin.has_lost) {
		ret_founding->proof = DP_PROOF_LOST;
	} else if (origin.is_new) {
		ret_founding->proof = DP_PROOF_NEW;
	} else if (!origin.is_founding || !is_founder(core, group)) {
		ret_founding->proof = DP_PROOF_NONE;
	}
	return QR_OK;
}

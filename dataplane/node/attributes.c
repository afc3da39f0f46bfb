/*
 * Whether a group may take records with attributes.
 *
 * A node of release 0.1.0 refuses the entries that hold them (storage/format/entry.h), so it cannot
 * misread one, but it falls behind for good at the first. The leader therefore writes a group's
 * first such entry only when it knows that all members understand it. After that the slots remember
 * the decision, and an unreachable member delays nothing.
 *
 * Heartbeats and their replies carry the nodes that the sender knows to understand attributes,
 * itself included. They use `next_term`, which release 0.1.0 sends as 0 and ignores. What a node
 * says of itself overrides what others say of it.
 *
 * A crash forgets the nodes; the next heartbeats bring them back.
 */
#include "dataplane/node/attributes.h"

#include "dataplane/node/internal.h"

static bool carries_nodes(const struct raft_message *message)
{
	return message->kind == RAFT_MESSAGE_HEARTBEAT ||
	       message->kind == RAFT_MESSAGE_HEARTBEAT_REPLY;
}

static qr_nodes understanding(const struct dp_core *core)
{
	return core->attributes.understood | qr_nodes_of(core->config.node);
}

void dp_attributes_say(const struct dp_core *core, struct raft_message *message)
{
	if (carries_nodes(message))
		message->next_term = understanding(core);
}

void dp_attributes_hear(struct dp_core *core, struct raft_message *message)
{
	struct dp_attributes *known = &core->attributes;
	qr_nodes sender = qr_nodes_of(message->from);
	qr_nodes said = message->next_term;

	if (!carries_nodes(message))
		return;
	known->old = (known->old & ~sender) | (sender & ~said);
	known->understood = (known->understood | said) & ~known->old;
	message->next_term = 0; /* consensus knows nothing of it */
}

void dp_attributes_forget(struct dp_core *core, qr_node node)
{
	core->attributes.understood &= ~qr_nodes_of(node);
	core->attributes.old &= ~qr_nodes_of(node);
}

/**
 * Whether the leader has waited long enough for this member. Other signs of life do not extend the
 * wait: a node with a stuck disk sends those for ever, and answers no heartbeat.
 */
static bool is_unreachable(struct dp_core *core, const struct dp_group *group, qr_node node)
{
	const struct dp_peer *peer = dp_core_find_peer(core, node);
	qr_ns patience_ns = core->config.election_timeout_ns + DP_ATTRIBUTES_PATIENCE_NS;

	return core->now_ns - group->awaited_ns >= patience_ns &&
	       core->now_ns - group->tenure_ns >= patience_ns &&
	       (peer == NULL || core->now_ns - peer->met_ns >= patience_ns);
}

struct wire_obstacle dp_attributes_obstacle(struct dp_core *core, const struct dp_group *group)
{
	qr_nodes awaited = group->awaited;
	qr_nodes old = awaited & core->attributes.old;

	if (old != 0)
		return (struct wire_obstacle){.node = qr_nodes_take(&old)};
	while (awaited != 0) {
		qr_node node = qr_nodes_take(&awaited);

		if (is_unreachable(core, group, node))
			return (struct wire_obstacle){.node = node, .is_unreachable = true};
	}
	return (struct wire_obstacle){0};
}

enum qr_error dp_attributes_refusal(struct dp_core *core, struct dp_group *group)
{
	qr_nodes missing =
		raft_configuration_members(&group->raft.configuration) & ~understanding(core);

	if ((missing & ~group->awaited) != 0)
		group->awaited_ns = core->now_ns;
	group->awaited = missing;
	if (missing == 0 || store_log_slot(group->log)->attributed)
		return QR_OK;
	dp_rest_wake(core, group); /* a group that rests sends no heartbeats */
	return dp_attributes_obstacle(core, group).node != 0 ? QR_UNSUPPORTED : QR_BUSY;
}

bool dp_attributes_bar(const struct dp_core *core, const struct dp_group *group, qr_nodes nodes)
{
	return store_log_slot(group->log)->attributed && (nodes & core->attributes.old) != 0;
}

/*
 * The gate for log formats: when a log may switch to a newer one.
 *
 * A node refuses an entry of a format that it does not know, so it cannot misread one, but it falls
 * behind until it is upgraded. A leader therefore writes a log's first entry of a newer format only
 * when it knows that all members support it. That entry is the switch: from then on an unreachable
 * member delays nothing. A cut suffix takes its switch back, and snapshots keep it.
 *
 * A feature that someone has asked for needs only that gate. A log switches by itself only to the
 * formats of the cluster's confirmed level, because a switch ends the way back to older releases.
 */
#include "dataplane/node/group/life.h"
#include "dataplane/node/leader/leader.h"

static qr_nodes live_peers(const struct dp_core *core)
{
	qr_nodes nodes = 0;

	for (uint32_t p = 0; p < core->peer_count; p++) {
		if (core->peers[p].heard_ns != 0 && !core->peers[p].is_silent)
			nodes |= qr_nodes_of(core->peers[p].config.node);
	}
	return nodes;
}

/**
 * Whether the leader has waited long enough for this member. Other signs of life do not extend the
 * wait: a node with a stuck disk sends those for ever, and answers no heartbeat.
 */
static bool is_overdue(struct dp_core *core, const struct dp_group *group, qr_node node)
{
	const struct dp_peer *peer = dp_core_find_peer(core, node);
	qr_ns patience_ns = core->config.election_timeout_ns + DP_FORMAT_PATIENCE_NS;

	return core->now_ns - group->leader.gate.awaited_ns >= patience_ns &&
	       core->now_ns - group->leader.tenure_ns >= patience_ns &&
	       (peer == NULL || core->now_ns - peer->met_ns >= patience_ns);
}

/** Snapshots of format 2 are those of format 1, so only the slots remember that switch. */
static bool has_switched(const struct dp_group *group, enum store_format format)
{
	return group->partition->switched[format] != 0 ||
	       (format == STORE_FORMAT_ATTRIBUTED && store_log_slot(group->log)->format >= format);
}

enum qr_error dp_format_refusal(struct dp_core *core, struct dp_group *group,
				enum store_format format)
{
	struct dp_format_gate *gate = &group->leader.gate;
	qr_nodes members = qr_configuration_members(&group->status->configuration);
	enum qr_error error = QR_OK;
	qr_nodes awaited;
	qr_nodes missing;
	qr_nodes outdated;

	if (format == STORE_FORMAT_FIRST || has_switched(group, format))
		return QR_OK;
	missing = members & ~dp_formats_supporting(core, format);
	outdated = missing & core->formats.heard;
	if (outdated != 0) {
		gate->obstacle = (struct wire_obstacle){.node = qr_nodes_take(&outdated)};
		return QR_UNSUPPORTED;
	}
	awaited = missing | (members & live_peers(core) & ~core->formats.heard);
	if ((awaited & ~gate->awaited) != 0)
		gate->awaited_ns = core->now_ns;
	gate->awaited = awaited;
	if (awaited != 0)
		dp_rest_wake(core, group); /* a group that rests sends no heartbeats */
	while (awaited != 0) {
		qr_node node = qr_nodes_take(&awaited);

		if (!is_overdue(core, group, node)) {
			error = QR_BUSY;
		} else if (qr_nodes_has(missing, node)) {
			gate->obstacle =
				(struct wire_obstacle){.node = node, .is_unreachable = true};
			return QR_UNSUPPORTED;
		}
	}
	return error;
}

bool dp_format_is_ready(struct dp_core *core, struct dp_group *group, enum store_format format)
{
	qr_nodes members = qr_configuration_members(&group->status->configuration);

	/* Asking the gate about an unknown member would restart the wait of a client's append. */
	return has_switched(group, format) ||
	       ((members & ~dp_formats_supporting(core, format)) == 0 &&
		dp_format_refusal(core, group, format) == QR_OK);
}

bool dp_format_is_confirmed(const struct dp_core *core, const struct dp_group *group,
			    enum store_format format)
{
	return has_switched(group, format) || dp_level_includes(core, format);
}

bool dp_format_is_usable(struct dp_core *core, struct dp_group *group, enum store_format format)
{
	return dp_format_is_confirmed(core, group, format) &&
	       dp_format_is_ready(core, group, format);
}

bool dp_format_is_withheld(const struct dp_core *core, const struct dp_group *group,
			   enum store_format format)
{
	qr_nodes members = qr_configuration_members(&group->status->configuration);

	return !has_switched(group, format) &&
	       (!dp_format_is_confirmed(core, group, format) ||
		(members & ~dp_formats_supporting(core, format)) != 0);
}

/*
 * A log needs payload hashes once it reuses files (storage/engine/reuse.c). If the gate is closed,
 * the next trim entry tries again. The daemons' logs ('_') are small and never switch, so that a
 * cluster does not lose its way back to an older release by merely running.
 */
enum store_format dp_format_of_trim(struct dp_core *core, struct dp_group *group)
{
	if (core->config.erase_expired || dp_group_is_internal(group) ||
	    !dp_format_is_usable(core, group, STORE_FORMAT_HASHED))
		return STORE_FORMAT_FIRST;
	return STORE_FORMAT_HASHED;
}

/* The slots decide, because the snapshots that this replica sends carry their format. */
bool dp_format_excludes(const struct dp_core *core, const struct dp_group *group, qr_nodes nodes)
{
	enum store_format format = store_log_slot(group->log)->format;

	return format > STORE_FORMAT_FIRST &&
	       (nodes & core->formats.heard & ~dp_formats_supporting(core, format)) != 0;
}

/*
 * Begins an only replica again after the operator has given up all its entries (give_up.c). It
 * knows only the log's founders, which may have left. So its recovery ends by writing a first entry
 * that makes this node the only voter.
 *
 * After a crash the replica waits for the operator again.
 */
#include "dataplane/node/cluster/clock.h"
#include "dataplane/node/group/life.h"
#include "dataplane/node/group/timestamps.h"
#include "dataplane/node/repair/repairs.h"

/** Write the first entry of an empty log: a configuration with this node as its only voter. */
static enum qr_error write_voter(struct dp_core *core, struct dp_group *group)
{
	const struct qr_configuration alone = {.voters = qr_nodes_of(core->config.node)};
	struct qr_hard_state state = store_log_slot(group->log)->state;
	uint32_t size_bytes = store_configuration_bytes(&alone);
	enum qr_error error =
		store_entry_open(group->log, ++state.term, QR_ENTRY_CONFIGURATION, size_bytes);
	struct store_entry entry;

	QR_ASSERT(state.amnesia); /* So a crash leaves a replica that waits again. */
	if (error != QR_OK)
		return error;
	state.generation++;
	store_save_state(group->log, &state);
	store_configuration_encode(store_entry_take(group->log, size_bytes), &alone);
	entry = store_entry_close(group->log, 0, 0, dp_clock_stamp(core));
	QR_ASSERT(entry.index == 1);
	dp_timestamps_append(group->log, &entry, dp_group_payload(group, 1));
	store_write(group->log, 1, 1, store_log_durable(group->log).generation);
	return dp_partition_append(group->partition, &entry, dp_group_payload(group, 1));
}

bool dp_give_up_prepare(struct dp_core *core, struct dp_group *group)
{
	const struct qr_hard_state *state = &store_log_slot(group->log)->state;

	if (group->loss.is_given_up && state->amnesia && store_log_last(group->log) == 0) {
		enum qr_error error = QR_STALE; /* if the log has gained other hosts meanwhile */

		if (group->config.replicas == qr_nodes_of(core->config.node))
			error = write_voter(core, group);
		/* After any other error, such as a full disk, the replica waits again. */
		group->loss.is_given_up = error == QR_OK || error == QR_BUSY;
		return !group->loss.is_given_up;
	}
	return !group->loss.is_given_up ||
	       (store_log_durable(group->log).index == store_log_last(group->log) &&
		store_log_state_durable(group->log) == state->generation);
}

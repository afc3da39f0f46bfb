/*
 * The leader closes a log, which is how a deletion takes effect in the log itself
 * (dataplane/partition/closure.c).
 *
 * Until the commit, appends receive BUSY, because the next leader may cut the entry off. Afterwards
 * clients receive UNKNOWN_GROUP, as they will when the replica is gone.
 *
 * The log first refuses new parts of transactions, and waits until it has none left. Resolvers rely
 * on that: they take a closed partition for one without a part.
 *
 * It also stops renewing its election's lease, and waits until that has ended. Otherwise the holder
 * could run beside the holder of a new log with the same name.
 *
 * A crash loses nothing: recovery finds the entry in the log, or its index in a snapshot.
 */
#include "consensus/wire/known.h"
#include "dataplane/node/clients/clients.h"
#include "dataplane/node/group/life.h"
#include "dataplane/node/leader/leader.h"

#define DELETION_WAIT_NS ((qr_ns)30000 * QR_MS) /* longer than a daemon waits */

#define DRAINING_NS 5000000000u /* after the last request, in case the deletion is given up */

/** The control log, the daemons' logs ('_') and configured logs are never deleted. */
static bool is_permanent(const struct dp_core *core, const struct dp_group *group)
{
	return group->config.group < core->config.made_first || group->config.name[0] == '_';
}

/** Returns false while the log has parts of transactions. */
static bool drain(const struct dp_core *core, struct dp_group *group)
{
	const struct dp_transactions *table = &group->partition->transactions;

	for (uint32_t p = 0; p < table->count; p++)
		table->parts[p]->is_hurried = true;
	if (table->count != 0)
		group->leader.draining_until_ns = core->now_ns + DRAINING_NS;
	return table->count == 0;
}

/** Returns false while a holder may count on its lease. Only savers elect in other partitions. */
static bool end_lease(const struct dp_core *core, struct dp_group *group)
{
	const struct wire_grant grant = wire_grant_of(dp_lease_cursor(group));
	qr_ns left_ns = group->config.partition == 0 ? dp_lease_left_ns(core, group, &grant) : 0;
	/* Until the upgrade is confirmed, no daemon finishes a deletion whose request has ended. */
	bool is_recorded =
		core->published != NULL && core->published->level.confirmed >= WIRE_LEVEL_0_6_0;
	qr_ns wait_ns = (is_recorded ? left_ns : 0) + DRAINING_NS;

	if (left_ns != 0)
		group->leader.draining_until_ns = core->now_ns + wait_ns;
	return left_ns == 0;
}

enum qr_error dp_close_request(struct dp_core *core, struct dp_group *group)
{
	enum qr_error error = dp_group_leader_refusal(group);

	group->leader.wants_close = false;
	if (is_permanent(core, group))
		return QR_DENIED;
	if (dp_partition_is_closed(group->partition))
		return QR_OK;
	if (error != QR_OK)
		return error;
	if (group->partition->close_index != 0 || core->stopping || group->leader.wants_noop ||
	    !qr_replica_can_propose(group->replica) || !end_lease(core, group) ||
	    !drain(core, group) || !dp_start_leases_end(core, group))
		return QR_BUSY;
	error = dp_append_empty(core, group, QR_ENTRY_CLOSE);
	if (error != QR_BUSY)
		return error == QR_OK ? QR_BUSY : error;
	/* Thousands of partitions share a few windows: each takes the next one that is free. */
	group->leader.wants_close = true;
	dp_group_touch(group);
	return QR_BUSY;
}

enum qr_error dp_close_await_archive(const struct dp_core *core, struct dp_group *group,
				     const struct wire_members *request)
{
	enum qr_error error = dp_leader_readiness(group);

	if (error != QR_OK)
		return error;
	if (request->timeline != dp_core_timeline(core))
		return QR_STALE;
	if (request->known == 0) {
		group->leader.deletion_index =
			group->partition->committed_end != 0 ? group->status->commit : 0;
		group->leader.deletion_until_ns = core->now_ns + DELETION_WAIT_NS;
	} else if (dp_partition_is_closed(group->partition)) {
		return dp_archive_mark(core, group, request->timeline, request->known,
				       request->chain);
	} else if (request->known >= group->leader.deletion_index) {
		/* The entries were not read back, so this answer allows no trim. */
		group->leader.deletion_index = 0;
	}
	return QR_OK;
}

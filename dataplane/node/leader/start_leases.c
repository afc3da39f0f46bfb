/*
 * Start leases, which let a client serve records that it has read ahead, without asking about
 * trims. A requested trim or a close is appended only after all leases have ended.
 *
 * Nothing here is durable. A quorum has confirmed the leader that grants a lease (clients/tail.c),
 * so a later leader counts a whole lease from its own election.
 */
#include "dataplane/node/group/life.h"
#include "dataplane/node/leader/leader.h"

#define UNLEASED_NS QR_SECOND /* after the last request for a trim, in case it is given up */

bool dp_start_leases_grant(const struct dp_core *core, struct dp_group *group)
{
	const struct dp_partition_state *partition = group->partition;

	/* A later leader of release 0.5.0 would not honour the lease. */
	if (core->published == NULL || core->published->level.confirmed < WIRE_LEVEL_0_6_0 ||
	    partition->committed_end == 0 || partition->applied < partition->cutoff.index ||
	    partition->close_index != 0 || core->now_ns < group->leader.start_unleased_until_ns)
		return false;
	group->leader.start_leased_ns = core->now_ns;
	return true;
}

bool dp_start_leases_end(const struct dp_core *core, struct dp_group *group)
{
	struct dp_leader *leader = &group->leader;

	QR_ASSERT(dp_group_is_leader(group));
	if (group->partition->committed_end == 0 &&
	    group->partition->applied >= group->status->term_start)
		return true; /* an empty log has had no lease */
	if (core->now_ns >= leader->start_leased_ns + WIRE_START_LEASE_MS * QR_MS)
		return true;
	leader->start_unleased_until_ns = core->now_ns + UNLEASED_NS;
	return false;
}

/*
 * The operator is never wrong, so the oracle needs no exemption for these commands: a sole voter
 * waits only after a sheared sector, which was never acknowledged, and a forced verdict is the
 * transaction's fate. Owns nothing.
 */
#include "tests/sim/waiting.h"

#include "dataplane/node/clients/clients.h"
#include "dataplane/node/group/life.h"
#include "dataplane/node/leader/leader.h"
#include "dataplane/node/repair/repairs.h"
#include "tests/sim/verdicts.h"

/** The fate is final only when no node runs the deleted log any more. */
static void force_verdict(struct sim_world *world, struct dp_core *core, struct dp_group *group)
{
	const struct dp_transaction *part = dp_undecided_find_blocked(core, group);
	bool commits;

	if (part == NULL || !sim_logs_are_settled(world))
		return;
	commits = sim_verdicts_get(world, part->key.number)->fate == SIM_FATE_COMMITTED;
	(void)!dp_steps_mark(core, group, part, commits ? WIRE_STEP_COMMIT : WIRE_STEP_ABORT);
}

void sim_waiting_tend(struct sim_world *world, struct sim_node *node)
{
	qr_nodes self = qr_nodes_of(node->id);

	for (qr_group number = 0; sim_groups_next(node->keeper.hosts, &number);) {
		struct dp_group *group = dp_core_find_group(node->core, number);

		if (group == NULL)
			continue;
		if (group->status->in_doubt && dp_give_up_awaited(node->core, group) == self) {
			QR_ASSERT(dp_give_up(node->core, group, self, group->status->last) ==
				  QR_OK);
		}
		if (world->calm && dp_group_is_leader(group))
			force_verdict(world, node->core, group);
	}
}

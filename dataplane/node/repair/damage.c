/* Readers report entries that the disk has lost here; repair.c fetches them in a later turn. */
#include "dataplane/node/repair/repairs.h"

bool dp_damage_is_hopeless(const struct dp_core *core, const struct dp_group *group, qr_index index)
{
	return group->loss.lost_index == index && core->now_ns < group->loss.lost_until_ns;
}

bool dp_damage_report(struct dp_core *core, struct dp_group *group,
		      const struct store_missing *missing)
{
	struct dp_repair *repair = &core->repairs.repair;
	qr_index index = missing->before.index + 1;

	if (core->peer_count == 0 || (!group->awaits_repair && index > group->partition->applied) ||
	    dp_damage_is_hopeless(core, group, index))
		return false;
	group->loss.waits_for_repair = repair->group != NULL;
	if (group->loss.waits_for_repair)
		return true;
	*repair = (struct dp_repair){
		.bytes = repair->bytes,
		.bytes_max = repair->bytes_max,
		.group = group,
		.missing = *missing,
	};
	dp_pull_begin(core, &repair->pull, 0);
	core->stats.damaged_entries += group->loss.lost_index != index;
	return true;
}

bool dp_damage_is_repairing(const struct dp_core *core, const struct dp_group *group)
{
	return core->repairs.repair.group == group ||
	       (core->repairs.repair.group != NULL && group->loss.waits_for_repair);
}

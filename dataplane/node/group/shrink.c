/*
 * A group's rings are sized for full load, and even a trickle of entries touches all their pages
 * in time. A crowded core therefore forgets all but a group's newest entries, and has its poll loop
 * return those pages to the system. A quiet group also returns its small window.
 *
 * The disk has all that is forgotten. A crash loses memory only.
 */
#include "dataplane/node/group/life.h"

#define KEPT_PART 128u	/* of a window's blocks: so many entries stay known */
#define GROWTH_TIMES 8u /* of that number: a group in use shrinks after so many entries */
#define QUIET_PART 4u /* of that number: a quiet group shrinks if it has grown by so many blocks */
#define QUIET_TIMEOUTS 32u /* election timeouts without a commit make a group quiet */

static uint32_t kept_entries(const struct dp_core *core)
{
	return (uint32_t)qr_earlier(core->config.window_blocks, DP_TIMES) / KEPT_PART + 1;
}

static qr_ns quiet_at_ns(const struct dp_core *core, const struct dp_group *group)
{
	return group->committed_ns + QUIET_TIMEOUTS * core->config.election_timeout_ns;
}

void dp_shrink_tick(struct dp_core *core, struct dp_group *group)
{
	uint64_t kept = kept_entries(core);

	if (!dp_core_is_crowded(core) || group->window != NULL)
		return;
	if ((store_log_tail(group->log) > group->emptied_block + kept / QUIET_PART &&
	     dp_group_await(core, group, quiet_at_ns(core, group))) ||
	    group->status->last >= group->shrunk_index + GROWTH_TIMES * kept)
		dp_group_mark(group, DP_MARK_SHRINKS);
}

bool dp_core_shrink(struct dp_core *core, struct qr_span ret_unused[DP_UNUSED_SPANS])
{
	uint32_t position = dp_next_marked(core, 0, DP_MARK_SHRINKS);
	struct dp_group *group = &core->groups[position];
	qr_index first;

	memset(ret_unused, 0, DP_UNUSED_SPANS * sizeof(*ret_unused));
	if (position == core->group_count) {
		ret_unused[0] = dp_parts_shrink(&core->clients.large_parts, core->now_ns);
		return ret_unused[0].size_bytes != 0;
	}
	*group->marks &= (uint8_t)~DP_MARK_SHRINKS;
	if (group->phase != DP_PHASE_RUNNING || group->window != NULL)
		return true;
	if (core->now_ns >= quiet_at_ns(core, group) && dp_assembly_is_empty(group->assembly) &&
	    group->partition->applied == group->status->last && store_window_is_idle(group->log)) {
		ret_unused[0] = store_window_empty(group->log);
		group->emptied_block = store_log_tail(group->log);
	}
	first = store_log_shrink(group->log, kept_entries(core), &ret_unused[1]);
	qr_ring_unused((struct qr_ring){group->closed_ns, DP_TIMES, sizeof(qr_ns)}, first,
		       group->status->last + 1, &ret_unused[3]);
	group->shrunk_index = group->status->last;
	return true;
}

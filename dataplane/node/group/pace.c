/*
 * When a node fails, thousands of groups lose their leader at once. If all of them campaigned,
 * their votes would wait for the disk for longer than an election timeout, and none would win.
 *
 * So on a crowded core, a group needs a permit to campaign. It keeps the permit until it commits or
 * rests, or for a limited time. The other groups wait in a round-robin queue, and still vote. The
 * queue gets half of the permits, so that groups in use need not wait behind resting ones.
 *
 * Only timers are delayed, so safety does not depend on this file. A crash loses memory only.
 */
#include "consensus/wire/control.h"
#include "dataplane/node/cluster/peers.h"
#include "dataplane/node/group/life.h"

#define PERMIT_MIN_NS (300 * QR_NS_PER_MS)
#define FUTILE_PART 10u	  /* without a reachable quorum, a permit lasts only this part as long */
#define EXAMINED_MAX 512u /* queued groups in one turn */

static uint32_t queue_permits(const struct dp_core *core)
{
	return (uint32_t)qr_earlier(core->config.crowded_groups, DP_PERMITS_MAX / 2);
}

static void grant(struct dp_core *core, struct dp_group *group)
{
	qr_ns span_ns = qr_later(2 * core->config.election_timeout_ns, PERMIT_MIN_NS);

	QR_ASSERT(core->pace.count < DP_PERMITS_MAX);
	if (!dp_rest_hears_quorum(core, group))
		span_ns /= FUTILE_PART;
	core->pace.permits[core->pace.count++] =
		(struct dp_permit){group, core->now_ns, core->now_ns + span_ns};
	group->has_permit = true;
}

/** Nodes begin at different positions, so that they rarely compete for the same group. */
static void enqueue(struct dp_core *core, uint32_t position)
{
	if (!core->pace.has_queue)
		core->pace.cursor = core->random % core->group_count;
	core->pace.has_queue = true;
	dp_mark(core, position, DP_MARK_QUEUED);
}

bool dp_pace_admit(struct dp_core *core, struct dp_group *group)
{
	/* First elections keep their order, which spreads the leaders. */
	if (!dp_core_is_crowded(core) || group->has_permit || group->status->term == 0 ||
	    group->config.group == WIRE_CONTROL_GROUP)
		return true;
	if (core->pace.count < 2 * queue_permits(core) &&
	    (!core->pace.has_queue || group->status->leader != 0)) {
		grant(core, group);
	} else {
		enqueue(core, (uint32_t)(group - core->groups));
	}
	return group->has_permit;
}

void dp_pace_queue_resting(struct dp_core *core)
{
	struct dp_group *control = dp_core_find_group(core, WIRE_CONTROL_GROUP);

	DP_FOR_MARKED(core, g, DP_MARK_RESTS)
	{
		enqueue(core, g);
	}
	if (control != NULL)
		dp_pace_expedite(core, control);
}

static void wake(struct dp_core *core, struct dp_group *group)
{
	dp_rest_wake(core, group);
	dp_gone_hint(core, group);
	core->stats.rests_broken++;
}

void dp_pace_expedite(struct dp_core *core, struct dp_group *group)
{
	if (group->rests && (*group->marks & DP_MARK_QUEUED) != 0 && dp_rest_is_broken(core, group))
		wake(core, group);
}

static bool is_overdue(const struct dp_core *core, const struct dp_group *group)
{
	return group->phase == DP_PHASE_RUNNING && !dp_group_is_leader(group) &&
	       qr_replica_next_deadline(group->replica) <= core->now_ns;
}

qr_ns dp_pace_deadline(const struct dp_core *core, const struct dp_group *group)
{
	if (group->rests || ((*group->marks & DP_MARK_QUEUED) != 0 && is_overdue(core, group)))
		return UINT64_MAX;
	return qr_replica_next_deadline(group->replica);
}

static void serve_next(struct dp_core *core)
{
	struct dp_pace *pace = &core->pace;
	uint32_t position = dp_next_marked(core, pace->cursor, DP_MARK_QUEUED);
	struct dp_group *group;

	if (position == core->group_count) {
		pace->has_queue = pace->cursor != 0;
		pace->cursor = 0;
		return;
	}
	pace->cursor = position + 1;
	core->marks[position] &= (uint8_t)~DP_MARK_QUEUED;
	group = &core->groups[position];
	if (group->rests ? !dp_rest_is_broken(core, group) : !is_overdue(core, group))
		return;
	if (!group->has_permit)
		grant(core, group);
	if (group->rests) {
		wake(core, group);
	} else {
		dp_group_tick(core, group);
	}
	dp_group_touch(group);
}

void dp_pace_turn(struct dp_core *core)
{
	struct dp_pace *pace = &core->pace;

	if (core->now_ns < pace->next_ns)
		return;
	pace->next_ns = core->now_ns + QR_NS_PER_MS;
	for (uint32_t i = pace->count; i-- > 0;) {
		struct dp_permit *permit = &pace->permits[i];

		if (permit->group->rests || permit->group->committed_ns > permit->since_ns ||
		    core->now_ns >= permit->until_ns) {
			permit->group->has_permit = false;
			*permit = pace->permits[--pace->count];
		}
	}
	for (uint32_t n = 0;
	     n < EXAMINED_MAX && pace->has_queue && pace->count < queue_permits(core); n++)
		serve_next(core);
}

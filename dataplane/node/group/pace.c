/*
 * When a node fails, thousands of groups lose their leader at once. If all of them campaigned,
 * their votes would wait for the disk for longer than an election timeout, and none would win.
 *
 * So on a crowded core, a group needs a permit to campaign. It keeps the permit until it commits or
 * rests, or for a limited time. The other groups wait in a round-robin queue, and still vote. The
 * queue gets half of the permits, so that groups in use need not wait behind resting ones.
 * As in congestion control, failed elections lower the number of permits, and successes raise it.
 *
 * Only timers are delayed, so safety does not depend on this file. A crash loses memory only.
 */
#include "consensus/wire/control.h"
#include "dataplane/node/cluster/peers.h"
#include "dataplane/node/group/life.h"

#define PERMIT_MIN_NS ((qr_ns)300 * QR_MS)
#define FUTILE_PART 10u	  /* without a reachable quorum, a permit lasts only this part as long */
#define BACKOFF_PART 8u	  /* of the permits is withheld after each failure */
#define EXAMINED_MAX 512u /* queued groups in one turn */

static uint32_t queue_permits(const struct dp_core *core)
{
	return (uint32_t)qr_earlier(core->config.crowded_groups, DP_PERMITS_MAX / 2) -
	       core->shared.pace.withheld;
}

static void grant(struct dp_core *core, struct dp_group *group)
{
	qr_ns span_ns = qr_later(2 * core->config.election_timeout_ns, PERMIT_MIN_NS);

	QR_ASSERT(core->shared.pace.count < DP_PERMITS_MAX);
	/* A peer that merely stalls must not find thousands of groups awake. */
	if (!dp_rest_hears_quorum(core, group) &&
	    core->now_ns >= core->shared.pace.checked_ns + FUTILE_PART * span_ns)
		span_ns /= FUTILE_PART;
	core->shared.pace.permits[core->shared.pace.count++] =
		(struct dp_permit){group, core->now_ns, core->now_ns + span_ns};
	group->has_permit = true;
	group->permit_term = group->status->term;
}

/** Nodes begin at different positions, so that they rarely compete for the same group. */
static void enqueue(struct dp_core *core, uint32_t position)
{
	if (!core->shared.pace.has_queue)
		core->shared.pace.cursor = core->random % core->group_count;
	core->shared.pace.has_queue = true;
	dp_mark(core, position, DP_MARK_QUEUED);
}

bool dp_pace_admit(struct dp_core *core, struct dp_group *group)
{
	const struct qr_replica_status *status = group->status;
	const struct dp_pace *pace = &core->shared.pace;

	if (!dp_core_is_crowded(core) || group->config.group == WIRE_CONTROL_GROUP)
		return true;
	/* A new group's first attempts keep their times, because that order spreads the leaders. */
	if (status->term == 0 && (status->role == QR_ROLE_FOLLOWER ||
				  core->now_ns - group->started_ns < 2 * group->delays.election_ns))
		return true;
	/* The votes of a new term may only be late, so the group does not start over yet. */
	if (group->has_permit && (!pace->has_queue || status->term == group->permit_term))
		return true;
	if (!group->has_permit && pace->count < 2 * queue_permits(core) &&
	    (!pace->has_queue || status->leader != 0)) {
		grant(core, group);
		return true;
	}
	enqueue(core, (uint32_t)(group - core->groups));
	return false;
}

static void queue_resting(struct dp_core *core)
{
	struct dp_group *control = dp_core_find_group(core, WIRE_CONTROL_GROUP);

	core->shared.pace.checks_rests = false;
	core->shared.pace.checked_ns = core->now_ns;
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
	if (group->rests && dp_core_is_crowded(core) && dp_rest_is_broken(core, group))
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
	struct dp_pace *pace = &core->shared.pace;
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
	group->permit_term = group->status->term;
	if (group->rests) {
		wake(core, group);
	} else {
		dp_group_tick(core, group);
	}
	dp_group_touch(group);
}

/** Returns true if the permit has ended. */
static bool review(struct dp_core *core, const struct dp_permit *permit)
{
	struct dp_group *group = permit->group;

	if (group->rests || group->committed_ns > permit->since_ns) {
		core->shared.pace.withheld -= core->shared.pace.withheld != 0;
	} else if (core->now_ns < permit->until_ns) {
		return false;
	} else if (group->status->term > group->permit_term) {
		core->shared.pace.withheld +=
			(queue_permits(core) + BACKOFF_PART / 2) / BACKOFF_PART;
	}
	group->has_permit = false;
	return true;
}

void dp_pace_turn(struct dp_core *core)
{
	struct dp_pace *pace = &core->shared.pace;

	if (pace->checks_rests)
		queue_resting(core);
	if (core->now_ns < pace->next_ns)
		return;
	pace->next_ns = core->now_ns + QR_MS;
	for (uint32_t i = pace->count; i-- > 0;) {
		if (review(core, &pace->permits[i]))
			pace->permits[i] = pace->permits[--pace->count];
	}
	for (uint32_t n = 0;
	     n < EXAMINED_MAX && pace->has_queue && pace->count < queue_permits(core); n++)
		serve_next(core);
}

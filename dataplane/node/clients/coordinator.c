/*
 * The leader of a log's partition 0 coordinates its consumer groups: it keeps the members' leases,
 * and tells each member which partitions to hold.
 *
 * A member is granted a partition of its target only when no other member holds it. The holder
 * first loses its grant, and reports in a heartbeat that it has released the partition. When a
 * grant changes, the coordinator asks the member for a heartbeat at once.
 *
 * Nothing here is stored, and nothing here is needed for safety (cursors.c). A new leader learns
 * the members and their partitions from heartbeats, and moves nothing until it has heard of all
 * partitions or a lease has passed.
 */
#include "dataplane/node/clients/assign.h"
#include "dataplane/node/clients/clients.h"
#include "dataplane/node/group/life.h"
#include "dataplane/node/leader/leader.h"

#define MS 1000000u

/** The members of one consumer group. */
struct roll {
	uint32_t count;
	struct dp_consumer_lease *leases[DP_LEASES_MAX];
};

static void call_roll(struct dp_core *core, const struct dp_group *group, const char *name,
		      struct roll *ret_roll)
{
	ret_roll->count = 0;
	for (uint32_t l = 0; l < core->coordinator.used; l++) {
		struct dp_consumer_lease *lease = &core->coordinator.leases[l];

		if (lease->group == group &&
		    memcmp(lease->latest.name, name, sizeof(lease->latest.name)) == 0)
			ret_roll->leases[ret_roll->count++] = lease;
	}
}

static void post(struct dp_core *core, const struct dp_group *group, struct dp_address to,
		 const struct wire_assignment *assignment)
{
	struct dp_reply *reply = dp_reply_post(core, DP_REPLY_ASSIGNMENT, group->config.group, to);

	if (reply != NULL)
		reply->assignment = *assignment;
}

/** Update the targets, and return the partitions that members hold. */
static struct wire_share plan(const struct dp_core *core, const struct roll *roll)
{
	struct wire_share *targets[DP_LEASES_MAX];
	struct wire_share held = {0};
	uint32_t partitions = 0;

	for (uint32_t m = 0; m < roll->count; m++) {
		const struct wire_heartbeat *latest = &roll->leases[m]->latest;

		targets[m] = &roll->leases[m]->target;
		partitions = latest->partitions > partitions ? latest->partitions : partitions;
		for (uint32_t w = 0; w < WIRE_SHARE_WORDS; w++)
			held.words[w] |= latest->held.words[w];
	}
	if (roll->count == 0 ||
	    (core->now_ns < roll->leases[0]->grace_ns && dp_share_count(&held) < partitions))
		return held;
	for (uint32_t m = 0; m < roll->count; m++)
		roll->leases[m]->grace_ns = 0;
	dp_assign(targets, roll->count, partitions);
	return held;
}

/** Answer the member `asker`, if there is one, and nudge the others whose grants have changed. */
static void tell(struct dp_core *core, const struct roll *roll, struct dp_consumer_lease *asker)
{
	const struct wire_share held = plan(core, roll);
	qr_ns all_heard_ns = UINT64_MAX; /* a member that was silent since a join may be dead */

	for (uint32_t m = 0; m < roll->count; m++)
		all_heard_ns = qr_earlier(all_heard_ns, roll->leases[m]->heard_ns);
	for (uint32_t m = 0; m < roll->count; m++) {
		struct dp_consumer_lease *lease = roll->leases[m];
		struct wire_assignment next = {.members = (uint16_t)roll->count};
		uint64_t *own = lease->latest.held.words;

		for (uint32_t w = 0; w < WIRE_SHARE_WORDS; w++)
			next.granted.words[w] = lease->target.words[w] & (own[w] | ~held.words[w]);
		next.is_complete = lease->grace_ns == 0 && all_heard_ns >= lease->joined_ns &&
				   memcmp(&next.granted, &lease->target, sizeof(held)) == 0;
		if (lease == asker) {
			for (uint32_t w = 0; w < WIRE_SHARE_WORDS; w++)
				own[w] |= next.granted.words[w];
			next.request = lease->latest.request;
			lease->told = next;
			lease->is_nudged = false;
			post(core, lease->group, lease->client, &next);
		} else if (!lease->is_nudged &&
			   (next.is_complete != lease->told.is_complete ||
			    memcmp(&next.granted, &lease->told.granted, sizeof(held)) != 0)) {
			lease->is_nudged = true;
			post(core, lease->group, lease->client, &(struct wire_assignment){0});
		}
	}
}

/** A free lease, or NULL. One subject may have half of them. */
static struct dp_consumer_lease *take_lease(struct dp_coordinator *coordinator, uint64_t subject)
{
	uint32_t vacant = coordinator->used;
	uint32_t own = 0;

	for (uint32_t l = coordinator->used; l-- > 0;) {
		if (coordinator->leases[l].group == NULL) {
			vacant = l;
		} else {
			own += subject != 0 && coordinator->leases[l].subject == subject;
		}
	}
	if (vacant == DP_LEASES_MAX || own >= DP_LEASES_MAX / 2)
		return NULL;
	coordinator->used += vacant == coordinator->used;
	coordinator->leases[vacant] = (struct dp_consumer_lease){.subject = subject};
	return &coordinator->leases[vacant];
}

/** Whether the group had members under the previous leader, as far as one heartbeat shows. */
static bool was_active(const struct dp_group *group, const struct wire_heartbeat *heartbeat)
{
	const struct dp_cursors *cursors = &group->partition->cursors;
	uint32_t slot = dp_cursors_find(cursors, heartbeat->name, group->partition->applied);

	return dp_share_count(&heartbeat->held) != 0 ||
	       (slot < cursors->used && cursors->slots[slot].versions[0].member != 0);
}

/** A new member's target is what it holds, unless that is in another member's target. */
static void join(struct dp_group *group, struct roll *roll, struct dp_consumer_lease *lease,
		 const struct wire_heartbeat *heartbeat)
{
	lease->group = group;
	lease->latest = *heartbeat;
	lease->target = heartbeat->held;
	for (uint32_t m = 0; m < roll->count; m++) {
		for (uint32_t w = 0; w < WIRE_SHARE_WORDS; w++)
			lease->target.words[w] &= ~roll->leases[m]->target.words[w];
	}
	if (roll->count != 0) {
		lease->grace_ns = roll->leases[0]->grace_ns;
	} else if (was_active(group, heartbeat)) {
		lease->grace_ns = group->leader.tenure_ns + (qr_ns)heartbeat->lease_ms * MS;
	}
	roll->leases[roll->count++] = lease;
}

static void renew(struct dp_core *core, struct dp_consumer_lease *lease,
		  const struct wire_heartbeat *heartbeat, struct dp_address from)
{
	struct dp_coordinator *coordinator = &core->coordinator;

	if (heartbeat->request > lease->latest.request) /* a repeated one predates its grants */
		lease->latest = *heartbeat;
	lease->client = from;
	lease->heard_ns = core->now_ns;
	lease->until_ns = core->now_ns + (qr_ns)heartbeat->lease_ms * MS;
	coordinator->due_ns = qr_earlier(coordinator->due_ns, lease->until_ns);
	if (lease->grace_ns > core->now_ns)
		coordinator->due_ns = qr_earlier(coordinator->due_ns, lease->grace_ns);
}

void dp_coordinator_heartbeat(struct dp_core *core, struct dp_group *group,
			      const struct wire_heartbeat *heartbeat, struct dp_address from)
{
	struct wire_assignment reply = {heartbeat->request, .status = dp_leader_readiness(group)};
	struct dp_consumer_lease *lease = NULL;
	struct roll roll;
	uint32_t m = 0;

	call_roll(core, group, heartbeat->name, &roll);
	while (m < roll.count && roll.leases[m]->latest.member != heartbeat->member)
		m++;
	if (m < roll.count && heartbeat->lease_ms == 0) {
		roll.leases[m]->group = NULL;
		roll.leases[m] = roll.leases[--roll.count];
		tell(core, &roll, NULL);
	} else if (m < roll.count) {
		lease = roll.leases[m];
	} else if (reply.status == QR_OK && heartbeat->member != 0 && heartbeat->lease_ms != 0) {
		lease = take_lease(&core->coordinator, dp_callers_subject(core, &from));
		if (lease != NULL) {
			lease->joined_ns = core->now_ns;
			join(group, &roll, lease, heartbeat);
		} else {
			reply.status = QR_TOO_LARGE;
		}
	}
	if (lease == NULL) {
		reply.leader = reply.status == QR_NOT_LEADER ? group->status->leader : 0;
		reply.members = (uint16_t)roll.count;
		post(core, group, from, &reply);
	} else if (heartbeat->request >= lease->latest.request) {
		renew(core, lease, heartbeat, from);
		tell(core, &roll, lease);
	}
}

void dp_coordinator_turn(struct dp_core *core)
{
	struct dp_coordinator *coordinator = &core->coordinator;
	struct roll roll;

	if (core->now_ns < coordinator->due_ns)
		return;
	coordinator->due_ns = UINT64_MAX;
	for (uint32_t l = 0; l < coordinator->used; l++) {
		struct dp_consumer_lease *lease = &coordinator->leases[l];
		const struct dp_group *group = lease->group;
		qr_ns due_ns = lease->grace_ns != 0 ? qr_earlier(lease->grace_ns, lease->until_ns)
						    : lease->until_ns;

		if (group == NULL)
			continue;
		if (lease->until_ns <= core->now_ns) {
			lease->group = NULL;
		} else {
			coordinator->due_ns = qr_earlier(coordinator->due_ns, due_ns);
		}
		if (due_ns <= core->now_ns) {
			call_roll(core, group, lease->latest.name, &roll);
			tell(core, &roll, NULL);
		}
	}
}

void dp_coordinator_resign(struct dp_core *core, const struct dp_group *group)
{
	for (uint32_t l = 0; l < core->coordinator.used; l++) {
		struct dp_consumer_lease *lease = &core->coordinator.leases[l];

		if (lease->group != group)
			continue;
		lease->group = NULL;
		post(core, group, lease->client, &(struct wire_assignment){0});
	}
}

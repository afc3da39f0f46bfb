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

#define SWEEP_REST_NS 4000u /* for each lease, so that sweeps take a small share of the core */

/** The members of one consumer group. */
struct roll {
	uint32_t count;
	struct dp_consumer_lease *leases[DP_MEMBERS_MAX];
	struct dp_consumer_lease *relayed; /* for Kafka's members, or NULL; not among `leases` */
};

void dp_coordinator_create(struct dp_core *core, struct qr_arena *arena,
			   const struct dp_core_config *config)
{
	struct dp_rows leases = {
		.row_bytes = sizeof(struct dp_consumer_lease),
		.capacity =
			config->table_rows > DP_MEMBERS_MAX ? config->table_rows : DP_MEMBERS_MAX,
	};

	dp_rows_init(&leases, arena, arena);
	if (core != NULL)
		core->clients.coordinator = (struct dp_coordinator){leases, .due_ns = UINT64_MAX};
}

static bool is_relayed(const struct wire_heartbeat *heartbeat)
{
	return heartbeat->member == WIRE_RELAYED_MEMBER && heartbeat->partitions == 0;
}

static struct dp_consumer_lease *lease_at(const struct dp_core *core, uint32_t row)
{
	return dp_rows_at(&core->clients.coordinator.leases, row);
}

static uint32_t hash_of(const struct dp_group *group, const char *name)
{
	return dp_name_hash(name) + group->config.group;
}

static void call_roll(struct dp_core *core, const struct dp_group *group, const char *name,
		      struct roll *ret_roll)
{
	uint32_t hash = hash_of(group, name);
	uint32_t row = DP_ROW_NONE;

	ret_roll->count = 0;
	ret_roll->relayed = NULL;
	while ((row = dp_rows_next(&core->clients.coordinator.leases, hash, row)) != DP_ROW_NONE) {
		struct dp_consumer_lease *lease = lease_at(core, row);

		if (lease->group != group ||
		    memcmp(lease->latest.name, name, sizeof(lease->latest.name)) != 0)
			continue;
		if (is_relayed(&lease->latest)) {
			ret_roll->relayed = lease;
		} else {
			ret_roll->leases[ret_roll->count++] = lease;
		}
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
	struct wire_share *targets[DP_MEMBERS_MAX];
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

/** A new lease, or NULL if the table or the subject's quota is full. */
static struct dp_consumer_lease *take_lease(struct dp_core *core, struct dp_group *group,
					    const struct wire_heartbeat *heartbeat,
					    uint64_t subject)
{
	struct dp_rows *leases = &core->clients.coordinator.leases;
	uint32_t quota = DP_SUBJECT_QUOTA(leases->capacity);
	uint32_t row = dp_rows_vacant(leases);
	struct dp_consumer_lease *lease;
	uint32_t own = 0;

	for (uint32_t l = 0; subject != 0 && leases->count >= quota && l < leases->used; l++)
		own += lease_at(core, l)->group != NULL && lease_at(core, l)->subject == subject;
	if (row == leases->capacity || own >= quota)
		return NULL;
	dp_rows_occupy(leases, row, hash_of(group, heartbeat->name));
	group->lease_count++;
	lease = lease_at(core, row);
	*lease = (struct dp_consumer_lease){
		lease->link,	     row, group, .subject = subject, .joined_ns = core->now_ns,
		.latest = *heartbeat};
	return lease;
}

static void end_lease(struct dp_core *core, struct dp_consumer_lease *lease)
{
	dp_rows_vacate(&core->clients.coordinator.leases, lease->row);
	lease->group->lease_count--;
	lease->group = NULL;
}

/** Whether the group had members under the previous leader, as far as one heartbeat shows. */
static bool was_active(const struct dp_group *group, const struct wire_heartbeat *heartbeat)
{
	return dp_share_count(&heartbeat->held) != 0 ||
	       dp_cursor_named(&group->partition->cursors, heartbeat->name)->member != 0;
}

/** A new member's target is what it holds, unless that is in another member's target. */
static void join(struct dp_group *group, struct roll *roll, struct dp_consumer_lease *lease,
		 const struct wire_heartbeat *heartbeat)
{
	lease->target = heartbeat->held;
	for (uint32_t m = 0; m < roll->count; m++) {
		for (uint32_t w = 0; w < WIRE_SHARE_WORDS; w++)
			lease->target.words[w] &= ~roll->leases[m]->target.words[w];
	}
	if (roll->count != 0) {
		lease->grace_ns = roll->leases[0]->grace_ns;
	} else if (was_active(group, heartbeat)) {
		lease->grace_ns = group->leader.tenure_ns + (qr_ns)heartbeat->lease_ms * QR_MS;
	}
	roll->leases[roll->count++] = lease;
}

static void renew(struct dp_core *core, struct dp_consumer_lease *lease,
		  const struct wire_heartbeat *heartbeat, struct dp_address from)
{
	struct dp_coordinator *coordinator = &core->clients.coordinator;

	if (heartbeat->request > lease->latest.request) /* a repeated one predates its grants */
		lease->latest = *heartbeat;
	lease->client = from;
	lease->heard_ns = core->now_ns;
	lease->until_ns = core->now_ns + (qr_ns)heartbeat->lease_ms * QR_MS;
	coordinator->due_ns = qr_earlier(coordinator->due_ns, lease->until_ns);
	if (lease->grace_ns > core->now_ns)
		coordinator->due_ns = qr_earlier(coordinator->due_ns, lease->grace_ns);
}

/** Any gateway may renew or end the lease. Relayed leases leave room for native members. */
static enum qr_error relay(struct dp_core *core, struct dp_group *group, struct roll *roll,
			   const struct wire_heartbeat *heartbeat, struct dp_address from)
{
	const struct dp_rows *leases = &core->clients.coordinator.leases;

	if (!dp_callers_hold_key(core, &from))
		return QR_DENIED;
	if (roll->relayed != NULL) {
		end_lease(core, roll->relayed);
	} else if (heartbeat->lease_ms != 0 &&
		   leases->count >= DP_SUBJECT_QUOTA(leases->capacity)) {
		return QR_TOO_LARGE;
	}
	roll->relayed = heartbeat->lease_ms != 0 ? take_lease(core, group, heartbeat, 0) : NULL;
	if (roll->relayed != NULL)
		renew(core, roll->relayed, heartbeat, from);
	return QR_OK;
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
	if (is_relayed(heartbeat)) {
		if (reply.status == QR_OK)
			reply.status = relay(core, group, &roll, heartbeat, from);
	} else if (m < roll.count && heartbeat->lease_ms == 0) {
		end_lease(core, roll.leases[m]);
		roll.leases[m] = roll.leases[--roll.count];
		tell(core, &roll, NULL);
	} else if (m < roll.count) {
		lease = roll.leases[m];
	} else if (reply.status == QR_OK && heartbeat->member != 0 && heartbeat->lease_ms != 0) {
		if (roll.count < DP_MEMBERS_MAX)
			lease = take_lease(core, group, heartbeat, dp_callers_subject(core, &from));
		if (lease != NULL) {
			join(group, &roll, lease, heartbeat);
		} else {
			reply.status = QR_TOO_LARGE;
		}
	}
	if (lease == NULL) {
		reply.leader = reply.status == QR_NOT_LEADER ? group->status->leader : 0;
		if (roll.relayed != NULL && heartbeat->member == 0)
			reply.granted.words[0] = roll.relayed->latest.held.words[0];
		reply.members = (uint16_t)(roll.count + reply.granted.words[0]);
		post(core, group, from, &reply);
	} else if (heartbeat->request >= lease->latest.request) {
		renew(core, lease, heartbeat, from);
		tell(core, &roll, lease);
	}
}

void dp_coordinator_turn(struct dp_core *core)
{
	struct dp_coordinator *coordinator = &core->clients.coordinator;
	qr_ns rest_until_ns = core->now_ns + (qr_ns)coordinator->leases.used * SWEEP_REST_NS;
	struct roll roll;

	if (core->now_ns < coordinator->due_ns)
		return;
	coordinator->due_ns = UINT64_MAX;
	for (uint32_t l = 0; l < coordinator->leases.used; l++) {
		struct dp_consumer_lease *lease = lease_at(core, l);
		const struct dp_group *group = lease->group;
		qr_ns due_ns = lease->grace_ns != 0 ? qr_earlier(lease->grace_ns, lease->until_ns)
						    : lease->until_ns;

		if (group == NULL)
			continue;
		if (lease->until_ns <= core->now_ns) {
			end_lease(core, lease);
		} else {
			coordinator->due_ns = qr_earlier(coordinator->due_ns, due_ns);
		}
		if (due_ns <= core->now_ns) {
			call_roll(core, group, lease->latest.name, &roll);
			tell(core, &roll, NULL);
		}
	}
	if (coordinator->leases.count == 0)
		dp_rows_clear(&coordinator->leases);
	if (coordinator->due_ns < rest_until_ns)
		coordinator->due_ns = rest_until_ns;
}

void dp_coordinator_resign(struct dp_core *core, struct dp_group *group)
{
	for (uint32_t l = 0; group->lease_count != 0; l++) {
		struct dp_consumer_lease *lease = lease_at(core, l);

		if (lease->group != group)
			continue;
		end_lease(core, lease);
		if (!is_relayed(&lease->latest))
			post(core, group, lease->client, &(struct wire_assignment){0});
	}
}

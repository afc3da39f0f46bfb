/*
 * Moves each group through the states of the classic protocol. Its members always have a protocol
 * in common, and each generation has a leader until the next rebalance begins.
 *
 * A generation, its assignments and a static member's new id are durable before a member learns of
 * them. Heartbeats do not wait: a rebalance that a crash undoes costs members only a JoinGroup.
 *
 * Without a home, a group's next coordinator knows none of its members. That one waits a little
 * before the first generation, so that all members can learn from a heartbeat that they have lost
 * their partitions.
 */
#include "control/shared/kafka/coordinator/classic.h"

#include "control/shared/kafka/coordinator/migration.h"

#include "consensus/base/assert.h"

#define SESSION_MIN_MS 6000 /* as Kafka's group.min.session.timeout.ms */
#define SESSION_MAX_MS 1800000
#define PROTOCOLS_MAX 32u
#define ID_REQUIRED_VERSION 4 /* of JoinGroup */
#define SKIP_ASSIGNMENT_VERSION 9

/* ---- states ---- */

/** Requests that wait in the old state get their answers, so their members' sessions run again. */
static void transition(struct kafka_group *group, enum kafka_group_state state)
{
	struct kafka_member *member;

	QR_ASSERT(state == KAFKA_PREPARING_REBALANCE || state == group->state + 1);
	QR_ASSERT(state == KAFKA_PREPARING_REBALANCE || group->leader != NULL);
	if (state != group->state)
		kafka_group_changed(group);
	group->state = state;
	kafka_group_renew_deadline(group);
	TAILQ_FOREACH (member, &group->members, link) {
		QR_ASSERT(!(member->is_waiting && member->is_pending));
		if (member->is_waiting)
			kafka_member_renew_session(member);
		member->is_waiting = false;
		kafka_member_end_stall(member);
	}
	kafka_coordinator_wake(group->coordinator);
}

static void prepare_rebalance(struct kafka_group *group)
{
	if (group->state != KAFKA_PREPARING_REBALANCE)
		transition(group, KAFKA_PREPARING_REBALANCE);
}

/** Remove a member, and rebalance the others. */
static void remove_member(struct kafka_member *member)
{
	struct kafka_group *group = member->group;
	bool had_joined = !member->is_pending;

	QR_ASSERT(had_joined || member != group->leader);
	if (group->state == KAFKA_CONSUMER) {
		kafka_consumer_remove(member);
		return;
	}
	kafka_member_destroy(member);
	if (had_joined) {
		kafka_group_changed(group);
		prepare_rebalance(group);
	}
}

/** The first of `protocols` that all classic members but `except` offer under `type`, or NULL. */
static const struct qr_span *select_protocol(const struct kafka_group *group, struct qr_span type,
					     const struct kafka_protocol_list *protocols,
					     const struct kafka_member *except)
{
	for (uint32_t p = 0; p < protocols->count; p++) {
		const struct kafka_member *member;

		TAILQ_FOREACH (member, &group->members, link) {
			if (member != except && !member->is_pending &&
			    !member->consumer.is_upgraded &&
			    (!kafka_is_same(member->protocol_type, type) ||
			     kafka_member_metadata(member, protocols->at[p].name) == NULL))
				break;
		}
		if (member == NULL)
			return &protocols->at[p].name;
	}
	return NULL;
}

bool kafka_classic_is_valid(const struct kafka_group *group)
{
	const struct kafka_member *member = TAILQ_FIRST(&group->members);
	struct kafka_protocol chosen = {.name = group->protocol};
	struct kafka_protocol_list protocols = {.at = &chosen, .count = 1};

	while (member != NULL && member->consumer.is_upgraded)
		member = TAILQ_NEXT(member, link);
	if (member == NULL)
		return group->state != KAFKA_COMPLETING_REBALANCE;
	if (group->state == KAFKA_PREPARING_REBALANCE || group->state == KAFKA_CONSUMER) {
		protocols = member->protocols;
	} else if (group->leader == NULL || group->generation == 0) {
		return false;
	}
	return protocols.count <= PROTOCOLS_MAX &&
	       select_protocol(group, member->protocol_type, &protocols, NULL) != NULL;
}

static void begin_generation(struct kafka_group *group, const struct kafka_member *leader)
{
	const struct qr_span *name =
		select_protocol(group, leader->protocol_type, &leader->protocols, NULL);

	QR_ASSERT(leader->is_waiting);
	QR_ASSERT(name != NULL); /* a member joins only with a protocol that the others offer */
	if (!kafka_group_set_protocol(group, *name))
		return; /* the next tick tries again */
	group->generation = group->generation % INT32_MAX + 1;
	transition(group, KAFKA_COMPLETING_REBALANCE);
}

/** True if the group has no members but pending ones. */
static bool is_empty(const struct kafka_group *group)
{
	const struct kafka_member *member = TAILQ_FIRST(&group->members);

	while (member != NULL && member->is_pending)
		member = TAILQ_NEXT(member, link);
	return member == NULL;
}

/** Begin a wait for more members, within the rebalance timeout (KIP-134). */
static void delay(struct kafka_group *group)
{
	qr_ns end_ns = group->coordinator->now_ns + group->coordinator->initial_delay_ns;

	group->delayed_ns = end_ns < group->deadline_ns ? end_ns : group->deadline_ns;
	group->has_newcomer = false;
}

/** True while the first rebalance of a group that was empty must wait. */
static bool is_delayed(struct kafka_group *group)
{
	qr_ns now_ns = group->coordinator->now_ns;

	if (now_ns >= group->delayed_ns && group->has_newcomer)
		delay(group);
	return now_ns < group->delayed_ns ||
	       (group->generation == 0 && group->home->state == KAFKA_HOME_ABSENT &&
		now_ns < group->coordinator->brokers->changed_ns + KAFKA_TAKEOVER_NS);
}

/** End the join phase, if all members have joined or the rebalance has timed out. */
static void try_complete_join(struct kafka_group *group)
{
	qr_ns now_ns = group->coordinator->now_ns;
	struct kafka_member *member;
	struct kafka_member *next;

	if (is_empty(group) && group->state != KAFKA_CONSUMER)
		group->state = KAFKA_STABLE;
	if (group->state != KAFKA_PREPARING_REBALANCE || is_delayed(group))
		return;
	TAILQ_FOREACH (member, &group->members, link) {
		if (!member->is_waiting && !member->is_overdue && now_ns < group->deadline_ns)
			return;
	}
	if (group->leader != NULL && !group->leader->is_waiting)
		group->leader = NULL;
	for (member = TAILQ_FIRST(&group->members); member != NULL; member = next) {
		next = TAILQ_NEXT(member, link);
		(void)kafka_member_assign(member, (struct qr_span){0});
		if (member->is_waiting && group->leader == NULL)
			group->leader = member;
		/* A static member that has not joined keeps its place until its session ends. */
		if (!member->is_waiting && member->instance.data == NULL)
			remove_member(member);
	}
	if (group->leader != NULL) {
		begin_generation(group, group->leader);
	} else {
		transition(group, KAFKA_PREPARING_REBALANCE);
	}
}

/* ---- joining ---- */

/** Find the member that joins, or add one. `*ret_member` must be NULL. */
static int16_t find_joiner(struct kafka_coordinator *coordinator, const struct kafka_join *join,
			   const struct kafka_join_group_request *in,
			   struct kafka_member **ret_member)
{
	struct kafka_group *group;
	int16_t error = kafka_group_find(coordinator, in->group, &group);

	if (error != KAFKA_OK)
		return error;
	if (join->is_loading)
		return KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
	if (in->session_timeout_ms < SESSION_MIN_MS || in->session_timeout_ms > SESSION_MAX_MS)
		return KAFKA_INVALID_SESSION_TIMEOUT;
	error = kafka_member_find(group, in->member, in->instance, ret_member);
	if (error != KAFKA_OK && in->member.size_bytes != 0)
		return error;
	if (in->protocol_type.size_bytes == 0 || in->protocols.count == 0 ||
	    in->protocols.count > PROTOCOLS_MAX ||
	    (group != NULL &&
	     select_protocol(group, in->protocol_type, &in->protocols, *ret_member) == NULL))
		return KAFKA_INCONSISTENT_GROUP_PROTOCOL;
	if (group != NULL && group->state == KAFKA_CONSUMER) {
		if (is_empty(group)) {
			kafka_migration_downgrade(group);
		} else if (!kafka_migration_admits(in->protocol_type, &in->protocols)) {
			return KAFKA_INCONSISTENT_GROUP_PROTOCOL;
		}
	}
	if (*ret_member == NULL)
		*ret_member = kafka_member_create(coordinator, group, in->group);
	return *ret_member != NULL ? KAFKA_OK : KAFKA_GROUP_MAX_SIZE_REACHED;
}

/** True if the present generation still suits a member that joins again. */
static bool keeps_generation(const struct kafka_group *group, const struct kafka_member *member,
			     const struct kafka_join_group_request *in)
{
	bool is_unchanged = member->protocols.count == in->protocols.count;
	bool offers_protocol = false;

	if (member->is_pending || group->state == KAFKA_PREPARING_REBALANCE)
		return false;
	for (uint32_t p = 0; p < in->protocols.count; p++) {
		const struct kafka_protocol *offer = &in->protocols.at[p];
		const struct qr_span *before = kafka_member_metadata(member, offer->name);

		is_unchanged &= before != NULL && kafka_is_same(*before, offer->metadata);
		offers_protocol |= kafka_is_same(offer->name, group->protocol);
	}
	if (in->member.size_bytes == 0) /* a static member has restarted */
		return group->state == KAFKA_STABLE && offers_protocol;
	/* A leader joins again to assign anew, for example when a topic has grown. */
	return is_unchanged && offers_protocol &&
	       (group->state == KAFKA_COMPLETING_REBALANCE || member != group->leader);
}

/** Let a member wait for the next generation. */
static void await_generation(struct kafka_group *group, struct kafka_member *member)
{
	bool is_first = is_empty(group);

	group->has_newcomer |= member->is_pending && group->coordinator->now_ns < group->delayed_ns;
	member->is_pending = false;
	if (is_first) {
		transition(group, KAFKA_PREPARING_REBALANCE);
		delay(group);
	}
	prepare_rebalance(group);
	member->is_waiting = true;
	kafka_member_end_stall(member);
	try_complete_join(group);
}

/** Admit a member, and start a rebalance if the group needs one. */
static int16_t start_join(struct kafka_coordinator *coordinator, struct kafka_join *join,
			  const struct kafka_join_group_request *in)
{
	struct kafka_member *member = NULL;
	int16_t error = find_joiner(coordinator, join, in, &member);
	bool is_new = in->member.size_bytes == 0;
	bool stays;

	if (error != KAFKA_OK)
		return error;
	member->session_timeout_ns = (qr_ns)in->session_timeout_ms * QR_MS;
	member->rebalance_timeout_ns = in->rebalance_timeout_ms >= 0
					       ? (qr_ns)in->rebalance_timeout_ms * QR_MS
					       : member->session_timeout_ns;
	stays = keeps_generation(member->group, member, in);
	if (is_new && member->is_pending) { /* assignors sort the members by their ids */
		kafka_member_renew_id(member,
				      in->instance.data != NULL ? in->instance : join->client);
	}
	memcpy(join->member, member->id, sizeof(join->member));
	/* A client that repeats its first request must not leave a member behind each time. */
	if (is_new && in->instance.data == NULL && join->version >= ID_REQUIRED_VERSION)
		return KAFKA_MEMBER_ID_REQUIRED;
	if (!kafka_member_update(member, in, join->client))
		return KAFKA_GROUP_MAX_SIZE_REACHED;
	if (is_new && !member->is_pending) { /* this fences the instance's earlier process */
		QR_ASSERT(member->instance.data != NULL);
		kafka_member_renew_id(member, in->instance);
		kafka_group_changed(member->group);
		memcpy(join->member, member->id, sizeof(join->member));
		coordinator->version++;
	}
	member->host = join->host;
	kafka_member_renew_session(member);
	join->ending = stays ? -1 : member->group->generation;
	if (member->group->state == KAFKA_CONSUMER) {
		join->ending = -1;
		return kafka_migration_join(member);
	}
	if (!stays)
		await_generation(member->group, member);
	return KAFKA_OK;
}

/** A member that has joined a consumer group need not offer the last generation's protocol. */
static struct qr_span protocol_of(const struct kafka_member *member)
{
	return kafka_member_metadata(member, member->group->protocol) != NULL
		       ? member->group->protocol
		       : member->protocols.at[0].name;
}

static void describe_generation(const struct kafka_group *group, const struct kafka_member *member,
				int16_t version, struct kafka_join_group_response *out)
{
	bool is_assigned = group->state == KAFKA_STABLE;
	const struct kafka_member *other;

	QR_ASSERT(group->generation > 0);
	QR_ASSERT(group->member_count <= KAFKA_MEMBERS_MAX);
	out->generation = group->generation;
	out->protocol_type = member->protocol_type;
	out->protocol = protocol_of(member);
	if (group->state == KAFKA_CONSUMER) { /* the coordinator assigns, so there is no leader */
		out->generation = member->consumer.epoch;
		return;
	}
	/* If the next rebalance has begun, the leader need not assign: SyncGroup will fail. */
	if (group->state == KAFKA_PREPARING_REBALANCE)
		return;
	/* Older clients cannot skip the assignment, so a restarted leader acts as a follower. */
	if (member == group->leader && is_assigned && version < SKIP_ASSIGNMENT_VERSION)
		return;
	out->leader = kafka_text(group->leader->id);
	if (member != group->leader)
		return;
	out->skips_assignment = (int8_t)is_assigned;
	out->members = (struct kafka_joined_member_list){.at = group->coordinator->joined};
	TAILQ_FOREACH (other, &group->members, link) {
		const struct qr_span *metadata = kafka_member_metadata(other, out->protocol);

		QR_ASSERT((metadata == NULL) == other->is_pending);
		if (metadata != NULL) {
			out->members.at[out->members.count++] = (struct kafka_joined_member){
				.member = kafka_text(other->id),
				.instance = other->instance,
				.metadata = *metadata,
			};
		}
	}
}

bool kafka_classic_join(struct kafka_coordinator *coordinator, struct kafka_join *join,
			const struct kafka_join_group_request *in,
			struct kafka_join_group_response *out)
{
	struct kafka_member *member;
	struct kafka_group *group;

	QR_ASSERT(out->error == KAFKA_OK); /* a request that has failed is not polled again */
	if (join->seen == 0) {
		out->generation = -1;
		out->error = start_join(coordinator, join, in);
		out->member = join->member[0] != '\0' ? kafka_text(join->member) : in->member;
	}
	if (!kafka_coordinator_has_changed(coordinator, &join->seen))
		return false;
	if (out->error == KAFKA_OK)
		out->error = kafka_group_find(coordinator, in->group, &group);
	if (out->error == KAFKA_OK)
		out->error = kafka_member_find(group, out->member, in->instance, &member);
	if (out->error != KAFKA_OK)
		return true;
	QR_ASSERT(!member->is_pending);
	/* The home was loaded again since the last poll, and has forgotten this request. */
	if (group->generation <= join->ending && !member->is_waiting) {
		out->error = KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
		return true;
	}
	if (group->generation <= join->ending || !kafka_group_is_durable(group))
		return false;
	describe_generation(group, member, join->version, out);
	return true;
}

/* ---- within a generation ---- */

/** Find the member, check its generation, and renew its session. */
static int16_t validate(struct kafka_coordinator *coordinator, struct kafka_caller caller,
			struct kafka_member **ret_member)
{
	struct kafka_group *group;
	int16_t error = kafka_group_find(coordinator, caller.group, &group);

	if (error == KAFKA_OK)
		error = kafka_member_find(group, caller.member, caller.instance, ret_member);
	if (error != KAFKA_OK)
		return error;
	if ((*ret_member)->is_pending || caller.member.size_bytes == 0)
		return KAFKA_UNKNOWN_MEMBER_ID;
	if (group->state == KAFKA_CONSUMER)
		return kafka_consumer_validate(*ret_member, caller.generation);
	if (caller.generation != group->generation)
		return KAFKA_ILLEGAL_GENERATION;
	QR_ASSERT(group->state == KAFKA_PREPARING_REBALANCE || group->leader != NULL);
	QR_ASSERT(group->state != KAFKA_STABLE || !(*ret_member)->is_waiting);
	kafka_member_renew_session(*ret_member);
	return KAFKA_OK;
}

/** Check a SyncGroup, and take its assignments if the group awaits them from this member. */
static int16_t apply_sync(struct kafka_group *group, const struct kafka_member *member,
			  const struct kafka_sync_group_request *in)
{
	if (member->consumer.is_upgraded)
		return KAFKA_UNKNOWN_MEMBER_ID;
	if ((in->protocol_type.data != NULL &&
	     !kafka_is_same(in->protocol_type, member->protocol_type)) ||
	    (in->protocol.data != NULL && !kafka_is_same(in->protocol, protocol_of(member))))
		return KAFKA_INCONSISTENT_GROUP_PROTOCOL;
	if (group->state == KAFKA_PREPARING_REBALANCE)
		return KAFKA_REBALANCE_IN_PROGRESS;
	if (group->state == KAFKA_STABLE || member != group->leader)
		return KAFKA_OK;
	for (uint32_t a = 0; a < in->assignments.count && a < KAFKA_MEMBERS_MAX; a++) {
		const struct kafka_assignment *row = &in->assignments.at[a];
		struct kafka_member *owner;

		if (kafka_member_find(group, row->member, (struct qr_span){0}, &owner) ==
			    KAFKA_OK &&
		    !kafka_member_assign(owner, row->bytes))
			return KAFKA_GROUP_MAX_SIZE_REACHED;
	}
	transition(group, KAFKA_STABLE);
	return KAFKA_OK;
}

bool kafka_classic_sync(struct kafka_coordinator *coordinator,
			const struct kafka_sync_group_request *in,
			struct kafka_sync_group_response *out)
{
	struct kafka_member *member;

	out->error = validate(coordinator, KAFKA_CALLER(in), &member);
	if (out->error == KAFKA_OK)
		out->error = apply_sync(member->group, member, in);
	if (out->error != KAFKA_OK)
		return true;
	if (member->group->state == KAFKA_COMPLETING_REBALANCE) {
		QR_ASSERT(member != member->group->leader);
		member->is_waiting = true;
		return false;
	}
	if (!kafka_group_is_durable(member->group))
		return false;
	out->protocol_type = member->protocol_type;
	out->protocol = protocol_of(member);
	out->assignment = member->assignment;
	return true;
}

int16_t kafka_classic_heartbeat(struct kafka_coordinator *coordinator, struct kafka_caller caller)
{
	struct kafka_member *member;
	int16_t error = validate(coordinator, caller, &member);

	if (error == KAFKA_OK && member->group->state == KAFKA_CONSUMER)
		return kafka_migration_heartbeat(member);
	if (error == KAFKA_OK && member->group->state == KAFKA_PREPARING_REBALANCE)
		return KAFKA_REBALANCE_IN_PROGRESS;
	return error;
}

int16_t kafka_classic_validate_commit(struct kafka_coordinator *coordinator,
				      struct kafka_caller caller, bool is_transactional)
{
	struct kafka_member *member;
	struct kafka_group *group;
	int16_t error;

	if (is_transactional && caller.generation < 0 && caller.member.size_bytes == 0)
		return qr_name_is_valid(caller.group) ? KAFKA_OK : KAFKA_INVALID_GROUP_ID;
	/* Tools, and consumers that assign partitions themselves, commit for an empty group. */
	if (!is_transactional && caller.generation < 0 &&
	    kafka_group_find(coordinator, caller.group, &group) == KAFKA_OK &&
	    (group == NULL || group->member_count == 0))
		return KAFKA_OK;
	error = validate(coordinator, caller, &member);
	if (error == KAFKA_STALE_MEMBER_EPOCH && is_transactional)
		return KAFKA_ILLEGAL_GENERATION; /* producers know only this error */
	if (error == KAFKA_OK && !is_transactional &&
	    member->group->state == KAFKA_COMPLETING_REBALANCE)
		return KAFKA_REBALANCE_IN_PROGRESS;
	return error;
}

/* ---- leaving and expiring ---- */

int16_t kafka_classic_leave(struct kafka_coordinator *coordinator, struct qr_span name,
			    struct kafka_left_member *members, uint32_t count)
{
	struct kafka_group *group;
	int16_t error = kafka_group_find(coordinator, name, &group);

	for (struct kafka_left_member *left = members; left < members + count; left++) {
		struct kafka_member *member;

		left->error = kafka_member_find(group, left->member, left->instance, &member);
		if (left->error == KAFKA_OK)
			remove_member(member);
	}
	if (group != NULL)
		try_complete_join(group);
	return error;
}

void kafka_classic_evict(struct kafka_coordinator *coordinator, struct kafka_caller caller)
{
	struct kafka_member *member;

	if (validate(coordinator, caller, &member) == KAFKA_OK)
		remove_member(member);
}

void kafka_classic_evict_all(struct kafka_group *group)
{
	while (!TAILQ_EMPTY(&group->members))
		remove_member(TAILQ_FIRST(&group->members));
}

static bool holds_up_rebalance(const struct kafka_member *member)
{
	const struct kafka_group *group = member->group;

	if (group->state == KAFKA_PREPARING_REBALANCE)
		return !member->is_waiting;
	if (group->state == KAFKA_COMPLETING_REBALANCE)
		return member == group->leader;
	return member->consumer.deadline_ns != 0;
}

/** Add a step to a wait, if it counts. Returns true if the wait has then reached the timeout. */
static bool extend_wait(struct kafka_group *group, struct kafka_wait *wait, qr_ns timeout_ns)
{
	if (!wait->is_counting)
		return false;
	wait->total_ns += KAFKA_TAKEOVER_NS;
	group->count_ns = group->coordinator->now_ns + KAFKA_TAKEOVER_NS;
	kafka_group_changed(group);
	return wait->total_ns >= timeout_ns;
}

/**
 * Extend the waits that have lasted since the home resumed. Only a whole step of service counts, so
 * an outage costs a member nothing, and each coordinator gives every member time for a heartbeat.
 */
static void count_waits(struct kafka_group *group)
{
	struct kafka_member *next;

	QR_ASSERT(group->home->state == KAFKA_HOME_SERVING);
	group->count_ns = 0;
	for (struct kafka_member *member = TAILQ_FIRST(&group->members); member != NULL;
	     member = next) {
		/* While a classic group's stalls count, it has its deadline from the resumption. */
		qr_ns timeout_ns = group->state == KAFKA_CONSUMER
					   ? member->rebalance_timeout_ns
					   : group->deadline_ns - group->home->entered_ns;

		next = TAILQ_NEXT(member, link);
		if (holds_up_rebalance(member))
			member->is_overdue = extend_wait(group, &member->stall, timeout_ns);
		/* try_complete_join decides what becomes of a member that has not joined. */
		if ((member->is_overdue && group->state != KAFKA_PREPARING_REBALANCE) ||
		    (!member->is_waiting &&
		     extend_wait(group, &member->silence, member->session_timeout_ns)))
			remove_member(member);
	}
}

static void expire_members(struct kafka_group *group, qr_ns now_ns)
{
	struct kafka_member *next;

	if (group->count_ns != 0 && now_ns >= group->count_ns)
		count_waits(group);
	/* A leader that never assigns must not hold the others up for ever. */
	if (group->state == KAFKA_COMPLETING_REBALANCE && now_ns >= group->deadline_ns)
		remove_member(group->leader);
	for (struct kafka_member *member = TAILQ_FIRST(&group->members); member != NULL;
	     member = next) {
		next = TAILQ_NEXT(member, link);
		if ((!member->is_waiting &&
		     now_ns >= member->heartbeat_ns + member->session_timeout_ns) ||
		    (member->consumer.deadline_ns != 0 && now_ns >= member->consumer.deadline_ns))
			remove_member(member);
	}
}

/** A consumer group that has only classic members returns to their own assignor. */
static void tick_consumer_group(struct kafka_group *group)
{
	(void)kafka_consumer_assign(group); /* or at the next tick */
	if (!is_empty(group) && kafka_migration_is_over(group)) {
		kafka_migration_downgrade(group);
		prepare_rebalance(group);
		kafka_group_changed(group);
	}
}

void kafka_classic_tick(struct kafka_coordinator *coordinator)
{
	struct kafka_group *next;

	kafka_coordinator_sweep(coordinator);
	for (struct kafka_group *group = LIST_FIRST(&coordinator->active); group != NULL;
	     group = next) {
		next = LIST_NEXT(group, active_link);
		if (!kafka_coordinator_owns(coordinator, kafka_text(group->name)))
			continue;
		expire_members(group, coordinator->now_ns);
		if (group->state == KAFKA_CONSUMER)
			tick_consumer_group(group);
		try_complete_join(group);
		QR_ASSERT((group->member_count == 0) == TAILQ_EMPTY(&group->members));
		if (group->member_count != 0 || !kafka_group_is_durable(group))
			continue;
		LIST_REMOVE(group, active_link);
		group->is_active = false;
		if (kafka_group_is_vacant(group))
			kafka_group_destroy(group);
	}
}

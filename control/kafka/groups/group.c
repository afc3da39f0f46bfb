/*
 * Owns the groups and their members, and moves each group through its states.
 *
 * Nothing here is durable. When the living gateways change, a group may get another coordinator,
 * which knows none of its members. That one waits a little before the first generation, so that
 * all members can learn from a heartbeat that they have lost their partitions.
 */
#include "control/kafka/groups/group.h"

#include "control/base/heap.h"
#include "control/kafka/server/connection.h"

#include "consensus/base/assert.h"
#include "dataplane/keys/keys.h"

#include <inttypes.h>
#include <stdlib.h>

#define PREFIX_BYTES (KAFKA_MEMBER_ID_BYTES / 2)
#define GROUPS_MAX 4096u
#define MEMBERS_MAX 1024u	      /* of one group */
#define TAKEOVER_NS (3500 * KAFKA_MS) /* clients send a heartbeat every 3 s by default */

/* ---- finding ---- */

static bool is_ours(const struct kafka_gateway *gateway, struct qr_span name)
{
	return kafka_peers_choose(&gateway->peers, 0, name)->node->node == gateway->peers.self;
}

int16_t kafka_group_find(struct kafka_gateway *gateway, struct qr_span name,
			 struct kafka_group **ret_group)
{
	QR_ASSERT(kafka_gateway_is_first(gateway)); /* kafka_needs_groups names the request */
	*ret_group = NULL;
	if (!qr_name_is_valid(name))
		return KAFKA_INVALID_GROUP_ID;
	if (!is_ours(gateway, name))
		return KAFKA_NOT_COORDINATOR;
	LIST_FOREACH (*ret_group, &gateway->groups, link) {
		if (kafka_is_same(kafka_text((*ret_group)->name), name))
			break;
	}
	return KAFKA_OK;
}

static bool has_prefix(const struct kafka_group *group, struct qr_span id)
{
	return kafka_is_same(kafka_text(group->prefix),
			     (struct qr_span){id.data, qr_earlier(id.size_bytes, PREFIX_BYTES)});
}

int16_t kafka_group_find_member(struct kafka_group *group, struct qr_span id,
				struct qr_span instance, struct kafka_member **ret_member)
{
	struct kafka_member *member = group != NULL ? TAILQ_FIRST(&group->members) : NULL;

	for (; member != NULL; member = TAILQ_NEXT(member, link)) {
		bool has_id = kafka_is_same(kafka_text(member->id), id);
		bool has_instance =
			member->instance.data != NULL && kafka_is_same(member->instance, instance);

		if (instance.data != NULL ? !has_instance : !has_id)
			continue;
		/* Fencing is fatal to a client, and another coordinator's id may be newer. */
		if (!has_id && id.size_bytes != 0 && !has_prefix(group, id))
			break;
		*ret_member = member;
		return has_id || id.size_bytes == 0 ? KAFKA_OK : KAFKA_FENCED_INSTANCE_ID;
	}
	return KAFKA_UNKNOWN_MEMBER_ID;
}

int16_t kafka_group_admit(struct kafka_gateway *gateway, const struct kafka_caller *caller,
			  struct kafka_group **ret_group, struct kafka_member **ret_member)
{
	int16_t error = kafka_group_find(gateway, caller->group, ret_group);

	if (error != KAFKA_OK)
		return error;
	if (*ret_group == NULL)
		return KAFKA_UNKNOWN_MEMBER_ID;
	error = kafka_group_find_member(*ret_group, caller->member, caller->instance, ret_member);
	if (error != KAFKA_OK)
		return error;
	if ((*ret_member)->is_pending || caller->member.size_bytes == 0)
		return KAFKA_UNKNOWN_MEMBER_ID;
	if (caller->generation != (*ret_group)->generation)
		return KAFKA_ILLEGAL_GENERATION;
	(*ret_member)->heard_ns = gateway->now_ns;
	return KAFKA_OK;
}

const struct qr_span *kafka_member_metadata(const struct kafka_member *member,
					    struct qr_span protocol)
{
	for (uint32_t p = 0; p < member->protocols.count; p++) {
		if (kafka_is_same(member->protocols.at[p].name, protocol))
			return &member->protocols.at[p].metadata;
	}
	return NULL;
}

const struct qr_span *kafka_group_choose(const struct kafka_group *group,
					 const struct kafka_protocol_list *protocols,
					 const struct kafka_member *except)
{
	for (uint32_t p = 0; p < protocols->count; p++) {
		const struct kafka_member *member;

		TAILQ_FOREACH (member, &group->members, link) {
			if (member != except && !member->is_pending &&
			    kafka_member_metadata(member, protocols->at[p].name) == NULL)
				break;
		}
		if (member == NULL)
			return &protocols->at[p].name;
	}
	return NULL;
}

/* ---- members ---- */

static size_t member_bytes(const struct kafka_member *member)
{
	return sizeof(*member) + member->pool.size_bytes + member->assignment.size_bytes;
}

static void note_change(struct kafka_gateway *gateway)
{
	gateway->group_changes++;
	kafka_gateway_wake_at(gateway, 0);
}

static void draw_digits(char ret_digits[PREFIX_BYTES + 1])
{
	uint64_t random;

	dp_keys_random(&random, sizeof(random));
	(void)snprintf(ret_digits, PREFIX_BYTES + 1, "%016" PRIx64, random);
}

void kafka_member_draw_id(const struct kafka_group *group, struct kafka_member *member)
{
	memcpy(member->id, group->prefix, PREFIX_BYTES);
	draw_digits(member->id + PREFIX_BYTES);
}

struct kafka_member *kafka_group_add(struct kafka_gateway *gateway, struct qr_span name,
				     struct kafka_group **group)
{
	struct kafka_member *member;

	if (gateway->member_bytes >= KAFKA_MEMBERS_MAX_BYTES ||
	    (*group == NULL ? gateway->group_count == GROUPS_MAX
			    : (*group)->member_count == MEMBERS_MAX))
		return NULL;
	if (*group == NULL) {
		*group = ctl_heap_take(1, sizeof(**group));
		(*group)->gateway = gateway;
		(*group)->state = KAFKA_STABLE; /* in generation 0, which has no members */
		memcpy((*group)->name, name.data, name.size_bytes);
		draw_digits((*group)->prefix);
		TAILQ_INIT(&(*group)->members);
		LIST_INSERT_HEAD(&gateway->groups, *group, link);
		gateway->group_count++;
	}
	member = ctl_heap_take(1, sizeof(*member));
	member->is_pending = true;
	member->heard_ns = gateway->now_ns;
	kafka_member_draw_id(*group, member);
	TAILQ_INSERT_TAIL(&(*group)->members, member, link);
	(*group)->member_count++;
	gateway->member_bytes += member_bytes(member);
	return member;
}

bool kafka_member_update(struct kafka_member *member, const struct kafka_request *request)
{
	const struct kafka_join_group_request *in = request->in;
	struct kafka_gateway *gateway = request->gateway;
	struct kafka_pool *pool = &member->pool;

	if (gateway->member_bytes - pool->size_bytes + request->pool.size_bytes >
	    KAFKA_MEMBERS_MAX_BYTES)
		return false;
	gateway->member_bytes -= pool->size_bytes;
	kafka_pool_fini(pool);
	member->instance = kafka_pool_copy(pool, in->instance);
	member->client = kafka_pool_copy(pool, request->client);
	member->protocol_type = kafka_pool_copy(pool, in->protocol_type);
	KAFKA_LIST_TAKE(pool, &member->protocols, in->protocols.count);
	for (uint32_t p = 0; p < in->protocols.count; p++) {
		member->protocols.at[p].name = kafka_pool_copy(pool, in->protocols.at[p].name);
		member->protocols.at[p].metadata =
			kafka_pool_copy(pool, in->protocols.at[p].metadata);
	}
	gateway->member_bytes += pool->size_bytes;
	member->host[0] = '/'; /* as Java prints an address */
	(void)qr_ip_print(request->connection->ip, member->host + 1);
	member->heard_ns = gateway->now_ns;
	member->is_pending = false;
	return true;
}

static void free_member(struct kafka_group *group, struct kafka_member *member)
{
	if (group->leader == member)
		group->leader = NULL;
	TAILQ_REMOVE(&group->members, member, link);
	group->member_count--;
	group->gateway->member_bytes -= member_bytes(member);
	kafka_pool_fini(&member->pool);
	kafka_buffer_fini(&member->assignment);
	free(member);
	note_change(group->gateway);
}

void kafka_group_remove(struct kafka_group *group, struct kafka_member *member)
{
	bool had_joined = !member->is_pending;

	free_member(group, member);
	if (had_joined)
		kafka_group_rebalance(group);
}

/* ---- states ---- */

/** Requests that wait in the old state get their answers, so their members' sessions run again. */
static void enter(struct kafka_group *group, enum kafka_group_state state)
{
	qr_ns now_ns = group->gateway->now_ns;
	struct kafka_member *member;

	group->state = state;
	group->deadline_ns = now_ns;
	TAILQ_FOREACH (member, &group->members, link) {
		/* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): it cannot follow TAILQ_REMOVE */
		if (member->is_waiting)
			member->heard_ns = now_ns;
		member->is_waiting = false;
		if (now_ns + member->rebalance_ns > group->deadline_ns)
			group->deadline_ns = now_ns + member->rebalance_ns;
	}
	note_change(group->gateway);
}

void kafka_group_rebalance(struct kafka_group *group)
{
	if (group->state != KAFKA_PREPARING)
		enter(group, KAFKA_PREPARING);
}

static void set_assignment(struct kafka_gateway *gateway, struct kafka_member *member,
			   struct qr_span bytes)
{
	gateway->member_bytes += bytes.size_bytes - member->assignment.size_bytes;
	kafka_buffer_fini(&member->assignment);
	kafka_buffer_add(&member->assignment, bytes.data, bytes.size_bytes);
}

/* A static member that has not joined keeps its place until its session ends. */
static void begin_generation(struct kafka_group *group)
{
	const struct qr_span *protocol;
	struct kafka_member *next;

	if (group->leader != NULL && !group->leader->is_waiting)
		group->leader = NULL;
	for (struct kafka_member *member = TAILQ_FIRST(&group->members); member != NULL;
	     member = next) {
		next = TAILQ_NEXT(member, link);
		set_assignment(group->gateway, member, (struct qr_span){0});
		if (member->is_waiting && group->leader == NULL)
			group->leader = member;
		if (!member->is_waiting && member->instance.data == NULL)
			free_member(group, member);
	}
	if (group->leader == NULL) {
		enter(group, KAFKA_PREPARING);
		return;
	}
	protocol = kafka_group_choose(group, &group->leader->protocols, NULL);
	QR_ASSERT(protocol != NULL); /* a member joins only with a protocol that the others offer */
	group->protocol.size_bytes = 0;
	kafka_buffer_add(&group->protocol, protocol->data, protocol->size_bytes);
	group->generation = group->generation % INT32_MAX + 1;
	enter(group, KAFKA_COMPLETING);
}

void kafka_group_settle(struct kafka_group *group)
{
	const struct kafka_gateway *gateway = group->gateway;
	const struct kafka_member *member;

	if (group->state != KAFKA_PREPARING ||
	    (group->generation == 0 && gateway->now_ns < gateway->peers.changed_ns + TAKEOVER_NS))
		return;
	TAILQ_FOREACH (member, &group->members, link) {
		if (!member->is_waiting && gateway->now_ns < group->deadline_ns)
			return;
	}
	begin_generation(group);
}

bool kafka_group_assign(struct kafka_group *group, const struct kafka_assignment_list *assignments)
{
	struct kafka_gateway *gateway = group->gateway;

	for (uint32_t a = 0; a < assignments->count && a < MEMBERS_MAX; a++) {
		const struct kafka_assignment *assignment = &assignments->at[a];
		struct kafka_member *member;

		if (gateway->member_bytes + assignment->bytes.size_bytes > KAFKA_MEMBERS_MAX_BYTES)
			return false;
		if (kafka_group_find_member(group, assignment->member, (struct qr_span){0},
					    &member) == KAFKA_OK)
			set_assignment(gateway, member, assignment->bytes);
	}
	enter(group, KAFKA_STABLE);
	return true;
}

/* ---- time ---- */

static void expire_members(struct kafka_group *group)
{
	qr_ns now_ns = group->gateway->now_ns;
	struct kafka_member *next;

	/* A leader that never assigns must not hold the others up for ever. */
	if (group->state == KAFKA_COMPLETING && now_ns >= group->deadline_ns)
		kafka_group_remove(group, group->leader);
	for (struct kafka_member *member = TAILQ_FIRST(&group->members); member != NULL;
	     member = next) {
		next = TAILQ_NEXT(member, link);
		if (!member->is_waiting && now_ns >= member->heard_ns + member->session_ns)
			kafka_group_remove(group, member);
	}
}

static void free_group(struct kafka_group *group)
{
	struct kafka_member *next;

	for (struct kafka_member *member = TAILQ_FIRST(&group->members); member != NULL;
	     member = next) {
		next = TAILQ_NEXT(member, link);
		free_member(group, member);
	}
	LIST_REMOVE(group, link);
	group->gateway->group_count--;
	group->gateway->member_bytes -= group->positions.size_bytes;
	kafka_buffer_fini(&group->positions);
	kafka_buffer_fini(&group->protocol);
	free(group);
}

void kafka_groups_tick(struct kafka_gateway *gateway)
{
	struct kafka_group *next;

	for (struct kafka_group *group = LIST_FIRST(&gateway->groups); group != NULL;
	     group = next) {
		next = LIST_NEXT(group, link);
		expire_members(group);
		kafka_group_settle(group);
		if (group->member_count == 0 || !is_ours(gateway, kafka_text(group->name)))
			free_group(group);
	}
}

void kafka_groups_fini(struct kafka_gateway *gateway)
{
	struct kafka_group *next;

	for (struct kafka_group *group = LIST_FIRST(&gateway->groups); group != NULL;
	     group = next) {
		next = LIST_NEXT(group, link);
		free_group(group);
	}
}

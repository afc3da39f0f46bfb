/*
 * Owns the groups, their members and their memory, but no rule of rebalancing.
 */
#include "control/shared/kafka/coordinator/coordinator.h"

#include "control/shared/kafka/coordinator/positions.h"

#include "consensus/base/assert.h"
#include "consensus/base/crc.h"

/* A member id ends with a UUID, whose first half is the group's nonce. */
#define NONCE_PATTERN "-xxxxxxxx-xxxx-xxxx"
#define RANDOM_PATTERN "-xxxx-xxxxxxxxxxxx"
#define NONCE_BYTES (sizeof(NONCE_PATTERN) - 1)
#define SUFFIX_BYTES (sizeof(NONCE_PATTERN RANDOM_PATTERN) - 1)

void *kafka_coordinator_resize(struct kafka_coordinator *coordinator, const void *memory,
			       size_t old_bytes, size_t new_bytes)
{
	size_t used_bytes = coordinator->used_bytes - old_bytes + new_bytes;
	void *resized = NULL;

	QR_ASSERT(old_bytes <= coordinator->used_bytes);
	QR_ASSERT((memory == NULL) == (old_bytes == 0));
	QR_ASSERT(new_bytes != 0);
	if (used_bytes <= KAFKA_MEMBERS_MAX_BYTES)
		resized = coordinator->resize((void *)memory, 1, new_bytes);
	if (resized != NULL)
		coordinator->used_bytes = used_bytes;
	return resized;
}

void kafka_coordinator_release(struct kafka_coordinator *coordinator, const void *memory,
			       size_t size_bytes)
{
	QR_ASSERT(size_bytes <= coordinator->used_bytes);
	coordinator->used_bytes -= size_bytes;
	coordinator->release((void *)memory);
}

void kafka_coordinator_wake(struct kafka_coordinator *coordinator)
{
	coordinator->version++;
	coordinator->wake_ns = coordinator->now_ns;
}

bool kafka_coordinator_has_changed(const struct kafka_coordinator *coordinator, uint64_t *seen)
{
	uint64_t before = *seen;

	*seen = 1 + coordinator->version + coordinator->brokers->version;
	QR_ASSERT(*seen >= before);
	return *seen != before;
}

/* ---- finding ---- */

bool kafka_coordinator_owns(const struct kafka_coordinator *coordinator, struct qr_span name)
{
	return kafka_coordinator_check(coordinator, name) == KAFKA_OK;
}

static uint32_t bucket_of(struct qr_span name)
{
	return qr_crc32c(0, name.data, name.size_bytes) % KAFKA_GROUP_BUCKETS;
}

struct kafka_group *kafka_group_lookup(const struct kafka_coordinator *coordinator,
				       struct qr_span name)
{
	struct kafka_group *group = LIST_FIRST(&coordinator->buckets[bucket_of(name)]);

	while (group != NULL && !kafka_is_same(kafka_text(group->name), name))
		group = LIST_NEXT(group, bucket_link);
	return group;
}

int16_t kafka_group_find(const struct kafka_coordinator *coordinator, struct qr_span name,
			 struct kafka_group **ret_group)
{
	int16_t error = KAFKA_INVALID_GROUP_ID;

	QR_ASSERT(coordinator->brokers != NULL); /* only the first loop's coordinator is set up */
	if (qr_name_is_valid(name))
		error = kafka_coordinator_check(coordinator, name);
	*ret_group = error == KAFKA_OK ? kafka_group_lookup(coordinator, name) : NULL;
	return error;
}

/** Copy a pattern and its NUL, with a hexadecimal digit of `bits` in place of each x. */
static void print_digits(const char *pattern, uint64_t bits, char *ret_text)
{
	memcpy(ret_text, pattern, strlen(pattern) + 1);
	for (; *ret_text != '\0'; ret_text++) {
		if (*ret_text == 'x') {
			*ret_text = "0123456789abcdef"[bits >> 60];
			bits <<= 4;
		}
	}
}

static bool has_issued(const struct kafka_group *group, struct qr_span id)
{
	char nonce[NONCE_BYTES + 1];

	print_digits(NONCE_PATTERN, group->nonce, nonce);
	return id.size_bytes >= SUFFIX_BYTES &&
	       memcmp(id.data + id.size_bytes - SUFFIX_BYTES, nonce, NONCE_BYTES) == 0;
}

int16_t kafka_member_find(struct kafka_group *group, struct qr_span id, struct qr_span instance,
			  struct kafka_member **ret_member)
{
	struct kafka_member *member = group != NULL ? TAILQ_FIRST(&group->members) : NULL;

	for (; member != NULL; member = TAILQ_NEXT(member, link)) {
		bool has_id = kafka_is_same(kafka_text(member->id), id);
		bool has_instance =
			member->instance.data != NULL && kafka_is_same(member->instance, instance);

		if (instance.data != NULL ? !has_instance : !has_id)
			continue;
		*ret_member = member;
		if (has_id || id.size_bytes == 0)
			return KAFKA_OK;
		/* Fencing is fatal to a client, and another coordinator's id may be newer. */
		if (has_issued(group, id))
			return KAFKA_FENCED_INSTANCE_ID;
	}
	return KAFKA_UNKNOWN_MEMBER_ID;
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

/* ---- changing ---- */

void kafka_member_renew_id(struct kafka_member *member, struct qr_span label)
{
	size_t at = 0;

	for (; at < label.size_bytes && at + SUFFIX_BYTES + 1 < sizeof(member->id) &&
	       label.data[at] != 0;
	     at++)
		member->id[at] = (char)label.data[at];
	/* Clients decode an id as UTF-8, so the label must not end within a character. */
	while (at != 0 && at < label.size_bytes && (label.data[at] & 0xc0) == 0x80)
		at--;
	print_digits(NONCE_PATTERN, member->group->nonce, member->id + at);
	print_digits(RANDOM_PATTERN, qr_prng_next(&member->group->coordinator->prng),
		     member->id + at + NONCE_BYTES);
}

void kafka_group_activate(struct kafka_group *group)
{
	if (!group->is_active)
		LIST_INSERT_HEAD(&group->coordinator->active, group, active_link);
	group->is_active = true;
}

/* A group begins as stable in generation 0, which has only pending members. */
struct kafka_group *kafka_group_create(struct kafka_coordinator *coordinator, struct qr_span name)
{
	struct kafka_group *group = NULL;

	QR_ASSERT(qr_name_is_valid(name));
	QR_ASSERT(kafka_group_lookup(coordinator, name) == NULL);
	if (coordinator->group_count < KAFKA_GROUPS_MAX)
		group = coordinator->resize(NULL, 1, sizeof(*group));
	if (group == NULL)
		return NULL;
	*group = (struct kafka_group){.home = &coordinator->homes[kafka_home_index(name)],
				      .coordinator = coordinator,
				      .nonce = qr_prng_next(&coordinator->prng),
				      .state = KAFKA_STABLE};
	memcpy(group->name, name.data, name.size_bytes);
	TAILQ_INIT(&group->members);
	LIST_INSERT_HEAD(&coordinator->groups, group, link);
	LIST_INSERT_HEAD(&coordinator->buckets[bucket_of(name)], group, bucket_link);
	kafka_group_activate(group);
	coordinator->group_count++;
	return group;
}

void kafka_group_renew_deadline(struct kafka_group *group)
{
	qr_ns now_ns = group->coordinator->now_ns;
	const struct kafka_member *member;

	group->deadline_ns = now_ns;
	TAILQ_FOREACH (member, &group->members, link) {
		if (now_ns + member->rebalance_timeout_ns > group->deadline_ns)
			group->deadline_ns = now_ns + member->rebalance_timeout_ns;
	}
}

bool kafka_group_set_full_name(struct kafka_group *group, struct qr_span name)
{
	void *room = NULL;

	if (group->full_name.size_bytes == 0 && name.size_bytes != 0 &&
	    name.size_bytes <= INT16_MAX)
		room = kafka_coordinator_resize(group->coordinator, NULL, 0, name.size_bytes);
	if (room != NULL) {
		group->full_name =
			(struct qr_span){memcpy(room, name.data, name.size_bytes), name.size_bytes};
	}
	return room != NULL;
}

/* The protocol's name is outside the budget, so that a full coordinator can still rebalance. */
bool kafka_group_set_protocol(struct kafka_group *group, struct qr_span name)
{
	if (name.size_bytes != 0) {
		void *room = group->coordinator->resize((void *)group->protocol.data, 1,
							name.size_bytes);

		if (room == NULL)
			return false;
		group->protocol.data = memcpy(room, name.data, name.size_bytes);
	}
	group->protocol.size_bytes = name.size_bytes;
	return true;
}

struct kafka_member *kafka_member_create(struct kafka_coordinator *coordinator,
					 struct kafka_group *group, struct qr_span name)
{
	struct kafka_member *member = NULL;

	if (group == NULL && coordinator->used_bytes + sizeof(*member) <= KAFKA_MEMBERS_MAX_BYTES)
		group = kafka_group_create(coordinator, name);
	if (group != NULL && group->member_count < KAFKA_MEMBERS_MAX)
		member = kafka_coordinator_resize(coordinator, NULL, 0, sizeof(*member));
	if (member == NULL)
		return NULL;
	*member = (struct kafka_member){
		.group = group, .is_pending = true, .heartbeat_ns = coordinator->now_ns};
	kafka_member_renew_id(member, (struct qr_span){0});
	kafka_group_activate(group);
	TAILQ_INSERT_TAIL(&group->members, member, link);
	group->member_count++;
	return member;
}

/** Copy bytes to `*at`, and advance that pointer. Null stays null. */
static struct qr_span copy(uint8_t **at, struct qr_span bytes)
{
	if (bytes.data != NULL)
		bytes.data = memcpy(*at, bytes.data, bytes.size_bytes);
	*at += bytes.size_bytes;
	return bytes;
}

bool kafka_member_update(struct kafka_member *member, const struct kafka_join_group_request *in,
			 struct qr_span client)
{
	size_t bytes = in->protocol_type.size_bytes + in->instance.size_bytes + client.size_bytes +
		       in->protocols.count * sizeof(struct kafka_protocol);
	const struct kafka_protocol *offers = in->protocols.at;
	struct kafka_protocol *protocols;
	uint8_t *at;

	for (uint32_t p = 0; p < in->protocols.count; p++)
		bytes += offers[p].name.size_bytes + offers[p].metadata.size_bytes;
	protocols = kafka_coordinator_resize(member->group->coordinator, member->protocols.at,
					     member->metadata_bytes, bytes);
	if (protocols == NULL)
		return false;
	at = (uint8_t *)(protocols + in->protocols.count);
	for (uint32_t p = 0; p < in->protocols.count; p++) {
		protocols[p].name = copy(&at, offers[p].name);
		protocols[p].metadata = copy(&at, offers[p].metadata);
	}
	member->metadata_bytes = bytes;
	member->protocols = (struct kafka_protocol_list){protocols, in->protocols.count, false};
	member->protocol_type = copy(&at, in->protocol_type);
	member->instance = copy(&at, in->instance);
	member->client = copy(&at, client);
	QR_ASSERT(at == (uint8_t *)protocols + bytes);
	return true;
}

bool kafka_member_assign(struct kafka_member *member, struct qr_span assignment)
{
	struct kafka_coordinator *coordinator = member->group->coordinator;
	uint8_t *at = NULL;

	if (assignment.size_bytes != 0) {
		at = kafka_coordinator_resize(coordinator, NULL, 0, assignment.size_bytes);
		if (at == NULL)
			return false;
		memcpy(at, assignment.data, assignment.size_bytes);
	}
	kafka_coordinator_release(coordinator, member->assignment.data,
				  member->assignment.size_bytes);
	member->assignment = (struct qr_span){at, assignment.size_bytes};
	return true;
}

bool kafka_member_set_topics(struct kafka_member *member, const qr_group *topics, uint32_t count)
{
	struct kafka_coordinator *coordinator = member->group->coordinator;
	qr_group *at = NULL;

	if (count != 0) {
		at = kafka_coordinator_resize(coordinator, NULL, 0, count * sizeof(*at));
		if (at == NULL)
			return false;
		memcpy(at, topics, count * sizeof(*at));
	}
	kafka_coordinator_release(coordinator, member->consumer.topics,
				  member->consumer.topic_count * sizeof(*at));
	member->consumer.topics = at;
	member->consumer.topic_count = count;
	return true;
}

void kafka_group_clear_ownerships(struct kafka_group *group)
{
	struct kafka_consumer_group *table = &group->consumer;

	kafka_coordinator_release(group->coordinator, table->rows,
				  table->row_room * sizeof(*table->rows));
	table->rows = NULL;
	table->row_count = table->row_room = 0;
}

void kafka_member_destroy(struct kafka_member *member)
{
	struct kafka_group *group = member->group;

	QR_ASSERT(group->member_count != 0);
	if (group->leader == member)
		group->leader = NULL;
	TAILQ_REMOVE(&group->members, member, link);
	group->member_count--;
	(void)kafka_member_set_topics(member, NULL, 0);
	kafka_coordinator_release(group->coordinator, member->protocols.at, member->metadata_bytes);
	kafka_coordinator_release(group->coordinator, member->assignment.data,
				  member->assignment.size_bytes);
	kafka_coordinator_release(group->coordinator, member, sizeof(*member));
	kafka_coordinator_wake(group->coordinator);
}

void kafka_group_destroy(struct kafka_group *group)
{
	struct kafka_coordinator *coordinator;

	if (group == NULL)
		return;
	coordinator = group->coordinator;
	while (!TAILQ_EMPTY(&group->members))
		kafka_member_destroy(TAILQ_FIRST(&group->members));
	QR_ASSERT(group->member_count == 0);
	LIST_REMOVE(group, link);
	LIST_REMOVE(group, bucket_link);
	if (group->is_active)
		LIST_REMOVE(group, active_link);
	if (group->is_dirty)
		LIST_REMOVE(group, dirty_link);
	kafka_coordinator_release(coordinator, group->full_name.data, group->full_name.size_bytes);
	coordinator->group_count--;
	kafka_group_clear_ownerships(group);
	kafka_positions_fini(group);
	coordinator->release((void *)group->protocol.data);
	coordinator->release(group);
}

void kafka_coordinator_fini(struct kafka_coordinator *coordinator)
{
	while (!LIST_EMPTY(&coordinator->groups))
		kafka_group_destroy(LIST_FIRST(&coordinator->groups));
	QR_ASSERT(coordinator->group_count == 0);
	QR_ASSERT(coordinator->used_bytes == 0);
}

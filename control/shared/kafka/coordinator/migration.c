/*
 * Lets classic members take part in a consumer group. The coordinator acts as their leader: it
 * reads their subscriptions, and writes their assignments. Each member rebalances alone, and its
 * generation is its member epoch. Its JoinGroup reports the partitions that it still holds.
 *
 *   subscription: version, topics' names, user data, and from version 1 on the owned partitions
 *   assignment:   version, partitions, user data
 */
#include "control/shared/kafka/coordinator/migration.h"

#include "consensus/base/assert.h"

/* ---- the classic encoding ---- */

static uint32_t read_int32(struct qr_reader *bytes)
{
	return __builtin_bswap32(qr_read_u32(bytes));
}

static struct qr_span read_name(struct qr_reader *bytes)
{
	size_t size_bytes = __builtin_bswap16(qr_read_u16(bytes));
	const uint8_t *data = qr_read_bytes(bytes, size_bytes);

	return (struct qr_span){data, data != NULL ? size_bytes : 0};
}

static struct kafka_topic_reader open_list(struct qr_reader bytes)
{
	uint32_t count = read_int32(&bytes);

	bytes.failed |= count > KAFKA_SUBSCRIBED_NAMES_MAX;
	return (struct kafka_topic_reader){.bytes = bytes, .left = bytes.failed ? 0 : count};
}

static struct kafka_topic_reader open_message(struct qr_span message)
{
	struct qr_reader bytes = qr_reader_over(message.data, message.size_bytes);

	(void)qr_read_u16(&bytes);
	return open_list(bytes);
}

static struct kafka_topic_reader open_owned(struct qr_span subscription)
{
	struct kafka_topic_reader reader = open_message(subscription);
	uint32_t user_bytes;

	for (; reader.left != 0; reader.left--)
		(void)read_name(&reader.bytes);
	user_bytes = read_int32(&reader.bytes);
	(void)qr_read_bytes(&reader.bytes, user_bytes != UINT32_MAX ? user_bytes : 0);
	/* Some clients name version 1, but send no owned partitions. */
	if (reader.bytes.failed || qr_reader_left(&reader.bytes) == 0 ||
	    (subscription.data[0] == 0 && subscription.data[1] == 0))
		return reader;
	return open_list(reader.bytes);
}

struct kafka_topic_reader kafka_subscribed_names(const struct kafka_member *member)
{
	QR_ASSERT(member->protocols.count != 0);
	return open_message(member->protocols.at[0].metadata);
}

struct kafka_topic_size kafka_read_topic(const struct kafka_coordinator *coordinator,
					 struct kafka_topic_reader *reader)
{
	QR_ASSERT(reader->left != 0);
	reader->left--;
	reader->name = read_name(&reader->bytes);
	return coordinator->find_topic(coordinator, reader->name);
}

void kafka_read_assigned(struct qr_span assignment, struct qr_span topic,
			 void (*take)(void *context, uint32_t partition), void *context)
{
	if (assignment.size_bytes == 0)
		return;
	for (struct kafka_topic_reader list = open_message(assignment); list.left != 0;
	     list.left--) {
		bool is_wanted = kafka_is_same(read_name(&list.bytes), topic);

		for (uint32_t left = read_int32(&list.bytes); left != 0; left--) {
			uint32_t partition = read_int32(&list.bytes);

			if (list.bytes.failed)
				return;
			if (is_wanted)
				take(context, partition);
		}
	}
}

/** Call `take` for the partitions in a member's list. Returns false if one of them has no row. */
static bool read_partitions(struct kafka_member *member, struct kafka_topic_reader *reader,
			    void (*take)(struct kafka_ownership *row, struct kafka_member *member))
{
	struct kafka_group *group = member->group;
	bool knows_all = true;

	while (reader->left != 0) {
		struct kafka_topic_size topic = kafka_read_topic(group->coordinator, reader);

		if (group->state != KAFKA_CONSUMER) /* the group is being converted */
			reader->lacks_room |= !kafka_assignment_cover(group, &topic, 1);
		for (uint32_t left = read_int32(&reader->bytes); left != 0 && !reader->bytes.failed;
		     left--) {
			struct kafka_ownership *row =
				kafka_assignment_find(group, topic.id, read_int32(&reader->bytes));

			knows_all &= row != NULL;
			if (row != NULL)
				take(row, member);
		}
	}
	return knows_all && !reader->bytes.failed;
}

static void mark(struct kafka_ownership *row, struct kafka_member *member)
{
	(void)member;
	row->is_marked = true;
}

/** Write the member's partitions of a topic, and mark them. Returns false if there are none. */
static bool write_topic(struct qr_writer *writer, const struct kafka_member *member,
			struct qr_span name, struct kafka_topic_size topic)
{
	struct qr_writer before = *writer;
	struct qr_writer counter;
	struct kafka_ownership *row = kafka_assignment_find(member->group, topic.id, 0);
	uint32_t count = 0;

	if (row == NULL || row->is_marked) /* a subscription may name a topic twice */
		return false;
	qr_write_u16(writer, __builtin_bswap16((uint16_t)name.size_bytes));
	qr_write_bytes(writer, name.data, name.size_bytes);
	counter = *writer;
	qr_write_u32(writer, 0);
	for (; row != NULL; row = kafka_assignment_find(member->group, topic.id, row->index + 1)) {
		row->is_marked = true;
		if (kafka_consumer_is_assigned(row, member)) {
			qr_write_u32(writer, __builtin_bswap32(row->index));
			count++;
		}
	}
	qr_write_u32(&counter, __builtin_bswap32(count));
	if (count == 0)
		*writer = before;
	return count != 0;
}

/** Encode the member's assignment in version 0. Returns false if there is no room. */
static bool write_assignment(struct kafka_member *member)
{
	struct kafka_coordinator *coordinator = member->group->coordinator;
	struct kafka_topic_reader names = kafka_subscribed_names(member);
	size_t room_bytes = member->protocols.at[0].metadata.size_bytes +
			    sizeof(int32_t) * (names.left + member->group->consumer.row_count);
	uint8_t *room = coordinator->resize(NULL, 1, room_bytes);
	struct qr_writer writer;
	struct qr_writer counter;
	uint32_t count = 0;
	bool has_room;

	if (room == NULL)
		return false;
	writer = qr_writer_over(room, room_bytes);
	qr_write_u16(&writer, 0);
	counter = writer;
	qr_write_u32(&writer, 0);
	while (names.left != 0) {
		struct kafka_topic_size topic = kafka_read_topic(coordinator, &names);

		count += write_topic(&writer, member, names.name, topic);
	}
	qr_write_u32(&counter, __builtin_bswap32(count));
	qr_write_u32(&writer, 0); /* the size of the user data */
	QR_ASSERT(!writer.failed);
	KAFKA_EACH_OWNERSHIP (row, member->group)
		row->is_marked = false;
	has_room = kafka_member_assign(member, (struct qr_span){room, qr_writer_size(&writer)});
	coordinator->release(room);
	return has_room;
}

/* ---- classic members ---- */

bool kafka_migration_admits(struct qr_span type, const struct kafka_protocol_list *protocols)
{
	QR_ASSERT(protocols->count != 0);
	return kafka_is_same(type, kafka_text(KAFKA_CONSUMER_TYPE)) &&
	       !open_owned(protocols->at[0].metadata).bytes.failed;
}

int16_t kafka_migration_join(struct kafka_member *member)
{
	struct kafka_topic_reader owned = open_owned(member->protocols.at[0].metadata);
	struct kafka_group *group = member->group;

	member->is_pending = false;
	member->consumer.is_upgraded = member->consumer.has_left = false;
	kafka_group_changed(group);
	if (!kafka_consumer_resolve(member, NULL, 0))
		return KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
	/* The assignment can list only subscribed topics, so the targets must be up to date. */
	group->consumer.assign_ns = 0;
	if (!kafka_consumer_assign(group))
		return KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
	kafka_consumer_reconcile(member, read_partitions(member, &owned, mark));
	return write_assignment(member) ? KAFKA_OK : KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
}

static bool is_all_classic(const struct kafka_group *group)
{
	const struct kafka_member *member;

	TAILQ_FOREACH (member, &group->members, link) {
		if (member->consumer.is_upgraded)
			return false;
	}
	return true;
}

int16_t kafka_migration_heartbeat(struct kafka_member *member)
{
	struct kafka_consumer_member *state = &member->consumer;
	struct kafka_group *group = member->group;

	if (state->is_upgraded)
		return KAFKA_UNKNOWN_MEMBER_ID;
	(void)kafka_consumer_resolve(member, NULL, 0);
	(void)kafka_consumer_assign(group);
	/* An eager member stops reading to join, so a new epoch alone is no reason to join. */
	if (!kafka_consumer_has_work(member) &&
	    (state->epoch == group->generation || !is_all_classic(group))) {
		state->deadline_ns = 0;
		kafka_member_end_stall(member);
		return KAFKA_OK;
	}
	if (state->deadline_ns == 0)
		state->deadline_ns = group->coordinator->now_ns + member->rebalance_timeout_ns;
	return KAFKA_REBALANCE_IN_PROGRESS;
}

/* ---- converting ---- */

static void adopt_assigned(struct kafka_ownership *row, struct kafka_member *member)
{
	if (row->owner == NULL)
		row->owner = row->target = member;
}

static void adopt_revoked(struct kafka_ownership *row, struct kafka_member *member)
{
	if (row->owner == NULL) {
		row->owner = member;
		row->is_revoking = true;
	}
}

static int16_t adopt_assignment(struct kafka_member *member)
{
	struct kafka_group *group = member->group;
	struct kafka_topic_reader assigned;
	bool knows_all;

	if (member->assignment.size_bytes == 0)
		return KAFKA_OK;
	assigned = open_message(member->assignment);
	knows_all = read_partitions(member, &assigned, adopt_assigned);
	/* A custom assignor, such as that of Streams, needs its user data. Sticky ones do not. */
	if (assigned.bytes.failed ||
	    ((int32_t)read_int32(&assigned.bytes) > 0 &&
	     !kafka_is_same(group->protocol, kafka_text("sticky")) &&
	     !kafka_is_same(group->protocol, kafka_text("cooperative-sticky"))))
		return KAFKA_GROUP_ID_NOT_FOUND;
	return knows_all ? KAFKA_OK : KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
}

/** Give the group a row for each partition that a classic member may hold, with that owner. */
static int16_t adopt_members(struct kafka_group *group)
{
	struct kafka_member *member;
	int16_t error = KAFKA_OK;

	/* This comes first, because it adds the rows of many topics at once. */
	TAILQ_FOREACH (member, &group->members, link) {
		if (!member->is_pending && !kafka_consumer_resolve(member, NULL, 0))
			return KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
	}
	TAILQ_FOREACH (member, &group->members, link) {
		if (error == KAFKA_OK)
			error = adopt_assignment(member);
	}
	/* A cooperative member may still be revoking what it held when it joined. */
	TAILQ_FOREACH (member, &group->members, link) {
		struct kafka_topic_reader owned;

		if (member->is_pending)
			continue;
		owned = open_owned(member->protocols.at[0].metadata);
		(void)read_partitions(member, &owned, adopt_revoked);
		member->consumer.epoch = group->consumer.assignment_epoch;
		member->consumer.commit_epoch = member->consumer.epoch;
		if (error == KAFKA_OK && owned.lacks_room)
			error = KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
	}
	return error;
}

int16_t kafka_migration_upgrade(struct kafka_group *group)
{
	const struct kafka_member *member;
	int16_t error;

	TAILQ_FOREACH (member, &group->members, link) {
		if (member->is_pending)
			continue;
		if (!kafka_migration_admits(member->protocol_type, &member->protocols))
			return KAFKA_GROUP_ID_NOT_FOUND;
		if (group->state != KAFKA_STABLE) /* only then are the owners known */
			return KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
	}
	group->consumer.assignment_epoch = group->generation;
	error = adopt_members(group);
	if (error != KAFKA_OK) {
		kafka_migration_downgrade(group);
		return error;
	}
	group->state = KAFKA_CONSUMER;
	group->leader = NULL;
	kafka_consumer_bump(group, 0);
	return KAFKA_OK;
}

bool kafka_migration_is_over(const struct kafka_group *group)
{
	const struct kafka_member *member;

	TAILQ_FOREACH (member, &group->members, link) {
		if (member->consumer.is_upgraded ||
		    (!member->is_pending && member->consumer.epoch != group->generation))
			return false;
	}
	return true;
}

void kafka_migration_downgrade(struct kafka_group *group)
{
	struct kafka_member *member;

	TAILQ_FOREACH (member, &group->members, link) {
		QR_ASSERT(!member->consumer.is_upgraded);
		(void)kafka_member_set_topics(member, NULL, 0);
		member->consumer = (struct kafka_consumer_member){0};
	}
	group->generation = group->consumer.assignment_epoch;
	kafka_group_clear_ownerships(group);
	group->state = KAFKA_STABLE;
}

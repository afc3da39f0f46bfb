/*
 * Moves the partitions of a consumer group from their owners to their targets.
 *
 * A partition gets a new owner only after the old one has reported that it no longer holds the
 * partition, or has been removed. Giving partitions up raises the member's epoch, and commits with
 * earlier epochs are refused from then on.
 */
#include "control/shared/kafka/coordinator/consumer.h"

#include "control/shared/kafka/coordinator/migration.h"

#include "consensus/base/assert.h"

#define WAITING_INTERVAL_MS 500 /* between the heartbeats of a member that is not settled */
/* Each member finds a new topic in its own heartbeat. The first must not get all partitions. */
#define DISCOVERY_NS ((KAFKA_CONSUMER_INTERVAL_MS + WAITING_INTERVAL_MS) * QR_MS)

/* ---- reconciling ---- */

static bool must_revoke(const struct kafka_ownership *row, const struct kafka_member *member)
{
	return row->owner == member && (row->target != member || row->is_revoking);
}

static bool can_take(const struct kafka_ownership *row, const struct kafka_member *member)
{
	return row->target == member && row->owner == NULL;
}

bool kafka_consumer_has_work(const struct kafka_member *member)
{
	KAFKA_EACH_OWNERSHIP (row, member->group) {
		if (must_revoke(row, member) || can_take(row, member))
			return true;
	}
	return false;
}

/** Give a member the targets' epoch. It must hold nothing that it has to revoke. */
static void enter_epoch(struct kafka_member *member)
{
	struct kafka_consumer_member *state = &member->consumer;
	struct kafka_group *group = member->group;

	if (state->epoch != group->consumer.assignment_epoch)
		kafka_group_changed(group);
	state->epoch = group->consumer.assignment_epoch;
	state->deadline_ns = 0;
	kafka_member_end_stall(member);
	if (state->commit_epoch == 0)
		state->commit_epoch = state->epoch;
}

/** Take a revoked partition from its owner, whose earlier epochs can then no longer commit. */
static void release(struct kafka_ownership *row)
{
	struct kafka_consumer_member *state = &row->owner->consumer;

	row->owner = NULL;
	row->is_revoking = false;
	state->commit_epoch = state->epoch;
}

/** Bring a member to the targets' epoch. Returns false while it may hold what it must revoke. */
static bool advance(struct kafka_member *member, bool has_reported)
{
	struct kafka_group *group = member->group;

	KAFKA_EACH_OWNERSHIP (row, group) {
		if (must_revoke(row, member) && (row->is_marked || !has_reported))
			return false;
	}
	enter_epoch(member);
	KAFKA_EACH_OWNERSHIP (row, group) {
		if (must_revoke(row, member))
			release(row);
	}
	return true;
}

void kafka_consumer_reconcile(struct kafka_member *member, bool has_reported)
{
	struct kafka_group *group = member->group;
	bool has_advanced = advance(member, has_reported);
	bool has_changed = false;
	bool is_as_reported = true;

	QR_ASSERT(group->state == KAFKA_CONSUMER);
	member->consumer.settled_epoch = has_advanced ? member->consumer.epoch : 0;
	KAFKA_EACH_OWNERSHIP (row, group) {
		if (has_advanced && can_take(row, member)) {
			row->owner = member;
			has_changed = true;
		} else if (must_revoke(row, member) && !row->is_revoking) {
			row->is_revoking = true;
			has_changed = true;
		}
		if (row->target == member && row->owner != member)
			member->consumer.settled_epoch = 0;
		is_as_reported &= row->is_marked == kafka_consumer_is_assigned(row, member);
		row->is_marked = false;
	}
	if (has_reported || has_changed)
		member->consumer.is_confirmed = has_reported && is_as_reported;
	if (!has_advanced && (has_changed || member->consumer.deadline_ns == 0)) {
		member->consumer.deadline_ns =
			group->coordinator->now_ns + member->rebalance_timeout_ns;
	}
	if (has_changed) {
		kafka_member_end_stall(member);
		kafka_group_changed(group);
	}
}

void kafka_consumer_bump(struct kafka_group *group, qr_ns delay_ns)
{
	qr_ns due_ns = group->coordinator->now_ns + delay_ns;

	if (group->consumer.assignment_epoch == group->generation) {
		group->generation = group->generation % INT32_MAX + 1;
		group->consumer.assign_ns = due_ns;
	}
	group->consumer.assign_ns = qr_earlier(group->consumer.assign_ns, due_ns);
	kafka_group_changed(group);
}

/** Members that lose nothing advance together, so their heartbeats cause no writes. */
static void advance_all(struct kafka_group *group)
{
	struct kafka_member *member;

	KAFKA_EACH_OWNERSHIP (row, group) {
		if (row->owner != NULL && must_revoke(row, row->owner))
			row->owner->consumer.must_revoke = true;
	}
	TAILQ_FOREACH (member, &group->members, link) {
		struct kafka_consumer_member *state = &member->consumer;

		if (state->is_upgraded && (state->has_left || !state->must_revoke))
			enter_epoch(member);
		state->must_revoke = false;
	}
	KAFKA_EACH_OWNERSHIP (row, group) { /* a static member that is away reads nothing */
		if (row->owner != NULL && row->owner->consumer.has_left &&
		    must_revoke(row, row->owner))
			release(row);
	}
}

bool kafka_consumer_assign(struct kafka_group *group)
{
	if (group->consumer.assignment_epoch == group->generation ||
	    group->coordinator->now_ns < group->consumer.assign_ns)
		return true;
	if (kafka_assignment_compute(group) == 0)
		return false;
	group->consumer.assignment_epoch = group->generation;
	advance_all(group);
	kafka_group_changed(group);
	return true;
}

void kafka_consumer_remove(struct kafka_member *member)
{
	KAFKA_EACH_OWNERSHIP (row, member->group) {
		if (row->target == member)
			row->target = NULL;
		if (row->owner == member) {
			row->owner = NULL;
			row->is_revoking = false;
		}
	}
	if (!member->is_pending)
		kafka_consumer_bump(member->group, 0);
	kafka_member_destroy(member);
}

/* ---- subscribing ---- */

/** Sort topics by their ids, a byte at a time. `spare` has room for as many topics. */
static void sort_topics(struct kafka_topic_size *topics, struct kafka_topic_size *spare,
			uint32_t count)
{
	for (uint32_t shift = 0; count > 1 && shift < 8 * sizeof(qr_group); shift += 8) {
		uint32_t starts[UINT8_MAX + 2] = {0};

		for (uint32_t t = 0; t < count; t++)
			starts[(uint8_t)(topics[t].id >> shift) + 1]++;
		for (uint32_t byte = 0; byte < UINT8_MAX; byte++)
			starts[byte + 1] += starts[byte];
		for (uint32_t t = 0; t < count; t++)
			spare[starts[(uint8_t)(topics[t].id >> shift)]++] = topics[t];
		memcpy(topics, spare, count * sizeof(*topics));
	}
}

/** Replace a member's topics, unless they are the same. Returns false if there is no room. */
static bool set_topics(struct kafka_member *member, const qr_group *topics, uint32_t count)
{
	const struct kafka_consumer_member *state = &member->consumer;

	if (count == state->topic_count &&
	    (count == 0 || memcmp(topics, state->topics, count * sizeof(*topics)) == 0))
		return true;
	if (!kafka_member_set_topics(member, topics, count))
		return false;
	kafka_consumer_bump(member->group, member->group->member_count > 1 ? DISCOVERY_NS : 0);
	return true;
}

bool kafka_consumer_resolve(struct kafka_member *member, const struct kafka_topic_size *matches,
			    uint32_t match_count)
{
	struct kafka_group *group = member->group;
	struct kafka_coordinator *coordinator = group->coordinator;
	struct kafka_topic_reader names = kafka_subscribed_names(member);
	uint32_t total = match_count + names.left;
	struct kafka_topic_size *topics =
		coordinator->resize(NULL, total + 1, 2 * sizeof(*topics) + sizeof(qr_group));
	uint32_t old_row_count = group->consumer.row_count;
	uint32_t count = 0;
	qr_group *ids;
	bool has_room;

	if (topics == NULL)
		return false;
	ids = (void *)(topics + 2 * (size_t)total);
	for (uint32_t t = 0; t < total; t++)
		topics[t] = t < match_count ? matches[t] : kafka_read_topic(coordinator, &names);
	sort_topics(topics, topics + total, total);
	for (uint32_t t = 0; t < total; t++) { /* drop unknown and repeated topics */
		if (topics[t].partition_count != 0 &&
		    (count == 0 || topics[t].id != ids[count - 1])) {
			ids[count] = topics[t].id;
			topics[count++] = topics[t];
		}
	}
	has_room = kafka_assignment_cover(group, topics, count) && set_topics(member, ids, count);
	coordinator->release(topics);
	if (group->consumer.row_count != old_row_count &&
	    group->consumer.assignment_epoch == group->generation)
		kafka_consumer_bump(group, 0); /* a topic has grown */
	return has_room;
}

/** Returns false if there is no room. The member must then repeat its subscription. */
static bool subscribe(struct kafka_member *member, struct kafka_consumer_call *call,
		      struct qr_span instance)
{
	const struct qr_span *before = kafka_member_metadata(member, call->subscription.name);
	const struct kafka_join_group_request join = {
		.instance = instance,
		.protocol_type = kafka_text(KAFKA_CONSUMER_TYPE),
		.protocols = {.at = &call->subscription, .count = 1},
	};
	bool is_same = member->consumer.is_upgraded && before != NULL &&
		       kafka_is_same(*before, call->subscription.metadata);

	if (!is_same || !kafka_is_same(member->client, call->client)) {
		if (!kafka_member_update(member, &join, call->client))
			return false;
		(void)kafka_member_assign(member, (struct qr_span){0});
		member->consumer.is_upgraded = true;
		member->is_pending = false;
	}
	if (!is_same)
		kafka_consumer_bump(member->group, 0);
	member->consumer.topics_version = 0;
	if (!kafka_consumer_resolve(member, call->matches, call->match_count))
		return false;
	member->consumer.topics_version = call->topics_version;
	member->consumer.resolved_ns = member->group->coordinator->now_ns;
	return true;
}

/* ---- heartbeats ---- */

/** Find the member that joins, or add one. A static member takes its predecessor's place. */
static int16_t join(struct kafka_coordinator *coordinator, struct kafka_group *group,
		    const struct kafka_consumer_group_heartbeat_request *in,
		    struct kafka_member **ret_member)
{
	struct kafka_member *by_id = NULL;
	struct kafka_member *member = NULL;
	int16_t error = KAFKA_OK;

	/* Without a home, members of an earlier coordinator must first notice its loss. */
	if ((group == NULL || group->generation == 0) &&
	    coordinator->homes[kafka_home_index(in->group)].state == KAFKA_HOME_ABSENT &&
	    coordinator->now_ns < coordinator->brokers->changed_ns + KAFKA_TAKEOVER_NS)
		return KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
	if (group != NULL && group->state != KAFKA_CONSUMER)
		error = kafka_migration_upgrade(group);
	if (error != KAFKA_OK)
		return error;
	(void)kafka_member_find(group, in->member, (struct qr_span){0}, &by_id);
	(void)kafka_member_find(group, in->member, in->instance, &member);
	if (by_id != NULL && by_id != member)
		return KAFKA_FENCED_INSTANCE_ID;
	if (by_id != member && member->consumer.is_upgraded && !member->consumer.has_left)
		return KAFKA_UNRELEASED_INSTANCE_ID;
	if (member == NULL)
		member = kafka_member_create(coordinator, group, in->group);
	if (member == NULL)
		return KAFKA_GROUP_MAX_SIZE_REACHED;
	QR_ASSERT(in->member.size_bytes < sizeof(member->id));
	memcpy(member->id, in->member.data, in->member.size_bytes);
	member->id[in->member.size_bytes] = '\0';
	member->group->state = KAFKA_CONSUMER;
	member->consumer.has_left = false;
	member->session_timeout_ns = KAFKA_CONSUMER_SESSION_MS * QR_MS;
	kafka_group_changed(member->group);
	*ret_member = member;
	return KAFKA_OK;
}

/** Find the sender of a later heartbeat. Its epoch lags until a response has told it a new one. */
static int16_t identify(struct kafka_group *group,
			const struct kafka_consumer_group_heartbeat_request *in,
			struct kafka_member **ret_member)
{
	int16_t error = kafka_member_find(group, in->member, in->instance, ret_member);
	const struct kafka_consumer_member *state;

	if (error != KAFKA_OK)
		return error;
	state = &(*ret_member)->consumer;
	if (!state->is_upgraded)
		return KAFKA_UNKNOWN_MEMBER_ID;
	if (in->epoch > 0 &&
	    (state->has_left || in->epoch > state->epoch || in->epoch < state->acknowledged_epoch))
		return KAFKA_FENCED_MEMBER_EPOCH;
	return KAFKA_OK;
}

static void leave(struct kafka_member *member, int32_t epoch)
{
	if (epoch == KAFKA_EPOCH_LEAVE || member->instance.data == NULL) {
		kafka_consumer_remove(member);
		return;
	}
	member->consumer.has_left = true;
	(void)advance(member, true);
	kafka_group_changed(member->group);
}

/** Mark the partitions that a member reports. Returns false if it does not own all of them. */
static bool mark_reported(const struct kafka_member *member,
			  const struct kafka_consumer_topic_list *topics)
{
	bool owns_all = true;

	for (uint32_t t = 0; t < topics->count; t++) {
		const struct kafka_consumer_topic *topic = &topics->at[t];
		qr_group id = kafka_uuid_group(&topic->id);

		for (uint32_t p = 0; p < topic->partitions.count; p++) {
			struct kafka_ownership *row = kafka_assignment_find(
				member->group, id, (uint32_t)topic->partitions.at[p].value);

			owns_all &= row != NULL && row->owner == member;
			if (row != NULL)
				row->is_marked = true;
		}
	}
	return owns_all;
}

/** Only new targets can change the partitions of a settled member. */
static bool is_settled(const struct kafka_member *member)
{
	return member->consumer.settled_epoch == member->group->consumer.assignment_epoch;
}

int16_t kafka_consumer_heartbeat(struct kafka_coordinator *coordinator,
				 struct kafka_consumer_call *call,
				 const struct kafka_consumer_group_heartbeat_request *in,
				 struct kafka_consumer_group_heartbeat_response *out)
{
	bool is_full = in->rebalance_timeout_ms >= 0; /* clients repeat all fields after an error */
	struct kafka_member *member;
	struct kafka_group *group;
	int16_t error = kafka_group_find(coordinator, in->group, &group);
	bool is_fenced;

	QR_ASSERT(in->epoch != KAFKA_EPOCH_JOIN || call->subscription.metadata.data != NULL);
	if (error == KAFKA_OK && in->epoch == KAFKA_EPOCH_JOIN) {
		error = join(coordinator, group, in, &member);
	} else if (error == KAFKA_OK) {
		error = identify(group, in, &member);
	}
	if (error != KAFKA_OK)
		return error;
	kafka_member_renew_session(member);
	member->host = call->host;
	if (in->epoch < 0) {
		leave(member, in->epoch);
		out->member = in->member;
		out->epoch = in->epoch;
		return KAFKA_OK;
	}
	if (is_full)
		member->rebalance_timeout_ns = (qr_ns)in->rebalance_timeout_ms * QR_MS;
	if (call->subscription.metadata.data != NULL && !subscribe(member, call, in->instance)) {
		if (in->epoch == KAFKA_EPOCH_JOIN)
			kafka_consumer_remove(member);
		return KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
	}
	if (!kafka_consumer_assign(member->group))
		return KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
	member->consumer.acknowledged_epoch = in->epoch;
	is_fenced = !mark_reported(member, &in->owned) && in->epoch < member->consumer.commit_epoch;
	if (!in->owned.is_null || !is_settled(member))
		kafka_consumer_reconcile(member, !in->owned.is_null && !is_fenced);
	if (!member->consumer.is_confirmed || is_full || in->epoch != member->consumer.epoch)
		call->assignee = member;
	if (is_fenced)
		return KAFKA_FENCED_MEMBER_EPOCH;
	out->member = in->member;
	out->epoch = member->consumer.epoch;
	out->interval_ms = is_settled(member) ? KAFKA_CONSUMER_INTERVAL_MS : WAITING_INTERVAL_MS;
	return KAFKA_OK;
}

/* ---- questions ---- */

int16_t kafka_consumer_validate(struct kafka_member *member, int32_t epoch)
{
	const struct kafka_consumer_member *state = &member->consumer;

	if (state->has_left || epoch < state->commit_epoch || epoch > state->epoch)
		return state->is_upgraded ? KAFKA_STALE_MEMBER_EPOCH : KAFKA_ILLEGAL_GENERATION;
	if (!state->is_upgraded) /* every request renews a classic member's session */
		kafka_member_renew_session(member);
	return KAFKA_OK;
}

int16_t kafka_consumer_validate_fetch(struct kafka_group *group, struct qr_span id, int32_t epoch)
{
	struct kafka_member *member;

	if (group == NULL || group->state != KAFKA_CONSUMER || id.size_bytes == 0 || epoch < 0)
		return KAFKA_OK;
	if (kafka_member_find(group, id, (struct qr_span){0}, &member) != KAFKA_OK)
		return KAFKA_UNKNOWN_MEMBER_ID;
	return kafka_consumer_validate(member, epoch);
}

const char *kafka_consumer_state(const struct kafka_group *group)
{
	QR_ASSERT(group->state == KAFKA_CONSUMER);
	if (group->member_count == 0)
		return "Empty";
	if (group->consumer.assignment_epoch != group->generation)
		return "Assigning";
	KAFKA_EACH_OWNERSHIP (row, group) {
		if (row->owner != row->target || row->is_revoking)
			return "Reconciling";
	}
	return "Stable";
}

/*
 * Answers DeleteGroups and OffsetDelete, which delete cursors and need no daemon. Each first asks
 * the topics for members of Quorate's own protocol, and deletes only where there are none. A crash
 * leaves some cursors deleted, and the same request deletes the others. In an offline partition
 * the deletion is deferred, as a commit is, if the group is known to use that partition.
 *
 * Deleting an offset needs `read` on its log. So DeleteGroups also first searches the other logs,
 * and deletes nothing if the group has an offset there.
 */
#include "control/gateway/server/fanout.h"
#include "control/gateway/server/security/rights.h"
#include "control/shared/base/clock.h"
#include "control/shared/kafka/coordinator/positions.h"

#include "dataplane/client/internal/kafka_batch.h"

#define TIMEOUT_NS (10 * QR_SECOND)

struct deletion {
	struct kafka_fanout *fanout; /* an item's `out` is its error; see also `unreadable` */
	struct qr_span group;
	bool is_deleting; /* otherwise the fanout counts members */
	bool has_found;	  /* a cursor */
	int16_t busy;	  /* the error for a topic with members */
	uint32_t done;	  /* groups */
	int16_t *errors;  /* of OffsetDelete's topics */
};

static const char unreadable; /* is the `in` of a partition that the subject may not read */

static struct kafka_position *position_of(const struct kafka_query *query)
{
	const struct kafka_request *request = query->fanout->request;
	const struct deletion *deletion = request->state;

	return kafka_position_find(&request->gateway->groups, deletion->group,
				   query->item->location.group);
}

static enum kafka_step ask_deletion(struct kafka_query *query, const struct dp_question *question,
				    bool is_offline)
{
	struct kafka_request *request = query->fanout->request;
	struct deletion *deletion = request->state;
	struct kafka_position *position = position_of(query);

	if (!is_offline && (position == NULL || position->state == KAFKA_SETTLED)) {
		if (position != NULL && !kafka_position_begin_write(position, false))
			return KAFKA_LATER;
		return kafka_fanout_ask_cursor(query, question, deletion->group);
	}
	if (position == NULL && request->key == KAFKA_KEY_delete_groups)
		return KAFKA_FINISHED;
	position = kafka_position_use(&request->gateway->groups, deletion->group, question->group);
	deletion->has_found = true;
	if (position != NULL && position->offset >= 0) {
		kafka_audit_change(request, KAFKA_AUDIT_DELETE_GROUP, question->group,
				   deletion->group);
	}
	if (position != NULL &&
	    kafka_position_defer(position, -1, &(struct qr_note){0}, ctl_clock_wall_ms()))
		return kafka_position_is_durable(position) ? KAFKA_FINISHED : KAFKA_LATER;
	*(int16_t *)query->item->out = KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
	return KAFKA_FINISHED;
}

/** The group has an offset in a partition that the subject may not read. */
static void refuse(const struct kafka_query *query)
{
	struct kafka_request *request = query->fanout->request;
	const struct quorate_partition *partition =
		kafka_topics_find_group(&request->gateway->topics, query->item->location.group);

	if (partition != NULL && !kafka_may(request, SEAL_READ, kafka_text(partition->log)))
		*(int16_t *)query->item->out = KAFKA_TOPIC_AUTHORIZATION_FAILED;
}

static enum kafka_step ask_unreadable(struct kafka_query *query, const struct dp_question *question,
				      bool is_offline)
{
	const struct deletion *deletion = query->fanout->request->state;
	const struct kafka_position *position = position_of(query);

	if (!is_offline && (position == NULL || position->state != KAFKA_DEFERRED))
		return kafka_fanout_ask_cursor(query, question, deletion->group);
	if (position != NULL && position->offset >= 0)
		refuse(query);
	return KAFKA_FINISHED;
}

static enum kafka_step ask(struct kafka_query *query, const struct dp_question *question)
{
	const struct deletion *deletion = query->fanout->request->state;
	const struct kafka_gateway *gateway = query->fanout->request->gateway;
	bool is_offline = kafka_topics_is_offline(&gateway->topics, question->group);
	struct wire_heartbeat heartbeat = {0};

	if (!kafka_request_may_wait(query->fanout->request, TIMEOUT_NS) ||
	    !kafka_coordinator_owns(&gateway->groups, deletion->group)) {
		*(int16_t *)query->item->out = KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
		return KAFKA_FINISHED;
	}
	if (query->item->in == &unreadable)
		return ask_unreadable(query, question, is_offline);
	if (deletion->is_deleting)
		return ask_deletion(query, question, is_offline);
	if (is_offline) /* Quorate's own members stop without partition 0. */
		return KAFKA_FINISHED;
	memcpy(heartbeat.name, deletion->group.data, deletion->group.size_bytes);
	return dp_client_ask_heartbeat(gateway->machine, question, &heartbeat) == QR_OK
		       ? KAFKA_ASKED
		       : KAFKA_LATER;
}

/* A deletion names the state that it replaces, which a first GET learns. */
static bool take(struct kafka_query *query, const struct dp_answer *answer)
{
	struct deletion *deletion = query->fanout->request->state;
	int16_t *error = query->item->out;

	if (answer->error != QR_OK) {
		if (answer->error != QR_UNKNOWN_GROUP)
			*error = KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
	} else if (query->item->in == &unreadable) {
		if (answer->cursor.cursor.name[0] != '\0')
			refuse(query);
	} else if (!deletion->is_deleting) {
		if (answer->assignment.members > answer->assignment.granted.words[0]) /* Kafka's */
			*error = deletion->busy;
	} else if (answer->cursor.cursor.name[0] != '\0') {
		deletion->has_found = true;
		kafka_audit_change(query->fanout->request, KAFKA_AUDIT_DELETE_GROUP,
				   query->item->location.group, deletion->group);
		query->cursor.op = WIRE_CURSOR_DELETE;
		query->cursor.seen = answer->cursor.applied;
		return false;
	} else if (position_of(query) != NULL && position_of(query)->state == KAFKA_SETTLED &&
		   position_of(query)->pending == NULL) {
		kafka_position_remove(position_of(query));
	}
	return true;
}

static struct deletion *deletion_of(struct kafka_request *request, int16_t busy)
{
	static const struct kafka_fanout_plan plan = {TIMEOUT_NS, ask, take};
	struct deletion *deletion = kafka_request_state(request, sizeof(*deletion));

	if (deletion->fanout == NULL)
		deletion->fanout = kafka_fanout_create(request, &plan);
	deletion->busy = busy;
	return deletion;
}

/** @param ret_group  NULL if the group has no members here. */
static int16_t check_group(struct kafka_request *request, struct qr_span name,
			   struct kafka_group **ret_group)
{
	int16_t error = kafka_group_find(&request->gateway->groups, name, ret_group);

	if (*ret_group != NULL && (*ret_group)->member_count == 0)
		*ret_group = NULL;
	if (!kafka_may(request, KAFKA_DELETE_GROUP, name))
		return KAFKA_GROUP_AUTHORIZATION_FAILED;
	if (error == KAFKA_OK && (!request->gateway->topics.is_known ||
				  request->pool.size_bytes > KAFKA_RESPONSE_MAX_BYTES ||
				  !kafka_request_may_wait(request, TIMEOUT_NS)))
		return KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
	return error;
}

/* ---- DeleteGroups: one group at a time ---- */

static void add_group(struct deletion *deletion, struct kafka_deleted_group *result)
{
	struct kafka_request *request = deletion->fanout->request;
	const struct kafka_topics *topics = &request->gateway->topics;
	struct kafka_group *group;

	result->error = check_group(request, result->name, &group);
	if (result->error == KAFKA_OK && group != NULL)
		result->error = KAFKA_NON_EMPTY_GROUP;
	for (uint32_t t = 0; result->error == KAFKA_OK && t < topics->count; t++) {
		const struct kafka_topic *topic = &topics->all[t];
		bool may_read = kafka_may_quietly(request, SEAL_READ, topic->name);
		uint32_t count = may_read && !deletion->is_deleting ? 1 : topic->count;

		for (uint32_t p = 0; p < count && (may_read || !deletion->is_deleting); p++) {
			kafka_fanout_add(deletion->fanout, &topic->partitions[p],
					 may_read ? NULL : &unreadable, &result->error);
		}
	}
}

bool kafka_delete_groups(struct kafka_request *request, struct kafka_delete_groups_request *in,
			 struct kafka_delete_groups_response *out)
{
	struct deletion *deletion = deletion_of(request, KAFKA_NON_EMPTY_GROUP);

	if (out->groups.at == NULL)
		KAFKA_LIST_TAKE(&request->pool, &out->groups, in->groups.count);
	while (deletion->done < in->groups.count) {
		struct kafka_deleted_group *result = &out->groups.at[deletion->done];

		if (result->name.data == NULL) {
			deletion->group = result->name = in->groups.at[deletion->done].value;
			deletion->is_deleting = deletion->has_found = false;
			add_group(deletion, result);
		}
		if (!kafka_fanout_run(deletion->fanout))
			return false;
		if (result->error == KAFKA_OK && !deletion->is_deleting) {
			deletion->is_deleting = true;
			add_group(deletion, result);
			continue;
		}
		if (result->error == KAFKA_OK && !deletion->has_found)
			result->error = KAFKA_GROUP_ID_NOT_FOUND;
		if (++deletion->done < in->groups.count &&
		    kafka_gateway_must_yield(request->gateway))
			return false;
	}
	return true;
}

/* ---- OffsetDelete ---- */

/** Mark the topics that the group subscribes to. Returns false if it has other kinds of members. */
static bool find_subscriptions(const struct kafka_group *group, const struct kafka_topics *topics,
			       bool *is_subscribed)
{
	const struct kafka_member *member;

	TAILQ_FOREACH (member, &group->members, link) {
		struct qr_reader reader;

		if (member->protocols.count == 0)
			continue;
		for (uint32_t t = 0; member->consumer.topic_count != 0 && t < topics->count; t++) {
			is_subscribed[t] |= kafka_assignment_subscribes(
				member, topics->all[t].partitions[0].group);
		}
		reader = qr_reader_over(member->protocols.at[0].metadata.data,
					member->protocols.at[0].metadata.size_bytes);
		(void)dp_kafka_read(&reader, 2); /* every version begins with the topics */
		for (int64_t left = dp_kafka_read(&reader, 4); left > 0 && !reader.failed; left--) {
			char alias[QR_NAME_MAX + 1];
			const struct kafka_topic *topic = kafka_topics_find(
				topics, kafka_alias_of(kafka_read_string(&reader), alias));

			if (topic != NULL)
				is_subscribed[topic - topics->all] = true;
		}
		if (reader.failed || !kafka_is_same(member->protocol_type, kafka_text("consumer")))
			return false;
	}
	return true;
}

static int16_t check_topics(struct deletion *deletion, const struct kafka_offset_delete_request *in)
{
	struct kafka_request *request = deletion->fanout->request;
	const struct kafka_topics *topics = &request->gateway->topics;
	bool *is_subscribed = kafka_pool_take(&request->pool, topics->count, sizeof(bool));
	struct kafka_group *group;
	int16_t error = check_group(request, in->group, &group);

	if (error == KAFKA_OK && group != NULL && !find_subscriptions(group, topics, is_subscribed))
		error = KAFKA_NON_EMPTY_GROUP;
	for (uint32_t t = 0; error == KAFKA_OK && t < in->topics.count; t++) {
		const struct kafka_topic *topic = kafka_topics_find(topics, in->topics.at[t].name);

		if (!kafka_may(request, SEAL_READ, in->topics.at[t].name)) {
			deletion->errors[t] = KAFKA_TOPIC_AUTHORIZATION_FAILED;
		} else if (topic == NULL) {
			deletion->errors[t] = KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
		} else if (is_subscribed[topic - topics->all]) {
			deletion->errors[t] = KAFKA_GROUP_SUBSCRIBED_TO_TOPIC;
		} else {
			kafka_fanout_add(deletion->fanout, topic->partitions, NULL,
					 &deletion->errors[t]);
		}
	}
	return error;
}

static void add_topic(struct deletion *deletion, const struct kafka_wanted_topic *wanted,
		      int16_t error, struct kafka_committed_topic *result)
{
	struct kafka_request *request = deletion->fanout->request;
	const struct kafka_topic *topic =
		kafka_topics_find(&request->gateway->topics, wanted->name);

	kafka_results_init(request, wanted, error, result);
	for (uint32_t p = 0; error == KAFKA_OK && p < wanted->partitions.count; p++) {
		struct kafka_committed_partition *deleted = &result->partitions.at[p];
		const struct quorate_partition *partition =
			kafka_topic_partition(topic, deleted->index);

		if (partition == NULL) {
			deleted->error = KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
		} else {
			kafka_fanout_add(deletion->fanout, partition, NULL, &deleted->error);
		}
	}
}

bool kafka_offset_delete(struct kafka_request *request, struct kafka_offset_delete_request *in,
			 struct kafka_offset_delete_response *out)
{
	struct deletion *deletion = deletion_of(request, KAFKA_GROUP_SUBSCRIBED_TO_TOPIC);

	if (deletion->errors == NULL) {
		if (kafka_request_awaits_any(request, &in->topics))
			return false;
		deletion->group = in->group;
		deletion->errors =
			kafka_pool_take(&request->pool, in->topics.count, sizeof(int16_t));
		out->error = check_topics(deletion, in);
	}
	if (!kafka_fanout_run(deletion->fanout))
		return false;
	if (deletion->is_deleting || out->error != KAFKA_OK)
		return true;
	deletion->is_deleting = true;
	KAFKA_LIST_TAKE(&request->pool, &out->topics, in->topics.count);
	for (uint32_t t = 0; t < in->topics.count; t++)
		add_topic(deletion, &in->topics.at[t], deletion->errors[t], &out->topics.at[t]);
	return kafka_fanout_run(deletion->fanout);
}

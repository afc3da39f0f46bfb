/*
 * Answers ConsumerGroupHeartbeat and ConsumerGroupDescribe. These handlers check requests and
 * rights, and leave the decisions to the coordinator. A member's regular expression is matched in
 * that member's own heartbeats, so only its own rights decide which topics it gets.
 */
#include "control/gateway/groups/consumers.h"

#include "control/gateway/groups/regex.h"
#include "control/gateway/server/connection.h"
#include "control/gateway/server/security/rights.h"
#include "control/shared/base/names.h"

#include "consensus/base/crc.h"

#include <inttypes.h>

#define RESOLVE_NS (30 * QR_SECOND) /* a change of rights reaches a subscription in this time */
#define SUBSCRIPTION_VERSION 3
#define OWN_ID_VERSION 1 /* from this version on, a client chooses its member id (KIP-1082) */

struct heartbeat {
	struct kafka_consumer_call call;
	struct kafka_regex *regex; /* NULL if there is nothing to match */
	uint32_t next_topic;	   /* to match */
	bool is_applied;
	char id[17];
};

/* ---- topics ---- */

struct kafka_topic_size kafka_consumers_find_topic(const struct kafka_coordinator *coordinator,
						   struct qr_span name)
{
	const struct kafka_gateway *gateway =
		(const void *)((const char *)coordinator - offsetof(struct kafka_gateway, groups));
	char alias[QR_NAME_MAX + 1];
	const struct kafka_topic *topic =
		kafka_is_topic_name(name)
			? kafka_topics_find(&gateway->topics, kafka_alias_of(name, alias))
			: NULL;

	if (topic == NULL)
		return (struct kafka_topic_size){0};
	return (struct kafka_topic_size){topic->partitions[0].group, topic->count};
}

/** A value that changes with the topics, their sizes and the known names. It is never 0. */
static uint64_t topics_version(const struct kafka_gateway *gateway)
{
	uint32_t sum = (uint32_t)gateway->names.known.size_bytes;

	for (uint32_t t = 0; t < gateway->topics.count; t++) {
		const struct kafka_topic *topic = &gateway->topics.all[t];
		const struct kafka_topic_size size = {topic->partitions[0].group, topic->count};

		sum = qr_crc32c(sum, &size, sizeof(size));
	}
	return ((uint64_t)gateway->topics.count + 1) << 32 | sum;
}

/** Match the topics' full names. Returns false if the work must continue in the next turn. */
static bool match_topics(struct kafka_request *request, struct heartbeat *heartbeat)
{
	struct kafka_gateway *gateway = request->gateway;
	struct kafka_consumer_call *call = &heartbeat->call;
	uint64_t version = topics_version(gateway);

	if (call->topics_version != version) {
		call->topics_version = version;
		heartbeat->next_topic = 0;
		request->scratch.size_bytes = 0;
	}
	while (heartbeat->next_topic < gateway->topics.count) {
		const struct kafka_topic *topic = &gateway->topics.all[heartbeat->next_topic++];
		const struct kafka_topic_size size = {topic->partitions[0].group, topic->count};

		if (!kafka_topic_is_internal(topic) &&
		    kafka_may_list(request, KAFKA_DESCRIBE, topic->name) &&
		    kafka_regex_matches(heartbeat->regex,
					kafka_aliases_find(&gateway->names.known, topic->name)))
			kafka_buffer_add(&request->scratch, &size, sizeof(size));
		if (kafka_gateway_must_yield(gateway))
			return false;
	}
	call->matches = (void *)request->scratch.data;
	call->match_count = (uint32_t)(request->scratch.size_bytes / sizeof(*call->matches));
	return true;
}

static bool is_target(const struct kafka_ownership *row, const struct kafka_member *member)
{
	return row->target == member;
}

/** List the partitions for which `is_listed` holds, without the names of their topics. */
static struct kafka_assigned_topic_list
list_partitions(struct kafka_request *request, const struct kafka_member *member,
		bool (*is_listed)(const struct kafka_ownership *, const struct kafka_member *))
{
	struct kafka_assigned_topic_list list = {0};
	struct kafka_number *numbers;
	qr_group previous = 0;
	size_t count = 0;

	KAFKA_EACH_OWNERSHIP (row, member->group)
		count += is_listed(row, member);
	KAFKA_LIST_RESERVE(&request->pool, &list, count);
	numbers = kafka_pool_take(&request->pool, count, sizeof(*numbers));
	KAFKA_EACH_OWNERSHIP (row, member->group) {
		if (!is_listed(row, member))
			continue;
		if (list.count == 0 || row->topic != previous) {
			const struct quorate_partition first = {.group = row->topic};
			const struct kafka_topic topic = {.partitions = &first};

			list.at[list.count].id = kafka_topic_id(&request->gateway->topics, &topic);
			list.at[list.count++].partitions.at = numbers;
		}
		previous = row->topic;
		numbers++->value = (int32_t)row->index;
		list.at[list.count - 1].partitions.count++;
	}
	return list;
}

/** The result points into the member, and has only topic names for a classic member. */
static struct kafka_consumer_subscription subscription_of(struct kafka_request *request,
							  const struct kafka_member *member)
{
	bool is_upgraded = member->consumer.is_upgraded;
	const struct kafka_dialect dialect = {.version = is_upgraded ? SUBSCRIPTION_VERSION : 0};
	struct qr_span bytes = member->protocols.at[0].metadata;
	struct qr_reader reader = qr_reader_over(bytes.data, bytes.size_bytes);
	const struct kafka_consumer_subscription *stored =
		kafka_decode(&reader, kafka_consumer_subscription_shape(), dialect, &request->pool);

	if (stored == NULL)
		return (struct kafka_consumer_subscription){0};
	return is_upgraded ? *stored : (struct kafka_consumer_subscription){.names = stored->names};
}

/* ---- heartbeats ---- */

/** Returns why the request is invalid, or NULL. */
static const char *find_problem(const struct kafka_consumer_group_heartbeat_request *in)
{
	if (in->member.size_bytes == 0 || in->member.size_bytes >= KAFKA_MEMBER_ID_BYTES ||
	    memchr(in->member.data, 0, in->member.size_bytes) != NULL)
		return "the member id must be a text of 1 to 255 bytes";
	if (in->group.size_bytes == 0 ||
	    (in->instance.data != NULL && in->instance.size_bytes == 0))
		return "the group id and the instance id must not be empty";
	if (in->epoch < (in->instance.data != NULL ? KAFKA_EPOCH_LEAVE_STATIC : KAFKA_EPOCH_LEAVE))
		return "the member epoch is invalid";
	if (in->names.count > KAFKA_SUBSCRIBED_NAMES_MAX)
		return "the subscription names too many topics";
	if (in->epoch == KAFKA_EPOCH_JOIN &&
	    (in->rebalance_timeout_ms < 0 || in->owned.is_null || in->owned.count != 0 ||
	     (in->names.is_null && in->regex.data == NULL)))
		return "joining needs a rebalance timeout, a subscription and no partitions";
	return NULL;
}

static int16_t check(struct kafka_request *request,
		     const struct kafka_consumer_group_heartbeat_request *in)
{
	const struct kafka_gateway *gateway = request->gateway;
	char alias[QR_NAME_MAX + 1];

	if (!kafka_may(request, SEAL_GROUP, in->group))
		return KAFKA_GROUP_AUTHORIZATION_FAILED;
	if (find_problem(in) != NULL)
		return KAFKA_INVALID_REQUEST;
	if (in->epoch < 0)
		return KAFKA_OK;
	for (uint32_t n = 0; n < in->names.count; n++) {
		ctl_names_learn(in->names.at[n].value); /* the topic may not exist yet */
		if (!kafka_may(request, KAFKA_DESCRIBE,
			       kafka_alias_of(in->names.at[n].value, alias)))
			return KAFKA_TOPIC_AUTHORIZATION_FAILED;
	}
	if (in->assignor.data != NULL &&
	    !kafka_is_same(in->assignor, kafka_text(KAFKA_ASSIGNOR_UNIFORM)) &&
	    !kafka_is_same(in->assignor, kafka_text(KAFKA_ASSIGNOR_RANGE)))
		return KAFKA_UNSUPPORTED_ASSIGNOR;
	if (!gateway->topics.is_known ||
	    (in->epoch == KAFKA_EPOCH_JOIN && !kafka_names_admit_group(gateway, in->group)))
		return KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
	return KAFKA_OK;
}

/** Fill in the fields that the client has left out because they have not changed. */
static void complete(struct kafka_request *request, const struct kafka_member *member,
		     struct kafka_consumer_group_heartbeat_request *in)
{
	const struct kafka_consumer_subscription before = subscription_of(request, member);

	if (in->names.is_null)
		in->names = before.names;
	if (in->regex.data == NULL)
		in->regex = before.regex;
	if (in->rack.data == NULL)
		in->rack = before.rack;
	if (in->assignor.data == NULL)
		in->assignor = kafka_pool_copy(&request->pool, member->protocols.at[0].name);
	if (in->instance.data == NULL)
		in->instance = kafka_pool_copy(&request->pool, member->instance);
}

/** Give the call the member's whole subscription, if its topics must be computed again. */
static int16_t prepare(struct kafka_request *request, struct heartbeat *heartbeat,
		       struct kafka_group *group, struct kafka_consumer_group_heartbeat_request *in)
{
	const struct kafka_gateway *gateway = request->gateway;
	const struct kafka_dialect dialect = {.version = SUBSCRIPTION_VERSION};
	struct kafka_buffer *bytes = &request->scratch;
	struct kafka_member *member = NULL;

	heartbeat->call.topics_version = topics_version(gateway);
	if (in->epoch != KAFKA_EPOCH_JOIN) {
		if (kafka_member_find(group, in->member, in->instance, &member) != KAFKA_OK ||
		    !member->consumer.is_upgraded)
			return KAFKA_OK; /* the coordinator refuses the request */
		if (in->names.is_null && in->regex.data == NULL && in->assignor.data == NULL &&
		    member->consumer.topics_version == heartbeat->call.topics_version &&
		    gateway->now_ns < member->consumer.resolved_ns + RESOLVE_NS)
			return KAFKA_OK;
		complete(request, member, in);
	}
	if (in->regex.size_bytes != 0) {
		if (gateway->now_ns < gateway->names.loading_ns)
			return KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
		heartbeat->regex = kafka_pool_take(&request->pool, 1, sizeof(*heartbeat->regex));
		if (!kafka_regex_compile(heartbeat->regex, in->regex))
			return KAFKA_INVALID_REGULAR_EXPRESSION;
	}
	if (!kafka_encode(bytes, kafka_consumer_subscription_shape(), dialect,
			  &(struct kafka_consumer_subscription){
				  .names = in->names, .regex = in->regex, .rack = in->rack}))
		return KAFKA_UNKNOWN_SERVER_ERROR;
	heartbeat->call.subscription.name = in->assignor;
	heartbeat->call.subscription.metadata =
		kafka_pool_copy(&request->pool, (struct qr_span){bytes->data, bytes->size_bytes});
	bytes->size_bytes = 0;
	return KAFKA_OK;
}

static int16_t start(struct kafka_request *request,
		     struct kafka_consumer_group_heartbeat_request *in)
{
	struct heartbeat *heartbeat = kafka_request_state(request, sizeof(*heartbeat));
	struct kafka_coordinator *coordinator = &request->gateway->groups;
	struct kafka_group *group;
	int16_t error;

	if (request->dialect.version < OWN_ID_VERSION && in->member.size_bytes == 0) {
		(void)snprintf(heartbeat->id, sizeof(heartbeat->id), "%016" PRIx64,
			       qr_prng_next(&coordinator->prng));
		in->member = kafka_text(heartbeat->id);
	}
	heartbeat->call.client = request->client;
	heartbeat->call.host = request->connection->ip;
	error = check(request, in);
	if (error == KAFKA_OK)
		error = kafka_group_find(coordinator, in->group, &group);
	if (error == KAFKA_OK && in->epoch >= 0)
		error = prepare(request, heartbeat, group, in);
	return error;
}

static const char *explain(int16_t error, const struct kafka_consumer_group_heartbeat_request *in)
{
	switch (error) {
	case KAFKA_INVALID_REQUEST:
		return find_problem(in);
	case KAFKA_UNSUPPORTED_ASSIGNOR:
		return "the assignors are 'uniform' and 'range'";
	case KAFKA_INVALID_REGULAR_EXPRESSION:
		return "the regular expression is malformed, too large, or uses unsupported syntax";
	case KAFKA_GROUP_ID_NOT_FOUND:
		return "the group's classic members are no consumers, or use a custom assignor";
	default:
		return NULL;
	}
}

bool kafka_consumer_group_heartbeat(struct kafka_request *request,
				    struct kafka_consumer_group_heartbeat_request *in,
				    struct kafka_consumer_group_heartbeat_response *out)
{
	struct kafka_coordinator *coordinator = &request->gateway->groups;
	int16_t error = (int16_t)(request->state == NULL ? start(request, in) : KAFKA_OK);
	struct heartbeat *heartbeat = request->state;
	struct kafka_group *group;

	if (error == KAFKA_OK && !heartbeat->is_applied) {
		if (heartbeat->regex != NULL && !match_topics(request, heartbeat))
			return false;
		heartbeat->is_applied = true;
		error = kafka_consumer_heartbeat(coordinator, &heartbeat->call, in, out);
		if (heartbeat->call.assignee != NULL) {
			KAFKA_LIST_TAKE(&request->pool, &out->assignment, 1);
			out->assignment.at->topics = list_partitions(
				request, heartbeat->call.assignee, kafka_consumer_is_assigned);
		}
	}
	if (error == KAFKA_OK)
		error = kafka_group_find(coordinator, in->group, &group);
	if (error == KAFKA_OK)
		return group == NULL || kafka_group_is_durable(group);
	*out = (struct kafka_consumer_group_heartbeat_response){.error = error};
	if (explain(error, in) != NULL)
		out->error_message = kafka_text(explain(error, in));
	return true;
}

/* ---- describing ---- */

/** Name the topics, and drop deleted ones. Returns false if the subject may not describe one. */
static bool name_topics(struct kafka_request *request, struct kafka_assigned_topic_list *list)
{
	uint32_t count = 0;

	for (uint32_t t = 0; t < list->count; t++) {
		const struct kafka_topic *topic =
			kafka_topics_find_id(&request->gateway->topics, &list->at[t].id);

		if (topic == NULL)
			continue;
		if (!kafka_may(request, KAFKA_DESCRIBE, topic->name))
			return false;
		list->at[t].name = topic->name;
		list->at[count++] = list->at[t];
	}
	list->count = count;
	return true;
}

static bool describe_member(struct kafka_request *request, const struct kafka_member *member,
			    struct kafka_described_consumer *out)
{
	const struct kafka_consumer_subscription subscription = subscription_of(request, member);
	char host[INET6_ADDRSTRLEN + 1] = "/"; /* as Java prints an address */

	(void)qr_ip_print(member->host, host + 1);
	*out = (struct kafka_described_consumer){
		.member = kafka_text(member->id),
		.instance = member->instance,
		.rack = subscription.rack,
		.epoch = member->consumer.has_left ? KAFKA_EPOCH_LEAVE_STATIC
						   : member->consumer.epoch,
		.client = member->client,
		.host = kafka_pool_copy(&request->pool, kafka_text(host)),
		.names = subscription.names,
		.regex = subscription.regex.data != NULL ? subscription.regex : kafka_text(""),
		.assignment = list_partitions(request, member, kafka_consumer_is_assigned),
		.target = list_partitions(request, member, is_target),
		.is_upgraded = (int8_t)member->consumer.is_upgraded,
	};
	return name_topics(request, &out->assignment) && name_topics(request, &out->target);
}

static int16_t describe_group(struct kafka_request *request,
			      struct kafka_described_consumer_group *out)
{
	struct kafka_described_consumer_list members = {0};
	const struct kafka_member *member;
	struct kafka_group *group;
	int16_t error = kafka_group_find(&request->gateway->groups, out->group, &group);

	if (!kafka_may(request, KAFKA_SEE_GROUP, out->group))
		return KAFKA_GROUP_AUTHORIZATION_FAILED;
	if (error != KAFKA_OK)
		return error;
	if (group == NULL || group->state != KAFKA_CONSUMER)
		return KAFKA_GROUP_ID_NOT_FOUND; /* tools then send DescribeGroups */
	if (request->pool.size_bytes > KAFKA_RESPONSE_MAX_BYTES)
		return KAFKA_INVALID_REQUEST;
	KAFKA_LIST_RESERVE(&request->pool, &members, group->member_count);
	TAILQ_FOREACH (member, &group->members, link) {
		if (!member->is_pending &&
		    !describe_member(request, member, &members.at[members.count++]))
			return KAFKA_TOPIC_AUTHORIZATION_FAILED;
	}
	out->members = members;
	out->state = kafka_text(kafka_consumer_state(group));
	out->epoch = group->generation;
	out->assignment_epoch = group->consumer.assignment_epoch;
	out->assignor = kafka_text(kafka_assignment_uses_range(group) ? KAFKA_ASSIGNOR_RANGE
								      : KAFKA_ASSIGNOR_UNIFORM);
	return KAFKA_OK;
}

bool kafka_consumer_group_describe(struct kafka_request *request,
				   struct kafka_consumer_group_describe_request *in,
				   struct kafka_consumer_group_describe_response *out)
{
	KAFKA_LIST_TAKE(&request->pool, &out->groups, in->groups.count);
	for (uint32_t g = 0; g < in->groups.count; g++) {
		struct kafka_described_consumer_group *described = &out->groups.at[g];

		described->group = in->groups.at[g].value;
		described->error = describe_group(request, described);
		described->operations = in->wants_operations != 0 && described->error == KAFKA_OK
						? kafka_group_operations(request, described->group)
						: KAFKA_OPERATIONS_UNKNOWN;
	}
	return true;
}

/*
 * Answers Metadata, DescribeTopicPartitions and DescribeCluster. A partition's leader is the
 * gateway beside its leading node, which spares its records a hop. That is only advice, because
 * every gateway serves every partition.
 *
 * A leader's epoch is its term, by which clients ignore a gateway whose view is older. Records and
 * offsets carry no epoch, so clients never check for truncation, which committed records rule out.
 */
#include "control/gateway/admin/tasks.h"
#include "control/gateway/server/connection.h"
#include "control/gateway/server/nat.h"
#include "control/gateway/transactions/home.h"
#include "control/shared/base/assignment.h"

#include <stdlib.h>

#define FRESH_NS (200 * QR_MS) /* a description is reused for so long */
#define PATIENCE_NS QR_SECOND  /* then the older description answers */
#define BRIEF_NS (100 * QR_MS) /* the patience for known topics while a node is silent */
#define ENDPOINT_OF_BROKER 1

static void describe_partition(struct kafka_request *request, const json_t *assignments,
			       const struct quorate_partition *partition,
			       struct kafka_metadata_partition *out)
{
	const struct kafka_brokers *brokers = &request->gateway->brokers;
	struct kafka_partition_health health =
		kafka_health_of(request->gateway->topics.health, partition->group);
	qr_nodes settled = kafka_brokers_settled(brokers, request->gateway->now_ns);
	const json_t *order;
	qr_nodes reaching;
	qr_nodes offline;

	if (health.term == 0) { /* the partition is new, or this gateway is */
		health.in_sync = health.replicas = partition->replicas & ~(qr_nodes)1;
		health.leader = brokers->is_withdrawn || health.is_offline ? 0 : partition->leader;
	}
	offline = health.replicas & (brokers->silent | health.failed);
	reaching = health.leader == 0
			   ? kafka_brokers_reaching(brokers, health.replicas & brokers->silent)
			   : 0;
	out->index = (int32_t)partition->partition;
	out->leader = kafka_brokers_leader(brokers, partition->group, health.leader,
					   reaching != 0 ? reaching : health.replicas);
	/* librdkafka would wait out its reconnect back-off for a gateway that has just returned. */
	if (request->connection->is_librdkafka && reaching == 0 && settled != 0 &&
	    !qr_nodes_has(settled, (qr_node)out->leader))
		out->leader = kafka_brokers_leader(brokers, partition->group, 0, settled);
	out->leader_epoch = health.term != 0 ? (int32_t)qr_earlier(health.term, INT32_MAX) : -1;
	if (health.leader == 0 && reaching == 0 && brokers->fallback == 0 &&
	    (health.is_offline || (brokers->is_withdrawn && brokers->is_in_doubt))) {
		out->error = KAFKA_LEADER_NOT_AVAILABLE;
		out->leader = -1;
	}
	kafka_list_nodes(request, health.replicas, &out->replicas);
	order = ctl_assignment_order(assignments, partition->group, health.replicas);
	for (size_t n = 0; n < json_array_size(order) && n < out->replicas.count; n++)
		out->replicas.at[n].value = (int32_t)json_integer_value(json_array_get(order, n));
	kafka_list_nodes(request, health.in_sync & ~offline, &out->in_sync_replicas);
	kafka_list_nodes(request, offline, &out->offline_replicas);
}

static void describe_topic(struct kafka_request *request, const struct kafka_topic *topic,
			   struct kafka_metadata_topic *out)
{
	json_t *assignments = kafka_sessions_assignments(request->gateway);

	out->name = topic->name;
	out->is_internal = (int8_t)kafka_topic_is_internal(topic);
	out->id = kafka_topic_id(&request->gateway->topics, topic);
	KAFKA_LIST_TAKE(&request->pool, &out->partitions, topic->count);
	for (uint32_t p = 0; p < topic->count; p++) {
		describe_partition(request, assignments, &topic->partitions[p],
				   &out->partitions.at[p]);
	}
	json_decref(assignments);
}

static const struct kafka_topic *find(const struct kafka_topics *topics,
				      const struct kafka_metadata_wanted *wanted)
{
	return wanted->name.size_bytes != 0 ? kafka_topics_find(topics, wanted->name)
					    : kafka_topics_find_id(topics, &wanted->id);
}

static int16_t explain_miss(const struct kafka_metadata_wanted *wanted, bool is_current)
{
	static const struct kafka_uuid no_id;
	struct qr_span name = wanted->name;

	if (name.size_bytes == 0 && memcmp(&wanted->id, &no_id, sizeof(no_id)) != 0)
		return KAFKA_UNKNOWN_TOPIC_ID;
	if (!kafka_is_topic_name(name))
		return KAFKA_INVALID_TOPIC_EXCEPTION;
	return is_current ? KAFKA_UNKNOWN_TOPIC_OR_PARTITION : KAFKA_LEADER_NOT_AVAILABLE;
}

static void describe_wanted(struct kafka_request *request, const struct kafka_metadata_request *in,
			    struct kafka_metadata_response *out, bool is_current)
{
	const struct kafka_topics *topics = &request->gateway->topics;
	bool *is_described = kafka_pool_take(&request->pool, topics->count, sizeof(bool));
	uint32_t count = 0;

	KAFKA_LIST_TAKE(&request->pool, &out->topics, in->topics.count);
	for (uint32_t t = 0; t < in->topics.count; t++) {
		const struct kafka_metadata_wanted *wanted = &in->topics.at[t];
		const struct kafka_topic *topic = find(topics, wanted);
		struct qr_span name = topic != NULL ? topic->name : wanted->name;
		bool is_refused = name.size_bytes != 0 && !kafka_may(request, KAFKA_DESCRIBE, name);

		if (topic == NULL || is_refused) {
			out->topics.at[count++] = (struct kafka_metadata_topic){
				.error = (int16_t)(is_refused ? KAFKA_TOPIC_AUTHORIZATION_FAILED
							      : explain_miss(wanted, is_current)),
				.name = wanted->name,
				.id = wanted->id,
			};
		} else if (!is_described[topic - topics->all]) {
			is_described[topic - topics->all] = true;
			describe_topic(request, topic, &out->topics.at[count++]);
		}
	}
	out->topics.count = count;
}

static void list_brokers(struct kafka_request *request, qr_nodes nodes,
			 struct kafka_metadata_broker_list *out)
{
	KAFKA_LIST_TAKE(&request->pool, out, qr_nodes_count(nodes));
	for (uint32_t b = 0; b < out->count; b++)
		out->at[b] = kafka_nat_broker(request, qr_nodes_take(&nodes));
}

/*
 * Tools send requests to every listed broker, so a dead one is left out, with two exceptions.
 * A gateway that may be cut off must not make its clients forget the others. And from version 2.10
 * on, librdkafka's transactions hang if a group's coordinator vanishes (librdkafka#5511). Its
 * producers ask for their topics, whereas its tools ask for no topic or for all.
 */
static qr_nodes choose_brokers(const struct kafka_request *request, bool names_topics)
{
	const struct kafka_brokers *brokers = &request->gateway->brokers;
	qr_nodes all = (brokers->known | qr_nodes_of(brokers->self)) &
		       (brokers->nodes != 0 ? brokers->nodes : UINT64_MAX);

	if (names_topics && (brokers->is_in_doubt || request->connection->is_librdkafka))
		return brokers->alive | all;
	return brokers->alive | (brokers->is_in_doubt ? all & ~brokers->refusing : 0);
}

/** Any gateway can act as the controller. */
static qr_node choose_controller(const struct kafka_brokers *brokers)
{
	return kafka_brokers_leader(brokers, 0, brokers->self, 0);
}

/** True if the description has the wanted topics. Any other may have been created since. */
static bool knows_topics(const struct kafka_gateway *gateway,
			 const struct kafka_metadata_request *in)
{
	bool has_all = in->topics.count != 0;

	for (uint32_t t = 0; has_all && t < in->topics.count; t++)
		has_all = find(&gateway->topics, &in->topics.at[t]) != NULL;
	return has_all;
}

/** Renew the description, and create the topics that it lacks. Returns true when both are done. */
static bool renew(struct kafka_request *request, const struct kafka_metadata_request *in,
		  struct kafka_tasks *tasks)
{
	struct kafka_gateway *gateway = request->gateway;
	bool is_brief = gateway->brokers.silent != 0 && knows_topics(gateway, in);
	bool has_new_leaders = gateway->loops->poller.changed_ns >= gateway->topics.leaders_ns;
	int error;

	if (tasks->has_looked)
		return kafka_tasks_run(request);
	/* Renewing the leaders fetches all partitions. */
	error = dp_lookup_all(gateway->client, &tasks->lookup,
			      has_new_leaders && tasks->lookup.round == 0 ? DP_DEPTH_LEADERS
									  : DP_DEPTH_MAJORITY);
	if (error == QUORATE_AGAIN &&
	    kafka_request_may_wait(request, is_brief ? BRIEF_NS : PATIENCE_NS))
		return false;
	tasks->has_looked = true;
	tasks->is_current = error == QUORATE_OK;
	if (!tasks->is_current)
		return true;
	gateway->topics.renewed_ns = gateway->now_ns;
	if (tasks->lookup.depth == DP_DEPTH_LEADERS)
		gateway->topics.leaders_ns = request->started_ns;
	for (uint32_t t = 0; gateway->creates_topics && t < in->topics.count; t++) {
		if (in->allows_creation != 0 && find(&gateway->topics, &in->topics.at[t]) == NULL)
			kafka_tasks_create_topic(request, in->topics.at[t].name);
	}
	return kafka_tasks_run(request);
}

static int32_t operations_of(const struct kafka_request *request,
			     const struct kafka_metadata_topic *topic, bool is_wanted)
{
	if (!is_wanted || topic->name.size_bytes == 0 ||
	    topic->error == KAFKA_TOPIC_AUTHORIZATION_FAILED)
		return KAFKA_OPERATIONS_UNKNOWN;
	return kafka_topic_operations(request, topic->name);
}

bool kafka_metadata(struct kafka_request *request, struct kafka_metadata_request *in,
		    struct kafka_metadata_response *out)
{
	struct kafka_gateway *gateway = request->gateway;
	struct kafka_topics *topics = &gateway->topics;
	bool is_current = true;

	request->connection->is_producer |= in->allows_creation != 0; /* librdkafka's default */
	if (kafka_brokers_is_starting(&gateway->brokers, gateway->now_ns))
		return false;
	if (request->state != NULL || !knows_topics(gateway, in) ||
	    gateway->now_ns >= topics->renewed_ns + FRESH_NS) {
		struct kafka_tasks *tasks = kafka_tasks_of(request);

		if (!renew(request, in, tasks))
			return false;
		is_current = tasks->is_current;
	}
	list_brokers(request, choose_brokers(request, in->topics.count != 0), &out->brokers);
	out->cluster = kafka_text(gateway->config->cluster);
	out->controller = choose_controller(&gateway->brokers);
	if (in->topics.is_null || (request->dialect.version == 0 && in->topics.count == 0)) {
		KAFKA_LIST_RESERVE(&request->pool, &out->topics, topics->count);
		for (uint32_t t = 0; t < topics->count; t++) {
			if (kafka_may_list(request, KAFKA_DESCRIBE, topics->all[t].name)) {
				describe_topic(request, &topics->all[t],
					       &out->topics.at[out->topics.count++]);
			}
		}
	} else {
		describe_wanted(request, in, out, is_current);
	}
	for (uint32_t t = 0; t < out->topics.count; t++) {
		out->topics.at[t].operations =
			operations_of(request, &out->topics.at[t], in->wants_topic_operations != 0);
	}
	out->operations = in->wants_cluster_operations != 0 ? kafka_cluster_operations(request)
							    : KAFKA_OPERATIONS_UNKNOWN;
	return true;
}

/** Compare two topics by their full names, which is the order of DescribeTopicPartitions. */
static int compare_topics(const void *one, const void *other, void *aliases)
{
	struct qr_span names[] = {((const struct kafka_metadata_topic *)one)->name,
				  ((const struct kafka_metadata_topic *)other)->name};
	int order;

	for (size_t n = 0; n < 2; n++) {
		struct qr_span full = kafka_aliases_find(aliases, names[n]);

		names[n] = full.data != NULL ? full : names[n];
	}
	order = memcmp(names[0].data, names[1].data,
		       qr_earlier(names[0].size_bytes, names[1].size_bytes));
	return order != 0 ? order : (int)names[0].size_bytes - (int)names[1].size_bytes;
}

/* The response is a page of what Metadata would say. */
bool kafka_describe_topic_partitions(struct kafka_request *request,
				     struct kafka_describe_topic_partitions_request *in,
				     struct kafka_describe_topic_partitions_response *out)
{
	struct kafka_metadata_request wanted = {.topics = in->topics};
	const struct kafka_topic_cursor from =
		in->cursor.count != 0 ? *in->cursor.at
				      : (struct kafka_topic_cursor){.name = kafka_text("")};
	uint32_t room = in->partitions_max > 0 ? (uint32_t)in->partitions_max : 1;
	struct kafka_metadata_response all = {0};

	wanted.topics.is_null = in->topics.count == 0;
	if (!kafka_metadata(request, &wanted, &all))
		return false;
	qsort_r(all.topics.at, all.topics.count, sizeof(*all.topics.at), compare_topics,
		&request->aliases);
	out->topics.at = all.topics.at;
	for (uint32_t t = 0; t < all.topics.count && out->cursor.count == 0; t++) {
		struct kafka_metadata_topic topic = all.topics.at[t];
		int order =
			compare_topics(&topic, &(struct kafka_metadata_topic){.name = from.name},
				       &request->aliases);
		uint32_t first = order == 0 && from.index > 0 ? (uint32_t)from.index : 0;

		if (order < 0)
			continue;
		if (first != 0 && topic.error == KAFKA_OK) {
			first = (uint32_t)qr_earlier(first, topic.partitions.count);
			topic.partitions.at += first;
			topic.partitions.count -= first;
		}
		if (topic.partitions.count > room) {
			KAFKA_LIST_TAKE(&request->pool, &out->cursor, 1);
			out->cursor.at->name = topic.name;
			out->cursor.at->index = (int32_t)(first + room);
			topic.partitions.count = room;
			if (room == 0)
				break;
		}
		room -= topic.partitions.count;
		topic.operations = operations_of(request, &topic, true);
		out->topics.at[out->topics.count++] = topic;
	}
	return true;
}

bool kafka_describe_cluster(struct kafka_request *request,
			    struct kafka_describe_cluster_request *in,
			    struct kafka_describe_cluster_response *out)
{
	out->error =
		in->endpoint_type == ENDPOINT_OF_BROKER ? KAFKA_OK : KAFKA_MISMATCHED_ENDPOINT_TYPE;
	list_brokers(request, request->gateway->brokers.alive, &out->brokers);
	out->cluster = kafka_text(request->gateway->config->cluster);
	out->controller = choose_controller(&request->gateway->brokers);
	out->operations = in->wants_operations != 0 ? kafka_cluster_operations(request)
						    : KAFKA_OPERATIONS_UNKNOWN;
	return true;
}

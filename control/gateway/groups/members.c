/*
 * Answers the members of groups: FindCoordinator, JoinGroup, SyncGroup, Heartbeat and LeaveGroup.
 * These handlers check rights, and leave the decisions to the coordinator.
 */
#include "control/gateway/groups/store.h"
#include "control/gateway/server/connection.h"
#include "control/gateway/server/nat.h"
#include "control/gateway/server/security/rights.h"

#define KEY_TYPE_GROUP 0
#define KEY_TYPE_TRANSACTION 1
#define LEAVE_LIST_VERSION 3

/** True if the subject may not use the group, which `ret_error` then says. */
static bool is_refused(struct kafka_request *request, struct qr_span group, int16_t *ret_error)
{
	if (kafka_may(request, SEAL_GROUP, group))
		return false;
	*ret_error = KAFKA_GROUP_AUTHORIZATION_FAILED;
	return true;
}

/** Returns false while the request should wait. A key that has its answer keeps that answer. */
static bool locate(struct kafka_request *request, struct qr_span key, int8_t key_type,
		   struct kafka_key_coordinator *found)
{
	qr_node node = kafka_brokers_coordinator(&request->gateway->brokers, key);
	struct kafka_metadata_broker broker;

	if (found->node > 0 || found->error != KAFKA_OK)
		return true;
	*found = (struct kafka_key_coordinator){.key = key, .node = -1, .port = -1};
	if (key_type != KEY_TYPE_GROUP && key_type != KEY_TYPE_TRANSACTION)
		found->error = KAFKA_INVALID_REQUEST;
	if (key_type == KEY_TYPE_GROUP && !kafka_may(request, KAFKA_SEE_GROUP, key))
		found->error = KAFKA_GROUP_AUTHORIZATION_FAILED;
	if (key_type == KEY_TYPE_GROUP && found->error == KAFKA_OK &&
	    !kafka_store_locate(request, key, &node))
		return false;
	if (key_type == KEY_TYPE_TRANSACTION && request->gateway->brokers.fallback != 0)
		node = kafka_brokers_leader(&request->gateway->brokers, 0, 0, 0); /* any will do */
	request->connection->is_producer |= key_type == KEY_TYPE_TRANSACTION;
	/*
	 * librdkafka's producer hangs after three failed lookups, but retries a wrong coordinator.
	 * Its consumer needs the error to defer commits. A gateway in doubt disconnects the client.
	 */
	if (node == 0 && request->connection->is_librdkafka && request->connection->is_producer &&
	    !request->gateway->brokers.is_in_doubt)
		node = kafka_brokers_coordinator(&request->gateway->brokers, key);
	if (node == 0)
		found->error = KAFKA_COORDINATOR_NOT_AVAILABLE;
	if (found->error != KAFKA_OK)
		return true;
	broker = kafka_nat_broker(request, node);
	found->node = node;
	found->host = broker.host;
	found->port = broker.port;
	return true;
}

bool kafka_find_coordinator(struct kafka_request *request,
			    struct kafka_find_coordinator_request *in,
			    struct kafka_find_coordinator_response *out)
{
	if (in->key.data != NULL) {
		struct kafka_key_coordinator found = {0};

		if (!locate(request, in->key, in->key_type, &found))
			return false;
		out->error = found.error;
		out->node = found.node;
		out->host = found.host;
		out->port = found.port;
	}
	if (out->coordinators.at == NULL)
		KAFKA_LIST_TAKE(&request->pool, &out->coordinators, in->keys.count);
	for (uint32_t k = 0; k < in->keys.count; k++) {
		if (!locate(request, in->keys.at[k].value, in->key_type, &out->coordinators.at[k]))
			return false;
	}
	return true;
}

bool kafka_join_group(struct kafka_request *request, struct kafka_join_group_request *in,
		      struct kafka_join_group_response *out)
{
	struct kafka_join *join = request->state;

	if (join == NULL) {
		if (is_refused(request, in->group, &out->error)) {
			out->generation = -1;
			out->member = in->member;
			return true;
		}
		join = kafka_request_state(request, sizeof(*join));
		join->version = request->dialect.version;
		join->client = request->client;
		join->host = request->connection->ip;
		join->is_loading = !kafka_names_admit_group(request->gateway, in->group);
	}
	return kafka_classic_join(&request->gateway->groups, join, in, out);
}

bool kafka_sync_group(struct kafka_request *request, struct kafka_sync_group_request *in,
		      struct kafka_sync_group_response *out)
{
	uint64_t *seen = kafka_request_state(request, sizeof(*seen));

	if (!kafka_coordinator_has_changed(&request->gateway->groups, seen))
		return false;
	return is_refused(request, in->group, &out->error) ||
	       kafka_classic_sync(&request->gateway->groups, in, out);
}

bool kafka_heartbeat(struct kafka_request *request, struct kafka_heartbeat_request *in,
		     struct kafka_heartbeat_response *out)
{
	if (!is_refused(request, in->group, &out->error))
		out->error = kafka_classic_heartbeat(&request->gateway->groups, KAFKA_CALLER(in));
	return true;
}

/* A departure that a crash undoes would hold up the group for the member's whole session. */
static bool has_left(struct kafka_request *request, struct qr_span name, int16_t *error)
{
	struct kafka_group *group = NULL;

	if (*error == KAFKA_OK)
		*error = kafka_group_find(&request->gateway->groups, name, &group);
	return group == NULL || kafka_group_is_durable(group);
}

bool kafka_leave_group(struct kafka_request *request, struct kafka_leave_group_request *in,
		       struct kafka_leave_group_response *out)
{
	bool has_list = request->dialect.version >= LEAVE_LIST_VERSION;
	struct kafka_left_member_list left = {0};

	if (request->state != NULL)
		return has_left(request, in->group, &out->error);
	if (is_refused(request, in->group, &out->error))
		return true;
	KAFKA_LIST_TAKE(&request->pool, &left, has_list ? in->members.count : 1);
	for (uint32_t m = 0; m < left.count; m++) {
		left.at[m].member = has_list ? in->members.at[m].member : in->member;
		left.at[m].instance = has_list ? in->members.at[m].instance : (struct qr_span){0};
	}
	out->error = kafka_classic_leave(&request->gateway->groups, in->group, left.at, left.count);
	if (out->error == KAFKA_OK && has_list)
		out->members = left;
	if (out->error == KAFKA_OK && !has_list)
		out->error = left.at[0].error;
	request->state = left.at;
	return has_left(request, in->group, &out->error);
}

/*
 * Answers the members of groups: FindCoordinator, JoinGroup, SyncGroup, Heartbeat and LeaveGroup.
 *
 * A waiting request keeps no pointer to its member. It looks the member up again after each change,
 * and so notices if the member has expired, was fenced, or has got another coordinator.
 */
#include "control/kafka/groups/group.h"
#include "control/kafka/server/security/rights.h"

#define SESSION_MIN_MS 6000 /* as Kafka's group.min.session.timeout.ms */
#define SESSION_MAX_MS 1800000
#define PROTOCOLS_MAX 32u
#define KEY_TYPE_GROUP 0
#define KEY_TYPE_TRANSACTION 1
#define ID_REQUIRED_VERSION 4 /* of JoinGroup */
#define SKIP_ASSIGNMENT_VERSION 9
#define LEAVE_LIST_VERSION 3

struct wait {
	uint64_t changes; /* of the gateway's groups, at the last look */
	char member[KAFKA_MEMBER_ID_BYTES];
};

/** True if the subject may not use the group, which `ret_error` then says. */
static bool is_refused(struct kafka_request *request, struct qr_span group, int16_t *ret_error)
{
	if (kafka_may(request, SEAL_GROUP, group))
		return false;
	*ret_error = KAFKA_GROUP_AUTHORIZATION_FAILED;
	return true;
}

/* ---- finding the coordinator ---- */

static struct kafka_coordinator locate(struct kafka_request *request, struct qr_span key,
				       int8_t key_type)
{
	const struct kafka_peer *peer = kafka_peers_choose(&request->gateway->peers, 0, key);
	struct kafka_coordinator found = {.key = key, .node = -1, .port = -1};

	if (key_type != KEY_TYPE_GROUP && key_type != KEY_TYPE_TRANSACTION) {
		found.error = KAFKA_INVALID_REQUEST;
		return found;
	}
	if (key_type == KEY_TYPE_GROUP && is_refused(request, key, &found.error))
		return found;
	found.node = peer->node->node;
	found.host = kafka_text(peer->host);
	found.port = peer->port;
	return found;
}

bool kafka_find_coordinator(struct kafka_request *request,
			    struct kafka_find_coordinator_request *in,
			    struct kafka_find_coordinator_response *out)
{
	if (in->key.data != NULL) {
		struct kafka_coordinator found = locate(request, in->key, in->key_type);

		out->error = found.error;
		out->error_message = found.error_message;
		out->node = found.node;
		out->host = found.host;
		out->port = found.port;
	}
	KAFKA_LIST_TAKE(&request->pool, &out->coordinators, in->keys.count);
	for (uint32_t k = 0; k < in->keys.count; k++) {
		out->coordinators.at[k] = locate(request, in->keys.at[k].value, in->key_type);
	}
	return true;
}

/* ---- joining ---- */

static bool fits_group(const struct kafka_group *group, const struct kafka_join_group_request *in,
		       const struct kafka_member *joiner)
{
	const struct kafka_member *member;

	if (in->protocol_type.size_bytes == 0 || in->protocols.count == 0 ||
	    in->protocols.count > PROTOCOLS_MAX)
		return false;
	if (group == NULL)
		return true;
	TAILQ_FOREACH (member, &group->members, link) {
		if (member != joiner && !member->is_pending &&
		    !kafka_is_same(member->protocol_type, in->protocol_type))
			return false;
	}
	return kafka_group_choose(group, &in->protocols, joiner) != NULL;
}

/** Find the member that joins, or add one. */
static int16_t find_joiner(struct kafka_request *request, struct kafka_group **ret_group,
			   struct kafka_member **ret_member)
{
	const struct kafka_join_group_request *in = request->in;
	int16_t error = kafka_group_find(request->gateway, in->group, ret_group);

	if (error != KAFKA_OK)
		return error;
	if (!kafka_names_have(&request->gateway->names, in->group))
		return KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
	if (in->session_timeout_ms < SESSION_MIN_MS || in->session_timeout_ms > SESSION_MAX_MS)
		return KAFKA_INVALID_SESSION_TIMEOUT;
	error = kafka_group_find_member(*ret_group, in->member, in->instance, ret_member);
	if (error != KAFKA_OK && in->member.size_bytes != 0)
		return error;
	if (!fits_group(*ret_group, in, *ret_member))
		return KAFKA_INCONSISTENT_GROUP_PROTOCOL;
	if (*ret_member == NULL)
		*ret_member = kafka_group_add(request->gateway, in->group, ret_group);
	if (*ret_member == NULL)
		return KAFKA_GROUP_MAX_SIZE_REACHED;
	(*ret_member)->session_ns = (qr_ns)in->session_timeout_ms * KAFKA_MS;
	(*ret_member)->rebalance_ns = in->rebalance_timeout_ms >= 0
					      ? (qr_ns)in->rebalance_timeout_ms * KAFKA_MS
					      : (*ret_member)->session_ns;
	return KAFKA_OK;
}

/** True if the present generation still suits a member that joins again. */
static bool keeps_generation(const struct kafka_group *group, const struct kafka_member *member,
			     const struct kafka_join_group_request *in)
{
	bool is_unchanged = member->protocols.count == in->protocols.count;
	bool offers_protocol = false;

	if (member->is_pending || group->state == KAFKA_PREPARING)
		return false;
	for (uint32_t p = 0; p < in->protocols.count; p++) {
		const struct kafka_protocol *offer = &in->protocols.at[p];
		const struct qr_span *before = kafka_member_metadata(member, offer->name);

		is_unchanged &= before != NULL && kafka_is_same(*before, offer->metadata);
		offers_protocol |= kafka_is_same(offer->name, kafka_group_protocol(group));
	}
	if (in->member.size_bytes == 0) /* a static member has restarted */
		return group->state == KAFKA_STABLE && offers_protocol;
	/* A leader joins again to assign anew, for example when a topic has grown. */
	return is_unchanged && offers_protocol &&
	       (group->state == KAFKA_COMPLETING || member != group->leader);
}

static void show_generation(struct kafka_request *request, const struct kafka_group *group,
			    const struct kafka_member *member,
			    struct kafka_join_group_response *out)
{
	bool is_assigned = group->state == KAFKA_STABLE;
	const struct kafka_member *other;

	out->generation = group->generation;
	out->protocol_type = member->protocol_type;
	out->protocol = kafka_group_protocol(group);
	/* Older clients cannot skip the assignment, so a restarted leader acts as a follower. */
	if (member == group->leader && is_assigned &&
	    request->dialect.version < SKIP_ASSIGNMENT_VERSION)
		return;
	out->leader = kafka_text(group->leader->id);
	if (member != group->leader)
		return;
	out->skips_assignment = (int8_t)is_assigned;
	KAFKA_LIST_TAKE(&request->pool, &out->members, group->member_count);
	out->members.count = 0;
	TAILQ_FOREACH (other, &group->members, link) {
		const struct qr_span *metadata = kafka_member_metadata(other, out->protocol);

		if (metadata != NULL) {
			out->members.at[out->members.count++] = (struct kafka_joined_member){
				.member = kafka_text(other->id),
				.instance = other->instance,
				.metadata = *metadata,
			};
		}
	}
}

/** Admit a member, and start a rebalance if it needs one. */
static int16_t start_join(struct kafka_request *request, const struct kafka_join_group_request *in,
			  struct wait *wait)
{
	struct kafka_member *member = NULL;
	struct kafka_group *group;
	int16_t error = find_joiner(request, &group, &member);
	bool is_new = in->member.size_bytes == 0;
	bool stays;

	if (error != KAFKA_OK)
		return error;
	stays = keeps_generation(group, member, in);
	if (is_new && !member->is_pending) { /* this fences the instance's earlier process */
		kafka_member_draw_id(group, member);
		request->gateway->group_changes++;
	}
	memcpy(wait->member, member->id, sizeof(wait->member));
	/* A client that repeats its first request must not leave a member behind each time. */
	if (is_new && in->instance.data == NULL && request->dialect.version >= ID_REQUIRED_VERSION)
		return KAFKA_MEMBER_ID_REQUIRED;
	if (!kafka_member_update(member, request))
		return KAFKA_GROUP_MAX_SIZE_REACHED;
	if (!stays) {
		kafka_group_rebalance(group);
		member->is_waiting = true;
		kafka_group_settle(group);
	}
	return KAFKA_OK;
}

bool kafka_join_group(struct kafka_request *request, struct kafka_join_group_request *in,
		      struct kafka_join_group_response *out)
{
	bool is_first = request->state == NULL;
	struct wait *wait = kafka_request_state(request, sizeof(*wait));
	struct kafka_member *member;
	struct kafka_group *group;

	if (is_first) {
		out->generation = -1;
		if (!is_refused(request, in->group, &out->error))
			out->error = start_join(request, in, wait);
		out->member = wait->member[0] != '\0' ? kafka_text(wait->member) : in->member;
	} else if (wait->changes == request->gateway->group_changes) {
		return false;
	}
	wait->changes = request->gateway->group_changes;
	if (out->error == KAFKA_OK)
		out->error = kafka_group_find(request->gateway, in->group, &group);
	if (out->error == KAFKA_OK)
		out->error = kafka_group_find_member(group, out->member, in->instance, &member);
	if (out->error != KAFKA_OK)
		return true;
	if (group->state == KAFKA_PREPARING) { /* perhaps again, before this request had its turn */
		member->is_waiting = true;
		return false;
	}
	show_generation(request, group, member, out);
	return true;
}

/* ---- syncing ---- */

static int16_t check_sync(const struct kafka_group *group, const struct kafka_member *member,
			  const struct kafka_sync_group_request *in)
{
	if ((in->protocol_type.data != NULL &&
	     !kafka_is_same(in->protocol_type, member->protocol_type)) ||
	    (in->protocol.data != NULL &&
	     !kafka_is_same(in->protocol, kafka_group_protocol(group))))
		return KAFKA_INCONSISTENT_GROUP_PROTOCOL;
	return group->state == KAFKA_PREPARING ? KAFKA_REBALANCE_IN_PROGRESS : KAFKA_OK;
}

bool kafka_sync_group(struct kafka_request *request, struct kafka_sync_group_request *in,
		      struct kafka_sync_group_response *out)
{
	const struct kafka_caller caller = {in->group, in->member, in->instance, in->generation};
	struct wait *wait = request->state;
	struct kafka_member *member;
	struct kafka_group *group;

	if (wait != NULL && wait->changes == request->gateway->group_changes)
		return false;
	if (is_refused(request, in->group, &out->error))
		return true;
	wait = kafka_request_state(request, sizeof(*wait));
	wait->changes = request->gateway->group_changes;
	out->error = kafka_group_admit(request->gateway, &caller, &group, &member);
	if (out->error == KAFKA_OK)
		out->error = check_sync(group, member, in);
	if (out->error != KAFKA_OK)
		return true;
	if (group->state == KAFKA_COMPLETING && member != group->leader) {
		member->is_waiting = true;
		return false;
	}
	if (group->state == KAFKA_COMPLETING && !kafka_group_assign(group, &in->assignments)) {
		out->error = KAFKA_GROUP_MAX_SIZE_REACHED;
		return true;
	}
	out->protocol_type = member->protocol_type;
	out->protocol = kafka_group_protocol(group);
	out->assignment = (struct qr_span){member->assignment.data, member->assignment.size_bytes};
	return true;
}

/* ---- staying and leaving ---- */

bool kafka_heartbeat(struct kafka_request *request, struct kafka_heartbeat_request *in,
		     struct kafka_heartbeat_response *out)
{
	const struct kafka_caller caller = {in->group, in->member, in->instance, in->generation};
	struct kafka_member *member;
	struct kafka_group *group;

	if (is_refused(request, in->group, &out->error))
		return true;
	out->error = kafka_group_admit(request->gateway, &caller, &group, &member);
	if (out->error == KAFKA_OK && group->state == KAFKA_PREPARING)
		out->error = KAFKA_REBALANCE_IN_PROGRESS;
	return true;
}

static int16_t leave(struct kafka_group *group, struct qr_span id, struct qr_span instance)
{
	struct kafka_member *member;
	int16_t error = kafka_group_find_member(group, id, instance, &member);

	if (error == KAFKA_OK)
		kafka_group_remove(group, member);
	return error;
}

bool kafka_leave_group(struct kafka_request *request, struct kafka_leave_group_request *in,
		       struct kafka_leave_group_response *out)
{
	struct kafka_group *group;

	if (is_refused(request, in->group, &out->error))
		return true;
	out->error = kafka_group_find(request->gateway, in->group, &group);
	if (out->error != KAFKA_OK)
		return true;
	if (request->dialect.version < LEAVE_LIST_VERSION)
		out->error = leave(group, in->member, (struct qr_span){0});
	KAFKA_LIST_TAKE(&request->pool, &out->members, in->members.count);
	for (uint32_t m = 0; m < in->members.count; m++) {
		const struct kafka_leaving_member *leaving = &in->members.at[m];

		out->members.at[m] = (struct kafka_left_member){
			.member = leaving->member,
			.instance = leaving->instance,
			.error = leave(group, leaving->member, leaving->instance),
		};
	}
	if (group != NULL)
		kafka_group_settle(group);
	return true;
}

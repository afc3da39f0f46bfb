/*
 * Answers ListGroups and DescribeGroups. Tools ask every gateway, so each lists only the groups
 * that it coordinates: those with members here, and those with a cursor in any partition. For
 * an offline partition, the groups' rows stand in.
 */
#include "control/gateway/groups/store.h"
#include "control/gateway/server/fanout.h"
#include "control/gateway/server/security/rights.h"
#include "control/shared/kafka/coordinator/consumer.h"
#include "control/shared/kafka/coordinator/positions.h"

#include <stdlib.h>
#include <strings.h>

#define TIMEOUT_NS (10 * QR_SECOND)
#define VACANT_NS (3 * QR_SECOND)
#define NAME_BYTES (QR_NAME_MAX + 1)
#define UNSORTED_MIN_BYTES ((size_t)1024 * NAME_BYTES)

static struct qr_span state_of(const struct kafka_group *group)
{
	static const char *const names[] = {
		[KAFKA_PREPARING_REBALANCE] = "PreparingRebalance",
		[KAFKA_COMPLETING_REBALANCE] = "CompletingRebalance",
		[KAFKA_STABLE] = "Stable",
	};

	if (group != NULL && group->state == KAFKA_CONSUMER)
		return kafka_text(kafka_consumer_state(group));
	return kafka_text(group != NULL && group->member_count != 0 ? names[group->state]
								    : "Empty");
}

static struct qr_span type_of(const struct kafka_group *group)
{
	return kafka_text(group != NULL && group->state == KAFKA_CONSUMER ? "consumer" : "classic");
}

static struct qr_span protocol_type_of(const struct kafka_group *group)
{
	return group != NULL && group->leader != NULL ? group->leader->protocol_type
						      : kafka_text("consumer");
}

/* ---- describing ---- */

static void describe_members(struct kafka_request *request, const struct kafka_group *group,
			     struct kafka_described_group *out)
{
	const struct kafka_member *member;

	if (group->state == KAFKA_STABLE && group->member_count != 0)
		out->protocol = group->protocol;
	KAFKA_LIST_TAKE(&request->pool, &out->members, group->member_count);
	out->members.count = 0;
	TAILQ_FOREACH (member, &group->members, link) {
		const struct qr_span *metadata = kafka_member_metadata(member, out->protocol);
		struct kafka_described_member *described = &out->members.at[out->members.count];
		char host[INET6_ADDRSTRLEN + 1] = "/"; /* as Java prints an address */

		if (member->is_pending)
			continue;
		out->members.count++;
		described->member = kafka_text(member->id);
		described->instance = member->instance;
		described->client = member->client;
		(void)qr_ip_print(member->host, host + 1);
		described->host = kafka_pool_copy(&request->pool, kafka_text(host));
		if (metadata != NULL && group->state == KAFKA_STABLE) {
			described->metadata = *metadata;
			described->assignment = member->assignment;
		}
	}
}

bool kafka_describe_groups(struct kafka_request *request, struct kafka_describe_groups_request *in,
			   struct kafka_describe_groups_response *out)
{
	KAFKA_LIST_TAKE(&request->pool, &out->groups, in->groups.count);
	for (uint32_t g = 0; g < in->groups.count; g++) {
		struct kafka_described_group *described = &out->groups.at[g];
		struct kafka_group *group;

		described->group = in->groups.at[g].value;
		described->operations = KAFKA_OPERATIONS_UNKNOWN;
		described->error =
			kafka_group_find(&request->gateway->groups, described->group, &group);
		if (!kafka_may(request, KAFKA_SEE_GROUP, described->group))
			described->error = KAFKA_GROUP_AUTHORIZATION_FAILED;
		if (request->pool.size_bytes > KAFKA_RESPONSE_MAX_BYTES)
			described->error = KAFKA_INVALID_REQUEST;
		if (described->error != KAFKA_OK)
			continue;
		if (in->wants_operations != 0)
			described->operations = kafka_group_operations(request, described->group);
		described->state = state_of(group);
		described->protocol_type = protocol_type_of(group);
		if (group != NULL)
			describe_members(request, group, described);
	}
	return true;
}

/* ---- listing ---- */

/** The request's scratch buffer has the names: a sorted set, and after it those found since. */
struct listing {
	struct kafka_fanout *fanout;
	size_t sorted_bytes;
};

static int compare_names(const void *one, const void *other)
{
	return strcmp(one, other);
}

static void sort_names(struct listing *listing, struct kafka_buffer *names)
{
	char(*all)[NAME_BYTES] = (void *)names->data;
	size_t count = 1;

	if (names->size_bytes == 0)
		return;
	qsort(all, names->size_bytes / NAME_BYTES, NAME_BYTES, compare_names);
	for (size_t n = 1; n < names->size_bytes / NAME_BYTES; n++) {
		if (strcmp(all[n], all[count - 1]) != 0)
			memmove(all[count++], all[n], NAME_BYTES);
	}
	listing->sorted_bytes = names->size_bytes = count * NAME_BYTES;
}

static void note_name(struct kafka_request *request, const char name[NAME_BYTES])
{
	struct kafka_list_groups_response *out = request->out;
	struct listing *listing = request->state;
	struct kafka_group *group;
	int16_t error = kafka_group_find(&request->gateway->groups, kafka_text(name), &group);

	if (error == KAFKA_COORDINATOR_LOAD_IN_PROGRESS)
		out->error = error;
	if (group != NULL && kafka_needs_alias(group->full_name))
		(void)kafka_aliases_add(&request->aliases, group->full_name);
	if (error != KAFKA_OK || !kafka_may_quietly(request, KAFKA_SEE_GROUP, kafka_text(name)))
		return;
	if (listing->sorted_bytes > (size_t)KAFKA_GROUPS_MAX * NAME_BYTES) {
		out->error = KAFKA_GROUP_MAX_SIZE_REACHED;
		return;
	}
	kafka_buffer_add(&request->scratch, name, NAME_BYTES);
	if (request->scratch.size_bytes > 2 * listing->sorted_bytes + UNSORTED_MIN_BYTES)
		sort_names(listing, &request->scratch);
}

static enum kafka_step ask(struct kafka_query *query, const struct dp_question *question)
{
	query->cursor.op = WIRE_CURSOR_LIST;
	return kafka_fanout_ask_cursor(query, question, (struct qr_span){0});
}

static bool take(struct kafka_query *query, const struct dp_answer *answer)
{
	struct kafka_request *request = query->fanout->request;
	struct kafka_list_groups_response *out = request->out;
	struct wire_cursor_reply page = answer->cursor;

	if (answer->error != QR_OK) {
		if (answer->error != QR_UNKNOWN_GROUP &&
		    !kafka_topics_is_offline(&request->gateway->topics,
					     query->item->location.group))
			out->error = KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
		return true;
	}
	do {
		note_name(request, page.cursor.name);
	} while (wire_cursor_reply_next(&page));
	query->cursor.slot = page.next_slot;
	return query->cursor.slot == 0;
}

/** True if the group has an offset that no partition can list now. */
static bool has_hidden_offset(const struct kafka_topics *topics, const struct kafka_group *group)
{
	for (uint32_t p = 0; p < group->position_count; p++) {
		const struct kafka_position *position = &group->positions[p];

		if (position->offset >= 0 && (position->state == KAFKA_DEFERRED ||
					      kafka_topics_is_offline(topics, position->partition)))
			return true;
	}
	return false;
}

static bool is_wanted(const struct kafka_text_list *states, struct qr_span state)
{
	for (uint32_t s = 0; s < states->count; s++) {
		struct qr_span wanted = states->at[s].value;

		if (wanted.size_bytes == state.size_bytes &&
		    strncasecmp((const char *)wanted.data, (const char *)state.data,
				state.size_bytes) == 0)
			return true;
	}
	return states->count == 0;
}

static void list(struct kafka_request *request, const struct kafka_list_groups_request *in,
		 struct kafka_list_groups_response *out)
{
	const struct kafka_buffer *names = &request->scratch;
	struct kafka_group *group;

	LIST_FOREACH (group, &request->gateway->groups.groups, link) {
		if (group->member_count != 0 || has_hidden_offset(&request->gateway->topics, group))
			note_name(request, group->name);
	}
	sort_names(request->state, &request->scratch);
	KAFKA_LIST_TAKE(&request->pool, &out->groups, names->size_bytes / NAME_BYTES);
	out->groups.count = 0;
	for (size_t at = 0; at < names->size_bytes; at += NAME_BYTES) {
		struct qr_span name = kafka_text((const char *)names->data + at);

		if (kafka_group_find(&request->gateway->groups, name, &group) != KAFKA_OK)
			continue;
		if (kafka_aliases_find(&request->aliases, name).data != NULL &&
		    is_wanted(&in->states, state_of(group)) &&
		    is_wanted(&in->types, type_of(group))) {
			out->groups.at[out->groups.count++] = (struct kafka_listed_group){
				.group = name,
				.protocol_type = protocol_type_of(group),
				.state = state_of(group),
				.type = type_of(group),
			};
		}
	}
}

bool kafka_list_groups(struct kafka_request *request, struct kafka_list_groups_request *in,
		       struct kafka_list_groups_response *out)
{
	static const struct kafka_fanout_plan plan = {TIMEOUT_NS, ask, take};
	const struct kafka_topics *topics = &request->gateway->topics;
	struct listing *listing = kafka_request_state(request, sizeof(*listing));

	if (kafka_store_has_vacancy(request->gateway->store)) {
		if (listing->fanout == NULL && kafka_request_may_wait(request, VACANT_NS))
			return false;
		out->error = KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
	}
	if (listing->fanout == NULL) {
		listing->fanout = kafka_fanout_create(request, &plan);
		for (uint32_t t = 0; t < topics->count; t++) {
			for (uint32_t p = 0; p < topics->all[t].count; p++) {
				kafka_fanout_add(listing->fanout, &topics->all[t].partitions[p],
						 NULL, NULL);
			}
		}
	}
	if (!kafka_fanout_run(listing->fanout))
		return false;
	list(request, in, out);
	return true;
}

/*
 * The offsets of consumer groups as JSON. Owns nothing. A reset resolves its
 * target in all partitions before it commits any, so a wrong target changes nothing. A crash during
 * the commit leaves some partitions changed, and the same reset can be repeated.
 */
#include "control/shared/cluster/consumer_groups.h"

#include "control/shared/base/clock.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/names.h"
#include "control/shared/cluster/loss.h"
#include "control/shared/cluster/positions.h"

#include "dataplane/client/quorate_groups.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

static int checked(struct ctl_groups_request *request, int error)
{
	if (error != QUORATE_OK) {
		(void)snprintf(request->problem, sizeof(request->problem), "%s", quorate_reason());
		request->cause = dp_admin_cause();
	}
	return error;
}

bool ctl_groups_is_position(const char *text)
{
	size_t digits = strspn(text, "0123456789");

	return digits != 0 && text[digits] == ':';
}

/* ---- lag ---- */

/* This machine's clock may be behind the cluster's. */
static uint64_t age_ms(uint64_t time_ns)
{
	uint64_t now_ms = ctl_clock_wall_ms();

	return time_ns != 0 ? now_ms - MIN(now_ms, time_ns / QR_MS) : 0;
}

static json_t *member_of(const struct quorate_group_offset *at)
{
	if (at->member == 0 || at->members == 0)
		return json_null();
	return at->member == QUORATE_MEMBER_KAFKA ? json_string("kafka")
						  : json_sprintf("%016" PRIx64, at->member);
}

#define PARTITION(X)                                                                               \
	X(WHOLE, partition, "", at->partition)                                                     \
	X(WHOLE, offset, "Committed: the next record that the group processes", at->offset)        \
	X(WHOLE, start, "Offset of the first kept record", at->start)                              \
	X(WHOLE, end, "One past the last committed record", at->end)                               \
	X(WHOLE, lag_records, "Kept records that the group has not processed",                     \
	  at->end - MIN(at->end, next))                                                            \
	X(WHOLE, lag_ms, "Age of the oldest of them; 0: there is none", age_ms(at->next_time_ns))  \
	X(WHOLE, lost_records, "Records that were deleted before the group processed them",        \
	  next - at->offset)                                                                       \
	X(TEXT, member,                                                                            \
	  "The id of the member that claimed the partition; 'kafka': the members are Kafka's "     \
	  "clients; null: none holds it",                                                          \
	  member_of(at), .none = true)                                                             \
	X(WHOLE, commit_ms, "Time of the last commit or claim, since 1970",                        \
	  at->commit_time_ns / QR_MS)
static const struct ctl_resource partition_resource = CTL_RESOURCE("ConsumerPartition", PARTITION);

/* The sums and maximums start at 0, and add_offset raises them. */
#define SUMMARY(X)                                                                                 \
	X(TEXT, log, "", listing->log)                                                             \
	X(TEXT, group, "", at->group)                                                              \
	X(WHOLE, members, "Live members. Readers over HTTP are not members", at->members)          \
	X(WHOLE, lag_records, "The sum over its partitions", 0)                                    \
	X(WHOLE, lag_ms, "The maximum over its partitions", 0)                                     \
	X(WHOLE, lost_records, "The sum over its partitions", 0)                                   \
	X(WHOLE, commit_ms, "The latest of its partitions", 0)
#define NAMED(X) SUMMARY(X) CTL_NAME_ROW(log) CTL_NAME_ROW(group)
const struct ctl_resource ctl_groups_summary = CTL_RESOURCE("ConsumerGroupSummary", NAMED);

#define GROUP(X)                                                                                   \
	X(TEXT, position, "Its offsets, as 'from' of a read takes them: 0:15,1:40", "")            \
	X(LIST, partitions, "Those in which the group has an offset", json_array(),                \
	  .of = &partition_resource)
#define GROUP_OR_PLANNED(X) GROUP(X) CTL_LOSS_ROW
const struct ctl_resource ctl_groups_group =
	CTL_RESOURCE("ConsumerGroup", GROUP_OR_PLANNED, .base = &ctl_groups_summary);

struct listing {
	const char *log;
	bool with_partitions;
	json_t *groups;
	json_t *last; /* the group of the previous offset; borrowed from `groups` */
};

static void add_group(struct listing *listing, const struct quorate_group_offset *at)
{
	json_t *object = json_object();

	SUMMARY(CTL_SET);
	if (listing->with_partitions) {
		GROUP(CTL_SET);
	}
	ctl_json_append(listing->groups, ctl_names_annotate(object));
	listing->last = object;
}

static void fold(json_t *group, const json_t *partition, const char *key, bool is_sum)
{
	uint64_t before = ctl_json_number(group, key);
	uint64_t value = ctl_json_number(partition, key);

	ctl_json_set(group, key, ctl_json_whole(is_sum ? before + value : MAX(before, value)));
}

static void add_offset(void *user, const struct quorate_group_offset *at)
{
	struct listing *listing = user;
	uint64_t next = MAX(at->offset, at->start);
	json_t *partition = CTL_OBJECT(PARTITION);

	if (strcmp(ctl_json_word(listing->last, "group"), at->group) != 0)
		add_group(listing, at);
	fold(listing->last, partition, "lag_records", true);
	fold(listing->last, partition, "lag_ms", false);
	fold(listing->last, partition, "lost_records", true);
	fold(listing->last, partition, "commit_ms", false);
	if (listing->with_partitions) {
		ctl_json_append(json_object_get(listing->last, "partitions"),
				json_incref(partition));
	}
	json_decref(partition);
}

int ctl_groups_list(struct ctl_groups_request *request, bool with_partitions, json_t *groups)
{
	struct listing listing = {request->log, with_partitions, groups, NULL};

	return checked(request, quorate_group_offsets(request->client, request->log, request->group,
						      add_offset, &listing));
}

static void set_position(json_t *group)
{
	const json_t *partition;
	char *text = NULL;
	size_t i;

	json_array_foreach(json_object_get(group, "partitions"), i, partition)
	{
		ctl_heap_add(&text, "%s%" PRIu64 ":%" PRIu64, i > 0 ? "," : "",
			     ctl_json_number(partition, "partition"),
			     ctl_json_number(partition, "offset"));
	}
	ctl_json_set(group, "position", json_string(text));
	free(text);
}

int ctl_groups_describe(struct ctl_groups_request *request, json_t **ret_group)
{
	json_t *groups = json_array();
	int error = ctl_groups_list(request, true, groups);

	request->is_group_missing = error == QUORATE_OK && json_array_size(groups) == 0;
	if (request->is_group_missing) {
		(void)snprintf(request->problem, sizeof(request->problem),
			       "log '%s' has no consumer group '%s': 'quorate consumer-group list "
			       "%s' lists them",
			       request->log, request->group, request->log);
		error = QUORATE_NOT_FOUND;
	} else if (error == QUORATE_OK) {
		*ret_group = json_incref(json_array_get(groups, 0));
		set_position(*ret_group);
	}
	json_decref(groups);
	return error;
}

/* ---- resets ---- */

#define MOVE(X)                                                                                    \
	X(WHOLE, partition, "", at.partition)                                                      \
	X(WHOLE, old_offset, "Null: the group had none here",                                      \
	  ctl_json_known(old != NULL, ctl_json_number(old, "offset")), .none = true)               \
	X(WHOLE, offset, "The new offset", offset)                                                 \
	X(WHOLE, start, "Offset of the first kept record", at.start)                               \
	X(WHOLE, end, "One past the last committed record", at.end)                                \
	X(WHOLE, lag_records, "From the new offset to the end", at.end - offset)
static const struct ctl_resource move_resource = CTL_RESOURCE("ConsumerOffsetChange", MOVE);

#define RESET(X)                                                                                   \
	X(TEXT, log, "", request->log)                                                             \
	X(TEXT, group, "", request->group)                                                         \
	X(FLAG, existed, "The group had an offset in some partition", group != NULL)               \
	X(WHOLE, members, "Live members; a reset needs 0", ctl_json_number(group, "members"))      \
	X(LIST, partitions, "", json_incref(moves), .of = &move_resource)
#define RESET_OR_PLANNED(X) RESET(X) CTL_LOSS_ROW
const struct ctl_resource ctl_groups_reset = CTL_RESOURCE("ConsumerGroupReset", RESET_OR_PLANNED);

static int add_moves(struct ctl_groups_request *request, const struct ctl_groups_target *target,
		     const struct ctl_positions *found, const json_t *group, json_t *moves)
{
	for (uint32_t i = 0; i < found->count; i++) {
		const struct quorate_position at = found->at[i];
		const json_t *old = ctl_json_find(json_object_get(group, "partitions"), "partition",
						  at.partition);
		uint64_t offset = target->kind == CTL_GROUPS_TO_START	 ? at.start
				  : target->kind == CTL_GROUPS_TO_OFFSET ? target->number
									 : at.next;

		/* If a trim has overtaken the reader, its next read shows the gap. */
		if (target->kind == CTL_GROUPS_TO_POSITION) {
			offset -= at.skipped;
		} else if (offset < at.start || offset > at.end) {
			(void)snprintf(request->problem, sizeof(request->problem),
				       "log '%s', partition %u has no offset %" PRIu64
				       ": give one from %" PRIu64 " to %" PRIu64,
				       request->log, at.partition, offset, at.start, at.end);
			return QUORATE_OUT_OF_RANGE;
		}
		ctl_json_append(moves, CTL_OBJECT(MOVE));
	}
	return QUORATE_OK;
}

int ctl_groups_plan(struct ctl_groups_request *request, const struct ctl_groups_target *target,
		    json_t **ret_plan)
{
	struct ctl_positions_query query = {
		request->log, target->partition,
		target->kind == CTL_GROUPS_TO_TIME ? target->number : UINT64_MAX,
		target->kind == CTL_GROUPS_TO_POSITION ? target->position : NULL};
	struct ctl_positions found = {0};
	json_t *groups = json_array();
	json_t *moves = json_array();
	int error = ctl_groups_list(request, true, groups);
	const json_t *group = json_array_get(groups, 0);

	if (error == QUORATE_OK)
		error = checked(request, ctl_positions_find(request->client, query, &found));
	if (error == QUORATE_OK)
		error = add_moves(request, target, &found, group, moves);
	if (error == QUORATE_OK)
		*ret_plan = CTL_OBJECT(RESET);
	free(found.at);
	json_decref(moves);
	json_decref(groups);
	return error;
}

int ctl_groups_check_idle(struct ctl_groups_request *request, const json_t *group)
{
	uint64_t members = ctl_json_number(group, "members");

	if (members == 0)
		return QUORATE_OK;
	(void)snprintf(request->problem, sizeof(request->problem),
		       "consumer group '%s' has %" PRIu64
		       " live member%s: stop all members first; one "
		       "that was killed counts until its lease or session ends",
		       request->group, members, members == 1 ? "" : "s");
	return QUORATE_LOCKED;
}

int ctl_groups_apply(struct ctl_groups_request *request, const json_t *plan)
{
	const json_t *moves = json_object_get(plan, "partitions");
	size_t count = json_array_size(moves);
	uint32_t *partitions = ctl_heap_take(count, sizeof(*partitions));
	uint64_t *offsets = ctl_heap_take(count, sizeof(*offsets));
	int error;

	for (size_t i = 0; i < count; i++) {
		partitions[i] = (uint32_t)ctl_json_number(json_array_get(moves, i), "partition");
		offsets[i] = ctl_json_number(json_array_get(moves, i), "offset");
	}
	error = checked(request, quorate_group_commit(request->client, request->log, request->group,
						      partitions, offsets, count));
	free(offsets);
	free(partitions);
	return error;
}

int ctl_groups_delete(struct ctl_groups_request *request)
{
	return checked(request,
		       quorate_group_delete(request->client, request->log, request->group));
}

/*
 * Owns the rows of a consumer group, and the two assignors that choose their targets. Nothing here
 * changes an owner. The assignors allocate nothing, so a full coordinator can still rebalance.
 */
#include "control/shared/kafka/coordinator/coordinator.h"

#include "consensus/base/assert.h"
#include "consensus/base/search.h"

#define BALANCE_PASSES_MAX 8 /* members with equal subscriptions need one */

/** The position after the last row of a topic. */
static uint32_t end_of(const struct kafka_consumer_group *table, qr_group topic)
{
	return QR_BISECT(i, table->row_count, table->rows[i].topic <= topic);
}

struct kafka_ownership *kafka_assignment_find(const struct kafka_group *group, qr_group topic,
					      uint32_t index)
{
	const struct kafka_consumer_group *table = &group->consumer;
	uint64_t at = (uint64_t)QR_SEARCH(table->rows, table->row_count, topic, topic) + index;

	return at < table->row_count && table->rows[at].topic == topic ? &table->rows[at] : NULL;
}

bool kafka_assignment_cover(struct kafka_group *group, struct kafka_topic_size topic)
{
	struct kafka_consumer_group *table = &group->consumer;
	struct kafka_ownership *rows = table->rows;
	uint32_t first = QR_SEARCH(rows, table->row_count, topic, topic.id);
	uint32_t end = end_of(table, topic.id);
	size_t count = (size_t)table->row_count - (end - first) + topic.partition_count;

	if (count <= table->row_count)
		return true;
	if (count > table->row_room) {
		rows = kafka_coordinator_resize(group->coordinator, rows,
						table->row_room * sizeof(*rows),
						count * sizeof(*rows));
		if (rows == NULL)
			return false;
		table->rows = rows;
		table->row_room = (uint32_t)count;
	}
	memmove(&rows[first + topic.partition_count], &rows[end],
		(table->row_count - end) * sizeof(*rows));
	for (uint32_t index = end - first; index < topic.partition_count; index++)
		rows[first + index] = (struct kafka_ownership){.topic = topic.id, .index = index};
	table->row_count = (uint32_t)count;
	return true;
}

bool kafka_assignment_subscribes(const struct kafka_member *member, qr_group topic)
{
	const struct kafka_consumer_member *state = &member->consumer;
	uint32_t at = QR_BISECT(i, state->topic_count, state->topics[i] < topic);

	return at < state->topic_count && state->topics[at] == topic;
}

/* ---- range ---- */

bool kafka_assignment_uses_range(const struct kafka_group *group)
{
	const struct kafka_member *member;
	int lead = 0;

	TAILQ_FOREACH (member, &group->members, link) {
		if (!member->consumer.is_upgraded)
			continue;
		lead += kafka_member_metadata(member, kafka_text(KAFKA_ASSIGNOR_RANGE)) != NULL;
		lead -= kafka_member_metadata(member, kafka_text(KAFKA_ASSIGNOR_UNIFORM)) != NULL;
	}
	return lead > 0;
}

/** Topics with the same size and subscribers are divided alike, so that members can join them. */
static void assign_ranges(struct kafka_group *group, struct kafka_ownership *rows, uint32_t count)
{
	struct kafka_member *member;
	uint32_t subscriber_count = 0;
	uint32_t at = 0;

	TAILQ_FOREACH (member, &group->members, link)
		subscriber_count += kafka_assignment_subscribes(member, rows->topic);
	TAILQ_FOREACH (member, &group->members, link) {
		if (!kafka_assignment_subscribes(member, rows->topic))
			continue;
		QR_ASSERT(subscriber_count != 0);
		for (uint32_t left = (count - at + subscriber_count - 1) / subscriber_count;
		     left != 0; left--)
			rows[at++].target = member;
		subscriber_count--;
	}
	QR_ASSERT(at == 0 || at == count);
}

/* ---- uniform ---- */

/** Give a row to the least loaded subscriber. Returns false if no load is below `limit`. */
static bool move(struct kafka_group *group, struct kafka_ownership *row, uint32_t limit)
{
	struct kafka_member *lightest = NULL;
	struct kafka_member *member;

	TAILQ_FOREACH (member, &group->members, link) {
		if (member->consumer.load < limit &&
		    kafka_assignment_subscribes(member, row->topic)) {
			lightest = member;
			limit = member->consumer.load;
		}
	}
	if (lightest == NULL)
		return false;
	if (row->target != NULL)
		row->target->consumer.load--;
	row->target = lightest;
	lightest->consumer.load++;
	return true;
}

/**
 * Try once to move each row to a member with at least two partitions fewer. The most loaded members
 * give first, which moves the fewest rows. Returns true if a row has moved.
 */
static bool balance(struct kafka_group *group)
{
	const struct kafka_member *member;
	bool has_moved = false;
	uint32_t highest = 0;
	uint32_t lowest = UINT32_MAX;

	TAILQ_FOREACH (member, &group->members, link) {
		highest = member->consumer.load > highest ? member->consumer.load : highest;
		lowest = member->consumer.load < lowest ? member->consumer.load : lowest;
	}
	for (uint32_t load = highest; load >= 2 && load - 2 >= lowest; load--) {
		KAFKA_EACH_OWNERSHIP (row, group) {
			if (row->is_marked || row->target == NULL ||
			    row->target->consumer.load != load)
				continue;
			row->is_marked = true;
			has_moved |= move(group, row, load - 1);
		}
	}
	KAFKA_EACH_OWNERSHIP (row, group)
		row->is_marked = false;
	return has_moved;
}

static void assign_uniformly(struct kafka_group *group)
{
	struct kafka_member *member;

	TAILQ_FOREACH (member, &group->members, link)
		member->consumer.load = 0;
	KAFKA_EACH_OWNERSHIP (row, group) {
		if (row->target != NULL)
			row->target->consumer.load++;
	}
	KAFKA_EACH_OWNERSHIP (row, group) {
		if (row->target == NULL)
			(void)move(group, row, UINT32_MAX);
	}
	for (int pass = 0; pass < BALANCE_PASSES_MAX && balance(group);)
		pass++;
}

void kafka_assignment_compute(struct kafka_group *group)
{
	struct kafka_consumer_group *table = &group->consumer;
	bool uses_range = kafka_assignment_uses_range(group);

	KAFKA_EACH_OWNERSHIP (row, group) {
		QR_ASSERT(!row->is_marked);
		if (row->target != NULL && !kafka_assignment_subscribes(row->target, row->topic))
			row->target = NULL;
	}
	if (!uses_range)
		assign_uniformly(group);
	for (uint32_t end = table->row_count; end != 0;) {
		uint32_t count = table->rows[end - 1].index + 1;
		struct kafka_ownership *rows = &table->rows[end - count];
		bool is_used = false;

		if (uses_range)
			assign_ranges(group, rows, count);
		for (uint32_t r = 0; r < count; r++)
			is_used |= rows[r].owner != NULL || rows[r].target != NULL;
		if (!is_used) {
			memmove(rows, rows + count, (table->row_count - end) * sizeof(*rows));
			table->row_count -= count;
		}
		end -= count;
	}
	if (table->row_count == 0)
		kafka_group_clear_ownerships(group);
}

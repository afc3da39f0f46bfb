/*
 * Owns the rows of a consumer group, and the two assignors that choose their targets. Nothing here
 * changes an owner. The assignors' memory is outside the budget, so a full coordinator can still
 * rebalance.
 *
 * Assigning blocks the loop that renews the homes' leases, so nothing here visits every member for
 * every row. A set of members is a bitmap, and the members' loads are stored as one set for each
 * binary digit. Finding the lightest or heaviest member of a set then takes one step for each digit
 * and each 64 members.
 */
#include "control/shared/kafka/coordinator/coordinator.h"

#include "consensus/base/assert.h"
#include "consensus/base/search.h"

#define WORDS_MAX (KAFKA_MEMBERS_MAX / 64)
#define DIGITS_MAX 32
#define NONE UINT32_MAX
/* Eight passes over the largest group. Members with equal subscriptions need one pass. */
#define BALANCED_ROWS_MAX (8u * 32768)

_Static_assert(KAFKA_MEMBERS_MAX % 64 == 0, "a set of members has whole words");

/** What the assignors know of a row. */
struct row_state {
	uint32_t topic; /* the position of its topic among the group's topics */
	uint32_t next;	/* the next row that this row's target can give away; or NONE */
};

struct member_state {
	struct kafka_member *member;
	uint32_t load;	/* the number of its target rows */
	uint32_t first; /* the first row that it can give away in this pass; or NONE */
};

/** One allocation holds this struct and its arrays. Members are numbered from the oldest on. */
struct assignor {
	struct kafka_consumer_group *table;
	uint32_t member_count;
	uint32_t word_count;  /* in a set of members */
	uint32_t digit_count; /* in the highest possible load */
	uint64_t step_count;
	uint64_t digits[DIGITS_MAX][WORDS_MAX]; /* the members in whose load the digit is 1 */
	uint64_t *subscribers;			/* a set for each topic */
	struct member_state *members;
	struct row_state *rows;
};

/* ---- rows ---- */

struct kafka_ownership *kafka_assignment_find(const struct kafka_group *group, qr_group topic,
					      uint32_t index)
{
	const struct kafka_consumer_group *table = &group->consumer;
	uint64_t at = (uint64_t)QR_SEARCH(table->rows, table->row_count, topic, topic) + index;

	return at < table->row_count && table->rows[at].topic == topic ? &table->rows[at] : NULL;
}

/** Count a topic's missing rows, and find where they belong among the first `count` rows. */
static uint32_t count_missing(const struct kafka_ownership *rows, uint32_t count,
			      struct kafka_topic_size topic, uint32_t *ret_end)
{
	uint32_t end = QR_BISECT(i, count, rows[i].topic <= topic.id);
	uint32_t known = end != 0 && rows[end - 1].topic == topic.id ? rows[end - 1].index + 1 : 0;

	*ret_end = end;
	return topic.partition_count > known ? topic.partition_count - known : 0;
}

bool kafka_assignment_cover(struct kafka_group *group, const struct kafka_topic_size *topics,
			    uint32_t topic_count)
{
	struct kafka_consumer_group *table = &group->consumer;
	struct kafka_ownership *rows = table->rows;
	uint32_t unmoved = table->row_count;
	size_t count = table->row_count;
	uint32_t end;

	for (uint32_t t = 0; t < topic_count; t++) {
		QR_ASSERT(t == 0 || topics[t - 1].id < topics[t].id);
		count += count_missing(rows, unmoved, topics[t], &end);
	}
	if (count > table->row_room) {
		rows = kafka_coordinator_resize(group->coordinator, rows,
						table->row_room * sizeof(*rows),
						count * sizeof(*rows));
		if (rows == NULL)
			return false;
		table->rows = rows;
		table->row_room = (uint32_t)count;
	}
	table->row_count = (uint32_t)count;
	/* Merge from the end, so that each row moves once. The rows from `count` on are final. */
	for (uint32_t t = topic_count; count != unmoved;) {
		const struct kafka_topic_size topic = topics[--t];
		uint32_t missing = count_missing(rows, unmoved, topic, &end);

		count -= unmoved - end;
		memmove(&rows[count], &rows[end], (unmoved - end) * sizeof(*rows));
		unmoved = end;
		for (uint32_t m = 1; m <= missing; m++) {
			rows[--count] = (struct kafka_ownership){
				.topic = topic.id, .index = topic.partition_count - m};
		}
	}
	return true;
}

/** Drop the topics that have neither owners nor targets. */
static void drop_unused(struct kafka_consumer_group *table)
{
	struct kafka_ownership *rows = table->rows;
	uint32_t count = 0;
	bool is_used = false;

	for (uint32_t r = 0; r < table->row_count; r++) {
		is_used |= rows[r].owner != NULL || rows[r].target != NULL;
		rows[count++] = rows[r];
		if (r + 1 == table->row_count || rows[r + 1].index == 0) {
			count -= is_used ? 0 : rows[r].index + 1;
			is_used = false;
		}
	}
	table->row_count = count;
}

bool kafka_assignment_subscribes(const struct kafka_member *member, qr_group topic)
{
	const struct kafka_consumer_member *state = &member->consumer;
	uint32_t at = QR_BISECT(i, state->topic_count, state->topics[i] < topic);

	return at < state->topic_count && state->topics[at] == topic;
}

/* ---- sets of members ---- */

static uint64_t bit_of(uint32_t member)
{
	return (uint64_t)1 << member % 64;
}

static uint32_t position_of(const struct kafka_member *member)
{
	return (uint32_t)member->consumer.position;
}

static uint64_t *subscribers_of(const struct assignor *assignor, uint32_t row)
{
	return &assignor->subscribers[(size_t)assignor->rows[row].topic * assignor->word_count];
}

/** Add a member to the subscribers of its topics. Its list and the rows have the same order. */
static void add_subscriber(struct assignor *assignor, const struct kafka_member *member,
			   const qr_group *topics, uint32_t topic_count)
{
	uint64_t *words = &assignor->subscribers[position_of(member) / 64];
	uint32_t at = 0;

	for (uint32_t t = 0; t < member->consumer.topic_count; t++) {
		qr_group topic = member->consumer.topics[t];

		if (at >= topic_count || topics[at] != topic)
			at = qr_search(topics, topic_count, sizeof(*topics), 0, topic);
		if (at < topic_count && topics[at] == topic)
			words[(size_t)at++ * assignor->word_count] |= bit_of(position_of(member));
	}
	assignor->step_count += member->consumer.topic_count;
}

/** Returns NULL if there is no memory. All loads are 0. */
static struct assignor *create_assignor(struct kafka_group *group)
{
	struct kafka_consumer_group *table = &group->consumer;
	uint32_t word_count = (group->member_count + 63) / 64;
	struct assignor *assignor;
	struct kafka_member *member;
	uint32_t topic_count = 0;
	size_t size_bytes;
	qr_group *topics;

	KAFKA_EACH_OWNERSHIP (row, group)
		topic_count += row->index == 0;
	size_bytes = sizeof(*assignor) + group->member_count * sizeof(struct member_state) +
		     table->row_count * sizeof(struct row_state) +
		     topic_count * (word_count * sizeof(uint64_t) + sizeof(*topics));
	assignor = group->coordinator->resize(NULL, 1, size_bytes);
	if (assignor == NULL)
		return NULL;
	memset(assignor, 0, size_bytes);
	assignor->table = table;
	assignor->word_count = word_count;
	assignor->digit_count = DIGITS_MAX - (uint32_t)__builtin_clz(table->row_count | 1);
	assignor->step_count = 1 + table->row_count;
	assignor->subscribers = (void *)(assignor + 1);
	assignor->members = (void *)(assignor->subscribers + (size_t)topic_count * word_count);
	assignor->rows = (void *)(assignor->members + group->member_count);
	topics = (void *)(assignor->rows + table->row_count);
	for (uint32_t r = 0, count = 0; r < table->row_count; r++) {
		if (table->rows[r].index == 0)
			topics[count++] = table->rows[r].topic;
		assignor->rows[r].topic = count - 1;
	}
	TAILQ_FOREACH (member, &group->members, link) {
		member->consumer.position = (int16_t)assignor->member_count;
		assignor->members[assignor->member_count++].member = member;
		add_subscriber(assignor, member, topics, topic_count);
	}
	QR_ASSERT(assignor->member_count == group->member_count);
	return assignor;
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
static void assign_ranges(struct assignor *assignor, uint32_t first, uint32_t end)
{
	const uint64_t *subscribers = subscribers_of(assignor, first);
	uint32_t subscriber_count = 0;
	uint32_t at = first;

	for (uint32_t w = 0; w < assignor->word_count; w++) {
		for (uint64_t bits = subscribers[w]; bits != 0; bits &= bits - 1)
			subscriber_count++;
	}
	assignor->step_count += assignor->word_count + subscriber_count;
	for (uint32_t w = 0; w < assignor->word_count; w++) {
		for (uint64_t bits = subscribers[w]; bits != 0 && at < end; bits &= bits - 1) {
			struct kafka_member *member =
				assignor->members[64 * w + (uint32_t)__builtin_ctzll(bits)].member;

			QR_ASSERT(subscriber_count != 0);
			for (uint32_t left = (end - at + subscriber_count - 1) / subscriber_count;
			     left != 0; left--)
				assignor->table->rows[at++].target = member;
			subscriber_count--;
		}
	}
	QR_ASSERT(at == first || at == end);
}

/* ---- uniform ---- */

static void set_load(struct assignor *assignor, uint32_t member, uint32_t load)
{
	for (uint32_t flips = assignor->members[member].load ^ load; flips != 0; flips &= flips - 1)
		assignor->digits[__builtin_ctz(flips)][member / 64] ^= bit_of(member);
	assignor->members[member].load = load;
}

/** The oldest of a set's lightest members, or of its heaviest ones. NONE if the set is empty. */
static uint32_t find_extreme(struct assignor *assignor, const uint64_t *set, bool is_heaviest)
{
	uint64_t inversion = is_heaviest ? 0 : UINT64_MAX;
	uint32_t best = NONE;
	uint32_t best_rank = 0;

	for (uint32_t w = 0; w < assignor->word_count; w++) {
		uint64_t left = set[w];
		uint32_t rank = 1;

		assignor->step_count += 1 + (left != 0 ? assignor->digit_count : 0);
		if (left == 0)
			continue;
		/* From the highest digit on, keep the members with the better digit, if any. */
		for (uint32_t d = assignor->digit_count; d-- > 0;) {
			uint64_t better = left & (assignor->digits[d][w] ^ inversion);

			left = better != 0 ? better : left;
			rank = rank << 1 | (better != 0);
		}
		if (rank > best_rank) {
			best_rank = rank;
			best = 64 * w + (uint32_t)__builtin_ctzll(left);
		}
	}
	return best;
}

/** Give a row to the least loaded subscriber. Returns false if no load is below `limit`. */
static bool move(struct assignor *assignor, uint32_t r, uint32_t limit)
{
	struct kafka_ownership *row = &assignor->table->rows[r];
	uint32_t to = find_extreme(assignor, subscribers_of(assignor, r), false);

	if (to == NONE || assignor->members[to].load >= limit)
		return false;
	if (row->target != NULL) {
		uint32_t from = position_of(row->target);

		set_load(assignor, from, assignor->members[from].load - 1);
	}
	row->target = assignor->members[to].member;
	set_load(assignor, to, assignor->members[to].load + 1);
	return true;
}

/**
 * Try once to move each row to a member with at least two partitions fewer. The most loaded members
 * give first, which moves the fewest rows. Returns true if a row has moved.
 */
static bool balance(struct assignor *assignor)
{
	const struct kafka_consumer_group *table = assignor->table;
	uint64_t donors[WORDS_MAX] = {0}; /* the members that have rows left to try */
	uint32_t lowest = UINT32_MAX;
	bool has_moved = false;
	uint32_t m;

	for (m = 0; m < assignor->member_count; m++) {
		assignor->members[m].first = NONE;
		lowest = assignor->members[m].load < lowest ? assignor->members[m].load : lowest;
	}
	for (uint32_t r = table->row_count; r-- > 0;) {
		if (table->rows[r].target == NULL)
			continue;
		m = position_of(table->rows[r].target);
		assignor->rows[r].next = assignor->members[m].first;
		assignor->members[m].first = r;
		donors[m / 64] |= bit_of(m);
	}
	assignor->step_count += assignor->member_count + table->row_count;
	while ((m = find_extreme(assignor, donors, true)) != NONE &&
	       assignor->members[m].load >= lowest + 2) {
		struct member_state *donor = &assignor->members[m];
		bool has_given = false;

		for (; donor->first != NONE && !has_given;
		     donor->first = assignor->rows[donor->first].next)
			has_given = move(assignor, donor->first, donor->load - 1);
		if (donor->first == NONE)
			donors[m / 64] &= ~bit_of(m);
		has_moved |= has_given;
	}
	return has_moved;
}

static void assign_uniformly(struct assignor *assignor)
{
	const struct kafka_consumer_group *table = assignor->table;

	for (uint32_t r = 0; r < table->row_count; r++) {
		if (table->rows[r].target != NULL) {
			uint32_t m = position_of(table->rows[r].target);

			set_load(assignor, m, assignor->members[m].load + 1);
		}
	}
	for (uint32_t r = 0; r < table->row_count; r++) {
		if (table->rows[r].target == NULL)
			(void)move(assignor, r, UINT32_MAX);
	}
	for (uint32_t count = 0; count < BALANCED_ROWS_MAX && balance(assignor);)
		count += table->row_count + assignor->member_count;
}

uint64_t kafka_assignment_compute(struct kafka_group *group)
{
	struct kafka_consumer_group *table = &group->consumer;
	struct assignor *assignor = create_assignor(group);
	uint64_t step_count;

	if (assignor == NULL)
		return 0;
	for (uint32_t r = 0; r < table->row_count; r++) {
		struct kafka_ownership *row = &table->rows[r];

		QR_ASSERT(!row->is_marked);
		if (row->target != NULL &&
		    (subscribers_of(assignor, r)[position_of(row->target) / 64] &
		     bit_of(position_of(row->target))) == 0)
			row->target = NULL;
	}
	if (kafka_assignment_uses_range(group)) {
		for (uint32_t end = table->row_count; end != 0;) {
			uint32_t first = end - 1 - table->rows[end - 1].index;

			assign_ranges(assignor, first, end);
			end = first;
		}
	} else {
		assign_uniformly(assignor);
	}
	step_count = assignor->step_count;
	group->coordinator->release(assignor);
	drop_unused(table);
	if (table->row_count == 0)
		kafka_group_clear_ownerships(group);
	return step_count;
}

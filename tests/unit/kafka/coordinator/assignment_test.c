/*
 * The assignors on seeded groups, and their work on the largest ones.
 */
#include "control/shared/kafka/coordinator/consumer.h"
#include "tests/unit/kafka/coordinator/rig.h"

#define PARTITIONS_MAX 32768u

static struct kafka_group *group;
static struct kafka_topic_size topics[PARTITIONS_MAX];
static uint32_t topic_count;
static uint32_t loads[KAFKA_MEMBERS_MAX];

static uint32_t draw(uint32_t bound)
{
	return (uint32_t)qr_prng_below(&rig.prng, bound);
}

/** The ids are distinct, in no order, and differ in all four bytes. Size 0 gives random sizes. */
static void begin(uint64_t seed, uint32_t count, uint32_t size)
{
	rig_init(seed);
	group = kafka_group_create(&rig.coordinator, kafka_text("g"));
	group->state = KAFKA_CONSUMER;
	topic_count = count;
	for (uint32_t t = 0; t < count; t++) {
		topics[t].id = (t + 1) * 2654435761u;
		topics[t].partition_count = size != 0 ? size : 1 + draw(draw(4) == 0 ? 100 : 6);
	}
}

/** Subscribe to `count` consecutive topics, as a regular expression would. */
static void subscribe(struct kafka_member *member, uint32_t first, uint32_t count)
{
	assert_true(kafka_consumer_resolve(member, &topics[first], count));
	assert_int_equal(member->consumer.topic_count, count);
}

static struct kafka_member *add_member(const char *assignor, uint32_t first, uint32_t count)
{
	static const uint8_t no_names[6];
	struct kafka_protocol protocol = {.name = kafka_text(assignor),
					  .metadata = {no_names, sizeof(no_names)}};
	const struct kafka_join_group_request join = {.protocols = {.at = &protocol, .count = 1}};
	struct kafka_member *member = kafka_member_create(&rig.coordinator, group, kafka_text("g"));

	assert_true(kafka_member_update(member, &join, kafka_text("client")));
	member->is_pending = false;
	member->consumer.is_upgraded = true;
	subscribe(member, first, count);
	return member;
}

static struct kafka_member *any_member(void)
{
	struct kafka_member *member = TAILQ_FIRST(&group->members);

	for (uint32_t left = draw(group->member_count); left != 0; left--)
		member = TAILQ_NEXT(member, link);
	return member;
}

static uint32_t *load_of(const struct kafka_member *member)
{
	return &loads[member->consumer.position];
}

static void count_loads(void)
{
	struct kafka_member *member;
	int16_t position = 0;

	memset(loads, 0, sizeof(loads));
	TAILQ_FOREACH (member, &group->members, link)
		member->consumer.position = position++;
	KAFKA_EACH_OWNERSHIP (row, group) {
		if (row->target != NULL)
			++*load_of(row->target);
	}
}

/** Exactly the subscribed partitions have rows, and no other subscriber has two rows fewer. */
static void expect_balance(void)
{
	uint32_t row_count = 0;

	count_loads();
	for (const struct kafka_topic_size *topic = topics; topic < topics + topic_count; topic++) {
		const struct kafka_member *member;
		uint32_t lowest = UINT32_MAX;

		TAILQ_FOREACH (member, &group->members, link) {
			if (*load_of(member) < lowest &&
			    kafka_assignment_subscribes(member, topic->id))
				lowest = *load_of(member);
		}
		for (uint32_t p = 0; lowest != UINT32_MAX && p < topic->partition_count; p++) {
			const struct kafka_ownership *row =
				kafka_assignment_find(group, topic->id, p);

			assert_int_equal(row->index, p);
			assert_true(kafka_assignment_subscribes(row->target, topic->id));
			assert_in_range(*load_of(row->target), lowest, lowest + 1);
			row_count++;
		}
	}
	assert_int_equal(group->consumer.row_count, row_count);
}

/** Assign, and return how many rows have lost their target. The owners record the old targets. */
static uint32_t count_moves(void)
{
	uint32_t count = 0;

	KAFKA_EACH_OWNERSHIP (row, group) {
		if (row->target != NULL && kafka_assignment_subscribes(row->target, row->topic))
			row->owner = row->target;
	}
	assert_int_not_equal(kafka_assignment_compute(group), 0);
	KAFKA_EACH_OWNERSHIP (row, group) {
		count += row->owner != NULL && row->owner != row->target;
		row->owner = NULL;
	}
	return count;
}

/** With equal subscriptions, members keep their share, and some of them one row more. */
static uint32_t count_needed_moves(void)
{
	uint32_t share = group->consumer.row_count / group->member_count;
	uint32_t spare = group->consumer.row_count % group->member_count;
	uint32_t count = 0;

	count_loads();
	for (uint32_t m = 0; m < group->member_count; m++) {
		if (loads[m] > share) {
			count += loads[m] - share - (spare != 0);
			spare -= spare != 0;
		}
	}
	return count;
}

/** Let members join and leave, and let a topic grow. */
static void change(bool are_equal)
{
	uint32_t t = draw(topic_count);

	for (uint32_t left = draw(3); left != 0 && group->member_count != 0; left--)
		kafka_consumer_remove(any_member());
	for (uint32_t left = 1 + draw(draw(10) == 0 ? 100 : 3); left != 0; left--) {
		uint32_t first = are_equal ? 0 : draw(topic_count);
		uint32_t count = are_equal ? topic_count : draw(topic_count - first + 1);

		if (!are_equal && group->member_count != 0 && draw(3) == 0) {
			subscribe(any_member(), first, count);
		} else {
			(void)add_member("uniform", first, count);
		}
	}
	topics[t].partition_count += draw(3);
	assert_true(kafka_assignment_cover(group, &topics[t], 1));
}

static void uniform_balances_and_moves_the_fewest_rows(void **state)
{
	(void)state;
	for (uint32_t seed = 0; seed < 600; seed += SEED_STEP) {
		bool are_equal = seed % 2 == 0;

		begin(seed, 1 + seed % 23, 0);
		for (int round = 0; round < 10; round++) {
			uint32_t needed;
			uint32_t moved;

			change(are_equal);
			needed = count_needed_moves();
			moved = count_moves();
			assert_true(!are_equal || moved == needed);
			expect_balance();
			assert_int_equal(count_moves(), 0);
		}
		rig_fini();
	}
}

static void range_gives_the_older_members_the_first_and_longer_ranges(void **state)
{
	const struct kafka_member *member;
	uint32_t position = 0;
	uint32_t index = 0;

	(void)state;
	begin(1, 2, 250);
	for (uint32_t m = 0; m < 200; m++)
		(void)add_member("range", m % 2, 1);
	assert_int_not_equal(kafka_assignment_compute(group), 0);
	TAILQ_FOREACH (member, &group->members, link) {
		for (int left = position % 2 != 0 ? 0 : position < 100 ? 3 : 2; left != 0; left--) {
			assert_ptr_equal(
				kafka_assignment_find(group, topics[0].id, index++)->target,
				member);
		}
		position++;
	}
	assert_int_equal(index, 250);
	rig_fini();
}

/** One member has all rows, and then others join, which subscribe to `width` topics each. */
static uint64_t count_steps(uint32_t partition_count, uint32_t size, uint32_t member_count,
			    uint32_t width)
{
	uint64_t step_count;

	begin(1, partition_count / size, size);
	(void)add_member("uniform", 0, topic_count);
	step_count = kafka_assignment_compute(group);
	for (uint32_t m = 1; m < member_count; m++)
		(void)add_member("uniform", m * (topic_count - width) / (member_count - 1), width);
	step_count += kafka_assignment_compute(group);
	if (width == topic_count)
		expect_balance();
	rig_fini();
	return step_count;
}

/* Each row takes at most three searches here, and a search at most 17 steps for each 64 members. */
static void the_work_grows_like_the_partitions(void **state)
{
	(void)state;
	for (uint32_t count = 2048; count <= PARTITIONS_MAX; count *= 4) {
		assert_in_range(count_steps(count, 1024, 2, count / 1024), count, 64 * count);
		assert_in_range(count_steps(count, 1, 2, count), count, 64 * count);
		assert_in_range(count_steps(count, 1024, KAFKA_MEMBERS_MAX, count / 1024), count,
				16 * 64 * count);
	}
}

/* Overlapping subscriptions pass rows along a chain of members, which takes the most passes. */
static void the_work_has_a_limit(void **state)
{
	(void)state;
	for (uint32_t width = 2; width <= 128; width *= 8) {
		assert_in_range(count_steps(PARTITIONS_MAX, 8, KAFKA_MEMBERS_MAX, width), 1,
				150000000);
	}
}

/* Without this, a subscription would move all rows once for each of its topics. */
static void a_subscription_adds_its_rows_at_once(void **state)
{
	(void)state;
	begin(1, PARTITIONS_MAX, 1);
	subscribe(add_member("uniform", 0, PARTITIONS_MAX / 2), 0, PARTITIONS_MAX);
	assert_in_range(rig.resize_count, 1, 10);
	assert_int_equal(count_moves(), 0);
	expect_balance();
	rig_fini();
}

static void targets_wait_for_memory(void **state)
{
	(void)state;
	begin(1, 1, 4);
	(void)add_member("uniform", 0, 1);
	rig.failure_percent = 100;
	assert_false(kafka_consumer_assign(group));
	assert_string_equal(kafka_consumer_state(group), "Assigning");
	rig.failure_percent = 0;
	assert_true(kafka_consumer_assign(group));
	expect_balance();
	rig_fini();
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(uniform_balances_and_moves_the_fewest_rows),
		cmocka_unit_test(range_gives_the_older_members_the_first_and_longer_ranges),
		cmocka_unit_test(the_work_grows_like_the_partitions),
		cmocka_unit_test(the_work_has_a_limit),
		cmocka_unit_test(a_subscription_adds_its_rows_at_once),
		cmocka_unit_test(targets_wait_for_memory),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

/*
 * The daemon that carries an operation out dies: before each of the things that it does, and so
 * after each of them, once and twice. Whatever was asked for ends as it does when nobody dies, and
 * no change of members is made a second time.
 */
#include "tests/unit/operations/stage.h"

#include "tests/unit/unit.h"

#include <stdlib.h>
#include <string.h>

#define LOOKS 400
#define SETTLE 4 /* looks, until those host a log who are its members */

enum scene {
	ALL_LIVE,
	ONE_DEAD,   /* node 3 */
	GOES_FIRST, /* likewise, and who comes in its place was a member before: it has to wait */
};

/* Asked for of logs "made" of nodes 1, 2, 3 and "wide", of two partitions on nodes 1 to 4. */
struct wish {
	const char *type;
	const char *args;
	enum scene scene;
};

/* What came of it. */
struct end {
	enum ctl_operation_state state;
	char text[CTL_STATE_TEXT_MAX + 1];
	unsigned changes;
	unsigned transfers;
	uint32_t group_count;
	struct qr_configuration members[STAGE_GROUPS];
	qr_nodes hosts[STAGE_GROUPS];
};

static struct end end_of(const struct ctl_operation *operation)
{
	struct end end = {.state = operation->state, .group_count = stage.group_count};

	(void)snprintf(end.text, sizeof(end.text), "%s", operation->text);
	stage.dies_in = 0;
	for (unsigned i = 0; i < SETTLE; i++)
		stage_look();
	end.changes = stage.changes;
	end.transfers = stage.transfers;
	for (uint32_t i = 0; i < stage.group_count; i++) {
		end.members[i] = stage.groups[i].now;
		end.hosts[i] = stage.groups[i].partition.replicas;
	}
	return end;
}

/*
 * @param first   the daemon dies before the first'th thing that it does; 0: it does not.
 * @param second  and the one after it.
 * @return whether both have.
 */
static bool carry_out(const struct wish *wish, unsigned first, unsigned second, struct end *ret_end)
{
	bool died;
	uint64_t id;

	stage_begin(6);
	(void)stage_make("made", 0xe);
	(void)stage_ask("log.create", "'name':'wide','placement':[[1,2,3,4],[1,2,3,4]]");
	stage_pass();
	for (uint32_t i = 0; i < stage.group_count && wish->scene == GOES_FIRST; i++)
		stage.groups[i].left = 0x60;
	if (wish->scene != ALL_LIVE)
		stage.up &= ~(qr_nodes)0x8;
	stage_pass();
	id = stage_ask(wish->type, "%s", wish->args);
	stage.dies_in = first;
	for (unsigned i = 0;
	     i < LOOKS && stage.dies_in > 0 &&
	     ctl_state_find_operation(stage.state, id)->state == CTL_OPERATION_RUNNING;
	     i++)
		stage_look();
	died = stage.dies_in == 0;
	if (died)
		stage.dies_in = second;
	*ret_end = end_of(stage_finish(id, LOOKS));
	stage_end();
	return died;
}

static void expect_same(const struct end *end, const struct end *wanted, unsigned first,
			unsigned second)
{
	if (end->state != wanted->state) {
		fail_msg("after deaths at %u and %u it ended otherwise: %s", first, second,
			 end->text);
	}
	assert_int_equal(end->group_count, wanted->group_count);
	for (uint32_t i = 0; i < end->group_count; i++) {
		if (!qr_configuration_equal(&end->members[i], &wanted->members[i])) {
			fail_msg("after deaths at %u and %u voters of group %u are %llx, not %llx",
				 first, second, i, (unsigned long long)end->members[i].voters,
				 (unsigned long long)wanted->members[i].voters);
		}
		assert_int_equal(end->hosts[i], wanted->hosts[i]);
	}
	if (end->changes != wanted->changes) {
		fail_msg("after deaths at %u and %u members were changed %u times, not %u", first,
			 second, end->changes, wanted->changes);
	}
}

static void expect_end(const char *type, const char *args, enum scene scene,
		       enum ctl_operation_state state)
{
	const struct wish wish = {type, args, scene};
	struct end wanted;
	struct end end;

	(void)carry_out(&wish, 0, 0, &wanted);
	if (wanted.state != state)
		fail_msg("it ended otherwise: %s", wanted.text);
	for (unsigned first = 1; carry_out(&wish, first, 0, &end); first++) {
		expect_same(&end, &wanted, first, 0);
		for (unsigned second = 1 + first % SEED_STEP; second < 8; second += SEED_STEP) {
			(void)carry_out(&wish, first, second, &end);
			expect_same(&end, &wanted, first, second);
		}
	}
}

static void expect_no_difference(const char *type, const char *args, enum scene scene)
{
	expect_end(type, args, scene, CTL_OPERATION_DONE);
}

static void expect_same_failure(const char *type, const char *args, enum scene scene)
{
	expect_end(type, args, scene, CTL_OPERATION_FAILED);
}

#define CHANGE(verb, rest) "'log':'wide','kept_up_ms':1000,'verb':'" verb "'," rest

static void an_addition_is_ended_by_another_daemon(void **state)
{
	(void)state;
	expect_no_difference("member.change", CHANGE("add", "'nodes':[5,6]"), ALL_LIVE);
	expect_no_difference("member.change", CHANGE("add", "'nodes':[5],'learner':true"),
			     ALL_LIVE);
}

static void a_removal_is_ended_by_another_daemon(void **state)
{
	(void)state;
	expect_no_difference("member.change", CHANGE("remove", "'nodes':[1,3]"), ALL_LIVE);
}

/* Whoever comes next sees that another one leads, and asks nobody a second time. */
static void a_hand_over_is_ended_by_another_daemon(void **state)
{
	struct end end;

	(void)state;
	for (unsigned death = 0; death < 8; death++) {
		(void)carry_out(
			&(struct wish){"member.change", "'log':'wide','verb':'transfer'", ALL_LIVE},
			death, 0, &end);
		assert_int_equal(end.state, CTL_OPERATION_DONE);
		assert_int_equal(end.transfers, 2);
	}
}

/* What cannot be done fails whoever looks, and changes as little. */
static void what_cannot_be_is_not_done_by_another_daemon(void **state)
{
	(void)state;
	expect_same_failure("member.change", CHANGE("replace", "'old':5,'nodes':[6]"), ALL_LIVE);
	expect_same_failure("member.change", CHANGE("replace", "'old':2,'nodes':[3]"), ALL_LIVE);
	expect_same_failure("member.change", CHANGE("remove", "'nodes':[1,2,3,4]"), ALL_LIVE);
	expect_same_failure("member.change", CHANGE("promote", "'nodes':[5]"), ALL_LIVE);
	expect_same_failure("member.change",
			    "'log':'made','verb':'add','nodes':[3,4],'learner':true", ALL_LIVE);
}

static void a_replacement_is_ended_by_another_daemon(void **state)
{
	(void)state;
	expect_no_difference("member.change", CHANGE("replace", "'old':3,'nodes':[5]"), ALL_LIVE);
	expect_no_difference("member.change", CHANGE("replace", "'old':3,'nodes':[5]"), ONE_DEAD);
}

static void a_replacement_whose_old_one_went_first_is_ended_by_another_daemon(void **state)
{
	(void)state;
	expect_no_difference("member.change", CHANGE("replace", "'old':3,'nodes':[5]"), GOES_FIRST);
	expect_no_difference("member.change",
			     "'log':'made','verb':'replace','old':3,'nodes':[5],'kept_up_ms':1000",
			     GOES_FIRST);
}

static void a_drain_is_ended_by_another_daemon(void **state)
{
	(void)state;
	expect_no_difference("node.drain", "'node':3", ALL_LIVE);
	expect_no_difference("node.drain", "'node':3", ONE_DEAD);
	expect_no_difference("node.drain", "'node':3", GOES_FIRST);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(an_addition_is_ended_by_another_daemon),
		cmocka_unit_test(a_removal_is_ended_by_another_daemon),
		cmocka_unit_test(a_hand_over_is_ended_by_another_daemon),
		cmocka_unit_test(what_cannot_be_is_not_done_by_another_daemon),
		cmocka_unit_test(a_replacement_is_ended_by_another_daemon),
		cmocka_unit_test(a_replacement_whose_old_one_went_first_is_ended_by_another_daemon),
		cmocka_unit_test(a_drain_is_ended_by_another_daemon),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

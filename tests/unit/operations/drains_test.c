/*
 * Whether a drain is done only when the node can be wiped: each test is a story on a small cluster
 * (stage.h). What a drain does otherwise is in operations_test.c. Nodes are bits: 0xe is 1,2,3.
 */
#include "tests/unit/operations/stage.h"

#include "consensus/base/prng.h"
#include "tests/unit/unit.h"

#include <stdio.h>
#include <string.h>

#define SOON 60 /* looks: half a minute */
#define LATE 400

static struct stage_group *made; /* log "made" of nodes 1, 2, 3 */

static int set_up(void **state)
{
	(void)state;
	stage_begin(5);
	made = stage_make("made", 0xe);
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	stage_end();
	return 0;
}

/* @param part  of its text */
static const struct ctl_operation *expect(uint64_t id, enum ctl_operation_state state,
					  const char *part)
{
	const struct ctl_operation *operation = stage_finish(id, LATE);

	if (operation->state != state || strstr(operation->text, part) == NULL)
		fail_msg("no '%s' at the end, or another end: %s", part, operation->text);
	return operation;
}

static uint64_t drain(qr_node node)
{
	return stage_ask("node.drain", "'node':%u", node);
}

/* ---- what a drain has to know of ---- */

/* The control log was lost, or restored older: nodes have records that it does not know of. */
static void a_log_that_is_not_known_is_not_passed_over(void **state)
{
	struct stage_group *lost = stage_make_unknown("lost", 0xe);

	(void)state;
	(void)expect(drain(3), CTL_OPERATION_FAILED, "'quorate log create lost --adopt'");
	assert_int_equal(lost->now.voters, 0xe);
	assert_int_equal(made->now.voters, 0x16);
}

/* Its daemon opens the log after the drain has begun. */
static void who_is_brought_in_while_it_is_drained_goes_again(void **state)
{
	for (unsigned looks = 0; looks < 12; looks++) {
		uint64_t change = stage_ask("member.change", "'log':'made','verb':'add',"
							     "'nodes':[4],'kept_up_ms':1000");
		uint64_t id;

		stage.idle = 0x10;
		for (unsigned i = 0; i < looks; i++)
			stage_look();
		id = drain(4);
		for (unsigned i = 0; i < 8; i++)
			stage_look();
		stage.idle = 0;
		(void)expect(change, CTL_OPERATION_DONE, "");
		(void)expect(id, CTL_OPERATION_DONE, "is a member of nothing");
		assert_false(qr_nodes_has(qr_configuration_members(&made->now), 4));
		for (unsigned i = 0; i < 3; i++)
			stage_look(); /* hosts are mended after two */
		assert_false(qr_nodes_has(made->partition.replicas, 4));
		tear_down(state);
		set_up(state);
	}
}

/* The change fails in the round in which the leader has taken it: what was seen before says
 * nothing of it. */
static void who_comes_in_by_a_change_that_failed_goes_again(void **state)
{
	unsigned failed = 0;

	for (unsigned lost = 50; lost < 70; lost++) {
		uint64_t change = stage_ask("member.change", "'log':'made','verb':'add',"
							     "'nodes':[4],'kept_up_ms':1000");
		uint64_t id = drain(4);

		stage.lost_requests = lost;
		stage.lost_answers = 1;
		failed += stage_finish(change, LATE)->state == CTL_OPERATION_FAILED;
		(void)expect(id, CTL_OPERATION_DONE, "is a member of nothing");
		assert_false(qr_nodes_has(qr_configuration_members(&made->now), 4));
		tear_down(state);
		set_up(state);
	}
	assert_in_range(failed, 1, 19);
}

/* What the nodes have told is older than the log. */
static void a_log_that_was_just_made_is_waited_for(void **state)
{
	struct stage_group *young = stage_make("young", 0x16);

	(void)state;
	stage.old_pictures = 5;
	(void)expect(drain(4), CTL_OPERATION_DONE, "is a member of nothing");
	assert_int_equal(young->now.voters, 0x26); /* 1, 2, 5 */
}

/* The node is to host it, and that is all that is known. */
static void a_log_that_nobody_tells_of_is_not_passed_over(void **state)
{
	struct stage_group *alone = stage_make("alone", 0x10);

	(void)state;
	stage.up &= ~(qr_nodes)0x10;
	stage.old_pictures = 2 * LATE;
	(void)expect(drain(4), CTL_OPERATION_FAILED, "no node reports it");
	assert_int_equal(alone->now.voters, 0x10);
}

/* ---- who takes a partition ---- */

static void who_is_damaged_takes_nothing(void **state)
{
	struct stage_group *events = &stage.groups[0]; /* nodes 4 and 5 are on standby */
	uint64_t id;

	(void)state;
	events->damaged = 0x10;
	id = drain(3);
	(void)expect(id, CTL_OPERATION_DONE, "is a member of nothing");
	assert_int_equal(events->now.voters, 0x26);
	assert_int_equal(events->now.learners, 0);
}

static void if_all_are_damaged_that_is_told(void **state)
{
	(void)state;
	stage.groups[0].damaged = 0x30;
	(void)expect(drain(3), CTL_OPERATION_FAILED, "could take it, and its replica is unhealthy");
}

/* A drain that says nothing for half a minute looks as if it hung. */
static void what_a_drain_waits_for_is_told_at_once(void **state)
{
	static const char wait[] = "partitions; events/0 has to wait: node 5 could take it, and "
				   "its replica is unhealthy";
	const struct ctl_operation *operation;
	unsigned looks = 0;
	uint64_t id;

	(void)state;
	stage.groups[0].damaged = 0x30;
	id = drain(3);
	do { /* the other log goes first */
		stage_look();
		operation = ctl_state_find_operation(stage.state, id);
	} while (strstr(operation->text, wait) == NULL && ++looks < SOON);
	assert_int_equal(operation->state, CTL_OPERATION_RUNNING);
	assert_non_null(strstr(operation->text, wait));
}

/* Whoever could not take it is no learner for ever. Every other time the drained node is dead, and
 * goes first, since those that come in its place were members before. */
static void another_one_takes_what_the_first_one_could_not(void **state)
{
	for (unsigned i = 0; i < 64; i++) {
		unsigned looks = i % 32;
		uint64_t id = drain(3);

		if (looks % 2 == 1) {
			made->left = 0x30;
			stage.up &= ~(qr_nodes)0x8;
		}
		for (unsigned look = 0; look < looks; look++)
			stage_look();
		stage.up &= ~(qr_nodes)0x10;
		if (i >= 32)
			stage_take_over(); /* the controller ran there */
		(void)expect(id, CTL_OPERATION_DONE, "is a member of nothing");
		assert_false(qr_nodes_has(made->now.voters, 3));
		assert_int_equal(qr_nodes_count(made->now.voters), 3);
		assert_int_equal(made->now.learners, 0);
		tear_down(state);
		set_up(state);
	}
}

/* Who could not take one partition is tried last for the next one. */
static void who_fails_once_holds_up_one_partition(void **state)
{
	struct stage_group *more[3];
	qr_ns begun = stage.now;
	uint64_t id;

	(void)state;
	for (unsigned i = 0; i < 3; i++) {
		const char name[] = {(char)('a' + i), '\0'};

		more[i] = stage_make(name, 0xe);
	}
	stage.idle = 0x10; /* node 4 opens nothing */
	id = drain(3);
	(void)expect(id, CTL_OPERATION_DONE, "is a member of nothing");
	for (unsigned i = 0; i < 3; i++)
		assert_int_equal(more[i]->now.voters, 0x26);
	assert_in_range(stage.now - begun, 0, 3 * CTL_STALL_TIMEOUT);
}

/* ---- how it ends ---- */

/* Whoever wipes a node after its drain has to be stopped. */
static void a_node_that_keeps_something_is_not_called_empty(void **state)
{
	(void)state;
	stage.nodes = stage.up = 0xe;
	(void)expect(drain(1), CTL_OPERATION_PARTIAL, "do not wipe it: 2 partitions stay on it");
	assert_int_equal(made->now.voters, 0xe);
	assert_int_not_equal(made->leader, 1);
}

/* Of two reasons that one is told which somebody can do something about. */
static void what_could_have_gone_is_told_first(void **state)
{
	(void)state;
	stage.nodes = stage.up = 0xe;
	(void)stage_make("lame", 0x6);
	stage.idle = 0x8;
	(void)expect(drain(1), CTL_OPERATION_FAILED, "such as lame/0: node 3 does not host it yet");
}

/* ---- many partitions ---- */

#define MANY (CTL_DRAIN_MOVES_MAX + 44)

static void make_many(unsigned count)
{
	for (unsigned i = 0; i < count; i++) {
		char name[16];

		(void)snprintf(name, sizeof(name), "many%u", i);
		(void)stage_ask("log.create", "'name':'%s','placement':[[1,2,3]]", name);
	}
	stage_pass();
}

/* The partitions that have a newcomer, and still have node 3. */
static unsigned count_moving(uint64_t *ret_bytes)
{
	unsigned count = 0;

	*ret_bytes = 0;
	for (uint32_t i = 0; i < stage.group_count; i++) {
		const struct stage_group *group = &stage.groups[i];
		qr_nodes members = qr_configuration_members(&group->now);

		if ((members & 0x30) != 0 && qr_nodes_has(members, 3)) {
			count++;
			*ret_bytes += group->last * 4096;
		}
	}
	return count;
}

static unsigned count_hosted(qr_node node)
{
	unsigned count = 0;

	for (uint32_t i = 0; i < stage.group_count; i++)
		count += qr_nodes_has(stage.groups[i].hosting, node);
	return count;
}

static void small_partitions_move_together_and_spread_out(void **state)
{
	unsigned most = 0;
	uint64_t bytes;
	uint64_t id;

	(void)state;
	stage.quiet = true;
	make_many(MANY);
	id = drain(3);
	for (unsigned look = 0; look < SOON; look++) {
		unsigned moving = count_moving(&bytes);

		most = moving > most ? moving : most;
		stage_look();
	}
	assert_int_equal(ctl_state_find_operation(stage.state, id)->state, CTL_OPERATION_DONE);
	assert_int_equal(most, CTL_DRAIN_MOVES_MAX);
	assert_int_equal(count_hosted(3), 1); /* the log of the configuration file */
	assert_in_range(count_hosted(4), MANY / 2 - 2, MANY / 2 + 3);
}

/* Sizes from nothing to twice the bound; the controller changes at random. */
static void the_bytes_that_move_at_once_are_bounded(void **state)
{
	for (uint64_t seed = 1; seed <= 20; seed += SEED_STEP) {
		const struct ctl_operation *operation;
		struct qr_prng prng;

		qr_prng_init(&prng, seed);
		stage.quiet = true;
		make_many(12);
		for (uint32_t i = 0; i < stage.group_count; i++) {
			struct stage_group *group = &stage.groups[i];

			group->last += (2 * CTL_DRAIN_BYTES_MAX / 4096) >> qr_prng_below(&prng, 8);
			group->match[1] = group->match[2] = group->match[3] = group->last;
		}
		operation = ctl_state_find_operation(stage.state, drain(3));
		for (unsigned i = 0; i < 2 * LATE && operation->state == CTL_OPERATION_RUNNING;
		     i++) {
			uint64_t bytes;

			stage_look();
			if (count_moving(&bytes) > 1)
				assert_in_range(bytes, 0, CTL_DRAIN_BYTES_MAX);
			if (qr_prng_below(&prng, 20) == 0)
				stage_take_over();
		}
		assert_int_equal(operation->state, CTL_OPERATION_DONE);
		tear_down(state);
		set_up(state);
	}
}

/* No other node can take a replica, so only the leaders move. */
static void many_leaders_move_in_a_few_looks(void **state)
{
	(void)state;
	stage.nodes = stage.up = 0xe;
	make_many(MANY);
	assert_int_equal(stage_finish(drain(1), 6)->state, CTL_OPERATION_PARTIAL);
	assert_int_equal(stage.transfers, stage.group_count);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(a_log_that_is_not_known_is_not_passed_over),
		TEST(who_is_brought_in_while_it_is_drained_goes_again),
		TEST(who_comes_in_by_a_change_that_failed_goes_again),
		TEST(a_log_that_was_just_made_is_waited_for),
		TEST(a_log_that_nobody_tells_of_is_not_passed_over),
		TEST(who_is_damaged_takes_nothing),
		TEST(if_all_are_damaged_that_is_told),
		TEST(what_a_drain_waits_for_is_told_at_once),
		TEST(another_one_takes_what_the_first_one_could_not),
		TEST(who_fails_once_holds_up_one_partition),
		TEST(a_node_that_keeps_something_is_not_called_empty),
		TEST(what_could_have_gone_is_told_first),
		TEST(small_partitions_move_together_and_spread_out),
		TEST(the_bytes_that_move_at_once_are_bounded),
		TEST(many_leaders_move_in_a_few_looks),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

/*
 * Operations, as the daemon that drives carries them out: each test is a story on a small cluster
 * (stage.h), in which something goes wrong. Nodes are bits: 0xe is 1,2,3.
 */
#include "tests/unit/operations/stage.h"

#include "tests/unit/unit.h"

#include <stdlib.h>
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

static void expect_text(const struct ctl_operation *operation, const char *part)
{
	if (strstr(operation->text, part) == NULL)
		fail_msg("'%s' is not in: %s", part, operation->text);
}

static void expect_end(const struct ctl_operation *operation, enum ctl_operation_state state)
{
	if (operation->state != state)
		fail_msg("it ended otherwise: %s", operation->text);
}

static void expect_members(const struct stage_group *group, qr_nodes voters, qr_nodes learners)
{
	assert_int_equal(group->now.voters, voters);
	assert_int_equal(group->now.voters_outgoing, 0);
	assert_int_equal(group->now.learners, learners);
}

/* Hosts are mended after two looks. */
static void expect_hosts(const struct stage_group *group, qr_nodes hosts)
{
	for (unsigned looks = 0; looks < 3; looks++)
		stage_look();
	stage_pass();
	assert_int_equal(group->partition.replicas, hosts);
	assert_int_equal(group->hosting, hosts);
}

static uint64_t add_four(void)
{
	return stage_ask("member.change",
			 "'log':'made','verb':'add','nodes':[4],'kept_up_ms':1000");
}

static uint64_t replace_three(void)
{
	return stage_ask("member.change",
			 "'log':'made','verb':'replace','old':3,'nodes':[4],'kept_up_ms':1000");
}

/* Who comes in its place was a member before, so it gets its vote only once the dead one is none
 * any more. */
static uint64_t drain_dead_three(void)
{
	made->left = 0x30;
	stage.up &= ~(qr_nodes)0x8;
	return stage_ask("node.drain", "'node':3");
}

/* ---- what is asked for ---- */

static void a_voter_is_added(void **state)
{
	(void)state;
	expect_end(stage_finish(add_four(), SOON), CTL_OPERATION_DONE);
	expect_members(made, 0x1e, 0);
	expect_hosts(made, 0x1e);
}

static void who_is_replaced_gives_up_its_replica(void **state)
{
	(void)state;
	expect_end(stage_finish(replace_three(), SOON), CTL_OPERATION_DONE);
	expect_members(made, 0x16, 0);
	expect_hosts(made, 0x16);
}

static void a_dead_node_is_replaced(void **state)
{
	(void)state;
	stage.up &= ~(qr_nodes)0x8;
	expect_end(stage_finish(replace_three(), SOON), CTL_OPERATION_DONE);
	expect_members(made, 0x16, 0);
	stage.up = stage.nodes;
	expect_hosts(made, 0x16);
}

static void a_leader_is_moved(void **state)
{
	uint64_t id = stage_ask("member.change", "'log':'made','verb':'transfer','leader':3");

	(void)state;
	expect_end(stage_finish(id, SOON), CTL_OPERATION_DONE);
	assert_int_equal(made->leader, 3);
}

/* "Any other one leads" is reached once, whoever looks. */
static void a_leader_is_moved_once_by_two_daemons(void **state)
{
	uint64_t id = stage_ask("member.change", "'log':'made','verb':'transfer'");
	qr_node before = made->leader;

	(void)state;
	stage.lost_outcomes = 2; /* its notes are kept all the same */
	while (made->leader == before)
		stage_look();
	stage_take_over();
	expect_end(stage_finish(id, SOON), CTL_OPERATION_DONE);
	assert_int_equal(stage.transfers, 1);
}

/* What is told of it stays in the control log for ever. */
static void a_long_fill_makes_few_records(void **state)
{
	unsigned before;
	uint64_t id;

	(void)state;
	for (qr_node node = 1; node <= 3; node++)
		made->match[node] = 1000000;
	made->last = 1000000;
	before = stage.number;
	id = add_four();
	expect_end(stage_finish(id, 2000), CTL_OPERATION_DONE);
	assert_in_range(stage.number - before, 10, 40);
}

/* ---- what is lost on the way ---- */

static void a_step_whose_answer_was_lost_is_not_done_twice(void **state)
{
	(void)state;
	stage.lost_answers = 2;
	stage.lost_outcomes = 3;
	expect_end(stage_finish(replace_three(), SOON), CTL_OPERATION_DONE);
	expect_members(made, 0x16, 0);
	expect_hosts(made, 0x16);
	assert_int_equal(stage.changes, 2); /* a learner, and the change of voters */
}

static void a_step_that_was_lost_is_asked_for_again(void **state)
{
	(void)state;
	stage.lost_requests = 5;
	stage.lost_records = 5;
	expect_end(stage_finish(replace_three(), SOON), CTL_OPERATION_DONE);
	expect_hosts(made, 0x16);
}

static void a_leader_gets_time_to_learn_of_a_new_host(void **state)
{
	(void)state;
	stage.stale_hosts = 3;
	expect_end(stage_finish(replace_three(), SOON), CTL_OPERATION_DONE);
	expect_members(made, 0x16, 0);
}

/* Node 5 does not vote. Of two voters a third one would look as if it had been missing. */
static void what_has_failed_does_not_go_on_while_that_is_recorded(void **state)
{
	struct stage_group *two = stage_make("two", 0x6);
	uint64_t id = stage_ask("member.change", "'log':'two','verb':'replace','old':5,"
						 "'nodes':[4],'kept_up_ms':1000");

	(void)state;
	stage.lost_records = 1;
	expect_end(stage_finish(id, SOON), CTL_OPERATION_FAILED);
	expect_members(two, 0x6, 0);
	assert_int_equal(stage.changes, 0);
}

/* Whoever takes over has seen nothing, and goes on. */
static void a_daemon_is_followed_at_any_step(void **state)
{
	(void)state;
	for (unsigned looks = 0; looks < 12; looks++) {
		uint64_t id = replace_three();

		for (unsigned i = 0; i < looks; i++)
			stage_look();
		stage_take_over();
		expect_end(stage_finish(id, SOON), CTL_OPERATION_DONE);
		expect_members(made, 0x16, 0);
		expect_hosts(made, 0x16);
		id = stage_ask("member.change", "'log':'made','verb':'replace','old':4,'nodes':[3],"
						"'kept_up_ms':1000");
		expect_end(stage_finish(id, SOON), CTL_OPERATION_DONE);
		expect_hosts(made, 0xe);
	}
}

/* A control log that was restored as it was earlier has what ran then: that has ended since, and
 * perhaps been undone. */
static void what_nobody_has_told_of_for_long_is_not_carried_out(void **state)
{
	uint64_t change = stage_ask("member.change", "'log':'made','verb':'remove','nodes':[3]");
	uint64_t drain = stage_ask("node.drain", "'node':2");

	(void)state;
	stage.now += CTL_ABANDONED_MS * 1000000;
	stage_start_anew();
	expect_end(stage_finish(change, SOON), CTL_OPERATION_FAILED);
	expect_text(stage_finish(drain, SOON), "restored");
	expect_members(made, 0xe, 0);
	assert_int_equal(stage.changes, 0);
}

/* Whoever was asked has a clock that is far behind that of the controller. */
static void what_is_asked_of_this_controller_is_not_old(void **state)
{
	uint64_t id;

	(void)state;
	stage_start_anew();
	stage.ahead_ms = CTL_ABANDONED_MS;
	id = add_four();
	expect_end(stage_finish(id, SOON), CTL_OPERATION_DONE);
}

/* It saw the operation begin, and goes by its own measure of time. */
static void a_clock_that_is_ahead_ends_nothing_that_it_takes_over(void **state)
{
	uint64_t change = add_four();
	uint64_t drain = stage_ask("node.drain", "'node':2");

	(void)state;
	stage_look();
	stage_take_over();
	stage.ahead_ms = CTL_ABANDONED_MS;
	expect_end(stage_finish(change, SOON), CTL_OPERATION_DONE);
	expect_end(stage_finish(drain, SOON), CTL_OPERATION_DONE);
}

/* It has heard only what was told of it last. */
static void a_clock_that_is_ahead_ends_nothing_that_was_told_of_since_it_runs(void **state)
{
	uint64_t id = add_four();

	(void)state;
	stage_start_anew();
	(void)stage_ask("operation.step", "'operation':%llu,'text':'under way'",
			(unsigned long long)id);
	stage_take_over();
	stage.ahead_ms = CTL_ABANDONED_MS;
	expect_end(stage_finish(id, SOON), CTL_OPERATION_DONE);
}

/* However long it has run: somebody has told of it until a moment ago. */
static void what_was_told_of_lately_is_carried_on(void **state)
{
	uint64_t id;

	(void)state;
	for (qr_node node = 1; node <= 3; node++)
		made->match[node] = 8000000;
	made->last = 8000000;
	id = add_four();
	while (stage.now / 1000000 - ctl_state_find_operation(stage.state, id)->begun_ms <
	       CTL_ABANDONED_MS)
		stage_look();
	assert_int_equal(made->now.learners, 0x10);
	stage_take_over();
	expect_end(stage_finish(id, 20000), CTL_OPERATION_DONE);
	expect_members(made, 0x1e, 0);
}

/* ---- what does not come to its end ---- */

static void who_never_joined_hosts_nothing(void **state)
{
	const struct ctl_operation *operation;

	(void)state;
	stage.lost_requests = 1000; /* no change reaches the leader */
	operation = stage_finish(add_four(), LATE);
	expect_end(operation, CTL_OPERATION_FAILED);
	expect_members(made, 0xe, 0);
	expect_hosts(made, 0xe);
}

static void who_never_opened_it_is_not_to_host_it(void **state)
{
	const struct ctl_operation *operation;

	(void)state;
	stage.up &= ~(qr_nodes)0x10;
	operation = stage_finish(add_four(), LATE);
	expect_end(operation, CTL_OPERATION_FAILED);
	expect_text(operation, "node 4 does not host it yet");
	expect_hosts(made, 0xe);
	stage.up = stage.nodes;
	expect_hosts(made, 0xe);
}

/* A learner is a member: it stays, and the text says how to end that. */
static void who_vanishes_while_it_is_filled_stays_a_learner(void **state)
{
	const struct ctl_operation *operation;
	uint64_t id = replace_three();

	(void)state;
	while (made->now.learners == 0)
		stage_look();
	stage.up &= ~(qr_nodes)0x10;
	operation = stage_finish(id, LATE);
	expect_end(operation, CTL_OPERATION_FAILED);
	expect_text(operation, "'quorate member remove made 4'");
	expect_members(made, 0xe, 0x10);
	stage.up = stage.nodes;
	expect_hosts(made, 0x1e);
}

/* The dead one had to go first, so the same command would replace nobody. */
static void go_on_as_an_addition(bool taken_over)
{
	const struct ctl_operation *operation;
	uint64_t id;

	made->left = 0x10;
	stage.up &= ~(qr_nodes)0x8;
	id = replace_three();
	while (made->now.voters != 0x6 || made->now.voters_outgoing != 0)
		stage_look();
	stage.up &= ~(qr_nodes)0x10;
	if (taken_over)
		stage_take_over();
	operation = stage_finish(id, LATE);
	expect_end(operation, CTL_OPERATION_FAILED);
	expect_text(operation, "'quorate member add made 4' then continues");
	stage.up |= 0x10;
	expect_end(stage_finish(add_four(), SOON), CTL_OPERATION_DONE);
	expect_members(made, 0x16, 0);
}

static void a_replacement_without_an_old_one_goes_on_as_an_addition(void **state)
{
	go_on_as_an_addition(false);
	tear_down(state);
	set_up(state);
	go_on_as_an_addition(true);
}

/* The dead one is gone, and nobody votes in its place. */
static void a_cancelled_replacement_says_who_is_missing(void **state)
{
	const struct ctl_operation *operation;
	uint64_t id;

	(void)state;
	made->left = 0x10;
	stage.up &= ~(qr_nodes)0x8;
	id = replace_three();
	while (made->now.voters != 0x6 || made->now.voters_outgoing != 0)
		stage_look();
	stage_take_over();
	(void)stage_ask("operation.cancel", "'operation':%llu", (unsigned long long)id);
	operation = stage_finish(id, SOON);
	expect_end(operation, CTL_OPERATION_CANCELLED);
	expect_text(operation, "made/0 has one voter fewer");
	expect_text(operation, "'quorate member add made 4'");
}

static void cancelled_at_any_step_it_leaves_nobody_without_a_reason(void **state)
{
	(void)state;
	for (unsigned looks = 0; looks < 14; looks++) {
		uint64_t id = replace_three();

		for (unsigned i = 0; i < looks; i++)
			stage_look();
		if (ctl_state_find_operation(stage.state, id)->state == CTL_OPERATION_RUNNING) {
			(void)stage_ask("operation.cancel", "'operation':%llu",
					(unsigned long long)id);
			if (looks % 2 == 1)
				stage_take_over();
		}
		(void)stage_finish(id, LATE);
		assert_true(made->committed);
		assert_int_equal(made->now.voters_outgoing, 0);
		expect_hosts(made, qr_configuration_members(&made->now));
		tear_down(state);
		set_up(state);
	}
}

/* ---- two at once ---- */

static void a_drain_waits_for_a_change_of_the_same_log(void **state)
{
	uint64_t change = stage_ask("member.change",
				    "'log':'made','verb':'add','nodes':[4],'kept_up_ms':10000");
	uint64_t drain = stage_ask("node.drain", "'node':3");

	(void)state;
	expect_end(stage_finish(change, SOON), CTL_OPERATION_DONE);
	expect_end(stage_finish(drain, SOON), CTL_OPERATION_DONE);
	expect_members(made, 0x36, 0); /* 1, 2, 4, 5 */
	expect_hosts(made, 0x36);
}

/* With one partition on nodes 1, 2 and 3, and the other one on 1, 2 and 4. */
static void who_is_no_voter_everywhere_is_replaced_nowhere(void **state)
{
	const struct ctl_operation *operation;
	struct stage_group *second;

	(void)state;
	(void)stage_ask("log.create",
			"'name':'orders','partitions':2,'placement':[[1,2,3],[1,2,4]]");
	stage_pass();
	second = &stage.groups[stage.group_count - 1];
	expect_members(second, 0x16, 0);
	operation = stage_finish(
		stage_ask("member.change", "'log':'orders','verb':'replace','old':3,'nodes':[5]"),
		SOON);
	expect_end(operation, CTL_OPERATION_FAILED);
	expect_text(operation, "orders/1: node 3 is not a member");
	expect_members(&stage.groups[stage.group_count - 2], 0xe, 0);
	expect_members(second, 0x16, 0);
}

/* What is told last is not what was done last. */
static void the_end_tells_of_all_partitions(void **state)
{
	const struct ctl_operation *operation;

	(void)state;
	(void)stage_ask("log.create", "'name':'orders','placement':[[1,2,3],[1,2,3]]");
	stage_pass();
	operation = stage_finish(stage_ask("member.change", "'log':'orders','verb':'replace',"
							    "'old':3,'nodes':[5]"),
				 SOON);
	expect_end(operation, CTL_OPERATION_DONE);
	expect_text(operation, "orders: node 5 votes in the place of node 3 in all 2 partitions");
	operation = stage_finish(
		stage_ask("member.change", "'log':'orders','verb':'remove','nodes':[1,2]"), SOON);
	expect_text(operation, "nodes 1,2 are no longer members in all 2 partitions");
}

static void a_failure_tells_of_what_was_done(void **state)
{
	const struct ctl_operation *operation;

	(void)state;
	(void)stage_ask("log.create", "'name':'orders','placement':[[1,2,3],[3,4]]");
	stage_pass();
	stage.up &= ~(qr_nodes)0x10;
	operation = stage_finish(
		stage_ask("member.change", "'log':'orders','verb':'remove','nodes':[3]"), LATE);
	expect_end(operation, CTL_OPERATION_FAILED);
	expect_text(operation, "node 3 is no longer a member in 1 of 2 partitions; orders/1: ");
}

static void who_was_replaced_is_not_replaced_again(void **state)
{
	uint64_t id;

	(void)state;
	expect_end(stage_finish(replace_three(), SOON), CTL_OPERATION_DONE);
	id = stage_ask("member.change", "'log':'made','verb':'replace','old':3,'nodes':[5]");
	expect_end(stage_finish(id, SOON), CTL_OPERATION_FAILED);
	expect_members(made, 0x16, 0);
}

/* Each of them takes somebody in, and only one of them can put that one in the old one's place. */
static void a_drain_and_a_replacement_make_no_voter_more(void **state)
{
	(void)state;
	for (unsigned looks = 0; looks < 16; looks++) {
		uint64_t drain = stage_ask("node.drain", "'node':3");
		uint64_t change;

		for (unsigned i = 0; i < looks; i++)
			stage_look();
		change = stage_ask("member.change", "'log':'made','verb':'replace','old':3,"
						    "'nodes':[5],'kept_up_ms':1000");
		(void)stage_finish(change, LATE);
		expect_end(stage_finish(drain, LATE), CTL_OPERATION_DONE);
		assert_int_equal(qr_nodes_count(made->now.voters), 3);
		assert_false(qr_nodes_has(made->now.voters, 3));
		tear_down(state);
		set_up(state);
	}
}

/* ---- drains ---- */

static void a_drained_node_bears_nothing(void **state)
{
	struct stage_group *events = &stage.groups[0];
	uint64_t id = stage_ask("node.drain", "'node':1");

	(void)state;
	expect_end(stage_finish(id, SOON), CTL_OPERATION_DONE);
	assert_false(qr_nodes_has(events->now.voters, 1));
	assert_false(qr_nodes_has(made->now.voters, 1));
	assert_int_equal(qr_nodes_count(events->now.voters), 3);
	assert_int_equal(qr_nodes_count(made->now.voters), 3);
	assert_int_not_equal(made->leader, 1);
	expect_hosts(made, made->now.voters);
}

static void a_partition_that_nobody_can_take_stays(void **state)
{
	const struct ctl_operation *operation;

	(void)state;
	stage.nodes = stage.up = 0xe;
	operation = stage_finish(stage_ask("node.drain", "'node':1"), SOON);
	expect_end(operation, CTL_OPERATION_PARTIAL);
	expect_text(operation, "2 partitions stay on it");
	expect_members(made, 0xe, 0);
	assert_int_not_equal(made->leader, 1);
}

static void who_misses_a_look_can_take_a_partition_later(void **state)
{
	uint64_t id = stage_ask("node.drain", "'node':1");

	(void)state;
	stage.up = 0xe;
	for (unsigned looks = 0; looks < 10; looks++)
		stage_look();
	stage.up = stage.nodes;
	expect_end(stage_finish(id, SOON), CTL_OPERATION_DONE);
	assert_false(qr_nodes_has(made->now.voters, 1));
}

static void who_is_away_for_long_is_told_of(void **state)
{
	const struct ctl_operation *operation;

	(void)state;
	stage.up = 0xe;
	operation = stage_finish(stage_ask("node.drain", "'node':1"), LATE);
	expect_end(operation, CTL_OPERATION_FAILED);
	expect_text(operation, "node 4 could take it, and does not answer");
	expect_members(made, 0xe, 0);
}

/* Its machine would be wiped, and with it perhaps the last copy. */
static void a_drain_is_not_done_while_nobody_answers_for_a_partition(void **state)
{
	const struct ctl_operation *operation;
	struct stage_group *lame = stage_make("lame", 0x30); /* 4, 5 */

	(void)state;
	stage.up &= ~(qr_nodes)0x30;
	operation = stage_finish(stage_ask("node.drain", "'node':4"), LATE);
	expect_end(operation, CTL_OPERATION_FAILED);
	expect_text(operation, "lame/0");
	expect_members(lame, 0x30, 0);
}

/* A plan says so beforehand. */
static void a_partition_without_a_leader_is_part_of_the_plan(void **state)
{
	struct stage_group *lame = stage_make("lame", 0x30); /* 4, 5 */
	struct ctl_picture *picture;
	struct ctl_round round = {.daemon = &stage.daemon};

	(void)state;
	stage.up &= ~(qr_nodes)0x30;
	stage_pass();
	round.picture = picture = stage_picture();
	for (uint32_t i = 0; i < picture->members.count; i++) {
		const struct ctl_member_view *view = &picture->members.views[i];

		if (view->group != lame->partition.group)
			continue;
		assert_true(ctl_drain_concerns(&round, view, 4));
		assert_false(ctl_drain_concerns(&round, view, 1));
	}
	stage_drop(picture);
}

static void a_learner_that_somebody_wants_stays_one(void **state)
{
	uint64_t id = stage_ask("member.change", "'log':'made','verb':'add','nodes':[4],"
						 "'learner':true");

	(void)state;
	expect_end(stage_finish(id, SOON), CTL_OPERATION_DONE);
	expect_end(stage_finish(stage_ask("node.drain", "'node':3"), SOON), CTL_OPERATION_DONE);
	expect_members(made, 0x26, 0x10); /* 1, 2, 5 */
}

static void learn(qr_node node)
{
	uint64_t id = stage_ask("member.change",
				"'log':'made','verb':'add','nodes':[%u],'learner':true", node);

	expect_end(stage_finish(id, SOON), CTL_OPERATION_DONE);
}

/* No quorum counts it, so nobody has to come in its place. */
static void a_learner_on_a_drained_node_is_removed(void **state)
{
	const struct ctl_operation *operation;

	(void)state;
	learn(4);
	stage.groups[0].now.voters = 0xe;
	stage.nodes = stage.up = 0x1e; /* all are members */
	operation = stage_finish(stage_ask("node.drain", "'node':4"), SOON);
	expect_end(operation, CTL_OPERATION_DONE);
	expect_text(operation, "is a member of nothing");
	expect_members(made, 0xe, 0);
}

/* Its newcomer is drained as well: another one comes. */
static void who_is_filled_by_a_drain_can_be_drained(void **state)
{
	(void)state;
	for (unsigned looks = 0; looks < 30; looks++) {
		uint64_t first =
			looks % 2 == 0 ? stage_ask("node.drain", "'node':3") : drain_dead_three();
		uint64_t second;

		for (unsigned i = 0; i < looks; i++)
			stage_look();
		second = stage_ask("node.drain", "'node':4");
		if (looks % 3 == 0)
			stage_take_over();
		expect_end(stage_finish(first, LATE), CTL_OPERATION_DONE);
		expect_end(stage_finish(second, LATE), CTL_OPERATION_DONE);
		expect_members(made, 0x26, 0); /* 1, 2, 5 */
		tear_down(state);
		set_up(state);
	}
}

static void a_log_that_is_deleted_need_not_go(void **state)
{
	(void)state;
	for (unsigned looks = 0; looks < 16; looks++) {
		uint64_t id = stage_ask("node.drain", "'node':3");

		for (unsigned i = 0; i < looks; i++)
			stage_look();
		(void)stage_ask("log.delete", "'name':'made'");
		expect_end(stage_finish(id, SOON), CTL_OPERATION_DONE);
		tear_down(state);
		set_up(state);
	}
}

/* Whoever takes it over fills the same newcomer, and no second one. */
static void a_drain_is_followed_at_any_step(void **state)
{
	for (unsigned looks = 0; looks < 12; looks++) {
		uint64_t id = stage_ask("node.drain", "'node':3");

		for (unsigned i = 0; i < looks; i++)
			stage_look();
		stage_take_over();
		expect_end(stage_finish(id, SOON), CTL_OPERATION_DONE);
		assert_int_equal(qr_nodes_count(made->now.voters), 3);
		assert_false(qr_nodes_has(made->now.voters, 3));
		assert_int_equal(made->now.learners, 0);
		expect_hosts(made, made->now.voters);
		tear_down(state);
		set_up(state);
	}
}

/* Each note has all others in it: they must not pile up. */
static void what_a_drain_has_moved_is_forgotten(void **state)
{
	const struct ctl_operation *operation;
	struct stage_group *more[4];
	unsigned noted = 0;

	(void)state;
	for (unsigned i = 0; i < 4; i++) {
		const char name[] = {(char)('a' + i), '\0'};

		more[i] = stage_make(name, 0xe);
	}
	operation = stage_finish(stage_ask("node.drain", "'node':3"), LATE);
	expect_end(operation, CTL_OPERATION_DONE);
	for (unsigned i = 0; i < 4; i++) {
		assert_false(qr_nodes_has(more[i]->now.voters, 3));
		noted += ctl_state_operation_note(operation, more[i]->partition.group) != 0;
	}
	assert_in_range(noted, 0, 1);
}

/* Its learner is known as the drain's, also to the next one. */
static void a_drain_that_failed_goes_on_with_its_newcomer(void **state)
{
	uint64_t id = stage_ask("node.drain", "'node':3");

	(void)state;
	stage.nodes = stage.up = 0x1e; /* nobody else can come */
	while (made->now.learners == 0)
		stage_look();
	stage.up &= ~(qr_nodes)0x10;
	expect_end(stage_finish(id, LATE), CTL_OPERATION_FAILED);
	stage.up = stage.nodes;
	expect_end(stage_finish(stage_ask("node.drain", "'node':3"), SOON), CTL_OPERATION_DONE);
	expect_members(made, 0x16, 0);
}

static void a_partition_without_a_leader_does_not_hold_a_drain_for_ever(void **state)
{
	const struct ctl_operation *operation;
	struct stage_group *lame = stage_make("lame", 0x30); /* 4, 5 */

	(void)state;
	stage.up &= ~(qr_nodes)0x20;
	operation = stage_finish(stage_ask("node.drain", "'node':4"), LATE);
	expect_end(operation, CTL_OPERATION_FAILED);
	expect_text(operation, "lame/0");
	expect_members(lame, 0x30, 0);
}

static void a_newcomer_that_vanishes_leaves_the_partition_where_it_was(void **state)
{
	const struct ctl_operation *operation;
	uint64_t id;

	(void)state;
	stage.up &= ~(qr_nodes)0x20; /* so node 4 takes it */
	id = stage_ask("node.drain", "'node':3");
	while ((made->now.learners & 0x10) == 0)
		stage_look();
	stage.up &= ~(qr_nodes)0x10;
	operation = stage_finish(id, LATE);
	expect_end(operation, CTL_OPERATION_FAILED);
	assert_true(qr_nodes_has(made->now.voters, 3));
}

/* ---- drains of a dead node whose place is taken by one that was a member before ---- */

/* Until the dead one is gone, and nobody has come in its place. */
static uint64_t drain_until_two_are_left(void)
{
	uint64_t id = drain_dead_three();

	while (made->now.voters != 0x6 || made->now.voters_outgoing != 0)
		stage_look();
	assert_int_equal(qr_nodes_count(made->now.learners), 1);
	return id;
}

static void whoever_follows_a_drain_lets_the_newcomer_vote(void **state)
{
	(void)state;
	for (unsigned looks = 0; looks < 30; looks++) {
		uint64_t id = drain_dead_three();

		for (unsigned i = 0; i < looks; i++)
			stage_look();
		stage_take_over();
		expect_end(stage_finish(id, LATE), CTL_OPERATION_DONE);
		assert_int_equal(qr_nodes_count(made->now.voters), 3);
		assert_false(qr_nodes_has(made->now.voters, 3));
		assert_int_equal(made->now.learners, 0);
		tear_down(state);
		set_up(state);
	}
}

/* Three of four voters could be all there were: it is noted how many. */
static void whoever_follows_a_drain_knows_how_many_voted(void **state)
{
	(void)state;
	for (unsigned looks = 0; looks < 60; looks++) {
		struct stage_group *four = stage_make("four", 0x1e);
		uint64_t id;

		four->left = 0x20;
		stage.up &= ~(qr_nodes)0x8;
		id = stage_ask("node.drain", "'node':3");
		for (unsigned i = 0; i < looks; i++)
			stage_look();
		stage_take_over();
		expect_end(stage_finish(id, LATE), CTL_OPERATION_DONE);
		expect_members(four, 0x36, 0); /* 1, 2, 4, 5 */
		tear_down(state);
		set_up(state);
	}
}

static void a_drain_does_not_end_while_nobody_says_who_votes(void **state)
{
	uint64_t id = drain_until_two_are_left();

	(void)state;
	stage_take_over();
	stage.up &= ~(qr_nodes)0x2; /* no quorum */
	for (unsigned looks = 0; looks < 10; looks++)
		stage_look();
	stage.up |= 0x2;
	expect_end(stage_finish(id, LATE), CTL_OPERATION_DONE);
	assert_int_equal(qr_nodes_count(made->now.voters), 3);
}

static void the_next_drain_lets_the_newcomer_vote(void **state)
{
	uint64_t id;

	(void)state;
	stage.nodes = stage.up = 0x1e; /* nobody else can come */
	id = drain_until_two_are_left();
	stage.up &= ~(qr_nodes)0x10;
	expect_end(stage_finish(id, LATE), CTL_OPERATION_FAILED);
	expect_members(made, 0x6, 0x10);
	stage.up |= 0x10;
	expect_end(stage_finish(stage_ask("node.drain", "'node':3"), LATE), CTL_OPERATION_DONE);
	expect_members(made, 0x16, 0);
}

static void a_drain_after_a_cancelled_one_lets_the_newcomer_vote(void **state)
{
	const struct ctl_operation *operation;
	uint64_t id = drain_until_two_are_left();
	qr_nodes newcomer = made->now.learners;

	(void)state;
	(void)stage_ask("operation.cancel", "'operation':%llu", (unsigned long long)id);
	operation = stage_finish(id, LATE);
	expect_end(operation, CTL_OPERATION_CANCELLED);
	expect_text(operation, "drain the node again");
	expect_members(made, 0x6, newcomer);
	expect_end(stage_finish(stage_ask("node.drain", "'node':3"), LATE), CTL_OPERATION_DONE);
	expect_members(made, 0x6 | newcomer, 0);
}

/* The dead one is gone, and the newcomer is drained, too: there is a voter fewer. */
static void a_drain_that_leaves_a_voter_fewer_says_so(void **state)
{
	const struct ctl_operation *operation;
	uint64_t id;

	(void)state;
	stage.nodes = stage.up = 0x1e;
	stage.groups[0].now.voters = 0x6;
	id = drain_until_two_are_left();
	(void)stage_ask("node.drain", "'node':4");
	operation = stage_finish(id, LATE);
	expect_end(operation, CTL_OPERATION_FAILED);
	expect_text(operation, "made/0: it has one voter fewer");
	for (unsigned i = 0; i < 10; i++)
		stage_look(); /* the other drain removes the learner */
	stage.nodes = stage.up = 0x3e;
	expect_end(stage_finish(stage_ask("node.drain", "'node':3"), LATE), CTL_OPERATION_DONE);
	expect_members(made, 0x26, 0); /* 1, 2, 5 */
}

/* The next newcomer is noted, and has not opened the log when another daemon takes over. */
static void a_newcomer_that_is_only_noted_is_waited_for(void **state)
{
	uint64_t first = drain_until_two_are_left();
	uint64_t second;

	(void)state;
	stage.idle = qr_nodes_of(5);
	second = stage_ask("node.drain", "'node':4");
	for (unsigned i = 0; i < 6; i++)
		stage_look();
	stage_take_over();
	for (unsigned i = 0; i < 6; i++)
		stage_look();
	stage.idle = 0;
	expect_end(stage_finish(first, LATE), CTL_OPERATION_DONE);
	expect_end(stage_finish(second, LATE), CTL_OPERATION_DONE);
	expect_members(made, 0x26, 0); /* 1, 2, 5 */
}

static void who_takes_the_newcomer_away_has_another_one_come(void **state)
{
	uint64_t id = drain_until_two_are_left();
	qr_nodes newcomer = made->now.learners;

	(void)state;
	(void)stage_ask("member.change", "'log':'made','verb':'remove','nodes':[%u]",
			qr_nodes_take(&newcomer));
	expect_end(stage_finish(id, LATE), CTL_OPERATION_DONE);
	assert_int_equal(qr_nodes_count(made->now.voters), 3);
	assert_int_equal(made->now.learners, 0);
}

/* Who comes in the place of one does not come in that of the other, too. */
static void two_drains_at_once_take_two_newcomers(void **state)
{
	uint64_t first;
	uint64_t second;

	(void)state;
	stage.groups[0].now.voters = 0x32; /* they have nothing else to move */
	first = drain_until_two_are_left();
	second = stage_ask("node.drain", "'node':2");
	stage_take_over();
	stage.lost_requests = 1; /* that of the first one: the other one is faster */
	expect_end(stage_finish(first, LATE), CTL_OPERATION_DONE);
	expect_end(stage_finish(second, LATE), CTL_OPERATION_DONE);
	expect_members(made, 0x32, 0); /* 1, 4, 5 */
}

static void a_restore_fails_without_a_node_or_its_daemon(void **state)
{
	(void)state;
	for (unsigned lacks_node = 0; lacks_node < 2; lacks_node++) {
		uint64_t id =
			stage_ask("log.restore", "'log':'old','partitions':1,'nodes':[1,2,4]");
		qr_group group = ctl_state_group_next(stage.state) - 1;

		stage.idle = 0;
		for (unsigned look = 0; look < 2 * SOON; look++) {
			stage.up = look % 40 < 20 ? stage.nodes : stage.nodes & ~qr_nodes_of(4);
			stage_look();
		}
		expect_end(ctl_state_find_operation(stage.state, id), CTL_OPERATION_RUNNING);
		stage.up = lacks_node ? stage.up : stage.nodes;
		stage.idle = lacks_node ? 0 : qr_nodes_of(4);
		expect_text(stage_finish(id, SOON + 2), "node 4 or its control daemon is down");
		assert_true(ctl_state_is_deleted(stage.state, group));
	}
}

#define TEST(function) cmocka_unit_test_setup_teardown(function, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(a_restore_fails_without_a_node_or_its_daemon),
		TEST(a_voter_is_added),
		TEST(who_is_replaced_gives_up_its_replica),
		TEST(a_dead_node_is_replaced),
		TEST(a_leader_is_moved),
		TEST(a_leader_is_moved_once_by_two_daemons),
		TEST(a_long_fill_makes_few_records),
		TEST(a_step_whose_answer_was_lost_is_not_done_twice),
		TEST(a_step_that_was_lost_is_asked_for_again),
		TEST(a_leader_gets_time_to_learn_of_a_new_host),
		TEST(what_has_failed_does_not_go_on_while_that_is_recorded),
		TEST(a_daemon_is_followed_at_any_step),
		TEST(what_nobody_has_told_of_for_long_is_not_carried_out),
		TEST(what_is_asked_of_this_controller_is_not_old),
		TEST(a_clock_that_is_ahead_ends_nothing_that_it_takes_over),
		TEST(a_clock_that_is_ahead_ends_nothing_that_was_told_of_since_it_runs),
		TEST(what_was_told_of_lately_is_carried_on),
		TEST(who_never_joined_hosts_nothing),
		TEST(who_never_opened_it_is_not_to_host_it),
		TEST(who_vanishes_while_it_is_filled_stays_a_learner),
		TEST(a_replacement_without_an_old_one_goes_on_as_an_addition),
		TEST(a_cancelled_replacement_says_who_is_missing),
		TEST(cancelled_at_any_step_it_leaves_nobody_without_a_reason),
		TEST(a_drain_waits_for_a_change_of_the_same_log),
		TEST(who_is_no_voter_everywhere_is_replaced_nowhere),
		TEST(the_end_tells_of_all_partitions),
		TEST(a_failure_tells_of_what_was_done),
		TEST(who_was_replaced_is_not_replaced_again),
		TEST(a_drain_and_a_replacement_make_no_voter_more),
		TEST(a_drained_node_bears_nothing),
		TEST(a_partition_that_nobody_can_take_stays),
		TEST(who_misses_a_look_can_take_a_partition_later),
		TEST(who_is_away_for_long_is_told_of),
		TEST(a_drain_is_not_done_while_nobody_answers_for_a_partition),
		TEST(a_partition_without_a_leader_is_part_of_the_plan),
		TEST(a_learner_that_somebody_wants_stays_one),
		TEST(a_learner_on_a_drained_node_is_removed),
		TEST(who_is_filled_by_a_drain_can_be_drained),
		TEST(a_log_that_is_deleted_need_not_go),
		TEST(a_drain_is_followed_at_any_step),
		TEST(what_a_drain_has_moved_is_forgotten),
		TEST(a_drain_that_failed_goes_on_with_its_newcomer),
		TEST(a_partition_without_a_leader_does_not_hold_a_drain_for_ever),
		TEST(a_newcomer_that_vanishes_leaves_the_partition_where_it_was),
		TEST(whoever_follows_a_drain_lets_the_newcomer_vote),
		TEST(whoever_follows_a_drain_knows_how_many_voted),
		TEST(a_drain_does_not_end_while_nobody_says_who_votes),
		TEST(the_next_drain_lets_the_newcomer_vote),
		TEST(a_drain_after_a_cancelled_one_lets_the_newcomer_vote),
		TEST(a_drain_that_leaves_a_voter_fewer_says_so),
		TEST(a_newcomer_that_is_only_noted_is_waited_for),
		TEST(who_takes_the_newcomer_away_has_another_one_come),
		TEST(two_drains_at_once_take_two_newcomers),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

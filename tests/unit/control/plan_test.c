/* What a change of members is made of, without a cluster. Nodes are bits: 0xe is 1,2,3. */
#include "control/shared/membership/plan.h"

#include "tests/unit/unit.h"

#define SECOND 1000000000ull

static const struct qr_configuration three = {.voters = 0xe};
static const struct ctl_member_past begun = {.begun = true};
static const struct ctl_member_past fresh = {0};

static struct ctl_change goal_of(enum ctl_change_verb verb, qr_nodes nodes)
{
	return (struct ctl_change){.verb = verb, .nodes = nodes};
}

static struct ctl_change replacement(qr_node old, qr_nodes new)
{
	return (struct ctl_change){.verb = CTL_CHANGE_REPLACE, .nodes = new, .old = old};
}

static void expect_change(const struct ctl_member_step *step, qr_nodes voters, qr_nodes outgoing,
			  qr_nodes learners)
{
	const struct qr_configuration next = {voters, outgoing, learners, {0}};

	assert_int_equal(step->problem, CTL_MEMBER_FINE);
	assert_int_equal(step->action, CTL_MEMBER_CHANGE);
	assert_true(qr_configuration_equal(&step->next, &next));
	assert_int_equal(step->target.voters, voters);
	assert_int_equal(step->target.learners, learners);
}

static void expect_problem(const struct ctl_change *goal, struct qr_configuration now,
			   enum ctl_member_problem problem, qr_nodes nodes)
{
	struct ctl_member_plan plan;

	ctl_member_plan_make(goal, &now, false, &plan);
	assert_int_equal(plan.problem, problem);
	assert_int_equal(plan.nodes, nodes);
	assert_int_equal(plan.step_count, 0);
}

/* ---- steps ---- */

static void who_is_added_learns_is_filled_and_votes(void **state)
{
	const struct ctl_change goal = goal_of(CTL_CHANGE_ADD, 0x10);
	struct ctl_member_plan plan;

	(void)state;
	ctl_member_plan_make(&goal, &three, false, &plan);
	assert_int_equal(plan.problem, CTL_MEMBER_FINE);
	assert_int_equal(plan.step_count, 3);
	expect_change(&plan.steps[0], 0xe, 0, 0x10);
	assert_int_equal(plan.steps[1].action, CTL_MEMBER_FILL);
	assert_int_equal(plan.steps[1].nodes, 0x10);
	expect_change(&plan.steps[2], 0x1e, 0xe, 0);
	assert_int_equal(plan.after.voters, 0x1e);
	assert_int_equal(plan.after.learners, 0);
}

static void a_learner_stays_one_if_asked_to(void **state)
{
	struct ctl_change goal = goal_of(CTL_CHANGE_ADD, 0x30);
	struct ctl_member_plan plan;

	(void)state;
	goal.learner = true;
	ctl_member_plan_make(&goal, &three, false, &plan);
	assert_int_equal(plan.step_count, 1);
	expect_change(&plan.steps[0], 0xe, 0, 0x30);
}

static void an_interrupted_addition_goes_on(void **state)
{
	const struct ctl_change goal = goal_of(CTL_CHANGE_ADD, 0x30);
	struct qr_configuration now = {.voters = 0xe, .learners = 0x10};
	struct ctl_member_plan plan;

	(void)state;
	ctl_member_plan_make(&goal, &now, false, &plan); /* 4 learns already, 5 does not */
	assert_int_equal(plan.step_count, 3);
	expect_change(&plan.steps[0], 0xe, 0, 0x30);
	assert_int_equal(plan.steps[1].nodes, 0x30);
	now = (struct qr_configuration){.voters = 0x1e, .learners = 0x20};
	ctl_member_plan_make(&goal, &now, false, &plan); /* 4 votes already */
	assert_int_equal(plan.step_count, 2);
	assert_int_equal(plan.steps[0].nodes, 0x20);
	expect_change(&plan.steps[1], 0x3e, 0x1e, 0);
}

static void learners_are_promoted_by_hand(void **state)
{
	const struct ctl_change goal = goal_of(CTL_CHANGE_PROMOTE, 0x30);
	const struct qr_configuration now = {.voters = 0xe, .learners = 0x70};
	struct ctl_member_plan plan;

	(void)state;
	ctl_member_plan_make(&goal, &now, false, &plan);
	assert_int_equal(plan.step_count, 1);
	expect_change(&plan.steps[0], 0x3e, 0xe, 0x40);
}

static void voters_and_learners_go(void **state)
{
	const struct ctl_change goal = goal_of(CTL_CHANGE_REMOVE, 0x18);
	const struct qr_configuration now = {.voters = 0xe, .learners = 0x30};
	const struct qr_configuration later = {.voters = 0xe, .learners = 0x10};
	struct ctl_member_plan plan;

	(void)state;
	ctl_member_plan_make(&goal, &now, false, &plan);
	assert_int_equal(plan.step_count, 1);
	expect_change(&plan.steps[0], 0x6, 0xe, 0x20);
	ctl_member_plan_make(&(struct ctl_change){.verb = CTL_CHANGE_REMOVE, .nodes = 0x10}, &later,
			     false, &plan);
	assert_int_equal(plan.step_count, 1);
	expect_change(&plan.steps[0], 0xe, 0, 0);
}

static void a_replacement_is_one_change_of_voters(void **state)
{
	const struct ctl_change goal = replacement(3, 0x10);
	struct ctl_member_plan plan;

	(void)state;
	ctl_member_plan_make(&goal, &three, false, &plan);
	assert_int_equal(plan.step_count, 3);
	expect_change(&plan.steps[0], 0xe, 0, 0x10);
	assert_int_equal(plan.steps[1].action, CTL_MEMBER_FILL);
	expect_change(&plan.steps[2], 0x16, 0xe, 0);
}

static void a_newcomer_that_votes_beside_the_old_one_has_overtaken_it(void **state)
{
	const struct ctl_change goal = replacement(3, 0x10);
	const struct ctl_change other = replacement(2, 0x10);
	struct ctl_member_plan plan;

	(void)state;
	assert_false(ctl_member_plan_is_overtaken(&goal, &three));
	ctl_member_plan_make(&goal, &three, false, &plan);
	assert_false(ctl_member_plan_is_overtaken(&goal, &plan.steps[0].target)); /* learns */
	assert_false(ctl_member_plan_is_overtaken(&goal, &plan.after));
	assert_true(ctl_member_plan_is_overtaken(&other, &plan.after));
}

/* Taking the old one away is a removal, and is to be asked for as one. */
static void a_replacement_by_a_voter_is_refused(void **state)
{
	const struct ctl_change goal = replacement(3, 0x4);

	(void)state;
	expect_problem(&goal, three, CTL_MEMBER_BOTH_VOTE, 0x4);
	assert_false(ctl_member_plan_is_reached(CTL_MEMBER_BOTH_VOTE));
	assert_int_equal(ctl_member_plan_next(&goal, &begun, &three).problem, CTL_MEMBER_BOTH_VOTE);
}

/* It votes once all voters have answered, and that one does not. */
static void who_was_a_member_before_comes_after_an_old_one_that_failed(void **state)
{
	const struct ctl_change goal = replacement(3, 0x10);
	struct ctl_member_plan plan;

	(void)state;
	ctl_member_plan_make(&goal, &three, true, &plan);
	assert_int_equal(plan.step_count, 5);
	expect_change(&plan.steps[0], 0xe, 0, 0x10);
	assert_int_equal(plan.steps[1].action, CTL_MEMBER_FILL);
	expect_change(&plan.steps[2], 0x6, 0xe, 0x10);
	assert_true(plan.steps[2].early);
	assert_int_equal(plan.steps[3].action, CTL_MEMBER_FILL);
	expect_change(&plan.steps[4], 0x16, 0x6, 0);
	assert_false(plan.steps[4].early);
	assert_int_equal(plan.after.voters, 0x16);
}

static void the_only_voter_can_be_replaced(void **state)
{
	const struct ctl_change goal = replacement(1, 0x4);
	const struct qr_configuration one = {.voters = 0x2};
	struct ctl_member_plan plan;

	(void)state;
	ctl_member_plan_make(&goal, &one, false, &plan);
	assert_int_equal(plan.step_count, 3);
	expect_change(&plan.steps[2], 0x4, 0x2, 0);
}

/* ---- what is wrong ---- */

static void what_makes_no_sense_is_named(void **state)
{
	struct ctl_change add = goal_of(CTL_CHANGE_ADD, 0x8);
	struct ctl_change learn = goal_of(CTL_CHANGE_ADD, 0x8);
	const struct ctl_change promote = goal_of(CTL_CHANGE_PROMOTE, 0x10);
	const struct ctl_change remove = goal_of(CTL_CHANGE_REMOVE, 0x10);
	const struct ctl_change remove_all = goal_of(CTL_CHANGE_REMOVE, 0xe);
	const struct ctl_change replace_stranger = replacement(4, 0x20);
	const struct ctl_change replace_learner = replacement(4, 0x20);
	const struct qr_configuration learning = {.voters = 0xe, .learners = 0x10};

	(void)state;
	learn.learner = true;
	expect_problem(&add, three, CTL_MEMBER_IS_VOTER, 0x8);
	expect_problem(&learn, three, CTL_MEMBER_WOULD_LEARN, 0x8);
	learn.nodes = 0x10;
	expect_problem(&learn, learning, CTL_MEMBER_IS_LEARNER, 0x10);
	expect_problem(&promote, three, CTL_MEMBER_IS_NO_LEARNER, 0x10);
	expect_problem(&remove, three, CTL_MEMBER_IS_NO_MEMBER, 0x10);
	expect_problem(&remove_all, three, CTL_MEMBER_LAST_VOTER, 0xe);
	expect_problem(&replace_stranger, three, CTL_MEMBER_OLD_IS_GONE, 0x10);
	expect_problem(&replace_learner, learning, CTL_MEMBER_OLD_LEARNS, 0x10);
}

static void a_replacement_is_reached_when_both_are_where_they_shall_be(void **state)
{
	const struct ctl_change goal = replacement(4, 0x8);
	const struct qr_configuration learning = {.voters = 0x6, .learners = 0x8};
	struct ctl_member_plan plan;

	(void)state;
	ctl_member_plan_make(&goal, &three, false, &plan); /* 3 votes, 4 is gone */
	assert_int_equal(plan.problem, CTL_MEMBER_IS_VOTER);
	assert_true(ctl_member_plan_is_reached(plan.problem));
	ctl_member_plan_make(&goal, &learning, false, &plan); /* 3 does not vote, 4 is gone */
	assert_int_equal(plan.problem, CTL_MEMBER_OLD_IS_GONE);
	assert_false(ctl_member_plan_is_reached(plan.problem));
}

static void a_replacement_goes_on_with_the_old_one(void **state)
{
	const struct ctl_change goal = replacement(3, 0x4);
	const struct qr_configuration learning = {.voters = 0x6, .learners = 0x8};
	struct ctl_member_plan plan;

	(void)state;
	ctl_member_plan_make(&goal, &learning, false, &plan); /* the old one learns */
	assert_int_equal(plan.step_count, 1);
	expect_change(&plan.steps[0], 0x6, 0, 0);
}

static void there_are_bounds(void **state)
{
	const struct ctl_change voter = goal_of(CTL_CHANGE_ADD, 0x100);
	const struct ctl_change learner = {
		.verb = CTL_CHANGE_ADD, .nodes = 1u << 17, .learner = true};
	const struct qr_configuration seven = {.voters = 0xfe};
	const struct qr_configuration sixteen = {.voters = 0xfe, .learners = 0x1ff00};

	(void)state;
	expect_problem(&voter, seven, CTL_MEMBER_TOO_MANY_VOTERS, 0x100);
	expect_problem(&learner, sixteen, CTL_MEMBER_TOO_MANY, 1u << 17);
}

static void an_eighth_voter_can_replace_one_of_seven(void **state)
{
	const struct ctl_change goal = replacement(7, 0x100);
	const struct qr_configuration seven = {.voters = 0xfe};
	struct ctl_member_plan plan;

	(void)state;
	ctl_member_plan_make(&goal, &seven, false, &plan);
	assert_int_equal(plan.problem, CTL_MEMBER_FINE);
	expect_change(&plan.steps[2], 0x17e, 0xfe, 0);
}

static void reached_is_no_problem_once_it_has_begun(void **state)
{
	const struct ctl_change add = goal_of(CTL_CHANGE_ADD, 0x8);
	const struct ctl_change remove = goal_of(CTL_CHANGE_REMOVE, 0x10);
	const struct ctl_change replace = replacement(4, 0x8);
	struct ctl_member_step step = ctl_member_plan_next(&add, &fresh, &three);

	(void)state;
	assert_true(ctl_member_plan_is_reached(step.problem));
	step = ctl_member_plan_next(&add, &begun, &three);
	assert_int_equal(step.problem, CTL_MEMBER_FINE);
	assert_int_equal(step.action, CTL_MEMBER_DONE);
	step = ctl_member_plan_next(&remove, &begun, &three);
	assert_int_equal(step.action, CTL_MEMBER_DONE);
	step = ctl_member_plan_next(&replace, &begun, &three);
	assert_int_equal(step.action, CTL_MEMBER_DONE);
}

/* ---- somebody else ---- */

static void who_joined_and_is_gone_was_removed(void **state)
{
	const struct ctl_member_past joined = {.begun = true, .joined = 0x10};
	const struct ctl_change goals[] = {
		goal_of(CTL_CHANGE_ADD, 0x10),
		goal_of(CTL_CHANGE_PROMOTE, 0x10),
		replacement(3, 0x10),
	};

	(void)state;
	for (size_t i = 0; i < sizeof(goals) / sizeof(goals[0]); i++) {
		struct ctl_member_step step = ctl_member_plan_next(&goals[i], &joined, &three);

		assert_int_equal(step.problem, CTL_MEMBER_WAS_REMOVED);
		assert_int_equal(step.nodes, 0x10);
	}
}

static void a_change_that_never_was_committed_is_asked_for_again(void **state)
{
	const struct ctl_change goal = goal_of(CTL_CHANGE_ADD, 0x10);
	struct ctl_member_step step = ctl_member_plan_next(&goal, &begun, &three);

	(void)state;
	expect_change(&step, 0xe, 0, 0x10);
}

static void what_somebody_else_has_done_need_not_be_done(void **state)
{
	const struct ctl_change goal = replacement(3, 0x10);
	const struct qr_configuration promoted = {.voters = 0x1e};
	const struct qr_configuration removed = {.voters = 0x6, .learners = 0x10};
	const struct ctl_member_past of_three = {.begun = true, .voters = 3};
	struct ctl_member_step step = ctl_member_plan_next(&goal, &begun, &promoted);

	(void)state;
	assert_int_equal(step.problem, CTL_MEMBER_BOTH_VOTE);
	step = ctl_member_plan_next(&goal, &of_three, &removed);
	assert_int_equal(step.action, CTL_MEMBER_FILL);
	assert_int_equal(step.target.voters, 0x16);
}

/* There would be a voter more than before. */
static void who_has_a_successor_is_not_replaced_again(void **state)
{
	const struct ctl_change goal = replacement(3, 0x10);
	const struct ctl_member_past of_three = {.begun = true, .voters = 3};
	const struct ctl_member_past of_four = {.begun = true, .voters = 4};
	const struct qr_configuration replaced = {.voters = 0x26, .learners = 0x10};
	struct ctl_member_step step = ctl_member_plan_next(&goal, &of_three, &replaced);

	(void)state;
	assert_int_equal(step.problem, CTL_MEMBER_OLD_IS_GONE);
	step = ctl_member_plan_next(&goal, &begun, &replaced); /* by whoever takes it over */
	assert_int_equal(step.problem, CTL_MEMBER_OLD_IS_GONE);
	step = ctl_member_plan_next(&goal, &of_four, &replaced);
	assert_int_equal(step.action, CTL_MEMBER_FILL);
}

/* ---- quorums ---- */

static void failures_that_stop_a_group_are_counted(void **state)
{
	const struct qr_configuration joint = {.voters = 0x1e, .voters_outgoing = 0xe};
	struct ctl_member_majority majorities[2];

	(void)state;
	assert_int_equal(ctl_member_plan_majorities(&three, 0xe, majorities), 1);
	assert_int_equal(majorities[0].needed, 2);
	assert_int_equal(majorities[0].spare, 1);
	assert_int_equal(ctl_member_plan_majorities(&three, 0x6, majorities), 1);
	assert_int_equal(majorities[0].up, 0x6);
	assert_int_equal(majorities[0].spare, 0); /* the dead one has failed already */
	assert_int_equal(ctl_member_plan_majorities(&three, 0x2, majorities), 1);
	assert_int_equal(majorities[0].spare, -1);
	assert_int_equal(ctl_member_plan_majorities(&joint, 0x16, majorities), 2);
	assert_int_equal(majorities[0].needed, 3);
	assert_int_equal(majorities[0].spare, 0);
	assert_int_equal(majorities[1].voters, 0xe);
	assert_int_equal(majorities[1].spare, 0);
}

static struct ctl_member_risk risk_of(const struct ctl_change *goal, struct qr_configuration now,
				      unsigned number, qr_nodes up)
{
	struct ctl_member_plan plan;

	ctl_member_plan_make(goal, &now, false, &plan);
	assert_true(number < plan.step_count);
	return ctl_member_plan_risk(goal, &plan.steps[number], up);
}

static void a_change_that_would_stop_the_group_is_a_risk(void **state)
{
	const struct ctl_change remove = goal_of(CTL_CHANGE_REMOVE, 0x2);
	const struct ctl_change replace = replacement(3, 0x10);
	const struct qr_configuration four = {.voters = 0x1e};

	(void)state;
	assert_true(risk_of(&remove, three, 0, 0x6).no_quorum); /* 3 is dead; 2,3 would be left */
	assert_false(risk_of(&remove, three, 0, 0xe).no_quorum);
	assert_true(risk_of(&remove, four, 0, 0x6).no_quorum); /* so has the outgoing half none */
	assert_false(risk_of(&replace, three, 0, 0x16).no_quorum); /* of a dead one */
	assert_false(risk_of(&replace, three, 2, 0x16).no_quorum);
	assert_true(risk_of(&replace, three, 2, 0x12).no_quorum);
}

static void who_comes_has_to_answer_and_who_goes_has_not(void **state)
{
	const struct ctl_change add = goal_of(CTL_CHANGE_ADD, 0x30);
	const struct ctl_change promote = goal_of(CTL_CHANGE_PROMOTE, 0x10);
	const struct ctl_change remove = goal_of(CTL_CHANGE_REMOVE, 0x8);
	const struct qr_configuration learning = {.voters = 0xe, .learners = 0x10};

	(void)state;
	assert_int_equal(risk_of(&add, three, 0, 0x1e).away, 0x20);
	assert_int_equal(risk_of(&promote, learning, 0, 0xe).away, 0x10);
	assert_int_equal(risk_of(&remove, three, 0, 0x6).away, 0);
}

static bool is_forced(const struct ctl_change *change, qr_nodes force)
{
	struct ctl_change forced = *change;

	forced.force = force;
	return ctl_member_plan_is_forced(&forced);
}

static void force_takes_the_number_typed_out(void **state)
{
	const struct ctl_change add = goal_of(CTL_CHANGE_ADD, 0x30);
	const struct ctl_change replace = replacement(3, 0x10);

	(void)state;
	assert_false(is_forced(&add, 0));
	assert_false(is_forced(&add, 0x10)); /* all of them */
	assert_false(is_forced(&add, 0x70));
	assert_true(is_forced(&add, 0x30));
	assert_true(is_forced(&replace, 0x10));
	assert_true(is_forced(&replace, 0x8));
	assert_false(is_forced(&replace, 0x4));
}

/* ---- keeping up ---- */

static bool seen(struct ctl_member_pace *pace, qr_index last, qr_index match, qr_ns now)
{
	const struct ctl_member_look look = {
		.leader = 1, .term = 5, .last = last, .match = match, .now = now};

	return ctl_member_plan_keeps_up(pace, &look, 3 * SECOND);
}

static void keeping_up_is_having_what_the_last_look_saw(void **state)
{
	struct ctl_member_pace pace = {0};

	(void)state;
	assert_false(seen(&pace, 100, 10, 10 * SECOND));
	assert_false(seen(&pace, 200, 90, 11 * SECOND)); /* not yet 100 */
	assert_false(seen(&pace, 300, 250, 12 * SECOND));
	assert_false(seen(&pace, 400, 300, 13 * SECOND));
	assert_true(seen(&pace, 500, 400, 14 * SECOND));
}

static void a_log_at_rest_is_kept_up_with(void **state)
{
	struct ctl_member_pace pace = {0};

	(void)state;
	assert_false(seen(&pace, 7, 7, 1 * SECOND));
	assert_false(seen(&pace, 7, 7, 2 * SECOND));
	assert_true(seen(&pace, 7, 7, 4 * SECOND));
}

static void it_starts_over_with_another_leader_or_silence(void **state)
{
	struct ctl_member_pace pace = {0};
	struct ctl_member_look look = {.leader = 2, .term = 6, .last = 7, .match = 7};

	(void)state;
	assert_false(seen(&pace, 7, 7, 1 * SECOND));
	look.now = 5 * SECOND;
	assert_false(ctl_member_plan_keeps_up(&pace, &look, 3 * SECOND));
	look.now = 9 * SECOND;
	look.match = 0; /* the leader does not hear it */
	assert_false(ctl_member_plan_keeps_up(&pace, &look, 3 * SECOND));
	look.now = 12 * SECOND;
	look.match = 7;
	assert_true(ctl_member_plan_keeps_up(&pace, &look, 3 * SECOND));
}

static void no_time_at_all_is_no_vote_for_an_empty_node(void **state)
{
	struct ctl_member_pace pace = {0};
	struct ctl_member_look look = {.leader = 1, .term = 5, .last = 9, .now = SECOND};

	(void)state;
	assert_false(ctl_member_plan_keeps_up(&pace, &look, 0));
	assert_false(ctl_member_plan_keeps_up(&pace, &look, 0)); /* nothing is known of it */
	look.match = 8;
	assert_false(ctl_member_plan_keeps_up(&pace, &look, 0));
	look.match = 9;
	assert_true(ctl_member_plan_keeps_up(&pace, &look, 0));
}

/* With a commit quorum of 2, five voters need four for an election, and four voters need three. */
static void a_leader_that_cannot_be_replaced_may_repair_its_log(void **state)
{
	const struct qr_configuration five = {.voters = 0x3e, .rules.commit_quorum = 2};
	struct ctl_change goal = goal_of(CTL_CHANGE_REMOVE, 0x20);
	struct ctl_member_step step = ctl_member_plan_next(&goal, &fresh, &five);
	struct ctl_member_majority halves[2];

	(void)state;
	assert_int_equal(step.target.rules.commit_quorum, 2);
	assert_int_equal(ctl_member_plan_majorities(&step.next, 0xe, halves), 2);
	assert_true(halves[0].needed == 3 && halves[0].spare == 0 && halves[0].commit == 2);
	assert_true(halves[1].needed == 4 && halves[1].spare == -1 && halves[1].commit == 2);
	assert_false(ctl_member_plan_risk(&goal, &step, 0xe).no_quorum);
	assert_true(ctl_member_plan_risk(&goal, &step, 0x26).no_quorum); /* it leaves two of four */
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(who_is_added_learns_is_filled_and_votes),
		cmocka_unit_test(a_learner_stays_one_if_asked_to),
		cmocka_unit_test(an_interrupted_addition_goes_on),
		cmocka_unit_test(learners_are_promoted_by_hand),
		cmocka_unit_test(voters_and_learners_go),
		cmocka_unit_test(a_replacement_is_one_change_of_voters),
		cmocka_unit_test(a_newcomer_that_votes_beside_the_old_one_has_overtaken_it),
		cmocka_unit_test(a_replacement_by_a_voter_is_refused),
		cmocka_unit_test(who_was_a_member_before_comes_after_an_old_one_that_failed),
		cmocka_unit_test(the_only_voter_can_be_replaced),
		cmocka_unit_test(what_makes_no_sense_is_named),
		cmocka_unit_test(a_replacement_is_reached_when_both_are_where_they_shall_be),
		cmocka_unit_test(a_replacement_goes_on_with_the_old_one),
		cmocka_unit_test(there_are_bounds),
		cmocka_unit_test(an_eighth_voter_can_replace_one_of_seven),
		cmocka_unit_test(reached_is_no_problem_once_it_has_begun),
		cmocka_unit_test(who_joined_and_is_gone_was_removed),
		cmocka_unit_test(a_change_that_never_was_committed_is_asked_for_again),
		cmocka_unit_test(what_somebody_else_has_done_need_not_be_done),
		cmocka_unit_test(who_has_a_successor_is_not_replaced_again),
		cmocka_unit_test(failures_that_stop_a_group_are_counted),
		cmocka_unit_test(a_change_that_would_stop_the_group_is_a_risk),
		cmocka_unit_test(who_comes_has_to_answer_and_who_goes_has_not),
		cmocka_unit_test(force_takes_the_number_typed_out),
		cmocka_unit_test(keeping_up_is_having_what_the_last_look_saw),
		cmocka_unit_test(a_log_at_rest_is_kept_up_with),
		cmocka_unit_test(it_starts_over_with_another_leader_or_silence),
		cmocka_unit_test(no_time_at_all_is_no_vote_for_an_empty_node),
		cmocka_unit_test(a_leader_that_cannot_be_replaced_may_repair_its_log),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

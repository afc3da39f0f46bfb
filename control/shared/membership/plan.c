/*
 * The steps of a change of members.
 *
 * A node comes in as a learner, which needs one entry and moves no quorum; it becomes a voter, or
 * voters go, through a joint configuration, which consensus leaves by itself (Raft §6). A
 * replacement takes the new voter in and the old one out in one such change: between two changes
 * there would be a time with a larger quorum, or with less copies. Only an old one that has failed
 * goes first, when it has to (ctl_member_past.old_first).
 *
 * Nothing is remembered but what ctl_member_past holds: the step follows from the configuration in
 * force. So a command that was interrupted goes on when it is given again.
 */
#include "control/shared/membership/plan.h"

#include "consensus/base/assert.h"

static struct ctl_member_step problem_of(enum ctl_member_problem problem, qr_nodes nodes)
{
	return (struct ctl_member_step){.problem = problem, .nodes = nodes};
}

static struct ctl_member_step change_to(const struct qr_configuration *now, qr_nodes nodes,
					qr_nodes voters, qr_nodes learners)
{
	struct ctl_member_step step = {
		.action = CTL_MEMBER_CHANGE,
		.nodes = nodes,
		.target = {.voters = voters, .learners = learners, .rules = now->rules},
	};

	if (voters == 0)
		return problem_of(CTL_MEMBER_LAST_VOTER, now->voters);
	if (qr_nodes_count(voters) > QR_VOTERS_MAX)
		return problem_of(CTL_MEMBER_TOO_MANY_VOTERS, nodes);
	if (!qr_configuration_towards(now, voters, learners, &step.next))
		return problem_of(CTL_MEMBER_TOO_MANY, nodes);
	return step;
}

static struct ctl_member_step done(void)
{
	return (struct ctl_member_step){.action = CTL_MEMBER_DONE};
}

/* `left` have not come as far as they shall: in, filled, promoted. */
static struct ctl_member_step take_in(const struct ctl_member_past *past,
				      const struct qr_configuration *now, qr_nodes left)
{
	qr_nodes missing = left & ~qr_configuration_members(now);

	if ((missing & past->joined) != 0)
		return problem_of(CTL_MEMBER_WAS_REMOVED, missing & past->joined);
	if (missing != 0)
		return change_to(now, missing, now->voters, now->learners | missing);
	return (struct ctl_member_step){.action = CTL_MEMBER_FILL, .nodes = left};
}

static struct ctl_member_step next_of_add(const struct ctl_change *goal,
					  const struct ctl_member_past *past,
					  const struct qr_configuration *now)
{
	qr_nodes reached = goal->nodes & (goal->learner ? now->learners : now->voters);
	qr_nodes left = goal->nodes & ~reached;

	if (goal->learner && (left & now->voters) != 0)
		return problem_of(CTL_MEMBER_WOULD_LEARN, left & now->voters);
	if (left == 0 && past->begun)
		return done();
	if (left == 0) {
		return problem_of(goal->learner ? CTL_MEMBER_IS_LEARNER : CTL_MEMBER_IS_VOTER,
				  reached);
	}
	return take_in(past, now, left);
}

static struct ctl_member_step next_of_promote(const struct ctl_change *goal,
					      const struct ctl_member_past *past,
					      const struct qr_configuration *now)
{
	qr_nodes left = goal->nodes & ~now->voters;
	qr_nodes strangers = left & ~now->learners;

	if (left == 0)
		return past->begun ? done() : problem_of(CTL_MEMBER_IS_VOTER, goal->nodes);
	if ((strangers & past->joined) != 0)
		return problem_of(CTL_MEMBER_WAS_REMOVED, strangers & past->joined);
	if (strangers != 0)
		return problem_of(CTL_MEMBER_IS_NO_LEARNER, strangers);
	return change_to(now, left, now->voters | left, now->learners & ~left);
}

static struct ctl_member_step next_of_remove(const struct ctl_change *goal,
					     const struct ctl_member_past *past,
					     const struct qr_configuration *now)
{
	qr_nodes left = goal->nodes & qr_configuration_members(now);

	if (left == 0)
		return past->begun ? done() : problem_of(CTL_MEMBER_IS_NO_MEMBER, goal->nodes);
	return change_to(now, left, now->voters & ~left, now->learners & ~left);
}

static struct ctl_member_step next_of_replace(const struct ctl_change *goal,
					      const struct ctl_member_past *past,
					      const struct qr_configuration *now)
{
	qr_nodes old = qr_nodes_of(goal->old);
	qr_nodes left = goal->nodes & ~now->voters;

	bool gone = (qr_configuration_members(now) & old) == 0;

	if (left == 0 && gone)
		return past->begun ? done() : problem_of(CTL_MEMBER_IS_VOTER, goal->nodes);
	if (ctl_member_plan_is_overtaken(goal, now))
		return problem_of(CTL_MEMBER_BOTH_VOTE, goal->nodes);
	if (left == 0)
		return change_to(now, old, now->voters, now->learners & ~old);
	if (gone && !(past->begun && ctl_member_plan_lacks_voter(past->voters, now)))
		return problem_of(CTL_MEMBER_OLD_IS_GONE, old); /* there would be a voter more */
	if ((now->learners & old) != 0)
		return problem_of(CTL_MEMBER_OLD_LEARNS, old);
	return take_in(past, now, left);
}

static struct ctl_member_step next_of(const struct ctl_change *goal,
				      const struct ctl_member_past *past,
				      const struct qr_configuration *now)
{
	switch (goal->verb) {
	case CTL_CHANGE_ADD:
		return next_of_add(goal, past, now);
	case CTL_CHANGE_PROMOTE:
		return next_of_promote(goal, past, now);
	case CTL_CHANGE_REMOVE:
		return next_of_remove(goal, past, now);
	case CTL_CHANGE_REPLACE:
		return next_of_replace(goal, past, now);
	case CTL_CHANGE_TRANSFER:
		break; /* it changes no members */
	}
	QR_ASSERT(false);
	return done();
}

/* What follows a fill: those that were filled become voters, and of a replacement the old one goes.
 */
static struct ctl_member_step after_fill(const struct ctl_change *goal,
					 const struct ctl_member_past *past,
					 const struct qr_configuration *now, qr_nodes filled)
{
	qr_nodes gone = goal->verb == CTL_CHANGE_REPLACE ? qr_nodes_of(goal->old) : 0;

	if (past->old_first && (now->voters & gone) != 0) {
		struct ctl_member_step step =
			change_to(now, gone, now->voters & ~gone, now->learners);

		step.early = true;
		return step;
	}
	return change_to(now, filled, (now->voters | filled) & ~gone,
			 now->learners & ~filled & ~gone);
}

struct ctl_member_step ctl_member_plan_next(const struct ctl_change *goal,
					    const struct ctl_member_past *past,
					    const struct qr_configuration *now)
{
	struct ctl_member_step step = next_of(goal, past, now);

	QR_ASSERT(!qr_configuration_is_joint(now));
	if (step.problem == CTL_MEMBER_FINE && step.action == CTL_MEMBER_FILL) {
		struct ctl_member_step change = after_fill(goal, past, now, step.nodes);

		step.problem = change.problem;
		step.early = change.early;
		step.next = change.next;
		step.target = change.target;
	}
	return step;
}

bool ctl_member_plan_is_reached(enum ctl_member_problem problem)
{
	return problem == CTL_MEMBER_IS_VOTER || problem == CTL_MEMBER_IS_LEARNER ||
	       problem == CTL_MEMBER_IS_NO_MEMBER;
}

bool ctl_member_plan_is_overtaken(const struct ctl_change *goal, const struct qr_configuration *now)
{
	return goal->verb == CTL_CHANGE_REPLACE && (goal->nodes & ~now->voters) == 0 &&
	       qr_nodes_has(now->voters, goal->old);
}

bool ctl_member_plan_lacks_voter(unsigned before, const struct qr_configuration *now)
{
	return qr_nodes_count(now->voters) < before;
}

void ctl_member_plan_make(const struct ctl_change *goal, const struct qr_configuration *now,
			  bool old_first, struct ctl_member_plan *ret_plan)
{
	struct ctl_member_past past = {
		.old_first = old_first,
		.voters = qr_nodes_count(now->voters),
	};

	*ret_plan = (struct ctl_member_plan){.after = *now};
	for (;;) {
		struct ctl_member_step step = ctl_member_plan_next(goal, &past, &ret_plan->after);

		if (step.problem != CTL_MEMBER_FINE) {
			ret_plan->problem = step.problem;
			ret_plan->nodes = step.nodes;
			ret_plan->step_count = 0;
			return;
		}
		if (step.action == CTL_MEMBER_DONE)
			return;
		QR_ASSERT(ret_plan->step_count < CTL_MEMBER_STEPS_MAX);
		ret_plan->steps[ret_plan->step_count++] = step;
		if (step.action == CTL_MEMBER_FILL) {
			step.action = CTL_MEMBER_CHANGE;
			QR_ASSERT(ret_plan->step_count < CTL_MEMBER_STEPS_MAX);
			ret_plan->steps[ret_plan->step_count++] = step;
		}
		ret_plan->after = step.target;
		past.begun = true;
	}
}

/* ---- quorums ---- */

static struct ctl_member_majority majority_of(qr_nodes voters, unsigned commit_quorum, qr_nodes up)
{
	struct qr_quorums quorums = qr_quorums_of(qr_nodes_count(voters), commit_quorum);

	return (struct ctl_member_majority){
		.voters = voters,
		.up = voters & up,
		.needed = quorums.election,
		.spare = (int)qr_nodes_count(voters & up) - (int)quorums.election,
		.commit = quorums.commit,
	};
}

unsigned ctl_member_plan_majorities(const struct qr_configuration *configuration, qr_nodes up,
				    struct ctl_member_majority ret_majorities[2])
{
	bool has = qr_configuration_has_quorum(configuration, up);

	ret_majorities[0] =
		majority_of(configuration->voters, configuration->rules.commit_quorum, up);
	if (!qr_configuration_is_joint(configuration)) {
		QR_ASSERT(has == (ret_majorities[0].spare >= 0));
		return 1;
	}
	ret_majorities[1] = majority_of(configuration->voters_outgoing,
					configuration->rules.commit_quorum_outgoing, up);
	QR_ASSERT(has == (ret_majorities[0].spare >= 0 && ret_majorities[1].spare >= 0));
	return 2;
}

/* A leader that cannot be replaced may still change members: that is how such a log is repaired. */
struct ctl_member_risk ctl_member_plan_risk(const struct ctl_change *goal,
					    const struct ctl_member_step *step, qr_nodes up)
{
	QR_ASSERT(step->action != CTL_MEMBER_DONE); /* of a fill: the change after it */
	return (struct ctl_member_risk){
		.away = goal->verb == CTL_CHANGE_REMOVE ? 0 : goal->nodes & step->nodes & ~up,
		.no_quorum = !qr_configuration_can_commit(&step->next, up) ||
			     (qr_configuration_is_joint(&step->next) &&
			      !qr_configuration_has_quorum(&step->target, up)),
	};
}

bool ctl_member_plan_is_forced(const struct ctl_change *goal)
{
	qr_nodes all =
		goal->nodes | (goal->verb == CTL_CHANGE_REPLACE ? qr_nodes_of(goal->old) : 0);

	if (goal->force == 0 || (goal->force & ~all) != 0)
		return false;
	return goal->verb == CTL_CHANGE_REPLACE || goal->force == all;
}

/* ---- keeping up ---- */

bool ctl_member_plan_keeps_up(struct ctl_member_pace *pace, const struct ctl_member_look *look,
			      qr_ns duration)
{
	bool same = pace->leader == look->leader && pace->term == look->term;
	bool behind = !same || look->match == 0 || look->match < pace->last;

	QR_ASSERT(look->leader != 0);
	if (behind)
		pace->since = look->now;
	pace->leader = look->leader;
	pace->term = look->term;
	pace->last = look->last;
	return !behind && look->now - pace->since >= duration;
}

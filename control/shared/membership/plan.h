/*
 * What a change of members is made of, and what it does to the quorum. Pure: from the configuration
 * that is in force now the next step is computed, so that whatever has happened meanwhile, also by
 * somebody else, is taken into account at every step.
 */
#ifndef CTL_MEMBERSHIP_PLAN_H
#define CTL_MEMBERSHIP_PLAN_H

#include "consensus/base/configuration.h"
#include "consensus/base/error.h"
#include "control/shared/base/change.h"

/** What this command has seen and done so far: the same configuration means another thing then. */
struct ctl_member_past {
	bool begun;	 /* what is reached was no mistake of whoever asked */
	qr_nodes joined; /* of the goal's nodes: were members, committed, since then */
	/*
	 * REPLACE: the one that comes belonged to the group before, so it has no vote until all
	 * other voters have answered it (consensus/raft/recall.c), and the one that goes does not
	 * answer. So that one goes first. It had failed already: nothing survives less by it.
	 */
	bool old_first;
	/*
	 * REPLACE: how many voted when the one that goes was seen to vote last; 0: it never was.
	 * When it is gone, that tells whether somebody is missing, or somebody else has come in its
	 * place.
	 */
	unsigned voters;
};

enum ctl_member_problem {
	CTL_MEMBER_FINE,
	CTL_MEMBER_IS_VOTER,	  /* that is to become one */
	CTL_MEMBER_IS_LEARNER,	  /* that is to become one */
	CTL_MEMBER_WOULD_LEARN,	  /* a voter never becomes a learner */
	CTL_MEMBER_IS_NO_LEARNER, /* that is to be promoted */
	CTL_MEMBER_IS_NO_MEMBER,  /* that is to go */
	CTL_MEMBER_OLD_LEARNS,	  /* a learner is to be replaced */
	CTL_MEMBER_OLD_IS_GONE,	  /* that is to be replaced, and who comes does not vote */
	CTL_MEMBER_BOTH_VOTE,	  /* that comes and that goes: there would be a voter fewer */
	CTL_MEMBER_LAST_VOTER,
	CTL_MEMBER_TOO_MANY_VOTERS,
	CTL_MEMBER_TOO_MANY,
	CTL_MEMBER_WAS_REMOVED, /* by somebody else, since it joined */
};

enum ctl_member_action {
	CTL_MEMBER_DONE,
	CTL_MEMBER_CHANGE, /* to `target` */
	CTL_MEMBER_FILL,   /* wait until `nodes` have kept up */
};

struct ctl_member_step {
	enum ctl_member_problem problem; /* not FINE: there is no step */
	enum ctl_member_action action;
	qr_nodes nodes;			/* of the problem, or that the step is about */
	bool early;			/* CHANGE: the old one goes before the new one votes */
	struct qr_configuration next;	/* CHANGE: in force first, joint where voters change */
	struct qr_configuration target; /* CHANGE: in force in the end */
};

/** Whether it brings nodes in that were no members. */
static inline bool ctl_member_plan_takes_in(const struct ctl_change *goal)
{
	return goal->verb == CTL_CHANGE_ADD || goal->verb == CTL_CHANGE_REPLACE;
}

/** @param now  not joint. */
struct ctl_member_step ctl_member_plan_next(const struct ctl_change *goal,
					    const struct ctl_member_past *past,
					    const struct qr_configuration *now);

/** Whether the problem is that all is as it shall be: in other groups it may not be. */
bool ctl_member_plan_is_reached(enum ctl_member_problem problem);

/**
 * Whether somebody else has let the newcomer of a replacement vote beside the old voter: to take
 * that one away would leave a voter fewer than before. CTL_MEMBER_BOTH_VOTE.
 */
bool ctl_member_plan_is_overtaken(const struct ctl_change *goal,
				  const struct qr_configuration *now);

/** Whether a voter that went first still lacks who comes in its place.
 * @param before  as ctl_member_past.voters. */
bool ctl_member_plan_lacks_voter(unsigned before, const struct qr_configuration *now);

#define CTL_MEMBER_STEPS_MAX 5

/** All steps, should nobody else change anything. */
struct ctl_member_plan {
	enum ctl_member_problem problem; /* not FINE: there are no steps */
	qr_nodes nodes;			 /* of the problem */
	unsigned step_count;
	struct ctl_member_step steps[CTL_MEMBER_STEPS_MAX];
	struct qr_configuration after;
};

/** @param old_first  as in ctl_member_past. */
void ctl_member_plan_make(const struct ctl_change *goal, const struct qr_configuration *now,
			  bool old_first, struct ctl_member_plan *ret_plan);

/* ---- quorums ---- */

/** What one half of a configuration needs: a majority, unless the log has a commit quorum. */
struct ctl_member_majority {
	qr_nodes voters;
	qr_nodes up;	 /* of them, those that answer */
	unsigned needed; /* for an election, and so whichever voter fails */
	int spare;	 /* more failures that it survives; below 0: it is not there */
	unsigned commit; /* enough for a leader that runs; at most `needed` */
};

/** @return how many there are: 1, or 2 when joint. `ret_majorities[0]` is the incoming one. */
unsigned ctl_member_plan_majorities(const struct qr_configuration *configuration, qr_nodes up,
				    struct ctl_member_majority ret_majorities[2]);

/** Why a step had better not be taken with the nodes that are up. */
struct ctl_member_risk {
	qr_nodes away;	/* that come in, or are promoted, and do not answer */
	bool no_quorum; /* the step cannot commit, or its new voters cannot elect */
};

struct ctl_member_risk ctl_member_plan_risk(const struct ctl_change *goal,
					    const struct ctl_member_step *step, qr_nodes up);

/** Whether `force` names the node that is added or removed; of several, all of them. */
bool ctl_member_plan_is_forced(const struct ctl_change *goal);

/* ---- keeping up ---- */

/** What was seen of a leader and of who is filled by it. Zeros at first. */
struct ctl_member_pace {
	qr_node leader;
	qr_term term;
	qr_index last; /* of the leader, at the look before */
	qr_ns since;   /* it has kept up from then on */
};

/** What is seen at one look. */
struct ctl_member_look {
	qr_node leader;
	qr_term term;
	qr_index last;
	qr_index match; /* the lowest of those that are filled; 0: not known */
	qr_ns now;
};

/**
 * Whether it has kept up for `duration`: at every look in that time it had on stable media all that
 * the leader had at the look before. That is what the rounds of thesis §4.2.1 are for: as a voter
 * it would hold up commits by less than the time between two looks. Also true of a log that nobody
 * appends to, and under any load.
 */
bool ctl_member_plan_keeps_up(struct ctl_member_pace *pace, const struct ctl_member_look *look,
			      qr_ns duration);

#endif

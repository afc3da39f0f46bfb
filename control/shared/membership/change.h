/*
 * A change of members of all groups of a log, or of who leads them, one look at a time: what it
 * takes, why it is refused, and the next step. Whoever carries it out looks, and calls
 * ctl_member_change_advance with what was seen, until nothing is under way; a command does so as
 * long as somebody waits, the control daemon for as long as it takes.
 *
 * The work of a group has no state but what it has seen: at each look the next step is computed
 * from the configuration that the leader has committed, and asked for if it is a change. So a
 * request that was lost, refused for now or taken twice, a new leader and a change by somebody else
 * are one case, and whoever begins anew goes on where another one stopped.
 */
#ifndef CTL_MEMBERSHIP_CHANGE_H
#define CTL_MEMBERSHIP_CHANGE_H

#include "control/shared/membership/plan.h"
#include "control/shared/membership/view.h"

#include <jansson.h>
#include <stdio.h>

/** What is asked for. */
struct ctl_member_order {
	const char *log;
	struct ctl_change change;
	qr_ns timeout;	  /* without anything moving: the change of that group has failed */
	bool no_wait;	  /* done once the leader has taken the change */
	bool is_governed; /* The control log names the hosts, and a leader may lag behind it. */
	bool opens;	  /* a plan only: nodes that do not host it yet are made to first */
};

/** What has become of one group. */
struct ctl_member_work {
	char *name; /* "events/0" */
	qr_group group;
	struct qr_configuration basis; /* the plan's, not joint */
	struct qr_configuration seen;  /* in force and committed, at the last look */
	struct ctl_member_plan plan;
	struct ctl_member_past past;
	struct ctl_member_pace pace;
	qr_index known;	      /* the configuration that was seen last, */
	qr_node known_leader; /* and whose word that was */
	qr_index match;	      /* of those being filled, at the look before */
	qr_ns progress;	      /* when something moved last */
	qr_node from;	      /* TRANSFER: who led before; 0: nobody was seen yet */
	char *cause;	      /* why it does not go on; NULL: it was not found out yet */
	bool reached;	      /* there was nothing to do */
	bool taken;	      /* the leader has taken a request */
	bool told_filling;
	bool told_waiting; /* for voters that do not answer who comes back */
	bool done;
	bool failed;
};

/**
 * Told what happens.
 * @param work    NULL: it is about all groups.
 * @param failed  the change of this group ends with it; else it is a step.
 * @param text    borrowed.
 */
typedef void (*ctl_member_teller)(void *context, const struct ctl_member_work *work, bool failed,
				  const char *text);

/** Begins as zeros but for the first five. */
struct ctl_member_changes {
	const struct ctl_member_order *order;
	const struct ctl_cluster *cluster;    /* as seen last, */
	const struct ctl_member_views *views; /* and its members: of these groups at least */
	ctl_member_teller tell;
	void *context; /* the teller's */
	uint32_t count;
	struct ctl_member_work *works; /* one a group of the order */
	bool filling;		       /* at the last look */
};

/** Find the groups. */
void ctl_member_change_init(struct ctl_member_changes *change);
void ctl_member_change_fini(struct ctl_member_changes *change);

/** What was seen of a group; NULL: it is no more. */
const struct ctl_member_view *ctl_member_change_view(const struct ctl_member_changes *change,
						     const struct ctl_member_work *work);

/* ---- change_prepare.c: whether it can be made; nothing is changed ---- */

/** As ctl_member_past.old_first has it, now. */
bool ctl_member_change_old_first(const struct ctl_member_changes *change,
				 const struct ctl_member_work *work);
/**
 * Why those that come in would wait for their vote: they were members before, and a voter that is
 * not replaced does not answer them. NULL: they would not. To free().
 */
char *ctl_member_change_voteless(const struct ctl_member_changes *change,
				 const struct ctl_member_work *work);

/** Why those that come in cannot; NULL: they can. To free(). */
char *ctl_member_change_obstacle(const struct ctl_member_changes *change);
/** Why a group takes no change now: no leader, or another change; NULL: it does. To free(). */
char *ctl_member_change_unrest(const struct ctl_member_changes *change,
			       const struct ctl_member_work *work);
/**
 * Why some voters could not lead the group with those that come in: they were started without
 * knowing that these host it. NULL: all could. To free().
 */
char *ctl_member_change_ignorance(const struct ctl_member_changes *change,
				  const struct ctl_member_work *work);
/** Plans for all groups. False: something is wrong, or there is nothing to do; told. */
bool ctl_member_change_plan(struct ctl_member_changes *change);
/** Why the group's plan is refused; NULL: it is not. To free(). */
char *ctl_member_change_refusal(const struct ctl_member_changes *change,
				const struct ctl_member_work *work);
/** Who is to go and is a member nowhere, while others go; NULL: nobody. To free(). */
char *ctl_member_change_strangers(const struct ctl_member_changes *change);

/* ---- change_rehearse.c: all of that at once ---- */

/** Make views what they will be once those that come in host the groups: for plans. */
void ctl_member_change_open(const struct ctl_member_order *order, const struct ctl_cluster *cluster,
			    struct ctl_member_views *views);
/**
 * For a dry run: the plans with what is refused of them, as `quorate member ... --dry-run -o json`
 * prints them: a new reference.
 * @param cluster, views  as in the changes.
 * @param ret_problem     why there is none (then NULL is returned), or the first refusal of a plan,
 *                        or NULL. To free().
 */
json_t *ctl_member_change_dry_run(const struct ctl_member_order *order,
				  const struct ctl_cluster *cluster,
				  const struct ctl_member_views *views, char **ret_problem);
/**
 * Why it is a mistake to ask for it, whatever is waited for: a node that does not exist, is no
 * member, or is one already. Only what is certain counts. NULL: it is none, or it is not known. To
 * free().
 * @param cluster, views  as in the changes.
 */
char *ctl_member_change_mistake(const struct ctl_member_order *order,
				const struct ctl_cluster *cluster,
				const struct ctl_member_views *views);
/** The change's loss (cluster/loss.h). No guarantee rests on a learner, so only voters count. */
char *ctl_member_change_loss(const struct ctl_member_order *order,
			     const struct ctl_cluster *cluster,
			     const struct ctl_member_views *views);

/* ---- carrying it out ---- */

/** From now on it is carried out. Also without plans, when somebody else has begun it. */
void ctl_member_change_begin(struct ctl_member_changes *change, qr_ns now);
/** One step, with what was seen. Asks leaders, for half a second each at most. @return groups that
 *  are under way. */
uint32_t ctl_member_change_advance(struct ctl_member_changes *change, qr_ns now);

/** Whether a group is as it shall be, whoever has made it so. */
bool ctl_member_change_is_reached(const struct ctl_member_changes *change,
				  const struct ctl_member_work *work);

/** How far those are that are filled. */
struct ctl_member_filling {
	uint64_t entries;
	uint64_t bytes;
	uint64_t total_bytes;
};
struct ctl_member_filling ctl_member_change_filling(const struct ctl_member_changes *change);

/* ---- report_plan.c ---- */

/** A plan for a person; `refusal` NULL: none. */
void ctl_member_report_plan(FILE *stream, const struct ctl_member_order *order,
			    const struct ctl_member_work *work, const struct ctl_member_view *view,
			    const char *refusal);
json_t *ctl_member_report_plan_json(const struct ctl_member_order *order,
				    const struct ctl_member_work *work,
				    const struct ctl_member_view *view, const char *refusal);
/** What came of it. */
json_t *ctl_member_report_result_json(const struct ctl_member_order *order,
				      const struct ctl_member_work *work,
				      const struct ctl_member_view *view);

#endif

/*
 * What is said of a change of members, in words and as JSON. Text is for free(), JSON a new
 * reference.
 */
#ifndef CTL_MEMBERSHIP_REPORT_H
#define CTL_MEMBERSHIP_REPORT_H

#include "control/shared/base/resource.h"
#include "control/shared/membership/plan.h"
#include "control/shared/membership/view.h"

/* Who belongs to a group; the same with its majorities; and all about the group. */
extern const struct ctl_resource ctl_member_configuration;
extern const struct ctl_resource ctl_member_state;
extern const struct ctl_resource ctl_member_group;
/* What a change would do. */
extern const struct ctl_resource ctl_member_plan;

/** Text about nodes: of "[node|nodes] %s [is|are]" the first words are for one of them alone. */
char *ctl_member_report_say(qr_nodes nodes, const char *format, ...)
	__attribute__((format(printf, 2, 3)));
/** "voters 1,2,3, learners 4"; joint: "voters 1,2,4 and 1,2,3 (joint)". */
char *ctl_member_report_configuration(const struct qr_configuration *configuration);
/** "2 of 1,2,3 (3 does not answer); stops when any 1 of 1,2 fails". */
char *ctl_member_report_quorum(const struct qr_configuration *configuration, qr_nodes up);
/** A warning if a log with a commit quorum gets more or fewer voters; else NULL. */
char *ctl_member_report_survival(const struct qr_configuration *before,
				 const struct qr_configuration *after);
/** Why a leader that is irreplaceable does not hand over. */
char *ctl_member_report_irreplaceable(const struct ctl_member_view *view);
/** What a step does. */
char *ctl_member_report_step(const struct ctl_member_step *step, const struct qr_configuration *now,
			     qr_ns kept_up);
/** Cause and next step. @param log  for the commands it names. */
char *ctl_member_report_problem(const struct ctl_change *goal, enum ctl_member_problem problem,
				qr_nodes nodes, const char *log);
/** Why a plan, or a step of it, is refused; NULL: it is not. */
char *ctl_member_report_risk(const struct ctl_change *goal, const struct ctl_member_step *step,
			     qr_nodes up);
/** The change at hand is not committed. */
char *ctl_member_report_commit(const struct ctl_member_view *view);
/** Nobody who answers knows the members. */
char *ctl_member_report_unknown(const struct ctl_cluster *cluster,
				const struct ctl_member_view *view);
/** @param taken  a leader that is gone had taken the change. */
char *ctl_member_report_leaderless(const struct ctl_cluster *cluster,
				   const struct ctl_member_view *view, bool taken);
/** Who belongs to a group and how far each is, as `quorate member list -o json` says it. */
json_t *ctl_member_report_view_json(const struct ctl_cluster *cluster,
				    const struct ctl_member_view *view);
json_t *ctl_member_report_configuration_json(const struct qr_configuration *configuration);
/** The same, with the majorities that it needs and how many more failures each survives. */
json_t *ctl_member_report_state_json(const struct qr_configuration *configuration, qr_nodes up);

#endif

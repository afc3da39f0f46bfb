/*
 * Who belongs to the groups of a log, as their replicas report in STATUS.
 * The leader of the highest term is believed. That a majority follows it is not asked:
 * how many are a majority is what is to be found out, and a leader that was cut off takes a change,
 * but never commits it.
 */
#ifndef CTL_MEMBERSHIP_VIEW_H
#define CTL_MEMBERSHIP_VIEW_H

#include "control/shared/base/change.h"
#include "control/shared/cluster/cluster.h"

struct ctl_member_view {
	qr_group group;
	qr_nodes hosts; /* those that can be members */
	const struct ctl_replica
		*leader;  /* NULL: none; borrowed from the cluster until it is asked */
	qr_node source;	  /* whose word the rest is; 0: nobody's */
	qr_nodes present; /* those that answer, whatever is wrong with the group there */
	struct wire_members_reply members; /* `index`, `committed`, `configuration` */
	/*
	 * Those that count when a quorum is looked for: they answer, nothing is wrong with the
	 * group there, a voter has its vote, and the leader hears it if it is a member. A leader
	 * tells of eight: of the others their own word is taken.
	 */
	qr_nodes up;
};

struct ctl_member_views {
	uint32_t count;
	struct ctl_member_view *views; /* one a group, ascending */
};

/**
 * Ask. `views` starts as zeros, and is filled anew by each call; to
 * ctl_member_views_fini.
 * @param log        NULL: all.
 * @param partition  or CTL_CHANGE_ALL.
 */
enum ctl_exit ctl_member_view_look(struct ctl_cluster *cluster, const char *log, uint64_t partition,
				   qr_ns timeout, struct ctl_member_views *views);
void ctl_member_views_fini(struct ctl_member_views *views);
/** That of a group; NULL: there is none. */
const struct ctl_member_view *ctl_member_views_find(const struct ctl_member_views *views,
						    qr_group group);

/** Whether the answer is that of the leader. */
static inline bool ctl_member_view_is_led(const struct ctl_member_view *view)
{
	return view->leader != NULL && view->source == view->leader->node;
}

/** Whether no change is under way. */
static inline bool ctl_member_view_is_settled(const struct ctl_member_view *view)
{
	return view->members.committed && !qr_configuration_is_joint(&view->members.configuration);
}

/** Whether its leader can commit, but too few voters are up to elect another. */
static inline bool ctl_member_view_is_irreplaceable(const struct ctl_member_view *view)
{
	return ctl_member_view_is_led(view) &&
	       qr_configuration_can_commit(&view->members.configuration, view->up) &&
	       !qr_configuration_has_quorum(&view->members.configuration, view->up);
}

/** Whether it is known who belongs to it: a leader says so whom a quorum follows, and no change is
 *  under way. */
bool ctl_member_view_is_certain(const struct ctl_cluster *cluster,
				const struct ctl_member_view *view);

/**
 * Up to where a member has the log on stable media, as the leader says, or as it says itself if it
 * follows this leader: a leader tells of eight. 0: not known, or the leader does not hear it.
 */
qr_index ctl_member_view_match(const struct ctl_cluster *cluster,
			       const struct ctl_member_view *view, qr_node node);

struct dp_ask;
/** An ask of a group's replica at a node; false: the node is not known. */
bool ctl_member_view_address(const struct ctl_cluster *cluster, qr_group group, qr_node node,
			     struct dp_ask *ret_ask);

/**
 * request.c: ask a group's leader for a change, and whoever that says leads instead.
 * @param view      has a leader.
 * @param ret_from  who has answered.
 * @return the answer's status; QR_TIMED_OUT: there was none.
 */
QR_MUST_USE enum qr_error ctl_member_view_request(const struct ctl_cluster *cluster,
						  const struct ctl_member_view *view,
						  const struct wire_members *members, qr_ns timeout,
						  qr_node *ret_from);

#endif

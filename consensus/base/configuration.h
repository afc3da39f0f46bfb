/*
 * Who counts. A configuration is a value: sets of nodes, no pointers. Every quorum in the project
 * is computed here, over the incoming and (while a joint configuration is in force) the outgoing
 * voters, so that joint consensus changes no caller (Raft §6, thesis §4.3).
 */
#ifndef QR_BASE_CONFIGURATION_H
#define QR_BASE_CONFIGURATION_H

#include "consensus/base/types.h"

#define QR_VOTERS_MAX 7
#define QR_MEMBERS_MAX 16

struct qr_configuration {
	qr_nodes voters;
	qr_nodes voters_outgoing; /* empty unless joint */
	qr_nodes learners;	  /* receive, never count */
};

/** A configuration and the entry that brought it: in force from there on. 0: the group's first. */
struct qr_membership {
	qr_index index;
	struct qr_configuration configuration;
};

/** All that receive entries. */
static inline qr_nodes qr_configuration_members(const struct qr_configuration *configuration)
{
	return configuration->voters | configuration->voters_outgoing | configuration->learners;
}

bool qr_configuration_is_voter(const struct qr_configuration *configuration, qr_node node);

static inline bool qr_configuration_is_joint(const struct qr_configuration *configuration)
{
	return configuration->voters_outgoing != 0;
}

bool qr_configuration_equal(const struct qr_configuration *a, const struct qr_configuration *b);

/** 1..QR_VOTERS_MAX voters in each half, at most QR_MEMBERS_MAX members, learners apart. */
bool qr_configuration_is_valid(const struct qr_configuration *configuration);

/**
 * What a replica starts with that is to be told by a leader who belongs to its group: learners
 * only, itself. No quorum comes of it.
 */
bool qr_configuration_is_waiting(const struct qr_configuration *configuration);

/**
 * The first step from `from` to these voters and learners: the joint configuration, or, where the
 * voters stay the same, the target itself (Raft §6, thesis §4.3; learners: §4.2.1).
 * @param from  not joint.
 * @return false  not valid, also where a voter would become a learner: it is removed first; *next
 *                is undefined then.
 */
bool qr_configuration_towards(const struct qr_configuration *from, qr_nodes voters,
			      qr_nodes learners, struct qr_configuration *next);

/** What follows a joint configuration: its incoming half. */
struct qr_configuration qr_configuration_left(const struct qr_configuration *joint);

/** Whether `nodes` hold a majority of the voters, and of the outgoing voters when joint. */
bool qr_configuration_has_quorum(const struct qr_configuration *configuration, qr_nodes nodes);

/** Whether a quorum has become impossible once `nodes` have said no. */
bool qr_configuration_has_blocked(const struct qr_configuration *configuration, qr_nodes nodes);

/**
 * The highest index that a quorum has reached. Raft §5.3; joint: the lower of both halves.
 * @param reached  by node id; only voters are read.
 */
qr_index qr_configuration_committed(const struct qr_configuration *configuration,
				    const qr_index reached[QR_NODE_MAX + 1]);

#endif

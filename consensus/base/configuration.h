/*
 * A group's voters and learners, as a value without pointers. Every quorum in the project is
 * computed here, over the incoming and (while a joint configuration is in force) the outgoing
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
	qr_nodes learners;	  /* receive entries, but count in no quorum */
};

/** A configuration, in force from the entry at `index` on. Index 0: the group's first one. */
struct qr_membership {
	qr_index index;
	struct qr_configuration configuration;
};

/** All nodes that receive entries. */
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

/** Each half has 1..QR_VOTERS_MAX voters, no learner is a voter, and QR_MEMBERS_MAX holds. */
bool qr_configuration_is_valid(const struct qr_configuration *configuration);

/**
 * True for the configuration of a replica on standby, which waits for a leader to name the members.
 * It has no voters, and so no quorum. Its only learner is the replica itself.
 */
bool qr_configuration_is_waiting(const struct qr_configuration *configuration);

/**
 * The first step from `from` to these voters and learners: the joint configuration, or the target
 * itself if the voters stay the same (Raft §6, thesis §4.3; learners: §4.2.1).
 * @param from  not joint.
 * @return false if that step is not valid; *next is then undefined. A voter cannot become a learner
 * directly: remove it first.
 */
bool qr_configuration_towards(const struct qr_configuration *from, qr_nodes voters,
			      qr_nodes learners, struct qr_configuration *next);

/** The configuration that follows a joint one: its incoming half. */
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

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

/** How a group elects its leader. Entries and the setting `engine` store these numbers. */
enum qr_engine { QR_ENGINE_RAFT, QR_ENGINE_PAXOS };

/** The rules of a group's consensus. All zeros: Raft with majorities. */
struct qr_rules {
	uint8_t engine;
	uint8_t commit_quorum;		/* as in qr_quorums_of */
	uint8_t commit_quorum_outgoing; /* of the outgoing voters; 0 unless joint */
};

struct qr_configuration {
	qr_nodes voters;
	qr_nodes voters_outgoing; /* empty unless joint */
	qr_nodes learners;	  /* receive entries, but count in no quorum */
	struct qr_rules rules;
};

/** How many voters it takes. */
struct qr_quorums {
	unsigned commit;
	unsigned election; /* never fewer than `commit`, or than a majority */
};

/**
 * The quorums of so many voters.
 * @param commit_quorum  the wanted one; 0: a majority. It is lowered so that the group survives one
 *                       failure, if a majority would.
 */
struct qr_quorums qr_quorums_of(unsigned voter_count, unsigned commit_quorum);

static inline bool qr_rules_are_default(const struct qr_rules *rules)
{
	return (rules->engine | rules->commit_quorum | rules->commit_quorum_outgoing) == 0;
}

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

/**
 * Each half has 1..QR_VOTERS_MAX voters, no learner is a voter, and QR_MEMBERS_MAX holds. The
 * engine is known, and a commit quorum is 0, or from 2 to QR_VOTERS_MAX - 1.
 */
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

/**
 * The first step from `from`, which is not joint, to another engine or commit quorum. A change of
 * the quorum is joint too, because its old and new quorums need not intersect.
 */
struct qr_configuration qr_configuration_with_rules(const struct qr_configuration *from,
						    enum qr_engine engine, unsigned commit_quorum);

/** The configuration that follows a joint one: its incoming half. */
struct qr_configuration qr_configuration_left(const struct qr_configuration *joint);

/** Whether `nodes` can elect a leader. They can then commit too, and have all that is committed. */
bool qr_configuration_has_quorum(const struct qr_configuration *configuration, qr_nodes nodes);
/** Whether `nodes` are enough for an elected leader to commit. Two such sets may be disjoint. */
bool qr_configuration_can_commit(const struct qr_configuration *configuration, qr_nodes nodes);
/**
 * Whether each commit quorum includes one of `nodes`. Each half of a joint configuration counts by
 * itself, because it commits alone before or after that configuration.
 */
bool qr_configuration_meets_commits(const struct qr_configuration *configuration, qr_nodes nodes);
/** Whether `nodes` hold a majority, whatever the commit quorum is. */
bool qr_configuration_has_majority(const struct qr_configuration *configuration, qr_nodes nodes);

/** Whether an election quorum has become impossible once `nodes` have said no. */
bool qr_configuration_has_blocked(const struct qr_configuration *configuration, qr_nodes nodes);

/**
 * The highest index that a commit quorum has reached. Raft §5.3; joint: the lower of both halves.
 * @param reached  by node id; only voters are read.
 */
qr_index qr_configuration_committed(const struct qr_configuration *configuration,
				    const qr_index reached[QR_NODE_MAX + 1]);

#endif

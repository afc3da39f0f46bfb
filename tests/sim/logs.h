/*
 * Logs that are made and deleted while the nodes run, and the keepers that tell the nodes. The logs
 * of the plan have the first numbers and stay; a log that is made takes the next number.
 */
#ifndef QR_TEST_SIM_LOGS_H
#define QR_TEST_SIM_LOGS_H

#include "tests/sim/plan.h"
#include "tests/sim/rows.h"

struct sim_world;
struct sim_node;

typedef uint32_t sim_groups; /* a bit for each */

/*        name, word shown: what a node does with a log when it hears of the deletion */
#define SIM_DOINGS(X)                                                                              \
	X(WRITE, "writes")                                                                         \
	X(READ, "reads for a client")                                                              \
	X(FILL, "fills a follower")                                                                \
	X(SNAPSHOT, "writes a snapshot")                                                           \
	X(START, "recovers")                                                                       \
	X(INSTALL, "fetches a snapshot")                                                           \
	X(REPAIR, "repairs")

enum sim_doing {
#define SIM_DOING_ENUM(name, word) SIM_DOING_##name,
	SIM_DOINGS(SIM_DOING_ENUM)
#undef SIM_DOING_ENUM
		SIM_DOING_COUNT
};

/** What the control log would say. */
struct sim_logs {
	sim_groups live;
	sim_groups doomed;   /* live, and the nodes are being asked to close them */
	bool is_unannounced; /* a story keeps all nodes stale */
	qr_group last;	     /* the highest number that was given */
	const struct sim_fault *faults[SIM_GROUPS_MAX + 1]; /* that made them; NULL: of the plan */
	struct qr_rules rules[SIM_GROUPS_MAX + 1];	    /* the settings */
	uint32_t quorums; /* a bit for each commit quorum that any log was ever set to */
	struct sim_rows rows;
};

/** What a node remembers of them, also across its starts. */
struct sim_keeper {
	sim_groups hosts;
	sim_groups closing; /* deleted, and the core has not let go of them yet */
	sim_groups deleted; /* that its roster names; only transactions need them */
	qr_nodes nodes;	    /* of the cluster */
	bool proven;	    /* its disk has served: a log that is not there is new */
	qr_ns looks_at_ns;  /* UINT64_MAX: the node is as it should be */
};

static inline sim_groups sim_groups_of(qr_group group)
{
	return (sim_groups)1 << group;
}

static inline bool sim_groups_has(sim_groups groups, qr_group group)
{
	return group <= SIM_GROUPS_MAX && (groups & sim_groups_of(group)) != 0;
}

static inline uint32_t sim_groups_count(sim_groups groups)
{
	return (uint32_t)__builtin_popcount(groups);
}

/** Move `group` on to the next one of them; begin with 0. @return false: there is none. */
static inline bool sim_groups_next(sim_groups groups, qr_group *group)
{
	sim_groups higher = groups >> *group >> 1;

	if (higher != 0)
		*group += 1 + (qr_group)__builtin_ctz(higher);
	return higher != 0;
}

/** One of them, which `dice` chooses. */
qr_group sim_groups_pick(sim_groups groups, uint64_t dice);
/** One of them at random. */
qr_group sim_groups_any(struct sim_world *world, sim_groups groups);

void sim_logs_init(struct sim_world *world);
/** The members that a log begins with. */
struct qr_configuration sim_logs_founders(const struct sim_world *world, qr_group group);
/** The fault begins. @return whether a log was made. */
bool sim_logs_make(struct sim_world *world, const struct sim_fault *fault);
/** It ends: its log is deleted, if it is still there; with plan.closes_logs after a while. */
void sim_logs_delete(struct sim_world *world, const struct sim_fault *fault);
/** An operator alters the log's engine and commit quorum. */
void sim_logs_set_rules(struct sim_world *world, qr_group group, struct qr_rules rules);
/** The logs or the nodes are others: every keeper will see that, each at another time. */
void sim_logs_announce(struct sim_world *world);
/** The logs that a new client finds: with plan.closes_logs those of any node, however stale. */
sim_groups sim_logs_resolve(struct sim_world *world);
/** Every node hosts the logs that there are, and has let go of all others. */
bool sim_logs_are_settled(const struct sim_world *world);

/** The node is about to start: its first roster. @return false: it has left for good. */
bool sim_keeper_start(struct sim_world *world, struct sim_node *node);
/** Before the core decides anything in a turn: it may get another roster. */
void sim_keeper_look(struct sim_world *world, struct sim_node *node);
/** After the turn: the files of what the core has let go of are removed. The node may end. */
void sim_keeper_tend(struct sim_world *world, struct sim_node *node);

#endif

/* The logs' settings and their revisions, in the control log and in each node's roster. */
#ifndef QR_TEST_SIM_ROWS_H
#define QR_TEST_SIM_ROWS_H

#include "storage/format/roster.h"
#include "tests/sim/plan.h"

struct sim_world;
struct sim_node;
struct qr_message;

/** A row for each group that may ever exist. Their retention is 0 where the plan's applies. */
struct sim_roster {
	struct store_roster_log logs[SIM_GROUPS_MAX + 1];
};

/** The votes that a node has been granted in one term. */
struct sim_ballot {
	qr_term term;
	uint64_t revision; /* the lowest among those voters */
};

struct sim_rows {
	struct sim_roster control;
	struct sim_roster backup; /* of the control log, from before the latest command */
	struct sim_roster nodes[SIM_NODES_MAX + 1];
	qr_nodes without_daemon; /* they miss changes until the calm, unless they fetch them */
	bool never_fetch;	 /* for stories */
	struct sim_ballot ballots[SIM_NODES_MAX + 1][SIM_GROUPS_MAX + 1];
	qr_index judged[SIM_NODES_MAX + 1][SIM_GROUPS_MAX + 1]; /* each leader's latest cutoff */
	uint64_t commands;
};

void sim_rows_init(struct sim_world *world);
/** A command changes the log's settings. The caller announces it. */
void sim_rows_alter(struct sim_world *world, qr_group group, struct qr_log_settings settings);
/** The control log is restored from before its latest command. */
void sim_rows_rewind(struct sim_world *world);
/** The node's daemon offers the control log's rows. Returns true if the node's have changed. */
bool sim_rows_reconcile(struct sim_world *world, const struct sim_node *node);
/** Merge the rows of the peers that the node's core asks for. Returns the same. */
bool sim_rows_fetch(struct sim_world *world, const struct sim_node *node);
/** True if all nodes have the control log's rows. */
bool sim_rows_agree(const struct sim_world *world);

void sim_rows_note_vote(struct sim_world *world, qr_group group, const struct qr_message *vote);
/** After a turn: no leader has expired records by an older row than its electors had. */
void sim_rows_judge(struct sim_world *world, const struct sim_node *node);

#endif

/*
 * The autopilot's decisions: pure. From one look at the cluster and the memory of earlier looks
 * follows at most one action. control/daemon/operations/autopilot.c looks, and carries it out.
 */
#ifndef CTL_PLACEMENT_PLANNER_H
#define CTL_PLACEMENT_PLANNER_H

#include "control/daemon/state/autopilot.h"

struct ctl_planner_view {
	const struct ctl_autopilot *autopilot; /* is on */
	bool is_paused;
	bool is_upgrading; /* a node runs a release that is not confirmed */
	qr_nodes serving;  /* answer, reach their peers, and have a working disk */
	qr_nodes missing;  /* do not serve, and are members of a partition that is not lost */
	qr_nodes stranded; /* do not serve, and hold a partition that was lost with one machine */
	qr_nodes machine[QR_NODE_MAX + 1]; /* the nodes that fail together with each node; or 0 */
	qr_nodes draining;
	qr_nodes held; /* an operator has drained them, and they are still members of a partition */
	uint64_t running; /* the newest operation that runs; 0: none */
	enum ctl_autopilot_action
		purpose;  /* of that operation; CTL_AUTOPILOT_NONE: an operator's */
	bool is_stopping; /* that operation was asked to stop */
	bool has_failed[CTL_AUTOPILOT_ACTIONS]; /* the newest operation of this kind is not done */
	/* The rest matters only while no operation runs. */
	uint64_t unfinished; /* the autopilot's newest rebalance, if it failed or was cancelled */
	qr_nodes repairable; /* missing or evicted nodes that a drain would take a replica from */
	qr_nodes tight;	     /* their disks are above CTL_DISK_TIGHT */
	qr_nodes relievable; /* those of them that a rebalance would take a replica from */
	bool has_uneven_leaders;
	qr_ns uptime_ns; /* of the node that started last */
};

/**
 * How long each condition has been seen to last. It begins as zeros on every new controller, which
 * therefore acts no earlier than the old one would have.
 */
struct ctl_planner_memory {
	qr_ns looked_ns;
	qr_nodes serving; /* at that look, like the next three */
	qr_nodes missing;
	qr_nodes tight;
	bool had_uneven_leaders;
	qr_ns serving_ns[QR_NODE_MAX + 1];
	qr_ns missing_ns[QR_NODE_MAX + 1];
	qr_ns tight_ns[QR_NODE_MAX + 1];
	qr_ns uneven_ns;
	qr_ns trouble_ns; /* for this long, a node has been missing that was not given up */
	qr_ns idle_ns;	  /* without an operation, maintenance or several failures */
	qr_ns since_ns[CTL_AUTOPILOT_ACTIONS]; /* since each action was last under way */
};

struct ctl_planner_decision {
	enum ctl_autopilot_action action;
	qr_nodes nodes; /* that the action is for */
	/* The action's reason, or else what the autopilot waits for. */
	char text[CTL_AUTOPILOT_TEXT_MAX + 1];
};

/** True if the nodes are on more than one machine. */
bool ctl_planner_are_several(const struct ctl_planner_view *view, qr_nodes nodes);
/** @param now_ns  monotonic, and above 0. */
struct ctl_planner_decision ctl_planner_decide(const struct ctl_planner_view *view,
					       struct ctl_planner_memory *memory, qr_ns now_ns);

#endif

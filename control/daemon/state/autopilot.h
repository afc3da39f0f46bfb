/* The autopilot's part of the control state. Threads and borrowing are as in state.h. */
#ifndef CTL_STATE_AUTOPILOT_H
#define CTL_STATE_AUTOPILOT_H

#include "control/daemon/state/state.h"
#include "control/shared/base/limits.h"

#define CTL_STATE_VERSION_AUTOPILOT 7
#define CTL_AUTOPILOT_TEXT_MAX 511
#define CTL_AUTOPILOT_DEAD_AFTER_MS 900000ull
#define CTL_AUTOPILOT_DEAD_AFTER_MIN_MS 5000ull

enum ctl_autopilot_action {
	CTL_AUTOPILOT_NONE,
	CTL_AUTOPILOT_REPAIR,  /* drain a dead node */
	CTL_AUTOPILOT_RESUME,  /* put that node back into service */
	CTL_AUTOPILOT_RELIEVE, /* a rebalance that only moves replicas off tight disks */
	CTL_AUTOPILOT_SHARE,   /* a whole rebalance, for nodes that are new */
	CTL_AUTOPILOT_LEAD,    /* a rebalance that only moves leaders */
	CTL_AUTOPILOT_CANCEL,  /* stop its running operation */
	CTL_AUTOPILOT_ACTIONS
};
/** Their words, in this order; NULL at the end. */
extern const char *const ctl_autopilot_actions[];

struct ctl_autopilot {
	bool on;
	uint64_t dead_after_ms;
	uint64_t paused_until_ms;
	qr_nodes shared;     /* have had their share of the replicas since they joined or resumed */
	qr_nodes evicted;    /* drained by the autopilot, which may resume them */
	qr_nodes unreliable; /* evicted within a day after it resumed them, so it will not again */
	qr_nodes resumed;    /* by the autopilot, with less than a day from one to the next, */
	uint64_t resumed_ms; /* and the last of them at this time */
	char text[CTL_AUTOPILOT_TEXT_MAX + 1]; /* what it does or waits for, */
	uint64_t text_ms;		       /* since this time */
	json_t *leaders; /* where operators have placed them: {LOG: {PARTITION or "all": node}} */
};

/** NULL until a record has set the autopilot up. */
const struct ctl_autopilot *ctl_state_autopilot(const struct ctl_state *state);
/** The node to which an operator has last handed the partition; 0: none. */
qr_node ctl_autopilot_leader(const struct ctl_autopilot *autopilot, const char *log,
			     uint32_t partition);
/** The action that began the operation; CTL_AUTOPILOT_NONE if the autopilot did not. */
enum ctl_autopilot_action ctl_autopilot_purpose(const struct ctl_operation *operation);

#endif

/*
 * Read-back: the daemon records whatever its node has newer than the control state, before it acts
 * on that state. Until then ctl_ledger_awaits_read_back holds the other parts of the daemon back.
 *
 * Threads: the reconciler's.
 */
#ifndef CTL_RECONCILER_READ_BACK_H
#define CTL_RECONCILER_READ_BACK_H

#include "control/daemon/reconciler/missing.h"
#include "control/daemon/runtime/daemon.h"

/** Begins as zeros. Release and clear `tried` at the end, and when the state was replaced. */
struct ctl_read_back {
	uint64_t replacements; /* of the ledger's state, before the search; the caller sets it */
	json_t *tried;	       /* by the text of each recent record: its refusal, or "" */
	qr_ns tried_ns;
	uint64_t compared; /* the state's next offset when the node first had nothing newer; or 0 */
	qr_ns behind_ns;   /* since when the node has lacked a peer's layout; 0: it does not */
	bool may_publish;  /* the node's layout may get a version, and so replace its peers' */
	bool lacks_logs;   /* other nodes have logs that neither this node nor the state knows */
	char obstacle[256]; /* what cannot be read back, with the next step; or "" */
};

enum ctl_read_back_result {
	CTL_READ_BACK_DONE,  /* the node may be made to match the state */
	CTL_READ_BACK_WROTE, /* compare again */
	CTL_READ_BACK_WAITS, /* for a peer's layout, or for the control log */
};

/** @param node  without `cluster`, `version`, `is_newest` and `compared`, which this call sets. */
enum ctl_read_back_result ctl_read_back_advance(struct ctl_read_back *read_back,
						const struct ctl_daemon *daemon,
						struct ctl_node_layout node);

#endif

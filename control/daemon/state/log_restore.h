/* Operations that restore one log from the archive (docs/formats/control.md#restoring-a-log). */
#ifndef CTL_STATE_LOG_RESTORE_H
#define CTL_STATE_LOG_RESTORE_H

#include "control/daemon/state/state.h"

struct ctl_log_restore {
	qr_group first; /* of the group numbers that are reserved for the log */
	uint32_t count;
	qr_nodes nodes;	  /* its members */
	qr_nodes pending; /* those that have not reported their files yet */
	bool is_placed;	  /* an operator puts the files there, so the daemons only look for them */
};

/** @param operation  of the kind CTL_OPERATION_RESTORE. */
struct ctl_log_restore ctl_state_log_restore_of(const struct ctl_operation *operation);
/** True if a running restore has reserved one of these groups. */
bool ctl_state_is_reserved(const struct ctl_state *state, qr_group first, qr_group last);

#endif

/* Drives a round of compaction over the sockets of a library client. */
#ifndef CTL_COMPACTION_RUN_H
#define CTL_COMPACTION_RUN_H

#include "control/daemon/compaction/round.h"
#include "dataplane/client/internal/client.h"

#include <stdatomic.h>

/**
 * Run a round if one is due. Blocks.
 * Errors: those of ctl_round_result; QR_AGAIN  also if the caller has stopped the round; QR_IO.
 */
QR_MUST_USE enum qr_error ctl_compact(struct quorate_client *client, const atomic_bool *is_stopped,
				      const struct ctl_compaction *job, qr_offset *ret_obstacle);

#endif

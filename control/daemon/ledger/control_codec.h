/* The control state as the pieces of a checkpoint. No I/O, no clock. */
#ifndef CTL_LEDGER_CONTROL_CODEC_H
#define CTL_LEDGER_CONTROL_CODEC_H

#include "control/daemon/ledger/checkpoint.h"
#include "control/daemon/state/state.h"

#define CTL_CONTROL_PIECE_MIN 1024 /* bytes; a log with a lower record_max gets no checkpoint */

/** Its states are `struct ctl_state`. */
extern const struct ctl_checkpoint_codec ctl_control_codec;

/** An image for the codec, whose records have at most `record_max_bytes`. */
void *ctl_control_freeze(const struct ctl_state *state, size_t record_max_bytes);

#endif

/*
 * The state of the log `_services`, and that state in pieces (docs/formats/control.md). The pieces
 * are records of a checkpoint inside the log, and lines of a snapshot file. No I/O, no clock.
 */
#ifndef CTL_SERVICES_CATALOG_CHECKPOINT_H
#define CTL_SERVICES_CATALOG_CHECKPOINT_H

#include "control/daemon/ledger/checkpoint.h"
#include "control/shared/registry/registry.h"

/** What the records make; the same on every daemon. */
struct ctl_copy {
	struct ctl_registry *registry;
	uint64_t cost_bytes;
	struct wire_log_mark base; /* of the newest whole checkpoint; earlier records may go */
};

struct ctl_copy *ctl_copy_create(void);
/** NULL is fine. The ledger and the codec call it with a `struct ctl_copy`. */
void ctl_copy_destroy(void *state);
/** @return false: it was a piece, which has no outcome. */
bool ctl_copy_apply(struct ctl_copy *copy, uint64_t offset, const void *record, size_t size_bytes,
		    struct ctl_outcome *ret_outcome);

/** Its states are `struct ctl_copy`. */
extern const struct ctl_checkpoint_codec ctl_copy_codec;

/** Under the ledger's lock; quick. @param id  below 2^53. */
struct ctl_checkpoint *ctl_copy_freeze(const struct ctl_copy *copy, uint64_t id);

/** What the log's retention demands of the daemons. */
enum ctl_pressure {
	CTL_PRESSURE_NONE,
	CTL_PRESSURE_DUE,   /* a quarter lies behind the base: write a checkpoint */
	CTL_PRESSURE_FULL,  /* half: append nothing else until there is one */
	CTL_PRESSURE_TIGHT, /* three quarters: raise the retention before the next piece */
};

/** @param retention_bytes  0: the log keeps everything. */
enum ctl_pressure ctl_checkpoint_pressure(uint64_t behind_base_bytes, uint64_t retention_bytes);

#endif

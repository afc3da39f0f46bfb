/*
 * Where the control log ended in the last quarter of an hour, as this daemon has heard. What came
 * behind such an end is younger than that: by the monotonic clock of this daemon alone, whatever
 * the clocks of those who wrote it say.
 */
#ifndef CTL_LEDGER_ENDS_H
#define CTL_LEDGER_ENDS_H

#include "consensus/base/types.h"

#define CTL_ENDS_MINUTES 15

/** Begins as zeros, also for another log. */
struct ctl_ends {
	struct ctl_end {
		qr_ns heard; /* 0: never */
		uint64_t next;
	} minutes[CTL_ENDS_MINUTES]; /* the first that was heard in each */
};

/** @param heard  an instant before the log was asked: later records came after it. */
void ctl_ends_note(struct ctl_ends *ends, qr_ns heard, uint64_t next);
/** From which offset on records are surely younger than that now; UINT64_MAX: none is known to be.
 */
uint64_t ctl_ends_young(const struct ctl_ends *ends, qr_ns now);

#endif

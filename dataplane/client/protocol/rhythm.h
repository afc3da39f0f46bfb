/*
 * When the next record of a log is to be expected. A reader cannot tell a quiet log from a lost
 * datagram or a dead node, so it asks again once a record is overdue. Pure. Not for users.
 */
#ifndef DP_CLIENT_PROTOCOL_RHYTHM_H
#define DP_CLIENT_PROTOCOL_RHYTHM_H

#include "consensus/base/types.h"

struct dp_rhythm {
	qr_ns last_ns; /* when records last came; 0: never */
	qr_ns gap_ns;  /* the time before that without any */
};

static inline void dp_rhythm_note(struct dp_rhythm *rhythm, qr_ns now_ns)
{
	rhythm->gap_ns = rhythm->last_ns != 0 ? now_ns - rhythm->last_ns : 0;
	rhythm->last_ns = now_ns;
}

/** How long to wait from `now_ns` on. While the log stays quiet, each wait is twice the last. */
static inline qr_ns dp_rhythm_patience(const struct dp_rhythm *rhythm, qr_ns now_ns)
{
	if (rhythm->last_ns == 0)
		return UINT64_MAX;
	return qr_later(rhythm->gap_ns + rhythm->gap_ns / 4,
			qr_later(now_ns, rhythm->last_ns) - rhythm->last_ns);
}

#endif

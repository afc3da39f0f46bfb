/*
 * How often a password may be guessed at one daemon:
 *
 *	of one name from one address	 5 times, then every 30 s
 *	of one name			20 times, then every 10 s
 *	from one address		50 times, then every second
 *
 * So one address cannot lock a user out who comes from another one. A name counts whether or not a
 * user has it. Pure but for memory; the caller locks.
 */
#ifndef CTL_GATE_THROTTLE_H
#define CTL_GATE_THROTTLE_H

#include "consensus/base/types.h"
#include "consensus/seal/cipher.h"

#define CTL_THROTTLE_LIMITS 3
#define CTL_THROTTLE_SLOTS 4096

/** Zeroed memory knows of no guess. */
struct ctl_throttle {
	struct seal_secret key; /* random: nobody can tell which names share a slot */
	qr_ns paid_until[CTL_THROTTLE_LIMITS][CTL_THROTTLE_SLOTS];
};

/** Count a guess, before it is judged. @return 0, or the seconds to wait: it was not counted. */
unsigned ctl_throttle_take(struct ctl_throttle *throttle, const char *name, const char *from,
			   qr_ns now);
/** A guess that was counted was right, or was not judged. */
void ctl_throttle_return(struct ctl_throttle *throttle, const char *name, const char *from);

#endif

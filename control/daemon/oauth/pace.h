/*
 * How often a login may be refreshed at one daemon, since each time is a record of the control log:
 * 20 times in a row, then every 10 s. Pure; the caller locks.
 */
#ifndef CTL_OAUTH_PACE_H
#define CTL_OAUTH_PACE_H

#include "consensus/base/types.h"

#define CTL_PACE_BURST 20
#define CTL_PACE_COST_S 10
#define CTL_PACE_LOGINS 1024 /* that are remembered */

/** Zeroed memory knows of no refresh. */
struct ctl_pace {
	struct ctl_pace_login {
		char family[48];
		qr_ns paid_until;
	} logins[CTL_PACE_LOGINS];
};

/**
 * Count a refresh.
 * @param family  of ctl_oauth_refresh_family.
 * @return 0, or the seconds to wait: it was not counted.
 */
unsigned ctl_pace_take(struct ctl_pace *pace, const char *family, qr_ns now);

#endif

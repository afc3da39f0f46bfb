/*
 * A refresh costs time, and a login may be in debt by some. Logins share no place, as names do in
 * throttle.c, so none waits for another's loop. For want of room the least debt is forgotten.
 */
#include "control/daemon/oauth/pace.h"

#include "consensus/base/assert.h"

#include <string.h>

#define COST (CTL_PACE_COST_S * QR_SECOND)

static struct ctl_pace_login *place_of(struct ctl_pace *pace, const char *family)
{
	struct ctl_pace_login *least = &pace->logins[0];

	for (unsigned i = 0; i < CTL_PACE_LOGINS; i++) {
		struct ctl_pace_login *login = &pace->logins[i];

		if (strcmp(login->family, family) == 0)
			return login;
		if (login->paid_until < least->paid_until)
			least = login;
	}
	QR_ASSERT(strlen(family) < sizeof(least->family));
	memcpy(least->family, family, strlen(family) + 1);
	least->paid_until = 0;
	return least;
}

unsigned ctl_pace_take(struct ctl_pace *pace, const char *family, qr_ns now)
{
	struct ctl_pace_login *login = place_of(pace, family);
	qr_ns credit = now + (CTL_PACE_BURST - 1) * COST;

	if (login->paid_until > credit)
		return (unsigned)((login->paid_until - credit + QR_SECOND - 1) / QR_SECOND);
	login->paid_until = (login->paid_until > now ? login->paid_until : now) + COST;
	return 0;
}

/*
 * Watching the certificate's dates. Owns nothing.
 */
#include "control/daemon/expiry.h"

#include "control/base/clock.h"
#include "control/base/units.h"

#define DAY_S 86400

void ctl_expiry_watch(struct ctl_expiry *last, const struct ctl_daemon *daemon)
{
	const struct ctl_certificate_dates dates = ctl_http_certificate_dates(daemon->server);
	uint64_t now_s = ctl_clock_wall_ms() / 1000;
	uint64_t expiry_s = now_s >= dates.warning_s ? dates.expiry_s : 0;
	bool has_just_expired = last->warned_s <= expiry_s && expiry_s < now_s;

	if (expiry_s != 0 &&
	    (expiry_s != last->expiry_s || has_just_expired || now_s - last->warned_s >= DAY_S)) {
		ctl_complain("the certificate %s: renew it, and send the daemon SIGHUP",
			     ctl_units_expiry(expiry_s, now_s).text);
		last->warned_s = now_s;
	}
	last->expiry_s = expiry_s;
}

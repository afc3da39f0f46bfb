/*
 * Points in time as people type them and as `read` prints them, in ns since 1970 (UTC).
 */
#ifndef CTL_RECORDS_MOMENT_H
#define CTL_RECORDS_MOMENT_H

#include "consensus/base/types.h"

/** The start of the year 2262, shortly before 63 bits of ns run out. */
#define CTL_MOMENT_MAX 9214646400000000000ull

struct ctl_moment_text {
	char text[48];
};

/**
 * Read one of these forms. A date or time without a zone is local time.
 *
 *   2026-01-31T12:00:00.5Z, 2026-01-31 12:00 +01:00, 2026-01-31 12:00, 2026-01-31
 *   12:00, 12:00:30         today
 *   @1769860800.5           seconds since 1970
 *   10m, 2 hours ago        before `now`, and not before 1970
 *   now, today, yesterday
 *
 * @return NULL, or the problem and its fix, worded to follow the quoted text.
 */
const char *ctl_moment_parse(const char *text, qr_ns now, qr_ns *ret_moment);

/** RFC 3339 with `digits` (1 to 9) decimals, rounded down, in UTC or with the local offset. */
struct ctl_moment_text ctl_moment_text(qr_ns moment, unsigned digits, bool is_local);

/** The time of this machine's calendar clock. */
qr_ns ctl_moment_now(void);

#endif

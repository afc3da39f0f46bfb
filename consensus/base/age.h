/*
 * How old a timestamp is at least, although the wall clocks may have stepped. Whatever expires by
 * age asks these functions. dataplane/node/cluster/clock.h supplies the clock.
 */
#ifndef QR_BASE_AGE_H
#define QR_BASE_AGE_H

#include "consensus/base/types.h"

/* Only a step back leaves a stamp this far in the future. Nearer stamps wait for their time. */
#define QR_AGE_FUTURE_NS ((qr_ns)3600 * 1000000000)

/** A forward step of the clocks. */
struct qr_leap {
	uint64_t size_ns; /* 0: none */
	uint64_t at_ns;	  /* the time just after the step, since 1970 */
};

/** A reading of the guarded clock. With all zeros, nothing is old. */
struct qr_guarded_clock {
	uint64_t now_ns;  /* since 1970 */
	qr_ns steady_ns;  /* the clock has not stepped for this long */
	uint64_t leap_ns; /* stamps from before the last step may look too old by this much */
	qr_ns tenure_ns;  /* for this long, only this clock has stamped the partition's cursors */
};

/** A lower bound for the stamp's age. */
static inline qr_ns qr_age(const struct qr_guarded_clock *clock, uint64_t stamp_ns)
{
	qr_ns apparent_ns = clock->now_ns > stamp_ns ? clock->now_ns - stamp_ns : 0;

	if (apparent_ns <= clock->steady_ns)
		return apparent_ns;
	return apparent_ns - qr_earlier(clock->leap_ns, apparent_ns - clock->steady_ns);
}

/** The inverse of qr_age: all stamps below the result have this age. Returns 0 if none has. */
static inline uint64_t qr_age_limit(const struct qr_guarded_clock *clock, qr_ns age_ns)
{
	uint64_t limit_ns = clock->now_ns > age_ns ? clock->now_ns - age_ns : 0;

	return age_ns <= clock->steady_ns ? limit_ns
					  : limit_ns - qr_earlier(clock->leap_ns, limit_ns);
}

/**
 * True if a cursor's stamp has this age. A stamp from the future predates the last step or this
 * leader. That does not hold for append times, which stay in the future after a step back.
 */
static inline bool qr_is_older(const struct qr_guarded_clock *clock, uint64_t stamp_ns,
			       qr_ns age_ns)
{
	if (stamp_ns > clock->now_ns + QR_AGE_FUTURE_NS)
		return qr_earlier(clock->steady_ns, clock->tenure_ns) >= age_ns;
	return qr_age(clock, stamp_ns) >= age_ns;
}

#endif

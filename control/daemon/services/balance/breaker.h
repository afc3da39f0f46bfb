/*
 * The circuit breaker of one instance, at one daemon. Pure.
 *
 * Failures in a row open it. An open breaker lets one call through after each back-off, as a probe,
 * and is half-open while a probe is in flight. A success closes it.
 */
#ifndef CTL_SERVICES_BALANCE_BREAKER_H
#define CTL_SERVICES_BALANCE_BREAKER_H

#include "control/daemon/services/balance/usage.h"

#define CTL_BREAKER_SILENT_FAILURES 3 /* open it, if the last one got no answer */
#define CTL_BREAKER_FAILURES 5	      /* open it, if the last one was a status of 500 or more */
#define CTL_BREAKER_LEVELS 6
/** A breaker that opens again within this time continues with the back-off that it had. */
#define CTL_BREAKER_MEMORY (60 * QR_SECOND)

enum ctl_breaker_state { CTL_BREAKER_CLOSED, CTL_BREAKER_OPEN, CTL_BREAKER_HALF_OPEN };

/** Starts as zeros. */
struct ctl_breaker {
	bool is_open;
	bool is_answering; /* the last failure was an answer */
	uint8_t level;	   /* of the back-off */
	uint32_t streak;   /* failures in a row */
	uint32_t probes;   /* in flight */
	/* Counts openings and closings. A try from an earlier round says nothing about this one. */
	uint32_t round;
	uint64_t ejections;
	struct ctl_moment since; /* it opened or closed; zeros: never */
};

/** @return whether this failure opened it. */
bool ctl_breaker_fail(struct ctl_breaker *breaker, bool is_answer, struct ctl_moment now);
/** @return whether this success closed it. */
bool ctl_breaker_succeed(struct ctl_breaker *breaker, struct ctl_moment now);
/** 1, 2, 4, 8, 16, then 30 s. */
qr_ns ctl_breaker_back_off(unsigned level);
enum ctl_breaker_state ctl_breaker_state(const struct ctl_breaker *breaker);

#endif

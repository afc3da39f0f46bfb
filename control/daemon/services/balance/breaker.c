/*
 * When a breaker opens and closes. The pool decides when it is probed.
 */
#include "control/daemon/services/balance/breaker.h"

static void turn(struct ctl_breaker *breaker, struct ctl_moment now)
{
	breaker->is_open = !breaker->is_open;
	breaker->probes = 0;
	breaker->round++;
	breaker->since = now;
}

bool ctl_breaker_fail(struct ctl_breaker *breaker, bool is_answer, struct ctl_moment now)
{
	breaker->is_answering = is_answer;
	if (breaker->is_open)
		return false;
	if (++breaker->streak < (is_answer ? CTL_BREAKER_FAILURES : CTL_BREAKER_SILENT_FAILURES))
		return false;
	if (now.ns - breaker->since.ns > CTL_BREAKER_MEMORY)
		breaker->level = 0;
	breaker->ejections++;
	turn(breaker, now);
	return true;
}

bool ctl_breaker_succeed(struct ctl_breaker *breaker, struct ctl_moment now)
{
	breaker->streak = 0;
	if (!breaker->is_open)
		return false;
	turn(breaker, now);
	return true;
}

qr_ns ctl_breaker_back_off(unsigned level)
{
	static const uint8_t seconds[CTL_BREAKER_LEVELS] = {1, 2, 4, 8, 16, 30};

	return seconds[level] * QR_SECOND;
}

enum ctl_breaker_state ctl_breaker_state(const struct ctl_breaker *breaker)
{
	if (!breaker->is_open)
		return CTL_BREAKER_CLOSED;
	return breaker->probes > 0 ? CTL_BREAKER_HALF_OPEN : CTL_BREAKER_OPEN;
}
